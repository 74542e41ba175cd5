"""App servers, a cache and a database that are small enough to follow message by message.

The cache and the app's logic are those of a design. But the apps take operations directly, nothing
has a service time or a timeout, and the database is a single dict.
"""

from collections.abc import Mapping
from typing import Any, ClassVar

from clusterlab.core.display import draw
from clusterlab.core.errors import BadValue
from clusterlab.core.history import Invoke, Invoked, Returned
from clusterlab.core.node import WORLD, Message, Node, NodeId, durable, volatile
from clusterlab.core.spec import Get, Put
from clusterlab.protocols.caching.cache_aside import CacheAside
from clusterlab.protocols.caching.messages import describe_entry
from clusterlab.protocols.caching.server import CacheServer
from clusterlab.protocols.load_balancing.messages import Done
from clusterlab.protocols.services.messages import Query, Response
from clusterlab.protocols.services.requester import Route


class DbRead(Query, says="Read {key}"):
    """App to database: a `Get`."""

    def __str__(self) -> str:
        return f"DbRead({self.key!r})"


class DbWrite(Query, says=lambda m: f"Write {m.key}={m.operation.value}"):
    """App to database: a `Put`."""

    def __str__(self) -> str:
        return f"DbWrite({self.key!r}, {getattr(self.operation, 'value', None)!r})"


class DbValue(Done, says=lambda m: f"I have {describe_entry(m.request.key, m.value)}"):
    """Database to app: the result of a read."""

    handled_as_class = Done

    def __str__(self) -> str:
        return f"DbValue({self.request.key!r}, {self.value!r})"


class DbWritten(Done, says="The write is committed"):
    """Database to app: a write has been committed."""

    handled_as_class = Done

    def __str__(self) -> str:
        return "DbWritten()"


class TinyDatabase(Node):
    """A database that answers at once.

    Args:
        initial: The keys and values that it starts with.
    """

    initial: tuple[tuple[str, Any], ...] = ()

    data: dict[str, Any] = durable({})
    applied: frozenset[tuple[NodeId, int]] = durable(frozenset())

    only_answers: ClassVar[bool] = True

    def on_start(self) -> None:
        """Load the initial data, unless it has been overwritten."""
        self.data = dict(self.initial) | self.data

    def on_db_read(self, src: NodeId, m: DbRead) -> None:
        """Return a key's value."""
        self.send(src, DbValue(m, self.data.get(str(m.key))))

    def on_db_write(self, src: NodeId, m: DbWrite) -> None:
        """Commit a write, unless it is a duplicate."""
        if isinstance(m.operation, Put) and (src, m.number) not in self.applied:
            self.applied |= {(src, m.number)}
            self.data[m.operation.key] = m.operation.value
        self.send(src, DbWritten(m))

    def status(self) -> dict[str, Any]:
        return {"role": "database", "epoch": 0}

    def drawing(self) -> list[draw.Figure]:
        return [draw.Value(*item) for item in sorted(self.data.items())]

    def describe_change(self, name: str, before: TinyDatabase) -> str:
        changed = (item for item in self.data.items() if item not in before.data.items())
        stored = " and ".join(f"stores {describe_entry(*item)}" for item in changed)
        return stored if name == "data" else ""


class App(CacheAside):
    """An app server that takes operations directly, as in `cluster.invoke("app1", Get("x"))`."""

    database: str | None = "db"
    cache_pools: tuple[tuple[str, ...], ...] = (("cache",),)
    routes: tuple[Route, ...] = (Route("cache", (("cache",),)), Route("db", (("db",),)))
    peers: tuple[NodeId, ...] = ("cache", "db")
    """The nodes to which the views draw links."""

    activity: str = volatile("")

    invokable_operation_types = (Get, Put)

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Start a read or a write."""
        if not isinstance(m.operation, Get | Put):
            raise BadValue(f"{self} can't perform {m.operation!r}. Use Get('x') or Put('x', 1).")
        self.send(WORLD, Invoked(m.operation))
        self.activity = (
            f"{'reading' if isinstance(m.operation, Get) else 'writing'} {m.operation.key}"
        )
        self.perform(self.new_query(m.operation, None))

    def end(self, request: Query, response: Response) -> None:
        """Record the result in the history."""
        self.unsure.discard(request)
        if isinstance(response, Done):
            operation = request.operation
            verb, value = (
                ("wrote", operation.value)
                if isinstance(operation, Put)
                else ("read", response.value)
            )
            self.activity = f"{verb} {request.key}={value}"
            self.send(WORLD, Returned("ok", response.value, request.operation))
        else:
            self.activity = "gave up"
            self.send(WORLD, Returned("info", response.why, request.operation))

    def respond(self, request: Query, value: Any) -> None:
        """End a request. A write has no result."""
        self.end(request, Done(request, value if isinstance(request.operation, Get) else None))

    def call(self, part: str, operation: Message, request: Query, then: str) -> None:
        """Send a read or a write to the database."""
        self.last_number = number = self.next_request_number(self.last_number)
        kind = DbRead if isinstance(operation, Get) else DbWrite
        self.request(part, kind(number, self.id, request.key, operation=operation), then, request)

    def set_deadline(self, route: Route) -> int:
        """Wait for every response without a timeout."""
        return 0

    def status(self) -> dict[str, Any]:
        return {"role": "app server", "epoch": 0, "label": self.activity}

    def gauges(self) -> dict[str, Any]:
        return {}

    def drawing(self) -> list[draw.Figure]:
        return []

    def describe_change(self, name: str, before: App) -> str:
        return ""


def cache_cluster(
    cache: type[CacheServer] = CacheServer,
    app: type[App] = App,
    *,
    apps: tuple[NodeId, ...] = ("app1", "app2"),
    data: Mapping[str, Any] | None = None,
    **options: Any,
) -> list[Node]:
    """Create app servers, a `cache` and a `db` that starts with x="old".

    Args:
        cache: The class of the cache server.
        app: The class of the app servers.
        apps: The names of the app servers.
        data: Other initial contents for the database.
        **options: Options for the cache server, such as `ttl_ms=500`.
    """
    initial = tuple(({"x": "old"} if data is None else data).items())
    return [cache("cache", **options), TinyDatabase("db", initial=initial), *map(app, apps)]
