"""The `clusterlab maelstrom` command. Its flags and exit codes are those of Maelstrom."""

from __future__ import annotations

import argparse
import shutil
import sys
from collections.abc import Sequence
from dataclasses import fields
from pathlib import Path
from typing import Any, NoReturn

from clusterlab.core.errors import ClusterlabError, ScenarioError
from clusterlab.core.texts import writing
from clusterlab.maelstrom.options import (
    DISTRIBUTIONS,
    NEMESES,
    TARGETS,
    TOPOLOGIES,
    WORKLOADS,
    Options,
)

SUMMARY = "test a node in any language with Maelstrom's protocol and workloads"

BAD_ARGUMENTS, CRASHED = 254, 255
STARTERS = Path(__file__).parent.parent / "maelstrom" / "starters"
NEXT_STEPS = {
    "python": ("", "node.py"),
    "javascript": ("", "node.js"),
    "go": ("go build -o node .", "node"),
    "rust": ("cargo build", "target/debug/node"),
}
"""For each starter, the command that builds it and the program to test."""

_EXIT_CODES = (
    "The exit code is 0 if the result is valid, 1 if it is invalid, 2 if it is unknown, 254 for "
    "bad arguments, and 255 if a node crashes or doesn't start."
)
_MAELSTROM_FLAGS: tuple[tuple[str, Any, str, str], ...] = (
    ("--node-count", int, "N", "run the nodes n0, n1, ... (default: n1 to n5)"),
    ("--nodes", str, "NAMES", "the names of the nodes, separated by commas"),
    ("--time-limit", float, "SECONDS", "how long to send requests"),
    ("--rate", float, "N", "operations per second, across all clients"),
    ("--concurrency", str, "N", "the number of clients; 2n means two per node (default: 1n)"),
    ("--latency", float, "MS", "the mean latency between nodes"),
    ("--latency-dist", str, "NAME", f"the latency's distribution: {', '.join(DISTRIBUTIONS)}"),
    ("--nemesis", str, "FAULTS", f"faults to inject, separated by commas: {', '.join(NEMESES)}"),
    ("--nemesis-interval", float, "SECONDS", "the mean time between a fault and its repair"),
    ("--topology", str, "NAME", f"the neighbors to suggest for broadcast: {', '.join(TOPOLOGIES)}"),
    ("--key-count", int, "N", "how many keys are in use at once"),
    ("--max-txn-length", int, "N", "the maximum number of operations in a transaction"),
    ("--max-writes-per-key", int, "N", "how often a key is written before it is retired"),
)
_OWN_FLAGS: tuple[tuple[str, Any, str, str], ...] = (
    ("--targets", str, "NAME", f"add the targets of {' or '.join(TARGETS)} to the strict verdict"),
    ("--loss", float, "P", "the probability that a message between nodes is lost"),
    ("--duplicate", float, "P", "the probability that a message between nodes arrives twice"),
    ("--init-timeout", float, "SECONDS", "how long a node may take to reply to init"),
    ("--request-timeout", float, "SECONDS", "how long clients wait (default: 5, or 1 for lin-kv)"),
    ("--recovery-time", float, "SECONDS", "how long to wait before the final reads"),
    ("--operation-count", int, "N", "stop after N operations, even before the time limit"),
    ("--max-message-rate", int, "N", "stop a node that sends more messages per second"),
)


