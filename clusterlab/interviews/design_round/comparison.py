"""The candidate's design beside the model answer: the diagrams, the numbers and what differs."""

from collections.abc import Iterator, Sequence
from dataclasses import fields, replace
from typing import Any, NamedTuple

from clusterlab.core.display.words import join_with_and
from clusterlab.design import AppServers, Design, LoadBalancer, Log, Part, Users, Workers
from clusterlab.design.picture import title_of
from clusterlab.design.regions import DEFAULT_ZONES, checked_zones
from clusterlab.design.scoring.details import failed_rows
from clusterlab.design.scoring.rows import MEASURES
from clusterlab.design.scoring.scorecard import card_contents
from clusterlab.design.source import PARTS
from clusterlab.interviews.challenges.challenge import DesignChallenge, parts_of
from clusterlab.interviews.challenges.verdict import Verdict
from clusterlab.interviews.design_round.screens import Block, Choice, Screen, Side, Speech
from clusterlab.interviews.design_round.session import Dialog, wait
from clusterlab.interviews.design_round.workbench import MISTAKES, Workbench, program_of
from clusterlab.interviews.walkthrough import Listing

TITLE = "Your design beside a model answer"
JOBS = (Log, Workers)
"""These are listed together with the handler, because each depends on what the others do."""
SHOWN = ("p50_ms", "p99_ms", "availability", "machines")
OPERATIONS = ("Get", "Put", "CompareAndSet", "Increment", "Append")
PASSES = "The model answer passes the whole check."
BALANCER = (
    "These users can do without a load balancer, because they know every app server, and avoid any "
    "that time out. Real clients usually know only one address, so a real service has one."
)


class Difference(NamedTuple):
    """A choice in words."""

    subject: str
    text: str


def compare_with_model(
    challenge: DesignChallenge, bench: Workbench, verdict: Verdict | None
) -> Dialog[None]:
    """Show both designs. `verdict` is the whole check of the bench's design, if it had one."""
    yield wait("Running the model answer")
    code = challenge.text["empty_page"]["model"].strip()
    model = design_in(program_of(challenge, code), challenge)
    blocks, found = list[Block](), list[Difference]()
    if bench.review is not None and bench.code is not None:
        if verdict is None or verdict.review is not bench.review:
            verdict, standing = None, "Yours hasn't passed it."
        else:
            standing = "So does yours." if verdict.ok else f"Yours {_failure(verdict)}"
        try:
            own = design_in(bench.code, challenge)
            card = _main_run(challenge, own) if verdict is None or verdict.failed else verdict
            blocks = [standing, _side("Your design", card)]
        except MISTAKES:
            blocks = ["Your design doesn't get through the main run, so it can't be compared."]
        else:
            found = [*differences(own, model, challenge)]
            blocks += [] if found else ["Both have the same parts and settings."]
            if parts_of(model, LoadBalancer) and not parts_of(own, LoadBalancer):
                blocks.append(BALANCER)
    if found:
        blocks.append(tuple(f"{subject}: {text}" for subject, text in found))
    side = _side("The model answer", _main_run(challenge, model))
    shown = (Speech(PASSES), *blocks, side, Speech("The model's code"), Listing(code))
    yield Screen(shown, Choice(("Continue",)), TITLE, is_timed=False)


def design_in(code: str, challenge: DesignChallenge) -> Design:
    """Run a program, and return its design without the challenge's load and hardware."""
    (bench := Workbench(code, challenge)).load(code)
    design: Design = bench.variables["design"]
    return design


def _failure(verdict: Verdict) -> str:
    for answer in verdict.failed:
        return f"fails a follow-up: {answer.follow_up.situation} {answer.headline}"
    numbers = [f"{row.label.lower()} ({row.text})" for row in failed_rows(verdict)]
    return f"fails on {join_with_and(numbers)}."


def _main_run(challenge: DesignChallenge, design: Design) -> Verdict:
    return challenge.run_once(challenge.review_of(design), 0, is_draft=True)


