"""The deep search holds messages across a restart, and so finds numbers that start again."""

from dataclasses import replace

import pytest

from clusterlab import deep_search
from clusterlab.core.faults import DuplicateMessage, HoldMessage, Kill, Skew
from clusterlab.fuzz import run_seed
from clusterlab.fuzz.guided.search import restart_seeds
from clusterlab.fuzz.guided.seeds import is_restart_seed
from clusterlab.fuzz.report import details_of
from clusterlab.fuzz.targets import find_models
from tests.fuzz.restart_bugs import CarefulGateway, Gateway, gateway_model


def runs(model, count):
    return (run_seed(model, seed=seed) for seed in restart_seeds([model], count, 0))


def first_violation(model, count):
    return next((run.violation.property for run in runs(model, count) if run.violation), None)


@pytest.mark.long
def test_a_follower_that_confirms_a_round_of_an_earlier_term_is_found():
    model = find_models("tests.fuzz.restart_bugs:ConfirmsOldRounds")[0]
    assert first_violation(model, 5) == "ReadIsConfirmed"
    only_the_clients = replace(model, properties=())
    assert first_violation(only_the_clients, 30) == "linearizable"


@pytest.mark.long
def test_the_built_in_read_index_passes():
    model = find_models("clusterlab.protocols.raft.reads:ReadIndex")[0]
    assert first_violation(model, 5) is None


@pytest.mark.parametrize("without", [(), (DuplicateMessage, Skew)])
def test_a_gateway_that_reuses_its_tickets_is_found_with_only_the_allowed_faults(without):
    found = list(runs(gateway_model(Gateway, without=without, crashable=["gateway"]), 20))
    assert any(run.violation for run in found)
    faults = [fault for run in found for _, fault in run.schedule]
    assert not any(isinstance(fault, without) for fault in faults)
    assert {fault.node for fault in faults if isinstance(fault, Kill)} == {"gateway"}


@pytest.mark.long
def test_the_deep_search_finds_the_gateway_and_explains_it():
    report = deep_search(gateway_model(Gateway), 8, model_check=False)
    assert is_restart_seed(report.seed)
    assert "restarts" in str(report.diagnose())


@pytest.mark.long
def test_a_gateway_that_saves_its_tickets_passes():
    report = deep_search(gateway_model(CarefulGateway), 20, model_check=False)
    assert report.ok
    assert "Stale replies: 10 more runs" in details_of(report)


@pytest.mark.parametrize(
    "faults",
    [
        {"links": "fifo"},
        {"failures": "crash-stop"},
        {"crashable": 0},
        {"without": (HoldMessage,)},
    ],
    ids=str,
)
def test_a_model_without_restarts_or_late_messages_gets_no_such_runs(faults):
    assert not list(restart_seeds([gateway_model(Gateway, **faults)], 4, 0))
