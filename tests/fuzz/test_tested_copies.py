"""If an invariant tests a copy of a node, the report shows that call and the user's code."""

from dataclasses import replace

import pytest

from clusterlab import Faults, Model, Node, always, durable, explore, fuzz_model
from clusterlab.fuzz.targets import find_models
from clusterlab.protocols.crdt import VectorSet
from clusterlab.protocols.two_phase_commit import Coordinator, Decision


class ForgetsPresumedAbort(Coordinator):
    def on_ask(self, src, m):
        if m.trip not in self.voted:
            self.send(src, Decision(m.trip, self.decided.get(m.trip, False)))


class KeepsOwnAdds(VectorSet):
    def merge(self, held, known, apart=frozenset()):
        newer = {name for name, number in known.items() if number > self.known.get(name, 0)}
        kept = {pair for pair in self.held if pair[1].split(":")[0] not in newer}
        super().merge(held, known, apart)
        self.held |= kept


def first_failure(cls):
    models = find_models(f"{__name__}:{cls.__name__}")
    reports = (fuzz_model(models, [seed], check_determinism=False) for seed in range(20))
    return next(report for report in reports if report.violation)


@pytest.mark.long
def test_a_handler_that_only_a_script_runs_is_shown_instead_of_the_runs_code():
    text = str(first_failure(ForgetsPresumedAbort).diagnose())
    assert "tests a copy of " in text
    assert "on_ask(src=" in text
    assert "self.decided.get(m.trip, False)" in text
    assert "In its place, Coordinator would " in text
    assert "\nStep " not in text


@pytest.mark.long
def test_a_law_of_merge_is_one_short_line_and_shows_the_merge():
    report = first_failure(KeepsOwnAdds)
    assert report.explanation.startswith("merging the states of ")
    assert len(report.explanation) < 200
    assert "self.held |= kept" in str(report.diagnose())


class Tally(Node):
    count: int = durable(0)

    def add(self, amount):
        self.count += amount + 1

    def is_empty(self):
        return self.count == 0


def adds_up(state):
    copy = state["a"].copy()
    copy.add(2)
    return copy.count == 2


OWN = Model([Tally("a")], properties=always("AddsUp", adds_up), faults=Faults(fault_phase_ms=10))


def test_a_users_own_invariant_shows_its_call_in_either_search():
    fuzzed = fuzz_model(OWN, [0])
    explored = replace(fuzzed, violations=[], run=None, counterexample=explore(OWN))
    for text in map(str, (fuzzed.diagnose(), explored, explored.diagnose())):
        assert "AddsUp tests a copy of a, so this call is not a step of the run:" in text
        assert "add(amount=2)\n  It changes count from 0 to 3." in text
        assert "self.count += amount + 1" in text


def test_a_method_that_only_reads_the_node_is_no_test_of_a_copy():
    model = replace(OWN, properties=always("Full", lambda state: not state["a"].is_empty()))
    assert "a copy" not in str(fuzz_model(model, [0]).diagnose())
