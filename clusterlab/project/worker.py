"""The process that runs one test on the learner's code: `python -m clusterlab.project.worker`."""

import time
from dataclasses import asdict
from pathlib import Path

from clusterlab.project.evaluation import run_test
from clusterlab.project.runner import RunRequest
from clusterlab.runner.connection import Connection
from clusterlab.runner.limits import guard_against_accidents
from clusterlab.runner.output import print_instead_of_log_files
from clusterlab.runner.timeouts import start_watchdog, stop_watchdog


def main() -> None:
    """Receive a `RunRequest`, and send its `ProjectResult`."""
    connection = Connection()
    guard_against_accidents(connection.limits, writable=Path.cwd())
    print_instead_of_log_files()
    start_watchdog(cpu_time_only=True)
    connection.announce_ready()
    result = run_test(RunRequest(*connection.request))
    stop_watchdog()
    result.cpu_s = round(time.process_time(), 2)
    connection.finish(asdict(result))


if __name__ == "__main__":
    main()
