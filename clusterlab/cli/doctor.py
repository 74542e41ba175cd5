"""The `clusterlab doctor` command."""

from __future__ import annotations

import argparse

from rich.console import Console

from clusterlab.cli.exit_codes import FAILED

SUMMARY = "check this machine and suggest fixes"


def add_arguments(_parser: argparse.ArgumentParser) -> None:
    """This command takes no arguments."""


def run(_options: argparse.Namespace) -> int:
    """Run the checks and print the findings."""
    from clusterlab.cli import diagnosis

    findings = diagnosis.diagnose()
    can_run_live = diagnosis.worst(findings) != "fail" and diagnosis.installed_version("ray")
    with Console(stderr=True).status("Checking a correct answer to an exercise ..."):
        findings.append(diagnosis.try_exercise())
    if can_run_live:
        with Console(stderr=True).status("Starting a live cluster with one node ..."):
            findings.append(diagnosis.try_live())
    Console(highlight=False).print(diagnosis.render(findings))
    return FAILED if diagnosis.worst(findings) == "fail" else 0
