"""What a challenge and a whole interview share on the site: the editor, scorecards and replays."""

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, redirect_stdout
from typing import Any

from clusterlab.core.display.document import prose_html
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.errors import ScenarioError
from clusterlab.design import Scorecard, WrongResult
from clusterlab.design.scoring.scorecard import card_contents
from clusterlab.design.scoring.wrong_results import captioned_trace
from clusterlab.interviews.design_round import parts_reference
from clusterlab.interviews.design_round.files import LAST_LINE, file_stem
from clusterlab.interviews.design_round.screens import (
    Block,
    Folded,
    OnBoard,
    Screen,
    Speech,
    as_html,
)
from clusterlab.interviews.design_round.sketching import brief_html
from clusterlab.interviews.design_round.whiteboard import Whiteboard
from clusterlab.interviews.design_round.workbench import DOES_NOT_RUN
from clusterlab.runner.output import FirstLines
from clusterlab.runner.timeouts import start_watchdog, stop_watchdog
from clusterlab.views import page_frames as ui
from clusterlab.views.chapters import find_chapters
from clusterlab.views.page import replay_page
from clusterlab.views.page_frames import Activity, Visit
from clusterlab.views.scorecard.html import card_html
from clusterlab.views.traffic.messages import DesignMessages

Animate = Callable[[Scorecard], Any]
"""Returns the run that `watch_traffic` would show for a scorecard."""
_HELP = re.compile(r"(?:In Python, )?`?help\([A-Z]\w+\)`?")


class DesignPage(Activity):
    """An activity in which the candidate runs a design."""

    def __init__(self, visit: Visit, animate: Animate, whiteboard: Whiteboard) -> None:
        self._visit, self._animate, self._whiteboard = visit, animate, whiteboard
        self._board: dict[str, Any] | None = None
        self._result = Markup()
        self._evidence: list[Scorecard | WrongResult] = []
        """The results on the frame that offer a replay, in the order of their `data-evidence`."""
        self._printed: list[str] = []
        self._animation: tuple[Any, DesignMessages] | None = None
        self._outbox: list[dict[str, Any]] = []

    def view(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Return a replay as a `page`, the `messages` for an animation, or a stretch of a run."""
        with self._running():
            match request:
                case {"play": _}:
                    return self._whiteboard.play(request)
                case {"evidence": int(at), "example": int(example)}:
                    if isinstance(shown := self._evidence[at], Scorecard):
                        shown = card_contents(shown)[1][example]
                    return _replay(shown)
                case {"evidence": int(at)} if isinstance(card := self._evidence[at], Scorecard):
                    run = self._animate(card)
                    self._animation = run, DesignMessages(run, self._outbox.append)
                    return {}
                case {"message": {"do": "replay", "kind": str(kind)}} if self._animation:
                    return _replay(self._animation[0].latest_wrong_result(kind))
                case {"message": dict(message)} if self._animation:
                    self._outbox.clear()
                    self._animation[1].receive(message)
                    return {"messages": [*self._outbox]}
        raise ScenarioError("This animation has ended. Close it, and open it again.")

    @contextmanager
    def _running(self) -> Iterator[FirstLines]:
        """Stop the candidate's code if it loops forever, and capture what it prints."""
        start_watchdog(cpu_time_only=True)
        try:
            with redirect_stdout(printed := FirstLines()):
                yield printed
        finally:
            stop_watchdog()

    def _html(self, *blocks: Block) -> Markup:
        """Format blocks, and remember those that offer a replay."""
        return join_html(map(self._block_html, blocks))

    def _block_html(self, block: Block) -> Markup:
        if isinstance(block, Speech) and block != DOES_NOT_RUN:
            return html(t'<p class="pr-speech"><b>{prose_html(block.text)}</b></p>')
        if not isinstance(block, Scorecard | WrongResult):
            return without_help(as_html(block))
        at = len(self._evidence)
        self._evidence.append(block)
        if isinstance(block, WrongResult):
            replay = html(
                t'<button type="button" class="pl-button" data-example="0">▶ Replay</button>'
            )
            text = ui.paragraphs(repr(block))
            return html(t'<div class="pr-example" data-evidence="{at}">{replay}{text}</div>')
        card = card_html(card_contents(block)[0], has_buttons=True)
        watch = html(
            t'<button type="button" class="pl-button" data-watch>Break it by hand</button>'
        )
        return html(
            t'<div class="pr-scorecard" data-evidence="{at}">'
            t'<div class="clusterlab-view cl-scorecard">{card}</div>{watch}</div>'
        )

    def _show_board(self, screen: Screen, *, has_run: bool) -> None:
        """Update the editor and the result beside it, if the screen has them."""
        self._board, self._result = self._whiteboard.show(screen, has_run=has_run), Markup()
        if self._board is None:
            return
        self._evidence = []
        blocks = (block for block in screen.blocks if not isinstance(block, Folded | OnBoard))
        # A hint goes above the scorecard, where it can't be missed.
        self._result = self._html(*sorted(blocks, key=lambda block: isinstance(block, Scorecard)))
        if DOES_NOT_RUN in screen.blocks:
            self._result = html(t'<div class="pr-verdict" data-tone="bad">{self._result}</div>')

    def _printed_html(self) -> Markup:
        lines = join_html(self._printed, "\n")
        return lines and ui.folded(
            "What your code printed", html(t"<pre>{lines}</pre>"), is_open=True
        )

    def _brief(self, *, is_interview: bool) -> Markup:
        """Return the brief, which is folded to make room for a result."""
        challenge = self._whiteboard.bench.challenge
        parts = parts_reference.parts_reference(has_handler=not challenge or challenge.is_audited)
        brief = without_help(brief_html(challenge, is_interview=is_interview, more=parts))
        return ui.folded("The brief", brief) if self._result else brief

    def _download(self, name: str) -> Markup:
        last = LAST_LINE if self._whiteboard.bench.challenge else "print(design.run())"
        return tool(
            "Download", html(t'data-last-line="{last}" data-download="{file_stem(name)}.py"')
        )


def tool(text: str, attributes: Markup) -> Markup:
    """Return a button that `views/js/practice/editor.js` handles."""
    return html(t'<button type="button" class="pl-button pl-quiet" {attributes}>{text}</button>')


def without_help(content: Markup) -> Markup:
    """Point to the page's reference wherever some HTML recommends Python's `help`."""
    plain = re.sub(r"<code>(help\(\w+\))</code>", r"\1", content)
    return Markup(_HELP.sub(f"“{parts_reference.TITLE}”", plain))


def _replay(wrong: WrongResult) -> dict[str, Any]:
    trace, script = captioned_trace(wrong)
    chapters = find_chapters(trace, script)
    return {"page": replay_page(trace, repr(wrong), layout="tiers", chapters=chapters)}
