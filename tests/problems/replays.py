"""Play the runs of the counterexample problems on the labs' own protocols, in the simulator.

Each class has the actions of a model in `kinds/counterexamples`, and shares no code with it.
"""

from collections import Counter

from clusterlab.core.history import Invoke
from clusterlab.core.node import WORLD, Message, volatile
from clusterlab.protocols import paxos
from clusterlab.protocols.raft import Entry, Raft, RequestVote
from clusterlab.protocols.records import Record
from clusterlab.protocols.shared_storage import (
    Contents,
    Fenced,
    FencedStorage,
    ReadAll,
    Storage,
    WriteBlock,
)
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of

SERVERS = ("S1", "S2", "S3")


class NotPossibleError(Exception):
    pass


def require(condition):
    if not condition:
        raise NotPossibleError


class Replay:
    def sent(self, src, dst, kind=Message, since=0):
        sends = (e for e in self.sim.trace.of("send") if e.seq >= since and e.node == src)
        return [
            e.data["msg"] for e in sends if e.data["dst"] == dst and isinstance(e.data["msg"], kind)
        ]

    def call(self, src, dst, message, replies_to=None):
        """Deliver a message, and return what the receiver sends back."""
        since = len(self.sim.trace)
        world_of(self.sim).force_deliver(src, dst, message, None)
        return self.sent(dst, replies_to or src, since=since)

    def reboot(self, name):
        self.sim.kill(name)
        self.sim.restart(name)


class Paxos(Replay):
    def __init__(self, start):
        removed, self.names = start.removed, ("A1", "A2", "A3")

        class Acceptor(paxos.Acceptor):
            if removed == "store promise":
                promised: paxos.Ballot = volatile(paxos.ZERO)
            if removed == "store accepted":
                accepted: paxos.Proposal | None = volatile(None)

            def may_accept(self, ballot):
                return removed == "promise" or super().may_accept(ballot)

        class Proposer(paxos.Proposer):
            def pick_value(self):
                return self.requested_value() if removed == "adopt" else super().pick_value()

        proposers = [Proposer(name, acceptors=self.names) for name in "PQ"]
        acceptors = [Acceptor(name, learners=("P",), nacks=False) for name in self.names]
        self.sim = Simulation([*proposers, *acceptors])
        for name, value in zip("PQ", start.values, strict=True):
            self.call(WORLD, name, Invoke(paxos.Propose(value)))
        for acceptor in (a for a in range(3) if start.promised[a]):
            self.prepare(acceptor, "P")

    def prepare(self, acceptor, proposer="Q"):
        name = self.names[acceptor]
        for promise in self.call(proposer, name, *self.sent(proposer, name, paxos.Prepare)):
            self.call(name, proposer, promise)

    def accept(self, acceptor, ballot):
        proposer, name = "PQ"[ballot - 1], self.names[acceptor]
        require(sent := self.sent(proposer, name, paxos.Accept))
        self.call(proposer, name, *sent)

    def restart(self, acceptor):
        self.reboot(self.names[acceptor])

    def has_failed(self):
        votes = Counter(m for name in self.names for m in self.sent(name, "P", paxos.Accepted))
        return len({vote.value for vote, count in votes.items() if count >= 2}) > 1


class Fencing(Replay):
    def __init__(self, start):
        class Disk(Storage if start.removed == "check" else FencedStorage):
            if start.removed == "store":
                newest: int = volatile(0)

            def on_read_all(self, src, m):
                before = self.newest, self.owner
                super().on_read_all(src, m)
                if start.removed == "record reads":
                    self.newest, self.owner = before

        self.sim = Simulation([Disk("disk"), *(Storage(f"c{client}") for client in range(3))])
        self.holders, self.values, self.writes, self.increments = [0], {}, {}, 0
        self.read(0)

    def counter(self, blocks):
        return blocks[0].serial if blocks else 0

    def grant(self, client):
        self.holders.append(client)

    def read(self, client):
        require(client in self.holders)
        (reply,) = self.call(f"c{client}", "disk", ReadAll(self.holders.index(client) + 1))
        if isinstance(reply, Contents):
            self.values[client] = self.counter(reply.blocks)

    def send(self, client):
        require(client in self.values and client == self.holders[-1])
        self.writes[client] = WriteBlock(
            0, Record(1, serial=self.values[client] + 1), len(self.holders)
        )

    def arrive(self, client):
        require(client in self.writes)
        (reply,) = self.call(f"c{client}", "disk", self.writes[client])
        self.increments += not isinstance(reply, Fenced)

    def restart(self):
        self.reboot("disk")

    def has_failed(self):
        return self.counter(self.sim.state("disk")["blocks"]) < self.increments


class Load(Message):
    log: tuple
    term: int
    vote: str | None


