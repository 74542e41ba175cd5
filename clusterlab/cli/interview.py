"""The `clusterlab interview` command."""

import argparse
from pathlib import Path

SUMMARY = "practice with a mock interview in the terminal"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument(
        "topics",
        nargs="*",
        help="the topics to cover, such as split-brain, consensus or design (default: all); "
        "or essentials, for one question on each of 15 standard topics",
    )
    parser.add_argument(
        "--minutes",
        type=float,
        metavar="M",
        help="the length of the interview (default: 20, or 45 with --design)",
    )
    parser.add_argument(
        "--level",
        default="mid-level",
        help="the level of the position: junior, mid-level (default) or senior",
    )
    parser.add_argument(
        "--walkthrough",
        metavar="NAME",
        help="print the full answer to a design question, such as design-cache, and exit",
    )
    parser.add_argument(
        "--challenge",
        nargs="?",
        const="",
        metavar="NAME",
        help="print a design challenge as a program to edit, or without a name list the challenges",
    )
    parser.add_argument(
        "--save",
        action="store_true",
        help="with --challenge NAME, write the program to a new file instead of printing it",
    )
    parser.add_argument(
        "--design",
        nargs="?",
        const="",
        metavar="NAME",
        help="hold a whole interview about one design challenge (default: the next unsolved one)",
    )
    parser.add_argument(
        "--review",
        type=Path,
        metavar="FILE",
        help="ask follow-up questions about the `design` that a Python file defines; "
        "the file can also define `requirements` and `rules`",
    )


def run(options: argparse.Namespace) -> int:
    """Run a mock interview."""
    from clusterlab.interviews import terminal
    from clusterlab.interviews.design_round import terminal as design_terminal

    minutes = getattr(options, "minutes", None)
    # Programs that build the options themselves may not know about the newer ones.
    if getattr(options, "save", False):
        terminal.save_challenge(getattr(options, "challenge", None))
    elif name := getattr(options, "walkthrough", None):
        terminal.show_walkthrough(name)
    elif (name := getattr(options, "challenge", None)) is not None:
        terminal.show_challenge(name)
    elif (name := getattr(options, "design", None)) is not None:
        design_terminal.run_interview(name or None, 45 if minutes is None else minutes)
    elif path := getattr(options, "review", None):
        design_terminal.run_review(path)
    else:
        terminal.run(20.0 if minutes is None else minutes, options.topics, options.level)
    return 0
