"""One attempt at an incident: the learner's checks and choices, and the impact on users."""

from collections import Counter
from collections.abc import Sequence
from functools import cache
from importlib import import_module
from pkgutil import iter_modules
from random import Random
from typing import Literal, NamedTuple, TypeAlias

from clusterlab.core.display.tables import Table
from clusterlab.core.trace import Trace
from clusterlab.exercises.catalog import COURSE, find
from clusterlab.interviews.incidents.dashboards import RECENT_MS
from clusterlab.interviews.incidents.incident import Incident, RequestCounts
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.interviews.questions import questions
from clusterlab.workspace import progress
from clusterlab.workspace.old_progress import named_step

CHECK_MS = 1_000
"""The simulated time that each check takes."""
USERS, MACHINES, MESSAGES = "users", "machines", "messages"
Stage: TypeAlias = Literal["first", "cause", "cure", "over"]
PROMPTS: dict[Stage, str] = {
    "first": "What do you do first to mitigate the impact?",
    "cause": "What is the root cause?",
    "cure": "Which fix prevents it from happening again?",
}
SOURCE = "Original report"
REWOUND_NOTICE = "The simulation has been rewound so that you can choose again."


@cache
def incidents() -> dict[str, Incident]:
    """All incidents by name. For example, `course/incidents/sold_twice.py` defines `sold-twice`."""
    return {
        module.name.rpartition(".")[2].replace("_", "-"): import_module(module.name).INCIDENT
        for module in iter_modules([str(COURSE / "incidents")], "clusterlab.course.incidents.")
    }


def unfinished() -> dict[str, list[str]]:
    """Read the saved steps of every unfinished incident from the progress file."""
    saved = progress.latest_values("incident").items()
    return {
        name: [str(step) for step in value["steps"]]
        for name, value in saved
        if isinstance(value, dict) and not value.get("over")
        if isinstance(value.get("steps"), list)
    }


def list_incidents() -> list[tuple[str, str, str]]:
    """List each incident's name, alert and status ("in progress", "solved" or empty)."""
    done, open_ = progress.latest_values("incident"), unfinished()
    return [
        (name, incident.alert, "in progress" if name in open_ else "solved" if name in done else "")
        for name, incident in incidents().items()
    ]


class ChoiceResult(NamedTuple):
    """The result of a choice."""

    text: str
    users: Trace | None = None
    """The client requests and responses up to the end of the attempted action."""


