"""The `clusterlab experiments` command."""

import argparse

from rich.console import Console
from rich.table import Table

SUMMARY = "list the experiments and the question that each one answers"


def add_arguments(_parser: argparse.ArgumentParser) -> None:
    """This command takes no arguments."""


def run(_options: argparse.Namespace) -> int:
    """Print one row per experiment."""
    from clusterlab.experiments import known

    table = Table(show_header=False, box=None)
    for name, experiment in known().items():
        table.add_row(f"[bold]{name}[/]", experiment.question)
    Console(highlight=False).print(table)
    return 0
