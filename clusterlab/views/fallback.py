"""A static fallback for each widget, for notebooks that are opened without a kernel.

JupyterLab shows "model not found" for a widget whose kernel has stopped, and viewers that don't
support widgets show nothing. Each widget is therefore followed by a static version, which is
visible only if the widget can't be shown. `js/saved_output.js` keeps it up to date in a notebook
that was reopened while its kernel ran.
"""

from collections.abc import Callable
from contextlib import suppress
from typing import Any, ClassVar, TypeAlias
from uuid import uuid4
from weakref import WeakSet

from clusterlab._runtime.background import IN_BROWSER
from clusterlab._runtime.locks import RLock
from clusterlab.core.display.markup import Markup, html
from clusterlab.views.saved_input import SavedInput

Bundle: TypeAlias = tuple[dict[str, Any], dict[str, Any]]
"""A display's data by MIME type, and its metadata."""

# The fallback must be the output directly after its widget.
# The first selector names the element around each output in VS Code and nbclassic.
TOGGLE_CSS = Markup(
    """<style>
:is(.output_container, .output_area):has(WIDGETS) + * .cl-still,
.jp-OutputArea-child:has(WIDGETS)
+ .jp-OutputArea-child:has(.cl-still),
.jp-OutputArea-child:not(:has(WIDGETS)):has(
+ .jp-OutputArea-child .cl-still)
{ display: none; }
.jp-OutputArea-output.jupyter-widgets:not(:has(*)) { font-size: 0; }
.jp-OutputArea-output.jupyter-widgets:not(:has(*))::after
{ content: "Run this cell again to use its controls."; font-size: var(--jp-content-font-size1); }
</style>""".replace(
        "WIDGETS",
        ".clusterlab-view, .cl-placeholder, .cl-question, .cl-explorable, .cl-saved",
    )
)
"""CSS that shows either the widget or its fallback, and replaces an empty widget with a hint."""
_ID_KEY = "clusterlab_display"
"""Where an output's metadata has its display ID, which Jupyter itself doesn't save."""


class StaticFallback:
    """Displays a widget in a notebook together with its static fallback.

    Args:
        bundle: Returns the widget's MIME bundle and metadata, or None if it can't be displayed.
        render: Returns the fallback for the widget's current state, as HTML.
        is_question: Whether the widget is a question's card, rather than a view.
        text: Returns the current state as plain text, if that differs from the bundle's text.
        saved_input: What the learner has entered, which the notebook keeps in the cell's metadata.
    """

    views_shown: ClassVar[int] = 0
    """How many times this kernel has displayed a widget other than a question."""
    _updated: ClassVar[WeakSet[StaticFallback]] = WeakSet()
    _lock: ClassVar = RLock()

    def __init__(
        self,
        bundle: Callable[[], Bundle | None],
        render: Callable[[], Markup],
        *,
        is_question: bool = False,
        text: Callable[[], str] | None = None,
        saved_input: SavedInput | None = None,
    ) -> None:
        self._current_text, self._saved_input = text, saved_input
        self._is_question = is_question
        self._bundle = bundle
        self._render = render
        self._shown: list[Any] = []
        self._text = ""
        self._update: Bundle | None = None

    def show(self) -> None:
        """Display the widget and its fallback in the running cell's output."""
        from IPython import display  # noqa: PLC0415 - only notebooks get here

        bundle = self._bundle()
        if bundle is not None:
            publish: Callable[..., Any] = display.display
            data, metadata = bundle
            StaticFallback.views_shown += not self._is_question
            # Attach the text to the fallback. Otherwise an untrusted notebook would show both.
            self._text = data.pop("text/plain", "")
            # Draw first, so that no progress line can come between the widget and its fallback.
            still, entered = self._still()
            publish(data, metadata=metadata, raw=True)
            name = uuid4().hex
            handle = publish(still, metadata={**entered, _ID_KEY: name}, raw=True, display_id=name)
            if handle is not None:
                self._shown.append(handle)
                self._update = None

    def refresh(self) -> None:
        """Update the fallback to the current state."""
        still = self._still() if self._shown else None
        with self._lock:
            if still != self._update:
                self._update = still
                self._updated.add(self)
                self._send_update()

    @classmethod
    def repeat_updates(cls) -> None:
        """Send every fallback's latest update again, for a page that has just opened."""
        with cls._lock:
            for fallback in cls._updated:
                fallback._send_update()

    def _send_update(self) -> None:
        if self._update is None:
            return
        still, entered = self._update
        with suppress(Exception):  # don't delay a kernel that is shutting down
            for handle in self._shown:
                handle.update(still, metadata={**entered, _ID_KEY: handle.display_id}, raw=True)

    def _still(self) -> Bundle:
        still = html(t'<div class="cl-still">{TOGGLE_CSS}{self._render()}</div>')
        text = self._current_text() if self._current_text else self._text
        entered = self._saved_input.metadata() if self._saved_input else {}
        return {"text/plain": text, "text/html": still}, entered


def is_attended() -> bool:
    """Whether a person runs the current cell, rather than a tool such as nbconvert.

    Only a front end that shows widgets to a person offers to answer `input()`.
    """
    from IPython.core.getipython import get_ipython  # noqa: PLC0415 - only notebooks get here

    shell: Any = get_ipython()
    parent = (shell.get_parent() if hasattr(shell, "get_parent") else None) or {}
    return IN_BROWSER or bool(parent.get("content", {}).get("allow_stdin"))


def after_each_cell(call: Callable[[], None]) -> Callable[[], None]:
    """Register `call` to run after every cell. Return a function that unregisters `call`."""
    return on_event("post_run_cell", lambda _: call())


def when_run_again(call: Callable[[], None]) -> Callable[[], None]:
    """Register `call` to run when the current cell is rerun, which clears the cell's output.

    Return a function that unregisters `call`.
    """
    from IPython.core.getipython import get_ipython  # noqa: PLC0415 - only notebooks get here

    shell: Any = get_ipython()
    if shell is None:
        return lambda: None
    parent = (shell.get_parent() if hasattr(shell, "get_parent") else None) or {}
    cell_id = parent.get("metadata", {}).get("cellId") or shell.history_manager.input_hist_raw[-1]

    def begins(cell: Any) -> None:
        if cell_id in (cell.cell_id, cell.raw_cell):
            call()

    return on_event("pre_run_cell", begins)


def on_event(event: str, called: Callable[..., None]) -> Callable[[], None]:
    """Register a callback for one of IPython's events. Return a function that unregisters it."""
    from IPython.core.getipython import get_ipython  # noqa: PLC0415 - only notebooks get here

    shell: Any = get_ipython()
    if shell is None:
        return lambda: None

    def end() -> None:
        with suppress(ValueError):  # already unregistered
            shell.events.unregister(event, called)

    shell.events.register(event, called)
    return end