class _Parser(argparse.ArgumentParser):
    """A parser that exits with Maelstrom's code for bad arguments, because 2 is a verdict."""

    def error(self, message: str) -> NoReturn:
        self.exit(BAD_ARGUMENTS, f"{self.prog}: {message}. See {self.prog} --help.\n")

    def parse_known_args(self, args: Any = None, namespace: Any = None) -> Any:
        namespace, others = super().parse_known_args(args, namespace)
        if others:
            self.error(f"unrecognized arguments: {' '.join(others)}")
        return namespace, others


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the subcommands and their arguments."""
    actions = parser.add_subparsers(
        required=True, metavar="ACTION", dest="action", parser_class=_Parser
    )

    def action(name: str, summary: str, epilog: str | None = None) -> argparse.ArgumentParser:
        description = f"{summary[0].upper()}{summary[1:]}."
        return actions.add_parser(name, help=summary, description=description, epilog=epilog)

    _add_test_arguments(action("test", "run a workload against a program", _EXIT_CODES))
    check = action("check", "check a recorded history.edn", _EXIT_CODES)
    check.add_argument("file", type=Path, help="the history, which may be compressed with gzip")
    _add_check_arguments(check)
    new = action("new", "copy a starter echo server into a new folder")
    new.add_argument("language", choices=NEXT_STEPS, help="the starter's language")
    new.add_argument("folder", type=Path, help="the folder to create")
    node = action(
        "node", "run a clusterlab class as a Maelstrom node, on standard input and output"
    )
    node.add_argument("what", metavar="CLASS", help="Raft, my_module:MyNode or my_file.py:MyNode")


def _add_check_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "-w",
        "--workload",
        metavar="NAME",
        help=f"the workload: {', '.join(WORKLOADS)} (default: lin-kv)",
    )
    parser.add_argument(
        "--availability",
        type=fraction,
        metavar="FRACTION",
        help="the share of operations that must succeed: a number from 0 to 1, or total",
    )
    parser.add_argument(
        "--consistency-models",
        metavar="MODELS",
        help="the models to check transactions against (default: strict-serializable)",
    )
    parser.add_argument(
        "--strict", action="store_true", help="let the strict verdict set the exit code"
    )


def _add_test_arguments(parser: argparse.ArgumentParser) -> None:
    program = parser.add_mutually_exclusive_group(required=True)
    program.add_argument("--bin", metavar="FILE", help="the program that runs one node")
    program.add_argument(
        "--class",
        dest="what",
        metavar="CLASS",
        help="test a clusterlab class instead, such as Raft",
    )
    parser.add_argument("arguments", nargs="*", help="arguments for the program, after --")
    _add_check_arguments(parser)
    own = parser.add_argument_group("options that Maelstrom doesn't have")
    for group, flags in ((parser, _MAELSTROM_FLAGS), (own, _OWN_FLAGS)):
        for flag, kind, metavar, text in flags:
            default = getattr(Options, flag[2:].replace("-", "_"))
            shown = f" (default: {default})" if isinstance(default, int | str) else ""
            group.add_argument(flag, type=kind, metavar=metavar, help=text + shown)
    parser.add_argument(
        "-n", "--node", action="append", metavar="NAME", help="the name of a node (can be repeated)"
    )
    parser.add_argument(
        "--test-count",
        type=int,
        default=1,
        metavar="N",
        help="repeat until a test fails (default: 1)",
    )
    for flag, text in (
        ("--log-stderr", "print the nodes' standard error"),
        ("--log-net-send", "print each message when it is sent"),
        ("--log-net-recv", "print each message when it is delivered"),
    ):
        parser.add_argument(flag, action="store_true", help=text)
    for ignored in ("--no-ssh", "--leave-db-running"):
        parser.add_argument(ignored, action="store_true", help=argparse.SUPPRESS)
    own.add_argument(
        "--store", type=Path, default="store", metavar="FOLDER", help="where to save the results"
    )
    own.add_argument(
        "--seed", type=int, metavar="N", help="seed the choice of operations, but not their timing"
    )


def fraction(text: str) -> float:
    """Parse the value of --availability."""
    return 1.0 if text == "total" else float(text)


def run(options: argparse.Namespace) -> int:
    """Run the subcommand."""
    try:
        return {"test": _test, "check": _check, "new": _new, "node": _node}[options.action](options)
    except ClusterlabError as error:
        sys.stderr.write(f"{error}\n")
        return BAD_ARGUMENTS if isinstance(error, ScenarioError) else CRASHED


def _say(text: str) -> None:
    sys.stdout.write(f"{text}\n")
    sys.stdout.flush()


def _settings(options: argparse.Namespace) -> dict[str, Any]:
    given = {field.name: getattr(options, field.name, None) for field in fields(Options)}
    given["nodes"] = given["nodes"] or getattr(options, "node", None)
    return {name: value for name, value in given.items() if value is not None}


def _test(options: argparse.Namespace) -> int:
    from clusterlab.cli.validation import require_positive
    from clusterlab.maelstrom.runner import run_test

    require_positive("--test-count", options.test_count)
    settings = Options(**_settings(options))
    command: Sequence[str] = [options.bin, *options.arguments]
    if options.bin is None:
        from clusterlab.maelstrom.hosting import command_for

        command = command_for(options.what)
    for _ in range(options.test_count):
        report = run_test(command, settings, store=options.store, seed=options.seed, say=_say)
        assert report.folder is not None
        names = ", ".join(sorted(path.name for path in report.folder.iterdir()))
        _say(f"\nSaved in {report.folder}: {names}")
        if code := report.exit_code(strict=options.strict):
            return code
    return 0


def _check(options: argparse.Namespace) -> int:
    from clusterlab.maelstrom.report import check_history

    report = check_history(options.file, **{"workload": Options.workload, **_settings(options)})
    _say(str(report))
    return report.exit_code(strict=options.strict)


def _new(options: argparse.Namespace) -> int:
    folder: Path = options.folder
    build, program = NEXT_STEPS[options.language]
    with writing("the starter", folder, better="a new folder"):
        if folder.exists() and any(folder.iterdir()):
            raise ScenarioError(f"{folder} already contains files. Choose a new folder.")
        leftovers = shutil.ignore_patterns("__pycache__", "target")
        shutil.copytree(STARTERS / options.language, folder, ignore=leftovers, dirs_exist_ok=True)
        if not build:
            (folder / program).chmod(0o755)
    test = f"clusterlab maelstrom test -w echo --bin ./{program} --node-count 1 --time-limit 5"
    _say(f"Created {folder}. In that folder, run:")
    _say("\n".join(f"  {line}" for line in (build, test) if line))
    return 0


def _node(options: argparse.Namespace) -> int:
    from clusterlab.maelstrom.hosting import serve

    serve(options.what)
    return 0
