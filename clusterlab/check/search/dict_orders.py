"""Lets a search merge states that differ only in the order of a dict, as long as that is sound.

Replies arrive in any order, so telling the orders of each dict apart would multiply the states,
although most code never looks at that order. A search therefore keeps one state, and sets the other
orders aside. Before it reports anything, it repeats its steps and predicates with those orders. If
a result changes, the search starts again, and keeps the orders apart.
"""

from collections.abc import Callable, Hashable, Iterable
from typing import Any

from clusterlab.check.iteration_order import nested_values
from clusterlab.core.values import canonical_key

ORDERS_MAX = 24
"""The most orders that are tried for one state or message. Four keys have no more than these."""


class DictOrderMatters(Exception):  # noqa: N818 - a signal, not an error
    """Stops a search that has merged two states which a handler or a predicate tells apart."""


def dict_orders(values: Iterable[Any]) -> Hashable:
    """Return a key for the order of every dict inside these values.

    >>> dict_orders([{"a": 1, "b": 2}]) == dict_orders([{"b": 2, "a": 1}])
    False
    """
    parts = (part for value in values for part in nested_values(value))
    dicts = (part for part in parts if isinstance(part, dict) and len(part) > 1)
    return tuple(tuple(map(canonical_key, keys)) for keys in dicts)


class OtherOrders[T]:
    """The items that a table left out because it had an equal one, with dicts in another order.

    Args:
        items: The table, in which an item's position is its ID.
        parts: Returns the values in an item that may contain dicts.
    """

    def __init__(self, items: list[T], parts: Callable[[T], Iterable[Any]]) -> None:
        self._items = items
        self._parts = parts
        self._orders: dict[int, dict[Hashable, T]] = {}
        self._ids: dict[int, list[int]] = {}

    def __bool__(self) -> bool:
        return any(len(orders) > 1 for orders in self._orders.values())

    def add(self, item_id: int, item: T) -> None:
        """Keep an item that was given the ID of another, if its order is new."""
        if (orders := self._orders.get(item_id)) is None:
            first = self._items[item_id]
            orders = self._orders[item_id] = {dict_orders(self._parts(first)): first}
        if len(orders) < ORDERS_MAX:
            orders.setdefault(dict_orders(self._parts(item)), item)

    def ids(self, item_id: int) -> list[int]:
        """Return this ID, and then an ID of its own for each other order of the item."""
        if item_id not in self._orders:
            return [item_id]
        ids = self._ids.setdefault(item_id, [item_id])
        for item in [*self._orders[item_id].values()][len(ids) :]:
            ids.append(len(self._items))
            self._items.append(item)
        return ids.copy()


def with_dict_order_if_needed[T](search: Callable[[bool], T]) -> T:
    """Run a search, whose argument says whether it keeps the orders of a dict apart."""
    try:
        return search(False)
    except DictOrderMatters:
        pass  # leave the handler first, which frees the tables
    return search(True)
