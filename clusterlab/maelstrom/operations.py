"""Translates Maelstrom's requests to clusterlab's operations, and their results to replies."""

from typing import Any

from clusterlab.core.history import Returned
from clusterlab.core.node import Message
from clusterlab.core.spec import Add, CompareAndSet, Get, Put, Read, Txn
from clusterlab.maelstrom.wire import ABORTED, CRASH, MISMATCH, NO_SUCH_KEY, Body, error_body
from clusterlab.protocols.active_active import AddItem


def operation_for(request: Body) -> Message | None:
    """Return the operation that a request asks for, or None if clusterlab has no such operation."""
    match request:
        case {"type": "read", "key": key}:
            return Get(str(key))
        case {"type": "write", "key": key, "value": value}:
            return Put(str(key), value)
        case {"type": "cas", "key": key, "from": expected, "to": new}:
            return CompareAndSet(str(key), expected, new)
        case {"type": "read"}:
            return Read()
        case {"type": "add", "delta": amount}:
            return Add(amount)
        case {"type": "add", "element": item} | {"type": "broadcast", "message": item}:
            return AddItem(item)
        case {"type": "txn", "txn": steps}:
            return Txn(tuple(map(tuple, steps)))
    return None


def reply_for(request: Body, result: Returned, *, is_broadcast: bool) -> Body:
    """Return the reply that reports an operation's result."""
    kind, value = request["type"], result.value
    if result.outcome == "info":
        return error_body(CRASH, "no server replied in time")
    if result.outcome == "fail":
        return error_body(ABORTED, str(value))
    if kind == "cas" and not value:
        return error_body(MISMATCH, "the key has another value")
    if kind == "read" and "key" in request and value is None:
        return error_body(NO_SUCH_KEY, "key does not exist")
    fields: dict[str, Any] = {}
    if kind == "read":
        fields["messages" if is_broadcast else "value"] = value
    elif kind == "txn":
        fields["txn"] = value
    return {"type": f"{kind}_ok", **fields}
