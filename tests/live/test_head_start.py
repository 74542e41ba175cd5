"""Ray starts in the background of a notebook's kernel, and ends with the kernel."""

import os
import signal
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from jupyter_client.manager import KernelManager

from clusterlab._runtime.starting import drawing
from clusterlab.live.machine import wait_for
from clusterlab.notebook.guide import _code_cells
from clusterlab.notebook.head_start import CELLS_AHEAD, needs_ray
from tests.live.notebook_state import probe
from tools.labs.client import unix_sockets
from tools.labs.notebooks import path_of
from tools.processes import MARK, command, describe, kill_all, leaked_processes, marked_processes

IMPORTS = "import clusterlab\nfrom clusterlab import Cluster, run_answer"
LIVE = "cluster = Cluster(Raft.group(5))"
LIMIT_S = 120


@pytest.fixture(autouse=True)
def on_a_laptop(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in [*os.environ]:
        if name.startswith(("JUPYTERHUB_", "BINDER_", "CLUSTERLAB_ENGINE")):
            monkeypatch.delenv(name)


@pytest.mark.parametrize(
    ("cells", "needed"),
    [
        ([LIVE], True),
        (["clusterlab.Cluster(nodes, engine='live')"], True),
        (["def start(engine=None):\n    return Cluster(nodes, engine=engine)"], True),
        (["%time x = 1", "run_answer('15/step-down', Mine)"], True),
        (["Cluster(\n    nodes,\n    engine='sim',\n)"], False),
        (["Cluster(nodes, real='etcd')", "Cluster(nodes, address='auto')"], False),
        (["# Cluster(nodes)", "'Cluster(nodes)'"], False),
        ([*["x = 1"] * CELLS_AHEAD, LIVE], False),
        (["import ray\nray.init()", LIVE], False),
        (["%env CLUSTERLAB_ENGINE=sim", LIVE], False),
        (["%env RAY_worker_niceness=5", LIVE], False),
        (["os.environ['PYTHONHASHSEED'] = '0'", LIVE], False),
        (["%env LAB_MODE=strict", "ARRAY_SIZE = 3", LIVE], True),
    ],
)
def test_ray_is_needed_if_a_nearby_cell_starts_a_live_cluster(cells, needed):
    cells = [IMPORTS, *cells]
    assert needs_ray(cells, 1) is needed
    assert not needs_ray(cells, len(cells))


@pytest.mark.parametrize(
    ("cell", "needed"),
    [
        ("from clusterlab import *\nCluster(nodes)", True),
        ("import clusterlab as lab\nlab.Cluster(nodes)", True),
        ("from clusterlab import Raft\nfrom kmeans import Cluster\nCluster(points)", False),
        ("from clusterlab import Cluster\ncassandra.cluster.Cluster(hosts)", False),
    ],
)
def test_only_our_own_cluster_needs_ray(cell, needed):
    assert needs_ray([cell], 0) is needed


@pytest.mark.parametrize(("lab", "needed"), [("00", True), ("09", True), ("23", False)])
def test_only_labs_with_a_live_cluster_need_ray(lab, needed):
    cells = [cell.source for cell in _code_cells(path_of("labs", lab))]
    assert needs_ray(cells, 0) is needed
    assert any(needs_ray(cells, start) for start in range(len(cells))) is needed


@pytest.mark.parametrize("name", ["JUPYTERHUB_USER", "BINDER_SERVICE_HOST", "CLUSTERLAB_ENGINE"])
def test_nothing_starts_on_a_shared_machine_or_in_simulation_mode(monkeypatch, name):
    monkeypatch.setenv(name, "sim")
    assert not needs_ray([IMPORTS, LIVE], 0)


def test_starting_nodes_are_drawn_with_their_names_as_text():
    html = drawing(["<b>", *(f"n{number}" for number in range(49))])
    assert "<b>" not in html
    assert (html.count('data-health="starting"'), "and 38 more" in html) == (12, True)


class Kernel:
    """A real kernel, started for lab 00 as JupyterLab starts it."""

    def __init__(self, folder: Path, **environment: str) -> None:
        self.session = uuid.uuid4().hex
        environment |= {MARK: self.session, "JPY_SESSION_NAME": str(path_of("labs", "00"))}
        self.manager = KernelManager(**unix_sockets())
        self.log = folder / f"{self.session}.log"
        with self.log.open("w") as log:
            options = {"cwd": str(folder), "stdout": log, "stderr": log}
            self.manager.start_kernel(env={**os.environ, **environment}, **options)
        self.pid = self.manager.provisioner.pid

    def wait_for_processes(self, name: str, count: int = 1) -> set[int]:
        def found() -> set[int]:
            return {item.pid for item in marked_processes(self.session) if name in command(item)}

        assert wait_for(lambda: len(found()) >= count, LIMIT_S), self.log.read_text()
        return found()

    def run(self, code: str, *, is_watched: bool = False) -> list[dict[str, Any]]:
        """Run a cell, and return its outputs."""
        client, messages = self.manager.client(), list[dict[str, Any]]()
        client.start_channels()
        try:
            client.wait_for_ready(LIMIT_S)
            client.execute_interactive(
                code, timeout=LIMIT_S, output_hook=messages.append, allow_stdin=is_watched
            )
        finally:
            client.stop_channels()
        return [m["content"] for m in messages if m["msg_type"] not in ("status", "execute_input")]

    def check_that_nothing_is_left(self) -> None:
        left = leaked_processes(self.session, LIMIT_S)
        assert not left, describe(left)
        assert [*Path("/tmp").glob(f"clusterlab-{self.pid}-*")] == []


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Callable[..., Kernel]]:
    made: list[Kernel] = []

    def start(**environment: str) -> Kernel:
        made.append(Kernel(tmp_path, **environment))
        return made[-1]

    yield start
    for kernel in made:
        if kernel.manager.has_kernel:
            kernel.manager.shutdown_kernel(now=True)
        kill_all(marked_processes(kernel.session))


