"""The `clusterlab cheat-sheet` command."""

import argparse
from pathlib import Path

from rich.console import Console

SUMMARY = "write printable one-page summaries of the core topics"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument(
        "topics",
        nargs="*",
        help="election, replication, consensus, split-brain, cap, caching, sharding, overload, "
        "idempotency or estimates (default: all ten)",
    )
    parser.add_argument(
        "--output",
        type=Path,
        default=Path("cheat-sheets.html"),
        metavar="FILE",
        help="the HTML file to write (default: cheat-sheets.html)",
    )


def run(options: argparse.Namespace) -> int:
    """Write the cheat sheets."""
    from clusterlab.interviews.cheat_sheets import CheatSheets

    path = CheatSheets(options.topics).save(options.output)
    Console(highlight=False).print(
        f"Wrote {path}. Open it in a browser and print it: each topic fits on one page.",
        markup=False,
    )
    return 0
