"""Observations for the prediction questions in lab 12.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from collections.abc import Mapping, Sequence

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.core.display.tables import Table
from clusterlab.core.history import History
from clusterlab.course.described_run import (
    latest,
    require_only,
)
from clusterlab.course.lab_12_cap.puzzles import read_after_the_write
from clusterlab.course.shop import count_tickets
from clusterlab.exercises.feedback import Feedback
from clusterlab.experiments.cap.scenarios import stored_values
from clusterlab.experiments.question import OtherRun, Waiting
from clusterlab.histories.writes import value_written
from clusterlab.notebook.playing.network_game import NetworkGame

MINORITY_AVAILABILITY = "minority availability (%)"


def after_healing(run: BaseCluster | Mapping[str, Sequence[str]]) -> str:
    """Report whose writes survived for the last seat that was sold twice.

    `run` may be just each replica's values. A value names its writer, as in `Ada` or `east: pen`.
    """
    carts = _owners_after_healing(run) if isinstance(run, BaseCluster) else run
    if len({frozenset(cart) for cart in carts.values()}) > 1:
        raise Waiting("the replicas to synchronize")
    whose = {item.partition(":")[0] for cart in carts.values() for item in cart}
    if len(whose) > 1:
        return "both-kept"
    if "east" in whose:
        return "majority-wins"
    return "last-write-wins"


def _owners_after_healing(shop: BaseCluster) -> Mapping[str, Sequence[str]]:
    partition = latest(shop.trace, "partition", "a partition")
    require_only(shop.trace, partition, allow=lambda event: event.node in shop.clients)
    latest(shop.trace, "heal", "the partition to heal", lambda event: event.seq > partition.seq)
    if not (seats := count_tickets(shop).sold_twice):
        raise OtherRun("no seat was sold on both sides")
    return stored_values(shop, f"seat {max(seats)}")


def comparison(table: Table) -> str:
    """Report which stores were both linearizable and available on the minority side."""
    rows = table.rows.items()
    both = [store for store, row in rows if row["linearizable"] and row[MINORITY_AVAILABILITY]]
    return "none" if not both else "quorum-store" if both == ["quorum"] else "enough-replicas"


def far_replicas(latencies: Plot) -> str | None:
    """Report which stores' reads took much longer than the 2 ms round trip to their server."""
    slow = {store for store, reads in latencies.lines.items() if min(ms for _, ms in reads) > 10}
    options = {
        "none": set(),
        "round-trips": {"raft", "quorum"},
        "linearizable": {"raft", "lease", "quorum"},
        "all": set(latencies.lines),
    }
    return next((option for option, stores in options.items() if stores == slow), None)


def one_winner(feedback: Feedback) -> str:
    if feedback.ok:
        return "correct"
    return "never-converges" if feedback.property == "ReplicasConverge" else "write-lost"


def minority_side(answered: NetworkGame | Mapping[str, int]) -> str | None:
    """Report whether the client of the old leader was served.

    The run is either the puzzle, or the number of operations that each client completed during a
    partition that left west in the minority.
    """
    if isinstance(answered, NetworkGame):
        operations = History.of(answered.trace).operations
        read, old = read_after_the_write(operations), value_written(operations[0].call)
        if read is None or not answered.reached:
            return None
        return "reads-only" if read.value == old else "no-service"
    if answered["west"] == 0:
        return "no-service"
    if answered["west"] >= answered["east"]:
        return "full-service"
    return None
