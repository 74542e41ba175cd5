"""Check-then-act race: a delayed worker overwrites a DNS record with a stale plan."""

from collections.abc import Callable, Collection

from clusterlab.core.history import Operation
from clusterlab.core.network import Network
from clusterlab.core.node import Message
from clusterlab.core.spec import CompareAndSet, Get, Put
from clusterlab.interviews.incidents.building_blocks import customers, restart
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.client import Client, Workload
from clusterlab.protocols.raft import Raft

SERVERS, WORKERS, KEY = ("n1", "n2", "n3"), ("w1", "w2"), "address"
EVERY_MS, KEPT, LATE_MS = 500, 3, 2_750.0
"""The interval between plans, the number of plans to keep, and the slow worker's delay."""


def lookups(_: str) -> Workload:
    """A workload that repeatedly looks up the address."""
    return lambda serial: Get(KEY)  # noqa: ARG005 - every request is the same


def address(scene: Scene) -> int | None:
    """The number of the active plan, or None if that plan has been deleted."""
    machine = scene.cluster.state(scene.cluster.leader() or "n1").get("machine") or {}
    plan: int | None = machine.get(KEY)
    return plan


def newest(scene: Scene) -> int:
    return int(scene.now_ms // EVERY_MS)


def work(worker: str) -> Callable[[Scene], None]:
    """Return a worker's loop: check that the latest plan is newer, then write it after a delay."""

    def apply(scene: Scene) -> None:
        scene.later([(2 * EVERY_MS, apply)])
        seen, plan = address(scene), newest(scene)
        if "workers" in scene.stopped:
            return
        if seen is None:
            scene.log(worker, "update skipped: no active plan to compare against")
        elif plan > seen:
            late_ms = LATE_MS if f"{worker} is late" in scene.stopped else 20.0
            scene.stopped.discard(f"{worker} is late")
            scene.later([(late_ms, lambda scene: write(scene, worker, seen, plan))])

    return apply


def write(scene: Scene, worker: str, seen: int, plan: int) -> None:
    """Write the plan to the record, and schedule the cleanup of old plans."""
    if "workers" in scene.stopped:
        return
    is_conditional = "condition" in scene.stopped
    operation: Message = CompareAndSet(KEY, seen, plan) if is_conditional else Put(KEY, plan)
    scene.cluster.submit(worker, operation)
    scene.log(worker, f"applying plan {plan}; deleting plans older than {newest(scene) - KEPT}")
    scene.later([(40, clean_up)])


def clean_up(scene: Scene) -> None:
    used = address(scene)
    if used is not None and used < newest(scene) - KEPT:
        scene.cluster.submit("w1", Put(KEY, None))


def empty_lookups(scene: Scene) -> Collection[Operation]:
    """Find the lookups that returned no address."""
    return [
        operation
        for operation in scene.history
        if isinstance(operation.call, Get) and operation.value is None
    ]


def late(worker: str) -> Callable[[Scene], None]:
    return lambda scene: scene.stopped.add(f"{worker} is late")


def scene(seed: int) -> Scene:
    users = customers("c", SERVERS, 3, work=lookups, every_ms=(80, 120))
    workers = [Client(name, servers=SERVERS) for name in WORKERS]
    plan = [
        (900, lambda scene: scene.cluster.submit("w1", Put(KEY, newest(scene)))),
        (1_200, work("w1")),
        (1_700, work("w2")),
        (4_000, late("w2")),
    ]
    return Scene([*Raft.group(3), *workers], users, plan, Network(delay_ms=(1, 3)), seed)


def serialize_workers(scene: Scene) -> None:
    scene.later([(1_000 * at, restart(name, after_ms=300)) for at, name in enumerate(SERVERS)])


def repair_manually(scene: Scene) -> None:
    scene.stopped.add("workers")
    scene.cluster.submit("w1", Put(KEY, newest(scene)))


def workers_on(*words: str) -> Callable[[Scene], None]:
    """Return an action that writes the latest plan and re-enables the workers with these flags."""

    def step(scene: Scene) -> None:
        scene.cluster.submit("w1", Put(KEY, newest(scene)))
        scene.later([(100, lambda scene: scene.stopped.clear())])
        scene.later([(110, lambda scene: scene.stopped.update(words))])

    return step


INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=11_000,
    actions={
        "write_plan_by_hand": repair_manually,
        "restart_workers": restart(*WORKERS, after_ms=300),
        "restart_store": serialize_workers,
        "conditional_write": workers_on("condition"),
        "faster_worker": workers_on(),
        "check_again": workers_on("looks twice"),
    },
    recurrence=((2_000, late("w1")),),
    find_incorrect=empty_lookups,
    incorrect_name="empty DNS responses",
)
