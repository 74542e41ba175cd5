from contextlib import suppress
from typing import NamedTuple

import pytest

from clusterlab import volatile
from clusterlab._runtime.shipping import dumps_by_value
from clusterlab.core.errors import BadValue, NodeError
from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.recording import Recorder
from clusterlab.exercises.running.in_place import check_in_place
from clusterlab.exercises.unit_tests import with_handler_context
from clusterlab.protocols.dynamo.coordinator import Coordinator
from clusterlab.runner.timeouts import start_watchdog, stop_watchdog
from tests.exercises.answers import acceptor


class WaitsForW(Coordinator):
    def has_write_quorum(self, replicas):
        return len(set(replicas)) >= self.w


class WaitsForTwo(Coordinator):
    def has_write_quorum(self, replicas):
        return len(set(replicas)) >= 2


class Fails(Coordinator):
    def has_write_quorum(self, replicas):
        raise KeyError(replicas)


class StoresUnsupportedValue(Coordinator):
    def has_write_quorum(self, replicas):
        self.jobs = [(n for n in ())]
        return True


class NeverEnds(Coordinator):
    def has_write_quorum(self, replicas):
        while replicas:
            pass


def recorded(answer, *sizes):
    """Return a recorder with one call for each of these quorum sizes."""
    cls = type(answer.__name__, (answer,), {})  # a recorder changes the class
    recorder = Recorder(cls, ["has_write_quorum"])
    for w in sizes:
        with suppress(KeyError, AttributeError, BadValue, NodeError):
            with_handler_context(cls("n1", members=("n1", "n2", "n3"), w=w)).has_write_quorum(
                ("n1", "n2")
            )
    return recorder


def test_calls_that_differ_only_in_configuration_are_both_recorded():
    recorder = recorded(WaitsForW, 2, 3)
    assert len(recorder.calls) == 2
    assert recorder.same(WaitsForW)
    assert not recorder.same(WaitsForTwo)


def test_a_failed_call_never_matches_a_successful_one():
    for fails, error in ((Fails, "KeyError"), (StoresUnsupportedValue, "BadValue")):
        recorder = recorded(fails, 2)
        assert [call.outcome for call in recorder.calls.values()] == [error]
        assert recorder.same(fails)
        assert not recorder.same(WaitsForTwo)


@pytest.mark.long
def test_a_class_that_loops_forever_does_not_match():
    start_watchdog()
    try:
        assert not recorded(WaitsForTwo, 2).same(NeverEnds)
    finally:
        stop_watchdog()


def test_a_recorded_class_can_still_be_sent_to_another_process():
    cls = type("Recorded", (WaitsForW,), {})
    Recorder(cls, ["has_write_quorum"])
    assert b"Recorded" in dumps_by_value(cls)


class Misspells(Coordinator):
    def has_write_quorum(self, replicas):
        return len(replicas) >= self.ww


class AssignsMisspelledField(Coordinator):
    def has_write_quorum(self, replicas):
        self.aksed = 1


class UsesUndeclaredField(Coordinator):
    def has_write_quorum(self, replicas):
        return self.asked < 100


class Counts(UsesUndeclaredField):
    asked: int = volatile(0)


class FailsOtherwise(Coordinator):
    def has_write_quorum(self, replicas):
        return {}["n9"]


def test_an_exception_matches_only_one_with_the_same_cause():
    raising = (Misspells, AssignsMisspelledField, UsesUndeclaredField, Fails, FailsOtherwise)
    for answer in raising:
        recorder = recorded(answer, 2)
        assert [other for other in (*raising, Counts) if recorder.same(other)] == [answer]


@pytest.mark.extra
def test_an_exception_outside_the_exercises_methods_is_no_known_mistake():
    class Misspelled(acceptor()):
        def on_message(self, src, m):
            super().on_message(src, m)
            if self.accepted:
                self.acepted  # noqa: B018

    exercise = find_exercise("14/acceptor")
    verdict = check_in_place(exercise._replace(tests=(), checks=exercise.checks[:1]), Misspelled)
    assert "acepted" in verdict.sentence
    assert not verdict.mistake


def test_correct_calls_are_no_evidence_of_a_known_mistake():
    """The test fails for another reason, and its one call is also that of many wrong answers."""

    class Unrelated(NamedTuple):
        description: str = "something else holds"

        def problem(self, answer, *, settles=True):
            return exercise.tests[0].problem(answer, settles=settles) or "It doesn't."

    exercise = find_exercise("14/acceptor")
    verdict = check_in_place(exercise._replace(tests=(Unrelated(),), checks=()), acceptor())
    assert "It doesn't." in verdict.sentence
    assert not verdict.mistake
