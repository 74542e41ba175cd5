"""A violation comes with a shortest counterexample, which the simulator can replay."""

from typing import Any

import pytest

from clusterlab import Kill, Raft, Restart, Trace, explore
from clusterlab.check.invariants import paxos, raft
from clusterlab.check.properties import always, always_step, sometimes
from clusterlab.check.search.moves import Move
from clusterlab.check.search.node_steps import HANDLERS_SUCCEED
from clusterlab.check.search.report import Report
from clusterlab.course.planted_bugs.paxos import IgnoresItsPromise
from clusterlab.course.planted_bugs.raft_election import ForgetsItsVote, VotesForAll
from clusterlab.protocols.paxos import Propose
from clusterlab.sim import Simulation
from tests.check.example_nodes import (
    Bump,
    Player,
    RaisesOnSecondToken,
    Reader,
    Token,
    dueling_proposers,
    relays,
)

X, Y = ("p1", Propose("x")), ("p2", Propose("y"))
ELECTIONS: dict[str, Any] = {"timers": {"ElectionTimeout": 2, "HeartbeatDue": 0}}


def replay(report: Report, nodes: Any) -> Simulation:
    """Carry out the path of a report step by step in the simulator."""
    sim = Simulation(nodes)
    for move in report.path:
        if move.kind == "fire":
            sim.fire(move.node, type(move.msg).__name__)
        elif move.kind == "deliver":
            assert move.src is not None
            sim.deliver(move.src, move.node, type(move.msg).__name__)
        elif move.kind == "invoke":
            assert move.msg is not None
            sim.submit(move.node, move.msg)
            sim.deliver("world", move.node)
        elif move.kind == "kill":
            sim.apply(Kill(move.node))
        else:
            assert move.kind == "restart"
            sim.apply(Restart(move.node))
    return sim


def notes(trace: Trace, name: str) -> list[tuple[str | None, Any]]:
    return [(event.node, event.data["data"]) for event in trace.notes(name)]


def assert_well_formed_trace(trace: Trace) -> None:
    assert [e.kind for e in Trace.parse(trace.lines())] == [e.kind for e in trace]
    assert trace.meta["servers"] == ["n1", "n2", "n3"]
    for event in trace:
        assert event.cause is None or event.cause < event.seq
        if event.kind == "deliver":
            assert trace[event.cause or 0].kind in ("send", "duplicate")
            assert trace[event.cause or 0].data["msg"] == event.data["msg"]
        if event.kind == "fire":
            assert trace[event.cause or 0].kind == "set_timer"
        if event.kind == "send":
            assert event.data["delay_ms"] > 0


def test_two_leaders_of_one_term() -> None:
    report = explore(VotesForAll.group(3), properties=raft.ELECTION_SAFETY, **ELECTIONS)
    assert (report.verdict, report.property) == ("violated", "ElectionSafety")
    assert report.explanation.endswith("both became leader of term 1")
    assert len(report.path) == 6
    assert not report.ok
    assert report.trace is not None
    sim = replay(report, VotesForAll.group(3))
    assert notes(sim.trace, "leader") == notes(report.trace, "leader") != []
    assert len({leader for leader, _ in notes(sim.trace, "leader")}) == 2
    assert_well_formed_trace(report.trace)
    assert report.trace.notes("leader")[-1].at_ms == 20.0 * 6


def test_a_forgotten_vote_is_caught_before_the_second_leader() -> None:
    report = explore(ForgetsItsVote.group(3), properties=raft.SAFETY, crashes=1, **ELECTIONS)
    assert report.property == "MonotonicAcrossRestarts"
    assert "n1's vote in term 1 changed from n1 to None" in report.explanation
    assert [move.kind for move in report.path] == ["fire", "kill"]
    assert report.trace is not None
    assert len(report.trace.of("kill")) == 1


@pytest.mark.long
def test_an_acceptor_that_ignores_its_promise() -> None:
    nodes = dueling_proposers(IgnoresItsPromise)
    report = explore(
        nodes, properties=paxos.CHOSEN_AGREEMENT, network="multiset", invoke=[X, Y], timers=0
    )
    assert report.explanation == (
        "majorities have accepted different values: 'x' in ballot 1.p1, 'y' in ballot 1.p2"
    )
    assert len(report.path) == 14, "twelve, and what the two users want"
    sim = replay(report, nodes)
    for name in ("a1", "a2", "a3"):
        assert report.trace is not None
        saved = [e.data["values"] for e in report.trace.of("save", node=name)]
        assert saved == [e.data["values"] for e in sim.trace.of("save", node=name)]


def test_a_mid_step_crash_reports_its_completed_effects() -> None:
    never = always("NeverHalf", lambda w: not (w["a"].best and not w.messages))
    report = explore(relays(), properties=never, timers=1, crashes=1, network="multiset")
    last = report.path[-1]
    assert (last.node, last.effects) == ("a", 1), "saved, and dead before it could send"
    assert str(last).endswith("and a crashes after 1 of its effects")
    assert report.trace is not None
    kinds = [(e.kind, e.node) for e in report.trace][-3:]
    assert kinds == [("deliver", "a"), ("save", "a"), ("kill", "a")]


def test_an_exception_in_a_handler_is_a_violation_with_a_path() -> None:
    report = explore([RaisesOnSecondToken("a", peer="b"), RaisesOnSecondToken("b", peer="a")])
    assert (report.verdict, report.property) == ("violated", HANDLERS_SUCCEED)
    assert "AssertionError (a second token)" in report.explanation
    assert [str(move) for move in report.path] == ["b -> a Token(hops=0)"] * 2
    assert report.trace is not None
    assert report.trace.events[-1].kind == "error"


