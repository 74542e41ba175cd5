"""A design interview in a notebook."""

import json
from collections.abc import Callable, Iterator
from itertools import groupby
from pathlib import Path
from typing import Any

import ipywidgets as widgets
import traitlets

from clusterlab.core.display.markup import html, join_html
from clusterlab.core.errors import ScenarioError
from clusterlab.design import Design, Scorecard, WrongResult
from clusterlab.design.scoring.scorecard import card_view
from clusterlab.interviews.challenges.challenge import design_challenges
from clusterlab.interviews.design_round.files import ProgramFile, file_stem
from clusterlab.interviews.design_round.pushback import ReviewSession
from clusterlab.interviews.design_round.screens import (
    CHANGE,
    Aside,
    Block,
    Checklist,
    Choice,
    Editor,
    Folded,
    Line,
    Notes,
    OnBoard,
    Prompt,
    Reply,
    as_html,
)
from clusterlab.interviews.design_round.sketching import (
    SketchSession,
    brief_html,
    hints_of,
    open_program,
)
from clusterlab.interviews.design_round.whiteboard import Whiteboard
from clusterlab.interviews.design_round.whiteboard_widget import WhiteboardWidget
from clusterlab.interviews.design_round.whole import BEFORE_DESIGN, DesignInterview
from clusterlab.interviews.studio import Stopwatch, fill_checkboxes, show_if, wide
from clusterlab.views.cluster_view import ResponsiveWidget
from clusterlab.views.page import script, style
from clusterlab.views.page_frames import folded
from clusterlab.views.panel import SavedPanel
from clusterlab.views.replay_slot import ReplaySlot
from clusterlab.views.saved_input import SavedInput
from clusterlab.workspace.progress import save_pending

POINTS_MAX = 8
RESUMED = "This interview continues from the answers that are saved in the notebook."


class LineInput(ResponsiveWidget):
    """One line of text, which is sent as a message and then cleared."""

    _esm = script("line")
    _css = style("editors")
    label = traitlets.Unicode().tag(sync=True)


