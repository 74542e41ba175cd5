"""Runs a whole test: starts the nodes, runs a workload, checks it and saves the results."""

from collections.abc import Callable
from pathlib import Path
from random import Random

from clusterlab.core.trace import no_garbage_collection
from clusterlab.histories.verdict import count_of
from clusterlab.maelstrom import store as files
from clusterlab.maelstrom.cluster import Command, ProgramCluster
from clusterlab.maelstrom.options import Options
from clusterlab.maelstrom.process import Limits, ProgramError, find_command
from clusterlab.maelstrom.report import Report
from clusterlab.maelstrom.workloads import create_workload
from clusterlab.maelstrom.workloads.base import Findings


def run_test(
    command: Command,
    options: Options,
    *,
    store: str | Path = "store",
    seed: int | None = None,
    say: Callable[[str], None] = lambda _: None,
) -> Report:
    """Test a program as `clusterlab maelstrom test` does, and return the report.

    Args:
        command: The program, or a list of the program and its arguments.
        options: The workload and its settings.
        store: The directory under which the history, logs and replay are saved.
        seed: Seeds the choice of operations, delays and faults, but not their timing.
        say: Called with progress messages, warnings and the report, as soon as they are available.

    Raises:
        ScenarioError: The program doesn't exist, or the results can't be written.
    """
    words = find_command(command)
    create_workload(options, Random())  # reject invalid settings before anything starts
    folder = files.create_folder(Path(store), options.workload)
    say(
        f"Running {options.workload} on {count_of(len(options.node_ids), 'node')} "
        f"for {options.time_limit:g} s ..."
    )
    try:
        cluster = ProgramCluster(
            words,
            options.node_ids,
            network=options.network,
            seed=seed,
            init_timeout=options.init_timeout,
            limits=Limits(messages_per_s=options.max_message_rate),
            logs=folder / "node-logs",
            warn=say,
        )
    except ProgramError as error:
        report = Report(options, [], Findings(), failure=error, folder=folder)
        say(f"\n{report}")
        files.save_results(folder, report)
        return report
    # A collection pauses the network, which would show up in the measured latencies.
    with no_garbage_collection():
        with cluster:
            session = cluster.run_workload(options, say)
        files.save_history(folder, session.recorder.ops)
        report = cluster.check()
        report.folder = folder
        say(f"\n{report}")
        files.save_results(folder, report)
        files.save_replay(folder, cluster.trace, cluster.clues)
    return report
