"""Wait for Ray's replies without interfering with the program's signal handlers.

`ray.get` and `ray.wait` run signal handlers from C++, up to a second late. If a handler calls
`sys.exit(0)` there, the exit code becomes 1, and any other exception becomes a `SystemError`. The
driver therefore waits for ordinary Python futures instead.
"""

from collections.abc import Iterable
from concurrent import futures
from typing import Any

type Reply = futures.Future[Any]


class NoReplyError(Exception):
    """A call timed out. This isn't a TimeoutError, which a signal handler might raise."""


def reply_to(call: Any) -> Reply:
    """Return a future for the result of a Ray call, given the call's `ObjectRef`."""
    future: Reply = call.future()
    return future


def result_of(call: Any, limit_s: float | None = None) -> Any:
    """Return the result of a Ray call. Raise NoReplyError if it takes longer than `limit_s`."""
    reply = reply_to(call)
    if pending([reply], limit_s):
        raise NoReplyError
    return reply.result()


def pending(replies: Iterable[Reply], limit_s: float | None, *, each: bool = True) -> set[Reply]:
    """Wait up to `limit_s` seconds, and return the replies that haven't arrived.

    If `each` is false, the wait ends as soon as one reply has arrived.
    """
    until = futures.ALL_COMPLETED if each else futures.FIRST_COMPLETED
    return futures.wait(replies, limit_s, until).not_done
