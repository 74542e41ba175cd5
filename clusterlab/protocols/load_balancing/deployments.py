"""Rolling deployments: drain a server, upgrade it, and put it back into rotation.

- `Drain` and `Admit` are operator commands for the load balancer. A drained server gets no new
  requests but finishes those in flight, as with HAProxy's `set server ... state drain` or
  Kubernetes readiness.
- `Install` writes a new version to a `Versioned` server's disk. The server runs that version after
  its next restart.

During a deployment, old and new versions run side by side, and each must be able to read the
other's data. A format change therefore takes two deployments: the first teaches every server to
read the new format, and the second starts writing it ("Ensuring rollback safety during
deployments", Amazon Builders' Library).
"""

from typing import Any

from clusterlab.core.history import AdminOperation, Invoke, Invoked, Returned
from clusterlab.core.node import WORLD, Message, NodeId, durable, volatile
from clusterlab.protocols.load_balancing.messages import Rejected, Work
from clusterlab.protocols.load_balancing.server import Server
from clusterlab.protocols.load_balancing.users import Users


class Version(Message):
    """A software version, described by its externally visible behavior."""

    number: int = 1
    reads: int = 1
    """The newest session format that this version can read."""
    writes: int = 1
    """The session format that this version writes."""
    broken: bool = False
    """Whether this version fails every request while still passing health checks."""


class Install(AdminOperation):
    """An operator's command to install a version, which takes effect at the next restart."""

    version: Version


class Versioned(Server):
    """A server that runs the version that was installed when it started.

    A request's key is a pair: the user, and the format of that user's session.
    """

    installed: Version = durable(Version())
    runs: Version = volatile(Version())
    errors: int = volatile(0)
    """The number of requests that have failed since the server started."""
    served: int = volatile(0)

    def on_start(self) -> None:
        """Run the currently installed version."""
        super().on_start()
        self.runs = self.installed

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Install a version, to be run after the next restart."""
        self.send(WORLD, Invoked(m.operation))
        if isinstance(m.operation, Install):
            self.installed = m.operation.version
            self.send(WORLD, Returned("ok"))
        else:
            self.send(WORLD, Returned("fail", "a server can only Install(...)"))

    def finish(self, src: NodeId, m: Work) -> None:
        """Respond, or return an error if this version is broken or can't read the session."""
        is_too_new = isinstance(m.key, tuple) and m.key[1] > self.runs.reads
        if self.runs.broken or is_too_new:
            self.errors += 1
            reason = "a session in an unknown format" if is_too_new else "an error in the program"
            self.send(src, Rejected(m, reason))
        else:
            self.served += 1
            super().finish(src, m)

    def compute_result(self, m: Work) -> Any:
        """Return the format of the session that is sent back to the user."""
        return self.runs.writes

    def gauges(self) -> dict[str, Any]:
        return {**super().gauges(), "label": f"version {self.runs.number}"}


class Customers(Users):
    """A population of `keys` returning users.

    Each request carries the session that its user last received.
    """

    sessions: dict[int, int] = volatile({})
    """The format of each user's session."""

    def issue_request(self, m: Work) -> None:
        """Send a request with its user's session. New users start with the oldest format."""
        user = m.key if isinstance(m.key, int) else 0
        super().issue_request(Work(m.number, m.user, (user, self.sessions.get(user, 1)), m.work))

    def succeeded(self, m: Work, value: Any) -> None:
        """Save the session that came with the response."""
        if isinstance(m.key, tuple):
            self.sessions[m.key[0]] = value
        super().succeeded(m, value)
