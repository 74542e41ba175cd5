"""Every level: its par, the verdicts on its fixes, and what the player reads."""

import subprocess
import sys
from collections import Counter
from dataclasses import replace
from functools import cache

import pytest

from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import Invoke
from clusterlab.core.node import WORLD, Deliver, Fire, Start
from clusterlab.course.game_levels import GAME
from clusterlab.game.match import Match
from clusterlab.game.position import Turn
from clusterlab.game.powers import Powers
from clusterlab.protocols.client import Client
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of
from clusterlab.workspace.lab_list import listed_labs
from tools.game.solver import solve

SYSTEMS = [
    (level.id, fix) for level in GAME.levels.values() for fix in ("", *(f.id for f in level.fixes))
]
BROKEN = [system for system in SYSTEMS if GAME.solution(*system)]
INTRODUCTORY = [level.id for level in GAME.levels.values() if not level.is_puzzle]
FIRST_LEVELS = INTRODUCTORY[:4]


def in_make_test(values, is_cheap):
    return [
        pytest.param(*value, marks=() if is_cheap(*value) else pytest.mark.long) for value in values
    ]


def solving_marks(level, fix):
    if level not in INTRODUCTORY:
        return pytest.mark.extra(release_only=True) if fix else pytest.mark.long
    return () if level in ("crash", "retry", "cart") else pytest.mark.long


def games(match):
    """Yield the moves of a shortest game to every position."""
    paths = {match.start: []}
    for position in (queue := [match.start]):
        yield paths[position]
        for move in match.moves(position):
            if (after := match.play(position, move).after) not in paths:
                paths[after] = [*paths[position], move]
                queue.append(after)


def test_every_system_has_a_stored_answer():
    assert [(level, fix) for level in GAME.answers for fix in GAME.answers[level]] == SYSTEMS


@pytest.mark.extra(except_for=["false-reply", "retry", "duplicate-vote", "forgotten-vote"])
@pytest.mark.parametrize(
    ("level", "fix"), [pytest.param(*system, marks=solving_marks(*system)) for system in SYSTEMS]
)
def test_the_search_and_the_model_checker_confirm_the_stored_answer(level, fix):
    stored = {key: value for key, value in GAME.answers[level][fix].items() if key != "diff"}
    assert solve(GAME.match(level, fix)) == stored, "Run `make tool ARGS=game`."


@pytest.mark.parametrize("level", GAME.levels)
def test_a_level_has_a_flaw_a_correct_fix_and_a_wrong_fix(level):
    original, *fixes = (answer["verdict"] for answer in GAME.answers[level].values())
    assert original == "broken"
    assert 2 <= len(GAME.solution(level)) <= 10
    assert 2 <= len(fixes) <= 4
    assert {"correct", "broken"} <= set(fixes)
    for fix in GAME.levels[level].fixes:
        assert bool(fix.hint) == bool(GAME.solution(level, fix.id)), fix.id


def test_neither_place_nor_length_gives_the_correct_fix_away():
    places, longest = Counter(), 0
    for level in GAME.levels.values():
        correct = [f for f in level.fixes if GAME.answers[level.id][f.id]["verdict"] == "correct"]
        places[level.fixes.index(correct[0])] += 1
        lengths = [len(fix.label) for fix in level.fixes]
        assert max(lengths) <= 1.4 * min(lengths), level.id
        longest += len(correct[0].label) == max(lengths)
    assert max(*places.values(), longest) <= len(GAME.levels) / 2


@pytest.mark.parametrize(
    "level",
    [
        pytest.param(level, marks=() if level in FIRST_LEVELS else pytest.mark.long)
        for level in INTRODUCTORY[1:]
    ],
)
def test_after_the_first_level_random_play_wins_at_most_half_of_the_time(level):
    match = GAME.match(level)

    @cache
    def chance(position):
        played_moves = (match.play(position, move) for move in match.moves(position))
        results = [chance(played.after) for played in played_moves if played]
        return sum(results) / len(results) if results else float(bool(position.damage))

    assert 0 < chance(match.start) < 0.501


def test_each_level_links_to_a_lab():
    labs = [{"folder": lab.path.parent.name, "title": lab.title} for lab in listed_labs()]
    assert [level.id for level in GAME.levels.values() if level.lab not in labs] == []


