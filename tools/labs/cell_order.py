"""Run the cells of labs in a wrong order, and report where that is not handled.

Every code cell is run before the two above it, twice, after the first cells were rerun, and after a
kernel restart. Each must either work or say what to do, and that advice is then followed. A cell
that works but prints nothing for ten seconds is reported too.

With `--engine sim`, the default, no view is open: time passes only when a cell advances it, and an
experiment's outcome is cached after its first run. So a wait that can't succeed ends at its limit.
With `--engine live`, each lab starts its processes about ten times, which takes a few minutes.

With `--stray RUNS`, the cells stay in order, and extra buttons are pressed instead (see `stray`).
"""

import argparse
import os
import re
import shutil
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import nbformat
from nbclient import NotebookClient

from clusterlab.workspace.progress import VARIABLE
from tools.labs.client import client_of
from tools.labs.notebooks import NAMES, path_of, settings

SILENT_S = 10.0
CELL_LIMIT_S = {"sim": 90, "live": 240}
"""The time (s) after which a cell is interrupted, by engine."""
ADVICE = re.compile(r"`([^`]+?)(?: …)?`")
QUICK = """
def quicken():
    import functools
    import clusterlab
    from clusterlab.sim import Simulation
from clusterlab.sim.player import Player

    run = clusterlab.run_experiment
    known = functools.cache(lambda name, some: run(name, **dict(some)))

    def run_experiment(name, **options):
        try:
            return known(name, tuple(sorted(options.items())))
        except TypeError:  # an option that cannot be a key
            return run(name, **options)

    Player.start_pacer = lambda *_: None
    clusterlab.run_experiment = run_experiment

quicken()
"""
RESET_CODE = """
import sys
if "ipywidgets" in sys.modules:  # what they show ends with a kernel, too
    sys.modules["ipywidgets"].Widget.close_all()
get_ipython().run_line_magic("reset", "-f")
"""


@contextmanager
def kernel(engine: str, folder: Path) -> Iterator[NotebookClient]:
    """A context with one kernel for all labs, since restarts would take most of the time."""
    limit_s = CELL_LIMIT_S[engine]
    client = client_of(timeout=limit_s, allow_errors=True, interrupt_on_timeout=True)
    client._update_display_id = lambda *_: None  # ignore updates of views in earlier cells
    environment = {**os.environ, **settings(engine), VARIABLE: str(folder / "progress.jsonl")}
    shutil.copy(path_of("labs", "00"), folder)  # so that the kernel loads the guide as it starts
    with client.setup_kernel(cwd=str(folder), env=environment):
        if engine == "sim":
            execute(client, nbformat.v4.new_code_cell(QUICK))
        yield client


def execute(client: NotebookClient, cell: Any) -> Any:
    client.nb.cells = [cell]
    client.execute_cell(cell, 0)
    return cell.get("outputs", [])


