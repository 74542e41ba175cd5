"""The rules of lab 27's puzzles, in which a crash destroys a server's disk."""

from collections.abc import Collection, Iterable, Sequence
from itertools import combinations
from typing import Any

from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.network import Network
from clusterlab.core.node import Message, NodeId
from clusterlab.course.lab_27_storage.servers import META, REPLICAS, Metadata, Replica, Storage
from clusterlab.notebook.playing.fill_ins import FillIn
from clusterlab.notebook.playing.operator_game import OperatorGame
from clusterlab.sim import Simulation

RACKS = {"a": ("a1", "a2"), "b": ("b1", "b2"), "c": ("c1", "c2")}
SERVERS = tuple(server for rack in RACKS.values() for server in rack)
TRIPLES = tuple(combinations(SERVERS, REPLICAS))
START = {
    "f.0": ("a1", "b1", "c1"),
    "f.1": ("a2", "b2", "c1"),
    "f.2": ("b1", "b2", "c2"),
    "f.3": ("a1", "b2", "c2"),
}
"""The placement that the learner attacks."""
CHUNKS = tuple(START)
CAPACITY = 3
"""The chunks that the learner may place on a server. Otherwise, one copyset could hold them all."""
DELAY_MS, MOVE_MS = 50, 1_200
FAST_REPAIR_MS, SLOW_REPAIR_MS = 400, 60_000


class Crash(Message, says="Crash {server}"):
    """The player's command: destroy one server."""

    server: NodeId


class CrashRack(Message, says="Crash rack {rack}"):
    """The player's command: destroy every server in a rack."""

    rack: str


class Place(Message, says=lambda m: f"Store {m.chunk} on {join_with_and(m.servers)}"):
    """The player's command: choose the servers for a chunk."""

    chunk: str
    servers: tuple[NodeId, ...]


class FileGame(OperatorGame):
    """Six chunk servers in three racks, and one file of four chunks."""

    _help: str
    _points_at_deciding_move = True

    def __init__(self, description: str, repair_ms: int = SLOW_REPAIR_MS) -> None:
        self._repair_ms = repair_ms
        super().__init__(description)

    def holders_of(self, chunk: str) -> tuple[NodeId, ...]:
        """Return the running servers that have the chunk on their disks."""
        return tuple(server for server in self._running() if chunk in self.state(server)["chunks"])

    def lost_chunks(self, crashed: Collection[NodeId] = ()) -> list[str]:
        """Return the chunks that have no replica, or would have none if these servers crashed."""
        return [chunk for chunk in CHUNKS if {*self.holders_of(chunk)} <= {*crashed}]

    def position(self) -> dict[str, Any]:
        """Add what the learner does in this game."""
        return {**super().position(), "help": self._help}

    def _running(self) -> list[NodeId]:
        return [server for server in SERVERS if self._sim.health(server) != "dead"]

    def _start(self) -> Simulation:
        servers = (Storage(name, rack=rack) for rack, names in RACKS.items() for name in names)
        nodes = [Metadata(META, repair_ms=self._repair_ms), *servers]
        self._sim = Simulation(nodes, network=Network(delay_ms=(DELAY_MS, DELAY_MS)))
        self._sim.run(2 * DELAY_MS)
        return self._sim

    def _store(self, chunk: str, servers: Iterable[NodeId]) -> None:
        for server in servers:
            self._sim.submit(server, Replica(chunk))
        self._sim.run(3 * DELAY_MS)

    def _crash(self, servers: Collection[NodeId]) -> None:
        for server in self._running():
            if server in servers:
                self._sim.kill(server)
        self._sim.run(MOVE_MS)

    def _real_command(self, command: Message) -> str:  # noqa: ARG002 - nobody types these
        return ""


