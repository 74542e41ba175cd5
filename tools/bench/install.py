"""Benchmark of a first installation: from a clone or a wheel to the first leader on the screen."""

import subprocess
import sys
import tempfile
import time
from pathlib import Path

import psutil

from tools.bench.machine import MIB, ROOT, BenchPlan, process_tree, pss_mib
from tools.bench.results import Section

LIMIT_S = 900
PIP = ("-m", "pip", "--disable-pip-version-check", "--quiet")
NO_CACHE_ENVIRONMENT = {"PIP_NO_CACHE_DIR": "1", "BROWSER": "true"}
"""Environment variables that disable the download caches and the browser window."""


def measure(plan: BenchPlan) -> Section:
    """Measure each way once, since only the first time counts."""
    section = Section("Installation, until a live cluster shows its first leader")
    if section.skip_if_missing("playwright"):
        return section
    with tempfile.TemporaryDirectory() as name:
        clone = Path(name) / "clone"
        plan.on_progress("install: a clone, and `make lab`")
        start_s = time.monotonic()
        subprocess.run(["git", "clone", "--quiet", ROOT, clone], check=True)
        _add_results(section, "git clone, make lab", clone, ["make", "lab"], start_s)
    with tempfile.TemporaryDirectory() as name:
        plan.on_progress("install: a wheel, and `clusterlab lab`")
        wheels, empty = Path(name) / "wheels", Path(name) / "empty"
        build = ["wheel", "--no-deps", "--no-build-isolation", "-w", wheels, ROOT]
        subprocess.run([sys.executable, *PIP, *build], check=True)
        empty.mkdir()
        start_s = time.monotonic()
        subprocess.run([sys.executable, "-m", "venv", empty / "env"], check=True)
        programs = empty / "env" / "bin"
        install = [programs / "python", *PIP, "install", "--no-cache-dir", *wheels.glob("*.whl")]
        subprocess.run(install, check=True)
        command = [str(programs / "clusterlab"), "lab"]
        _add_results(section, "pip install, clusterlab lab", empty, command, start_s)
    section.notes.append(
        "Nothing is cached. The download time depends on the connection to the package index."
    )
    return section


def _add_results(
    section: Section, label: str, folder: Path, command: list[str], start_s: float
) -> None:
    """Wait for a leader on the screen, and add the times and sizes to the section."""
    from tools.labs.jupyter import browser_page, started, wait_for_leader

    with (
        browser_page() as page,
        started(folder, command, limit_s=LIMIT_S, **NO_CACHE_ENVIRONMENT) as (url, server),
    ):
        up = time.monotonic() - start_s
        wait_for_leader(page, url)
        seconds = time.monotonic() - start_s
        members = process_tree(server.pid)
        memory = sum(pss_mib(member.pid) for member in members)
    psutil.wait_procs(members, timeout=20)
    libraries = next(folder.glob("*env/lib/python*/site-packages"))
    on_disk = sum(file.stat().st_size for file in libraries.rglob("*") if file.is_file()) / MIB
    section.add(label, "s", seconds)
    section.add("  until JupyterLab is up", "s", up)
    section.add("  memory of all processes (PSS)", "MiB", memory)
    section.add("  packages on disk", "MiB", on_disk)
