"""The `txn-list-append` and `txn-rw-register` workloads. `check_isolation` finds the anomalies."""

import asyncio
from collections.abc import Container, Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Any

from clusterlab.histories.isolation.anomalies import Anomaly
from clusterlab.histories.isolation.checker import check_isolation
from clusterlab.histories.isolation.levels import LEVELS, READ_COMMITTED, Strength, level_name
from clusterlab.maelstrom.client import Client
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.options import Options
from clusterlab.maelstrom.timeouts import TIMEOUT
from clusterlab.maelstrom.wire import Body, is_integer, short_json
from clusterlab.maelstrom.workloads.base import CheckResults, KeyGenerator, Problem, Workload
from clusterlab.maelstrom.workloads.replica_checks import ReplicaChecker

EDGES_SHOWN = 6


class Transactions(Workload):
    """Clients run short transactions of reads and writes, or of reads and appends."""

    operations = ("txn",)
    has_probes = True

    def __init__(self, options: Options, random: Random) -> None:
        super().__init__(options, random)
        self._levels = [level_name(name) for name in options.consistency_models or [""]]
        self._write = "append" if options.workload == "txn-list-append" else "w"
        self._keys = KeyGenerator(options, random)
        self._replicas = ReplicaChecker()
        description = f'a list of ["r", key, result] and ["{self._write}", key, value]'
        self._shape = {"txn": (description, self._is_transaction)}

    def _is_transaction(self, txn: Any) -> bool:
        return txn is None or (
            type(txn) is list
            and all(type(op) is list and len(op) == 3 and op[0] in ("r", self._write) for op in txn)
        )

    async def _run(self, client: Client, txn: list[list[Any]]) -> Op:
        op = await client.call("txn", txn, {"txn": txn}, self._shape)
        self._replicas.add(op, is_altered=op.is_ok and not self._matches_request(op))
        return op

    def choose(self, client: Client) -> tuple[str, Any]:
        """Pick a transaction."""
        return "txn", [
            ["r", self._keys.to_read(), None]
            if self.random.random() < 0.5
            else [self._write, *self._keys.to_write()]
            for _ in range(self.random.randint(1, self.options.max_txn_length))
        ]

    async def perform(self, client: Client, f: str, value: Any) -> None:
        """Run the transaction."""
        await self._run(client, value)

    async def probe(self, clients: Sequence[Client]) -> bool:
        """Read every written key on every node, until the nodes agree on its value."""
        nodes, size = [client.node for client in clients], self.options.max_txn_length
        keys = self._replicas.unsettled_keys(nodes)

        async def read(client: Client) -> None:
            for start in range(0, len(keys), size):
                op = await self._run(
                    client, [["r", key, None] for key in keys[start : start + size]]
                )
                if op.error and op.error[0] == TIMEOUT:
                    return

        await asyncio.gather(*map(read, clients))
        return not self._replicas.unsettled_keys(nodes)

    def excluding(self, ops: Sequence[Op], requests: Sequence[Body]) -> Sequence[Op]:
        """Remove the keys that the user wrote to."""
        txns = [body["txn"] for body in requests if isinstance(body.get("txn"), list | tuple)]
        steps = [step for txn in txns for step in txn if isinstance(step, list | tuple)]
        keys = {str(step[1]) for step in steps if len(step) > 1 and step[0] != "r"}

        def others(txn: Any) -> Any:
            return txn and [step for step in txn if str(step[1]) not in keys]

        return [replace(op, value=others(op.value), result=others(op.result)) for op in ops]

    def _matches_request(self, op: Op) -> bool:
        """Whether a reply repeats the transaction, with a possible result for each read."""

        def matches(requested: list[Any], returned: list[Any]) -> bool:
            if requested[:2] != returned[:2] or not is_integer(returned[1]):
                return False
            if requested[0] != "r":
                return is_integer(returned[2]) and requested[2] == returned[2]
            if self._write == "w" or returned[2] is None:
                return returned[2] is None or is_integer(returned[2])
            return type(returned[2]) is list and all(map(is_integer, returned[2]))

        return len(op.result or ()) == len(op.value) and all(map(matches, op.value, op.result))

    def check(self, ops: Sequence[Op]) -> CheckResults:
        """Check each requested isolation level, and that every node received the writes."""
        findings = CheckResults()
        altered = {op: None for op in ops if op.is_ok and not self._matches_request(op)}
        for op in altered:
            message = (
                f"The reply to {short_json(op.value)} is {short_json(op.result)}, which doesn't "
                "match."
            )
            findings.strict.append(Problem("altered transaction", message, (op,)))
        named = {f"T{op.index}": op for op in ops if not op.is_probe}
        entries = _entries(named, set(altered))
        for level in self._levels:
            verdict = check_isolation(entries, level)
            findings.summary = f"No anomaly that {' or '.join(self._levels)} forbids was found."
            if verdict.inconclusive:
                findings.unknown = "The committed transactions have no reads or no writes."
            for anomaly in sorted(
                verdict.anomalies, key=lambda anomaly: anomaly is not verdict.violation
            ):
                if level in anomaly.rules_out and self._elle_reports(anomaly, level):
                    findings.problems.append(_problem(anomaly, named))
                elif level in anomaly.rules_out or _ignores_own_write(anomaly):
                    findings.strict.append(_problem(anomaly, named))
        replicas = ReplicaChecker()
        for op in ops:
            replicas.add(op, is_altered=op in altered)
        reported = {problem.kind for problem in (*findings.problems, *findings.strict)}
        if reported.isdisjoint(("unwritten-read", "future-read")):
            findings.strict += _unwritten_reads(ops, altered)
        findings.strict += replicas.problems()
        return findings

    def _elle_reports(self, anomaly: Anomaly, level: str) -> bool:
        """Whether Maelstrom's checker, Elle, would reject an anomaly that our checker rejects."""
        if anomaly.name == "internal":
            return LEVELS[level].strength > Strength.COMMITTED
        if anomaly.name == "future-read":
            return self._write == "append"
        return anomaly.name not in ("unwritten-read", "no-write-order")


