"""Run the same measurement with this checkout and with the latest release.

The measuring code always comes from this checkout, so it may use only what both versions have:

    with versions(section) as paths:
        runs = {name: partial(call, path, cpu_s, 1000) for name, path in paths.items()}
        times = plan.interleave("part", 3, runs)
    section.add("label", "s", times[OURS], RELEASE, times.get(RELEASE, ()))

For a measurement in JupyterLab, start it with `lab_server(folder, PYTHONPATH=path)`.
"""

import compileall
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.releases.versions import RELEASES
from tools.bench.machine import ROOT
from tools.bench.results import Section

OURS, RELEASE = "ours", RELEASES[-1]


@contextmanager
def versions(section: Section, release: str = RELEASE) -> Iterator[dict[str, str]]:
    """A context with the PYTHONPATH of `OURS` and of the release, by name.

    If this copy of the project lacks the release's commit, a note in `section` says so.
    """
    if not is_in_history(release):
        section.notes.append(f"Not compared with {release}, which isn't in the git history here.")
        yield {OURS: str(ROOT)}
        return
    with checkout(release, "clusterlab", "labs", "solutions") as folder:
        for root in (ROOT, folder):  # as an installation does
            compileall.compile_dir(root / "clusterlab", quiet=1)
        yield {OURS: str(ROOT), release: os.pathsep.join([str(folder), str(ROOT)])}


@contextmanager
def checkout(release: str, *folders: str) -> Iterator[Path]:
    """Extract these folders of a commit into a temporary directory."""
    archive = subprocess.check_output(["git", "archive", release, *folders], cwd=ROOT)
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["tar", "-x"], input=archive, cwd=folder, check=True)
        yield Path(folder)


def is_in_history(release: str) -> bool:
    """Whether git has this commit. A shallow clone or a download doesn't."""
    command = ["git", "cat-file", "-e", f"{release}^{{commit}}"]
    try:
        return subprocess.run(command, cwd=ROOT, capture_output=True, check=False).returncode == 0
    except FileNotFoundError:
        return False


def side_by_side(
    paths: Mapping[str, str], function: Callable[..., Any], *arguments: Any
) -> dict[str, Any]:
    """Call a function with each version at the same time, and on the same core if possible.

    A virtual machine's speed can halve from one minute to the next. This way, such a change affects
    the CPU times of all versions equally.
    """

    def on_one_core(path: str) -> Any:
        if hasattr(os, "sched_setaffinity"):  # only this thread and its children
            os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
        return call(path, function, *arguments)

    with ThreadPoolExecutor(len(paths)) as pool:
        return dict(zip(paths, pool.map(on_one_core, paths.values()), strict=True))


def call(path: str, function: Callable[..., Any], *arguments: Any) -> Any:
    """Call a module's function in a new process with this PYTHONPATH. All values must be JSON."""
    code = (
        f"import json, sys; from {function.__module__} import {function.__name__} as function; "
        "print('\\n' + json.dumps(function(*json.loads(sys.argv[1]))))"
    )
    command = [sys.executable, "-P", "-c", code, json.dumps(arguments)]
    folder = path.partition(os.pathsep)[0]  # Ray's workers import from there first
    env = os.environ | {"PYTHONPATH": path}
    printed = subprocess.check_output(command, cwd=folder, env=env, text=True)
    return json.loads(printed.splitlines()[-1])
