"""Poison request: one customer's requests crash every server that receives them."""

from clusterlab.core.node import NodeId
from clusterlab.interviews.incidents.building_blocks import both, change, web
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.load_balancing.messages import Work
from clusterlab.protocols.load_balancing.policies import RandomChoice
from clusterlab.protocols.load_balancing.server import Crashes

SERVERS = tuple(f"n{number}" for number in range(1, 9))
CUSTOMER = 17


class LoggingServer(Crashes):
    """A server that crashes on one customer's requests, and logs the customer's ID."""

    poison: int | None = None
    """The customer whose requests crash the server."""

    def on_work(self, src: NodeId, m: Work) -> None:
        """Handle a request, logging it first if it will crash the server."""
        if m.key == self.poison and not self.down:
            self.note("panic while handling a request from customer", m.key)
        super().on_work(src, m)


def scene(seed: int) -> Scene:
    servers = {"servers": 8, "server": LoggingServer, "service_ms": (5, 10), "repair_ms": 4_000}
    users = {"requests_per_s": 100, "keys": 50, "timeout_ms": 200, "attempts": 4}
    plan = [(4_000, change(*SERVERS, poison=CUSTOMER))]
    return web(seed, plan, users, servers, RandomChoice)


ADMIT_ALL = change("lb", closed_to=())
INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=9_000,
    actions={
        "block_customer_17": change("lb", closed_to=(CUSTOMER,)),
        "block_customer_8": change("lb", closed_to=(8,)),
        "shed_half": change("lb", admits=0.5),
        "more_retries": change("users", attempts=6),
        "roll_back": both(change(*SERVERS, poison=None), ADMIT_ALL),
        "faster_restarts": both(change(*SERVERS, repair_ms=2_000), ADMIT_ALL),
        "unblock_only": ADMIT_ALL,
    },
    settle_ms=3_000,
    measure_until_ms=10_000,
)
