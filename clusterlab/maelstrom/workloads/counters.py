"""The `g-counter` and `pn-counter` workloads: the final reads must equal the sum of the adds."""

from collections.abc import Sequence
from typing import Any

from clusterlab.core.spec import Add, Read
from clusterlab.histories.convergence import check_final_reads
from clusterlab.histories.verdict import count_of
from clusterlab.maelstrom.client import Client
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.workloads.base import (
    INTEGER,
    Findings,
    Problem,
    Workload,
    failed_final_reads,
    problems_in,
)


class Counter(Workload):
    """Clients add to an eventually consistent counter and read it."""

    operations = ("add", "read")
    has_final_phase = True

    def choose(self, client: Client) -> tuple[str, Any]:
        """Pick an add or a read. As in Maelstrom, `g-counter` skips the negative adds."""
        lowest = 0 if self.options.workload == "g-counter" else -5
        delta = self.random.randrange(lowest, 15)
        return ("add", delta) if delta < 5 else ("read", None)

    async def perform(self, client: Client, f: str, value: Any) -> None:
        """Add or read."""
        if f == "add":
            await client.call(f, value, {"delta": value})
        else:
            await self.finish(client)

    async def finish(self, client: Client) -> None:
        """Read the counter."""
        await client.call("read", None, {}, {"value": INTEGER})

    def check(self, ops: Sequence[Op]) -> Findings:
        """Check the final reads. The strict check also bounds the earlier reads."""
        verdict = check_final_reads(
            op.as_operation(Add(op.value)) if op.f == "add" else op.as_operation(Read(), op.result)
            for op in ops
            if op.f == "add" or op.is_final
        )
        findings = Findings(
            f"{count_of(verdict.judged, 'final read')} included every acknowledged add.",
            problems_in(verdict, ops),
            [*_impossible_reads(ops), *failed_final_reads(ops)],
        )
        if not verdict.judged:
            findings.strict_unknown = "No final read succeeded."
        return findings


def _impossible_reads(ops: Sequence[Op]) -> list[Problem]:
    """Find reads that no subset of the adds so far can explain, however stale the node was."""
    low = high = 0
    problems = []
    for op in sorted(ops, key=lambda op: (op.f == "read" and op.return_index) or op.index):
        if op.f == "add" and op.outcome != "fail":
            low, high = low + min(op.value, 0), high + max(op.value, 0)
        elif op.f == "read" and op.is_ok and not op.is_final and not low <= op.result <= high:
            sentence = f"{op.who} read {op.result}, but the adds so far allow only {low} to {high}."
            problems.append(Problem("impossible read", sentence, (op,)))
    return problems
