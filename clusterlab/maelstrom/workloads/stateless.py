"""The `echo` and `unique-ids` workloads, in which nodes don't need to communicate."""

import json
from collections.abc import Sequence
from typing import Any

from clusterlab.histories.verdict import pluralize
from clusterlab.maelstrom.client import Client
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.wire import Body, show
from clusterlab.maelstrom.workloads.base import ANY, Findings, Problem, Workload


class Echo(Workload):
    """Every request must get a reply with the same value."""

    operations = ("echo",)

    def choose(self, client: Client) -> tuple[str, Any]:
        """Pick a string."""
        return "echo", f"Echo test {self.random.randrange(1000)}"

    async def perform(self, client: Client, f: str, value: Any) -> None:
        """Send the string."""

        async def action(_: Op) -> Body:
            return await client.request({"type": f, "echo": value}, {"echo": ANY})

        await client.perform(f, value, action)

    def check(self, ops: Sequence[Op]) -> Findings:
        """Compare each reply with its request."""
        findings = Findings(f"{pluralize(len(ops), 'request')} came back unchanged.")
        for op in ops:
            if not op.is_ok:
                sentence = f"{op.who} got no valid reply to {show(op.value)}."
                findings.problems.append(Problem("no echo", sentence, (op,)))
            elif op.result.get("echo") != op.value:
                sentence = f"{op.who} sent {show(op.value)} but got {show(op.result.get('echo'))}."
                findings.problems.append(Problem("wrong echo", sentence, (op,)))
        return findings


class UniqueIds(Workload):
    """No two requests may get the same ID."""

    operations = ("generate",)

    def choose(self, client: Client) -> tuple[str, Any]:
        """Return the only operation."""
        return "generate", None

    async def perform(self, client: Client, f: str, value: Any) -> None:
        """Ask for an ID."""
        await client.call(f, value, {}, {"id": ANY})

    def check(self, ops: Sequence[Op]) -> Findings:
        """Look for duplicates. Unlike in `check_ids`, null counts as an ID."""
        first: dict[str, Op] = {}
        findings = Findings()
        for op in ops:
            if op.is_ok:
                earlier = first.setdefault(json.dumps(op.result, sort_keys=True), op)
                if earlier is not op:
                    sentence = f"{earlier.who} and {op.who} both got the ID {show(op.result)}."
                    findings.problems.append(Problem("duplicate ID", sentence, (earlier, op)))
        findings.summary = f"{pluralize(len(first), 'ID')}, all different."
        return findings
