"""The rate limiter part."""

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any, ClassVar, Literal

from clusterlab.core.delays import Delay
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node, NodeId
from clusterlab.design.part import MACHINES_MAX, Part, ServerPart, Wiring, numbered
from clusterlab.design.tiers import only_target, parts_after
from clusterlab.protocols.services.rate_limiting import (
    ALGORITHMS,
    CONCURRENCY,
    Limiter,
    Quota,
    QuotaServer,
)
from clusterlab.protocols.services.requester import Route

STORE_TIMEOUT_MS = 20
"""How long a limiter waits for the shared store, on top of the round trip."""


@dataclass(frozen=True, repr=False)
class RateLimiter(ServerPart):
    """Proxies that pass requests on to the next part, and reject those that exceed a quota.

    Args:
        limit: The number of requests that may pass per window.
        window_ms: The length of the window.
        algorithm: "token bucket", "fixed window", "sliding window" or "sliding log". With
            "concurrency", `limit` is the number of requests that may be in flight.
        burst: The capacity of a token bucket. The default is `limit`.
        per: What has its own quota: "users" (each group of users, such as a customer with an API
            key), "key" (each key of the data) or "total" (all requests together).
        machines: The number of limiters.
        shared: Whether the limiters count together, on one more machine, limiter-store. Otherwise
            each of them allows the whole `limit`.
        fail_open: Whether requests pass while the shared store is unavailable.
        local_fallback: Whether each limiter counts by itself instead, while the store is down.
    """

    limit: float = 100
    _: KW_ONLY
    window_ms: int = 1_000
    algorithm: str = "token bucket"
    burst: float | None = None
    per: Literal["total", "key", "users"] = "total"
    machines: int = 1
    shared: bool = False
    fail_open: bool = True
    local_fallback: bool = False
    name: str = "limiter"
    service_ms: Delay = 0.1

    kind: ClassVar[str] = "rate limiter"
    calls_others: ClassVar[bool] = True

    def __post_init__(self) -> None:
        super().__post_init__()
        self.check_number("limit", 1)
        self.check_count("window_ms", 1)
        self.check_count("machines", 1, MACHINES_MAX)
        check_name(self.algorithm, (*ALGORITHMS, CONCURRENCY), "rate limiting algorithm")
        check_name(self.per, ("total", "key", "users"), "choice for `per` named")
        if self.burst is not None:
            self.check_number("burst", 1)
            if self.algorithm != "token bucket":
                raise ScenarioError(
                    f"{self.name} has burst={self.burst}, which only a token bucket uses. Remove "
                    "`burst` or `algorithm`."
                )
        if self.local_fallback and not self.shared:
            raise ScenarioError(
                f"{self.name} has local_fallback=True, but no shared store to fall back from. Add "
                "shared=True, or remove `local_fallback`."
            )
        if self.shared and self.algorithm == CONCURRENCY:
            raise ScenarioError(
                f"{self.name} can't share a concurrency limit, because each limiter counts its own "
                "requests in flight. Remove `shared`."
            )

    def shard_ids(self) -> tuple[tuple[NodeId, ...], ...]:
        return (numbered(self.name, self.machines),)

    def node_ids(self) -> tuple[NodeId, ...]:
        return (*super().node_ids(), self._store) if self.shared else super().node_ids()

    @property
    def _store(self) -> NodeId:
        return f"{self.name}-store"

    @property
    def _quota(self) -> Quota:
        return Quota(self.algorithm, self.limit, self.window_ms, self.burst or self.limit)

    def default_targets(self, parts: Sequence[Part]) -> Sequence[Part]:
        return parts_after(self, parts)[:1]

    def check(self, design: Wiring) -> None:
        only_target(self, design)

    def default_node(self) -> type[Node]:
        return Limiter

    def settings(self, design: Wiring, node: NodeId) -> dict[str, Any]:
        settings = super().settings(design, node) | {"quota": self._quota, "per": self.per}
        routes = design.routes(self, node)
        if not self.shared:
            return settings | {"routes": routes}
        timeout_ms = STORE_TIMEOUT_MS + design.round_trip_ms((node, self._store))
        routes += (Route(self._store, ((self._store,),), timeout_ms=timeout_ms),)
        outage = {"fail_open": self.fail_open, "local_fallback": self.local_fallback}
        return settings | outage | {"routes": routes, "store": self._store}

    def build(self, design: Wiring) -> list[Node]:
        limiters = super().build(design)
        if not self.shared:
            return limiters
        capacity = super().settings(design, self._store)
        return [*limiters, QuotaServer(self._store, quota=self._quota, **capacity)]
