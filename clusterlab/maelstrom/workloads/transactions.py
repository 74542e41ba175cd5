"""The `txn-list-append` and `txn-rw-register` workloads. `check_isolation` finds the anomalies."""

from collections.abc import Iterator, Sequence
from random import Random
from typing import Any

from clusterlab.histories.isolation.anomalies import Anomaly
from clusterlab.histories.isolation.checker import check_isolation
from clusterlab.histories.isolation.levels import LEVELS, Strength, level_name
from clusterlab.histories.verdict import count_of
from clusterlab.maelstrom.client import Client
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.options import Options
from clusterlab.maelstrom.wire import is_integer, show
from clusterlab.maelstrom.workloads.base import Findings, Keys, Problem, Workload

KEYS_PROBED = 16
"""How many of the written keys the strict check reads from every node at the end."""
EDGES_SHOWN = 6


class Transactions(Workload):
    """Clients run short transactions of reads and writes, or of reads and appends."""

    operations = ("txn",)
    has_probes = True

    def __init__(self, options: Options, random: Random) -> None:
        super().__init__(options, random)
        self._levels = [level_name(name) for name in options.consistency_models or [""]]
        self._write = "append" if options.workload == "txn-list-append" else "w"
        self._keys = Keys(options, random)
        self._written: dict[int, None] = {}
        description = f'a list of ["r", key, result] and ["{self._write}", key, value]'
        self._shape = {"txn": (description, self._is_transaction)}

    def _is_transaction(self, txn: Any) -> bool:
        return txn is None or (
            type(txn) is list
            and all(type(op) is list and len(op) == 3 and op[0] in ("r", self._write) for op in txn)
        )

    async def _run(self, client: Client, txn: list[list[Any]]) -> Op:
        return await client.call("txn", txn, {"txn": txn}, self._shape)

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
        if (await self._run(client, value)).is_ok:
            self._written.update((key, None) for kind, key, _ in value if kind != "r")

    async def probe(self, client: Client) -> bool:
        """Read a sample of the keys that have an acknowledged write. None of them may be empty."""
        keys = list(self._written)
        for key in keys[:: len(keys) // KEYS_PROBED + 1]:
            op = await self._run(client, [["r", key, None]])
            if not op.is_ok or not self._is_faithful(op) or op.result[0][2] in (None, []):
                return False
        return True

    def _is_faithful(self, op: Op) -> bool:
        """Whether a reply repeats the transaction, with a possible result for each read."""

        def matches(asked: list[Any], got: list[Any]) -> bool:
            if asked[:2] != got[:2] or not is_integer(got[1]):
                return False
            if asked[0] != "r":
                return is_integer(got[2]) and asked[2] == got[2]
            if self._write == "w" or got[2] is None:
                return got[2] is None or is_integer(got[2])
            return type(got[2]) is list and all(map(is_integer, got[2]))

        return len(op.result or ()) == len(op.value) and all(map(matches, op.value, op.result))

    def check(self, ops: Sequence[Op]) -> Findings:
        """Check each requested isolation level, and that every node received the writes."""
        findings = Findings()
        altered = {op: None for op in ops if op.is_ok and not self._is_faithful(op)}
        for op in altered:
            sentence = f"The reply to {show(op.value)} is {show(op.result)}, which doesn't match."
            findings.strict.append(Problem("altered transaction", sentence, (op,)))
        named = {f"T{op.index}": op for op in ops if not op.is_probe}
        entries = _entries(named, set(altered))
        for level in self._levels:
            verdict = check_isolation(entries, level)
            findings.summary = f"No anomaly that {' or '.join(self._levels)} forbids was found."
            if verdict.valid is None:
                findings.unknown = "The committed transactions have no reads or no writes."
            forbidden = [one for one in verdict.anomalies if level in one.rules_out]
            for anomaly in sorted(forbidden, key=lambda one: one is not verdict.violation):
                found = findings.problems if self._elle_reports(anomaly, level) else findings.strict
                found.append(_problem(anomaly, named))
        findings.strict += _unreplicated([op for op in ops if op not in altered])
        return findings

    def _elle_reports(self, anomaly: Anomaly, level: str) -> bool:
        """Whether Maelstrom's checker, Elle, would reject an anomaly that our checker rejects."""
        if anomaly.name == "internal":
            return LEVELS[level].strength > Strength.COMMITTED
        if anomaly.name == "future-read":
            return self._write == "append"
        return anomaly.name not in ("unwritten-read", "no-write-order")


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
    return Problem(anomaly.name, " ".join([anomaly.description, *reasons]), tuple(ops))


def _unreplicated(ops: Sequence[Op]) -> Iterator[Problem]:
    """Find nodes on which a written key was still empty at the end of the test."""
    for node, probe in {op.node: op for op in ops if op.is_probe}.items():
        if probe.is_ok and probe.result[0][2] in (None, []):
            key = probe.value[0][1]
            writes = [
                op for op in ops if op.is_ok and any(f != "r" and k == key for f, k, _ in op.value)
            ]
            sentence = (
                f"After the network had healed, {node} still had no value for key {key}, although "
                f"{count_of(len(writes), 'transaction')} wrote to it and committed."
            )
            yield Problem("not replicated", sentence, (*writes[:1], probe))
