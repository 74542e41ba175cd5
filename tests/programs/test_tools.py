"""The rest of clusterlab works on programs, or says why it can't."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from clusterlab import Cluster, OperationUnknown, Trace, deep_search, explore, fuzz_model
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Kill
from clusterlab.fuzz import run_seed
from clusterlab.fuzz.run import runner_for
from clusterlab.replay.replay import replay
from tests.programs.stores import CORRECT, FORGETFUL, Gossip

SERVERS = Gossip.group(2)
SEEDS = range(6)


@pytest.fixture
def cluster():
    with Cluster(SERVERS) as started:
        started.add_client(SERVERS[0].default_client("c1", ("n1",)))
        started.run(20)
        started.put("x", 1)
        yield started


def test_faults_reach_the_program(cluster):
    for fault, repair in (cluster.kill, cluster.restart), (cluster.pause, cluster.resume):
        fault("n1")
        with pytest.raises(OperationUnknown):
            cluster.get("x")
        repair("n1")
        assert cluster.get("x") == 1
    assert (cluster.roles()["n1"], cluster.state("n1")["exposed"]["keys"]) == ("leader", {"x"})


def test_a_rewound_run_can_take_another_path(cluster):
    before_ms = cluster.now_ms
    for value in (2, 3):
        cluster.run(10)
        cluster.put("y", value)
        assert cluster.get("y") == value
        cluster.rewind(before_ms)
    assert (cluster.get("x"), cluster.get("y")) == (1, None)


def test_a_run_continues_after_its_processes_have_ended(cluster):
    SERVERS[0].program.close()
    assert cluster.get("x") == 1


def test_a_saved_trace_loads_and_replays(cluster, tmp_path):
    cluster.kill("n1")
    cluster.restart("n1")
    cluster.run(100)
    loaded = Trace.load(cluster.trace.save(tmp_path / "run.jsonl"))
    assert list(loaded) == list(cluster.trace)
    assert loaded.of("deliver")
    assert replay(loaded, cluster.trace.nodes).ok


def test_the_views_show_a_program(cluster, tmp_path):
    from clusterlab import save_html, show, watch

    cluster.run(100)
    show(cluster.trace).close()
    save_html(cluster.trace, tmp_path / "replay.html")
    assert "UdpData" in (tmp_path / "replay.html").read_text(encoding="utf-8")
    view = watch(cluster)
    assert cluster.get("x") == 1
    view.close()


def test_the_model_checker_and_ray_refuse():
    with pytest.raises(ScenarioError, match=r"Store n1 is an ordinary program.*Use `fuzz_model`"):
        explore(CORRECT)
    with pytest.raises(ScenarioError, match="Gossip n1 runs only in the simulator"):
        Cluster(SERVERS, engine="ray")


@pytest.mark.long
def test_the_fuzzer_finds_lost_writes_only_in_the_forgetful_store():
    fuzz_model(CORRECT, range(1)).require()
    report = fuzz_model(FORGETFUL, SEEDS, until_violation=True, check_determinism=False)
    assert report.run.violation.property == "linearizable"
    assert run_seed(CORRECT, seed=report.seed).violation is None


@pytest.mark.extra
def test_workers_do_not_change_the_result():
    alone, together = (fuzz_model(FORGETFUL, SEEDS, workers=count) for count in (1, 2))
    assert not alone.ok
    assert list(together.run.trace) == list(alone.run.trace)


@pytest.mark.extra
def test_the_deep_search_runs_without_the_model_checker():
    assert deep_search(CORRECT, runs=3).ok
    assert deep_search(FORGETFUL, runs=12).run.violation.property == "linearizable"


@pytest.mark.long
def test_the_command_line_checks_and_explains_a_program(command, tmp_path):
    seed = str(fuzz_model(FORGETFUL, SEEDS, until_violation=True, check_determinism=False).seed)
    name = "tests.programs.stores:FORGETFUL"
    only = ["--first-seed", seed, "--seeds", "1", "--workers", "1"]
    checked = command("check", name, *only, "--shrink", "--save", str(tmp_path), code=1)
    assert "linearizab" in checked
    assert any(tmp_path.glob("*shortest*"))
    printed = command("debug", name, "--seed", seed, "--full", code=1)
    steps, _, report = printed.partition("Linearizability is violated")
    assert " receives " in steps
    assert "n1" in report
    assert report.count("Faults in seed") == 1


USERS_TEST = """
import pytest
from clusterlab import Faults, Put, fuzz_model
from clusterlab.programs import Program

class InMemory(Program):
    def run(self):
        self.data = {}
    def perform(self, op):
        if isinstance(op, Put):
            self.data[op.key] = op.value
            return None
        return self.data.get(op.key)

@pytest.mark.parametrize("crashable", [0, 1])
def test_store(crashable):
    faults = Faults(crashable=crashable, fault_phase_ms=1_000)
    model = InMemory.model(1, clients=1, faults=faults)
    fuzz_model(model, range(4), until_violation=True).require()
"""


@pytest.mark.extra(except_for=["prepend"])
@pytest.mark.long
@pytest.mark.parametrize("mode", ["prepend", "importlib"])
def test_require_works_on_an_adapter_in_a_test_module(tmp_path, mode):
    output = run_pytest(tmp_path, USERS_TEST, mode)
    assert "1 failed, 1 passed" in output
    assert "linearizab" in output


@pytest.mark.extra
@pytest.mark.parametrize(("fix", "result"), [("", "1 failed"), ("self.log.flush()", "1 passed")])
def test_the_manuals_test_passes_only_after_the_fix(tmp_path, fix, result):
    page = (Path(__file__).parents[2] / "docs" / "programs.md").read_text(encoding="utf-8")
    server, adapter, test = re.findall(r"```python\n(.*?)```", page, re.DOTALL)[:3]
    fixed = server.replace("self.data[key] = value", f"self.data[key] = value; {fix}")
    source = fixed + adapter.partition("with Cluster")[0] + test.replace("range(20)", "range(2)")
    assert result in run_pytest(tmp_path, source)


def run_pytest(tmp_path, source, mode="prepend"):
    (tmp_path / "checks").mkdir()
    (tmp_path / "checks" / "test_store.py").write_text(source)
    options = ["-q", "-W", "error", f"--import-mode={mode}", "--disable-plugin-autoload"]
    done = subprocess.run(
        [sys.executable, "-P", "-m", "pytest", *options],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert not done.stderr
    return done.stdout


def test_the_fuzzer_crashes_a_programs_only_server():
    runner = runner_for(Gossip.model(1))
    schedules = [runner.fault_schedule(seed, ("n1",), ("c1",))[1] for seed in SEEDS]
    assert any(isinstance(fault, Kill) for schedule in schedules for _, fault in schedule)
