"""Locks and queues that wait in virtual time.

The standard library builds its reentrant locks, conditions, semaphores, barriers, futures and other
queues on these.
"""

import _queue
import _thread
import queue
import threading
from _thread import allocate_lock  # imported by name, because the program's copy is replaced
from collections import deque
from collections.abc import Callable
from types import GenericAlias
from typing import Any, ClassVar, Self

from clusterlab.programs.inside.kernel import Kernel
from clusterlab.programs.inside.refusals import refuse

_NO_THREAD = (
    "No other thread exists that could end this wait. Look for a deadlock, or add a timeout."
)


def _wait(is_ready: Callable[[], object], timeout_s: float | None, call: str) -> bool:
    kernel = Lock.kernel
    if timeout_s is not None:
        return kernel.wait(is_ready, timeout_s)
    if not kernel.threads.workers and not is_ready():
        refuse(kernel, "waits for another thread", _NO_THREAD, call)
    return kernel.block(is_ready, None)


class Lock:
    """The replacement for `threading.Lock`."""

    __slots__ = ("__weakref__", "_real")
    kernel: ClassVar[Kernel]

    def __init__(self) -> None:
        self._real = allocate_lock()

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        if timeout != -1:
            allocate_lock().acquire(blocking, timeout)  # checks the arguments
        if self._real.acquire(blocking=False):
            return True
        timeout_s = timeout if timeout != -1 else None if blocking else 0
        _wait(lambda: not self._real.locked(), timeout_s, "threading.Lock.acquire")
        return self._real.acquire(blocking=False)

    def release(self) -> None:
        self._real.release()

    def locked(self) -> bool:
        return self._real.locked()

    __enter__ = acquire

    def __exit__(self, *_: object) -> None:
        self._real.release()

    _is_owned = locked  # otherwise `Condition` would find out by polling the lock
    _at_fork_reinit = __init__

    def __repr__(self) -> str:
        return repr(self._real)


class SimpleQueue:
    """The replacement for `queue.SimpleQueue`."""

    __class_getitem__: Any = classmethod(GenericAlias)

    def __new__(cls, *_: Any, **__: Any) -> Self:
        """Create the items here, because a subclass need not call `__init__`."""
        self = super().__new__(cls)
        self.__items = deque()
        return self

    __items: deque[Any]

    def put(self, item: Any, block: bool = True, timeout: float | None = None) -> None:  # noqa: ARG002
        self.__items.append(item)

    def put_nowait(self, item: Any) -> None:
        self.__items.append(item)

    def get(self, block: bool = True, timeout: float | None = None) -> Any:
        if block and timeout is not None and timeout < 0:
            raise ValueError("'timeout' must be a non-negative number")
        if block and not self.__items:
            _wait(lambda: self.__items, timeout, "queue.SimpleQueue.get")
        return SimpleQueue.get_nowait(self)

    def get_nowait(self) -> Any:
        if not self.__items:
            raise queue.Empty
        return self.__items.popleft()

    def empty(self) -> bool:
        return not self.__items

    def qsize(self) -> int:
        return len(self.__items)


def _wait_for_event(event: Any, timeout: float | None = None) -> bool:
    """Unlike other waits, this one may last forever, because programs often sleep this way."""
    waiter = allocate_lock()  # it stays released if the event is set and cleared again
    waiter.acquire()
    waiters = event._cond._waiters
    waiters.append(waiter)
    is_set = Lock.kernel.wait(lambda: event.is_set() or not waiter.locked(), timeout)
    if waiter.locked():
        waiters.remove(waiter)
    return is_set


def install(kernel: Kernel) -> None:
    """Make the replacements in this process. They affect only the locks that are created later."""
    Lock.kernel = kernel
    vars(_thread).update(allocate_lock=Lock, LockType=Lock)
    vars(threading).update(Lock=Lock, _allocate_lock=Lock, _CRLock=None)
    for module in (queue, _queue):
        vars(module).update(SimpleQueue=SimpleQueue)
    event: Any = threading.Event
    event.wait = _wait_for_event
