"""What a check may claim about safety and about progress, given what it searched.

A report makes one `Claim` about each. Safety holds with any delays that the model allows. Progress
can't (Fischer, Lynch and Paterson, 1985), so its claim assumes that delays are bounded in the end,
which is **partial synchrony** (Dwork, Lynch and Stockmeyer, 1988).

A search that finds nothing says what it did by adding an `Evidence` to `report.evidence`, in a
`Report` or a `FuzzReport`. It writes no text of its own. Entries that differ only in their counts
and lasting faults are added up, so each run or each bounded model may add its own:

>>> evidence = (
...     Evidence("stall", "sampled", 30, "run"),
...     Evidence("stall", "sampled", 8, "run", lasting=("a one-way link",)),
...     Evidence("stall", "sampled", 4, "run", lasting=("a slow node",)),
...     Evidence("fair loop", "complete", 2, "bounded model"),
...     Evidence("fair loop", "up to a limit", 1, "bounded model"),
... )
>>> for finding in Claim.of("progress", "reliable links", evidence).findings():
...     print(finding)
no stall in 30 runs (sampled) or 12 runs (sampled, under a one-way link or a slow node)
no fair loop in 2 bounded models (complete) or 1 bounded model (up to a limit)
"""

from collections.abc import Iterable
from typing import Any, Literal, NamedTuple, Self

from clusterlab.core.display.words import join_with_and, join_with_or, pluralize

type Kind = Literal["safety", "progress"]
ASYNCHRONOUS, PARTIALLY_SYNCHRONOUS = "asynchronous", "partially synchronous"
ONLY_PROGRESS = "This is about progress, and not about safety."


class Evidence(NamedTuple):
    """A search that didn't find what it looked for."""

    sought: Literal["violation", "stall", "deadlock", "fair loop"]
    """A violation of safety, or one of the three ways in which progress fails.

    In a stall, a run waits for a liveness property until its deadline. In a deadlock, nothing more
    can happen. In a fair loop, the same steps repeat forever.
    """
    extent: Literal["complete", "up to a limit", "sampled"]
    """Whether the search tried every case, stopped before it had, or picked cases at random."""
    number: int
    unit: Literal["run", "state", "bounded model"]
    """What `number` counts. Count only those in which the search could have found something."""
    lasting: tuple[str, ...] = ()
    """The faults that never ended, as in "a partial partition". All others stopped."""

    @property
    def kind(self) -> Kind:
        """The claim that this evidence supports."""
        return "safety" if self.sought == "violation" else "progress"

    def __str__(self) -> str:
        faults = f", under {join_with_or(self.lasting)}" if self.lasting else ""
        return f"{pluralize(self.number, self.unit, commas=True)} ({self.extent}{faults})"


class Claim(NamedTuple):
    """What a check found out about safety or about progress."""

    kind: Kind
    assumptions: str
    evidence: tuple[Evidence, ...]
    has_property: bool
    is_violated: bool

    @classmethod
    def of(
        cls,
        kind: Kind,
        assumptions: str,
        evidence: Iterable[Evidence],
        *,
        has_property: bool = True,
        is_violated: bool = False,
    ) -> Self:
        """Make a claim from the system model's phrase, and from the evidence of both kinds."""
        if kind == "progress":
            assumptions = _in_the_end(assumptions)
        own = _added_up(each for each in evidence if each.kind == kind and each.number)
        return cls(kind, assumptions, () if is_violated else own, has_property, is_violated)

    def findings(self) -> list[str]:
        """Return a phrase for each kind of failure that was sought and not found."""
        return [
            f"no {sought} in {join_with_or(e for e in self.evidence if e.sought == sought)}"
            for sought in dict.fromkeys(each.sought for each in self.evidence)
        ]

    def as_json(self) -> dict[str, Any]:
        """Return the claim for `--json`."""
        result = "no violation found" if self.has_property and self.evidence else "not checked"
        return {
            "result": "violated" if self.is_violated else result,
            "assumptions": self.assumptions,
            "searched": [each._asdict() for each in self.evidence],
        }


def with_assumptions(text: str, assumptions: str) -> str:
    """Add the assumptions to the first line of a report, which has its verdict."""
    verdict, newline, rest = text.partition("\n")
    return f"{verdict} Assumptions: {assumptions}.{newline}{rest}"


def safety_line(safety: Claim) -> str:
    """State where safety held."""
    where = join_with_and(safety.evidence)
    text = f"Safety HELD in {where}."
    if not safety.has_property:
        text = f"No handler failed in {where}, but the model has no safety property."
    return with_assumptions(text, safety.assumptions)


def progress_line(progress: Claim, safety: Claim) -> str:
    """State how progress was searched. The line goes below one with the assumptions of `safety`."""
    if not progress.has_property:
        return "Progress wasn't checked, because the model has no liveness property."
    if not progress.evidence:
        return "Progress wasn't checked, because this search never waited for it."
    text = f"Progress: {'; '.join(progress.findings())}."
    is_complete = all(each.extent == "complete" for each in progress.evidence)
    if not (is_complete and any(each.sought == "fair loop" for each in progress.evidence)):
        text += " That is no proof."
    if progress.assumptions != _in_the_end(safety.assumptions):
        return with_assumptions(text, progress.assumptions)
    timing = "synchronous" if progress.assumptions == safety.assumptions else PARTIALLY_SYNCHRONOUS
    return with_assumptions(text, f"{timing}, and otherwise the same")


def _in_the_end(assumptions: str) -> str:
    """Return a system model with the timing that progress needs."""
    return assumptions.replace(ASYNCHRONOUS, PARTIALLY_SYNCHRONOUS)


def _added_up(evidence: Iterable[Evidence]) -> tuple[Evidence, ...]:
    totals: dict[tuple[object, ...], Evidence] = {}
    for each in evidence:
        key = each.sought, each.extent, each.unit, bool(each.lasting)
        before = totals.get(key, each._replace(number=0))
        lasting = tuple(dict.fromkeys((*before.lasting, *each.lasting)))
        totals[key] = each._replace(number=before.number + each.number, lasting=lasting)
    return tuple(totals.values())
