"""Causal contexts: a write replaces only the versions that its client has read.

A read returns the values along with a **context**, a version vector that records each client's
latest write among those values. The client passes the context back with its next write. If neither
of two writes has seen the other, the store keeps both as **siblings** and returns both to the next
reader.

Sources: DeCandia et al., "Dynamo", 2007, section 4.4; Preguiça et al., "Dotted Version Vectors:
Logical Clocks for Optimistic Replication", 2010.

Unlike in Dynamo, vectors have one entry per client instead of one per coordinator. With an entry
per coordinator, concurrent writes through the same server appear to be ordered, and the first is
lost. (Dotted version vectors fix this while keeping vectors short.) With an entry per client, a
client must read its own last write before writing again, because its next write supersedes the
previous write. Overlapping quorums guarantee this, but sloppy quorums don't.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Self

from clusterlab.core.node import Message, NodeId, volatile
from clusterlab.core.spec import Get, Put
from clusterlab.protocols.client import Client, Reply
from clusterlab.protocols.dynamo.store import Job, QuorumStore
from clusterlab.protocols.dynamo.versions import Order, Vector, Version, descends


class Found(Message):
    """The result of a read: the values of all siblings, and the context for the next write."""

    values: tuple[Any, ...]
    context: Vector


class PutAfter(Put):
    """Write `value`, replacing the versions that `context` covers."""

    context: Vector = ()


class ContextStore(QuorumStore):
    """A store that keeps each version until it is overwritten by a client that has read it.

    With `order="clock"`, the store ignores contexts and the last write wins.
    """

    order: Order = "vector"

    def add_version(self, stored: tuple[Version, ...], new: Version) -> Iterable[Version]:
        """Return the versions to keep when `new` arrives at a replica that holds `stored`."""
        if any(descends(old.vector, new.vector) for old in stored):
            return stored
        return (*(old for old in stored if not descends(new.vector, old.vector)), new)

    def causal_context(self, versions: tuple[Version, ...]) -> Mapping[NodeId, int]:
        """Return the context for a read: each client's latest write among `versions`."""
        seen: dict[NodeId, int] = {}
        for version in versions:
            for writer, count in version.vector:
                seen[writer] = max(count, seen.get(writer, 0))
        return seen

    def store_versions(self, key: str, versions: tuple[Version, ...]) -> None:
        """Add the versions one at a time.

        The stored versions are kept sorted, so that replicas with the same versions compare equal.
        """
        if self.order != "vector":
            super().store_versions(key, versions)
            return
        for new in versions:
            kept = self.add_version(self.versions.get(key, ()), new)
            self.versions[key] = tuple(sorted({*kept}, key=lambda version: version.tag))

    def new_version(self, job: Job, known: tuple[Version, ...]) -> Version:
        """Create a version that replaces exactly the versions that its client has seen."""
        if self.order != "vector":
            return super().new_version(job, known)
        assert isinstance(job.operation, Put)
        seen = dict(job.operation.context if isinstance(job.operation, PutAfter) else ())
        seen[job.client] = job.serial
        tag = (sum(seen.values()), job.client, job.serial)
        return Version(job.operation.value, tag, tuple(sorted(seen.items())))

    def result(self, found: tuple[Version, ...]) -> Found:
        """Return all values, along with the context that the next write must carry."""
        values = tuple(version.value for version in found)
        return Found(values, tuple(sorted(self.causal_context(found).items())))


class Shopper(Client):
    """A client that adds items to a shared shopping cart.

    `Put("cart", "pen")` reads the cart, merges its siblings, adds the pen, and writes the result
    back with the context from the read.
    """

    found: Found | None = volatile(None)

    def begin(self, operation: Message) -> None:
        """Discard the previous read, because every operation starts with a new read."""
        self.found = None
        super().begin(operation)

    def request_payload(self) -> Message:
        """Return the next request: first a read, and then, for a `Put`, the updated cart."""
        assert isinstance(self.operation, Get | Put)
        if isinstance(self.operation, Get) or self.found is None:
            return Get(self.operation.key)
        cart = tuple(sorted({*merge_carts(self.found.values), self.operation.value}))
        return PutAfter(self.operation.key, cart, self.found.context)

    def on_reply(self, src: NodeId, m: Reply) -> None:
        """Send the write once its read returns. Any other reply completes the operation."""
        is_read_phase = isinstance(m.result, Found) and isinstance(self.operation, Put)
        if not is_read_phase or m.serial != self.serial:
            super().on_reply(src, m)
        elif self.found is None:
            self.found = m.result
            self.send_current_request()

    def describe_change(self, name: str, before: Self) -> str:
        if name == "found" and self.found is not None and before.found is None:
            return f"reads {' and '.join(map(str, self.found.values)) or 'an empty cart'}"
        return super().describe_change(name, before)


def merge_carts(carts: Iterable[tuple[str, ...]]) -> tuple[str, ...]:
    """Merge carts by taking the union of their items.

    >>> merge_carts((("pen",), ("ink", "pen")))
    ('ink', 'pen')
    """
    return tuple(sorted({item for cart in carts for item in cart}))
