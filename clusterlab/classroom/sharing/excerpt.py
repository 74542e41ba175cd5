"""The part of a replay that the teacher has shown, which is all that guests get during a poll."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from clusterlab.core.trace import Trace
from clusterlab.views.arrangements import LayoutName
from clusterlab.views.chapters import end_of_step
from clusterlab.views.page import HISTORY_LIMIT, replay_message, trace_snapshot
from clusterlab.views.values import FieldHistory


class Extent(NamedTuple):
    """How many of a replay's events and captions come no later than some position."""

    events: int
    captions: int


def captions_of(replay: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the chapters that a page makes of a replay's message, as `chaptersOf` does."""
    if not (finding := replay.get("finding")):
        return list(replay["chapters"])
    verdict = {"seq": finding["seq"], "text": f"{finding['property']} is violated."}
    return [*(replay["chapters"] or finding["sentences"]), verdict]


def extent_at(position: object, trace: Trace, captions: list[dict[str, Any]]) -> Extent:
    """Return what has been shown at a position (see js/position.js). In doubt, that is nothing."""
    match position:
        case {"chapter": int(index)} if 0 <= index < len(captions):
            return Extent(min(end_of_step(trace, captions[index]["seq"]), len(trace)), index + 1)
        case {"seq": int(seq)}:
            events = max(0, min(seq + 1, len(trace)))
        case {"at_ms": int(at_ms) | float(at_ms)}:
            events = next((event.seq for event in trace if event.at_ms > at_ms), len(trace))
        case _:
            events = 0
    later = (index for index, caption in enumerate(captions) if caption["seq"] >= events)
    return Extent(events, next(later, len(captions)))


class Excerpt:
    """The beginning of a replay. It has a trace of its own, so no request can reach the rest."""

    def __init__(
        self, trace: Trace, captions: list[dict[str, Any]], extent: Extent, layout: LayoutName
    ) -> None:
        self.extent, self._layout = extent, layout
        self._captions = captions[: extent.captions]
        self._trace = trace_snapshot(trace)
        del self._trace.events[extent.events :]
        self._trace.meta.pop("hops", None)  # a highlighted path may lead to later events
        self.values = FieldHistory(self._trace)
        self.encoded = ""
        """The history as it is sent, once a page has asked for it."""

    def history(self) -> dict[str, Any]:
        """Return the message that initializes a view."""
        message = replay_message(self._trace, HISTORY_LIMIT, layout=self._layout, chapters=())
        return {**message, "chapters": self._captions, "start": "end"}
