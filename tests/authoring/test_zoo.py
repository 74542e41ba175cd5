"""The zoo: quick hunts catch what they must, the healthy stay silent, and the score is honest."""

import dataclasses
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest

from clusterlab._authoring import zoo
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model
from clusterlab.check.properties import always, sometimes
from clusterlab.check.search.moves import Move, timer_move
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Message, Node, Timer, volatile
from clusterlab.core.trace import FAULT_KINDS, Trace
from clusterlab.course.planted_bugs import raft_replication as replication
from clusterlab.course.planted_bugs.hunts import Caught, Hunt, Mutant, by_model, by_seeds
from clusterlab.protocols.raft import ElectionTimeout, Raft

# --- builders ------------------------------------------------------------------------------------


class Tick(Timer):
    """The timer for the next tick."""


class Hop(Message):
    """A message to the other node."""


class Counts(Node):
    """A node that ticks a few times, and tells the other node of each tick."""

    other: str
    ticks: int = volatile(0)
    hops: int = volatile(0)

    def on_start(self) -> None:
        self.set_timer(Tick(), 10)

    def on_tick(self, t: Tick) -> None:
        if self.ticks < self.most():
            self.ticks += 1
            self.send(self.other, Hop())
            self.set_timer(Tick(), 10)

    def on_hop(self, src: str, m: Hop) -> None:
        self.hops += 1

    def most(self) -> int:
        return 2


class CountsOn(Counts):
    def most(self) -> int:
        return 4


class Forbidden(Counts):
    """A node that depends on a counter outside its fields, which is forbidden."""

    runs = 0

    def most(self) -> int:
        type(self).runs += 1
        self.note("runs", self.runs)
        return 4


FEW = always("FewTicks", lambda state: all(node.ticks <= 2 for node in state.nodes))
TICKS = sometimes("it ticks", lambda state: state["a"].ticks > 0)


def pair(node: type[Any]) -> list[Node]:
    return [node("a", other="b"), node("b", other="a")]


def hunt_within(timers: int = 6, after: Sequence[Move] = ()) -> Hunt:
    bounds = Bounds(network="multiset", timers=timers, after=after)
    return by_model(lambda node: Model(pair(node), properties=(FEW, TICKS), bounds=bounds))


SEARCH = hunt_within()


def toy(**changes: Any) -> Mutant:
    mutant = Mutant("T1", "counts on", "nowhere", CountsOn, Counts, "FewTicks", SEARCH, depth=3)
    return dataclasses.replace(mutant, **changes)


def test_unnecessary_prefix_steps_are_left_out_of_the_counterexample() -> None:
    detour = [timer_move("b", Tick()), timer_move("a", Tick())]
    caught = hunt_within(after=detour)(CountsOn, None)
    assert (caught.checker, caught.depth) == ("prefix", 3)
    assert caught.trace is not None
    assert {event.node for event in caught.trace.of("fire")} == {"a"}


@pytest.mark.parametrize(
    ("node", "bounds", "expected"),
    [
        (Counts, {"after": [timer_move("a", ElectionTimeout())]}, "Move 1 .*a fires ElectionTime"),
        (Counts, {"timers": 0}, "it ticks never happened, so this hunt proves nothing"),
        (Forbidden, {}, r"does not replay .* Use `check_determinism`"),
    ],
    ids=["a prefix that cannot be", "nothing happens", "it does not replay"],
)
def test_an_inconclusive_search_says_why(
    node: type[Node], bounds: dict[str, Any], expected: str
) -> None:
    with pytest.raises(ScenarioError, match=expected):
        hunt_within(**bounds)(node, None)


@pytest.mark.slow
def test_fuzzing_finds_a_stuck_leader_and_shrinks_to_the_necessary_faults() -> None:
    hunt = by_seeds(replication.storm_and_peace, range(20))
    caught, silence = hunt(replication.StopsAtAnOldTerm, None), hunt(Raft, None)
    assert (caught.property, caught.checker) == ("Converges", "seeds")
    assert "committed" in caught.explanation
    assert caught.trace is not None
    assert "kill" in caught.trace.fault_counts()
    faults = [one for one in caught.trace if one.kind in FAULT_KINDS]
    assert len(faults) < 10
    assert (silence.property, silence.covered) == (None, "20 seeds")


