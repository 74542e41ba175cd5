"""The `clusterlab export` command."""

import argparse
import sys
from functools import partial
from pathlib import Path

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import save_text

SUMMARY = "convert a saved trace to another tool's format"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument(
        "trace", type=Path, help="a trace file, as saved by `clusterlab run --trace`"
    )
    parser.add_argument(
        "--to",
        required=True,
        metavar="FORMAT",
        help="shiviz, chrome (Perfetto) or mermaid; for the history: jepsen, knossos or elle",
    )
    parser.add_argument(
        "--key", help="the key to export with --to knossos, if the trace has several"
    )
    parser.add_argument(
        "--output",
        "-o",
        type=Path,
        metavar="FILE",
        help="the file to write (default: standard output)",
    )


def run(options: argparse.Namespace) -> int:
    """Convert the trace."""
    from clusterlab.core.trace import Trace
    from clusterlab.exports import FORMATS, knossos

    convert = FORMATS.get(options.to)
    if convert is None:
        raise ScenarioError(f"Unknown format {options.to!r}. Choose one of {', '.join(FORMATS)}.")
    if options.key is not None:
        if options.to != "knossos":
            raise ScenarioError(
                "--key only applies to --to knossos. Leave it out for other formats."
            )
        convert = partial(knossos, key=options.key)
    text = convert(Trace.load(options.trace))
    if options.output is None:
        sys.stdout.write(text)
    else:
        save_text("the trace", options.output, [text])
    return 0
