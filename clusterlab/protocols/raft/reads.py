"""Linearizable reads that bypass the log: ReadIndex and leases.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", 2014, §6.4 and §6.4.1. The name
ReadIndex comes from etcd.

Differences from the dissertation:

- The heartbeats that confirm leadership are separate messages with a round number, because an
  AppendReply doesn't identify the request that it answers.
- For the same reason, a leader that uses leases sends such a message with every regular heartbeat.
"""

from clusterlab.core.node import Message, NodeId, Timer, volatile
from clusterlab.core.spec import is_read_only, try_apply
from clusterlab.protocols.client import Refused, Request, reply_with
from clusterlab.protocols.raft.check_quorum import CheckQuorum
from clusterlab.protocols.raft.messages import LEADER, HeartbeatDue
from clusterlab.protocols.raft.server import Raft


class Heartbeat(Message, says="Do I still lead term {term}? (round {round})"):
    """Sent by the leader before it serves reads, to confirm that it is still the leader."""

    term: int
    round: int


class HeartbeatReply(Message, says="I'm in term {term} (round {round})"):
    """The reply to Heartbeat. `round` proves that the reply was sent after that round started.

    It is 0 if the heartbeat was from an earlier term.
    """

    term: int
    round: int


class ReadIndex(Raft):
    """A server that serves reads from its state machine after confirming its leadership."""

    # The pending read of each client. Reads that arrive during a round are all served by the next
    # round.
    reads_waiting: dict[NodeId, Request] = volatile({})
    reads_in_round: dict[NodeId, Request] = volatile({})
    read_round: int = volatile(0)
    read_replies: set[NodeId] = volatile(set())

    def on_request(self, src: NodeId, m: Request) -> None:
        """Serve reads without the log, and pass writes on to the log."""
        if self.role != LEADER or not is_read_only(self.spec, m.operation):
            super().on_request(src, m)
            return
        reason = self.validate_command(m.operation)
        if reason is not None:
            self.send(src, Refused(m.serial, reason))
        else:
            self.queue_read(src, m)

    def queue_read(self, client: NodeId, m: Request) -> None:
        """Queue a read. Only a round that starts after the read has arrived can confirm it."""
        self.reads_waiting[client] = m
        if not self.reads_in_round:
            self.process_queued_reads()

    def may_read(self) -> bool:
        """Whether the leader's commit index covers all entries committed in earlier terms."""
        # §6.4: "If the leader has not yet marked an entry from its current term committed, it waits
        # until it has done so."
        return self.term_at(self.commit_index) == self.current_term

    def process_queued_reads(self) -> None:
        """Start one round of heartbeats for all queued reads."""
        if self.reads_waiting and self.may_read():
            # §6.4: "The leader saves its current commit index in a local variable readIndex." That
            # is unnecessary here, because entries are applied as soon as they are committed.
            self.reads_in_round, self.reads_waiting = self.reads_waiting, {}
            self.start_read_round()
            self.send_read_heartbeats()
            self.count_replies()  # in a single-server cluster, the leader is a majority

    def start_read_round(self) -> None:
        """Start a new round, in which the leader counts as the first reply."""
        self.read_round += 1
        self.read_replies = {self.id}

    def send_read_heartbeats(self) -> None:
        """Send this round's heartbeat to the servers that haven't replied yet."""
        # §6.4: "It issues a new round of heartbeats and waits for their acknowledgments from a
        # majority of the cluster."
        missing = [peer for peer in self.peers if peer not in self.read_replies]
        self.broadcast(Heartbeat(self.current_term, self.read_round), missing)

    def on_heartbeat(self, src: NodeId, m: Heartbeat) -> None:
        """Reply to a heartbeat. A deposed leader learns the newer term from the reply."""
        if self.is_current(m.term):
            self.follow(src)
        # A restart resets `read_round`, so a round of an earlier term must not be confirmed. Its
        # sender may lead the current term too, and use the same number for a later read.
        self.send(src, HeartbeatReply(self.current_term, m.round if self.is_current(m.term) else 0))

    def on_heartbeat_reply(self, src: NodeId, m: HeartbeatReply) -> None:
        """Record a reply that belongs to the current round."""
        if self.is_current(m.term) and self.role == LEADER and m.round == self.read_round:
            self.read_replies.add(src)
            self.count_replies()

    def count_replies(self) -> None:
        """Finish the round if a majority has confirmed this server's leadership."""
        # §6.4: "Once these acknowledgments are received, the leader knows that there could not have
        # existed a leader for a greater term at the moment it sent the heartbeats."
        if self.reads_in_round and self.is_quorum(self.read_replies):
            self.finish_read_round()

    def finish_read_round(self) -> None:
        """Serve this round's reads, and start the next round if more reads are queued."""
        reads, self.reads_in_round = self.reads_in_round, {}
        self.serve_reads(reads)
        self.process_queued_reads()

    def serve_reads(self, reads: dict[NodeId, Request]) -> None:
        """Serve reads from the state machine, which has applied every committed entry."""
        assert self.last_applied == self.commit_index
        for client, m in reads.items():
            _, result = try_apply(self.spec, self.machine, m.operation)
            self.send(client, reply_with(m.serial, result))

    def commit(self, index: int) -> None:
        """Commit entries, and start any reads that were waiting for this term's first commit."""
        super().commit(index)
        if self.role == LEADER and not self.reads_in_round:
            self.process_queued_reads()

    def on_heartbeat_due(self, t: HeartbeatDue) -> None:
        """Send the regular heartbeats, and resend any unanswered heartbeats for pending reads."""
        super().on_heartbeat_due(t)
        if self.role == LEADER and self.reads_in_round:
            self.send_read_heartbeats()

    def clear_leader_state(self) -> None:
        """Clear the leader's state, including pending reads. Clients retry with the next leader."""
        super().clear_leader_state()
        self.reads_waiting, self.reads_in_round, self.read_replies = {}, {}, set()


