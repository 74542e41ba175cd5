"""Every caption in the labs has a claim, which is true of its frame in Python and in a browser."""

from functools import cache
from pathlib import Path

import pytest

from clusterlab.notebook.captions import _replays
from clusterlab.replay.drawings import Drawings
from clusterlab.views.claims import Frame, NodeFrame, check_claims, explain_false_claim, frame_at
from tests.effort import sample
from tests.labs.replays import replays
from tests.views.conftest import chromium, show_page  # noqa: F401 - fixtures
from tools.labs.notebooks import NAMES, path_of

REPLAYS = {replay.name: replay for replay in replays()}
QUICK = ("15-1", "16-1")
"""The replays that are always opened in a browser. The others are sampled."""
CELL_WIDTH = 1170
"""The width of a cell's output in a 1366 x 768 window, in px."""
READ_FRAME = Path(__file__).with_name("read_frame.js")


@cache
def recreated(name):
    return REPLAYS[name].run()


def test_every_replay_in_the_library_is_shown_in_its_lab():
    current = set(_replays())
    assert len(REPLAYS) >= len(current)
    for name in current:
        (lab,) = (lab for lab in NAMES if lab.startswith(name[:2]))
        assert f'captions(\\"{name}\\")' in path_of("solutions", lab).read_text(encoding="utf-8")


@pytest.mark.parametrize("name", REPLAYS)
def test_every_caption_has_a_true_claim(name):
    view = recreated(name)
    check_claims(view.shown_trace, view.chapters)


def test_powering_off_a_server_strikes_out_no_record_of_the_shared_disk():
    drawings = Drawings(recreated("09-1").shown_trace)
    drawings.follow(len(drawings.trace))
    figures = [one for change in drawings.changes if change.node == "n1" for one in change.figures]
    logs = [figure for figure in figures if figure["kind"] == "log"]
    assert logs
    assert not any(log["lost"] for log in logs)


def legible(figure, text):
    """Return a figure without the parts whose words aren't in the text that was drawn for it."""
    match figure["kind"]:
        case "log":
            # A narrow cell leaves out the key, as in "four" for "x=four".
            cells = [
                cell and [cell[0], cell[1] if cell[1].split("=", 1)[-1] in text else "…"]
                for cell in figure["cells"]
            ]
            return [{**figure, "cells": cells}]
        case "items":
            items = [item for item in figure["items"] if item["label"] in text]
            return [{**figure, "items": [item for item in items if item["note"] in text]}]
        case "stream":
            items = [i if i["label"] in text else {**i, "label": "…"} for i in figure["items"]]
            return [{**figure, "items": items}] if figure["name"] in text else []
        case "value":
            return [figure] if (figure["text"] or "") in text else []
        case "quorum":
            counts = "{name}: {count}", "{count} of {of}"
            return [figure] if any(count.format(**figure) in text for count in counts) else []
    return [figure] if text else []


def drawn_frame(screen):
    nodes, messages, sides, blocked = screen.js("readFrame(view)")
    frames = {
        name: NodeFrame(health, role, lines, [f for each in figures for f in legible(each, text)])
        for name, health, role, lines, figures, text in nodes
    }
    return Frame(frames, messages, sides, blocked)


def outline(frame):
    nodes = {name: (node.health, node.role) for name, node in frame.nodes.items()}
    return nodes, sorted(map(tuple, frame.messages))


IN_CI = ["05-1", "16-2"]
SAMPLED = [name for name in dict.fromkeys([*IN_CI, *sample(REPLAYS)]) if name not in QUICK]


@pytest.mark.extra(except_for=IN_CI)
@pytest.mark.browser
@pytest.mark.parametrize(
    "name",
    [*QUICK, *(pytest.param(n, marks=pytest.mark.long) for n in SAMPLED)],
)
def test_the_browser_draws_what_each_caption_claims(show_page, name):  # noqa: F811
    view = recreated(name)
    trace, chapters, drawings = view.shown_trace, view.chapters, view._drawings
    message = view.hidden.message(view._recorded())
    screen = show_page(trace, message=message, start="chapter", unfold=[])
    screen.page.set_viewport_size({"width": CELL_WIDTH, "height": 768})
    screen.js("document.body.style = 'max-width: none; padding: 0'")
    screen.page.evaluate(f"() => {{ {READ_FRAME.read_text(encoding='utf-8')} }}")
    screen.wait(40)
    if "finding" in message:  # a counterexample opens at its violation
        screen.page.get_by_role("button", name="Replay step by step").dispatch_event("click")
        screen.wait(40)
    problems = []
    for chapter in chapters:
        assert screen.page.locator(".cl-chaptertext").inner_text() == chapter.text
        frame = drawn_frame(screen)
        assert outline(frame) == outline(frame_at(trace, chapter.seq, drawings)), chapter.text
        problems.append(explain_false_claim(chapter, frame))
        screen.button("next-chapter").dispatch_event("click")
        for _ in range(2):  # the events play, and then the shapes finish moving
            screen.page.clock.fast_forward(2000)
            screen.page.clock.run_for(40)
    assert not any(problems), "\n".join(filter(None, problems))