def test_an_exception_in_on_start_is_a_violation() -> None:
    report = explore([Raft.group(2)[0], Raft("n9", members=("n1", "n2"))])
    assert report.verdict == "violated"
    assert "must include n9" in report.explanation
    assert report.path == ()


def test_a_message_to_an_unknown_node_is_a_violation() -> None:
    report = explore([RaisesOnSecondToken("a", peer="z")])
    assert "there is no such node" in report.explanation


def test_a_step_property_is_checked_on_every_step() -> None:
    slow = always_step("OneAtATime", lambda before, after: after.best - before.best <= 1)
    report = explore(relays(), properties=slow, timers=1, network="multiset")
    assert report.property == "OneAtATime"
    assert report.explanation.startswith(("a: best 0 -> 2", "b: best 0 -> 2"))
    assert len(report.path) == 2
    assert "choosing option 2" in str(report.path[-1])


def test_a_violating_state_is_preferred_to_a_deeper_violating_step() -> None:
    step = always_step("Calm", lambda before, after: after.best == 0)
    state = always("Untried", lambda w: w["b"].tries == 0)
    report = explore(relays(), properties=[step, state], timers=1)
    assert (report.property, len(report.path)) == ("Untried", 1)


def test_a_goal_is_reached_by_a_shortest_path() -> None:
    report = explore(relays(), goal=lambda w: w["a"].best >= 3, timers=1, network="fifo")
    assert report.verdict == "reached"
    assert report.ok
    best = [move.msg.hops for move in report.path if isinstance(move.msg, Token)]
    assert best == sorted(best)
    unreachable = explore(relays(), goal=lambda w: w["a"].best > 6, timers=1, network="fifo")
    assert unreachable.verdict == "unreachable"
    assert not unreachable.ok


def test_a_prefix_uses_no_budget() -> None:
    first = explore(relays(), goal=lambda w: w["b"].tries == 2, timers=2, network="fifo")
    assert len(first.path) == 2
    continued = explore(
        relays(), after=first, timers=1, network="fifo", goal=lambda w: w["a"].tries == 1
    )
    assert [str(move) for move in continued.path] == [
        *("b fires Nudge()", "b fires Nudge()", "a fires Nudge()"),
    ]
    assert explore(relays(), after=["a crashes"], network="fifo", timers=0).states == 2


def test_successors_of_a_pruned_state_are_skipped() -> None:
    whole = explore(relays(), timers=1, network="multiset")
    part = explore(
        relays(), timers=1, network="multiset", prune=lambda w: any(n.best > 1 for n in w.nodes)
    )
    assert part.states < whole.states
    assert any("pruned" in sentence for sentence in part.not_covered)
    bounded = explore(
        relays(), timers=1, network="multiset", constraint=lambda node: node.best <= 1
    )
    assert bounded.states < part.states
    assert any("beyond the bound" in sentence for sentence in bounded.not_covered)


def test_a_bounded_clock_ticks_as_a_move() -> None:
    late = always("Early", lambda w: w["r"].read_at < 100)
    report = explore([Reader("r")], properties=late, invoke=[("r", Bump())], ticks=3, tick_ms=50)
    assert [move.kind for move in report.path] == ["tick", "tick", "invoke"]
    in_time = explore([Reader("r")], properties=late, invoke=[("r", Bump())], ticks=1, tick_ms=50)
    assert in_time.verdict == "holds"
    assert in_time.states == 5


def test_moves_have_readable_descriptions() -> None:
    assert str(Move("restart", "n1", disk="lose")) == "n1 restarts with an empty disk"
    assert str(Move("drop", "n1", "n2", Token(1))) == "n2 -> n1 Token(hops=1) is lost"
    assert str(Move("deliver", "n1", "n2", Token(1), is_duplicate=True)).endswith("(a duplicate)")


def test_an_unreached_sometimes_condition_makes_a_check_vacuous() -> None:
    report = explore(relays(), properties=sometimes("nine", lambda w: w["a"].best == 9), timers=1)
    assert report.verdict == "holds"
    assert report.vacuous
    assert not report.ok
    assert str(report).startswith(
        "VACUOUS: nothing was violated, but these conditions were never reached: nine"
    )


def test_explore_does_not_modify_its_nodes() -> None:
    nodes = relays()
    explore(nodes, timers=1)
    assert nodes[0].state() == {"best": 0, "tries": 0}


def test_a_partition_drops_crossing_messages_until_it_heals() -> None:
    rules = (((1, "others", 1), (2, "src", 1), (2, "nobody", 1)),) * 3
    nodes = [Player(name, everyone=tuple("abc"), rules=rules, begins=name == "a") for name in "abc"]

    def lost(w: Any) -> bool:
        return [n.mood for n in w.nodes] == [2, 0, 2] and not w.messages

    options: dict[str, Any] = {"network": "fifo", "goal": lost}
    assert explore(nodes, **options).verdict == "unreachable"
    report = explore(nodes, partitions=1, **options)
    assert sorted(map(str, report.path)) == [
        "a -> b Ball(number=1) is lost",
        "a -> c Ball(number=1)",
        "a fires Throw()",
        "a partition: a, c | b",
        "c -> a Ball(number=2)",
    ]
    assert report.trace is not None
    assert [e.data["groups"] for e in report.trace.of("partition")] == [(("a", "c"), ("b",))]
    assert [e.data["why"] for e in report.trace.of("drop")] == ["partition"]
