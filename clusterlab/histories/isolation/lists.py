"""Infer dependencies from transactions that append to lists and read them.

A list contains its own history, so the longest read of a key gives the order of the appends. A
committed append that no read contains must come after all the appends that were read.
"""

from collections import Counter
from itertools import pairwise
from typing import Any, TypeAlias

from clusterlab.histories.isolation.graph import RW, WR, WW
from clusterlab.histories.isolation.inference import Inference, UnorderedWrites
from clusterlab.histories.isolation.levels import READ_COMMITTED, READ_UNCOMMITTED

Elements: TypeAlias = tuple[Any, ...]
Read: TypeAlias = tuple[int, Elements]
"""A transaction and the list that it read."""


def infer_from_lists(inference: Inference) -> None:
    """Add the dependencies and anomalies of a list-append history to `inference`."""
    reads: dict[Any, list[Read]] = {key: [] for key in inference.writers}
    for node, txn in enumerate(inference.transactions):
        if txn.outcome == "ok":
            _check_transaction(inference, node, reads)
    # This must finish first, because a read of any key can show that a transaction committed.
    cleaned = {
        key: _check_elements(inference, key, key_reads)
        for key, key_reads in reads.items()
        if key_reads
    }
    for key in inference.writers:
        key_reads = cleaned.get(key, [])
        order = _version_order(inference, key, key_reads)
        _add_reads_from(inference, key, key_reads)
        if order is not None:
            _add_overwrites(inference, key, key_reads, order)


def _check_transaction(inference: Inference, node: int, reads: dict[Any, list[Read]]) -> None:
    """Check that a transaction agrees with itself, and collect its reads."""
    appended: dict[Any, list[Any]] = {}
    last_read: dict[Any, tuple[Elements, int]] = {}
    for f, key, value in inference.transactions[node].ops:
        own = appended.setdefault(key, [])
        if f != "r":
            if not own and key in last_read:
                inference.check_update(node, key, last_read[key][0])
            own.append(value)
            continue
        seen = value or ()
        if own and seen[-len(own) :] != tuple(own):
            inference.report_missed_write(node, key, tuple(own), seen)
        elif key in last_read:
            previous, count = last_read[key]
            if seen != (expected := (*previous, *own[count:])):
                inference.report_changed_read(node, key, expected, seen)
        if key in inference.writes and node in inference.writes[key]:
            for future in inference.writes[key][node][len(own) :]:
                if future in seen:
                    inference.report_future_read(node, key, future)
        last_read[key] = (seen, len(own))
        reads.setdefault(key, []).append((node, seen))


def _longest(reads: list[Read]) -> Read:
    return max(reads, key=lambda read: len(read[1]))


def _check_elements(inference: Inference, key: Any, reads: list[Read]) -> list[Read]:
    """Check each element that was read. Return the reads without the invalid elements."""
    longest = _longest(reads)
    distinct = [longest, *(read for read in reads if read[1] != longest[1][: len(read[1])])]
    invalid = set()
    for reader, seen in distinct:
        if len(set(seen)) < len(seen):
            repeated = [element for element, count in Counter(seen).items() if count > 1]
            invalid.update(repeated)
            text = "{T[0]} read {0} = {1}, which contains {2} more than once."
            values = (key, seen, repeated[0])
            inference.report("duplicate-elements", READ_UNCOMMITTED, [reader], text, *values)
        aborted = None
        for element in seen:
            writer = inference.observe(reader, key, element)
            if writer is None:
                invalid.add(element)
                aborted = inference.writers.get(key, {}).get(element, aborted)
            elif aborted is not None:
                text = "{T[0]} appended {1} to {0} on top of an append by {T[1]}, which aborted."
                inference.report(
                    "dirty-update", READ_COMMITTED, [writer, aborted], text, key, element
                )
    if not invalid:
        return reads
    return [(reader, tuple(e for e in seen if e not in invalid)) for reader, seen in reads]


def _version_order(inference: Inference, key: Any, reads: list[Read]) -> Elements | None:
    """Return the order of the appends that were read, or None if there is no consistent order."""
    if not reads:
        return ()
    longest_reader, order = _longest(reads)
    writers, is_consistent = inference.writers[key], True
    for reader, seen in reads:
        if seen != order[: len(seen)]:
            is_consistent = False
            text = (
                "{T[0]} read {0} = {1} and {T[1]} read {2}, but neither is a prefix of the other."
            )
            inference.report(
                "incompatible-order",
                READ_UNCOMMITTED,
                [reader, longest_reader],
                text,
                key,
                seen,
                order,
            )
    counts: dict[int, int] = {}
    for element in order if is_consistent else ():
        writer = writers[element]
        counts[writer] = position = counts.get(writer, -1) + 1
        expected = inference.writes[key][writer][position]
        if element != expected:
            text = "{T[1]} appended {1} to {0} before {2}, but {T[0]} read {3}."
            values = (key, expected, element, order)
            inference.report(
                "cyclic-versions", READ_UNCOMMITTED, [longest_reader, writer], text, *values
            )
            return None
    return order if is_consistent else None


def _add_reads_from(inference: Inference, key: Any, reads: list[Read]) -> None:
    writers = inference.writers[key]
    for reader, seen in reads:
        if seen and (writer := writers[seen[-1]]) != reader:
            inference.check_final(reader, writer, key, seen[-1])
            inference.graph.add(writer, reader, WR, (key, seen, None))


def _add_overwrites(inference: Inference, key: Any, reads: list[Read], order: Elements) -> None:
    """Add the ww and rw edges of one key."""
    graph, writers = inference.graph, inference.writers[key]
    for earlier, later in pairwise(order):
        graph.add(writers[earlier], writers[later], WW, (key, earlier, later))
    observed = set(order)
    unread = {
        writer: next(element for element in elements if element not in observed)
        for writer, elements in inference.writes[key].items()
        if writer in inference.committed and elements[-1] not in observed
    }
    if order:
        for writer, element in unread.items():
            graph.add(writers[order[-1]], writer, WW, (key, order[-1], element))
    saw_everything = []
    for reader, seen in reads:
        if seen and writers[seen[-1]] == reader:
            continue  # the ww edges already cover a read of the transaction's own append
        if len(seen) < len(order):
            missed = order[len(seen)]
            graph.add(reader, writers[missed], RW, (key, seen, missed))
        else:
            saw_everything.append(reader)
    if unread and saw_everything:
        graph.add_overwrites(saw_everything, list(unread), (key, order, None))
    if len(unread) > 1:
        inference.unordered.append(UnorderedWrites(key, dict.fromkeys(unread, ())))
