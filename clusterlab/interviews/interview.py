"""The functions that lab 22 calls, such as `interview.studio()` and `interview.incident(name)`."""

from collections.abc import Iterable, Sequence
from itertools import groupby
from typing import TYPE_CHECKING, Any

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.tables import Table
from clusterlab.interviews.cheat_sheets import CheatSheets
from clusterlab.interviews.mock import STRONG_PREFIX
from clusterlab.interviews.questions import InterviewQuestion, select_questions, topics

if TYPE_CHECKING:
    from pathlib import Path

    from ipywidgets import VBox

    from clusterlab.design import Design, Requirements, Scorecard
    from clusterlab.design.scoring.own_rules import Rule
    from clusterlab.interviews.challenges.challenge import DesignChallenge
    from clusterlab.interviews.design_round.report import DesignReview


def studio() -> "VBox":
    """Start a mock interview. Choose its length, topics and level, and then answer aloud."""
    from clusterlab.interviews.studio import (  # noqa: PLC0415 - slow to import
        Studio,
    )

    return Studio().box


def incident(name: str) -> "VBox":
    """Start a simulated incident: investigate the symptoms, mitigate them and test your fix.

    Raises ScenarioError if there is no such incident. `incidents()` lists the names.
    """
    from clusterlab.interviews.incidents.widgets import IncidentPanel  # noqa: PLC0415 - slow to import

    return IncidentPanel(name).box


def incidents() -> Table:
    """List the incidents, with the alert that starts each one."""
    from clusterlab.interviews.incidents.play import list_incidents  # noqa: PLC0415 - slow to import

    rows = {name: {"alert": page, "status": done} for name, page, done in list_incidents()}
    return Table(rows)


def challenge(name: str) -> "DesignChallenge":
    """Show a design challenge, with a starting design to copy. Its `check(design)` tests yours.

    Raises UnknownName if there is no such challenge. `challenges()` lists the names.
    """
    from clusterlab.interviews.challenges.challenge import find_challenge  # noqa: PLC0415 - slow

    return find_challenge(name)


def challenges() -> Table:
    """List the design challenges, easiest first, and show which ones you have solved."""
    from clusterlab.interviews.challenges.challenge import design_challenges  # noqa: PLC0415 - slow

    return Table(
        {
            name: {"challenge": each.text["title"], "status": "solved" if each.is_solved else "-"}
            for name, each in design_challenges().items()
        }
    )


def design(name: str | None = None, minutes: float = 45) -> "VBox":
    """Start a whole design interview: clarify, estimate, outline, build and face the follow-ups.

    `name` is one of `challenges()`. The default is the easiest one that you haven't solved.

    The notebook saves your answers up to the design stage, and your design. Running the cell again
    continues from there, because no saved code runs until you press Run.
    """
    from clusterlab.interviews.design_round.widgets import interview_panel  # noqa: PLC0415 - slow

    return interview_panel(name, minutes).box


def draw(what: "str | Path | Design | None" = None) -> "VBox":
    """Open the design editor, in which you change a design by clicking its diagram or by typing.

    Every change is saved in a Python file, such as my_tickets.py or my_design.py. If that file
    exists, the editor continues with it, or with a newer one such as my_tickets_2.py. No code in it
    runs until you press Run. The edits of a `Design` are also saved in the notebook, and the editor
    continues with them as long as the cell passes the same design.

    Args:
        what: One of `challenges()`, a .py file that defines `design`, or a `Design` without
            functions or classes of your own. The default is my_design.py.
    """
    from clusterlab.interviews.design_round.widgets import design_editor  # noqa: PLC0415 - slow

    return design_editor(what).box


def review(
    design: "Design | Scorecard",
    requirements: "Requirements | None" = None,
    rules: "Sequence[Rule]" = (),
) -> "DesignReview":
    """Let the simulator ask an interviewer's follow-up questions about a design.

    A notebook asks for your prediction before each answer. Print the result to get only the
    weaknesses, which usually takes under 30 seconds. After a million simulated events, a review
    stops and names the follow-ups that it didn't try.

    These follow-ups run if they apply to the design:

    - `healthy`: nothing fails.
    - `crash db` and so on: one machine of the part crashes and stays down. A log and its relay
      can't have a standby, so they restart after 800 ms. Each cache server gets its own run, and
      `crash db shards` crashes the primaries of all shards but the first.
    - `cut app cache` and so on: one machine can't reach a part for 800 ms. In `cut db`, a primary
      can't reach its replicas for 1.5 s. This and `partition` outlast a `staleness_ms` of up to
      5 s.
    - `quiet cache`: invalidations are lost, and the next reads come after your `staleness_ms`. This
      runs if that limit is over 800 ms, at most a minute, and shorter than the cache's TTL.
    - `zone`, `zone us/b` and so on: a zone crashes, and only logs come back, after 800 ms.
    - `partition`, `partition eu` and so on: one of several regions is cut off for 2 s.
    - `duplicate`: responses are lost for 500 ms, and the users retry.
    - `restart workers`: all workers restart before they have committed their latest jobs.
    - `race`: 100 requests per second go to one key, and at least half of them are writes.
    - `hot key`: one key gets 80% of the requests.
    - `data`: there are 100 times as many keys, and each value counts as ten times as large.
    - `load`: the load triples. Up to 150 requests per second, it grows tenfold.

    A fault strikes just after a burst of writes, so that they don't survive by luck. Wrong results
    count throughout. In `duplicate`, `restart workers`, `race` and `partition`, nothing else does.

    Latency and availability count only after a pause of 1.5 to 3 s. By default, 98% of the requests
    must then succeed, and the p99 must be under 250 ms or five times its usual value. No queue may
    keep growing. A run that ends slow and overloaded is repeated for 3 s longer.

    Above 600 requests per second, the load and the machines are scaled down. That raises latencies,
    so your own latency limits then apply only to `full size`, an unscaled run in which nothing
    fails. The report names the requirements that such short runs can't check.

    Args:
        design: A design, or the result of a challenge's `check`, which brings its own load.
        requirements: What the design must achieve. By default, no result may be wrong, and requests
            must succeed again soon after a fault. Unlike in `Design.run`, a limit that you leave
            out keeps its default. To allow stale reads, set `staleness_ms`.
        rules: Your application's own rules, as in `Design.run`.
    """
    from clusterlab.interviews.design_round.report import review_of  # noqa: PLC0415 - slow

    return review_of(design, requirements, rules)