class AttackGame(FileGame):
    """The learner destroys servers, to leave a chunk without a replica.

    Args:
        servers: How many single servers may crash.
        racks: How many whole racks may crash.
        repair_ms: The time between repairs.
    """

    _help = "You are the attacker. Choose what crashes next. You can undo any move."

    def __init__(self, servers: int, racks: int = 0, repair_ms: int = SLOW_REPAIR_MS) -> None:
        self._budget: dict[type[Message], int] = {CrashRack: racks, Crash: servers}
        super().__init__("Lose the file.", repair_ms)

    def commands(self) -> list[Message]:
        """Return the crashes that are left. A finished game shows them all, but refuses them."""
        crashes = [*map(CrashRack, RACKS), *map(Crash, self._running())]
        left = [crash for crash in crashes if self._left(type(crash))]
        return left or [crash for crash in crashes if self._budget[type(crash)]]

    def _left(self, kind: type[Message]) -> int:
        return self._budget[kind] - sum(isinstance(move, kind) for move in self.moves)

    def _start(self) -> Simulation:
        sim = super()._start()
        for chunk, servers in START.items():
            self._store(chunk, servers)
        return sim

    def _carry_out(self, command: Message) -> list[str]:
        assert isinstance(command, Crash | CrashRack)
        before = {chunk: self.holders_of(chunk) for chunk in CHUNKS}
        self._crash([command.server] if isinstance(command, Crash) else RACKS[command.rack])
        copies = [
            f"{chunk} to {server}"
            for chunk in CHUNKS
            for server in self.holders_of(chunk)
            if server not in before[chunk]
        ]
        return [f"The survivors copied {join_with_and(copies)}."] if copies else []

    def _harm(self) -> str:
        if self.lost_chunks() or any(map(self._left, self._budget)):
            return ""
        for chunk, servers in START.items():
            if {*servers}.isdisjoint(self.holders_of(chunk)):
                return (
                    f"The file survived, although {chunk} lost all three of its first replicas, "
                    "because they were replaced between your crashes."
                )
        weakest = min(CHUNKS, key=lambda chunk: len(self.holders_of(chunk)))
        return (
            "The file survived, because no chunk lost all three replicas: even "
            f"{weakest} is still on {join_with_and(self.holders_of(weakest))}."
        )

    def achievement(self) -> str:
        """Describe how the goal was reached, or return "" if it wasn't."""
        if not (lost := self.lost_chunks()):
            return ""
        chunk = lost[0]
        racks = (move.rack for move in self.moves if isinstance(move, CrashRack))
        if rack := next(racks, None):
            return _shared_a_rack(chunk, rack)
        return (
            f"The file is lost, because all replicas of {chunk} were on "
            f"{join_with_and(START[chunk])}, which crashed before any repair."
        )

    def _situation(self) -> str:
        nouns: dict[type[Message], str] = {CrashRack: "rack", Crash: "server"}
        left = [pluralize(self._left(kind), nouns[kind]) for kind in nouns if self._left(kind)]
        return f"You can still crash {join_with_and(left)}." if left else "No crashes are left."


def _shared_a_rack(chunk: str, rack: str) -> str:
    return f"The file is lost, because two of the three replicas of {chunk} shared rack {rack}."


class PlacementGame(FileGame):
    """The learner places each chunk, and then the worst attack on that placement runs.

    The file must survive the crash of any rack together with any other server.

    Args:
        description: The goal in words.
        fatal_max: How many of the outages that destroy three servers may lose the file, if they
            count too.
    """

    _help = "Choose three servers for each chunk. The attack follows the last one."

    def __init__(self, description: str, fatal_max: int | None = None) -> None:
        self._fatal_max = fatal_max
        super().__init__(description)

    def commands(self) -> list[Message]:
        """Return every placement of the next chunk."""
        return [Place(self._next_chunk(), servers) for servers in TRIPLES]

    def _next_chunk(self) -> str:
        return CHUNKS[min(len(self.moves), len(CHUNKS) - 1)]

    def _fill_ins(self) -> Iterable[FillIn]:
        """Offer all placements in one menu."""
        chunk = self._next_chunk()
        start = f"Store {chunk} on"
        places: dict[tuple[str, ...], Message] = {
            (start, join_with_and(servers)): Place(chunk, servers) for servers in TRIPLES
        }
        return [FillIn([[start], [servers for _, servers in places]], places)]

    def _start(self) -> Simulation:
        self._defeat = self._victory = ""
        return super()._start()

    def _carry_out(self, command: Message) -> list[str]:
        assert isinstance(command, Place)
        if full := [s for s in command.servers if len(self.state(s)["chunks"]) == CAPACITY]:
            self._defeat = f"{command.chunk} doesn't fit, because {full[0]} is already full."
            return []
        self._store(command.chunk, command.servers)
        return [self._attack()] if len(self.moves) == len(CHUNKS) else []

    def _attack(self) -> str:
        """Find the worst attack, run it, and describe it."""
        attacks = [(r, s) for r in RACKS for s in SERVERS if s not in RACKS[r]]
        rack, server = max(attacks, key=lambda a: len(self.lost_chunks([*RACKS[a[0]], a[1]])))
        crashed = [*RACKS[rack], server]
        if lost := self.lost_chunks(crashed):
            self._defeat = _shared_a_rack(lost[0], rack)
        elif self._fatal_max is not None:
            return self._outage(self._fatal_max)
        else:
            self._victory = (
                f"The file survives all {len(attacks)} such attacks, because every chunk has a "
                "replica in each rack."
            )
        self._crash(crashed)
        return f"Then the attacker crashed rack {rack} and {server}."

    def _outage(self, fatal_max: int) -> str:
        """Count the outages that lose the file, and run one that illustrates the verdict."""
        fatal = [servers for servers in TRIPLES if self.lost_chunks(servers)]
        count = f"{len(fatal)} of the {len(TRIPLES)} outages lose the file, because"
        crashed: Sequence[NodeId]
        if len(fatal) > fatal_max:
            self._defeat = f"{count} your chunks are on {len(fatal)} different groups of servers."
            crashed = fatal[-1]
        else:
            self._victory = f"Only {count} your chunks share {len(fatal)} groups of servers."
            crashed = next(servers for servers in TRIPLES if servers not in fatal)
        self._crash(crashed)
        return f"Then one of the outages destroyed {join_with_and(crashed)}."

    def _harm(self) -> str:
        return self._defeat

    def achievement(self) -> str:
        """Describe how the goal was reached, or return "" if it wasn't."""
        return self._victory

    def _situation(self) -> str:
        return f"Each server has room for {CAPACITY} chunks."
