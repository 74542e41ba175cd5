"""The `clusterlab check-history` command."""

import argparse
from pathlib import Path

from rich.console import Console
from rich.markup import escape

from clusterlab.cli.exit_codes import FAILED, UNKNOWN
from clusterlab.core.result import ok_or_unknown

SUMMARY = "check a recorded history for consistency or isolation"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.epilog = (
        "The exit code is 0 if the history is consistent, 1 if it is not, and 2 or more if there "
        "is no verdict. Checking 100,000 operations of five clients takes about 10 s and 350 MB, "
        "even if some timed out. Twenty clients on one key can be too many for a verdict. Sets are "
        "limited to 5,000 operations, except with --check set. --check sequential is limited to "
        "10,000 operations unless the history is also linearizable. Files are limited to 250 MB "
        "after decompression, except for a trace as `trace.save` wrote it."
    )
    parser.add_argument(
        "file", type=Path, help="a history in EDN, JSON or CSV, a Jepsen log, or a trace"
    )
    parser.add_argument(
        "--model", help="the data type: register, cas-register, kv, mutex, set, counter or ids"
    )
    parser.add_argument(
        "--check",
        default="linearizable",
        help="linearizable (default), sequential, sessions, staleness, set, ids, counter "
        "or final-reads; for transactions, an isolation level: read-uncommitted, read-committed, "
        "snapshot-isolation, repeatable-read, serializable, strong-session-snapshot-isolation, "
        "strong-session-serializable, strong-snapshot-isolation or strict-serializable",
    )
    parser.add_argument(
        "--ms",
        type=float,
        help="with --check staleness: the maximum age of a read, in milliseconds",
    )
    parser.add_argument(
        "--versions",
        type=int,
        help="with --check staleness: the maximum number of versions that a read may lag",
    )
    parser.add_argument("--svg", type=Path, metavar="FILE", help="save a diagram of the verdict")
    parser.add_argument(
        "--nil-unknown",
        action="store_true",
        help="skip reads of nil, as Knossos does, which also hides lost writes",
    )
    parser.add_argument(
        "--initial",
        metavar="VALUE",
        help="the value before recording began, in EDN (such as 0), or the word unknown; "
        "for transactions, also a map of values by key",
    )
    parser.add_argument(
        "--ignore",
        metavar="FIELD",
        action="append",
        default=[],
        help="ignore a field that is irrelevant to the verdict (can be repeated)",
    )
    parser.add_argument(
        "--missing",
        metavar="TEXT",
        help="the text that a CSV file has in place of a missing value, such as - or (nil)",
    )
    parser.add_argument("--states", type=int, metavar="N", help="give up after exploring N states")


def run(options: argparse.Namespace) -> int:
    """Check the history and print the verdict."""
    from clusterlab.histories.checks import check_file

    verdict = check_file(
        options.file,
        options.model,
        check=options.check,
        nil_is_unknown=options.nil_unknown,
        initial=options.initial,
        states_max=options.states,
        stale_ms=options.ms,
        stale_versions=options.versions,
        ignored=options.ignore,
        missing=options.missing,
    )
    color = {True: "green", False: "bold red", None: "yellow"}[ok_or_unknown(verdict)]
    console = Console(highlight=False)
    explanation, _, evidence = verdict.explain().partition("\n")
    console.print(f"[{color}]{escape(explanation)}[/]", emoji=False)
    if evidence:
        console.print(evidence, markup=False, emoji=False, soft_wrap=True)
    for note in verdict.notes:
        console.print(note, markup=False, emoji=False)
    if options.svg is not None:
        from clusterlab.views import show

        console.print(f"The diagram is in {show(verdict).save_svg(options.svg)}", markup=False)
    return {True: 0, False: FAILED, None: UNKNOWN}[ok_or_unknown(verdict)]
