"""`make planted-bugs`: check that the kit's checkers find every planted bug, with no false alarms.

This is mutation testing. A mutant is killed if the search finds a violation of the expected
property within the time limit. The violating run must be replayable and no longer than the
reference counterexample. The same search also runs on the correct class, because a checker that
rejects everything would kill every mutant.
"""

import argparse
import importlib
import pkgutil
import re
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from rich.console import Console
from rich.markup import escape

from clusterlab.core.display.tables import Metric, Table
from clusterlab.core.errors import ClusterlabError, ScenarioError
from clusterlab.core.files.text import explain_write_errors
from clusterlab.core.naming.lookup import by_name, check_name
from clusterlab.course import planted_bugs
from clusterlab.course.planted_bugs.hunts import PLANTED, Caught, Mutant

SECONDS = 60.0
FAILED, USAGE, INTERRUPTED = 1, 2, 130

Say = Callable[[str], None]


@dataclass(frozen=True)
class Score:
    """The result of the search for one mutant."""

    mutant: Mutant
    broken: Caught | None
    """None if the search couldn't run, in which case `complaints` says why."""
    healthy: Caught | None
    complaints: tuple[str, ...]

    @property
    def killed(self) -> bool:
        """Whether the expected property caught the mutant in time, with no false alarm."""
        return not self.complaints


def find_mutants() -> dict[str, Mutant]:
    """Return all mutants by name, in natural order (R2 before R10)."""
    for module in pkgutil.iter_modules(planted_bugs.__path__, f"{planted_bugs.__name__}."):
        importlib.import_module(module.name)
    return by_name(((one.name, one) for one in sorted(PLANTED, key=_order)), "bug")


def _order(mutant: Mutant) -> tuple[str | int, ...]:
    letters, number, rest = re.fullmatch(r"(\D*)(\d*)(.*)", mutant.name).groups()  # type: ignore[union-attr]
    return letters, int(number or 0), rest


def hunt(mutant: Mutant, seconds: float = SECONDS, say: Say = lambda _: None) -> Score:
    """Run the same search on the mutant and on the correct class, and return the score."""
    broken: Caught | None = None
    try:
        broken = mutant.hunt(mutant.broken, lambda line: say(f"broken: {line}"))
        healthy = mutant.hunt(mutant.healthy, lambda line: say(f"healthy: {line}"))
    except ClusterlabError as error:
        return Score(mutant, broken, None, (str(error),))
    return Score(mutant, broken, healthy, tuple(_complaints(mutant, broken, healthy, seconds)))


def _complaints(mutant: Mutant, broken: Caught, healthy: Caught, seconds: float) -> Iterator[str]:
    if broken.property is None:
        yield f"survived: no violation was found in {broken.covered}"
    elif broken.property != mutant.caught_by:
        yield f"{broken.property} was violated instead of {mutant.caught_by}"
    elif broken.trace is None:
        yield "the counterexample has no trace"
    if broken.seconds > seconds:
        yield f"it took {broken.seconds:.0f} s of CPU, and the limit is {seconds:g} s"
    if is_longer(mutant, broken):
        yield f"the counterexample has {broken.depth} events; the reference one has {mutant.depth}"
    if healthy.property is not None:
        yield (
            f"false alarm: {mutant.healthy.__name__} was reported to violate {healthy.property} "
            f"({healthy.explanation})"
        )


def is_longer(mutant: Mutant, caught: Caught) -> bool:
    """Whether the model checker's counterexample is longer than the reference counterexample."""
    if mutant.depth is None or caught.depth is None or caught.checker not in ("search", "prefix"):
        return False
    return caught.depth > mutant.depth


# --- output --------------------------------------------------------------------------------------


def table_of(scores: Sequence[Score]) -> Table:
    """Return a row per mutant, with the lengths of the found and reference counterexamples."""
    rows: dict[str, dict[str, Metric]] = {}
    for score in scores:
        mutant, broken, healthy = score.mutant, score.broken, score.healthy
        row = rows[mutant.name] = {"verdict": verdict(score)}
        if broken is not None:
            row |= {
                "by": broken.checker,
                "events": f"{broken.depth or '-'} / {mutant.depth or '-'}",
            }
            row |= {"states": broken.states or "-", "CPU s": round(broken.seconds, 1)}
        if healthy is not None:
            row["healthy CPU s"] = round(healthy.seconds, 1)
            row["property; coverage of the correct class"] = (
                f"{mutant.caught_by}; {healthy.covered}"
            )
    return Table(rows)


