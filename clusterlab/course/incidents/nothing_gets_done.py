"""Congestive collapse: the worker only processes requests that have already timed out."""

from clusterlab.core.faults import Pause, Resume
from clusterlab.interviews.incidents.building_blocks import both, change, restart, web
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Plan, Scene

STOOD: Plan = (
    (0, both(lambda now: now.log("n1", "database unavailable; processing paused"), Pause("n1"))),
    (4_000, both(Resume("n1"), lambda now: now.log("n1", "database available; resuming"))),
)
"""The database outage, simulated by pausing the worker."""


def scene(seed: int) -> Scene:
    plan = [(2_000 + at_ms, what) for at_ms, what in STOOD]
    return web(seed, plan, {"per_s": 48}, {"servers": 1, "service_ms": (15, 25)})


OPEN = change("lb", admits=1.0)
INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=10_000,
    actions={
        "shed_and_restart": both(change("lb", admits=0.5), restart("n1", after_ms=300)),
        "shed_half": change("lb", admits=0.5),
        "wait": None,
        "drop_expired_orders": both(OPEN, change("n1", queue_timeout_ms=500)),
        "more_retries": both(OPEN, change("users", attempts=3)),
        "admit_everyone": OPEN,
    },
    again=tuple((3_000 + at_ms, what) for at_ms, what in STOOD),
    settle_ms=9_000,
    lasts_ms=13_000,
    enough=0.7,
)
