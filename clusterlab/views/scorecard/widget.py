"""The scorecard in a notebook. A click on a wrong result opens its replay below the card."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

import traitlets

from clusterlab.core.display.markup import Markup, html
from clusterlab.views.cluster_view import ClusterView, ResponsiveWidget
from clusterlab.views.fallback import StaticFallback
from clusterlab.views.page import script, style
from clusterlab.views.replay_slot import ReplaySlot
from clusterlab.views.scorecard.card import Card, card_text
from clusterlab.views.scorecard.html import card_html


class CardView(ResponsiveWidget):
    """Shows a card. `replays` has a function for each of the card's examples."""

    _esm = script("scorecard")
    _css = style("cluster_view", "scorecard", "editors")
    html = traitlets.Unicode().tag(sync=True)

    def __init__(self, card: Card, replays: Sequence[Callable[[], ClusterView]]) -> None:
        super().__init__(html=card_html(card, has_buttons=True))
        self._card, self._replays = card, replays
        self.slot = ReplaySlot(self)
        self.on_msg(lambda _, content, __: self.receive(content))

    def show(self) -> None:
        """Display the widget and its static fallback."""
        StaticFallback(lambda: self.slot.bundle(card_text(self._card)), self.static_html).show()

    def receive(self, content: Mapping[str, Any]) -> None:
        """Handle a click."""
        self.send({"type": "replayed", "error": self.slot.open(self._replays[content["example"]])})

    def static_html(self) -> Markup:
        """Return the card without its buttons."""
        body = card_html(self._card, has_buttons=False)
        return html(t'<style>{style("scorecard")}</style><div class="cl-scorecard">{body}</div>')
