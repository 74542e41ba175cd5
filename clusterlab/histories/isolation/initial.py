"""Infer the values that registers had before a history of transactions was recorded."""

from collections.abc import Sequence
from typing import Any

from clusterlab.histories.isolation.transactions import Transaction


def inferred_initial(transactions: Sequence[Transaction]) -> Any:
    """Return the initial value that the reads suggest, a dict of values by key, or None.

    A value that was read from a key but never written to it can only be the key's initial value.
    If a key has several such values, including nil, the one that was read first is chosen.
    """
    written = {op[1:] for txn in transactions for op in txn.ops if op[0] != "r"}
    initial: dict[Any, Any] = {}
    for txn in transactions:
        for f, key, value in txn.ops if txn.outcome == "ok" else ():
            if f == "r" and (key, value) not in written:
                initial.setdefault(key, value)
    values = set(initial.values())
    if len(values) == 1 and values.isdisjoint(value for _, value in written):
        return values.pop()
    return {key: value for key, value in initial.items() if value is not None} or None
