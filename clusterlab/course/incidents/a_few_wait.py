"""Hot key: one popular thread overloads the server that it hashes to."""

from collections import Counter
from itertools import takewhile

from clusterlab.interviews.incidents.building_blocks import (
    both,
    change,
    restart,
    web,
    with_shedding,
)
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.load_balancing.balancer import Drain
from clusterlab.protocols.load_balancing.policies import BoundedLoads, ConsistentHashing, HashModulo

SERVERS = ("n1", "n2", "n3", "n4", "n5")
THREAD = 1
"""The ID of the popular thread."""


def log_hot_threads(scene: Scene) -> None:
    """Log the three most requested threads once per second."""
    scene.later([(1_000, log_hot_threads)])
    newest = takewhile(
        lambda event: event.at_ms > scene.now_ms - 1_000, reversed(scene.cluster.trace.events)
    )
    recent = [event.data["operation"] for event in newest if event.kind == "invoke"]
    hottest = Counter(getattr(work, "key", None) for work in recent).most_common(3)
    top = ", ".join(f"thread {key} ({times})" for key, times in hottest)
    scene.log("lb", f"{len(recent)} req/s; top keys: {top}")


def scene(seed: int) -> Scene:
    servers = {"servers": 5, "service_ms": (20, 40)}
    plan = [(1_000, log_hot_threads), (3_000, change("users", hot_key_fraction=0.3))]
    return web(seed, plan, {"requests_per_s": 110, "keys": 60}, servers, ConsistentHashing)


def remove_busiest_server(scene: Scene) -> None:
    in_flight = scene.cluster.state("lb")["in_flight"]
    scene.cluster.submit("lb", Drain(max(in_flight, key=in_flight.get)))


ADMIT_ALL = change("lb", closed_to=())
INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=8_000,
    actions={
        "refuse_thread_1": both(
            change("lb", closed_to=(THREAD,)), restart("lb", *SERVERS, after_ms=200)
        ),
        "refuse_thread_2": both(
            change("lb", closed_to=(2,)), restart("lb", *SERVERS, after_ms=200)
        ),
        "shed_half": change("lb", admits=0.5),
        "remove_busiest": remove_busiest_server,
        "bounded_loads": both(change("lb", kind=with_shedding(BoundedLoads)), ADMIT_ALL),
        "rehash": both(change("lb", kind=with_shedding(HashModulo)), ADMIT_ALL),
        "more_retries": both(change("users", attempts=3), ADMIT_ALL),
    },
    mitigation_ms=10_000,
    settle_ms=3_000,
    measure_until_ms=9_000,
)
