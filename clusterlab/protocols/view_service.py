"""Primary-backup replication in which a view service assigns the roles.

Source: lab 2 of DSLabs (Michael, Woos, Anderson, Ernst and Tatlock, "Teaching Rigorous Distributed
Systems With Efficient Model Checking", 2019), which is based on lab 2 of MIT 6.824 (2012).

- A view consists of a number, a primary and a backup. The service moves to the next view only after
  the primary or the backup has acknowledged that both know the current view. The service is
  therefore never more than one view ahead of the servers.
- Only the backup can become the next primary, because no other server has the state. A primary
  transfers its whole state to a new backup before it acknowledges the view.
- The primary forwards every operation, including reads, and replies only after the backup has
  accepted it. A backup accepts operations only from the primary of its own view. A primary that
  doesn't know that it has been replaced therefore can't reply to any client.
- A server that crashes loses everything except its incarnation number (`life`), and it may restart
  before the service notices the crash. When the incarnation changes, the service starts a new view.
  Messages from earlier incarnations are ignored, and a backup without the state never serves.

The service is a single node, and the view can't change while it is down. If the primary and the
backup both crash before a third server has the state, the system stops for good. Surviving that
would take more replicas. The protocol also assumes that a server never restarts with an empty disk
while messages from its previous incarnation are still in flight.
"""

from typing import Any, NamedTuple

from clusterlab.core.node import Message, Node, NodeId, Timer, durable, volatile
from clusterlab.protocols.client import Request
from clusterlab.protocols.records import (
    BACKUP,
    PRIMARY,
    TITLES,
    AuxiliaryNode,
    LogServer,
    Record,
    format_record_count,
)

__all__ = [
    "Forward",
    "Forwarded",
    "ServerSilent",
    "Stateless",
    "Transfer",
    "Transferred",
    "View",
    "ViewIs",
    "ViewPing",
    "ViewPingDue",
    "ViewServer",
    "ViewService",
]


class View(NamedTuple):
    """A numbered assignment of the primary and backup roles."""

    number: int = 0
    primary: NodeId | None = None
    backup: NodeId | None = None


class ViewPing(Message):
    """Server to service: a heartbeat with the server's acknowledged view and its incarnation."""

    number: int
    life: int = 1


class ViewIs(Message):
    """Service to server: the current view, addressed to the incarnation that sent the ping."""

    view: View
    life: int = 1


class Transfer(Message):
    """Primary to new backup: a state transfer that contains the whole log."""

    number: int
    log: tuple[Record, ...]
    life: int = 1


class Transferred(Message):
    """Backup to primary: confirms the state transfer."""

    number: int
    life: int = 1


class Stateless(Message):
    """Backup to primary: asks for the state.

    The primary resends the state even if an earlier incarnation of the backup had received it.
    """

    number: int
    life: int = 1


class Forward(Message):
    """Primary to backup: the record that follows the first `at` records."""

    number: int
    at: int
    record: Record


class Forwarded(Message):
    """Backup to primary: the number of records that the backup has stored."""

    number: int
    length: int
    life: int = 1


class ViewPingDue(Timer):
    """Fires when it is time to ping the service and resend unconfirmed messages."""


class ServerSilent(Timer):
    """Fires when no ping has arrived from `server` within the timeout."""

    server: NodeId


