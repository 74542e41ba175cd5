"""The `clusterlab run` command."""

import argparse
import json
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

from rich.console import Console
from rich.markup import escape

from clusterlab.cli.exit_codes import FAILED
from clusterlab.cli.validation import require_positive
from clusterlab.core.errors import ScenarioError

if TYPE_CHECKING:
    from clusterlab.experiments.base import Outcome


SUMMARY = "run an experiment and report what happened"

LARGER_BOUNDS_S = 3.0
"""The time that the model checker spends on larger bounds after a model has passed."""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.epilog = "The exit code is 0 if every check passed, and 1 otherwise."
    parser.add_argument("name", help="an experiment listed by `clusterlab experiments`, or all")
    parser.add_argument(
        "--engine",
        choices=("sim", "live", "check", "real"),
        default="sim",
        help="the simulator (default), processes on Ray, the model checker, or real servers",
    )
    parser.add_argument(
        "--address",
        metavar="HOST:PORT",
        help="with --engine live: run the nodes on the Ray cluster at this address",
    )
    parser.add_argument("--seed", type=int, default=0, help="the random seed (default: 0)")
    parser.add_argument(
        "--seeds",
        type=int,
        default=1,
        metavar="N",
        help="run N consecutive seeds, starting at --seed",
    )
    parser.add_argument("--json", action="store_true", help="print only the outcome, as JSON")
    parser.add_argument("--trace", type=Path, metavar="FILE", help="save the trace as JSON Lines")
    parser.add_argument(
        "--html", type=Path, metavar="FILE", help="save a web page that replays the run"
    )


def run(options: argparse.Namespace) -> int:
    """Run one experiment, or all of them."""
    return _run_all(options) if options.name == "all" else _run_one(options)


def _run_one(options: argparse.Namespace) -> int:
    from clusterlab.experiments import printing
    from clusterlab.experiments.catalog import find_experiment

    cls = find_experiment(options.name)
    for path in (options.trace, options.html):
        if path is not None and not path.resolve().parent.is_dir():
            raise ScenarioError(
                f"The folder {path.parent} doesn't exist. Create it, or choose another path."
            )
    _check_arguments(options)
    experiment = cls()
    if experiment.engine == "real":
        options.engine = "real"
    console = Console(quiet=options.json, highlight=False)
    console.print(f"[bold]{experiment.name}[/] on {options.engine}: {experiment.question}")
    if (experiment.engine, options.engine) == ("sim", "live"):
        console.print(
            "This experiment is made for the simulator. On Ray it may take hours or fail its "
            "checks. Press Ctrl-C to stop it, and leave out --engine to simulate it."
        )
    is_brief = options.seeds > 1
    if not is_brief:
        printing.ask_question(console, experiment.prediction)
    outcomes = []
    for seed in range(options.seed, options.seed + options.seeds):
        outcome = experiment.run(
            engine=options.engine,
            seed=seed,
            say=(lambda _: None) if is_brief else (lambda text: console.print(f"  {escape(text)}")),
            **_engine_options(options, console),
        )
        outcomes.append(outcome)
        printing.print_outcome(console, outcome, brief=is_brief)
    _save(outcomes[-1], options, console)
    if is_brief:
        printing.print_totals(console, outcomes)
    else:
        question = experiment.prediction
        answer = question.options[question.answer]
        console.print(f"[bold]{escape(answer)}[/] {escape(question.because)}")
    if options.json:
        results = [outcome.as_json() for outcome in outcomes]
        sys.stdout.write(json.dumps(results if is_brief else results[0], indent=2) + "\n")
    return 0 if all(outcome.ok for outcome in outcomes) else FAILED


def _run_all(options: argparse.Namespace) -> int:
    """Run every experiment, and print one line for each."""
    from clusterlab.experiments import known, printing

    if options.trace is not None or options.html is not None:
        raise ScenarioError(
            "--trace and --html save a single run. Name one experiment instead of all."
        )
    _check_arguments(options)
    console = Console(quiet=options.json, highlight=False)
    results = []  # discard the traces, because fifty of them would exhaust a small machine's memory
    seeds = range(options.seed, options.seed + options.seeds)
    address = {} if options.address is None else {"address": options.address}
    for name, experiment in known(options.engine).items():
        if options.engine == "check" and not experiment.models:
            console.print(f"{name}: skipped, because the model checker doesn't model time")
            continue
        passed = 0
        for seed in seeds:
            outcome = experiment().run(engine=options.engine, seed=seed, **address)
            passed += outcome.ok
            if not outcome.ok:
                printing.print_outcome(console, outcome, brief=True)
            results.append(outcome.as_json())
        console.print(f"{name}: {passed} of {len(seeds)} passed")
    if options.json:
        sys.stdout.write(json.dumps(results, indent=2) + "\n")
    return 0 if all(result["passed"] for result in results) else FAILED


def _check_arguments(options: argparse.Namespace) -> None:
    require_positive("--seeds", options.seeds)
    if options.address is not None and options.engine != "live":
        raise ScenarioError("--address requires --engine live.")
    if options.engine == "check" and (options.seed, options.seeds) != (0, 1):
        raise ScenarioError(
            "The model checker tries every interleaving and uses no randomness. "
            "Leave out --seed and --seeds."
        )


def _engine_options(options: argparse.Namespace, console: Console) -> dict[str, Any]:
    """Return the arguments of `Experiment.run` that only some engines accept."""
    extra: dict[str, Any] = {}
    if options.address is not None:
        extra["address"] = options.address
    if options.engine in ("live", "real"):
        extra["progress"] = lambda text: console.print(f"  [dim]{escape(text)}[/]")
    if options.engine == "check":
        extra["further_s"] = LARGER_BOUNDS_S
    return extra


def _save(outcome: "Outcome", options: argparse.Namespace, console: Console) -> None:
    """Save the trace and the replay page, if the user asked for them."""
    if not len(outcome.trace) and (options.trace or options.html):
        console.print("The model checker found no counterexample, so there is no run to save.")
        return
    if options.trace is not None:
        console.print(f"The trace is in {outcome.trace.save(options.trace)}", markup=False)
    if options.html is not None:
        from clusterlab.views import show

        show(outcome.trace if outcome.counterexample is None else outcome.counterexample).save_html(
            options.html
        )
        console.print(f"The replay is in {options.html}", markup=False)
