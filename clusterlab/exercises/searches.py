"""Checks that run an answer in a whole cluster: model checking and fuzzing."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any

from clusterlab.check.explore import explore
from clusterlab.check.search.moves import ImpossibleMoveError
from clusterlab.check.search.report import Progress, Report
from clusterlab.core.message import Message
from clusterlab.core.node import Node, NodeId
from clusterlab.exercises.exercise import Answer, Finding, Look, Say
from clusterlab.fuzz.fuzzer import fuzz_model
from clusterlab.fuzz.shrinker.pipeline import minimize
from clusterlab.fuzz.trial import Trial

STATES_MAX = 300_000
"""The model checker gives up after this many states. Correct answers have far fewer."""
SHRINK_S = 5.0
"""The CPU time limit for shrinking a failing run."""
STORY_MAX = 30
"""A counterexample with more events than this gets a trace but no step-by-step explanation."""
UNREACHED = "the run with which a search begins"
"""The property name that is reported if an answer can't follow a search's setup steps."""
IDLE = "something good happens"
"""The property name that is reported if an answer never makes progress."""
UNBOUNDED = "the world stays small"
"""The property name that is reported if an answer has too many states to explore."""


def every_schedule(
    says: str,
    nodes: Callable[[Answer], Iterable[Node]],
    *,
    idle: str = "",
    partly: bool = False,
    **world: Any,
) -> Look:
    """Create a check that explores every interleaving of a bounded model.

    Args:
        says: A noun phrase that describes the model, such as "every interleaving of two ballots".
        nodes: A function that builds the model's nodes from the learner's class.
        idle: A hint to show if the answer never makes progress.
        partly: Pass the answer even if the search stops at `states_max`. Use this for a model so
            large that only its shortest runs can be explored.
        **world: Arguments for `explore`, such as `properties`.

    Returns:
        A check to list in `Exercise.looks`.
    """
    return EverySchedule(says, nodes, idle, partly, world)


@dataclass(frozen=True, eq=False)
class EverySchedule:
    """The check that `every_schedule` creates."""

    says: str
    nodes: Callable[[Answer], Iterable[Node]]
    idle: str
    partly: bool
    world: dict[str, Any]

    def __call__(self, answer: Answer, say: Say) -> Finding:
        """Explore the model with the learner's class, and return the result."""
        says, world = self.says, self.world
        limits = {"states_max": STATES_MAX, "check_determinism": False}
        members = list(self.nodes(answer))

        def report_progress(now: Progress) -> None:
            say(f"{says}, {now.states:,} states")

        try:
            report = explore(members, progress=report_progress, **{**limits, **world})
        except ImpossibleMoveError as error:
            wanted, before = error.move, "; ".join(map(str, error.earlier)) or "none"
            message = (
                f"This check sets up a scenario whose next step is “{wanted!s}”, but that step "
                f"can't happen with your class. Steps so far: {before}"
            )
            return Finding("", UNREACHED, message)
        if self.partly and report.verdict == "not finished" and not report.never:
            return Finding(
                f"{report.states:,} states (partial search, shortest runs first): {says}"
            )
        return finding_of(report, says, self.idle)


@dataclass(frozen=True)
class Storms:
    """A check that fuzzes an answer with random faults and minimizes the first failing run.

    Args:
        says: A noun phrase that describes the runs.
        trial: A function that builds the fuzz trial from the learner's class.
        seeds: The seeds to run.
        search_s: How many seconds to spend searching for an even shorter counterexample.
    """

    says: str
    trial: Callable[[Answer], Trial]
    seeds: range
    search_s: float = 3.0

    def __call__(self, answer: Answer, say: Say) -> Finding:
        """Run the seeds, stopping at the first failure, and return the result."""
        trial = self.trial(answer)
        report = fuzz_model(
            trial,
            self.seeds,
            until_violation=True,
            progress=lambda now: say(f"{self.says}, run {now.seeds:,} of {now.of:,}"),
            check_determinism=False,
        )
        run = report.run
        if run is None:
            never = ", ".join(report.never)
            runs = "1 run" if report.seeds == 1 else f"{report.seeds:,} runs"
            return Finding(
                f"{runs}: {self.says}",
                IDLE if never else None,
                f"In {runs}, the fuzzer never reached a state in which {never}" if never else "",
            )
        first = run.violations[0]
        liveness = [prop.name for prop in trial.properties if prop.kind == "eventually"]
        if first.property in liveness:
            return Finding("", first.property, first.explanation, run.trace)
        say(f"{self.says}, minimizing a failing run")
        short = minimize(trial, run, search_s=self.search_s, shrink_s=SHRINK_S)
        story = short.story() if len(short.path) <= STORY_MAX else None
        return Finding("", short.property, short.explanation, short.trace, story)


def without(answer: Answer, *kinds: str) -> Answer:
    """Return a subclass of the answer that never sends messages of the named classes.

    Omitting optional messages, such as rejections, reduces the state space.
    """

    def send(self: Any, dst: NodeId, m: Message) -> None:
        if type(m).__name__ not in kinds:
            Node.send(self, dst, m)

    return type(answer.__name__, (answer,), {"send": send, "__module__": answer.__module__})


def finding_of(report: Report, says: str, idle: str = "") -> Finding:
    """Convert the model checker's report to a `Finding`."""
    if report.verdict == "violated":
        return Finding("", report.property, report.explanation, report.trace, report.story())
    covered = f"{report.states:,} states: {says}"
    if report.never:
        happened = ", ".join(report.never)
        hint = f" {idle}" if idle else ""
        message = f"The model checker found no run in which {happened}. It explored {says}.{hint}"
        return Finding(covered, IDLE, message)
    if report.verdict == "not finished":
        return Finding(
            covered,
            UNBOUNDED,
            f"The model checker gave up after {report.states:,} states, far more than a correct "
            "answer has. Store only the state that the paper describes, and nothing that grows "
            "with every message",
        )
    return Finding(covered)
