"""A job ends with a result or a reason, and leaves nothing behind."""

import threading
import time
from pathlib import Path

import psutil
import pytest

from clusterlab._runtime import process_table
from clusterlab.core.errors import SandboxFailed
from clusterlab.runner.jobs import Job, run_jobs
from clusterlab.runner.limits import Limit, Limits
from clusterlab.runner.process import ProcessEndedError

LIMITS = Limits(memory_mib=512, cpu_s=60)


@pytest.fixture(autouse=True)
def _find_the_sample_job(monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parent))


def result_of(request, limits=LIMITS):
    with Job("sample_job", limits) as job:
        job.submit(request)
        return job.result()


def has_ended(pid):
    try:
        return psutil.Process(pid).status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


def test_printing_and_reading_do_not_disturb_the_result():
    assert result_of("finish") == ["", "?"]


def test_only_a_failure_after_the_setup_is_the_learners():
    with pytest.raises(SandboxFailed, match="no setup today"):
        result_of("fail early")
    with pytest.raises(ProcessEndedError) as caught:
        result_of("exit")
    assert caught.value.exit_code == 1
    assert caught.value.last_output() == " Its last output was: goodbye"


def test_a_job_is_killed_at_its_time_limit():
    with Job("sample_job", LIMITS._replace(wall_s=0.5)) as job:
        job.submit("sleep")
        with pytest.raises((ProcessEndedError, SandboxFailed)):  # a slow start hits the limit too
            job.result()
    assert job.monitor.exceeded is Limit.WALL


def test_stopping_a_job_kills_a_child_in_another_session_and_removes_the_folder():
    with Job("sample_job", LIMITS) as job:
        job.submit("sleep")
        wait_until(lambda: job.reports)
        ((pid, child, folder),) = job.reports
        assert Path(folder).is_dir()
    wait_until(lambda: has_ended(pid) and has_ended(child))
    assert not Path(folder).exists()


def test_a_job_cannot_start_a_child_between_being_searched_and_killed(monkeypatch):
    children, searched = process_table.children, []

    def children_once_suspended(parent, **options):
        if threading.current_thread() is threading.main_thread():  # not the monitor's own search
            wait_until(lambda: parent.status() == psutil.STATUS_STOPPED)
            searched.append(parent.pid)
        return children(parent, **options)

    monkeypatch.setattr(process_table, "children", children_once_suspended)
    with Job("sample_job", LIMITS) as job:
        job.submit("sleep")
        wait_until(lambda: job.reports)
    assert job.popen.pid in searched


def test_closing_a_pool_stops_its_running_jobs_and_starts_no_more():
    before = set(psutil.Process().children())
    requests = {"slow": ("sleep", LIMITS), "quick": ("finish", LIMITS), "later": ("exit", LIMITS)}
    jobs = run_jobs("sample_job", requests, workers=2)
    key, _ = next(jobs)
    assert key == "quick"
    assert len(set(psutil.Process().children()) - before) == 1
    jobs.close()
    assert set(psutil.Process().children()) <= before
