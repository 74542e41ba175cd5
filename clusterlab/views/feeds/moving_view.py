"""Keeps a live view in sight in editors that have no side panel, such as VS Code.

A widget can't leave its cell in these editors. So the kernel displays the view again below each
cell that the learner runs, and the earlier display gives way to it (see `js/moving_view.js`).
"""

from collections.abc import Callable
from typing import Any, ClassVar

from clusterlab.views.fallback import Bundle, StaticFallback, on_event


class MovingView:
    """Displays a widget below every cell from now on, unless the cell shows a view of its own.

    A view moves only while its cluster is the notebook's subject. If several clusters are, only the
    one with the newest view moves.
    """

    _all: ClassVar[list[MovingView]] = []

    def __init__(
        self, bundle: Callable[[], Bundle | None], is_subject: Callable[[], bool] = lambda: True
    ) -> None:
        self._bundle = bundle
        self._is_subject = is_subject
        self._shown: Any = None
        self._views_shown = StaticFallback.views_shown
        self._unregister = on_event("post_run_cell", self._after_cell)
        self._stop_queueing = on_event("post_execute", self._queue_last)
        self._all.append(self)

    def stop(self) -> None:
        """Leave the view where it is."""
        self._stop_queueing()
        self._unregister()
        if self in self._all:
            self._all.remove(self)

    def remove(self) -> None:
        """Stop, and remove the view from the cell to which it has moved."""
        self.stop()
        self._erase()

    def _queue_last(self) -> None:
        """Let other callbacks display their cards first, so that the view is next to the text."""
        self._unregister()
        self._unregister = on_event("post_run_cell", self._after_cell)

    def _after_cell(self, result: Any) -> None:
        from IPython import display  # noqa: PLC0415 - only notebooks get here

        has_own_view = self._views_shown != StaticFallback.views_shown
        self._views_shown = StaticFallback.views_shown
        # An editor runs code of its own, for example to list variables, outside the history.
        is_cell = result is not None and result.info.store_history
        subjects = [view for view in self._all if view._is_subject()]
        if is_cell and not has_own_view and subjects[-1:] == [self] and (bundle := self._bundle()):
            self._erase()
            publish: Callable[..., Any] = display.display
            self._shown = publish(bundle[0], metadata=bundle[1], raw=True, display_id=True)

    def _erase(self) -> None:
        if self._shown is not None:
            self._shown.update({"text/plain": ""}, raw=True)
            self._shown = None
