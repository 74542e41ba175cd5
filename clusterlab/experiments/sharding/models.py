"""Bounded models in which one slot moves while clients use it.

The clients append to a string. If a write is lost, applied twice or stored on the wrong server, the
next read of that string reveals the error.
"""

from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.clients import ALL_ANSWERED, LINEARIZABLE, linearizable
from clusterlab.check.properties import PredicateResult, always
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.spec import Get
from clusterlab.experiments.cap.models import reads_late
from clusterlab.experiments.small_world import SmallWorld
from clusterlab.histories.models import AppendText, TextStore
from clusterlab.protocols.sharding import Mover, SlotClient, SlotServer
from clusterlab.protocols.sharding.buggy_servers import CopiesFirst, ForgetsRequests, Unfenced
from clusterlab.protocols.sharding.slots import Move

THERE, BACK = Move(3, 0, "n1", "n2"), Move(5, 0, "n2", "n1")
"""The slot's two moves. The slot doesn't move in configurations 2 and 4."""

SERVED = "somebody serves the slot in the end"
WRITE_THEN_READ: tuple[tuple[NodeId, Message], ...] = (
    ("c1", AppendText("x", "a")),
    ("c2", Get("x")),
)


def one_slot(server: Any, *plan: Move) -> list[Node]:
    """Create two servers, a mover, a writer and a reader."""
    return [
        *server.group(2, slots=1, serving=1, spec=TextStore()),
        Mover("m1", plan=plan),
        *(SlotClient(name, servers=("n1", "n2"), slots=1) for name in ("c1", "c2")),
    ]


def _is_served(world: GlobalState) -> PredicateResult:
    """Return an explanation if the mover is stuck or done but no server is serving the slot.

    Otherwise return True.
    """
    (mover,) = world.having("plan")
    if mover.id not in world.up or mover.id in {end for m in world.messages for end in m[:2]}:
        return True
    if mover.done < len(mover.plan):
        return "the mover is waiting for a reply that will never come, so slot 0 stays unavailable"
    owner = mover.plan[-1].dst
    return 0 in world[owner].serving or f"the mover has finished, but {owner} isn't serving slot 0"


SOMEBODY_SERVES = always(
    SERVED,
    _is_served,
    reads=("done", "serving"),
    messages=("Freeze", "Frozen", "Install", "Installed", "Outdated"),
)

BOUNDS: dict[str, Any] = {
    "properties": (linearizable(TextStore()), ALL_ANSWERED),
    "invoke": WRITE_THEN_READ,
    "prune": reads_late,
    "network": "set",
    "timers": {"AnswerOverdue": 1, "TryAgain": 1, "GiveUp": 0, "StepOverdue": 0},
}
"""Bounds for a model in which any message can be delayed or duplicated."""

DIES: dict[str, Any] = {
    **BOUNDS,
    "properties": (SOMEBODY_SERVES, linearizable(TextStore()), ALL_ANSWERED),
    "network": "multiset",
    "crashes": 1,
    "crashing": ("m1",),
}
"""Bounds for a model in which the mover crashes once, at any point, and restarts."""

SERVER_DIES: dict[str, Any] = {
    **BOUNDS,
    "network": "multiset",
    "crashes": 1,
    "crashing": ("n1", "n2"),
    "timers": {**BOUNDS["timers"], "StepOverdue": 1},
}
"""Bounds for a model in which a server crashes once, so the mover may have to retry."""


def slot_moves(
    about: str, server: type[SlotServer], *plan: Move, breaks: str | None = None, **more: Any
) -> SmallWorld:
    return SmallWorld(
        about, server, lambda kind: one_slot(kind, *plan), BOUNDS, breaks=breaks, **more
    )


WORLDS = (
    slot_moves("The slot moves to another server and back", SlotServer, THERE, BACK),
    slot_moves("The mover crashes once and restarts", SlotServer, THERE, BACK, **DIES),
    slot_moves("A server crashes once and restarts", SlotServer, THERE, **SERVER_DIES),
    slot_moves("Servers don't deduplicate requests", ForgetsRequests, THERE, breaks=LINEARIZABLE),
)
COPY_FIRST = slot_moves(
    "The old server keeps serving a slot while it moves", CopiesFirst, THERE, breaks=LINEARIZABLE
)
OLD_MOVER = (
    slot_moves(
        "Servers check configuration numbers, and any message can be delayed",
        SlotServer,
        THERE,
        BACK,
    ),
    slot_moves(
        "Servers don't check configuration numbers", Unfenced, THERE, BACK, breaks=LINEARIZABLE
    ),
)
