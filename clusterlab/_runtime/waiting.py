"""Show what a cell is waiting for, and end waits that can't succeed."""

import sys
import threading
import time
from collections.abc import Callable
from itertools import islice
from typing import Any, Self, override

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.control import Control
from clusterlab.core.errors import LimitReached, ScenarioError
from clusterlab.core.message import LOCAL_CLIENT
from clusterlab.core.node import WORLD, NodeId
from clusterlab.core.requests import OPERATION_LIMIT_MS
from clusterlab.core.signatures import signature_of
from clusterlab.core.trace_events import AnyEvent

QUIET_S = 1.0
"""Waits that are shorter than this print no progress."""
LOOK_AHEAD_S = 0.5, 5.0
"""The interval between checks of whether a wait can still succeed.

This is also the delay before the first check.
"""
PAUSED = "The cluster is paused. Press Resume or Step in its view, or interrupt this cell."


def ipython_shell() -> Any:
    """Return the IPython shell, or None if this process isn't running in IPython."""
    return sys.modules["IPython"].get_ipython() if "IPython" in sys.modules else None


def kernel_shell() -> Any:
    """Return the IPython shell if this process is a notebook's kernel, and otherwise None."""
    shell = ipython_shell()
    return shell if hasattr(shell, "kernel") else None


def after_this_cell(call: Callable[[], None]) -> None:
    """Call a function once, when the running cell ends. Outside IPython, it is never called."""
    if (shell := ipython_shell()) is None:
        return

    def once(_: object) -> None:
        shell.events.unregister("post_run_cell", once)
        call()

    shell.events.register("post_run_cell", once)


class ProgressLine:
    """A progress line that is overwritten in place. It only appears in a notebook or a terminal."""

    def __init__(self) -> None:
        self._length = 0
        in_cells = ipython_shell() is not None
        self._out = sys.stdout if in_cells else sys.stderr
        # Cells run in the main thread. Other threads handle clicks, and must not print to a cell.
        is_main = threading.current_thread() is threading.main_thread()
        self._is_visible = is_main and (in_cells or self._out.isatty())

    def show(self, text: str) -> None:
        """Replace the text of the line."""
        if self._is_visible:
            self._out.write(f"\r{text:{self._length}}")
            self._out.flush()
            self._length = len(text)

    def clear(self) -> None:
        """Clear the line."""
        if self._length:
            self.show("")
            self._out.write("\r")
            self._length = 0


class ElapsedTimePrinter:
    """A `show` callback for quiet runs that prints only the elapsed time."""

    def __init__(self, name: str) -> None:
        self._name, self._start_s, self._line = name, time.monotonic(), ProgressLine()

    def __call__(self, _: str) -> None:
        """Update the elapsed time without printing the message."""
        took_s = time.monotonic() - self._start_s
        if took_s > QUIET_S:
            self._line.show(f"Running {self._name}: {took_s:.0f} s so far.")

    def end(self) -> None:
        """Clear the line at the end of the run."""
        self._line.clear()


def takes_cluster(condition: Callable[..., object]) -> bool:
    """Whether a condition needs the cluster as its argument."""
    try:
        signature_of(condition).bind()
    except TypeError:
        return True
    except ValueError:  # some built-in functions have no signature
        pass
    return False


def bind(condition: Callable[..., object], cluster: BaseCluster) -> Callable[[], bool]:
    """Return a zero-argument function that evaluates a condition on this cluster."""
    if not callable(condition):
        raise ScenarioError(
            f"run_until needs a function, but it got {condition!r}. "
            'Write, for example, run_until(lambda c: c.leader() == "n2").'
        )
    arguments = (cluster,) if takes_cluster(condition) else ()
    return lambda: bool(condition(*arguments))


