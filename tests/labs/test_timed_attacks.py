"""A lab's timed attack has the same result on every seed, and its card notices bad timing."""

import pytest

from clusterlab.notebook.questions import examine, find_question
from tests.effort import THOROUGH
from tests.labs.controls.cells import Cells
from tools.labs.timed_attacks import ATTACKS, SimulatedControls

SEEDS = range(100 if THOROUGH else 3)
SETUPS = {
    "00/half-replicated": ("cluster = Cluster", "import BoxOffice", "for customer in"),
    "09/witness-crashes": ("def start_cluster", "with_witness()", "rejoins as the backup"),
    "14/proposer-crashes": ("retry_ms=(400, 600)",),
    "16/candidate-behind": ("old_leader = ", "cluster.partition", "cluster.heal()"),
}
"""For each question, the cells that run before it."""


def attacked(name, seed, *caption):
    """Do a question's attack, and return the lab and what the card finds as time passes."""
    lab = Cells(name[:2], seed)
    for cell in SETUPS[name]:
        if cell == "rejoins as the backup":  # the lab's previous attack
            lab.witnessed.partition(["n1"], ["n2", "w"])
            lab.witnessed.run(1200)
        # Lab 00's first cell would import the `Cluster` that `Cells` has replaced.
        lab.cell(cell, {"import Cluster,": "import"} if cell == "cluster = Cluster" else None)
    cluster = lab.witnessed if name.startswith("09") else lab.cluster
    question = find_question(name)
    assert type(examine(question, cluster)).__name__ == "Waiting"
    cluster.run(7 * seed)
    ATTACKS[name[3:]](SimulatedControls(cluster), *caption)
    found = []
    for _ in range(20):
        cluster.run(100)
        found.append(examine(question, cluster))
    return lab, [one for one in found if type(one).__name__ != "Waiting"]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("name", SETUPS)
def test_an_attack_at_the_caption_shows_the_correct_answer(name, seed):
    assert {*attacked(name, seed)[1]} == {find_question(name).answer}


@pytest.mark.parametrize(
    ("name", "caption", "advice"),
    [
        ("00/half-replicated", "appends", "too early"),
        ("00/half-replicated", "A majority", "too late, when the order was on 3 of 5"),
        ("09/witness-crashes", "hears nothing", "Press Heal. Restart w with a click."),
        ("09/witness-crashes", "no such caption", "too late"),
        ("14/proposer-crashes", "Phase 2", "too early"),
        ("14/proposer-crashes", "is chosen", "too late"),
        ("16/candidate-behind", "appends", "too early"),
        ("16/candidate-behind", "A majority", "Press Heal."),
    ],
)
def test_a_card_says_if_the_timing_was_off(name, caption, advice):
    _, found = attacked(name, 0, caption)
    assert found
    assert all(advice in str(one) for one in found)


def test_a_decision_that_no_node_knows_about_binds_the_second_proposer():
    lab, _ = attacked("14/proposer-crashes", 0)
    assert lab.cell('14/second-proposal", cluster') == "Ada"
    question = find_question("14/second-proposal")
    assert examine(question, lab.cluster) == question.answer
