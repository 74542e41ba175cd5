"""Measure how the isolation checker scales, from reading the file to explaining the verdict.

Each history is checked in a new process, so that the peak memory is the checker's own.
"""

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from typing import Any

from tools.bench.machine import BenchPlan
from tools.bench.results import Section

SMALL, LARGE = 10_000, 100_000
CLIENTS, ACTIVE_KEYS, WRITES_PER_KEY = 10, 10, 32
WORKLOADS = {
    "lists, valid": ("append", True),
    "lists, many cycles": ("append", False),
    "registers, valid": ("w", True),
}
_CHECK = """
import json, resource, sys, time
from clusterlab.histories import check_file
began = time.process_time()
verdict = check_file(sys.argv[1], check="strict-serializable")
verdict.explain()
peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
megabytes = peak / 1e6 if sys.platform == "darwin" else peak * 1024 / 1e6
print(json.dumps([verdict.ok, time.process_time() - began, megabytes]))
"""


def measure(plan: BenchPlan) -> Section:
    """Check each workload at two sizes, and make sure that the verdict is the expected one."""
    section = Section("Isolation: read and check an EDN history (CPU time)")
    small, large = (SMALL // 10, LARGE // 10) if plan.quick else (SMALL, LARGE)
    with TemporaryDirectory() as folder:
        for name, (write, is_valid) in WORKLOADS.items():
            seconds, megabytes = {}, {}
            for count in (small, large):
                plan.on_progress(f"{count:,} transactions: {name}")
                path = Path(folder, "history.edn")
                path.write_text("".join(history(count, write, is_valid)), encoding="utf-8")
                rounds = [_check(path) for _ in range(1 if plan.quick else 3)]
                verdicts, seconds[count], megabytes[count] = zip(*rounds, strict=True)
                assert set(verdicts) == {is_valid}
            label = f"{large:,} transactions: {name}"
            section.add(label, "s", seconds[large], target="" if plan.quick else "≤ 10")
            section.add(
                "  peak memory", "MB", megabytes[large], target="" if plan.quick else "≤ 1,000"
            )
            growth = [a / b for a, b in zip(seconds[large], seconds[small], strict=True)]
            section.add(f"  time relative to {small:,}", "times", growth, target="≤ 15")
    return section


def _check(path: Path) -> Any:
    command = [sys.executable, "-c", _CHECK, str(path)]
    return json.loads(subprocess.run(command, capture_output=True, check=True, timeout=300).stdout)


def history(count: int, write: str, is_serial: bool) -> Iterator[str]:
    """Yield the lines of a history in which each transaction has one to four operations.

    A transaction takes effect when it completes. Unless `is_serial`, it reads each key as it was
    when the transaction began.
    """
    random = Random(0)
    keys, writes = list(range(ACTIVE_KEYS)), dict[int, int]()
    state, running = dict[int, Any](), dict[int, Any]()
    started = index = 0
    while started < count or running:
        process = random.randrange(CLIENTS)
        if process in running:
            requested, snapshot = running.pop(process)
            kind, ops, view = "ok", [], state if is_serial else snapshot
            for f, key, value in requested:
                if f != "r":
                    for store in (state, snapshot):
                        store[key] = value if f == "w" else (*(store.get(key) or ()), value)
                ops.append((f, key, view.get(key) if f == "r" else value))
        elif started < count:
            kind, ops, started = "invoke", [], started + 1
            for _ in range(random.randint(1, 4)):
                slot = random.randrange(ACTIVE_KEYS)
                key = keys[slot]
                if random.random() < 0.5:
                    ops.append(("r", key, None))
                    continue
                writes[key] = writes.get(key, 0) + 1
                ops.append((write, key, writes[key]))
                if writes[key] == WRITES_PER_KEY:
                    keys[slot] = max(keys) + 1
            running[process] = ops, {key: state.get(key) for _, key, _ in ops}
        else:
            continue
        value = " ".join(f"[:{f} {key} {_edn(value)}]" for f, key, value in ops)
        yield (
            f"{{:index {index}, :time {index * 100_000}, :type :{kind}, :process {process}, "
            f":f :txn, :value [{value}]}}\n"
        )
        index += 1


def _edn(value: Any) -> str:
    if isinstance(value, tuple):
        return f"[{' '.join(map(str, value))}]"
    return "nil" if value is None else str(value)
