"""Ways to make a plan simpler. `shrinking` reruns the results to see whether they still fail."""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import pairwise
from math import ceil

from clusterlab.maelstrom.plan import Plan, PlanStep, step_boundaries

INSTANT_S = 1e-6
"""The shortest time between two moments, which is just enough to keep their order."""
NEIGHBORS = 30
"""How many steps before the suspects are most likely to have contributed to a failure."""


def without_requirements(plan: Plan) -> Plan:
    """Drop the requirements and the settings that make sense only for a whole test."""
    options = replace(
        plan.options,
        targets=None,
        availability=1 if plan.options.availability == 1 else None,
        **dict.fromkeys(("log_stderr", "log_net_send", "log_net_recv"), False),  # type: ignore[arg-type]
    )
    return replace(plan, options=options, challenge=None, is_shrunk=True)


def duration_s(plan: Plan) -> float:
    """Return the time until a plan's last step ends."""
    return max((step.end_s for step in plan.steps or ()), default=0)


def likely_parts(plan: Plan) -> Iterator[Plan]:
    """Yield ever larger parts of a plan: the suspects, their neighbors, and finally everything."""
    steps = plan.steps or ()
    suspects = [position for position in plan.suspects if position < len(steps)]
    if suspects:
        end_s = max(steps[position].end_s for position in suspects)
        before = [position for position, step in enumerate(steps) if step.start_s <= end_s]
        near = [p for p in before if any(-NEIGHBORS <= p - s <= NEIGHBORS for s in suspects)]
        for kept in map(set, (suspects, near, before)):
            yield plan.with_steps(s for p, s in enumerate(steps) if p in kept or s.is_fault)
    yield plan.with_steps(steps)


# --- time ---


def _with_gaps(plan: Plan, limit_for: Callable[[PlanStep | None, PlanStep], float]) -> Plan:
    """Limit the time between each two moments, without changing their order."""
    steps = plan.steps or ()
    times: dict[tuple[int, bool], float] = {}
    previous, old_s, new_s = None, 0.0, 0.0
    for at_s, position, is_end in step_boundaries(steps):
        new_s += max(INSTANT_S, min(at_s - old_s, limit_for(previous, steps[position])))
        times[position, is_end] = round(new_s, 6)
        previous, old_s = steps[position], at_s
    moved = (s._replace(start_s=times[p, False], end_s=times[p, True]) for p, s in enumerate(steps))
    return plan.with_steps(sorted(moved, key=lambda step: step.start_s))


def with_shorter_gaps(plan: Plan, operations_s: float, faults_s: float) -> Plan:
    """Limit the gaps between operations, and the gaps before and after faults and repairs."""
    faults_s += 3 * plan.options.latency / 1000
    return _with_gaps(
        plan, lambda a, b: faults_s if not a or a.is_fault or b.is_fault else operations_s
    )


def with_concurrent_starts(plan: Plan) -> Plan:
    """Start the operations of different clients together, which makes races more likely."""
    steps, batches = list(plan.steps or ()), [dict[int, int]()]
    for _, position, is_end in step_boundaries(steps):
        client = steps[position].client
        if client is None or (not is_end and client in batches[-1]):
            batches.append({})
        if client is not None and not is_end:
            batches[-1][client] = position
    for batch in filter(None, batches):
        start_s = min(steps[position].start_s for position in batch.values())
        for position in batch.values():
            steps[position] = steps[position]._replace(start_s=start_s, end_s=start_s + INSTANT_S)
    return with_shorter_gaps(plan.with_steps(steps), 0, 0.1)


TIMINGS: tuple[Callable[[Plan], Plan], ...] = (
    partial(with_shorter_gaps, operations_s=0, faults_s=0.1),
    with_concurrent_starts,
    partial(with_shorter_gaps, operations_s=0.02, faults_s=0.5),
    partial(with_shorter_gaps, operations_s=0.5, faults_s=2.5),
    partial(with_shorter_gaps, operations_s=60, faults_s=60),
)
"""Ways to run a plan in less time, from the quickest to the most faithful."""


