"""Grades one submission within a time limit, so that no slow answer can starve the others.

Each check gets an equal share of the time that is left. Once all checks have had their turn, those
that were stopped are repeated, if the others left enough time to give them a larger share.
"""

from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from time import monotonic

from clusterlab.classroom.grading.checkers.pool import OUT_OF_TIME, check_all
from clusterlab.classroom.grading.grades import Grade, StudentWork
from clusterlab.classroom.grading.scoring import (
    KeyedCandidate,
    candidates_of,
    grade_of,
    next_to_check,
)
from clusterlab.classroom.grading.tasks.task import Task
from clusterlab.exercises.feedback import failed


def grade_until(deadline_s: float, work: StudentWork, tasks: Sequence[Task], cache: Path) -> Grade:
    """Return the grade. A task whose check runs out of time is left ungraded.

    `deadline_s` is a value of `time.monotonic()`.
    """
    entries = candidates_of(work, tasks)
    known = {
        key: failed(candidate.error)
        for answers in entries
        for candidate, key in answers
        if candidate.error
    }
    allowed_s: dict[str, float] = {}

    def take_turns(batch: list[KeyedCandidate]) -> None:
        for done, (candidate, key) in enumerate(batch):
            share_s = (deadline_s - monotonic()) / (len(batch) - done)
            if share_s <= allowed_s.get(key, 0):
                known.setdefault(key, OUT_OF_TIME)
                continue
            allowed_s[key] = share_s
            with closing(check_all({key: candidate.request}, cache, 1, share_s)) as results:
                _, known[key] = next(results)

    def take_all_turns() -> None:
        while batch := next_to_check(tasks, entries, known):
            take_turns(batch)

    take_all_turns()
    out_of_time = OUT_OF_TIME.grading.ungraded
    others = {key: each for key, each in known.items() if each.grading.ungraded != out_of_time}
    take_turns(next_to_check(tasks, entries, others))
    take_all_turns()
    return grade_of(work, tasks, entries, known)
