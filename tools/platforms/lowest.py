"""Test with the lowest version of each dependency that pyproject.toml allows.

Releases without a wheel for this Python are skipped, and indirect dependencies are the newest.
"""

import argparse
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[2]
UV = [sys.executable, "-m", "uv"]
USES_DEPENDENCIES = (
    "tests/live/test_context.py",
    "tests/live/test_shutdown.py",
    "tests/live/test_head_start.py::test_live_nodes_follow_the_magics_whenever_ray_starts[True]",
    "tests/runtime",
    "tests/core/test_autoreload.py",
    "tests/notebook",
    "tests/workspace/test_updates.py",
    "tests/views/test_charts.py",
    "tests/views/test_cluster_view.py",
    "tests/classroom/test_class_lists.py",
    "tests/classroom/test_lectures.py",
    "tests/classroom/test_sharing.py",
    "tests/classroom/test_slides.py",
    "tests/classroom/test_submissions.py",
    "tests/interviews/test_review_history.py",
    "tests/problems/test_exam_file.py",
    "tests/cli/test_doctor.py",
    "tests/labs/test_lab_00.py",
    *(
        "tests/labs/test_notebooks.py::"
        f"test_a_solution_runs_from_top_to_bottom_and_its_exercises_pass[{lab.name}-0-sim]"
        for lab in sorted(ROOT.glob("solutions/0[06]_*"))
    ),
)
"""These use each dependency that has a range of versions."""


def install() -> Path:
    """Create the environment, and return its Python."""
    folder = ROOT / ".pythons" / "lowest"
    ours = folder / "bin" / "python"
    lowest = ["--resolution", "lowest-direct", "--only-binary", ":all:", "--no-binary", "pysyncobj"]
    for command in (
        ["venv", "--clear", "--python", sys.executable, folder],
        ["pip", "install", "--python", ours, *lowest, "-r", "pyproject.toml", "--extra", "test"],
        ["pip", "install", "--python", ours, "--no-deps", "-e", ROOT],
        ["pip", "freeze", "--python", ours],
    ):
        subprocess.run([*UV, "--quiet", *command], cwd=ROOT, check=True)
    return ours


def main() -> int:
    parser = argparse.ArgumentParser(prog="lowest", description=__doc__)
    parser.add_argument("tests", nargs="*", default=USES_DEPENDENCIES, help="run only these")
    tests = parser.parse_args().tests
    # Old libraries use deprecated parts of Python, and users don't see the warnings.
    command = [install(), "-m", "pytest", "-q", "-n", "0", "-W", "ignore::DeprecationWarning"]
    return subprocess.run([*command, *tests], cwd=ROOT, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
