"""Infer dependencies from transactions that append to lists and read them.

A list contains its own history, so the longest read of a key gives the order of the appends. A
committed append that no read contains must come after all the appends that were read.
"""

from collections import Counter
from itertools import pairwise
from typing import Any, TypeAlias

from clusterlab.histories.isolation.graph import RW, WR, WW
from clusterlab.histories.isolation.inference import Inference, Unordered
from clusterlab.histories.isolation.levels import READ_COMMITTED, READ_UNCOMMITTED

Elements: TypeAlias = tuple[Any, ...]
Read: TypeAlias = tuple[int, Elements]
"""A transaction and the list that it read."""


def infer_from_lists(known: Inference) -> None:
    """Add the dependencies and anomalies of a list-append history to `known`."""
    reads: dict[Any, list[Read]] = {key: [] for key in known.writers}
    for node, txn in enumerate(known.transactions):
        if txn.outcome == "ok":
            _check_transaction(known, node, reads)
    # This must finish first, because a read of any key can show that a transaction committed.
    cleaned = {key: _check_elements(known, key, found) for key, found in reads.items() if found}
    for key in known.writers:
        found = cleaned.get(key, [])
        order = _version_order(known, key, found)
        _add_reads_from(known, key, found)
        if order is not None:
            _add_overwrites(known, key, found, order)


def _check_transaction(known: Inference, node: int, reads: dict[Any, list[Read]]) -> None:
    """Check that a transaction agrees with itself, and collect its reads."""
    appended: dict[Any, list[Any]] = {}
    last_read: dict[Any, tuple[Elements, int]] = {}
    for f, key, value in known.transactions[node].ops:
        own = appended.setdefault(key, [])
        if f != "r":
            if not own and key in last_read:
                known.check_update(node, key, last_read[key][0])
            own.append(value)
            continue
        seen = value or ()
        if own and seen[-len(own) :] != tuple(own):
            known.report_missed_write(node, key, tuple(own), seen)
        elif key in last_read:
            previous, count = last_read[key]
            if seen != (expected := (*previous, *own[count:])):
                known.report_changed_read(node, key, expected, seen)
        if key in known.writes and node in known.writes[key]:
            for future in known.writes[key][node][len(own) :]:
                if future in seen:
                    known.report_future_read(node, key, future)
        last_read[key] = (seen, len(own))
        reads.setdefault(key, []).append((node, seen))


def _longest(reads: list[Read]) -> Read:
    return max(reads, key=lambda read: len(read[1]))


def _check_elements(known: Inference, key: Any, reads: list[Read]) -> list[Read]:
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
            known.report("duplicate-elements", READ_UNCOMMITTED, [reader], text, *values)
        aborted = None
        for element in seen:
            writer = known.observe(reader, key, element)
            if writer is None:
                invalid.add(element)
                aborted = known.writers.get(key, {}).get(element, aborted)
            elif aborted is not None:
                text = "{T[0]} appended {1} to {0} on top of an append by {T[1]}, which aborted."
                known.report("dirty-update", READ_COMMITTED, [writer, aborted], text, key, element)
    if not invalid:
        return reads
    return [(reader, tuple(e for e in seen if e not in invalid)) for reader, seen in reads]


def _version_order(known: Inference, key: Any, reads: list[Read]) -> Elements | None:
    """Return the order of the appends that were read, or None if there is no consistent order."""
    if not reads:
        return ()
    witness, order = _longest(reads)
    writers, is_consistent = known.writers[key], True
    for reader, seen in reads:
        if seen != order[: len(seen)]:
            is_consistent = False
            text = (
                "{T[0]} read {0} = {1} and {T[1]} read {2}, but neither is a prefix of the other."
            )
            known.report(
                "incompatible-order", READ_UNCOMMITTED, [reader, witness], text, key, seen, order
            )
    counts: dict[int, int] = {}
    for element in order if is_consistent else ():
        writer = writers[element]
        counts[writer] = position = counts.get(writer, -1) + 1
        expected = known.writes[key][writer][position]
        if element != expected:
            text = "{T[1]} appended {1} to {0} before {2}, but {T[0]} read {3}."
            values = (key, expected, element, order)
            known.report("cyclic-versions", READ_UNCOMMITTED, [witness, writer], text, *values)
            return None
    return order if is_consistent else None


def _add_reads_from(known: Inference, key: Any, reads: list[Read]) -> None:
    writers = known.writers[key]
    for reader, seen in reads:
        if seen and (writer := writers[seen[-1]]) != reader:
            known.check_final(reader, writer, key, seen[-1])
            known.graph.add(writer, reader, WR, (key, seen, None))


def _add_overwrites(known: Inference, key: Any, reads: list[Read], order: Elements) -> None:
    """Add the ww and rw edges of one key."""
    graph, writers = known.graph, known.writers[key]
    for earlier, later in pairwise(order):
        graph.add(writers[earlier], writers[later], WW, (key, earlier, later))
    observed = set(order)
    unread = {
        writer: next(element for element in elements if element not in observed)
        for writer, elements in known.writes[key].items()
        if writer in known.committed and elements[-1] not in observed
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
        known.unordered.append(Unordered(key, dict.fromkeys(unread, ())))
