"""A whole design interview on the site's practice page."""

from random import Random

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.errors import ScenarioError
from clusterlab.design import Scorecard
from clusterlab.interviews.design_round.design_page import Animate, DesignPage
from clusterlab.interviews.design_round.screens import (
    CHANGE,
    Block,
    Checklist,
    Choice,
    Editor,
    Folded,
    Line,
    Notes,
    Reply,
    Speech,
    as_text,
)
from clusterlab.interviews.design_round.whiteboard import Whiteboard
from clusterlab.interviews.design_round.whole import MINUTES, DesignInterview
from clusterlab.views import page_frames as ui
from clusterlab.views.page_frames import Frame, Values, Visit

_LINE_ACTIONS = ("send", "hint", "skip")


class _Interview(DesignInterview):
    """An interview whose summary mentions no file and no command."""

    _UNSOLVED = "Finish your design. You can load it into the challenge, which is linked below."

    def _full_answer(self) -> Block:
        assert self._question.walkthrough is not None
        blocks = (
            block
            for heading, section in self._question.walkthrough.sections
            for block in (Speech(heading), *section)
        )
        return Folded("The full model answer", tuple(blocks))


class DesignInterviewPage(DesignPage):
    """Draws the screens of a `DesignInterview`. Without a name, it chooses the challenge."""

    def __init__(self, visit: Visit, animate: Animate) -> None:
        self._session = _Interview(visit.name or None, random=Random(visit.seed), clock=visit.clock)
        self.challenge = self._session.challenge
        super().__init__(visit, animate, Whiteboard(self._session.bench))
        self._title, self._text = "", Markup()
        self._show("")

    def still_fits(self, action: str) -> bool:
        """Accept the steps up to the design's first verdict, whose order is always the same."""
        screen, stage = self._session.screen, self._session.stage
        if stage is None or self._session.bench.review is not None:
            return action in ("skip", "run") and screen.is_editable
        match screen.prompt:
            case Line() if stage.name == "Estimates" and not isinstance(screen.blocks[-1], Speech):
                return False  # the previous estimate is no longer accepted
            case Line() | Choice(is_question=True):
                return action in _LINE_ACTIONS
            case Choice():
                return action == "0"
            case Editor():
                return action in ("0", "run", "skip")
        return False  # a checklist may have other points now

    def act(self, action: str, values: Values) -> None:
        """Submit a reply, and do the runs that follow from it."""
        session = self._session
        match session.screen.prompt:  # these cases occur only in steps that an update affected
            case Choice(options=options) if action == "skip" and CHANGE in options:
                action = str(len(options) - 1)  # goes on after a hint
            case Choice(options=options) if action in _LINE_ACTIONS:
                session.submit(len(options) - 1)  # declines "Did you mean...?"
            case Editor() if action == "0":
                return  # the editor is already open
        reply = None if action in ("end", "run") else self._reply(action, values)
        typed = reply if isinstance(session.screen.prompt, Line) and action == "send" else ""
        with self._running() as printed:
            if action == "end":
                session.end()
            elif action == "run":
                session.run(ui.value_of(values, "code"))
            else:
                session.submit(reply)
            session.work(self._visit.report)
            self._show_board(session.screen, has_run=action == "run")
            self._show(str(typed))
        self._printed = printed.shown()

    def _reply(self, action: str, values: Values) -> Reply:
        prompt = self._session.screen.prompt
        if isinstance(prompt, Choice):
            return int(action)
        if isinstance(prompt, Checklist):
            return ui.checked(values, "points", len(prompt.points))
        if isinstance(prompt, Editor):
            return None
        text = ui.value_of(values, "text")
        if action == "send" and not text.strip():
            raise ScenarioError("Type something first.")
        return {"skip": "", "hint": "?"}.get(action, text)

    def _show(self, typed: str) -> None:
        """Add the session's screen to the page, or start a new page."""
        screen = self._session.screen
        if screen.title:
            self._title, self._text = screen.title, Markup()
        if self._board:
            self._text = self._brief(is_interview=True)
        else:
            echo = Markup() if screen.title else ui.paragraphs(typed, style="pr-said")
            self._text += echo + join_html(map(self._styled, screen.blocks))

    def _styled(self, block: Block) -> Markup:
        if isinstance(block, Folded):
            is_open = isinstance(self._session.screen.prompt, Notes)
            return ui.folded(
                block.title, join_html(map(self._styled, block.blocks)), is_open=is_open
            )
        return self._html(block)

    def frame(self) -> Frame:
        """Return the current page of the interview."""
        session, screen = self._session, self._session.screen
        kicker = f"Design interview · {self.challenge.text['title']}"
        end = Markup() if session.is_over else ui.button("end", "End", "pl-quiet")
        head = ui.head(kicker, self._title, ui.clock(session.left_s), end) + self._stages()
        # A scorecard can depend on the computer's speed, so it doesn't identify a frame.
        texts = [as_text(block) for block in screen.blocks if not isinstance(block, Scorecard)]
        return Frame(
            "Design interview",
            f"{self._title} {screen.prompt} {texts[:1]}",
            head,
            self._text,
            self._form(),
            self._result + (self._printed_html() if screen.is_editable else Markup()),
            layout="bench" if self._board else "card",
            announcement=" ".join(texts),
            is_over=session.is_over,
            board=self._board and {**self._board, "key": f"interview/{self.challenge.name}"},
        )

    def _stages(self) -> Markup:
        stage = self._session.stage
        if stage is None or self._session.is_over:
            return Markup()
        current = html(t" aria-current=step")
        items = join_html(
            html(t"<li{current if name == stage.name else ''}><span>{name}</span></li>")
            for name in MINUTES
        )
        return html(t'<ol class="pr-stages" aria-label="Stages">{items}</ol>')

    def _form(self) -> Markup:
        prompt, name = self._session.screen.prompt, self.challenge.name
        if isinstance(prompt, Line):
            field = html(
                t'<label class="pr-field"><b>{prompt.label}</b>'
                t'<input name="text" autocomplete="off" enterkeyhint="send" data-focus></label>'
            )
            stage = self._session.stage
            hint = ui.button("hint", "Hint") if stage and stage.name == "Requirements" else Markup()
            send = ui.button("send", "Send", "pl-primary")
            return field + ui.actions(send, hint, ui.button("skip", prompt.skip))
        if isinstance(prompt, Notes):
            return ui.notes(prompt.label) + ui.actions(ui.button("done", "Done", "pl-primary"))
        if isinstance(prompt, Checklist):
            points = ui.options("Check each point that you covered.", "points", prompt.points)
            return points + ui.actions(ui.button("done", "Continue", "pl-primary"))
        if isinstance(prompt, Editor):
            return ui.actions(ui.button("skip", prompt.skip), self._download(name))
        if isinstance(prompt, Choice):
            first, rest = ("pr-answer", "pr-answer") if prompt.is_question else ("pl-primary", "")
            options = ((at, option) for at, option in enumerate(prompt.options) if option != CHANGE)
            return ui.actions(*(ui.button(str(at), o, rest if at else first) for at, o in options))
        return ui.actions(
            ui.button("again", "Start a new interview", "pl-primary"),
            ui.link(f"#/design/{name}", "Open the challenge"),
            ui.link("#/", "Back to the overview"),
        )
