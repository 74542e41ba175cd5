"""Connects a lab's game to its views, sending each position and receiving moves."""

from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager, suppress
from typing import Any, Protocol

from clusterlab.core.display.draw import Evidence
from clusterlab.core.errors import ClusterlabError
from clusterlab.core.node import NodeId
from clusterlab.core.trace import Trace
from clusterlab.replay.drawings import Drawings
from clusterlab.views.evidence import EvidenceFinder
from clusterlab.views.feeds.commander import Send
from clusterlab.views.page import replay_message
from clusterlab.views.values import FieldHistory


class Game(Protocol):
    """The interface that the view needs from a game. Views don't import the simulator."""

    description: str
    hide: str | Iterable[str]
    layout: str
    listeners: list[Callable[[], None]]
    """The functions to call after each move."""

    @property
    def lock(self) -> AbstractContextManager[Any]:
        """The lock that is held during a move."""

    @property
    def trace(self) -> Trace:
        """The run so far."""

    def position(self) -> dict[str, Any]:
        """Return the goal and the available moves as JSON."""

    def request(self, action: str, target: int | NodeId, details: object = None) -> None:
        """Handle a click in the view."""


def position_message(game: Game) -> dict[str, Any]:
    """Return the message that shows the game's current position in the browser."""
    with game.lock:
        trace, position = game.trace, game.position()
        drawings = Drawings(trace, shows_overwritten=True)
        message = replay_message(trace, layout=game.layout, drawings=drawings, chapters=())
        if position.get("kind") == "network":
            finder = EvidenceFinder(drawings)
            if trace.point and position["reached"]:
                position["evidence"] = finder.of_point(trace.point[1])
            else:  # the player has had no part in what came before the first move
                declared = None if position["moves"] else Evidence(messages=())
                position["evidence"] = finder.data(len(trace) - 1, declared)
        return {**message, "start": "end", "unfold": [], "game": position}


def make_move(game: Game, content: Mapping[str, Any], reply: Send) -> bool:
    """Make the move that a view asks for, or pass an error to `reply`. Return whether it moved."""
    match content:
        case {"do": "move", "action": str(action), "target": int(target) | str(target)}:
            try:
                game.request(action, target, content.get("details"))
            except ClusterlabError as error:  # a click has no cell that could show a traceback
                reply({"type": "error", "text": str(error)})
            else:
                return True
    return False


class GameFeed:
    """Like `Feed`, but for a game. It sends the whole position to all views after each move."""

    def __init__(self, game: Game, send: Send) -> None:
        self.game, self._send = game, send
        with game.lock:
            self._refresh()
            game.listeners.append(self._moved)

    def handle_message(self, content: Mapping[str, Any]) -> None:
        """Answer a view that has opened, or that asks for the nodes' fields."""
        with self.game.lock:
            if content.get("do") == "ready":
                self._send({**self._position, "to": content["view"]})
            elif content.get("do") == "values":
                self._send(self._values.answer(content))

    def leave(self, view: str) -> None:
        """Do nothing, because a game keeps no list of its views."""

    def stop(self) -> None:
        """Stop sending positions. The game can go on."""
        with suppress(ValueError):
            self.game.listeners.remove(self._moved)

    def _refresh(self) -> None:
        self._position, self._values = position_message(self.game), FieldHistory(self.game.trace)

    def _moved(self) -> None:
        self._refresh()
        self._send({**self._position, "to": None})
