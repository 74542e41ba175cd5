"""Three places to keep session state: on one server, in an external store, or on every server.

Servers behind a load balancer are independent, while the members of a cluster share state. The
difference shows when a server crashes. Each response is the number of visits for the request's key,
so a returning user who gets 1 has lost their session.
"""

from collections.abc import Hashable
from typing import Any

from clusterlab.core.node import Message, NodeId, volatile
from clusterlab.protocols.load_balancing.messages import Done, Rejected, RequestNumbering, Work
from clusterlab.protocols.load_balancing.server import Server


class SessionIs(Message):
    """Replicates a session's visit count to the other members."""

    key: Hashable
    visits: int
    number: int


class SessionKnown(Message):
    """The acknowledgment of `SessionIs`."""

    number: int


class SessionServer(Server):
    """A server that keeps its users' sessions in memory."""

    visits: dict[Hashable, int] = volatile({})

    def compute_result(self, m: Work) -> Any:
        """Record a visit for the request's key, and return the visit count."""
        self.visits[m.key] = visits = self.visits.get(m.key, 0) + 1
        return visits


class StatelessServer(RequestNumbering, Server):
    """A stateless server that keeps sessions in `store`, a shared `SessionServer`."""

    store: NodeId
    asked: dict[int, tuple[NodeId, Work]] = volatile({})
    count: int = volatile(0)

    def finish(self, src: NodeId, m: Work) -> None:
        """Look up the session in the shared store before responding."""
        self.count = self.next_request_number(self.count)
        self.asked[self.count] = (src, m)
        self.send(self.store, Work(self.count, self.id, m.key))

    def on_done(self, src: NodeId, m: Done) -> None:
        """Forward the store's response to the user."""
        if m.request.number in self.asked:  # skip duplicates and replies from before a crash
            user, request = self.asked.pop(m.request.number)
            self.send(user, Done(request, m.value))

    def on_rejected(self, src: NodeId, m: Rejected) -> None:
        """Forward the store's error to the user."""
        if m.request.number in self.asked:
            user, request = self.asked.pop(m.request.number)
            self.send(user, Rejected(request, m.why))


class MemberServer(RequestNumbering, SessionServer):
    """A server that replicates each session change to another member before it responds."""

    members: tuple[NodeId, ...]
    unshared: dict[int, tuple[NodeId, Work, int]] = volatile({})
    """Finished requests whose session change hasn't been replicated yet."""
    count: int = volatile(0)

    def finish(self, src: NodeId, m: Work) -> None:
        """Replicate the session to the other members before responding."""
        visits = self.compute_result(m)
        self.count = self.next_request_number(self.count)
        self.unshared[self.count] = (src, m, visits)
        others = [name for name in self.members if name != self.id]
        self.broadcast(SessionIs(m.key, visits, self.count), others)

    def on_session_is(self, src: NodeId, m: SessionIs) -> None:
        """Store a session update from another member."""
        self.visits[m.key] = max(m.visits, self.visits.get(m.key, 0))
        self.send(src, SessionKnown(m.number))

    def on_session_known(self, src: NodeId, m: SessionKnown) -> None:
        """Respond to the user, now that a second member has the session."""
        if m.number in self.unshared:
            user, request, visits = self.unshared.pop(m.number)
            self.send(user, Done(request, visits))
