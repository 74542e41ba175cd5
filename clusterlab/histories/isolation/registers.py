"""Infer dependencies from transactions that write and read registers.

A write erases the previous value, so the order of the versions is only partly known. The initial
value comes first, and a transaction's write follows each version that the transaction has read.
Levels with a process or real-time order also order the writes of transactions that didn't overlap.
"""

from bisect import bisect_right
from collections.abc import Sequence
from typing import Any, TypeAlias

from clusterlab.core.errors import TraceError
from clusterlab.histories.isolation.graph import PROCESS, REALTIME, RW, WR, WW
from clusterlab.histories.isolation.inference import Inference, UnorderedWrites
from clusterlab.histories.isolation.transactions import key_text, value_text

MAX_SUCCESSORS = 8
"""The number of later writes that get an inferred rw edge. `write_orders` covers the others."""

Readers: TypeAlias = dict[tuple[Any, Any], list[int]]
"""For each key and value, the transactions that read it."""


def infer_from_registers(inference: Inference, initial: Any, orders: int) -> None:
    """Add the dependencies and anomalies of a register history to `inference`.

    `orders` has the bits PROCESS and REALTIME if the history records those orders.
    """
    readers: Readers = {}
    updaters: Readers = {}
    for node, txn in enumerate(inference.transactions):
        if txn.outcome == "ok":
            for key, value, is_updated in _external_reads(inference, node, initial):
                readers.setdefault((key, value), []).append(node)
                if is_updated:
                    updaters.setdefault((key, value), []).append(node)
                    inference.check_update(node, key, value)
    for (key, value), nodes in readers.items():
        if value != _initial_value(initial, key):
            _add_version(inference, key, value, nodes, updaters.get((key, value), []))
    for key, writes in inference.writes.items():
        first = _initial_value(initial, key)
        if first in inference.writers[key]:
            raise TraceError(
                f"{inference.transactions[inference.writers[key][first]].where} writes the initial "
                f"value {value_text(first)} to {key_text(key)}: give each write a different value."
            )
        versions: dict[int, Sequence[int]] = {
            writer: readers.get((key, values[-1]), ())
            for writer, values in writes.items()
            if writer in inference.committed
        }
        if (key, first) in readers:
            inference.graph.add_overwrites(readers[key, first], list(versions), (key, first, None))
        if len(versions) > 1:
            inference.unordered.append(UnorderedWrites(key, versions))
            _add_ordered_overwrites(inference, key, versions, orders)


def _initial_value(initial: Any, key: Any) -> Any:
    return initial.get(key) if isinstance(initial, dict) else initial


def _external_reads(inference: Inference, node: int, initial: Any) -> list[tuple[Any, Any, bool]]:
    """Check that a transaction agrees with itself, and return its reads of others' writes.

    Each result is a key, a value and whether the transaction wrote to the key afterward.
    """
    written: dict[Any, Any] = {}
    last_read: dict[Any, Any] = {}
    external: dict[tuple[Any, Any], None] = {}
    for f, key, value in inference.transactions[node].ops:
        if f != "r":
            written[key] = value
        elif key in written:
            if value != written[key]:
                inference.report_missed_write(node, key, written[key], value)
                if value != _initial_value(initial, key):
                    inference.observe(node, key, value)
        elif key in inference.writers and inference.writers[key].get(value) == node:
            inference.report_future_read(node, key, value)
        else:
            if last_read.get(key, value) != value:
                inference.report_changed_read(node, key, last_read[key], value)
            last_read[key] = value
            external[key, value] = None
    return [(key, value, key in written) for key, value in external]


def _add_version(
    inference: Inference, key: Any, value: Any, readers: list[int], updaters: list[int]
) -> None:
    """Add the edges between the writer of a version, its readers and those that replaced it."""
    evidence = (key, value, None)
    writer = inference.observe(readers[0], key, value)
    if writer is not None:
        for reader in readers:
            inference.graph.add(writer, reader, WR, evidence)
        if inference.check_final(readers[0], writer, key, value):
            for updater in updaters:
                inference.graph.add(writer, updater, WW, evidence)
    inference.graph.add_overwrites(readers, updaters, evidence)


def _add_ordered_overwrites(
    inference: Inference, key: Any, versions: dict[int, Sequence[int]], orders: int
) -> None:
    """Add rw edges from the readers of each version to the next writes in process or real time."""
    transactions, writers = inference.transactions, list(versions)
    starts = [transactions[writer].start for writer in writers]
    previous: dict[Any, int] = {}

    def add(earlier: int, later: int, order: int) -> None:
        evidence = (key, inference.writes[key][earlier][-1], None)
        for reader in versions[earlier]:
            inference.graph.add(reader, later, RW | order, evidence)

    for writer in writers:
        txn = transactions[writer]
        if orders & PROCESS and txn.process in previous:
            add(previous[txn.process], writer, PROCESS)
        if txn.outcome == "ok":
            previous[txn.process] = writer
        if orders & REALTIME and versions[writer]:
            first = bisect_right(starts, txn.end)
            successors = writers[first : first + MAX_SUCCESSORS]
            for later in successors:
                if transactions[later].start > transactions[successors[0]].end:
                    break  # a real-time edge from the first successor leads to the others
                add(writer, later, REALTIME)
