"""Lab 02's hybrid logical clock and snapshot, implemented from its text alone."""

from clusterlab import Bounds, Faults, Message, Model, Node, Timer, always, volatile
from tests.labs.one_page.history import happens

RULES = (
    (
        "It follows the wall clock unless the node has already used or received that time or a "
        "later one. In that case, it takes the highest such timestamp and increments its logical "
        "counter."
    ),
    "Transfers that are sent before the line and received after it are recorded as in flight.",
    "each transfer carries a flag that says whether its sender has already been recorded",
    "If so, the receiver records its own balance before it accepts the coins.",
)

# --- The hybrid clock: the timestamp of an event, given the (time, counter) pairs seen so far ---


def hybrid(wall_ms, seen):
    time, counter = max(seen)
    return (time, counter + 1) if time >= wall_ms else (wall_ms, 0)


def hybrid_only_if_later(wall_ms, seen):
    return hybrid(wall_ms, seen) if max(seen) > (wall_ms, 0) else (wall_ms, 0)


# --- The snapshot ---

ACCOUNTS, COINS = ("a", "b"), 10


class Transfer(Message):
    amount: int
    is_recorded: bool


class PaymentDue(Timer):
    pass


class RecordDue(Timer):
    pass


class Account(Node):
    """Records its balance whenever it likes, unless a transfer makes it do so earlier."""

    balance: int = volatile(COINS)
    snapshot: int | None = volatile(None)
    in_flight: int = volatile(0)

    def on_start(self):
        self.set_timer(PaymentDue(), 10)
        self.set_timer(RecordDue(), 10)

    def on_payment_due(self, t):
        amount = 1 + self.balance % 3
        self.balance -= amount
        (other,) = set(ACCOUNTS) - {self.id}
        self.send(other, Transfer(amount, self.snapshot is not None))
        self.set_timer(PaymentDue(), 10)

    def on_record_due(self, t):
        if self.snapshot is None:
            self.snapshot = self.balance

    def on_transfer(self, src, m):
        if m.is_recorded:
            self.on_record_due(RecordDue())
        elif self.snapshot is not None:
            self.in_flight += m.amount
            self.note("in flight", m.amount)
        self.balance += m.amount


class AcceptsFirst(Account):
    def on_transfer(self, src, m):
        if m.is_recorded:
            self.balance += m.amount
            self.on_record_due(RecordDue())
        else:
            super().on_transfer(src, m)


def _adds_up(state):
    if state.messages or any(node.snapshot is None for node in state.nodes):
        return True
    return sum(node.snapshot + node.in_flight for node in state.nodes) == COINS * len(ACCOUNTS)


def bank(account=Account):
    return Model(
        [*map(account, ACCOUNTS)],
        properties=(always("AddsUp", _adds_up), happens("InFlight", "in flight")),
        faults=Faults(links="reliable", failures="none"),
        bounds=Bounds(network="multiset", timers={"PaymentDue": 3, "RecordDue": 2}),
    )
