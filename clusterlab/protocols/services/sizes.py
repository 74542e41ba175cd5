"""Servers for which a large value takes longer than a small one.

A value's size is the length of its printed form. `Design(ms_per_kb=...)` mixes these classes into
its databases, caches and app servers, so without that setting, no request pays for measuring it.
"""

from functools import cache
from typing import Any

from clusterlab.core.delays import mean_ms, scaled
from clusterlab.core.node import Node, NodeId
from clusterlab.core.spec import Get
from clusterlab.protocols.caching.server import CacheServer
from clusterlab.protocols.load_balancing.messages import Done, Work
from clusterlab.protocols.load_balancing.server import Server, finished
from clusterlab.protocols.services.app_server import AppServer
from clusterlab.protocols.services.database import DatabaseServer
from clusterlab.protocols.services.messages import Query, Response

NEGLIGIBLE_MS = 0.1


class PaysForSize(Server):
    """A server on which a request occupies its slot for `ms_per_kb` longer per kilobyte."""

    ms_per_kb: float = 0.0

    def payload(self, m: Work) -> Any:
        """Return the data that serving a request reads or writes."""
        raise NotImplementedError

    def cost_ms(self, value: Any) -> float:
        """Return the time that a value adds, or 0 if that is negligible."""
        cost_ms = self.ms_per_kb * len(repr(value)) / 1000
        return cost_ms if cost_ms >= NEGLIGIBLE_MS else 0.0

    def begin(self, src: NodeId, m: Work) -> None:
        """Occupy a free slot, for a time whose mean includes the cost of the payload."""
        if not (cost_ms := self.cost_ms(self.payload(m))):
            super().begin(src, m)
            return
        slot = next(slot for slot in range(len(self.working) + 1) if slot not in self.working)
        self.working[slot] = (src, m)
        usual_ms = mean_ms(self.service_ms) * m.work
        delay = scaled(self.service_ms, m.work * (1 + cost_ms / usual_ms)) if usual_ms else cost_ms
        self.set_timer(finished(slot), scaled(delay, 1 / self.speed))


class SizedDatabase(PaysForSize, DatabaseServer):
    """A read pays for the whole value, and a write for what it sends."""

    def payload(self, m: Work) -> Any:
        """Return the stored value for a read, and the sent values for a write."""
        operation = getattr(m, "operation", None)
        if isinstance(operation, Get):
            return self.data.get(operation.key)
        return [getattr(operation, name, "") for name in ("value", "expected", "new")]


class SizedCache(PaysForSize, CacheServer):
    """A lookup pays for the value that it finds."""

    def payload(self, m: Work) -> Any:
        """Return the cached value, if there is one."""
        return entry.value if (entry := self.entries.get(m.key)) else None


class Decode(Work):
    """The work of unpacking a value that an app server has read."""

    response: Done | None = None


class SizedApp(PaysForSize, AppServer):
    """A read pays for its value again in the app server, even if that has it in its memory."""

    def payload(self, m: Work) -> Any:
        """Return the value that is being unpacked, if there is one."""
        return m.response.value if isinstance(m, Decode) and m.response else None

    def end(self, request: Query, response: Response) -> None:
        """Let the large result of a read wait for a slot before it is used."""
        value = response.value if isinstance(response, Done) else None
        if not (isinstance(request.operation, Get) and self.cost_ms(value)):
            super().end(request, response)
            return
        job = Decode(request.number, self.id, request.key, 0.0, 1, Done(request, value))
        if len(self.working) < self.slots:
            self.begin(self.id, job)
        else:
            self.queue.append((self.id, job, self.now_ms))

    def finish(self, src: NodeId, m: Work) -> None:
        """Hand an unpacked value to its request, or finish any other work as usual."""
        if isinstance(m, Decode) and m.response and isinstance(m.response.request, Query):
            super().end(m.response.request, m.response)
        else:
            super().finish(src, m)


@cache
def paying_for_size(cls: type[Node]) -> type[Node] | None:
    """Return a subclass that takes `ms_per_kb`, or None if the class handles no values."""
    mixins = {DatabaseServer: SizedDatabase, CacheServer: SizedCache, AppServer: SizedApp}
    for base, mixin in mixins.items():
        if issubclass(cls, base):
            bases = (mixin,) if cls is base else (mixin, cls)
            return type(cls.__name__, bases, {"__module__": cls.__module__, "__doc__": cls.__doc__})
    return None
