"""The `clusterlab debug` command."""

import argparse
import sys
from functools import partial

from clusterlab.cli.exit_codes import FAILED
from clusterlab.cli.validation import require_positive

SUMMARY = "explain a failing seed, or replay a step in the debugger"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.epilog = "The exit code is 1 if the seed violates a property, and 0 otherwise."
    parser.add_argument("what", help="the protocol, class or Model that you passed to `check`")
    parser.add_argument("--seed", type=int, required=True, metavar="K", help="the failing seed")
    parser.add_argument(
        "--step",
        type=int,
        metavar="N",
        help="replay step N of the report in pdb, instead of printing the report",
    )
    parser.add_argument(
        "--shrink-steps",
        type=int,
        metavar="N",
        help="the number of steps to simulate while shrinking; more can give a shorter report",
    )
    parser.add_argument("--full", action="store_true", help="also print every step of the run")
    parser.add_argument("--like", metavar="NAME", help="the same as for `check`")
    parser.add_argument("--nodes", type=int, metavar="N", help="the same as for `check`")
    parser.add_argument("--variants", action="store_true", help="the same as for `check`")


def target_arguments(options: argparse.Namespace) -> list[str]:
    """Return the command-line arguments that select the models."""
    like = [] if options.like is None else ["--like", options.like]
    nodes = [] if options.nodes is None else ["--nodes", str(options.nodes)]
    variants = ["--variants"] if options.variants else []
    return [options.what, *like, *nodes, *variants]


def run(options: argparse.Namespace) -> int:
    """Rerun and shrink the seed, and then print the report or start the debugger."""
    from clusterlab._runtime.debugging import skipped_breakpoints, skipping_breakpoints
    from clusterlab.core.errors import SET_ORDER_HINT
    from clusterlab.fuzz import parallel, targets
    from clusterlab.fuzz.diagnosis import command_for, diagnose, full_report, with_every_step
    from clusterlab.fuzz.fuzzer import run_seed
    from clusterlab.fuzz.run import skipped_liveness
    from clusterlab.fuzz.shrinker.pipeline import STEPS_MAX
    from clusterlab.replay.breakpoints import stop_at_breakpoints
    from clusterlab.replay.story import describe_input

    require_positive("--step", options.step)
    require_positive("--shrink-steps", options.shrink_steps)
    model = parallel.model_for_seed(
        targets.find_models(options.what, options.like, options.nodes, variants=options.variants),
        options.seed,
    )
    rerun, skipped = partial(run_seed, model, seed=options.seed), skipped_breakpoints()
    with skipping_breakpoints():
        failure = rerun()
    has_breakpoint = skipped_breakpoints() > skipped
    if failure.violation is None:
        unchecked = ", ".join(skipped_liveness(failure))
        note = unchecked and f" It didn't check liveness ({unchecked}). Seeds from 0 up always do."
        sys.stdout.write(
            f"Seed {options.seed} found no violation, so there is nothing to debug.{note}\n"
            "If the same code and options failed with this seed before, the run isn't "
            f"deterministic. {SET_ORDER_HINT}\n"
        )
        if has_breakpoint:
            stop_at_breakpoints((), rerun)
        return 0
    sys.stderr.write(f"Shrinking seed {options.seed}...\n")
    steps_max = options.shrink_steps or STEPS_MAX
    command = command_for(target_arguments(options), options.seed, steps_max)
    diagnosis = diagnose(model, failure, steps_max=steps_max, command=command)
    if options.step is None:
        lines = full_report(model, options.seed, diagnosis) if options.full else [str(diagnosis)]
        with skipping_breakpoints():
            sys.stdout.writelines(f"{line}\n" for line in lines)
        if has_breakpoint:
            stop_at_breakpoints(diagnosis.steps, rerun)
        return FAILED
    if options.step > len(diagnosis.steps):
        with skipping_breakpoints():
            diagnosis = with_every_step(model, options.seed, diagnosis)
    step = diagnosis.step(options.step)
    sys.stdout.write(f"Step {step.number}: {describe_input(step.event)}.\n")
    if step.input is not None:
        sys.stdout.write(
            "Type n for the next line, s to step in, p EXPRESSION to print, q to quit.\n"
        )
    step.debug()
    return FAILED