def _side(title: str, card: Verdict) -> Side:
    labels = [MEASURES[name].label for name in SHOWN]
    # The advice of a solved challenge would run more follow-ups, and a draft has none.
    numbers = [
        (f"{line.label}: {line.cells[0].text}", line.cells[0].is_met is False)
        for line in card_contents(replace(card, is_draft=True))[0].lines
        if line.label in labels or line.is_correctness
    ]
    return Side(f"{title}, in the main run", card.review.design, numbers)


# --- What differs ---


def differences(own: Design, model: Design, challenge: DesignChallenge) -> Iterator[Difference]:
    """Compare two designs by kind of part. Names and the order of the parts don't count."""
    theirs = [_plain(part, model, challenge) for part in model.parts]
    mine = [_plain(part, own, challenge) for part in own.parts]
    mine = [_placed_like(part, theirs) for part in mine]
    for kinds in (*((kind,) for kind in PARTS if kind not in JOBS), JOBS):
        subject, texts = title_of(kinds[0]), [_contrast(kind, mine, theirs) for kind in kinds]
        if kinds == JOBS:
            has_jobs = any(isinstance(part, JOBS) for part in (*mine, *theirs))
            subject = "Code, log and workers" if challenge.is_audited else "Log and workers"
            subject = subject if has_jobs else "Code"
            texts[:0] = [_contrast_code(role, own, model) for role in ("handler", "fan_out")]
        if any(texts):
            yield Difference(subject, " ".join(filter(None, texts)))


def _plain(part: Part, design: Design, challenge: DesignChallenge) -> Part:
    """Return a part without the settings that don't count as a difference."""
    changes: dict[str, Any] = {"name": type(part).name, "to": None}
    if isinstance(part, Users):
        keys = part.idempotency_keys and not challenge.conditions.gives_idempotency_keys
        return replace(part, idempotency_keys=keys, **changes)
    zones = checked_zones(part.name, part.zones or design.zones)
    changes |= {"log": None} if isinstance(part, Workers) else {}
    changes |= {"handler": None} if isinstance(part, AppServers) else {}
    return replace(part, zones=None if zones == DEFAULT_ZONES else [*zones], **changes)


def _placed_like(part: Part, others: Sequence[Part]) -> Part:
    """Adopt the other design's zones if they would put every machine into the same place."""
    for other in (other for other in others if type(other) is type(part)):
        if part.place(part.zones or DEFAULT_ZONES) == part.place(other.zones or DEFAULT_ZONES):
            return replace(part, zones=other.zones)
    return part


def _contrast(kind: type[Part], mine: Sequence[Part], theirs: Sequence[Part]) -> str:
    """Say how the parts of one kind differ, or return "" if they don't."""
    sides = [[part for part in parts if type(part) is kind] for parts in (mine, theirs)]
    texts = [
        [f"`{part!r}`" for part in parts] or [f"no {title_of(kind).lower()}"] for parts in sides
    ]
    if [*map(len, sides)] == [1, 1]:
        values = [(item.name, *(getattr(s[0], item.name) for s in sides)) for item in fields(kind)]
        values = [v for v in values if v[1] != v[2] and not any(map(callable, v))]
        texts = [[f"`{value[0]}={value[at]!r}`" for value in values] for at in (1, 2)]
    if texts[0] == texts[1]:
        return ""
    return f"You have {join_with_and(texts[0])}, where the model has {join_with_and(texts[1])}."


def _contrast_code(role: str, own: Design, model: Design) -> str:
    """Say how the handlers or the `fan_out` functions differ, if both designs have one."""
    sides = [[*filter(callable, (getattr(p, role, None) for p in d.parts))] for d in (own, model)]
    codes = [[getattr(function, "__code__", None) for function in side] for side in sides]
    contents = [[c and (c.co_code, c.co_consts, c.co_names) for c in side] for side in codes]
    if not all(sides) or contents[0] == contents[1]:
        return ""
    names = (getattr(side[-1], "co_names", ()) for side in codes)
    mine, theirs = (", then ".join(f"`{n}`" for n in side if n in OPERATIONS) for side in names)
    if not (mine and theirs) or mine == theirs:
        return f"Your `{role}` differs from the model's, which is shown below."
    return f"Your `{role}` has {mine}, where the model's has {theirs}."
