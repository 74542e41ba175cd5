"""The limits of parallel speedup: serial work (Amdahl's law), stragglers and data skew."""

from collections.abc import Iterable, Sequence
from typing import Any

from clusterlab.core.display.words import pluralize
from clusterlab.core.node import Node
from clusterlab.experiments.base import Check, Comparison
from clusterlab.experiments.computing.jobs import WordCountRun, sample_text
from clusterlab.protocols.computing import computing_cluster

WORD_MS = (4, 6)
SLOW = 0.1
"""The straggler's speed, relative to a normal worker."""


class Amdahl(Comparison):
    """Run a job that is 5% serial on increasing numbers of workers.

    Args:
        workers: The worker counts to compare with a single worker.
    """

    name = "amdahl"

    def __init__(self, workers: Sequence[int] = (5, 50)) -> None:
        self.workers = tuple(sorted({*workers} - {1}))

    def parts(self) -> Sequence[WordCountRun]:
        self.counts = (1, 5) if self.live else (1, *self.workers)
        runs = [self._run(pluralize(n, "worker"), n, 1) for n in self.counts]
        return runs if self.live else [*runs, self._run("50 workers, 50x the input", 50, 50)]

    def _run(self, name: str, workers: int, texts: int) -> WordCountRun:
        nodes = computing_cluster(workers, word_ms=10, pieces=workers, prepare_ms=500)
        return WordCountRun(name, nodes, sample_text(950 * texts))

    def compare(self) -> list[Check]:
        alone, *more = self.runs
        checks = []
        for count, run in zip(self.counts[1:], more, strict=False):
            formula, times = 1 / (0.05 + 0.95 / count), alone.took_s / run.took_s
            near = abs(times - formula) < (0.3 if self.live else 0.05) * formula
            name = f"Amdahl's law predicts a {formula:.3g}x speedup on {count} workers"
            checks.append(Check(name, near, f"measured speedup on {count} workers: {times:.3g}x"))
        if not self.live:
            times = 50 * 0.95 + 0.05
            done = times * alone.took_s / more[-1].took_s
            name = "50 workers do nearly 50 times the work in the same time"
            checks.append(Check(name, done > 45, f"{done:.3g} times the work"))
        return checks


class Straggler(Comparison):
    """Compare ways to mitigate a straggler that is ten times slower than the other four workers."""

    name = "straggler"

    def parts(self) -> Sequence[WordCountRun]:
        text = sample_text(200 if self.live else 1_000)

        def run(name: str, pieces: int, *speeds: float, backup_tasks: bool = False) -> WordCountRun:
            nodes = _five(speeds, pieces=pieces, backup_tasks=backup_tasks)
            return WordCountRun(name, nodes, text)

        return [
            run("no straggler, 5 tasks", 5),
            run("straggler, 5 tasks", 5, SLOW),
            run("straggler, 20 tasks", 20, SLOW),
            run("straggler, 20 tasks with backups", 20, SLOW, backup_tasks=True),
        ]

    def compare(self) -> Iterable[Check]:
        healthy, slow, small, with_backups = (run.took_s for run in self.runs)
        detail = f"{slow:.1f} s instead of {healthy:.1f} s"
        yield Check("one straggler delays the whole job", slow > 5 * healthy, detail)
        yield Check("smaller tasks help", small < slow / 2, f"{small:.1f} s with smaller tasks")
        detail = f"{with_backups:.1f} s with backup tasks"
        yield Check("backup tasks help further", with_backups < 0.85 * small, detail)


class DataSkew(Comparison):
    """Compare backup tasks with longest-first scheduling on a job with one very large task."""

    name = "data-skew"

    def parts(self) -> Sequence[WordCountRun]:
        size = 9 if self.live else 45
        texts = (*[sample_text(size)] * 19, sample_text(5 * size))
        return [
            WordCountRun("long task last", _five(), texts),
            WordCountRun("long task last, with backups", _five(backup_tasks=True), texts),
            WordCountRun("long task first", _five(), texts[::-1]),
        ]

    def compare(self) -> Iterable[Check]:
        plain, with_backups, ordered = (run.took_s for run in self.runs)
        detail = f"{with_backups:.2f} s with backup tasks, {plain:.2f} s without"
        yield Check("backup tasks don't help", with_backups > 0.8 * plain, detail)
        yield Check("starting the long task first helps", ordered < 0.9 * plain, f"{ordered:.2f} s")


def _five(speeds: Sequence[float] = (), **options: Any) -> list[Node]:
    return computing_cluster(5, word_ms=WORD_MS, speeds=speeds, **options)
