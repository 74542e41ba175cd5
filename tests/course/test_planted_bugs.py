"""The planted bugs that have quick searches are found, and their correct classes pass.

`make tool ARGS=planted-bugs` checks all of them.
"""

import inspect

import pytest

from clusterlab import explore
from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.clients import linearizable
from clusterlab.core.node_support.hooks import NodeHooks
from clusterlab.core.spec import Read, Register, Write
from clusterlab.course.lab_21_bug_hunt import bugs as lab_21
from clusterlab.experiments.raft.models import (
    read_starts_early,
    timer_limits,
    two_clients,
    within_two_terms,
)
from clusterlab.experiments.raft.reads import ReadsLocally
from tests.course.planted_bugs.registry import all_bugs
from tools.bugs import planted

BUGS = all_bugs()
RELEASED = """
B1 B2 B3 B4 B5 B6 B7 B8 B13 B14 C1 C2 C3 D1 D2 D3 D4 D5 D8 D9 E1 E2 E3 E4 E5
F1 F2 F3 F4 F5 F6 F7 F8 F9 F10 H1 H2 H3 H4 H5 H6 J1 J2 J3 K1
L1 L2 L3 L4 L5 L6 L7
M1 P1 P2 P3 P4 P5a P5b P5c P6 P7 P8 P9 P10 P11 P12 P13 P14 P15 P16
R1 R2 R3 R4 R5 R6 R7 R8 R9 R10 R11 R12 R13 R14 R14b R15 R16 R17 R18 R19 R20 R21 R22 R23 R24 R24b
R25 R26 R27 R28 R29 R30 R31 R31b R32 R33 R34 R35 R36 R37 R38 R39 R40 R41 R42 R43 R44 R45 R45b R46
R47 R48 R48b R49 R50 R51 R52
S1 S2 S3 T1 T2 T3 T4 T5 T6 T7 T8 T9 T10 T11 T12
Y1 Y2 Y3 Y4 Y5 Y6
"""
QUICK = """
B3 B4 B7 B8 B13 C1 C2 D1 D4 E1 E2 E3 H5 J1 P1 P13 R1 R4 R5 R6 R10 R14 R17 R21 R23 R25 R31 R37 R40
Y2 Y6
"""
"""Bugs whose searches take less than half a second."""
SMALL = """
B4 B13 D4 E2 P1 P15 R1 R4 R5 R14 R17 R25 R31 R37 R40
"""
"""Bugs whose models have few states with the correct class."""
FIXED_BY_A_SUBCLASS = {"R12", "R13"}
"""Bugs whose correct class is derived from the broken one."""


def test_every_released_bug_is_registered_in_order() -> None:
    released = RELEASED.split()
    assert [name for name in BUGS if name in released] == released


def test_the_bug_hunt_cites_the_first_source_of_each_bug() -> None:
    known = {(bug.broken, bug.correct, bug.source.partition(";")[0]) for bug in BUGS.values()}
    groups = (
        lab_21.ELECTIONS,
        lab_21.REPLICATION,
        lab_21.COMMITS,
        lab_21.MONOTONICITY,
        lab_21.PAXOS,
    )
    assert {(bug.broken, bug.correct, bug.source) for group in groups for bug in group} <= known


def test_a_mutant_overrides_what_it_breaks_and_copies_nothing() -> None:
    for name in BUGS.keys() - FIXED_BY_A_SUBCLASS:
        broken = BUGS[name].broken
        assert broken.__bases__ == (BUGS[name].correct,), name
        own = {*vars(broken), *inspect.get_annotations(broken)} - {*vars(NodeHooks)}
        limit = {"H5": 2, "J2": 4, "P5c": 2, "P15": 11, "R33": 3, "R47": 2, "S1": 2}.get(name, 1)
        public = {member for member in own if not member.startswith("_")}
        assert len(public) == limit, f"{name} must override {limit} method or field, not {public}"


@pytest.mark.long
@pytest.mark.parametrize("name", QUICK.split())
def test_a_buggy_class_is_caught_by_its_property(name: str) -> None:
    mutant = BUGS[name]
    caught = mutant.search(mutant.broken, None)
    assert caught.property == mutant.caught_by
    assert caught.trace is not None
    assert not planted.is_longer(mutant, caught)


@pytest.mark.long
@pytest.mark.parametrize("name", SMALL.split())
def test_the_correct_class_passes_the_same_search(name: str) -> None:
    correct = BUGS[name].search(BUGS[name].correct, None)
    assert (correct.property, correct.trace) == (None, None)
    assert "the whole model" in correct.covered


# --- what their runs show ------------------------------------------------------------------------


@pytest.mark.long
def test_a_leader_may_read_too_early_even_without_a_rival() -> None:
    """It holds the write, and does not know yet that it is committed (R43)."""

    def too_early_or_two_leaders(state: GlobalState) -> bool:
        leaders = [node for node in state.having("role") if node.role == "leader"]
        return len(leaders) > 1 or read_starts_early(state)

    report = explore(
        two_clients(ReadsLocally),
        properties=linearizable(Register()),
        network="fifo",
        invoke=(("c1", Write(1)), ("c2", Read())),
        timers={**timer_limits(2), "TryAgain": 0},
        constraint=within_two_terms,
        prune=too_early_or_two_leaders,
    )
    assert report.property == "linearizable"
    assert report.trace is not None
    assert [note.data["data"] for note in report.trace.notes("leader")] == [1, 2]


def test_the_title_comes_from_the_docstring() -> None:
    title = "Never tells a member that it is suspected, so it can't refute the suspicion"
    assert (BUGS["M1"].title, BUGS["M1"].correct.__name__) == (title, "Swim")
