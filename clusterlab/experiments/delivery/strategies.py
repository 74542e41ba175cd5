"""Four delivery strategies on an unreliable link, and what a timeout does and doesn't tell you."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from clusterlab.check.model.bounds import Bounds
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.faults import Range
from clusterlab.core.network import Network
from clusterlab.experiments.base import Check, Comparison, Experiment, Results, RunContext
from clusterlab.experiments.delivery import models as delivery_models
from clusterlab.experiments.delivery.one_bank import BankRun
from clusterlab.protocols import delivery

SALES = 40
DELAY_MS = (10.0, 30.0)
TIMEOUT_MS = 200.0
SLOW_MS = (400.0, 450.0)
LATE_MS = 500
"""How long to wait for the last delayed message to arrive."""


class DeliveryStrategy(NamedTuple):
    """A delivery strategy, which consists of a client class and a bank class."""

    name: str
    shop: type[delivery.Shop]
    bank: type[delivery.Bank]


STRATEGIES = (
    DeliveryStrategy("send once", delivery.AtMostOnceShop, delivery.Bank),
    DeliveryStrategy("retry", delivery.Shop, delivery.Bank),
    DeliveryStrategy("retry with keys", delivery.Shop, delivery.IdempotentBank),
    DeliveryStrategy("keys and ordering", delivery.Shop, delivery.OrderedBank),
)


class PaymentsRun(BankRun):
    """Make `SALES` payments with one delivery strategy, and count how often each was applied."""

    def __init__(self, way: DeliveryStrategy, network: Network) -> None:
        super().__init__(way.name, way.bank)
        self.way, self.network = way, network

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        cluster.add_client(self.way.shop("shop", sales=SALES, every_ms=30))
        cluster.run_until(
            lambda: len(cluster.trace.of("return")) == SALES, what="every payment to return"
        )
        cluster.run(LATE_MS)
        self.counts = delivery.deliveries(cluster.trace)
        self.last_ms = max(event.at_ms for event in cluster.trace.of("return"))
        yield {**self.counts, "total time (s)": round(self.last_ms / 1000, 1)}


class DeliveryStrategies(Comparison):
    """Compare four strategies: send once, retry, add idempotency keys, and also enforce order."""

    name = "delivery-strategies"
    models = (
        delivery_models.payment_model(
            "The shop retries without idempotency keys",
            delivery.Bank,
            breaks="NeverTwice",
            bounds=Bounds(),
        ),
        delivery_models.payment_model(
            "The shop retries with idempotency keys", delivery.IdempotentBank
        ),
        delivery_models.payment_model(
            "The shop retries with idempotency keys, and the bank applies payments in order",
            delivery.OrderedBank,
        ),
    )

    def __init__(
        self,
        loss: float = 0.2,
        duplicate: float = 0.2,
        reorder: float = 0.2,
        delay_ms: Range = DELAY_MS,
    ) -> None:
        """Set the link's fault probabilities and delay, which apply in both directions."""
        self.network = Network(delay_ms, loss, duplicate, reorder)

    def parts(self) -> Sequence[Experiment]:
        return [PaymentsRun(strategy, self.network) for strategy in STRATEGIES]

    def compare(self) -> Iterable[Check]:
        once, retry, numbers, order = (run.counts for run in self.runs)
        bad = self.network.loss >= 0.1
        detail = f"{once['never']} of {SALES}"
        yield Check(
            "without retries, some payments are never made", not bad or once["never"] > 0, detail
        )
        ok = not retry["never"] and (not bad or retry["twice or more"] > 0)
        detail = f"{retry['twice or more']} of {SALES}"
        yield Check("with retries, every payment is made, but some are made twice", ok, detail)
        ok = numbers["once"] == SALES and (not bad or numbers["out of order"] > 0)
        detail = f"{numbers['out of order']} of {SALES}"
        yield Check(
            "with idempotency keys, each payment is made once, but some are out of order",
            ok,
            detail,
        )
        ok = order["once"] == SALES and not order["out of order"]
        yield Check("with keys and ordering, each payment is made once and in order", ok, "")
        ok = self.network.loss < 0.2 or self.runs[3].last_ms > self.runs[2].last_ms
        yield Check("enforcing the order takes longer", ok, "")


class TimeoutRun(BankRun):
    """A single payment request that times out.

    Args:
        name: The name of the row in the comparison.
        there: Faults on the link to the bank, as keyword arguments for `Cluster.link`.
        back: Faults on the link from the bank.
        delay_ms: The delay on the link to the bank.
        timeout_ms: How long the shop waits for a reply.
    """

    def __init__(
        self,
        name: str,
        there: Mapping[str, float] | None = None,
        back: Mapping[str, float] | None = None,
        delay_ms: Range | None = None,
        timeout_ms: float = TIMEOUT_MS,
    ) -> None:
        super().__init__(name)
        self.there, self.back, self.delay_ms = there or {}, back or {}, delay_ms
        self.timeout_ms = timeout_ms

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        cluster.add_client(delivery.AtMostOnceShop("shop", sales=1, timeout_ms=self.timeout_ms))
        cluster.link("shop", "bank", delay_ms=self.delay_ms, **self.there)  # type: ignore[arg-type]
        cluster.link("bank", "shop", **self.back)  # type: ignore[arg-type]
        cluster.run_until(lambda: bool(cluster.trace.of("return")), what="the shop to give up")
        self.at_timeout = delivery.deliveries(cluster.trace)["once"]
        cluster.run(LATE_MS)
        self.later = delivery.deliveries(cluster.trace)["once"]
        context.say("the shop stops waiting, and half a second later we check the bank's records")
        outcome = cluster.trace.of("return")[0].data["outcome"]
        yield {
            "reply to the shop": "none" if outcome == "info" else "received",
            "paid at the timeout": bool(self.at_timeout),
            "paid half a second later": bool(self.later),
        }


class DeliveryTimeout(Comparison):
    """A lost request, a lost reply and a delayed request all look the same to the shop."""

    name = "delivery-timeout"

    def __init__(self, timeout_ms: float = TIMEOUT_MS) -> None:
        """`timeout_ms` is how long the shop waits for a reply."""
        self.timeout_ms = timeout_ms

    def parts(self) -> Sequence[Experiment]:
        wait: dict[str, Any] = {"timeout_ms": self.timeout_ms}
        return [
            TimeoutRun("the request is lost", there={"loss": 1.0}, **wait),
            TimeoutRun("the reply is lost", back={"loss": 1.0}, **wait),
            TimeoutRun("the request is delayed", delay_ms=SLOW_MS, **wait),
        ]

    def compare(self) -> Iterable[Check]:
        seen = [(run.at_timeout, run.later) for run in self.runs]
        name = (
            "after a timeout, the payment may have failed, may have succeeded, or may still "
            "succeed later"
        )
        yield Check(name, seen == [(0, 0), (1, 1), (0, 1)], "")