# --- the score -----------------------------------------------------------------------------------


def false_alarm(node: type[Node], progress: Callable[[str], None] | None) -> Caught:
    """A hunt that always reports a violation."""
    return Caught("FewTicks", "too many", "search", 3, 5, 0.0, Trace(), "5 states")


WRONG: list[tuple[dict[str, Any], str]] = [
    ({"broken": Counts}, "survived: no violation was found in 81 states, the whole model"),
    ({"caught_by": "NoTicks"}, "FewTicks was violated instead of NoTicks"),
    ({"depth": 2}, "has 3 events; the reference one has 2"),
    ({"hunt": false_alarm}, "false alarm: Counts was reported to violate FewTicks (too many)"),
    ({"hunt": hunt_within(timers=0)}, "it ticks never happened"),
]


@pytest.mark.parametrize(("changes", "complaint"), WRONG, ids=lambda value: str(value)[:20])
def test_the_planted_bug_check_fails_on_each_kind_of_problem(
    changes: dict[str, Any], complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert zoo.main([], {"T1": toy(**changes)}) == 1
    out = capsys.readouterr().out
    assert complaint in out
    assert "0 of 1 mutants killed" in out


def test_the_planted_bug_check_fails_if_a_search_takes_too_long() -> None:
    slow = dataclasses.replace(false_alarm(Counts, None), seconds=61.0)
    silent = dataclasses.replace(slow, property=None, seconds=1.0)
    mutant = toy(hunt=lambda node, progress: slow if node is CountsOn else silent)
    assert zoo.hunt(mutant).complaints == ("it took 61 s of CPU, and the limit is 60 s",)
    assert zoo.hunt(mutant, seconds=70).killed


def test_the_planted_bug_check_passes_if_every_bug_is_found_without_false_alarms(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    assert zoo.main(["T1", "--traces", str(tmp_path / "runs")], {"T1": toy()}) == 0
    out = capsys.readouterr().out
    assert "T1" in out
    assert "3 / 3" in out
    assert "1 of 1 mutants killed" in out
    assert "no false alarm" in out
    assert len(Trace.load(tmp_path / "runs" / "T1.jsonl").of("fire")) == 3


def test_the_planted_bug_check_reports_its_progress() -> None:
    def hunt(node: type[Node], progress: Callable[[str], None]) -> Caught:
        progress("5 states, depth 3")
        return false_alarm(node, progress)

    lines: list[str] = []
    zoo.hunt(toy(hunt=hunt), say=lines.append)
    assert lines == ["broken: 5 states, depth 3", "healthy: 5 states, depth 3"]


def test_ctrl_c_prints_partial_results(capsys: pytest.CaptureFixture[str]) -> None:
    def interrupted(node: type[Node], progress: Callable[[str], None] | None) -> Caught:
        raise KeyboardInterrupt

    both = {"T1": toy(), "T2": toy(name="T2", hunt=interrupted)}
    assert zoo.main([], both) == 130
    out = capsys.readouterr().out
    assert "1 of 2 mutants killed" in out
    assert "Interrupted: 1 mutants were not checked" in out


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (["R111"], "There is no mutant 'R111'. Choose from: R1, R2, R11. Did you mean R11?"),
        (["--seconds", "0"], "--seconds must be greater than 0"),
        (["--traces", "{file}"], "a folder that you can write to."),
    ],
)
def test_wrong_usage_gives_a_clear_error(
    arguments: list[str], sentence: str, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    (tmp_path / "file").write_text("not a folder", encoding="utf-8")
    known = {name: toy(name=name) for name in ("R1", "R2", "R11")}
    words = [word.format(file=tmp_path / "file") for word in arguments]
    assert zoo.main(words, known) == 2
    assert sentence in " ".join(capsys.readouterr().err.split())
