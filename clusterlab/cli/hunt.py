"""The `clusterlab hunt` command."""

import argparse
import sys
from dataclasses import replace
from pathlib import Path

from rich.console import Console

from clusterlab.cli.exit_codes import FAILED
from clusterlab.core.display.shell import command_line
from clusterlab.core.errors import ScenarioError
from clusterlab.hunts.catalog import DIFFICULTIES, PROTOCOLS

SUMMARY = "find a bug that was planted in a protocol"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments. Without any, the command plays the bug hunt of lab 21."""
    actions = parser.add_mutually_exclusive_group()
    actions.add_argument(
        "--new", type=Path, metavar="FILE", help="write a protocol with a random bug to this file"
    )
    actions.add_argument(
        "--check", type=Path, metavar="FILE", help="grade your scenario, invariant and fix"
    )
    actions.add_argument("--reveal", type=Path, metavar="FILE", help="show the bug in this file")
    parser.add_argument("--protocol", choices=PROTOCOLS, help="with --new (default: any)")
    parser.add_argument(
        "--difficulty",
        choices=tuple(DIFFICULTIES),
        help="with --new: harder bugs take more steps to expose (default: any)",
    )
    parser.add_argument(
        "--seed", type=int, metavar="N", help="with --new: the same seed gives the same hunt"
    )


def run(options: argparse.Namespace) -> int:
    """Create, grade or reveal a practice hunt, or play the bug hunt of lab 21."""
    if options.new is not None:
        return _new(options.new, options.seed, options.protocol, options.difficulty)
    if options.protocol or options.difficulty or options.seed is not None:
        raise ScenarioError("--protocol, --difficulty and --seed need --new FILE.")
    if options.check is not None:
        return _check(_read(options.check))
    if options.reveal is not None:
        from clusterlab.hunts.hunt import practice_hunt

        diff = practice_hunt(_read(options.reveal)).solution()
        sys.stdout.write(
            f"The fix is below. Your file may express the same logic differently.\n{diff}\n"
        )
        return 0
    from clusterlab.course.lab_21_bug_hunt.terminal import play

    play(Console(highlight=False))
    return 0


def _new(path: Path, seed: int | None, protocol: str | None, difficulty: str | None) -> int:
    import secrets

    from clusterlab.core.files.text import save_text
    from clusterlab.hunts.hunt import practice_file

    if path.exists():
        raise ScenarioError(f"{path} already exists. Choose another file name.")
    if seed is not None and not 0 <= seed < 10**30:
        raise ScenarioError("--seed must be a number of up to 30 digits, and not negative.")
    seed = secrets.randbelow(10**9) if seed is None else seed
    save_text("the hunt", path, [practice_file(seed, protocol, difficulty)])
    sys.stdout.write(
        f"Wrote {path}. Complete its three parts, and then run "
        f"`clusterlab hunt --check {command_line([str(path)])}`.\n"
    )
    return 0


def _read(path: Path) -> str:
    from clusterlab.core.files.text import read_text

    try:
        return read_text(path, "replace")
    except OSError as error:
        raise ScenarioError(f"can't read {path} ({error.strerror or error}).") from error


def _check(text: str) -> int:
    from clusterlab.classroom.grading.checkers.hunt import check_hunt, request_for
    from clusterlab.hunts.hunt import practice_hunt

    verdict = check_hunt(request_for(practice_hunt(text), text))
    # The counterexample would be the answer to the first part.
    feedback = replace(verdict, exercise="Bug hunt", counterexample_story=None)
    sys.stdout.write(f"{feedback}\n")
    return 0 if feedback.ok else FAILED
