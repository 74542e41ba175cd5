"""Check that the kit's checkers find every planted bug, with no false alarms.

This is mutation testing. A mutant is killed if the search finds a violation of the expected
property within the time limit. The violating run must be replayable and no longer than the
reference counterexample. The same search also runs on the correct class, because a checker that
rejects everything would kill every mutant.
"""

import argparse
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from rich.console import Console
from rich.markup import escape

from clusterlab.core.display.tables import Metric, Table
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ClusterlabError, ScenarioError
from clusterlab.core.files.text import explain_write_errors
from clusterlab.core.naming.lookup import check_name
from tests.course.planted_bugs.registry import PlantedBug, all_bugs
from tests.course.planted_bugs.searches import SearchResult

SECONDS = 60.0
FAILED, USAGE, INTERRUPTED = 1, 2, 130


@dataclass(frozen=True)
class Score:
    """The result of the search for one mutant."""

    mutant: PlantedBug
    broken: SearchResult | None
    """None if the search couldn't run, in which case `problems` says why."""
    correct: SearchResult | None
    problems: tuple[str, ...]

    @property
    def killed(self) -> bool:
        """Whether the expected property caught the mutant in time, with no false alarm."""
        return not self.problems


def score_of(
    mutant: PlantedBug,
    seconds: float = SECONDS,
    on_progress: Callable[[str], None] = lambda _: None,
) -> Score:
    """Run the same search on the mutant and on the correct class, and return the score."""
    broken: SearchResult | None = None
    try:
        broken = mutant.search(mutant.broken, lambda line: on_progress(f"broken: {line}"))
        correct = mutant.search(mutant.correct, lambda line: on_progress(f"correct: {line}"))
    except ClusterlabError as error:
        return Score(mutant, broken, None, (str(error),))
    return Score(mutant, broken, correct, tuple(_problems(mutant, broken, correct, seconds)))


def _problems(
    mutant: PlantedBug, broken: SearchResult, correct: SearchResult, seconds: float
) -> Iterator[str]:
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
    if correct.property is not None:
        yield (
            f"false alarm: {mutant.correct.__name__} was reported to violate {correct.property} "
            f"({correct.explanation})"
        )


def is_longer(mutant: PlantedBug, caught: SearchResult) -> bool:
    """Whether the model checker's counterexample is longer than the reference counterexample."""
    if mutant.depth is None or caught.depth is None or caught.checker not in ("search", "prefix"):
        return False
    return caught.depth > mutant.depth


# --- output --------------------------------------------------------------------------------------


def table_of(scores: Sequence[Score]) -> Table:
    """Return a row per mutant, with the lengths of the found and reference counterexamples."""
    rows: dict[str, dict[str, Metric]] = {}
    for score in scores:
        mutant, broken, correct = score.mutant, score.broken, score.correct
        row = rows[mutant.name] = {"verdict": verdict(score)}
        if broken is not None:
            row |= {
                "by": broken.checker,
                "events": f"{broken.depth or '-'} / {mutant.depth or '-'}",
            }
            row |= {"states": broken.states or "-", "CPU s": round(broken.seconds, 1)}
        if correct is not None:
            row["correct CPU s"] = round(correct.seconds, 1)
            row["property; coverage of the correct class"] = (
                f"{mutant.caught_by}; {correct.covered}"
            )
    return Table(rows)


def verdict(score: Score) -> str:
    """The score in a few words."""
    if score.killed:
        return "killed"
    if score.broken is None or score.correct is None:
        return "failed"
    if score.correct.property is not None:
        return "false alarm"
    return "survived" if score.broken.property is None else "unexpected result"


def summary_of(scores: Sequence[Score], of: int) -> str:
    """Summarize all scores in one line."""
    killed = sum(score.killed for score in scores)
    broken_s = sum(score.broken.seconds for score in scores if score.broken is not None)
    correct_s = sum(score.correct.seconds for score in scores if score.correct is not None)
    text = f"{killed} of {of} mutants killed in {broken_s:.0f} s of CPU; "
    alarms = sum(s.correct is not None and s.correct.property is not None for s in scores)
    text += pluralize(alarms, "false alarm") if alarms else "no false alarm"
    return f"{text} on the correct classes in {correct_s:.0f} s."


# --- the command ---------------------------------------------------------------------------------


def main(arguments: Sequence[str] | None = None, known: dict[str, PlantedBug] | None = None) -> int:
    """Search for the named mutants, or for all of them.

    Returns 0 if all mutants were killed with no false alarm, and 1 otherwise. Returns 2 for invalid
    arguments and 130 if interrupted. After an interruption, the results so far are printed.
    """
    options = _parser().parse_args(arguments)
    errors = Console(stderr=True, highlight=False, soft_wrap=True)
    chosen: list[PlantedBug] = []
    scores: list[Score] = []
    interrupted = False
    try:
        chosen = _choose(options.names, all_bugs() if known is None else known)
        if options.traces is not None:
            with explain_write_errors("traces", options.traces, alternative="a folder"):
                options.traces.mkdir(parents=True, exist_ok=True)
        if options.seconds <= 0:
            raise ScenarioError(f"--seconds must be greater than 0, not {options.seconds:g}.")
        for score in _score_all(chosen, options.seconds, errors):
            scores.append(score)
            if options.traces is not None and score.broken is not None and score.broken.trace:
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
        for complaint in score.problems:
            out.print(f"[red]{score.mutant.name}[/] {escape(complaint)}")
    out.print(escape(summary_of(scores, of)))
    if len(scores) < of:
        out.print(f"Interrupted: {of - len(scores)} mutants were not checked.")


def _score_all(chosen: Sequence[PlantedBug], seconds: float, errors: Console) -> Iterator[Score]:
    """Check one mutant after another, showing progress."""
    with errors.status("") as status:
        for number, mutant in enumerate(chosen, 1):
            name = f"{mutant.name} ({number} of {len(chosen)}) {mutant.title}"

            def on_progress(line: str, name: str = name) -> None:
                status.update(escape(f"{name}; {line}"))

            on_progress("starting")
            score = score_of(mutant, seconds, on_progress)
            errors.print(f"{escape(name)}: {verdict(score)}")
            yield score


def _choose(names: Sequence[str], known: dict[str, PlantedBug]) -> list[PlantedBug]:
    for name in names:
        check_name(name, known, "mutant")
    return [known[name] for name in dict.fromkeys(names or known)]


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="planted-bugs",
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
