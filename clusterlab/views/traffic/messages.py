"""Handles the messages of `js/traffic_view.js`, in a notebook or on the site.

The browser asks for each stretch of the run just before it shows that stretch. So nothing runs
while the view is paused or off screen, and Python needs no thread.
"""

from collections.abc import Callable, Mapping
from typing import Any, Protocol

from clusterlab._runtime.locks import RLock
from clusterlab.core.display.markup import Markup
from clusterlab.core.errors import ClusterlabError
from clusterlab.core.faults import Fault
from clusterlab.views.feeds.commands import COMMANDS

STRETCH_MS_MAX = 2_000
"""The most cluster time that one request from a view may run."""


class Run(Protocol):
    """What the widget needs from a run."""

    lock: RLock
    now_ms: float
    redraw: Callable[[], None]

    def scene(self) -> dict[str, Any]:
        """Return everything that a new view needs."""

    def advance(self, until_ms: float) -> dict[str, Any]:
        """Run until this time, and return the changes to the picture."""

    def notify_listeners(self) -> None:
        """Report that the run may have advanced."""

    def move(self, positions: Mapping[str, int]) -> None:
        """Move controls."""

    def inject(self, fault: Fault) -> None:
        """Inject a fault."""

    def begin_outage(self) -> None:
        """Inject the run's temporary fault."""

    def reset(self) -> None:
        """Start again."""

    def html(self) -> Markup:
        """Return a static picture."""


class CuttableRun(Run, Protocol):
    """A run whose links can be cut."""

    def cut(self, *ends: str) -> None:
        """Cut the links between two ends, or all links of one."""

    def heal(self, *ends: str) -> None:
        """Restore the links between these ends."""


class Messages:
    """Passes the learner's actions to a run, and the run's changes to `send`."""

    def __init__(self, run: Run, send: Callable[[dict[str, Any]], object]) -> None:
        self._run, self._send = run, send
        self._scenes = 0
        self._action = 0
        """The number of the learner's latest action that has arrived."""
        run.redraw = self.send_scene

    def receive(self, content: Mapping[str, Any]) -> None:
        """Handle a message from the browser."""
        try:
            with self._run.lock:
                self._handle(content)
        except Exception as error:  # noqa: BLE001 - a click has no cell to show a traceback
            prefix = "" if isinstance(error, ClusterlabError) else f"{type(error).__name__}: "
            self._send({"type": "error", "text": f"{prefix}{error}"})

    def send_scene(self) -> None:
        """Make the view start again from the run's current state."""
        self._scenes += 1
        self._send({**self._run.scene(), "number": self._scenes, "action": self._action})

    def _handle(self, content: Mapping[str, Any]) -> None:
        run, self._action = self._run, content.get("action", self._action)
        match content:
            case {"do": "ready"}:
                self.send_scene()
            case {"do": "advance", "until_ms": int(until_ms) | float(until_ms)}:
                if content.get("scene") == self._scenes:  # otherwise the view's clock is outdated
                    self._send(run.advance(min(until_ms, run.now_ms + STRETCH_MS_MAX)))
            case {"do": "move", "name": str(name), "position": int(position)}:
                run.move({name: position})
            case {"do": "kill" | "restart" | "resume" as action, "node": str()}:
                run.inject(*COMMANDS[action](content))
            case {"do": "outage"}:
                run.begin_outage()
            case {"do": "reset"}:
                run.reset()


class DesignMessages(Messages):
    """Also cuts and heals the links of a design."""

    _run: CuttableRun

    def _handle(self, content: Mapping[str, Any]) -> None:
        super()._handle(content)
        match content:
            case {"do": "cut", "ends": [*ends]}:
                self._run.cut(*ends)
            case {"do": "heal", "ends": [*ends]}:
                self._run.heal(*ends)
