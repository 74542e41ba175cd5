"""Compare the linearizability checker with Porcupine (github.com/anishathalye/porcupine).

Go downloads Porcupine, and with it the test histories in its `test_data/kv`. Both checkers read
and check the same files, and a generated history with timeouts. The times exclude the startup of
the process.
"""

import json
import shutil
import subprocess
from functools import partial
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from clusterlab.core.result import ok_or_unknown
from clusterlab.histories.checks import check_file
from tools.bench.machine import BenchPlan, timed
from tools.bench.results import Section

MODULE, VERSION = "github.com/anishathalye/porcupine", "v1.3.1"
DRIVER = Path(__file__).with_name("porcupine_driver.go")
HISTORIES = {"c50-ok.txt": True, "c50-bad.txt": False}
"""Gets, puts and appends by 50 clients on 10 keys, and whether they are linearizable."""
TIMEOUT_S = 300
OPERATIONS, CLIENTS, UNKNOWN_SHARE = 10_000, 5, 0.05


def measure(plan: BenchPlan) -> Section:
    """Run both checkers in turn, and make sure that both give the expected verdict."""
    section = Section("Linearizability: read and check a history (CPU time)")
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
        _measure_timeouts(plan, section, folder)
    section.notes.append(
        "Porcupine's driver parses this one file layout with a regular expression, and its time "
        "is summed over all threads. Ours includes detecting the format and checking every field."
    )
    return section


def _measure_timeouts(plan: BenchPlan, section: Section, folder: Path) -> None:
    """Check the same history with and without unknown outcomes, and then a ten times longer one."""
    plain, unknown = folder / "plain.edn", folder / "unknown.edn"
    write_history(plain, OPERATIONS, 0)
    write_history(unknown, OPERATIONS, UNKNOWN_SHARE)
    runs = {
        "plain": partial(_ours, plain),
        "unknown": partial(_ours, unknown),
        "Porcupine, plain": partial(_porcupine, folder, plain),
        "Porcupine, unknown": partial(_porcupine, folder, unknown),
    }
    results = plan.interleave("timeouts", 1 if plan.quick else 5, runs)
    assert all(valid for who in ("plain", "unknown") for valid, _ in results[who])
    times = {who: [seconds for _, seconds in rounds] for who, rounds in results.items()}
    label = f"{OPERATIONS:,} operations"
    share = f"{UNKNOWN_SHARE:.0%} unknown writes"
    section.add(f"{label}, {share}", "s", times["unknown"], "without them", times["plain"], "≤ 2x")
    for who, line in (("plain", label), ("unknown", f"{label}, {share}")):
        if all(valid for valid, _ in results[f"Porcupine, {who}"]):
            section.add(line, "s", times[who], f"Porcupine {VERSION}", times[f"Porcupine, {who}"])
        else:
            section.notes.append(f"Porcupine had no verdict on {line} after 10 s.")
    if not plan.quick:
        write_history(unknown, 10 * OPERATIONS, UNKNOWN_SHARE)
        valid, seconds = _ours(unknown)
        assert valid
        section.add(f"{10 * OPERATIONS:,} operations, {share}", "s", seconds)


def write_history(file: Path, count: int, unknown_share: float) -> None:
    """Write a linearizable history of gets and unique puts on one key. Every put takes effect."""
    random, free_ms, operations = Random(1), [0.0] * CLIENTS, []
    for number in range(count):
        client = min(range(CLIENTS), key=free_ms.__getitem__)
        start = free_ms[client] + random.random()
        end = free_ms[client] = start + 1 + 10 * random.random()
        operations.append((random.uniform(start, end), client, start, end, number))
    value, entries = "nil", []
    for _, client, start, end, number in sorted(operations):
        f, argument, outcome = "get", "nil", "ok"
        if random.random() < 0.5:
            f, argument = "put", f'"v{number}"'
            value, outcome = argument, "info" if random.random() < unknown_share else "ok"
        for at, kind, shown in ((start, "invoke", argument), (end, outcome, value)):
            fields = f':process {client}, :type :{kind}, :f :{f}, :key "x", :value {shown}'
            entries.append((at, f"{{{fields}}}\n"))
    file.write_text("".join(line for _, line in sorted(entries)), encoding="utf-8")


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
