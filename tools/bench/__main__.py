"""`python -m tools.bench [--only sim,live,...] [--quick] [--json FILE]`.

Run the benchmarks while the machine is otherwise idle. If a benchmark has several rounds,
docs/performance.md gives their median.
"""

import argparse
import importlib
import json
import os
import signal
import sys
import time
from pathlib import Path
from types import FrameType

import psutil
from rich.console import Console

from tools.bench import machine
from tools.bench.results import Section, table
from tools.processes import describe, kill_all, leaked_processes, mark_session

PARTS = {
    "sim": "heartbeats",
    "load": "requests",
    "design": "design",
    "state": "large_state",
    "search": "search",
    "fuzz": "fuzzing",
    "check": "small_checks",
    "histories": "histories",
    "isolation": "isolation",
    "memory": "memory",
    "live": "commits",
    "failover": "failover",
    "maelstrom": "maelstrom",
    "challenges": "challenges",
    "lab": "lab",
    "commands": "commands",
    "views": "views",
    "replays": "replays",
    "feed": "keeping_up",
    "clock": "clock",
    "rewind": "rewinding",
    "why": "why",
    "follow-ups": "follow_ups",
    "saving": "saving",
    "exercises": "exercise_checks",
    "room": "lecture_hall",
    "sliders": "explorables",
    "game": "game",
    "practice": "practice",
    "board": "board",
    "browsers": "browsers",
    "install": "install",
}
OLD_PART_NAMES = {"death": "failover", "pictures": "views"}
LONG = ("challenges", "install")
"""Parts that run only if asked for, since they take long."""
INTERRUPTED = 130
WIDTH = 130
"""The width of the report in characters, if the output isn't a terminal."""


def main(arguments: list[str] | None = None) -> int:
    """Run the chosen parts; returns 0 unless one fails (missed targets are only reported)."""
    options = _options(arguments)
    progress = Console(stderr=True, highlight=False)
    start_s = time.monotonic()
    plan = machine.BenchPlan(
        options.quick,
        lambda text: progress.print(f"[dim]{time.monotonic() - start_s:4.0f} s  {text} ...[/]"),
    )
    for name in ("SIGTERM", "SIGHUP"):
        if hasattr(signal, name):
            signal.signal(getattr(signal, name), _interrupt)
    session = mark_session()
    try:
        return _measure(options, plan)
    except KeyboardInterrupt:
        progress.print("Interrupted.")
        return INTERRUPTED
    finally:
        _end_all(session, progress)


def _options(arguments: list[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m tools.bench", description="Compare clusterlab's speed with its peers'."
    )
    parser.add_argument(
        "--only",
        default=",".join(part for part in PARTS if part not in LONG),
        help=f"some of {','.join(PARTS)} (default: all but {', '.join(LONG)})",
    )
    parser.add_argument("--quick", action="store_true", help="fewer and shorter rounds")
    parser.add_argument("--json", type=Path, metavar="FILE", help="save all values as JSON")
    options = parser.parse_args(arguments)
    options.only = [OLD_PART_NAMES.get(part, part) for part in options.only.split(",")]
    unknown = set(options.only) - PARTS.keys()
    if unknown:
        parser.error(f"--only accepts {', '.join(PARTS)}, not {', '.join(sorted(unknown))}")
    return options


def _measure(options: argparse.Namespace, plan: machine.BenchPlan) -> int:
    console = Console(highlight=False)
    if not console.is_terminal:
        console.width = WIDTH
    here = machine.describe()
    load = ", ".join(f"{value:.2f}" for value in here["load_average"])
    console.print(
        f"{here['cores']} cores, load average {load}, {here['memory_mib']:,} MiB, "
        f"Python {here['python']}"
    )
    sections: list[Section] = []
    failed = False
    for part in [part for part in PARTS if part in options.only]:
        before = psutil.getloadavg()[0]
        try:
            section = importlib.import_module(f"tools.bench.{PARTS[part]}").measure(plan)
        except Exception as error:  # noqa: BLE001 - the other parts still run
            failed = True
            section = Section(part, skipped=[f"it failed: {type(error).__name__}: {error}"])
        failed |= bool(section.skipped and os.environ.get("CI"))  # CI must leave nothing out
        section.load = (before, psutil.getloadavg()[0])
        sections.append(section)
        console.print(table(section))
        if options.json is not None:
            found = {
                "machine": here,
                "quick": options.quick,
                "sections": [section.as_json() for section in sections],
            }
            options.json.write_text(json.dumps(found, indent=2) + "\n", encoding="utf-8")
    return 1 if failed else 0


def _end_all(session: str, progress: Console) -> None:
    """Disconnect from Ray, and end the processes that are left."""
    if "clusterlab.live" in sys.modules:
        sys.modules["clusterlab.live"].disconnect()
    left = leaked_processes(session, timeout_s=10.0)
    if left:
        progress.print(f"Killed the remaining processes:\n{describe(left)}", markup=False)
        kill_all(left)


def _interrupt(number: int, frame: FrameType | None) -> None:
    raise KeyboardInterrupt


if __name__ == "__main__":
    sys.exit(main())
