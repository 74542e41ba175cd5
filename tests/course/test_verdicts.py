"""Plausible answers whose mistake shows only with more nodes, a restart or a repeated failure."""

from dataclasses import replace

import pytest

from clusterlab import durable, volatile
from clusterlab.course.lab_13_convergence.answers import WithVersionVector
from clusterlab.exercises.catalog import exercises
from clusterlab.exercises.evaluation import evaluate
from clusterlab.protocols.election import Bully, LeaseCandidate
from clusterlab.protocols.membership import Swim
from clusterlab.protocols.membership.swim import ALIVE, MemberUpdate
from clusterlab.protocols.monitoring.collector import Collector
from clusterlab.protocols.raft.reads import ReadIndex
from clusterlab.protocols.systems.controller import Controller
from clusterlab.runner.timeouts import stop_watchdog


def verdict_of(name, answer):
    """Check a subclass of the answer, because checking changes the class."""
    try:
        copy = type(answer.__name__, (answer,), {})
        return evaluate(exercises()[name], copy, lambda text: None, search_s=0)
    finally:
        stop_watchdog()


class CreatesEachPodOnce(Controller):
    created: set = volatile(set())

    def reconcile(self, replicas, pods):
        names = [f"{self.app}-{number}" for number in range(replicas)]
        for name in names:
            if name not in pods and name not in self.created:
                self.created.add(name)
                self.create(name)
        for name in pods:
            if name not in names:
                self.delete(name)


class KnowsOnlyTwoCandidates(LeaseCandidate):
    def may_acquire(self):
        return self.record.name not in ("n1", "n2") or self.now_ms - self.seen_ms >= self.lease_ms


class CountsInMemory(Swim):
    mine: int = volatile(0)

    def handle_update(self, update):
        if update.member != self.id:
            super().handle_update(update)
        elif update.state != ALIVE and update.incarnation >= self.mine:
            self.mine += 1
            self.incarnation = self.mine
            self.apply_update(MemberUpdate(self.id, self.mine, ALIVE))


class MistakesZeroForNone(Collector):
    def is_ready(self, line):
        return super().is_ready(line if line.received else replace(line, received=None))


class ReadsAtOnce(ReadIndex):
    def may_read(self):
        return True


class StatusWithArgument(Bully):
    def status(self, other):
        return other > self.id


class StatusAsText(Bully):
    def status(self):
        return self.role

    def on_election(self, src, m):
        if self.status() == "leader":
            self.start_election()


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "answer", "message"),
    [
        ("24/controller", CreatesEachPodOnce, "repeatedly fails"),
        ("08/lease", KnowsOnlyTwoCandidates, "n3 holds the lease"),
        ("04/suspicion", CountsInMemory, "a crash and a restart"),
        ("19/merge", MistakesZeroForNone, "sent=0"),
        ("17/read-index", ReadsAtOnce, "may_read() should return False"),
        ("08/bully", StatusWithArgument, "`status` is a method that every node has"),
        ("08/bully", StatusAsText, "`status` is a method that every node has"),
    ],
)
def test_a_wrong_answer_is_rejected_with_its_cause(name, answer, message):
    verdict = verdict_of(name, answer)
    assert not verdict.ok
    assert message in verdict.sentence


@pytest.mark.long
def test_a_set_may_share_fields_of_its_own():
    class Unannotated(WithVersionVector):
        replicated_fields = ("held", "known")

    verdict = verdict_of("13/set", Unannotated)
    assert verdict.ok, verdict.sentence


def test_a_shared_field_of_a_set_must_be_durable():
    class Forgetful(WithVersionVector):
        held: set = volatile(set())

    assert "a crash loses no update" in verdict_of("13/set", Forgetful).sentence
