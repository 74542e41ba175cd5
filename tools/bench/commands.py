"""The CPU time of `clusterlab labs`, compared with that of the help page."""

import os
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

from clusterlab.workspace.progress import VARIABLE
from tools.bench.machine import ROOT, BenchPlan
from tools.bench.results import Section

FINISHED = ROOT / "tests/releases/003345263/practice/finished.jsonl"
"""The progress of a learner who has finished the labs."""
REPETITIONS = 10


def measure(plan: BenchPlan) -> Section:
    """Run each command in a new process, with no progress and with a lot of it."""
    section = Section("Commands")
    with tempfile.TemporaryDirectory() as folder:
        empty, full = Path(folder, "empty.jsonl"), Path(folder, "full.jsonl")
        full.write_bytes(FINISHED.read_bytes() * REPETITIONS)
        runs = {
            "help": partial(_cpu_s, "--help", empty),
            "no progress": partial(_cpu_s, "labs", empty),
            "the course done": partial(_cpu_s, "labs", FINISHED),
            f"the course done {REPETITIONS} times": partial(_cpu_s, "labs", full),
        }
        times = plan.interleave("commands", 1 if plan.quick else 7, runs)
    help_s = times.pop("help")
    for name, labs_s in times.items():
        section.add(f"clusterlab labs, {name}", "s", labs_s, "--help", help_s, "≤ 3x")
    section.notes.append("CPU time of the whole process.")
    return section


def _cpu_s(command: str, progress: Path) -> float:
    before = os.times()
    subprocess.run(
        [sys.executable, "-m", "clusterlab", command],
        env={**os.environ, VARIABLE: str(progress)},
        stdout=subprocess.DEVNULL,
        check=True,
    )
    after = os.times()
    user_s = after.children_user - before.children_user
    return user_s + after.children_system - before.children_system
