"""The sandbox: Raft survives every fault, each flaw can be broken, and a run can be repeated."""

import json
import re
from random import Random

import pytest

from clusterlab.cli.play import fragment_for
from clusterlab.core.errors import ScenarioError
from clusterlab.course.game_levels import GAME
from clusterlab.game import sandbox as sandbox_module
from clusterlab.game.game import SANDBOXES_MAX
from clusterlab.game.sandbox import Sandbox
from clusterlab.game.sandbox_cluster import NODES, SUSPENSION_MS
from clusterlab.game.sandbox_links import DURATION_MS_MAX, LENGTH_MAX, STEPS_MAX, parse_run
from tests.game.sandbox_attacks import ATTACKS, LINKS, OUTCOMES, attack, outcome

FLAWS = [flaw.id for flaw in GAME.flaws]
RECOVER = ["heal", *(f"restart-n{number}" for number in range(1, 6))]


def run(sandbox, seconds):
    for _ in range(seconds):
        frame = sandbox.advance(1_000)
    return frame


def ask(**request):
    """Return a frame without its picture, which depends on the earlier requests."""
    frame = json.loads(GAME.respond_json(json.dumps({"type": "sandbox", "session": "", **request})))
    frame.pop("picture", None)
    return frame


def end_of(link):
    return ask(link=link, seek_ms=DURATION_MS_MAX)


def play_randomly(sandbox, seed, moves):
    random, frame = Random(seed), sandbox.advance(0)
    for number in range(moves):
        split = "-".join(["split", *random.sample(NODES, random.randint(1, 3))])
        move = random.choice([split, *(move["id"] for move in frame["legal"])])
        frame = sandbox.advance(random.choice((0, 25, 70, 250, 999.5)), [move])
        if number % 8 == 0:
            sandbox.advance(0, RECOVER)
            frame = run(sandbox, 9)
    return json.loads(json.dumps(frame))


def flying(frame):
    return {message["id"] for message in frame["messages"]}


def leaders(frame):
    return [node["id"] for node in frame["nodes"] if node["role"] == "leader"]


def committed(frame):
    return [int(dict(node["facts"])["committed"]) for node in frame["nodes"][:5]]


@pytest.mark.long
@pytest.mark.parametrize("fault", ["crash", "partition", "pause"])
def test_the_cluster_replaces_its_leader_and_keeps_committing(fault):
    sandbox = Sandbox()
    before = run(sandbox, 12)
    (leader,) = leaders(before)
    sandbox.advance(0, [f"{fault}-{leader}"])
    after = run(sandbox, 40)
    assert set(leaders(after)) - {leader}
    assert max(committed(after)) > max(committed(before)) + 2


