"""The `clusterlab exam` command."""

import argparse
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from rich.console import Console

if TYPE_CHECKING:
    from collections.abc import Iterator

    from clusterlab.problems.exams.exam import Exam

from clusterlab.core.display.shell import command_line

SUMMARY = "write printable exams, and quizzes for Moodle and Canvas"
SEED_LENGTH_MIN = 12
"""A shorter seed gets a warning, because a student could try all of them."""
_SETTINGS = ("minutes", "variants", "difficulty", "title", "edition", "seed")


class _Given(argparse.Action):
    """Stores an option, and notes that it takes precedence over the exam file."""

    def __call__(
        self, _parser: object, options: argparse.Namespace, value: object, *_: object
    ) -> None:
        setattr(options, self.dest, value)
        options.given = {**options.given, self.dest: value}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.set_defaults(given={})
    parser.add_argument("folder", type=Path, help="a new folder for the files")
    parser.add_argument(
        "--from",
        dest="file",
        type=Path,
        metavar="FILE",
        help="a file that describes the exam, such as an edited copy of teachers/exam.toml",
    )
    setting = partial(parser.add_argument, action=_Given)
    setting(
        "--topics",
        nargs="+",
        default=[],
        metavar="TOPIC",
        help="topics, kinds or lab numbers, as in `clusterlab practice --list`, or core for the "
        "core course (default: all)",
    )
    setting(
        "--minutes", type=int, default=60, metavar="M", help="the exam's duration (default: 60)"
    )
    setting(
        "--variants", type=int, default=2, metavar="N", help="the number of variants (default: 2)"
    )
    setting(
        "--difficulty",
        type=str.lower,
        default="mixed",
        help="easy, medium, hard or mixed (the default)",
    )
    setting("--title", default="Distributed systems", help="the heading of each exam")
    setting("--seed", help="the secret that determines the problems (default: a new, random one)")
    setting(
        "--edition",
        type=int,
        metavar="E",
        help="the edition of the problems (default: the latest, or with --seed, the first)",
    )
    parser.add_argument(
        "--check",
        nargs="+",
        metavar="WORD",
        help="check a student's answer to the exam in the folder, instead of writing an exam. Give "
        "the variant, the problem and the answer, as in `--check 2 7b A C D`",
    )


def run(options: argparse.Namespace) -> int:
    """Write the exam, or check an answer."""
    from clusterlab._runtime.waiting import ProgressLine
    from clusterlab.problems.exams.exam import generate
    from clusterlab.problems.exams.exam_file import read_plan
    from clusterlab.problems.exams.folder import EXAM_FILE, require_new, write_exam

    console, line = (
        Console(highlight=False, markup=False, emoji=False, soft_wrap=True),
        ProgressLine(),
    )
    if options.check:
        from clusterlab.problems.exams.marking import check_answer

        is_correct, verdict = check_answer(
            options.folder, options.check, lambda done: line.show(f"Generated {done} variants.")
        )
        line.clear()
        console.print(verdict)
        return 0 if is_correct else 1
    require_new(options.folder)
    plan = read_plan(options.file, options.given)
    exam = generate(plan, lambda done: line.show(f"Generated {done} of {plan.variants} variants."))
    line.clear()
    write_exam(exam, options.folder, _command(options, exam))
    console.print("\n".join(_report(options, exam)))
    if options.file and plan.problems != exam.plan.problems:
        console.print(
            f"Another edit to {options.file} could also change problems that you didn't touch. "
            f"That can't happen in a copy of {options.folder / EXAM_FILE}."
        )
    return 0


def _command(options: argparse.Namespace, exam: "Exam") -> str:
    """Return the command that writes the same exam again."""
    from clusterlab.problems.exams.folder import EXAM_FILE

    if options.file:
        return f"clusterlab exam NEW-FOLDER --from={Path(EXAM_FILE).name}"
    values = vars(options) | {"seed": exam.plan.seed, "edition": exam.plan.edition}
    flags = [f"--{name}={values[name]}" for name in _SETTINGS]
    topics = ["--topics", *options.topics] if options.topics else []
    return command_line(["clusterlab", "exam", "NEW-FOLDER", *flags, *topics])


def _repeated_reasoning(exam: "Exam") -> "Iterator[str]":
    """Yield a warning for each problem that repeats an earlier one's question about reasoning."""
    from clusterlab.problems.exams.exam import Pool

    first: dict[str, int] = {}
    for number, item in enumerate(exam.items, 1):
        if isinstance(item, Pool) and item.slot.kind.explain and item.shares[-1]:
            earlier = first.setdefault(item.slot.kind.explain, number)
            if earlier != number:
                yield (
                    f"Problem {number} asks for the same reasoning as problem {earlier}. To leave "
                    f"that question out, give it the line: points = {[*item.shares[:-1], 0]}"
                )


def _report(options: argparse.Namespace, exam: "Exam") -> "Iterator[str]":
    from clusterlab.core.display.words import pluralize
    from clusterlab.core.naming.pasted import pasted_hint
    from clusterlab.problems.exams.folder import EXAM_FILE, STUDENTS, TEACHERS
    from clusterlab.problems.exams.online import online_points
    from clusterlab.problems.kinds import EDITION

    plan, folder = exam.plan, options.folder
    minutes = sum(problem.minutes for problem in plan.problems)
    points = sum(item.points for item in exam.items)
    online = sum(map(online_points, exam.items))
    difference = f" Online, reasoning earns nothing, so the quizzes are worth {online}."
    yield (
        f"Wrote {pluralize(plan.variants, 'variant')} with "
        f"{pluralize(len(plan.problems), 'problem')} each, worth "
        f"{pluralize(points, 'point')} and estimated at "
        f"{pluralize(minutes, 'minute')}.{difference if online != points else ''}\n"
        f"Open the exams in {folder / STUDENTS} in a browser, and print them.\n"
        f"Keep {folder / TEACHERS} secret. It has the answer keys, the seed and the quizzes for "
        "Moodle and Canvas.\n"
        "To replace problems, set points or add your own questions, edit a copy of "
        f"{folder / EXAM_FILE}, and pass it to --from."
    )
    if minutes > plan.minutes:
        yield f"The exam allows only {plan.minutes} minutes. Remove a problem, or allow more time."
    if len({slot.kind.name for slot in exam.slots}) < len(exam.slots) and not options.file:
        yield "Some kinds of problems appear more than once. For more variety, add topics."
    yield from _repeated_reasoning(exam)
    if plan.edition < EDITION and "edition" not in options.given:
        yield (
            f"These problems are from edition {plan.edition}. For a new exam, add "
            f"--edition {EDITION}, which is the latest."
        )
    if hint := pasted_hint(plan.seed):
        yield f"If you meant to repeat an earlier exam, check the seed.{hint}"
    if len(plan.seed) < SEED_LENGTH_MIN:
        yield "This seed is short enough to guess. For a real exam, leave out the seed."
