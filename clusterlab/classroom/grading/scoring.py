"""Decides which answers to check next, and turns their verdicts into grades."""

from collections.abc import Generator, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from rich.progress import Progress

from clusterlab.classroom.grading.checkers.pool import Request, cache_key, check_all
from clusterlab.classroom.grading.grades import Grade, StudentWork
from clusterlab.classroom.grading.reports import class_summary
from clusterlab.classroom.grading.submissions.archives import printable
from clusterlab.classroom.grading.tasks.task import Candidate, Task, describe_lacking
from clusterlab.core.display.words import join_with_and
from clusterlab.exercises.courses import added
from clusterlab.exercises.feedback import Feedback, failed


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
    known: dict[str, Feedback] = {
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
    tasks: Sequence[Task], entries: list[list[KeyedCandidate]], known: Mapping[str, Feedback]
) -> list[KeyedCandidate]:
    """For each task that a student hasn't passed yet, the next answer or the parts to check."""
    found = []
    for task, answers in zip(tasks, entries, strict=True):
        if task.HAS_PARTS:
            found += [entry for entry in answers if entry.key not in known]
        elif not any(known[key].ok for _, key in answers if key in known):
            unchecked = [entry for entry in answers if entry.key not in known]
            entry = unchecked[0] if unchecked else _public_check(task, answers, known)
            found += [] if entry is None or entry.key in known else [entry]
    return found


def _attempted(
    answers: list[KeyedCandidate], known: Mapping[str, Feedback]
) -> list[KeyedCandidate]:
    return [each for each in answers if each.key in known and known[each.key].grading.begun]


def _best(
    task: Task, attempted: list[KeyedCandidate], known: Mapping[str, Feedback]
) -> KeyedCandidate:
    """The answer that counts. Of equally good ones, this is the latest."""
    return max(attempted, key=lambda each: (known[each.key].ok, task.earned(known[each.key])))


def _public_check(
    task: Task, answers: list[KeyedCandidate], known: Mapping[str, Feedback]
) -> KeyedCandidate | None:
    """If the answer that counts may have failed a hidden test, its check without those tests."""
    attempted = _attempted(answers, known)
    if not attempted:
        return None
    candidate, key = _best(task, attempted, known)
    if candidate.public_request is None or candidate.error or known[key].ok:
        return None
    request = candidate.public_request | {"courses": candidate.request["courses"]}
    return KeyedCandidate(Candidate(request), f"{key}-public")


def _for_student(verdict: Feedback, public: Feedback | None) -> Feedback:
    """Replace a verdict with one that tells nothing about the hidden tests but pass or fail."""
    if verdict.ok:
        return Feedback("", True, "")
    if public is None or public.grading.unfinished:
        public = failed("Your answer didn't pass all tests. Run check_exercise for feedback.")
    elif public.ok:
        public = failed("Your answer passes the public tests, but fails a hidden test.")
    return replace(public, mistake=verdict.mistake)


class _Outcome(NamedTuple):
    """The result of one task."""

    verdict: Feedback
    for_student: Feedback
    candidate: Candidate


def _outcome(
    task: Task, answers: list[KeyedCandidate], known: Mapping[str, Feedback]
) -> _Outcome | None:
    """Return the result of a task, or None if it wasn't attempted."""
    attempted = _attempted(answers, known)
    if not attempted:
        return None
    verdicts = [known[key] for _, key in attempted]
    failure = next((verdict for verdict in verdicts if verdict.grading.ungraded is not None), None)
    if failure is not None and (task.HAS_PARTS or not any(verdict.ok for verdict in verdicts)):
        return _Outcome(failure, failure, attempted[0].candidate)
    if task.HAS_PARTS:
        verdict = task.combine(verdicts)
        public = task.combine_for_student(verdicts)
        return _Outcome(verdict, verdict if public is None else public, attempted[0].candidate)
    best, key = _best(task, attempted, known)
    verdict = for_student = known[key]
    if best.public_request is not None and not best.error:
        check = _public_check(task, answers, known)
        for_student = _for_student(verdict, known.get(check.key) if check else None)
    return _Outcome(verdict, for_student, best)


def _remarks(task: Task, work: StudentWork, outcome: _Outcome) -> Iterator[str]:
    """Yield what else may have affected a task's points, in words that the student may read."""
    verdict, for_student, answer = outcome
    if answer.file and (others := [path for path in task.files(work) if path != answer.file]):
        yield printable(f"{answer.file} was graded, and not {join_with_and(others)}.")
    if answer.unavailable and not verdict.ok:
        yield describe_lacking(answer.unavailable)
    if verdict.grading.unfinished and not verdict.ok:
        yield for_student.sentence


def grade_of(
    work: StudentWork,
    tasks: Sequence[Task],
    entries: list[list[KeyedCandidate]],
    known: Mapping[str, Feedback],
) -> Grade:
    """A student's grade, given the verdicts that are known."""
    feedback: dict[str, Feedback] = {}
    details: dict[str, Feedback] = {}
    points = {task.name: 0.0 for task in tasks}
    problems = [*work.problems, *(text for task in tasks for text in task.problems(work))]
    if work.answers and not any(entries) and not work.answers.keys() & points.keys():
        problems.append("The submission only answers exercises that aren't part of this homework.")
    ungraded = []
    passed_in_notebook = class_summary.passed_exercises(work.progress)
    for task, answers in zip(tasks, entries, strict=True):
        name, outcome = task.name, _outcome(task, answers, known)
        verdict = outcome.verdict if outcome else failed("")
        doubt = verdict.sentence if verdict.grading.ungraded is not None else task.doubt(work)
        if doubt and not verdict.ok:
            ungraded.append(name)
            problems.append(f"{name} is not graded. {doubt}")
            continue
        if outcome:
            feedback[name] = replace(outcome.for_student, exercise=name)
            points[name] = task.earned(verdict)
            if outcome.for_student is not verdict:
                details[name] = replace(verdict, exercise=name)
            problems += (f"{name}: {text}" for text in _remarks(task, work, outcome))
        elif name in work.misplaced:
            feedback[name] = Feedback(name, False, "The answer isn't in a code cell.")
        if not verdict.ok and not work.is_ambiguous:
            problems += (printable(f"{name}: {text}") for text in task.overlooked(work))
        if name in passed_in_notebook and not feedback.get(name) and not work.is_ambiguous:
            problems.append(
                f"The progress file says that {name} was passed, but no submitted answer passes."
            )
    maximum = sum(task.points for task in tasks)
    work = work._replace(problems=tuple(problems))
    return Grade(work, feedback, points, maximum, tuple(ungraded), details)
