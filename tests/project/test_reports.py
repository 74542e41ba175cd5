"""Failure reports point to the cause, and don't blame legal steps."""

from clusterlab.project import ProjectResult
from clusterlab.project.code import Code
from clusterlab.project.reports import REPORT_LINES, failure_report
from clusterlab.project.seeds import run_seed
from clusterlab.project.stages import find_tests


def diagnosed(folder, name):
    (test,) = find_tests(name)
    return run_seed(test, test.system(Code(folder)), 0).diagnose()


def failed(message, **fields):
    return ProjectResult("6/fuzz", False, 0, 2, message, **fields)


def test_a_restart_that_loses_data_is_the_first_suspect(edited):
    folder = edited("single_server.py", "Timer, durable", "Timer, volatile as durable")
    diagnosis = diagnosed(folder, "2/data_survives")
    assert diagnosis.summary.startswith("Linearizability is violated")
    assert "restarts and loses data" in diagnosis.suspects[0].reason
    assert "client.py" not in str(diagnosis)


def test_spare_servers_do_not_count_toward_a_majority(edited):
    folder = edited(
        "key_value.py", "result = None if", "result = 1 / 0 if not is_change else None if"
    )
    report = str(diagnosed(folder, "8/idle_spares"))
    assert "ZeroDivisionError" in report
    assert "of 6" not in report
    assert "of the 6" not in report


def test_an_exception_is_reported_with_its_file(tmp_path):
    (tmp_path / "log.py").write_text("def entry():\n    return [][0]\n")
    result = failed("n1 raised IndexError in entry, line 2: `return [][0]`.")
    assert "in entry() at log.py:2: `return [][0]`" in failure_report(tmp_path, result)


def test_only_a_replay_shows_all_of_a_long_report(tmp_path):
    result = failed("Wrong.", explanation="Wrong." + "\nstep" * 900, seed=-3)
    assert failure_report(tmp_path, result).count("step\n") == REPORT_LINES
    assert failure_report(tmp_path, result, in_full=True).count("step\n") == 900