class ViewService(AuxiliaryNode):
    """The service that chooses the primary and backup of each view.

    Args:
        timeout_ms: How long to wait for a server's ping before declaring it dead.
    """

    timeout_ms: int = 200

    view: View = durable(View())
    known: bool = durable(True)  # whether the current view has been acknowledged
    lives: dict[NodeId, int] = durable({})  # server -> incarnation number
    alive: tuple[NodeId, ...] = volatile(())  # in order of arrival

    def on_start(self) -> None:
        """Assume that the current primary and backup are up until they time out."""
        for server in self.view[1:]:
            if server is not None:
                self.mark_alive(server)

    def mark_alive(self, server: NodeId) -> None:
        """Mark a server as up, and reset its timeout."""
        if server not in self.alive:
            self.alive = (*self.alive, server)
        self.set_timer(ServerSilent(server), self.timeout_ms)

    def on_view_ping(self, src: NodeId, m: ViewPing) -> None:
        """Process a server's heartbeat and view acknowledgment, and reply with the current view."""
        self.mark_alive(src)
        # The server may have crashed and restarted within the timeout, losing its state.
        lost_state = m.number == 0 and self.known and self.view.number > 1
        restarted = src in self.view[1:] and (lost_state or self.lives.get(src, m.life) != m.life)
        if restarted and src == self.view.primary:
            self.alive = tuple(server for server in self.alive if server != src)
            self.advance_view()
            if src == self.view.primary:
                return  # no other server has the state, so none can safely take over
            restarted = False
        if not restarted or self.may_advance_view():
            self.lives[src] = m.life
        if src in self.view[1:] and m.number == self.view.number:
            self.known = True
        self.advance_view(force=restarted)
        self.send(src, ViewIs(self.view, m.life))

    def on_server_silent(self, t: ServerSilent) -> None:
        """Declare a server dead after a timeout. A false positive only costs time."""
        self.alive = tuple(server for server in self.alive if server != t.server)
        self.advance_view()

    def advance_view(self, *, force: bool = False) -> None:
        """Move to the next view if the roles need to change and the current view is acknowledged.

        If `force` is True, start a new view even if the roles stay the same. This forces a state
        transfer to a backup that has restarted.
        """
        if not self.may_advance_view():
            return
        proposed = self.next_view()
        if (force or proposed[1:] != self.view[1:]) and proposed.primary is not None:
            self.view, self.known = proposed, False
            self.note("view", tuple(proposed))

    def may_advance_view(self) -> bool:
        """Return whether the current view is acknowledged, which allows the next view change."""
        return self.known

    def next_view(self) -> View:
        """Return the next view.

        If the primary has failed, the backup replaces it, because the backup has the state.
        """
        number, primary, backup = self.view
        if number == 0:
            return View(1, self.alive[0] if self.alive else None, None)
        if primary not in self.alive:
            primary = backup if backup in self.alive else None
            backup = None
        if backup not in self.alive:
            idle = [server for server in self.alive if server != primary]
            backup = idle[0] if idle else None
        return View(number + 1, primary, backup)

    def status(self) -> dict[str, Any]:
        return {"role": "manager", "epoch": self.view.number, "label": f"{self.view.primary}"}


