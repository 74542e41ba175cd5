"""Records what code creates for display, so that a lecture can name the unshown ones."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_created: ContextVar[list[object] | None] = ContextVar("created", default=None)


def note_created(thing: object) -> None:
    """Add an object to the present recording, if there is one."""
    if (created := _created.get()) is not None:
        created.append(thing)


@contextmanager
def recording_created() -> Iterator[list[object]]:
    """Yield a list that receives the objects passed to `note_created`."""
    created: list[object] = []
    token = _created.set(created)
    try:
        yield created
    finally:
        _created.reset(token)
