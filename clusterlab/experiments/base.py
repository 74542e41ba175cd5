"""Base classes for experiments.

An experiment consists of nodes, a workload, faults, checks, and a question whose answer the learner
predicts before the run. The experiment's script uses only the `Cluster` API, so the same code runs
in the simulator (`engine="sim"`) and on Ray (`engine="live"`). With `engine="check"`, the model
checker explores every interleaving of a few events in bounded models built from the same node
classes.
"""

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager
from contextvars import ContextVar
from copy import copy
from dataclasses import dataclass, field, replace
from functools import wraps
from inspect import isgeneratorfunction
from itertools import zip_longest
from random import Random
from typing import Any, TypeAlias

from clusterlab.check.search.report import Report
from clusterlab.cluster import start_cluster
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.tables import Metric, Metrics, Table
from clusterlab.core.errors import (
    LimitReached,
    NodeError,
    ScenarioError,
)
from clusterlab.core.faults import Schedule
from clusterlab.core.network import Network
from clusterlab.core.node import Node
from clusterlab.core.result import Result, Violation
from clusterlab.core.trace import Trace
from clusterlab.experiments.bounded_model import BoundedModel
from clusterlab.experiments.question import Question, of_experiments

CHECKER = "check"
"""The name of the model-checking engine."""
RUN_COMPLETED = "the run completed"
"""The name of the check that fails if a handler raises an exception or a wait times out."""


Say: TypeAlias = Callable[[str], None]
"""A callback that receives progress messages, one line at a time."""


def ignore_progress(_: str) -> None:
    """Discard a progress message."""


@dataclass(frozen=True)
class Check(Result):
    """An expectation about a run, whether the run met it, and the supporting measurements."""

    name: str
    ok: bool
    explanation: str
    inconclusive: bool = field(default=False, kw_only=True, repr=False)
    """Whether the check failed only because a checker reached no verdict."""
    run_error: str = field(default="", kw_only=True, repr=False, compare=False)
    """The error that ended the run early, if any. In a comparison, the part's name comes first.

    :meta private:
    """

    @property
    def violation(self) -> Violation | None:
        """The expectation, if the run didn't meet it."""
        return None if self.ok or self.inconclusive else Violation(self.name, self.explanation)

    @property
    def coverage(self) -> tuple[str, ...]:
        """The expectation."""
        return (self.name,)


def _in_part(part: str, check: Check) -> Check:
    """Return a check that says which part of a comparison it belongs to."""
    run_error = f"{part}: {check.run_error}" if check.run_error else ""
    return replace(check, name=f"{part}: {check.name}", run_error=run_error)


@dataclass
class Outcome(Result):
    """The result of a run: its checks, metrics and trace."""

    experiment: str
    engine: str
    seed: int
    checks: list[Check]
    fired: dict[str, int]
    operations: dict[str, int]
    duration_ms: float
    trace: Trace = field(repr=False)
    figures: Mapping[str, Metrics] = field(default_factory=dict)
    """The metrics of each cluster in the run. Use `table` to display them."""
    states: int = 0
    """The number of distinct states that the model checker visited."""
    traces: Mapping[str, Trace] = field(default_factory=dict, repr=False)
    """In a comparison, the trace of each part, keyed by the part's name."""
    counterexample: Report | None = field(default=None, repr=False)
    """The model checker's report on the first violation. `trace` is the run that leads to it."""

    @property
    def ok(self) -> bool:
        """Whether every check passed."""
        return all(check.ok for check in self.checks)

    @property
    def violation(self) -> Violation | None:
        """The first expectation that the run didn't meet."""
        return next((check.violation for check in self.checks if check.violation), None)

    @property
    def coverage(self) -> tuple[str, ...]:
        """The names of the checks."""
        return tuple(check.name for check in self.checks)

    def explain(self) -> str:
        """Return the checks and their measurements, one per line."""
        return self.findings or super().explain()

    @property
    def table(self) -> Table:
        """The metrics as a table, with one row per cluster."""
        return Table(self.figures)

    @property
    def findings(self) -> str:
        """The checks, one per line. An explanation shared by consecutive checks appears once."""
        lines = []
        for check, after in zip_longest(self.checks, self.checks[1:]):
            shared = after is not None and after.explanation == check.explanation
            detail = "" if shared or not check.explanation else f": {check.explanation}"
            lines.append(f"{'' if check.ok else 'not in this run: '}{check.name}{detail}")
        return "\n".join(lines)

    @property
    def measured(self) -> str:
        """The distinct explanations of the checks, one per line."""
        return "\n".join(
            dict.fromkeys(check.explanation for check in self.checks if check.explanation)
        )

    def failures(self) -> list[Check]:
        """Return the checks that failed."""
        return [check for check in self.checks if not check.ok]

    def as_json(self) -> dict[str, Any]:
        """Return the outcome without its trace, as printed by `--json`."""
        return {
            "experiment": self.experiment,
            "engine": self.engine,
            "seed": self.seed,
            "passed": self.ok,
            "checks": [
                {"name": check.name, "holds": check.ok, "explanation": check.explanation}
                for check in self.checks
            ],
            "faults": self.fired,
            "operations": self.operations,
            "duration_ms": round(self.duration_ms, 1),
            "events": len(self.trace),
            "figures": self.figures,
            "states": self.states,
        }


