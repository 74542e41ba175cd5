"""The widget of the analysis board, with a place for a replay or a game below it."""

from collections.abc import Callable
from typing import Any, Protocol

import traitlets

from clusterlab.core.display.markup import Markup
from clusterlab.views.cluster_view import ClusterView, ResponsiveWidget
from clusterlab.views.feeds.lab_game_feed import Game
from clusterlab.views.lab_game_view import GameView
from clusterlab.views.page import script, style
from clusterlab.views.panel import SavedPanel, preformatted
from clusterlab.views.saved_input import SavedInput


class Analysis(Protocol):
    """What the widget needs from a board. Views don't import the protocols."""

    position: Any

    def describe(self) -> dict[str, Any]:
        """Return the position and its answers as JSON."""

    def show(self, protocol: str, text: str) -> dict[str, Any]:
        """Move to the position in a text, and describe it or the mistake in it."""

    def run(self, label: str) -> Any:
        """Return the run behind a button, with its `trace` and `chapters`, or None for the game."""


class BoardWidget(ResponsiveWidget):
    """The editor and the answers."""

    _esm = script("board")
    _css = style("cluster_view", "board", "editors")
    _state = traitlets.Dict().tag(sync=True)
    """The last position without a mistake, with which a new display of the widget opens."""
    _given = traitlets.Tuple().tag(sync=True)
    _edits = traitlets.Dict().tag(sync=True)
    """The text typed for each protocol, even with a mistake, and the `protocol` edited last."""
    _saved = traitlets.Unicode()

    def static_html(self) -> Markup:
        """Return the position and its answers, or a text that can't be read and its mistake."""
        return preformatted(self._saved)


class BoardPanel:
    """Connects a board to its widget, and restores the edits that the running cell has saved.

    Args:
        analysis: Reads positions and answers questions about them.
        play: Returns a game that starts from the board's position.
        given: The protocol and the text of the position that the board was created with.
    """

    def __init__(
        self, analysis: Analysis, play: Callable[[], Game], given: tuple[str, str]
    ) -> None:
        self._analysis, self._play = analysis, play
        self._input = SavedInput.of_edits("board", "\n".join(given))
        self._editor = BoardWidget(
            _state=analysis.describe(), _saved=str(analysis.position), _given=given
        )
        self._editor.on_msg(self._receive)
        self.box = SavedPanel([self._editor], "The analysis board.", self._input)
        edits = self._editor._edits = self._input.fields or {}
        protocol = edits.get("protocol", "")
        if protocol in self._editor._state["kinds"] and edits.get(protocol):
            self._show(protocol, edits[protocol])

    def _show(self, protocol: str, text: str) -> dict[str, Any]:
        """Move to the position in a text unless it has a mistake, and return the answers."""
        state = self._analysis.show(protocol, text)
        if "error" in state:
            self._editor._saved = f"{text}\n\n{state['error']}"
        else:
            self._editor._saved = str(self._analysis.position)
            self._editor._state = state
            self._put_below()
        return state

    def _receive(self, _: Any, content: dict[str, Any], __: Any) -> None:
        match content:
            case {"do": "keep", "protocol": str(protocol), "text": str(text)}:
                self._input.update({"protocol": protocol, protocol: text})
                self._editor._edits = self._input.fields or {}
            case {"do": "show", "protocol": str(protocol), "text": str(text)}:
                self._editor.send(self._show(protocol, text))
            case {"do": "open", "run": str(label)}:
                run = self._analysis.run(label)
                view = (
                    ClusterView(run.trace, chapters=run.chapters) if run else GameView(self._play())
                )
                self._put_below(view)

    def _put_below(self, *views: ClusterView) -> None:
        editor, *old = self.box.children
        self.box.children = editor, *views
        for view in old:
            view.close()
