"""Real work on processes of a real Ray, and tasks that are timed beside a plain loop."""

import pytest

from clusterlab.experiments import run_experiment
from clusterlab.live.pool import time_tasks
from tests.event_types import type_errors

pytestmark = pytest.mark.ray


@pytest.mark.extra
def test_ray_retries_the_task_of_a_killed_process():
    seen = []
    watched = lambda trace: seen.append(len(trace))  # noqa: E731
    options = {"pieces": 4, "kill": (2,), "watch": watched}
    outcome = run_experiment("killed-process", engine="live", quiet=True, **options)
    assert outcome.ok, outcome.findings
    assert seen == sorted(seen)
    assert seen[-1] == len(outcome.trace)
    assert type_errors(outcome.trace) == []


def test_tasks_are_timed_on_ray_and_sequentially():
    (tiny,) = time_tasks((0.01,), work_ms=1, rounds=1)
    assert tiny.tasks == 100
    assert min(tiny.on_ray_s, tiny.alone_s) > 0
