"""The `clusterlab doctor` command."""

import argparse

from rich.console import Console

from clusterlab._runtime import windows
from clusterlab.cli.exit_codes import FAILED

SUMMARY = "check this machine and suggest fixes"


def add_arguments(_parser: argparse.ArgumentParser) -> None:
    """This command takes no arguments."""


def run(_options: argparse.Namespace) -> int:
    """Run the checks and print the findings."""
    from clusterlab.cli import system_checks

    findings = system_checks.diagnose()
    has_ray = not windows.ON_WINDOWS and system_checks.installed_version("ray")
    can_run_live = has_ray and system_checks.worst(findings) != "fail"
    with Console(stderr=True).status("Checking a correct answer to an exercise ..."):
        findings.append(system_checks.try_exercise())
    if can_run_live:
        with Console(stderr=True).status("Starting a live cluster with one node ..."):
            findings.append(system_checks.try_live())
    report = system_checks.render(findings, system_checks.optional_servers())
    Console(highlight=False).print(report, crop=False)
    return FAILED if system_checks.worst(findings) == "fail" else 0
