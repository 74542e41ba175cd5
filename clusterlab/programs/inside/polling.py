"""The replacements for `select`, `poll` and `epoll`, on which `selectors` and asyncio run."""

import errno
import os
import select as module
import stat
from collections.abc import Iterable
from dataclasses import dataclass
from functools import partial
from os import close, fstat
from select import POLLERR, POLLHUP, POLLIN, POLLNVAL, POLLOUT, POLLPRI
from select import poll as real_poll
from select import select as real_select
from typing import Any, ClassVar, Self
from weakref import WeakValueDictionary

from clusterlab.programs.inside.endpoints import ENDPOINTS, Endpoint
from clusterlab.programs.inside.kernel import Kernel
from clusterlab.programs.inside.network import os_error
from clusterlab.programs.inside.refusals import refuse

ALWAYS_REPORTED = POLLERR | POLLHUP | POLLNVAL
_EPOLLONESHOT, _EPOLLET = 1 << 30, 1 << 31


def _descriptor(file: Any) -> int:
    if not isinstance(file, int) and not hasattr(file, "fileno"):
        raise TypeError("argument must be an int, or have a fileno() method.")
    fd: int = file if isinstance(file, int) else file.fileno()
    if fd < 0:
        raise ValueError(f"file descriptor cannot be a negative integer ({fd})")
    return fd


def _events(fd: int) -> int:
    """Return a descriptor's events. A real one is a file, or a pipe within this process."""
    if fd in ENDPOINTS:
        return ENDPOINTS[fd].events()
    if fd in Epoll.by_descriptor:
        return POLLIN if Epoll.by_descriptor[fd]._ready() else 0
    try:
        mode = fstat(fd).st_mode
    except OSError:
        return POLLNVAL
    if stat.S_ISFIFO(mode):  # only `poll` reports a closed end, but macOS can't poll devices
        poll = real_poll()
        poll.register(fd, POLLIN | POLLOUT)
        return sum(events for _, events in poll.poll(0))
    readable, writable, _ = real_select([fd], [fd], [], 0)
    return (POLLIN if readable else 0) | (POLLOUT if writable else 0)


class Poll:
    """The object that `select.poll` returns."""

    def __init__(self, kernel: Kernel) -> None:
        self._kernel = kernel
        self._masks: dict[int, int] = {}

    def register(self, file: Any, mask: int = POLLIN | POLLPRI | POLLOUT) -> None:
        self._masks[_descriptor(file)] = mask

    def modify(self, file: Any, mask: int) -> None:
        if _descriptor(file) not in self._masks:
            raise os_error(errno.ENOENT)
        self.register(file, mask)

    def unregister(self, file: Any) -> None:
        del self._masks[_descriptor(file)]

    def poll(self, timeout_ms: float | None = None) -> list[tuple[int, int]]:
        is_limited = timeout_ms is not None and timeout_ms >= 0
        self._kernel.wait(self._ready, (timeout_ms or 0) / 1000 if is_limited else None)
        return self._ready()

    def _ready(self) -> list[tuple[int, int]]:
        found = ((fd, _events(fd) & (mask | ALWAYS_REPORTED)) for fd, mask in self._masks.items())
        return [(fd, events) for fd, events in found if events]


@dataclass
class _Interest:
    """A descriptor that is registered with an `Epoll`."""

    mask: int
    endpoint: Endpoint | None
    is_armed: bool = True
    reported_events: int = 0
    reported_edges: tuple[int, int] | None = None

    def pending(self, fd: int) -> int:
        events = self.endpoint.events() if self.endpoint else _events(fd)
        events &= (self.mask | POLLERR | POLLHUP) if self.is_armed else 0
        self.reported_events &= events
        # A pipe's edges can't be seen, so it is reported for as long as it is ready.
        if self.mask & _EPOLLET and self.endpoint and events == self.reported_events:
            return events if self.endpoint.edges(self.mask) != self.reported_edges else 0
        return events

    def report(self, events: int) -> None:
        self.is_armed, self.reported_events = not self.mask & _EPOLLONESHOT, events
        self.reported_edges = self.endpoint.edges(self.mask) if self.endpoint else None


