"""The base class for parts. A part describes one tier of a design, and expands into nodes."""

import math
import re
import unicodedata
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, MISSING, dataclass, field, fields
from typing import Any, ClassVar, Protocol, Self, cast

from clusterlab.core.delays import Delay, Exponential, check_delay, mean_ms
from clusterlab.core.errors import ScenarioError, UnknownName
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node, NodeId
from clusterlab.core.node_support.declarations import annotations_of
from clusterlab.core.signatures import signature_of
from clusterlab.protocols.services.messages import Origin
from clusterlab.protocols.services.requester import Route
from clusterlab.protocols.services.sizes import paying_for_size

MACHINES_MAX = 100
"""The most machines in a design."""


def _is_valid_name(name: str) -> bool:
    """Whether a part may have this name. Accents and vowel signs count as parts of their letter."""
    rest = (char for char in name[1:] if not unicodedata.category(char).startswith("M"))
    return bool(re.fullmatch(r"[^\W\d][\w-]{0,29}", name[:1] + "".join(rest)))


class Wiring(Protocol):
    """What a part may ask its design while it creates its nodes. `Design` documents each member."""

    parts: tuple[Part, ...]
    ms_per_kb: float

    def __getitem__(self, name: str) -> Part: ...
    def targets(self, part: Part) -> tuple[Part, ...]: ...
    def routes(self, part: Part, caller: NodeId) -> tuple[Route, ...]: ...
    def region_of(self, node: NodeId) -> str | None: ...
    def round_trip_ms(self, nodes: Sequence[NodeId]) -> int: ...


