"""Checks that run in the notebook's own process, as they do in a browser."""

import sys

import pytest

from clusterlab import Acceptor
from clusterlab.exercises.catalog import answers, find_exercise, mistakes
from clusterlab.exercises.running import in_place
from clusterlab.exercises.source.stubs import reference_class
from clusterlab.protocols import convergent
from clusterlab.protocols.shared_storage import Storage
from clusterlab.runner import timeouts
from tests.exercises.answers import acceptor, acceptor_that_accepts


@pytest.mark.long
def test_the_verdicts_are_the_same_and_the_classes_are_put_back():
    exercise, answer = find_exercise("14/acceptor"), acceptor()
    ignores_its_promise = mistakes("14/acceptor")[0].answer
    before = {cls: dict(vars(cls)) for cls in (answer, Acceptor, ignores_its_promise)}
    assert in_place.check_in_place(exercise, answer).ok
    wrong = in_place.check_in_place(exercise, ignores_its_promise)
    assert wrong.property == "Agreement"
    assert wrong.trace.events
    assert {cls: dict(vars(cls)) for cls in before} == before
    assert reference_class(answer) is Acceptor


def test_calling_the_solution_is_reported_before_an_overridden_name():
    class UsesTheHook(Storage):
        def accepts_token(self, src, token):
            return token >= self.newest

        def on_write_block(self, src, m):
            super().on_write_block(src, m)

    verdict = in_place.check_in_place(find_exercise("09/fencing"), UsesTheHook)
    assert "can't call Storage.on_write_block" in verdict.sentence


def test_a_hidden_function_is_restored():
    before = convergent.latest_versions
    right, _ = answers("12/merge")
    assert in_place.check_in_place(find_exercise("12/merge"), right[0]).ok
    assert convergent.latest_versions is before


def test_an_infinite_loop_is_detected_by_counting_iterations(monkeypatch):
    def helper():
        for _ in range(997):
            pass

    def loops(self, src, m):
        while True:
            helper()

    monkeypatch.setattr(timeouts, "IN_BROWSER", True)
    verdict = in_place.check_in_place(find_exercise("14/acceptor"), acceptor_that_accepts(loops))
    assert "Your code doesn't terminate. It was stopped in loops, line " in verdict.sentence
    assert vars(sys)["monitoring"].get_tool(timeouts.MONITORING_TOOL_ID) is None
