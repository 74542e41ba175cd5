"""The verdict on an answer: as JSON for other processes, and as text and HTML for the learner."""

import builtins
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any, Literal, NamedTuple, TypeAlias

from clusterlab.core.display.document import prose_html
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.words import pluralize
from clusterlab.core.message import NodeId
from clusterlab.core.result import Result, Violation
from clusterlab.core.trace import Trace
from clusterlab.replay.story import Sentence, Story

_BOX = (
    "border-left:4px solid {color};padding:2px 0 2px 12px;margin:4px 0;"
    "max-width:56em;line-height:1.45"
)
_CODE = "white-space:pre-wrap;margin:4px 0;font-size:0.92em"
_GREEN, _ORANGE = "#009e73", "#d55e00"

FailureKind: TypeAlias = Literal["unit test", "broken rule", "name clash", "hidden test"]
"""The failures that other code treats specially.

- "unit test": one of `Exercise.tests` got a wrong result, without an exception.
- "broken rule": a violated property is described by one of the exercise's rules.
- "name clash": the answer reuses a name that its base class needs.
- "hidden test": a student's report says only that the answer fails a hidden test.
"""


class Help(NamedTuple):
    """The hints and the worked solution that come with the feedback on a failed answer."""

    hints: tuple[str, ...] = ()
    solution: str = ""
    """The solution's code, or "" if it isn't offered yet."""
    attempts_left: int = 0
    """How many more different answers must fail before the solution is offered."""

    def html(self) -> Markup:
        """Return collapsed sections. Opening a hint reveals the heading of the next one."""
        markup = Markup()
        if self.attempts_left:
            attempts = pluralize(self.attempts_left, "more attempt")
            markup = html(
                t"<div><i>Still stuck? You can see the worked solution after {attempts} "
                t"with different code.</i></div>"
            )
        for number, hint in reversed([*enumerate(self.hints, 1)]):
            body = html(t"<div style='margin:2px 0 4px 1.1em'>{prose_html(hint)}</div>{markup}")
            markup = html(
                t"<details>{_summary(f'Hint {number} of {len(self.hints)}')}{body}</details>"
            )
        if self.solution:
            markup += _folded("Show the worked solution", self.solution.splitlines())
        return markup


class PackedRun(NamedTuple):
    """A counterexample as plain data. Making one may run the answer, to draw its nodes."""

    lines: list[str]
    nodes: str | None = None
    """The pickled nodes. Only the learner's own notebook unpacks them (see `packed_nodes.py`)."""
    epoch_names: dict[NodeId, str | None] | None = None


class Grading(NamedTuple):
    """What the grader knows about a verdict besides the feedback. It is all JSON data."""

    share: float | None = None
    """The share of the points, from 0 to 1, if the task gives partial credit."""
    begun: bool = True
    """Whether the student has written anything. If not, the answer doesn't count as an attempt."""
    unfinished: bool = False
    """Whether the check was cut short. Such a verdict isn't cached."""
    ungraded: str | None = None
    """If the grader itself failed, the reason. The task then gets no score."""
    given: Sequence[str] = ()
    """The methods of a homework's other parts that ran in the teacher's version."""
    called: Sequence[str] = ()
    """If the homework has other parts, the methods that the tests and checks have called."""
    called_in_failure: Sequence[str] = ()
    """Those of them that the counterexample calls, or all of them if there is none."""
    extra_effects: Sequence[str] = ()
    """If it has other parts, what the answer does and the teacher's doesn't: "sends a message"."""
    unlike_fields: Sequence[str] = ()
    """The fields in which the answer stores other values than the solution, in the same call."""
    has_raised: bool = False
    """Whether a call of the answer raised an error, so that `extra_effects` may be incomplete."""
    failed_tests: Sequence[str] = ()
    """The descriptions of all unit tests that fail, if they were all run."""
    doubt: str = ""
    """If another part of the homework may be to blame for the failure, the reason."""
    is_about_missing_parts: bool = False
    """Whether the doubt is only about parts that the class lacks. A later answer may have them."""
    stall: str = ""
    """If a run got stuck, how it did, in words that fit every answer with the same mistake."""
    results: Sequence[dict[str, Any]] | None = None
    """For a project's stage that ran to its end, the fields of each test's `ProjectResult`."""
    parts: Sequence[Any] = ()
    """What a check that was stopped had reported until then."""
    sheet: Sequence[Any] = ((), ())
    """The fields of the `Sheet` that the writer of a quiz has made."""


