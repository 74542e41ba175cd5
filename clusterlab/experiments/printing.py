"""Terminal output for `clusterlab run`."""

import sys
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress

from rich.console import Console
from rich.markup import escape
from rich.table import Table

from clusterlab._runtime.prompts import ask_number
from clusterlab.experiments.base import Outcome
from clusterlab.experiments.question import Question


def ask_question(console: Console, prediction: Question) -> None:
    """Print the question and its options. In an interactive terminal, wait for a prediction."""
    console.print(f"Make a prediction: {escape(prediction.question)}")
    for number, option in enumerate(prediction.options, 1):
        console.print(f"  {number}. {escape(option)}")
    if sys.stdin.isatty() and console.is_terminal and not console.quiet:
        count = len(prediction.options)
        prompt = f"Choose 1 to {count}, or press Enter to skip: "
        with suppress(EOFError):  # Ctrl-D skips the question, and Ctrl-C cancels the run
            if choice := ask_number(console, prompt, count, "Type the number of an option."):
                console.print(f"Your prediction: {escape(prediction.options[choice - 1])}")


def print_outcome(console: Console, outcome: Outcome, *, brief: bool) -> None:
    """Print a run's checks and metrics. If the run failed, also print a command to reproduce it."""
    if brief and outcome.ok:
        console.print(f"  seed {outcome.seed}: passed; operations: {_counts(outcome.operations)}")
        return
    title = "model checking" if outcome.states else f"seed {outcome.seed}"
    table = Table(title=title, title_justify="left", show_header=False)
    for check in outcome.checks:
        mark = "[green]passed[/]" if check.ok else "[bold red]FAILED[/]"
        table.add_row(mark, check.name, escape(check.explanation))
    console.print(table)
    if outcome.states:
        return
    if outcome.figures:
        console.print(repr(outcome.table), markup=False, highlight=False, soft_wrap=True)
    console.print(f"Faults injected: {_counts(outcome.fired)}")
    console.print(
        f"Operations: {_counts(outcome.operations)}; "
        f"{outcome.duration_ms:.0f} ms, {len(outcome.trace)} events"
    )
    if not outcome.ok:
        command = (
            f"clusterlab run {outcome.experiment} --engine {outcome.engine} --seed {outcome.seed}"
        )
        console.print(f"To reproduce this run and save its trace: {command} --trace run.jsonl")


def print_totals(console: Console, outcomes: Sequence[Outcome]) -> None:
    """Print the total fault counts and the failed seeds for a batch of runs."""
    fired: Counter[str] = Counter()
    for outcome in outcomes:
        fired.update(outcome.fired)
    failed = [outcome.seed for outcome in outcomes if not outcome.ok]
    console.print(f"Faults injected in {len(outcomes)} runs: {_counts(fired)}")
    console.print(
        f"[bold red]{len(failed)} of {len(outcomes)} seeds failed: {failed}[/]"
        if failed
        else f"[green]All {len(outcomes)} seeds passed.[/]"
    )


def _counts(counts: dict[str, int]) -> str:
    return ", ".join(f"{name} {n}" for name, n in sorted(counts.items()) if n) or "none"
