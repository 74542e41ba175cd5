"""Checks that precede every test: whose protocol code runs, and whether it is deterministic."""

import sys
from contextlib import suppress
from pathlib import Path
from types import FrameType
from typing import Any

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.check.determinism import find_problems
from clusterlab.core.errors import PROTOCOLS_DIR, NodeError
from clusterlab.core.node import Node
from clusterlab.fuzz.monitor import ViolationError
from clusterlab.project.provided import ProvidedRaft
from clusterlab.project.results import Borrowed
from clusterlab.project.run import ExpectationError, Run
from clusterlab.project.systems import CLIENTS, System

PROBE_MS = 450
DETERMINISM_STEPS = 40
UTILITIES = (str(Path(PROTOCOLS_DIR, "calls.py")),)
"""The files in `clusterlab.protocols` that are tools rather than solutions."""


def borrowed_code(system: System) -> Borrowed:
    """Run the cluster briefly, and report whether any of clusterlab's protocols handled an event.

    Watching the calls finds subclasses, components and borrowed methods alike.
    """
    found: set[Borrowed] = set()

    def watch(frame: FrameType, _event: str, _argument: Any) -> None:
        file = frame.f_code.co_filename
        if file.startswith(PROTOCOLS_DIR) and file not in UTILITIES:
            node = frame.f_locals.get("self")
            if isinstance(node, Node):
                found.add("provided" if isinstance(node, ProvidedRaft) else "protocols")

    before = sys.gettrace()
    sys.settrace(watch)
    try:
        with suppress(NodeError, ViolationError, ExpectationError):  # the test itself reports these
            run = Run(system, 0)
            run.start_load()
            run.sleep(PROBE_MS)
    finally:
        sys.settrace(before)
    return "protocols" if "protocols" in found else "provided" if found else ""


def nondeterminism(system: System) -> str:
    """Describe a handler that would make the tests flaky. Return "" if none was found."""
    operations = [(CLIENTS[0], operation) for operation in system.final_operations[:2]]
    nodes = [*system.servers, *system.clients()]
    try:
        with skipping_breakpoints():
            problems = [*find_problems(nodes, None, operations, DETERMINISM_STEPS, is_graded=True)]
    except NodeError:
        return ""  # the test itself reports this, with a counterexample
    return str(problems[0]) if problems else ""