@dataclass(frozen=True)
class Feedback(Result):
    """The result of checking an answer. It is `ok` if the answer passed.

    A notebook displays the message. If there is a counterexample, the notebook displays a player
    for its trace, which explains each step.
    """

    exercise: str
    ok: bool
    sentence: str
    """What is wrong and how to fix it, or "" if the answer passed."""
    coverage: tuple[str, ...] = ()
    """The checks that were run."""
    mistake: str = ""
    """If the answer behaves like a known mistake, the feedback for it, which is shown first."""
    printed: tuple[str, ...] = ()
    """The first lines of the answer's printed output."""
    property: str | None = None
    """The name of the violated property."""
    explanation: str = ""
    """How the property was violated."""
    trace: Trace | None = field(default=None, repr=False)
    """The counterexample. `show(feedback)` opens this trace at the point of the violation."""
    counterexample_story: Story | None = field(default=None, repr=False)
    interrupted: bool = False
    warning: str = field(default="", kw_only=True)
    """Why `clusterlab grade` might not accept an answer that passed here."""
    help: Help = field(default=Help(), kw_only=True, repr=False, compare=False)
    """The hints and the worked solution. Only notebooks show them, and only on request."""
    failure_kind: FailureKind | None = field(default=None, kw_only=True, repr=False, compare=False)
    """:meta private:"""
    packed_run: PackedRun | None = field(default=None, kw_only=True, repr=False, compare=False)
    """The counterexample as it travels between processes. `from_json` makes `trace` from it.

    :meta private:
    """
    grading: Grading = field(default=Grading(), kw_only=True, repr=False, compare=False)
    """:meta private:"""

    def __post_init__(self) -> None:
        for name in ("sentence", "mistake"):
            object.__setattr__(self, name, ended(getattr(self, name)))

    def to_json(self) -> dict[str, Any]:
        """Return the form in which a verdict leaves a worker, and in which the grader stores it.

        :meta private:
        """
        story, run = self.counterexample_story, self.packed_run
        if run is None and self.trace is not None:
            run = PackedRun(list(self.trace.lines()))
        data = {
            "passed": self.ok,
            "sentence": self.sentence,
            "covered": self.coverage,
            "mistake": self.mistake,
            "printed": self.printed,
            "property": self.property,
            "explanation": self.explanation,
            "failure_kind": self.failure_kind,
            "story": None if story is None else [story.sentences, story.end],
            **self.grading._asdict(),
        }
        if run is not None:
            data |= {"trace": run.lines, "nodes": run.nodes, "epoch_names": run.epoch_names}
        return data

    @staticmethod
    def from_json(data: Any, exercise: str = "") -> Feedback:
        """Read what `to_json` wrote. This runs none of the answer's code, and unpickles nothing.

        Raises:
            KeyError, TypeError: The data is not a verdict.

        :meta private:
        """
        feedback = Feedback(
            exercise,
            data["passed"],
            data["sentence"],
            tuple(data["covered"]),
            mistake=data.get("mistake", ""),
            printed=tuple(data.get("printed", ())),
            property=data.get("property"),
            explanation=data.get("explanation", ""),
            failure_kind=data.get("failure_kind"),
            grading=Grading(**{name: data[name] for name in Grading._fields if name in data}),
        )
        with suppress(Exception):  # the verdict holds even if its counterexample can't be read
            if data.get("trace"):
                run = PackedRun(data["trace"], data.get("nodes"), data.get("epoch_names"))
                trace = Trace.parse(run.lines)
                trace.epoch_names = run.epoch_names
                feedback = replace(feedback, trace=trace, packed_run=run)
            if data.get("story"):
                steps, end = data["story"]
                story = Story(tuple(Sentence(*step) for step in steps), end)
                feedback = replace(feedback, counterexample_story=story)
        return feedback

    @builtins.property
    def violation(self) -> Violation | None:
        """The violated property. If the failure has no property, it is named after the exercise."""
        if self.ok or self.interrupted:
            return None
        return Violation(self.property or self.exercise, self.explanation or self.sentence)

    def story(self) -> Story:
        """Return a step-by-step explanation of the counterexample."""
        return self.counterexample_story or Story((), self.sentence)

    @builtins.property  # the `property` field shadows the builtin
    def headline(self) -> str:
        """The verdict in a few words."""
        if self.ok:
            return f"{self.exercise} passed."
        return f"{self.exercise}: {'stopped' if self.interrupted else 'not passed yet'}."

    def __str__(self) -> str:
        return self.explain()

    def explain(self) -> str:
        """Return the verdict, what was checked, and any counterexample."""
        lines = [f"{'✓' if self.ok else '✗'} {self.headline}"]
        lines += filter(None, (self.mistake, self.sentence))
        if self.warning:
            lines.append(f"Warning. {self.warning}")
        if self.coverage:
            lines += ["Checked:", *(f"  {what}" for what in self.coverage)]
        if self.counterexample_story is not None:
            lines += ["Counterexample:", *self.counterexample_story.lines()]
        if self.printed:
            lines += ["Your code printed:", *(f"  {line}" for line in self.printed)]
        return "\n".join(lines)

    def as_html(self, *, is_final: bool = False) -> Markup:
        """Return the feedback as HTML. A final verdict doesn't suggest another attempt.

        :meta private:
        """
        color = _GREEN if self.ok else _ORANGE
        mark = "✓" if self.ok else "✗"
        headline = f"{self.exercise}: not passed." if is_final and not self.ok else self.headline
        parts = [html(t"<b style='color:{color}'>{mark}</b> <b>{headline}</b>")]
        texts = filter(None, (self.mistake, *self.sentence.split("\n")))
        parts += (html(t"<div style='margin:4px 0'>{prose_html(text)}</div>") for text in texts)
        if self.warning:
            parts.append(html(t"<div><b>Warning.</b> {prose_html(self.warning)}</div>"))
        parts.append(self.help.html())
        if self.coverage:
            items = join_html(html(t"<li>{prose_html(what)}</li>") for what in self.coverage)
            checked = html(t"<ul style='margin:2px 0'>{items}</ul>")
            parts.append(html(t"<details>{_summary('What was checked')}{checked}</details>"))
        if self.counterexample_story is not None:
            parts.append(_folded("Counterexample, step by step", self.counterexample_story.lines()))
        if self.printed:
            parts.append(
                _folded(
                    "Your code's output", self.printed, opened=self.counterexample_story is None
                )
            )
        return html(t"<div style='{_BOX.format(color=color)}'>{join_html(parts)}</div>")

    def _ipython_display_(self) -> None:
        self.display(None)

    def display_headline(self, text: str = "", handle: Any = None) -> Any:
        """Display the verdict with one sentence. Return a handle with which to replace it.

        :meta private:
        """
        markup = Feedback(self.exercise, self.ok, text).as_html()
        return _publish({"text/plain": str(self), "text/html": markup}, handle, display_id=True)

    def display_diagnosis(self) -> None:
        """Display what `display_headline` leaves out, folded.

        :meta private:
        """
        caveat = "This comes from the first check that failed, which may have found another bug."
        texts = filter(None, (self.mistake, self.sentence, caveat))
        body = join_html(
            html(t"<div style='margin:4px 0'>{prose_html(text)}</div>") for text in texts
        )
        if self.counterexample_story is not None:
            body += _folded("The check's counterexample", self.counterexample_story.lines())
        markup = html(
            t"<details>{_summary('Skip the puzzle, and see the diagnosis')}{body}</details>"
        )
        markup += self.help.html()
        markup += _folded("Your code's output", self.printed) if self.printed else Markup()
        _publish({"text/html": html(t"<div style='{_BOX.format(color=_ORANGE)}'>{markup}</div>")})

    def display(self, handle: Any) -> None:
        """Display the feedback, followed by its trace if it has one.

        :meta private:
        """
        above, below = self.as_html(), Markup()
        if self.trace is not None and self._is_in_caption():
            verdict = Feedback(self.exercise, self.ok, "", mistake=self.mistake)
            above, below = verdict.as_html(), self.help.html()
            below += _folded("Your code's output", self.printed) if self.printed else Markup()
        _publish({"text/plain": str(self), "text/html": above}, handle)
        if self.trace is not None:
            from clusterlab.views import show  # noqa: PLC0415 - widgets are slow to load

            _publish(show(self))
        if below:
            _publish(
                {"text/html": html(t"<div style='{_BOX.format(color=_ORANGE)}'>{below}</div>")}
            )

    def _is_in_caption(self) -> bool:
        """Whether `sentence` only repeats the last caption of the counterexample's view."""
        explanation = self.explanation.rstrip(".")
        if not (self.property and explanation and self.counterexample_story) or self.coverage:
            return False
        is_repeated = self.failure_kind == "broken rule" or self.sentence.startswith(explanation)
        return is_repeated and not self.warning and explanation in self.counterexample_story.end


