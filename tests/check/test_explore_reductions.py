"""Reductions lower the state count without changing the verdict, on a variety of models."""

import random
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from clusterlab import Raft, explore
from clusterlab.check.invariants import paxos, raft
from clusterlab.check.properties import Ghost, Property, always, always_step, sometimes
from clusterlab.check.search.report import Report
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Message, Node, NodeId, durable, volatile
from clusterlab.course.planted_bugs.raft_election import VotesForAll
from clusterlab.protocols.paxos import Acceptor, Propose, paxos_cluster
from tests.check.example_nodes import Ball, Player, dueling_proposers
from tests.check.reference_checker import ReferenceChecker

X, Y = ("p1", Propose("x")), ("p2", Propose("y"))
PAXOS: dict[str, Any] = {"network": "multiset", "invoke": [X, Y], "timers": 0}
ACCEPTORS, SERVERS = ("a1", "a2", "a3"), ("n1", "n2", "n3")


def random_rules(seed: int) -> Any:
    """Random rules for a game of `Player` nodes."""
    draw = random.Random(seed)

    def rule() -> tuple[int, str, int]:
        receiver = draw.choice(["src", "src", "others", "others", "self", "nobody"])
        return draw.choice([0, 0, 1, 1, 2]), receiver, draw.choice([1, 1, 2])

    return tuple(tuple(rule() for _ in range(3)) for _ in range(3))


RULES = st.integers(0, 2**32).map(random_rules)
BOUNDS = st.sampled_from(
    [
        ("set", {"timers": 2}),
        ("multiset", {"timers": 2}),
        ("fifo", {"timers": 2}),
        ("multiset", {"timers": 1, "losses": 1, "duplicates": 1}),
        ("fifo", {"timers": 1, "losses": 1}),
        ("multiset", {"timers": 1, "partitions": 1}),
        ("set", {"timers": 1, "crashes": 1}),
        ("multiset", {"timers": 1, "crashes": 1}),
        ("fifo", {"timers": 1, "crashes": 1}),
    ]
)
hypothesis_settings = settings(suppress_health_check=[HealthCheck.too_slow], derandomize=True)


def players(names: str, rules: Any, starters: str) -> list[Player]:
    everyone = tuple(names)
    return [
        Player(name, everyone=everyone, rules=one, begins=name in starters)
        for name, one in zip(names, rules, strict=True)
    ]


def same_verdict(full: Report, reduced: Report) -> None:
    assert reduced.verdict == full.verdict
    assert len(reduced.path) == len(full.path)
    assert reduced.states <= full.states


def assert_reproducible(report: Report, nodes: list[Any], properties: Any, **options: Any) -> None:
    """Check that the path of a report can be carried out, and ends with the same violation."""
    again = explore(nodes, properties=properties, after=report, **options)
    assert (again.path, again.property) == (report.path, report.property)
    assert again.depth == 0


# --- partial order -------------------------------------------------------------------------------


@hypothesis_settings
@given(st.tuples(RULES, RULES), BOUNDS, st.sampled_from(["a", "ab"]))
@pytest.mark.long
def test_partial_order_reduction_preserves_the_verdict(
    rules: Any, options: Any, watched: str
) -> None:
    network, budgets = options
    nodes = players("ab", rules, "ab")
    low = always("Low", lambda w: any(w[name].mood < 2 for name in watched), reads=("mood",))
    naive = ReferenceChecker(
        nodes, network, violation=lambda s: all(s.nodes[n].mood == 2 for n in watched), **budgets
    )
    assert explore(nodes, network=network, **budgets).states == naive.states
    full = explore(nodes, properties=low, network=network, **budgets)
    assert full.verdict == ("holds" if naive.violation_depth is None else "violated")
    assert len(full.path) == (naive.violation_depth or 0)
    reduced = explore(nodes, properties=low, network=network, partial_order=True, **budgets)
    same_verdict(full, reduced)
    if reduced.path:
        assert_reproducible(reduced, nodes, low, network=network, **budgets)


def test_ignored_messages_and_silent_nodes_are_postponed() -> None:
    options = {**PAXOS, "invoke": [X], "properties": paxos.AGREEMENT}
    full = explore(paxos_cluster(1, 3, 0), **options)
    postponed = explore(paxos_cluster(1, 3, 0), partial_order=True, **options)
    assert (full.states, postponed.states) == (318, 204)
    unread = explore(paxos_cluster(1, 3, 1), partial_order=True, **{**options, "properties": []})
    assert unread.states < 204, "two learners count votes, and nobody reads what they learn"
    assert "partial-order reduction postponed" in str(postponed)


def test_a_failing_handler_is_found_in_an_otherwise_invisible_move() -> None:
    class Fragile(Player):
        def on_ball(self, src: NodeId, m: Ball) -> None:
            assert m.number < 2, "broken"
            super().on_ball(src, m)

    rules = (((0, "others", 1),) * 3,) * 3
    nodes = [Fragile(n, everyone=("a", "b"), rules=rules, begins=n == "a") for n in "ab"]
    found = [explore(nodes, network="multiset", timers=1, partial_order=on) for on in (False, True)]
    assert found[0].property == "every handler succeeds"
    same_verdict(*found)


