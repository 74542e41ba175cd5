"""Practical Byzantine Fault Tolerance (PBFT), in the order of the paper.

Source: Miguel Castro and Barbara Liskov, "Practical Byzantine Fault Tolerance", OSDI 1999.

Differences from the paper:

- The paper has exactly 3f + 1 replicas and quorums of 2f + 1. Here, any number of replicas works.
- Signatures are modeled (see `signatures`), and the optimizations of §5 are left out.
- The whole log is on disk, so a replica that crashes and restarts doesn't count as faulty.
- The executed requests stand for the service's state, so a checkpoint never discards them.
- The primary also runs the view-change timer, and stuck replicas ask for lost messages.

If the state machine raises a `TypeError`, the operation succeeds, and its result is the error's
text.
"""

from collections.abc import Collection, Sequence
from typing import Any, Self

from clusterlab.core.display import draw
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Message, Node, NodeId, durable, volatile
from clusterlab.core.spec import KeyValue, Rejection, Spec, try_apply
from clusterlab.protocols.byzantine import display
from clusterlab.protocols.byzantine.messages import (
    Certificate,
    Checkpoint,
    Commit,
    Forward,
    NewView,
    Prepare,
    PrePrepare,
    Reply,
    StateTransfer,
    Status,
    StatusDue,
    ViewChange,
    ViewTimeout,
    short_hash,
)
from clusterlab.protocols.byzantine.signatures import Signed
from clusterlab.protocols.client import Request


