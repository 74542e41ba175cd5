"""The parts that every request passes through: users, load balancers and app servers."""

import inspect
import math
from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass, replace
from functools import cache
from typing import Any, ClassVar

from clusterlab.core.delays import Delay, check_delay
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.signatures import signature_of
from clusterlab.core.spec import Get, Put
from clusterlab.design.part import MACHINES_MAX, Part, ServerPart, Wiring, numbered
from clusterlab.protocols.load_balancing.balancer import Balancer
from clusterlab.protocols.load_balancing.policies import POLICIES
from clusterlab.protocols.services.app_server import AppServer, Handler
from clusterlab.protocols.services.requester import Route
from clusterlab.protocols.services.users import Population, Spike

REQUESTS_PER_S_MAX = 20_000
KEYS_MAX = 1_000_000


def parts_after(part: Part, parts: Sequence[Part]) -> list[Part]:
    """Return the parts that are listed after `part`, apart from users."""
    at = next(at for at, other in enumerate(parts) if other is part)
    return [other for other in parts[at + 1 :] if not isinstance(other, Users)]


def only_target(part: Part, design: Wiring) -> Part:
    """Return the one part that `part` sends its requests to, or raise ScenarioError."""
    targets = design.targets(part)
    if not targets:
        raise ScenarioError(
            f"{part.name} has nowhere to send requests. List a part after it, such as "
            "AppServers(2), or name one with `to=`."
        )
    if len(targets) > 1:
        raise ScenarioError(
            f"{part.name} has to={part.to!r}, but it can send requests to only one part. To call "
            "several parts, put AppServers in between."
        )
    return targets[0]


@dataclass(frozen=True, repr=False)
class Users(Part):
    """Users whose requests arrive at random, however slow the service is.

    They read and write the keys k1, k2 and so on. To send one request by hand, call
    `cluster.invoke("users", Put("k1", 7))`.

    Args:
        requests_per_s: The mean number of requests per second.
        keys: The number of keys.
        skew: The exponent of Zipf's law. At 0, all keys are equally popular. At 1, k1 gets twice as
            many requests as k2, and ten times as many as k10.
        hot_key_fraction: The fraction of requests that go to k1, on top of its normal share.
        writes: The fraction of requests that are writes.
        read: A function from a key to a read operation.
        write: A function from a key and a unique string to a write operation, such as `Put`,
            `Append` or `lambda key, _: Increment(key)`.
        spikes: Periods in which the load is different.
        timeout_ms: The timeout for each attempt.
        attempts: The maximum number of attempts per request. 1 disables retries.
        backoff_ms: The delay before each retry.
        budget: The retry tokens earned per success, such as 0.1. None disables the retry budget.
        idempotency_keys: Whether the attempts of a request share a key, so that the database
            applies its write only once.
        region: Where the users are. The default is the design's first region.
    """

    requests_per_s: float = 100
    _: KW_ONLY
    keys: int = 1_000
    skew: float = 1.0
    hot_key_fraction: float = 0.0
    writes: float = 0.05
    read: Callable[[str], Message] = Get
    write: Callable[[str, str], Message] = Put
    spikes: Sequence[Spike] = ()
    timeout_ms: int = 1_000
    attempts: int = 1
    backoff_ms: Delay = 0
    budget: float | None = None
    idempotency_keys: bool = False
    region: str | None = None
    name: str = "users"

    kind: ClassVar[str] = "group of users"
    calls_others: ClassVar[bool] = True

    def __post_init__(self) -> None:
        super().__post_init__()
        self.check_number("requests_per_s", 0, REQUESTS_PER_S_MAX)
        self.check_count("keys", 1, KEYS_MAX)
        self.check_number("skew", 0, 10)
        self.check_number("hot_key_fraction", 0, 1)
        self.check_number("writes", 0, 1)
        self.check_count("timeout_ms", 1)
        self.check_count("attempts", 1, 100)
        check_delay(self.name, self.backoff_ms)
        if self.budget is not None:
            self.check_number("budget", 0)
        if self.zones is not None or not isinstance(self.region, str | None):
            raise ScenarioError(
                f"{self.name} can't be in zones or in several regions. Users have one `region`, "
                "such as region='eu'. For more regions, add more Users with other names."
            )
        self._check_operation("read", ("k1",), "lambda key: Get(key)")
        self._check_operation("write", ("k1", "users:1"), "lambda key, value: Put(key, value)")
        self._check_spikes()

    def _check_operation(self, name: str, arguments: tuple[str, ...], example: str) -> None:
        function = getattr(self, name)
        try:
            operation = function(*arguments)
        except TypeError:
            operation = None
        amount = getattr(operation, "amount", 0)  # catches `write=Increment`
        if not isinstance(operation, Message) or isinstance(amount, str):
            raise ScenarioError(
                f"{self.name} has {name}={function!r}. Pass a function that returns an operation, "
                f"such as `{example}`."
            )

    def _check_spikes(self) -> None:
        for spike in self.spikes if isinstance(self.spikes, list | tuple) else [None]:
            if not (
                isinstance(spike, Spike)
                and 0 <= spike.from_ms < spike.until_ms
                and 0 <= spike.times < math.inf
                and 0 <= spike.hot_key_fraction <= 1
            ):
                raise ScenarioError(
                    f"{self.name} has spikes={self.spikes!r}. Pass a list such as [Spike(5000, "
                    "8000, times=4)], in which each spike ends after it begins, `times` is at "
                    "least 0, and `hot_key_fraction` is from 0 to 1."
                )
        for start in self.spikes:
            at_once = (s.times for s in self.spikes if s.from_ms <= start.from_ms < s.until_ms)
            if (peak := self.requests_per_s * math.prod(at_once)) > REQUESTS_PER_S_MAX:
                raise ScenarioError(
                    f"{self.name} would send {peak:,.0f} requests per second in a spike, but the "
                    f"limit is {REQUESTS_PER_S_MAX:,}. Scale the load and the machines down."
                )

    def machine_ids(self) -> tuple[NodeId, ...]:
        return ()

    def place(self, zones: Sequence[str]) -> dict[NodeId, str]:
        return {self.name: self.region or zones[0].partition("/")[0]}

    def default_targets(self, parts: Sequence[Part]) -> Sequence[Part]:
        return parts_after(self, parts)[:1]

    def check(self, design: Wiring) -> None:
        only_target(self, design)
        for part in design.parts:
            if any(target is self for target in design.targets(part)):
                raise ScenarioError(
                    f"{part.name} has to={part.to!r}, but users only send requests. Responses find "
                    "their way back without a link."
                )

    def default_node(self) -> type[Node]:
        return Population

    def settings(self, design: Wiring, node: NodeId) -> dict[str, Any]:
        retries = {name: getattr(self, name) for name in ("timeout_ms", "attempts", "backoff_ms")}
        names = ("requests_per_s", "keys", "skew", "hot_key_fraction", "writes", "read", "write")
        return {
            **{name: getattr(self, name) for name in (*names, "budget", "idempotency_keys")},
            "spikes": tuple(self.spikes),
            "routes": tuple(replace(route, **retries) for route in design.routes(self, node)),
        }


