"""The `clusterlab course` commands, for lecturers who write their own labs."""

import argparse
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from clusterlab.core.errors import ScenarioError

if TYPE_CHECKING:
    from clusterlab.exercises.courses import Course

SUMMARY = "create, test and hand out a course with your own exercises"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the subcommands and their arguments."""
    actions = parser.add_subparsers(required=True, metavar="ACTION", dest="action")

    def action(name: str, summary: str) -> argparse.ArgumentParser:
        return actions.add_parser(name, help=summary, description=f"{summary.capitalize()}.")

    new = action("new", "create a course with two example labs and their assignments")
    new.add_argument("folder", type=Path, help="a new folder, such as ds101")
    adapt = action("adapt", "copy a built-in lab into the course, to change it")
    adapt.add_argument("lab", help="the lab's number, such as 15")
    test = action("test", "try the exercises against correct answers, mistakes and mutants")
    test.epilog = (
        'There are three kinds of gaps. "missed" means that a wrong answer passed, so add a test '
        'or enlarge the model. "rejected" means that a correct answer failed, so relax the check. '
        '"not recognized" means that a mistake did not get its own feedback, so add a test that '
        "distinguishes it from the other mistakes. If a missed mutant is correct, add an entry "
        'such as [[harmless."50/highest"]] to answers.toml, with a reason, and with the printed '
        'change in its list of mutants. "Variants" are generated answers that hard-code a value or '
        "make a field volatile, and their fields named own_... are copies of your fields."
    )
    test.add_argument(
        "names", nargs="*", metavar="NAME", help="an exercise or a lab number (default: all)"
    )
    test.add_argument("--verbose", action="store_true", help="list every answer")
    build = action("build", "run the labs, and write the student version without solutions")
    build.add_argument(
        "--to", type=Path, metavar="FOLDER", help="the folder to write (default: COURSE/handout)"
    )
    build.add_argument(
        "--allow-matches",
        action="store_true",
        help="only warn if the text of a solution also appears outside its markers",
    )
    for command in (adapt, test, build):
        command.add_argument(
            "--course",
            type=Path,
            default=Path(),
            metavar="FOLDER",
            help="the course's folder (default: the course that contains the current folder)",
        )
    _add_hunts_arguments(action("hunts", "write a different bug hunt for every student"))
    gradescope = action("gradescope", "write an autograder for an assignment")
    gradescope.add_argument("assignment", type=Path, help="the assignment file")
    gradescope.add_argument(
        "--to",
        type=Path,
        default=Path("autograder.zip"),
        metavar="FILE",
        help="the zip file to write (default: autograder.zip)",
    )
    gradescope.add_argument(
        "--visibility",
        choices=("after_published", "after_due_date", "visible"),
        default="after_published",
        help="when students see their scores and feedback (default: after_published)",
    )
    gradescope.add_argument(
        "--timeout",
        type=int,
        metavar="MINUTES",
        help="the autograder's timeout in Gradescope's settings (default: 40 for a project or for "
        "more than five tasks, otherwise 10)",
    )


def _add_hunts_arguments(hunts: argparse.ArgumentParser) -> None:
    hunts.add_argument("assignment", type=Path, help="the assignment file")
    hunts.add_argument(
        "--class",
        dest="roster",
        type=Path,
        required=True,
        metavar="FILE",
        help="the class list, as a CSV file",
    )
    hunts.add_argument(
        "--to",
        type=Path,
        default=Path("hunts"),
        metavar="FOLDER",
        help="a new folder, which gets a folder for each student (default: hunts)",
    )
    hunts.add_argument(
        "--key", type=Path, metavar="FILE", help="also list every student's bug in this file"
    )


def run(options: argparse.Namespace) -> int:
    """Run the subcommand."""
    actions = {
        "new": _new,
        "adapt": _adapt,
        "test": _test,
        "build": _build,
        "gradescope": _gradescope,
        "hunts": _hunts,
    }
    return actions[options.action](options)


def _new(options: argparse.Namespace) -> int:
    from clusterlab._authoring.scaffold import create_course

    files = "".join(f"  {path}\n" for path in create_course(options.folder))
    sys.stdout.write(
        f"Created:\n{files}Next, run `clusterlab course test` and `clusterlab course build` in "
        f"{options.folder}.\n"
    )
    return 0


def _load(folder: Path) -> "Course":
    from clusterlab.exercises.courses import MANIFEST, find_course, use_course

    course = find_course(folder)
    if course is None or course.is_single_file:
        raise ScenarioError(
            f"There is no {MANIFEST} in {folder.resolve()} or a folder above it. Change to your "
            "course's folder, or create one with `clusterlab course new FOLDER`."
        )
    if course.is_for_students:
        raise ScenarioError(f"{course.location} is a student version. Use the original course.")
    return use_course(folder)


def _adapt(options: argparse.Namespace) -> int:
    from clusterlab._authoring.adapt import adapt_lab

    files = "".join(f"  {path}\n" for path in adapt_lab(_load(options.course), options.lab))
    sys.stdout.write(
        f"Created:\n{files}Edit the notebook with `jupyter lab solutions`, and then run "
        "`clusterlab course build`. The solutions of the lab's built-in exercises are public.\n"
    )
    return 0


def _test(options: argparse.Namespace) -> int:
    from clusterlab._authoring import answers

    course = _load(options.course)
    return answers.check_course(course, options.names, verbose=options.verbose)


def _build(options: argparse.Namespace) -> int:
    from clusterlab._authoring.handout import build
    from clusterlab.classroom.grading.tasks.assignment import check_written_tasks

    course = _load(options.course)
    check_written_tasks(course)
    target = options.to or course.location / "handout"
    for warning in build(course, target, allow_matches=options.allow_matches, say=_say):
        sys.stdout.write(f"Warning: {warning}\n")
    sys.stdout.write(f"Wrote the student version to {target}. Give students this whole folder.\n")
    return 0


def _say(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def _hunts(options: argparse.Namespace) -> int:
    from clusterlab.classroom.grading.tasks.hunt_handout import write_hunts

    lines = write_hunts(options.assignment, options.roster, options.to, options.key)
    sys.stdout.writelines(f"{line}\n" for line in lines)
    return 0


def _gradescope(options: argparse.Namespace) -> int:
    from clusterlab.classroom.grading.platforms.gradescope import write_autograder

    minutes = getattr(options, "timeout", None)
    advice = write_autograder(options.assignment, options.to, options.visibility, minutes)
    sys.stdout.write(
        f"Wrote {options.to}. Upload it under Configure Autograder in Gradescope. It contains the "
        "solutions and the secret, so keep it private.\n"
    )
    sys.stdout.writelines(f"{line}\n" for line in advice)
    return 0