class Push(Message):
    """Makes the leader append an entry, or send its whole log to a follower."""

    follower: str | None


def raft_cluster(removed, logs, terms, votes=(None, None, None)):
    class Server(Raft):
        if removed == "store vote":
            voted_for: str | None = volatile(None)

        def on_load(self, src, m):
            self.log, self.current_term, self.voted_for = tuple(map(Entry, m.log)), m.term, m.vote

        def on_push(self, src, m):
            if m.follower:
                self.next_index[m.follower] = 1
                self.send_append(m.follower, 99)
            else:
                self.store((Entry(self.current_term),))

        def append(self, entries):
            """A new leader appends no entry."""

        def grants_vote(self, candidate, m):
            if removed == "vote once" and m.term == self.current_term:
                return self.is_up_to_date(m)
            return super().grants_vote(candidate, m)

        def is_current(self, term):
            return removed == "check reply" or super().is_current(term)

        def is_up_to_date(self, m):
            if removed == "compare terms":
                return m.last_log_index >= self.last_log_index
            return removed == "compare logs" or super().is_up_to_date(m)

        def may_commit(self, index):
            return removed == "own term" or super().may_commit(index)

    sim = Simulation([Server(name, members=SERVERS) for name in SERVERS])
    for name, *state in zip(SERVERS, logs, terms, votes, strict=True):
        world_of(sim).force_deliver(WORLD, name, Load(*state), None)
    return sim


class Election(Replay):
    def __init__(self, start):
        votes = [None if s.voted_for is None else SERVERS[s.voted_for] for s in start.servers]
        self.sim = raft_cluster(start.removed, start.logs, [s.term for s in start.servers], votes)
        self.replies, self.winners = {}, set()

    def time_out(self, candidate, term):
        state = self.sim.state(SERVERS[candidate])
        require(state["role"] != "leader" and state["current_term"] == term - 1)
        self.sim.fire(SERVERS[candidate], "ElectionTimeout")

    def request(self, voter, candidate, term):
        ends = SERVERS[candidate], SERVERS[voter]
        require(sent := [m for m in self.sent(*ends, RequestVote) if m.term == term])
        (self.replies[voter, candidate, term],) = self.call(*ends, *sent)

    def reply(self, voter, candidate, term):
        require((voter, candidate, term) in self.replies)
        self.call(SERVERS[voter], SERVERS[candidate], self.replies[voter, candidate, term])
        if (state := self.sim.state(SERVERS[candidate]))["role"] == "leader":
            self.winners.add((state["current_term"], candidate))

    def round_trip(self, *arguments):
        self.request(*arguments)
        self.reply(*arguments)

    def restart(self, server):
        self.reboot(SERVERS[server])

    def has_failed(self):
        return len(dict(self.winners)) < len(self.winners)


class Replication(Replay):
    def __init__(self, start):
        self.sim = raft_cluster(start.removed, start.logs, [start.term] * 3)
        self.term, self.committed, self.is_lost = start.term, set(), False

    def is_leader(self, server):
        return self.sim.state(SERVERS[server])["role"] == "leader"

    def exchange(self, src, dst):
        (reply,) = self.call(src, dst, self.sent(src, dst)[-1])
        self.call(dst, src, reply)

    def elect(self, candidate, voter):
        require(not self.is_leader(candidate))
        name, self.term = SERVERS[candidate], self.term + 1
        for server in SERVERS:
            self.reboot(server)
        while self.sim.state(name)["current_term"] < self.term:
            self.sim.fire(name, "ElectionTimeout")
        self.exchange(name, SERVERS[voter])
        require(self.is_leader(candidate))
        self.is_lost |= not self.committed <= set(enumerate(self.sim.state(name)["log"]))

    def append(self, leader):
        require(self.is_leader(leader))
        self.call(WORLD, SERVERS[leader], Push(None))

    def replicate(self, leader, follower):
        require(self.is_leader(leader))
        self.call(WORLD, SERVERS[leader], Push(SERVERS[follower]))
        self.exchange(SERVERS[leader], SERVERS[follower])
        state = self.sim.state(SERVERS[leader])
        self.committed |= set(enumerate(state["log"][: state["commit_index"]]))

    def has_failed(self):
        return self.is_lost


def verdict_of(start, menu, run):
    """Return "impossible", "harmless" or "goes wrong"."""
    classes = {"Paxos": Paxos, "Counter": Fencing, "Election": Election, "Replication": Replication}
    replay = classes[type(start).__name__](start)
    try:
        for label in run:
            getattr(replay, menu[label].action)(*menu[label].arguments)
    except NotPossibleError:
        return "impossible"
    return "goes wrong" if replay.has_failed() else "harmless"
