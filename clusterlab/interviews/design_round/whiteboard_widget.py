"""The design editor in a notebook."""

from collections.abc import Callable, Mapping
from typing import Any

import traitlets

from clusterlab.core.display.markup import Markup
from clusterlab.core.errors import ClusterlabError
from clusterlab.interviews.design_round.drawing import draw
from clusterlab.interviews.design_round.screens import Screen
from clusterlab.interviews.design_round.whiteboard import Whiteboard
from clusterlab.views.cluster_view import ResponsiveWidget
from clusterlab.views.page import script, style
from clusterlab.views.panel import preformatted


class WhiteboardWidget(ResponsiveWidget):
    """Answers the requests of `views/js/whiteboard.js`.

    Args:
        whiteboard: Decides what each screen shows.
        run: Gets the program when the candidate presses Run.
        save: Gets the program whenever it has changed.
    """

    _esm = script("whiteboard")
    _css = style("cluster_view", "traffic", "architecture", "whiteboard", "editors")
    _code = traitlets.Unicode(allow_none=True)
    """The text in the editor, which may not have run yet."""

    def __init__(
        self, whiteboard: Whiteboard, run: Callable[[str], None], save: Callable[[str], None]
    ) -> None:
        super().__init__()
        self._whiteboard, self._run, self._save = whiteboard, run, save
        self._shown: dict[str, Any] | None = None
        self._code = whiteboard.bench.code
        self.on_msg(
            lambda _, request, __: self.send({**self.respond(request), "id": request["id"]})
        )

    def static_html(self) -> Markup:
        """Return the program in the editor."""
        return preformatted(self._code or "")

    def show(self, screen: Screen, *, has_run: bool) -> bool:
        """Update the editor, and return whether this screen has one."""
        self._shown = self._whiteboard.show(screen, has_run=has_run)
        keeps_edits = self._shown and self._shown["keeps_edits"]
        if not keeps_edits and self._whiteboard.bench.review is not None:
            self._keep(self._whiteboard.bench.code)
        self.send({"state": self._shown})
        return self._shown is not None

    def respond(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Answer a request. A click has no cell to show a traceback, so errors are returned."""
        try:
            if "play" in request:
                return self._whiteboard.play(request)
            if "code" in request:
                drawing = draw(request)
                self._keep(drawing.get("code", request["code"]))
                return drawing
            if "run" in request and self._shown and self._shown["is_editable"]:
                self._keep(request["run"])
                self._run(request["run"])
        except (Exception, KeyboardInterrupt) as error:  # noqa: BLE001
            return {"error": str(error) if isinstance(error, ClusterlabError) else repr(error)}
        return {"state": self._shown, "code": self._code}

    def _keep(self, code: str | None) -> None:
        if code is not None and code != self._code:
            self._save(code)  # first, because the next line updates the saved notebook
            self._code = code