class Panel:
    """Shows a session's screens. Display `box` in a notebook.

    The controls are created once, so that they can be given the keyboard focus at any time.
    """

    def __init__(
        self,
        session: DesignInterview | ReviewSession | SketchSession,
        file: ProgramFile | None = None,
        edits: SavedInput | None = None,
    ) -> None:
        self.session, self._file, self._edits = session, file, edits
        if isinstance(session, DesignInterview):
            self._file = ProgramFile(Path(f"{file_stem(session.challenge.name)}.py"))
        self._is_sketch = isinstance(session, SketchSession)
        whiteboard = Whiteboard(session.bench, offers_follow_ups=self._is_sketch)
        self.board = WhiteboardWidget(whiteboard, self._run, self._save)
        self.brief = widgets.HTML(layout=wide()).add_class("brief")
        self._actions: list[Callable[[], Reply]] = []
        self.title, self.clock, self.status = widgets.HTML(), Stopwatch(), widgets.HTML()
        self.page, self.replay = widgets.VBox(), widgets.VBox()
        self.line = LineInput()
        self.line.on_msg(lambda _, content, __: self.send_line(content.get("text", "")))
        self.notes = widgets.Textarea(layout=wide()).add_class("code")
        self.points = [widgets.Checkbox(indent=False, layout=wide()) for _ in range(POINTS_MAX)]
        self.buttons = [widgets.Button(layout=wide()) for _ in range(5)]
        for at, button in enumerate(self.buttons):
            button.on_click(lambda _, at=at: self._press(at))
        self.choices = widgets.Box(self.buttons).add_class("choices")
        self.end = widgets.Button(description="End the interview", layout=wide())
        self.end.on_click(lambda _: self._step(session.end))
        self.restart = widgets.Button(description="Start over", layout=wide())
        head = widgets.HBox([self.title, self.clock, self.restart, self.end]).add_class("head")
        self.controls = widgets.VBox([self.line, self.notes, *self.points, self.choices])
        self.box = SavedPanel(
            [head, self.brief, self.board, self.status, self.page, self.controls, self.replay],
            "The design editor." if self._is_sketch else "A design interview.",
            edits,
        )
        self.box.add_class("clusterlab-studio").add_class("clusterlab-round")
        self._step(lambda: None, takes_focus=False)
        if file and file.known:
            self.status.value = as_html(Aside(f"Opened {file.path}."))

    def send_line(self, text: str) -> None:
        """Submit a line, unless the interview has moved on since it was typed."""
        if text and isinstance(self.session.screen.prompt, Line):
            self._submit(text)

    def _press(self, at: int) -> None:
        if at < len(self._actions):
            self._submit(self._actions[at]())

    def _submit(self, reply: Reply, *, takes_focus: bool = True) -> None:
        if reply and isinstance(self.session.screen.prompt, Line):
            self.page.children += (*self._widgets([f"You: {reply}"]),)
        self._step(lambda: self._reply(reply), takes_focus=takes_focus)

    def _reply(self, reply: Reply) -> None:
        self.session.submit(reply)

    def _run(self, code: str) -> None:
        self._save(code)
        self._step(lambda: self.session.run(code), takes_focus=False, has_run=True)

    def _step(
        self, act: Callable[[], None], *, takes_focus: bool = True, has_run: bool = False
    ) -> None:
        self._actions = []
        act()
        self.session.work(self._report)
        self.controls.remove_class("waiting")
        self.status.value = ""
        screen = self.session.screen
        has_board = self.board.show(screen, has_run=has_run)
        self._show_page(has_board=has_board)
        first = self._show_prompt(screen.prompt)
        if takes_focus and screen.prompt is not None:
            first.focus()
        if takes_focus and screen.title and not has_board:  # the board scrolls by itself
            self.line.send({"do": "show_top"})

    def _report(self, text: str) -> None:
        self.controls.add_class("waiting")
        self.board.send({"status": text})
        if self.board.layout.display:
            self.status.value = html(t"<p role='status'>{text}</p>")

    def _show_brief(self, *, has_board: bool) -> None:
        bench, screen = self.session.bench, self.session.screen
        show_if(self.board, needed=has_board)
        show_if(self.brief, needed=has_board and bench.code is not None)
        brief = brief_html(bench.challenge, is_interview=not self._is_sketch)
        if self._is_sketch:
            brief += join_html(map(as_html, hints_of(bench.challenge)))
        is_folded = screen.subject or not screen.is_editable
        self.brief.value = folded("The brief", brief) if is_folded else brief

    def _show_page(self, *, has_board: bool) -> None:
        screen, left_s = self.session.screen, self.session.left_s
        has_code = has_board and self.session.bench.code is not None
        blocks = [
            block
            for block in screen.blocks
            if not (has_code and isinstance(block, Folded | OnBoard))
        ]
        self._show_brief(has_board=has_board)
        if self.session.is_over:
            kept = (
                f"Your design is in {self._file.path}." if self._file and self._file.known else ""
            )
            blocks += map(Aside, filter(None, (kept, save_pending())))
        old = self.page.children
        if screen.title:
            self.title.value = html(t"<h3>{screen.title}</h3>")
        if screen.title or has_board:
            for widget in (*old, *self.replay.children):
                widget.close()
            old = self.replay.children = ()
        self.page.children = (*old, *self._widgets(blocks))
        show_if(self.restart, needed=self.session.is_over and self._edits is not None)
        show_if(self.end, needed=not (self.session.is_over or self._is_sketch))
        if left_s is not None:  # before the clock appears, or it would say that the time is up
            with self.clock.hold_sync():
                self.clock.turn += 1
                self.clock.left_s = left_s
        show_if(self.clock, needed=left_s is not None)

    def _widgets(self, blocks: list[Block]) -> Iterator[widgets.Widget]:
        for is_live, group in groupby(blocks, lambda b: isinstance(b, Scorecard | WrongResult)):
            if not is_live:
                yield widgets.HTML(join_html(map(as_html, group)), layout=wide())
                continue
            for block in group:
                if isinstance(block, Scorecard):
                    yield card_view({"": block}).slot.box
                elif isinstance(block, WrongResult):
                    yield self._example(block)

    def _example(self, example: WrongResult) -> widgets.Widget:
        """Offer a replay, which opens below the buttons so that they stay where they are."""
        button = widgets.Button(
            description="▶ Replay", layout=widgets.Layout(flex="none", width="auto")
        )
        slot = ReplaySlot(message := widgets.HTML())
        self.replay.children = (slot.box,)
        button.on_click(lambda _: setattr(message, "value", html(t"{slot.open(example.replay)}")))
        return widgets.HBox([button, widgets.HTML(html(t"{example!r}"))]).add_class("example")

    def _show_prompt(self, prompt: Prompt | None) -> widgets.DOMWidget:
        """Set up the controls for a prompt, and return the one that should have the focus."""
        actions: dict[str, Callable[[], Reply]] = {}
        first: widgets.DOMWidget = self.buttons[0]
        points = prompt.points if isinstance(prompt, Checklist) else ()
        if isinstance(prompt, Line):
            first, self.line.label, actions = self.line, prompt.label, {prompt.skip: lambda: ""}
        elif isinstance(prompt, Notes):
            first, self.notes.value, self.notes.placeholder = self.notes, "", prompt.label
            self.notes.rows, actions = 8, {"Done": lambda: self.notes.value}
        elif isinstance(prompt, Editor):
            first, actions = self.board, {prompt.skip: lambda: None} if prompt.skip else {}
        elif isinstance(prompt, Checklist):
            first = self.points[0]
            actions = {
                "Continue": lambda: [at for at in range(len(points)) if self.points[at].value]
            }
        elif isinstance(prompt, Choice):
            actions = {option: _replying(at) for at, option in enumerate(prompt.options)}
            actions.pop(CHANGE, None)
        is_question = isinstance(prompt, Choice) and prompt.is_question
        has_default = not (
            is_question or isinstance(prompt, Line) or self.session.screen.is_editable
        )
        self.choices.layout.flex_flow = "column" if is_question else "row wrap"
        for at, button in enumerate(self.buttons):
            button.description = [*actions][at] if at < len(actions) else ""
            button.button_style = "primary" if at == 0 and has_default else ""
            show_if(button, needed=at < len(actions))
        fill_checkboxes(self.points, points)
        show_if(self.line, needed=isinstance(prompt, Line))
        show_if(self.notes, needed=isinstance(prompt, Notes))
        self._actions = [*actions.values()]
        return first

    def _save(self, code: str) -> None:
        """Keep the program in a file, in case the kernel is restarted."""
        if self._edits is not None:
            self._edits.update({"code": code})
        if self._file is None:
            return
        try:
            self._file.save(code)
        except ScenarioError as error:
            self.status.value = as_html(Aside(str(error)))
        else:
            self.status.value = as_html(Aside(f"Saved in {self._file.path}."))


