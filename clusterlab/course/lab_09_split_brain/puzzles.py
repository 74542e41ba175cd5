"""Lab 09's puzzles: a former lease holder's write is still in flight to a shared disk."""

from collections.abc import Sequence
from functools import partial

from clusterlab.core.display import draw
from clusterlab.core.node import Message, Node
from clusterlab.core.spec import Put
from clusterlab.course.puzzle_setup import deliver_within, drop_all, puzzle
from clusterlab.notebook.network_game import NetworkGame
from clusterlab.protocols.client import Client
from clusterlab.protocols.lease import Leased
from clusterlab.protocols.lock_service import LockService
from clusterlab.protocols.records import PRIMARY
from clusterlab.protocols.shared_storage import Fenced, FencedStorage, Storage, WriteBlock
from clusterlab.sim import Simulation

__all__ = ["late_write", "late_write_with_fencing"]

NO_RETRY_MS = 5_000
WRITES = (Put("a", 1), Put("b", 2), Put("c", 3))


class _InOneTable(Node):
    """Shares one `drawing` method, so that the disk gets a row in the view's table."""

    def drawing(self) -> list[draw.Figure]:
        shown = ("blocks", "lease")
        return [figure for figure in super().drawing() if getattr(figure, "name", "") in shown]


class _Server(_InOneTable, Leased):
    pass


class _Disk(_InOneTable, Storage):
    pass


class _FencedDisk(_InOneTable, FencedStorage):
    pass


class _Lock(LockService):
    def drawing(self) -> list[draw.Figure]:
        return []


def _nodes(disk: type[Storage]) -> list[Node]:
    return [*_Server.pair(), disk("disk"), _Lock("lock")]


def _delay_a_write(writes: Sequence[Message], sim: Simulation) -> None:
    """Hold a write from n1 in the network until n2 has the lease and has mounted the disk."""
    finished, delayed, latest = writes
    for office, server in (("west", "n1"), ("east", "n2")):
        sim.add_client(Client(office, servers=(server,), retry_ms=NO_RETRY_MS))
    sim.link("n2", "lock", block=True)
    sim.run_until(lambda: sim.state("n1")["role"] == PRIMARY)
    sim.heal()
    sim.invoke("west", finished)
    sim.submit("west", delayed)
    deliver_within(sim, "west", "n1")
    (write,) = (message for message in sim.pending()[0] if isinstance(message.msg, WriteBlock))
    assert write.seq is not None
    sim.hold_message(write.seq)
    for unreachable in ("lock", "west"):
        sim.link("n1", unreachable, block=True)
    sim.run_until(lambda: sim.state("n2")["role"] == PRIMARY)
    drop_all(sim)
    sim.heal()
    sim.submit("east", latest)
    deliver_within(sim, "east")


def _has_erased_a_write(sim: Simulation) -> bool:
    stored = {block.operation for block in sim.state("disk")["blocks"] if block is not None}
    return any(write.call not in stored for write in sim.history.ok())


def late_write(writes: Sequence[Message] = WRITES) -> NetworkGame:
    """The lease has passed to n2, but a write from n1 is in flight. Erase an acknowledged write.

    Args:
        writes: West's finished write, west's delayed write, and east's write.
    """
    goal = "Get east's write acknowledged, and then erase it from the disk."
    return puzzle(_nodes(_Disk), partial(_delay_a_write, writes), _has_erased_a_write, goal)


def late_write_with_fencing(writes: Sequence[Message] = WRITES) -> NetworkGame:
    """Start as in `late_write`, with a disk that checks fencing tokens, and repeat the attack."""

    def is_over(sim: Simulation) -> bool:
        is_fenced = any(isinstance(event.data["msg"], Fenced) for event in sim.trace.of("deliver"))
        is_acknowledged = any(write.client == "east" for write in sim.history.ok())
        return is_fenced and is_acknowledged

    goal = "Repeat the attack, until east has its acknowledgment and n1 has the disk's answer."
    return puzzle(_nodes(_FencedDisk), partial(_delay_a_write, writes), is_over, goal)
