"""The base class for state-based CRDTs: apply updates locally, gossip the state, and merge.

A data type defines which fields are replicated, how an operation changes them, and how `merge`
combines those fields with another replica's. Lost, delayed and duplicated messages do no harm,
because merging is idempotent and every replica keeps gossiping its full state periodically.

Sources: Shapiro, Preguiça, Baquero and Zawirski, "Conflict-free Replicated Data Types", 2011,
section 2 (state-based objects); Almeida, Shoker and Baquero, "Delta State Replicated Data Types",
2018 (`send_deltas`).

There are two limitations. A replica that loses its disk must rejoin under a new ID, or it would
reuse its update numbers. Deltas aren't acknowledged, so a lost delta is repaired only by the next
full state.
"""

from collections.abc import Iterable
from typing import Any, ClassVar, Self, TypeAlias

from clusterlab.core.display import draw
from clusterlab.core.history import Invoke, Invoked, Outcome, Returned
from clusterlab.core.node import WORLD, Message, Node, NodeId, Timer, durable, volatile
from clusterlab.core.spec import Read
from clusterlab.protocols.client import Refused, Reply, Request

Payload: TypeAlias = tuple[Any, ...]
"""The replicated fields in message form. A dict is sent as its pairs, and a set as its items."""


class Merge(Message):
    """A replica's state, and the number of updates it has seen from each replica."""

    state: Payload
    seen: tuple[tuple[NodeId, int], ...]

    def __str__(self) -> str:
        """Show the state as `merge` receives it, such as `Merge({'n1': 2, 'n2': 0})`."""
        return f"Merge({', '.join(map(_format_field, self.state))})"


class GossipDue(Timer):
    """Starts the next round of gossip."""