PIDS = f"""from clusterlab import Cluster, Raft
{LIVE}
print(*map(cluster.pid, cluster.servers))"""


def text_of(outputs: list[dict[str, Any]]) -> str:
    return "".join(output.get("text", "") for output in outputs)


@pytest.mark.ray
@pytest.mark.long
def test_the_first_cluster_runs_in_processes_that_started_before_any_cell(start):
    kernel = start()
    waiting = kernel.wait_for_processes("ray::NodeProcess", 6)
    text = text_of(kernel.run(PIDS))
    assert "starting Ray" not in text
    assert {*map(int, text.splitlines()[-1].split())} < waiting
    kernel.manager.shutdown_kernel()
    kernel.check_that_nothing_is_left()


@pytest.mark.ray
@pytest.mark.extra
def test_a_learner_who_imports_ray_finds_it_stopped(start):
    kernel = start()
    kernel.wait_for_processes("gcs_server")
    kernel.run("import ray")
    code = "import threading; print(ray.is_initialized(), 'ahead' in str(threading.enumerate()))"
    assert text_of(kernel.run(code)) == "False False\n"


LIBRARY = """import ray
if not ray.is_initialized():
    ray.init(address="local", num_cpus=3, include_dashboard=False, object_store_memory=80 << 20)
cpus = ray.cluster_resources()["CPU"]"""


@pytest.mark.extra
@pytest.mark.ray
def test_a_library_gets_a_ray_of_its_own(start, tmp_path):
    (tmp_path / "library.py").write_text(LIBRARY)
    kernel = start()
    kernel.wait_for_processes("ray::NodeProcess")
    assert "has 3.0" in text_of(kernel.run("import library; print('has', library.cpus)"))


SLOW_IMPORT = """import gc
from clusterlab.notebook.cell_progress import CellProgress
from clusterlab.live.machine import wait_for
(progress,) = (one for one in gc.get_objects() if type(one) is CellProgress)
assert wait_for(lambda: "Importing" in progress._cell.text, 60)"""


