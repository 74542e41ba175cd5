"""A shop retries a payment after the bank has evicted its idempotency key."""

from collections.abc import Iterable

from clusterlab.check.model.bounds import Bounds
from clusterlab.core.cluster import BaseCluster
from clusterlab.experiments.base import Check, Comparison, Results, RunContext
from clusterlab.experiments.delivery import models as delivery_models
from clusterlab.experiments.delivery.one_bank import BankRun
from clusterlab.protocols.delivery import BoundedDedupBank, IdempotentBank, Shop, deliveries

OTHERS = 40
"""How many payments the other shop makes. This is twice the capacity of `BoundedDedupBank`."""


class PausedShopRun(BankRun):
    """One shop loses a reply and is then paused, while another shop keeps making payments."""

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        cluster.add_client(Shop("sleeper", sales=1))
        cluster.link("bank", "sleeper", loss=1.0)
        cluster.run_until(lambda: self.made(cluster) == 1, what="the payment to be made")
        cluster.pause("sleeper")
        cluster.heal()
        context.say("the payment is made, the reply is lost, and the shop is paused")
        cluster.add_client(Shop("busy", sales=OTHERS, every_ms=20))
        cluster.run_until(
            lambda: len(cluster.trace.of("return", node="busy")) == OTHERS, what="the other shop"
        )
        memory = cluster.state("bank")
        self.remembers = len(memory.get("recent", memory.get("made", ())))
        cluster.resume("sleeper")
        cluster.run_until(
            lambda: bool(cluster.trace.of("return", node="sleeper")),
            what="the paused shop to get a reply",
        )
        self.times = self.made(cluster)
        context.say("the shop resumes and retries, and the bank confirms the payment")
        yield {
            "other payments": deliveries(cluster.trace, "busy")["once"],
            "keys stored": self.remembers,
            "times charged": self.times,
        }

    @staticmethod
    def made(cluster: BaseCluster) -> int:
        return int(cluster.state("bank")["taken"].get("sleeper", 0)) // Shop("sleeper").price


class DeliveryKeyEviction(Comparison):
    """Compare two retention policies for idempotency keys.

    One bank keeps only the most recent keys. The other keeps each key until it is acknowledged.
    """

    name = "delivery-key-eviction"
    models = (
        delivery_models.payment_model(
            "The bank stores only one idempotency key",
            BoundedDedupBank,
            breaks="NeverTwice",
            room=1,
            bounds=Bounds(),
        ),
    )
    compared = (
        PausedShopRun("keep the last 20 keys", BoundedDedupBank),
        PausedShopRun("keep keys until acknowledged", IdempotentBank),
    )

    def compare(self) -> Iterable[Check]:
        times = [run.times for run in self.runs]
        small = self.runs[1].remembers < self.runs[0].remembers
        yield Check("if the key is evicted too early, the payment is made twice", times[0] == 2, "")
        yield Check(
            "if the key is kept until the shop acknowledges it, the payment is made once",
            times[1] == 1 and small,
            "",
        )
