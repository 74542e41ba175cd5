"""The `clusterlab deck` command."""

import argparse
from pathlib import Path

from rich.console import Console

SUMMARY = "export the interview questions as an Anki deck"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument(
        "file",
        nargs="?",
        type=Path,
        default=Path("clusterlab.apkg"),
        help="the file to write (default: clusterlab.apkg)",
    )
    parser.add_argument("--topic", help="export only this topic (default: all topics)")


def run(options: argparse.Namespace) -> int:
    """Write the deck."""
    from clusterlab.interviews.deck import write_deck

    with Console(stderr=True).status("Drawing diagrams ...") as status:
        path = write_deck(options.file, options.topic, status.update)
    Console(highlight=False).print(
        f"The deck is in {path}. In Anki, choose File > Import.", markup=False
    )
    return 0
