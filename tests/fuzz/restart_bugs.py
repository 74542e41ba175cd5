"""Protocols that take a reply from before their restart for a new one, or can't hand over."""

from clusterlab import Client, Faults, Message, Model, Node, ProductionRaft, durable, volatile
from clusterlab.core.spec import Read, Register, Write
from clusterlab.protocols.client import Reply
from clusterlab.protocols.raft.reads import HeartbeatReply, ReadIndex


class ConfirmsOldRounds(ReadIndex):
    def on_heartbeat(self, src, m):
        if self.is_current(m.term):
            self.follow(src)
        self.send(src, HeartbeatReply(self.current_term, m.round))


class SendsNoTimeoutNow(ProductionRaft):
    def try_transfer(self):
        pass


class PreVotesOnTimeoutNow(ProductionRaft):
    def on_timeout_now(self, src, m):
        if self.is_current(m.term) and self.role != "leader":
            self.campaign()


class Lookup(Message):
    ticket: int


class Found(Message):
    ticket: int
    value: object


class Origin(Node):
    """Holds a register that one client writes."""

    value: object = durable(None)
    serial: int = durable(0)

    def on_request(self, src, m):
        if m.serial > self.serial:
            self.serial, self.value = m.serial, m.operation.value
        self.send(src, Reply(m.serial, None))

    def on_lookup(self, src, m):
        self.send(src, Found(m.ticket, self.value))


class Gateway(Node):
    """Forwards reads to the origin, under numbers that it forgets in a crash."""

    ticket: int = volatile(0)
    waiting: dict = volatile({})

    def on_request(self, src, m):
        self.ticket += 1
        self.waiting[self.ticket] = (src, m.serial)
        self.send("origin", Lookup(self.ticket))

    def on_found(self, src, m):
        if m.ticket in self.waiting:
            client, serial = self.waiting.pop(m.ticket)
            self.send(client, Reply(serial, m.value))


class CarefulGateway(Gateway):
    ticket: int = durable(0)


def writer_and_reader(servers, seed):
    writes = tuple(map(Write, range(1, 20)))
    return [
        Client("writer", servers=("origin",), workload=writes, every_ms=(100, 200)),
        Client("reader", servers=("gateway",), workload=(Read(),) * 60, every_ms=(20, 60)),
    ]


def gateway_model(gateway, **faults):
    return Model(
        lambda: [Origin("origin"), gateway("gateway")],
        clients=writer_and_reader,
        spec=Register(),
        faults=Faults(**faults),
    )
