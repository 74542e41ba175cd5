"""`clusterlab check` on small, correct algorithms and on Raft, compared with the latest release."""

import os
from contextlib import redirect_stderr, redirect_stdout
from io import StringIO
from tempfile import TemporaryDirectory

from tools.bench.machine import BenchPlan
from tools.bench.release import OURS, RELEASE, side_by_side, versions
from tools.bench.results import Section

CHECKS = {
    "a model that the model checker covers": (("small_models:ECHO",), "≤ 0.17x"),
    "any other small model": (("small_models:VOTE",), "≤ 0.4x"),
    "--assumptions on a FIFO chain": (("small_models:CHAIN", "--assumptions"), "≤ 0.1x"),
    "an unchanged subclass of Raft": (("raft_searches:UnchangedRaft",), "≤ 0.4x"),
}
WORKERS = "2"


def cpu_s(name: str, *options: str) -> float:
    """Check a model, and return the CPU time of this whole process and of its workers."""
    from clusterlab import cli

    with TemporaryDirectory() as folder, redirect_stdout(StringIO()), redirect_stderr(StringIO()):
        code = cli.main(["check", f"tools.bench.{name}", *options, "--save", folder])
    if code != 0:
        raise RuntimeError(f"The check of {name} ended with exit code {code}.")
    return sum(os.times()[:4])


def measure(plan: BenchPlan) -> Section:
    """Run each check with both versions at the same time."""
    section = Section("The default check (CPU time)")
    effort = ("--runs", "2", "--workers", "1") if plan.quick else ("--workers", WORKERS)
    with versions(section) as paths:
        for label, (arguments, target) in CHECKS.items():
            plan.on_progress(f"checking {label}")
            times = side_by_side(paths, cpu_s, *arguments, *effort)
            before = [times[RELEASE]] if RELEASE in times else []
            section.add(label, "s", times[OURS], RELEASE, before, "" if plan.quick else target)
    section.notes.append(f"The times include Python's start. The options are {' '.join(effort)}.")
    return section
