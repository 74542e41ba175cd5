"""The animations of the labs show what the text says, and their challenges are fair."""

import ast
import json

import pytest

from clusterlab import Kill, Restart, progress, watch_traffic
from clusterlab.exercises.catalog import challenges, exercises
from clusterlab.notebook import prediction
from clusterlab.notebook.traffic_run import TrafficRun
from clusterlab.views.traffic.samples import Sample
from clusterlab.workspace import progress as records
from clusterlab.workspace.lab_tasks import asked_in
from tests.effort import THOROUGH
from tools.labs.notebooks import path_of
from tools.labs.reader import imports_in
from tools.labs.traffic_steps import play, steps_of

SEEDS = range(10 if THOROUGH else 1)
WITHOUT_ANIMATION = {"06/nearly-full", "29/race", "29/lost-delete", "29/hit-rate"}


@pytest.fixture(autouse=True)
def own_progress(monkeypatch, tmp_path):
    monkeypatch.setenv(records.VARIABLE, str(tmp_path / "progress.jsonl"))


def animations(lab, seed, folder="solutions"):
    """Run the cells that a lab's animations need, and yield each run with its cell's steps."""
    names, cells = {}, json.loads(path_of(folder, lab).read_text(encoding="utf-8"))["cells"]
    exec(imports_in(cells), names)  # noqa: S102
    for cell in cells:
        source = "".join(cell["source"])
        if cell["cell_type"] == "code" and ("watch_traffic" in source or "class " in source):
            *body, last = ast.parse(source).body
            if not steps_of(cell):
                body += [] if isinstance(last, ast.Expr) else [last]
            exec(compile(ast.Module(body, []), lab, "exec"), names)  # noqa: S102
            names["watch_traffic"] = lambda *given, **more: watch_traffic(*given, **more, seed=seed)
            assert bool(steps_of(cell)) == ("watch_traffic(" in source)
            if steps_of(cell):
                yield eval(ast.unparse(last), names), steps_of(cell)


@pytest.mark.extra(except_for=["23-0"])
@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("lab", ["06", "23", "29"])
def test_each_card_waits_for_its_experiment_and_then_shows_the_expected_answer(lab, seed):
    results = {}
    for run, steps in animations(lab, seed):
        cards = [card for card in prediction._checking.values() if card._watcher.run is run]
        if cards:
            run.run(4_000)
            assert cards[0]._watcher.result is None, "watching alone isn't the experiment"
        play(run, steps)
        results |= {card.name: card._watcher.result == card.question.answer for card in cards}
    assert results == dict.fromkeys(set(asked_in(lab)) - WITHOUT_ANIMATION, True)


@pytest.mark.parametrize("lab", ["06", "23"])
def test_an_animation_of_an_unwritten_answer_says_so(lab, monkeypatch):
    monkeypatch.setattr(TrafficRun, "advance", lambda *_: None)  # skip the challenge's beginning
    endings = [run.ending for run, _ in animations(lab, 0, "labs") if run.ending]
    assert len(endings) == len({*exercises(lab)} - {"23/admission"})  # which starts from a bug
    assert all("is still empty" in ending for ending in endings)


@pytest.mark.extra
@pytest.mark.parametrize(("folder", "low", "high"), [("labs", 0, 0), ("solutions", 45, 55)])
def test_a_slower_server_breaks_the_first_admission_rule_but_not_the_repair(folder, low, high):
    run = next(run for run, _ in animations("23", 0, folder) if "server_speed" in run.values)
    run.run(4_000)
    assert Sample.total(run.recent(2_000)).share() > 0.6
    run.set(server_speed=0.5)
    run.run(7_000)
    assert low <= 150 * Sample.total(run.recent(4_000)).share() <= high


def restart_both(run):
    for fault in (Kill("n1"), Kill("n2"), Restart("n1"), Restart("n2")):
        run.inject(fault)


def strategy(name, passes, action=None, **values):
    moves = [*values.values(), *([action.__name__] if action else [])]
    return pytest.param(name, values, action, passes, id=f"{name}: {', '.join(moves) or 'nothing'}")


STRATEGIES = [
    strategy("06/rescue", True, policy="least connections", on_errors="count them as load"),
    strategy("06/rescue", True, policy="two choices", on_errors="eject the server"),
    strategy("06/rescue", False),
    strategy("06/rescue", False, policy="least connections", health_checks="every 50 ms"),
    strategy("06/rescue", False, policy="two choices"),
    strategy("06/rescue", False, on_errors="eject the server"),
    strategy("06/rescue", False, policy="random", on_errors="count them as load"),
    strategy("23/recover", True, retries="with a budget", queue="drop expired"),
    strategy("23/recover", True, queue="newest first"),
    strategy("23/recover", True, retries="none", queue="admission control"),
    strategy("23/recover", True, restart_both, retries="with a budget"),
    strategy("23/recover", False),
    strategy("23/recover", False, retries="up to 7"),
    strategy("23/recover", False, retries="with backoff", timeout="3 s"),
    strategy("23/recover", False, retries="with a budget"),
    strategy("23/recover", False, retries="none"),
    strategy("23/recover", False, queue="at most 200"),
]


@pytest.mark.extra(except_for=["06/rescue: eject the server"])
@pytest.mark.long
@pytest.mark.parametrize(("name", "values", "action", "passes"), STRATEGIES)
def test_a_challenge_accepts_only_the_strategies_that_work(name, values, action, passes):
    for seed in SEEDS:
        run = watch_traffic(name, seed=seed)
        run.run(2_000 if passes else 0)  # a learner takes a moment, and a wrong move gets more time
        run.set(**values)
        if action:
            action(run)
        run.run(60_000)
        assert run.passed == passes, f"seed {seed}: {run.ending}"
    assert (name in records.latest_values("passed")) == passes


@pytest.mark.parametrize("is_from_an_earlier_release", [False, True])
def test_a_lab_is_done_only_after_its_challenge(is_from_an_earlier_release):
    def status():
        return next(
            done for lab, done in progress()._labs.items() if lab.number == "23"
        ).status.state

    for name in asked_in("23"):
        for kind in ("guessed", "saw") + (() if is_from_an_earlier_release else ("awaited",)):
            records.add_record(kind, name, 0)
    for name in exercises("23"):
        records.add_record("passed", name)
    assert status() == ("done" if is_from_an_earlier_release else "started")
    records.add_record("passed", *challenges("23"))
    assert status() == "done"