@dataclass(frozen=True, repr=False)
class Part:
    """One tier of a design, such as its app servers. Every part takes these arguments.

    To define a new kind of part, subclass this as a frozen dataclass, give `name` and `node` a
    default, and override `settings`.

    Args:
        name: The part's name. Its machines are numbered, as in app1 and app2.
        to: The name of the part that this part sends requests to, or a list of names. The default
            depends on the order of the parts; see `Design`.
        zones: The zones for the part's machines, which take turns. The default is the design's.
        node: Your own class for the part's machines. A request arrives at `on_work`, with its
            operation in `m.operation`, and is answered with `Done` or `Rejected`. An app server can
            instead override `read(request)` and `write(request)`. They find the operation in
            `request.operation`, and either call `super()` or `self.respond(request, value)`.
        options: More settings for each machine, such as the fields that your class adds.
    """

    _: KW_ONLY
    name: str = "part"
    to: str | Sequence[str] | None = None
    zones: str | Sequence[str] | None = None
    node: type[Node] | None = None
    options: Mapping[str, Any] = field(default_factory=dict, hash=False)

    kind: ClassVar[str] = "part"
    """What the part is, in words, such as "load balancer"."""
    is_backend: ClassVar[bool] = False
    """Whether app servers call this part by default, as they do a cache or a database."""
    calls_others: ClassVar[bool] = False
    """Whether the part can send requests to other parts."""

    def __new__(cls, *arguments: Any, **named: Any) -> Self:
        """Explain wrong arguments, for which `__init__` would raise a bare TypeError."""
        _, *parameters = signature_of(cls.__init__).parameters.values()
        if all(p.kind in (p.POSITIONAL_OR_KEYWORD, p.KEYWORD_ONLY) for p in parameters):
            for name in named:
                check_name(name, (p.name for p in parameters), f"argument of {cls.__name__} named")
            positional = [p.name for p in parameters if p.kind is p.POSITIONAL_OR_KEYWORD]
            if len(arguments) > len(positional):
                own = (n for n in annotations_of(cls) if n not in ("_", *positional))
                raise ScenarioError(
                    f"{cls.__name__} can't tell what {arguments[len(positional)]!r} is for. Name "
                    f"the argument, as in `{next(own, 'name')}=`. help({cls.__name__}) lists them."
                )
        return super().__new__(cls)

    def __post_init__(self) -> None:
        name: object = self.name  # the checks below are for callers who ignore the annotations
        node: object = self.node
        if not isinstance(name, str) or not _is_valid_name(name):
            raise ScenarioError(
                f"{type(self).__name__} has name={self.name!r}. Start a name with a letter, and "
                "use up to 30 letters, digits, hyphens and underscores."
            )
        if self.to and not self.calls_others:
            raise ScenarioError(
                f"{self.name} has to={self.to!r}, but a {self.kind} doesn't send requests to other "
                "parts. Remove `to`."
            )
        base = self.default_node()
        if node is not None and not (isinstance(node, type) and issubclass(node, base)):
            raise ScenarioError(
                f"{self.name} has node={self.node!r}. Pass a class that is derived from "
                f"{base.__name__}, which you get from this part's `default_node()`."
            )
        if not isinstance(self.options, Mapping):
            raise ScenarioError(
                f"{self.name} has options={self.options!r}. Pass a dict, such as {{'slots': 8}}."
            )
        for switch in (item.name for item in fields(self) if item.type in (bool, "bool")):
            if (value := getattr(self, switch)) not in (True, False):  # "off" would count as True
                raise ScenarioError(f"{self.name} has {switch}={value!r}. Use True or False.")

    # --- Machines ---

    def shard_ids(self) -> tuple[tuple[NodeId, ...], ...]:
        """Return the IDs of the machines that serve requests, grouped by shard."""
        return ((self.name,),)

    def node_ids(self) -> tuple[NodeId, ...]:
        """Return the IDs of all the part's nodes."""
        return tuple(node for shard in self.shard_ids() for node in shard)

    def machine_ids(self) -> tuple[NodeId, ...]:
        """Return the IDs of the nodes that count toward a budget, and that fail with their zone."""
        return self.node_ids()

    def place(self, zones: Sequence[str]) -> dict[NodeId, str]:
        """Return each node's zone. A node that isn't listed is close to every zone."""
        return {node: zones[at % len(zones)] for at, node in enumerate(self.node_ids())}

    def capacity_per_s(self) -> float:
        """Return how many requests per second one machine can serve."""
        return math.inf

    # --- Links ---

    def default_targets(self, parts: Sequence[Part]) -> Sequence[Part]:
        """Return the parts that this part calls if `to` is None, given all parts in order."""
        return ()

    def sources(self, parts: Sequence[Part]) -> Sequence[Part]:
        """Return the parts from which this part fetches its work, as workers do from a log."""
        return ()

    def takes_requests(self) -> bool:
        """Whether the parts that call this part really send it requests. See `Log(outbox=True)`."""
        return True

    def check(self, design: Wiring) -> None:
        """Raise ScenarioError if the part makes no sense in this design."""

    def route(self, design: Wiring) -> Route:
        """Return how other parts reach this part."""
        return Route(self.name, self.shard_ids())

    def app_mixin(self) -> type[Node] | None:
        """Return a class that overrides the hooks of the app servers that call this part."""
        return None

    def app_settings(self, design: Wiring, app: NodeId) -> Mapping[str, Any]:
        """Return the settings that this part adds to an app server that calls it."""
        return {}

    # --- Nodes ---

    def default_node(self) -> type[Node]:
        """Return the class of the part's machines, which your own class must be derived from."""
        return Node

    def node_class(self, design: Wiring) -> type[Node]:
        """Return the class that the part's machines have in this design."""
        return self.node or self.default_node()

    def settings(self, design: Wiring, node: NodeId) -> dict[str, Any]:
        """Return the configuration of one machine."""
        return {}

    def build(self, design: Wiring) -> list[Node]:
        """Create the part's nodes."""
        cls = self.node_class(design)
        for name in self.options:
            if self.node and name not in cls._config:
                raise UnknownName(
                    f"{self.name} has the option {name!r}, but {cls.__name__} declares no such "
                    f"setting. Add `{name}: {type(self.options[name]).__name__}` to the body of "
                    "the class, which needs no `__init__`, or choose from: "
                    f"{', '.join(sorted(cls._config - {'id'}))}."
                )
            check_name(name, sorted(cls._config - {"id"}), f"setting in {cls.__name__} named")
        nodes = (node for shard in self.shard_ids() for node in shard)
        settings = {node: {**self.settings(design, node), **self.options} for node in nodes}
        if design.ms_per_kb and (sized := paying_for_size(cast("Any", cls))):
            cls = sized
            settings = {
                n: {"ms_per_kb": design.ms_per_kb, **given} for n, given in settings.items()
            }
        try:
            return [cls(node, **given) for node, given in settings.items()]
        except TypeError as error:
            raise ScenarioError(
                f"{self.name} can't create its machines ({error}). Pass the settings that your "
                "class adds with `options={...}`, or give them defaults."
            ) from error

    # --- Jobs, for the scorecard ---

    def waiting_jobs(self, node_of: Callable[[NodeId], Node]) -> Iterable[Origin]:
        """Return the requests whose jobs are still queued in this part, and so aren't lost."""
        return ()

    # --- Checking arguments ---

    def check_count(self, name: str, low: int, high: float = math.inf) -> None:
        """Raise ScenarioError unless an argument is a whole number from `low` to `high`."""
        self.check_number(name, low, high, whole=True)

    def check_number(
        self, name: str, low: float, high: float = math.inf, *, whole: bool = False
    ) -> None:
        """Raise ScenarioError unless an argument is a finite number from `low` to `high`."""
        value = getattr(self, name)
        is_number = isinstance(value, int if whole else int | float) and type(value) is not bool
        if not (is_number and low <= value <= high and value < math.inf):
            limits = f"of at least {low:,}" if high == math.inf else f"from {low:,} to {high:,}"
            number = "whole number" if whole else "number"
            raise ScenarioError(f"{self.name} has {name}={value!r}. Use a {number} {limits}.")

    def __repr__(self) -> str:
        given = [
            f"{f.name}={getattr(value, '__name__', None) or repr(value)}"
            for f in sorted(fields(self), key=lambda f: bool(f.kw_only))
            if (value := getattr(self, f.name)) != ({} if f.default is MISSING else f.default)
        ]
        return f"{type(self).__name__}({', '.join(given)})"


