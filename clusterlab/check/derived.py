"""Values that several properties compute from the same fields, such as a comparison of all logs.

The fuzzer's monitor computes such a value once, and again only after one of its fields has changed.
The other checkers compute it whenever a property asks for it.
"""

from collections.abc import Callable, Collection, Iterable
from typing import Any

from clusterlab.check.global_state import GlobalState


class Derived[T]:
    """A function of the global state that properties can share. They must not modify its result.

    Args:
        compute: A function of the state, and of its own previous result if there is one.
        reads: The node attributes that it reads. It must read nothing else from the state.
    """

    def __init__(self, compute: Callable[[GlobalState, T | None], T], reads: Iterable[str]) -> None:
        self.compute = compute
        self.reads = frozenset(reads)

    def __call__(self, state: GlobalState) -> T:
        """Return the value in this state."""
        shared: Callable[[Derived[T], GlobalState], T] | None = state.derived_value
        return self.compute(state, None) if shared is None else shared(self, state)


class DerivedValues:
    """The derived values of one cluster. Its owner reports each change of a field."""

    def __init__(self) -> None:
        self._current: dict[Derived[Any], Any] = {}
        self._outdated: dict[Derived[Any], Any] = {}

    def share_with(self, state: GlobalState, reads: Iterable[str]) -> None:
        """Let a property's state use those values for which it has declared all the fields."""
        declared = frozenset(reads)

        def value_of(derived: Derived[Any], state: GlobalState) -> Any:
            if not derived.reads <= declared:
                return derived.compute(state, None)
            if derived not in self._current:
                self._current[derived] = derived.compute(state, self._outdated.get(derived))
            return self._current[derived]

        state.derived_value = value_of

    def record_changes(self, names: Collection[str]) -> None:
        """Outdate the values that read one of these attributes."""
        for derived in list(self._current):
            if not derived.reads.isdisjoint(names):
                self._outdated[derived] = self._current.pop(derived)
