"""No draining: a rolling deployment stops servers that are still receiving requests."""

from clusterlab.core.faults import Kill, Restart
from clusterlab.interviews.incidents.building_blocks import both, change, set_flags, web
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.load_balancing.balancer import Admit, Drain

SERVERS = ("n1", "n2", "n3", "n4")
DOWNTIME_MS, INTERVAL_MS, DRAIN_MS = 1_200, 2_500, 200


def release(scene: Scene) -> None:
    """Restart the next server, and schedule the one after it."""
    scene.later([(INTERVAL_MS, release)])
    if "release" in scene.stopped:
        return
    name = SERVERS[round(scene.now_ms / INTERVAL_MS) % len(SERVERS)]
    scene.log(name, "received SIGTERM: restarting to deploy a new version")
    begins_ms = 0.0
    if "drain" in scene.stopped:
        begins_ms = DRAIN_MS
        scene.cluster.submit("lb", Drain(name))
        back_ms = begins_ms + DOWNTIME_MS + 50
        scene.later([(back_ms, lambda scene: scene.cluster.submit("lb", Admit(name)))])
    scene.later([(begins_ms, Kill(name)), (begins_ms + DOWNTIME_MS, Restart(name))])


def scene(seed: int) -> Scene:
    servers = {"servers": 4, "service_ms": (10, 30), "balancer": {"health_check_ms": 500}}
    return web(seed, [(3_000, release)], {"requests_per_s": 50}, servers)


INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=10_000,
    actions={
        "stop_release": set_flags("release"),
        "shed_half": change("lb", admits=0.5),
        "restart_balancer": both(Kill("lb"), lambda scene: scene.later([(500, Restart("lb"))])),
        "drain_first": set_flags("drain"),
        "faster_checks": both(change("lb", health_check_ms=250), set_flags()),
        "longer_timeout": both(change("users", timeout_ms=2_000), set_flags()),
    },
    min_success_rate=0.99,
)
