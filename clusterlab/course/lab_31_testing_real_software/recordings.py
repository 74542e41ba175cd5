"""Recordings of lab 31's fuzz runs, for Windows, where ordinary programs can't be simulated."""

import json
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from clusterlab import fuzz
from clusterlab._runtime import windows
from clusterlab.check.model.model import Model
from clusterlab.core.errors import UnsupportedProgram
from clusterlab.programs.nodes import ProgramNode

RECORDINGS = Path(__file__).with_name("recordings.json")
"""The solution's runs. `make tool ARGS=record-lab-31` rewrites this file."""
_FEATURE = "simulating ordinary programs"


@dataclass(frozen=True, repr=False)
class RecordedDiagnosis:
    """The text of a `Diagnosis`, and the number of crashes in its run."""

    text: str
    crashes: int

    def __repr__(self) -> str:
        return self.text


@dataclass(frozen=True, repr=False)
class RecordedReport:
    """The parts of a `FuzzReport` that the lab uses."""

    text: str
    ok: bool
    seeds: int
    operations: dict[str, int]
    diagnosis: dict[str, Any] | None
    interrupted: bool = False

    def diagnose(self) -> RecordedDiagnosis:
        """Return the recorded explanation of the first failure."""
        if self.diagnosis is None:
            reason = windows.why_unavailable(_FEATURE)
            raise UnsupportedProgram(f"This recording has no diagnosis. {reason}")
        return RecordedDiagnosis(**self.diagnosis)

    def __repr__(self) -> str:
        return self.text


def programs_can_run() -> bool:
    """Whether ordinary programs can be simulated on this system. If they can't, print why."""
    if reason := windows.why_unavailable(_FEATURE):
        sys.stdout.write(f"{reason}\nThe rest of this lab shows recordings of our solution.\n")
    return not reason


def fuzz_model(model: Model, seeds: range, **options: Any) -> fuzz.FuzzReport | RecordedReport:
    """Call `clusterlab.fuzz.fuzz_model`. On Windows, say so and return a recorded report instead.

    Raises:
        UnsupportedProgram: This is Windows, and the lab's solution has no such run.
    """
    reason = windows.why_unavailable(_FEATURE)
    if not reason:
        return fuzz.fuzz_model(model, seeds, **options)
    recording = json.loads(RECORDINGS.read_text(encoding="utf-8")).get(name_of(model, seeds))
    if recording is None:
        raise UnsupportedProgram(f"There is no recording of this run. {reason}")
    sys.stdout.write(
        f"This is a recording of our solution, so your edits don't affect it.\n{reason}\n"
    )
    return RecordedReport(**recording)


def name_of(model: Model, seeds: range) -> str:
    """Return the name under which a run is recorded."""
    server = model.servers()[0]
    adapter = server.program.name if isinstance(server, ProgramNode) else type(server).__name__
    return f"{adapter} with {seeds}"