class IncidentAttempt:
    """An attempt at an incident, from the alert to the fix.

    Args:
        name: The incident's name.
        steps: Saved steps to replay, in order to resume an earlier attempt.
        seed: The simulation's random seed.

    Raises:
        ScenarioError: If there is no such incident. The message suggests similar names.
    """

    def __init__(self, name: str, steps: Sequence[str] = (), seed: int = 0) -> None:
        self.incident: Incident = find(name, incidents(), "incident")
        self.name = name
        self.scene: Scene = self.incident.scene(seed)
        self.scene.run(self.incident.pager_ms)
        self.stage: Stage = "first"
        self.steps: list[str] = []
        self.tries: Counter[Stage] = Counter()
        self.chosen_cause: str = ""
        """The root cause that the learner chose."""
        self._rewound, self._rewound_ms = RequestCounts(0, 0), 0.0
        for step in steps:
            self._repeat(named_step(name, step))

    def _repeat(self, step: str) -> None:
        choices = self._choice_steps()
        if step in choices:
            self._choose(choices.index(step))
        elif step in self.checks:
            self._inspect(step)

    # ---- Checks ----------------------------------------------------------------------------------

    @property
    def checks(self) -> list[str]:
        """The available checks: users, machines, messages, and each machine's log."""
        return [USERS, MACHINES, MESSAGES, *self.scene.cluster.servers]

    def inspect(self, at: str) -> Trace | Table | list[str]:
        """Run one of the checks in `checks`, and return a trace, a table or log lines."""
        seen = self._inspect(at)
        self.save()
        return seen

    def _inspect(self, at: str) -> Trace | Table | list[str]:
        self.steps.append(at)
        if at == MESSAGES:
            return self.scene.record_messages(CHECK_MS)
        self.scene.run(CHECK_MS)
        if at == USERS:
            return self.scene.client_trace()
        if at == MACHINES:
            return self.scene.status_table()
        return [f"{self.clock(at_ms):>8}  {text}" for at_ms, text in self.scene.log_of(at)]

    def clock(self, at_ms: float) -> str:
        """Format a simulated time relative to the alert."""
        return f"{(at_ms - self.incident.pager_ms) / 1000:+.1f} s"

    # ---- Choices ---------------------------------------------------------------------------------

    @property
    def options(self) -> list[str]:
        """The choices at this stage, in a shuffled order."""
        labels = self._labels()
        return [labels[index] for index in self._order(len(labels))]

    def _labels(self) -> list[str]:
        if self.stage == "cause":
            return [*self.incident.causes]
        moves = {"first": self.incident.mitigations, "cure": self.incident.fixes}.get(
            self.stage, ()
        )
        return [move.label for move in moves]

    def _choice_steps(self) -> list[str]:
        """How each choice at this stage is saved, such as `first drain-n3`."""
        names = self.incident.option_names.get(self.stage) or range(len(self._labels()))
        return [f"{self.stage} {name}" for name in names]

    def _order(self, count: int) -> list[int]:
        return Random(f"{self.name} {self.stage}").sample(range(count), count)

    def choose(self, number: int) -> ChoiceResult:
        """Choose an option by its index in `options`, and simulate the result."""
        result = self._choose(self._order(len(self._labels()))[number])
        self.save()
        return result

    def _choose(self, index: int) -> ChoiceResult:
        self.steps.append(self._choice_steps()[index])
        self.tries[self.stage] += 1
        if self.stage == "cause":
            self.chosen_cause = self.incident.causes[index]
            self.stage = "cure"
            return ChoiceResult(
                "Noted. You'll find out whether that's correct once you have a working fix."
            )
        tried, begin_ms = self.scene.fork(), self.scene.now_ms
        if self.stage == "first":
            before, after = self.incident.mitigate(tried, self.incident.mitigations[index])
            right = index == 0
            text = f"The success rate went from {self._rate(before)} to {self._rate(after)}."
            if right:
                text += " That was the best mitigation."
            elif after.share > before.share and after.incorrect <= before.incorrect:
                text += " Another option helps more."
            else:
                text += " That didn't help."
        else:
            after = self.incident.apply_fix(tried, self.incident.fixes[index])
            right = self.incident.is_fixed(after)
            text = "The fix works." if right else "The fix doesn't work."
            when = "When the trigger recurred" if self.incident.recurrence else "With it in place"
            text += f" {when}, the success rate was {self._rate(after)}."
            if not right:
                text += f" A fix needs at least {self.incident.min_success_rate:.0%}"
                text += f" and no {self.incident.incorrect_name}." if after.incorrect else "."
        if right:
            self.scene, self.stage = tried, "cause" if self.stage == "first" else "over"
            return ChoiceResult(text, tried.client_trace())
        answered_ms = tried.now_ms - self.incident.within_ms
        self._rewound = self._rewound.plus(self.incident.served(tried, begin_ms, answered_ms))
        self._rewound_ms += tried.now_ms - begin_ms
        return ChoiceResult(f"{text} {REWOUND_NOTICE}", tried.client_trace())

    def complaints(self) -> str:
        """Report recent incorrect results, which users notice but error rates don't show."""
        now_ms = self.scene.now_ms
        count = self.incident.served(self.scene, now_ms - RECENT_MS, now_ms).incorrect
        reports = f"{count:,} {self.incident.incorrect_name}" if count else "none"
        return f"Data problems in the last {RECENT_MS // 1000} s: {reports}."

    def _rate(self, served: RequestCounts) -> str:
        rate = f"{served.share:.0%}"
        return (
            f"{rate} ({served.incorrect} {self.incident.incorrect_name})"
            if served.incorrect
            else rate
        )

    # ---- Results ---------------------------------------------------------------------------------

    def cost(self) -> str:
        """Summarize the time since the alert and the number of affected requests."""
        now_ms, alarm_ms = self.scene.now_ms, self.incident.pager_ms
        answered_ms = now_ms - self.incident.within_ms  # later requests may still be in flight
        users = self.incident.served(self.scene, alarm_ms, answered_ms).plus(self._rewound)
        seconds = (now_ms - alarm_ms + self._rewound_ms) / 1000
        failed = users.failed - users.incorrect
        text = f"{seconds:.0f} s since the alert; failed or slow requests: {failed:,}"
        if users.incorrect and self.stage == "over":
            text += f"; {self.incident.incorrect_name}: {users.incorrect:,}"
        return text

    def verdict(self) -> list[str]:
        """Summarize the learner's choices and the impact on users, one line each."""
        cause = self.incident.causes[0]
        diagnosis = "correct" if self.chosen_cause == cause else "incorrect"
        return [
            f"Mitigation: found on attempt {self.tries['first']}.",
            f"Diagnosis: {diagnosis}. Root cause: {cause}",
            f"Fix: found on attempt {self.tries['cure']}.",
            f"Impact: {self.cost()}.",
        ]

    def debrief(self) -> list[tuple[str, str]]:
        """The (heading, text) sections that explain a solved incident."""
        incident, report = self.incident, self.incident.postmortem
        based_on = f" (Our summary is based on {incident.based_on}.)" if incident.based_on else ""
        sections = [
            ("What happened", incident.explanation),
            ("Key terms", ", ".join(incident.terms)),
            (f"Modeled on: {report.title}", report.summary + based_on),
            (SOURCE, report.url),
            ("How the simulation differs", incident.differences),
            ("Related interview question", self.question),
            ("Learn more", f"Lab {incident.lab} covers this topic."),
        ]
        return [(heading, text) for heading, text in sections if text]

    @property
    def question(self) -> str:
        """A related interview question."""
        return questions()[self.incident.question].text

    def save(self) -> None:
        """Save the steps to the progress file, so that the learner can resume later."""
        over = self.stage == "over"
        right = over and self.chosen_cause == self.incident.causes[0] and self.tries["cure"] == 1
        progress.add_record(
            "incident", self.name, {"steps": self.steps, "over": over, "right": right}
        )