class ViewServer(LogServer):
    """A server that acts as primary or backup, or stays idle, depending on the view.

    Args:
        service: The ID of the `ViewService`.
        ping_ms: The interval between pings. Keep it well below the service's `timeout_ms`.

    >>> [node.id for node in ViewServer.group(3)]
    ['n1', 'n2', 'n3', 'v']
    """

    service: NodeId = "v"
    ping_ms: int = 50

    view: View = volatile(View())
    epoch: int = volatile(0)  # the current view number
    has_state: bool = volatile(False)
    ready: bool = volatile(False)  # whether this view's backup has the state
    life: int = durable(0)  # the incarnation number, which is the only durable state
    backup_life: int = volatile(1)

    @classmethod
    def group(cls, size: int = 3, **options: Any) -> list[Node]:
        """Create `size` servers named n1, n2, ..., and their view service v."""
        servers = [cls(f"n{number}", **options) for number in range(1, size + 1)]
        return [*servers, ViewService("v")]

    def on_start(self) -> None:
        """Start a new incarnation with empty state, and ping the service."""
        self.life += 1
        self.reset_state()
        self.ping()

    def ping(self) -> None:
        """Ping the service. A view is acknowledged only after its backup has the state."""
        complete = self.ready if self.role == PRIMARY else self.has_state
        number = self.view.number if complete else max(0, self.view.number - 1)
        self.send(self.service, ViewPing(number, self.life))
        self.set_timer(ViewPingDue(), self.ping_ms)

    def on_view_ping_due(self, t: ViewPingDue) -> None:
        """Resend any unconfirmed messages, and ping the service."""
        if self.view.backup == self.id and not self.has_state and self.view.primary is not None:
            self.send(self.view.primary, Stateless(self.view.number, self.life))
        self.transfer_state()
        self.forward_next()
        self.ping()

    def on_view_is(self, src: NodeId, m: ViewIs) -> None:
        """Switch to the role that a new view assigns to this server."""
        view = View(*m.view)
        if view.number <= self.view.number or m.life != self.life:
            return
        if self.role == PRIMARY and view.primary != self.id:
            self.role = BACKUP
            self.redirect_clients(view.primary)
        self.view, self.epoch, self.ready = view, view.number, view.backup is None
        self.backup_life = 1  # until the backup reports its incarnation
        if view.primary == self.id and self.may_lead():
            self.become_primary()
        elif view.backup == self.id:
            self.has_state = False  # until the primary sends the state

    def may_lead(self) -> bool:
        """Return whether this server has the state, or this is the first view."""
        return self.has_state or self.view.number == 1

    def become_primary(self) -> None:
        """Become primary.

        All forwarded records are kept, because the old primary may have acknowledged them.
        """
        if self.role != PRIMARY:
            self.role, self.has_state = PRIMARY, True
            self.reset_state()
            self.note("leader", self.view.number)
        self.transfer_state()
        if self.view.backup is None:
            self.commit(len(self.log))
            self.ping()

    def transfer_state(self) -> None:
        """Send the state to the backup, unless the backup has already confirmed the transfer."""
        if self.role == PRIMARY and self.view.backup is not None and not self.ready:
            self.send(self.view.backup, Transfer(self.view.number, self.log, self.backup_life))

    def on_transfer(self, src: NodeId, m: Transfer) -> None:
        """Install the state from the primary, at most once per view."""
        is_recipient = self.view.backup == self.id and m.life == self.life
        if is_recipient and m.number == self.view.number:
            if not self.has_state:
                self.log, self.has_state = m.log, True
            self.send(src, Transferred(m.number, self.life))

    def on_stateless(self, src: NodeId, m: Stateless) -> None:
        """Send the state to a backup that is new or has restarted."""
        known = self.role == PRIMARY and m.number == self.view.number
        if known and m.life >= self.backup_life:
            self.ready, self.backup_life = False, m.life
            self.transfer_state()

    def on_transferred(self, src: NodeId, m: Transferred) -> None:
        """Acknowledge the view and start serving, now that the backup has the state."""
        if (m.number, m.life) == (self.view.number, self.backup_life) and not self.ready:
            self.ready = True
            self.ping()
            self.forward_next()

    # --- Operations ------------------------------------------------------------------------------

    def on_request(self, src: NodeId, m: Request) -> None:
        """Append a client's operation to the log and forward it. Reads are logged too."""
        if self.append_request(src, m, self.view.number, self.view.primary):
            self.forward_next()

    def forward_next(self) -> None:
        """Forward the first uncommitted record, or commit everything if there is no backup."""
        if self.role != PRIMARY or not self.ready:
            return
        if self.view.backup is None:
            self.commit(len(self.log))
        elif self.committed < len(self.log):
            record = self.log[self.committed]
            self.send(self.view.backup, Forward(self.view.number, self.committed, record))

    def on_forward(self, src: NodeId, m: Forward) -> None:
        """Append a record if it belongs to the current view and is next in order."""
        if m.number != self.view.number or self.view.backup != self.id or not self.has_state:
            return
        if m.at == len(self.log):
            self.log += (m.record,)
        self.send(src, Forwarded(m.number, len(self.log), self.life))

    def on_forwarded(self, src: NodeId, m: Forwarded) -> None:
        """Commit the records that the backup has stored."""
        now = (self.view.number, self.backup_life)
        if self.role == PRIMARY and (m.number, m.life) == now and m.length > self.committed:
            self.commit(min(m.length, len(self.log)))
            self.forward_next()

    def status(self) -> dict[str, Any]:
        role = self.role if self.id in self.view[1:] else "idle"
        return {
            "role": role,
            "title": TITLES.get(role),
            "epoch": self.view.number,
            "label": format_record_count(len(self.log)),
        }
