"""Writes a Gradescope autograder, and grades one submission inside Gradescope's container.

The formats follow https://gradescope-autograders.readthedocs.io/en/latest/specs/. The zip file
contains this installation of clusterlab, so Gradescope and `clusterlab grade` run the same code.
"""

import json
import sys
import time
import zipfile
from collections.abc import Iterator
from datetime import datetime
from importlib.metadata import requires, version
from pathlib import Path
from typing import Any

from rich.progress import Progress

from clusterlab._runtime.version import PACKAGE
from clusterlab.classroom.grading import archives
from clusterlab.classroom.grading.assignment import Assignment, read_assignment
from clusterlab.classroom.grading.grades import grade
from clusterlab.classroom.grading.platforms import Student, Upload
from clusterlab.classroom.grading.reports import Grade, Work
from clusterlab.classroom.grading.submissions import File
from clusterlab.classroom.grading.works import exercise_shapes, read_work
from clusterlab.core.texts import save_text, writing
from clusterlab.exercises.courses import MANIFEST
from clusterlab.workspace.my_labs import labs_folder

_SETUP = """#!/usr/bin/env bash
# Gradescope runs this once, when it builds the image. uv provides a Python that is new enough.
set -euo pipefail
cd "$(dirname "$0")"
python3 -m pip --version || { apt-get update && apt-get install -y python3-pip; }
python3 -m pip install --target tools uv
tools/bin/uv venv --python PYTHON_VERSION environment
tools/bin/uv pip install --python environment --requirement requirements.txt
"""
_RUN = """#!/usr/bin/env bash
# Gradescope runs this in /autograder for every submission.
export PYTHONPATH="$PWD/source/kit"
exec source/environment/bin/python -P -m MODULE source/course/assignment.toml VISIBILITY
"""


def write_autograder(assignment_file: Path, target: Path, visibility: str) -> None:
    """Write the zip file that Gradescope expects.

    Args:
        assignment_file: The assignment. The course that contains this file is included.
        target: The zip file to write.
        visibility: When students see the result of each task, as one of Gradescope's values.

    Raises:
        ScenarioError: The assignment has a mistake, or the file can't be written.
    """
    course = read_assignment(assignment_file).course
    python = f"{sys.version_info.major}.{sys.version_info.minor}"
    needed = [line for line in requires("clusterlab") or () if "extra ==" not in line]
    number = version("clusterlab")
    texts = {
        "setup.sh": _SETUP.replace("PYTHON_VERSION", python),
        "run_autograder": _RUN.replace("MODULE", __name__).replace("VISIBILITY", visibility),
        "requirements.txt": "".join(f"{line}\n" for line in needed),
        f"kit/clusterlab-{number}.dist-info/METADATA": (
            f"Metadata-Version: 2.1\nName: clusterlab\nVersion: {number}\n"
        ),
    }
    files = dict(_files_in(PACKAGE, "kit/clusterlab"))
    files |= _files_in(labs_folder(), "kit/clusterlab/labs")
    files["course/assignment.toml"] = assignment_file
    if course is not None:
        files[f"course/{MANIFEST}"] = course.location / MANIFEST
        files |= _files_in(course.code, f"course/{course.package}")
    with (
        writing("the autograder", target),
        zipfile.ZipFile(target, "w", zipfile.ZIP_DEFLATED, strict_timestamps=False) as archive,
    ):
        for name, text in texts.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (0o100755 if text.startswith("#!") else 0o100644) << 16
            archive.writestr(entry, text)
        for name, path in files.items():
            archive.write(path, name)


def _files_in(folder: Path, prefix: str) -> Iterator[tuple[str, Path]]:
    for path in sorted(folder.rglob("*")):
        name = path.relative_to(folder)
        if path.is_file() and not any(part.startswith((".", "__pycache__")) for part in name.parts):
            yield f"{prefix}/{name.as_posix()}", path


def grade_submission(folder: Path, assignment: Assignment, visibility: str) -> dict[str, Any]:
    """Grade the submission in Gradescope's folder, and return the content of `results.json`."""
    started_s = time.monotonic()
    work = _read_submission(folder, assignment)
    cache = folder / "results" / archives.VERDICTS
    # The container reports the host's CPU count, but gets only a share of one or two CPUs.
    (result,) = grade([work], assignment.tasks, cache, 1, Progress(disable=True))
    found = [
        task.name for task in assignment.tasks if task.name in (*result.tasks, *result.ungraded)
    ]
    missing = [task.name for task in assignment.tasks if task.name not in found]
    # Students see these lines at once, so they say nothing about the outcome of any test.
    lines = [f"Answers found: {', '.join(found) or 'none'}."]
    lines += [f"No answer found: {', '.join(missing)}."] * bool(missing)
    lines += ["Submitted after the due date."] * work.late
    return {
        **({} if result.ungraded else {"score": result.total}),  # see `_test`
        "execution_time": round(time.monotonic() - started_s),
        "output": "\n".join([*lines, *result.work.problems]),
        "visibility": "visible",
        "stdout_visibility": "hidden",
        "tests": [_test(result, task.name, task.points, visibility) for task in assignment.tasks],
    }


def _read_submission(folder: Path, assignment: Assignment) -> Work:
    metadata_file = folder / "submission_metadata.json"
    metadata = json.loads(metadata_file.read_bytes()) if metadata_file.exists() else {}
    user = (metadata.get("users") or [{}])[0]
    student = Student(user.get("name") or "student", user.get("sid") or user.get("email") or "")
    with archives.listing(folder / "submission") as entries:
        files = [File(entry, Upload((student,), "Gradescope"), 0) for entry in entries]
        work = read_work(
            student.name, student, files, exercise_shapes(), needs=assignment.needs, is_known=False
        )
    created = metadata.get("created_at", "")
    return work._replace(late=bool(created) and assignment.is_late(datetime.fromisoformat(created)))


def _test(result: Grade, name: str, points: float, visibility: str) -> dict[str, Any]:
    if name in result.ungraded:  # Gradescope requires a score, so it can't accept these results
        return {"name": name, "max_score": points, "output": "Not graded.", "visibility": "visible"}
    return {
        "name": name,
        "score": result.points[name],
        "max_score": points,
        "output": str(result.tasks.get(name, "Not attempted.")),
        "visibility": visibility,
    }


if __name__ == "__main__":
    results = grade_submission(Path.cwd(), read_assignment(Path(sys.argv[1])), sys.argv[2])
    save_text("the results", Path("results", "results.json"), [json.dumps(results, indent=2)])
