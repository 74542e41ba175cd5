"""The sandbox: Raft keeps running under every fault, in bounded memory."""

import gc
import json
from random import Random

import pytest

from clusterlab.core.values import shapes
from clusterlab.course.game_levels import GAME
from clusterlab.game.game import SANDBOXES_MAX
from clusterlab.game.sandbox import SUSPENSION_MS, Sandbox


def run(sandbox, seconds):
    for _ in range(seconds):
        frame = sandbox.advance(1_000)
    return frame


def leaders(frame):
    return [node["id"] for node in frame["nodes"] if node["role"] == "leader"]


def committed(frame):
    return [int(dict(node["facts"])["committed"]) for node in frame["nodes"][:5]]


@pytest.mark.parametrize("fault", ["crash", "partition", "pause"])
def test_the_cluster_replaces_its_leader_and_keeps_committing(fault):
    sandbox = Sandbox()
    before = run(sandbox, 12)
    (leader,) = leaders(before)
    sandbox.advance(0, [f"{fault}-{leader}"])
    after = run(sandbox, 40)
    assert set(leaders(after)) - {leader}
    assert max(committed(after)) > max(committed(before)) + 2


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_a_leader_is_marked_as_replaced_only_when_it_has_a_successor(role):
    sandbox = Sandbox()
    isolated = next(node["id"] for node in run(sandbox, 12)["nodes"] if node["role"] == role)
    sandbox.advance(0, [f"partition-{isolated}"])
    replaced = [node["id"] for node in run(sandbox, 30)["nodes"] if node["replaced"]]
    assert replaced == ([isolated] if role == "leader" else [])


def test_messages_can_be_dropped_duplicated_and_delayed():
    sandbox = Sandbox()
    while len((frame := sandbox.advance(100))["messages"]) < 4:
        pass
    first, second, third, *_ = (message["id"] for message in frame["messages"])
    after = sandbox.advance(0, [f"drop-{first}", f"delay-{second}"])
    assert set(after["flights"]) == set(frame["flights"]) - {first}
    assert after["flights"][second][1] == frame["flights"][second][1] + SUSPENSION_MS
    assert len(sandbox.advance(0, [f"duplicate-{third}"])["flights"]) == len(frame["flights"])
    assert second in run(sandbox, 5)["flights"]
    assert second not in run(sandbox, 6)["flights"]
    assert "no longer possible" in sandbox.advance(0, [f"drop-{first}"])["sentence"]


def test_the_cluster_recovers_from_random_moves():
    sandbox, random, kinds = Sandbox(), Random(1), set()
    frame = sandbox.advance(0)
    for _ in range(300):
        move = random.choice(frame["legal"])
        kinds.add(move["kind"])
        frame = json.loads(json.dumps(sandbox.advance(random.choice((0, 400)), [move["id"]])))
    assert len(kinds) == 9
    before = max(committed(frame))
    sandbox.advance(0, ["heal", *(f"restart-n{number}" for number in range(1, 6))])
    assert min(committed(run(sandbox, 90))) > before


@pytest.mark.long
def test_memory_does_not_grow_with_time(monkeypatch):
    monkeypatch.setattr(shapes, "_KNOWN_MAX", 50)  # this cache would take hours to fill up

    def count_objects():
        gc.collect()
        return len(gc.get_objects())

    sandbox = Sandbox()
    sandbox.advance(0, ["crash-n1"])
    run(sandbox, 400)
    before = count_objects()
    assert max(committed(run(sandbox, 1_500))) > 300
    assert count_objects() < before + 600


def test_each_session_has_its_own_sandbox_and_old_ones_are_forgotten():
    def now_ms(session, ms=0):
        return GAME.respond({"type": "sandbox", "session": session, "advance_ms": ms})["now_ms"]

    start = now_ms("first")
    assert (now_ms("first", 500), now_ms("second")) == (start + 500, start)
    for number in range(SANDBOXES_MAX):
        now_ms(f"other {number}")
    assert now_ms("first") == start
