"""A failover manager that health-checks the primary and promotes a standby when it fails.

Sources: Budhiraja, Marzullo, Schneider and Toueg, "The Primary-Backup Approach" (1993); Patroni's
documentation of `synchronous_mode`, which also tracks the standbys that are eligible for promotion;
and GitHub, "Availability this week" (2012), for flapping and the hold-down timer that limits it.

- `complete` lists the in-sync servers. With synchronous replication, they have every acknowledged
  write. Only these servers can be promoted. A server that recovers rejoins the list when the leader
  reports that it has caught up.
- To replace a leader, the manager closes its epoch. Each server stops accepting records from the
  old leader and reports where its log ends. The manager waits for all but one of the in-sync
  servers, and promotes the server with the most up-to-date log. It therefore tolerates one failure
  at a time.
- In a planned change (a switchover), the leader stops accepting requests and hands over once its
  successor has the whole log. No writes are lost, however large the replication lag is.

The manager is a single node, so there is no failover while it is down (see `raft_managers`). It
also can't distinguish a crashed leader from a partitioned leader that is still serving (see
`power_fencing` and `raft_managers`).
"""

from clusterlab.core.history import AdminOperation, Invoke, Invoked, Returned
from clusterlab.core.node import WORLD, Message, NodeId, Timer, durable, volatile
from clusterlab.protocols.failover.narrator import PromotionNarrator
from clusterlab.protocols.replicated_log import Controller, Lead, LeaderSilent, Led, LogEnd

STARTUP_TIMEOUT_FACTOR = 10
"""The factor by which the failure timeout is extended while the servers are starting up."""


class SwitchOver(AdminOperation):
    """An administrator's request to make `to` the leader without losing any writes."""

    to: NodeId

    required_cluster_example = "Asynchronous.group(2)"


class HandOver(Message, says="Stop taking requests, and bring {to} up to date"):
    """Manager to leader: stop accepting requests, and bring `to` fully up to date."""

    epoch: int
    to: NodeId


class HandedOver(Message, says="{to} has my whole log"):
    """Leader to manager: confirms that `to` has the whole log."""

    epoch: int
    to: NodeId


class StandbySilent(Timer, says="Suspect {node}, if it is a standby"):
    """Fires when the standby `node` hasn't replied within the failure timeout."""

    node: NodeId


class HoldDownOver(Timer, says="End the hold-down period"):
    """Fires when the hold-down period ends and roles may change again."""


