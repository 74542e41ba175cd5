"""A shop that sends each payment once (at most once) or retries it (at least once).

A caller that gets no reply can't know whether its call was executed. If every attempt carries the
same number, the receiver can detect duplicates (Birrell and Nelson, "Implementing Remote Procedure
Calls", 1984).

`Pay.oldest` tells the receiver which numbers it can forget. It corresponds to `firstIncomplete` in
RIFL (Lee et al., "Implementing Linearizability at Large Scale and Low Latency", 2015).
"""

from typing import Any, Self

from clusterlab.core.errors import BadValue
from clusterlab.core.history import Invoke, Invoked, Outcome, Returned
from clusterlab.core.node import WORLD, Delay, Message, Node, NodeId, Timer, durable


class Pay(Message, says="Charge {amount} for payment {number}"):
    """A shop's request to charge a customer `amount`."""

    number: int
    """The payment's sequence number. A retry carries the same number."""
    amount: int
    oldest: int
    """The lowest number that the shop is still waiting for. All earlier payments are settled."""


class Paid(Message, says="Payment {number} is done"):
    """The bank's confirmation that payment `number` was executed."""

    number: int


class Sale(Message, says="Sell something for {amount}"):
    """An operation that you invoke on a shop: a customer pays `amount`."""

    amount: int


class Payment(Message):
    """A payment as it is recorded in the history."""

    number: int
    amount: int


class PaymentOverdue(Timer, says="Stop waiting for payment {number}"):
    """Fires when a payment request times out."""

    number: int


class NextSale(Timer, says="Serve the next customer"):
    """Fires when the next customer arrives."""


class Shop(Node):
    """A shop that retries each payment, with the same number, until the bank confirms it.

    Args:
        bank: The bank's node ID.
        sales: The number of customers that arrive automatically. None means no limit.
        price: The amount that each customer pays.
        every_ms: The interval between customers. Customers don't wait for earlier payments to
            finish.
        timeout_ms: How long the shop waits for a confirmation.
    """

    bank: NodeId = "bank"
    sales: int | None = 0
    price: int = 5
    every_ms: Delay = 50
    timeout_ms: Delay = 200

    last: int = durable(0)
    """The highest payment number used so far."""
    waiting: dict[int, int] = durable({})
    """The amounts of the unconfirmed payments, by number."""
    customers: int = durable(0)
    asked: int = durable(0)

    def on_start(self) -> None:
        """Retry every payment that was still unconfirmed at the time of a crash."""
        for number in sorted(self.waiting):
            self.send_payment(number)
        self.await_customer()

    def await_customer(self) -> None:
        """Schedule the next sale, if there are customers left."""
        if self.sales is None or self.customers < self.sales:
            self.set_timer(NextSale(), self.every_ms)

    def on_next_sale(self, t: NextSale) -> None:
        """Sell to the next customer."""
        self.customers += 1
        self.pay(self.price)
        self.await_customer()

    invokable_operation_types = (Sale,)

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Handle a sale that was invoked manually."""
        if not isinstance(m.operation, Sale):
            raise BadValue(f"{self} can't handle {m.operation!r}. Invoke a Sale, such as Sale(5).")
        self.pay(m.operation.amount)

    # --- The delivery policy ---

    def pay(self, amount: int) -> None:
        """Assign the payment a new number, and save it to disk before contacting the bank."""
        self.last += 1
        self.waiting[self.last] = amount
        self.send_payment(self.last)

    def on_payment_overdue(self, t: PaymentOverdue) -> None:
        """Retry with the same number. The request or its reply may have been lost or delayed."""
        self.send_payment(t.number)

    def on_paid(self, src: NodeId, m: Paid) -> None:
        """Settle a payment when the bank confirms it for the first time."""
        if m.number in self.waiting:
            self.settle(m.number, "ok")

    # --- Helpers ---

    def send_payment(self, number: int) -> None:
        """Send payment `number` to the bank, and start its timeout."""
        if not isinstance(number, int | float):
            raise BadValue(f"{self} uses the key {number!r}. Use the integers 1, 2, 3 and so on.")
        amount = self.amount_of(number)
        if number > self.asked:
            self.asked = number
            self.send(WORLD, Invoked(Payment(number, amount)))
        self.send(self.bank, Pay(number, amount, min(self.waiting)))
        self.set_timer(PaymentOverdue(number), self.timeout_ms)

    def settle(self, number: int, outcome: Outcome) -> None:
        """Settle a payment and report the outcome to the customer.

        Args:
            number: The payment's number.
            outcome: "ok" (paid), "fail" (not paid) or "info" (unknown). After "fail", the customer
                pays some other way.
        """
        amount = self.amount_of(number)
        del self.waiting[number]
        self.cancel_timer(PaymentOverdue(number))
        self.send(WORLD, Returned(outcome, amount, Payment(number, amount)))

    def amount_of(self, number: int) -> int:
        """Return the amount of an unconfirmed payment."""
        if number not in self.waiting:
            raise BadValue(
                f"{self} has no payment {number} in `waiting`: {self.waiting}. Add a new "
                "payment to `waiting` before you send it. A settled payment is removed from "
                "`waiting`, but its confirmation may arrive a second time."
            )
        return self.waiting[number]

    def status(self) -> dict[str, Any]:
        return {"role": "client", "epoch": 0}

    def describe_change(self, name: str, before: Self) -> str:
        if name != "waiting":
            return ""
        new = [number for number in self.waiting if number not in before.waiting]
        return " and ".join(f"records a payment of {self.waiting[n]} as number {n}" for n in new)


class AtMostOnceShop(Shop):
    """A shop that never retries. After a timeout, it reports that the outcome is unknown."""

    def on_payment_overdue(self, t: PaymentOverdue) -> None:
        """Report `info`: the payment may or may not have been executed, and still could be."""
        self.settle(t.number, "info")
