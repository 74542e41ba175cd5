"""The result of one test."""

from dataclasses import dataclass, field
from typing import Literal, TypeAlias

from clusterlab.core.result import Result, Violation

Borrowed: TypeAlias = Literal["", "provided", "protocols"]


@dataclass
class ProjectResult(Result):
    """The result of one test of the term project. It can be stored as JSON with `asdict`."""

    test: str
    """The stage and the name of the test, such as "5/figure_8"."""
    passed: bool
    """The same as `ok`. Stored results have this key."""
    points: int
    points_max: int
    message: str = ""
    """Why the test failed."""
    seed: int | None = None
    """The seed that failed, if the test got as far as running one."""
    effort: int = 1
    summary: str = ""
    """What a passing test ran and measured."""
    borrowed: Borrowed = ""
    """Whose protocol code ran besides the learner's.

    "provided" means `clusterlab.project.provided`. "protocols" means `clusterlab.protocols`.
    """
    blocks_stage: bool = False
    """Whether the code can't be imported or doesn't terminate, so that more tests are pointless."""
    explanation: str = ""
    """The counterexample. Only a replay produces one."""
    printed: list[str] = field(default_factory=list)
    """The last lines that the learner's code printed during the failing or replayed seed."""
    cpu_s: float = 0.0

    @property
    def ok(self) -> bool:
        """Whether the test passed."""
        return self.passed

    @property
    def violation(self) -> Violation | None:
        """The test and the reason why it failed. A test that can't finish has failed too."""
        return None if self.ok else Violation(self.test, self.message)

    @property
    def coverage(self) -> tuple[str, ...]:
        """What a passing test ran and measured."""
        return (self.summary,) if self.summary else ()

    def explain(self) -> str:
        """Return the counterexample if the test was replayed, and otherwise a summary."""
        return self.explanation or super().explain()
