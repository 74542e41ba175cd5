"""How long the answers to "Why?" take in the ticket shop, after one minute and after ten.

A view spends at most a tenth of its time on preparing for these questions. If a busy cluster
outruns that, or the view opens late, the next answer first reruns the nodes, and reports progress.
"""

from functools import partial
from statistics import median

from clusterlab import Cluster, Network, Raft
from clusterlab.protocols.ticket_shop import two_offices
from clusterlab.replay.drawings import Drawings
from clusterlab.views.explanations import Explanations
from clusterlab.views.values import FieldHistory
from tools.bench.machine import BenchPlan, timed
from tools.bench.results import Section


def measure(plan: BenchPlan) -> Section:
    """Ask every question that the panel offers about each node, and about three seats."""
    section = Section("Why?")
    for minutes in (1,) if plan.quick else (1, 10):
        events, (first_ms, *times) = _answer_times_ms(minutes)
        section.add(f"first answer without preparation, {events:,} events", "ms", first_ms)
        section.add(f"median answer, {events:,} events", "ms", median(times))
        section.add(f"slowest of {len(times)} answers", "ms", max(times), target="≤ 300")
    section.notes.append("CPU time in the kernel. The first question is about the first seat.")
    return section


def _answer_times_ms(minutes: int) -> tuple[int, list[float]]:
    shop = Cluster(Raft.group(5), engine="sim", network=Network(delay_ms=(10, 30)))
    for office in two_offices(west=shop.servers, east=shop.servers[::-1]):
        shop.add_client(office)
    shop.run(minutes * 30_000)  # the finale runs at half speed
    shop.partition([leader := shop.leader()], [name for name in shop.servers if name != leader])
    shop.run(1000)
    end = len(shop.trace.events)
    explanations = Explanations(Drawings(shop.trace), FieldHistory(shop.trace))
    pending = [{"ask": "list", "seq": end, "node": node} for node in (None, *shop.servers)]
    seats = (minutes * 150, minutes * 75, 1)
    pending += [{"ask": "stake", "seq": end, "name": f"seat {seat}"} for seat in seats]
    times = []
    while pending:
        request = {"view": "", "number": 0, "question": (question := pending.pop())}
        answer, seconds = timed(partial(explanations.answer, request))
        times.append(1000 * seconds)
        assert question["ask"] != "stake" or not answer["is_undetermined"]
        if question["ask"] == "list":
            pending += [other["ask"] for other in answer["others"]]
    return end, times
