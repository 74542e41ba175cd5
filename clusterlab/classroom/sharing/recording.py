"""Records what a lecture's projector shows, for a page that draws it without a server."""

import json
from collections.abc import Sequence
from typing import Any

from clusterlab.classroom.sharing.controls import admit_screen, handle_request
from clusterlab.classroom.sharing.lecture import Lecture
from clusterlab.classroom.sharing.lecture_file import Slide
from clusterlab.classroom.sharing.page_assets import plotly_script, policy_for, room_style
from clusterlab.classroom.sharing.room import Room, stage_of
from clusterlab.classroom.sharing.screens import Screen
from clusterlab.classroom.sharing.steps import Place
from clusterlab.core.display.document import html_document
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.views.page import embedded_json, script, style


class Recording:
    """Gives a lecture without phones. A *frame* is what the projector receives at one place.

    A projector never receives the notes, so they can't get into a recording.
    """

    def __init__(self, slides: Sequence[Slide]) -> None:
        self._room = Room()
        stage_of(self._room).screens.join = {"link": "", "qr": "", "local": True}
        self._lecture = Lecture(slides, self._room)
        self.route = self._lecture.route
        self._frames: list[tuple[Place, dict[str, Any]]] = []

    def add(self, place: Place, **more: object) -> None:
        """Add a frame for this place, with `more` data for the page."""
        self._frames.append((place, more))

    def _record(self, *, has_values: bool) -> dict[str, Any]:
        """Return the frames, and the bodies and the runs to which they refer by index."""
        bodies: list[str] = []
        runs: list[object] = []
        values: dict[object, object] = {}  # the nodes' fields, which a click on a node shows
        # Showing another run is slow, so the frames of each run are recorded together.
        views = [self.route.step_at(place).view for place, _ in self._frames]
        for number in sorted(range(len(views)), key=lambda number: views.index(views[number])):
            self.route.place, frame = self._frames[number]
            self._lecture.show()
            received = self._open_projector()
            state, run = received["screen"], received.get("past")
            if run and has_values and (view := views[number]):
                values[view] = values.get(view) or view.values.saved(run["left_out"])
                run["values"] = values[view]
            state["slide"]["body"] = index_in(bodies, state["slide"]["body"])
            position = received.get("position", {}).get("position")
            frame |= {"state": state, "run": index_in(runs, run), "position": position}
        self._room.close()
        return {"frames": [frame for _, frame in self._frames], "bodies": bodies, "runs": runs}

    def _open_projector(self) -> dict[str, Any]:
        """Return the messages that a new projector's page receives, by type."""
        texts: list[str] = []
        admit_screen(self._room, texts.append, Screen(may_control=True, is_private=False))
        handle_request(self._room, texts.append, {"do": "ready", "view": "recording"})
        handle_request(self._room, texts.append, {"do": "bye"})
        stage_of(self._room).screens.open.clear()
        return {message["type"]: message for message in map(json.loads, texts)}

    def page(self, title: str, reader: str, content: Markup = Markup()) -> Markup:
        """Record the frames, and return the page of a `moment`, or of a `handout` with its HTML."""
        is_paper = reader == "handout"
        data = embedded_json(self._record(has_values=not is_paper))
        charts = [plotly_script()] if "data-plotly=" in content + data else []
        body = html(t"""<noscript>This page needs JavaScript to draw the runs.</noscript>
<main id="clusterlab" data-reader="{reader}">{content}</main>
<script type="application/json" id="clusterlab-data">{data}</script>
{join_html(html(t"<script>{text}</script>") for text in charts)}
<script type="module">{script("guest")}</script>""")
        css = room_style() + (style("handout") if is_paper else "")
        policy = policy_for(*charts, script("guest"))
        scheme = "light" if is_paper else "light dark"
        return html_document(title, body, css, policy=policy, color_scheme=scheme)


def index_in(items: list[Any], item: object) -> int:
    """Return an item's index, after appending the item if it is new."""
    if item not in items:
        items.append(item)
    return items.index(item)