class Epoll:
    """The replacement for `select.epoll`. Its events have the same numbers as those of `poll`."""

    kernel: ClassVar[Kernel]
    by_descriptor: ClassVar[WeakValueDictionary[int, Epoll]] = WeakValueDictionary()

    def __init__(self, sizehint: int = -1, flags: int = 0) -> None:  # noqa: ARG002 - as in Linux
        self._fd = -1
        if sizehint != -1 and sizehint <= 0:
            raise ValueError("negative sizehint")
        self._fd = os.open(os.devnull, os.O_RDWR)
        self._interests: dict[int, _Interest] = {}
        self.by_descriptor[self._fd] = self

    @classmethod
    def fromfd(cls, _fd: int) -> Self:
        advice = "Keep using the original object."
        refuse(cls.kernel, "copies an epoll object", advice, "select.epoll.fromfd")

    @property
    def closed(self) -> bool:
        return self._fd < 0

    def fileno(self) -> int:
        if self.closed:
            raise ValueError("I/O operation on closed epoll object")
        return self._fd

    def close(self) -> None:
        if not self.closed:
            self.by_descriptor.pop(self._fd, None)
            close(self._fd)
            self._fd = -1

    __del__ = close

    def __enter__(self) -> Self:
        self.fileno()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _find(self, file: Any, *, must_exist: bool) -> int:
        self.fileno()
        fd = _descriptor(file)
        if fd not in ENDPOINTS and fd not in self.by_descriptor:
            mode = fstat(fd).st_mode
            if stat.S_ISREG(mode) or stat.S_ISDIR(mode) or stat.S_ISCHR(mode):
                raise os_error(errno.EPERM)
        self._forget_closed()
        if (fd in self._interests) != must_exist:
            raise os_error(errno.ENOENT if must_exist else errno.EEXIST)
        return fd

    def register(self, fd: Any, eventmask: int = POLLIN | POLLPRI | POLLOUT) -> None:
        fd = self._find(fd, must_exist=False)
        self._interests[fd] = _Interest(eventmask, ENDPOINTS.get(fd))

    def modify(self, fd: Any, eventmask: int) -> None:
        fd = self._find(fd, must_exist=True)
        self._interests[fd] = _Interest(eventmask, ENDPOINTS.get(fd))

    def unregister(self, fd: Any) -> None:
        fd = self._find(fd, must_exist=True)
        del self._interests[fd]

    def poll(self, timeout: float | None = None, maxevents: int = -1) -> list[tuple[int, int]]:
        self.fileno()
        if maxevents != -1 and maxevents < 1:
            raise ValueError(f"maxevents must be greater than 0, got {maxevents}")
        self.kernel.wait(self._ready, None if timeout is None or timeout < 0 else timeout)
        ready = self._ready()
        if 0 < maxevents < len(ready):
            del ready[maxevents:]
            for fd, _ in ready:  # the others come first next time
                self._interests[fd] = self._interests.pop(fd)
        for fd, events in ready:
            self._interests[fd].report(events)
        return ready

    def _ready(self) -> list[tuple[int, int]]:
        self._forget_closed()
        found = ((fd, interest.pending(fd)) for fd, interest in self._interests.items())
        return [(fd, events) for fd, events in found if events]

    def _forget_closed(self) -> None:
        for fd, interest in list(self._interests.items()):
            is_replaced = ENDPOINTS.get(fd) is not interest.endpoint
            if is_replaced or (interest.endpoint is None and _events(fd) & POLLNVAL):
                del self._interests[fd]


def select(
    kernel: Kernel,
    to_read: Iterable[Any],
    to_write: Iterable[Any],
    exceptional: Iterable[Any],
    timeout_s: float | None = None,
) -> tuple[list[Any], list[Any], list[Any]]:
    """Wait until a descriptor is ready. There is no urgent data, so the third list stays empty."""
    if timeout_s is not None and timeout_s < 0:
        raise ValueError("timeout must be non-negative")
    readers, writers = list(to_read), list(to_write)
    if any(_events(_descriptor(file)) & POLLNVAL for file in (*readers, *writers, *exceptional)):
        raise os_error(errno.EBADF)

    def ready(files: list[Any], event: int) -> list[Any]:
        return [file for file in files if _events(_descriptor(file)) & (event | POLLERR)]

    kernel.wait(lambda: ready(readers, POLLIN | POLLHUP) or ready(writers, POLLOUT), timeout_s)
    return ready(readers, POLLIN | POLLHUP), ready(writers, POLLOUT), []


def replacements(kernel: Kernel) -> dict[str, Any]:
    """Return the new members of the module `select`."""
    Epoll.kernel = kernel
    members = {"select": partial(select, kernel), "poll": partial(Poll, kernel)}
    return {**members, "epoll": Epoll} if hasattr(module, "epoll") else members
