"""The part of dependency inference that lists and registers share."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from clusterlab.core.errors import TraceError
from clusterlab.histories.isolation.anomalies import Anomaly
from clusterlab.histories.isolation.graph import Graph
from clusterlab.histories.isolation.levels import (
    READ_COMMITTED,
    READ_UNCOMMITTED,
    SNAPSHOT_ISOLATION,
    Level,
)
from clusterlab.histories.isolation.transactions import Transaction, key_text, value_text


class UnorderedWrites(NamedTuple):
    """The committed writes to one key whose order the reads don't fully reveal."""

    key: Any
    readers: dict[int, Sequence[int]]
    """For each writer, the transactions that read its version."""


class Inference:
    """What is known about a history. Transactions are identified by their position in the list.

    Args:
        transactions: The history.
        unknown_aborted: Assume that every transaction with an unknown outcome aborted.
    """

    def __init__(
        self, transactions: Sequence[Transaction], *, unknown_aborted: bool = False
    ) -> None:
        self._aborted = ("fail", "info") if unknown_aborted else ("fail",)
        self.transactions = transactions
        self.graph = Graph(transactions)
        self.anomalies: dict[tuple[str, Level], Anomaly] = {}
        self.committed = {node for node, txn in enumerate(transactions) if txn.outcome == "ok"}
        """This also gets each transaction with an unknown outcome whose write was read."""
        self.unordered: list[UnorderedWrites] = []
        self.writers: dict[Any, dict[Any, int]] = {}
        """For each key, the writer of each value."""
        self.writes: dict[Any, dict[int, list[Any]]] = {}
        """For each key, the values that each transaction wrote, in order."""
        self._updaters: dict[tuple[Any, Any], int] = {}
        for node, txn in enumerate(transactions):
            for f, key, value in txn.ops:
                if f != "r":
                    self._index_write(node, key, value)

    def _index_write(self, node: int, key: Any, value: Any) -> None:
        if key not in self.writers:
            self.writers[key], self.writes[key] = {}, {}
        writers, txn = self.writers[key], self.transactions[node]
        other = writers.get(value)
        # A retry may reuse the values of an attempt that aborted.
        if other is None or self.is_aborted(other):
            writers[value] = node
        elif not self.is_aborted(node):
            raise TraceError(
                f"{txn.where} writes {value_text(value)} to {key_text(key)}, and so does "
                f"{self.transactions[other].where}: give each write to a key a different value, so "
                "that a read identifies its writer."
            )
        self.writes[key].setdefault(node, []).append(value)

    def is_aborted(self, node: int) -> bool:
        """Whether a transaction is known or assumed to have aborted."""
        return self.transactions[node].outcome in self._aborted

    def report(
        self, name: str, level: Level, nodes: Sequence[int], text: str, *values: Any
    ) -> None:
        """Record an anomaly, unless there already is an example of it.

        In `text`, {T[0]}, {T[1]}, ... are the transactions, {0} is the key, and {1}, {2}, ... are
        the remaining `values`.
        """
        if (name, level) not in self.anomalies:
            involved = tuple(self.transactions[node] for node in nodes)
            shown = (key_text(values[0]), *map(value_text, values[1:]))
            description = text.format(*shown, T=[txn.name for txn in involved])
            self.anomalies[name, level] = Anomaly(name, description, involved, level)

    def observe(self, reader: int, key: Any, value: Any) -> int | None:
        """Record that a value was read. Return its writer, unless it is missing or aborted."""
        writer = self.writers[key].get(value) if key in self.writers else None
        if writer is None:
            text = "{T[0]} read {1} from {0}, but no transaction wrote that value."
            self.report("unwritten-read", READ_UNCOMMITTED, [reader], text, key, value)
        elif self.is_aborted(writer):
            text = (
                "This is an aborted read: {T[0]} read {1} from {0}, but its writer {T[1]} aborted."
            )
            self.report("G1a", READ_COMMITTED, [reader, writer], text, key, value)
            return None
        else:
            self.committed.add(writer)
        return writer

    def check_final(self, reader: int, writer: int, key: Any, value: Any) -> bool:
        """Return whether `value` is the writer's last write to the key. Report G1b otherwise."""
        final = self.writes[key][writer][-1]
        if value != final:
            text = (
                "This is an intermediate read: {T[0]} saw {T[1]}'s write of {1} to {0}, but not "
                "its final write of {2}."
            )
            self.report("G1b", READ_COMMITTED, [reader, writer], text, key, value, final)
        return bool(value == final)

    def check_update(self, node: int, key: Any, version: Any) -> None:
        """Record that a transaction read a version and then wrote to the same key."""
        other = self._updaters.setdefault((key, version), node)
        if other != node:
            text = (
                "{T[0]} and {T[1]} both read {0} = {1} and then wrote to it, so neither saw the "
                "other's update."
            )
            self.report("lost-update", SNAPSHOT_ISOLATION, [other, node], text, key, version)

    def report_future_read(self, node: int, key: Any, value: Any) -> None:
        """Report that a transaction read a value that it wrote only later."""
        text = "{T[0]} read {1} from {0} before it wrote that value itself."
        self.report("future-read", READ_COMMITTED, [node], text, key, value)

    def report_missed_write(self, node: int, key: Any, written: Any, seen: Any) -> None:
        """Report that a transaction didn't read its own write."""
        text = "{T[0]} wrote {1} to {0}, but then read {2} instead of its own write."
        self.report("internal", READ_COMMITTED, [node], text, key, written, seen)

    def report_changed_read(self, node: int, key: Any, expected: Any, seen: Any) -> None:
        """Report that a key changed between two reads of one transaction."""
        text = (
            "This is a non-repeatable read: {T[0]} read {0} = {2}, but its earlier operations "
            "imply {1}."
        )
        self.report("internal", SNAPSHOT_ISOLATION, [node], text, key, expected, seen)
