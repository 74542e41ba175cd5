"""Observations for the prediction questions in lab 30.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from collections.abc import Callable

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.course.described_run import (
    latest,
    require_only,
)
from clusterlab.course.lab_30_logs_and_streams.mailing import CUSTOMERS, Mailing, Stall
from clusterlab.experiments.question import Waiting
from clusterlab.experiments.streams.jobs import jobs_in
from clusterlab.notebook.playing.network_game import NetworkGame

LAG_MAX = 30
"""A group that keeps up has a smaller lag than this at the end of a plot."""


def more_workers(lag_plot: Callable[[int, int], Plot]) -> str | None:
    """Report how many workers keep up with four partitions."""
    for option, workers in (("five", 5), ("eight", 8)):
        if lag_plot(workers, 4).points[-1][1] < LAG_MAX:
            return option
    return "never"


def commit_last(game: Mailing) -> str | None:
    """Report what a crash did to the emails. A crash right after a commit doesn't tell."""
    if game.fault is None:
        return None
    counts = [game.emails[name] for name in CUSTOMERS]
    return "lost" if 0 in counts else "repeated" if max(counts) > 1 else None


def zombie(game: NetworkGame | Mailing) -> str | None:
    """Report whether a record was applied twice without a crash or a faulty network."""
    if isinstance(game, Mailing):
        return (
            "twice" if game.fault == Stall() and max(game.emails.values(), default=0) > 1 else None
        )
    is_fair = not any(game.trace.of(kind) for kind in ("kill", "drop", "duplicate"))
    return "twice" if is_fair and jobs_in(game.trace).repeated else None


def poison(cluster: BaseCluster) -> str | None:
    """Report whether the records behind a2 were applied, once a worker has crashed."""
    crash = latest(cluster.trace, "kill", "w1 to crash", lambda event: event.node == "w1")
    require_only(cluster.trace, crash)
    if "a3" in jobs_in(cluster.trace).applied:
        return "skipped"
    failures = cluster.trace.notes("attempt failed")
    if not failures or failures[-1].seq < crash.seq:
        raise Waiting("w2 to take over")
    return "blocked"
