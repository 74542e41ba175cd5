"""The checks of a cache server with leases, and of the app servers that use it."""

from contextlib import suppress
from functools import partial
from itertools import product
from typing import Any

from clusterlab.check.global_state import NodeView, node_of
from clusterlab.check.invariants.caching import ENTRY_IS_FILLED
from clusterlab.check.invariants.clients import answered
from clusterlab.check.invariants.storage import READS_ARE_FRESH
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, always_step
from clusterlab.core.errors import NodeError
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.spec import Get, Put
from clusterlab.fuzz.builtin_models import rule, target
from clusterlab.fuzz.builtin_models.staging import Script
from clusterlab.fuzz.builtin_models.workloads import client
from clusterlab.protocols.caching import CacheAside, CacheServer, Coalescing, LeasingCache
from clusterlab.protocols.caching.hot_keys import LocalCache
from clusterlab.protocols.caching.messages import CacheDelete, CacheGet, CacheSet, Hit
from clusterlab.protocols.caching.write_policies import TtlOnly, WriteThrough
from clusterlab.protocols.client import Client, scramble
from clusterlab.protocols.load_balancing.messages import Done, Rejected
from clusterlab.protocols.services.database import SingleDatabase
from clusterlab.protocols.services.messages import Query
from clusterlab.protocols.services.requester import Route

APPS = ("app1", "app2")
CACHES = ("cache1", "cache2")


class AppClient(Client):
    """A client of app servers, which retries one operation until it succeeds."""

    def make_request(self, serial: int, operation: Message) -> Message:
        """Return a request with an idempotency key, so that a retried write is applied once."""
        origin, key = (self.id, serial), getattr(operation, "key", None)
        return Query(serial, self.id, key, 1.0, 1, operation, origin, idempotency_key=origin)

    def on_done(self, src: NodeId, m: Done) -> None:
        """Complete the operation."""
        self.complete(src, m.request.number, m.value)

    def on_rejected(self, src: NodeId, m: Rejected) -> None:
        """Leave the retry to the timeout."""


def _operation(seed: int, number: int, serial: int) -> Message:
    """Return a read, or one time in three a write. Every write has its own value."""
    draw = scramble(scramble(3 * seed + number) + serial)
    key = "xxy"[draw // 3 % 3]
    return Get(key) if draw % 3 else Put(key, f"c{number}:{serial}")


def _clients(_servers: tuple[NodeId, ...], seed: int) -> list[Node]:
    workloads = {n: partial(_operation, seed, n) for n in (1, 2, 3)}
    return [client(APPS, n, work, (0, 100), AppClient) for n, work in workloads.items()]


def _nodes(cache: type[Any], app: type[Any]) -> list[Node]:
    routes = (
        Route("cache", tuple((name,) for name in CACHES), timeout_ms=100, attempts=2),
        Route("db", (("db",),), timeout_ms=200),
    )
    settings = {"routes": routes, "database": "db", "cache_pools": (CACHES,)}
    confirms = not issubclass(app, TtlOnly)  # it sends no invalidation to confirm
    return [
        *(app(name, service_ms=0, confirm_writes=confirms, **settings) for name in APPS),
        *(cache(name, ttl_ms=2_000, jitter=0.5, lease_ms=300) for name in CACHES),
        SingleDatabase("db", service_ms=(0, 10)),
    ]


@always_step("LateFillIsRefused")
def LATE_FILL_IS_REFUSED(before: NodeView, after: NodeView) -> PredicateResult:
    """A cache refuses a value that was read from the database before an invalidation."""
    if not isinstance(node_of(after), LeasingCache) or before.hits or not after.hits:
        return True
    get, delete = (kind(1, "app", "x", 1.0, 1) for kind in (CacheGet, CacheDelete))
    for has_restart, has_second_miss in product((False, True), repeat=2):
        with suppress(NodeError):
            cache = Script(node_of(after))
            lease = getattr(cache.send("app", get), "lease", None)
            if has_restart:
                cache.restart()
            is_confirmed = cache.send("app", delete) is not None
            if has_second_miss:
                cache.send("app", get)
            cache.send("app", CacheSet("x", "old", lease))
            if is_confirmed and isinstance(cache.send("app", get), Hit):
                return (
                    f"{after.id} would store a value that was read before a write invalidated its "
                    "key, and then serve it. An invalidation must void the lease of that read"
                    + (", and a restart must not bring its token back" if has_restart else "")
                )
    return True


@target(
    "cache",
    LeasingCache,
    sizes=(),
    rules=(rule(CacheAside, LATE_FILL_IS_REFUSED),),
    roles=(CacheAside, SingleDatabase),
)
def cache_model(node: type[Any], _: None) -> Model:
    """With leases and confirmed invalidations, a read never misses an acknowledged write."""
    return Model(
        partial(_nodes, node, CacheAside),
        clients=_clients,
        properties=(READS_ARE_FRESH, ENTRY_IS_FILLED, answered()),
        features=(("waiting for a lease", "TryLater"),),
    )


# The other classes that allow stale reads are checked here too.
@target(
    "coalescing",
    Coalescing,
    sizes=(),
    roles=(CacheServer,),
    accepts=(LocalCache, TtlOnly, WriteThrough),
)
def coalescing_model(node: type[Any], _: None) -> Model:
    """Every request is answered after the faults stop. A coalesced read may be briefly stale."""
    return Model(
        partial(_nodes, LeasingCache, node),
        clients=_clients,
        properties=(ENTRY_IS_FILLED, answered()),
    )
