"""Load-balancing policies, each implemented as a subclass of `Balancer`.

| Policy | Sends a request to |
|---|---|
| `RoundRobin` | Each server in turn |
| `Weighted` | Each server in turn, in proportion to its weight |
| `RandomChoice` | A random server |
| `LeastConnections` | The server with the fewest requests in flight |
| `LeastLoadedBoard` | The least loaded server in the last periodic snapshot |
| `TwoChoices` | The less loaded of two random servers |
| `HashModulo` | Server number `hash(key) % n` |
| `ConsistentHashing` | The next server on a hash ring |
| `BoundedLoads` | The next server on the ring that isn't overloaded |
| `ShuffleSharding` | The less loaded of the two servers assigned to the key |
| `StickySessions` | The server that handled the key before |
"""

import math

from clusterlab.core.display import draw
from clusterlab.core.errors import BadValue
from clusterlab.core.node import NodeId, Timer, volatile
from clusterlab.protocols.load_balancing.balancer import Balancer
from clusterlab.protocols.load_balancing.messages import Work
from clusterlab.protocols.load_balancing.ring import build_ring, clockwise, stable_hash


class RoundRobin(Balancer):
    """Sends requests to each server in turn."""

    turn: int = volatile(0)

    def pick(self, m: Work) -> NodeId:
        """Pick the next server in the rotation."""
        self.turn += 1
        return self.up[self.turn % len(self.up)]


class Weighted(Balancer):
    """Smooth weighted round robin, as in nginx, which spreads each server's turns out evenly."""

    weights: tuple[float, ...]
    credit: dict[NodeId, float] = volatile({})

    def __post_init__(self) -> None:
        super().__post_init__()
        if len(self.weights) != len(self.servers) or min(self.weights) <= 0:
            raise BadValue(
                f"{self} has weights={self.weights}. "
                f"Give a weight above 0 for each of its {len(self.servers)} servers."
            )

    def pick(self, m: Work) -> NodeId:
        """Pick a server by smooth weighted round robin.

        Add each server's weight to its score, pick the highest-scoring server, and subtract the
        total weight from that server's score.
        """
        weights = dict(zip(self.servers, self.weights, strict=True))
        for server in self.up:
            self.credit[server] = self.credit.get(server, 0.0) + weights[server]
        chosen = max(self.up, key=lambda server: self.credit[server])
        self.credit[chosen] -= sum(weights[server] for server in self.up)
        return chosen


class RandomChoice(Balancer):
    """Sends each request to a random server."""

    def pick(self, m: Work) -> NodeId:
        """Pick a server at random."""
        return self.choose(self.up)


class LeastConnections(Balancer):
    """Sends each request to the server with the fewest in-flight requests from this balancer."""

    def pick(self, m: Work) -> NodeId:
        """Pick a server with the fewest requests in flight, breaking ties at random."""
        least = min([self.in_flight[server] for server in self.up])
        return self.choose([server for server in self.up if self.in_flight[server] == least])


class BoardDue(Timer):
    """Starts the next refresh of the load snapshot."""


class LeastLoadedBoard(Balancer):
    """Picks the least loaded server from a periodic snapshot of the load, called the board.

    Stale load information causes **herd behavior**. Until the next refresh, all requests go to the
    same few servers, which soon become the busiest (Mitzenmacher, "How Useful Is Old Information?",
    2000).
    """

    board_ms: int = 1_000
    board: dict[NodeId, int] = volatile({})

    def on_start(self) -> None:
        """Take the first snapshot."""
        super().on_start()
        self.on_board_due(BoardDue())

    def on_board_due(self, t: BoardDue) -> None:
        """Take a snapshot of each server's in-flight requests."""
        self.board = dict(self.in_flight)
        self.set_timer(t, self.board_ms)

    def pick(self, m: Work) -> NodeId:
        """Pick one of the servers that were least loaded in the last snapshot."""
        least = min([self.board[server] for server in self.up])
        return self.choose([server for server in self.up if self.board[server] == least])


