"""The attacks of labs 09 and 12 succeed or fail as their texts say."""

import json
import random

import pytest

from clusterlab import check_exercise
from clusterlab.classroom.grading.submissions.notebooks import attempts_in
from clusterlab.core.history import History
from clusterlab.course.lab_09_split_brain import puzzles as disks
from clusterlab.course.lab_12_cap import histories
from clusterlab.course.lab_12_cap import puzzles as stores
from clusterlab.notebook.labeling_card import LabelingCard
from clusterlab.notebook.playing.network_game import Move
from clusterlab.notebook.questions import find_question
from clusterlab.protocols.primary_backup import PrimaryBackup, Witnessed
from clusterlab.sim import Simulation
from clusterlab.views.damage import damage_in
from clusterlab.workspace import progress
from tools.labs.notebooks import path_of


def helpers_of(lab, seed):
    """Run the imports and definitions in the cell that starts its first cluster."""
    cells = json.loads(path_of("solutions", lab).read_text(encoding="utf-8"))["cells"]
    codes = ("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code")
    start = next(code for code in codes if "def start" in code)
    names = {"__name__": __name__}
    exec(start.rpartition("\n\n\n")[0], names)  # noqa: S102
    names["Cluster"] = lambda nodes, network, **_: Simulation(nodes, network=network, seed=seed)
    return names


def result_of(name, cluster):
    question = find_question(f"09/{name}")
    index = question.shown_by(cluster)
    return None if index is None else question.option_names[index]


def offices(nodes, seed):
    cluster = helpers_of("09", seed)["start_cluster"](nodes)
    cluster.run(400 + 37 * seed)
    return cluster


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("clients", [([], []), (["west"], ["east"])], ids=["button", "line"])
def test_the_same_clicks_lose_writes_without_a_witness_and_none_with_one(seed, clients):
    pair, witnessed = offices(PrimaryBackup.pair(), seed), offices(Witnessed.with_witness(), seed)
    for cluster, question, result in (
        (pair, "partition", "both-sides"),
        (witnessed, "with-witness", "backup-side"),
    ):
        assert result_of(question, cluster) is None
        cluster.partition(["n1", *clients[0]], [*cluster.servers[1:], *clients[1]])
        seen = set()
        for _ in range(12):
            cluster.run(100)
            seen.add(result_of(question, cluster))
        assert seen == {None, result}, "a card keeps the first result that it sees"
        assert [cluster.roles()[name] for name in ("n1", "n2")] == ["leader", "leader"]
        assert result_of("after-healing", cluster) is None
        cluster.heal()
        cluster.run(700)
    assert result_of("after-healing", pair) == "writes-lost"
    assert damage_in(witnessed.trace) == []


def test_another_experiment_does_not_answer_the_questions():
    pair = offices(PrimaryBackup.pair(), 0)
    pair.partition(["n1"], ["n2"])
    pair.run(50)
    pair.heal()
    pair.run(1500)
    pair.kill("n1")
    pair.partition(["n1"], ["n2"])
    pair.run(1500)
    assert (result_of("partition", pair), result_of("after-healing", pair)) == (None, None)
    witnessed = offices(Witnessed.with_witness(), 0)
    witnessed.partition(["n1", "w"], ["n2"])
    witnessed.run(1500)
    assert result_of("with-witness", witnessed) is None


def damage_of_random_play(create, games):
    """Deliver messages in random orders, with slow links to n3, and return the kinds of damage."""
    found, game = set(), create()
    for seed in range(games):
        rng = random.Random(seed)
        game.reset()
        while game.messages and len(game.moves) < 25:
            weights = [0.05 if m.dst == "n3" and m.src != "east" else 1 for m in game.messages]
            (message,) = rng.choices(game.messages, weights)
            game.play(Move("deliver", message.number))
        found |= {mark.kind for mark in damage_in(game.trace)}
        assert History.of(game.trace).ok()
    return found


@pytest.mark.long
@pytest.mark.parametrize(
    ("create", "damage"),
    [
        (disks.late_write, {"lost"}),
        (disks.late_write_with_fencing, set()),
        (stores.available_store, {"stale"}),
        (stores.consistent_store, set()),
    ],
)
def test_only_the_undefended_puzzles_can_be_damaged(create, damage):
    assert damage_of_random_play(create, 20) == damage


# --- the card for lab 12's histories ---


@pytest.fixture
def card(tmp_path, monkeypatch):
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    return lambda: LabelingCard(histories.LABELING, histories._evidence, histories.NOTES)


def test_each_label_gets_feedback_and_the_last_correct_one_passes(card):
    shown = card()
    for name, verdict in histories.HISTORIES.items():
        assert "12/histories" not in progress.latest_values("passed")
        correct = histories.strongest(verdict.history)
        for label in sorted(histories.LEVELS, key=lambda level: level == correct):
            shown._receive(None, {"history": name, "label": label}, None)
            assert shown._card["feedback"].startswith("✓" if label == correct else "✗")
            is_too_weak = histories.LEVELS.index(label) > histories.LEVELS.index(correct)
            assert ("a stronger model" in shown._card["feedback"]) == is_too_weak
            assert f"{name}: what is" not in shown._card["figure"], "the checker's verdict is drawn"
        assert card().answers == shown.answers, "running the cell again keeps the answers"
    assert "12/histories" in progress.latest_values("passed")
    assert check_exercise("12/histories", shown.answers).ok


def test_the_grader_finds_the_answers_in_the_saved_output(card):
    shown = card()

    def attempts():
        output = {"output_type": "display_data", "data": {"text/html": [shown._static_html()]}}
        source = 'check_exercise("12/histories", {})'
        notebook = {"cells": [{"cell_type": "code", "source": source, "outputs": [output]}]}
        return attempts_in("12.ipynb", json.dumps(notebook)).get("12/histories", [])

    (template,) = attempts()
    shown.choose("B", "sequential")
    (clicked,) = {*attempts()} - {template}
    assert "{'B': 'sequential'}" in repr(clicked.source)


def test_an_empty_answer_is_displayed_as_the_card(card, monkeypatch):
    shown = []
    monkeypatch.setattr(LabelingCard, "_ipython_display_", lambda self: shown.append(self))  # noqa: PLW0108
    feedback = check_exercise("12/histories", {})
    assert "You still need to classify A, B" in str(feedback)
    feedback._ipython_display_()
    assert [repr(widget) for widget in shown] == [repr(card())] == ["0 of 7 done."]
