"""Split brain: after a partition, the old and the new primary both accept writes."""

from clusterlab.core.faults import Heal, Kill, Partition, Restart
from clusterlab.core.network import Network
from clusterlab.interviews.incidents.building_blocks import customers, lost_writes
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.failover.raft_managers import behind_managers
from clusterlab.protocols.replication import Asynchronous, Synchronous

EAST, WEST = ("e1", "e2"), ("w1", "w2")
EAST_PARTITION = Partition((("n1", "m1", *EAST), ("n2", "m2", "m3", *WEST)))
WEST_PARTITION = Partition((("n1", "m1", "m3", *EAST), ("n2", "m2", *WEST)))


def scene(seed: int) -> Scene:
    users = [*customers("e", ("n1", "n2"), 2), *customers("w", ("n2", "n1"), 2)]
    nodes = behind_managers(Asynchronous)
    return Scene(nodes, users, [(4_000, EAST_PARTITION)], Network(delay_ms=(1, 5)), seed)


def restart_managers(scene: Scene) -> None:
    for number, name in enumerate(("m1", "m2", "m3")):
        scene.later([(1_000 * number, Kill(name)), (1_000 * number + 500, Restart(name))])


def all_to_n1(scene: Scene) -> None:
    scene.change(*EAST, *WEST, servers=("n1",))


def heal_and_restart(scene: Scene) -> None:
    """Heal the partition and restart n1."""
    scene.do(Heal())
    scene.do(Restart("n1"))


def both_sites(scene: Scene) -> None:
    heal_and_restart(scene)
    scene.run(1_000)
    scene.change("n1", "n2", kind=Synchronous)


def raise_timeouts(scene: Scene) -> None:
    heal_and_restart(scene)
    scene.change("m1", "m2", "m3", failure_timeout_ms=1_000)


INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=8_000,
    actions={
        "stop_n1": Kill("n1"),
        "restart_managers": restart_managers,
        "send_all_to_n1": all_to_n1,
        "synchronous_replication": both_sites,
        "slower_failover": raise_timeouts,
        "heal_only": heal_and_restart,
    },
    recurrence=((4_000, WEST_PARTITION), (7_000, Heal())),
    min_success_rate=0.8,
    find_incorrect=lost_writes,
    incorrect_name="lost orders",
)
