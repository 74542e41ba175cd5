"""Chooses and runs the searches of `clusterlab check`."""

import argparse
import sys
from collections.abc import Callable
from dataclasses import replace
from math import inf
from typing import NamedTuple

from clusterlab.check.model.model import Model
from clusterlab.check.search.report import ProgressReporter
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.changed_methods import LabFinding, exercises_about, lab_finding
from clusterlab.fuzz import combined_search, fuzzer, targets
from clusterlab.fuzz.own_lines import following_own_lines
from clusterlab.fuzz.report import FuzzReport, with_variants

VARIANTS_SHARE, LABS_SHARE = 0.55, 0.15
"""The shares of a time limit for a target's variants and for the checks of the labs."""


class Searched(NamedTuple):
    """The result of all searches."""

    report: FuzzReport
    is_of_variants: bool = False
    """Whether the report's seeds are those of the variants."""
    lab: LabFinding | None = None


@following_own_lines()
def search(options: argparse.Namespace, seeds_min: int) -> Searched:
    """Search the models, then their variants, and then run the labs' checks, until one fails."""
    reporter = ProgressReporter(True)

    def show(activity: str) -> None:
        limit = "" if options.runs else f" of about {options.seconds:.0f}"
        reporter.update(f"{reporter.seconds:.0f}{limit} s: {activity}, no violation so far")

    try:
        return _search_all(options, seeds_min, show)
    finally:
        reporter.finish()


def _search_all(
    options: argparse.Namespace, seeds_min: int, show: Callable[[str], None]
) -> Searched:
    selection = options.what, options.like, options.nodes
    models = targets.find_models(*selection, variants=options.variants)
    variants = () if options.variants else targets.find_variants(*selection)
    cls = None if options.variants else targets.user_class(options.what)
    has_lab = cls is not None and is_deep(options) and bool(exercises_about(cls))
    variants_share = VARIANTS_SHARE if variants else 0.0
    labs_share = LABS_SHARE if has_lab else 0.0
    report = _search(options, models, 1 - variants_share - labs_share, seeds_min, show)
    if variants and not _is_over(report):
        more = _search(options, variants, variants_share, 0, show, is_first=False)
        if more.violation is not None:
            return Searched(more, is_of_variants=True)
        report = with_variants(report, more)
    if cls is None or not has_lab or _is_over(report):
        return Searched(report, options.variants)
    try:
        seconds = options.seconds * labs_share if options.runs is None else inf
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
    seeds_min: int,
    show: Callable[[str], None],
    *,
    is_first: bool = True,
) -> FuzzReport:
    """Run the deep search or plain fuzzing, for a share of the time."""
    if is_deep(options):
        return combined_search.deep_search(
            models,
            options.runs,
            seconds=options.seconds * share if options.runs is None else None,
            first_seed=options.first_seed,
            model_check=is_first,
            workers=options.workers,
            progress=lambda _: show("injecting faults" if is_first else "trying variants"),
            check_determinism=is_first,
        )
    if not is_first:
        _say("Trying the variants of the cluster and its network...")
    first, count = options.first_seed, options.seeds
    return fuzzer.fuzz_model(
        models,
        None if count is None else range(first, first + count),
        seconds=options.seconds * share,
        seeds_min=seeds_min,
        first_seed=first,
        workers=options.workers,
        address=options.address,
        progress=True,
        on_progress=_say,
        check_determinism=is_first,
    )
