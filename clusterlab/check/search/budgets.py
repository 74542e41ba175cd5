"""Budgets limit how often each kind of fault can occur in a run.

All remaining budgets are encoded together as one integer.
"""

from collections.abc import Collection, Mapping
from difflib import get_close_matches
from itertools import product
from math import prod

from clusterlab.core.errors import ScenarioError
from clusterlab.core.message import Timer, class_names, message_classes

type Timers = int | Mapping[str, int] | None
"""One limit for all timers, a limit per timer class, or None for no limit."""


class Budgets:
    """Tracks the remaining budgets and the current partition. Unlisted kinds are unlimited.

    >>> budgets = Budgets({"crashes": 1, "losses": 2})
    >>> [budgets.remaining(budgets.spend(budgets.start, (kind,))) for kind in ("crashes", "other")]
    [{'crashes': 0, 'losses': 2}, {'crashes': 1, 'losses': 2}]
    """

    def __init__(
        self, limits: Mapping[str, int], partitions: int = 0, ruled_out: Collection[str] = ()
    ) -> None:
        self.ruled_out = ruled_out
        """The kinds of faults that the model doesn't have, so that their limits exclude nothing."""
        self.limits = dict(limits)
        self.partitions = partitions
        """The number of possible partitions. They are numbered from 1, and 0 means no partition."""
        self.size = prod(limit + 1 for limit in limits.values()) * (partitions + 1)
        self.exhausted: set[str] = set()
        """The budgets that prevented at least one move because they had run out."""
        self.is_exempt = False
        """Whether moves are currently exempt from the budgets."""
        ranges = [range(limit, -1, -1) for limit in limits.values()]
        self._values = list(product(*ranges, range(partitions + 1)))
        self._ids = {values: number for number, values in enumerate(self._values)}
        self._position = {kind: index for index, kind in enumerate(limits)}
        self._spent: dict[tuple[int, tuple[str, ...]], int | None] = {}
        self.start = 0
        """The initial budget, with nothing spent."""

    def spend(self, budget: int, kinds: tuple[str, ...]) -> int | None:
        """Spend one unit of each kind, and return the new budget.

        Return None if the budget for any of these kinds has run out.
        """
        if self.is_exempt or not kinds:
            return budget
        try:
            return self._spent[budget, kinds]
        except KeyError:
            remaining = self._spent[budget, kinds] = self._spend(budget, kinds)
            return remaining

    def _spend(self, budget: int, kinds: tuple[str, ...]) -> int | None:
        remaining = list(self._values[budget])
        for kind in kinds:
            index = self._position.get(kind)
            if index is None:
                continue
            if not remaining[index]:
                self.exhausted.add(kind)
                return None
            remaining[index] -= 1
        return self._ids[tuple(remaining)]

    def remaining(self, budget: int) -> dict[str, int]:
        """Return the remaining budget for each kind."""
        return dict(zip(self.limits, self._values[budget][:-1], strict=True))

    def partition(self, budget: int) -> int:
        """Return the number of the current partition, or 0 if there is none."""
        return self._values[budget][-1]

    def with_partition(self, budget: int, partition: int) -> int:
        """Return the same budget with a different partition."""
        return self._ids[(*self._values[budget][:-1], partition)]


def timer_budgets(timers: Timers) -> dict[str, int]:
    """Convert the `timers` argument into one shared budget or one budget per timer class."""
    if timers is None:
        return {}
    if isinstance(timers, Mapping):
        known = {cls.__name__ for cls in message_classes() if issubclass(cls, Timer)}
        for name in timers:
            if name not in known:
                similar = " or ".join(get_close_matches(str(name), known))
                raise ScenarioError(
                    f"`timers` contains {name!r}, which is not a timer class. "
                    + (f"Did you mean {similar}?" if similar else "Name a subclass of Timer.")
                )
        return {f"timers[{name}]": limit for name, limit in timers.items()}
    return {"timers": timers}


def timer_kind(timers: Timers, timer: Timer) -> str:
    """Return the name of the budget that this timer uses. The budget may be unlimited."""
    if isinstance(timers, int):
        return "timers"
    names = class_names(type(timer))
    return f"timers[{next((name for name in names if name in (timers or ())), names[0])}]"


def describe_budget(kind: str, limit: int) -> str:
    """Describe the runs that a budget excludes."""
    if kind.startswith("timers["):
        times = {0: "", 1: " more than once"}.get(limit, f" more than {limit} times")
        return f"runs in which the timer {kind.removeprefix('timers[')[:-1]} fires{times}"
    return f"runs that exceed {kind}={limit}" if limit else f"runs with {kind}"
