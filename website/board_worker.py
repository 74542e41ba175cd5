"""Answers the site's analysis board. In the browser, `python/game.mjs` imports this module."""

import json
from collections.abc import Mapping
from typing import Any

from clusterlab.core.trace import Trace
from clusterlab.notebook.board import game_from
from clusterlab.notebook.playing.network_game import NetworkGame
from clusterlab.problems.board.reading import Analysis, read_position
from clusterlab.replay.drawings import Drawings
from clusterlab.views.arrangements import AUTO
from clusterlab.views.explanations import Explanations
from clusterlab.views.feeds.lab_game_feed import make_move, position_message
from clusterlab.views.page import outlooks_of, replay_message
from clusterlab.views.values import FieldHistory


class Host:
    """Holds the board's position, and the replay or the game below it."""

    def __init__(self) -> None:
        self._analysis = Analysis(read_position("raft", ["", ""]))
        self._game: NetworkGame | None = None
        self._past: dict[str, Any] = {}

    @property
    def trace(self) -> Trace:
        """The run that is shown below the board."""
        return self._why.drawings.trace

    def respond_json(self, text: str) -> str:
        """Like `respond`, with the request and the response as JSON text."""
        return json.dumps(self.respond(json.loads(text)), separators=(",", ":"))

    def respond(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Answer a request of `views/js/board_page.js`."""
        if request["do"] == "view":
            return {"messages": self._answer(request["content"])}
        state = self._analysis.show(request["protocol"], request["text"])
        if request["do"] == "open":
            run = self._analysis.run(request["run"])
            self._game = None if run else game_from(self._analysis.position)
            self._load(run)
        return state

    def _load(self, run: Any = None) -> None:
        trace = (self._game or run).trace
        self._values = FieldHistory(trace)
        self._why = Explanations(Drawings(trace), self._values)
        if self._game:
            past = position_message(self._game)
        else:
            past = replay_message(trace, drawings=self._why.drawings, chapters=run.chapters)
        self._past = self._why.accompany(past, len(trace), counts_decisions=False)
        self._outlooks = outlooks_of(self._why.drawings, self._game.layout if self._game else AUTO)
        self._past["outlook"] = self._outlooks.can_answer

    def _answer(self, content: Mapping[str, Any]) -> list[dict[str, Any]]:
        replies: list[dict[str, Any]] = []
        if content["do"] == "ready":
            replies.append({**self._past, "to": content["view"]})
        elif content["do"] == "why":
            replies.append(self._why.answer(content))
        elif content["do"] == "outlook":
            replies.append(self._outlooks.answer(content))
        elif content["do"] == "values":
            replies.append(self._values.answer(content))
        elif self._game and make_move(self._game, content, replies.append):
            self._load()
            replies.append({**self._past, "to": None})
        return replies
