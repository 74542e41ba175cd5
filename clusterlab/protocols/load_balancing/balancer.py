"""The base class for load balancers: request forwarding and health checking.

A load-balancing policy is a subclass that implements one method, `pick` (see `policies.py`). Health
checking follows Envoy ("Health checking", "Panic threshold" and "Outlier detection" in its
documentation):

- **Health checks** probe each server periodically. A server that misses `misses_max` checks in a
  row gets no more requests.
- **Deep health checks** also probe the server's dependency. If a shared dependency fails, every
  server looks unhealthy at once.
- The **panic threshold** guards against that case. If the fraction of healthy servers falls below
  the threshold, the load balancer ignores health and uses all servers.
- **Outlier detection** watches real responses, and temporarily ejects a server after several
  consecutive errors.
- **Draining** is a manual step before stopping a server. The server gets no new requests but
  finishes those in flight (`Drain`, `Admit`).

Connections aren't modeled. A request sent to a crashed server still counts as in flight until the
server has failed its health checks, and the user finds out only by timing out.
"""

from typing import Any

from clusterlab.core.errors import BadValue
from clusterlab.core.history import AdminOperation, Invoke, Invoked, Returned
from clusterlab.core.node import WORLD, Node, NodeId, Timer, volatile
from clusterlab.protocols.load_balancing.messages import CheckHealth, Done, Healthy, Rejected, Work

HEALTHY_STATUS = {"role": "balancer"}
"""The load balancer's status while all servers are in rotation."""


class Drain(AdminOperation):
    """An operator's command to stop sending new requests to `server`."""

    server: NodeId


class Admit(AdminOperation):
    """An operator's command to put a drained server back into rotation."""

    server: NodeId


class CheckDue(Timer):
    """Starts the next round of health checks."""


class Readmit(Timer):
    """Fires when a server's ejection period ends."""

    server: NodeId


class Forgive(Timer):
    """Fires when an error should stop counting toward a server's load."""

    server: NodeId
    request: Work


