"""Deep health checks: a shared dependency fails and takes every server out of rotation."""

from clusterlab.core.faults import Pause, Resume
from clusterlab.interviews.incidents.building_blocks import change, restart, web
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.load_balancing import Server

SERVERS = ("n1", "n2", "n3", "n4")


def scene(seed: int) -> Scene:
    balancer = {"health_check_ms": 200, "deep": True}
    servers = {"servers": 4, "service_ms": (5, 15), "dependency": "db", "balancer": balancer}
    plan = [(3_000, Pause("db"))]
    return web(seed, plan, {"requests_per_s": 60}, servers, others=[Server("db")])


INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=7_000,
    actions={
        "fail_open": change("lb", panic=1.1),
        "restart_servers": restart(*SERVERS, after_ms=300),
        "shed_load": change("lb", admits=0.33),
        "shallow_health_checks": change("lb", panic=0.0, deep=False),
        "faster_checks": change("lb", panic=0.0, health_check_ms=100),
        "allow_more_misses": change("lb", panic=0.0, misses_max=5),
    },
    recurrence=((1_000, Resume("db")), (4_000, Pause("db")), (10_000, Resume("db"))),
    settle_ms=3_000,
    measure_until_ms=10_000,
)
