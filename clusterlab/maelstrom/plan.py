"""The plan of a test: its command, seed and settings, and the operations and faults that it ran.

Every test saves its plan as `plan.json`, which is all that is needed to rerun or shrink the test.
"""

import json
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, NamedTuple

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import read_text, save_text
from clusterlab.maelstrom.options import NEMESES, Options
from clusterlab.maelstrom.wire import short_json

FILE_NAME = "plan.json"
FORMAT = 1
CRASH_PREFIX = "a node "


class PlanStep(NamedTuple):
    """An operation from its invocation to its completion, or a fault until its repair.

    A partition's value has its `kind` and its `groups`. A single group stands for a ring.
    """

    start_s: float
    end_s: float
    client: int | None
    """The number of the client that performs the operation, or None for a fault."""
    f: str
    value: Any

    @property
    def is_fault(self) -> bool:
        """Whether the nemesis performs this step."""
        return self.client is None

    def describe(self, nodes: Sequence[str]) -> str:
        """Describe the step in a few words."""
        if self.client is not None:
            argument = "" if self.value is None else f" {short_json(self.value)}"
            return f"c{self.client} (on {nodes[self.client % len(nodes)]}): {self.f}{argument}"
        target = self.value
        if self.f == "partition":
            target = " | ".join(map(" ".join, self.value["groups"]))
            target = target if len(self.value["groups"]) > 1 else f"into the ring {target}"
        return f"{self.f} {target}, until {self.end_s:.3f} s"


class StepBoundary(NamedTuple):
    """The start or the end of the step at a position."""

    at_s: float
    position: int
    is_end: bool


def step_boundaries(steps: Sequence[PlanStep]) -> list[StepBoundary]:
    """Return the starts and ends of all steps, in time order."""
    return sorted(
        StepBoundary(step.end_s if is_end else step.start_s, position, is_end)
        for position, step in enumerate(steps)
        for is_end in (False, True)
    )


@dataclass(frozen=True)
class Plan:
    """Everything that the tester decides about a test."""

    command: Sequence[str]
    options: Options
    seed: int
    steps: Sequence[PlanStep] | None = None
    """The steps to repeat. If None, the seed generates them."""
    challenge: str | None = None
    is_shrunk: bool = False
    failure: str | None = None
    """The kind of problem that the test found."""
    suspects: Sequence[int] = ()
    """The positions of the steps that demonstrate the problem."""
    is_hurried: bool = False
    """Whether to cut short every wait at the end. Such a run is only a hint, and is never saved."""

    @property
    def has_crash(self) -> bool:
        """Whether the problem is that a node crashed or broke the protocol."""
        return self.failure is not None and self.failure.startswith(CRASH_PREFIX)

    def with_steps(self, steps: Iterable[PlanStep]) -> Plan:
        """Return a plan with other steps."""
        return replace(self, steps=tuple(steps), suspects=())

    def save(self, folder: Path) -> None:
        """Write `plan.json`, with one line for each step."""
        header = {"format": FORMAT, **vars(self), "options": asdict(self.options)}
        del header["steps"], header["is_hurried"]
        lines = [f' "{key}": {json.dumps(value)},\n' for key, value in header.items()]
        steps = ",\n".join(f"  {json.dumps(step._asdict())}" for step in self.steps or ())
        save_text(
            "the plan", folder / FILE_NAME, ["{\n", *lines, f' "steps": [\n{steps}\n ]\n}}\n']
        )


def load_plan(path: Path) -> Plan:
    """Read the plan of a test, given its folder or any file in that folder.

    Raises:
        ScenarioError: There is no plan, or it is damaged.
    """
    if path.suffix != ".json":
        path = (path.parent if path.is_file() else path) / FILE_NAME
    if not path.is_file():
        if path.with_name("history.edn").exists():
            raise ScenarioError(
                f"{path.parent} has no {FILE_NAME}, because Maelstrom or an earlier version of "
                "clusterlab wrote it. Run the test again with clusterlab maelstrom test."
            )
        raise ScenarioError(f"There is no {path}. Give the folder of a test, such as store/latest.")
    try:
        fields = json.loads(read_text(path))
        if fields.pop("format") != FORMAT:
            raise ScenarioError(f"A newer version wrote {path}. Upgrade clusterlab to read it.")
        options = Options(**fields.pop("options"))
        steps = [_validate_step(PlanStep(**step), options) for step in fields.pop("steps")]
        return Plan(**fields, options=options, steps=steps)
    except (OSError, ValueError, TypeError, LookupError, AttributeError) as error:
        raise ScenarioError(
            f"{path} is not a valid plan ({error}). Run the test again to get a new one."
        ) from None


def _validate_step(step: PlanStep, options: Options) -> PlanStep:
    if step.client is None:
        groups = step.value["groups"] if step.f == "partition" else [[step.value]]
        is_valid = step.f in NEMESES and all(n in options.node_ids for g in groups for n in g)
    else:
        is_valid = type(step.client) is int and 0 <= step.client < options.client_count
    if not (is_valid and 0 <= step.start_s <= step.end_s):
        raise ValueError(f"the step {short_json(step._asdict(), 200)} is impossible")
    return step
