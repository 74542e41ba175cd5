"""Lab 01's search is narrated as it happens, and its challenge names the cause of each loss."""

from itertools import product

import pytest

from clusterlab import Kill, Restart, check_exercise, progress, watch_traffic, your_answer
from clusterlab.course.lab_01_how_a_cluster_works import puzzles
from clusterlab.course.lab_01_how_a_cluster_works.search import start_search
from clusterlab.course.lab_07_computing_clusters.search_answers import HedgeSolution
from clusterlab.exercises.catalog import challenges, questions
from clusterlab.replay.explaining.aspects import narrator_of
from clusterlab.workspace import progress as records

PLAN = {"workers": 5, "pages_built_by": "workers", "retry_after": "0.4 s"}


@pytest.fixture(autouse=True)
def _own_progress(monkeypatch, tmp_path):
    monkeypatch.setenv("CLUSTERLAB_ENGINE", "sim")
    monkeypatch.setenv(records.VARIABLE, str(tmp_path / "progress.jsonl"))


def sale(seed=0, **settings):
    run = watch_traffic("01/sale", seed=seed)
    run.set(**settings)
    run.run(20_000)
    return run


@pytest.mark.parametrize(
    ("crashed", "steps"),
    [
        ([], ["sends a search", "splits", "in parallel", "all 4 results", "has her answer"]),
        (["n2"], ["sends a search", "splits", "in parallel", "waiting for n2", "no answer"]),
        (["leader"], ["sends a search", "The leader is down"]),
    ],
)
def test_each_step_of_a_search_has_one_caption(crashed, steps):
    with start_search() as cluster:
        for node in crashed:
            cluster.kill(node)
        cluster.run(1_950)
    captions = narrator_of(cluster.trace).follow(len(cluster.trace))
    assert all(step in one.remark.text for step, one in zip(steps, captions, strict=True))


@pytest.mark.parametrize(("name", "node"), [("worker-dies", "n2"), ("leader-crashes", "leader")])
@pytest.mark.parametrize("crash_ms", range(1_000, 2_000, 150))
def test_a_card_has_its_result_when_ada_first_gives_up(name, node, crash_ms):
    question = questions()[f"01/{name}"]
    with start_search() as cluster:
        cluster.run(crash_ms)
        cluster.kill(node)
        for _ in range(40):
            cluster.run(50)
            gave_up = any(e.data["outcome"] != "ok" for e in cluster.trace.of("return"))
            assert question.seen(cluster) == (question.answer if gave_up else None)
    assert gave_up


def endings(game):
    """Play every sequence of moves, and yield at each ending."""
    if game.reached or game.failure:
        yield
        return
    assert game.commands()
    for command in game.commands():
        game.run(command)
        yield from endings(game)
        game.undo()


def test_the_seat_is_sold_once_only_if_the_last_server_has_a_copy():
    game, kinds = puzzles.sell_the_seat_once(), set()
    game.run(puzzles.Send("Ada", "n2"))
    for _ in endings(game):
        buyers = [op.call.customer for op in game.cluster.history.ok() if op.value]
        copies = [move.target for move in game.moves if isinstance(move, puzzles.Copy)]
        last = game.moves[-1]
        assert game.reached == (last.customer == "Cy" and last.server in copies)
        assert ("is sold twice" in game.failure) == (buyers != ["Ada"])
        assert ("Only n2 knew of" in game.failure) == (last.server == "n2" and not copies)
        kinds.add((game.reached, len(buyers)))
    assert kinds == {(True, 1), (False, 1), (False, 2)}


@pytest.mark.long
@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({"workers": 2}, "2 workers can handle 16 requests per second, while 20 arrive"),
        ({"workers": 6, "pages_built_by": "leader"}, "at the leader, which can handle 22"),
        ({"retry_after": "never"}, "lost when n2 crashed, and the leader never retries"),
        ({"retry_after": "2 s"}, "lost when n2 crashed, and the leader waits 2 s"),
        ({"retry_after": "0.05 s"}, "every request is done twice"),
        ({"workers": 4}, "3 remaining workers can handle 25 requests per second, while 30"),
    ],
)
def test_a_change_to_the_plan_loses_and_is_blamed(change, cause):
    assert cause in sale(**PLAN | change).ending
    assert not records.latest_values("passed")


def test_a_change_after_a_loss_starts_a_new_attempt_and_starting_over_keeps_it():
    run = sale()
    assert "1 worker can handle 12" in run.ending
    for name, value in PLAN.items():
        run.set(**{name: value})
    assert not run.ending
    assert "mark" not in [change[1] for change in run.scene()["changes"]]
    run.reset()
    run.run(20_000)
    assert run.passed
    assert "01/sale" in records.latest_values("passed")


@pytest.mark.parametrize(
    ("fault", "cause"),
    [(Restart("n2"), "n2 crashed"), (Kill("leader"), "through it. No setting helps")],
)
def test_a_click_is_no_substitute_for_a_retry(fault, cause):
    run = watch_traffic("01/sale")
    run.set(**PLAN | {"retry_after": "never"})
    run.run(10_700)
    run.inject(fault)
    run.run(20_000)
    assert cause in run.ending


@pytest.mark.extra
@pytest.mark.parametrize("seed", range(3))
def test_the_same_two_plans_win_with_every_seed(seed):
    controls = challenges("01")["01/sale"].controls
    plans = (dict(zip(controls, values, strict=True)) for values in product(*controls.values()))
    assert [plan for plan in plans if sale(seed, **plan).passed] == [PLAN, PLAN | {"workers": 6}]


def test_a_learner_with_an_old_copy_keeps_lab_01_done_and_its_exercises_passed():
    for name, option in {"01/three-shops": "refused", "01/bottleneck": "forty"}.items():
        for kind in ("guessed", "awaited", "saw"):
            records.add_record(kind, name, option)
    for name in ("01/deadline", "01/hedge"):
        records.add_record("passed", name)
    labs = {lab.number: done for lab, done in progress()._labs.items()}
    assert labs["01"].status.state == "done"
    assert (labs["07"].passed, labs["07"].required.done) == ((2, 4), 0)


@pytest.mark.long
def test_an_old_copy_of_lab_07_checks_the_same_exercise():
    assert check_exercise("01/hedge", HedgeSolution)
    assert [*records.latest_values("passed")] == ["07/hedge"]
    assert your_answer("01/hedge", object) is HedgeSolution