def _ignores_own_write(anomaly: Anomaly) -> bool:
    """Whether a transaction contradicts its own writes, which is wrong at every level."""
    return anomaly.name in ("internal", "future-read") and READ_COMMITTED.implies(anomaly.level)


def _entries(named: dict[str, Op], altered: set[Op]) -> list[dict[str, Any]]:
    """Convert operations to the input of `check_isolation`. Altered replies count as unknown."""
    entries = {}
    for name, op in named.items():
        # The checker takes an unknown outcome to be the last operation of its process.
        entry = {"process": name if op in altered else op.process, "name": name, "value": op.value}
        entries[op.index] = {**entry, "type": "invoke"}
        if op.return_index is not None:
            outcome, value = ("info", op.value) if op in altered else (op.outcome, op.result)
            entries[op.return_index] = {**entry, "type": outcome, "value": value}
    return [entries[index] for index in sorted(entries)]


def _problem(anomaly: Anomaly, named: dict[str, Op]) -> Problem:
    ops = [named[txn.name] for txn in anomaly.transactions[:EDGES_SHOWN]]
    reasons = [f"{edge.reason[0].upper()}{edge.reason[1:]}." for edge in anomaly.cycle]
    if len(reasons) > EDGES_SHOWN:
        reasons[EDGES_SHOWN:] = [f"The cycle has {len(reasons) - EDGES_SHOWN:,} more steps."]
    ops.sort(key=lambda op: op.return_index or op.index)
    message = " ".join([anomaly.description, *reasons])
    is_stale = any("rw" in edge.kind for edge in anomaly.cycle)  # a read missed a write
    return Problem(anomaly.name, message, tuple(ops), is_stale=is_stale)


def _unwritten_reads(ops: Sequence[Op], altered: Container[Op]) -> Iterator[Problem]:
    """Find reads of a value that no client had sent yet, even if one sent it later."""
    sent = {(key, value): op.index for op in ops for f, key, value in op.value if f != "r"}
    for op in ops:
        for f, key, result in (op.result or ()) if op.is_ok and op not in altered else ():
            if f == "r" and result is not None:
                end = op.return_index or 0
                values = result if type(result) is list else [result]
                if early := [value for value in values if sent.get((key, value), end) >= end]:
                    message = (
                        f"T{op.index} read {early[0]} from key {key}, but no client had sent that "
                        "value by then."
                    )
                    yield Problem("unwritten-read", message, (op,))
