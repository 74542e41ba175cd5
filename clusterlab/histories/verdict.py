"""The result of checking a history, with the operations that demonstrate any violation."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from clusterlab.core.display.tables import Pictured
from clusterlab.core.history import History, Operation


class Breach(NamedTuple):
    """One violation in a history."""

    what: str
    """The guarantee that is violated, such as `monotonic reads`, or the kind of anomaly."""
    sentence: str
    operations: tuple[Operation, ...]
    """The operations that demonstrate the violation. The last operation reveals it."""


@dataclass(frozen=True)
class Verdict(Pictured):
    """The result of checking a history. It is truthy only if the history is valid."""

    valid: bool | None
    """Whether the history is valid.

    This is None if the check hit a limit, was interrupted or had nothing to check.
    """
    sentence: str
    order: tuple[Operation, ...] = ()
    """A legal order of all operations.

    If no such order exists, this is the longest valid order in the failing part.
    """
    misfit: Operation | None = None
    """The operation that no order explains, or the operation that reveals the first violation."""
    instead: Any = None
    """What `misfit` would have returned after `order`."""
    part: Hashable = None
    """The part, such as a key, that has the violation or that the search abandoned first."""
    parts: int = 0
    """The number of parts, such as keys, that were checked separately."""
    judged: int = 0
    """The number of operations that were checked."""
    states: int = 0
    """The number of configurations that a search visited."""
    breaches: tuple[Breach, ...] = ()
    """All violations, if the checker continues after the first."""
    figures: Mapping[str, Any] = field(default_factory=dict)
    """The checker's counts and measurements."""
    interrupted: bool = False
    history: History | None = field(default=None, repr=False, compare=False)
    """The history that was checked. It is kept so that it can be drawn."""
    notes: tuple[str, ...] = ()
    """If the history came from a file, the operation count and how the file was interpreted."""

    def __bool__(self) -> bool:
        return self.valid is True

    def __str__(self) -> str:
        return self.sentence

    def explain(self) -> str:
        """Return the verdict and its explanation."""
        return self.sentence

    def in_short(self) -> str:
        """Describe the incorrect response in one short sentence."""
        one = self.misfit
        if one is None or self.breaches:
            return self.sentence
        return f"{one.client} received {one.value!r} for {one.call!r}, which no order explains"


def verdict_on(
    history: History,
    breaches: Sequence[Breach],
    *,
    fine: str,
    judged: int,
    figures: Mapping[str, Any] | None = None,
) -> Verdict:
    """Build a verdict from a list of violations.

    If the list is empty, the verdict's message is `fine`.
    """
    facts: dict[str, Any] = {"judged": judged, "figures": figures or {}, "history": history}
    if breaches:
        first = breaches[0]
        others = len(breaches) - 1
        more = f" There {'is' if others == 1 else 'are'} {others} more." if others else ""
        is_anomaly = first.what.endswith(" elements")  # "lost elements" is not a guarantee
        sentence = f"{first.what}{'' if is_anomaly else ' violated'}: {first.sentence}{more}"
        misfit = first.operations[-1] if first.operations else None
        return Verdict(False, sentence, misfit=misfit, breaches=tuple(breaches), **facts)
    return Verdict(True if judged else None, fine, **facts)


def count_of(number: int, what: str) -> str:
    """Format a count, as in `1 read` or `3 reads`."""
    return f"{number} {what}" if number == 1 else f"{number} {what}s"
