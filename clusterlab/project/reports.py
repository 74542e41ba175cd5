"""The text of test reports."""

import linecache
import re
from collections.abc import Iterator
from pathlib import Path

from clusterlab.check.invariants.replicas import COMMITTED_ENTRIES_STAY, LOGS_MATCH, REPLICAS_AGREE
from clusterlab.project.log_probe import COMMITTED_ON_MAJORITY
from clusterlab.project.results import ProjectResult
from clusterlab.project.runner import replay_page, score_project, with_counterexample

REPORT_LINES, PRINTED_LINES = 300, 10
LOG_CHECKS = (
    LOGS_MATCH.name,
    COMMITTED_ENTRIES_STAY.name,
    REPLICAS_AGREE.name,
    COMMITTED_ON_MAJORITY.name,
)


def borrowed_note(results: list[ProjectResult]) -> str:
    """Say whose protocol code ran in these tests. Return "" if it was only the learner's."""
    if any(result.borrowed == "protocols" for result in results):
        return "uses clusterlab.protocols, which earns no points"
    provided = [result for result in results if result.borrowed == "provided"]
    if any(result.ok and not result.points for result in provided):
        return "uses the provided Replica, which earns no points in this stage"
    return "runs on the provided Replica" if provided else ""


def replay_command(result: ProjectResult) -> str:
    """Return the command that runs a failing seed again."""
    needs_effort = result.effort > 1 and "model" in result.test
    effort = f" --effort {result.effort}" if needs_effort else ""
    return f"clusterlab project replay {result.test} --seed {result.seed}{effort}"


def failure_report(folder: str | Path, result: ProjectResult, *, in_full: bool = False) -> str:
    """Describe a failed test: the reason, the counterexample and the command that replays it.

    Unless `in_full` is true, a long counterexample and the printed output are shortened.
    """
    seed = "" if result.seed is None else f" with seed {result.seed}"
    if result.seed is not None and result.seed < 0:
        seed += " (a negative seed aims the fuzzer's faults at events such as elections)"
    summary, *details = (result.explanation or result.message).split("\n")
    if len(details) > REPORT_LINES and not in_full:
        half = REPORT_LINES // 2
        gap = (
            f"[{len(details) - REPORT_LINES:,} lines are left out. The replay command shows them.]"
        )
        details = [*details[:half], gap, *details[-half:]]
    lines = [f"{result.test} failed{seed}.", _with_file_name(summary, folder), *_remarks(result)]
    parts = ["\n".join([*lines, *details])]
    if result.printed:
        lines = result.printed if in_full else result.printed[-PRINTED_LINES:]
        parts.append("\n".join(["The last lines that your code printed in the full run:", *lines]))
    last_lines = []
    if result.explanation and replay_page(folder, result.test).exists():
        last_lines.append(f"Watch it in a browser: {replay_page(folder, result.test)}")
    if result.seed is not None:
        last_lines.append(f"Run it again: {replay_command(result)}")
    return "\n\n".join(filter(None, [*parts, "\n".join(last_lines)]))


def _remarks(result: ProjectResult) -> Iterator[str]:
    """Yield the sentences that help to read a failure's summary."""
    if result.explanation and not result.explanation.startswith(result.message.rstrip(".")):
        yield "This describes the shrunk run, so names and numbers can differ from the full run."
    if result.message.startswith(LOG_CHECKS):
        yield "This check reads `replica_state`, so make sure that it reports the log correctly."


def _with_file_name(message: str, folder: str | Path) -> str:
    """Add the file's name to a place such as "in entry, line 87: `return ...`"."""
    match = re.search(r"in (\w+), line (\d+): `(.*?)`", message)
    if match is None:
        return message
    function, number, code = match.groups()
    for path in sorted(Path(folder).glob("*.py")):
        linecache.checkcache(str(path))
        if linecache.getline(str(path), int(number)).strip() == code:
            return message.replace(match[0], f"in {function}() at {path.name}:{number}: `{code}`")
    return message


def require_pass(folder: str | Path, test: str) -> None:
    """Run a test such as "5/figure_8" from pytest, and raise AssertionError if it fails.

    The error's message is the whole report, with the counterexample.
    """
    __tracebackhide__ = True
    for result in score_project(folder, [test]):
        if not result.ok:
            raise AssertionError(failure_report(folder, with_counterexample(folder, result)))
