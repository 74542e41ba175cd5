"""Practice problems and the self-test on the site's practice page."""

from random import Random

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.errors import ScenarioError
from clusterlab.problems.board.rows import link_to
from clusterlab.problems.figures import Figure, Stack, Table
from clusterlab.problems.kinds import EDITION
from clusterlab.problems.problem import Answer, Part
from clusterlab.problems.self_test import SelfTest, start_session
from clusterlab.views import page_frames as ui
from clusterlab.views.page_frames import Activity, Frame, Values, Visit

SCALE_MIN = 0.72
"""A drawing that would have to shrink further than this scrolls instead."""
SHORT_OPTION = 14
"""Options of up to this many characters are shown side by side."""


class ProblemPage(Activity):
    """Asks one problem after another. The visit's name is a topic, a kind or a lab's number."""

    def __init__(self, visit: Visit) -> None:
        names = [visit.name] if visit.name else []
        self._session = start_session(names, seed=visit.seed, edition=EDITION)
        # The order only breaks ties, and would otherwise give every newcomer the same kind.
        Random(visit.seed).shuffle(self._session.kinds)
        self._turn = self._session.next_turn()
        self._feedback: list[str] = []

    def act(self, action: str, values: Values) -> None:
        """Check the answers, show the solution, go on or finish."""
        if self._turn is None or action == "end":
            self._turn = None
            return
        if self._feedback:
            self._feedback = []
        else:
            problem = self._turn.problem
            answers = [
                None if action == "give-up" else _read(part, label, f"part{at}", values)
                for at, (label, part) in enumerate(_labeled(problem.parts))
            ]
            self._feedback = self._session.answer(problem, answers)
        if not self._feedback:
            self._turn = self._session.next_turn()

    def frame(self) -> Frame:
        """Return the problem, its solution, or the result of the session."""
        is_test = isinstance(self._session, SelfTest)
        title = "Self-test" if is_test else "Practice problems"
        if self._turn is None:
            first, *rest = self._session.summary()
            is_complete = len(self._session.results) == self._session.count
            again = "Take the test again" if is_complete else "Continue the test"
            form = ui.ending(again if is_test else "More problems")
            head = ui.head(title, first)
            return Frame(title, "summary", head, ui.paragraphs(*rest), form, is_over=True)
        heading, problem = self._turn
        results = self._session.results
        score = f" · {sum(results)} of {len(results)} solved" if results and not is_test else ""
        head = ui.head(title + score, heading, ui.button("end", "End", "pl-quiet"))
        text = ui.paragraphs(problem.text) + (
            _figure(problem.figure) if problem.figure else Markup()
        )
        parts = _labeled(problem.parts)
        if not self._feedback:
            form = join_html(_field(*pair, f"part{at}") for at, pair in enumerate(parts))
            form += ui.actions(
                ui.button("check", "Next" if is_test else "Check", "pl-primary"),
                Markup() if is_test else ui.button("give-up", "Show the solution"),
            )
            return Frame(title, f"ask {heading} {problem.text}", head, text, form)
        verdicts, solution = self._feedback[: len(parts)], self._feedback[len(parts) :]
        result = join_html(
            _verdict(label + part.prompt, verdict.removeprefix(label))
            for (label, part), verdict in zip(parts, verdicts, strict=True)
        )
        result += ui.paragraphs(*solution)
        board = ui.link(link_to(*problem.board), "Open on the board") if problem.board else Markup()
        result += ui.actions(ui.button("next", "Next problem", "pl-primary"), board)
        return Frame(title, f"solution {heading} {problem.text}", head, text, result=result)


def _labeled(parts: tuple[Part, ...]) -> list[tuple[str, Part]]:
    labels = [f"({letter}) " for letter in "abc"] if len(parts) > 1 else [""]
    return [*zip(labels, parts, strict=False)]


def _figure(figure: Figure) -> Markup:
    """Draw a figure. A plain table becomes HTML, so that its text can wrap on a phone."""
    if isinstance(figure, Stack):
        return join_html(map(_figure, figure.tables))
    if not isinstance(figure, Table) or figure.has_boxes:
        style = f"min-width: {SCALE_MIN * figure.size()[0]:.0f}px"
        return ui.scrollable("Figure", html(t'<div style="{style}">{figure.svg()}</div>'))
    return ui.table(figure.header, figure.rows)


def _field(label: str, part: Part, name: str) -> Markup:
    if part.form in ("choice", "selection"):
        kind = "radio" if part.form == "choice" else "checkbox"
        style = "pr-chips" if max(map(len, part.options)) <= SHORT_OPTION else ""
        return ui.options(label + part.prompt, name, part.options, kind=kind, style=style)
    return html(
        t'<label class="pr-field"><b>{label + part.prompt}</b>'
        t'<input name="{name}" autocomplete="off" autocapitalize="off" spellcheck="false">'
        t"<small>{part.instruction}</small></label>"
    )


def _read(part: Part, label: str, name: str, values: Values) -> Answer:
    if part.form in ("choice", "selection"):
        if chosen := ui.checked(values, name, len(part.options)):
            return tuple(part.options[at] for at in chosen)
        amount = "one option" if part.form == "choice" else "at least one option"
        raise ScenarioError(f"{label}Choose {amount}.")
    try:
        return part.parse(ui.value_of(values, name))
    except ScenarioError as error:
        raise ScenarioError(f"{label}{error}") from error


def _verdict(prompt: str, verdict: str) -> Markup:
    tone = {"✓": "good", "✗": "bad"}.get(verdict[0], "")
    return html(
        t'<div class="pr-verdict" data-tone="{tone}"><p>{prompt}</p><p><b>{verdict}</b></p></div>'
    )
