"""No draining: a rolling deployment stops servers that are still receiving requests."""

from clusterlab.core.faults import Kill, Restart
from clusterlab.interviews.incidents.building_blocks import both, change, switched, web
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.load_balancing.balancer import Admit, Drain

SERVERS = ("n1", "n2", "n3", "n4")
AWAY_MS, EACH_MS, FINISHES_MS = 1_200, 2_500, 200


def release(now: Scene) -> None:
    """Restart the next server, and schedule the one after it."""
    now.later([(EACH_MS, release)])
    if "release" in now.stopped:
        return
    name = SERVERS[round(now.now_ms / EACH_MS) % len(SERVERS)]
    now.log(name, "received SIGTERM: restarting to deploy a new version")
    begins_ms = 0.0
    if "drain" in now.stopped:
        begins_ms = FINISHES_MS
        now.cluster.submit("lb", Drain(name))
        back_ms = begins_ms + AWAY_MS + 50
        now.later([(back_ms, lambda scene: scene.cluster.submit("lb", Admit(name)))])
    now.later([(begins_ms, Kill(name)), (begins_ms + AWAY_MS, Restart(name))])


def scene(seed: int) -> Scene:
    servers = {"servers": 4, "service_ms": (10, 30), "balancer": {"check_ms": 500}}
    return web(seed, [(3_000, release)], {"per_s": 50}, servers)


INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=10_000,
    actions={
        "stop_release": switched("release"),
        "shed_half": change("lb", admits=0.5),
        "restart_balancer": both(Kill("lb"), lambda now: now.later([(500, Restart("lb"))])),
        "drain_first": switched("drain"),
        "faster_checks": both(change("lb", check_ms=250), switched()),
        "longer_timeout": both(change("users", timeout_ms=2_000), switched()),
    },
    enough=0.99,
)
