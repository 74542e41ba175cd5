"""Lab 13's runs come out differently without the rules that explain them."""

from itertools import product

import pytest

from clusterlab import Network
from clusterlab.experiments.convergence import likes, messages, sets
from clusterlab.protocols.crdt import GrowOnlyCounter
from tests.labs.controls.lab_runs import run_cells


def test_each_of_the_three_merges_violates_exactly_one_law():
    for law, kind in enumerate((likes.AddsUp, likes.TakesTheirs, likes.DistrustsJumps)):
        merge = kind.group(2)[0].merge_values
        holds = [
            (
                merge(a, a) == a,
                merge(a, b) == merge(b, a),
                merge(merge(a, b), c) == merge(a, merge(b, c)),
            )
            for a, b, c in product(range(4), repeat=3)
        ]
        assert [all(column) for column in zip(*holds, strict=True)] == [n != law for n in range(3)]


def test_the_slow_clock_is_what_loses_the_tea(monkeypatch):
    def tea():
        table = run_cells("13", 'run_experiment("add-and-remove"').shown
        return next(row for row in str(table).splitlines() if "LWW" in row).split()[-1]

    assert tea() == "absent"
    monkeypatch.setattr(sets, "SLOW_MS", 0)
    assert tea() == "present"


def counts(row):
    run = messages.CrdtBandwidth.compared[row]
    experiment = messages.CounterReplicationRun(run.name, run.node, **run.options)
    experiment.run(engine="sim")
    return set(experiment.shown)


@pytest.mark.extra
def test_operations_are_wrong_only_because_of_the_network(monkeypatch):
    assert counts(0) - {200}
    monkeypatch.setattr(messages.CounterReplicationRun, "network", Network(delay_ms=(5, 15)))
    assert counts(0) == {200}


@pytest.mark.extra
def test_deltas_are_right_only_because_of_the_occasional_full_state(monkeypatch):
    assert counts(3) == {200}
    propagate = GrowOnlyCounter.propagate

    def only_deltas(self, others, before=None):
        if before is not None:
            propagate(self, others, before)

    monkeypatch.setattr(GrowOnlyCounter, "propagate", only_deltas)
    assert counts(3) - {200}
