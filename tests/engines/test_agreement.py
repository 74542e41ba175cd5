"""Generated nodes behave the same in the simulator, the model checker, a replay and on Ray."""

import importlib
import subprocess
import sys
from pathlib import Path

import nbformat
import pytest

from tests.effort import scaled
from tests.engines.compare import Run, compare
from tests.engines.programs import STEPS, source
from tools.labs.client import client_of

ROOT = Path(__file__).parents[2]


@pytest.fixture
def module(tmp_path, monkeypatch):
    def load(seed):
        (tmp_path / f"generated_{seed}.py").write_text(source([seed]), encoding="utf-8")
        monkeypatch.syspath_prepend(tmp_path)
        return vars(importlib.import_module(f"generated_{seed}"))

    return load


def comparison(seeds):
    return f"""
import sys
sys.path.insert(0, {str(ROOT)!r})
from tests.engines.compare import compare
for seed in {list(seeds)}:
    compare(globals(), seed, live=True, checks_crashes=False)
print("all agree")
"""


@pytest.mark.extra(except_for=["1"])
@pytest.mark.parametrize("seed", range(scaled(24)))
def test_the_simulator_the_model_checker_and_replay_agree(module, seed):
    compare(module(seed), seed, checks_crashes=seed % 3 == 0)


@pytest.mark.parametrize("seed", range(100, 100 + scaled(40)))
def test_a_crash_after_any_step_finds_every_change_on_the_disk(module, seed):
    run = Run(module(seed), seed)
    run.in_cluster("sim", *((count, "ab"[count % 2]) for count in range(3, STEPS, 3)))


@pytest.mark.ray
@pytest.mark.long
def test_ray_agrees_for_classes_in_a_module(module):
    compare(module(200), 200, live=True, checks_crashes=False)


@pytest.mark.ray
@pytest.mark.extra
def test_ray_agrees_for_classes_in_a_script(tmp_path):
    seeds = range(300, 300 + scaled(16))
    (tmp_path / "program.py").write_text(source(seeds) + comparison(seeds), encoding="utf-8")
    command = [sys.executable, "program.py"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "all agree" in done.stdout, done.stderr[-5000:]


@pytest.mark.ray
@pytest.mark.extra
def test_ray_agrees_for_classes_in_a_notebook_cell_that_ran_twice(tmp_path):
    seeds = range(400, 400 + scaled(12))
    cells = [source(seeds), source(seeds), comparison(seeds)]
    notebook = nbformat.v4.new_notebook(cells=[*map(nbformat.v4.new_code_cell, cells)])
    client_of(notebook, timeout=800, resources={"metadata": {"path": tmp_path}}).execute()
    assert "all agree" in str(notebook.cells[-1].outputs)
