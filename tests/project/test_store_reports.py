"""From stage 6 on, a report shows what the store did, whatever log is below it."""

import pytest

from clusterlab.project import seeds
from clusterlab.project.code import Code
from clusterlab.project.run import Run
from clusterlab.project.seeds import run_seed
from clusterlab.project.stages import find_tests
from clusterlab.project.store_events import Apply, RestoreSnapshot, StoreHistory, TakeSnapshot
from clusterlab.replay.steps import recorded_steps
from clusterlab.views.diagnosis_page import save_diagnosis
from tools.bugs.project import BUGS, VARIANTS, copy_solution, locate, plant

LOGS = ["paxos", "vr", "ticks", "clusterlab.project.provided"]


@pytest.fixture(autouse=True)
def _shrink_less(monkeypatch):
    monkeypatch.setattr(seeds, "SHRINK_STEPS_MAX", 3_000)


def diagnosed(folder, name, seed=0):
    (test,) = find_tests(name)
    return run_seed(test, test.system(Code(folder)), seed).diagnose()


def store_on(log, folder, *edits):
    """Write a key-value store on top of some log, with edits."""
    copy_solution(folder, variant=log if "." not in log else "")
    source = (VARIANTS / "store.py.in").read_text("utf-8").replace("VARIANT", log)
    for old, new in edits:
        assert old in source
        source = source.replace(old, new)
    (folder / "store.py").write_text(source, "utf-8")
    return folder


@pytest.mark.long
@pytest.mark.parametrize(
    ("bug_name", "name", "seed", "expected"),
    [
        ("leader-reads-locally", "deposed_leader", 0, "outside `apply`: sends Reply("),
        ("change-acknowledged-before-commit", "change_without_majority", 0, "no applied command"),
        ("change-before-no-op-commits", "competing_changes", 0, "before it has committed in its"),
        ("snapshot-has-uncommitted-members", "overwritten_change", 5, "takes a snapshot while"),
        ("sessions-stay-behind", "retry_after_move", 0, "same command already changed the store"),
        ("transfer-acknowledged-before-commit", "leader_cut_off", 0, "group outside `apply`"),
        pytest.param(
            "read-keys-not-locked",
            "rivals_halfway",
            9,
            "= Locked((), (None,))",
            marks=pytest.mark.extra,
        ),
    ],
)
def test_a_report_shows_the_damage_and_the_faulty_line(tmp_path, bug_name, name, seed, expected):
    bug = next(bug for bug in BUGS if bug["name"] == bug_name)
    plant(bug, tmp_path)
    report = str(diagnosed(tmp_path, f"{bug['stage']}/{name}", seed))
    assert expected in report
    assert locate(bug, report) == "among facts"


@pytest.mark.extra(except_for=["paxos"])
@pytest.mark.long
@pytest.mark.parametrize("log", LOGS)
def test_a_field_that_a_snapshot_lacks_is_named_on_any_log(tmp_path, log):
    store_on(log, tmp_path, ("tuple(self.sessions.items())", "()"), ("sessions", "log_of_replies"))
    found = diagnosed(tmp_path, "7/retry_after_snapshot")
    assert "log_of_replies['c2'] is missing" in found.clues[found.step().number].reason
    assert "return tuple(self.data.items()), ()" in str(found)
    assert f"{log}.py" not in str(found).partition("in take_snapshot")[0]
    page = save_diagnosis(found, "Title", tmp_path / "page.html").read_text("utf-8")
    assert "applies entry" in page


@pytest.mark.long
@pytest.mark.parametrize("log", LOGS)
def test_correct_stores_do_not_differ_after_restarts_and_snapshots(tmp_path, log):
    (test,) = find_tests("7/interrupted_recovery")
    run = Run(test.system(Code(store_on(log, tmp_path))), 1)
    test.script(run)
    history = StoreHistory(recorded_steps(run.sim.trace, run.nodes))
    assert sorted(history.fields) == ["data", "sessions"]
    assert {Apply, TakeSnapshot, RestoreSnapshot} <= {type(event) for event in history.events}
    assert history.divergence() is None


@pytest.mark.long
def test_a_stall_above_the_log_shows_the_code_and_the_state_of_the_store(edited):
    line = "    def apply(self, command):\n"
    ignores = f"{line}        if getattr(command, 'serial', 0) > 2:\n            return\n"
    report = str(diagnosed(edited("key_value.py", line, ignores), "6/basic_operations"))
    assert "> 2:  # true" in report
    assert "times)\n         no change" in report
    assert "  sessions = {'c1': Reply(2, " in report
    assert "AppendEntries" not in report
    assert "next_index" not in report


def test_an_exception_in_apply_is_shown_with_its_command(edited):
    folder = edited("key_value.py", "result = None if", "result = {}[0] if self.data else None if")
    code = str(diagnosed(folder, "6/basic_operations")).partition("The code of the main steps")[2]
    title, fact = code.splitlines()[1:3]
    assert "applies entry" in title
    assert fact == "  This raises the exception."


@pytest.mark.long
def test_a_store_in_an_ordinary_object_is_shown_by_its_parts(tmp_path):
    table = "class Table:\n    def __init__(self):\n        self.rows = {}\n\n\nclass KVServer"
    store_on(
        "ticks",
        tmp_path,
        ("class KVServer", table),
        ("data: dict[str, str] = volatile({})", "table: Table = volatile(Table())"),
        ("self.data", "self.table.rows"),
        ("if is_new(self.sessions, command)", "if True"),
    )
    report = str(diagnosed(tmp_path, "6/late_duplicates"))
    assert "table.rows['a'] = " in report
    assert "object at 0x" not in report
