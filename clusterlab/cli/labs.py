"""The `clusterlab labs` command."""

import argparse

from rich.console import Console

SUMMARY = "show the course map, your progress and your next step"


def add_arguments(_parser: argparse.ArgumentParser) -> None:
    """This command takes no arguments."""


def run(_options: argparse.Namespace) -> int:
    """Print the course map."""
    from clusterlab.notebook.overview import overview

    Console(highlight=False).print(overview(), markup=False, soft_wrap=True)
    return 0
