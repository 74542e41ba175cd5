"""Every caption of an explainer agrees with its frame, and with its still in the manual."""

import pytest

from clusterlab.cli.play import fragment_for
from clusterlab.course.game_levels import GAME
from clusterlab.game.explainer_run import ExplainerRun
from clusterlab.views.claims import check_claims
from clusterlab.views.damage import damage_in
from tools.screenshots.game import STILLS, wanted_stills

DAMAGE = {
    "how-split-brain-happens": ["oversold"],
    "cap-available": ["stale"],
    "cap-latency": ["stale"],
}


def run_of(name):
    run = ExplainerRun(GAME.explainers[name].nodes())
    GAME.explainers[name].script(run)
    return run


@pytest.mark.parametrize("name", GAME.explainers)
def test_each_caption_describes_its_frame(name):
    run = run_of(name)
    trace = run.trace
    check_claims(trace, run.chapters)
    assert not [event for event in trace if event.kind == "error"]
    assert [mark.kind for mark in damage_in(trace)] == DAMAGE.get(name, [])


@pytest.mark.parametrize(
    ("name", "words", "expected"),
    [
        ("how-raft-works", "give theirs to n1", ["n2 VoteReply n1", "n3 VoteReply n1"]),
        ("how-paxos-works", "Ada is chosen", ["a1 Accepted p1", "a2 Accepted p1"]),
        ("paxos-promise", "keeps its promise", ["a1 Accepted p1", "a2 Nack p1"]),
        ("how-split-brain-happens", "heartbeats are lost", ["West Replicate East"]),
        (
            "cap-available",
            "it says 7 pm",
            ["West ReplicaWrite East", "West Reply Ada", "East Reply Bob"],
        ),
    ],
)
def test_a_caption_comes_with_the_messages_that_it_is_about(name, words, expected):
    (chapter,) = (one for one in GAME.opening(name)["past"]["chapters"] if words in one["text"])
    sent = [run_of(name).trace[seq] for seq in chapter["messages"]]
    assert [f"{e.node} {type(e.data['msg']).__name__} {e.data['dst']}" for e in sent] == expected


def test_the_stills_in_the_manual_exist_and_have_their_captions_as_text():
    levels = {number: GAME.levels[level] for level, number in GAME.numbers.items()}
    captions = {name: run_of(name).chapters for name in GAME.explainers}
    for text, name, number in wanted_stills():
        if name == "level":
            assert text == f"Level {number}: {levels[number].goal}"
        else:
            assert text == captions[name][int(number) - 1].text
    wanted = {f"{name}-{number}.png" for _, name, number in wanted_stills()}
    assert {path.name for path in STILLS.iterdir()} == wanted


def test_an_old_link_names_an_explainer_by_its_level():
    assert GAME.opening("deposed-leader") == GAME.opening("how-raft-works")
    assert not GAME.explainers.keys() & GAME.levels.keys()


def test_the_command_opens_an_explainer():
    assert fragment_for(GAME, "raft-partition") == "#/opening/raft-partition"