def consecutive_slices(plan: Plan) -> Iterator[Plan]:
    """Yield plans with a consecutive part of a long plan's operations, from a tenth to a half."""
    steps = plan.steps or ()
    faults, ops = [s for s in steps if s.is_fault], [s for s in steps if not s.is_fault]
    if len(ops) > NEIGHBORS:
        times = [0, *(moment.at_s for moment in step_boundaries(steps))]
        longest_s, half = max(b - a for a, b in pairwise(times)), ceil(len(ops) / 2)
        for part in (ops[: len(ops) // 10], ops[:half], ops[-half:], ops[half // 2 :][:half]):
            yield _with_gaps(plan.with_steps([*faults, *part]), lambda *_: longest_s)


# --- operations ---


def without_one_group(plan: Plan) -> Iterator[Plan]:
    """Yield the plans that lack all operations of one type, or all operations on one node."""
    steps, size = plan.steps or (), len(plan.options.node_ids)
    kinds = [() if s.client is None else (s.f, s.client % size) for s in steps]
    operations = sum(map(bool, kinds))
    for kind, number in Counter(kind for both in kinds for kind in both).most_common():
        if 1 < number < operations:
            yield plan.with_steps(s for s, own in zip(steps, kinds, strict=True) if kind not in own)


# --- faults and nodes ---


def simpler_faults(plan: Plan) -> Iterator[Plan]:
    """Yield the plans in which one ring is replaced by a partition that cuts off a single node."""
    steps, nodes = plan.steps or (), plan.options.node_ids
    for position, step in enumerate(steps):
        if step.f == "partition" and step.is_fault and len(step.value["groups"]) == 1:
            for node in sorted(nodes, key=lambda node: node not in _busy_nodes(plan))[:5]:
                value = {"kind": "one", "groups": [[node], [n for n in nodes if n != node]]}
                simpler = step._replace(value=value)
                yield plan.with_steps([*steps[:position], simpler, *steps[position + 1 :]])


def simpler_networks(plan: Plan) -> Iterator[Plan]:
    """Yield the plans whose network lacks one of loss, duplication and latency."""
    for name in ("loss", "duplicate", "latency"):
        if getattr(plan.options, name):
            yield replace(plan, options=replace(plan.options, **{name: 0}))  # type: ignore[arg-type]


def _busy_nodes(plan: Plan) -> set[str]:
    """Return the nodes that get a request, or are killed or paused."""
    nodes = plan.options.node_ids
    return {
        step.value if step.client is None else nodes[step.client % len(nodes)]
        for step in plan.steps or ()
        if step.f != "partition"
    }


def on_nodes(plan: Plan, kept: Sequence[str]) -> Plan | None:
    """Return the plan for fewer nodes, or None if it needs the others.

    The nodes take the first names in the cluster, because programs may rely on there being no gaps.
    """
    options, nodes = plan.options, plan.options.node_ids
    if not kept or not _busy_nodes(plan) <= set(kept):
        return None
    names, size = dict(zip(kept, nodes, strict=False)), len(kept)
    steps = []
    for step in plan.steps or ():
        if step.client is not None:
            turn, index = divmod(step.client, len(nodes))
            steps.append(step._replace(client=turn * size + kept.index(nodes[index])))
        elif step.f == "partition":
            groups = [[names[n] for n in group if n in names] for group in step.value["groups"]]
            if not all(groups) or (len(groups) == 1 and size < 4):
                return None
            steps.append(step._replace(value={**step.value, "groups": groups}))
        else:
            steps.append(step._replace(value=names[step.value]))
    smaller = replace(
        options,
        nodes=nodes[:size] if options.node_count is None else options.nodes,
        node_count=options.node_count and size,
        concurrency=f"{ceil(options.client_count / len(nodes))}n",
    )
    return replace(plan.with_steps(steps), options=smaller)
