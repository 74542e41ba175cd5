"""The `clusterlab copy` command."""

import argparse
from pathlib import Path

from rich.console import Console

SUMMARY = "copy the labs for use in an existing JupyterLab"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument(
        "labs", nargs="*", metavar="LAB", help="the labs to copy, such as 14 15 (default: all)"
    )
    parser.add_argument(
        "--for",
        dest="form",
        choices=("nbgrader", "otter"),
        help="write instructor versions that contain tests for this grader",
    )
    parser.add_argument(
        "--to",
        type=Path,
        metavar="FOLDER",
        help="write to FOLDER/my-labs, or to the course folder FOLDER with --for",
    )


def run(options: argparse.Namespace) -> int:
    """Copy labs for a learner, or export them for a third-party grader."""
    from clusterlab.workspace import my_labs

    console = Console(highlight=False)
    names = options.labs or my_labs.lab_names()
    if options.form is not None:
        from clusterlab.classroom.grading.platforms.notebook_graders import export_lab

        for name in names:
            path = export_lab(name, options.form, options.to or Path())
            console.print(f"Wrote {path}", markup=False)
        return 0
    copies = [my_labs.copy_lab(name, to=options.to) for name in names]
    if notice := my_labs.update_copies(*copies):
        console.print(notice)
    subject = f"Your {len(copies)} labs are" if len(copies) > 1 else "Your lab is"
    console.print(
        f"{subject} in {copies[0].parents[1]}.", my_labs.outdated_notice(*copies), markup=False
    )
    if options.to is not None:
        console.print("To use these copies and their progress, run clusterlab in that folder.")
    return 0
