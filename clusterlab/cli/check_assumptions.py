"""`clusterlab check --assumptions`, which finds out which assumptions a model needs."""

import argparse
import re
import sys
from pathlib import Path

from clusterlab.check.verdict import Kind
from clusterlab.cli.exit_codes import FAILED, INTERRUPTED
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import explain_write_errors, file_name
from clusterlab.fuzz import targets
from clusterlab.fuzz.assumptions import FailingRun, Row, search_assumptions
from clusterlab.views import save_html

FOLDER = Path("counterexamples")
OTHER_OPTIONS = ("seconds", "seeds", "address", "pairs", "json")
"""The options of `clusterlab check` that don't apply here."""


def run(options: argparse.Namespace) -> int:
    """Print the table, and save a page for each counterexample."""
    for name in OTHER_OPTIONS:
        if getattr(options, name):
            raise ScenarioError(
                f"--{name} can't be combined with --assumptions, so remove it. To change the size "
                "of each search, use --runs."
            )
    models = targets.find_models(
        options.what, options.like, options.nodes, variants=options.variants
    )
    report = search_assumptions(
        models, options.runs, first_seed=options.first_seed, workers=options.workers
    )

    def save(failure: FailingRun | None, *words: str, title: str | None = None) -> str:
        if failure is None:
            return ""
        folder = options.save or FOLDER
        name = "-".join([file_name(options.what.replace(":", ".").replace("/", ".")), *words])
        with explain_write_errors("pages", folder, alternative="a folder with --save"):
            folder.mkdir(parents=True, exist_ok=True)
        page = save_html(failure, folder / f"{name}.html", title=title)
        return f"To watch the run, open {page}"

    def link(row: Row, kind: Kind) -> str:
        words = re.findall(r"\w+", row.assumption.lower())
        title = row.caption(kind).removesuffix(":")
        return save(row.answers()[kind].counterexample, kind, "needs", *words, title=title)

    lines = report.explain(link), save(report.counterexample, "as-declared")
    sys.stdout.writelines(f"{line}\n" for line in lines if line)
    if report.interrupted:
        return INTERRUPTED
    return 0 if report.ok else FAILED
