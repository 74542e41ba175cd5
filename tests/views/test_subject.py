"""A live view follows the learner only while the cells are about its cluster."""

import pytest
from IPython.core.interactiveshell import InteractiveShell

from clusterlab.workspace import progress

START = """
from clusterlab import *
cluster, other = (Cluster(Raft.group(1), engine="sim") for _ in range(2))
cluster.put("x", 1), other.put("x", 1)
from clusterlab.views.cluster_view import ClusterView
view = ClusterView(cluster.trace, cluster)
def advance():
    cluster.run(1)
"""


@pytest.fixture
def is_subject_after(displayed, monkeypatch, tmp_path):
    """A function that runs a cell, and returns whether the watched cluster is now the subject."""
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    shell = InteractiveShell.instance()

    def run(code):
        shell.run_cell(code, store_history=True).raise_error()
        return shell.user_ns["view"]._subject["is_subject"]

    assert run(START)
    yield run
    run("view.close(); cluster.stop(); other.stop()")
    InteractiveShell.clear_instance()


@pytest.mark.long
@pytest.mark.parametrize(
    "code",
    [
        "charts.roles(other.trace)",
        "cluster.run(1); charts.roles(other.trace)",
        "show(other.trace)",
        "be_the_network(Raft.group(1))",
        "explorable(lambda n: None, n=range(3))",
        "progress()",
    ],
)
def test_another_result_sets_the_cluster_aside_until_it_is_used(is_subject_after, code):
    assert not is_subject_after(code)
    assert not is_subject_after("1 + 1  # cluster")
    assert is_subject_after("advance()")


def test_only_a_cell_that_uses_the_cluster_returns_its_view_to_the_present(is_subject_after):
    is_subject_after("sent = []; view.send = sent.append")
    sent = InteractiveShell.instance().user_ns["sent"]
    is_subject_after("other.run(1)")
    assert sent == []
    is_subject_after("advance()")
    assert sent == [{"type": "present"}]


@pytest.mark.parametrize(
    "code", ["charts.roles(cluster.trace)", "show(cluster.trace)", "predict('00/leader-dies')", "1"]
)
def test_its_own_results_and_questions_keep_the_cluster_in_sight(is_subject_after, code):
    assert is_subject_after(code)
