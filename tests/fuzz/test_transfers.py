"""A check of a Raft with leadership transfer notices if no transfer ever succeeds."""

from dataclasses import replace

import pytest

from clusterlab.fuzz import run_seed
from clusterlab.fuzz.targets import find_models


def violated(target, size=None):
    model = find_models(target, size=size)[0]
    run = run_seed(replace(model, faults=replace(model.faults, fault_phase_ms=500)), seed=0)
    return [violation.property for violation in run.violations]


@pytest.mark.long
@pytest.mark.parametrize("name", ["PreVotesOnTimeoutNow", "SendsNoTimeoutNow"])
def test_a_transfer_that_never_succeeds_is_a_violation(name):
    assert violated(f"tests.fuzz.restart_bugs:{name}") == ["TransferSucceeds"]


@pytest.mark.parametrize("size", [1, 2, 3])
def test_production_raft_passes_even_if_it_has_no_server_to_transfer_to(size):
    assert violated("raft-production", size) == []
