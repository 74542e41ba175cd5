"""The `broadcast` and `g-set` workloads: every acknowledged element must reach every node."""

import json
import math
from collections.abc import Sequence
from dataclasses import replace
from random import Random
from typing import Any, ClassVar

from clusterlab.core.history import Operation
from clusterlab.histories.models import AddElement, ReadSet
from clusterlab.histories.tallies import check_set
from clusterlab.histories.verdict import count_of
from clusterlab.maelstrom.client import Client
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.options import Options
from clusterlab.maelstrom.wire import Body
from clusterlab.maelstrom.workloads.base import (
    LIST,
    Findings,
    Problem,
    Workload,
    failed_final_reads,
    problems_in,
)

QUANTILES = (0, 0.5, 0.95, 0.99, 1)


def neighbors(topology: str, nodes: Sequence[str]) -> dict[str, list[str]]:
    """Return each node's neighbors in a topology.

    >>> neighbors("line", ["n0", "n1", "n2"])
    {'n0': ['n1'], 'n1': ['n0', 'n2'], 'n2': ['n1']}
    """
    width = math.ceil(math.sqrt(len(nodes)))

    def is_linked(low: int, high: int) -> bool:
        if topology == "grid":
            return high - low == width or (high - low == 1 and high % width != 0)
        if topology == "line":
            return high - low == 1
        return topology == "total" or (high - 1) // int(topology.removeprefix("tree") or 2) == low

    return {
        node: [other for j, other in enumerate(nodes) if i != j and is_linked(*sorted((i, j)))]
        for i, node in enumerate(nodes)
    }


class GrowOnlySet(Workload):
    """Clients add the numbers 0, 1, 2 and so on to a set, and read the set."""

    operations: ClassVar[tuple[str, ...]] = ("add", "read")
    has_final_phase = True
    add_type: ClassVar[str] = "add"
    add_key: ClassVar[str] = "element"
    read_key: ClassVar[str] = "value"

    def __init__(self, options: Options, random: Random) -> None:
        super().__init__(options, random)
        self._added = 0

    def choose(self, client: Client) -> tuple[str, Any]:
        """Pick an add or a read, with equal probability."""
        if self.random.random() >= 0.5:
            return "read", None
        self._added += 1
        return self.add_type, self._added - 1

    async def perform(self, client: Client, f: str, value: Any) -> None:
        """Add or read."""
        if f == "read":
            await self.finish(client)
        else:
            await client.call(f, value, {self.add_key: value})

    async def finish(self, client: Client) -> None:
        """Read the set."""
        is_read = self.add_type == "broadcast"  # Maelstrom's g-set treats reads like writes
        await client.call("read", None, {}, {self.read_key: LIST}, is_read=is_read)

    def check(self, ops: Sequence[Op]) -> Findings:
        """Look for lost elements. The strict check also looks at each node's final read."""
        verdict = check_set([_as_operation(op) for op in ops])
        figures = verdict.figures
        findings = Findings(
            f"{count_of(figures['stable'], 'element')} became stable, and none was lost."
        )
        for problem in problems_in(verdict, ops):
            if problem.kind == "lost elements":
                findings.problems.append(_lost(problem, ops))
            else:
                findings.strict.append(problem)
        findings.strict += [*_unconverged(ops), *_read_too_early(ops), *failed_final_reads(ops)]
        if not figures["stable"]:
            findings.unknown = "No read confirms that any element was kept."
            return findings
        stale = sorted(int(ms) for _, ms in figures["stale"])
        latencies = [0] * (figures["stable"] - len(stale)) + stale
        findings.stable_latencies_ms = {
            q: latencies[min(int(q * len(latencies)), len(latencies) - 1)] for q in QUANTILES
        }
        return findings


class Broadcast(GrowOnlySet):
    """The same as `g-set` with other names, except that nodes are also given a topology."""

    operations = ("broadcast", "read")
    add_type, add_key, read_key = "broadcast", "message", "messages"

    def greeting(self) -> Body:
        """Suggest neighbors to the nodes."""
        links = neighbors(self.options.topology, self.options.node_ids)
        return {"type": "topology", "topology": links}


def _elements(read: Op) -> list[Any]:
    """Return a read's elements in a hashable form. Only integers can be correct."""
    items: list[Any] = read.result or []
    if set(map(type, items)) <= {int}:
        return items
    return [item if type(item) is int else json.dumps(item)[:80] for item in items]


def _as_operation(op: Op) -> Operation:
    if op.f == "read":
        return op.as_operation(ReadSet(), _elements(op) if op.is_ok else None)
    return op.as_operation(AddElement(op.value))


def _lost(problem: Problem, ops: Sequence[Op]) -> Problem:
    first, read = problem.ops[0], problem.ops[-1]
    if first.f == "read":  # a read saw the element before its add was acknowledged
        element = int(problem.sentence.partition(" ")[0])
        first = next(op for op in ops if op.f != "read" and op.value == element)
    sentence = (
        f"{first.value} was added through {first.node or first.who}, but it is missing from the "
        f"last read, by {read.who}."
    )
    return replace(problem, sentence=sentence, ops=(first, read), element=first.value)


def _unconverged(ops: Sequence[Op]) -> list[Problem]:
    """Check every final read. Maelstrom only notices what the very last read is missing."""
    adds = {op.value: op for op in ops if op.f != "read" and op.is_ok}
    problems = []
    for read in ops:
        if read.is_final and read.is_ok and (missing := adds.keys() - set(_elements(read))):
            element = min(missing)
            sentence = (
                f"The final read by {read.who} is missing "
                f"{count_of(len(missing), 'acknowledged element')}, starting with {element}."
            )
            problems.append(Problem("not converged", sentence, (adds[element], read), element))
    return problems


def _read_too_early(ops: Sequence[Op]) -> list[Problem]:
    """Find a read that returned an element before any client had sent it."""
    unsent = {op.value: op for op in ops if op.f != "read"}
    for op in sorted(ops, key=lambda op: (op.f == "read" and op.return_index) or op.index):
        if op.f != "read":
            unsent.pop(op.value, None)
        elif op.is_ok and (early := unsent.keys() & _elements(op)):
            sentence = f"{op.who} read {min(early)} before any client had sent it."
            return [Problem("unexpected elements", sentence, (op,))]
    return []
