"""Stages 3 to 5: Raft. Section numbers refer to the extended Raft paper (2014)."""

from typing import Any, NamedTuple

from clusterlab import Message, Node, ReplicaState, Timer, durable, volatile

ELECTION_TIMEOUT_MS = (150, 300)
HEARTBEAT_MS = 50
BATCH_MAX = 64


class Entry(NamedTuple):
    """A log entry. The command of a new leader's no-op is None."""

    term: int
    command: Any


class RequestVote(Message):
    """A candidate asks for a vote."""

    term: int
    last_term: int
    last_index: int


class Vote(Message):
    """The reply to RequestVote."""

    term: int
    granted: bool


class AppendEntries(Message):
    """The leader sends the entries that follow `prev_index`. A heartbeat has none."""

    term: int
    prev_index: int
    prev_term: int
    entries: tuple[Entry, ...]
    commit_index: int


class Appended(Message):
    """The follower's log matches the leader's up to `index`."""

    term: int
    index: int


class Rejected(Message):
    """The follower's log can match the leader's only up to `index`, at best."""

    term: int
    index: int


class ElectionTimeout(Timer):
    """Fires when no leader has been heard from for too long."""


class Heartbeat(Timer):
    """Fires when the leader should contact its followers again."""


class Replica(Node):
    """One server of a replicated log. Subclass it and override `apply`."""

    members: tuple[str, ...]

    term: int = durable(0)
    voted_for: str | None = durable(None)
    log: tuple[Entry, ...] = durable(())

    role: str = volatile("follower")
    commit_index: int = volatile(0)
    votes: frozenset[str] = volatile(frozenset())
    next_index: dict[str, int] = volatile({})  # follower -> the next entry to send
    match_index: dict[str, int] = volatile({})  # follower -> the last entry known to match

    # --- The interface ---

    def propose(self, command) -> bool:
        """Start replicating a command. Return False if this server isn't the leader."""
        if self.role != "leader":
            return False
        self.log += (Entry(self.term, command),)
        for peer in self.peers():
            self.replicate(peer)
        self.advance_commit_index()  # a lone server is its own majority
        return True

    def apply(self, command):
        """Called for each committed command, in log order."""

    def replica_state(self):
        return ReplicaState(self.role, self.term, self.log, self.commit_index, self.offset())

    # --- Rules for all servers (§5.1) ---

    def on_start(self):
        self.set_timer(ElectionTimeout(), ELECTION_TIMEOUT_MS)

    def on_message(self, src, m):
        if getattr(m, "term", 0) > self.term:
            self.term, self.voted_for = m.term, None
            self.become_follower()
        super().on_message(src, m)

    def become_follower(self):
        if self.role == "leader":
            self.cancel_timer(Heartbeat())
            self.set_timer(ElectionTimeout(), ELECTION_TIMEOUT_MS)
        self.role = "follower"

    # --- Leader election (§5.2) ---

    def on_election_timeout(self, t):
        self.role = "candidate"
        self.term += 1
        self.voted_for, self.votes = self.id, frozenset({self.id})
        self.set_timer(ElectionTimeout(), ELECTION_TIMEOUT_MS)
        self.broadcast(RequestVote(self.term, *self.log_end()), self.peers())
        if self.is_majority(self.votes):
            self.become_leader()

    def on_request_vote(self, src, m):
        # §5.4.1: this rule ensures that every leader has all committed entries.
        is_up_to_date = (m.last_term, m.last_index) >= self.log_end()
        granted = m.term == self.term and self.voted_for in (None, src) and is_up_to_date
        if granted:
            self.voted_for = src
            self.set_timer(ElectionTimeout(), ELECTION_TIMEOUT_MS)
        self.send(src, Vote(self.term, granted))

    def on_vote(self, src, m):
        if self.role == "candidate" and m.term == self.term and m.granted:
            self.votes |= {src}
            if self.is_majority(self.votes):
                self.become_leader()

    def become_leader(self):
        self.role = "leader"
        self.next_index = dict.fromkeys(self.peers(), self.last_index() + 1)
        self.match_index = {}
        self.cancel_timer(ElectionTimeout())
        self.set_timer(Heartbeat(), HEARTBEAT_MS)
        self.propose(None)  # §8: committing this no-op also commits all earlier entries

    # --- Log replication: the leader (§5.3) ---

    def on_heartbeat(self, t):
        for peer in self.peers():
            self.replicate(peer)
        self.set_timer(Heartbeat(), HEARTBEAT_MS)

    def replicate(self, peer):
        """Send a follower the entries that it hasn't been sent yet, if any.

        The leader assumes that they arrive. If they don't, the follower rejects the next message.
        """
        prev = self.next_index[peer] - 1
        entries = self.log[prev - self.offset() :][:BATCH_MAX]
        self.next_index[peer] += len(entries)
        self.send(
            peer, AppendEntries(self.term, prev, self.term_at(prev), entries, self.commit_index)
        )

    def on_appended(self, src, m):
        if self.role == "leader" and m.term == self.term:
            # Replies can be reordered, so the indexes must never move backward here.
            self.match_index[src] = max(self.match_index.get(src, 0), m.index)
            self.next_index[src] = max(self.next_index[src], m.index + 1)
            if self.next_index[src] <= self.last_index():
                self.replicate(src)
            self.advance_commit_index()

    def on_rejected(self, src, m):
        # From stage 8 on, a removed server may reject a late message from an earlier term.
        if self.role == "leader" and m.term == self.term and src in self.next_index:
            resume = max(self.match_index.get(src, 0), m.index) + 1
            if resume < self.next_index[src]:
                self.next_index[src] = resume
                self.replicate(src)

    def advance_commit_index(self):
        matched = {**self.match_index, self.id: self.last_index()}
        for index in sorted(matched.values(), reverse=True):
            # §5.4.2 and Figure 8: counting replicas proves nothing about an earlier term's entry.
            is_ours = index > self.commit_index and self.term_at(index) == self.term
            if is_ours and self.is_majority({name for name in matched if matched[name] >= index}):
                self.commit(index)
                return

    # --- Log replication: followers (§5.3) ---

    def accept_leader(self, src, term) -> bool:
        """Follow the sender if its term is current. Otherwise, tell it about the newer term."""
        if term < self.term:
            self.send(src, Rejected(self.term, self.last_index()))
            return False
        self.become_follower()
        self.set_timer(ElectionTimeout(), ELECTION_TIMEOUT_MS)
        return True

    def on_append_entries(self, src, m):
        if not self.accept_leader(src, m.term):
            return
        if not self.has_entry(m.prev_index, m.prev_term):
            self.send(src, Rejected(self.term, self.last_possible_match(m.prev_index)))
            return
        for position, entry in enumerate(m.entries):
            index = m.prev_index + 1 + position
            # Truncate only on a conflict. A late message must not remove newer entries.
            if not self.has_entry(index, entry.term):
                self.log = self.log[: index - 1 - self.offset()] + m.entries[position:]
                break
        # Entries after `matched` may be left over from another leader, so they can't be committed.
        matched = m.prev_index + len(m.entries)
        self.commit(min(m.commit_index, matched))
        self.send(src, Appended(self.term, matched))

    def last_possible_match(self, conflict) -> int:
        """Skip the whole term of a conflicting entry, to avoid one round trip per entry."""
        if conflict > self.last_index():
            return self.last_index()
        index = conflict
        while index > self.commit_index and self.term_at(index) == self.term_at(conflict):
            index -= 1
        return index

    def commit(self, index):
        """Apply the entries up to `index` that haven't been applied yet."""
        while self.commit_index < index:
            self.commit_index += 1
            command = self.log[self.commit_index - self.offset() - 1].command
            if command is not None:
                self.apply(command)

    # --- The log. Indexes start at 1. ---

    def offset(self) -> int:
        """The number of entries that a snapshot has replaced. There are none until stage 7."""
        return 0

    def last_index(self) -> int:
        return self.offset() + len(self.log)

    def term_at(self, index) -> int:
        return self.log[index - self.offset() - 1].term if index > self.offset() else 0

    def log_end(self) -> tuple[int, int]:
        return self.term_at(self.last_index()), self.last_index()

    def has_entry(self, index, term) -> bool:
        # Entries in a snapshot are committed, so they match those of any current leader.
        return index <= self.offset() or (
            index <= self.last_index() and self.term_at(index) == term
        )

    # --- The cluster ---

    def voters(self) -> tuple[str, ...]:
        """The servers whose votes count. They don't change until stage 8."""
        return self.members

    def peers(self) -> list[str]:
        return [name for name in self.voters() if name != self.id]

    def is_majority(self, servers) -> bool:
        voters = self.voters()
        return 2 * sum(name in servers for name in voters) > len(voters)
