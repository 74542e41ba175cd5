"""The widget that animates a `ControlledRun`."""

from collections.abc import Mapping
from typing import Any, Protocol

from clusterlab.views.cluster_view import ClusterView, ResponsiveWidget
from clusterlab.views.fallback import StaticFallback, when_run_again
from clusterlab.views.page import script, style
from clusterlab.views.replay_slot import ReplaySlot
from clusterlab.views.traffic.messages import CuttableRun, DesignMessages, Messages, Run


class TrafficView(ResponsiveWidget):
    """Passes a run's changes to the browser, and the learner's actions to the run."""

    _esm = script("traffic_view")
    _css = style("cluster_view", "traffic", "editors")
    _messages_class = Messages

    def __init__(self, run: Run) -> None:
        super().__init__()
        self._run = run
        self._messages = self._messages_class(run, lambda content: self.send(content))  # noqa: PLW0108
        self._fallback = StaticFallback(self._repr_mimebundle_, run.html, text=run.__repr__)
        self._forget_cell = when_run_again(self.close)
        run.redraw = self._redraw
        self.on_msg(lambda _, content, __: self.receive(content))

    def show(self) -> None:
        """Display the widget and its static fallback."""
        self._fallback.show()

    def close(self) -> None:
        """Remove the view."""
        self._forget_cell()
        super().close()

    def receive(self, content: Mapping[str, Any]) -> None:
        """Handle a message from the browser."""
        self._messages.receive(content)
        if content.get("do") not in ("ready", "advance"):
            with self._run.lock:
                self._fallback.refresh()
        self._run.notify_listeners()

    def _redraw(self) -> None:
        self._messages.send_scene()
        self._fallback.refresh()


class BreakableRun(CuttableRun, Protocol):
    """What the view of a design needs in addition."""

    def replay(self, kind: Any) -> ClusterView:
        """Return a replay of the latest wrong result of this kind."""


class ArchitectureView(TrafficView):
    """The view of a design, in which links can be cut and wrong results replayed."""

    _css = style("cluster_view", "traffic", "architecture", "editors")
    _messages_class = DesignMessages
    _run: BreakableRun

    def __init__(self, run: BreakableRun) -> None:
        super().__init__(run)
        self._slot = ReplaySlot(self)

    def receive(self, content: Mapping[str, Any]) -> None:
        """Handle a message from the browser."""
        match content:
            case {"do": "replay", "kind": str(kind)}:
                with self._run.lock:
                    error = self._slot.open(lambda: self._run.replay(kind))
                self.send({"type": "replayed", "error": error})
        super().receive(content)

    def _bundle(self) -> tuple[dict[str, Any], dict[str, Any]] | None:
        return self._slot.bundle(repr(self._run))
