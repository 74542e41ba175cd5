"""Why overload can outlast its trigger, and how retry budgets and load shedding help."""

from collections.abc import Iterable, Sequence
from typing import Any

from clusterlab.core.delays import Exponential
from clusterlab.core.faults import Kill, Pause, Restart, Resume
from clusterlab.experiments.base import Check, Comparison
from clusterlab.experiments.load_balancing.service import ServiceRun
from clusterlab.protocols.load_balancing import Server, Users, behind_balancer
from clusterlab.protocols.load_balancing.retries import Tier
from clusterlab.protocols.load_balancing.server import FailsFast


class MetastableRetries(Comparison):
    """Compare recovery from a brief outage with unlimited retries and with a retry budget."""

    name = "metastable-retries"

    def parts(self) -> Sequence[ServiceRun]:

        def run(name: str, budget: float | None) -> ServiceRun:
            nodes = behind_balancer(
                "two choices",
                servers=2,
                service_ms=Exponential(20),
                balancer={"health_check_ms": 250},
            )
            users = Users("users", to=("lb",), requests_per_s=75, attempts=4, budget=budget)
            outage = [(3_000, Kill("n1")), (8_000, Restart("n1"))]
            return ServiceRun(name, nodes, users, 25_000, outage)

        return [run("retry budget", 0.1), run("no retry budget", None)]

    def compare(self) -> Iterable[Check]:
        budget, free = (run.stats(20_000).share for run in self.runs)
        before = self.runs[1].stats(0, 2_000).share
        yield Check("requests succeed before the fault", before > 0.95, f"{before:.0%} succeed")
        yield Check(
            "without a retry budget, the service stays down", free < 0.3, f"{free:.0%} succeed"
        )
        yield Check(
            "with a retry budget, the service recovers", budget > 0.9, f"{budget:.0%} succeed"
        )


class GoodputCollapse(Comparison):
    """Compare queueing policies when the queue is full of requests that have already timed out."""

    name = "goodput-collapse"

    def parts(self) -> Sequence[ServiceRun]:
        policies: dict[str, dict[str, Any]] = {
            "drop expired requests": {"queue_timeout_ms": 500},
            "newest first (LIFO)": {"newest_first": True},
            "oldest first (FIFO)": {},
        }
        stall = [(2_000, Pause("s")), (6_000, Resume("s"))]
        workload, service_ms = Users("users", to=("s",), requests_per_s=90), Exponential(10)
        return [
            ServiceRun(
                name, [Server("s", service_ms=service_ms, **settings)], workload, 16_000, stall
            )
            for name, settings in policies.items()
        ]

    def compare(self) -> Iterable[Check]:
        shedding, newest, first = (run.stats(8_000, 15_000).share for run in self.runs)
        yield Check("with FIFO, goodput collapses", first < 0.1, f"{first:.0%} succeed")
        yield Check(
            "dropping expired requests restores goodput", shedding > 0.85, f"{shedding:.0%} succeed"
        )
        yield Check("LIFO also restores goodput", newest > 0.85, f"{newest:.0%} succeed")


class RetryBudget(Comparison):
    """Compare retries with and without a budget, when one server fails and when all fail."""

    name = "retry-budget"

    def parts(self) -> Sequence[ServiceRun]:

        def run(name: str, *, all_fail: bool, **options: Any) -> ServiceRun:
            lb, *servers = behind_balancer("random", servers=20, service_ms=5)
            fails = [FailsFast(node.id) for node in (servers if all_fail else servers[:1])]
            users = Users("users", to=("lb",), requests_per_s=200, **options)
            return ServiceRun(name, [lb, *fails, *servers[len(fails) :]], users, 4_000)

        return [
            run("one server down, no retries", all_fail=False),
            run("one server down, retry budget", all_fail=False, attempts=4, budget=0.1),
            run("all down, retry budget", all_fail=True, attempts=4, budget=0.1),
            run("all down, no retry budget", all_fail=True, attempts=4),
        ]

    def compare(self) -> Iterable[Check]:
        no_retries, with_retries = (run.stats().share for run in self.runs[:2])
        counts = [run.states["users"] for run in self.runs[2:]]
        bounded, free = (1 + count["retries"] / count["number"] for count in counts)
        detail = f"1 of 20 servers down, no retries: {no_retries:.1%} of requests succeed"
        yield Check("without retries, 1 request in 20 fails", 0.9 < no_retries < 0.985, detail)
        detail = f"1 of 20 servers down, retry budget: {with_retries:.1%} of requests succeed"
        yield Check(
            "with a retry budget, retries hide almost all errors from the failed server",
            with_retries > 0.985,
            detail,
        )
        detail = f"all servers down, retry budget: {bounded:.2f} attempts per request"
        yield Check(
            "in a total outage, budgeted retries add almost no load", bounded < 1.05, detail
        )
        detail = f"all servers down, no retry budget: {free:.2f} attempts per request"
        yield Check("without a budget, retries quadruple the load", free > 3.9, detail)


class RetriesMultiply(Comparison):
    """Compare retrying at one layer with retrying at every layer (retry amplification)."""

    name = "retries-multiply"

    def parts(self) -> Sequence[ServiceRun]:

        def run(name: str, attempts: int) -> ServiceRun:
            layers = [Tier(f"t{i}", to=(f"t{i + 1}",), attempts=attempts) for i in (1, 2)]
            last = Tier("t3", to=("db",), attempts=attempts)
            user = Users("user", to=("t1",), requests_per_s=100, attempts=3, requests_max=1)
            return ServiceRun(name, [*layers, last, FailsFast("db")], user, 1_000)

        runs = [run("at one layer", 1), run("at every layer", 3)]
        runs[0].record = True
        return runs

    def compare(self) -> Iterable[Check]:
        one_layer, every_layer = (run.calls["db"] for run in self.runs)
        detail = f"the database gets {every_layer} calls if every layer retries"
        yield Check("retrying at every layer multiplies the load", every_layer == 81, detail)
        yield Check(
            "retrying at a single layer avoids retry amplification",
            one_layer == 3,
            f"the database gets {one_layer} calls if only one layer retries",
        )
