"""Delivery guarantees: a shop sends payments to its bank over an unreliable network.

| Module | Contents |
|---|---|
| `shop` | At-most-once and at-least-once senders |
| `bank` | A bank that executes every request, including duplicates |
| `idempotent` | A bank that deduplicates requests with a small table |
| `in_order` | A bank that executes payments in order and stores one number per shop |
| `flawed_dedup` | Broken deduplication: entries that expire, and writes that aren't atomic |
| `counting` | Counts of lost, duplicated and reordered payments in a trace |

The client in `protocols.client` sends one operation at a time. A shop keeps several in flight, so
that they can be reordered.
"""

from clusterlab.protocols.delivery.bank import Bank
from clusterlab.protocols.delivery.counting import deliveries
from clusterlab.protocols.delivery.flawed_dedup import (
    BoundedDedupBank,
    MoneyFirst,
    NumberFirst,
    SecondWrite,
)
from clusterlab.protocols.delivery.idempotent import IdempotentBank
from clusterlab.protocols.delivery.in_order import OrderedBank
from clusterlab.protocols.delivery.shop import (
    AtMostOnceShop,
    NextSale,
    Paid,
    Pay,
    Payment,
    PaymentOverdue,
    Sale,
    Shop,
)

__all__ = [
    "AtMostOnceShop",
    "Bank",
    "BoundedDedupBank",
    "IdempotentBank",
    "MoneyFirst",
    "NextSale",
    "NumberFirst",
    "OrderedBank",
    "Paid",
    "Pay",
    "Payment",
    "PaymentOverdue",
    "Sale",
    "SecondWrite",
    "Shop",
    "deliveries",
]
