"""The `clusterlab practice` command."""

import argparse
import sys

SUMMARY = "solve generated problems in the terminal, or take the self-test"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument(
        "topics",
        nargs="*",
        help=(
            "topics such as raft, kinds of problems, lab numbers, or self-test "
            "(default: all topics)"
        ),
    )
    parser.add_argument(
        "--count", type=int, metavar="N", help="the number of problems (default: until you stop)"
    )
    parser.add_argument("--seed", default="", help="any text, to get the same problems again")
    parser.add_argument(
        "--edition",
        type=int,
        metavar="E",
        help="the edition of the problems (default: the latest, or with --seed, the first)",
    )
    parser.add_argument("--list", action="store_true", help="list the kinds of problems, and exit")


def run(options: argparse.Namespace) -> int:
    """Run a practice session."""
    from clusterlab.problems import terminal
    from clusterlab.problems.kinds import edition_for, select_kinds
    from clusterlab.problems.self_test import start_session

    if options.list:
        for kind in select_kinds(
            options.topics, edition_for(options.topics, None, options.edition)
        ):
            sys.stdout.write(f"{kind.topic:14}{kind.name:28}lab {kind.lab}  {kind.title}\n")
    else:
        terminal.run(start_session(options.topics, options.count, options.seed, options.edition))
    return 0