class TwoChoices(Balancer):
    """Picks the less loaded of two random servers.

    This policy works nearly as well as comparing all servers.

    Source: Mitzenmacher, "The Power of Two Choices in Randomized Load Balancing", 2001.
    """

    def pick(self, m: Work) -> NodeId:
        """Sample two servers, and pick the server with fewer requests in flight."""
        first, second = self.choose(self.up), self.choose(self.up)
        return first if self.in_flight[first] <= self.in_flight[second] else second


class HashModulo(Balancer):
    """Routes by `hash(key) % n`. This is simple, but nearly every key moves when n changes."""

    def pick(self, m: Work) -> NodeId:
        """Pick the server that the key hashes to."""
        return self.up[stable_hash(m.key) % len(self.up)]


class ConsistentHashing(Balancer):
    """Routes each key to the next server on a hash ring, where every server has many positions.

    Source: Karger et al., "Consistent Hashing and Random Trees", 1997.
    """

    virtual_nodes: int = 100
    """The number of virtual nodes (positions on the ring) per server."""

    def pick(self, m: Work) -> NodeId:
        """Pick the first server clockwise from the key's position on the ring."""
        return next(clockwise(self.up, self.virtual_nodes, m.key))

    def drawing(self) -> list[draw.Figure]:
        return [
            draw.HashRing(zip(*build_ring(self.up, self.virtual_nodes), strict=True), size=2**64)
        ]


class BoundedLoads(ConsistentHashing):
    """Consistent hashing that skips servers whose load has reached `load_factor` times the average.

    Source: Mirrokni, Thorup and Zadimoghaddam, "Consistent Hashing with Bounded Loads", 2018.
    """

    load_factor: float = 1.25

    def pick(self, m: Work) -> NodeId:
        """Pick the next server on the ring that isn't full, so that a hot key spills over."""
        total = sum([self.in_flight[server] for server in self.up]) + 1
        limit = math.ceil(self.load_factor * total / len(self.up))
        ring = clockwise(self.up, self.virtual_nodes, m.key)
        return next((server for server in ring if self.in_flight[server] < limit), self.up[0])


class ShuffleSharding(Balancer):
    """Assigns each key its own pair of servers, and never sends its requests anywhere else.

    Eight servers form 28 different pairs. If one customer overloads its pair, few other customers
    lose both of their servers (MacCarthaigh, "Workload isolation using shuffle-sharding", 2019).
    """

    def pick(self, m: Work) -> NodeId:
        """Pick the less loaded of the key's two servers."""
        key_hash, count = stable_hash(m.key), len(self.servers)
        first = key_hash % count
        second = (first + 1 + key_hash // count % max(1, count - 1)) % count
        first_server, second_server = self.servers[first], self.servers[second]
        return (
            first_server
            if self.in_flight[first_server] <= self.in_flight[second_server]
            else second_server
        )


class StickySessions(TwoChoices):
    """Session affinity: keeps sending a key to the same server for as long as that server is up."""

    homes: dict[object, NodeId] = volatile({})

    def pick(self, m: Work) -> NodeId:
        """Pick the key's previous server.

        If the key is new or its server is out of rotation, pick the less loaded of two random
        servers.
        """
        if self.homes.get(m.key) not in self.up:
            self.homes[m.key] = super().pick(m)
        return self.homes[m.key]


POLICIES: dict[str, type[Balancer]] = {
    "round robin": RoundRobin,
    "random": RandomChoice,
    "least connections": LeastConnections,
    "board": LeastLoadedBoard,
    "two choices": TwoChoices,
    "weighted": Weighted,
    "hash modulo": HashModulo,
    "consistent hashing": ConsistentHashing,
    "bounded loads": BoundedLoads,
    "shuffle sharding": ShuffleSharding,
    "sticky sessions": StickySessions,
}
"""The policies by name, for use in widgets and messages."""