class PBFT(Node):
    """A PBFT replica. A group of n replicas tolerates f Byzantine replicas if n >= 3f + 1.

    The class reads from top to bottom:

    1. State and quorums (§3)
    2. Client requests (§4.1)
    3. Normal operation: pre-prepare, prepare and commit (§4.2)
    4. Checkpoints (§4.3)
    5. View changes (§4.4, §4.5.2)
    6. Retransmission

    Args:
        members: The IDs of all replicas, including this one.
        view_timeout_ms: How long a request may wait before this replica gives up on the primary.
        status_ms: How often a stuck replica asks for lost messages, or None for never.
        checkpoint_every: The number of requests between two checkpoints.
        spec: The replicated state machine.
        fixed_quorum: A quorum size to use instead of the correct one, for experiments.

    >>> [(replica.id, replica.f, replica.quorum) for replica in PBFT.group(4)][0]
    ('n1', 1, 3)
    """

    members: tuple[NodeId, ...]
    view_timeout_ms: int = 500
    status_ms: int | None = 200
    checkpoint_every: int = 5
    spec: Spec = KeyValue()
    fixed_quorum: int | None = None

    # --- 1. State and quorums (§3) ----------------------------------------------------------------

    view: int = durable(0)
    is_active: bool = durable(True)  # False while the replica is changing to `view`

    # The messages of the current view, by sequence number.
    accepted: dict[int, PrePrepare] = durable({})
    prepares: dict[int, set[Signed]] = durable({})
    commits: dict[int, set[Signed]] = durable({})
    committed: set[int] = durable(set())

    prepared: dict[int, Certificate] = durable({})  # from the latest view that prepared each number
    executed: tuple[Signed | None, ...] = durable(())  # executed[0] has sequence number 1
    machine: Any = durable(None)
    results: dict[NodeId, tuple[int, Any]] = durable({})  # client -> latest serial and result

    checkpoints: set[Signed] = durable(set())  # Checkpoint messages after the stable checkpoint
    checkpoint: tuple[Signed, ...] = durable(())  # the proof of the stable checkpoint
    view_changes: dict[NodeId, ViewChange] = durable({})  # the latest from each replica
    new_view: NewView | None = durable(None)

    waiting: tuple[Signed, ...] = volatile(())  # requests that are not yet executed, oldest first
    is_timing: bool = volatile(False)
    failed_views: int = volatile(0)  # view changes since the last executed request

    @classmethod
    def group(cls, size: int = 4, **options: Any) -> list[Self]:
        """Create the replicas n1, n2, ... of one cluster, all with the same options."""
        if options.get("fixed_quorum") not in (None, *range(1, size + 1)):
            raise ScenarioError(f"A quorum of {size} replicas must have a size from 1 to {size}.")
        members = tuple(f"n{i}" for i in range(1, size + 1))
        return [cls(name, members=members, **options) for name in members]

    @property
    def f(self) -> int:
        """The largest number of replicas that may be faulty."""
        return (len(self.members) - 1) // 3

    @property
    def quorum(self) -> int:
        """The number of replicas that must agree before anything is decided."""
        return self.fixed_quorum or self.quorum_size(len(self.members), self.f)

    def quorum_size(self, n: int, f: int) -> int:
        """The smallest size at which any two quorums share an honest replica."""
        # Two quorums of size q share at least 2q - n replicas, and that must be more than f.
        return (n + f) // 2 + 1

    @property
    def peers(self) -> tuple[NodeId, ...]:
        """The other replicas."""
        return tuple(member for member in self.members if member != self.id)

    def primary(self, view: int) -> NodeId:
        """The primary of a view. The role rotates, so there is no election to manipulate."""
        return self.members[view % len(self.members)]

    def on_start(self) -> None:
        """Create the state machine, and restart the timers after a crash."""
        if not self.executed:
            self.machine = self.spec.initial()
        if self.status_ms is not None:
            self.set_timer(StatusDue(), self.status_ms)
        self.count_view_changes()

    def on_message(self, src: NodeId, m: Message) -> None:
        """Accept requests from anyone, but all other messages only from replicas."""
        if isinstance(m, Request) or (src in self.members and not isinstance(m, Reply)):
            super().on_message(src, m)

    def multicast(self, m: Message) -> None:
        """Send a message to the other replicas, and then handle it here as well."""
        self.broadcast(m, self.peers)
        self.on_message(self.id, m)

    # --- 2. Client requests (§4.1) ----------------------------------------------------------------

    def on_request(self, src: NodeId, m: Request) -> None:
        """Repeat the reply to a retry, or else see to it that the request gets executed."""
        request = Signed(src, m)
        if not self.is_authentic(request):
            return
        if not self.is_new(request):
            self.send(src, Reply(*self.results[src], self.view))
            return
        if self.id != self.primary(self.view):
            self.send(self.primary(self.view), Forward(request))
        self.wait_for(request)

    def on_forward(self, src: NodeId, m: Forward) -> None:
        """Handle a request that a backup has passed on."""
        if self.is_authentic(m.request) and self.is_new(m.request):
            self.wait_for(m.request)

    def is_authentic(self, request: Signed | None) -> bool:
        """Whether a client has really signed a request. The null request needs no signature."""
        return request is None or (request.is_valid(Request) and request.signer not in self.members)

    def is_new(self, request: Signed) -> bool:
        """Whether a request has yet to be executed."""
        return bool(request.message.serial > self.results.get(request.signer, (-1, None))[0])

    def wait_for(self, request: Signed) -> None:
        """Remember a request, and give the primary a limited time to get it executed."""
        if request not in self.waiting:
            self.waiting += (request,)
        if self.is_active:
            self.start_timer()
            self.propose()

    # --- 3. Normal operation (§4.2) ---------------------------------------------------------------

    def propose(self) -> None:
        """On the primary, assign the next sequence numbers to the waiting requests."""
        if not self.is_active or self.id != self.primary(self.view):
            return
        for request in self.waiting:
            seq = max([self.stable, *self.accepted]) + 1
            is_assigned = any(m.request == request for m in self.accepted.values())
            if not is_assigned and self.is_in_window(seq):
                self.multicast(PrePrepare(self.view, seq, request))

    def on_pre_prepare(self, src: NodeId, m: PrePrepare) -> None:
        """Phase 1: accept the primary's assignment, and tell the other replicas about it."""
        if reason := self.rejection_reason(src, m):
            self.note("rejects", reason)
            return
        self.accepted[m.seq] = m
        if src != self.id:  # the PrePrepare itself is the primary's vote
            self.multicast(Prepare(m.view, m.seq, m.digest))
        self.advance(m.seq)

    def rejection_reason(self, src: NodeId, m: PrePrepare) -> str:
        """Return the reason to reject a PrePrepare, or "" if there is none."""
        if m.view != self.view or not self.is_active:
            return f"view {m.view} is not its current view"
        if src != self.primary(m.view):
            return f"{src} is not the primary of view {m.view}"
        if not self.is_authentic(m.request):
            return "the request doesn't have a client's signature"
        # Without a window, a faulty primary could use up the sequence numbers.
        if not self.is_in_window(m.seq):
            return f"sequence number {m.seq} is outside its window"
        if self.conflicts(m):
            return f"it has already accepted another request for sequence number {m.seq}"
        return ""

    def conflicts(self, m: PrePrepare) -> bool:
        """Whether this replica has accepted a different request for the same sequence number."""
        return self.accepted.get(m.seq, m) != m

    def on_prepare(self, src: NodeId, m: Prepare) -> None:
        """Phase 2: record which request another backup has accepted."""
        if m.view == self.view and self.is_in_window(m.seq) and src != self.primary(m.view):
            self.prepares.setdefault(m.seq, set()).add(Signed(src, m))
            self.advance(m.seq)

    def is_prepared(self, m: PrePrepare, prepares: Sequence[Signed]) -> bool:
        """Whether a quorum has accepted the same assignment: the primary and enough backups."""
        expected = Prepare(m.view, m.seq, m.digest)
        backups = {vote.signer for vote in prepares if vote.message == expected}
        return len(backups | {self.primary(m.view)}) >= self.quorum

    def on_commit(self, src: NodeId, m: Commit) -> None:
        """Phase 3: record that another replica is prepared."""
        if m.view == self.view and self.is_in_window(m.seq):
            self.commits.setdefault(m.seq, set()).add(Signed(src, m))
            self.advance(m.seq)

    def is_committed(self, m: PrePrepare) -> bool:
        """Whether a quorum is prepared, so that every later view must keep this assignment."""
        expected = Commit(m.view, m.seq, m.digest)
        voters = {vote.signer for vote in self.commits.get(m.seq, ()) if vote.message == expected}
        return len(voters) >= self.quorum

    def advance(self, seq: int) -> None:
        """Move a request on to its next phase, if enough matching votes have arrived."""
        m = self.accepted.get(seq)
        if m is None or seq in self.committed:
            return
        if self.has_prepared(m):
            if self.is_committed(m):
                self.committed.add(seq)
                self.execute_committed()
            return
        prepares = tuple(sorted(self.prepares.get(seq, ()), key=repr))
        if self.is_prepared(m, prepares):
            self.prepared[seq] = Certificate(Signed(self.primary(m.view), m), prepares)
            self.multicast(Commit(m.view, seq, m.digest))

    def has_prepared(self, m: PrePrepare) -> bool:
        """Whether this replica holds a certificate for a PrePrepare."""
        return m.seq in self.prepared and self.prepared[m.seq].pre_prepare.message == m

    def execute_committed(self) -> None:
        """Execute the committed requests in the order of their sequence numbers."""
        while (seq := len(self.executed) + 1) in self.committed:
            self.execute(self.accepted[seq].request)

    def execute(self, request: Signed | None) -> None:
        """Apply the next request and reply to its client. A duplicate changes nothing."""
        self.executed += (request,)
        if request is not None and self.is_new(request):
            self.machine, result = try_apply(self.spec, self.machine, request.message.operation)
            if isinstance(result, Rejection) and result.error == "TypeError":
                result = result.reason  # the result of an unknown operation is the error's text
            self.results[request.signer] = (request.message.serial, result)
            self.send(request.signer, Reply(request.message.serial, result, self.view))
            self.stop_waiting()
        if len(self.executed) % self.checkpoint_every == 0:
            self.multicast(Checkpoint(len(self.executed), short_hash(self.executed)))

    def stop_waiting(self) -> None:
        """Forget the executed requests, and restart the timer if the oldest one is among them."""
        # Only the oldest counts, or a primary could ignore one client while serving the others.
        if self.is_active and self.waiting and not self.is_new(self.waiting[0]):
            self.failed_views = 0
            self.stop_timer()
        self.waiting = tuple(filter(self.is_new, self.waiting))
        if self.is_active and self.waiting:
            self.start_timer()

    # --- 4. Checkpoints (§4.3) --------------------------------------------------------------------

    @property
    def stable(self) -> int:
        """The sequence number of the stable checkpoint, which is the low water mark."""
        return _seq_of(self.checkpoint)

    def is_in_window(self, seq: int, low: int | None = None) -> bool:
        """Whether a sequence number is between the low and the high water mark."""
        return 0 < seq - (self.stable if low is None else low) <= 2 * self.checkpoint_every

    def on_checkpoint(self, src: NodeId, m: Checkpoint) -> None:
        """Count the replicas that have reached the same state."""
        if self.is_in_window(m.seq):
            self.checkpoints.add(Signed(src, m))
            proof = tuple(sorted(vote for vote in self.checkpoints if vote.message == m))
            if self.is_checkpoint_proof(proof):
                self.stabilize(proof)
                self.propose()

    def is_checkpoint_proof(self, proof: tuple[Signed, ...]) -> bool:
        """Whether a quorum has signed the same checkpoint. The initial state needs no proof."""
        if not self.are_signed(proof, Checkpoint) or len({vote.message for vote in proof}) > 1:
            return False
        return not proof or len({vote.signer for vote in proof}) >= self.quorum

    def are_signed(self, votes: Collection[Signed], kind: type[Message]) -> bool:
        """Whether these forwarded messages are of the right class, and were signed by replicas."""
        return all(vote.is_valid(kind) and vote.signer in self.members for vote in votes)

    def stabilize(self, proof: tuple[Signed, ...]) -> None:
        """Adopt a newer stable checkpoint, and discard the messages that it makes unnecessary."""
        low = _seq_of(proof)
        if low <= self.stable:
            return
        self.checkpoint = proof
        self.checkpoints = {vote for vote in self.checkpoints if vote.message.seq > low}
        self.committed = {seq for seq in self.committed if seq > low}
        for log in (self.accepted, self.prepares, self.commits, self.prepared):
            for seq in [seq for seq in log if seq <= low]:
                del log[seq]

    def on_state_transfer(self, src: NodeId, m: StateTransfer) -> None:
        """Catch up to a stable checkpoint. The proof makes it safe to trust a single sender."""
        expected = Checkpoint(len(m.executed), short_hash(m.executed))
        if (
            m.checkpoint
            and self.is_checkpoint_proof(m.checkpoint)
            and m.checkpoint[0].message == expected
        ):
            self.stabilize(m.checkpoint)
            for request in m.executed[len(self.executed) :]:
                self.execute(request)
            self.execute_committed()
            self.propose()

    # --- 5. View changes (§4.4, §4.5.2) -----------------------------------------------------------

    def start_timer(self) -> None:
        """Start the timer unless it is running. Each failed view doubles the timeout."""
        if not self.is_timing:
            self.is_timing = True
            self.set_timer(ViewTimeout(), self.view_timeout_ms * 2**self.failed_views)

    def stop_timer(self) -> None:
        """Stop the timer."""
        self.is_timing = False
        self.cancel_timer(ViewTimeout())

    def on_view_timeout(self, t: ViewTimeout) -> None:
        """Give up on the current primary."""
        self.change_view(self.view + 1)

    def change_view(self, view: int) -> None:
        """Stop taking part in earlier views, and tell everyone what this replica has prepared."""
        self.reset_for_view(view)
        self.failed_views += 1
        certificates = tuple(self.prepared[seq] for seq in sorted(self.prepared))
        self.multicast(ViewChange(view, self.checkpoint, certificates))

    def reset_for_view(self, view: int) -> None:
        """Leave the current view. Only the certificates in `prepared` outlive it."""
        self.view, self.is_active = view, False
        self.accepted, self.prepares, self.commits, self.committed = {}, {}, {}, set()
        self.stop_timer()

    def on_view_change(self, src: NodeId, m: ViewChange) -> None:
        """Record that a replica wants a new view."""
        if not self.is_valid_view_change(m):
            self.note("rejects", "the proofs in the ViewChange are invalid")
        elif m.view > self.view_changes.get(src, ViewChange(0)).view:
            self.view_changes[src] = m
            self.count_view_changes()

    def is_valid_view_change(self, m: ViewChange) -> bool:
        """Whether a ViewChange proves all of its claims."""
        if not self.is_checkpoint_proof(m.checkpoint):
            return False
        return all(
            signed.is_valid(PrePrepare)
            and signed.signer == self.primary(signed.message.view)
            and signed.message.view < m.view
            and self.is_in_window(signed.message.seq, _seq_of(m.checkpoint))
            and self.are_signed(prepares, Prepare)
            and self.is_prepared(signed.message, prepares)
            for signed, prepares in m.prepared
        )

    def count_view_changes(self) -> None:
        """Join a view change that an honest replica wants, and finish one that a quorum wants."""
        views = sorted((m.view for m in self.view_changes.values()), reverse=True)
        # It takes f + 1 replicas, so the faulty ones can't force a view change on their own.
        if len(views) > self.f and views[self.f] > self.view:
            self.change_view(views[self.f])
        elif not self.is_active and sum(view >= self.view for view in views) >= self.quorum:
            self.start_timer()  # the new primary may be faulty too
            votes = sorted(Signed(*v) for v in self.view_changes.items() if v[1].view == self.view)
            if self.id == self.primary(self.view) and len(votes) >= self.quorum:
                self.multicast(
                    NewView(self.view, tuple(votes), self.new_view_pre_prepares(self.view, votes))
                )

    def new_view_pre_prepares(
        self, view: int, view_changes: Collection[Signed]
    ) -> tuple[Signed, ...]:
        """Return the PrePrepares with which a view must begin.

        A committed request was prepared by a quorum, which shares an honest replica with the
        senders of `view_changes`. That request therefore keeps its sequence number.
        """
        low = max(_seq_of(vote.message.checkpoint) for vote in view_changes)
        prepared = [c.pre_prepare.message for vote in view_changes for c in vote.message.prepared]
        # If several views have prepared the same sequence number, the latest view wins.
        requests = {m.seq: m.request for m in sorted(prepared, key=lambda m: m.view)}
        return tuple(
            Signed(self.primary(view), PrePrepare(view, seq, requests.get(seq)))
            for seq in range(low + 1, max(requests, default=0) + 1)
        )

    def on_new_view(self, src: NodeId, m: NewView) -> None:
        """Enter a new view, and run the three phases again for the requests carried over."""
        if m.view < self.view or (m.view == self.view and self.is_active):
            return
        if src != self.primary(m.view) or not self.is_valid_new_view(m):
            self.note("rejects", "the NewView doesn't follow from a quorum of ViewChanges")
            return
        if m.view > self.view:
            self.reset_for_view(m.view)
        self.is_active, self.new_view = True, m
        self.stop_timer()
        if self.waiting:
            self.start_timer()
        self.stabilize(max((vote.message.checkpoint for vote in m.view_changes), key=_seq_of))
        for signed in m.pre_prepares:
            if signed.message.seq > self.stable:
                self.on_pre_prepare(src, signed.message)
        self.propose()

    def is_valid_new_view(self, m: NewView) -> bool:
        """Whether the new primary has done its job honestly. Every backup repeats its work."""
        votes = m.view_changes
        return (
            self.are_signed(votes, ViewChange)
            and len({vote.signer for vote in votes}) >= self.quorum
            and all(
                v.message.view == m.view and self.is_valid_view_change(v.message) for v in votes
            )
            and m.pre_prepares == self.new_view_pre_prepares(m.view, votes)
        )

    # --- 6. Retransmission ------------------------------------------------------------------------

    def on_status_due(self, t: StatusDue) -> None:
        """If any work is unfinished, tell the other replicas how far this one has come."""
        if not self._is_idle():
            self.broadcast(self._progress(), self.peers)
        assert self.status_ms is not None
        self.set_timer(StatusDue(), self.status_ms)

    def _is_idle(self) -> bool:
        is_behind = not 0 <= len(self.executed) - self.stable < self.checkpoint_every
        is_busy = self.waiting or self.accepted.keys() - frozenset(self.committed)
        return self.is_active and not is_behind and not is_busy

    def _progress(self) -> Status:
        executed, committed = len(self.executed), frozenset(self.committed)
        return Status(self.view, self.is_active, self.stable, executed, committed)

    def on_status(self, src: NodeId, m: Status) -> None:
        """Send another replica the messages from this one that it seems to lack."""
        if min(m.stable, m.executed) < self.stable <= len(self.executed):
            self.send(src, StateTransfer(self.checkpoint, self.executed[: self.stable]))
        for vote in sorted((v for v in self.checkpoints if v.signer == self.id), key=repr):
            self.send(src, vote.message)
        if (m.view, m.is_active) == (self.view, True):
            for seq in sorted(self.accepted.keys() - m.committed):
                self.resend(src, self.accepted[seq])
        elif m.view <= self.view:
            if self.id in self.view_changes:
                self.send(src, self.view_changes[self.id])
            if self.is_active and self.new_view and self.id == self.primary(self.view):
                self.send(src, self.new_view)
        elif self._is_idle() and self._has_missed_view_change(src, m):
            self.send(src, self._progress())  # an idle replica wouldn't otherwise ask for it

    def _has_missed_view_change(self, src: NodeId, m: Status) -> bool:
        return not m.is_active and m.view > self.view_changes.get(src, ViewChange(0)).view

    def resend(self, dst: NodeId, m: PrePrepare) -> None:
        """Repeat this replica's votes for one request."""
        is_primary = self.id == self.primary(m.view)
        self.send(dst, m if is_primary else Prepare(m.view, m.seq, m.digest))
        if self.has_prepared(m):
            self.send(dst, Commit(m.view, m.seq, m.digest))

    # --- Views and explanations -------------------------------------------------------------------

    def status(self) -> dict[str, Any]:
        return display.status(self)

    def drawing(self) -> list[draw.Figure]:
        return display.figures(self)

    def describe_change(self, name: str, before: Self) -> str:
        return display.describe_change(name, before, self)


def _seq_of(proof: tuple[Signed, ...]) -> int:
    """The sequence number of the checkpoint that these messages prove."""
    return int(proof[0].message.seq) if proof else 0
