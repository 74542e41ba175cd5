"""The text of test reports."""

from pathlib import Path

from clusterlab.project.results import ProjectResult
from clusterlab.project.runner import explained, replay_page, score_project


def borrowed_note(results: list[ProjectResult]) -> str:
    """Say whose protocol code ran in these tests. Return "" if it was only the learner's."""
    if any(result.borrowed == "protocols" for result in results):
        return "uses clusterlab.protocols, which earns no points"
    provided = [result for result in results if result.borrowed == "provided"]
    if any(result.passed and not result.points for result in provided):
        return "uses the provided Replica, which earns no points in this stage"
    return "runs on the provided Replica" if provided else ""


def replay_command(result: ProjectResult) -> str:
    """Return the command that runs a failing seed again."""
    effort = f" --effort {result.effort}" * (result.effort > 1 and "model" in result.test)
    return f"clusterlab project replay {result.test} --seed {result.seed}{effort}"


def failure_report(folder: str | Path, result: ProjectResult, *, printed_lines: int = 10) -> str:
    """Describe a failed test: the reason, the counterexample and the command that replays it."""
    seed = "" if result.seed is None else f" with seed {result.seed}"
    parts = [f"{result.test} failed{seed}.\n{result.explanation or result.message}"]
    if result.printed:
        lines = result.printed[-printed_lines:]
        parts.append("\n".join(["The last lines that your code printed in the full run:", *lines]))
    last_lines = []
    if result.explanation and replay_page(folder, result.test).exists():
        last_lines.append(f"Watch it in a browser: {replay_page(folder, result.test)}")
    if result.seed is not None:
        last_lines.append(f"Run it again: {replay_command(result)}")
    return "\n\n".join(filter(None, [*parts, "\n".join(last_lines)]))


def require_pass(folder: str | Path, test: str) -> None:
    """Run a test such as "5/figure_8" from pytest, and raise AssertionError if it fails.

    The error's message is the whole report, with the counterexample.
    """
    __tracebackhide__ = True
    for result in score_project(folder, [test]):
        if not result.passed:
            raise AssertionError(failure_report(folder, explained(folder, result)))
