"""The nemesis, which plans faults from a seed, and injects and repairs them."""

from collections.abc import Iterator, Sequence
from random import Random

from clusterlab.core.faults import Fault, Heal, Kill, Link, Partition, Pause, Restart, Resume
from clusterlab.core.healing import repairs
from clusterlab.histories.recorded.edn import Keyword
from clusterlab.maelstrom.client import HistoryRecorder
from clusterlab.maelstrom.nodes import Nodes
from clusterlab.maelstrom.plan import PlanStep

PARTITIONS = ("one", "minority-third", "majority", "majorities-ring")


def plan_faults(
    f: str, interval_s: float, nodes: Sequence[str], random: Random
) -> Iterator[PlanStep]:
    """Yield an endless schedule for one kind of fault. Partitions start at once."""
    start_s = 0.0 if f == "partition" else random.uniform(0, 2 * interval_s)
    while True:
        shuffled, kind = random.sample(nodes, len(nodes)), random.choice(PARTITIONS)
        value = {"kind": kind, "groups": split(kind, shuffled)} if f == "partition" else shuffled[0]
        end_s = start_s + random.uniform(0, 2 * interval_s)
        yield PlanStep(start_s, end_s, None, f, value)
        start_s = end_s + random.uniform(0, 2 * interval_s)


def split(kind: str, nodes: Sequence[str]) -> list[list[str]]:
    """Return the groups for one kind of partition. The order of `nodes` decides who is cut off."""
    size = len(nodes)
    if size == 1 or (kind == "majorities-ring" and size > 3):
        return [list(nodes)]
    group_size = {"one": 1, "minority-third": max(1, (size - 1) // 3)}.get(kind, size // 2)
    return [sorted(nodes[:group_size]), sorted(nodes[group_size:])]


def partition(groups: Sequence[Sequence[str]]) -> list[Fault]:
    """Return the faults that separate groups of nodes, or that make a ring of a single group."""
    if len(groups) > 1:
        return [Partition(tuple(map(tuple, groups)))]
    # Each node reaches a different majority: itself and its nearest neighbors on the ring.
    nodes, size = groups[0], len(groups[0])
    reach = (size // 2 + 1) // 2
    return [
        Link(src, dst, block=True)
        for i, src in enumerate(nodes)
        for j, dst in enumerate(nodes)
        if min((i - j) % size, (j - i) % size) > reach
    ]


async def inject(step: PlanStep, nodes: Nodes, recorder: HistoryRecorder) -> None:
    """Start a planned fault."""
    if step.f == "partition":
        faults = partition(step.value["groups"])
        _apply("start-partition", Keyword(step.value["kind"]), faults, nodes, recorder)
    else:
        await nodes.wait_until_started(step.value)
        fault = (Kill if step.f == "kill" else Pause)(step.value)
        _apply(fault.kind, step.value, [fault], nodes, recorder)


def repair(step: PlanStep, nodes: Nodes, recorder: HistoryRecorder) -> None:
    """End a planned fault."""
    if step.f == "partition":
        _apply("stop-partition", None, [Heal()], nodes, recorder)
    else:
        fault = (Restart if step.f == "kill" else Resume)(step.value)
        _apply(fault.kind, step.value, [fault], nodes, recorder)


def _apply(
    f: str, value: object, faults: list[Fault], nodes: Nodes, recorder: HistoryRecorder
) -> None:
    op = recorder.begin(-1, f, value)
    for fault in faults:
        nodes.apply(fault)
    recorder.end(op)


async def repair_all(nodes: Nodes) -> None:
    """Heal the network, and resume or restart every node that is down."""
    for fault in repairs(nodes.names, lambda name: nodes.members[name].health):
        nodes.apply(fault)
    for name in nodes.names:
        await nodes.wait_until_started(name)
