"""A Chubby-style lock service with sessions, leases and fencing tokens.

Sources: Burrows, "The Chubby Lock Service for Loosely-Coupled Distributed Systems" (2006), §2.4
(sequencers) and §2.8 (sessions and KeepAlives), and Gray and Cheriton, "Leases: An Efficient
Fault-Tolerant Mechanism for Distributed File Cache Consistency" (1989).

- A session expires `lease_ms` after the service received its last KeepAlive, measured on the
  service's clock. The session's lock is then released, so a crashed client can't hold the lock
  forever.
- The client measures the lease on its own clock, starting when it *sent* the request, and shortens
  the lease by `drift` to allow for clocks that run at different rates. The client therefore stops
  using the lock before another client can acquire it. The clocks don't have to agree on the time of
  day.
- When the client's lease runs out, its session is in jeopardy. The client stops using the lock, but
  keeps sending KeepAlives for `grace_ms`. If the service was only slow or restarting, the session
  continues.
- Each grant of the lock comes with a fencing token (a sequencer in Chubby), which is a number
  higher than all earlier tokens. The holder includes the token in every request to the protected
  resource. A lease alone isn't enough, because the holder may be paused between checking its lease
  and using the resource.

Unlike Chubby, which runs Paxos on five replicas, this service is a single node. It could be
replicated by making it the state machine of a Raft group. After a restart, the service keeps its
sessions and its lock, and gives every session a full lease, because it doesn't know how much time
was left.
"""

from abc import abstractmethod
from typing import Any, NamedTuple, Self

from clusterlab.core.display import draw
from clusterlab.core.node import Message, Node, NodeId, Timer, durable, volatile
from clusterlab.protocols.records import AuxiliaryNode

__all__ = [
    "GraceOver",
    "KeepAlive",
    "KeepAliveDue",
    "KeptAlive",
    "Lease",
    "LeaseOver",
    "LockBusy",
    "LockClient",
    "LockService",
    "LockTaken",
    "OpenSession",
    "SessionLost",
    "SessionOpened",
    "TakeLock",
]


class Lease(NamedTuple):
    """The interval, on a node's own clock, during which it believes that it holds the lock."""

    start_ms: int
    until_ms: int


class OpenSession(Message, says="Open a session for me"):
    """Client to service: requests a new session. `sent_ms` is the time on the client's clock."""

    sent_ms: int


class SessionOpened(Message, says="Your session is {session}, with a lease of {lease_ms} ms"):
    """Service to client: the new session's number, and a lease that starts at `sent_ms`."""

    session: int
    sent_ms: int
    lease_ms: int


class KeepAlive(Message, says="Renew my lease"):
    """Client to service: asks to renew the session's lease."""

    session: int
    sent_ms: int


class KeptAlive(Message, says="Your lease is renewed for {lease_ms} ms"):
    """Service to client: a renewed lease that starts at `sent_ms`."""

    session: int
    sent_ms: int
    lease_ms: int


class SessionLost(Message, says="Your session has expired"):
    """Service to client: the session has expired, and any lock that it held is released."""

    session: int


class TakeLock(Message, says="Give me the lock"):
    """Client to service: tries to acquire the lock."""

    session: int


class LockTaken(Message, says="You have the lock, with token {token}"):
    """Service to client: grants the lock, with its fencing token."""

    session: int
    token: int


class LockBusy(Message, says="Another server has the lock"):
    """Service to client: another session holds the lock."""

    session: int


class KeepAliveDue(Timer, says="Ask to renew the lease"):
    """Fires when it is time to send the next KeepAlive."""


class LeaseOver(Timer, says="Notice that the lease has run out"):
    """Fires when the lease runs out without being renewed."""


class GraceOver(Timer, says="Give up on the session"):
    """Fires when the grace period ends without a reply from the service."""


