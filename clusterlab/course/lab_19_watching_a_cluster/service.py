"""The ticket shop as three services on two machines each, and the faults that a machine can have.

No machine has a queue, so a fault affects only the requests that pass through its machine.
"""

from typing import NamedTuple

from clusterlab.core.faults import Heal, Link
from clusterlab.core.node import Node, NodeId, Timer, volatile
from clusterlab.protocols.load_balancing import RoundRobin, Users
from clusterlab.protocols.load_balancing.messages import CheckHealth, Done, Healthy, Rejected, Work
from clusterlab.sim.endless import EndlessWorld

WEB, SEATS, PAY = ("web1", "web2"), ("seats1", "seats2"), ("pay1", "pay2")
MACHINES = (*WEB, *SEATS, *PAY)
TIMEOUT_MS = 500
REPEATED_CALLS = 8
RESTART, ROLL_BACK = "restart", "roll back release"
REVERT, REPLACE = "revert config", "replace machine"
ERRORS = {
    "bad release": "unhandled exception KeyError: 'currency'",
    "bad config": "can't connect to db-new: unknown host",
}


class Cause(NamedTuple):
    """A kind of fault."""

    fix: str
    explanation: str
    """What was wrong and what showed it, with {0} for the machine."""


CAUSES = {
    "slow disk": Cause(REPLACE, "{0} had a slow disk, as the warnings in its log show."),
    "bad release": Cause(ROLL_BACK, "A release on {0} had a bug, which raised an exception."),
    "bad config": Cause(REVERT, "A config change gave {0} a database host that doesn't exist."),
    "slow network": Cause(
        REPLACE,
        "{0} had a faulty network card. Its own spans were short, but the messages to and from it "
        "were slow.",
    ),
    "repeated calls": Cause(
        ROLL_BACK,
        "A release made {0} call the seats service eight times for each order. Every call was "
        "fast, but together they took too long.",
    ),
}


class Processed(Timer):
    """Fires when a machine has done its own work on a request."""

    caller: NodeId
    request: Work
    disk_ms: int


class Backend(Node):
    """A machine that answers requests by itself. `fault` is a key of `CAUSES`, or "none"."""

    service_ms: tuple[int, int]
    fault: str = "none"

    def on_check_health(self, src: NodeId, m: CheckHealth) -> None:
        """Pass the health check, whatever the fault."""
        self.send(src, Healthy(m.who))

    def on_work(self, src: NodeId, m: Work) -> None:
        """Begin to work on a request."""
        disk_ms = self.choose(range(550, 750)) if self.fault == "slow disk" else 0
        self.set_timer(Processed(src, m, disk_ms), disk_ms + self.choose(range(*self.service_ms)))

    def on_processed(self, t: Processed) -> None:
        """Fail the request, or go on with it."""
        if t.disk_ms:
            self.note("log", ("WARN", t.request.number, f"disk write took {t.disk_ms} ms"))
        if self.fault in ERRORS:
            self.respond(t.caller, t.request, ERRORS[self.fault])
        else:
            self.proceed(t.caller, t.request)

    def proceed(self, caller: NodeId, m: Work) -> None:
        """Continue after the machine's own work has succeeded."""
        self.respond(caller, m)

    def respond(self, caller: NodeId, m: Work, error: str = "") -> None:
        """Send a response, and log it."""
        self.note("log", ("ERROR" if error else "INFO", m.number, error or "done"))
        self.send(caller, Rejected(m, error) if error else Done(m))


class WebServer(Backend):
    """A machine that calls the seats service, and then the payment service."""

    orders: dict[int, tuple[NodeId, Work, list[NodeId]]] = volatile({})
    """For each order, its caller, its request and the machines that remain to be called."""

    def proceed(self, caller: NodeId, m: Work) -> None:
        """Choose a machine for each call, and make the first call."""
        lookups = REPEATED_CALLS if self.fault == "repeated calls" else 1
        calls = [self.choose(service) for service in [*[SEATS] * lookups, PAY]]
        self.orders[m.number] = (caller, m, calls)
        self.advance(m.number)

    def on_done(self, src: NodeId, m: Done) -> None:  # noqa: ARG002 - every handler gets it
        """Go on with the order."""
        self.advance(m.request.number)

    def on_rejected(self, src: NodeId, m: Rejected) -> None:
        """Fail the order."""
        self.advance(m.request.number, f"the call to {src} failed")

    def advance(self, number: int, error: str = "") -> None:
        """Make an order's next call, or respond if it is finished or has failed."""
        if number not in self.orders:
            return  # the order was lost in a restart
        caller, request, calls = self.orders.pop(number)
        if calls and not error:
            self.orders[number] = (caller, request, calls[1:])
            self.send(calls[0], Work(number, self.id))
        else:
            self.respond(caller, request, error)


def machines(fault: str = "none", machine: NodeId = "") -> list[Node]:
    """Return the six machines, one of which may have a fault."""
    services = ((WebServer, WEB, (8, 14)), (Backend, SEATS, (60, 80)), (Backend, PAY, (40, 60)))
    return [
        kind(name, service_ms=service_ms, fault=fault if name == machine else "none")
        for kind, names, service_ms in services
        for name in names
    ]


def healthy_shop(requests_per_s: float = 20, health_check_ms: int | None = 1_000) -> list[Node]:
    """Return all nodes. `monitor` gets no requests, and only runs the health checks."""
    return [
        Users("users", to=("lb",), requests_per_s=requests_per_s, timeout_ms=TIMEOUT_MS),
        RoundRobin("lb", servers=WEB),
        RoundRobin("monitor", servers=MACHINES, health_check_ms=health_check_ms),
        *machines(),
    ]


def set_fault(shop: EndlessWorld, fault: str = "none", machine: NodeId = "") -> None:
    """Give one machine of a running shop this fault, and remove any earlier fault."""
    for node in machines(fault, machine):
        shop.reconfigure(node)
    shop.apply(Heal())
    if fault == "slow network":
        for other in (name for name in shop.servers if name != machine):
            shop.apply(Link(machine, other, delay_ms=(250, 350)))
            shop.apply(Link(other, machine, delay_ms=(250, 350)))
