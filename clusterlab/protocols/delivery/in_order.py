"""A bank that executes payments exactly once and in order, storing one number per shop.

This is TCP's cumulative acknowledgment (RFC 9293, section 3.4), applied end to end at the node that
performs the side effect. Kafka's idempotent producer numbers its batches for the same reason
(KIP-98, 2016).

A request that arrives out of order is dropped instead of buffered. Waiting for the retry takes time
but no memory.
"""

from clusterlab.core.node import NodeId, durable
from clusterlab.protocols.delivery.bank import Bank
from clusterlab.protocols.delivery.shop import Paid, Pay


class OrderedBank(Bank):
    """A bank that executes only the next payment in each shop's sequence."""

    upto: dict[NodeId, int] = durable({})
    """The number of the last payment executed for each shop."""

    def on_pay(self, src: NodeId, m: Pay) -> None:
        """Execute and confirm the payment if it is next in the shop's sequence.

        A payment that was already executed is confirmed again. A payment that arrives too early is
        dropped.
        """
        made = self.upto.get(src, 0)
        if m.number > made + 1:
            return  # an earlier payment is missing, and the shop will retry this one
        if m.number == made + 1:
            self.execute_payment(src, m)
            self.upto[src] = m.number
        self.send(src, Paid(m.number))