def estimates() -> Table:
    """Compare the design questions' estimates with simulations. This takes a few seconds."""
    from clusterlab.interviews import estimate_checks  # noqa: PLC0415 - slow to import

    return estimate_checks.estimates()


def crash(design: str, count: int = 1) -> Table:
    """Crash part of a design in a simulation, and compare the result with the estimate.

    Args:
        design: `design-web-site`, `design-cache`, `design-store` or `design-training`.
        count: The number of web servers, cache nodes or data centers to crash. For the training
            job, it is the number of crashes per day.

    Raises:
        UnknownName: If the design has no crash test.
        ScenarioError: If `count` is out of range.
    """
    from clusterlab.interviews import crash_tests  # noqa: PLC0415 - slow to import

    return crash_tests.crash(design, count)


def cheat_sheets(*names: str) -> CheatSheets:
    """Show one-page summaries of the named topics, or of all ten. Call `.save()` to print them.

    The topics are `election`, `replication`, `consensus`, `split-brain`, `cap`, `caching`,
    `sharding`, `overload`, `idempotency` and `estimates`.
    """
    return CheatSheets(names)


class QuestionList:
    """A list of questions. In a notebook, click a question to expand its answer."""

    def __init__(self, questions: Iterable[InterviewQuestion]) -> None:
        self.questions = tuple(questions)

    def __repr__(self) -> str:
        return "\n".join(map(_question_line, self.questions))

    def _html(self) -> Markup:
        """Render a single question with its answer, or several as collapsible topics."""
        if len(self.questions) == 1:
            (question,) = self.questions
            answer = _answer_html(question)
            if question.walkthrough:  # a design takes minutes to answer, so don't give it away
                answer = _details("Answer aloud, and then open the model answer", answer)
            return html(t"<p><b>{question.text}</b></p>{answer}")
        parts = []
        for topic, group in groupby(self.questions, key=lambda question: question.topic):
            folded = [_collapsed_question(question) for question in group]
            title = html(t"<b>{topics()[topic]}</b> ({len(folded)} questions)")
            parts.append(
                _details(title, html(t"<div style='margin-left: 1.5em'>{join_html(folded)}</div>"))
            )
        return join_html(parts)

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        markup = html(t"<div style='max-width: 50em; line-height: 1.4'>{self._html()}</div>")
        return {"text/html": markup, "text/plain": repr(self)}


def questions(about: str | None = None) -> QuestionList:
    """Show a topic's questions, such as `split-brain`, or one question by name. The default is all.

    Other words, such as "two-phase commit", select the questions that contain them all, or else
    the questions whose answers do. Raises UnknownName if nothing matches.
    """
    return QuestionList(select_questions(about))


def _question_line(question: InterviewQuestion) -> str:
    command = question.experiment and f"clusterlab run {question.experiment}; "
    return f"{question.text} ({question.level}; {command}lab {question.lab})"


def _details(summary: str, content: Markup) -> Markup:
    return html(t"<details style='margin: 0.4em 0'><summary>{summary}</summary>{content}</details>")


def _collapsed_question(question: InterviewQuestion) -> Markup:
    return _details(html(t"{question.text} <i>{question.level}</i>"), _answer_html(question))


def _answer_html(question: InterviewQuestion) -> Markup:
    *points, strong = question.points
    # The last point answers the probe.
    strong = html(t"<b>{STRONG_PREFIX}</b><i>{question.probe}</i> {strong}")
    listed = join_html(html(t"<li>{point}</li>") for point in (*points, strong))
    follow_ups = join_html(
        _details(ask, html(t"<p>{answer}</p>")) for ask, answer in question.follow_ups
    )
    sums = join_html(html(t"<li>{line}</li>") for line in question.calculation_lines)
    if question.walkthrough:  # it includes the calculations
        from clusterlab.interviews.challenges.challenge import offer_html  # noqa: PLC0415 - slow

        sums = _details(html(t"<b>Full walkthrough</b>"), question.walkthrough.html())
        sums += offer_html(question.name)
    elif sums:
        sums = html(t"<p><b>Calculations:</b></p><ul>{sums}</ul>")
    terms = (
        html(t"<p><b>Key terms:</b> {', '.join(question.terms)}</p>")
        if question.terms
        else Markup()
    )
    command = (
        html(t", <code>clusterlab run {question.experiment}</code>")
        if question.experiment
        else Markup()
    )
    return html(
        t"<ul>{listed}</ul>{terms}{sums}<p><b>Common mistake:</b> {question.mistake}</p>"
        t"<p><b>Follow-ups:</b></p>{follow_ups}"
        t"<p>Lab {question.lab}{command}.</p>"
    )
