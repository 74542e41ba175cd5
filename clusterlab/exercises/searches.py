"""Checks that run an answer in a whole cluster: model checking and fuzzing."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

from clusterlab.check.explore import explore
from clusterlab.check.model.model import Model, ModelFactory
from clusterlab.check.search.moves import ImpossibleMoveError
from clusterlab.check.search.report import ProgressHook, Report
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.message import Message, class_names
from clusterlab.core.node import Node, NodeId
from clusterlab.exercises.exercise import Answer, CheckResult, ProgressCallback
from clusterlab.exercises.recording import not_recording
from clusterlab.fuzz.fault_plan import sparing_lone_servers
from clusterlab.fuzz.futures import FUTURES_STEPS_MAX, cause_of_stall
from clusterlab.fuzz.fuzzer import fuzz_model
from clusterlab.fuzz.run import SeedRun
from clusterlab.fuzz.shrinker.passes import NotReproducedError
from clusterlab.fuzz.shrinker.pipeline import Counterexample, shrink_to_counterexample
from clusterlab.replay.diagnosing.diagnosis import summary_of
from clusterlab.replay.diagnosing.stall_loop import marked_trace
from clusterlab.replay.diagnosing.stall_story import StallStory
from clusterlab.replay.diagnosing.stalls import Stall

STATES_MAX = 300_000
"""The model checker gives up after this many states. Correct answers have far fewer."""
SHRINK_S = 5.0
"""The CPU time limit for shrinking a failing run."""
EXPLAINED_EVENTS_MAX = 30
"""A counterexample with more events than this gets a trace but no step-by-step explanation."""
SETUP_IMPOSSIBLE = "the run with which a search begins"
"""The property name that is reported if an answer can't follow a search's setup steps."""
NO_PROGRESS = "something good happens"
"""The property name that is reported if an answer never makes progress."""
TOO_MANY_STATES = "the world stays small"
"""The property name that is reported if an answer has too many states to explore."""
"""The words in the feedback on every model check that failed because it didn't finish."""


@dataclass(frozen=True, eq=False)
class ModelCheck:
    """A check that explores every interleaving of a model, within the model's bounds.

    Args:
        description: A noun phrase that describes the model, such as "every interleaving of two
            ballots".
        model_for: A function that builds the `Model` from the learner's class.
        no_progress_hint: A hint to show if the answer never makes progress.
        allow_partial: Pass the answer even if the search stops at `Bounds.states_max`. Use this for
            a model so large that only its shortest runs can be explored.
    """

    description: str
    model_for: ModelFactory
    no_progress_hint: str = ""
    allow_partial: bool = False

    def __call__(self, answer: Answer, on_progress: ProgressCallback) -> CheckResult:
        """Explore the model with the learner's class, and return the result."""
        description, model = self.description, self.model_for(answer)
        if not isinstance(model, Model):
            raise ScenarioError(
                f"The function in the ModelCheck “{description}” must return a Model, but it "
                f"returned a {type(model).__name__}. Write `lambda answer: Model(nodes, "
                "properties=...)`."
            )
        if model.bounds.states_max is None:
            model = replace(model, bounds=replace(model.bounds, states_max=STATES_MAX))
        try:
            report = self._run_search(
                model, lambda now: on_progress(f"{description}, {now.states:,} states")
            )
        except ImpossibleMoveError as error:
            wanted, before = error.move, "; ".join(map(str, error.earlier)) or "none"
            message = (
                f"This check sets up a scenario whose next step is “{wanted!s}”, but that step "
                f"can't happen with your class. Steps so far: {before}"
            )
            return CheckResult("", SETUP_IMPOSSIBLE, message)
        if self.allow_partial and report.verdict == "not finished" and not report.unreached:
            return CheckResult(
                f"{report.states:,} states (partial search, shortest runs first): {description}"
            )
        return to_check_result(report, description, self.no_progress_hint)

    def _run_search(self, model: Model, progress: ProgressHook) -> Report:
        # A fuzz check judges progress, with the deadline that the exercise's author chose.
        return explore(model, progress=progress, check_determinism=False, find_loops=False)


def with_state_limit(check: ModelCheck, states_max: int) -> ModelCheck:
    """Return the same check, but let it give up after at most `states_max` states."""

    def limited(answer: Answer) -> Model:
        model = check.model_for(answer)
        limit = min(model.bounds.states_max or states_max, states_max)
        return replace(model, bounds=replace(model.bounds, states_max=limit))

    return replace(check, model_for=limited)


