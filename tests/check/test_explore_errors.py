"""Limits are reported, errors are clear, and an interrupt keeps partial results."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from clusterlab import explore
from clusterlab.check.properties import Ghost, always, always_step, eventually
from clusterlab.check.search.breadth_first import Search
from clusterlab.check.search.report import Progress
from clusterlab.core.errors import ScenarioError
from clusterlab.experiments.caching.models import READ_AND_WRITE
from clusterlab.protocols.caching import cache_cluster
from clusterlab.protocols.raft import Raft
from tests.check.example_nodes import Bump, Reader, Relay, relays

OK = always("Fine", lambda w: True)


def fails(match: str, act: Callable[[], Any]) -> None:
    with pytest.raises(ScenarioError, match=match) as caught:
        act()
    sentence = str(caught.value)
    assert sentence.endswith((".", ")", "?")), sentence
    assert "\n" not in sentence


def test_reaching_the_state_limit_is_not_a_pass() -> None:
    report = explore(relays(), properties=OK, timers=2, network="multiset", states_max=1_000)
    assert report.verdict == "not finished"
    assert not report.ok
    assert re.search(r"states_max=1,000 was reached at depth \d+: [\d,]+ states", str(report))
    assert "states_max=1,000 was reached" in report.not_covered[0]
    assert report.states > 1_000
    report = explore(relays(), timers=2, network="multiset", seconds_max=0.0)
    assert "seconds_max=0 was reached" in report.explanation


def test_the_depth_limit_is_not_a_pass_but_the_deepest_states_are_checked() -> None:
    report = explore(relays(), properties=OK, timers=2, depth_max=2, network="multiset")
    assert report.verdict == "not finished"
    assert "depth_max=2 was reached" in report.explanation
    tried = always("Untried", lambda w: w["a"].tries < 2)
    assert explore(relays(), properties=tried, timers=2, depth_max=2).verdict == "violated"


def test_only_exhausted_budgets_are_reported() -> None:
    report = explore(relays(), timers=1, crashes=0, network="fifo", losses=9)
    assert "runs with duplicates" in report.not_covered
    assert "runs that exceed timers=1" in report.not_covered
    assert not any("losses" in sentence for sentence in report.not_covered)
    assert "Not covered: runs that exceed timers=1." in str(report)


@pytest.mark.parametrize("declared", [None, ("Bump",)])
def test_a_pass_warns_if_a_rule_reads_messages_that_delivery_never_removes(declared: Any) -> None:
    quiet = always("Quiet", lambda w: len(w.messages) >= 0, messages=declared)

    def second_line(**options: Any) -> str:
        return str(explore(relays(), timers=0, **options)).splitlines()[1]

    assert second_line(properties=(OK, quiet), network="set").startswith(
        "Warning: `state.messages` is read by Quiet,"
    )
    assert "read by `goal`" in second_line(goal=lambda w: len(w.messages) < 0, network="set")
    assert "Warning" not in second_line(properties=quiet, network="multiset")
    assert "Warning" not in second_line(properties=quiet)
    assert "Warning" not in second_line(properties=OK)


def test_only_built_in_properties_that_need_a_quiet_network_get_the_warning() -> None:
    stale = explore(
        cache_cluster(), properties="NoStaleEntry", invoke=READ_AND_WRITE, timers=0, depth_max=8
    )
    assert "read by NoStaleEntry" in str(stale)
    terms = explore(Raft.group(2), properties="MessageTermsLtCurrentTerm", timers=1)
    assert terms.ok
    assert "Warning" not in str(terms)


def test_an_interrupt_keeps_what_was_found(monkeypatch: pytest.MonkeyPatch) -> None:
    expand, calls = Search._expand, []

    def interrupted(self: Search, *arguments: Any) -> Any:
        calls.append(1)
        if len(calls) == 4:
            raise KeyboardInterrupt
        return expand(self, *arguments)

    monkeypatch.setattr(Search, "_expand", interrupted)
    report = explore(relays(), timers=2, network="multiset")
    assert report.interrupted
    assert report.verdict == "not finished"
    assert report.states > 10
    assert str(report).startswith("NOT FINISHED: the search was interrupted at depth 3")


def test_a_property_that_raises_is_an_error_not_a_violation() -> None:
    wrong = always("Wrong", lambda w: w["z"].best == 0)
    fails(
        "no node 'z'.*a, b",
        lambda: explore(relays(), properties=wrong),
    )
    wrong = always("Wrong", lambda w: 1 / w["a"].best > 0)
    fails(
        r"Property Wrong raised ZeroDivisionError \(division by zero\) in <lambda>, line \d+: "
        r"`wrong = .*`\. Fix the property",
        lambda: explore(relays(), properties=wrong),
    )
    missing = always("Wrong", lambda w: w["a"].rounds == 0)
    fails("raised AttributeError.*rounds", lambda: explore(relays(), properties=missing))
    step = always_step("Wrong", lambda before, after: after.rounds > 0)
    fails("Property Wrong raised", lambda: explore(relays(), properties=step, timers=1))
    fails("`goal` raised", lambda: explore(relays(), goal=lambda w: w["a"].rounds > 0))
    forgot = always("Forgot", lambda w: None)  # type: ignore[arg-type,return-value]
    fails("returned None.*Is a `return` missing", lambda: explore(relays(), properties=forgot))
    fails("`constraint` returned None", lambda: explore(relays(), constraint=lambda node: None))  # type: ignore[arg-type,return-value]


def test_an_error_in_a_property_includes_the_path_to_the_state() -> None:
    fragile = always("Fragile", lambda w: 1 // (2 - w["a"].best) >= 0)
    with pytest.raises(ScenarioError) as caught:
        explore(relays(), properties=fragile, timers=1)
    assert re.fullmatch(
        r"The search had found \d+ states\. The error occurred in the state after these moves:"
        r"\n   1\. b fires Nudge\(\)\n   2\. b -> a Token\(hops=0\) \(choosing option 2\)",
        caught.value.__notes__[0],
    )
    immediate = always("AtOnce", lambda w: 1 // w["a"].best > 0)
    with pytest.raises(ScenarioError) as caught:
        explore(relays(), properties=immediate, timers=1)
    assert caught.value.__notes__[0].endswith("in the initial state.")


def test_a_property_may_not_read_undeclared_fields() -> None:
    undeclared = always("Sly", lambda w: w["a"].tries == 0, reads=("best",))
    fails(
        "Sly reads a.tries, but its `reads` lists only: best",
        lambda: explore(relays(), properties=undeclared),
    )
    in_flight = always("Sly", lambda w: not w.messages, reads=("best",))
    fails(
        "inspects messages, but declares only fields",
        lambda: explore(relays(), properties=in_flight),
    )


def test_a_property_may_not_change_anything() -> None:
    def meddle(w: Any) -> bool:
        w["a"].best = 1
        return True

    fails("read-only", lambda: explore(relays(), properties=always("Meddles", meddle)))


def test_invalid_models_are_rejected() -> None:
    fails("needs at least one node", lambda: explore([]))
    fails("Two nodes have the ID a", lambda: explore([Relay("a", peer="a"), Relay("a", peer="a")]))
    fails("network='bag'", lambda: explore(relays(), network="bag"))  # type: ignore[arg-type]
    fails(
        "already allows unlimited message loss", lambda: explore(relays(), network="set", losses=1)
    )
    fails(
        "Remove `losses`, `duplicates` and `partitions`",
        lambda: explore(relays(), network="set", partitions=1),
    )
    many = [Relay(f"n{i}", peer="n0") for i in range(9)]
    fails("255 ways", lambda: explore(many, network="fifo", partitions=1))
    fails("crashes=-1 is not a valid budget", lambda: explore(relays(), crashes=-1))
    fails("timers=2.5 is not a valid budget", lambda: explore(relays(), timers=2.5))  # type: ignore[arg-type]
    fails("not a timer class. Did you mean Nudge", lambda: explore(relays(), timers={"Nugde": 1}))
    fails("restarts='maybe'", lambda: explore(relays(), restarts="maybe"))  # type: ignore[arg-type]
    fails("Did you mean", lambda: explore(relays(), invoke=[("aa", Bump())]))
    fails("`invoke` contains 7", lambda: explore(relays(), invoke=[7]))  # type: ignore[list-item]
    fails("no node 'z'", lambda: explore(relays(), crashable=["z"]))
    fails("Use a wider `constraint`", lambda: explore(relays(), constraint=lambda node: False))
    fails("reads now_ms.*ticks=4", lambda: explore([Reader("r")], invoke=[("r", Bump())]))
    fails("Move 1 .*c crashes.* not possible", lambda: explore(relays(), after=["c crashes"]))


def test_invalid_properties_are_rejected() -> None:
    fails("not a property.*always", lambda: explore(relays(), properties=[7]))  # type: ignore[list-item]
    fails("Two properties are named Fine", lambda: explore(relays(), properties=[OK, OK]))
    fails("must be greater than 0", lambda: eventually("E", lambda w: True, within_ms=0))
    fails("not callable", lambda: always("E", True))  # type: ignore[arg-type]
    fails(r"Write reads=\('best',\)", lambda: always("E", lambda w: True, reads="best"))


def test_an_explanation_shows_what_was_read() -> None:
    low = always("Low", lambda w: all(node.best < 2 for node in w.nodes))
    report = explore(relays(), properties=low, timers=1)
    assert report.explanation in ("a.best = 2", "a.best = 0, b.best = 2")
    returns_text = always("Low", lambda w: w["a"].best < 2 or f"a is at {w['a'].best}")
    assert explore(relays(), properties=returns_text, timers=1).explanation == "a is at 2"
    explained = always("Low", lambda w: w["a"].best < 2, explain=lambda w: f"a has {w['a'].best}")
    assert explore(relays(), properties=explained, timers=1).explanation == "a has 2"


def test_declaring_messages_does_not_change_the_result() -> None:
    def calm(w: Any) -> bool:
        return sum(letter.msg.hops == 3 for letter in w.messages) < 2

    found = [
        explore(relays(), properties=one, timers=2, network="multiset")
        for one in (
            always("Calm", calm),
            always("Calm", calm, messages=("Token",)),
            always("Calm", calm, reads=(), messages=("Token",)),
        )
    ]
    assert found[0].verdict == "violated"
    assert len({report.path for report in found}) == 1
    undeclared_messages = always("Calm", calm, reads=(), messages=("Bump",))
    assert (
        explore(relays(), properties=undeclared_messages, timers=1, network="multiset").verdict
        == "holds"
    )


def test_a_ghost_records_notes_and_client_operations() -> None:
    ghost = Ghost((), lambda past, node, name, data: (*past, (node, name, data))[-3:])
    never_returns = always(
        "Asked", lambda w: "return" not in [name for _, name, _ in w.ghost], ghost=ghost
    )
    report = explore(relays(), properties=never_returns, invoke=[("a", Bump())], timers=0)
    assert (
        report.explanation == "world.ghost = (('a', 'invoke', Bump()), ('a', 'return', ('ok', 0)))"
    )


def test_a_crashed_node_shows_its_durable_state() -> None:
    def shows(w: Any) -> bool:
        return w.up != frozenset("b") or (w["a"].best, w["a"].tries) != (1, 0)

    report = explore(
        relays(), properties=always("Shows", shows), timers=1, crashes=1, crashable=["a"]
    )
    assert report.verdict == "violated"
    assert [move.kind for move in report.path] == ["fire", "deliver"]
    assert report.path[-1].effects == 1, "what was saved is there, what was only in memory is not"


def test_a_long_search_reports_progress_by_default(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    explore(relays(), timers=1)
    assert not capsys.readouterr().err
    monkeypatch.setattr("clusterlab.check.search.report.PROGRESS_INTERVAL_S", 0.0)
    explore(relays(), timers=1, progress=True)
    assert "transitions, depth" in capsys.readouterr().err
    updates: list[Progress] = []
    report = explore(relays(), timers=1, progress=updates.append)
    assert [p.depth for p in updates] == sorted(p.depth for p in updates) != []
    assert updates[-1].states <= report.states
    monkeypatch.setattr("clusterlab.check.search.report.DEFAULT_PROGRESS_INTERVAL_S", 0.0)
    explore(relays(), timers=1, progress=False)
    assert not capsys.readouterr().err
    explore(relays(), timers=1)
    written = capsys.readouterr().err
    assert "transitions, depth" in written
    assert written.endswith("\n")
