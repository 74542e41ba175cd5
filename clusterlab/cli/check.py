"""The `clusterlab check` command."""

import argparse
import json
import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from rich.console import Console
from rich.markup import escape

from clusterlab.cli.debug import target_arguments
from clusterlab.cli.exit_codes import FAILED, INTERRUPTED
from clusterlab.cli.validation import require_positive
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import explain_write_errors, file_name

if TYPE_CHECKING:
    from clusterlab.check.model.model import Model
    from clusterlab.exercises.changed_methods import LabFinding
    from clusterlab.fuzz.report import FuzzReport
    from clusterlab.fuzz.run import SeedRun


SUMMARY = "look for bugs in a protocol by fuzzing and model checking"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.epilog = (
        "Your own class or Model gets the deep search unless you pass --seeds or --address. The "
        "exit code is 0 if no property was violated, and 1 otherwise."
    )
    parser.add_argument(
        "what",
        help="a built-in protocol, your own class (my_module:MyRaft), or a Model (my_module:MODEL)",
    )
    parser.add_argument(
        "--like",
        metavar="NAME",
        help="test your class with the clients and properties of this built-in protocol",
    )
    parser.add_argument(
        "--seconds",
        type=float,
        metavar="S",
        help="run for about S seconds, instead of doing the same work on every machine",
    )
    parser.add_argument(
        "--seeds",
        type=int,
        metavar="N",
        help="run exactly N consecutive seeds, without the deep search",
    )
    # An abbreviation of --seeds, which is easy to mistake for the other commands' --seed.
    parser.add_argument("--seed", "--see", type=int, help=argparse.SUPPRESS)
    parser.add_argument(
        "--deep",
        action="store_true",
        help="add event-triggered faults and bounded model checking, and stop at the first failure",
    )
    parser.add_argument(
        "--assumptions",
        action="store_true",
        help="drop each assumption of the model in turn, and show which ones it needs",
    )
    parser.add_argument(
        "--runs",
        type=int,
        metavar="N",
        help="start the deep search with N fuzz runs (default: up to 500, by the model)",
    )
    parser.add_argument(
        "--first-seed", type=int, default=0, metavar="K", help="the seed to start from (default: 0)"
    )
    parser.add_argument(
        "--nodes", type=int, metavar="N", help="the number of servers (default: varies by seed)"
    )
    parser.add_argument(
        "--variants",
        action="store_true",
        help="run only the variants of the cluster and its network, which have their own seeds",
    )
    parser.add_argument(
        "--workers",
        type=int,
        default=os.cpu_count() or 1,
        metavar="N",
        help="the most worker processes to use (default: one per CPU)",
    )
    parser.add_argument(
        "--address", help="run the seeds on the Ray cluster at this address (local starts one here)"
    )
    _add_output_arguments(parser)
    plain_help = parser.format_help

    def help_with_protocols() -> str:
        from clusterlab.fuzz import targets

        return targets.format_targets(plain_help())

    parser.format_help = help_with_protocols  # type: ignore[method-assign]


def _add_output_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--pairs",
        action="store_true",
        help="show all statistics, including the faults, and which features were tested with which",
    )
    parser.add_argument("--json", action="store_true", help="print only the report, as JSON")
    parser.add_argument(
        "--save",
        type=Path,
        metavar="FOLDER",
        help="the folder for the first failing seed's trace, or for the pages of --assumptions",
    )
    parser.add_argument(
        "--shrink",
        action="store_true",
        help="shrink the first failure to a short counterexample and explain it",
    )