class LockService(AuxiliaryNode):
    """A service that manages one lock and its clients' sessions.

    Args:
        lease_ms: How long a session lasts without a KeepAlive.
    """

    lease_ms: int = 400

    epoch_name_in_views = "token"

    sessions: dict[int, NodeId] = durable({})
    opened: int = durable(0)
    holder: int | None = durable(None)  # the session that holds the lock
    token: int = durable(0)  # the most recently issued fencing token
    ends: dict[int, int] = volatile({})  # session -> expiry time on the service's clock

    def on_start(self) -> None:
        """Give every session a full lease, because the expiry times don't survive a restart."""
        self.ends = dict.fromkeys(self.sessions, self.now_ms + self.lease_ms)

    def expire_session(self) -> None:
        """Remove all expired sessions, and release the lock if one of them holds it."""
        for session in [number for number, end in self.ends.items() if end <= self.now_ms]:
            del self.ends[session], self.sessions[session]
            if self.holder == session:
                self.holder = None

    def check_session(self, src: NodeId, session: int) -> bool:
        """Return whether `src` has this session open. If not, also send `SessionLost` to `src`."""
        self.expire_session()
        if self.sessions.get(session) == src:
            return True
        self.send(src, SessionLost(session))
        return False

    def on_open_session(self, src: NodeId, m: OpenSession) -> None:
        """Open a session. Any earlier session of the same client is left to expire."""
        self.expire_session()
        self.opened += 1
        self.sessions[self.opened] = src
        self.ends[self.opened] = self.now_ms + self.lease_ms
        self.send(src, SessionOpened(self.opened, m.sent_ms, self.lease_ms))

    def on_keep_alive(self, src: NodeId, m: KeepAlive) -> None:
        """Renew the session's lease, unless it has already expired."""
        if self.check_session(src, m.session):
            self.ends[m.session] = self.now_ms + self.lease_ms
            self.send(src, KeptAlive(m.session, m.sent_ms, self.lease_ms))

    def on_take_lock(self, src: NodeId, m: TakeLock) -> None:
        """Grant the lock if it is free. A retry from the current holder gets the same token."""
        if not self.check_session(src, m.session):
            return
        if self.holder is None:
            self.holder = m.session
            self.token = self.next_token(src)
            self.note("granted", (src, self.token))
        if self.holder == m.session:
            self.send(src, LockTaken(m.session, self.token))
        else:
            self.send(src, LockBusy(m.session))

    def next_token(self, src: NodeId) -> int:
        """Return the next fencing token, which is higher than all earlier tokens."""
        return self.token + 1

    def describe_change(self, name: str, before: Self) -> str:
        if name == "token" and self.token != before.token and self.holder is not None:
            return f"grants the lock to {self.sessions[self.holder]} with token {self.token}"
        if name == "sessions" and len(self.sessions) < len(before.sessions):
            return "ends a session whose lease has expired"
        return ""

    def status(self) -> dict[str, Any]:
        owner = self.sessions.get(self.holder) if self.holder is not None else None
        label = f"held by {owner}" if owner else "free"
        return {"role": "lock", "epoch": self.token, "label": label}

    def drawing(self) -> list[draw.Figure]:
        if self.holder is None:
            return [draw.Lease("lock", None)]
        holder, expires = self.sessions.get(self.holder), self.ends.get(self.holder)
        return [draw.Lease("lock", holder, self.token, expires)]


