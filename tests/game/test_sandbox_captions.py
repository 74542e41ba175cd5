"""The sandbox's captions are what a teacher would say, and they agree with the frames."""

import re
from itertools import groupby
from random import Random

import pytest

from clusterlab.course.game_levels import GAME
from clusterlab.game.frames import SandboxFrame
from clusterlab.game.sandbox import Sandbox

STEADY = "{} leads term {}. Each of its heartbeats resets a follower's election timeout."


def watch(sandbox: Sandbox, seconds: int, *moves: str) -> list[SandboxFrame]:
    return [sandbox.advance(0, moves), *(sandbox.advance(20) for _ in range(seconds * 50))]


def captions(frames: list[SandboxFrame]) -> list[str]:
    return [sentence for sentence, _ in groupby(frame["sentence"] for frame in frames)]


def election(name: str, term: int) -> list[str]:
    return [
        f"{name} times out, becomes a candidate for term {term}, and asks for votes.",
        f"The servers reply. {name} needs a majority: 3 of 5 votes, including its own.",
    ]


@pytest.fixture
def sandbox() -> Sandbox:
    """A cluster that n4 leads."""
    started = Sandbox()
    started.open("1.8200-end")
    started.seek(8_200)
    return started


@pytest.mark.long
def test_the_first_election() -> None:
    assert captions(watch(Sandbox(), 8)) == [
        "Five Raft servers have no leader. The first to time out starts an election.",
        *election("n4", 1),
        "n4 counts 3 votes and is elected leader of term 1.",
        STEADY.format("n4", 1),
        "n4 now counts x=1 as committed.",
    ]


@pytest.mark.long
def test_a_crashed_leader_is_replaced() -> None:
    sandbox = Sandbox()
    watch(sandbox, 6)
    frames = watch(sandbox, 12, "crash-n4")
    assert captions(frames)[:5] == [
        "n4 crashes.",
        "No heartbeats reach n1, n2, n3 and n5, so their election timeouts are running out.",
        *election("n1", 2),
        "n1 has 3 of 5 votes, and becomes the leader. n1's log has x=1.",
    ]


def test_a_split_vote(sandbox: Sandbox) -> None:
    frames = watch(sandbox, 3, "crash-n4", "timeout-n1", "timeout-n2", "timeout-n3")
    assert captions(frames) == [
        "n1, n2 and n3 are candidates for term 2, and compete for votes.",
        "Split vote: n1, n2 and n3 each lack a majority. A timeout will start a new term.",
    ]


def test_a_minority_can_neither_elect_nor_commit(sandbox: Sandbox) -> None:
    assert captions(watch(sandbox, 3, "crash-n1", "crash-n2", "crash-n3"))[-1] == (
        "n4 leads term 1, but it can't reach a majority, so it can't commit new entries."
    )
    assert captions(watch(sandbox, 3, "timeout-n5"))[-1] == (
        "n5 has only 2 of the 3 votes needed to win term 2."
    )
    assert captions(watch(sandbox, 3, "crash-n4", "crash-n5"))[-1] == "No server is running."


@pytest.mark.long
def test_an_old_leader_is_part_of_the_story_until_it_steps_down(sandbox: Sandbox) -> None:
    story = captions(watch(sandbox, 16, "split-n4-ada-bob", "read-n4"))
    assert "Bob gives up, because no leader with a majority has answered his read in time." in story
    assert "n4 hasn't heard, and is still leader." in " ".join(story)
    assert (
        story[-1]
        == "n5 leads term 2. n4 still acts as a leader, but can't commit without a majority."
    )
    healing = " ".join(captions(watch(sandbox, 6, "heal")))
    assert re.search("n4 learns of term 2 .* steps down.* discards", healing)


def checked_kind(frame: SandboxFrame) -> str | None:
    """Check a caption against the cards and the messages, and return the words that identify it."""
    text, servers = frame["sentence"], {node["id"]: node for node in frame["nodes"][:5]}
    named = [servers[name] for name in re.findall(r"n[1-5]", text)]
    kinds = "times out|reply|compete|Split vote|has only|No heartbeats|leads"
    if not (found := re.search(kinds, text)):
        return None
    kind = found[0]
    if term := re.search(r"term (\d+)", text):
        in_term = named[:1] if kind == "leads" else named  # an old leader may come second
        assert {dict(node["facts"])["term"] for node in in_term} == {term[1]}
    role = {"No heartbeats": "follower", "leads": "leader"}.get(kind, "candidate")
    assert {node["title"] for node in named} == {role}
    assert frame["is_voting"] == (kind in ("times out", "reply", "compete"))
    first = named[0]
    if kind == "times out":
        assert (first["id"], "RequestVote") in {(m["src"], m["type"]) for m in frame["messages"]}
    elif kind == "No heartbeats":
        for side in frame["partition"] or [list(servers)]:
            has_leader = any(servers[name]["title"] == "leader" for name in servers.keys() & side)
            assert not (has_leader and any(node["id"] in side for node in named))
    return kind


@pytest.mark.extra(except_for=["flaws0"])
@pytest.mark.long
@pytest.mark.parametrize("flaws", [[], ["duplicate-vote", "double-vote"]])
def test_the_captions_agree_with_the_frames_after_random_moves(flaws: list[str]) -> None:
    sandbox, random, kinds = Sandbox(GAME.flaws), Random(0), set()
    sandbox.switch(flaws)
    frame = sandbox.advance(0)
    for number in range(150):
        moves = [random.choice(frame["legal"])["id"] for _ in range(2)]
        if number % 5 == 0:
            moves = ["heal", *(f"restart-n{server}" for server in range(1, 6))]
        sandbox.advance(0, moves)
        for _ in range(random.randrange(30)):
            kinds.add(checked_kind(frame := sandbox.advance(170)))
    assert kinds >= {"times out", "reply", "compete", "has only", "No heartbeats", "leads"}
