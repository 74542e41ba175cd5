"""Interrupts a learner's code that doesn't terminate, from within the process that runs it.

Unlike killing the process, this can say which line was running. On Windows, a thread replaces the
kernel's timers. A browser has neither, so there the loop iterations are counted instead.
"""

import linecache
import os
import signal
import sys
from collections.abc import Callable
from pathlib import Path
from sys import monitoring
from time import monotonic, process_time  # a sandbox later replaces the clocks in `time`
from types import CodeType, FrameType
from typing import Any

from clusterlab._runtime.background import IN_BROWSER
from clusterlab.core.errors import is_user_code
from clusterlab.core.node import handle_event
from clusterlab.runner.thread_timers import OnTimer, ThreadTimers

TICK_S = 0.25
TICKS_MAX = 6
"""A call that is still running after this many ticks is treated as an infinite loop."""
LOOPS_PER_TICK = 50_000
"""How many loop iterations count as one tick on platforms without a timer."""
MONITORING_TOOL_ID = 4
"""Python doesn't reserve this `sys.monitoring` ID for any other tool."""

_WATCHED = {handle_event.__code__}
_thread_timers = ThreadTimers()


class HandlerTimeout(BaseException):
    """Raised in a call that doesn't terminate. Its text says where the call was stopped.

    This isn't a subclass of `Exception`, so a learner's `except Exception` doesn't catch it.
    """


class CpuTimeout(BaseException):
    """Raised when the time that `limit_cpu_time` allowed is over."""

    def __init__(self, message: str, location: str) -> None:
        super().__init__(message + location)
        self.message = message


def must_terminate[F: Callable[..., Any]](function: F) -> F:
    """Mark a function that calls a learner's code, so that `start_watchdog` limits each call."""
    _WATCHED.add(function.__code__)
    return function


def start_watchdog(*, cpu_time_only: bool = False) -> None:
    """Check periodically for a call that is stuck, and raise `HandlerTimeout` in it.

    This counts ticks instead of elapsed time, so a suspended machine doesn't cause a false alarm.

    Args:
        cpu_time_only: Don't count the time that this process spends waiting, as for another one.
    """
    last_stack = set[FrameType]()
    ticks = 0

    def on_tick(frame: FrameType | None) -> None:
        nonlocal last_stack, ticks
        stack = _stack(frame)
        call = next((caller for caller in reversed(stack) if caller.f_code in _WATCHED), None)
        lasting = [caller for caller in stack if caller in last_stack]
        ticks = ticks + 1 if call in lasting else 0
        last_stack = set(stack if call else ())
        if ticks >= TICKS_MAX:
            last_stack, ticks = set(), 0
            # The function with the loop has lasted since the previous tick, unlike its helpers.
            stuck = _innermost_user_frame(lasting) or _innermost_user_frame(stack)
            if stuck is None:
                raise HandlerTimeout("the code that calls your methods")
            code = stuck.f_code
            raise HandlerTimeout(describe_line(code.co_name, code.co_filename, stuck.f_lineno))

    if IN_BROWSER:
        _tick_by_loops(on_tick)
    elif hasattr(signal, "setitimer"):
        _tick_by_time(on_tick, cpu_time_only=cpu_time_only)
    else:
        clock = process_time if cpu_time_only else monotonic
        _thread_timers.start("watchdog", TICK_S, on_tick, clock, repeats=True)


def _tick_by_time(on_tick: OnTimer, *, cpu_time_only: bool) -> None:
    parent = os.getppid()
    signum, timer = (
        (signal.SIGPROF, signal.ITIMER_PROF)
        if cpu_time_only
        else (signal.SIGALRM, signal.ITIMER_REAL)
    )

    def tick(_: int, frame: FrameType | None) -> None:
        if os.getppid() != parent:
            os._exit(1)  # the parent has exited
        on_tick(frame)

    signal.signal(signum, tick)
    signal.setitimer(timer, TICK_S, TICK_S)


def _tick_by_loops(on_tick: OnTimer) -> None:
    """Call `on_tick` regularly while the learner's loops run."""
    iterations = 0

    def on_jump(code: CodeType, *_: int) -> Any:
        nonlocal iterations
        if not is_user_code(code.co_filename):
            return monitoring.DISABLE
        iterations += 1
        if iterations % LOOPS_PER_TICK == 0:
            on_tick(sys._getframe(1))
        return None

    monitoring.use_tool_id(MONITORING_TOOL_ID, "clusterlab")
    monitoring.register_callback(MONITORING_TOOL_ID, monitoring.events.JUMP, on_jump)
    monitoring.set_events(MONITORING_TOOL_ID, monitoring.events.JUMP)


def stop_watchdog() -> None:
    """Stop watching for infinite loops."""
    if monitoring.get_tool(MONITORING_TOOL_ID) == "clusterlab":
        monitoring.set_events(MONITORING_TOOL_ID, 0)
        monitoring.free_tool_id(MONITORING_TOOL_ID)
    elif hasattr(signal, "setitimer"):
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.setitimer(signal.ITIMER_PROF, 0)
    else:
        _thread_timers.cancel("watchdog")


def limit_cpu_time(seconds: float, message: str = "") -> None:
    """Raise `CpuTimeout` after this much more CPU time. This replaces any earlier such limit.

    With 0 seconds, there is no limit.
    """

    def interrupt(frame: FrameType | None) -> None:
        running = _innermost_user_frame(_stack(frame))
        file = Path(running.f_code.co_filename).name if running else ""
        raise CpuTimeout(message, f" It was in {file}, line {running.f_lineno}." if running else "")

    if hasattr(signal, "setitimer"):
        signal.signal(signal.SIGVTALRM, lambda _, frame: interrupt(frame))
        signal.setitimer(signal.ITIMER_VIRTUAL, seconds)
    elif seconds:
        _thread_timers.start("limit", seconds, interrupt, process_time, repeats=False)
    else:
        _thread_timers.cancel("limit")


def _innermost_user_frame(stack: list[FrameType]) -> FrameType | None:
    return next((frame for frame in stack if is_user_code(frame.f_code.co_filename)), None)


def _stack(frame: FrameType | None) -> list[FrameType]:
    frames = []
    while frame is not None:
        frames.append(frame)
        frame = frame.f_back
    return frames


def describe_line(function: str, file: str, number: int) -> str:
    """Describe a line of code by its function, line number and source text."""
    line = linecache.getline(file, number).strip()
    return f"{function}, line {number}" + (f": `{line}`" if line else "")
