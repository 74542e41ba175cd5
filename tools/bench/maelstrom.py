"""Benchmark of the Maelstrom runner at the highest loads of the Gossip Glomers challenges."""

import tempfile
import time
from pathlib import Path
from statistics import median, quantiles

from tests.maelstrom.programs import node
from tools.bench.machine import BenchPlan
from tools.bench.results import Section

LOADS = {
    "broadcast, 25 nodes, 100/s, 100 ms latency": {
        "workload": "broadcast", "node_count": 25, "rate": 100, "latency": 100
    },
    "unique-ids, 25 nodes, 1,000/s": {"workload": "unique-ids", "node_count": 25, "rate": 1000},
    "kafka, 1,000/s": {"workload": "kafka", "node_count": 1, "rate": 1000, "concurrency": "2n"},
    "txn-rw-register, 1,000/s": {
        "workload": "txn-rw-register", "node_count": 1, "rate": 1000, "concurrency": "2n",
        "consistency_models": "read-committed",
    },
}  # fmt: skip


def measure(plan: BenchPlan) -> Section:
    """Run each load once, with nodes written in Python."""
    section = Section("Maelstrom's workloads")
    seconds = 4 if plan.quick else 20
    section.notes.append(
        f"Each test runs for {seconds} s. The nodes measure the delay themselves, from the "
        "sender's write to the receiver's read, and the configured latency is subtracted."
    )
    for name, settings in LOADS.items():
        plan.on_progress(f"maelstrom: {name}")
        with tempfile.TemporaryDirectory() as folder:
            _run(section, name, {**settings, "time_limit": seconds}, Path(folder))
    return section


def _run(section: Section, name: str, settings: dict, store: Path) -> None:
    from clusterlab.maelstrom import Options, run_test

    options = Options(**settings, recovery_time=1, init_timeout=60)
    message_times: list[float] = []
    report = run_test(
        node("timed"), options, store=store, on_progress=lambda _: message_times.append(time.time())
    )
    assert report.strict.ok, str(report)
    assert report.folder is not None
    rate = sum(not op.is_final for op in report.ops) / options.time_limit
    section.add(f"{name}: operations", "1/s", rate, target=f"≥ {0.95 * options.rate:.0f}")
    logs = [path.read_text() for path in (report.folder / "node-logs").iterdir()]
    lines = [line.split() for log in logs for line in log.splitlines()]
    if delays := [float(words[1]) - options.latency for words in lines if words[0] == "delay"]:
        section.add(f"{name}: added delay, median", "ms", median(delays), target="≤ 5")
        section.add(f"{name}: added delay, p99", "ms", quantiles(delays, n=100)[-1])
    last_reply = max(float(words[1]) for words in lines if words[0] == "replied")
    section.add(f"{name}: last reply to verdict", "s", message_times[-1] - last_reply, target="≤ 3")