def test_messages_can_be_dropped_duplicated_and_delayed():
    sandbox = Sandbox()
    while len((frame := sandbox.advance(100))["messages"]) < 4:
        pass
    first, second, third, *_ = (message["id"] for message in frame["messages"])
    after = sandbox.advance(0, [f"drop-{first}", f"delay-{second}"])
    assert flying(after) == flying(frame) - {first}
    assert len(flying(sandbox.advance(0, [f"duplicate-{third}"]))) == len(flying(frame))
    assert second in flying(run(sandbox, SUSPENSION_MS // 1_000))
    assert second not in flying(run(sandbox, 1))
    assert "no longer possible" in sandbox.advance(0, [f"drop-{first}"])["sentence"]


@pytest.mark.long
def test_the_cluster_recovers_from_random_moves():
    sandbox, random, kinds = Sandbox(), Random(1), set()
    frame = sandbox.advance(0)
    for _ in range(300):
        move = random.choice(frame["legal"])
        kinds.add(move["kind"])
        frame = json.loads(json.dumps(sandbox.advance(random.choice((0, 400)), [move["id"]])))
    assert len(kinds) == 10
    before = max(committed(frame))
    sandbox.advance(0, RECOVER)
    assert min(committed(run(sandbox, 90))) > before


def test_a_delayed_message_stays_delayed_when_a_partition_changes():
    sandbox = Sandbox()
    while not (frame := sandbox.advance(100))["messages"]:
        pass
    request = frame["messages"][0]
    sandbox.advance(0, [f"delay-{request['id']}", "split-bob", "heal"])
    assert [message["type"] for message in sandbox.advance(700)["messages"]] == [request["type"]]


def test_the_network_can_be_split_into_any_two_groups():
    sandbox = Sandbox()
    frame = sandbox.advance(0, ["split-bob-n4-n2"])
    assert frame["partition"] == [["n2", "n4", "bob"], ["n1", "n3", "n5", "ada"]]
    for move in ("split", "split-n9", "-".join(["split", *NODES])):
        assert "no longer possible" in sandbox.advance(0, [move])["sentence"]


def test_every_flaw_has_an_attack_and_a_stored_link():
    assert set(FLAWS) == set(ATTACKS) <= set(LINKS)


@pytest.mark.extra(except_for=["forgotten-vote"])
@pytest.mark.long
@pytest.mark.parametrize("flaw", FLAWS)
def test_an_attack_does_damage_only_with_its_flaw(flaw):
    assert attack(flaw, flaw)["damage"]["name"] == ATTACKS[flaw][1]
    assert attack(flaw)["damage"] is None


def test_a_flaw_in_a_field_survives_being_combined_with_another_flaw():
    assert attack("forgotten-vote", "local-reads", "forgotten-vote")["damage"]


@pytest.mark.long
@pytest.mark.parametrize("seed", range(3))
def test_random_moves_do_no_damage_without_a_flaw(seed):
    frame = play_randomly(Sandbox(), seed, 150)
    assert frame["damage"] is None
    assert max(committed(frame)) > 2


@pytest.mark.long
@pytest.mark.parametrize("link", OUTCOMES)
def test_a_stored_link_has_the_same_outcome(link):
    frame = end_of(link)
    assert (outcome(frame), frame["link"]) == (OUTCOMES[link], link)
    assert not ask(flaws=[])["damage"]
    assert re.fullmatch(r"[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)+", link)


@pytest.mark.long
@pytest.mark.parametrize("flaws", [[], FLAWS], ids=["no flaw", "all flaws"])
def test_a_link_repeats_a_run_and_can_be_continued(flaws):
    sandbox, friend = Sandbox(GAME.flaws), Sandbox(GAME.flaws)
    sandbox.switch(flaws)
    frame = play_randomly(sandbox, 1, 50)
    assert end_of(frame["link"]) == frame
    friend.open(frame["link"])
    while friend.advance(1_000)["elapsed_ms"] < frame["end_ms"]:
        pass
    assert play_randomly(friend, 2, 10) == play_randomly(sandbox, 2, 10)


def test_rewinding_keeps_the_recording_until_the_next_move():
    end = end_of(LINKS["old-log"])
    earlier = ask(seek_ms=9_000)
    assert (earlier["damage"], earlier["moves_made"], earlier["end_ms"]) == (None, 1, end["end_ms"])
    assert ask(seek_ms=end["end_ms"]) == end
    changed = ask(seek_ms=9_000, moves=["crash-n2"])
    assert changed["link"] == "1.old-log.8200-crash-n1.800-crash-n2.0-end"
    assert ask(seek_ms=end["end_ms"]) == changed
    assert ask(undo=True)["link"] == "1.old-log.8200-crash-n1.800-end"


def test_switching_a_flaw_repeats_the_run():
    broken = end_of(LINKS["double-vote"])
    assert ask(flaws=[])["damage"] is None
    assert ask(flaws=["double-vote"]) == broken


@pytest.mark.long
def test_a_run_goes_on_beyond_the_limits_of_a_link():
    sandbox = Sandbox()
    full = sandbox.advance(0, ["split-n1-n2-n3-n4-ada-bob"] * STEPS_MAX)["link"]
    assert len(parse_run(full).steps) == STEPS_MAX
    assert sandbox.advance(500, ["heal"])["link"] is None
    sandbox.seek(0)
    assert sandbox.advance(0)["link"] == full
    sandbox.open(f"1.{DURATION_MS_MAX}-end")
    assert run(sandbox, 2)["link"] == f"1.{DURATION_MS_MAX}-end"
    late = run(sandbox, 2)
    assert (late["link"], late["elapsed_ms"]) == (None, DURATION_MS_MAX + 2_000)


@pytest.mark.parametrize("pasted", ["{}.", "{}),", " {}\n", "{}**", "{}…”"])
def test_a_link_survives_being_pasted(pasted):
    assert str(parse_run(pasted.format(LINKS["figure-8"]))) == LINKS["figure-8"]


def test_a_link_that_was_cut_short_is_refused():
    link = LINKS["duplicate-vote"]
    assert all("damaged" in ask(link=link[:length])["error"] for length in range(len(link)))


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        ({"link": "2.anything"}, "newer version"),
        ({"link": "1.nope.0-end"}, "no such flaw"),
        ({"link": "1.0-explode-n1.0-end"}, "damaged"),
        ({"link": f"1.{DURATION_MS_MAX + 1}-end"}, "10 minutes"),
        ({"link": "1" + ".0-heal" * (STEPS_MAX + 1) + ".0-end"}, "200 moves"),
        ({"link": "1" + "a" * LENGTH_MAX}, "too long"),
        ({"link": 1}, "doesn't understand"),
        ({"flaws": [{}]}, "no such flaw"),
        ({"seek_ms": "1"}, "doesn't understand"),
    ],
)
def test_a_bad_request_gets_an_explanation_and_loses_nothing(fields, error):
    before = end_of(LINKS["old-log"])
    assert error in ask(**fields)["error"]
    assert ask() == before


