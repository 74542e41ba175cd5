"""A design challenge, or a design of one's own, on the site's practice page."""

from clusterlab.core.display.markup import Markup, html
from clusterlab.design.scoring.details import headline_of
from clusterlab.interviews.challenges.challenge import find_challenge
from clusterlab.interviews.design_round.design_page import Animate, DesignPage, tool
from clusterlab.interviews.design_round.sketching import OWN, OWN_SKETCH, SketchSession, hints_of
from clusterlab.interviews.design_round.whiteboard import Whiteboard
from clusterlab.interviews.design_round.workbench import Workbench, sketch_of
from clusterlab.views import page_frames as ui
from clusterlab.views.page_frames import Frame, Values, Visit


class ChallengePage(DesignPage):
    """Shows the brief beside the editor. Each run is the challenge's whole check."""

    def __init__(self, visit: Visit, animate: Animate) -> None:
        challenge = None if visit.name == OWN else find_challenge(visit.name)
        self._sketch = sketch_of(challenge) if challenge else OWN_SKETCH
        self._session = SketchSession(Workbench(self._sketch, challenge))
        super().__init__(visit, animate, Whiteboard(self._session.bench, offers_follow_ups=True))
        self._show_board(self._session.screen, has_run=False)

    def act(self, action: str, values: Values) -> None:  # noqa: ARG002 - Run is the only action
        """Check the design."""
        with self._running() as printed:
            self._session.run(ui.value_of(values, "code"))
            self._session.work(self._visit.report)
            self._show_board(self._session.screen, has_run=True)
        self._printed = printed.shown()

    def frame(self) -> Frame:
        """Return the brief, the editor and the latest result."""
        name, session = self._visit.name, self._session
        challenge, blocks = session.bench.challenge, session.screen.blocks
        card = session.card if blocks and blocks[0] is session.card else None
        is_solved = bool(challenge and card is not None and card.ok)
        form = ui.actions(
            tool("Start over", html(t'data-reset="{self._sketch}"')),
            self._download(name),
            tool(
                "Load the design from your interview", html(t'data-load="interview/{name}" hidden')
            ),
        )
        news = [str(block) for block in blocks[-1:]] if card is None else [headline_of(card)]
        return Frame(
            session.title,
            name,
            ui.head("Design challenge" if challenge else "Design studio", session.title),
            self._brief(is_interview=False) + self._html(*hints_of(challenge)),
            form,
            (self._banner() if is_solved else Markup()) + self._result + self._printed_html(),
            layout="bench",
            announcement="".join(news),
            needs_history=False,
            board=self._board and {**self._board, "key": name},
        )

    def _banner(self) -> Markup:
        solved = f"You solved “{self._session.title}”."
        onward = ui.link("#/design", "Choose another challenge")
        return html(
            t'<div class="pr-verdict pr-solved" data-tone="good"><b>{solved}</b>{onward}</div>'
        )
