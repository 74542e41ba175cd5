"""Clock skew: under last write wins, a fast clock causes later writes to be discarded."""

from collections.abc import Collection

from clusterlab.core.faults import Skew
from clusterlab.core.history import Operation
from clusterlab.core.network import Network
from clusterlab.core.spec import Get, Put
from clusterlab.interviews.incidents.building_blocks import both, change, restart, set_flags
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Plan, Scene
from clusterlab.protocols.clocks.store import WallClockStore, Written

SERVERS, TEXTS = ("n1", "n2", "n3"), 5
AHEAD_MS, EVERY_MS, READ_DELAY_MS = 4_000, 50, 30


class LoggingStore(WallClockStore):
    """A replica that logs each write with its origin and its timestamp."""

    def note_event(self, what: str, about: Written) -> None:  # noqa: ARG002 - the origin implies it
        """Log a local or replicated write."""
        origin = "a client" if about.writer == self.id else about.writer
        self.note(f"write from {origin}: {about.key} = {about.value}, timestamp {about.time}")


class MonotonicStore(LoggingStore):
    """A replica that never issues a timestamp earlier than one it has seen."""

    def receive_timestamp(self, time: int) -> None:
        """Advance the clock to a received timestamp."""
        self.last = max(self.last, time)


def edit(scene: Scene) -> None:
    """Periodically write a document on the next server, and read it back from there."""
    scene.later([(EVERY_MS, edit)])
    number = round(scene.now_ms / EVERY_MS)
    servers = [name for name in SERVERS if name not in scene.stopped]
    server, key = servers[number % len(servers)], f"doc{number % TEXTS}"
    scene.cluster.submit(server, Put(key, number))
    scene.later([(READ_DELAY_MS, lambda scene: scene.cluster.submit(server, Get(key)))])


def lost_edits(scene: Scene) -> Collection[Operation]:
    """Find the reads that didn't return the latest write."""
    saved: dict[str, object] = {}
    lost = []
    for operation in scene.history:
        if isinstance(operation.call, Put):
            saved[operation.call.key] = operation.call.value
        elif isinstance(operation.call, Get) and operation.value != saved.get(operation.call.key):
            lost.append(operation)
    return lost


def scene(seed: int) -> Scene:
    plan: Plan = [(100, edit), (3_000, Skew("n2", AHEAD_MS))]
    return Scene(LoggingStore.group(3), (), plan, Network(delay_ms=(1, 3)), seed)


REPAIRED = both(Skew("n2", 0), set_flags())
INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=8_000,
    actions={
        "avoid_n2": set_flags("n2"),
        "avoid_n1": set_flags("n1"),
        "restart_n3": restart("n3", after_ms=200),
        "monotonic_timestamps": both(REPAIRED, change(*SERVERS, kind=MonotonicStore)),
        "set_clock_only": REPAIRED,
        "restart_servers": both(REPAIRED, restart(*SERVERS, after_ms=100)),
    },
    mitigation_ms=9_000,
    recurrence=((5_000, Skew("n3", AHEAD_MS)),),
    settle_ms=4_500,
    find_incorrect=lost_edits,
    incorrect_name="lost writes",
)
