"""A part of `make tool ARGS=cell-order`, in the first lab."""

import nbformat
import pytest

from tools.labs.cell_order import Learner, execute, kernel
from tools.labs.client import client_of


def test_after_a_restart_a_cell_says_which_cells_to_run_first(tmp_path):
    """Nothing of ours is imported then; the kernel has loaded the guide as it started."""
    client = client_of(allow_errors=True)
    learner = Learner("00", client, tmp_path)
    (place,) = (
        i for i, cell in enumerate(learner.cells) if cell.source.startswith("cluster.recover()\nco")
    )
    slider = "from ipywidgets import interact\n\n@interact(n=(1, 3))\ndef turn(n): predict(n)"
    with client.setup_kernel(cwd=str(tmp_path)):
        (output,) = execute(client, learner.cells[place])
        execute(client, nbformat.v4.new_code_cell(slider))
    assert len(output.traceback) == 1, "run `make setup`: it installs what a kernel loads first"
    assert "isn't defined yet. Run the cells above this one, starting at `" in output.traceback[0]
    shown = (
        output for state in client.widget_state.values() for output in state.get("outputs", ())
    )
    ((line,),) = (output["traceback"] for output in shown)
    assert "`predict` isn't defined yet. Run the cell that begins with `from clusterlab" in line


@pytest.mark.long
def test_a_cluster_ends_when_the_cell_that_shows_it_runs_again(tmp_path):
    """The new cluster has taken its name and its view is gone, so it can't be reached any more."""
    begin = "from clusterlab import *\ncluster = Cluster(Raft.group(3))\nview = watch(cluster)"
    count = (
        "import gc\ngc.collect()\n"
        "sum(type(one).__name__ == 'Simulation' for one in gc.get_objects())"
    )
    with kernel("sim", tmp_path) as client:
        for _ in range(3):
            execute(client, nbformat.v4.new_code_cell(begin))
            for _ in range(2):  # running a cell that only shows the cluster again does not end it
                shown = execute(client, nbformat.v4.new_code_cell("view"))
                assert "application/vnd.jupyter.widget-view+json" in str(shown)
        (output,) = execute(client, nbformat.v4.new_code_cell(count))
    assert output.data["text/plain"] == "1"


@pytest.mark.extra
def test_cells_can_be_skipped_or_run_twice(tmp_path):
    with kernel("sim", tmp_path) as client:
        learner = Learner("00", client, tmp_path)
        learner.begin("a cell left out, and twice")
        for place in range(10):
            learner.run(place + 1)
            learner.run_with_help(place)
    assert not learner.problems, "\n".join(learner.problems)