def test_the_command_opens_a_link():
    fragment = f"#/sandbox/{LINKS['old-log']}"
    assert fragment_for(GAME, f"https://example.org/{fragment}") == fragment
    with pytest.raises(ScenarioError, match="damaged"):
        fragment_for(GAME, fragment[:-1])


def test_a_run_stops_at_its_limit_and_can_then_be_rewound(monkeypatch):
    monkeypatch.setattr(sandbox_module, "RUN_MS_MAX", 5_000)
    assert end_of("1.5000-end")["elapsed_ms"] == 5_000
    assert "Rewind or start over" in ask(advance_ms=100)["error"]
    assert ask(seek_ms=1_000, advance_ms=100)["elapsed_ms"] == 1_100


def test_the_picture_gets_the_same_run_in_steps_as_at_once():
    sandbox = Sandbox()
    parts = [sandbox.respond({})["picture"]["past"]]
    for moves in [[]] * 8 + [["crash-n4"]] + [[]] * 10:
        frame = sandbox.respond({"advance_ms": 1_000, "moves": moves})
        parts.append(frame["picture"])
    whole = Sandbox().respond({"link": frame["link"], "seek_ms": 10**6})["picture"]["past"]
    assert [r for part in parts for r in json.loads(part["records"])] == json.loads(
        whole["records"]
    )
    changes = [change for part in parts for change in part["drawings"]["changes"]]
    assert changes == whole["drawings"]["changes"]


def test_each_session_has_its_own_sandbox_and_old_ones_are_forgotten():
    def now_ms(session, ms=0):
        return GAME.respond({"type": "sandbox", "session": session, "advance_ms": ms})["now_ms"]

    start = now_ms("first")
    assert (now_ms("first", 500), now_ms("second")) == (start + 500, start)
    for number in range(SANDBOXES_MAX):
        now_ms(f"other {number}")
    assert now_ms("first") == start
