"""The messages between app servers and cache servers.

Requests and responses extend those of `services`, so an app server calls a cache as it calls any
other part, with the same timeouts.
"""

from dataclasses import replace
from typing import Any, Self

from clusterlab.core.node import Message
from clusterlab.protocols.load_balancing.messages import Done
from clusterlab.protocols.services.messages import Origin, Query


def describe_entry(key: object, value: object) -> str:
    """Return a key and its value for use in a sentence. None means that the key doesn't exist."""
    return f"“{key} doesn't exist”" if value is None else f"{key}={value}"


class CacheRequest(Query):
    """The base class for requests that a cache server answers."""

    def with_attempt(self, attempt: int) -> Self:
        """Return another attempt at the same request, with the same class."""
        return replace(self, attempt=attempt)


class CacheGet(CacheRequest, says="Do you have {key}?"):
    """App to cache: look up `key`. The response is `Hit`, `Miss` or `TryLater`."""

    def __str__(self) -> str:
        return f"CacheGet({self.key!r})"


class Hit(Done, says=lambda m: f"Hit: {describe_entry(m.request.key, m.value)}"):
    """Cache to app: the cached value."""

    traffic_kind_in_views = "hit"
    handled_as_class = Done

    def __str__(self) -> str:
        return f"Hit({self.request.key!r}, {self.value!r})"


class Miss(
    Done,
    says=lambda m: "Miss" if m.lease is None else f"Miss. You have lease {m.lease}",
):
    """Cache to app: the key isn't cached. A cache with leases adds the lease's token."""

    lease: int | None = None

    traffic_kind_in_views = "miss"
    handled_as_class = Done

    def __str__(self) -> str:
        lease = "" if self.lease is None else f", lease={self.lease}"
        return f"Miss({self.request.key!r}{lease})"


class TryLater(Done, says="Try again soon. Another reader has the lease"):
    """Cache to app: the key isn't cached, but another reader is about to fill it."""

    traffic_kind_in_views = "miss"
    handled_as_class = Done

    def __str__(self) -> str:
        return f"TryLater({self.request.key!r})"


def _describe_set(m: CacheSet) -> str:
    lease = "" if m.lease is None else f", with lease {m.lease}"
    return f"Store {describe_entry(m.key, m.value)}{lease}"


class CacheSet(Message, says=_describe_set):
    """App to cache: store a value that a reader has loaded after a miss. There is no response."""

    key: Any
    value: Any
    lease: int | None = None
    origin: Origin | None = None

    def __str__(self) -> str:
        lease = "" if self.lease is None else f", lease={self.lease}"
        return f"CacheSet({self.key!r}, {self.value!r}{lease})"


class CacheDelete(CacheRequest, says="Delete {key}"):
    """App to cache: remove `key`, because a write has changed it."""

    def __str__(self) -> str:
        return f"CacheDelete({self.key!r})"


class CacheUpdate(CacheRequest, says="Replace {key} with {value}"):
    """App to cache: store the value that a write has given `key`."""

    value: Any = None

    def __str__(self) -> str:
        return f"CacheUpdate({self.key!r}, {self.value!r})"


class Confirmed(Done, says="Confirmed"):
    """Cache to app: a delete or an update has been applied."""

    handled_as_class = Done

    def __str__(self) -> str:
        return "Confirmed()"
