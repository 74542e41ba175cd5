"""Each case in the folder calls gives the same result in a simulated node as in Python on Linux."""

import os
import pickle
import subprocess
import sys
from pathlib import Path

import pytest

from tests.programs.calls import cases
from tests.programs.harness import Nodes, workers

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the simulator follows Linux")


@pytest.fixture(scope="module")
def real(tmp_path_factory):
    folder = tmp_path_factory.mktemp("real")
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[2])}
    command = [sys.executable, "-m", cases.__name__]
    streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL}
    subprocess.run(command, cwd=folder, env=environment, check=True, timeout=120, **streams)
    return pickle.loads((folder / cases.RESULTS).read_bytes())  # noqa: S301


@pytest.mark.long
@pytest.mark.parametrize("name", cases.CASES)
def test_a_call_behaves_as_on_linux(real, name):
    assert Nodes(cases.__name__).call("n1", cases.run, name) == real[name]


@pytest.mark.long
def test_the_cases_repeat_in_a_new_process():
    nodes = Nodes(cases.__name__)
    for name in cases.CASES:
        nodes.call("n1", cases.run, name)
    workers(cases.__name__)[0].program.repeat_in_new_process("n1")