class Balancer(Node):
    """A load balancer. Subclasses implement `pick` to choose a server for each request.

    Args:
        servers: The IDs of the backend servers.
        health_check_ms: The interval between health checks. None disables them.
        deep: Whether health checks include each server's dependency.
        misses_max: The number of consecutive health checks that a server may miss.
        panic: The panic threshold. Health is ignored if the healthy fraction falls below it.
        eject_after: The number of consecutive errors that ejects a server. None disables ejection.
        eject_ms: How long an ejected server stays out of rotation.
        error_penalty_ms: How long an error counts as an in-flight request, so that a server that
            fails fast doesn't look idle (Beyer et al., "Site Reliability Engineering", 2016,
            chapter 20).
    """

    servers: tuple[NodeId, ...]
    health_check_ms: int | None = None
    deep: bool = False
    misses_max: int = 2
    panic: float = 0.0
    eject_after: int | None = None
    eject_ms: int = 5_000
    error_penalty_ms: int | None = None

    up: tuple[NodeId, ...] = volatile(())
    """The servers that are in rotation."""
    in_flight: dict[NodeId, int] = volatile({})
    """The number of unanswered requests at each server."""
    missed: dict[NodeId, int] = volatile({})
    errors: dict[NodeId, int] = volatile({})
    ejected: set[NodeId] = volatile(set())
    drained: set[NodeId] = volatile(set())

    def __post_init__(self) -> None:
        if not self.servers or isinstance(self.servers, str):
            raise BadValue(
                f"{self} has servers={self.servers!r}. "
                "Pass a tuple of at least one node ID, such as servers=('n1', 'n2')."
            )

    def pick(self, m: Work) -> NodeId:
        """Choose a server from `self.up` for the request."""
        raise NotImplementedError(
            f"{type(self).__name__} has no pick method. Define `pick(self, m)` to choose a server."
        )

    def on_start(self) -> None:
        """Assume that all servers are healthy, and schedule the first health check."""
        self.up = self.servers
        self.in_flight = dict.fromkeys(self.servers, 0)
        self.missed = dict.fromkeys(self.servers, 0)
        self.errors = dict.fromkeys(self.servers, 0)
        if self.health_check_ms is not None:
            self.set_timer(CheckDue(), 0)

    # --- Requests and responses ---

    def on_work(self, src: NodeId, m: Work) -> None:
        """Forward a request to the server that the policy picks."""
        if not self.up:
            self.send(src, Rejected(m, "no server is well"))
            return
        server = self.pick(m)
        self.in_flight[server] += 1
        self.send(server, m)

    def on_done(self, src: NodeId, m: Done) -> None:
        """Forward a response to the user."""
        self.decrement_in_flight(src)
        if self.errors[src]:
            self.errors[src] = 0
        self.send(m.request.user, m)

    def on_rejected(self, src: NodeId, m: Rejected) -> None:
        """Forward an error to the user, and eject the server after too many errors."""
        if self.error_penalty_ms is None:
            self.decrement_in_flight(src)
        else:
            self.set_timer(Forgive(src, m.request), self.error_penalty_ms)
        self.errors[src] += 1
        if self.eject_after is not None and self.errors[src] >= self.eject_after:
            self.ejected.add(src)
            self.set_timer(Readmit(src), self.eject_ms)
            self.update_up_servers()
        self.send(m.request.user, m)

    def on_forgive(self, t: Forgive) -> None:
        """Stop counting an error as an in-flight request."""
        self.decrement_in_flight(t.server)

    def decrement_in_flight(self, server: NodeId) -> None:
        """Decrement a server's in-flight count. The count never drops below zero."""
        if self.in_flight[server]:
            self.in_flight[server] -= 1

    def on_readmit(self, t: Readmit) -> None:
        """Put an ejected server back into rotation."""
        self.ejected.discard(t.server)
        self.errors[t.server] = 0
        self.update_up_servers()

    # --- Health checks ---

    def on_check_due(self, t: CheckDue) -> None:
        """Send the next round of health checks.

        Servers that have missed too many checks are taken out of rotation.
        """
        self.update_up_servers()
        for server in self.servers:
            self.missed[server] += 1
            self.send(server, CheckHealth(self.id, self.deep))
        assert self.health_check_ms is not None
        self.set_timer(t, self.health_check_ms)

    def on_healthy(self, src: NodeId, m: Healthy) -> None:
        """Record a passed health check, and put the server back into rotation if it was down."""
        was_down = self.missed[src] > self.misses_max
        self.missed[src] = 0
        if was_down:
            self.in_flight[src] = 0  # the server lost its in-flight requests when it went down
            self.update_up_servers()

    def on_check_health(self, src: NodeId, m: CheckHealth) -> None:
        """Pass a client's health check if any server is in rotation."""
        if self.up:
            self.send(src, Healthy(m.who))

    def update_up_servers(self) -> None:
        """Put the healthy servers in rotation.

        If too few servers are healthy, use every server that isn't drained.
        """
        undrained = tuple(server for server in self.servers if server not in self.drained)
        healthy = tuple(
            server
            for server in undrained
            if self.missed[server] <= self.misses_max and server not in self.ejected
        )
        self.up = healthy if len(healthy) >= self.panic * len(undrained) else undrained

    # --- Operator commands ---

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Drain a server or put it back into rotation."""
        self.send(WORLD, Invoked(m.operation))
        server = getattr(m.operation, "server", None)
        if server not in self.servers:
            self.send(WORLD, Returned("fail", f"{server} is none of {', '.join(self.servers)}"))
            return
        if isinstance(m.operation, Drain):
            self.drained.add(server)
        else:
            self.drained.discard(server)
        self.update_up_servers()
        self.send(WORLD, Returned("ok"))

    def gauges(self) -> dict[str, Any]:
        if len(self.up) == len(self.servers):
            return HEALTHY_STATUS
        out = [server for server in self.servers if server not in self.up]
        return {"role": "balancer", "label": f"{len(out) if out[1:] else out[0]} out of rotation"}