Results: TypeAlias = Iterable["Check | Metrics"]
"""The values that a script yields: checks, and dicts of metrics. Metric keys include the unit."""


@dataclass
class RunContext:
    """The context passed to a script. It has a seeded `random`, and `say` for progress messages."""

    random: Random
    say: Say = ignore_progress


cluster_scope: ContextVar[Callable[[Any, BaseCluster], AbstractContextManager[BaseCluster]]] = (
    ContextVar("cluster_scope", default=lambda _, cluster: cluster)
)
"""Takes an experiment and its new cluster, and returns the context in which the script runs.

By default, that context only stops the cluster. `clusterlab share` shows the cluster to a class.
"""


def _eagerly(method: Callable[..., Iterable[Any]]) -> Callable[..., list[Any]]:
    @wraps(method)
    def eager(*arguments: Any, **named: Any) -> list[Any]:
        return list(method(*arguments, **named))

    return eager


class Experiment(ABC):
    """A question, and a scripted run that answers it.

    Subclasses that have a `name` are discovered in the folders of `experiments/`. Each subclass's
    question is loaded from the `questions.toml` in the same folder. In your own program, set
    `question`, `prediction` and `source` on the class instead.
    """

    name: str
    question: str
    prediction: Question
    source: str
    group: Sequence[Node] = ()
    """The servers, if they are the same in every run. Empty for experiments on real servers."""
    network: Network = Network()
    engine: str | None = None
    """The engine that the experiment is made for, or None if it runs on any engine."""
    models: tuple[BoundedModel, ...] = ()
    """The bounded models for the model checker. Empty if the question is about timing."""
    record: bool = True
    """Whether a simulation records its full trace. The trace of a long run can be large."""
    record_last: bool = False
    """Whether to override `record` if this is the last part of a comparison.

    If so, the trace is recorded so that charts can use it.
    """

    def __init_subclass__(cls) -> None:
        """Load the subclass's question from `questions.toml`, unless the subclass defines one.

        Generator methods are wrapped so that they run immediately and return a list. That lets a
        subclass call `super().script(...)` for its side effects, or extend the results.
        """
        super().__init_subclass__()
        question = of_experiments().get(vars(cls).get("name", ""))
        if question is not None and "prediction" not in vars(cls):
            cls.question, cls.prediction, cls.source = question.title, question, question.source
        for name in ("script", "checks", "compare"):
            if isgeneratorfunction(method := vars(cls).get(name)):
                setattr(cls, name, _eagerly(method))

    def nodes(self) -> list[Node]:
        """Create a fresh set of servers for one run."""
        return [node.copy() for node in self.group]

    def start(self, engine: str, seed: int, **options: Any) -> BaseCluster:
        """Create the cluster that the script runs on."""
        if engine == "sim" and not self.record:
            options = {"record": False, **options}
        return start_cluster(
            self.nodes(), engine=engine, seed=seed, network=self.network, **options
        )

    @abstractmethod
    def script(self, cluster: BaseCluster, context: RunContext) -> Results | None:
        """Start clients, inject faults, let the cluster settle, and yield checks and metrics."""

    def checks(self, cluster: BaseCluster) -> Iterable[Check]:
        """Check the finished run.

        Override this if subclasses share a script but need different checks.
        """
        return []

    def figures(self, cluster: BaseCluster) -> Metrics:
        """Return metrics for the finished run, in addition to any that the script yields."""
        return {}

    def results(self, cluster: BaseCluster, context: RunContext) -> tuple[list[Check], Metrics]:
        """Run the script, and return all its checks and metrics."""
        checks, counted = list[Check](), dict[str, Metric]()
        for found in self.script(cluster, context) or ():
            if isinstance(found, Check):
                checks.append(found)
            else:
                counted.update(found)
        return [*checks, *self.checks(cluster)], {**counted, **self.figures(cluster)}

    def rows(self, figures: dict[str, Metrics]) -> Mapping[str, Metrics]:
        """Arrange the metrics into table rows. By default there is one row per cluster."""
        return figures

    def check_trace(self, trace: Trace) -> list[Check]:
        """Check the trace of a run that ended early because a node raised an exception."""
        return []

    def run(
        self,
        *,
        engine: str | None = None,
        seed: int = 0,
        say: Say = ignore_progress,
        node: type[Node] | None = None,
        **options: Any,
    ) -> Outcome:
        """Run the experiment once, or model-check its bounded models.

        The cluster is always stopped afterward. If a handler raises an exception or a limit is
        reached, the run ends and the outcome contains a failed check.

        Args:
            engine: `sim`, `live` or `check`. Defaults to the experiment's own engine, or `sim`.
            seed: The random seed.
            say: A callback for progress messages.
            node: For the `check` engine, a node class that replaces each model's own class.
            **options: Arguments for `Cluster`. The `check` engine accepts `further_s`: if a model
                has no violation, the checker spends that many seconds on larger versions of the
                model.

        Returns:
            The checks, metrics and trace of the run.

        Raises:
            EngineUnavailable: The engine can't start on this machine.
            ScenarioError: The engine is `check`, but the experiment has no bounded models.
        """
        engine = engine or self.engine or "sim"
        if engine == CHECKER:
            return self._search(say, node, options.get("further_s", 0.0))
        return self.execute(engine, seed, say, **options)

    def execute(self, engine: str, seed: int, say: Say, **options: Any) -> Outcome:
        """Run the script on one cluster. Override this to use several clusters or no cluster."""
        figures: Mapping[str, Metrics] = {}
        with cluster_scope.get()(self, self.start(engine, seed, **options)) as cluster:
            try:
                checks, counted = self.results(cluster, RunContext(Random(seed), say))
                figures = self.rows({self.name: counted} if counted else {})
            except (NodeError, LimitReached) as error:
                checks = [
                    Check(RUN_COMPLETED, False, str(error), run_error=str(error)),
                    *self.check_trace(cluster.trace),
                ]
            duration_ms = cluster.now_ms
        operations = dict.fromkeys(("ok", "fail", "info"), 0)
        for operation in cluster.history:
            operations[operation.outcome] += 1
        trace = cluster.trace
        return Outcome(
            self.name,
            engine,
            seed,
            checks,
            trace.fault_counts(),
            operations,
            duration_ms,
            trace,
            figures,
        )

    def _search(self, say: Say, node: type[Node] | None, further_s: float) -> Outcome:
        """Model-check each bounded model. The outcome's trace is the first counterexample."""
        if not self.models:
            raise ScenarioError(
                f"{self.name} has no bounded models (`models`) to check. Experiments about timing "
                "can't be model-checked, because the checker lets any timer fire at any moment. "
                "Run it with --engine sim or --engine live."
            )
        checks, states, found = [], 0, None
        for model in self.models:
            say(f"{model.description}.")
            report = model.explore(node=node)
            if report.interrupted:
                raise KeyboardInterrupt
            as_expected = model.is_as_expected(report)
            detail = model.describe(report)
            further = None
            if further_s and as_expected and not model.breaks:
                further = model.explore_further(further_s, node)
            if further is not None:
                detail = f"{detail}; {further.describe()}"
                as_expected = further.report.verdict != "violated"
                report = report if as_expected else further.report
            states += report.states
            if report.trace is not None:
                for line in report.story().lines():
                    say(f"  {line}")
                found = report if found is None else found
            is_undecided = not as_expected and report.inconclusive
            name = f"{model.breaks} can be violated" if model.breaks else "all properties hold"
            checks.append(Check(name, as_expected, detail, inconclusive=is_undecided))
        trace = Trace() if found is None or found.trace is None else found.trace
        return Outcome(
            self.name,
            CHECKER,
            0,
            checks,
            trace.fault_counts(),
            {},
            0.0,
            trace,
            states=states,
            counterexample=found,
        )


