"""The services that nodes can send requests to: three key-value stores and a timestamp oracle."""

import json
from collections import deque
from collections.abc import Mapping
from itertools import count
from random import Random
from typing import Any, Protocol

from clusterlab.core.values import equal
from clusterlab.maelstrom.wire import MISMATCH, NO_SUCH_KEY, Body, error_body, short_json

STATES_KEPT = 32
"""How many of its latest states `seq-kv` can serve a request from."""

_STORE_REQUESTS = ("read", "write", "cas")
_MISSING: Any = object()


class Service(Protocol):
    """A service, which replies to each request immediately."""

    requests: tuple[str, ...]
    """The types of request that it knows. As in Maelstrom, other messages get no reply."""

    def handle(self, sender: str, request: Body) -> Body:
        """Return the body of the reply, without `in_reply_to`."""


def key_of(request: Body) -> str:
    """Return a request's key as JSON. As in Maelstrom, a missing key is the key null."""
    return json.dumps(request.get("key"), sort_keys=True)


def _apply(request: Body, value: Any, *, can_create: bool = True) -> tuple[Any, Body]:
    """Apply a request to the value of its key, and return the new value and the reply."""
    if request["type"] == "write":
        return request.get("value"), {"type": "write_ok"}
    if value is _MISSING:
        if request["type"] == "cas" and can_create and request.get("create_if_not_exists"):
            return request.get("to"), {"type": "cas_ok"}
        return value, error_body(NO_SUCH_KEY, "key does not exist")
    if request["type"] == "read":
        return value, {"type": "read_ok", "value": value}
    if equal(value, request.get("from")):
        return request.get("to"), {"type": "cas_ok"}
    return value, error_body(
        MISMATCH, f"expected {short_json(request.get('from'))}, found {short_json(value)}"
    )


class LinearizableStore:
    """`lin-kv`: every request sees the latest state."""

    requests: tuple[str, ...] = _STORE_REQUESTS

    def __init__(self, *, can_create: bool = True) -> None:
        self._values: dict[str, Any] = {}
        self._can_create = can_create

    def handle(self, sender: str, request: Body) -> Body:  # noqa: ARG002 - the same for all senders
        """Read, write or compare-and-set one key."""
        key = key_of(request)
        old = self._values.get(key, _MISSING)
        new, reply = _apply(request, old, can_create=self._can_create)
        if new is not _MISSING:
            self._values[key] = new
        return reply


class SequentialStore:
    """`seq-kv`: a request that changes nothing may see an old state.

    A sender never sees a state that is older than one it has already seen.
    """

    requests: tuple[str, ...] = _STORE_REQUESTS

    def __init__(self, random: Random) -> None:
        self._random = random
        self._values: dict[str, Any] = {}
        self._version = 0
        self._undo: deque[tuple[str, Any]] = deque(maxlen=STATES_KEPT - 1)
        """The key and previous value of each recent change, newest first."""
        self._seen: dict[str, int] = {}

    def handle(self, sender: str, request: Body) -> Body:
        """Try the request on a random recent state, or on the latest state if it changes data."""
        key = key_of(request)
        age = self._random.randint(
            0, min(len(self._undo), self._version - self._seen.get(sender, 0))
        )
        old = latest = self._values.get(key, _MISSING)
        for changed, previous in list(self._undo)[:age]:
            if changed == key:
                old = previous
        new, reply = _apply(request, old)
        if equal(new, old):
            self._seen[sender] = self._version - age
            return reply
        new, reply = _apply(request, latest)
        if new is not _MISSING:
            self._values[key] = new
        self._undo.appendleft((key, latest))
        self._seen[sender] = self._version = self._version + 1
        return reply


class ReplicatedStore:
    """`lww-kv`: each request goes to one of two replicas. As in Maelstrom, they never merge."""

    requests: tuple[str, ...] = _STORE_REQUESTS

    def __init__(self, random: Random) -> None:
        self._random = random
        self._replicas = [LinearizableStore(can_create=False) for _ in range(2)]

    def handle(self, sender: str, request: Body) -> Body:
        """Pass the request to a random replica."""
        return self._random.choice(self._replicas).handle(sender, request)


class TimestampOracle:
    """`lin-tso`: returns 0, 1, 2 and so on."""

    requests: tuple[str, ...] = ("ts",)

    def __init__(self) -> None:
        self._next = count()

    def handle(self, sender: str, request: Body) -> Body:  # noqa: ARG002 - the same for all senders
        """Return the next timestamp."""
        return {"type": "ts_ok", "ts": next(self._next)}


def start_services(random: Random) -> Mapping[str, Service]:
    """Return a new instance of every service, keyed by its address."""
    return {
        "lin-kv": LinearizableStore(),
        "seq-kv": SequentialStore(random),
        "lww-kv": ReplicatedStore(random),
        "lin-tso": TimestampOracle(),
    }
