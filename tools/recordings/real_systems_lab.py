"""Record runs on real servers, for playback on machines that can't start those servers.

`make tool ARGS=record-lab-20` regenerates all the recordings. This takes a few minutes and requires
the `real` and `cassandra` extras. Pass experiment names to record only those experiments.
"""

import argparse
import gzip
import json
import sys
from collections.abc import Iterable, Mapping
from datetime import UTC, datetime
from pathlib import Path
from statistics import median_low
from typing import Any

from clusterlab.core.display.tables import Metric
from clusterlab.experiments import known
from clusterlab.experiments.base import Experiment, Outcome
from clusterlab.experiments.real.etcd_bug import EtcdLostWrite
from clusterlab.experiments.real.fifty_faults import FiftyFaults
from clusterlab.experiments.real.recorded import RUNS, recording_file
from clusterlab.experiments.systems.comparison import SERVED, SYSTEMS, RealSystemRun
from clusterlab.real.cassandra import installation as cassandra
from clusterlab.real.programs import program, version

PROGRAMS = {
    "etcd": "etcd",
    "mongodb": "mongod",
    "cassandra": "cassandra",
    "redis": "valkey-server",
    "patroni": "postgres",
    "kubernetes": "kube-apiserver",
    "slurm": "slurmctld",
}
"""Maps the first word of an experiment's name to its server program."""


SOFTWARE = {
    "mongodb": "MongoDB",
    "cassandra": "Cassandra",
    "redis": "Valkey",
    "patroni": "PostgreSQL",
    "kubernetes": "Kubernetes",
    "slurm": "Slurm",
}


OPTIONS: Mapping[str, Mapping[str, Any]] = {
    name: {"node_timeout_ms": 3000}
    for name in ("redis-lost-writes", "redis-wait", "redis-wait-one-of-two")
}
"""The options with which the lab runs these experiments."""
LATENCIES = ("write latency (ms)", "read latency (ms)")
RUNS_PER_ROW = 3
"""How many runs to make for each row of the comparison table. Results on real servers vary."""


def _experiments() -> Iterable[tuple[str, Experiment]]:
    for name, experiment in known("real").items():
        if name.partition("-")[0] in PROGRAMS and not issubclass(experiment, FiftyFaults):
            yield name, experiment(**OPTIONS.get(name, {}))
    for system in SYSTEMS.values():
        if isinstance(system, RealSystemRun):
            yield system.recording, system


def median_run(runs: list[Outcome]) -> Outcome:
    """Return the median run, with its metrics replaced by the medians over all runs.

    If any run wasn't linearizable, the result is marked as not linearizable, because a single stale
    read proves a violation.
    """

    def metric(run: Outcome, figure: str) -> float:
        [row] = run.figures.values()
        return float(str(row[figure]))

    def median(figure: str) -> float:
        found = [metric(run, figure) for run in runs]
        # A latency of 0 means that nothing was measured.
        return median_low([value for value in found if value or figure not in LATENCIES] or [0.0])

    outcome = sorted(runs, key=lambda run: metric(run, SERVED))[len(runs) // 2]
    [(name, row)] = outcome.figures.items()
    medians: dict[str, Metric] = {figure: median(figure) for figure in LATENCIES}
    medians |= {figure: round(median(figure)) for figure in (SERVED, "lost updates")}
    if any(row["linearizable"] is False for run in runs for row in run.figures.values()):
        medians["linearizable"] = False
    outcome.figures = {name: {**row, **medians}}
    return outcome


def _run(experiment: Experiment) -> tuple[Outcome, list[str]]:
    """Run an experiment on real servers. Return its outcome and its output."""
    times = RUNS_PER_ROW if isinstance(experiment, RealSystemRun) else 1
    output: list[list[str]] = [[] for _ in range(times)]
    runs = [Experiment.execute(experiment, "real", 0, lines.append) for lines in output]
    if times == 1:
        return runs[0], output[0]
    sys.stdout.writelines(f"  {run.figures}\n" for run in runs)
    outcome = median_run([run for run in runs if run.ok] or runs)
    middle = next(lines for run, lines in zip(runs, output, strict=True) if run is outcome)
    return outcome, [*middle, f"This is the median of {times} runs; the table shows the medians."]


def save_recording(name: str, outcome: Outcome, progress_lines: list[str]) -> Path:
    """Save a finished run as a recording, and return the file's path."""
    system = name.partition("-")[0]
    software = f"{SOFTWARE.get(system, system)} {_version(name, system)}"
    recording: dict[str, Any] = {
        "software": f"{software} ({datetime.now(UTC):%B %Y})",
        "progress": progress_lines,
        "outcome": {
            "experiment": outcome.experiment,
            "engine": "recorded",
            "seed": outcome.seed,
            "checks": [(check.name, check.ok, check.explanation) for check in outcome.checks],
            "fired": outcome.fired,
            "operations": outcome.operations,
            "duration_ms": outcome.duration_ms,
            "figures": outcome.figures,
        },
        "trace": [*outcome.trace.lines()],
    }
    RUNS.mkdir(exist_ok=True)
    file = recording_file(name)
    file.write_bytes(gzip.compress(json.dumps(recording).encode(), mtime=0))
    return file


def _version(name: str, system: str) -> str:
    if system == "cassandra":
        return cassandra.version()
    server = EtcdLostWrite.program() if name == EtcdLostWrite.name else program(PROGRAMS[system])
    return version(server)


def main(words: list[str]) -> int:
    """Record the named experiments, or all experiments if none are named.

    Failed runs aren't saved. Return the number of failed runs.
    """
    experiments = dict(_experiments())
    parser = argparse.ArgumentParser(prog="record-lab-20", description=__doc__)
    parser.add_argument("names", nargs="*", choices=experiments, metavar="NAME", help="%(choices)s")
    names = parser.parse_args(words).names
    failed = 0
    for name, experiment in experiments.items():
        if names and name not in names:
            continue
        outcome, output = _run(experiment)
        failed += not outcome.ok
        kept = (
            f"{save_recording(name, outcome, output).stat().st_size:,} bytes"
            if outcome.ok
            else "failed"
        )
        sys.stdout.write(f"{name}: {kept}\n{outcome.findings}\n")
    return failed


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