def verdict(score: Score) -> str:
    """The score in a few words."""
    if score.killed:
        return "killed"
    if score.broken is None or score.healthy is None:
        return "failed"
    if score.healthy.property is not None:
        return "false alarm"
    return "survived" if score.broken.property is None else "unexpected result"


def summary_of(scores: Sequence[Score], of: int) -> str:
    """Summarize all scores in one line."""
    killed = sum(score.killed for score in scores)
    broken_s = sum(score.broken.seconds for score in scores if score.broken)
    healthy_s = sum(score.healthy.seconds for score in scores if score.healthy)
    text = f"{killed} of {of} mutants killed in {broken_s:.0f} s of CPU; "
    alarms = sum(s.healthy is not None and s.healthy.property is not None for s in scores)
    text += f"{alarms or 'no'} false alarm{'s' * (alarms > 1)} on the correct classes"
    return f"{text} in {healthy_s:.0f} s."


# --- the command ---------------------------------------------------------------------------------


def main(arguments: Sequence[str] | None = None, known: dict[str, Mutant] | None = None) -> int:
    """Search for the named mutants, or for all of them.

    Returns 0 if all mutants were killed with no false alarm, and 1 otherwise. Returns 2 for invalid
    arguments and 130 if interrupted. After an interruption, the results so far are printed.
    """
    options = _parser().parse_args(arguments)
    errors = Console(stderr=True, highlight=False, soft_wrap=True)
    chosen: list[Mutant] = []
    scores: list[Score] = []
    interrupted = False
    try:
        chosen = _choose(options.names, find_mutants() if known is None else known)
        if options.traces is not None:
            with explain_write_errors("traces", options.traces, alternative="a folder"):
                options.traces.mkdir(parents=True, exist_ok=True)
        if options.seconds <= 0:
            raise ScenarioError(f"--seconds must be greater than 0, not {options.seconds:g}.")
        for score in _hunt_all(chosen, options.seconds, errors):
            scores.append(score)
            if options.traces is not None and score.broken and score.broken.trace:
                score.broken.trace.save(options.traces / f"{score.mutant.name}.jsonl")
    except KeyboardInterrupt:
        interrupted = True
    except ClusterlabError as error:
        errors.print(f"[bold red]{type(error).__name__}[/]: {escape(str(error))}")
        return USAGE
    _print_scores(scores, len(chosen))
    if interrupted:
        return INTERRUPTED
    return 0 if all(score.killed for score in scores) else FAILED


def _print_scores(scores: Sequence[Score], of: int) -> None:
    out = Console(highlight=False, soft_wrap=True)
    out.print(str(table_of(scores)), markup=False)
    for score in scores:
        for complaint in score.complaints:
            out.print(f"[red]{score.mutant.name}[/] {escape(complaint)}")
    out.print(escape(summary_of(scores, of)))
    if len(scores) < of:
        out.print(f"Interrupted: {of - len(scores)} mutants were not checked.")


def _hunt_all(chosen: Sequence[Mutant], seconds: float, errors: Console) -> Iterator[Score]:
    """Check one mutant after another, showing progress."""
    with errors.status("") as status:
        for number, mutant in enumerate(chosen, 1):
            name = f"{mutant.name} ({number} of {len(chosen)}) {mutant.title}"

            def say(line: str, name: str = name) -> None:
                status.update(escape(f"{name}; {line}"))

            say("starting")
            score = hunt(mutant, seconds, say)
            errors.print(f"{escape(name)}: {verdict(score)}")
            yield score


def _choose(names: Sequence[str], known: dict[str, Mutant]) -> list[Mutant]:
    for name in names:
        check_name(name, known, "mutant")
    return [known[name] for name in dict.fromkeys(names or known)]


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m clusterlab._authoring.zoo",
        description="Check that every planted bug is found.",
    )
    parser.add_argument("names", nargs="*", metavar="NAME", help="mutants such as R1; default: all")
    parser.add_argument(
        "--seconds", type=float, default=SECONDS, help="CPU seconds per mutant (default: 60)"
    )
    parser.add_argument(
        "--traces", type=Path, metavar="FOLDER", help="save each counterexample in this folder"
    )
    return parser


if __name__ == "__main__":
    sys.exit(main())
