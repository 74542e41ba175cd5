"""The `clusterlab lab` command."""

import argparse
import sys
from contextlib import suppress
from pathlib import Path

from rich.console import Console

from clusterlab.core.errors import ScenarioError

SUMMARY = "open a lab in JupyterLab"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument(
        "name",
        nargs="?",
        default="00",
        help="the lab's number or the start of its name (default: 00)",
    )
    parser.add_argument(
        "--no-browser", action="store_true", help="print the URL instead of opening a browser"
    )
    parser.add_argument(
        "--port", type=int, help="the port to listen on (default: the first free port from 8888)"
    )
    parser.add_argument(
        "--fresh",
        action="store_true",
        help="start from a fresh copy of the lab, and keep your old copy next to it",
    )


def run(options: argparse.Namespace) -> int:
    """Copy the labs for the learner and open JupyterLab on one of them."""
    from clusterlab.workspace import my_labs

    notebook = my_labs.copy_lab(options.name, fresh=options.fresh)
    copies = []
    for name in my_labs.lab_names():  # copy every lab, because each lab links to the next
        with suppress(ScenarioError):
            copies.append(my_labs.copy_lab(name))
    if notice := my_labs.update_copies(*copies):
        Console(highlight=False).print(notice)
    if my_labs.is_outdated(notebook) and _wants_new_version(notebook):
        my_labs.copy_lab(options.name, fresh=True)
    my_labs.open_lab(notebook, port=options.port, browser=not options.no_browser)


def _wants_new_version(copy: Path) -> bool:
    """Ask at the terminal, unless JupyterLab has the copy open and could save over the new one."""
    from rich.prompt import Confirm

    from clusterlab.workspace.untouched import possibly_open

    console = Console(highlight=False)
    if not (sys.stdin and sys.stdin.isatty() and sys.stdout.isatty()) or possibly_open([copy]):
        return False
    console.print(
        f"Your copy of {copy.stem} comes from another version, so some cells may no longer run. "
        "You can open the new version instead. Your progress still counts, and your copy stays "
        "next to the new one, with the date in its name."
    )
    try:
        return Confirm.ask("Open the new version?", console=console, default=False)
    except EOFError:
        return False
