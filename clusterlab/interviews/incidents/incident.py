"""An incident's definition: the failing cluster, the choices, and the test of a fix."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple, Self

from clusterlab.core.files.text import read_text
from clusterlab.core.history import Operation
from clusterlab.core.naming.own_names import KeepsOwnNames
from clusterlab.interviews.incidents.content import ActionStage, answer_first, load_incident
from clusterlab.interviews.incidents.scene import Happening, Plan, Scene

LATELY_MS = 3_000


class Move(NamedTuple):
    """An action that the learner can choose. `says` is its label."""

    says: str
    does: Happening | None = None
    """The change to the cluster, or None to do nothing."""


class PostMortem(NamedTuple):
    """The published report that an incident is modeled on."""

    title: str
    url: str
    happened: str
    """A short summary of the real incident."""


class Served(NamedTuple):
    """Request counts for a time window. `asked` is the total."""

    asked: int
    well: int
    """The number of requests that got a correct response in time."""
    wrong: int = 0
    """The number of requests that appeared to succeed, such as stale reads and lost writes."""

    @property
    def share(self) -> float:
        """The success rate, from 0 to 1. It is 1.0 if there were no requests."""
        return self.well / self.asked if self.asked else 1.0

    @property
    def failed(self) -> int:
        """The number of requests that failed, were too slow or got an incorrect result."""
        return self.asked - self.well

    def plus(self, other: Served) -> Served:
        """Add the counts of two time windows."""
        return Served(*(mine + yours for mine, yours in zip(self, other, strict=True)))


def _nothing(scene: Scene) -> Collection[Operation]:  # noqa: ARG001 - implements `Incident.wrong`
    return ()


def text_beside(file: str) -> str:
    """Read the `.txt` file next to a module, for `Incident.told`."""
    return read_text(Path(file).with_suffix(".txt"))


def _moves(says: Sequence[str], does: Sequence[Happening | None]) -> list[Move]:
    return [Move(*both) for both in zip(says, does, strict=True)]


@dataclass(frozen=True, kw_only=True)
class Incident(KeepsOwnNames):
    """An incident from `course/incidents/`. In each list of choices, the correct one comes first.

    Args:
        page: The text of the alert. It describes symptoms only.
        system: A short description of the architecture.
        scene: Builds the cluster, its clients and its scheduled faults from a seed.
        pager_ms: The simulated time at which the alert fires.
        first: The possible mitigations.
        first_ms: How long to run after a mitigation before measuring its effect.
        causes: The possible root causes.
        cures: The possible long-term fixes.
        again: The faults to inject after a fix, timed in ms from the fix. A correct fix tolerates
            them.
        settle_ms, lasts_ms: The start and end of the window in which a fix is measured, in ms from
            the fix.
        enough: The success rate that a fix must reach, from 0 to 1.
        within_ms: The latency target. Slower requests count as failures.
        wrong: Finds requests that only appeared to succeed, such as acknowledged writes that were
            lost.
        wrongs: A plural name for those requests, such as "stale reads".
        why: The explanation of the root cause, and of why only the correct fix works.
        terms: The key terms that an interviewer listens for.
        model: The published report that the incident is modeled on.
        differences: How the simulation differs from that report.
        based_on: The accounts that we used, if not the original report.
        lab: The number of the lab that covers the topic.
        question: The name of a related interview question.
        option_names: For the stages `first`, `cause` and `cure`, the name of each choice. Progress
            files store these names.
    """

    page: str
    system: str
    scene: Callable[[int], Scene]
    pager_ms: float
    first: Sequence[Move]
    first_ms: float = 5_000
    causes: Sequence[str]
    cures: Sequence[Move]
    again: Plan = ()
    settle_ms: float = 3_000
    lasts_ms: float = 12_000
    enough: float = 0.95
    within_ms: float = 1_000
    wrong: Callable[[Scene], Collection[Operation]] = _nothing
    wrongs: str = "incorrect results"
    why: str
    terms: Sequence[str] = ()
    model: PostMortem
    differences: str = ""
    based_on: str = ""
    lab: str
    question: str
    option_names: Mapping[str, Sequence[str]] = field(default_factory=dict)

    @classmethod
    def from_toml(
        cls, file: str | Path, *, actions: Mapping[str, Happening | None], **settings: Any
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

        def moves(stage: ActionStage) -> list[Move]:
            options = (stage["options"][name] for name in answer_first(stage))
            return [Move(option["text"], actions[option["action"]]) for option in options]

        return cls(
            page=content["alarm"],
            system=content["system"],
            first=moves(first),
            causes=[cause["options"][name] for name in answer_first(cause)],
            cures=moves(fix),
            why=content["explanation"],
            model=PostMortem(postmortem["title"], postmortem["url"], postmortem["summary"]),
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

    @classmethod
    def told(
        cls,
        text: str,
        *,
        first: Sequence[Happening | None],
        cures: Sequence[Happening | None],
        **others: Any,
    ) -> Self:
        """Build an incident from the text format of earlier releases. Prefer `from_toml`.

        Each paragraph starts with a label (`Alarm`, `System`, `First`, `Cause`, `Cure`, `Why`,
        `Model`, `There` or `Lab`). `first` and `cures` are matched with the paragraphs by position.
        """
        words = defaultdict[str, list[str]](list)
        for kind, paragraph in re.findall(r"^(\w+): (.+(?:\n +.+)*)", text, re.MULTILINE):
            words[kind].append(" ".join(paragraph.split()))
        page, system, why, there = (
            " ".join(words[one]) for one in ("Alarm", "System", "Why", "There")
        )
        title, _, url = words["Model"][0].rpartition(" ")
        lab, _, question = words["Lab"][0].partition(", ")
        return cls(
            page=page,
            system=system,
            first=_moves(words["First"], first),
            causes=words["Cause"],
            cures=_moves(words["Cure"], cures),
            why=why,
            model=PostMortem(title, url, there),
            lab=lab,
            question=question,
            **others,
        )

    def served(self, scene: Scene, since_ms: float, until_ms: float) -> Served:
        """Count the outcomes of the requests that were sent between these times."""
        wrong = {operation.invoke_seq for operation in self.wrong(scene)}
        sent = [one for one in scene.history if since_ms <= one.invoked_ms < until_ms]
        in_time = [one for one in sent if one.outcome == "ok" and self._is_in_time(one)]
        bad = sum(one.invoke_seq in wrong for one in in_time)
        return Served(len(sent), len(in_time) - bad, bad)

    def _is_in_time(self, operation: Operation) -> bool:
        return operation.latency_ms is not None and operation.latency_ms <= self.within_ms

    def act(self, scene: Scene, move: Move) -> tuple[Served, Served]:
        """Apply a mitigation, and return the request counts before and after it."""
        before = self._recent(scene)
        if move.does is not None:
            scene.do(move.does)
        scene.run(self.first_ms)
        return before, self._recent(scene)

    def _recent(self, scene: Scene) -> Served:
        """Count the outcomes of the most recent requests whose deadline has passed."""
        until_ms = scene.now_ms - self.within_ms
        return self.served(scene, until_ms - LATELY_MS, until_ms)

    def cure(self, scene: Scene, move: Move) -> Served:
        """Apply a fix, inject the faults in `again`, and return the request counts."""
        begin_ms = scene.now_ms
        if move.does is not None:
            scene.do(move.does)
        scene.later(self.again)
        scene.run(self.lasts_ms + self.within_ms)
        return self.served(scene, begin_ms + self.settle_ms, begin_ms + self.lasts_ms)

    def holds(self, served: Served) -> bool:
        """Whether a fix reached the required success rate with no incorrect results."""
        return served.share >= self.enough and not served.wrong
