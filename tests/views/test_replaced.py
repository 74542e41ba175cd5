"""A cell that runs again stops the cluster that it showed, unless the user still has it."""

import pytest
from IPython.core.interactiveshell import InteractiveShell

from clusterlab import Cluster, Raft, watch
from clusterlab.core.cluster import control_of

CELL = "cluster = start()\nview = watch(cluster)\ncluster"


@pytest.fixture
def started():
    """The clusters that the cells have started. A notebook has no variable for this list."""
    return []


@pytest.fixture
def run_cell(started):
    def start():
        started.append(Cluster(Raft.group(1), engine="sim"))
        control_of(started[-1]).has_processes = True
        return started[-1]

    shell = InteractiveShell.instance()
    shell.push({"start": start, "watch": watch}, interactive=False)
    yield lambda code: shell.run_cell(code, store_history=True).raise_error()
    shell.cleanup()
    InteractiveShell.clear_instance()
    for cluster in started:
        cluster.stop()


def test_a_replaced_cluster_has_stopped_when_the_cell_ends(run_cell, started):
    for _ in range(3):
        run_cell(CELL)
    assert [cluster.is_running for cluster in started] == [False, False, True]


@pytest.mark.parametrize(
    "keep",
    [
        "old = cluster",
        "runs = {'first': [cluster]}",
        "import types\nrun = types.SimpleNamespace(cluster=cluster)",
        "kill = cluster.kill",
        "leader = lambda old=cluster: old.leader()",
    ],
)
def test_a_cluster_that_a_variable_has_keeps_running(run_cell, started, keep):
    for code in (CELL, keep, CELL):
        run_cell(code)
    assert [cluster.is_running for cluster in started] == [True, True]


def test_a_cluster_runs_until_the_last_cell_that_shows_it_has_run_again(run_cell, started):
    second_view = "watch(cluster);"
    for code in (CELL, second_view, second_view, CELL):
        run_cell(code)
    assert started[0].is_running
    run_cell(second_view)
    assert [cluster.is_running for cluster in started] == [False, True]