def test_visible_moves_are_never_postponed() -> None:
    # No node receives it, but the property reads it.
    rules = (((1, "others", 1), (1, "nobody", 1), (1, "nobody", 1)),) * 3
    nodes = players("ab", (rules, rules), "a")
    heard = always("Deaf", lambda w: w["b"].mood == 0, reads=("mood",))
    assert len(explore(nodes, properties=heard, network="multiset", partial_order=True).path) == 2
    blind = always("Blind", lambda w: True, reads=())
    reduced = explore(nodes, properties=blind, network="multiset", timers=1, partial_order=True)
    assert reduced.states < explore(nodes, network="multiset", timers=1).states


def test_inspected_messages_must_be_declared() -> None:
    nodes = players("ab", ((((0, "others", 1),) * 3,) * 3,) * 2, "a")
    mail = always("Mail", lambda w: len(w.messages) < 9)
    with pytest.raises(ScenarioError, match="without declaring them, so partial_order"):
        explore(nodes, properties=mail, network="multiset", timers=1, partial_order=True)
    named = always("Mail", lambda w: len(w.messages) < 1, reads=(), messages=("Ball",))
    same_verdict(
        *(
            explore(nodes, properties=named, network="multiset", timers=1, partial_order=on)
            for on in (False, True)
        )
    )


# --- symmetry ------------------------------------------------------------------------------------


@pytest.mark.long
@hypothesis_settings
@given(RULES, BOUNDS, st.booleans(), st.integers(1, 3), st.booleans())
def test_symmetry_reduction_preserves_the_verdict(
    rules: Any, options: Any, has_operation: bool, many: int, with_partial_order: bool
) -> None:
    network, budgets = options
    if "crashes" in budgets and network != "set":
        budgets = {"timers": 1}  # a crash during a broadcast breaks the symmetry there: see below
    nodes = players("abc", (rules,) * 3, "" if has_operation else "abc")
    if has_operation:  # then even the initial states of the nodes differ
        budgets = {**budgets, "invoke": [("a", Ball(0))]}
    low = always("Low", lambda w: sum(n.mood == 2 for n in w.nodes) < many, reads=("mood",))
    reductions: dict[str, Any] = {"symmetry": tuple("abc"), "partial_order": with_partial_order}
    full, reduced = (
        explore(nodes, properties=low, network=network, states_max=4_000, **budgets, **more)
        for more in ({}, reductions)
    )
    if full.verdict == "not finished":
        return
    assert reduced.verdict == full.verdict
    assert 0 <= len(reduced.path) - len(full.path) <= budgets.get("crashes", 0)
    assert reduced.states <= full.states
    if reduced.path:
        assert_reproducible(reduced, nodes, low, network=network, **budgets)


@pytest.mark.extra
def test_reductions_shrink_the_paxos_state_space() -> None:
    nodes = [
        Acceptor(n.id, learners=()) if isinstance(n, Acceptor) else n for n in dueling_proposers()
    ]
    options = {**PAXOS, "properties": paxos.CHOSEN_AGREEMENT}
    symmetric = explore(nodes, symmetry=ACCEPTORS, **options)
    postponed = explore(nodes, partial_order=True, **options)
    both = explore(nodes, symmetry=ACCEPTORS, partial_order=True, **options)
    assert (postponed.verdict, postponed.states) == ("holds", 21_544)
    assert (symmetric.verdict, symmetric.states, symmetric.transitions) == ("holds", 14_207, 61_141)
    assert (both.verdict, both.states) == ("holds", 3_869)
    assert "count as one (a1, a2, a3)" in str(symmetric)


def test_two_leaders_are_found_under_symmetry() -> None:
    options: dict[str, Any] = {"timers": {"ElectionTimeout": 2, "HeartbeatDue": 0}}
    nodes = VotesForAll.group(3)
    report = explore(
        nodes, properties=raft.ELECTION_SAFETY, symmetry=SERVERS, partial_order=True, **options
    )
    assert report.property == "ElectionSafety"
    assert len(report.path) == 6
    assert_reproducible(report, nodes, raft.ELECTION_SAFETY, **options)


@pytest.mark.extra
def test_the_correct_raft_holds_with_fewer_states() -> None:
    """Without symmetry there are 17,739."""
    one_election = {"timers": {"ElectionTimeout": 1, "HeartbeatDue": 1}, "crashes": 1}
    guards = (raft.LEADER_ELECTED, raft.ENTRY_COMMITTED)
    report = explore(
        Raft.group(3),
        properties=(*raft.SAFETY, *guards),
        symmetry=SERVERS,
        **one_election,  # type: ignore[arg-type]
    )
    assert report.ok, "not vacuous"
    assert report.states == 2_148
    assert report.reached == {"a leader is elected": 3, "an entry is committed": 5}
    assert "may be one move longer per crash" in str(report)


