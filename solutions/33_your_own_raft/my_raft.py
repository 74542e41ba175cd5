"""My Raft, after Figure 2 of Ongaro and Ousterhout 2014, https://raft.github.io/raft.pdf.

`Replica` is the algorithm, and `MyRaft` puts the ticket shop on top of it. Each of the paper's RPCs
is a pair of messages here, and the network may lose, delay, duplicate or reorder either of them.
"""

from typing import NamedTuple

from clusterlab import KeyValue, Message, Node, ReplicaState, Timer, durable, volatile
from clusterlab.protocols.client import NotLeader, Reply

FOLLOWER, CANDIDATE, LEADER = "follower", "candidate", "leader"


class Entry(NamedTuple):
    term: int
    command: object = None  # None in a no-op


class RequestVote(Message):
    term: int
    last_log_index: int
    last_log_term: int


class VoteReply(Message):
    term: int
    granted: bool


class AppendEntries(Message):
    term: int
    prev_log_index: int
    prev_log_term: int
    entries: tuple[Entry, ...]
    leader_commit: int


class AppendReply(Message):
    term: int
    success: bool
    match_index: int  # the logs match up to here, or after a failure, at most up to here


class ElectionTimeout(Timer):
    pass


class HeartbeatDue(Timer):
    pass


class Replica(Node):
    """One server of a replicated log. A subclass calls `propose` and overrides `apply`."""

    members: tuple[str, ...]  # all servers, including this one
    election_timeout_ms: tuple[int, int] = (150, 300)
    heartbeat_ms: int = 50
    entries_max: int = 64  # in one message

    epoch_name_in_views = "term"

    # --- State ---

    # On every server, and saved to disk before the server sends anything
    current_term: int = durable(0)
    voted_for: str | None = durable(None)
    log: tuple[Entry, ...] = durable(())  # indexes start at 1, so log[0] is entry 1

    # On every server, and lost in a crash
    commit_index: int = volatile(0)
    last_applied: int = volatile(0)
    role: str = volatile(FOLLOWER)
    leader_id: str | None = volatile(None)

    # On a candidate: the servers that have voted for it
    votes: set[str] = volatile(set())

    # On the leader, for each peer: the next entry to send, and the last one known to match
    next_index: dict[str, int] = volatile({})
    match_index: dict[str, int] = volatile({})

    # --- All servers (§5.1) ---

    def on_start(self):
        self.reset_election_timer()

    def on_message(self, src, m):
        if getattr(m, "term", 0) > self.current_term:
            self.handle_higher_term(m.term)
        super().on_message(src, m)

    # A server that sees a higher term enters that term as a follower.
    def handle_higher_term(self, term):
        self.current_term = term
        self.voted_for = None
        self.leader_id = None
        self.become_follower()

    def become_follower(self):
        if self.role == LEADER:
            self.cancel_timer(HeartbeatDue())
            self.reset_election_timer()
        self.role = FOLLOWER

    def reset_election_timer(self):
        self.set_timer(ElectionTimeout(), self.election_timeout_ms)

    # --- Candidates (§5.2) ---

    def on_election_timeout(self, t):
        if self.role != LEADER:
            self.start_election()
            self.count_votes()  # a lone server is its own majority

    # Gap 1: starting an election
    # The server moves to the next term as a candidate, and knows of no leader in that term. It
    # votes for itself, and that is its only vote so far. It resets its election timer, in case
    # nobody wins. Then it sends each peer a RequestVote that describes the last entry in its log.
    def start_election(self):
        # BEGIN SOLUTION
        self.current_term += 1
        self.role = CANDIDATE
        self.leader_id = None
        self.voted_for = self.id
        self.votes = {self.id}
        self.reset_election_timer()
        last = self.last_log_index
        self.broadcast(RequestVote(self.current_term, last, self.term_at(last)), self.peers)
        # END SOLUTION

    # Gap 2: counting votes
    # A candidate records each vote that is granted in its current term, and counts its votes again.
    # Any other reply changes nothing.
    def on_vote_reply(self, src, m):
        # BEGIN SOLUTION
        if self.role == CANDIDATE and m.term == self.current_term and m.granted:
            self.votes.add(src)
            self.count_votes()
        # END SOLUTION

    # With the votes of a majority of all members, the candidate becomes the leader.
    def count_votes(self):
        # BEGIN SOLUTION
        if len(self.votes) >= self.quorum:
            self.become_leader()
        # END SOLUTION

    def become_leader(self):
        self.role = LEADER
        self.leader_id = self.id
        self.note("leader", self.current_term)  # for the views and the checks
        self.cancel_timer(ElectionTimeout())
        self.set_timer(HeartbeatDue(), self.heartbeat_ms)
        self.reset_progress()
        self.append(None)  # committing this no-op commits all earlier entries too (§8)

    # --- Voters (§5.2, §5.4.1) ---

    # A server votes for at most one candidate in a term, and only if that one's log is up-to-date.
    def on_request_vote(self, src, m):
        can_vote = self.voted_for in (None, src)
        granted = m.term == self.current_term and can_vote and self.is_up_to_date(m)
        if granted:
            self.voted_for = src
            self.reset_election_timer()
        self.send(src, VoteReply(self.current_term, granted))

    # The log that ends in the later term is more up-to-date. In a tie, the longer one is.
    def is_up_to_date(self, m):
        last = self.last_log_index
        return (m.last_log_term, m.last_log_index) >= (self.term_at(last), last)

    # --- Leaders (§5.3, §5.4.2) ---

    def propose(self, command):
        """Start replicating a command. Return False if this server isn't the leader."""
        if self.role != LEADER:
            return False
        self.append(command)
        return True

    def append(self, command):
        self.store([Entry(self.current_term, command)])
        for peer in self.peers:
            self.send_entries(peer)
        self.advance_commit_index()  # a lone server is its own majority

    def on_heartbeat_due(self, t):
        if self.role == LEADER:
            for peer in self.peers:
                self.send_entries(peer)
            self.set_timer(HeartbeatDue(), self.heartbeat_ms)

    # Gap 3: sending entries
    # A new leader knows nothing about its peers' logs, even if it has led before. For each peer,
    # next_index starts just after the leader's last entry, and match_index starts at 0.
    def reset_progress(self):
        # BEGIN SOLUTION
        self.next_index = dict.fromkeys(self.peers, self.last_log_index + 1)
        self.match_index = dict.fromkeys(self.peers, 0)
        # END SOLUTION

    # The leader sends the peer an AppendEntries with the entries from its next_index on, but no
    # more than entries_max. The message also has the index and term of the entry just before them,
    # and the leader's commit index. If there are no such entries, it goes out as a heartbeat.
    def send_entries(self, peer):
        # BEGIN SOLUTION
        prev = self.next_index[peer] - 1
        entries = self.entries_after(prev, self.entries_max)
        m = AppendEntries(self.current_term, prev, self.term_at(prev), entries, self.commit_index)
        self.send(peer, m)
        # END SOLUTION

    # Gap 4: handling replies
    # Only the leader acts on a reply, and only on one from its current term.
    # After a success, the peer's log matches up to m.match_index. If that is news, the leader
    # records it, moves next_index just past it, and tries to advance its commit index. If the peer
    # still lacks entries, the leader sends them.
    # After a failure, the logs match at most up to m.match_index. The leader moves next_index back
    # to just after that index, and sends entries again at once. (Figure 2 goes back by only one
    # entry, which is safe too, but takes a round trip for each.)
    # Replies can arrive late, so match_index never decreases, and next_index stays above it.
    def on_append_reply(self, src, m):
        # BEGIN SOLUTION
        if self.role != LEADER or m.term != self.current_term:
            return
        if not m.success:
            index = max(m.match_index, self.match_index[src]) + 1
            if index < self.next_index[src]:
                self.next_index[src] = index
                self.send_entries(src)
        elif m.match_index > self.match_index[src]:
            self.match_index[src] = m.match_index
            self.next_index[src] = m.match_index + 1
            self.advance_commit_index()
            if m.match_index < self.last_log_index:
                self.send_entries(src)
        # END SOLUTION

    # An entry of the current term is committed once a majority has it, and so are all before it.
    def advance_commit_index(self):
        indexes = sorted((self.last_log_index, *self.match_index.values()), reverse=True)
        index = indexes[self.quorum - 1]
        if index > self.commit_index and self.term_at(index) == self.current_term:
            self.commit(index)

    # --- Followers (§5.3) ---

    def on_append_entries(self, src, m):
        if m.term < self.current_term:
            self.send(src, AppendReply(self.current_term, False, 0))
            return
        self.become_follower()
        self.leader_id = src
        self.reset_election_timer()
        if not self.has_entry(m.prev_log_index, m.prev_log_term):
            self.send(src, AppendReply(self.current_term, False, self.match_hint(m.prev_log_index)))
            return
        self.merge_entries(m.prev_log_index, m.entries)
        last_new = m.prev_log_index + len(m.entries)  # later entries may be an old leader's
        if min(m.leader_commit, last_new) > self.commit_index:
            self.commit(min(m.leader_commit, last_new))
        self.send(src, AppendReply(self.current_term, True, last_new))

    # The consistency check: a follower accepts entries only if it has the one just before them.
    def has_entry(self, index, term):
        return index == 0 or (index <= self.last_log_index and self.term_at(index) == term)

    # A conflicting entry is deleted with all that follow it, and the missing entries are appended.
    def merge_entries(self, prev, entries):
        for i, entry in enumerate(entries):
            index = prev + 1 + i
            if index > self.last_log_index or self.term_at(index) != entry.term:
                self.truncate(index - 1)
                self.store(entries[i:])
                return

    def match_hint(self, prev):
        """Where the leader should try next, if entry `prev` is missing or from the wrong term."""
        if prev > self.last_log_index:
            return self.last_log_index
        index = prev - 1
        while index > self.commit_index and self.term_at(index) == self.term_at(prev):
            index -= 1
        return index

    # --- The state machine (§5.3) ---

    def commit(self, index):
        self.commit_index = index
        self.note("commit", index)  # for the views and the checks
        self.apply_committed()

    # Gap 5: applying
    # Every server passes the command of each committed entry to self.apply, once and in the order
    # of the log. It skips the no-ops. last_applied is the index of the last entry that it is done
    # with.
    def apply_committed(self):
        # BEGIN SOLUTION
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            command = self.entry(self.last_applied).command
            if command is not None:
                self.apply(command)
        # END SOLUTION

    def apply(self, command):
        """Called with each committed command. A subclass overrides this."""

    # --- Helpers ---

    @property
    def peers(self):
        return tuple(member for member in self.members if member != self.id)

    @property
    def quorum(self):
        """The size of a majority."""
        return len(self.members) // 2 + 1  # pragma: no cover (optional for `clusterlab check`)

    @property
    def last_log_index(self):
        return len(self.log)

    def entry(self, index):
        return self.log[index - 1]

    def entries_after(self, index, most=None):
        return self.log[index:][:most]  # pragma: no cover

    def term_at(self, index):
        return self.entry(index).term if index > 0 else 0

    def store(self, entries):
        self.log += tuple(entries)

    def truncate(self, last):
        """Delete all entries after index `last`."""
        self.log = self.log[:last]  # pragma: no cover

    def replica_state(self):
        return ReplicaState(self.role, self.current_term, self.log, self.commit_index)

    @classmethod
    def group(cls, size=5, **options):
        """Create the servers n1, n2, ... of one cluster."""
        members = tuple(f"n{number}" for number in range(1, size + 1))
        return [cls(name, members=members, **options) for name in members]


class Command(NamedTuple):
    client: str
    serial: int  # a retry has the same one
    operation: Message


class MyRaft(Replica):
    """A server of the shop, which runs its clients' operations in the order of the log (§8)."""

    spec: object = KeyValue()  # what the operations do

    machine: object = volatile(None)  # who has each seat
    sessions: dict[str, Reply] = volatile({})  # each client's latest result
    waiting: dict[str, int] = volatile({})  # the serial that each client has asked this server for

    def on_start(self):
        self.machine = self.spec.initial()
        super().on_start()

    def on_request(self, src, m):
        self.waiting[src] = m.serial
        if not self.propose(Command(src, m.serial, m.operation)):
            del self.waiting[src]
            self.send(src, NotLeader(m.serial, self.leader_id))

    def apply(self, command):
        client, serial, operation = command
        # A retry puts a command into the log again, but it must run only once.
        if client not in self.sessions or serial > self.sessions[client].serial:
            self.machine, result = self.spec.apply(self.machine, operation)
            self.sessions[client] = Reply(serial, result)
        if self.waiting.get(client) == serial:
            del self.waiting[client]
            self.send(client, self.sessions[client])