@pytest.mark.extra(except_for=["duplicate-vote", "forgotten-vote", "split-brain", "double-vote"])
@pytest.mark.parametrize(
    ("level", "fix"),
    in_make_test(
        [system for system in BROKEN if system[0] in INTRODUCTORY],
        lambda level, fix: level in FIRST_LEVELS and not fix,
    ),
)
def test_every_position_is_readable_and_its_hint_leads_to_a_win(level, fix):
    all_games = list(games(GAME.match(level, fix)))
    assert len(all_games) <= 500, "a hint searches all positions, which must not take long"
    for moves in all_games:
        frame = GAME.play(level, fix, moves, wants_hint=True)
        assert len(frame["sentence"]) <= 130
        assert len({move["id"] for move in frame["legal"]}) == len(frame["legal"]) <= 10
        messages = {message["id"]: message["text"] for message in frame["messages"]}
        assert all(move["message"] in (None, *messages) for move in frame["legal"])
        assert all(len(m["text"]) <= 40 for m in (*frame["messages"], *frame["passed"]))
        if frame["win"]:
            assert any(node["marked"] for node in frame["nodes"])
            continue
        assert frame["stuck"] == (frame["next"]["undo"] > 0)
        for _ in range(20):
            hint, played = frame["next"], frame["moves"]
            played = played[: -hint["undo"]] if hint["undo"] else [*played, hint["move"]]
            if (frame := GAME.play(level, fix, played, wants_hint=True))["win"]:
                break
        assert frame["win"], moves


@pytest.mark.parametrize(
    ("level", "fix"), in_make_test(BROKEN, lambda level, fix: level in FIRST_LEVELS and not fix)
)
def test_the_simulator_agrees_with_the_game_on_each_attack(level, fix, monkeypatch):
    """Repeat every step of the setup and the attack, and compare the nodes' fields."""
    level, fix = GAME.levels[level], GAME.match(level, fix).fix
    steps, real_step, real_crash = [], Turn._step, Turn.crash

    def record_step(turn, name, event):
        if not turn.damage and name not in turn.traitors:
            steps.append((name, event))
        real_step(turn, name, event)

    monkeypatch.setattr(Turn, "_step", record_step)
    monkeypatch.setattr(Turn, "crash", lambda t, n: (steps.append((n, None)), real_crash(t, n)))
    match = Match(level, fix)
    position = match.start
    for move in GAME.solution(level.id, match.fix_id):
        position = match.play(position, move).after
    assert position.damage

    nodes = (fix or level).nodes()
    sim = Simulation([*nodes, *absent_customers(nodes)])
    for name, event in steps[len(nodes) :]:
        match event:
            case None:
                sim.kill(name)
            case Start():
                sim.restart(name)
            case Fire(timer):
                sim.fire(name, type(timer).__name__)
            case Deliver(src, message):
                assert src != WORLD or isinstance(message, Invoke)
                world_of(sim).force_deliver(src, name, message, None)
    for name, state in position.by_id.items():
        assert (sim.health(name) != "dead") == state.is_up
        assert sim.state(name) == (state.node.state() if state.is_up else state.node.saved())


def absent_customers(nodes):
    names = {"ada", "bob", "cleo"} - {node.id for node in nodes}
    return [Client(name, servers=(nodes[0].id,)) for name in sorted(names)]


def test_the_solver_refuses_powers_that_miss_an_attack():
    level = replace(GAME.levels["retry"], powers=Powers(orders=GAME.levels["retry"].powers.orders))
    with pytest.raises(ScenarioError, match="powers are too weak"):
        solve(Match(level))


def test_the_solver_refuses_bounds_that_miss_an_attack():
    with pytest.raises(ScenarioError, match="model checker misses this attack"):
        solve(Match(replace(GAME.levels["retry"], checked_timers={})))


@pytest.mark.long
def test_playing_imports_no_heavy_package():
    program = """
import sys
before = set(sys.modules)
from clusterlab.course.game_levels import GAME
assert GAME.play("crash", "", GAME.solution("crash"))["win"]
print(*set(sys.modules) - before)
"""
    result = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=True
    )
    modules = result.stdout.split()
    packages = {name.split(".")[0] for name in modules} - sys.stdlib_module_names
    assert packages == {"clusterlab", "lazy_loader"}
    heavy = tuple(f"clusterlab.{name}" for name in ("sim", "views", "fuzz", "check.search"))
    assert [name for name in modules if name.startswith(heavy)] == []
