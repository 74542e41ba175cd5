"""The searches for planted bugs, and how `make tool ARGS=planted-bugs` scores them."""

import dataclasses
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest

from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model
from clusterlab.check.properties import always, sometimes
from clusterlab.check.search.moves import Move, timer_move
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Message, Node, Timer, volatile
from clusterlab.core.trace import FAULT_KINDS, Trace
from clusterlab.protocols.raft import ElectionTimeout, Raft
from tests.course.planted_bugs import raft_replication as replication
from tests.course.planted_bugs.registry import PlantedBug
from tests.course.planted_bugs.searches import BugSearch, SearchResult, by_model, by_seeds
from tools.bugs import planted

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
        if self.ticks < self.limit():
            self.ticks += 1
            self.send(self.other, Hop())
            self.set_timer(Tick(), 10)

    def on_hop(self, src: str, m: Hop) -> None:
        self.hops += 1

    def limit(self) -> int:
        return 2


class CountsOn(Counts):
    def limit(self) -> int:
        return 4


class Forbidden(Counts):
    """A node that depends on a counter outside its fields, which is forbidden."""

    runs = 0

    def limit(self) -> int:
        type(self).runs += 1
        self.note("runs", self.runs)
        return 4


FEW = always("FewTicks", lambda state: all(node.ticks <= 2 for node in state.nodes))
TICKS = sometimes("it ticks", lambda state: state["a"].ticks > 0)


def pair(node: type[Any]) -> list[Node]:
    return [node("a", other="b"), node("b", other="a")]


def search_within(timers: int = 6, after: Sequence[Move] = ()) -> BugSearch:
    bounds = Bounds(network="multiset", timers=timers, after=after)
    return by_model(lambda node: Model(pair(node), properties=(FEW, TICKS), bounds=bounds))


SEARCH = search_within()


def toy(**changes: Any) -> PlantedBug:
    mutant = PlantedBug("T1", "counts on", "nowhere", CountsOn, Counts, "FewTicks", SEARCH, depth=3)
    return dataclasses.replace(mutant, **changes)


def test_unnecessary_moves_of_a_prefix_are_removed() -> None:
    detour = [timer_move("b", Tick()), timer_move("a", Tick())]
    caught = search_within(after=detour)(CountsOn, None)
    assert (caught.checker, caught.depth) == ("prefix", 3)
    assert caught.trace is not None
    assert {event.node for event in caught.trace.of("fire")} == {"a"}


@pytest.mark.parametrize(
    ("node", "bounds", "message"),
    [
        (Counts, {"after": [timer_move("a", ElectionTimeout())]}, "Move 1 .*a fires ElectionTime"),
        (Counts, {"timers": 0}, "it ticks never happened, so this search proves nothing"),
        (Forbidden, {}, r"does not replay .* Use `check_determinism`"),
    ],
    ids=["a prefix that cannot be", "nothing happens", "it does not replay"],
)
def test_a_search_that_proves_nothing_says_why(
    node: type[Node], bounds: dict[str, Any], message: str
) -> None:
    with pytest.raises(ScenarioError, match=message):
        search_within(**bounds)(node, None)


@pytest.mark.long
def test_fuzzing_finds_a_stuck_leader_and_shrinks_to_the_necessary_faults() -> None:
    search = by_seeds(replication.recovery_model, range(20))
    caught, correct = search(replication.StopsAtAnOldTerm, None), search(Raft, None)
    assert (caught.property, caught.checker) == ("Converges", "seeds")
    assert "committed" in caught.explanation
    assert caught.trace is not None
    assert "kill" in caught.trace.fault_counts()
    faults = [one for one in caught.trace if one.kind in FAULT_KINDS]
    assert len(faults) < 10
    assert (correct.property, correct.covered) == (None, "20 seeds")


# --- the score -----------------------------------------------------------------------------------


def always_violated(node: type[Node], progress: Callable[[str], None] | None) -> SearchResult:
    """A search that always reports a violation."""
    return SearchResult("FewTicks", "too many", "search", 3, 5, 0.0, Trace(), "5 states")


WRONG: list[tuple[dict[str, Any], str]] = [
    ({"broken": Counts}, "survived: no violation was found in 81 states, the whole model"),
    ({"caught_by": "NoTicks"}, "FewTicks was violated instead of NoTicks"),
    ({"depth": 2}, "has 3 events; the reference one has 2"),
    (
        {"search": always_violated},
        "false alarm: Counts was reported to violate FewTicks (too many)",
    ),
    ({"search": search_within(timers=0)}, "it ticks never happened"),
]


@pytest.mark.parametrize(("changes", "problem"), WRONG, ids=lambda value: str(value)[:20])
def test_the_command_fails_if(
    changes: dict[str, Any], problem: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert planted.main([], {"T1": toy(**changes)}) == 1
    out = capsys.readouterr().out
    assert problem in out
    assert "0 of 1 mutants killed" in out


def test_the_command_fails_if_a_kill_takes_too_long() -> None:
    slow = dataclasses.replace(always_violated(Counts, None), seconds=61.0)
    passing = dataclasses.replace(slow, property=None, seconds=1.0)
    mutant = toy(search=lambda node, progress: slow if node is CountsOn else passing)
    assert planted.score_of(mutant).problems == ("it took 61 s of CPU, and the limit is 60 s",)
    assert planted.score_of(mutant, seconds=70).killed


def test_the_command_succeeds_if_every_bug_is_found_without_false_alarms(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    assert planted.main(["T1", "--traces", str(tmp_path / "runs")], {"T1": toy()}) == 0
    out = capsys.readouterr().out
    assert "T1" in out
    assert "3 / 3" in out
    assert "1 of 1 mutants killed" in out
    assert "no false alarm" in out
    assert len(Trace.load(tmp_path / "runs" / "T1.jsonl").of("fire")) == 3


def test_progress_names_the_class_and_the_state_count() -> None:
    def search(node: type[Node], progress: Callable[[str], None]) -> SearchResult:
        progress("5 states, depth 3")
        return always_violated(node, progress)

    lines: list[str] = []
    planted.score_of(toy(search=search), on_progress=lines.append)
    assert lines == ["broken: 5 states, depth 3", "correct: 5 states, depth 3"]


def test_ctrl_c_prints_partial_results(capsys: pytest.CaptureFixture[str]) -> None:
    def interrupted(node: type[Node], progress: Callable[[str], None] | None) -> SearchResult:
        raise KeyboardInterrupt

    both = {"T1": toy(), "T2": toy(name="T2", search=interrupted)}
    assert planted.main([], both) == 130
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
def test_invalid_arguments_get_a_clear_error(
    arguments: list[str], sentence: str, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    (tmp_path / "file").write_text("not a folder", encoding="utf-8")
    known = {name: toy(name=name) for name in ("R1", "R2", "R11")}
    words = [word.format(file=tmp_path / "file") for word in arguments]
    assert planted.main(words, known) == 2
    assert sentence in " ".join(capsys.readouterr().err.split())
