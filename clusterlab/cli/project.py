"""The `clusterlab project` command and its subcommands."""

import argparse
import threading
import time
from contextlib import closing
from functools import partial
from pathlib import Path
from textwrap import wrap
from typing import TYPE_CHECKING

from rich.console import Console
from rich.markup import escape

from clusterlab.cli.exit_codes import FAILED
from clusterlab.core.display.words import truncate
from clusterlab.core.errors import ScenarioError

if TYPE_CHECKING:
    from collections.abc import Callable

    from clusterlab.project.results import ProjectResult
    from clusterlab.project.stage import ProjectTest
    from clusterlab.replay.diagnosing.diagnosis import Diagnosis

SUMMARY = "build a replicated, sharded key-value store in ten stages"
EFFORT_HELP = "run N times as many seeds and model states (default: 1)"

FAILED_ROWS_MAX, MESSAGE_MAX = 3, 86
"""How many failed tests of a stage are listed with their messages, and how long those may be."""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the subcommands and their arguments."""
    actions = parser.add_subparsers(required=True, metavar="ACTION", dest="action")

    def action(name: str, summary: str) -> argparse.ArgumentParser:
        added = actions.add_parser(name, help=summary, description=f"{summary.capitalize()}.")
        if name != "start":
            added.add_argument(
                "--folder", type=Path, default=Path(), help="the project's folder (default: here)"
            )
        return added

    start = action("start", "create a folder with the handouts and the starter files")
    start.add_argument(
        "folder", nargs="?", type=Path, default=Path("my-store"), help="default: my-store"
    )
    start.add_argument(
        "--tests-version",
        type=int,
        metavar="N",
        help="use version N of the tests, or switch an existing project to it (default: the "
        "latest for a new project)",
    )
    start.add_argument(
        "--raft",
        type=Path,
        metavar="FILE",
        help="copy your my_raft.py from lab 33 into a new project, as its Replica",
    )
    test = action("test", "run the tests, and explain a failure")
    test.add_argument(
        "stages",
        nargs="*",
        metavar="STAGE",
        help="a stage such as 5, or one test such as 5/figure_8 (default: every stage, up to the "
        "first one that fails)",
    )
    test.add_argument(
        "-x", "--exitfirst", action="store_true", help="stop at the first test that fails"
    )
    test.add_argument("--effort", type=int, default=1, metavar="N", help=EFFORT_HELP)
    test.add_argument(
        "--workers", type=int, metavar="N", help="how many tests run at once (default: one per CPU)"
    )
    status = action("status", "show your progress, based on the latest test results")
    for command in (test, status):
        command.add_argument(
            "--tests-version",
            type=int,
            metavar="N",
            help="use version N of the tests (default: the one in the folder's project.toml)",
        )
    replay = action(
        "replay", "run one seed of one test, show what it prints, and explain a failure"
    )
    replay.add_argument("test", metavar="TEST", help="a test, such as 5/figure_8")
    replay.add_argument("--seed", type=int, default=0, help="the seed from a report (default: 0)")
    replay.add_argument("--effort", type=int, default=1, metavar="N", help=EFFORT_HELP)
    replay.add_argument(
        "--step", type=int, metavar="N", help="replay step N of the report in the debugger"
    )
    live = action("live", "run a stage as real processes, and control it with curl")
    live.add_argument("stage", type=int, metavar="STAGE", help="the number of the stage")
    live.add_argument(
        "--port", type=int, default=8765, help="the API's port on 127.0.0.1 (default: 8765)"
    )
    live.add_argument("--engine", choices=("live", "sim"), help="default: live, if Ray can run")
    live.add_argument("--address", help="spread the servers over the Ray cluster at this address")


def run(options: argparse.Namespace) -> int:
    """Run the chosen subcommand."""
    actions = {"start": _start, "test": _test, "status": _status, "replay": _replay, "live": _live}
    return actions[options.action](options, Console(highlight=False, soft_wrap=True, emoji=False))


def _start(options: argparse.Namespace, console: Console) -> int:
    from clusterlab.project.folder import start_project
    from clusterlab.project.versions import folder_version

    created = start_project(options.folder, options.tests_version, options.raft)
    kept = "Existing files were" if options.tests_version is None else "Your own code was"
    stages = "3 4 5" if options.raft else "1"
    console.print(
        f"Created {len(created)} files in {options.folder}. {kept} left unchanged.\n"
        f"The project uses version {folder_version(options.folder)} of the tests.\n"
        f"Change to that folder, read README.md, and then run: clusterlab project test {stages}",
        markup=False,
    )
    return 0


def _tests_version(options: argparse.Namespace, console: Console) -> int:
    """Return the version of the tests to use, and point out a newer one."""
    from clusterlab.project.versions import LATEST_VERSION, check_version, folder_version

    if options.tests_version is not None:
        return check_version(options.tests_version)
    version = folder_version(options.folder)
    if version < LATEST_VERSION:
        console.print(
            f"This project uses version {version} of the tests. Version {LATEST_VERSION} catches "
            f"more bugs: add --tests-version {LATEST_VERSION} to try it.\n"
        )
    return version


def _test(options: argparse.Namespace, console: Console) -> int:
    from clusterlab.project.code import check_folder
    from clusterlab.project.reports import failure_report, most_serious
    from clusterlab.project.runner import with_counterexample
    from clusterlab.project.stages import STAGES, find_tests

    folder = check_folder(options.folder)
    version = _tests_version(options, console)
    names = options.stages or [stage.number for stage in STAGES]
    selections = [find_tests(name, version) for name in names]
    failures: list[ProjectResult] = []
    for tests in selections:
        failures += [result for result in _test_stage(options, tests, console) if not result.ok]
        if failures and (options.exitfirst or not options.stages):
            break
    if not failures:
        return 0
    with console.status("Explaining a failure"):
        result = with_counterexample(folder, most_serious(failures))
    console.print(failure_report(options.folder, result), markup=False)
    return FAILED


def _test_stage(
    options: argparse.Namespace, tests: "list[ProjectTest]", console: Console
) -> "list[ProjectResult]":
    """Run some tests of one stage with a progress bar, and save their results."""
    from rich.progress import MofNCompleteColumn, Progress

    from clusterlab.project.folder import fingerprint, save_results
    from clusterlab.project.reports import borrowed_note
    from clusterlab.project.runner import run_tests
    from clusterlab.project.stages import find_stage

    stage, code = find_stage(tests[0].stage), fingerprint(options.folder)
    console.print(f"[bold]Stage {stage.number}: {stage.title}[/]")
    results: list[ProjectResult] = []
    failed: list[str] = []
    columns = (*Progress.get_default_columns()[:2], MofNCompleteColumn())
    bar = Progress(*columns, console=console, transient=True, disable=not console.is_terminal)
    running = run_tests(options.folder, tests, effort=options.effort, workers=options.workers)
    with bar, closing(running):
        task = bar.add_task("Testing", total=len(tests))
        for test, result in zip(tests, running, strict=True):
            results.append(result)
            failed += [] if result.ok else [test.name]
            verdict = "[green]pass[/]" if result.ok else "[bold red]FAIL[/]"
            text = result.summary if result.ok else truncate(result.message, MESSAGE_MAX)
            if result.ok or len(failed) <= FAILED_ROWS_MAX:
                console.print(f"  {verdict}  {test.name:<25} {escape(text)}")
            bar.advance(task)
            if result.blocks_stage or (options.exitfirst and not result.ok):
                break
    for row in wrap(", ".join(failed[FAILED_ROWS_MAX:]), 110):
        console.print(f"  [bold red]FAIL[/]  {row}")
    save_results(options.folder, results, code)
    skipped = tests[len(results) :]
    facts = [
        f"{sum(result.ok for result in results)} of {len(tests)} tests passed",
        f"{len(skipped)} not run" if skipped else "",
        f"{sum(result.points for result in results)} of {sum(t.points for t in tests)} points",
        f"{sum(test.points for test in skipped)} not tested" if skipped else "",
        borrowed_note(results),
    ]
    console.print(f"  {', '.join(filter(None, facts))}\n")
    return results


def _status(options: argparse.Namespace, console: Console) -> int:
    from rich.table import Table

    from clusterlab.project.code import check_folder
    from clusterlab.project.folder import fingerprint, load_results
    from clusterlab.project.reports import borrowed_note
    from clusterlab.project.stages import STAGES

    folder = check_folder(options.folder)
    saved, code = load_results(folder), fingerprint(folder)
    table = Table("Stage", "Passed", "Points", "Notes", box=None)
    version = _tests_version(options, console)
    unfinished, total, total_max = [], 0, 0
    for stage in STAGES:
        tests = stage.tests_in(version)
        points_max = sum(test.points for test in tests)
        rows = [saved[test.id] for test in tests if test.id in saved]
        results = [result for result, _ in rows]
        passed, points = sum(r.ok for r in results), sum(r.points for r in results)
        is_outdated = any(tested != code for _, tested in rows)
        notes = ["edited since the test" if is_outdated else "", borrowed_note(results)]
        table.add_row(
            f"{stage.number:>2}  {stage.title}",
            f"{passed} of {len(tests)}",
            f"{points} of {points_max}",
            "; ".join(filter(None, notes)) if rows else "not tested yet",
        )
        total, total_max = total + points, total_max + points_max
        if passed < len(tests):
            unfinished.append(stage)
    console.print(table, soft_wrap=False)
    console.print(f"\n{total} of {total_max} points.")
    if unfinished:
        stage = unfinished[0]
        console.print(
            f"Next: read handouts/{stage.handout}, and run: clusterlab project test {stage.number}"
        )
    else:
        console.print("All stages pass. To try out your database, run: clusterlab project live 10")
    return 0


def _replay(options: argparse.Namespace, console: Console) -> int:
    from clusterlab.cli.validation import require_positive
    from clusterlab.project.code import has_breakpoint
    from clusterlab.project.reports import failure_report
    from clusterlab.project.runner import replay_seed
    from clusterlab.project.stages import find_tests

    require_positive("--effort", options.effort)
    test, *others = find_tests(options.test)
    if others:
        raise ScenarioError(f"Name one test to replay, such as {test.id}.")
    if options.step is not None:
        return _debug(options, test, console)
    with console.status("Replaying"):
        result = replay_seed(options.folder, test.id, options.seed, options.effort)
    if result.ok:
        lines = [*result.printed, f"{test.id} passes with seed {options.seed}."]
        console.print("\n".join(lines), markup=False)
    else:
        console.print(failure_report(options.folder, result, in_full=True), markup=False)
    if not result.blocks_stage and has_breakpoint(options.folder):
        _stop_at_breakpoints(options, test, console)
    return 0 if result.ok else FAILED


def _rerun(
    options: argparse.Namespace, test: "ProjectTest"
) -> "tuple[Callable[[], object], Diagnosis | None]":
    """Run and shrink a seed quietly. Return a function that runs it again, and the diagnosis.

    The debugger needs the terminal, so this uses no subprocess.
    """
    from clusterlab._runtime.debugging import unobserved
    from clusterlab.project.code import Code
    from clusterlab.project.seeds import run_seed

    code = Code(options.folder)
    run = partial(run_seed, test, test.system(code), options.seed, options.effort)
    with unobserved():
        diagnose = run().diagnose
        return run, diagnose() if diagnose else None


def _stop_at_breakpoints(
    options: argparse.Namespace, test: "ProjectTest", console: Console
) -> None:
    from clusterlab._runtime.debugging import skipped_breakpoints
    from clusterlab.project.stage import ModelTest
    from clusterlab.replay.breakpoints import stop_at_breakpoints

    console.print("\nLooking for the steps that reach your breakpoint...")
    before = skipped_breakpoints()
    run, diagnosis = _rerun(options, test)
    if skipped_breakpoints() == before:
        console.print("This run never reaches it.")
    else:
        steps = diagnosis.steps if diagnosis else ()
        stop_at_breakpoints(steps, None if isinstance(test, ModelTest) else run)


def _debug(options: argparse.Namespace, test: "ProjectTest", console: Console) -> int:
    """Run one step under pdb."""
    from clusterlab.replay.story import describe_input

    _, diagnosis = _rerun(options, test)
    if diagnosis is None or not diagnosis.steps:
        raise ScenarioError(f"Seed {options.seed} has no steps to debug. Replay it without --step.")
    step = diagnosis.step(options.step)
    console.print(f"Step {step.number}: {describe_input(step.event)}.", markup=False)
    step.debug()
    return FAILED


def _live(options: argparse.Namespace, console: Console) -> int:
    from clusterlab.project.http_api import Api
    from clusterlab.project.live import project_cluster

    settings = {"engine": options.engine, "address": options.address, "record": False}
    with (
        Api(options.stage, options.port) as api,
        project_cluster(options.stage, options.folder, **settings) as cluster,
    ):
        api.cluster = cluster
        if hasattr(cluster, "play"):  # a simulation doesn't advance by itself
            cluster.play()
        lines = [f"Stage {options.stage} is running. In another terminal, try:", *api.examples()]
        console.print("\n  ".join(lines) + "\nPress Ctrl-C to stop.", markup=False)
        threading.Thread(target=api.serve_forever, daemon=True).start()
        shown = ""
        try:
            while True:
                cluster.run(100)  # raises any error from a handler
                states = ", ".join(f"{name} {api.describe(name)}" for name in cluster.servers)
                if states != shown:
                    shown = states
                    console.print(f"{time.strftime('%X')}  {states}", markup=False)
        except KeyboardInterrupt:
            return 0
        finally:
            api.shutdown()
