"""The result of checking a history, with the operations that demonstrate any violation."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from clusterlab.core.display.tables import HasDiagram
from clusterlab.core.display.words import pluralize
from clusterlab.core.history import History, Operation
from clusterlab.core.result import Result, Violation


class HistoryViolation(NamedTuple):
    """One violation in a history."""

    property: str
    """The guarantee that is violated, such as `monotonic reads`, or the kind of anomaly."""
    explanation: str
    operations: tuple[Operation, ...]
    """The operations that demonstrate the violation. The last operation reveals it."""


@dataclass(frozen=True)
class Verdict(HasDiagram, Result):
    """The result of checking a history. It is `ok` only if the history is valid."""

    valid: bool | None
    """`ok` and `inconclusive` in one value, as in Jepsen.

    This is None if the check hit a limit, was interrupted or had nothing to check.
    """
    message: str
    order: tuple[Operation, ...] = ()
    """A legal order of all operations.

    If no such order exists, this is the longest valid order in the failing part.
    """
    failing_operation: Operation | None = None
    """The operation that no order explains, or the operation that reveals the first violation."""
    expected_result: Any = None
    """What `failing_operation` would have returned after `order`."""
    part: Hashable = None
    """The part, such as a key, that has the violation or that the search abandoned first."""
    parts: int = 0
    """The number of parts, such as keys, that were checked separately."""
    checked: int = 0
    """The number of operations that were checked."""
    states: int = 0
    """The number of configurations that a search visited."""
    violations: tuple[HistoryViolation, ...] = ()
    """All violations, if the checker continues after the first."""
    metrics: Mapping[str, Any] = field(default_factory=dict)
    """The checker's counts and measurements."""
    interrupted: bool = False
    history: History | None = field(default=None, repr=False, compare=False)
    """The history that was checked. It is kept so that it can be drawn."""
    notes: tuple[str, ...] = ()
    """If the history came from a file, the operation count and how the file was interpreted."""
    guarantee: str = field(default="consistent", kw_only=True, repr=False, compare=False)
    """The name of the violated property, if the checker doesn't list its `violations`."""
    is_correctable: bool = field(default=False, kw_only=True, repr=False, compare=False)
    """Whether `expected_result` is known to make the failing part valid.

    :meta private:
    """

    @property
    def ok(self) -> bool:
        """Whether the history is valid."""
        return self.valid is True

    @property
    def violation(self) -> Violation | None:
        """The first violation. Its time is that of the response that reveals it."""
        if self.valid is not False:
            return None
        at_ms = None if self.failing_operation is None else self.failing_operation.returned_ms
        if self.violations:
            return Violation(self.violations[0].property, self.violations[0].explanation, at_ms)
        return Violation(self.guarantee, self.message, at_ms)

    @property
    def coverage(self) -> tuple[str, ...]:
        """The number of operations that were checked."""
        return (pluralize(self.checked, "operation"),)

    def __str__(self) -> str:
        return self.message

    def explain(self) -> str:
        """Return the verdict and its explanation."""
        return self.message

    def summary(self) -> str:
        """Describe the incorrect response in one short sentence."""
        operation = self.failing_operation
        if operation is None or self.violations:
            return self.message
        return (
            f"{operation.client} received {operation.value!r} for {operation.call!r}, which no "
            "order explains"
        )


def make_verdict(
    history: History,
    violations: Sequence[HistoryViolation],
    *,
    valid_message: str,
    checked: int,
    metrics: Mapping[str, Any] | None = None,
) -> Verdict:
    """Build a verdict from a list of violations.

    If the list is empty, the verdict's message is `valid_message`.
    """
    facts: dict[str, Any] = {"checked": checked, "metrics": metrics or {}, "history": history}
    if violations:
        first = violations[0]
        others = len(violations) - 1
        more = f" There {'is' if others == 1 else 'are'} {others} more." if others else ""
        is_anomaly = first.property.endswith(" elements")  # "lost elements" is not a guarantee
        message = f"{first.property}{'' if is_anomaly else ' violated'}: {first.explanation}{more}"
        failing = first.operations[-1] if first.operations else None
        return Verdict(
            False, message, failing_operation=failing, violations=tuple(violations), **facts
        )
    return Verdict(True if checked else None, valid_message, **facts)
