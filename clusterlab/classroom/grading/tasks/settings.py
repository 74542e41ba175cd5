"""A teacher's private grading settings: the Python file given to `clusterlab grade --with`."""

import math
import sys
import types
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import decode_text
from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.courses import use_course
from clusterlab.exercises.exercise import Exercise, Quiz
from clusterlab.exercises.searches import FuzzCheck
from clusterlab.workspace.old_progress import exercise_name


class Settings(NamedTuple):
    """The path and source code of a settings file. `Settings()` represents the default settings."""

    path: str = ""
    source: str = ""

    @classmethod
    def read(cls, path: Path) -> Settings:
        """Read a settings file. Raises ScenarioError if that fails."""
        try:
            return cls(str(path.resolve()), decode_text(path.read_bytes()))
        except OSError as error:
            raise ScenarioError(
                f"can't read {path} ({error.strerror}): check the path given to --with."
            ) from error
        except UnicodeDecodeError as error:
            raise ScenarioError(f"can't read {path}: {error}.") from error

    def _run(self) -> dict[str, Any]:
        module = sys.modules["grading_settings"] = types.ModuleType("grading_settings")
        module.__file__ = self.path
        try:
            exec(compile(self.source, self.path, "exec"), vars(module))  # noqa: S102
        except Exception as error:
            reason = f"{type(error).__name__}: {error}"
            raise ScenarioError(f"{Path(self.path).name} can't be run ({reason}).") from error
        if "LOOKS" in vars(module):  # ignoring these checks would raise the grades
            raise ScenarioError(f"Rename LOOKS to CHECKS in {Path(self.path).name}.")
        return {"CHECKS": {}, **vars(module)}

    def points(self) -> dict[str, float]:
        """The points for the exercises listed in POINTS. This also loads the file's EXERCISES.

        Raises ScenarioError if POINTS is invalid.
        """
        names = self._run()
        if "EXERCISES" in names:
            use_course(self.path)
        for setting in ("POINTS", "CHECKS"):
            where = f"{setting} in {Path(self.path).name}"
            if not isinstance(names.setdefault(setting, {}), Mapping):
                raise ScenarioError(f"{where} must be a dict with exercise names as its keys.")
            for exercise in names[setting]:
                try:
                    find_exercise(exercise)
                except ScenarioError as error:
                    raise ScenarioError(f"{where}: {error}") from error
        for exercise, value in names["POINTS"].items():
            if not isinstance(value, int | float) or not 0 <= value < math.inf:
                raise ScenarioError(
                    f"POINTS[{exercise!r}] must be a number of 0 or more, not {value!r}."
                )
        return {exercise_name(name): float(value) for name, value in names["POINTS"].items()}

    def apply(self, exercise: Exercise | Quiz) -> Exercise | Quiz:
        """Return the exercise with the teacher's SEEDS and additional checks (CHECKS) applied."""
        if not self.source or isinstance(exercise, Quiz):
            return exercise
        names = self._run()
        seeds = names.get("SEEDS")
        checks = [
            replace(check, seeds=seeds) if seeds and isinstance(check, FuzzCheck) else check
            for check in exercise.checks
        ]
        added = {exercise_name(name): own for name, own in names.get("CHECKS", {}).items()}
        return exercise._replace(checks=(*checks, *added.get(exercise.name, ())))
