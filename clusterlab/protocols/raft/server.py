"""The Raft algorithm in one class.

Source: Diego Ongaro and John Ousterhout, "In Search of an Understandable Consensus Algorithm
(Extended Version)", 2014. Comments quote the paper above the code that implements it. "Fig. 2" is
the paper's one-page summary of the algorithm.

Differences from Figure 2:

- An RPC is a pair of one-way messages, and either may be lost, delayed, duplicated or reordered.
  `AppendReply` therefore carries the index up to which the logs match.
- A lost `RequestVote` is not retried. The next election takes its place.
- A new leader appends a no-op entry (§8), so its first `AppendEntries` is not empty.
- The leader batches commands, limits the entries in flight and restores the log of a follower that
  has lost its disk. That code is in `batching`, `flow_control` and `lost_entries`.
"""

from collections.abc import Collection, Sequence
from typing import Any, Self

from clusterlab.core.display import draw
from clusterlab.core.node import Message, Node, NodeId, durable, volatile
from clusterlab.core.outcomes import ClusterState, Goal
from clusterlab.core.quorum import majority
from clusterlab.core.spec import KeyValue, Spec, apply_in_place, invalid_in_every_state
from clusterlab.core.values.appending import appended
from clusterlab.protocols.client import NotLeader, Refused, Request, reply_with
from clusterlab.protocols.raft import batching, display, flow_control, given, lost_entries, outcomes
from clusterlab.protocols.raft.messages import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    AppendDue,
    AppendEntries,
    AppendReply,
    Command,
    ElectionTimeout,
    EntriesLost,
    Entry,
    HeartbeatDue,
    RequestVote,
    StillThere,
    VoteReply,
)


