"""Congestive collapse: the worker only processes requests that have already timed out."""

from clusterlab.core.faults import Pause, Resume
from clusterlab.interviews.incidents.building_blocks import both, change, restart, web
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Plan, Scene

DATABASE_OUTAGE: Plan = (
    (
        0,
        both(lambda scene: scene.log("n1", "database unavailable; processing paused"), Pause("n1")),
    ),
    (4_000, both(Resume("n1"), lambda scene: scene.log("n1", "database available; resuming"))),
)
"""The database outage, simulated by pausing the worker."""


def scene(seed: int) -> Scene:
    plan = [(2_000 + at_ms, action) for at_ms, action in DATABASE_OUTAGE]
    return web(seed, plan, {"requests_per_s": 48}, {"servers": 1, "service_ms": (15, 25)})


ADMIT_ALL = change("lb", admits=1.0)
INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=10_000,
    actions={
        "shed_and_restart": both(change("lb", admits=0.5), restart("n1", after_ms=300)),
        "shed_half": change("lb", admits=0.5),
        "wait": None,
        "drop_expired_orders": both(ADMIT_ALL, change("n1", queue_timeout_ms=500)),
        "more_retries": both(ADMIT_ALL, change("users", attempts=3)),
        "admit_everyone": ADMIT_ALL,
    },
    recurrence=tuple((3_000 + at_ms, action) for at_ms, action in DATABASE_OUTAGE),
    settle_ms=9_000,
    measure_until_ms=13_000,
    min_success_rate=0.7,
)
