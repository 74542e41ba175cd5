"""The `clusterlab grade` command."""

import argparse
import os
from pathlib import Path

from clusterlab._runtime import windows

SUMMARY = "grade a class's submissions and write a report for each student"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument(
        "folder",
        type=Path,
        help="a folder or zip file of submissions, such as a download from a learning platform",
    )
    parser.add_argument(
        "--assignment",
        type=Path,
        metavar="FILE",
        help="the assignment file, which lists the tasks, their points, a due date and a secret",
    )
    parser.add_argument(
        "--out",
        type=Path,
        default=Path("graded"),
        metavar="FOLDER",
        help="the folder for the reports (default: graded)",
    )
    parser.add_argument(
        "--csv", type=Path, metavar="FILE", help="also write the grades to this CSV file"
    )
    parser.add_argument(
        "--class",
        dest="roster",
        type=Path,
        metavar="FILE",
        help="your class roster as CSV; --csv then writes a copy with the grades added",
    )
    parser.add_argument(
        "--groups",
        type=Path,
        metavar="FILE",
        help="a CSV file with each student's group, such as Canvas's export of a group set; "
        "all members get the grade of the group's submission",
    )
    parser.add_argument(
        "--column",
        metavar="TITLE",
        help="put the points into this column of the roster, instead of adding columns",
    )
    parser.add_argument(
        "--lab",
        dest="labs",
        action="append",
        default=[],
        metavar="NUMBER",
        help="grade this lab's exercises; can be repeated (default: the only submitted lab)",
    )
    parser.add_argument("--json", action="store_true", help="print only the grades, as JSON")
    parser.add_argument(
        "--with",
        dest="hidden",
        type=Path,
        metavar="FILE",
        help="a Python file with your private grading settings: POINTS, SEEDS, CHECKS, EXERCISES",
    )
    _add_disclosure_arguments(parser)
    parser.add_argument(
        "--together",
        metavar="EXERCISE",
        help="instead of grading, run five students' answers to this exercise as one cluster",
    )
    _add_quiz_arguments(parser)
    parser.add_argument(
        "--workers",
        type=int,
        default=os.cpu_count() or 1,
        metavar="N",
        help="the number of answers to check in parallel (default: one per CPU)",
    )


def _add_disclosure_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--names", action="store_true", help="show students' names on the class summary page"
    )
    parser.add_argument(
        "--release-hidden-tests",
        action="store_true",
        help="after the deadline, show the hidden tests that answers fail in the students' "
        "reports and the class summary",
    )


def _add_quiz_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--quiz",
        metavar="SEED",
        help="also write a quiz for each student about their own code; SEED is any word or number",
    )
    parser.add_argument(
        "--quiz-points",
        type=float,
        metavar="POINTS",
        help="add the marks in the quiz's marks.csv to the grades, as a task worth this much",
    )
    parser.add_argument(
        "--practice",
        metavar="SEED",
        help="instead of grading, write a practice quiz about your own notebook or project folder",
    )


def run(options: argparse.Namespace) -> int:
    """Grade the submissions."""
    windows.require_unix("grading")
    from clusterlab.classroom.grading import command

    return command.run(options)