@dataclass(frozen=True, repr=False)
class LoadBalancer(Part):
    """Load balancers, each of which spreads requests over the next part's machines in its region.

    Callers take turns among the balancers in their own region, and avoid any that time out. A
    balancer adds a network hop, but has no limit on its capacity.

    Args:
        machines: The number of balancers.
        policy: The name of a policy in `clusterlab.protocols.load_balancing.POLICIES`. For your own
            policy, pass a subclass of `Balancer` as `node`.
        health_check_ms: The interval between health checks. None disables them.
    """

    machines: int = 1
    _: KW_ONLY
    policy: str = "round robin"
    health_check_ms: int | None = 200
    name: str = "lb"

    kind: ClassVar[str] = "load balancer"
    calls_others: ClassVar[bool] = True

    def __post_init__(self) -> None:
        super().__post_init__()
        self.check_count("machines", 1, MACHINES_MAX)
        check_name(self.policy, POLICIES, "policy")
        if self.health_check_ms is not None:
            self.check_count("health_check_ms", 10)

    def shard_ids(self) -> tuple[tuple[NodeId, ...], ...]:
        return (numbered(self.name, self.machines),)

    def default_targets(self, parts: Sequence[Part]) -> Sequence[Part]:
        return parts_after(self, parts)[:1]

    def check(self, design: Wiring) -> None:
        target = only_target(self, design)
        if isinstance(target, LoadBalancer):
            raise ScenarioError(
                f"{self.name} sends requests to another load balancer, {target.name}. Use "
                "LoadBalancer(2) instead: callers choose among its machines by themselves."
            )
        if target.is_backend:
            raise ScenarioError(
                f"{self.name} sends requests to the {target.kind} {target.name}, whose machines "
                "hold different data. A load balancer needs machines that are interchangeable, so "
                "put AppServers in between."
            )

    def route(self, design: Wiring) -> Route:
        behind = only_target(self, design).route(design)
        return replace(behind, name=self.name, shards=self.shard_ids())

    def default_node(self) -> type[Node]:
        return Balancer

    def node_class(self, design: Wiring) -> type[Node]:
        return self.node or POLICIES[self.policy]

    def settings(self, design: Wiring, node: NodeId) -> dict[str, Any]:
        (route,) = design.routes(self, node)
        servers = route.nearby or route.nodes
        settings: dict[str, Any] = {"servers": servers, "health_check_ms": self.health_check_ms}
        if "weights" in self.node_class(design)._config:
            settings["weights"] = (1.0,) * len(servers)
        return settings