class InterviewPanel(Panel):
    """A whole interview, which saves its program and the replies before the design stage.

    The later replies are about runs of the program, so restoring them would have to run it.
    """

    def __init__(self, session: DesignInterview, saved: SavedInput) -> None:
        fields = saved.fields or {}
        session.bench.code = fields.get("code", session.bench.code)
        super().__init__(session, edits=saved)
        self._saved, self._replies = saved, list[Any]()
        saved.update({"challenge": session.challenge.name})
        try:
            for reply, spent_s in json.loads(fields.get("replies", "[]")):
                if not (session.stage and self._is_before_design and self._fits(reply)):
                    break
                session.spent_s[session.stage] = round(spent_s)
                self._submit(reply, takes_focus=False)
        except ValueError, TypeError, OverflowError:
            pass  # the rest is damaged, so the interview continues before it
        self.notes.observe(self._keep_notes, "value")
        self.notes.value = fields.get("notes", "")
        if self._replies:
            self.status.value = as_html(Aside(RESUMED))
            show_if(self.restart, needed=True)

    @property
    def _is_before_design(self) -> bool:
        return self.session.stage is not None and self.session.stage.name in BEFORE_DESIGN

    def _fits(self, reply: object) -> bool:
        prompt = self.session.screen.prompt
        if isinstance(prompt, Choice):
            return type(reply) is int and 0 <= reply < len(prompt.options)
        if isinstance(prompt, Checklist):
            return isinstance(reply, list) and {*reply} <= {*range(len(prompt.points))}
        return isinstance(reply, str)

    def _reply(self, reply: Reply) -> None:
        stage = self.session.stage if self._is_before_design else None
        self.session.submit(reply)
        if stage:
            self._replies.append([reply, round(self.session.spent_s[stage])])
            self._saved.update({"replies": json.dumps(self._replies)})

    def _keep_notes(self, _: object) -> None:
        if self._is_before_design or not self.notes.value:
            self._saved.update({"notes": self.notes.value})


def interview_panel(name: str | None, minutes: float) -> Panel:
    """Return the interview for the arguments of `interview.design`, as far as it has been saved."""
    saved = SavedInput.of_edits("interview", repr((name, minutes)))
    earlier = (saved.fields or {}).get("challenge")  # solving it has changed the default
    session = DesignInterview(earlier if earlier in design_challenges() else name, minutes)
    first = InterviewPanel(session, saved)

    def start_over(_: object) -> None:
        saved.keep({})
        new = InterviewPanel(DesignInterview(name, minutes), saved)
        new.restart.on_click(start_over)
        first.box.children = new.box.children

    first.restart.on_click(start_over)
    return first


def design_editor(what: str | Path | Design | None) -> Panel:
    """Return the editor for the argument of `interview.draw`, with its earlier edits."""
    bench, file = open_program(what)
    # Every other argument names the file that has the edits.
    edits = SavedInput.of_edits("design", repr(what)) if isinstance(what, Design) else None
    if edits and edits.fields and "code" in edits.fields:
        bench.code = edits.fields["code"]
    return Panel(SketchSession(bench), file, edits)


def _replying(reply: Reply) -> Callable[[], Reply]:
    return lambda: reply
