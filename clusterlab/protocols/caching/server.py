"""A cache server in the style of memcached: it holds values in memory, and knows no database.

An entry leaves the cache when a writer deletes it, when its time to live (TTL) ends, when it is
evicted to make room, or when the server crashes. An expired entry is removed only when it is next
looked up, whereas memcached also removes them in the background. Only lookups take service time.
"""

from collections import OrderedDict
from collections.abc import Hashable
from itertools import islice
from typing import Any, ClassVar, Literal, NamedTuple, TypeAlias, get_args

from clusterlab.core.delays import Delay
from clusterlab.core.display import draw
from clusterlab.core.errors import BadValue
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import NodeId, volatile
from clusterlab.protocols.caching.messages import (
    CacheDelete,
    CacheGet,
    CacheSet,
    CacheUpdate,
    Confirmed,
    Hit,
    Miss,
    describe_entry,
)
from clusterlab.protocols.load_balancing.messages import Rejected, Work
from clusterlab.protocols.load_balancing.server import Server

Eviction: TypeAlias = Literal["lru", "fifo"]

ENTRIES_DRAWN = 4
"""How many of a cache's newest entries the views show."""


class Entry(NamedTuple):
    """A cached value. A value of None records that the database has no such key."""

    value: Any
    expires_ms: int | None = None


class CacheServer(Server):
    """A cache server that stores whatever an app sends it.

    Args:
        capacity: The maximum number of entries.
        eviction: Which entry makes room for a new one: with "lru" the least recently used, and with
            "fifo" the one that was stored first.
        ttl_ms: How long an entry may be used. None means no limit.
        jitter: The largest fraction by which a TTL is shortened at random, so that entries that
            were stored together don't expire together.
    """

    capacity: int = 1_000
    eviction: Eviction = "lru"
    ttl_ms: int | None = None
    jitter: float = 0.0
    service_ms: Delay = 0

    entries: OrderedDict[Hashable, Entry] = volatile(OrderedDict())
    """The cached values. The first one is the next to be evicted."""
    hits: int = volatile(0)
    misses: int = volatile(0)

    only_answers: ClassVar[bool] = True
    why_phrases: ClassVar = {
        "on_cache_set": "{src} sent the value that it had read earlier, and without leases, a "
        "write's delete that arrives first doesn't stop that value from being stored"
    }

    def __post_init__(self) -> None:
        super().__post_init__()
        check_name(self.eviction, get_args(Eviction), "eviction policy")
        if self.capacity < 1 or (self.ttl_ms or 0) < 0 or not 0 <= self.jitter <= 1:
            raise BadValue(
                f"{self} has capacity={self.capacity}, ttl_ms={self.ttl_ms}, jitter={self.jitter}. "
                "A cache needs a capacity of at least 1, a TTL of 0 or more, and a jitter from 0 "
                "to 1."
            )

    # --- Requests ---

    def on_cache_get(self, src: NodeId, m: CacheGet) -> None:
        """Queue a lookup, or answer it at once if lookups take no time."""
        if self.service_ms == 0:
            self.finish(src, m)
        else:
            super().on_work(src, m)

    def on_work(self, src: NodeId, m: Work) -> None:
        """Refuse a request that is meant for a database, such as a handler's `Call`."""
        self.send(src, Rejected(m, "a cache takes no calls, so yield the operation itself"))

    def finish(self, src: NodeId, m: Work) -> None:
        """Answer a lookup."""
        entry = self.find(m.key)
        if entry is None:
            if not self.is_being_filled(m.key):
                self.misses += 1
            self.answer_miss(src, m)
        else:
            self.hits += 1
            self.send(src, Hit(m, entry.value))

    def answer_miss(self, src: NodeId, m: Work) -> None:
        """Tell a reader that the key isn't cached."""
        self.send(src, Miss(m))

    def on_cache_set(self, src: NodeId, m: CacheSet) -> None:
        """Store a reader's value. There is no way to tell whether it is still current."""
        self.store(m.key, m.value)

    def on_cache_delete(self, src: NodeId, m: CacheDelete) -> None:
        """Remove an entry for a writer."""
        self.invalidate(m.key)
        self.send(src, Confirmed(m))

    def on_cache_update(self, src: NodeId, m: CacheUpdate) -> None:
        """Replace an entry for a writer."""
        self.invalidate(m.key)
        self.store(m.key, m.value)
        self.send(src, Confirmed(m))

    # --- Entries ---

    def find(self, key: Hashable) -> Entry | None:
        """Return a key's entry unless it has expired, and count that as a use."""
        entry = self.entries.get(key)
        if entry is None:
            return None
        if entry.expires_ms is not None and entry.expires_ms <= self.now_ms:
            del self.entries[key]
            return None
        if self.eviction == "lru":
            self.entries.move_to_end(key)
        return entry

    def store(self, key: Hashable, value: Any) -> None:
        """Add an entry, and evict another if the cache is full."""
        self.entries[key] = Entry(value, self.expiry_ms())
        self.entries.move_to_end(key)
        while len(self.entries) > self.capacity:
            self.entries.popitem(last=False)

    def invalidate(self, key: Hashable) -> None:
        """Forget what the cache knows about a key, because a write has changed it."""
        self.entries.pop(key, None)

    def is_being_filled(self, key: Hashable) -> bool:
        """Whether readers must wait for this key. Their repeated lookups don't count as misses."""
        return False

    def expiry_ms(self) -> int | None:
        """Return when an entry that is stored now expires. The TTL remains an upper bound."""
        if self.ttl_ms is None:
            return None
        spread_ms = int(self.ttl_ms * self.jitter)
        return self.now_ms + self.ttl_ms - (self.choose(range(spread_ms + 1)) if spread_ms else 0)

    # --- Views ---

    def status(self) -> dict[str, Any]:
        return {"role": "cache", "epoch": 0, "label": "" if self.entries else "empty"}

    def gauges(self) -> dict[str, Any]:
        load = {"waiting": len(self.queue), "working": len(self.working)}
        return {**load, "hits": self.hits, "misses": self.misses}

    def drawing(self) -> list[draw.Figure]:
        newest = sorted(islice(reversed(self.entries), ENTRIES_DRAWN), key=str)
        values = (draw.Value(str(key), self.entries[key].value) for key in newest)
        return [*(() if self.service_ms == 0 else super().drawing()), *values]

    def describe_change(self, name: str, before: CacheServer) -> str | None:
        if name != "entries":
            return "" if name in ("hits", "misses") else None
        changes = [f"removes {key}" for key in before.entries if key not in self.entries]
        changes += [
            f"stores {describe_entry(key, entry.value)}"
            for key, entry in self.entries.items()
            if before.entries.get(key) != entry
        ]
        return " and ".join(changes)
