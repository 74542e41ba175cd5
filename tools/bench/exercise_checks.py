"""The CPU time to check a correct answer, and to fuzz a learner's Raft as lab 33 does."""

import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from clusterlab import Raft, check_exercise
from tools.bench.machine import BenchPlan, timed
from tools.bench.release import OURS, RELEASE, side_by_side, versions
from tools.bench.results import Section

CORE = (
    *("05/manager", "09/witness", "14/acceptor", "14/proposer", "15/step-down"),
    *("15/request-vote", "15/election-restriction", "16/append-entries", "16/commit-rule"),
)
ELECTIVES = ("02/lamport", "08/bully", "11/coordinator", "17/snapshot")


def measure(plan: BenchPlan) -> Section:
    """Measure this checkout and the latest release side by side."""
    section = Section("Exercises")
    groups = {"core": CORE[:1]} if plan.quick else {"core": CORE, "elective": ELECTIVES}
    with versions(section) as paths:
        for group, names in groups.items():
            for where, function in (("a notebook", notebook_check), ("a script", script_check)):
                plan.on_progress(f"{group} exercises, in {where}")
                results = {name: side_by_side(paths, function, name) for name in names}
                _add_row(section, f"{group} exercises, in {where}", results, "≤ 0.5x")
        for server in () if plan.quick else SERVERS:
            plan.on_progress(label := f"lab 33's attack on {server}")
            _add_row(section, label, {server: side_by_side(paths, attack, server)}, "")
    section.notes.append(
        "A range covers the exercises. In a notebook, the process that checks the "
        "answer has started while the learner was typing. A script also waits for that start."
    )
    return section


def _add_row(
    section: Section, label: str, results: Mapping[str, Mapping[str, Sequence[Any]]], target: str
) -> None:
    """Add the times of some cases. For each version, a case has its time and what it found."""
    ours, peer = ([r[name][0] for r in results.values() if name in r] for name in (OURS, RELEASE))
    section.add(label, "CPU s", ours, RELEASE, peer, target)
    for case, result in results.items():
        if result[OURS][1:] != result.get(RELEASE, result[OURS])[1:]:
            section.notes.append(f"{case} has different checks or results in {RELEASE}.")


def notebook_check(name: str) -> tuple[float]:
    """The CPU time of the process that checks a solution, from the moment when it is asked."""
    from clusterlab._authoring.feedback_times import time_check
    from clusterlab.exercises.catalog import find_exercise

    exercise: Any = find_exercise(name)
    timing = time_check(exercise, _solution(name))
    assert timing.passed
    return (timing.cpu_s,)


def script_check(name: str) -> tuple[float, Sequence[str]]:
    """The CPU time of `check_exercise` in both processes, and the tests and states it covered."""
    answer, before_s = _solution(name), sum(os.times()[:4])
    feedback = check_exercise(name, answer)
    assert feedback.ok
    return sum(os.times()[:4]) - before_s, feedback.coverage


def _solution(name: str) -> Any:
    from clusterlab._authoring.solutions import load_answer

    os.environ["CLUSTERLAB_PROGRESS"] = os.devnull
    return load_answer(name, Path.cwd() / "solutions")  # each version has its own


class CarelessVoter(Raft):
    """Ignores the length of a candidate's log."""

    def is_up_to_date(self, m: Any) -> bool:
        return bool(m.last_log_term >= self.term_at(self.last_log_index))


SERVERS = {server.__name__: server for server in (Raft, CarelessVoter)}


def attack(server: str) -> tuple[float, Sequence[int]]:
    """The CPU time to fuzz a class and shrink its first failure, and the seeds that failed."""
    from clusterlab import fuzz_model
    from clusterlab.course.lab_33_your_own_raft.finale import replay_failure, shop_models

    report, fuzz_s = timed(lambda: fuzz_model(shop_models(SERVERS[server]), range(30)))
    return fuzz_s + timed(lambda: replay_failure(report))[1], report.failed_seeds
