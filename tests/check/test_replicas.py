"""A node that implements `replica_state` gets the invariants of a replicated log, and the views."""

from dataclasses import dataclass, replace

import pytest

from clusterlab import (
    Cluster,
    Message,
    Node,
    Raft,
    ReplicaState,
    ScenarioError,
    Timer,
    explore,
    fuzz_model,
    volatile,
)
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.fuzz import targets
from clusterlab.fuzz.run import runner_for


class Next(Timer):
    pass


class Scripted(Node):
    """Goes through a fixed list of replica states."""

    script: tuple
    position: int = volatile(0)

    def on_start(self):
        self.set_timer(Next(), 10)

    def on_next(self, t):
        if self.position + 1 < len(self.script):
            self.position += 1
            self.set_timer(Next(), 10)

    def replica_state(self):
        return self.script[self.position]


@dataclass(frozen=True)
class Accepted:
    value: str
    ballot: tuple


class Add(Message):
    client: str


def follower(*log, commit=0, **more):
    return ReplicaState("follower", 1, log, commit, **more)


def leader(epoch, **more):
    return ReplicaState("leader", epoch, **more)


IDLE = follower()
A, B = (1, "a"), (1, "b")

CASES = {
    "two leaders, one after the other": ("OneLeaderPerEpoch", [leader(1), IDLE], [IDLE, leader(1)]),
    "leaders of different epochs": (None, [leader((1, "n1"))], [leader((1, "n2"))]),
    "leaders of different groups": (None, [leader(1, group="x")], [leader(1, group="y")]),
    "two commands in one epoch": ("LogsMatch", [follower(A), IDLE], [IDLE, follower(B)]),
    "an uncommitted entry is overwritten": (None, [follower(A), follower((2, "b"))], [IDLE]),
    "entries without epochs differ": (None, [follower(Add("c1"))], [follower(Add("c2"))]),
    "a committed entry is removed": ("CommittedEntriesStay", [follower(A, commit=1), IDLE], [IDLE]),
    "a committed entry is replaced": (
        "CommittedEntriesStay",
        [follower(A, commit=1), follower((2, "b"), commit=1)],
        [IDLE],
    ),
    "a committed entry is compacted": (
        None,
        [follower(A, B, commit=2), follower(B, commit=2, snapshot_index=1)],
        [follower(A, B, commit=2)],
    ),
    "a committed entry is accepted again": (
        None,
        [
            follower(Accepted("a", (1, "n1")), commit=1),
            follower(Accepted("a", (2, "n2")), commit=1),
        ],
        [IDLE],
    ),
    "a compacted entry is contradicted": (
        "ReplicasAgree",
        [follower(A, commit=1), follower(commit=1, snapshot_index=1)],
        [IDLE, IDLE, follower((2, "b")), follower((2, "b"), commit=1)],
    ),
    "a hole is filled with another command": (
        "ReplicasAgree",
        [follower(A, B, commit=2)],
        [ReplicaState("follower", 1, {2: B}, 2), ReplicaState("follower", 1, {1: B, 2: B}, 2)],
    ),
    "the commit index is ahead of the log": (None, [follower(A, commit=3)], [follower(None, B)]),
}


def scripted(*scripts):
    return [Scripted(f"n{n}", script=tuple(script)) for n, script in enumerate(scripts, 1)]


@pytest.mark.parametrize("case", CASES)
def test_both_checkers_apply_the_invariants_without_being_asked(case):
    violated, *scripts = CASES[case]
    assert explore(scripted(*scripts), check_determinism=False).property == violated
    run = runner_for(Model(lambda: scripted(*scripts), faults=Faults(fault_phase_ms=0))).run(
        0, schedule=[]
    )
    assert [violation.property for violation in run.violations] == ([violated] if violated else [])


def test_a_log_in_memory_may_vanish_in_a_crash():
    assert explore(scripted([IDLE, follower(A, commit=1)]), crashes=1).ok


class Exposed(Raft):
    def status(self):
        return {"label": "mine"}

    def replica_state(self):
        return ReplicaState(self.role, self.current_term, self.log, self.commit_index)


@pytest.mark.long
def test_a_vote_that_is_not_persisted_gives_two_leaders():
    class Forgetful(Exposed):
        voted_for: str | None = volatile(None)

    report = explore(
        Forgetful.group(3), crashes=1, timers=2, constraint=lambda n: n.current_term <= 1
    )
    assert report.property == "OneLeaderPerEpoch"


@pytest.mark.long
def test_correct_raft_has_no_false_positives():
    model = replace(
        targets.TARGETS["raft"].models(Exposed)[0],
        faults=Faults(fault_phase_ms=1000, tolerated_failures=1),
    )
    assert not fuzz_model(model, range(3), check_determinism=False).violations


def test_the_leader_is_known_even_if_status_has_no_role():
    with Cluster(Exposed.group(3), engine="sim") as cluster:
        name = cluster.run_until_leader()
        assert cluster.status(name) == {"role": "leader", "epoch": 1, "label": "mine"}


def test_the_leader_with_the_highest_ballot_wins_a_tie_between_rounds():
    with Cluster(scripted([leader((1, "n1"))], [leader((1, "n2"))]), engine="sim") as cluster:
        assert cluster.run_until_leader() == "n2"


def test_the_log_is_drawn_with_its_epochs_and_commit_point():
    (node,) = scripted([follower(Accepted("a", (4, "n1")), commit=3, snapshot_index=2)])
    (log,) = node.drawing()
    assert (log.committed, log.start, log.term(log.entries[0])) == (3, 2, 4)


@pytest.mark.parametrize(
    ("state", "advice"),
    [
        ("leader", "Return a ReplicaState"),
        (ReplicaState("follower", 1, {0: A}), "slot \\+ 1"),
        (ReplicaState("follower", 1, [], None), "use 0"),
    ],
)
def test_an_invalid_state_is_refused_with_the_fix(state, advice):
    with pytest.raises(ScenarioError, match=advice):
        explore(scripted([state]))