class Learner:
    """Runs the cells of one lab in any order, and collects the troubles."""

    def __init__(self, lab: str, client: NotebookClient, folder: Path) -> None:
        source = path_of("labs", lab)
        for old in folder.glob("*.ipynb"):
            old.unlink()
        shutil.copy(source, folder)
        self.lab, self._client = source.stem[:2], client
        notebook = nbformat.read(source, as_version=4)
        self.cells = [cell for cell in notebook.cells if cell.cell_type == "code"]
        self.problems: list[str] = []

    def begin(self, how: str) -> None:
        """Clear the kernel, as after a restart; `how` names the wrong order that follows."""
        self.how = how
        sys.stderr.write(f"{self.lab}: {how} ...\n")
        execute(self._client, nbformat.v4.new_code_cell(RESET_CODE))

    def run(self, place: int) -> str | None:
        """Run a cell. Return its error message, or None if it succeeded."""
        cell = self.cells[place]
        start_s = time.monotonic()
        outputs = execute(self._client, cell)
        took_s = time.monotonic() - start_s
        output = "".join(output.get("text", "") for output in outputs)
        errors = [output for output in outputs if output.output_type == "error"]
        if errors and errors[0].ename == "KeyboardInterrupt":
            self._note(place, f"did not end within {took_s:.0f} s")
            return ""
        if took_s > SILENT_S and not output.strip():
            self._note(place, f"silent for {took_s:.0f} s")
        if not errors:
            return None
        lines = "\n".join(errors[0].traceback).strip().splitlines()
        if len(lines) != 1 or "look at the trace" in lines[0]:
            self._note(place, f"{errors[0].ename}: {errors[0].evalue}")
            return ""
        return lines[0]

    def run_twice(self, place: int) -> None:
        """Run a cell twice: if it worked, it must work again; else follow its advice."""
        worked = self.run(place) is None
        output = self.run(place)
        if worked and output and "stopped" in output:
            self._note(place, f"works only once: {output}")
        elif output:
            self.run_with_help(place)

    def run_with_help(self, place: int, rounds: int = 4) -> None:
        """Run a cell; while it names other cells to run first, run those and try again."""
        output = self.run(place)
        for _ in range(rounds):
            if not output or " first." not in output:
                return
            advised = [
                self._beginning(text) for text in ADVICE.findall(output.partition("Run the")[2])
            ]
            before = [advice for advice in advised if advice is not None and advice != place]
            if "starting at" in output and before:
                before = [*range(before[0], place)]
            for earlier in before:
                self.run(earlier)
            output = self.run(place)
        self._note(place, f"does not help: {output}")

    def _beginning(self, text: str) -> int | None:
        found = (i for i, cell in enumerate(self.cells) if cell.source.strip().startswith(text))
        return next(found, None)

    def _note(self, place: int, problem: str) -> None:
        beginning = self.cells[place].source.strip().partition("\n")[0][:60]
        problem = re.sub(r"\x1b\[[\d;]*m", "", problem)
        self.problems.append(f"{self.lab}, {self.how}, `{beginning}`: {problem[:400]}")


def run_out_of_order(lab: str, client: NotebookClient, folder: Path) -> list[str]:
    """Run a lab in several wrong orders; returns the troubles."""
    learner = Learner(lab, client, folder)
    last = len(learner.cells)
    learner.begin("a cell left out")
    for place in range(last):
        learner.run(min(place + 1, last - 1))
        learner.run(place)
    learner.begin("twice, and back to the start")
    for place in [*range(last // 2), 0, 1, 2, *range(last // 2, last)]:
        learner.run_twice(place)
    learner.how = "backwards"
    for place in reversed(range(last)):
        learner.run(place)
    for place in (last // 3, 2 * last // 3):
        learner.begin("after a restart")
        learner.run_with_help(place)
        learner.run_with_help(place + 1)
    return list(dict.fromkeys(learner.problems))


def main() -> int:
    """Check all labs, or those that are named; returns 1 if there are troubles."""
    parser = argparse.ArgumentParser(prog="cell-order", description=__doc__)
    parser.add_argument("labs", nargs="*", default=[name[:2] for name in NAMES])
    parser.add_argument("--engine", choices=("sim", "live"), default="sim")
    parser.add_argument("--stray", type=int, metavar="RUNS", help="runs for each view and seed")
    parser.add_argument("--seeds", type=int, nargs="+", default=[0], help="the seeds for --stray")
    options = parser.parse_args()
    if options.stray is not None:
        from tools.labs import stray  # it loads most of clusterlab

        return stray.main(options.labs, options.stray, options.seeds)
    problem_count = 0
    with tempfile.TemporaryDirectory() as folder, kernel(options.engine, Path(folder)) as client:
        for lab in options.labs:
            start_s = time.monotonic()
            found = run_out_of_order(lab, client, Path(folder))
            problem_count += len(found)
            found.append(f"{lab}: {len(found)} found in {time.monotonic() - start_s:.0f} s")
            sys.stdout.write("\n".join([*found, ""]))
            sys.stdout.flush()
    return 1 if problem_count else 0


if __name__ == "__main__":
    sys.exit(main())
