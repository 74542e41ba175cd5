"""Scatter-gather: when a request fans out to many workers, rare delays become common."""

import math
from collections.abc import Iterable, Sequence
from typing import Any

from clusterlab.core.delays import Exponential, Sometimes
from clusterlab.core.faults import Kill
from clusterlab.experiments.base import Check, Comparison
from clusterlab.experiments.load_balancing.service import ServiceRun
from clusterlab.protocols.load_balancing import Users, scatter_gather

SLOW_MS = 400
ERRORS_MAX = 4.5
"""The largest deviation that is attributed to chance, in standard errors."""


def users(requests_per_s: float, **options: Any) -> Users:
    """Create users who send `requests_per_s` requests per second to the leader."""
    return Users(
        "users", to=("leader",), requests_per_s=requests_per_s, **{"timeout_ms": 5_000, **options}
    )


class TailAtScale(Comparison):
    """Measure how the fraction of slow requests grows with the fan-out."""

    name = "tail-at-scale"

    def parts(self) -> Sequence[ServiceRun]:
        self.share = 0.1 if self.live else 0.01
        self.counts = (1, 5) if self.live else (5, 20, 50, 100)
        service = Sometimes((5, 10), SLOW_MS, self.share)
        return [
            ServiceRun(f"{n} workers", scatter_gather(n, service, slots=20), users(20), 7_000)
            for n in self.counts
        ]

    def compare(self) -> list[Check]:
        checks = []
        for count, run in zip(self.counts, self.runs, strict=True):
            served = run.stats()
            slow = sum(ms >= SLOW_MS for ms in served.latencies_ms) / served.answered
            formula = 1 - (1 - self.share) ** count
            error = math.sqrt(formula * (1 - formula) / served.answered)
            near = abs(slow - formula) < ERRORS_MAX * error + 0.01
            name = f"with {count} workers, {formula:.0%} of requests are expected to be slow"
            checks.append(Check(name, near, f"{slow:.0%} of {served.answered} requests were slow"))
        return checks


class HedgedRequests(Comparison):
    """Compare latency with and without hedged requests, on both idle and busy workers."""

    name = "hedged-requests"

    def parts(self) -> Sequence[ServiceRun]:
        count = 5 if self.live else 20
        # Well over 5% of the requests must have a slow call, and well under 5% a slow hedge too.
        tail = Sometimes((5, 10), SLOW_MS, 0.035 if self.live else 0.02)
        busy = Exponential(20)

        def run(name: str, hedge_ms: int | None, *, load: bool) -> ServiceRun:
            nodes = (
                scatter_gather(5, busy, hedge_ms=hedge_ms)
                if load
                else scatter_gather(count, tail, slots=20, hedge_ms=hedge_ms)
            )
            return ServiceRun(name, nodes, users(40 if load else 20), 6_000)

        return [
            run("no hedging", None, load=False),
            run("hedge after 60 ms", 60, load=False),
            run("80% load, no hedging", None, load=True),
            run("80% load, hedge immediately", 0, load=True),
        ]

    def compare(self) -> Iterable[Check]:
        plain, hedged, busy, doubled = self.runs
        before, after = plain.stats().p95_ms, hedged.stats().p95_ms
        state = hedged.states["leader"]
        more = state["hedges"] / (state["gathered"] * len(hedged.nodes()[1:]))
        unhedged, overloaded = (run.stats(3_000, within_ms=500).share for run in (busy, doubled))
        yield Check(
            "hedging reduces tail latency",
            after < SLOW_MS <= before,
            f"p95 latency is {before:.0f} ms without hedging and {after:.0f} ms with it",
        )
        detail = f"{more:.1%} of the calls to workers are duplicated"
        yield Check("hedging adds little load", more < 0.2, detail)
        yield Check(
            "hedging every call immediately overloads busy workers",
            overloaded < 0.5 * unhedged,
            f"at 80% load, {unhedged:.0%} of requests finish within 500 ms, but only "
            f"{overloaded:.0%} do if every call is duplicated immediately",
        )


class PartialResults(Comparison):
    """Compare waiting for every worker with returning partial results at a deadline."""

    name = "partial-results"

    def parts(self) -> Sequence[ServiceRun]:
        count, share = (5, 0.1) if self.live else (50, 0.01)
        service = Sometimes((5, 10), SLOW_MS, share)
        limits: dict[str, dict[str, Any]] = {
            "wait for all workers": {},
            "50 ms deadline": {"deadline_ms": 50},
        }
        return [
            ServiceRun(name, scatter_gather(count, service, slots=20, **limit), users(20), 6_000)
            for name, limit in limits.items()
        ]

    def compare(self) -> Iterable[Check]:
        whole, partial = self.runs
        parts = [operation.value for operation in partial.history.ok()]
        completeness = sum(count for count, _ in parts) / sum(every for _, every in parts)
        slow = partial.stats().p95_ms
        detail = f"p95 {whole.stats().p95_ms:.0f} ms"
        yield Check("waiting for every worker is slow", whole.stats().p95_ms >= SLOW_MS, detail)
        yield Check("a deadline keeps latency low", slow < SLOW_MS, f"p95 {slow:.0f} ms")
        ok = completeness > (0.6 if self.live else 0.97)
        yield Check("responses are nearly complete", ok, f"{completeness:.1%} of the data")


class LeaderBottleneck(Comparison):
    """Measure how throughput changes as workers are added behind a single leader."""

    name = "leader-bottleneck"
    compared = tuple(
        ServiceRun(
            f"{n} workers",
            scatter_gather(n, 100, service_ms=25, work_per_part=1 / n),
            users(70, timeout_ms=None),
            5_000,
        )
        for n in (2, 4, 8)
    )

    def compare(self) -> Iterable[Check]:
        two, four, eight = (run.states["users"]["counts"].get("ok", 0) / 5 for run in self.runs)
        detail = (
            f"{two:.0f} responses per second with two workers, {four:.0f} with four, and "
            f"{eight:.0f} with eight"
        )
        yield Check("four workers have a higher throughput than two", four > 1.5 * two, detail)
        yield Check("eight workers are no better than four", eight < 1.25 * four, detail)


class LeaderSinglePoint(Comparison):
    """Measure the effect on users when a worker crashes, and then when the leader crashes."""

    name = "leader-single-point"

    def parts(self) -> Sequence[ServiceRun]:
        crashes = ((2_000, Kill("n1")), (4_000, Kill("leader")))
        nodes = scatter_gather(4, (5, 10), slots=20, deadline_ms=150)
        return [
            ServiceRun(
                "worker crash, then leader crash", nodes, users(30, timeout_ms=900), 6_000, crashes
            )
        ]

    def compare(self) -> Iterable[Check]:
        (run,) = self.runs
        worker_down, leader_down = run.stats(2_000, 3_500), run.stats(4_200)
        incomplete = [op.value for op in run.history.ok() if op.value == (3, 4)]
        detail = f"after a worker crashes, {worker_down.share:.0%} of requests succeed"
        yield Check("the service survives a worker crash", worker_down.share > 0.9, detail)
        detail = f"{len(incomplete)} responses contain results from only three of the four workers"
        yield Check("its responses are incomplete", len(incomplete) > 20, detail)
        detail = f"after the leader crashes, {leader_down.answered} requests succeed"
        yield Check("the service doesn't survive a leader crash", leader_down.answered == 0, detail)
