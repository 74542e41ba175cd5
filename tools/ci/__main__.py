"""Run the steps of `.ci/run`, `make extra-check` or `make release-check`."""

import argparse
import json
import os
import sys
from fnmatch import fnmatch
from pathlib import Path

from tools import changes
from tools.ci.runner import Runner, Step
from tools.ci.steps import DEADLINE_MINUTES, SUITES

ROOT = Path(__file__).parents[2]


def is_concerned(step: Step, places: tuple[str, ...]) -> bool:
    """Whether a step checks any of the code that has its tests in these places."""
    return any(place.startswith(step.concerns or "") for place in places)


def main(suite: str, arguments: list[str]) -> int:
    """Run or list the selected steps of a suite, and return the exit code."""
    parser = argparse.ArgumentParser(
        prog=".ci/run" if suite == "ci" else f"make {suite}-check",
        description="Run every step, even after a failure, and print a summary.",
    )
    parser.add_argument(
        "steps", nargs="*", help="names, or patterns such as 'python-*' (default: all)"
    )
    parser.add_argument("--skip", action="append", default=[], metavar="STEP", help="leave it out")
    parser.add_argument(
        "--resume", action="store_true", help="skip steps that passed on the same working tree"
    )
    parser.add_argument(
        "--changed", action="store_true", help="check only the packages that you have changed"
    )
    parser.add_argument(
        "--deadline",
        type=float,
        default=DEADLINE_MINUTES[suite],
        metavar="MINUTES",
        help="stop then, and say what was running (default: %(default)s)",
    )
    parser.add_argument("--verbose", action="store_true", help="print the steps' output")
    parser.add_argument("--system", action="store_true", help="allow apt-get install and sudo")
    parser.add_argument("--list", action="store_true", help="only show what each step runs")
    parser.add_argument("--json", action="store_true", help="only print the steps' names, as JSON")
    options = parser.parse_intermixed_args(arguments)
    names = [step.name for step in SUITES[suite]]
    for pattern in options.steps + options.skip:
        if not any(fnmatch(name, pattern) for name in names):
            parser.error(f"no step matches {pattern!r}; choose from {', '.join(names)}")
    steps = [
        step
        for step in SUITES[suite]
        if any(fnmatch(step.name, pattern) for pattern in options.steps or ["*"])
        if not any(fnmatch(step.name, pattern) for pattern in options.skip)
    ]
    if not steps:
        parser.error("--skip leaves no step to run")
    if options.changed:
        steps = [step for step in steps if is_concerned(step, changes.changed_places())]
        os.environ["PYTEST_ADDOPTS"] = f"{os.environ.get('PYTEST_ADDOPTS', '')} --changed"
        if not steps:
            print("No package has changed since the last push, so there is nothing to check.")
            return 0
    if options.json:
        print(json.dumps([step.name for step in steps]))
    elif options.list:
        for step in steps:
            print(step.name, *step.script.splitlines(), sep="\n    ")
    else:
        output = ROOT / "test-artifacts" / suite
        runner = Runner(
            ROOT,
            output,
            system=options.system,
            verbose=options.verbose,
            deadline_minutes=options.deadline,
        )
        return runner.run(steps, resume=options.resume)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2:]))
