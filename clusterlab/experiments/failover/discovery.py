"""How long it takes clients to find the new primary after a failover."""

from collections.abc import Iterable, Sequence

from clusterlab.core.node import Node
from clusterlab.experiments.base import Check, Comparison, Experiment
from clusterlab.experiments.failover.recovery import FAILURE_TIMEOUT_MS, FailoverRun, FailoverSetup
from clusterlab.protocols.client import Client
from clusterlab.protocols.failover import discovery

TTL_MS = 5_000


def discovery_setup(name: str, client: type[Client], *guides: Node) -> FailoverSetup:
    """Return a setup with a primary, a hot standby and nodes that point clients to the primary."""
    listeners = tuple(node.id for node in guides)
    manager_options = {"failure_timeout_ms": FAILURE_TIMEOUT_MS, "listeners": listeners}

    def nodes() -> list[Node]:
        return [
            *discovery.Reachable.group(
                2, manager_class=discovery.Announcer, manager_options=manager_options
            ),
            *guides,
        ]

    return FailoverSetup(name, nodes, client, listeners)


class DiscoveryRun(FailoverRun):
    """Measures how long a client needs to find the new primary."""

    columns = ("downtime (ms)", "redirect (ms)")


class FindingThePrimary(Comparison):
    """Compare a list of all servers, a floating IP address, and DNS."""

    name = "finding-the-primary"

    def __init__(self, ttl_ms: int = TTL_MS) -> None:
        """`ttl_ms` is the time to live (TTL) of the DNS record."""
        self.ttl_ms = ttl_ms

    def parts(self) -> Sequence[Experiment]:
        dns = f"DNS with a {self.ttl_ms / 1000:g} s TTL"
        return [
            DiscoveryRun(discovery_setup("list of all servers", Client)),
            DiscoveryRun(
                discovery_setup("floating IP", discovery.OneAddress, discovery.Address("address"))
            ),
            DiscoveryRun(
                discovery_setup(
                    dns, discovery.OneName, discovery.NameServer("dns", ttl_ms=self.ttl_ms)
                )
            ),
        ]

    def compare(self) -> Iterable[Check]:
        _, address, dns = (run.recovery for run in self.runs)
        detail = f"{address.redirect_ms:.0f} ms after the backup took over"
        yield Check(
            "with a floating IP, the client reconnects quickly", address.redirect_ms < 500, detail
        )
        ok = address.redirect_ms < dns.redirect_ms < self.ttl_ms + 500
        detail = f"{dns.redirect_ms:.0f} ms after the backup took over"
        yield Check("with DNS, the client uses the cached address until it expires", ok, detail)
