"""Decides which answers to check next, and turns their verdicts into grades."""

from collections import defaultdict
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from rich.progress import Progress

from clusterlab.classroom.grading.checkers.pool import Request, cache_key, check_all
from clusterlab.classroom.grading.grades import (
    ONLY_HIDDEN,
    PASSED,
    Answer,
    Grade,
    StudentWork,
)
from clusterlab.classroom.grading.reports.mistakes import digest
from clusterlab.classroom.grading.submissions.archives import printable
from clusterlab.classroom.grading.tasks.task import Candidate, Task, describe_lacking
from clusterlab.classroom.grading.tasks.written import WrittenTask
from clusterlab.core.display.words import join_with_and
from clusterlab.exercises.courses import added
from clusterlab.exercises.feedback import Feedback, Grading, failed
from clusterlab.workspace.progress import parse_records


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
) -> Generator[Grade]:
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

    bar = progress.add_task("Checking answers", total=None)
    waiting = set(range(len(works)))

    def completed(students: Iterable[int]) -> Iterator[Grade]:
        for student in sorted(waiting.intersection(students)):
            if not pending(student):
                waiting.remove(student)
                yield grade_of(works[student], tasks, entries[student], known)

    yield from completed(waiting)
    total = 0
    while waiting:
        requests: dict[str, Request] = {}
        owners: dict[str, list[int]] = defaultdict(list)
        for student in sorted(waiting):
            for candidate, key in pending(student):
                requests[key] = candidate.request
                owners[key].append(student)
        total += len(requests)
        with closing(check_all(requests, cache, workers)) as results:
            for key, verdict in results:
                known[key] = verdict
                progress.update(bar, advance=1, total=total)
                yield from completed(owners[key])
        yield from completed(waiting)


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
        elif not any(known[key].ok for _, key in _attempted(answers, known)):
            checks = (check for entry in answers for check in _checks_of(entry, known))
            unchecked = [check for check in checks if check.key not in known]
            singles = (
                single
                for entry in _attempted(answers, known)
                for single in _single_tests(task, entry).values()
                if single.key not in known
            )
            needed = unchecked[:1] or [*singles] or _public_check(task, answers, known)
            found += [entry for entry in needed if entry.key not in known]
    return found


def _checks_of(entry: KeyedCandidate, known: Mapping[str, Feedback]) -> list[KeyedCandidate]:
    """An answer's own check, and if it has passed that, the check of its `condition`."""
    candidate, key = entry
    if candidate.condition is None or not known.get(key):
        return [entry]
    request = candidate.condition | {"courses": candidate.request["courses"]}
    return [entry, KeyedCandidate(Candidate(request), cache_key(request))]


def _single_tests(task: Task, entry: KeyedCandidate) -> dict[str, KeyedCandidate]:
    """For each test that has points of its own, the check of an answer with only that test."""
    names = () if entry.candidate.error else task.test_points()
    return {
        name: KeyedCandidate(
            Candidate(entry.candidate.request | {"only": name}), f"{entry.key}-{digest(name)}"
        )
        for name in names
    }


def _verdict(task: Task, entry: KeyedCandidate, known: Mapping[str, Feedback]) -> Feedback:
    """The verdict on an answer. If it fails, it has a share for the single tests that pass."""
    verdict, singles = known[entry.key], _single_tests(task, entry)
    results = {name: known[key] for name, (_, key) in singles.items() if key in known}
    if verdict.ok or verdict.grading.ungraded is not None or not results or not task.points:
        return verdict
    for result in results.values():
        if result.grading.ungraded is not None:
            return result
    passed = [name for name, result in results.items() if result.ok]
    doubts = (each.grading for each in (verdict, *results.values()) if each.grading.doubt)
    grading = next(doubts, verdict.grading)._replace(given=verdict.grading.given)
    share = sum(task.test_points()[name] for name in passed) / task.points
    return replace(verdict, grading=grading._replace(share=share, parts=passed))


def _attempted(
    answers: list[KeyedCandidate], known: Mapping[str, Feedback]
) -> list[KeyedCandidate]:
    return [
        each
        for each in answers
        if each.key in known and known[each.key].grading.begun
        if each.candidate.condition is None or all(known.get(k) for _, k in _checks_of(each, known))
    ]


def _best(
    task: Task, attempted: list[KeyedCandidate], known: Mapping[str, Feedback]
) -> KeyedCandidate:
    """The answer that counts. Of equally good ones, this is the latest."""
    return max(
        attempted, key=lambda each: (known[each.key].ok, task.earned(_verdict(task, each, known)))
    )


def _public_check(
    task: Task, answers: list[KeyedCandidate], known: Mapping[str, Feedback]
) -> list[KeyedCandidate]:
    """If the answer that counts may have failed a hidden test, its check without those tests."""
    attempted = _attempted(answers, known)
    if not attempted:
        return []
    candidate, key = _best(task, attempted, known)
    if candidate.public_request is None or candidate.error or known[key].ok:
        return []
    request = candidate.public_request | {"courses": candidate.request["courses"]}
    request["given"] = known[key].grading.given
    return [KeyedCandidate(Candidate(request), f"{key}-public")]