def run(options: argparse.Namespace) -> int:
    """Fuzz the protocol and print the report."""
    from clusterlab.cli.check_search import is_deep, search
    from clusterlab.fuzz import targets
    from clusterlab.fuzz.report import details_of, verdict_of

    if options.seed is not None:
        sys.stderr.write(
            "Warning: in this command, --seed is short for --seeds, the number of seeds to run. "
            f"To run only seed {options.seed}, pass --first-seed {options.seed} --seeds 1.\n"
        )
        if options.seeds is None:
            options.seeds = options.seed
    require_positive("--seeds", options.seeds)
    require_positive("--runs", options.runs)
    require_positive("--seconds", options.seconds)
    if options.save is not None:
        with explain_write_errors("traces", options.save, alternative="a folder"):
            options.save.mkdir(parents=True, exist_ok=True)
    if options.runs is not None and options.seconds is not None:
        raise ScenarioError("Limit the search by either --runs or --seconds, not both.")
    if options.assumptions:
        from clusterlab.cli import check_assumptions

        return check_assumptions.run(options)
    if (exit_code := _check_as_answer(options)) is not None:
        return exit_code
    console = Console(quiet=options.json, highlight=False)
    report, options.variants, lab = search(options)
    is_brief = is_deep(options) and bool(targets.user_class(options.what)) and not options.pairs
    text, color = _verdict(report, lab, is_brief=is_brief)
    if options.pairs:
        text += f"\n{details_of(report)}"
    is_ok = report.ok and not (lab and lab.is_violation)
    trace = lab.result.trace if lab else report.trace
    # Let the terminal wrap long lines, so that commands in the report can still be copied.
    console.print(_colored(text, color), soft_wrap=True)
    saved = None
    if report.run is not None:
        saved = _follow_up(options, report, report.run, console)
    elif trace is not None and options.save is not None:
        saved = trace.save(options.save / f"{file_name(options.what)}-model.jsonl")
        console.print(f"The trace of the counterexample is in {saved}", markup=False)
    if report.counterexample is not None and lab is None:
        console.print(_model_follow_up(options, report), soft_wrap=True, markup=False)
    if is_ok and not is_brief and console.is_terminal:  # the first lines may have scrolled away
        console.print(_colored(verdict_of(report), color), soft_wrap=True)
    if options.json:
        result = {**report.as_json(), "trace": None if saved is None else str(saved)}
        result |= {"ok": is_ok, "variants": options.variants}
        if lab is not None:
            result["lab"] = {"exercise": lab.exercise, "explanation": lab.result.explanation}
        sys.stdout.write(json.dumps(result, indent=2) + "\n")
    if report.interrupted:
        return INTERRUPTED
    return 0 if is_ok else FAILED


def _colored(text: str, color: str) -> str:
    headline, newline, rest = text.partition("\n")
    return f"[{color}]{escape(headline)}[/]{newline}{escape(rest)}"


def _follow_up(
    options: argparse.Namespace, report: "FuzzReport", failure: "SeedRun", console: Console
) -> Path | None:
    """Save and shrink a failing run as requested, and return the path of its trace, if any."""
    from clusterlab.fuzz import parallel

    saved = None
    if options.save is not None:
        saved = failure.trace.save(options.save / f"{_file_name(options, failure)}.jsonl")
        console.print(f"The trace of seed {report.seed} is in {saved}", markup=False)
    if options.shrink:
        _shrink(options, parallel.model_for_seed(report.fuzzed, failure.seed), failure, console)
    else:
        words = ["clusterlab", "debug", *target_arguments(options), "--seed", str(report.seed)]
        console.print(f"To find the cause: {' '.join(words)}", soft_wrap=True, markup=False)
    command = _rerun_command(options, failure.seed)
    console.print(f"To rerun only this seed: {command}", soft_wrap=True, markup=False)
    return saved


def _model_follow_up(options: argparse.Namespace, report: "FuzzReport") -> str:
    """Explain the model checker's counterexample, which has no seed, or say how to get that."""
    if options.shrink:
        found = report.diagnose()
        return f"\n{found.summary}\n\n{found.body}"
    return "To find the cause: run the same command with --shrink"