class LeaseOver(Timer, says="Let the lease expire"):
    """The lease requested in this round has expired."""

    round: int = 0


class LeaseReads(ReadIndex, CheckQuorum):
    """A server that serves reads immediately while its lease rules out any other leader.

    Every heartbeat renews the lease, which lasts `lease_ms` (120 by default) from when it was sent.
    If a round trip plus `heartbeat_ms` takes longer than that, the lease has gaps, in which
    reads are as slow as with `ReadIndex`. To close them, raise `election_timeout_ms`.

    Args:
        clock_rate_bound: The maximum ratio between the speeds of any two clocks in the cluster. If
            clocks drift more than this, reads may be stale. No other safety guarantee of Raft
            depends on clocks.
    """

    clock_rate_bound: float = 1.25

    lease_began_ms: int | None = volatile(None)  # when the lease's round started, on this clock
    leased: bool = volatile(False)  # whether a majority has replied in a round that hasn't expired
    _lease_round: int = volatile(0)  # the latest such round
    # Rounds overlap on a slow network. For each unexpired round: its start, and who has replied.
    _rounds: dict[int, tuple[int, frozenset[NodeId]]] = volatile({})
    _reads_since: int = volatile(0)  # the first round that can confirm `reads_in_round`

    delay_range_settings = ("election_timeout_ms",)
    _leases_before_reads = True  # if False, renewals begin with the server's first read

    def on_start(self) -> None:
        """Start as if this server had just heard from a leader.

        The leader may still hold a lease from before this server crashed.
        """
        super().on_start()
        self.record_leader_contact()

    @property
    def lease_ms(self) -> int:
        """The duration of a lease on this server's clock."""
        # §6.4.1: the lease extends to "start + election timeout / clock drift bound". Until then,
        # even the fastest follower clock hasn't reached the minimum election timeout.
        return int(self.election_timeout_ms[0] / self.clock_rate_bound)

    def has_lease(self) -> bool:
        """Whether this server holds a valid lease, so that no other server can be leader."""
        # Both the clock and a timer end the lease: a paused process may handle a read before its
        # timer fires, and the clock may be set back. A leadership transfer ends leases for the rest
        # of the term, because its TimeoutNow can start an election at any time.
        return (
            self.leased
            and self.lease_began_ms is not None
            and self.now_ms < self.lease_began_ms + self.lease_ms
            and self.released_term < self.current_term
        )

    def process_queued_reads(self) -> None:
        """If the lease is valid, serve the queued reads immediately. Otherwise, start a round."""
        if self.has_lease() and self.may_read():
            reads, self.reads_waiting = self.reads_waiting, {}
            self.serve_reads(reads)
        else:
            super().process_queued_reads()

    def start_read_round(self) -> None:
        """Start a round for the reads that found no lease."""
        super().start_read_round()
        self._reads_since = self.read_round
        self._request_lease()

    def on_heartbeat_due(self, t: HeartbeatDue) -> None:
        """Send the regular heartbeats, and start a round that renews the lease."""
        if self.role == LEADER and (self._reads_since or self._leases_before_reads):
            self.read_round += 1
            self._request_lease()
            if not self.reads_in_round:  # otherwise, `ReadIndex` sends them
                self.send_read_heartbeats()
        super().on_heartbeat_due(t)

    def _request_lease(self) -> None:
        """Measure this round's lease from now, before its heartbeats are sent."""
        self._rounds[self.read_round] = (self.now_ms, frozenset())
        self.set_timer(LeaseOver(self.read_round), self.lease_ms)
        self._record_grant(self.id, self.read_round)

    def send_read_heartbeats(self) -> None:
        """Send this round's heartbeat to every server."""
        self.broadcast(Heartbeat(self.current_term, self.read_round), self.peers)

    def on_heartbeat_reply(self, src: NodeId, m: HeartbeatReply) -> None:
        """Count a reply toward its round's lease, and toward the reads that came before it."""
        if self.is_current(m.term) and m.round in self._rounds:
            self._record_grant(src, m.round)
        if m.round >= self._reads_since:
            super().on_heartbeat_reply(src, HeartbeatReply(m.term, self.read_round))

    def _record_grant(self, server: NodeId, number: int) -> None:
        """Acquire a round's lease once a majority will ignore candidates until it expires."""
        began_ms, granted = self._rounds[number]
        granted |= {server}
        self._rounds[number] = (began_ms, granted)
        if number > self._lease_round and self.is_quorum(granted):
            self.leased, self.lease_began_ms, self._lease_round = True, began_ms, number

    def on_lease_over(self, t: LeaseOver) -> None:
        """Forget an expired round, and give up the lease unless a later round has renewed it."""
        self._rounds.pop(t.round, None)
        if self._lease_round not in self._rounds:
            self.leased, self.lease_began_ms = False, None

    def clear_leader_state(self) -> None:
        """Clear the leader's state, and give up the lease."""
        super().clear_leader_state()
        for number in self._rounds:
            self.cancel_timer(LeaseOver(number))
        self.leased, self.lease_began_ms, self._rounds = False, None, {}
