"""Lab 16's Raft replication, implemented from its page and lab 15's page alone."""

from itertools import combinations

from clusterlab import Bounds, Message, Model, Timer, always, volatile
from tests.labs.one_page import page15
from tests.labs.one_page.history import happens, one_value_per_key, starting_after

PAGE = """\
LEADER
on being elected:
    for each follower: next = last index + 1; match = 0
    append a no-op entry, with the current term
on a client's order:
    append it to the log, with the current term
on a new entry, and on each heartbeat:
    send each follower AppendEntries with the entries
    that start at index next, the index and term of the
    entry before them, and the commit index
on a reply to a message that it sent in the current term:
    rejected: lower next, but not below match + 1,
              and send again
    accepted: raise match to the last index that the
              follower confirmed; next = match + 1
    commit the highest index that a majority has,
    counting the leader, if that entry is from the
    current term

FOLLOWER
on AppendEntries:
    reject if its term is old, or if we lack the entry
    before the new ones (same index and same term)
    at the first conflicting entry (same index, different
    term), truncate the log
    append the entries that are past the end of our log
    accept, confirming the last index in this message
    raise our commit index to the leader's, but not past
    that index

EVERY SERVER
apply the committed entries in order
"""


class AppendEntries(Message):
    term: int
    previous_index: int
    previous_term: int
    entries: tuple
    commit_index: int


class Appended(Message):
    term: int
    request_term: int
    last_index: int | None  # None for a rejection


class OrderDue(Timer):
    pass


