"""The lines that a parent and its child process exchange.

The parent's first line is the request, as JSON. The child answers with `READY`. Every later line
has the form `NUMBER KIND PAYLOAD`. The payload is JSON, and never code.

A job sends any number of `REPORT` lines and then a `VALUE`. A sandbox answers each line of the
parent with exactly one line, which repeats the parent's number.
"""

import json
from typing import Any

READY = b"ready\n"
"""The child writes this just before it runs any of the learner's code.

A failure before that point is never the learner's fault.
"""

CALL = "call"
"""To a sandbox: a method's name and its arguments."""
RESET = "reset"
"""Like `CALL`, but the sandbox first resets its codec."""
INPUT = "input"
"""From a sandbox: a request for a choice or the time. To a sandbox: the answer."""
REPORT = "report"
"""From a job: its progress, or a part of its result."""
VALUE = "value"
"""The result of a call or a job."""
ERROR = "error"
"""From a sandbox: the name, the text and the location of an exception."""
FORBIDDEN = "forbidden"
"""From a sandbox that is about to exit: the name of the audit event that it refused."""


def format_line(number: int, kind: str, payload: str) -> bytes:
    """Return a line to send."""
    return f"{number} {kind} {payload}\n".encode()


def parse_line(line: bytes) -> tuple[int, str, str]:
    """Return a line's number, kind and payload. Raises ValueError if the line is malformed."""
    number, kind, payload = line.decode().split(" ", 2)
    if not payload.endswith("\n"):
        raise ValueError("the line is incomplete")
    return int(number), kind, payload[:-1]


def parse_json(text: str) -> Any:
    """Parse JSON from a child, replacing unpaired surrogates, which can't be printed or saved."""
    return json.loads(json.dumps(json.loads(text), ensure_ascii=False).encode(errors="replace"))