def failed(sentence: str, **details: Any) -> Feedback:
    """Return a failing verdict that doesn't name its exercise yet. `details` are other fields."""
    return Feedback("", False, sentence, **details)


def _publish(shown: Any, handle: Any = None, **options: Any) -> Any:
    """Display an object or a MIME bundle, in place of an earlier output if there is a handle."""
    from IPython.display import display  # noqa: PLC0415 - only IPython calls this

    if handle is not None:
        return handle.update(shown, raw=True)
    publish: Callable[..., Any] = display
    return publish(shown, raw=True, **options) if isinstance(shown, dict) else publish(shown)


def ended(text: str) -> str:
    """Add a period to the text, unless it is empty or already ends a sentence."""
    return text if not text or text.rstrip("”\"')`")[-1:] in (*".?!…",) else f"{text}."


def _summary(title: str) -> Markup:
    return html(t"<summary style='cursor:pointer'>{title}</summary>")


def _folded(title: str, lines: Sequence[str], *, opened: bool = False) -> Markup:
    text = "\n".join(lines)
    head = _summary(title)
    return html(
        t"<details{' open' if opened else ''}>{head}<pre style='{_CODE}'>{text}</pre></details>"
    )


class Line:
    """A progress line that only appears if a check is slow."""

    SILENT_S = 2.0

    def __init__(self) -> None:
        self._screen = sys.stdout  # saved now, before the answer's output is redirected
        self._shown = ""

    def show(self, text: str, took_s: float) -> None:
        """If the check has run for more than `SILENT_S` seconds, replace the line's text."""
        if text != self._shown and took_s > self.SILENT_S:
            self._write(text)
            self._shown = text

    def clear(self) -> None:
        """Clear the line."""
        if self._shown:
            self._write("")
            self._write("")

    def _write(self, text: str) -> None:
        self._screen.write("\r" + text.ljust(len(self._shown)))
        self._shown = text
        self._screen.flush()
