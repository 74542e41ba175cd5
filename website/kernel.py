"""Code that runs in the kernel while a lab is recorded for its page.

Each live view leaves a placeholder, and its run is saved as a player after the last cell. Questions
and exercises are shown without answers or feedback, so that the page gives nothing away.
"""

from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import patch

from IPython.display import HTML, display

import clusterlab
from clusterlab.core.display.markup import html, join_html
from clusterlab.exercises.check import check
from clusterlab.notebook.questions import find_question
from clusterlab.sim.player import Player
from clusterlab.views.cluster_view import ClusterView
from clusterlab.views.lab_game_view import GameView

MARK = "clusterlab-run:"
_shown: dict[str, ClusterView] = {}


def begin() -> None:
    """Replace views, questions and exercises with static versions. Runs before the first cell."""
    for owner, name, replacement in replacements():
        patch.object(owner, name, replacement).start()  # fails if the name no longer exists


def replacements() -> list[tuple[object, str, Callable[..., object]]]:
    """List the owner, the name and the static version of each function that `begin` replaces."""
    return [
        (clusterlab, "check_exercise", _show_exercise),
        (clusterlab, "check_prediction", lambda *_, **__: None),
        (clusterlab, "observe", lambda *_, **__: HTML("")),
        (clusterlab, "run_answer", lambda *_, **__: HTML("")),
        (clusterlab, "predict", _show_question),
        (clusterlab.interview, "studio", lambda: HTML("")),
        (ClusterView, "_ipython_display_", _show_placeholder),
        (GameView, "_ipython_display_", _show_puzzle),
        # Don't advance time in the background, so that a run is only as long as the cells make it.
        (Player, "start_pacer", lambda *_, **__: None),
    ]


def end(folder: str) -> None:
    """Save a player in `folder` for each run that was shown. Runs after the last cell."""
    for name, view in _shown.items():
        view.save_html(Path(folder) / f"{name}.html")


def _show_placeholder(view: ClusterView) -> None:
    name = str(len(_shown) + 1)
    _shown[name] = view
    display(HTML(f"{MARK}{name}"))


def _show_puzzle(view: GameView) -> None:
    """Show a puzzle's starting position, because a recording would have no moves to play."""
    goal = view._game.description or ""
    display(
        HTML(html(t"<p><b>A puzzle, which you can play in the lab.</b> {goal}</p>{view.svg()}"))
    )


def _show_exercise(name: str, answer: Any = None) -> Any:
    """Show an exercise's task, but not the feedback on the solution."""
    return check(name, None) if answer is None else HTML("")


def _show_question(name: str, *_: object, **__: object) -> Any:
    question = find_question(name)
    options = join_html(html(t"<li>{option}</li>") for option in question.options)
    heading = html(t"<b>Make a prediction: {question.question}</b>")
    return HTML(html(t"<div class='prediction'>{heading}<ul>{options}</ul></div>"))
