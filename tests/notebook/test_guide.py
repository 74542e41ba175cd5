import json

import pytest

from clusterlab import Client, Cluster, Get, Put, Raft
from clusterlab.core.errors import ClusterStopped, ScenarioError
from clusterlab.exercises.feedback import Feedback
from clusterlab.notebook import guide
from clusterlab.notebook.guide import Guide, exercise_ahead
from clusterlab.workspace import my_labs


def test_a_cell_that_adds_a_client_can_be_run_again():
    cluster = Cluster(Raft.group(1), engine="sim")
    for _ in range(2):
        cluster.add_client(Client("c1", servers=("n1",), workload=lambda serial: Put("x", serial)))
    assert cluster.clients == ("c1",)
    with pytest.raises(ScenarioError, match="ID c1 already exists"):
        cluster.add_client(Client("c1", servers=("n1",), workload=lambda _: Get("x")))


def test_clients_differ_if_their_workloads_have_captured_different_values():
    def reader_of(key):
        return Client("c1", servers=("n1",), workload=lambda _: Get(key))

    cluster = Cluster(Raft.group(1), engine="sim")
    cluster.add_client(reader_of("x"))
    cluster.add_client(reader_of("x"))
    with pytest.raises(ScenarioError, match="ID c1 already exists"):
        cluster.add_client(reader_of("y"))


class Shell:
    """A fake notebook kernel, with the parts that the guide uses."""

    def __init__(self):
        self.user_ns, self.result = {}, None
        self.guide = Guide(self)
        self.success, self.info, self.execution_count = True, self, 0

    def run(self, source):
        """Run a cell. Return the guide's hint if it fails, or else None."""
        self.raw_cell = source
        self.execution_count += 1
        try:
            exec(source, self.user_ns)  # noqa: S102 - as a kernel does
        except BaseException as error:  # noqa: BLE001 - as a kernel does
            return self.guide.hint(source, error)
        self.guide.record_run(self)
        return None


@pytest.fixture
def shell(tmp_path, monkeypatch):
    """A fake kernel beside a notebook with these cells."""
    cells = [
        "from math import floor",
        "made = [floor(2.5)]",
        "made.append(3)",
        "made[1]",
        "first, second = made",
        "from clusterlab import Cluster, Raft\n\nends = Cluster(Raft.group(1), engine='sim')",
        "ends.run(10)\nends.stop()",
        "def lower(number):\n    return floor(number)",
        "lower(2.5)",
        'predict("00/leader-dies")',
    ]
    written = {"cells": [{"cell_type": "code", "source": [cell]} for cell in cells]}
    (tmp_path / "lab.ipynb").write_text(json.dumps(written))
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("clusterlab.notebook.guide._released_cells", lambda: frozenset(cells))
    return Shell()


def test_after_a_restart_the_hint_names_the_cells_that_define_missing_names(shell):
    expected = "`made` isn't defined yet. Run the cell{} first."
    assert shell.run("made.append(3)") == expected.format(
        "s that begin with `from math import floor` and `made = [floor(2.5)]`"
    )
    shell.run("def lower(number):\n    return floor(number)")
    assert shell.run("lower(2.5)") == (
        "`floor` isn't defined yet. Run the cell that begins with `from math import floor` first."
    )
    shell.run("from math import floor")
    assert shell.run("made.append(3)") == expected.format(" that begins with `made = [floor(2.5)]`")
    assert shell.run("made.append(4)  # changed") == expected.format(
        " that begins with `made = [floor(2.5)]`"
    )


def test_a_skipped_cell_is_named_if_the_object_it_changes_was_recreated(shell):
    for source in ("from math import floor", "made = [floor(2.5)]"):
        shell.run(source)
    expected = (
        "This cell depends on earlier ones. Run the cell that begins with `made.append(3)` first."
    )
    assert shell.run("made[1]") == expected
    shell.run("made.append(3)")
    assert shell.run("made[1]") is None
    shell.run("made = [floor(2.5)]")
    assert shell.run("made[1]") == expected


