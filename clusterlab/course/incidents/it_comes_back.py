"""Replication lag: one of three nodes is far behind, so every third read is stale."""

from collections.abc import Collection

from clusterlab.core.faults import Heal, Link
from clusterlab.core.history import Operation
from clusterlab.core.network import Network
from clusterlab.core.node import Message
from clusterlab.core.spec import Get, Put
from clusterlab.interviews.incidents.building_blocks import both, change, customers, restart
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.client import Workload
from clusterlab.protocols.replication.reads import ReadReplicas, ReadsAnywhere, WithToken

USERS, ALL = ("u1", "u2", "u3", "u4"), ("n1", "n2", "n3")
BEHIND_MS = (4_500.0, 4_500.0)


def save_then_read(user: str) -> Workload:
    """A workload in which a user saves a profile and then reads it twice."""

    def work(serial: int) -> Message:
        return Put(user, serial) if serial % 3 == 1 else Get(user)

    return work


def stale_reads(scene: Scene) -> Collection[Operation]:
    """Find the reads that didn't return the user's own latest write."""
    saved: dict[str, object] = {}
    stale = []
    for operation in scene.history:
        if isinstance(operation.call, Put):
            saved[operation.client] = operation.call.value
        elif operation.outcome == "ok" and operation.value != saved.get(operation.client):
            stale.append(operation)
    return stale


def scene(seed: int) -> Scene:
    users = customers("u", ALL, 4, ReadsAnywhere, save_then_read, every_ms=(60, 100))
    plan = [(3_000, Link("n1", "n3", delay_ms=BEHIND_MS))]
    return Scene(ReadReplicas.group(3), users, plan, Network(delay_ms=(1, 3)), seed)


RESTORE = both(Heal(), change(*USERS, servers=ALL))
INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=9_000,
    actions={
        "avoid_n3": change(*USERS, servers=("n1", "n2")),
        "avoid_n2": change(*USERS, servers=("n1", "n3")),
        "restart_n3": restart("n3", after_ms=300),
        "session_token": both(RESTORE, change(*USERS, kind=WithToken)),
        "repair_only": RESTORE,
        "read_replicas_only": both(RESTORE, change(*USERS, servers=("n2", "n3"))),
    },
    recurrence=((1_000, Link("n1", "n2", delay_ms=BEHIND_MS)),),
    find_incorrect=stale_reads,
    incorrect_name="stale reads",
)
