"""Observations for the prediction questions in lab 01.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.spec import Buy
from clusterlab.core.trace_events import AnyEvent
from clusterlab.course.described_run import (
    REPEAT,
    latest,
    latest_crash,
    leader_before,
    require_lasting,
    require_only,
    with_repairs,
)
from clusterlab.course.lab_01_how_a_cluster_works.puzzles import SeatGame, Send
from clusterlab.course.lab_01_how_a_cluster_works.search import ADA, TIMEOUT_MS
from clusterlab.course.shop import count_tickets
from clusterlab.experiments.load_balancing.plots import slow_fraction
from clusterlab.experiments.question import OtherRun, Waiting


def three_shops(cluster: BaseCluster | SeatGame) -> str | None:
    """Report whether a seat that two customers ordered was sold to both."""
    if isinstance(cluster, SeatGame):
        servers = {move.server for move in cluster.moves[:2] if isinstance(move, Send)}
        if len(servers) < 2:
            raise Waiting("a start with two orders to different servers")
        return "sold-twice" if cluster.tickets > 1 else "refused"
    orders = cluster.history.operations[-2:]
    if len(orders) < 2 or any(order.returned_ms is None for order in orders):
        raise Waiting("two orders to be answered")
    require_only(cluster.trace, since_ms=orders[0].invoked_ms, until_ms=orders[1].returned_ms or 0)
    if all(order.value is True for order in orders):
        return "sold-twice" if count_tickets(cluster).sold_twice else None
    seats = [order.call.seat for order in cluster.history if isinstance(order.call, Buy)]
    if orders[0].value is False or {*seats[-2:]} & {*seats[:-2]}:
        raise OtherRun(
            "the seat had been ordered before", "Change the seat, and run the cell again."
        )
    return "refused" if orders[1].value is False else None


def _answers_after(cluster: BaseCluster, crash: AnyEvent) -> list[tuple[int, int]]:
    """Return the answers to the searches that were sent after a crash.

    Ada searches once at a time, so the first search that she gives up after the crash decides.
    """
    require_only(cluster.trace, crash, advice=REPEAT)
    require_lasting(cluster.trace, crash, advice=REPEAT)
    later = [op for op in cluster.history if op.invoked_ms > crash.at_ms]
    gave_up = any(
        op.outcome != "ok" and crash.at_ms < op.invoked_ms + TIMEOUT_MS <= cluster.now_ms
        for op in cluster.history
        if op.client == ADA
    )
    if not gave_up and not any(op.client != ADA or op.outcome == "ok" for op in later):
        raise Waiting("Ada to get an answer or give up")
    return [op.value for op in later if op.outcome == "ok"]


def leader_crashes(cluster: BaseCluster) -> str | None:
    """Report whether searches were answered after the leader crashed."""
    crash = latest(cluster.trace, "kill", "the leader to crash", lambda e: e.node == "leader")
    return None if _answers_after(cluster, crash) else "stops"


def worker_dies(cluster: BaseCluster) -> str | None:
    """Report what clients received after a worker crashed."""
    crash = latest_crash(cluster.trace, "a worker to crash")
    if crash.node == leader_before(cluster.trace, crash):
        raise OtherRun("the leader crashed instead of a worker", with_repairs(cluster.trace))
    values = _answers_after(cluster, crash)
    if not values:
        return "no-answers"
    return "partial-answers" if any(parts < of for parts, of in values) else "full-answers"


def fan_out(cluster: BaseCluster) -> str:
    """Report how many requests were slow."""
    share = slow_fraction(cluster, 100)
    if share < 0.3:
        return "1-percent" if share < 0.04 else "10-percent"
    return "60-percent" if share < 0.95 else "always"


def hedge_at_once(cluster: BaseCluster) -> str | None:
    """Report whether hedging every part overloaded the workers."""
    return "overload" if slow_fraction(cluster, 500) > 0.5 else None
