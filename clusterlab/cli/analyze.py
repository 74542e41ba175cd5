"""The `clusterlab analyze` command."""

import argparse
import json
import sys
import textwrap

SUMMARY = "answer questions about given Raft logs or Paxos votes"
WIDTH = 100


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument("protocol", type=str.lower, choices=("raft", "paxos"), help="the protocol")
    parser.add_argument(
        "rows",
        nargs="+",
        help=(
            'one row for each server, or an example such as "Figure 7". A Raft log is the terms of '
            'its entries, as in "1 1 2", or "-" if it is empty. A Paxos acceptor is its promised '
            'ballot, its accepted ballot and its value, as in "3 2 Ada". A row may start with a '
            'name, as in "S1: 1 1" or "S1 (down): 1 1"'
        ),
    )
    parser.add_argument("--json", action="store_true", help="print the answers as JSON")


def run(options: argparse.Namespace) -> int:
    """Print the answers."""
    from clusterlab.problems.board.reading import read_position

    position = read_position(options.protocol, options.rows)
    if options.json:
        results = {"servers": len(position.names), **position.results()}
        sys.stdout.write(f"{json.dumps(results)}\n")
        return 0
    for line in str(position).splitlines():
        indent = "  " if line.startswith(" ") else ""
        sys.stdout.write(f"{textwrap.fill(line, WIDTH, subsequent_indent=indent)}\n")
    return 0
