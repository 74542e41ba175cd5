"""Run every experiment in the simulator, and print the names and numbers in its result as JSON.

This script runs against the package of any release, so it uses only what all of them have.
"""

import json
import sys
from collections.abc import Iterable
from importlib import import_module
from typing import Any

TIMED = {"speed-up"}
"""The experiments that measure real time, so that their numbers differ in every run."""


def result_of(name: str) -> dict[str, Any]:
    """The values in an experiment's result that a program could look up or compare."""
    experiment = import_module("clusterlab.experiments").CATALOGUE[name]()
    outcome = experiment.run(engine="sim", say=lambda _: None)
    trace, figures = outcome.trace, getattr(outcome, "figures", {})
    messages = [event.data["msg"] for event in trace.of("send")]
    timers = [event.data["timer"] for event in trace.of("fire")]
    return {
        "checks": [check.name for check in outcome.checks],
        "rows": list(map(str, figures)),
        "columns": sorted({str(column) for row in figures.values() for column in row}),
        "roles": sorted({str(event.data.get("role")) for event in trace.of("state")}),
        "messages": sorted({type(one).__name__ for one in (*messages, *timers)}),
        "notes": sorted({str(event.data["name"]) for event in trace.of("note")}),
        "passed": outcome.passed,
        "operations": dict(sorted(outcome.operations.items())),
        "sent": len(messages),
        "numbers": [] if name in TIMED else [_numbers(row.values()) for row in figures.values()],
    }


def _numbers(values: Iterable[Any]) -> list[float]:
    """Round the numbers in a row, because their last digits differ between Python versions."""
    return [float(f"{value:.9g}") for value in values if isinstance(value, int | float)]


if __name__ == "__main__":
    names = sorted(import_module("clusterlab.experiments").CATALOGUE)
    lines = (f" {json.dumps(name)}: {json.dumps(result_of(name))}" for name in names)
    sys.stdout.write("{\n" + ",\n".join(lines) + "\n}\n")
