"""The `clusterlab incident` command."""

import argparse

from rich.console import Console

SUMMARY = "diagnose and fix an outage in a simulated cluster"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument("name", nargs="?", help="the incident to work on (default: list them)")
    parser.add_argument(
        "--fresh", action="store_true", help="start over instead of resuming where you stopped"
    )


def run(options: argparse.Namespace) -> int:
    """List the incidents, or play the chosen incident."""
    from clusterlab.interviews.incidents import terminal

    console = Console(highlight=False)
    if options.name is None:
        terminal.list_all(console)
    else:
        terminal.play(console, options.name, fresh=options.fresh)
    return 0