class LockClient(Node):
    """A node that keeps a session alive and acquires the lock whenever it is free.

    Subclasses implement `locked` and `unlocked`. Each lease on the lock is recorded in the trace as
    a `lease` note.

    Args:
        service: The ID of the `LockService`.
        keep_alive_ms: The interval between KeepAlives. Keep it well below the lease duration.
        drift: The maximum difference between two clocks' rates. For example, 0.1 means 10%.
        grace_ms: How long to keep trying to renew the session after its lease has run out.
    """

    service: NodeId = "lock"
    keep_alive_ms: int = 100
    drift: float = 0.1
    grace_ms: int = 1000

    session: int | None = volatile(None)
    token: int | None = volatile(None)  # the fencing token, while this node holds the lock
    until_ms: int = volatile(0)  # the lease's expiry time on this node's clock
    asked_ms: int = volatile(0)  # when it began to ask for its session

    @abstractmethod
    def locked(self, token: int) -> None:
        """Called when this node acquires the lock."""

    @abstractmethod
    def unlocked(self) -> None:
        """Called when this node has lost the lock, or can no longer be sure that it holds it."""

    def has_lease(self) -> bool:
        """Return whether this node still holds the lock, assuming clock drift is within bounds."""
        return self.token is not None and self.now_ms < self.until_ms

    def open_session(self) -> None:
        """Request a new session, which starts without the lock."""
        self._forget_session()
        self.send(self.service, OpenSession(self.now_ms))
        self.set_timer(KeepAliveDue(), self.keep_alive_ms)

    def give_up_lock(self) -> None:
        """Let the session expire, and leave the lock to the other nodes for `grace_ms`."""
        self._forget_session()
        self.unlocked()
        self.set_timer(KeepAliveDue(), self.grace_ms)

    def _forget_session(self) -> None:
        self.session = self.token = None
        self.asked_ms = self.now_ms
        self.cancel_timer(LeaseOver())
        self.cancel_timer(GraceOver())

    def on_session_opened(self, src: NodeId, m: SessionOpened) -> None:
        """Start the session's first lease, and try to acquire the lock."""
        if self.session is None and self.asked_ms <= m.sent_ms <= self.now_ms:
            self.session = m.session
            self.extend_lease(m.sent_ms, m.lease_ms)
            self.send(self.service, TakeLock(m.session))

    def on_kept_alive(self, src: NodeId, m: KeptAlive) -> None:
        """Extend the lease, and try to acquire the lock if this node doesn't hold it."""
        if m.session == self.session:
            self.extend_lease(m.sent_ms, m.lease_ms)
            if self.token is None:
                self.send(self.service, TakeLock(m.session))

    def on_lock_taken(self, src: NodeId, m: LockTaken) -> None:
        """Start using the lock, unless the lease has already expired."""
        if m.session == self.session and self.token is None and self.now_ms < self.until_ms:
            self.token = m.token
            self.note("lease", Lease(self.now_ms, self.until_ms))
            self.locked(m.token)

    def on_lock_busy(self, src: NodeId, m: LockBusy) -> None:
        """Do nothing. The client tries again after the next KeepAlive."""

    def extend_lease(self, sent_ms: int, lease_ms: int) -> None:
        """Extend the lease, counting from when the request was sent and allowing for drift."""
        until_ms = sent_ms + self.usable_lease_ms(lease_ms)
        if until_ms > self.until_ms and until_ms > self.now_ms:
            self.until_ms = until_ms
            if self.token is not None:
                self.note("lease", Lease(self.now_ms, until_ms))
            self.set_timer(LeaseOver(), until_ms - self.now_ms)
            self.cancel_timer(GraceOver())

    def usable_lease_ms(self, lease_ms: int) -> int:
        """Return how much of a lease is safe to use after allowing for clock drift."""
        return int(lease_ms * (1 - self.drift))

    def on_lease_over(self, t: LeaseOver) -> None:
        """Put the session in jeopardy: stop using the lock until the service responds."""
        self.note("jeopardy", self.session)
        self.token = None
        self.unlocked()
        self.set_timer(GraceOver(), self.grace_ms)

    def on_grace_over(self, t: GraceOver) -> None:
        """Abandon the old session and open a new one."""
        self.open_session()

    def on_session_lost(self, src: NodeId, m: SessionLost) -> None:
        """Open a new session to replace the expired session."""
        if m.session == self.session:
            held_lock = self.token is not None
            self.open_session()
            if held_lock:
                self.unlocked()

    def on_keep_alive_due(self, t: KeepAliveDue) -> None:
        """Send a KeepAlive, or retry opening a session if the last attempt got no reply."""
        if self.session is None:
            # On a slow network, the reply to an earlier attempt may still come, and it counts.
            self.send(self.service, OpenSession(self.now_ms))
        else:
            self.send(self.service, KeepAlive(self.session, self.now_ms))
        self.set_timer(KeepAliveDue(), self.keep_alive_ms)
