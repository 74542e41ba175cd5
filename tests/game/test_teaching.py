"""What the game shows besides attacks: the openings, the second job and the changed code."""

import pytest

from clusterlab.course.game_levels import GAME
from clusterlab.game.diffs import diff_of
from clusterlab.workspace.lab_list import lab_groups


def captioned(level):
    """Return a function that finds the frame whose caption has some words, and all frames."""
    frames = GAME.respond({"type": "opening", "level": level})["frames"]
    unchecked = list(frames)

    def frame_about(words):
        frame = unchecked.pop(0)
        assert words in frame["sentence"]
        assert not frame["legal"]
        return {node["id"]: {**node, **dict(node["facts"])} for node in frame["nodes"]}, frame

    return frame_about, unchecked


def entries(node):
    return [(entry["text"], entry["committed"]) for entry in node["log"]]


def test_the_captions_of_the_raft_opening_describe_its_frames():
    frame_about, unchecked = captioned("deposed-leader")
    nodes, _ = frame_about("n1 calls an election, which starts term 1")
    assert (nodes["n1"]["role"], nodes["n1"]["term"]) == ("candidate", "1")
    nodes, frame = frame_about("The others vote for n1")
    assert {m["src"] for m in frame["passed"] if m["text"] == "You have my vote"} == {"n2", "n3"}
    assert (nodes["n1"]["role"], entries(nodes["n1"])) == ("leader", [("no-op", True)])
    nodes, _ = frame_about("adds the order to its log, but doesn't confirm it")
    assert (entries(nodes["n1"])[-1], nodes["ada"]["says"]) == (("Ada", False), "I'm waiting…")
    nodes, _ = frame_about("it is committed, and Ada gets her ticket")
    assert [entries(nodes[name])[-1][0] for name in ("n1", "n2", "n3")] == ["Ada"] * 3
    assert (entries(nodes["n1"])[-1][1], nodes["ada"]["says"]) == (True, "I have the ticket!")
    nodes, _ = frame_about("n1 crashes, and n2 wins term 2")
    assert (nodes["n1"]["down"], nodes["n2"]["role"], nodes["n2"]["term"]) == (True, "leader", "2")
    assert ("Ada", True) in entries(nodes["n2"])
    assert not unchecked


def test_the_captions_of_the_paxos_opening_describe_its_frames():
    frame_about, unchecked = captioned("even-split")

    def acceptors(nodes, fact):
        return [nodes[name][fact] for name in ("a1", "a2", "a3")]

    nodes, _ = frame_about("Three acceptors")
    assert acceptors(nodes, "promised") == ["nothing"] * 3
    nodes, _ = frame_about("ballot 1. a1 and a2 promise")
    assert acceptors(nodes, "promised") == ["ballot 1", "ballot 1", "nothing"]
    _, frame = frame_about("Ada proposes her own name")
    assert {m["text"] for m in frame["messages"]} == {"Accept Ada (ballot 1)"}
    nodes, _ = frame_about("a1 and a2 accept it")
    assert acceptors(nodes, "accepted") == ["Ada (ballot 1)", "Ada (ballot 1)", "nothing"]
    assert nodes["ada"]["says"] == "I have the ticket!"
    nodes, frame = frame_about("a2 promises, but reports that it accepted Ada")
    assert acceptors(nodes, "promised") == ["ballot 1", "ballot 2", "ballot 2"]
    assert ("a2", "Yes, but I accepted Ada (ballot 1)") in [
        (m["src"], m["text"]) for m in frame["messages"]
    ]
    _, frame = frame_about("Bob has to propose the reported name")
    assert {(m["src"], m["text"]) for m in frame["messages"]} == {("bob", "Accept Ada (ballot 2)")}
    nodes, _ = frame_about("Ada wins ballot 2 as well")
    assert nodes["bob"]["says"] == "Ada has won."
    assert not unchecked


def test_the_two_jobs_of_the_cap_level_have_opposite_answers():
    verdicts = {fix: GAME.try_fix("cap", fix, [])["verdict"] for fix in ("guess", "wait", "warn")}
    assert [(v["kind"], v["second_job"]["is_done"]) for v in verdicts.values()] == [
        ("broken", False),
        ("useless", True),
        ("correct", False),
    ]
    assert verdicts["wait"]["title"] == "Consistent, but unavailable"


@pytest.mark.parametrize("level", GAME.levels.values(), ids=GAME.levels)
def test_the_stored_diffs_are_those_of_the_code_that_runs(level):
    for fix in level.fixes:
        answer = GAME.answers[level.id][fix.id]
        assert answer["diff"] == diff_of(level.nodes(), fix.nodes()), "Run `make game ARGS=crash`."
        assert answer["diff"] or answer["verdict"] != "correct"


@pytest.mark.parametrize(
    ("level", "fix", "diff"),
    [
        ("crash", "disk", ["-log = volatile(())", "+log = durable(())"]),
        ("quorums", "overlap", ["-QuorumStore(r=1)", "+QuorumStore(r=2)"]),
        (
            "figure-8",
            "own-term",
            [
                " def may_commit(self, index):",
                "-    return True",
                "+    return self.term_at(index) == self.current_term",
            ],
        ),
    ],
)
def test_a_diff_shows_a_changed_field_option_or_method(level, fix, diff):
    assert GAME.try_fix(level, fix, [])["verdict"]["diff"] == diff


def test_each_chapter_leads_to_a_lab_of_the_core_course():
    core = [{"folder": lab.path.parent.name, "title": lab.title} for lab in lab_groups()[0].labs]
    assert [chapter.title for chapter in GAME.chapters if chapter.lab not in core] == []
