"""What the design editor shows on each screen, on the site and in a notebook."""

from collections.abc import Mapping
from typing import Any

from clusterlab.core.errors import ScenarioError
from clusterlab.design import Scorecard
from clusterlab.design.follow_ups.answer import Answer
from clusterlab.design.follow_ups.catalog import FollowUp
from clusterlab.design.follow_ups.diagnosis import split_causes
from clusterlab.design.picture import affected_by, still_picture
from clusterlab.design.playback import Playback
from clusterlab.design.scoring.details import failed_rows, headline_of
from clusterlab.interviews.challenges.verdict import Verdict, likely_cause
from clusterlab.interviews.design_round.drawing import draw
from clusterlab.interviews.design_round.parts_reference import completions
from clusterlab.interviews.design_round.placing import map_of
from clusterlab.interviews.design_round.screens import Editor, Gap, Screen, Side
from clusterlab.interviews.design_round.workbench import DOES_NOT_RUN, Workbench


class Whiteboard:
    """The Python side of `views/js/whiteboard/editor.js`.

    Args:
        bench: Has the program.
        offers_follow_ups: Whether any follow-up can be played. An interview must not give its
            answers away, and doesn't connect a new part for the candidate either.
    """

    def __init__(self, bench: Workbench, *, offers_follow_ups: bool = False) -> None:
        self.bench, self._offers_follow_ups = bench, offers_follow_ups
        self._card: Scorecard | None = None
        self._outcome = ""
        self._playback: Playback | None = None

    def show(self, screen: Screen, *, has_run: bool = False) -> dict[str, Any] | None:
        """Return the editor's state, or None if the screen has no use for it."""
        if sides := [block for block in screen.blocks if isinstance(block, Side)]:
            pictures = [(side.title, still_picture(side.design), side.numbers) for side in sides]
            return {
                "code": self.bench.code,
                "is_editable": False,
                "keeps_edits": True,
                "sides": pictures,
            }
        bench, subject = self.bench, screen.subject
        card = next((block for block in screen.blocks if isinstance(block, Scorecard)), None)
        if isinstance(card, Verdict) and card.failed:
            subject = card.failed[0]
        question = subject.question if isinstance(subject, FollowUp) else ""
        self._outcome = "" if card is None else f"{headline_of(card)}."
        if isinstance(subject, Answer):
            self._outcome = subject.headline
            card, question = subject.card, subject.follow_up.situation
        is_new, self._card = card is not self._card, card
        if not screen.is_editable and subject is None and card is None:
            return None
        is_hint = screen.is_editable and card is not None and not is_new
        program = {"code": bench.code, "challenge": bench.challenge and bench.challenge.name}
        drawing = draw(program) if bench.code is not None else {"problems": []}
        if "picture" not in drawing and bench.review and DOES_NOT_RUN not in screen.blocks:
            drawing["picture"] = still_picture(bench.review.design)
            del drawing["problems"][-1:]  # which says that the code must run first
        facts = bench.challenge.brief.facts() if bench.challenge else []
        noted = ("Load",) if subject else ("Load", "Faults")  # a follow-up has its own faults
        review = bench.review if card is not None and self._offers_follow_ups else None
        runs, zone_map = review.follow_ups[1:] if review else [], None
        if bench.challenge and bench.challenge.conditions.is_on_map:
            runs = review.follow_ups if review else []
            zone_map = map_of(bench.challenge, review)
        return {
            **program,
            "map": zone_map,
            "drawing": drawing,
            "completions": completions(bench.challenge),
            "is_editable": screen.is_editable,
            "keeps_edits": has_run or is_hint or isinstance(screen.prompt, Editor),
            "connects_by_hand": not self._offers_follow_ups,
            "verdict": _verdict(screen),
            "question": question,
            "notes": [(label, text) for label, text in facts if label in noted],
            "mistake": str(screen.blocks[-1]) if DOES_NOT_RUN in screen.blocks else "",
            "affected": affected_by(subject) if isinstance(subject, FollowUp) else [],
            "has_run": card is not None,
            "is_new_run": is_new,
            "follow_ups": [(f.name, f.situation) for f in runs],
        }

    def play(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Start to `play` the screen's run or a named follow-up, or else continue."""
        if request["play"] is None and self._playback:
            return self._playback.advance()
        card, review = self._card, self.bench.review
        if card is None or review is None or request["play"] is None:
            raise ScenarioError("This run is no longer available. Press Run again.")
        outcome = self._outcome
        for follow_up in (each for each in review.follow_ups if each.name == request["play"]):
            if (answer := review.answer(follow_up)) is None:
                raise ScenarioError("This follow-up takes too long to simulate.")
            card, outcome = answer.card, answer.headline
        self._playback = Playback(card)
        return {**self._playback.scene(), "outcome": outcome}


def _verdict(screen: Screen) -> tuple[str, str, str] | None:
    """Return the tone, the headline and the detail that appear beside Run."""
    if isinstance(answer := screen.subject, Answer):
        detail = _with_cause(_numbers(answer.card), split_causes(answer.causes)[0])
        return "bad" if answer.outcomes else "good", answer.headline, detail
    for block in screen.blocks:
        if isinstance(block, Gap):
            return "question", *block
        if isinstance(block, Scorecard):
            failed = block.failed if isinstance(block, Verdict) else ()
            result = failed[0].headline if failed else _numbers(block)
            tone = "good" if block.ok and not failed else "bad"
            return tone, f"{headline_of(block)}.", _with_cause(result, likely_cause(block))
    return ("bad", DOES_NOT_RUN.text, "") if DOES_NOT_RUN in screen.blocks else None


def _with_cause(result: str, cause: str) -> str:
    """The scorecard has the diagnosis too, but below the editor, where a laptop doesn't show it."""
    return f"{result} Likely cause: {cause}" if cause else result


def _numbers(card: Scorecard) -> str:
    rows = (row for row in failed_rows(card) if row.value is not None)
    return " ".join(f"{row.label}: {row.text} ({row.requirement})." for row in rows)
