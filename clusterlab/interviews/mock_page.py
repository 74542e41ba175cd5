"""The mock interview on the site's practice page."""

from collections.abc import Mapping
from random import Random

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.words import format_clock, pluralize
from clusterlab.core.naming.lookup import check_name
from clusterlab.interviews.mock import Interview, ScoredAnswer, Turn, due_count
from clusterlab.interviews.questions import InterviewQuestion, topics
from clusterlab.views import page_frames as ui
from clusterlab.views.page_frames import Activity, Frame, Values, Visit

LENGTHS = ("10", "20", "45")
DEFAULTS = {"level": "mid-level", "minutes": "20"}
HOW = "Answer aloud. Then you'll mark yourself against a model answer."


class MockInterviewPage(Activity):
    """Asks each question, and then lets the candidate mark their answer.

    Args:
        visit: Its name is the topic, and its options are those in `DEFAULTS`.
        challenges: The design challenge that goes with a question, by the question's name.
    """

    def __init__(self, visit: Visit, challenges: Mapping[str, str]) -> None:
        settings = {**DEFAULTS, **visit.options}
        check_name(settings["minutes"], LENGTHS, "length in minutes")
        self._interview = Interview(
            int(settings["minutes"]),
            [visit.name] if visit.name else [],
            settings["level"],
            random=Random(visit.seed),
            clock=visit.clock,
        )
        self._challenges = challenges
        self._left_when_asked_s = self._interview.left_s
        self._answer: str | None = None
        """What the candidate has typed, once they have finished answering."""
        self._has_ended = False

    def act(self, action: str, values: Values) -> None:
        """Finish an answer, or record its marks."""
        interview = self._interview
        if (turn := interview.turn) is None or self._has_ended:
            return
        self._has_ended = action == "end"
        if self._answer is None:
            interview.stop_clock()
            self._answer = ui.value_of(values, "text").strip()
            return
        covered = ui.checked(values, "points", len(turn.points))
        interview.record_answer([at in covered for at in range(len(turn.points))])
        self._answer, self._left_when_asked_s = None, interview.left_s

    def frame(self) -> Frame:
        """Return the question, its model answer, or the results."""
        if (turn := self._interview.turn) is None or self._has_ended:
            return self._results()
        kind = "Follow-up" if turn.follow_up else f"Question {turn.number}"
        kicker = f"{kind} · {topics()[turn.question.topic]}"
        clock = ui.clock(self._interview.left_s, is_running=self._answer is None)
        head = ui.head(kicker, turn.text, clock, ui.button("end", "End", "pl-quiet"))
        if self._answer is not None:
            return self._marking(turn, head, self._answer)
        text = ui.paragraphs(HOW if not self._interview.answers else "", style="aside")
        if turn.follow_up:
            text = ui.paragraphs(f"The question was: {turn.question.text}", style="aside")
        form = ui.notes("Your notes (optional)", "Type here to compare your words with the answer.")
        form += ui.actions(ui.button("done", "Show the model answer", "pl-primary"))
        return Frame("Mock interview", f"ask {turn.text}", head, text, form)

    def _marking(self, turn: Turn, head: Markup, answer: str) -> Frame:
        took = format_clock(self._left_when_asked_s - self._interview.left_s)
        form = ui.options(f"You took {took}. Check the points you covered.", "points", turn.points)
        form += ui.paragraphs(turn.key_terms, style="aside")
        form += ui.actions(ui.button("next", "Continue", "pl-primary"))
        text = ui.paragraphs(answer, style="pr-said")
        result = self._debrief(turn.question) if turn.is_last else Markup()
        return Frame("Mock interview", f"mark {turn.text}", head, text + result, form)

    def _debrief(self, question: InterviewQuestion) -> Markup:
        label = "Common mistake on this topic"  # it comes last, as it may give a follow-up away
        mistake = html(t"<p class='pr-note'><b>{label}:</b> {question.mistake}</p>")
        if question.walkthrough:
            return mistake + ui.folded("The full walkthrough", question.walkthrough.html())
        lines = ui.bullets(question.calculation_lines)
        title = "The calculations" if question.calculations else "The source"
        return mistake + (lines and ui.folded(title, lines))

    def _results(self) -> Frame:
        interview = self._interview
        title, text = "You didn't answer any questions.", Markup()
        if answers := interview.answers:
            covered = [point for answer in answers for point in answer.covered]
            title = f"You covered {sum(covered)} of {pluralize(len(covered), 'point')}."
            text = _results_table(interview)
        if failed := interview.failed_answers():
            text += html(t"<h2>Work on these first</h2>{join_html(map(_review_item, failed))}")
        for question in (answer.question for answer in answers):
            if question.walkthrough:
                text += ui.folded(f"Walkthrough: {question.text}", question.walkthrough.html())
            if name := self._challenges.get(question.name):
                text += html(
                    t'<p><a href="#/design/{name}">Now build it</a>, and test your design under '
                    t"load and faults.</p>"
                )
        text += ui.paragraphs(f"Due for review tomorrow: {pluralize(due_count(1), 'question')}.")
        head, form = ui.head("Your results", title), ui.ending("Another interview")
        return Frame("Mock interview", "results", head, text, form, is_over=True)


def _results_table(interview: Interview) -> Markup:
    table = interview.table()
    rows = ([topic, *map(str, row.values())] for topic, row in table.rows.items())
    return ui.table(["topic", *table.columns], rows)


def _review_item(answer: ScoredAnswer) -> Markup:
    missed = ui.bullets(answer.missed_points)
    lab = ui.paragraphs(f"Lab {answer.question.lab} teaches the ideas behind this answer.")
    return ui.folded(answer.question.text, html(t"<p>You missed these points:</p>{missed}{lab}"))
