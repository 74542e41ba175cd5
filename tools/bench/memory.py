"""The memory of a live cluster, compared with Ray with five empty actors."""

import os
import subprocess
import sys
import tempfile
import time
from functools import partial
from pathlib import Path

import psutil

from tools.bench.bare_ray import DIRECTORY
from tools.bench.machine import ROOT, BenchPlan, process_tree, pss_mib, version
from tools.bench.results import Section

MIB_MAX = 750
REST_S = 2.0
"""The wait before measuring, in which Ray starts workers in advance."""

PARTS = DRIVER, ACTORS, DAEMONS = "driver", "nodes or actors", "Ray's own processes"
ACTOR_SIGNS = ("ray::NodeProcess", "ray::Empty")


def measure(plan: BenchPlan) -> Section:
    """Measure a live cluster and a bare Ray in turns."""
    section = Section("Memory: five nodes, their client's process, Ray and the driver (PSS)")
    if section.skip_if_missing("ray"):
        return section
    if not Path("/proc/self/smaps_rollup").exists():
        section.skipped.append("everything: this system does not report PSS (Linux does).")
        return section
    kinds = {kind: partial(measure_memory, kind) for kind in ("ours", "ray")}
    found = plan.interleave("memory", 1 if plan.quick else 2, kinds)
    our_results, peer_results = (
        [sum(parts.values()) for parts in rounds] for rounds in found.values()
    )
    name = f"Ray {version('ray')}, 5 empty actors"
    section.add("all processes", "MiB", our_results, name, peer_results, f"≤ {MIB_MAX}")
    for part in PARTS:
        our_results, peer_results = ([parts[part] for parts in rounds] for rounds in found.values())
        section.add(f"  {part}", "MiB", our_results, "the same", peer_results)
    section.notes.append(
        "Ours: five Raft nodes and the clients' process, after an election and 20 writes."
    )
    return section


def measure_memory(kind: str) -> dict[str, float]:
    """Start one of the two, and measure its memory: MiB by part."""
    command = [sys.executable, "-m", "tools.bench.memory_probe", kind]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with (
        tempfile.TemporaryDirectory(prefix="bench-ray-", dir="/tmp") as folder,
        subprocess.Popen(command, cwd=ROOT, env={**os.environ, DIRECTORY: folder}, **pipes) as run,
    ):
        assert run.stdout is not None
        if run.stdout.readline() != b"ready\n":
            raise RuntimeError(f"the process to be measured ({kind}) did not start")
        time.sleep(REST_S)
        members = process_tree(run.pid)
        parts = dict.fromkeys(PARTS, 0.0)
        for member in members:
            parts[_part(member, run.pid)] += pss_mib(member.pid)
        run.communicate()  # it ends when its input does
        psutil.wait_procs(members, timeout=10)
    return parts


def _part(process: psutil.Process, driver: int) -> str:
    if process.pid == driver:
        return DRIVER
    try:
        return ACTORS if process.cmdline()[0].startswith(ACTOR_SIGNS) else DAEMONS
    except psutil.Error, IndexError:  # it has just ended
        return DAEMONS