@pytest.mark.extra
def test_a_slow_import_shows_a_line_until_it_ends(start, tmp_path):
    (tmp_path / "slow.py").write_text(SLOW_IMPORT)
    outputs = start(CLUSTERLAB_ENGINE="sim").run("import clusterlab, slow", is_watched=True)
    assert outputs[-2]["data"]["text/plain"].startswith("Importing modules: ")
    assert outputs[-1]["data"] == {"text/html": ""}


@pytest.mark.ray
@pytest.mark.extra
@pytest.mark.parametrize("killed", [False, True])
@pytest.mark.parametrize("moment", ["gcs_server", "raylet --", "default_worker.py --node"])
def test_a_kernel_that_ends_during_the_startup_leaves_nothing(start, moment, killed):
    kernel = start()
    kernel.wait_for_processes(moment)
    kernel.manager.shutdown_kernel(now=killed)
    kernel.check_that_nothing_is_left()


@pytest.mark.ray
@pytest.mark.extra
def test_a_cell_continues_in_the_simulator_if_the_raylet_dies(start):
    kernel = start()
    (raylet,) = kernel.wait_for_processes("raylet --")
    os.kill(raylet, signal.SIGKILL)
    outputs = kernel.run(f"from clusterlab import Cluster, Raft\n{LIVE}\nprint(cluster.engine)")
    text = text_of(outputs)
    assert "Using the simulator" in text
    assert "raylet process exited" in text
    assert text.endswith("\nsim\n")
    assert {output.get("name") for output in outputs} <= {None, "stdout"}


@pytest.mark.ray
@pytest.mark.extra
def test_on_a_hub_the_cell_starts_ray_and_first_draws_the_nodes(start):
    kernel = start(JUPYTERHUB_USER="ann")
    assert text_of(kernel.run("import sys; print('ray' in sys.modules)")) == "False\n"
    outputs = kernel.run(PIDS)
    drawn, cleared = (output["data"]["text/html"] for output in outputs if "data" in output)
    assert "data" in outputs[0]
    assert (drawn.count('data-health="starting"'), cleared) == (5, "")


COMPARE = """from clusterlab import Cluster
from probe import Probe
for options in ({"engine": "live", "progress": len}, {"engine": "sim"}):
    with Cluster([Probe("n1")], **options) as cluster:
        cluster.run(1)
        print(*cluster.state("n1")["seen"])"""


@pytest.mark.extra
@pytest.mark.ray
@pytest.mark.parametrize("in_advance", [True, False])
def test_live_nodes_follow_the_magics_whenever_ray_starts(start, tmp_path, in_advance):
    def write(file: str, version: str) -> None:
        (tmp_path / file).parent.mkdir(exist_ok=True)
        seen = f"{version!r}, os.path.basename(os.getcwd()), os.getenv('MODE'), os.getenv('GONE')"
        (tmp_path / file).write_text(probe(seen))
        os.utime(tmp_path / file, (0, len(version)))  # a newer file would retire the idle processes

    def seen() -> set[str]:
        outputs = kernel.run(COMPARE)
        assert len(text_of(outputs).splitlines()) == 2, outputs
        return {*text_of(outputs).splitlines()}

    write("probe.py", "old")
    write("fixed/probe.py", "fixed")
    kernel = start(GONE="set", **({} if in_advance else {"JUPYTERHUB_USER": "ann"}))
    if in_advance:
        kernel.wait_for_processes("ray::NodeProcess", 6)
    kernel.run("import sys; sys.path.insert(0, '')")  # ipykernel 6.17 lists its first directory
    kernel.run("%cd fixed\n%env MODE=strict\nimport os\ndel os.environ['GONE']")
    assert seen() == {"fixed fixed strict None"}
    write("fixed/probe.py", "edited")
    kernel.run("%cd ..\n%env MODE=lax")
    assert seen() == {f"fixed {tmp_path.name} lax None"}
    kernel.run("%cd fixed")  # older versions of %autoreload search the import path again
    kernel.run("%load_ext autoreload\n%autoreload 2")
    (tmp_path / "fixed/probe.py").write_text(probe("'reloaded',"))
    assert seen() == {"reloaded"}
