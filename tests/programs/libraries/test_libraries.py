"""Public libraries run unmodified, and the fuzzer's findings also occur on real sockets."""

import subprocess
import sys
from dataclasses import replace
from importlib import import_module
from pathlib import Path

import pytest

from clusterlab import Cluster, Faults, fuzz_model
from clusterlab.fuzz import run_seed

pytestmark = pytest.mark.long
HERE = Path(__file__).parent
SHORT_WITHOUT_CRASHES = Faults(crashable=0, fault_phase_ms=500)
FINDINGS = [
    ("kademlia_dht", "kademlia_on_loopback.py", "ValueError", "biggest = max("),
    (
        "swim_membership",
        "swim_on_loopback.py",
        "AssertionError",
        "assert clock <= self._next_clock",
    ),
]


def adapter(name):
    return import_module(f"tests.programs.libraries.{name}")


def test_kademlia_finds_a_value_after_its_writer_has_crashed():
    with Cluster(adapter("kademlia_dht").Kademlia.group(3)) as cluster:
        for client, server in ("c1", "n1"), ("c2", "n2"):
            cluster.add_client(cluster.trace.nodes[0].default_client(client, (server,)))
        cluster.run(500)
        cluster.put("x", "X", client="c1")
        cluster.kill("n1")
        assert cluster.get("x", client="c2") == "X"


def test_swim_converges_after_network_faults():
    model = replace(adapter("swim_membership").MODEL, faults=SHORT_WITHOUT_CRASHES)
    fuzz_model(model, range(1)).require()


def test_a_store_on_pyro_is_linearizable():
    model = replace(adapter("pyro_store").MODEL, faults=Faults(fault_phase_ms=500))
    fuzz_model(model, range(1)).require()
    assert run_seed(model, seed=0).operations["ok"] > 10


@pytest.mark.extra(except_for=["swim"])
@pytest.mark.parametrize(("name", "script", "error", "line"), FINDINGS, ids=["kademlia", "swim"])
def test_the_fuzzer_finds_the_error_that_real_sockets_show(name, script, error, line):
    report = fuzz_model(adapter(name).MODEL, range(30), until_violation=True)
    assert not report.determinism_problems
    real = subprocess.run(
        [sys.executable, HERE / script], capture_output=True, text=True, timeout=300, check=False
    )
    for text in report.run.violation.explanation, real.stderr:
        assert error in text
        assert line in text
