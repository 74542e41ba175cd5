"""An incident's definition: the failing cluster, the choices, and the test of a fix."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple, Self

from clusterlab.core.history import Operation
from clusterlab.interviews.incidents.content import ActionStage, answer_first, load_incident
from clusterlab.interviews.incidents.scene import Action, Plan, Scene

RECENT_MS = 3_000


class Choice(NamedTuple):
    """An action that the learner can choose."""

    label: str
    action: Action | None = None
    """The change to the cluster, or None to do nothing."""


class PostMortem(NamedTuple):
    """The published report that an incident is modeled on."""

    title: str
    url: str
    summary: str
    """A short summary of the real incident."""


class RequestCounts(NamedTuple):
    """Request counts for a time window."""

    total: int
    succeeded: int
    """The number of requests that got a correct response in time."""
    incorrect: int = 0
    """The number of requests that appeared to succeed, such as stale reads and lost writes."""

    @property
    def share(self) -> float:
        """The success rate, from 0 to 1. It is 1.0 if there were no requests."""
        return self.succeeded / self.total if self.total else 1.0

    @property
    def failed(self) -> int:
        """The number of requests that failed, were too slow or got an incorrect result."""
        return self.total - self.succeeded

    def plus(self, other: RequestCounts) -> RequestCounts:
        """Add the counts of two time windows."""
        return RequestCounts(*(a + b for a, b in zip(self, other, strict=True)))


def _no_incorrect_results(_: Scene) -> Collection[Operation]:
    return ()


@dataclass(frozen=True, kw_only=True)
class Incident:
    """An incident from `course/incidents/`. In each list of choices, the correct one comes first.

    Args:
        alert: The text of the alert. It describes symptoms only.
        system: A short description of the architecture.
        scene: Builds the cluster, its clients and its scheduled faults from a seed.
        pager_ms: The simulated time at which the alert fires.
        mitigations: The possible mitigations.
        mitigation_ms: How long to run after a mitigation before measuring its effect.
        causes: The possible root causes.
        fixes: The possible long-term fixes.
        recurrence: The faults to inject after a fix, timed in ms from the fix. A correct fix
            tolerates them.
        settle_ms, measure_until_ms: The start and end of the window in which a fix is measured, in
        ms from
            the fix.
        min_success_rate: The success rate that a fix must reach, from 0 to 1.
        within_ms: The latency target. Slower requests count as failures.
        find_incorrect: Finds requests that only appeared to succeed, such as acknowledged writes
            that were lost.
        incorrect_name: A plural name for those requests, such as "stale reads".
        explanation: The explanation of the root cause, and of why only the correct fix works.
        terms: The key terms that an interviewer listens for.
        postmortem: The published report that the incident is modeled on.
        differences: How the simulation differs from that report.
        based_on: The accounts that we used, if not the original report.
        lab: The number of the lab that covers the topic.
        question: The name of a related interview question.
        option_names: For the stages `first`, `cause` and `cure`, the name of each choice. Progress
            files store these names.
    """

    alert: str
    system: str
    scene: Callable[[int], Scene]
    pager_ms: float
    mitigations: Sequence[Choice]
    mitigation_ms: float = 5_000
    causes: Sequence[str]
    fixes: Sequence[Choice]
    recurrence: Plan = ()
    settle_ms: float = 3_000
    measure_until_ms: float = 12_000
    min_success_rate: float = 0.95
    within_ms: float = 1_000
    find_incorrect: Callable[[Scene], Collection[Operation]] = _no_incorrect_results
    incorrect_name: str = "incorrect results"
    explanation: str
    terms: Sequence[str] = ()
    postmortem: PostMortem
    differences: str = ""
    based_on: str = ""
    lab: str
    question: str
    option_names: Mapping[str, Sequence[str]] = field(default_factory=dict)

    @classmethod
    def from_toml(
        cls, file: str | Path, *, actions: Mapping[str, Action | None], **settings: Any
    ) -> Self:
        """Build an incident from a TOML file and the actions that its options name.

        Args:
            file: The TOML file, or the `__file__` of the module next to it with the same name.
            actions: What each named action does to the cluster. None does nothing.
            settings: The remaining fields, such as `scene` and `pager_ms`.

        Raises ContentError, naming the file and the entry, if the file has a mistake.
        """
        content = load_incident(Path(file).with_suffix(".toml"), actions)
        first, cause, fix = content["first"], content["cause"], content["fix"]
        postmortem = content["postmortem"]

        def moves(stage: ActionStage) -> list[Choice]:
            options = (stage["options"][name] for name in answer_first(stage))
            return [Choice(option["text"], actions[option["action"]]) for option in options]

        return cls(
            alert=content["alarm"],
            system=content["system"],
            mitigations=moves(first),
            causes=[cause["options"][name] for name in answer_first(cause)],
            fixes=moves(fix),
            explanation=content["explanation"],
            postmortem=PostMortem(postmortem["title"], postmortem["url"], postmortem["summary"]),
            terms=tuple(content.get("terms", ())),
            differences=postmortem.get("differences", ""),
            based_on=postmortem.get("based_on", ""),
            lab=content["lab"],
            question=content["interview_question"],
            option_names={
                "first": answer_first(first),
                "cause": answer_first(cause),
                "cure": answer_first(fix),
            },
            **settings,
        )

    def served(self, scene: Scene, since_ms: float, until_ms: float) -> RequestCounts:
        """Count the outcomes of the requests that were sent between these times."""
        wrong = {operation.invoke_seq for operation in self.find_incorrect(scene)}
        sent = [
            operation for operation in scene.history if since_ms <= operation.invoked_ms < until_ms
        ]
        in_time = [
            operation
            for operation in sent
            if operation.outcome == "ok" and self._is_in_time(operation)
        ]
        bad = sum(operation.invoke_seq in wrong for operation in in_time)
        return RequestCounts(len(sent), len(in_time) - bad, bad)

    def _is_in_time(self, operation: Operation) -> bool:
        return operation.latency_ms is not None and operation.latency_ms <= self.within_ms

    def mitigate(self, scene: Scene, move: Choice) -> tuple[RequestCounts, RequestCounts]:
        """Apply a mitigation, and return the request counts before and after it."""
        before = self._recent(scene)
        if move.action is not None:
            scene.do(move.action)
        scene.run(self.mitigation_ms)
        return before, self._recent(scene)

    def _recent(self, scene: Scene) -> RequestCounts:
        """Count the outcomes of the most recent requests whose deadline has passed."""
        until_ms = scene.now_ms - self.within_ms
        return self.served(scene, until_ms - RECENT_MS, until_ms)

    def apply_fix(self, scene: Scene, move: Choice) -> RequestCounts:
        """Apply a fix, inject the faults in `recurrence`, and return the request counts."""
        begin_ms = scene.now_ms
        if move.action is not None:
            scene.do(move.action)
        scene.later(self.recurrence)
        scene.run(self.measure_until_ms + self.within_ms)
        return self.served(scene, begin_ms + self.settle_ms, begin_ms + self.measure_until_ms)

    def is_fixed(self, served: RequestCounts) -> bool:
        """Whether a fix reached the required success rate with no incorrect results."""
        return served.share >= self.min_success_rate and not served.incorrect
