"""Says what an experiment is waiting for."""

from collections import Counter
from collections.abc import Iterable, Mapping

from clusterlab.course.lab_32_ray.ray_state import (
    IDLE,
    NODE_CLASS,
    STARTING,
    Actor,
    RayState,
    Resources,
)

NAMES_MAX = 2
ADVICE = (
    "An actor keeps the resources that it asks for until it ends. If this wait doesn't end, "
    "interrupt the cell and ask for less, for example with num_cpus=0."
)


def activity(actors: Iterable[Actor], titles: Mapping[int, str]) -> str:
    """Describe what the workers with these titles are doing, or return "" if they are idle."""
    actors = [*actors]
    if starting := [actor.class_name for actor in actors if actor.state != "ALIVE"]:
        return f"waiting for {_listed(starting)} to start"
    idle = {IDLE, STARTING, *(actor.class_name for actor in actors)}
    if busy := [t for t in titles.values() if t not in idle and not t.startswith(NODE_CLASS)]:
        return f"running {_listed(busy)}"
    return "waiting for a worker to start" if STARTING in titles.values() else ""


def _listed(names: Iterable[str]) -> str:
    distinct = sorted({*names})
    return ", ".join(distinct[:NAMES_MAX]) + (" and others" if distinct[NAMES_MAX:] else "")


def shortages(state: RayState) -> set[str]:
    """Return a sentence for each request that no machine has enough free resources for."""
    free, total = state.free(), state.total()
    requests = [
        ("A task or an actor", request)
        for request in state.requests()
        if not any(all(one.get(name, 0) >= n for name, n in request.items()) for one in free)
    ]
    requests += [
        ("A placement group", _sum(group["bundles"].values()))
        for group in state.placement_groups().values()
        if group["state"] == "PENDING"
    ]
    return {
        f"{who} is waiting for {_amounts(request)}, but the cluster has "
        f"{_amounts({name: total.get(name, 0) for name in request})}, with "
        f"{_amounts({name: _sum(free).get(name, 0) for name in request})} free."
        for who, request in requests
    }


def _sum(parts: Iterable[Resources]) -> Resources:
    result: Counter[str] = Counter()
    for part in parts:
        result.update(part)
    return dict(result)


def _amounts(resources: Resources) -> str:
    return " and ".join(_amount(name, count) for name, count in sorted(resources.items()))


def _amount(name: str, count: float) -> str:
    if name in ("CPU", "GPU"):
        return f"1 {name}" if count == 1 else f"{count:g} {name}s"
    return f"{count:,.0f} bytes of memory" if name == "memory" else f"{count:g} of {name!r}"
