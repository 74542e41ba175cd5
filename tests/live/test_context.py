"""A live cluster sees the same directory, environment, import path and modules as the simulator."""

import importlib
import os
import sys

import pytest

from clusterlab import Cluster
from clusterlab.core.errors import EngineUnavailable
from clusterlab.live import connect, disconnect
from clusterlab.live.pool import Pool
from tests.live import notebook_state
from tests.live.notebook_state import CASES, OPENS, edited, probe

pytestmark = pytest.mark.ray
ENGINES = ("live", "sim")
notebook = notebook_state.notebook


@pytest.fixture(scope="module", autouse=True)
def ray_is_running():
    connect()  # as in JupyterLab, before the first cell


def seen_by(cluster, name="n1"):
    cluster.run_until(lambda: cluster.state(name)["seen"] is not None, limit_ms=20_000)
    return cluster.state(name)["seen"]


def seen_in_both(cls):
    found = []
    for engine in ENGINES:
        with Cluster([cls("n1")], engine=engine) as cluster:
            found.append(seen_by(cluster))
    return found


@pytest.mark.extra(except_for=["cell_that_uses_an_edited_helper"])
@pytest.mark.parametrize("name", CASES)
def test_a_reused_process_sees_what_the_simulator_sees(notebook, name):
    cls, expected = CASES[name](notebook)
    assert seen_in_both(cls) == [expected, expected]


def test_a_class_from_a_cell_follows_its_base_class_from_one_cluster_to_the_next(notebook):
    notebook.write("probe.py", probe("LIMIT", "LIMIT = 1"))
    module = notebook.load()
    cls = notebook.cell("import probe\nclass Mine(probe.Probe): pass")["Mine"]
    assert seen_in_both(cls) == [1, 1]
    notebook.cell("import probe\nprobe.Probe.on_start = lambda n: setattr(n, 'seen', -probe.LIMIT)")
    module.LIMIT = 2
    assert seen_in_both(cls) == [-2, -2]


def test_a_reused_process_forgets_what_its_last_node_did_to_a_module(notebook):
    notebook.write("probe.py", probe("starts.append(1) or len(starts)", "starts = []"))
    pids = set()
    for _ in range(2):
        with Cluster([notebook.load().Probe("n1")], engine="live") as cluster:
            assert seen_by(cluster) == 1
            pids.add(cluster.pid("n1"))
    assert len(pids) == 1


def test_code_that_can_be_neither_imported_nor_copied_is_refused(notebook):
    cls = edited(notebook, "name()", OPENS, "import sqlite3", "import sqlite3 as")
    with pytest.raises(
        EngineUnavailable, match=r"probe can't be imported.*probe\.database.*reload"
    ):
        Cluster([cls("n1")], engine="live")


TALKS = """
import dataclasses, enum, os
from clusterlab import Message, Node, durable

class Kind(enum.Enum):
    A = 1

@dataclasses.dataclass(frozen=True, slots=True)
class Item:
    kind: Kind
    version: str

class Note(Message):
    item: Item

class Probe(Node):
    seen: object = durable(None)
    starts: tuple = durable(())

    def on_start(self):
        self.starts += (("old", os.getenv("LAB_MODE")),)
        self.send(self.id, Note(Item(Kind.A, "old")))

    def on_note(self, src, m: Note):
        self.seen = m.item
"""


@pytest.mark.extra
def test_processes_that_start_later_see_what_the_simulator_sees(notebook):
    notebook.write("probe.py", TALKS)
    module = notebook.load()
    notebook.patch.setenv("LAB_MODE", "first")
    with (
        Cluster([module.Probe("n1")], engine="live") as live,
        Cluster([module.Probe("n1")], engine="sim") as sim,
    ):
        assert seen_by(live) == seen_by(sim) == module.Item(module.Kind.A, "old")
        notebook.write("probe.py", TALKS.replace("old", "new"))
        notebook.write("later/other.py", probe("'other', os.path.basename(os.getcwd())"))
        notebook.patch.setenv("LAB_MODE", "second")
        notebook.cd("later")
        for cluster in (live, sim):
            cluster.kill("n1")
            cluster.restart("n1")
            cluster.add_server(module.Probe("n2"))
            cluster.add_client(module.Probe("c1"))
            cluster.add_client(notebook.load("other").Probe("c2"))
        sys.path.append(str(notebook.folder))
        importlib.reload(module)
        for cluster in (live, sim):
            cluster.add_server(module.Probe("n3"))
            cluster.add_client(module.Probe("c3"))
        for name in ("n1", "n2", "n3", "c1", "c2", "c3"):
            assert repr(seen_by(live, name)) == repr(seen_by(sim, name))
            assert live.state(name).get("starts") == sim.state(name).get("starts")
        assert live.state("n1")["starts"] == (("old", "first"), ("old", "second"))
        assert live.state("c3")["starts"] == (("new", "second"),)


@pytest.mark.extra
def test_ray_starts_processes_after_its_first_directory_is_deleted(notebook):
    disconnect()
    notebook.cd("first")
    connect()
    notebook.cd(".")
    (notebook.folder / "first").rmdir()
    notebook.write("probe.py", probe("os.getcwd()"))
    try:
        assert seen_in_both(notebook.load().Probe) == [os.fspath(notebook.folder)] * 2
    finally:
        disconnect()


@pytest.mark.long
def test_the_tasks_of_a_pool_see_the_current_modules(notebook):
    notebook.write("helper.py", "import os\ndef work(n): return n * FACTOR, os.getenv('LAB_MODE')")
    pool, helper = Pool(1), notebook.load("helper")
    notebook.write("helper.py", "")
    try:
        for helper.FACTOR, mode in ((2, "first"), (3, "second")):
            notebook.patch.setenv("LAB_MODE", mode)
            assert pool.map(helper.work, [1, 2]) == [helper.work(1), helper.work(2)]
    finally:
        pool.stop()