def waiting_for(control: Control[Any], node: NodeId, limit_ms: float) -> Wait:
    """Start waiting for the result of the operation that is about to be submitted to `node`."""
    start, was_up = control.ask(lambda engine: (len(engine.trace), engine.health(node) == "up"))

    def may_be_answered(observed: BaseCluster) -> bool:
        events = [e for e in islice(observed.trace.events, start, None) if e.node == node]
        if was_up and not any(map(_is_submission, events)):
            return True  # the operation hasn't arrived yet, so a forecast wouldn't include it
        results = (event.data for event in events if event.kind == "return")
        return any(result["outcome"] != "info" for result in results)

    expects_answer = limit_ms >= OPERATION_LIMIT_MS  # callers with shorter limits expect timeouts
    # A request to one server is often meant to time out. Wait until its client gives up, or it
    # would succeed by a retry after the next heal.
    expects_answer = expects_answer and not node.startswith(LOCAL_CLIENT)
    return Wait(control, "an answer", may_be_answered if expects_answer else None, limit_ms)


def _is_submission(event: AnyEvent) -> bool:
    return event.kind == "invoke" or (event.kind == "deliver" and event.data["src"] == WORLD)


class Progress:
    """A wait that prints how long it has lasted. Call `poll` repeatedly while time passes.

    Args:
        description: Words that complete the sentence "Waiting for ...".
    """

    def __init__(self, description: str) -> None:
        self._what = description
        self._started_s = time.monotonic()
        self._print_at = self._started_s + QUIET_S
        self._line: ProgressLine | None = None

    def poll(self) -> None:
        """Print an update if one is due."""
        now = time.monotonic()
        if now >= self._print_at:
            self._line = self._line or ProgressLine()
            self._line.show(self._update(now - self._started_s))
            self._print_at = now + 1

    def _update(self, waited_s: float) -> str:
        return f"Waiting for {self._what}: {waited_s:.0f} s so far."

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._line is not None:
            self._line.clear()


class Wait(Progress):
    """A wait for a cluster, which also says what stands in its way.

    Args:
        control: The control of the cluster.
        description: A description that completes the sentence "Waiting for ...".
        condition: A function that takes the cluster. It must be safe to call on simulated copies of
            the cluster. If a condition is given, `poll` raises LimitReached as soon as the
            condition can no longer become true.
    """

    def __init__(
        self,
        control: Control[Any],
        description: str,
        condition: Callable[..., object] | None = None,
        limit_ms: float = 0.0,
    ) -> None:
        if condition is not None and not takes_cluster(condition):
            raise ScenarioError(
                "With fail_fast=True, the condition must take the cluster as its argument. "
                'Write, for example, lambda c: c.leader() == "n2".'
            )
        super().__init__(description)
        self._control = control
        self._condition, self._end_ms = condition, control.now_ms + limit_ms
        self._predict_at = self._started_s + LOOK_AHEAD_S[0]

    @override
    def poll(self) -> None:
        """Print a progress update when one is due. Raise LimitReached if the wait can't succeed."""
        if self._condition is not None and time.monotonic() >= self._predict_at:
            reason = self.why_hopeless(self._end_ms - self._control.now_ms)
            if reason is not None:
                raise LimitReached(reason)
            self._predict_at = time.monotonic() + LOOK_AHEAD_S[1]
        super().poll()

    @override
    def _update(self, waited_s: float) -> str:
        pacer = self._control.pacer
        if pacer is not None and pacer.is_paused:
            return PAUSED
        return super()._update(waited_s) + self._down_nodes()

    def why_hopeless(self, limit_ms: float) -> str | None:
        """Explain why the condition won't hold within `limit_ms`. Return None if it still might."""
        look_ahead, condition = self._control.look_ahead, self._condition
        if look_ahead is None or condition is None:
            return None
        return look_ahead(self._control.cluster(), condition, self._what, limit_ms)

    def timeout_error(self, limit_ms: float, why: str = "") -> LimitReached:
        """Return the error for a condition that did not hold within `limit_ms`."""
        return LimitReached(
            self.why_hopeless(limit_ms)
            or f"Timed out after {limit_ms:.0f} ms waiting for {self._what}{why}."
            f"{self._down_nodes()} "
            "Look at the trace, or pass a larger limit_ms."
        )

    def _down_nodes(self) -> str:
        """A sentence that lists the crashed and paused servers, or "" if there are none."""
        cluster = self._control.cluster()
        down = [server for server in cluster.servers if cluster.health(server) != "up"]
        return f" Not running: {', '.join(down)}." if down else ""
