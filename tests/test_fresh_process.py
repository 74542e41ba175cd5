"""Programs in a process of their own: they load no more than they need, and all print the same."""

import io
import os
import subprocess
import sys
from contextlib import redirect_stdout
from pathlib import Path

import pytest

ROOT = Path(__file__).parent.parent
WIDGETS = ("anywidget", "ipywidgets", "traitlets")


def printed(program: str, **environment: str) -> str:
    """The output of a program in a new process; warnings are errors."""
    command = [sys.executable, "-W", "error", "-c", program]
    environment = {**os.environ, **environment}
    done = subprocess.run(
        command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout


@pytest.mark.long
@pytest.mark.parametrize(
    ("program", "late"),
    [
        (
            "import clusterlab",
            ("ray", "plotly", "networkx", "numpy", "IPython", "asyncio", *WIDGETS),
        ),
        ("import clusterlab.live", ("ray",)),
        ("import clusterlab.views, clusterlab.views.page", WIDGETS),
        (
            "from clusterlab.exercises.catalog import find_exercise; find_exercise('19/alarm')",
            ("clusterlab.experiments.catalog",),
        ),
        (
            "import clusterlab as c; c.run_experiment('raft-figure-8', quiet=True, engine='sim')",
            ("clusterlab.experiments.raft.storage", "clusterlab.real", "clusterlab.design"),
        ),
        (
            "import clusterlab.histories.linearizability as a; a.check_linearizability([], None)",
            ("clusterlab.views",),
        ),
        (
            "from clusterlab.notebook.overview import overview; overview()",
            ("clusterlab.course", "clusterlab.exercises", "clusterlab.views", "clusterlab.sim"),
        ),
        (
            "from clusterlab.cli.system_checks import diagnose; diagnose()",
            ("ray", "jupyterlab", "ipykernel", "plotly", "anywidget"),
        ),
    ],
)
def test_nothing_loads_before_it_is_needed(program: str, late: tuple[str, ...]) -> None:
    loaded = f"{program}\nimport sys, threading\nprint({{*{late}}} & {{*sys.modules}})"
    assert printed(f"{loaded}\nprint(threading.active_count())") == "set()\n1\n"


@pytest.mark.long
@pytest.mark.extra(except_for=["checker"])
@pytest.mark.parametrize(
    "program",
    [
        pytest.param(
            """
from clusterlab.core.values import encode
from clusterlab.fuzz import run_seed
from clusterlab.fuzz.targets import TARGETS
from tests.sim.gossip import gossip
print(encode({"b", "a", 3, 1, None, ("x", 1), 2.5, True}))
print(gossip(7).trace.digest())
for name in ("raft", "paxos"):
    print(run_seed(TARGETS[name].models()[1], seed=5).trace.digest())
""",
            id="simulator",
        ),
        pytest.param(
            """
from clusterlab.check.explore import explore
from clusterlab.check.properties import always
from tests.check.test_determinism import *
from tests.check.example_nodes import Bump, relays
low = always("Low", lambda world: all(node.best < 3 for node in world.nodes))
bounds = {"network": "multiset", "timers": 2, "invoke": [("a", Bump())]}
found = explore(relays(), **bounds)
print(found.states, found.transitions, found.depth)
print(*explore(relays(), properties=low, **bounds).path)
for kind in (SetOrder, SetPop, SortsFirst):
    print(*check_determinism(kind, POKE * 2))
""",
            id="checker",
        ),
        pytest.param(
            """
from clusterlab.core.spec import KeyValue
from clusterlab.histories.linearizability import check_linearizability
from tests.histories.strategies import made_stale, recorded
for history in (recorded(1, unknown=0.1), made_stale(recorded(2, unknown=0.1), 0.5)):
    verdict = check_linearizability(history, KeyValue())
    print(verdict.ok, verdict.states, verdict, [str(one) for one in verdict.order])
""",
            id="linearizability",
        ),
    ],
)
def test_output_does_not_depend_on_the_hash_seed(program: str) -> None:
    here = io.StringIO()
    with redirect_stdout(here):
        exec(program, {"__name__": "program"})  # noqa: S102 - runs the programs above
    order = "1" if os.environ.get("PYTHONHASHSEED") != "1" else "2"
    assert here.getvalue() == printed(program, PYTHONHASHSEED=order) != ""
