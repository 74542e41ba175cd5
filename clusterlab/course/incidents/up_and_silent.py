"""Retry storm: retries keep a service overloaded after the original fault is gone."""

from clusterlab.core.delays import Exponential
from clusterlab.core.faults import Kill, Restart
from clusterlab.interviews.incidents.building_blocks import both, change, restart, web
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene

ADMIT_ALL = change("lb", admits=1.0)
OUTAGE = ((0, Kill("n1")), (5_000, Restart("n1")))


def scene(seed: int) -> Scene:
    plan = [(3_000 + at_ms, action) for at_ms, action in OUTAGE]
    servers = {"servers": 2, "service_ms": Exponential(20), "balancer": {"health_check_ms": 250}}
    return web(seed, plan, {"requests_per_s": 80, "attempts": 4}, servers)


INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=13_000,
    actions={
        "shed_and_restart": both(change("lb", admits=0.33), restart("n1", "n2")),
        "restart_servers": restart("n1", "n2"),
        "stop_n1": Kill("n1"),
        "retry_budget": both(ADMIT_ALL, change("users", budget=0.1)),
        "shorter_timeout": both(ADMIT_ALL, change("users", timeout_ms=500)),
        "more_retries": both(ADMIT_ALL, change("users", attempts=5)),
    },
    recurrence=tuple((4_000 + at_ms, action) for at_ms, action in OUTAGE),
    settle_ms=16_000,
    measure_until_ms=21_000,
    min_success_rate=0.8,
)
