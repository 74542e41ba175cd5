"""The interface that the results of all checks share.

A check ends in one of three ways. It passes (`ok`), it finds a `violation`, or it is
`inconclusive`, because it reached a limit, was interrupted or had nothing to check.
"""

from typing import TYPE_CHECKING, NamedTuple

from clusterlab.core.trace import Trace


class Violation(NamedTuple):
    """A property that doesn't hold."""

    property: str
    """The name of the property, guarantee or test."""
    explanation: str
    at_ms: float | None = None
    """The time of the violation in the run, or None if the check doesn't know one."""


class Result:
    """The base class for the result of a check. A subclass defines at least `ok` and `violation`.

    A result is true only if it is `ok`, so use `is None` to test whether there is a result at all.
    """

    # A subclass may implement each member as a property or as a dataclass field. A real property
    # here would prevent the second, so only the type checker sees these.
    if TYPE_CHECKING:

        @property
        def ok(self) -> bool:
            """Whether the check ran to its end and passed."""

        @property
        def violation(self) -> Violation | None:
            """The first violation that the check found, or None."""

        @property
        def trace(self) -> Trace | None:
            """The run that the result is about, or None if no single run was kept."""

        @property
        def coverage(self) -> tuple[str, ...]:
            """Phrases that describe what was checked, such as "200 seeds"."""

    else:
        trace = None
        coverage = ()

    @property
    def inconclusive(self) -> bool:
        """Whether the check neither passed nor found a violation."""
        return not self.ok and self.violation is None

    def __bool__(self) -> bool:
        return self.ok

    def explain(self) -> str:
        """Describe the result for a person."""
        if self.violation is not None:
            return f"VIOLATED: {self.violation.property}: {self.violation.explanation}"
        headline = "No violation was found." if self.ok else "INCONCLUSIVE."
        return "\n".join([headline, *(f"Checked: {part}." for part in self.coverage)])


def ok_or_unknown(result: Result) -> bool | None:
    """Return `result.ok`, or None if the result is inconclusive, like Jepsen's `:valid?`."""
    return None if result.inconclusive else result.ok