def _for_student(verdict: Feedback, public: Feedback | None) -> Feedback:
    """Replace a verdict with one that tells nothing about the hidden tests but pass or fail."""
    if verdict.ok:
        return Feedback("", True, "")
    if public is None or public.grading.unfinished:
        public = failed("Your answer didn't pass all tests. Run check_exercise for feedback.")
    elif public.ok:
        subject = f"With {teachers}, your" if (teachers := _teachers(public)) else "Your"
        sentence = f"{subject} answer passes the public tests, but fails a hidden test."
        grading = Grading(given=public.grading.given)
        public = failed(sentence, failure_kind="hidden test", grading=grading)
    return replace(public, mistake=verdict.mistake)


def _teachers(public: Feedback) -> str:
    """Name the teacher's methods that the public tests have run, or return ""."""
    names = [f"`{name}`" for name in public.grading.given]
    return f"the teacher's {join_with_and(names)}" if names else ""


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
    verdicts = [_verdict(task, entry, known) for entry in attempted]
    failure = next((verdict for verdict in verdicts if verdict.grading.ungraded is not None), None)
    if failure is not None and (task.HAS_PARTS or not any(verdict.ok for verdict in verdicts)):
        return _Outcome(failure, failure, attempted[0].candidate)
    if task.HAS_PARTS:
        verdict = task.combine(verdicts)
        public = task.combine_for_student(verdicts)
        return _Outcome(verdict, verdict if public is None else public, attempted[0].candidate)
    entry = _best(task, attempted, known)
    verdict = for_student = _verdict(task, entry, known)
    if entry.candidate.public_request is not None and not entry.candidate.error:
        for_student = _for_student(verdict, known.get(f"{entry.key}-public"))
    return _Outcome(verdict, for_student, entry.candidate)


def _doubt_about_parts(
    task: Task, answers: list[KeyedCandidate], known: Mapping[str, Feedback]
) -> str:
    """Why another part of the homework may be to blame for a task's failure, or ""."""
    later_answers = [known.get(key) for answer, key in answers if answer.condition is not None]
    is_settled = any(  # it also fails in a class that has the parts which this one lacks
        verdict is not None and verdict.grading.begun and not (verdict.ok or verdict.grading.doubt)
        for verdict in later_answers
    )
    gradings = (_verdict(task, entry, known).grading for entry in _attempted(answers, known))
    doubts = (each.doubt for each in gradings if not (each.is_about_missing_parts and is_settled))
    return next(filter(None, doubts), "")


def _answer(task: Task, outcome: _Outcome) -> Answer:
    """Describe a graded answer, so that it can be grouped with those that fail in the same way."""
    verdict, for_student, candidate = outcome
    if verdict.ok:
        return Answer(task.points, PASSED, PASSED, task.code(candidate))
    private = [task.describe(verdict), verdict.mistake]
    if for_student.failure_kind == "hidden test":
        teachers = _teachers(for_student)
        title = f"{ONLY_HIDDEN}, with {teachers}" if teachers else ONLY_HIDDEN
    else:
        title = task.describe(for_student)
    failed_tests = (f"“{name}”" for name in verdict.grading.failed_tests)
    if not verdict.mistake and (also := [name for name in failed_tests if name not in private[0]]):
        private.append(f"Also fails {join_with_and(also)}.")
    if task.test_points():
        passed = join_with_and([f"“{name}”" for name in verdict.grading.parts] or ["no test"])
        private.append(f"Earns points for {passed}.")
    public = f"{title}\n{verdict.mistake}".strip()
    return Answer(task.points, "\n".join(filter(None, private)), public, task.code(candidate))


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
    counted: dict[str, Answer] = {}
    points = {task.name: 0.0 for task in tasks}
    problems = [*work.problems, *(text for task in tasks for text in task.problems(work))]
    if work.answers and not any(entries) and not work.answers.keys() & points.keys():
        problems.append("The submission only answers exercises that aren't part of this homework.")
    ungraded = []
    passed_in_notebook = {r["name"] for r in parse_records(work.progress) if r["did"] == "passed"}
    for task, answers in zip(tasks, entries, strict=True):
        name, outcome = task.name, _outcome(task, answers, known)
        if isinstance(task, WrittenTask):
            counted[name] = task.answer(work)
            continue
        verdict = outcome.verdict if outcome else failed("")
        doubt = verdict.sentence if verdict.grading.ungraded is not None else task.doubt(work)
        if outcome and not doubt and not verdict.ok:
            doubt = _doubt_about_parts(task, answers, known)
            details |= {name: replace(verdict, exercise=name)} if doubt else {}
        if doubt and not verdict.ok:
            ungraded.append(name)
            problems.append(f"{name} is not graded. {doubt}")
            code = task.code(outcome.candidate) if outcome else ""
            others = _teachers(verdict) or "its other parts"
            found = f"\nWith {others}: {task.describe(verdict)}." if name in details else ""
            counted[name] = Answer(task.points, f"Not graded\n{doubt}{found}", "Not graded", code)
            continue
        absent = Answer(task.points, "Not attempted", "Not attempted")
        counted[name] = _answer(task, outcome) if outcome else absent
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
    return Grade(work, feedback, points, maximum, tuple(ungraded), details, counted)