class Raft(Node):
    """A Raft server, as specified by Figure 2 of the Raft paper.

    The class reads from top to bottom:

    1. State
    2. Rules for all servers (§5.1)
    3. Leader election (§5.2, §5.4.1)
    4. Log replication (§5.3)
    5. Committing entries (§5.3, §5.4.2)
    6. Applying entries (§5.3, §8)
    7. Client requests (§8)

    Small helpers for the log and the cluster come last. A method named `on_...` handles the message
    or timer of that name. Changes to `durable` fields reach the disk before any message that the
    handler sends. On a first reading, skip the calls to `batching`, `flow_control` and
    `lost_entries`, which are not part of Figure 2.

    A write takes 4 message delays, as the client sees it. The leader has one batch in flight to
    each follower, so a write that arrives in the meantime takes up to 2 more, and a lost batch is
    resent only after two heartbeats.

    Args:
        members: The IDs of all servers in the cluster, including this one.
        election_timeout_ms: The range from which each election timeout is chosen at random. Keep
            the range well above `heartbeat_ms`.
        heartbeat_ms: The interval between the leader's heartbeats.
        spec: The replicated state machine: an object with `initial()` and a pure function
            `apply(state, operation)`.
        entries_max: The maximum number of entries in one AppendEntries message.
        batch_delay_ms: How long the leader waits for more commands before it appends a batch. If 0,
            the leader batches the commands that arrive at the same time. If None, the leader
            doesn't wait, which makes traces easier to follow but lowers throughput when there are
            many clients.

    >>> [server.id for server in Raft.group(3)]
    ['n1', 'n2', 'n3']

    A server can start with a given `log`, `current_term` and `voted_for`. A log is a list of terms,
    or of pairs such as `(1, "x=1")`. `group` takes a log for each server:

    >>> [server.last_log_index for server in Raft.group(3, logs=[[1, 1, 2], [1, 1], []])]
    [3, 2, 0]
    """

    is_deposed_by_higher_epoch = True

    members: tuple[NodeId, ...]
    election_timeout_ms: tuple[int, int] = (150, 300)
    heartbeat_ms: int = 50
    spec: Spec = KeyValue()
    entries_max: int = 256
    batch_delay_ms: int | None = None

    why_phrases = display.MEANINGS

    # --- 1. State ---------------------------------------------------------------------------------

    # Fig. 2: "Persistent state on all servers: (Updated on stable storage before responding to
    # RPCs)"
    current_term: int = durable(0)
    voted_for: NodeId | None = durable(None)  # the candidate that got this server's vote this term
    log: tuple[Entry, ...] = durable(())  # indexes start at 1, so log[0] is entry 1

    # Fig. 2: "Volatile state on all servers"
    commit_index: int = volatile(0)  # the highest entry known to be committed
    last_applied: int = volatile(0)  # the highest entry applied to the state machine
    role: str = volatile(FOLLOWER)
    leader_id: NodeId | None = volatile(None)  # the leader of the current term, if known
    machine: Any = volatile(None)  # the state machine's current state
    sessions: dict[NodeId, tuple[int, Any]] = volatile({})  # client -> latest serial and result

    # Volatile state on candidates
    votes: set[NodeId] = volatile(set())

    # Fig. 2: "Volatile state on leaders: (Reinitialized after election)"
    next_index: dict[NodeId, int] = volatile({})  # follower -> the next entry to send
    match_index: dict[NodeId, int] = volatile({})  # follower -> the highest entry replicated there
    unanswered: dict[NodeId, int] = volatile({})  # see `flow_control`
    received: tuple[Command, ...] = volatile(())  # pending commands, not in the log yet
    waiting: dict[NodeId, int] = volatile({})  # client -> the serial that awaits a reply

    # --- 2. Rules for all servers (§5.1) ----------------------------------------------------------

    def on_start(self) -> None:
        """Start, or restart after a crash, as a follower with an empty state machine."""
        assert self.id in self.members, f"members={self.members} must include {self.id}"
        self.machine = self.spec.initial()
        # §5.2: "When servers start up, they begin as followers."
        self.reset_election_timer()

    def on_message(self, src: NodeId, m: Message) -> None:
        """Check the term of every message, then pass the message to its handler."""
        # Fig. 2: "If RPC request or response contains term T > currentTerm:
        # set currentTerm = T, convert to follower (§5.1)"
        term = getattr(m, "term", 0)
        if term > self.current_term:
            self.handle_higher_term(term)
        super().on_message(src, m)

    def handle_higher_term(self, term: int) -> None:
        """Enter a newer term as a follower that hasn't voted yet."""
        assert term > self.current_term, f"term {term} is not higher than {self.current_term}"
        self.current_term = term
        self.voted_for = None
        self.leader_id = None
        self.become_follower()

    def is_current(self, term: int) -> bool:
        """Whether `term` is the current term. Replies from earlier terms must be ignored."""
        return term == self.current_term

    def become_follower(self) -> None:
        """Step down, if this server is a candidate or the leader."""
        if self.role == FOLLOWER:
            return
        if self.role == LEADER:
            self.cancel_timer(HeartbeatDue())
            self.reset_election_timer()
            self.clear_leader_state()
        self.role = FOLLOWER
        self.votes = set()

    def follow(self, leader: NodeId) -> None:
        """Recognize `leader` as the leader of the current term, and reset the election timer."""
        self.become_follower()
        self.leader_id = leader
        self.reset_election_timer()

    def clear_leader_state(self) -> None:
        """Clear the state that only a leader keeps, because it is valid for one term only."""
        self.next_index, self.match_index, self.unanswered = {}, {}, {}
        self.received, self.waiting = (), {}

    # --- 3. Leader election: candidates (§5.2) ----------------------------------------------------

    def reset_election_timer(self) -> None:
        """Restart the election timer with a new random timeout."""
        # §5.2: "election timeouts are chosen randomly from a fixed interval (e.g., 150-300ms)"
        self.set_timer(ElectionTimeout(), self.election_timeout_ms)

    def on_election_timeout(self, t: ElectionTimeout) -> None:
        """Start an election, because the leader has gone silent or the last election failed."""
        # Fig. 2: "If election timeout elapses without receiving AppendEntries RPC from current
        # leader or granting vote to candidate: convert to candidate". A candidate whose timeout
        # elapses must "start new election".
        if self.role != LEADER:
            self.campaign()

    def campaign(self) -> None:
        """Try to become leader. `PreVote` overrides this to poll the other servers first."""
        self.become_candidate()

    def become_candidate(self, request: type[RequestVote] = RequestVote) -> None:
        """Start a new term and request votes from the other servers."""
        # Fig. 2: "On conversion to candidate, start election: Increment currentTerm, Vote for self,
        # Reset election timer, Send RequestVote RPCs to all other servers"
        self.role = CANDIDATE
        self.leader_id = None
        self.current_term += 1
        self.voted_for = self.id
        self.votes = {self.id}
        self.reset_election_timer()
        last_index = self.last_log_index
        self.broadcast(request(self.current_term, last_index, self.term_at(last_index)), self.peers)
        self.count_votes()  # in a single-server cluster, its own vote is a majority

    def on_vote_reply(self, src: NodeId, m: VoteReply) -> None:
        """Record a vote that was granted in the current election."""
        if m.granted and self.is_current(m.term) and self.role == CANDIDATE:
            self.votes.add(src)
            self.count_votes()

    def count_votes(self) -> None:
        """Become leader if a majority has voted for this server."""
        # Fig. 2: "If votes received from majority of servers: become leader"
        if self.is_quorum(self.votes):
            self.become_leader()

    def become_leader(self) -> None:
        """Initialize the leader's state, start the heartbeats and append a no-op entry."""
        self.role = LEADER
        self.leader_id = self.id
        self.votes = set()
        self.clear_leader_state()
        # Fig. 2: nextIndex[] is "initialized to leader last log index + 1" and matchIndex[] is
        # "initialized to 0, increases monotonically".
        self.next_index = dict.fromkeys(self.peers, self.last_log_index + 1)
        self.match_index = dict.fromkeys(self.peers, 0)
        self.note("leader", self.current_term)
        self.cancel_timer(ElectionTimeout())
        self.set_timer(HeartbeatDue(), self.heartbeat_ms)
        # §8: a new leader doesn't know which of its entries are committed. "Raft handles this by
        # having each leader commit a blank no-op entry into the log at the start of its term."
        # Sending the no-op also serves as the first heartbeat.
        self.append((Entry(self.current_term),))

    # --- 3. Leader election: voters (§5.2, §5.4.1) ------------------------------------------------

    def on_request_vote(self, src: NodeId, m: RequestVote) -> None:
        """Grant or deny a candidate's request for a vote."""
        granted = self.grants_vote(src, m)
        if granted:
            self.voted_for = src
            self.reset_election_timer()
        self.send(src, VoteReply(self.current_term, granted))

    def grants_vote(self, candidate: NodeId, m: RequestVote) -> bool:
        """Whether this server may vote for `candidate`."""
        # Fig. 2: "Reply false if term < currentTerm (§5.1)"
        if m.term < self.current_term:
            return False
        # Fig. 2: "If votedFor is null or candidateId, and candidate's log is at least as up-to-date
        # as receiver's log, grant vote (§5.2, §5.4)"
        return self.voted_for in (None, candidate) and self.is_up_to_date(m)

    def is_up_to_date(self, m: RequestVote) -> bool:
        """Whether the candidate's log is at least as up-to-date as this server's."""
        # §5.4.1: "If the logs have last entries with different terms, then the log with the later
        # term is more up-to-date. If the logs end with the same term, then whichever log is longer
        # is more up-to-date."
        last_index = self.last_log_index
        return (m.last_log_term, m.last_log_index) >= (self.term_at(last_index), last_index)

    # --- 4. Log replication: the leader (§5.3) ----------------------------------------------------

    def append_received(self) -> None:
        """Append the commands that `on_request` has received from clients."""
        # Fig. 2: "If command received from client: append entry to local log, respond after entry
        # applied to state machine (§5.3)"
        if self.received:
            entries = tuple(Entry(self.current_term, command) for command in self.received)
            self.received = ()
            self.append(entries)

    def append(self, entries: tuple[Entry, ...]) -> None:
        """Append entries to the leader's log and start replicating them."""
        assert self.role == LEADER, "only the leader may append new entries"
        self.store(entries)
        for peer in self.peers:
            self.replicate(peer)
        self.advance_commit_index()  # in a single-server cluster, the leader is a majority

    def replicate(self, peer: NodeId) -> None:
        """Send a follower the entries that it is missing."""
        # Fig. 2: "If last log index >= nextIndex for a follower: send AppendEntries RPC with log
        # entries starting at nextIndex"
        if self.last_log_index >= self.next_index[peer] and flow_control.is_ready(self, peer):
            flow_control.pause(self, peer)
            self.send_append(peer, self.entries_max)

    def send_append(self, peer: NodeId, entries_max: int) -> None:
        """Send AppendEntries with up to `entries_max` entries, starting at `next_index[peer]`."""
        prev_index = self.next_index[peer] - 1
        prev_term = self.term_at(prev_index)
        entries = self.entries_after(prev_index, entries_max)
        request = AppendEntries(
            self.current_term, prev_index, prev_term, entries, self.commit_index
        )
        self.send(peer, request)

    def on_heartbeat_due(self, t: HeartbeatDue) -> None:
        """Send every follower a heartbeat, which is an AppendEntries without entries."""
        # Fig. 2: "repeat during idle periods to prevent election timeouts (§5.2)"
        if self.role == LEADER:
            flow_control.count_heartbeat(self)
            for peer in self.peers:
                self.send_append(peer, 0)
            self.append_received()  # no command waits longer than one heartbeat for its batch
            self.set_timer(HeartbeatDue(), self.heartbeat_ms)

    def on_append_reply(self, src: NodeId, m: AppendReply) -> None:
        """Update a follower's progress, then send the entries that it still needs."""
        if not self.is_current(m.term) or self.role != LEADER:
            return
        flow_control.resume_if_overdue(self, src)
        if m.success:
            self.record_match(src, m.match_index)
        else:
            self.decrement_next_index(src, m.match_index)
        batching.after_reply(self)
        # §5.3: "If followers crash or run slowly, or if network packets are lost, the leader
        # retries AppendEntries RPCs indefinitely"
        self.replicate(src)

    def record_match(self, peer: NodeId, index: int) -> None:
        """Record that a follower's log matches the leader's up to `index`."""
        # Fig. 2: "If successful: update nextIndex and matchIndex for follower (§5.3)"
        if index > self.match_index[peer]:  # otherwise the reply is late or a duplicate
            assert index <= self.last_log_index, f"{peer} acknowledged entries that were never sent"
            self.match_index[peer] = index
            self.next_index[peer] = index + 1
            flow_control.resume(self, peer)
            self.advance_commit_index()

    def decrement_next_index(self, peer: NodeId, hint: int) -> None:
        """Handle a failed consistency check. The follower's log can match only up to `hint`."""
        # Fig. 2: "If AppendEntries fails because of log inconsistency: decrement nextIndex and
        # retry (§5.3)". The rejection may be late, so never go back past a known match.
        matched = self.match_index[peer]
        if hint < matched:
            lost_entries.probe(self, peer)
        self.lower_next_index(peer, max(hint, matched) + 1)

    def lower_next_index(self, peer: NodeId, index: int) -> None:
        """Lower `next_index[peer]` to `index`. A duplicate rejection changes nothing."""
        if index < self.next_index[peer]:
            self.next_index[peer] = index
            flow_control.resume(self, peer)

    # --- 4. Log replication: followers (§5.3) -----------------------------------------------------

    def on_append_entries(self, src: NodeId, m: AppendEntries) -> None:
        """Store the leader's entries if they pass the consistency check, and reply."""
        # Fig. 2: "Reply false if term < currentTerm (§5.1)". The term in the reply makes the stale
        # leader step down.
        if m.term < self.current_term:
            self.send(src, AppendReply(self.current_term, False, 0))
            return
        assert self.role != LEADER, f"{self.id} and {src} are both leaders in term {m.term}"
        # Fig. 2: "If AppendEntries RPC received from new leader: convert to follower"
        self.follow(src)
        # Fig. 2: "Reply false if log doesn't contain an entry at prevLogIndex whose term matches
        # prevLogTerm (§5.3)"
        if not self.has_entry(m.prev_log_index, m.prev_log_term):
            self.send(src, AppendReply(self.current_term, False, self.match_hint(m)))
            return
        self.merge_entries(m.prev_log_index, m.entries)
        # Entries after `last_new` may be left over from an earlier leader, so the follower neither
        # commits nor acknowledges them.
        last_new = m.prev_log_index + len(m.entries)
        self.adopt_leader_commit(m.leader_commit, last_new)
        self.acknowledge(src, last_new)

    def has_entry(self, index: int, term: int) -> bool:
        """Whether the entry at `index` has this term. Index 0 always matches.

        This is the AppendEntries consistency check.
        """
        return index == 0 or (index <= self.last_log_index and self.term_at(index) == term)

    def match_hint(self, m: AppendEntries) -> int:
        """The highest index at which the logs could still match, after a failed check."""
        # §5.3: "the leader can decrement nextIndex to bypass all of the conflicting entries in that
        # term"
        hint = min(m.prev_log_index - 1, self.last_log_index)
        if m.prev_log_index <= self.last_log_index:
            conflicting_term = self.term_at(m.prev_log_index)
            while hint > self.commit_index and self.term_at(hint) == conflicting_term:
                hint -= 1
        return hint

    def merge_entries(self, prev: int, entries: tuple[Entry, ...]) -> None:
        """Merge the leader's entries into the log, starting after index `prev`."""
        # If the log already has all these entries, the message is late or a duplicate. Truncating
        # then would delete later entries that this server has acknowledged.
        for position, entry in enumerate(entries):
            index = prev + 1 + position
            if index > self.last_log_index or self.term_at(index) != entry.term:
                # Fig. 2: "If an existing entry conflicts with a new one (same index but different
                # terms), delete the existing entry and all that follow it (§5.3)"
                self.truncate(index - 1)
                # Fig. 2: "Append any new entries not already in the log"
                self.store(entries[position:])
                return

    def acknowledge(self, leader: NodeId, last_new: int) -> None:
        """Tell the leader that the logs match up to index `last_new`."""
        self.send(leader, AppendReply(self.current_term, True, last_new))

    # --- 5. Committing entries (§5.3, §5.4.2) -----------------------------------------------------

    def advance_commit_index(self) -> None:
        """On the leader, commit the entries that are replicated on a majority."""
        # Fig. 2: "If there exists an N such that N > commitIndex, a majority of matchIndex[i] >= N,
        # and log[N].term == currentTerm: set commitIndex = N (§5.3, §5.4)". Only the highest N
        # needs checking: if that entry is from an earlier term, so are all entries before it.
        index = self.quorum_match_index()
        if index > self.commit_index and self.may_commit(index):
            self.commit(index)

    def quorum_match_index(self) -> int:
        """The highest index that is stored on a majority of the servers, counting the leader."""
        indexes = sorted((self.synced_index, *self.match_index.values()), reverse=True)
        return indexes[self.quorum - 1]

    def may_commit(self, index: int) -> bool:
        """Whether the leader may commit the entry at `index` by counting its replicas."""
        # §5.4.2: "Only log entries from the leader's current term are committed by counting
        # replicas". Figure 8 shows how an older entry can be overwritten even after a majority has
        # stored it.
        return self.term_at(index) == self.current_term

    def adopt_leader_commit(self, leader_commit: int, last_new: int) -> None:
        """On a follower, commit the entries that the leader has committed."""
        # Fig. 2: "If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of last
        # new entry)"
        index = min(leader_commit, last_new)
        if index > self.commit_index:
            self.commit(index)

    def commit(self, index: int) -> None:
        """Advance the commit index to `index`, and apply the newly committed entries in order."""
        assert index > self.commit_index, f"entry {index} is already committed"
        assert index <= self.last_log_index, f"the log has no entry {index} to commit"
        self.commit_index = index
        self.note("commit", index)
        # Fig. 2: "If commitIndex > lastApplied: increment lastApplied, apply log[lastApplied] to
        # state machine (§5.3)"
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            command = self.entry(self.last_applied).command
            if command is not None:  # a no-op has no command
                self.apply(command)

    # --- 6. Applying entries (§5.3, §8) -----------------------------------------------------------

    def apply(self, command: Command) -> None:
        """Apply a committed command to the state machine, unless it is a duplicate."""
        if self.is_new(command):
            self.machine, result = apply_in_place(self.spec, self.machine, command.operation)
            self.sessions[command.client] = (command.serial, result)
        self.reply_to_client(command)

    def is_new(self, command: Command) -> bool:
        """Whether the command has yet to be applied. A retry can put it in the log twice."""
        # §8: "the state machine tracks the latest serial number processed for each client, along
        # with the associated response"
        latest_serial, _ = self.sessions.get(command.client, (0, None))
        return command.serial > latest_serial

    def reply_to_client(self, command: Command) -> None:
        """Send the result to the client, if the client is waiting for it at this server."""
        serial, result = self.sessions[command.client]
        if self.waiting.get(command.client) == command.serial == serial:
            del self.waiting[command.client]
            self.send(command.client, reply_with(serial, result))

    # --- 7. Client requests (§8) ------------------------------------------------------------------

    def on_request(self, src: NodeId, m: Request) -> None:
        """Accept a client's command. Reads go through the log too, so they are never stale."""
        if self.role != LEADER:
            # §8: "that server will reject the client's request and supply information about the
            # most recent leader it has heard from"
            self.send(src, NotLeader(m.serial, self.leader_id))
            return
        latest_serial, result = self.sessions.get(src, (0, None))
        if m.serial == latest_serial:
            # §8: "If it receives a command whose serial number has already been executed, it
            # responds immediately without re-executing the request."
            self.send(src, reply_with(latest_serial, result))
            return
        if m.serial <= max(latest_serial, self.waiting.get(src, 0)):
            return  # an old request, or a retry of the request in progress
        reason = self.validate_command(m.operation)
        if reason is not None:
            self.send(src, Refused(m.serial, reason))
            return
        self.waiting[src] = m.serial
        self.received += (Command(src, m.serial, m.operation),)
        batching.after_request(self)  # calls `append_received`, now or when the batch is ready

    def validate_command(self, operation: Message) -> str | None:
        """The reason why `operation` stays out of the log, or None if it is accepted."""
        # An operation that is invalid only in some states is refused when it is applied.
        return invalid_in_every_state(self.spec, operation)

    # --- Helpers: the log -------------------------------------------------------------------------

    @property
    def offset(self) -> int:
        """The number of entries discarded before `log[0]`. Always 0 without snapshots (§7)."""
        return 0

    @property
    def last_log_index(self) -> int:
        """The index of the last entry, or 0 if the log is empty."""
        return self.offset + len(self.log)

    @property
    def synced_index(self) -> int:
        """The index of the last entry on disk. It lags behind the log only with `AsyncDisk`."""
        return self.last_log_index

    def entry(self, index: int) -> Entry:
        """The entry at `index`. The first entry has index 1."""
        return self.log[index - self.offset - 1]

    def entries_after(self, index: int, most: int | None = None) -> tuple[Entry, ...]:
        """The entries after `index`. If `most` is given, return at most that many entries."""
        start = index - self.offset
        return self.log[start:] if most is None else self.log[start : start + most]

    def term_at(self, index: int) -> int:
        """The term of the entry at `index`, or 0 for index 0."""
        return self.entry(index).term if index > self.offset else 0

    def store(self, entries: Sequence[Entry]) -> None:
        """Add entries to the end of the log."""
        self.log = appended(self.log, entries)  # like `+`, but faster for a long log

    def truncate(self, last: int) -> None:
        """Delete all entries after index `last`."""
        if last < self.last_log_index:
            assert last >= self.commit_index, f"can't delete committed entry {last + 1}"
            self.note("truncate", last)
            self.rewrite(self.log[: last - self.offset])

    def rewrite(self, entries: tuple[Entry, ...]) -> None:
        """Replace the whole log."""
        self.log = entries

    # --- Helpers: the cluster ---------------------------------------------------------------------

    related_classes_advice = (
        "Further features are subclasses in clusterlab.protocols.raft, such as PreVote, "
        "CheckQuorum, LeaseReads, Snapshots and Membership."
    )
    fixed_membership_advice = (
        "Start with Cluster(Membership.group(5)), after `from clusterlab import Membership`. Then "
        "call add_server('n6') or remove_server('n1')."
    )

    @classmethod
    def group(cls, size: int = 5, **options: Any) -> list[Self]:
        """Create the servers n1, n2, ... of one cluster, all with the same options.

        With `logs=[[1, 1, 2], [1, 1], []]`, each starts with its own log, in the newest term.
        """
        members = tuple(f"n{i}" for i in range(1, size + 1))
        if "logs" in options and "logs" not in cls._assignable | cls._config:
            return given.group_with_logs(cls, members, **options)
        return [cls(name, members=members, **options) for name in members]

    expand_initial_state, unexpanded_initial_state = given.read_state, given.unread_state

    @property
    def peers(self) -> tuple[NodeId, ...]:
        """The other servers in the cluster."""
        return tuple(member for member in self.members if member != self.id)

    @property
    def quorum(self) -> int:
        """The number of servers that form a majority."""
        return majority(len(self.members))

    def is_quorum(self, servers: Collection[NodeId]) -> bool:
        """Whether `servers` form a majority. Committing an entry counts up to `quorum` itself."""
        return len(servers) >= self.quorum

    def is_voter(self, server: NodeId) -> bool:
        """Whether `server` is a voting member of the cluster."""
        return server in self.members

    # --- Beyond Figure 2: entry points for other modules ------------------------------------------

    def applied_state(self) -> dict[str, Any]:
        """The fields that result from applying the log. A snapshot must save these fields."""
        # Without the sessions, a command from before the snapshot could be applied a second time.
        return {"machine": self.machine, "sessions": self.sessions}

    def restore_state(self, applied: dict[str, Any]) -> None:
        """Restore the fields that `applied_state` returned."""
        for name, value in applied.items():
            setattr(self, name, value)

    def is_quorum_ready(self) -> bool:
        """Whether a majority is ready for new entries."""
        return flow_control.is_majority_ready(self)

    def on_append_due(self, t: AppendDue) -> None:
        """Append the current batch of commands."""
        batching.after_delay(self)

    def on_still_there(self, src: NodeId, m: StillThere) -> None:
        """Tell the leader if entries that this server acknowledged are gone."""
        lost_entries.answer_probe(self, src, m)

    def on_entries_lost(self, src: NodeId, m: EntriesLost) -> None:
        """Resend the entries that a follower has lost."""
        lost_entries.resend(self, src, m)

    def status(self) -> dict[str, Any]:
        return display.status(self)

    def marks(self) -> dict[str, dict[str, int]]:
        return display.log_marks(self)

    def describe_change(self, name: str, before: Self) -> str:
        return display.describe_change(name, before, self)

    def drawing(self) -> list[draw.Figure]:
        skips = (type(self).apply, type(self).is_new) == (Raft.apply, Raft.is_new)
        return display.figures(self, self.log, self.votes, self.is_quorum, skips_retries=skips)

    def possible_outcomes(self, now: ClusterState) -> dict[str, Goal]:
        """Ask whether the entries at stake can survive, and whether they can be overwritten."""
        return outcomes.outcomes(now, Raft)