@dataclass(frozen=True)
class FuzzCheck:
    """A check that fuzzes an answer with random faults and minimizes the first failing run.

    Unlike `fuzz_model`, it gives a cluster's only server no faults but those of its messages, so
    that grades stay the same between releases. To crash that server, add a `ModelCheck`.

    Args:
        description: A noun phrase that describes the runs.
        model_for: A function that builds the `Model` from the learner's class.
        seeds: The seeds to run.
        search_s: How many seconds to spend searching for an even shorter counterexample.
    """

    description: str
    model_for: Callable[[Answer], Model]
    seeds: range
    search_s: float = 3.0

    def __call__(self, answer: Answer, on_progress: ProgressCallback) -> CheckResult:
        """Run the seeds, stopping at the first failure, and return the result."""
        model = self.model_for(answer)
        with sparing_lone_servers():
            report = fuzz_model(
                model,
                self.seeds,
                until_violation=True,
                progress=lambda now: on_progress(
                    f"{self.description}, run {now.seeds:,} of {now.seeds_max:,}"
                ),
                check_determinism=False,
            )
        run = report.run
        if run is None and (report.interrupted or report.violation):
            raise KeyboardInterrupt  # before all seeds ran, or while a failing one was rerun
        if run is None:
            never = ", ".join(report.unreached)
            runs = pluralize(report.seeds, "run", commas=True)
            if report.undecided:
                message = "A client history was too complex to check for linearizability"
                return CheckResult(f"{runs}: {self.description}", TOO_MANY_STATES, message)
            return CheckResult(
                f"{runs}: {self.description}",
                NO_PROGRESS if never else None,
                f"In {runs}, the fuzzer never reached a state in which {never}" if never else "",
            )
        first = run.violations[0]
        liveness = [prop.name for prop in model.properties if prop.kind == "eventually"]
        if first.property in liveness:
            on_progress(f"{self.description}, looking for the step where a run got stuck")
            with not_recording():  # the verdict and known mistakes depend only on the run itself
                cause = cause_of_stall(model, run, first.property, FUTURES_STEPS_MAX)
                stall = Stall(run.trace, run.trace.nodes, run.duration_ms, first.explanation, cause)
                return _stalled(stall, first.property, first.explanation)
        on_progress(f"{self.description}, minimizing a failing run")
        try:
            short = self._shrink(model, run)
        except NotReproducedError:
            return CheckResult("", first.property, first.explanation, run.trace)
        story = short.story() if len(short.path) <= EXPLAINED_EVENTS_MAX else None
        return CheckResult("", short.property, short.explanation, short.trace, story)

    def _shrink(self, model: Model, run: SeedRun) -> Counterexample:
        return shrink_to_counterexample(model, run, search_s=self.search_s, shrink_s=SHRINK_S)


def _stalled(stall: Stall, name: str, explanation: str) -> CheckResult:
    stall_story = StallStory(stall)
    story = stall_story.story(summary_of(name, explanation))
    return CheckResult(
        "", name, explanation, marked_trace(stall), story, stall=stall_story.summary()
    )


def without_messages(answer: Answer, *kinds: str) -> Answer:
    """Return a subclass of the answer that never sends messages of the named classes.

    Omitting optional messages, such as rejections, reduces the state space.
    """

    def send(self: Any, dst: NodeId, m: Message) -> None:
        if set(kinds).isdisjoint(class_names(type(m))):
            Node.send(self, dst, m)

    return type(answer.__name__, (answer,), {"send": send, "__module__": answer.__module__})


def to_check_result(report: Report, description: str, no_progress_hint: str = "") -> CheckResult:
    """Convert the model checker's report to a `CheckResult`."""
    if report.verdict == "violated":
        return CheckResult("", report.property, report.explanation, report.trace, report.story())
    covered = f"{report.states:,} states: {description}"
    has_given_up = report.verdict == "not finished"
    if report.unreached:
        happened = ", ".join(report.unreached)
        hint = f" {no_progress_hint}" if no_progress_hint else ""
        explored = f"It explored {description}."
        if has_given_up:
            explored = f"It gave up after {report.states:,} states."
        message = f"The model checker found no run in which {happened}. {explored}{hint}"
        return CheckResult(covered, NO_PROGRESS, message, has_given_up=has_given_up)
    if has_given_up:
        return CheckResult(
            covered,
            TOO_MANY_STATES,
            f"The model checker gave up after {report.states:,} states, far more than a correct "
            "answer has. Store nothing that grows with every message or timeout",
            has_given_up=True,
        )
    return CheckResult(covered)
