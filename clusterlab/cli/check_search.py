"""Chooses and runs the searches of `clusterlab check`."""

import argparse
import sys
from copy import copy
from dataclasses import replace
from math import inf
from typing import NamedTuple, Protocol

from clusterlab.check.model.model import Model
from clusterlab.check.search.report import ProgressReporter
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.changed_methods import LabFinding, exercises_about, lab_finding
from clusterlab.fuzz import combined_search, fuzzer, targets
from clusterlab.fuzz.complete_search import decisive_search
from clusterlab.fuzz.effort import default_effort
from clusterlab.fuzz.gaps import KEPT_DISKS, assumes_kept_disks
from clusterlab.fuzz.own_lines import following_own_lines
from clusterlab.fuzz.report import FuzzReport, Progress, with_variants

VARIANTS_SHARE, LABS_SHARE = 0.55, 0.15
"""The shares of a time limit for a target's variants and for the checks of the labs."""
SEEDS_PER_RUN, SEEDS_MIN = 2, 200
"""By default, plain fuzzing runs this many seeds for each run that the deep search would have."""


class _Show(Protocol):
    def __call__(self, activity: str, /, *, is_news: bool = False) -> None: ...


class Searched(NamedTuple):
    """The result of all searches."""

    report: FuzzReport
    is_of_variants: bool = False
    """Whether the report's seeds are those of the variants."""
    lab: LabFinding | None = None


@following_own_lines()
def search(options: argparse.Namespace) -> Searched:
    """Search the models, then their variants, and then run the labs' checks, until one fails."""
    reporter = ProgressReporter(True)

    def show(activity: str, *, is_news: bool = False) -> None:
        limit = "" if options.seconds is None else f" of about {options.seconds:.0f}"
        line = f"{reporter.seconds:.0f}{limit} s: {activity}, no violation so far"
        reporter.update(line, is_news=is_news)

    try:
        return _search_all(options, show)
    finally:
        reporter.finish()


def _search_all(options: argparse.Namespace, show: _Show) -> Searched:
    selection = options.what, options.like, options.nodes
    models = targets.find_models(*selection, variants=options.variants)
    variants = () if options.variants else targets.find_variants(*selection)
    cls = None if options.variants else targets.user_class(options.what)
    has_lab = cls is not None and is_deep(options) and bool(exercises_about(cls))
    report = None
    if options.seconds is None and options.runs is None and options.seeds is None:
        options = copy(options)
        runs, is_short = default_effort(models, variants)
        if not is_deep(options):
            options.seeds = max(SEEDS_MIN, SEEDS_PER_RUN * runs)
        elif variants:
            options.runs = runs
        else:
            options.runs = runs
            options.workers = min(options.workers, 1) if is_short else options.workers
            report = decisive_search(models, runs, first_seed=options.first_seed)
    variants_share = VARIANTS_SHARE if variants else 0.0
    labs_share = LABS_SHARE if has_lab else 0.0
    if report is None:
        report = _search(options, models, 1 - variants_share - labs_share, show)
    if variants and not _is_over(report):
        more = _search(options, variants, variants_share, show, is_first=False)
        if more.violation is not None:
            return Searched(more, is_of_variants=True)
        report = with_variants(report, more)
    is_built_in = ":" not in options.what or targets.user_class(options.what) is not None
    if is_built_in and report.violation is None and assumes_kept_disks((*models, *variants)):
        report.not_covered += (KEPT_DISKS,)
    if cls is None or not has_lab or _is_over(report):
        return Searched(report, options.variants)
    try:
        seconds = inf if options.seconds is None else options.seconds * labs_share
        return Searched(report, lab=lab_finding(cls, seconds, show))
    except KeyboardInterrupt:
        return Searched(replace(report, interrupted=True))


def _is_over(report: FuzzReport) -> bool:
    return report.violation is not None or report.interrupted


def _say(text: str) -> None:
    sys.stderr.write(f"{text}\n")


def is_deep(options: argparse.Namespace) -> bool:
    """Whether the options ask for the deep search, and not for plain fuzzing."""
    is_plain = options.seeds is not None or options.address is not None
    wants_deep = options.deep or options.runs is not None
    if wants_deep and is_plain:
        raise ScenarioError(
            "The deep search chooses its own seeds and runs on one machine. Remove --seeds and "
            "--address, or remove --deep and --runs."
        )
    return wants_deep or (not is_plain and ":" in options.what)


def _search(
    options: argparse.Namespace,
    models: tuple[Model, ...],
    share: float,
    show: _Show,
    *,
    is_first: bool = True,
) -> FuzzReport:
    """Run the deep search or plain fuzzing, for a share of the time if that is limited."""
    seconds = None if options.seconds is None else options.seconds * share

    def show_runs(progress: Progress) -> None:
        if progress.activity:
            runs = pluralize(progress.seeds, "run", commas=True)
            show(f"{progress.activity} after {runs}", is_news=True)
            return
        count = f", run {progress.seeds:,} of {progress.seeds_max:,}" if progress.seeds_max else ""
        show(f"{'injecting faults' if is_first else 'trying variants'}{count}")

    if is_deep(options):
        return combined_search.deep_search(
            models,
            options.runs,
            seconds=seconds,
            first_seed=options.first_seed,
            model_check=is_first,
            workers=options.workers,
            progress=show_runs,
            check_determinism=is_first,
        )
    if not is_first:
        _say("Trying the variants of the cluster and its network...")
    first, count = options.first_seed, options.seeds
    return fuzzer.fuzz_model(
        models,
        None if count is None else range(first, first + count),
        seconds=seconds or 0.0,
        first_seed=first,
        workers=options.workers,
        address=options.address,
        progress=True,
        on_progress=_say,
        check_determinism=is_first,
    )
