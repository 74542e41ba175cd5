"""A bank with no deduplication."""

from typing import Any, Self

from clusterlab.core.node import Node, NodeId, durable
from clusterlab.protocols.delivery.shop import Paid, Pay


class Bank(Node):
    """A bank that executes and confirms every payment request it receives."""

    taken: dict[NodeId, int] = durable({})
    """The total charged to each shop's customers."""

    def on_pay(self, src: NodeId, m: Pay) -> None:
        """Execute and confirm the payment, even if it is a duplicate."""
        self.execute_payment(src, m)
        self.send(src, Paid(m.number))

    def execute_payment(self, src: NodeId, m: Pay) -> None:
        """Charge the customer. This is the side effect that should happen exactly once."""
        self.taken[src] = self.taken.get(src, 0) + m.amount
        self.note("made", (src, m.number))

    def status(self) -> dict[str, Any]:
        return {"role": "bank", "epoch": 0, "label": f"took {sum(self.taken.values())}"}

    def describe_change(self, name: str, before: Self) -> str | None:
        if name != "taken":
            return None
        charged = {shop: total - before.taken.get(shop, 0) for shop, total in self.taken.items()}
        return " and ".join(
            f"takes {amount} for {shop}" for shop, amount in charged.items() if amount
        )
