"""Sinkholing: a server that fails instantly looks idle and attracts extra traffic."""

from clusterlab.interviews.incidents.building_blocks import both, change, restart, web
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.load_balancing.balancer import Admit, Drain
from clusterlab.protocols.load_balancing.policies import LeastConnections
from clusterlab.protocols.load_balancing.server import FailsFast, Server


def scene(seed: int) -> Scene:
    servers = {"servers": 4, "service_ms": (20, 60), "balancer": {"health_check_ms": 250}}
    plan = [(3_000, change("n3", kind=FailsFast))]
    return web(seed, plan, {"requests_per_s": 60}, servers, LeastConnections)


def repair_n3(scene: Scene) -> None:
    """Repair n3 and put it back in rotation."""
    scene.change("n3", kind=Server)
    scene.cluster.submit("lb", Admit("n3"))


INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=8_000,
    actions={
        "drain_n3": lambda scene: scene.cluster.submit("lb", Drain("n3")),
        "drain_n1": lambda scene: scene.cluster.submit("lb", Drain("n1")),
        "shed_half": change("lb", admits=0.5),
        "eject_outliers": both(repair_n3, change("lb", eject_after=5, eject_ms=20_000)),
        "faster_checks": both(repair_n3, change("lb", health_check_ms=25)),
        "restart_others": both(repair_n3, restart("n1", "n2", "n4")),
    },
    recurrence=((3_000, change("n2", kind=FailsFast)),),
    settle_ms=4_000,
    measure_until_ms=10_000,
)
