"""Runs the standard `ThreadPoolExecutor` on the scheduler in `threads`, and refuses other threads.

A job starts as soon as it is submitted, as it would on a fast thread.
"""

import _thread
import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import thread as standard
from functools import partial, wraps
from queue import SimpleQueue
from typing import Any
from weakref import WeakSet

from clusterlab.programs.inside.kernel import Kernel
from clusterlab.programs.inside.refusals import THREAD, refuse

WORKERS_DEFAULT = 8
"""Python's default with four CPUs. A run must not depend on the machine."""
SHUTDOWN_POLL_S = 0.001
_pools: WeakSet[Any] = WeakSet()
_submitting: list[Any] = []


class _IdleCount(threading.Semaphore):
    """Counts a pool's idle workers. A timeout of 0 would read the clock, which takes time."""

    def acquire(self, *_: Any, **__: Any) -> bool:
        return super().acquire(blocking=False)


def install(kernel: Kernel) -> None:
    """Change `threading` and `ThreadPoolExecutor` in this process."""
    for name in ("start_new", "start_new_thread", "start_joinable_thread"):
        if real := vars(_thread).get(name):
            setattr(_thread, name, partial(_refuse, kernel, f"_thread.{name}"))
            if hasattr(threading, f"_{name}"):
                setattr(threading, f"_{name}", partial(_start, kernel, real))
    pool: Any = standard.ThreadPoolExecutor
    thread: Any = threading.Thread
    loop: Any = asyncio.BaseEventLoop
    real_init, real_submit, real_join = pool.__init__, pool.submit, thread.join

    @wraps(real_init)
    def init(self: Any, max_workers: int | None = None, *arguments: Any, **options: Any) -> None:
        workers = WORKERS_DEFAULT if max_workers is None else max_workers
        real_init(self, workers, *arguments, **options)
        self._idle_semaphore = _IdleCount(0)
        _pools.add(self)

    @wraps(real_submit)
    def submit(self: Any, /, *arguments: Any, **options: Any) -> Any:
        _submitting.append(self)
        try:
            future = real_submit(self, *arguments, **options)
        finally:
            _submitting.pop()
        kernel.run_threads()
        return future

    def join(self: threading.Thread, timeout: float | None = None) -> None:
        if self in kernel.threads.workers and self is not threading.current_thread():
            kernel.block(lambda: self not in kernel.threads.workers, timeout)
        elif self is threading.main_thread() and kernel.threads.running:
            kernel.block(bool, timeout)
        else:
            real_join(self, timeout)

    async def shutdown_default_executor(self: Any, *_: Any, **__: Any) -> None:
        """Wait for the jobs, without the extra thread that asyncio would start for that."""
        self._executor_shutdown_called = True
        if (executor := self._default_executor) is not None:
            executor.shutdown(wait=False)
            kernel.run_threads()
            while any(each in kernel.threads.workers for each in executor._threads):  # noqa: ASYNC110
                await asyncio.sleep(SHUTDOWN_POLL_S)

    pool.__init__, pool.submit, thread.join = init, submit, join
    loop.shutdown_default_executor = shutdown_default_executor


def _refuse(kernel: Kernel, call: str, /, *_: Any, **__: Any) -> None:
    refuse(kernel, *THREAD, call)


def _start(kernel: Kernel, start: Callable[..., Any], body: Any, *rest: Any, **options: Any) -> Any:
    """Start the thread whose `_bootstrap` method is `body`, if a pool asks for it."""
    if not _submitting:
        refuse(kernel, *THREAD, "threading.Thread.start")
    thread = body.__self__
    # Its first turn comes after `submit` has released its locks.
    thread._started.wait = lambda: True
    return start(kernel.threads.add(thread, body), *rest, **options)


def end_threads(kernel: Kernel) -> None:
    """End the threads that were started at import, since a fork would lose them.

    Their pools stay usable, and start new threads when they need them.
    """
    for pool in list(_pools):
        if pool._threads and not pool._shutdown:
            pool.shutdown()
            pool._shutdown, pool._threads = False, set()
            pool._work_queue, pool._idle_semaphore = SimpleQueue(), _IdleCount(0)
    kernel.block(lambda: not kernel.threads.workers, None)
