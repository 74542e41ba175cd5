"""The design editor without an interview around it, for a challenge or a design of one's own."""

import re
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from clusterlab.core.display.document import prose_html
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.errors import ScenarioError
from clusterlab.design import Design, Scorecard
from clusterlab.design.follow_ups.review import Review
from clusterlab.design.source import Source
from clusterlab.interviews.challenges.brief import RECOVERY
from clusterlab.interviews.challenges.challenge import DesignChallenge, find_challenge
from clusterlab.interviews.design_round.drawing import challenge_of
from clusterlab.interviews.design_round.files import (
    ProgramFile,
    file_stem,
    is_unchanged,
    read_program,
    versions_of,
)
from clusterlab.interviews.design_round.screens import (
    Block,
    Editor,
    Folded,
    Screen,
    Speech,
    as_html,
)
from clusterlab.interviews.design_round.session import Dialog, Session, wait, waiting
from clusterlab.interviews.design_round.workbench import (
    IMPORTS,
    Workbench,
    empty_page_of,
    sketch_of,
)
from clusterlab.views.page_frames import folded

OWN, OWN_TITLE = "own", "Your own design"
OWN_SKETCH = f"""from clusterlab import CompareAndSet, Get, Put
{IMPORTS}

design = Design(
    Users(100, writes=0.2),
    AppServers(1),
    Database(),
)
"""
OWN_BRIEF = (
    (
        "Draw any system. Click the users to set the load, and press Run to see an ordinary day. "
        "Then choose a fault under “What if…?”"
    ),
    (
        "To set a budget and other limits, import `Requirements`, and add a line like this: "
        "`requirements = Requirements(machines=8, p99_ms=100)`"
    ),
)
OWN_FILE = Path("my_design.py")
OWN_SECONDS = 5


def brief_html(
    challenge: DesignChallenge | None, *, is_interview: bool, more: Markup = Markup()
) -> Markup:
    """Return a brief that fits beside the editor. An interview keeps its follow-ups to itself."""
    if challenge is None:
        return join_html(map(as_html, OWN_BRIEF)) + more
    facts = {
        label: html(t"<p><b>{label}:</b> {prose_html(text)}</p>")
        for label, text in challenge.brief.facts()
        if not (is_interview and label == "Follow-ups")
    }
    del facts["Requirements"]
    limits = as_html(tuple(challenge.brief.limits))
    task = as_html(challenge.text["brief"]) + limits + facts.pop("Rules")
    if is_interview:
        task = as_html(Speech("Now build a small, simplified version.")) + task
    elif "Follow-ups" in facts:
        task += html(
            t"<p><b>Follow-ups to survive:</b> {prose_html(challenge.text['follow_ups'])}</p>"
        )
        facts["Follow-ups"] = html(t"<p><b>Follow-ups:</b> {RECOVERY}</p>")
    return task + folded("Load, faults and other details", join_html(facts.values()) + more)


def hints_of(challenge: DesignChallenge | None) -> tuple[Block, ...]:
    """Return the hints, each folded inside the one before."""
    hints = challenge.text["hints"] if challenge else []
    blocks: tuple[Block, ...] = ()
    for number, hint in reversed([*enumerate(hints, 1)]):
        blocks = (Folded(f"Hint {number} of {len(hints)}", (hint, *blocks)),)
    return blocks


def open_program(what: str | Path | Design | None) -> tuple[Workbench, ProgramFile]:
    """Find the program for `interview.draw`, without running it."""
    if isinstance(what, Design):
        code = OWN_SKETCH.partition("Design(")[0] + f"{what!r}\n"
        try:
            Workbench(None).load(code)
        except ScenarioError as error:
            raise ScenarioError(
                "The editor needs the source code of this design, because it has more than plain "
                'settings. Put its program into a file, and call interview.draw("my_design.py").'
            ) from error
        return Workbench(code), ProgramFile(OWN_FILE)
    path, challenge = Path(str(what or OWN_FILE)), None
    if path.suffix != ".py":
        challenge = find_challenge(str(what))
        path = Path(f"{file_stem(challenge.name)}.py")
        templates = (empty_page_of(challenge), challenge.brief.program())
        path = next((p for p in versions_of(path) if not is_unchanged(p, *templates)), path)
    elif not what:
        path = next(iter(versions_of(path)), path)
    known = read_program(path) if path.exists() else None
    code = known or (sketch_of(challenge) if challenge else OWN_SKETCH)
    with suppress(ScenarioError):
        challenge = challenge or challenge_of(Source(code), None)
    return Workbench(re.sub(r"\r\n?", "\n", code), challenge), ProgramFile(path, known)


class SketchSession(Session):
    """Runs each version of a program. For a challenge, that is its whole check."""

    def __init__(self, bench: Workbench) -> None:
        self.bench = bench
        self.title = bench.challenge.text["title"] if bench.challenge else OWN_TITLE
        self.card: Scorecard | None = None
        super().__init__()

    def dialog(self) -> Dialog[None]:
        """Show the editor with the latest scorecard, again and again."""
        while True:
            self.card = yield from self.bench.edit(self._screen, "", self._check)

    def _screen(self, editor: Editor) -> Screen:
        return Screen(() if self.card is None else (self.card,), editor, self.title)

    def _check(self, review: Review) -> Dialog[Scorecard]:
        if (challenge := self.bench.loaded_challenge) is None:
            yield wait("Running your design")
            design = self.bench.variables["design"]
            card: Scorecard = design.run(
                OWN_SECONDS, requirements=review.requirements, rules=review.rules
            )
            return card
        verdict = yield from waiting(challenge.checking(review))
        if verdict.ok:
            yield from waiting(verdict.search_beyond())
        return replace(verdict, has_hint_menu=True)

    def summary(self) -> Screen:
        """Only an interrupt ends this session."""
        return Screen(("You stopped the run. Run this cell again to continue.",), None, self.title)