def test_a_failed_import_in_an_old_copy_says_how_to_get_the_new_lab(shell, tmp_path, monkeypatch):
    copy = my_labs.copy_lab("02", to=tmp_path)
    monkeypatch.setenv("JPY_SESSION_NAME", str(copy))
    source, error = "import clusterlab.gone", ModuleNotFoundError("Gone.", name="clusterlab.gone")
    assert Guide(shell).hint(source, error) is None
    copy.write_text('{"cells": []}')
    (copy.parent / my_labs.DIGEST_FILE).write_text("another version")
    assert "`clusterlab lab 02 --fresh`" in Guide(shell).hint(source, error)
    assert Guide(shell).hint(source, ModuleNotFoundError(name="numpy")) is None


def test_a_learners_own_mistake_gets_no_hint(shell):
    shell.run("made = [0]")
    assert shell.run("made[1]  # mine") is None
    assert shell.run("nowhere") is None
    assert shell.run("nowhere(floor)") is None, "running the import wouldn't help"


def test_a_notebook_that_is_no_lab_keeps_its_tracebacks(shell, tmp_path):
    cells = ("rows = {}['sales']", "model = rows", "predict(model)")
    written = {"cells": [{"cell_type": "code", "source": cell} for cell in cells]}
    (tmp_path / "lab.ipynb").write_text(json.dumps(written))
    assert [shell.run(cell) for cell in cells] == [None] * 3


def test_no_hint_asks_for_a_cell_that_has_run_or_is_in_another_notebook(shell, tmp_path):
    loop = "for row in []:\n    last = row\n"
    cells = (loop, "last", 'predict("00/leader-dies")')
    written = {"cells": [{"cell_type": "code", "source": cell} for cell in cells]}
    (tmp_path / "mine.ipynb").write_text(json.dumps(written))
    assert "begins with `for row in []:`" in shell.run("last")
    assert shell.run("made.append(4)  # unsaved") is None
    shell.run(loop)
    assert shell.run("last") is None
    shell.guide = Guide(shell, earlier=[loop.strip()])  # it ran before `import clusterlab`
    assert shell.run("last") is None


def test_a_stopped_cluster_gets_a_hint_about_the_cell_that_creates_it(shell):
    shell.run("from clusterlab import Cluster, Raft\n\nends = Cluster(Raft.group(1), engine='sim')")
    assert shell.run("ends.run(10)\nends.stop()") is None
    assert shell.run("ends.run(10)\nends.stop()") == (
        "This cluster has been stopped. Run the cell that begins with "
        "`from clusterlab import Cluster, Raft` again, and continue from there."
    )
    with pytest.raises(ClusterStopped, match="Create a new one to continue"):
        shell.user_ns["ends"].run(10)


def test_the_next_exercise_is_detected_in_advance(shell, tmp_path):
    task = "class Mine(Acceptor):\n    ...\n\ncheck_exercise('14/acceptor', Mine)"
    sources = ["first = 1", "second = 2", task, "third = 3"]
    written = {"cells": [{"cell_type": "code", "source": [source]} for source in sources]}
    (tmp_path / "lab.ipynb").write_text(json.dumps(written))
    ahead = [exercise_ahead(source, None) for source in sources]
    assert ahead == ["", "14/acceptor", "14/acceptor", ""]
    assert exercise_ahead(task.replace("...", "pass  # tried"), None) == "14/acceptor"
    assert exercise_ahead(task, Feedback("14/acceptor", ok=True, sentence="")) == ""


def test_in_a_browser_no_thread_is_started(shell, monkeypatch):
    monkeypatch.setattr(guide, "IN_BROWSER", True)
    monkeypatch.setattr(guide, "exercise_ahead", lambda *_: "14/acceptor")
    monkeypatch.setattr(guide.threading, "Thread", None)  # Python in a browser has no threads
    assert shell.run("made = 1") is None
