"""The nemesis, which injects and repairs faults at random times during a test."""

import asyncio
from collections.abc import Sequence
from random import Random

from clusterlab.core.faults import Fault, Heal, Kill, Link, Partition, Pause, Restart, Resume
from clusterlab.histories.recorded.edn import Keyword
from clusterlab.maelstrom.client import Recorder
from clusterlab.maelstrom.nodes import Nodes

PARTITIONS = ("one", "minority-third", "majority", "majorities-ring")


def partition(kind: str, nodes: Sequence[str]) -> list[Fault]:
    """Return the faults for one kind of partition. The order of `nodes` decides who is cut off."""
    size = len(nodes)
    if kind == "majorities-ring" and size > 3:
        # Each node reaches a different majority: itself and its nearest neighbors on a ring.
        reach = (size // 2 + 1) // 2
        return [
            Link(src, dst, block=True)
            for i, src in enumerate(nodes)
            for j, dst in enumerate(nodes)
            if min((i - j) % size, (j - i) % size) > reach
        ]
    cut = {"one": 1, "minority-third": max(1, (size - 1) // 3)}.get(kind, size // 2)
    groups = (tuple(sorted(nodes[:cut])), tuple(sorted(nodes[cut:])))
    return [Partition(groups)] if all(groups) else []


async def disturb(
    fault: str, interval_s: float, nodes: Nodes, recorder: Recorder, random: Random
) -> None:
    """Alternately inject and repair one kind of fault, until the task is cancelled."""

    def apply(f: str, value: object, faults: Sequence[Fault]) -> None:
        op = recorder.begin(-1, f, value)
        for one in faults:
            nodes.apply(one)
        recorder.end(op)

    async def wait() -> None:
        await asyncio.sleep(random.uniform(0, 2 * interval_s))

    while True:
        shuffled = random.sample(nodes.names, len(nodes.names))
        if fault == "partition":
            kind = random.choice(PARTITIONS)
            apply("start-partition", Keyword(kind), partition(kind, shuffled))
            try:
                await wait()
            finally:
                apply("stop-partition", None, [Heal()])
            await wait()
        else:
            await wait()
            victim = shuffled[0]
            await nodes.wait_until_started(victim)
            harm, repair = (Kill, Restart) if fault == "kill" else (Pause, Resume)
            apply(harm.kind, victim, [harm(victim)])
            await wait()
            apply(repair.kind, victim, [repair(victim)])


async def repair_all(nodes: Nodes) -> None:
    """Heal the network, and resume or restart every node that is down."""
    nodes.apply(Heal())
    for name in nodes.names:
        nodes.apply(Resume(name))
        nodes.apply(Restart(name))
    for name in nodes.names:
        await nodes.wait_until_started(name)
