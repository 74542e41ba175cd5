"""Grades one submission within a time limit, so that no slow answer can starve the others.

Each check gets an equal share of the time that is left. Once all checks have had their turn, those
that were stopped are repeated, if the others left enough time to give them a larger share.
"""

from collections.abc import Iterator, Sequence
from contextlib import closing
from pathlib import Path
from time import monotonic

from clusterlab.classroom.grading.checkers.pool import OUT_OF_TIME, Verdict, check_all
from clusterlab.classroom.grading.grades import Grade, StudentWork
from clusterlab.classroom.grading.scoring import (
    KeyedCandidate,
    candidates_of,
    grade_of,
    next_to_check,
)
from clusterlab.classroom.grading.tasks.task import Task
from clusterlab.exercises.evaluation import failed

_NOT_CHECKED = failed("The grader stopped before it had checked this.") | {"unfinished": True}


def grade_until(
    deadline_s: float, work: StudentWork, tasks: Sequence[Task], cache: Path
) -> Iterator[Grade]:
    """Yield the grade so far, before the first check and after each one.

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

    def current() -> Grade:
        pending = {entry.key: _NOT_CHECKED for entry in next_to_check(tasks, entries, known)}
        return grade_of(work, tasks, entries, known | pending)

    def take_turns(batch: list[KeyedCandidate]) -> Iterator[Grade]:
        for done, (candidate, key) in enumerate(batch):
            share_s = (deadline_s - monotonic()) / (len(batch) - done)
            if share_s <= allowed_s.get(key, 0):
                known.setdefault(key, OUT_OF_TIME)
                continue
            allowed_s[key] = share_s
            with closing(check_all({key: candidate.request}, cache, 1, share_s)) as results:
                _, verdict = next(results)
            known[key] = max(verdict, known.get(key, verdict), key=_progress)
            yield current()

    yield current()
    while batch := next_to_check(tasks, entries, known):
        yield from take_turns(batch)
    others = {key: verdict for key, verdict in known.items() if "out_of_time" not in verdict}
    yield from take_turns(next_to_check(tasks, entries, others))
    yield current()


def _progress(verdict: Verdict) -> tuple[bool, int]:
    return "unfinished" not in verdict, len(verdict.get("parts", ()))
