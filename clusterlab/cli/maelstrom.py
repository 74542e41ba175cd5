"""The `clusterlab maelstrom` command. Its flags and exit codes are those of Maelstrom."""

import argparse
import os
import re
import shlex
import shutil
import sys
import unicodedata
from collections.abc import Iterable, Sequence
from dataclasses import fields, replace
from itertools import repeat
from pathlib import Path
from typing import TYPE_CHECKING, Any, NoReturn

from clusterlab._runtime import windows
from clusterlab.core.errors import ClusterlabError, ScenarioError
from clusterlab.core.files.text import explain_write_errors, has_files, read_text
from clusterlab.maelstrom import challenges
from clusterlab.maelstrom.options import (
    DISTRIBUTIONS,
    NEMESES,
    TARGETS,
    TOPOLOGIES,
    WORKLOADS,
    Options,
    flags_for,
)

if TYPE_CHECKING:
    from clusterlab.maelstrom.plan import Plan
    from clusterlab.maelstrom.report import Report

SUMMARY = "test a node in any language with Maelstrom's workloads"

UNKNOWN, BAD_ARGUMENTS, CRASHED = 2, 254, 255
SHRINK_TIME_S = 80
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
_STRICT = "let the strict verdict set the exit code (default), or only Maelstrom's verdict"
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

_PATH_FLAGS = ("--bin", "--class", "--store", "--nodes-file")
_SWITCHES = (
    "--strict",
    "--no-strict",
    "--shrink",
    "--log-stderr",
    "--log-net-send",
    "--log-net-recv",
)


class _Parser(argparse.ArgumentParser):
    """A parser that exits with Maelstrom's code for bad arguments, because 2 is a verdict."""

    def error(self, message: str) -> NoReturn:
        self.exit(BAD_ARGUMENTS, f"{self.prog}: {message}. See {self.prog} --help.\n")

    def parse_known_args(self, args: Any = None, namespace: Any = None) -> Any:
        if problem := _dash_problem(args or ()):
            self.exit(BAD_ARGUMENTS, f"{self.prog}: {problem}\n")
        namespace, others = super().parse_known_args(args, namespace)
        if others:
            self.error(f"unrecognized arguments: {' '.join(others)}")
        return namespace, others


def _is_dash(character: str) -> bool:
    """Whether a character is one that word processors and web pages put in place of a hyphen."""
    is_dash = unicodedata.category(character) == "Pd" or character in "\u2212\u2043\u2500\u30fc"
    return is_dash and character != "-"


