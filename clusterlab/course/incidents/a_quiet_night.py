"""Quorum loss: two of three Raft nodes share a host, which goes down for patching."""

from functools import partial

from clusterlab.core.faults import Kill, Restart
from clusterlab.core.network import Network
from clusterlab.interviews.incidents.building_blocks import change, customers, restart, set_flags
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.raft import Raft

SERVERS, USERS = ("n1", "n2", "n3"), ("c1", "c2", "c3", "c4")
TOGETHER, APART = (("n1", "n2"), ("n3",)), (("n1",), ("n2",), ("n3",))
"""The nodes on each host, before and after the fix."""


PATCHED = "shutting down: host is rebooting for patching"


def patch(scene: Scene) -> None:
    """Reboot the hosts one at a time. Flags in `stopped` select the placement and the downtime."""
    hosts = APART if "apart" in scene.stopped else TOGETHER
    downtime_ms = 2_000 if "quick" in scene.stopped else 3_000
    for number, servers in enumerate(hosts):
        begin_ms = number * (downtime_ms + 500)
        scene.later([(begin_ms, partial(reboot, servers=servers, downtime_ms=downtime_ms))])


def hang_reboot(scene: Scene) -> None:
    for name in TOGETHER[0]:
        scene.log(name, PATCHED)
        scene.do(Kill(name))


def reboot(scene: Scene, servers: tuple[str, ...], downtime_ms: float) -> None:
    for name in servers:
        scene.log(name, PATCHED)
        restart(name, after_ms=downtime_ms)(scene)


def scene(seed: int) -> Scene:
    users = customers("c", SERVERS, 4, every_ms=(60, 100), retry_ms=60, give_up_ms=200)
    return Scene(Raft.group(3), users, [(3_000, hang_reboot)], Network(delay_ms=(2, 6)), seed)


def bring_back(scene: Scene) -> None:
    for name in SERVERS:
        scene.do(Restart(name))


INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=8_000,
    actions={
        "start_n1_and_n2": bring_back,
        "restart_n3": restart("n3", after_ms=300),
        "use_only_n3": change(*USERS, servers=("n3",)),
        "separate_hosts": set_flags("apart"),
        "faster_patch": set_flags("quick"),
        "resume_patch": set_flags(),
    },
    recurrence=((1_000, patch),),
    settle_ms=1_000,
    measure_until_ms=12_000,
    min_success_rate=0.97,
)
