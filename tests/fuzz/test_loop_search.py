"""The search for endless runs in systems whose numbers grow."""

import pytest

from clusterlab import check_assumptions, cli, show
from clusterlab.check.loops import timed
from clusterlab.check.loops.timed import confirm_loop
from clusterlab.check.loops.unlucky import with_bad_luck, with_early_timeouts
from clusterlab.check.loops.walks import steady_runs, walk
from clusterlab.check.search.moves import timer_move
from clusterlab.fuzz.loop_search import search_loops
from clusterlab.protocols.raft import ElectionTimeout
from clusterlab.replay.replay import replay
from tests.check import endless_models as models


@pytest.fixture(autouse=True)
def short_confirmations(monkeypatch):
    monkeypatch.setattr(timed, "REPETITIONS_MIN", 100)
    monkeypatch.setattr(timed, "DEADLINES", 0.2)


def first_run(search, model, seeds=40):
    return next(filter(None, (search(model, seed) for seed in range(seeds))), None)


def repeated_classes(trace):
    steps = (event for event in trace.of("deliver") if event.seq >= trace.meta["loop_from"])
    return {type(event.data["msg"]).__name__ for event in steps}


@pytest.mark.long
@pytest.mark.parametrize(
    ("search", "model"),
    [
        pytest.param(steady_runs, models.STARVING, id="a lock that prefers new tickets"),
        pytest.param(walk, models.RESTARTING, id="transactions that restart each other"),
        pytest.param(walk, models.paxos(models.Impatient), id="proposers that retry at once"),
        pytest.param(steady_runs, models.paxos(retry_ms=40), id="proposers with equal timeouts"),
        pytest.param(steady_runs, models.raft(election_timeout_ms=(150, 150)), id="split votes"),
    ],
)
def test_an_endless_run_is_found_and_has_real_times(search, model):
    trace = first_run(search, model).trace
    assert repeated_classes(trace)
    assert not trace.of("drop", "kill")
    assert replay(trace, model.servers()).ok
    for step in trace.of("deliver", "fire"):
        if step.seq < trace.meta["loop_from"]:
            continue
        cause = trace[step.cause]
        waited_ms = step.at_ms - cause.at_ms
        assert waited_ms == pytest.approx(cause.data.get("after_ms") or cause.data["delay_ms"])
        assert step.kind == "fire" or waited_ms <= 15.001


@pytest.mark.parametrize(
    "model",
    [
        pytest.param(models.lock(models.Lock), id="a fair lock"),
        pytest.param(models.paxos(), id="Paxos"),
        pytest.param(models.raft(), id="Raft"),
    ],
)
def test_a_correct_algorithm_has_none(model):
    assert search_loops([model], 50, 0.0, 0) == (10, None)


@pytest.mark.long
def test_a_counter_that_ends_the_loop_long_after_the_deadline_is_no_violation():
    tick = timer_move("n", models.Tick())
    assert confirm_loop(models.COUNTING, models.COUNTS, [], [tick]) is None


def test_a_loop_that_needs_equal_timeouts_is_not_confirmed_with_random_ones():
    loop = [timer_move(name, ElectionTimeout()) for name in ("n1", "n2", "n3")]
    fixed, random = models.raft(election_timeout_ms=(150, 150)), models.raft()
    assert confirm_loop(fixed, fixed.properties[0], [], loop) is not None
    assert confirm_loop(random, random.properties[0], [], loop) is None


@pytest.mark.long
def test_check_reports_a_loop_and_debug_repeats_it(command):
    what = f"{models.__name__}:RESTARTING"
    output = command("check", what, "--runs", "10", "--workers", "1", code=cli.FAILED)
    assert "repetitions of the same steps" in output
    seed = output.partition("first at seed ")[2].partition(")")[0]
    assert "Reply(is_granted=False)" in command("debug", what, "--seed", seed, code=cli.FAILED)


@pytest.mark.long
def test_paxos_needs_timing_and_the_run_is_the_textbooks_duel():
    rows = {row.assumption: row for row in check_assumptions(models.paxos(), runs=2).rows}
    duel = rows["partial synchrony"].progress.counterexample
    assert repeated_classes(duel.trace) == {"Prepare", "Promise", "Accept", "Nack"}
    assert show(duel).finding.property == "Decides"


def test_raft_needs_both_timing_and_randomness():
    assert with_early_timeouts(models.raft(), range(10)) is not None
    assert with_bad_luck(models.raft(), range(10)) is not None