class Replica(Node):
    """One of several replicas that all accept updates.

    Args:
        members: The IDs of all replicas, including this one.
        gossip_ms: The interval at which the full state is sent to a random peer.
        send_deltas: Whether to broadcast only the changes after an update, instead of the full
            state.
    """

    members: tuple[NodeId, ...]
    gossip_ms: int = 200
    send_deltas: bool = False

    seen: dict[NodeId, int] = durable({})  # replica -> the number of its updates seen here
    sessions: dict[NodeId, int] = durable({})  # client -> the serial of its latest update here
    shown: Any = volatile(None)  # the value that a read returns

    replicated_fields: ClassVar[tuple[str, ...]] = ()
    """The names of the replicated fields, in the order in which `merge` takes them."""

    @classmethod
    def group(cls, size: int = 3, **options: Any) -> list[Self]:
        """Create the replicas n1, n2, ... with the same options."""
        members = tuple(f"n{i}" for i in range(1, size + 1))
        return [cls(name, members=members, **options) for name in members]

    # --- Methods that each data type implements ---

    def apply_update(self, operation: Message) -> str:
        """Apply an update locally. Return "" on success, or the reason for rejecting it."""
        raise NotImplementedError

    def merge(self, *theirs: Any) -> None:
        """Merge another replica's fields into the local state."""
        raise NotImplementedError

    def value(self) -> Any:
        """Return the value that a read sees."""
        raise NotImplementedError

    # --- Updates and reads ---

    def perform(self, operation: Message) -> tuple[Outcome, Any]:
        """Perform an operation locally, whether or not other replicas are reachable."""
        if isinstance(operation, Read):
            return "ok", self.shown
        before = self.payload
        if reason := self.apply_update(operation):
            return "fail", reason
        self.seen[self.id] = self.seen.get(self.id, 0) + 1
        self.refresh_value()
        self.propagate(self.others, before if self.send_deltas else None)
        return "ok", None

    def refresh_value(self) -> None:
        """Recompute the value for reads, in a form that can be sent in a message."""
        value = self.value()
        has_items = isinstance(value, Iterable) and not isinstance(value, str | dict)
        self.shown = tuple(sorted(value, key=str)) if has_items else value

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Perform an operation invoked directly, as in `cluster.invoke("n1", Add(1))`."""
        self.send(WORLD, Invoked(m.operation))
        self.send(WORLD, Returned(*self.perform(m.operation)))

    def on_request(self, src: NodeId, m: Request) -> None:
        """Perform a client's request.

        An update that is retried at the same replica is applied only once.
        """
        if not isinstance(m.operation, Read) and m.serial <= self.sessions.get(src, 0):
            self.send(src, Reply(m.serial, None))
            return
        outcome, value = self.perform(m.operation)
        if outcome == "fail":
            self.send(src, Refused(m.serial, value))
            return
        if not isinstance(m.operation, Read):
            self.sessions[src] = m.serial
        self.send(src, Reply(m.serial, value))

    # --- Replication ---

    @property
    def others(self) -> tuple[NodeId, ...]:
        """The IDs of the other replicas."""
        return tuple(member for member in self.members if member != self.id)

    @property
    def payload(self) -> Payload:
        """The replicated fields in message form."""
        return tuple(_as_value(getattr(self, name)) for name in self.replicated_fields)

    def propagate(self, others: tuple[NodeId, ...], before: Payload | None = None) -> None:
        """Send the state to `others`. If `before` is given, send only the changes since then."""
        if before is None:
            self.broadcast(Merge(self.payload, tuple(sorted(self.seen.items()))), others)
            return
        self.broadcast(Merge(self.delta_since(before), ()), others)

    def delta_since(self, before: Payload) -> Payload:
        """Return the delta since `before`, which is enough for a peer that was up to date."""
        return tuple(
            tuple(item for item in now if item not in then) if isinstance(now, tuple) else now
            for now, then in zip(self.payload, before, strict=True)
        )

    def on_merge(self, src: NodeId, m: Merge) -> None:
        """Merge another replica's state, which may be stale or a duplicate."""
        own = (getattr(self, name) for name in self.replicated_fields)
        # A defaultdict counts as a dict.
        kinds = (dict if isinstance(field, dict) else type(field) for field in own)
        self.merge(*(kind(value) for kind, value in zip(kinds, m.state, strict=True)))
        for replica, seen in m.seen:
            self.seen[replica] = max(seen, self.seen.get(replica, 0))
        self.refresh_value()

    def on_start(self) -> None:
        """Compute the initial value, and schedule the first round of gossip."""
        self.refresh_value()
        if self.others:
            self.set_timer(GossipDue(), self.gossip_ms)

    def on_gossip_due(self, t: GossipDue) -> None:
        """Send the full state to a random peer."""
        self.propagate((self.choose(self.others),))
        self.set_timer(GossipDue(), self.gossip_ms)

    def status(self) -> dict[str, Any]:
        label = ", ".join(self.shown) or "empty" if type(self.shown) is tuple else str(self.shown)
        return {"role": "replica", "epoch": 0, "label": label}

    def describe_change(self, name: str, before: Self) -> str | None:
        if name == "shown" and self.shown != before.shown:
            return f"now shows {self.status()['label']}"
        return (
            "" if name in ("shown", "seen", "sessions") else super().describe_change(name, before)
        )

    def drawing(self) -> list[draw.Figure]:
        return [draw.Value("value", self.shown)]


def _as_value(field: Any) -> Any:
    if isinstance(field, dict):
        return tuple(sorted(field.items()))
    return tuple(sorted(field)) if isinstance(field, set | frozenset) else field


def _format_field(part: Any) -> str:
    """Format a field as a number, a dict or a set.

    A tuple of pairs is shown as a dict, unless a pair ends in a string. In that case, the pairs are
    shown as the items of a set.
    """
    if not isinstance(part, tuple):
        return repr(part)
    if all(type(item) is tuple and len(item) == 2 and type(item[1]) is not str for item in part):
        return repr(dict(part))
    return f"{{{', '.join(map(repr, part))}}}"
