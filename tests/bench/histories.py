"""Compare the linearizability checker with Porcupine (github.com/anishathalye/porcupine).

Go downloads Porcupine, and with it the test histories in its `test_data/kv`. Both checkers read
and check the same files. The times exclude the startup of the process.
"""

import json
import shutil
import subprocess
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from clusterlab.core.result import ok_or_unknown
from clusterlab.histories.checks import check_file
from tests.bench.machine import BenchPlan, timed
from tests.bench.results import Section

MODULE, VERSION = "github.com/anishathalye/porcupine", "v1.3.1"
DRIVER = Path(__file__).with_name("porcupine_driver.go")
HISTORIES = {"c50-ok.txt": True, "c50-bad.txt": False}
"""Gets, puts and appends by 50 clients on 10 keys, and whether they are linearizable."""
TIMEOUT_S = 300


def measure(plan: BenchPlan) -> Section:
    """Run both checkers in turn, and make sure that both give the expected verdict."""
    section = Section("Linearizability: read and check a history of 50 clients (CPU time)")
    if shutil.which("go") is None:
        section.skipped.append("everything: Go is not installed, so Porcupine can't be built.")
        return section
    with TemporaryDirectory() as name:
        folder = Path(name)
        plan.on_progress("building Porcupine")
        try:
            data = _build(folder) / "test_data" / "kv"
        except subprocess.CalledProcessError as error:
            section.skipped.append(f"everything: Porcupine can't be built: {error.stderr.strip()}")
            return section
        for file, is_valid in HISTORIES.items():
            runs = {
                "ours": partial(_ours, data / file),
                "Porcupine": partial(_porcupine, folder, data / file),
            }
            results = plan.interleave(file, 1 if plan.quick else 5, runs)
            assert all(valid is is_valid for rounds in results.values() for valid, _ in rounds)
            ours, peer = ([seconds for _, seconds in results[who]] for who in runs)
            target = "≤ 3x" if is_valid else ""
            section.add(file, "s", ours, f"Porcupine {VERSION}", peer, target)
    section.notes.append(
        "Porcupine's driver parses this one file layout with a regular expression, and its time "
        "is summed over all threads. Ours includes detecting the format and checking every field."
    )
    return section


def _run(folder: Path, *command: str | Path) -> str:
    done = subprocess.run(
        command, cwd=folder, capture_output=True, text=True, check=True, timeout=TIMEOUT_S
    )
    return done.stdout


def _build(folder: Path) -> Path:
    """Build the driver in `folder`, and return the directory of Porcupine's source."""
    shutil.copy(DRIVER, folder)
    _run(folder, "go", "mod", "init", "driver")
    _run(folder, "go", "get", f"{MODULE}@{VERSION}")
    _run(folder, "go", "build", "-o", "driver", ".")
    return Path(_run(folder, "go", "list", "-m", "-f", "{{.Dir}}", MODULE).strip())


def _ours(file: Path) -> tuple[bool | None, float]:
    return timed(lambda: ok_or_unknown(check_file(file, "kv")))


def _porcupine(folder: Path, file: Path) -> tuple[bool | None, float]:
    result = json.loads(_run(folder, folder / "driver", file))
    return result["valid"], result["cpu_s"]