# --- what tells nodes apart is named -------------------------------------------------------------


class OrderDependent(Node):
    """A node whose state depends on the order in which messages arrive."""

    everyone: tuple[NodeId, ...]
    rank: int = 0
    best: NodeId = durable("")
    worst: str = volatile("")

    def on_start(self) -> None:
        self.broadcast(Ball(self.rank), self.everyone)
        self.note("greeted", self.id)

    def on_ball(self, src: NodeId, m: Ball) -> None:
        self.best = src


class ComparesNames(OrderDependent):
    def on_ball(self, src: NodeId, m: Ball) -> None:
        self.best = max(self.best, src)


class HidesNames(OrderDependent):
    def on_ball(self, src: NodeId, m: Ball) -> None:
        self.worst = f"from {src}"


def pair(kind: type[OrderDependent], **more: Any) -> list[OrderDependent]:
    return [kind(name, everyone=("a", "b"), **more) for name in ("a", "b")]


def refuses(match: str, nodes: list[Any], **options: Any) -> None:
    options = {"symmetry": ("a", "b"), **options}
    with pytest.raises(ScenarioError, match=match) as caught:
        explore(nodes, **options)
    assert "\n" not in str(caught.value)


def test_an_asymmetric_handler_is_reported() -> None:
    assert explore(pair(OrderDependent), symmetry=("a", "b"), network="multiset").ok
    refuses("on_ball of ComparesNames distinguishes a from b", pair(ComparesNames))
    refuses("on_ball of HidesNames distinguishes a from b", pair(HidesNames))
    ranked = [OrderDependent(name, everyone=("a", "b"), rank=i) for i, name in enumerate("ab")]
    refuses("on_start of OrderDependent .* configured differently", ranked)


def test_an_asymmetric_property_or_ghost_is_reported() -> None:
    asymmetric = always("Proud", lambda w: w["a"].best != "b" or w["b"].best == "a")
    refuses("Proud is not symmetric", pair(OrderDependent), properties=asymmetric)
    step = always_step("Step", lambda before, after: after.id == "a" or after.best != "b")
    refuses("distinguishes a from b", pair(OrderDependent), properties=step)
    first = Ghost("", lambda past, node, name, data: min(past or node, node))
    seen = sometimes("Seen", lambda w: w.ghost == "a", ghost=first)
    refuses("ghost variable of Seen distinguishes a from b", pair(OrderDependent), properties=seen)
    refuses("`prune` is not symmetric", pair(OrderDependent), prune=lambda w: w["a"].best == "a")


def test_a_crash_during_a_broadcast_breaks_symmetry_without_message_loss() -> None:
    nodes = players("abc", ((((0, "others", 1),) * 3,) * 3,) * 3, "abc")
    options: dict[str, Any] = {"symmetry": tuple("abc"), "crashes": 1, "timers": 1}
    refuses("mid-step crash.*network='set'", nodes, network="multiset", **options)
    assert explore(nodes, network="set", **options).ok
    mail: Property = always("Mail", lambda w: len(w.messages) < 99, messages=("Ball",))
    refuses("mid-step crash", nodes, network="set", properties=mail, **options)


def test_invalid_symmetry_groups_are_rejected() -> None:
    nodes = pair(OrderDependent)
    refuses("no node 'z'", nodes, symmetry=("a", "z"))
    refuses("lists a twice", nodes, symmetry=[("a", "b"), ("a",)])
    refuses("Pass a tuple of node names", nodes, symmetry="ab")
    refuses("includes only some of a, b", nodes, crashes=1, crashable=["a"])
    other = [OrderDependent("a", everyone=()), ComparesNames("b", everyone=())]
    refuses("different classes", other)
    many = [OrderDependent(f"n{i}", everyone=()) for i in range(7)]
    refuses("more than 720 permutations", many, symmetry=[n.id for n in many])


def test_two_groups_are_permuted_independently() -> None:
    class Tells(Message):
        pass

    class Source(Node):
        to: tuple[NodeId, ...]

        def on_start(self) -> None:
            self.broadcast(Tells(), self.to)

    class Sink(Node):
        heard: tuple[NodeId, ...] = volatile(())

        def on_tells(self, src: NodeId, m: Tells) -> None:
            self.heard += (src,)

    nodes = [*(Source(n, to=("x", "y")) for n in "ab"), *(Sink(n) for n in "xy")]
    full = explore(nodes, network="multiset")
    halved = explore(nodes, network="multiset", symmetry=[("a", "b"), ("x", "y")])
    # A sink has heard from no node, from one (symmetric with the other), or from both in some
    # order.
    assert (full.states, halved.states) == (25, (25 + 5 + 1 + 5) // 4), "by Burnside's lemma"
