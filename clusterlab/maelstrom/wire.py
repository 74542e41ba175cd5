"""Maelstrom's wire format: one JSON object per line, with the keys `src`, `dest` and `body`."""

import json
import keyword
import re
from collections.abc import Callable, Mapping
from typing import Any, TypeAlias

from clusterlab.core.values import placeholder_class

Body: TypeAlias = dict[str, Any]
Shape: TypeAlias = Mapping[str, tuple[str, Callable[[Any], bool]]]
"""The keys of a reply, each with a description of its value and a function that checks it."""

NOT_SUPPORTED, MALFORMED, CRASH, ABORTED, NO_SUCH_KEY, MISMATCH = 10, 12, 13, 14, 20, 22
ERRORS = {
    0: "timeout",
    1: "node-not-found",
    NOT_SUPPORTED: "not-supported",
    11: "temporarily-unavailable",
    MALFORMED: "malformed-request",
    CRASH: "crash",
    ABORTED: "abort",
    NO_SUCH_KEY: "key-does-not-exist",
    21: "key-already-exists",
    MISMATCH: "precondition-failed",
    30: "txn-conflict",
}
DEFINITE = ERRORS.keys() - {0, CRASH}
"""The error codes that mean that the request had no effect."""

SHOWN_CHARS = 200
SMALL_BYTES = 400
"""Traces keep the values of messages up to this size, and only a summary of larger values."""
MAX_CLASSES = 300

_ENVELOPE = frozenset(("src", "dest", "body"))
_CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f\ud800-\udfff]")


def _refuse_constant(name: str) -> None:
    raise ValueError(f"JSON has no {name}")


_decode = json.JSONDecoder(parse_constant=_refuse_constant).decode
to_json = json.JSONEncoder(separators=(",", ":")).encode


def parse(line: bytes) -> dict[str, Any]:
    """Parse a line that a node printed.

    Raises:
        ValueError: The line is not a message. The error completes the sentence "The node ...".
    """
    try:
        message = _decode(line.decode())
    except (ValueError, RecursionError) as error:
        reason = "it is nested too deeply" if isinstance(error, RecursionError) else error
        raise ValueError(
            f"printed a line that is not JSON ({reason}). Print exactly one message per line to "
            "standard output, and write logs to standard error"
        ) from None
    if type(message) is not dict:
        problem = "is not an object"
    elif message.keys() != _ENVELOPE and message.keys() - {"id"} != _ENVELOPE:
        missing, extra = _ENVELOPE - message.keys(), message.keys() - _ENVELOPE - {"id"}
        problem = (
            f'has no "{min(missing)}"' if missing else f"has the extra key {short_json(min(extra))}"
        )
    elif type(message["src"]) is not str or type(message["dest"]) is not str:
        problem = 'has a "src" or "dest" that is not a string'
    else:
        return message
    raise ValueError(
        f'printed a message that {problem}. A message looks like {{"src": "n0", "dest": "c0", '
        '"body": {...}}'
    )


def encode_message(src: str, dest: str, body: Any) -> bytes:
    """Encode a message, without the final newline."""
    return to_json({"src": src, "dest": dest, "body": body}).encode()


def error_body(code: int, text: str) -> Body:
    """Return the body of an error reply."""
    return {"type": "error", "code": code, "text": text}


def reply_problem(request_type: str, reply: Body, shape: Shape) -> str | None:
    """Explain why a successful reply doesn't have the required form, or return None if it does."""
    if reply.get("type") != f"{request_type}_ok":
        return f'its type is {short_json(reply.get("type"))} instead of "{request_type}_ok"'
    for key, (description, fits) in shape.items():
        if key not in reply:
            return f'it has no "{key}"'
        if not fits(reply[key]):
            return f'its "{key}" must be {description}'
    if extra := reply.keys() - shape.keys() - {"type", "in_reply_to", "msg_id"}:
        return f"it has the extra key {short_json(min(extra))}"
    if not is_integer(reply.get("msg_id", 0)):
        return 'its "msg_id" must be an integer, or be left out'
    return None


def is_integer(value: Any) -> bool:
    """Whether a JSON value is an integer. Booleans are not."""
    return type(value) is int


def printable(text: str | bytes, limit: int = SHOWN_CHARS) -> str:
    """Shorten a node's output, and escape the characters that could control a terminal."""
    if isinstance(text, bytes):
        text = text[: 4 * limit + 4].decode(errors="replace")
    text = text if len(text) <= limit else f"{text[:limit]}..."
    return _CONTROL.sub(lambda match: ascii(match[0])[1:-1], text.expandtabs(4))


def short_json(value: Any, limit: int = 80) -> str:
    """Format a value as short JSON for a report."""
    return printable(json.dumps(value, default=repr), limit)


class RecordFactory:
    """Converts bodies to the records that traces and views use, such as `ReadOk(value=1)`."""

    def __init__(self) -> None:
        self._classes: dict[tuple[str, ...], type] = {}

    def of(self, body: Any, size: int = 0) -> Any:
        """Return the record for a body. `size` is the length of the body's line, in bytes."""
        if type(body) is dict and type(name := body.get("type")) is str:
            key = (name, *body)
            kind = self._classes.get(key)
            if kind is None and len(self._classes) < MAX_CLASSES and len(body) <= 32:
                kind = self._classes[key] = _record_class(name, [k for k in body if k != "type"])
            if kind is not None:
                values = [value for field, value in body.items() if field != "type"]
                return kind(*(values if size <= SMALL_BYTES else map(_summary, values)))
        return placeholder_class("Message", ("body",))(
            body if size <= SMALL_BYTES else _summary(body)
        )


def _record_class(name: str, keys: list[str]) -> type:
    words = re.findall(r"[A-Za-z0-9]+", name[:60])
    fields: list[str] = []
    for key in keys:
        field = re.sub(r"\W", "_", key[:40], flags=re.ASCII).lstrip("_0123456789") or "field"
        while field in fields or keyword.iskeyword(field) or field in ("self", "mro"):
            field += "_"
        fields.append(field)
    title = "".join(word[0].upper() + word[1:] for word in words)
    return placeholder_class(title if title[:1].isalpha() else f"Message{title}", tuple(fields))


def _summary(value: Any) -> Any:
    if isinstance(value, list | dict):
        return f"({len(value):,} items)"
    return printable(value, 60) if isinstance(value, str) else value
