"""The widget for a lab's game, such as `be_the_network`. `notebook/playing/` has the rules."""

from contextlib import suppress
from typing import Any

from clusterlab.core.display.markup import Markup, html
from clusterlab.views.cluster_view import ClusterView
from clusterlab.views.fallback import when_run_again
from clusterlab.views.feeds.lab_game_feed import Game, make_move, position_message


class GameView(ClusterView):
    """Shows a game. Games are short, so the whole run is sent again after each move."""

    def __init__(self, game: Game) -> None:
        super().__init__(game.trace, layout=game.layout, hide=game.hide)
        self._game = game
        game.listeners.append(self._refresh)
        self._cleanups += [self._stop_listening, when_run_again(self.close)]

    def _stop_listening(self) -> None:
        with suppress(ValueError):
            self._game.listeners.remove(self._refresh)

    def _recorded(self, *, in_batches: bool = False) -> dict[str, Any]:  # noqa: ARG002 - it is short
        return position_message(self._game)

    def _refresh(self) -> None:
        self._set_trace(self._game.trace)
        self._publish({**self._recorded(), "to": None})
        self._fallback.refresh()

    def _receive(self, widget: Any, content: dict[str, Any], buffers: Any) -> None:
        if content.get("do") == "move":
            make_move(self._game, content, self._publish)
        else:
            with self._game.lock:
                super()._receive(widget, content, buffers)

    def _static_html(self) -> Markup:
        goal = self._game.description
        return (html(t"<p><b>Goal:</b> {goal}</p>") if goal else Markup()) + super()._static_html()