class FailoverManager(Controller):
    """A manager that appoints a leader, and replaces it when it fails its health checks.

    Args:
        timeout_ms: The deadline for a health check reply. Later replies are ignored. If None, any
            reply counts as healthy.
        hold_down_ms: The minimum time between a promotion and the next automatic promotion,
            regardless of health checks.
        failback: Whether to switch back to the first of `members` as soon as it has caught up.
    """

    timeout_ms: int | None = None
    hold_down_ms: int = 0
    failback: bool = False

    complete: tuple[NodeId, ...] = durable(())  # the in-sync servers
    last: NodeId | None = volatile(None)  # the leader of the previous epoch
    transfer_to: NodeId | None = volatile(None)  # the target of a switchover in progress
    held: bool = volatile(False)

    narrator_class = PromotionNarrator

    def on_start(self) -> None:
        """Appoint the first member as leader, or keep the current leader after a restart."""
        if self.epoch == 0:
            self.epoch, self.complete = 1, self.members
            self.appoint(self.members[0])
            # Allow extra time for the first reply, because the servers may still be starting.
            for timer in (LeaderSilent(), *map(StandbySilent, self.members)):
                self.set_timer(timer, STARTUP_TIMEOUT_FACTOR * self.failure_timeout_ms)
        else:
            super().on_start()

    def announce(self) -> None:
        """Announce the leader to all servers. Their replies serve as health checks."""
        super().announce()
        if self.transfer_to is not None and self.leader is not None:
            self.send(self.leader, HandOver(self.epoch, self.transfer_to))

    def announcement(self) -> Message:
        """Return the message for the servers. A `Lead` also lists the leader's in-sync standbys."""
        if self.leader is None:
            return super().announcement()
        standbys = tuple(node for node in self.complete if node != self.leader)
        sent_ms = 0 if self.timeout_ms is None else self.now_ms
        return Lead(self.epoch, self.leader, standbys, sent_ms)

    # --- Health checks ---------------------------------------------------------------------------

    def on_led(self, src: NodeId, m: Led) -> None:
        """Process a health check reply, unless it missed the deadline."""
        if m.epoch != self.epoch or not self.is_in_time(m):
            return
        if src != self.leader:
            self.set_timer(StandbySilent(src), self.failure_timeout_ms)
            return
        self.set_timer(LeaderSilent(), self.failure_timeout_ms)
        caught_up = [node for node in m.standbys if node not in self.complete]
        self.complete = (*self.complete, *caught_up)
        for node in caught_up:  # from now on, the leader waits for this standby
            self.set_timer(StandbySilent(node), self.failure_timeout_ms)
        if self.failback and src != self.members[0] in self.complete and not self.held:
            self.start_switchover(self.members[0])

    def is_in_time(self, m: Led) -> bool:
        """Return whether the reply arrived within `timeout_ms`."""
        return self.timeout_ms is None or self.now_ms - m.sent_ms <= self.timeout_ms

    def on_leader_silent(self, t: LeaderSilent) -> None:
        """Close the unresponsive leader's epoch, unless the hold-down period is in effect."""
        if self.held:
            self.set_timer(LeaderSilent(), self.failure_timeout_ms)
        else:
            self.note("suspects", self.leader)
            self.close_epoch()

    def on_standby_silent(self, t: StandbySilent) -> None:
        """Start an epoch without the unresponsive standby, so that writes don't wait for it."""
        if t.node not in self.complete or t.node == self.leader or self.leader is None:
            return
        if self.held:
            self.set_timer(t, self.failure_timeout_ms)
        else:
            self.close_epoch()

    # --- Promotion -------------------------------------------------------------------------------

    def close_epoch(self) -> None:
        """Close the current epoch. Its leader remains eligible to lead the next epoch."""
        self.last = self.leader or self.last
        super().close_epoch()

    def on_log_end(self, src: NodeId, m: LogEnd) -> None:
        """Record where a server's log ends, if that server is in sync."""
        if src in self.complete:
            super().on_log_end(src, m)

    def has_enough_replies(self) -> bool:
        """Return whether at most one of the in-sync servers has yet to report its log."""
        return len(self.ends) >= max(1, len(self.complete) - 1)

    def pick(self) -> NodeId:
        """Return the server with the most up-to-date log, preferring the old leader in a tie."""
        furthest = max(self.ends.values())
        return self.last if self.last and self.ends.get(self.last) == furthest else super().pick()

    def appoint(self, node: NodeId) -> None:
        """Make `node` the leader.

        Only servers with the same log as `node` stay in the in-sync list.
        """
        if self.ends:
            leader_end = self.ends[node]
            self.complete = tuple(
                peer for peer in self.complete if self.ends.get(peer) == leader_end
            )
        self.transfer_to = None
        if self.hold_down_ms:
            self.held = True
            self.set_timer(HoldDownOver(), self.hold_down_ms)
        super().appoint(node)
        for server in self.complete:
            self.set_timer(StandbySilent(server), self.failure_timeout_ms)

    def on_hold_down_over(self, t: HoldDownOver) -> None:
        """Allow roles to change again."""
        self.held = False

    # --- Switchover ------------------------------------------------------------------------------

    invokable_operation_types = (SwitchOver,)

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Start the switchover that an administrator requested, if the target is in sync."""
        self.send(WORLD, Invoked(m.operation))
        to = getattr(m.operation, "to", None)
        if to in self.complete and self.leader is not None:
            self.start_switchover(to)
            self.send(WORLD, Returned("ok"))
        else:
            self.send(WORLD, Returned("fail", f"{to} has not caught up, or nobody leads"))

    def start_switchover(self, to: NodeId) -> None:
        """Ask the leader to hand over to `to`. The request is repeated with each heartbeat."""
        if to not in (self.transfer_to, self.leader):
            self.transfer_to = to
            self.announce()

    def on_handed_over(self, src: NodeId, m: HandedOver) -> None:
        """Appoint the new leader, now that the old leader has stopped and the logs match."""
        if m.epoch == self.epoch and m.to == self.transfer_to:
            self.epoch += 1
            self.ends = {}
            self.appoint(m.to)