class Server(page15.Server):
    commit_index: int = volatile(0)
    next: dict = volatile({})
    match: dict = volatile({})

    def term_at(self, index):
        return self.log[index - 1][0] if index else 0

    def start_leading(self):
        self.next = dict.fromkeys(self.peers, len(self.log) + 1)
        self.match = dict.fromkeys(self.peers, 0)
        self.log += (self.no_op(),)
        self.set_timer(OrderDue(), (20, 400))
        super().start_leading()

    def no_op(self):
        return (self.term, "no-op")

    def step_down(self):
        self.next, self.match = {}, {}
        self.cancel_timer(OrderDue())
        super().step_down()

    def on_order_due(self, t):
        self.log += ((self.term, "order"),)  # All orders are equal, like a client's retries.
        self.send_heartbeats()
        self.set_timer(OrderDue(), (20, 400))

    def send_heartbeats(self):
        for peer in self.peers:
            self.send_entries(peer)

    def send_entries(self, peer):
        index = self.next[peer] - 1
        entries = self.entries_after(index)
        self.send(
            peer, AppendEntries(self.term, index, self.term_at(index), entries, self.commit_index)
        )

    def entries_after(self, index):
        return self.log[index:]

    def on_appended(self, src, m):
        if self.role != "leader" or not self.is_current(m):
            return
        if m.last_index is None:
            self.next[src] = max(self.next[src] - 1, self.match[src] + 1)
            self.send_entries(src)
        else:
            self.match[src] = self.raised(self.match[src], m.last_index)
            self.next[src] = self.match[src] + 1
        lengths = sorted([len(self.log), *self.match.values()])
        index = lengths[(len(lengths) - 1) // 2]
        if self.may_commit(index):
            self.commit(index)

    def is_current(self, reply):
        return reply.request_term == self.term

    def raised(self, old, new):
        return max(old, new)

    def may_commit(self, index):
        return self.term_at(index) == self.term

    def commit(self, index):
        self.commit_index = self.raised(self.commit_index, index)
        for numbered_entry in enumerate(self.log[: self.commit_index], 1):
            self.note("committed", numbered_entry)

    def on_append_entries(self, src, m):
        self.on_heartbeat(src, m)
        if m.term < self.term or not self.has_previous(m):
            self.send(src, Appended(self.term, m.term, None))
            return
        for index, entry in enumerate(m.entries, m.previous_index + 1):
            if index <= len(self.log) and self.conflicts(self.log[index - 1], entry):
                self.log = self.log[: index - 1]
        self.log += self.missing_entries(m)
        last_index = self.last_index_in(m)
        self.send(src, Appended(self.term, m.term, last_index))
        self.commit(min(m.commit_index, last_index))

    def has_previous(self, m):
        index = m.previous_index
        return index <= len(self.log) and self.term_at(index) == m.previous_term

    def conflicts(self, ours, theirs):
        return ours[0] != theirs[0]

    def missing_entries(self, m):
        return m.entries[len(self.log) - m.previous_index :]

    def last_index_in(self, m):
        return m.previous_index + len(m.entries)


# --- Other readings of the page, which must also be safe ---


class LooseReader(Server):
    """Takes the less careful choice wherever the page leaves one."""

    def is_current(self, reply):
        return reply.term == self.term

    def raised(self, old, new):
        return new

    def last_index_in(self, m):
        return super().last_index_in(m) if m.entries else len(self.log)

    def on_heartbeat(self, src, m):
        if m.term == self.term:
            self.restart_timer()  # A candidate stays a candidate.


class SendsOneEntry(Server):
    """Figure 8 needs this reading, because otherwise every message reaches the leader's no-op."""

    def entries_after(self, index):
        return self.log[index : index + 1]


# --- Variants that break one rule of the page ---


class ChecksOnlyIndex(Server):
    def has_previous(self, m):
        return m.previous_index <= len(self.log)


class ComparesOrders(Server):
    def conflicts(self, ours, theirs):
        return ours[1] != theirs[1]


class SkipsEqualEntries(Server):
    def missing_entries(self, m):
        return tuple(entry for entry in m.entries if entry not in self.log)


class NoOpWithoutTerm(Server):
    def no_op(self):
        return (0, "no-op")


class ForgetsLog(Server):
    def on_start(self):
        self.log = ()
        super().on_start()


class CommitsOlderTerms(SendsOneEntry):
    def may_commit(self, index):
        return True


# --- The models ---


@always("LogMatching", reads=("log",))
def logs_match(state):
    for a, b in combinations(state.nodes, 2):
        for index, (ours, theirs) in enumerate(zip(a.log, b.log, strict=False), 1):
            if ours[0] == theirs[0] and a.log[:index] != b.log[:index]:
                return f"{a.id} and {b.id} have the same term at {index}: {a.log} and {b.log}"
    return True


PROPERTIES = (
    page15.ELECTION_SAFETY,
    logs_match,
    one_value_per_key("CommitsAgree", "committed"),
    happens("TwoEntriesCommit", "committed", lambda entries: len(entries) >= 2),
)


def model(server=Server, *, size=3, elections=2, orders=0, heartbeats=0):
    timers = {"ElectionTimeout": elections, "OrderDue": orders, "HeartbeatDue": heartbeats}
    bounds = Bounds(timers=timers, crashes=1, symmetry=page15.names(size))
    return Model(page15.group(server, size), properties=PROPERTIES, bounds=bounds)


def leads(name, term):
    """The goal that a server leads a term, while n3's log is still empty."""
    return lambda state: (
        (state[name].role, state[name].term, state["n3"].log) == ("leader", term, ())
    )


def diverged(server=Server, *, elections=0, orders=1, heartbeats=0):
    """Starts after n1 and n2 have each been elected, and have different entries at index 1."""
    timers = {"ElectionTimeout": elections, "OrderDue": orders, "HeartbeatDue": heartbeats}
    return starting_after(model(server), leads("n1", 1), leads("n2", 2), timers=timers)


def figure_8(server=SendsOneEntry):
    """Starts in Figure 8(d) of the Raft paper: the new leader lacks an entry of a majority."""
    return starting_after(
        model(server),
        leads("n1", 1),
        leads("n2", 2),
        leads("n1", 3),
        lambda state: state["n1"].match.get("n3") == 1,
        lambda state: (state["n2"].role, state["n2"].term) == ("leader", 4),
        timers={"ElectionTimeout": 0, "OrderDue": 0, "HeartbeatDue": 0},
        # n1 never hears of term 4. Otherwise, the model has over five million states.
        constraint=lambda node: node.id != "n1" or node.term <= 3,
    )
