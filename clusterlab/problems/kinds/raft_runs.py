"""Run Raft through a few short terms with lost messages, to get logs that disagree."""

from collections.abc import Iterator
from random import Random
from typing import NamedTuple, TypeAlias

from clusterlab.core.node import NodeId
from clusterlab.core.spec import Put
from clusterlab.protocols.client import Client, Request
from clusterlab.protocols.raft import AppendEntries, Raft
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of

Log: TypeAlias = tuple[int, ...]
"""The term of each entry. By Log Matching, an index and a term identify an entry."""
TERMS_MAX = 5


class Delivery(NamedTuple):
    """An AppendEntries message, and the receiver's log before and after it."""

    before: Log
    message: AppendEntries
    after: Log


class _EagerRaft(Raft):
    """Appends each command at once, as in Figure 2, instead of waiting for the followers."""

    def is_quorum_ready(self) -> bool:
        return True


class RaftRun:
    """A simulation in which each leader replicates a little, and then crashes and restarts."""

    def __init__(self, random: Random, size: int, entries_max: int) -> None:
        self._random = random
        self._names = tuple(f"S{number}" for number in range(1, size + 1))
        servers = (
            _EagerRaft(name, members=self._names, entries_max=entries_max) for name in self._names
        )
        self._sim = Simulation(servers)
        self._sim.add_client(Client("client", servers=self._names))
        self._serial = 0
        self._connected = [*self._names]
        self.deliveries: list[Delivery] = []

    def logs(self, lonely_terms: int = 0) -> Iterator[dict[NodeId, Log]]:
        """Yield the logs after each term but the first, whose entries reach every server.

        The entries of the next `lonely_terms` terms reach only a minority, as in Figure 8.
        """
        random, size = self._random, len(self._names)
        if not self.deliveries:
            self._lead(random.choice(self._names), random.randint(0, 3), size - 1)
        for term in range(TERMS_MAX):
            most = size // 2 - 1 if term < lonely_terms else size // 2 + 1
            reach = random.randint(0, min(most, len(self._connected) - 1))
            if self._lead(random.choice(self._connected), random.randint(0, 1), reach):
                yield {name: self._log(name) for name in self._names}

    def strand_a_leader(self) -> None:
        """Begin the run with a leader that appends several entries and never reconnects."""
        random = self._random
        self._lead(random.choice(self._names), random.randint(0, 2), len(self._names) - 1)
        stranded = random.choice(self._names)
        self._lead(stranded, random.randint(2, 3), 0)
        self._connected.remove(stranded)

    def _log(self, name: NodeId) -> Log:
        return tuple(entry.term for entry in self._sim.state(name)["log"])

    def _lead(self, leader: NodeId, commands: int, reach: int) -> bool:
        """Hold an election, and replicate to `reach` followers. Return whether `leader` won."""
        sim, random = self._sim, self._random
        followers = [name for name in self._connected if name != leader]
        sim.fire(leader, "ElectionTimeout")
        for name in followers:
            sim.deliver(leader, name, "RequestVote")
            sim.deliver(name, leader, "VoteReply")
        if sim.state(leader)["role"] != "leader":
            return False
        for _ in range(commands):
            self._serial += 1
            world_of(sim).force_deliver(
                "client", leader, Request(self._serial, Put("x", self._serial))
            )
        is_first = sim.state(leader)["current_term"] == 1
        for name in random.sample(followers, reach):
            self._replicate(leader, name, 20 if is_first else random.randint(1, 4))
        for message in sim.pending()[0]:
            sim.drop(message.src, message.dst)
        sim.kill(leader)
        sim.restart(leader)
        return True

    def _replicate(self, leader: NodeId, follower: NodeId, round_trips: int) -> None:
        """Deliver some AppendEntries with their replies, and then a duplicate of one of them."""
        delivered = []
        for _ in range(round_trips):
            sent = [m for m in self._sim.pending()[0] if (m.src, m.dst) == (leader, follower)]
            if not sent:
                break
            delivered.append(min(sent, key=lambda message: message.seq or 0).msg)
            self._deliver(leader, follower, delivered[-1])
            self._sim.deliver(follower, leader)
        if delivered:
            self._deliver(leader, follower, self._random.choice(delivered))

    def _deliver(self, leader: NodeId, follower: NodeId, message: object) -> None:
        assert isinstance(message, AppendEntries)
        before = self._log(follower)
        world_of(self._sim).force_deliver(leader, follower, message)
        self.deliveries.append(Delivery(before, message, self._log(follower)))
