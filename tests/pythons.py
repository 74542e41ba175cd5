"""Run the quick tests on the Python versions that pyproject.toml supports.

Each version gets its own environment in `.pythons/`, installed from the lock files. A version that
is named but missing is installed from conda-forge. With --lowest, each dependency has the lowest
version that pyproject.toml allows.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

from clusterlab.real.install import INSTALLERS, fetch_micromamba

ROOT = Path(__file__).parent.parent
UV = [sys.executable, "-m", "uv"]
QUICK = ["-q", "-n", "2", "--tier", "test", "-m", "not (ray or browser or real)"]
LOCKS = ("requirements.lock", "clusterlab/real/requirements.lock")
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
"""The tests for --lowest, which use each dependency that has a range of versions."""
OURS = "{}.{}".format(*sys.version_info)


def named() -> list[str]:
    """The Python versions in pyproject.toml, the oldest first."""
    project = (ROOT / "pyproject.toml").read_text("utf-8")
    return re.findall(r'"Programming Language :: Python :: (3\.\d+)"', project)


def find(version: str) -> str | None:
    """The path of a Python: this one, or one from PATH, pyenv or `install`. None if none works."""
    if version == OURS:
        return sys.executable
    pyenv = Path(os.environ.get("PYENV_ROOT", Path.home() / ".pyenv"), "versions")
    folders = [*pyenv.glob(f"{version}.*/bin"), ROOT / ".pythons" / f"conda-{version}" / "bin"]
    path = os.pathsep.join([os.environ["PATH"], *map(str, folders)])
    done = subprocess.run(
        [*UV, "python", "find", "--system", "--no-python-downloads", version],
        env={**os.environ, "PATH": path}, capture_output=True, text=True, check=False,
    )  # fmt: skip
    return done.stdout.strip() or None


def install(version: str) -> str | None:
    """Install a Python from conda-forge and return its path, or None if that fails."""
    prefix = ROOT / ".pythons" / f"conda-{version}"
    python = prefix / "bin" / "python"
    if not python.exists():
        print(f"Installing Python {version} from conda-forge ...", flush=True)
        prefix.parent.mkdir(exist_ok=True)
        try:
            installed = next(filter(None, map(shutil.which, INSTALLERS)), None)
            installer = installed or fetch_micromamba(prefix.parent)
        except (OSError, ValueError) as error:
            print(error)
            return None
        channel = ["--channel", "conda-forge", "--override-channels"]
        command = [installer, "create", "--yes", "--quiet", "--prefix", prefix, *channel]
        subprocess.run([*command, f"python={version}"], check=False)
    return str(python) if python.exists() else None


def environment(version: str, python: str) -> Path:
    """The Python of an environment for this version, in which everything is installed."""
    folder = ROOT / ".pythons" / version
    ours = folder / "bin" / "python"
    for command in (
        ["venv", "--allow-existing", "--python", python, folder],
        ["pip", "sync", "--require-hashes", "--python", ours, *(ROOT / lock for lock in LOCKS)],
        ["pip", "install", "--python", ours, "--no-deps", "--no-build-isolation", "-e", ROOT],
    ):
        subprocess.run([*UV, "--quiet", *command], check=True)
    return ours


def lowest_environment(version: str, python: str) -> Path:
    """The Python of an environment with the lowest versions that pyproject.toml allows.

    Releases without a wheel for this Python are skipped, and indirect dependencies are the newest.
    """
    folder = ROOT / ".pythons" / f"{version}-lowest"
    ours = folder / "bin" / "python"
    lowest = ["--resolution", "lowest-direct", "--only-binary", ":all:", "--no-binary", "pysyncobj"]
    for command in (
        ["venv", "--clear", "--python", python, folder],
        ["pip", "install", "--python", ours, *lowest, "-r", "pyproject.toml", "--extra", "test"],
        ["pip", "install", "--python", ours, "--no-deps", "-e", ROOT],
        ["pip", "freeze", "--python", ours],
    ):
        subprocess.run([*UV, "--quiet", *command], cwd=ROOT, check=True)
    return ours


def main() -> int:
    """Run the tests; returns the number of versions that failed."""
    parser = argparse.ArgumentParser(prog="pythons", description=__doc__)
    parser.add_argument("--install", action="store_true", help="install them, and run no tests")
    parser.add_argument(
        "versions", nargs="*", help="such as 3.13 (default: all that are installed)"
    )
    parser.add_argument(
        "--lowest", action="store_true", help="test with the lowest versions of the dependencies"
    )
    parser.add_argument("--tests", nargs="+", default=[], metavar="PATH", help="run only these")
    options = parser.parse_args()
    if unknown := set(options.versions) - set(named()):
        parser.error(f"clusterlab supports Python {', '.join(named())}, not {min(unknown)}")
    found = {version: find(version) or install(version) for version in options.versions}
    found = found or {version: find(version) for version in named()}
    if missing := [version for version, python in found.items() if python is None]:
        print(f"Not on this machine: Python {', '.join(missing)}.")
        if options.versions:
            return 1
    if options.install:
        return 0
    here = {version: python for version, python in found.items() if python is not None}
    failed = []
    for version, python in here.items():
        begun = time.monotonic()
        print(f"== Python {version}", flush=True)
        if options.lowest:
            ours = lowest_environment(version, python)
            # Old libraries use deprecated parts of a new Python, and users don't see the warnings.
            selected = ["-q", "-n", "0", "-W", "ignore::DeprecationWarning"]
            selected += options.tests or USES_DEPENDENCIES
        else:
            ours, selected = environment(version, python), [*QUICK, *options.tests]
        command = [ours, "-m", "pytest", *selected]
        if subprocess.run(command, cwd=ROOT, check=False).returncode:
            failed.append(version)
        print(f"== Python {version}: {time.monotonic() - begun:.0f} s", flush=True)
    passed = [version for version in here if version not in failed]
    print(
        f"Passed on Python {', '.join(passed) or 'none'}; failed on {', '.join(failed) or 'none'}."
    )
    return len(failed)


if __name__ == "__main__":
    sys.exit(main())
