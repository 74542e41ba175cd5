"""Failover flapping: each new primary has a cold cache and fails its own health checks."""

from clusterlab.core.faults import Pause, Resume
from clusterlab.core.network import Network
from clusterlab.interviews.incidents.building_blocks import change, customers, restart
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.failover.cold_cache import Busy

HICCUP = ((0, Pause("n1")), (350, Resume("n1")))


def scene(seed: int) -> Scene:
    manager_options = {"failure_timeout_ms": 250, "timeout_ms": 100}
    servers = Busy.group(
        2, manager_options=manager_options, service_ms=20, cold_ms=50, cache_requests=50
    )
    users = customers("c", ("n1", "n2"), 6, every_ms=(60, 180), retry_ms=400)
    plan = [(3_000 + at_ms, action) for at_ms, action in HICCUP]
    return Scene(servers, users, plan, Network(delay_ms=(1, 4)), seed)


DEFAULTS = {"timeout_ms": 100, "failure_timeout_ms": 250}
INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=8_000,
    actions={
        "freeze_failover": change("m", timeout_ms=None, failure_timeout_ms=60_000),
        "restart_n1": restart("n1", after_ms=300),
        "shorter_timeout": change("m", timeout_ms=50),
        "hold_down": change("m", **DEFAULTS, hold_down_ms=4_000),
        "resume_with_shorter_timeout": change("m", timeout_ms=50, failure_timeout_ms=250),
        "resume_failover": change("m", **DEFAULTS),
    },
    recurrence=tuple((3_000 + at_ms, action) for at_ms, action in HICCUP),
    within_ms=300,
)
