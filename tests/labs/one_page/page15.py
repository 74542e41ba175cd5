"""Lab 15's Raft election, implemented from its page alone."""

from clusterlab import (
    Bounds,
    Faults,
    Message,
    Model,
    Node,
    Timer,
    durable,
    eventually,
    volatile,
)
from tests.labs.one_page.history import happens, one_value_per_key

PAGE = """\
on disk: term, voted_for, log
every server starts and restarts as a follower
the election timer always runs, except on a leader

on any message with a higher term, before anything else:
    term = that term; voted_for = nobody
    become a follower

on election timeout, unless leader:
    term += 1; voted_for = self; become a candidate
    restart the timer with a new random timeout
    send RequestVote(term, last log term and index)

on RequestVote from a candidate:
    grant the vote if its term is ours,
        and voted_for is nobody or this candidate,
        and its (last log term, last log index) >= ours
    if granted: voted_for = candidate; restart the timer
    reply with our term and the decision

on votes for this term from a majority, counting our own,
if still a candidate:
    become the leader, and send heartbeats regularly

on a heartbeat with our term:
    become a follower; restart the timer
"""


class RequestVote(Message):
    term: int
    last: tuple


class Vote(Message):
    term: int
    granted: bool


class Heartbeat(Message):
    term: int


class ElectionTimeout(Timer):
    pass


class HeartbeatDue(Timer):
    pass


class Server(Node):
    peers: tuple[str, ...]
    first_log: tuple = ()
    term: int = durable(0)
    voted_for: str | None = durable(None)
    log: tuple = durable(())
    role: str = volatile("follower")
    votes: frozenset = volatile(frozenset())

    def last(self):
        return (self.log[-1][0] if self.log else 0, len(self.log))

    def is_majority(self, count):
        return 2 * count > len(self.peers) + 1

    def restart_timer(self):
        self.set_timer(ElectionTimeout(), (150, 300))

    def on_start(self):
        self.log = self.log or self.first_log
        self.restart_timer()

    def on_message(self, src, m):
        if m.term > self.term:
            self.term, self.voted_for = m.term, None
            self.become_follower()
        super().on_message(src, m)

    def become_follower(self):
        if self.role == "leader":
            self.step_down()
        self.role, self.votes = "follower", frozenset()

    def step_down(self):
        self.cancel_timer(HeartbeatDue())
        self.restart_timer()

    def on_election_timeout(self, t):
        self.term += 1
        self.voted_for, self.role, self.votes = self.id, "candidate", frozenset({self.id})
        self.restart_timer()
        self.broadcast(RequestVote(self.term, self.last()), self.peers)

    def on_request_vote(self, src, m):
        is_free = self.voted_for in (None, src)
        granted = m.term == self.term and is_free and self.is_up_to_date(m.last)
        if granted:
            self.voted_for = src
            self.restart_timer()
        self.send(src, Vote(self.term, granted))

    def is_up_to_date(self, last):
        return last >= self.last()

    def on_vote(self, src, m):
        if m.granted and m.term == self.term and self.role == "candidate":
            self.votes |= {src}
            if self.is_majority(len(self.votes)):
                self.role, self.votes = "leader", frozenset()
                self.note("leader", (self.term, self.id))
                self.cancel_timer(ElectionTimeout())  # A leader ignores this timer.
                self.start_leading()

    def start_leading(self):
        self.on_heartbeat_due(HeartbeatDue())

    def on_heartbeat_due(self, t):
        self.send_heartbeats()
        self.set_timer(HeartbeatDue(), 50)

    def send_heartbeats(self):
        self.broadcast(Heartbeat(self.term), self.peers)

    def on_heartbeat(self, src, m):
        if m.term == self.term:
            self.become_follower()
            self.restart_timer()


# --- Variants that break one rule of the page ---


class StepsDownWithoutTimer(Server):
    def step_down(self):
        self.cancel_timer(HeartbeatDue())


class ForgetsVote(Server):
    def on_start(self):
        self.voted_for = None
        super().on_start()


# --- The models ---

ELECTION_SAFETY = one_value_per_key("ElectionSafety", "leader")
LEADER_CHANGES = happens(
    "LeaderChanges", "leader", lambda leaders: len({name for _, name in leaders}) > 1
)
HAS_LEADER = eventually(
    "HasLeader",
    lambda state: any(state[name].role == "leader" for name in state.up),
    within_ms=5_000,
)


def names(size):
    return tuple(f"n{number}" for number in range(1, size + 1))


def group(server, size, **settings):
    return [
        server(name, peers=tuple(peer for peer in names(size) if peer != name), **settings)
        for name in names(size)
    ]


def model(server=Server, *, size=3, elections=2):
    bounds = Bounds(timers={"ElectionTimeout": elections}, crashes=1, symmetry=names(size))
    properties = (ELECTION_SAFETY, LEADER_CHANGES, HAS_LEADER)
    return Model(group(server, size), properties=properties, bounds=bounds)


def unequal_logs(server=Server):
    """A model to fuzz. If one server stays down, only one of the other two can be elected."""
    nodes = [
        server(node.id, peers=node.peers, first_log=((0, "order"),) * length)
        for length, node in enumerate(group(server, 3))
    ]
    properties = (ELECTION_SAFETY, LEADER_CHANGES, HAS_LEADER)
    return Model(nodes, properties=properties, faults=Faults(tolerated_failures=1))
