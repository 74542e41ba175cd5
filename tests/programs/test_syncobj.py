"""The fuzzer finds pysyncobj's lost write, the shrinker explains it, and a one-line fix ends it."""

import socket
from dataclasses import replace
from importlib import import_module

import pytest

from clusterlab import Network, fuzz_model
from clusterlab.course.lab_31_testing_real_software.library import (
    PrivateCopy,
    applied_entries_stay,
    syncobj_model,
)
from clusterlab.fuzz import run_seed, shrink_run
from clusterlab.fuzz.diagnosis import diagnose_shrunk

CONDITION = "leaderCommitIndex > self.__raftCommitIndex:"
FAULTY_LINE = ">  1033                 self.__raftCommitIndex = min(leaderCommitIndex,"


@pytest.mark.long
def test_the_lost_write_is_found_shrunk_and_fixed(tmp_path):
    model, seeds = syncobj_model(), range(2_000, 2_020)
    run = fuzz_model(model, seeds, until_violation=True, check_determinism=False).run
    assert run.violation.property == "AcknowledgedWritesAreKept"

    shrunk = shrink_run(model, run)
    assert len(shrunk.schedule) <= 2 < len(run.schedule)
    assert FAULTY_LINE in str(diagnose_shrunk(model, run, shrunk))
    black_box = run_seed(syncobj_model(properties=()), seed=run.seed, schedule=shrunk.schedule)
    assert black_box.violation.property == "linearizable"

    copy = PrivateCopy(tmp_path)
    copy.replace(f"if {CONDITION}", f"if 'prevLogIdx' in message and {CONDITION}")
    fixed = syncobj_model(import_from=[copy.folder])
    assert run_seed(fixed, seed=run.seed).ok
    assert run_seed(fixed, seed=run.seed, schedule=shrunk.schedule).ok

    strict = syncobj_model(import_from=[copy.folder], properties=[applied_entries_stay])
    slow = replace(strict, network=Network(delay_ms=(10, 30)))  # the second bug survives the fix
    report = fuzz_model(slow, range(2, 25), until_violation=True, check_determinism=False)
    assert report.run.violation.property == "AppliedEntriesStay"


def test_importing_the_adapter_leaves_the_socket_module_working():
    import_module("clusterlab.course.lab_31_testing_real_software.syncobj_adapter")
    assert socket.inet_ntop(socket.AF_INET, bytes([127, 0, 0, 1])) == "127.0.0.1"