def _verdict(report: "FuzzReport", lab: "LabFinding | None", *, is_brief: bool) -> tuple[str, str]:
    """Return the text of the report, and the color of its first line."""
    from clusterlab.fuzz.report import has_untested_lines, in_brief, verdict_of, without_statistics

    if lab is not None and lab.is_violation:
        found = lab.result
        headline = f"VIOLATED in a check of exercise {lab.exercise}: {found.broken}."
        return f"{headline}\n  {found.explanation}\n{found.story or ''}", "bold red"
    text = in_brief(report) if is_brief else without_statistics(report)
    if lab is not None:
        return (
            f"DIFFERS FROM THE LAB: it fails a test of exercise {lab.exercise}.\n"
            f"{lab.result.explanation}\nThe check can't tell whether this difference is safe. "
            "Ask yourself what the lab's rule prevents, and what prevents that in your class.\n"
            f"{verdict_of(report)}"
        ), "yellow"
    if report.violation is not None:
        return text, "bold red"
    return text, "green" if report.ok and not has_untested_lines(report) else "yellow"


def _check_as_answer(options: argparse.Namespace) -> int | None:
    """Give a class that fits no target the check of its exercise, if it has one."""
    from clusterlab.exercises.changed_methods import NEED_THEIR_LAB, exercises_about
    from clusterlab.exercises.check import check_class, unwritten
    from clusterlab.fuzz import targets

    cls = targets.user_class(options.what)
    if cls is None or options.like:
        return None
    for exercise in exercises_about(cls):
        needs_lab = exercise.name in NEED_THEIR_LAB and not unwritten(exercise, cls)
        if targets.target_for(cls) and (options.seeds or options.runs or not needs_lab):
            continue
        feedback = check_class(exercise, cls)
        text = f"{cls.__name__} was checked as an answer to exercise {exercise.name}.\n{feedback}"
        result = {"ok": feedback.ok, "lab": {"exercise": exercise.name, "explanation": text}}
        sys.stdout.write(f"{json.dumps(result, indent=2) if options.json else text}\n")
        if feedback.interrupted:
            return INTERRUPTED
        return 0 if feedback.ok else FAILED
    return None


def _file_name(options: argparse.Namespace, failure: "SeedRun") -> str:
    return f"{file_name(options.what.replace(':', '.').replace('/', '.'))}-{failure.seed}"


def _shrink(
    options: argparse.Namespace, model: "Model", failure: "SeedRun", console: Console
) -> None:
    """Shrink a failing run, explain it, and save it if --save was given."""
    from clusterlab.check.invariants.clients import LINEARIZABLE
    from clusterlab.fuzz.diagnosis import command_for, diagnose_shrunk
    from clusterlab.fuzz.shrinker.pipeline import ShrunkSchedule, shrink_run

    def show(text: str) -> None:
        console.print(text, soft_wrap=True, markup=False)

    show(f"\nShrinking seed {failure.seed}:")
    try:
        # Without a timed search, `clusterlab debug` arrives at the same step numbers.
        counterexample = shrink_run(model, failure, on_progress=show, search_s=0)
    except ScenarioError as error:
        show(str(error))
        return
    command = command_for(target_arguments(options), failure.seed)
    show(f"\n{diagnose_shrunk(model, failure, counterexample, command)}")
    if options.save is not None:
        name = f"{_file_name(options, failure)}-shortest"
        path, trace = counterexample.save(options.save, name)
        is_schedule = isinstance(counterexample, ShrunkSchedule)
        what = "list of faults" if is_schedule else "scenario"
        show(f"The {what} is in {path}, and its trace is in {trace}")
        if is_schedule or counterexample.property == LINEARIZABLE:
            show("`play_scenario` can't detect this failure. In a test, use `fuzz_model` instead.")


def _rerun_command(options: argparse.Namespace, seed: int) -> str:
    words = ["clusterlab", "check", *target_arguments(options)]
    return " ".join([*words, "--first-seed", str(seed), "--seeds", "1", "--save", "traces"])