def _dash_problem(words: Sequence[str]) -> str | None:
    """Find a flag or a value that only looks correct. It would become an argument of the node."""
    for previous, word in zip(["", *words], words, strict=False):
        if word == "--":
            break
        flag = word.partition("=")[0]
        text = flag if flag in _PATH_FLAGS else word
        odd = [c for c in text if _is_dash(c) or unicodedata.category(c) == "Cf" or c == "\xa0"]
        if not odd or previous in _PATH_FLAGS or os.path.exists(word):  # noqa: PTH110
            continue
        plain = "".join("-" if _is_dash(c) else c for c in word if unicodedata.category(c) != "Cf")
        plain = " ".join(plain.split())
        if plain.startswith("-") or (previous.startswith("-") and previous not in _SWITCHES):
            plain = re.sub(r"^-+(?=\w\w|$)", "--", plain)
            kind = "a Unicode dash" if _is_dash(odd[0]) else "an invisible character"
            return (
                f"{word} contains {kind} ({unicodedata.name(odd[0], '?').lower()}), which often "
                f"comes from copying a command from a web page. Type it again as {plain}"
            )
    return None


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the subcommands and their arguments."""
    actions = parser.add_subparsers(
        required=True, metavar="ACTION", dest="action", parser_class=_Parser
    )

    def action(name: str, summary: str, epilog: str | None = None) -> argparse.ArgumentParser:
        description = f"{summary[0].upper()}{summary[1:]}."
        return actions.add_parser(name, help=summary, description=description, epilog=epilog)

    _add_test_arguments(action("test", "run a workload against a program", _EXIT_CODES))
    rerun = action("rerun", "repeat the operations and faults of a saved test", _EXIT_CODES)
    _add_saved_test_arguments(rerun)
    _add_test_count(rerun)
    rerun.add_argument(
        "--strict", action=argparse.BooleanOptionalAction, default=True, help=_STRICT
    )
    shrink = action(
        "shrink",
        "reduce a failed test to a few operations and faults",
        "The exit code is 0 if a failing case was found, and 2 if the failure didn't recur.",
    )
    _add_saved_test_arguments(shrink)
    shrink.add_argument(
        "--time-limit",
        type=float,
        default=SHRINK_TIME_S,
        metavar="SECONDS",
        help=f"how long to search (default: {SHRINK_TIME_S})",
    )
    check = action("check", "check a recorded history.edn", _EXIT_CODES)
    check.add_argument("file", type=Path, help="the history, which may be compressed with gzip")
    _add_check_arguments(check)
    new = action("new", "copy a starter echo server into a new folder")
    new.add_argument("language", choices=NEXT_STEPS, help="the starter's language")
    new.add_argument("folder", type=Path, help="the folder to create")
    node = action(
        "node",
        "run a clusterlab class as a Maelstrom node, on standard input and output",
        "A class with on_request receives the operations Get, Put, CompareAndSet, Add, Read, "
        "AddItem and Txn, from a client that finds the leader and retries. Any other class "
        "receives each request as its own message of the same name, such as Echo, and replies "
        "with a message such as EchoOk. The nodes come from the class's group(size) method. "
        "Without that method, every configuration field except members and peers needs a default. "
        "To test the class with Maelstrom itself, give Maelstrom the path of clusterlab as --bin. "
        "After --, add `maelstrom node` and the class, with the absolute path of its file.",
    )
    node.add_argument("what", metavar="CLASS", help="Raft, my_module:MyNode or my_file.py:MyNode")
    action("serve", "list the saved replays, which open in a browser without a server")


def _add_saved_test_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "folder", type=Path, nargs="?", help="the folder of the test (default: store/latest)"
    )
    parser.add_argument("--bin", metavar="FILE", help="run this program instead of the saved one")
    _add_store(parser)


def _add_store(parser: Any) -> None:
    parser.add_argument(
        "--store", type=Path, default="store", metavar="FOLDER", help="where to save the results"
    )


def _add_test_count(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--test-count",
        type=int,
        default=1,
        metavar="N",
        help="run up to N tests, until one fails (default: 1)",
    )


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
        "--strict", action=argparse.BooleanOptionalAction, default=True, help=_STRICT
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
    own.add_argument(
        "--challenge",
        metavar="NAME",
        help="use the settings and targets of a Gossip Glomers challenge, and the strict verdict: "
        + ", ".join(challenges.CHALLENGES),
    )
    own.add_argument("--shrink", action="store_true", help="if the test fails, shrink it")
    for group, flags in ((parser, _MAELSTROM_FLAGS), (own, _OWN_FLAGS)):
        for flag, kind, metavar, text in flags:
            default = getattr(Options, flag[2:].replace("-", "_"))
            shown = f" (default: {default})" if isinstance(default, int | str) else ""
            group.add_argument(flag, type=kind, metavar=metavar, help=text + shown)
    parser.add_argument(
        "-n", "--node", action="append", metavar="NAME", help="the name of a node (can be repeated)"
    )
    parser.add_argument(
        "--nodes-file", type=Path, metavar="FILE", help="a file with one node's name on each line"
    )
    _add_test_count(parser)
    for flag, text in (
        ("--log-stderr", "print the nodes' standard error"),
        ("--log-net-send", "print each message when it is sent"),
        ("--log-net-recv", "print each message when it is delivered"),
    ):
        parser.add_argument(flag, action="store_true", help=text)
    for ignored in ("--no-ssh", "--leave-db-running", "--logging-json"):
        parser.add_argument(ignored, action="store_true", help=argparse.SUPPRESS)
    _add_store(own)
    own.add_argument(
        "--seed", type=int, metavar="N", help="seed the operations and faults (default: random)"
    )


def fraction(text: str) -> float:
    """Parse the value of --availability."""
    return 1.0 if text == "total" else float(text)


def run(options: argparse.Namespace) -> int:
    """Run the subcommand."""
    actions = (_test, _rerun, _shrink, _check, _new, _node, _serve)
    try:
        if options.action in ("test", "rerun", "shrink", "new"):
            windows.require_unix("running Maelstrom programs")
        return {action.__name__[1:]: action for action in actions}[options.action](options)
    except ClusterlabError as error:
        sys.stderr.write(f"{error}\n")
        return BAD_ARGUMENTS if isinstance(error, ScenarioError) else CRASHED


def _print(text: str) -> None:
    sys.stdout.write(f"{text}\n")
    sys.stdout.flush()


def _settings(options: argparse.Namespace) -> dict[str, Any]:
    settings = {field.name: getattr(options, field.name, None) for field in fields(Options)}
    settings["nodes"] = settings["nodes"] or getattr(options, "node", None)
    if path := getattr(options, "nodes_file", None):
        try:
            settings["nodes"] = read_text(path)
        except (OSError, UnicodeDecodeError) as error:
            raise ScenarioError(f"Cannot read --nodes-file {path}: {error}.") from None
    return {name: value for name, value in settings.items() if value is not None}


def _test(options: argparse.Namespace) -> int:
    from clusterlab.cli.validation import require_positive
    from clusterlab.maelstrom.runner import new_plan

    require_positive("--test-count", options.test_count)
    settings = _settings(options)
    name = None if options.challenge is None else challenges.challenge_name(options.challenge)
    runs = challenges.runs_of(name, settings) if name else [Options(**settings)]
    command: Sequence[str] = [options.bin, *options.arguments]
    if options.bin is None:
        from clusterlab.maelstrom.hosting import command_for

        command = command_for(options.what)
    first = replace(new_plan(command, runs[0], options.seed), challenge=name)
    plans = (
        replace(first, options=settings, seed=first.seed + number)
        for number in range(options.test_count)
        for settings in runs
    )
    code, report = _run_until_failure(plans, options.store, strict=options.strict or bool(name))
    if name:
        result = {0: "passed", UNKNOWN: "undecided"}.get(code, "FAILED")
        if changed := challenges.changed_flags(name, settings):
            result += f", but not with the official settings (you changed {', '.join(changed)})"
        if report.load and report.load.is_overloaded:
            result += ". The tester was overloaded, so test again on a quieter machine"
        _print(f"\nChallenge {name}: {result}.")
    _follow_up(report, options.store, shrinks=options.shrink)
    return code


def _run_until_failure(
    plans: "Iterable[Plan]", store: Path, *, strict: bool
) -> "tuple[int, Report]":
    from clusterlab.maelstrom.runner import run_plan

    for number, plan in enumerate(plans):
        if number:
            _print("")
        if plan.challenge:
            _print(f"Challenge {plan.challenge}, {challenges.CHALLENGES[plan.challenge].title}:")
            _print(f"  {shlex.join(flags_for(plan.options))}")
        report = run_plan(plan, store, _print)
        _print_saved(report)
        if code := report.exit_code(strict=strict):
            break
    return code, report


def _print_saved(report: "Report") -> None:
    assert report.folder is not None
    names = ", ".join(sorted(path.name for path in report.folder.iterdir()))
    _print(f"\nSaved in {report.folder}: {names}")


def _command(action: str, report: "Report", store: Path) -> str:
    where = [] if store == Path("store") else ["--store", str(store)]
    return shlex.join(["clusterlab", "maelstrom", action, str(report.folder), *where])


def _follow_up(report: "Report", store: Path, *, shrinks: bool) -> None:
    """Shrink a failed test, or say how to."""
    if report.strict.violation is None or report.folder is None:
        return
    from clusterlab.maelstrom.plan import load_plan
    from clusterlab.maelstrom.shrinking import why_not_shrinkable

    plan = load_plan(report.folder)
    if reason := why_not_shrinkable(plan):
        if shrinks:
            _print(reason)
    elif shrinks:
        _print("")
        _shrink_plan(plan, store, SHRINK_TIME_S)
    elif not plan.is_shrunk:
        _print(f"To find a small case that fails, run:\n  {_command('shrink', report, store)}")


def _saved_plan(options: argparse.Namespace) -> "Plan":
    from clusterlab.maelstrom.plan import load_plan
    from clusterlab.maelstrom.process import find_command

    plan = load_plan(options.folder or options.store / "latest")
    if options.bin is not None:
        plan = replace(plan, command=find_command([options.bin, *plan.command[1:]]))
    _print(f"The program is {shlex.join(plan.command)}")
    return plan


def _rerun(options: argparse.Namespace) -> int:
    from clusterlab.cli.validation import require_positive

    require_positive("--test-count", options.test_count)
    plan = _saved_plan(options)
    strict = options.strict or plan.is_shrunk or bool(plan.challenge)
    plans = repeat(plan, options.test_count)
    code, report = _run_until_failure(plans, options.store, strict=strict)
    _follow_up(report, options.store, shrinks=False)
    return code


def _shrink(options: argparse.Namespace) -> int:
    if not 0 < options.time_limit < 1e6:
        raise ScenarioError("--time-limit must be greater than 0 and below 1e6.")
    return _shrink_plan(_saved_plan(options), options.store, options.time_limit)


def _shrink_plan(plan: "Plan", store: Path, limit_s: float) -> int:
    from clusterlab.maelstrom.shrinking import shrink_plan

    report = shrink_plan(plan, store, _print, limit_s)
    if report is None:
        return UNKNOWN
    _print_saved(report)
    _print(
        f"To run this case again, for example after a fix:\n  {_command('rerun', report, store)}"
    )
    return 0


def _serve(_: argparse.Namespace) -> int:
    saved = (path for path in Path("store").glob("*/*/replay.html") if not path.parent.is_symlink())
    replays = sorted(saved, key=lambda path: path.parent.name)[-10:]
    if not replays:
        raise ScenarioError("There are no replays in the folder store. Run a test first.")
    _print("Replays need no server. Open one of these in a browser (the latest is last):")
    _print("\n".join(f"  {path.absolute().as_uri()}" for path in replays))
    return 0


def _check(options: argparse.Namespace) -> int:
    from clusterlab.maelstrom.report import check_history

    report = check_history(options.file, **{"workload": Options.workload, **_settings(options)})
    _print(str(report))
    return report.exit_code(strict=options.strict)


def _new(options: argparse.Namespace) -> int:
    folder: Path = options.folder
    build, program = NEXT_STEPS[options.language]
    with explain_write_errors("the starter", folder, alternative="a new folder"):
        if folder.exists() and has_files(folder):
            raise ScenarioError(f"{folder} already contains files. Choose a new folder.")
        leftovers = shutil.ignore_patterns("__pycache__", "target")
        shutil.copytree(STARTERS / options.language, folder, ignore=leftovers, dirs_exist_ok=True)
        if not build:
            (folder / program).chmod(0o755)
    test = f"clusterlab maelstrom test -w echo --bin ./{program} --node-count 1 --time-limit 5"
    _print(f"Created {folder}. In that folder, run:")
    _print("\n".join(f"  {line}" for line in (build, test) if line))
    return 0


def _node(options: argparse.Namespace) -> int:
    from clusterlab.maelstrom.hosting import serve

    serve(options.what)
    return 0
