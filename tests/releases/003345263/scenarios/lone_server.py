"""A single server that applies a deposit again when its message is duplicated."""

from clusterlab import Faults, Message, Model, Node, Timer, always, durable


class Deposit(Message):
    number: int


class PayDay(Timer):
    pass


class Bank(Node):
    balance: int = durable(0)

    def on_deposit(self, src, m):
        self.balance += 1


class Saver(Node):
    paid: int = durable(0)

    def on_start(self):
        self.set_timer(PayDay(), 100)

    def on_pay_day(self, t):
        self.paid += 1
        self.send("bank", Deposit(self.paid))
        self.set_timer(PayDay(), 100)


no_free_money = always("NoFreeMoney", lambda state: state["bank"].balance <= state["saver"].paid)
NODES = [Bank("bank"), Saver("saver")]
MODEL = Model(
    NODES[:1],
    clients=lambda servers, seed: [Saver("saver")],
    properties=no_free_money,
    faults=Faults(fault_phase_ms=1000),
)