@dataclass(frozen=True, repr=False)
class AppServers(ServerPart):
    """Stateless app servers, which perform each request's operation on the parts behind them.

    A `handler` replaces that one operation with your own code. It is a generator function that
    takes the request's operation and returns the result:

    >>> from clusterlab.design import Increment
    >>> def count_view(operation):
    ...     yield Increment("views")
    ...     return (yield operation)

    It can yield an operation, which goes through the cache and the log if there are any, a
    `Call` to a named part, or a list of those to perform in parallel. If one fails, the `yield`
    raises `OperationFailed`. The handler runs again from the top after each `yield`, so it must
    depend only on its argument and its results. It may yield up to 50 times.

    The part in a `Call` must be in the app's `to=`, and the call bypasses the cache and the log.
    If the handler doesn't catch `clusterlab.OperationFailed`, the user gets an error.

    In front of a `Cache`, your own `node` class also inherits the methods of `CacheAside`, from
    `clusterlab.protocols.caching`. For example, it can override `write_done` and call `invalidate`.

    Args:
        machines: The number of app servers.
        handler: Your own request handler.
    """

    machines: int = 1
    _: KW_ONLY
    handler: Handler | None = None
    name: str = "app"

    kind: ClassVar[str] = "group of app servers"
    calls_others: ClassVar[bool] = True

    def __post_init__(self) -> None:
        super().__post_init__()
        self.check_count("machines", 1, MACHINES_MAX)
        if self.handler is not None and not _is_handler(self.handler):
            raise ScenarioError(
                f"{self.name} has handler={self.handler!r}. Pass a function that takes an "
                "operation and contains `yield`, as in `def handler(operation): return (yield "
                "operation)`."
            )

    def shard_ids(self) -> tuple[tuple[NodeId, ...], ...]:
        return (numbered(self.name, self.machines),)

    def default_targets(self, parts: Sequence[Part]) -> Sequence[Part]:
        later = parts_after(self, parts)
        if later and not later[0].is_backend and not later[0].sources(parts):
            return later[:1]
        return [part for part in later if part.is_backend]

    def check(self, design: Wiring) -> None:
        targets = design.targets(self)
        for part in targets:
            same = [other.name for other in targets if type(other) is type(part)]
            if len(same) > 1 and (part.app_mixin() or self.handler is None):
                fix = "" if part.app_mixin() else ", or pass a handler that yields a Call to each"
                raise ScenarioError(
                    f"{self.name} would call both {same[0]} and {same[1]}, and can't tell which "
                    f"to use. Choose one with `to=`{fix}."
                )

    def default_node(self) -> type[Node]:
        return AppServer

    def node_class(self, design: Wiring) -> type[Node]:
        mixins = (part.app_mixin() for part in design.targets(self))
        classes: list[Any] = [self.node or AppServer, *filter(None, mixins)]
        return _combined(*classes)

    def settings(self, design: Wiring, node: NodeId) -> dict[str, Any]:
        targets = design.targets(self)
        database = next((part.name for part in targets if part.app_mixin() is None), None)
        settings = super().settings(design, node)
        settings |= {"routes": design.routes(self, node), "database": database}
        for part in targets:
            settings |= part.app_settings(design, node)
        return settings | ({"handler": self.handler} if self.handler else {})


def _is_handler(function: Any) -> bool:
    if not inspect.isgeneratorfunction(function):
        return False
    try:
        signature_of(function).bind(None)
    except TypeError:
        return False
    return True


@cache
def _combined(app: type[Node], *mixins: type[Node]) -> type[Node]:
    """Return an app server class with the mixins. The hooks of a learner's own class run first."""
    missing = tuple(mixin for mixin in mixins if not issubclass(app, mixin))
    if not missing:
        return app

    class Hooks(*missing, AppServer):  # type: ignore[misc]
        """The app server that the learner's class extends."""

    bases = (*missing, app) if app is AppServer else (app, Hooks)
    return type(app.__name__, bases, {"__module__": app.__module__, "__doc__": app.__doc__})