class Comparison(Experiment):
    """An experiment that runs other experiments in turn and shows their results side by side."""

    compared: Sequence[Experiment] = ()
    """The experiments to compare, if they are the same in every run."""
    runs: Sequence[Any] = ()
    """The parts of the current or most recent run."""
    live: bool = False
    """Whether the nodes are real processes. If so, parts use fewer nodes and shorter runs."""

    def parts(self) -> Sequence[Experiment]:
        """Return the experiments to compare. They should differ in only one respect."""
        if not self.compared:
            raise ScenarioError(
                f"{self.name} has nothing to compare. List the experiments in `compared`."
            )
        return [copy(part) for part in self.compared]

    def compare(self) -> Iterable[Check]:
        """Return the checks that need the results of all the parts."""
        return []

    def execute(self, engine: str, seed: int, say: Say, **options: Any) -> Outcome:
        """Run every part. The outcome's `trace` comes from the last part."""
        self.live = engine == "live"
        self.runs = self.parts()
        self.runs[-1].record |= self.runs[-1].record_last
        checks: list[Check] = []
        fired: Counter[str] = Counter()
        operations: Counter[str] = Counter()
        figures: dict[str, Metrics] = {}
        traces: dict[str, Trace] = {}
        duration_ms, completed = 0.0, True
        for part in self.runs:
            say(f"{part.name}:")
            outcome = part.run(
                engine=engine, seed=seed, say=lambda text: say(f"  {text}"), **options
            )
            completed &= all(check.name != RUN_COMPLETED for check in outcome.checks)
            checks += [_in_part(part.name, check) for check in outcome.checks]
            fired.update(outcome.fired)
            operations.update(outcome.operations)
            figures |= outcome.figures
            traces[part.name] = outcome.trace
            duration_ms += outcome.duration_ms
        if completed:
            checks += self.compare()
        rows = self.rows(figures) if completed else figures
        counts = (dict(fired), dict(operations), duration_ms)
        return Outcome(self.name, engine, seed, checks, *counts, outcome.trace, rows, traces=traces)

    def nodes(self) -> list[Node]:
        """Create the first part's servers."""
        return self.parts()[0].nodes()

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        """Run the first part."""
        checks, counted = self.parts()[0].results(cluster, context)
        yield from checks
        yield counted


def timed_kill(cluster: BaseCluster, node: str) -> float:
    """Kill a node, and return the time of the crash (ms). A live `kill` returns later than that."""
    cluster.kill(node)
    is_live = cluster.engine == "live"
    return cluster.trace.of("kill", node=node)[-1].at_ms if is_live else cluster.now_ms


def play(cluster: BaseCluster, schedule: Schedule) -> None:
    """Apply each fault in a schedule at its scheduled time, given in milliseconds from now."""
    begin = cluster.now_ms
    for at_ms, fault in schedule:
        cluster.run(max(0.0, begin + at_ms - cluster.now_ms))
        cluster.apply(fault)
