"""Decides which answers to check next, and turns their verdicts into grades."""

from collections.abc import Generator, Mapping, Sequence
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from rich.progress import Progress

from clusterlab.classroom.grading.checkers.pool import Request, Verdict, cache_key, check_all
from clusterlab.classroom.grading.grades import Grade, StudentWork
from clusterlab.classroom.grading.reports import class_summary
from clusterlab.classroom.grading.tasks.task import Candidate, Task
from clusterlab.exercises.courses import added
from clusterlab.exercises.evaluation import failed
from clusterlab.exercises.feedback import Feedback


class KeyedCandidate(NamedTuple):
    """A candidate answer, and the key of its verdict."""

    candidate: Candidate
    key: str


def grade_class(
    works: Sequence[StudentWork],
    tasks: Sequence[Task],
    cache: Path,
    workers: int,
    progress: Progress,
) -> Generator[Grade, None, None]:
    """Yield each student's grade as soon as the grade is complete.

    A student's answers to a task are checked from latest to earliest, stopping at the first answer
    that passes.
    """
    courses = course_digests()
    entries = [candidates_of(work, tasks, courses) for work in works]
    known: dict[str, Verdict] = {
        key: failed(candidate.error)
        for per_task in entries
        for answers in per_task
        for candidate, key in answers
        if candidate.error
    }

    def pending(student: int) -> list[KeyedCandidate]:
        return next_to_check(tasks, entries[student], known)

    bar = progress.add_task("Checking answers", total=0)
    waiting, total = list(range(len(works))), 0

    def completed() -> list[Grade]:
        done = [student for student in waiting if not pending(student)]
        waiting[:] = [student for student in waiting if pending(student)]
        return [grade_of(works[student], tasks, entries[student], known) for student in done]

    yield from completed()
    while waiting:
        requests = {
            key: candidate.request for student in waiting for candidate, key in pending(student)
        }
        total += len(requests)
        with closing(check_all(requests, cache, workers)) as results:
            for key, verdict in results:
                known[key] = verdict
                progress.update(bar, advance=1, total=total)
                yield from completed()


def course_digests() -> Request:
    """The part of a request that names the courses. A change to a course changes the key."""
    return {"courses": [(str(course.location), course.digest()) for course in added()]}


def candidates_of(
    work: StudentWork, tasks: Sequence[Task], courses: Request | None = None
) -> list[list[KeyedCandidate]]:
    """A student's answers to each task."""
    courses = courses or course_digests()
    candidates = (
        [
            candidate._replace(request=candidate.request | courses)
            for candidate in task.candidates(work)
        ]
        for task in tasks
    )
    return [
        [
            KeyedCandidate(candidate, candidate.error or cache_key(candidate.request))
            for candidate in answers
        ]
        for answers in candidates
    ]


def next_to_check(
    tasks: Sequence[Task], entries: list[list[KeyedCandidate]], known: Mapping[str, Verdict]
) -> list[KeyedCandidate]:
    """For each task that a student hasn't passed yet, the next answer or the parts to check."""
    found = []
    for task, answers in zip(tasks, entries, strict=True):
        if task.HAS_PARTS:
            found += [entry for entry in answers if entry.key not in known]
        elif not any(known[key]["passed"] for _, key in answers if key in known):
            found += [entry for entry in answers if entry.key not in known][:1]
    return found


def grade_of(
    work: StudentWork,
    tasks: Sequence[Task],
    entries: list[list[KeyedCandidate]],
    known: Mapping[str, Verdict],
) -> Grade:
    """A student's grade, given the verdicts that are known."""
    feedback: dict[str, Feedback] = {}
    points = {task.name: 0.0 for task in tasks}
    problems = [*work.problems, *(text for task in tasks for text in task.problems(work))]
    if work.answers and not any(entries) and not work.answers.keys() & points.keys():
        problems.append("The submission only answers exercises that aren't part of this homework.")
    ungraded = []
    passed_in_notebook = class_summary.passed_exercises(work.progress)
    for task, answers in zip(tasks, entries, strict=True):
        name = task.name
        attempted = [(candidate, known[key]) for candidate, key in answers if key in known]
        attempted = [
            (candidate, verdict) for candidate, verdict in attempted if verdict.get("begun", True)
        ]
        failure = next((verdict for _, verdict in attempted if "ungraded" in verdict), None)
        if failure and (task.HAS_PARTS or not any(verdict["passed"] for _, verdict in attempted)):
            ungraded.append(name)
            problems.append(f"{name} is not graded. {failure['sentence']}")
            continue
        if attempted and task.HAS_PARTS:
            attempted = [(attempted[0][0], task.combine([verdict for _, verdict in attempted]))]
        if attempted:
            best, verdict = max(
                attempted, key=lambda pair: (pair[1]["passed"], task.earned(pair[1]))
            )
            if best.unavailable and not verdict["passed"]:
                missing = ", ".join(f"`{part}`" for part in best.unavailable)
                sentence = f"{verdict['sentence']} The grader doesn't have {missing}."
                verdict = {**verdict, "sentence": sentence}
            feedback[name], points[name] = task.feedback(verdict), task.earned(verdict)
            if not feedback[name] and (best.unavailable or "unfinished" in verdict):
                problems.append(f"{name}: {feedback[name].sentence}")
        elif name in work.misplaced:
            feedback[name] = Feedback(name, False, "The answer isn't in a code cell.")
        if name in passed_in_notebook and not feedback.get(name) and not work.is_ambiguous:
            problems.append(
                f"The progress file says that {name} was passed, but no submitted answer passes."
            )
    maximum = sum(task.points for task in tasks)
    return Grade(
        work._replace(problems=tuple(problems)), feedback, points, maximum, tuple(ungraded)
    )