@dataclass(frozen=True, repr=False, kw_only=True)
class ServerPart(Part):
    """A part whose machines are `Server`s, and so have a limited capacity.

    An app server doesn't occupy a slot while it waits for another part, and its retries are always
    deduplicated. After a call to a machine times out, the caller avoids that machine until it
    passes a health check.

    Args:
        service_ms: The time for which a request occupies a slot: a number, a range or a
            distribution.
        slots: How many requests one machine works on at a time, like its number of cores.
        queue_max: How many requests may wait at one machine. Further requests are rejected. None
            means no limit.
        timeout_ms: How long other parts wait for a response from this part, on top of the round
            trip. Users have their own timeout.
        attempts: How many attempts other parts make. Users have their own number.
    """

    service_ms: Delay = Exponential(5)
    slots: int = 4
    queue_max: int | None = None
    timeout_ms: int = 1_000
    attempts: int = 1

    def __post_init__(self) -> None:
        super().__post_init__()
        check_delay(self.name, self.service_ms)
        self.check_count("slots", 1, 1_000)
        self.check_count("timeout_ms", 1)
        self.check_count("attempts", 1, 100)
        if self.queue_max is not None:
            self.check_count("queue_max", 0)

    def capacity_per_s(self) -> float:
        service_ms = mean_ms(self.service_ms)
        return self.slots * 1000 / service_ms if service_ms else math.inf

    def route(self, design: Wiring) -> Route:
        return Route(
            self.name, self.shard_ids(), timeout_ms=self.timeout_ms, attempts=self.attempts
        )

    def settings(self, design: Wiring, node: NodeId) -> dict[str, Any]:
        return {"service_ms": self.service_ms, "slots": self.slots, "queue_max": self.queue_max}


def numbered(name: str, count: int) -> tuple[NodeId, ...]:
    """Return the IDs of a part's machines.

    >>> numbered("app", 2), numbered("v2", 1)
    (('app1', 'app2'), ('v2-1',))
    """
    separator = "-" if name[-1].isdigit() else ""
    return tuple(f"{name}{separator}{number}" for number in range(1, count + 1))
