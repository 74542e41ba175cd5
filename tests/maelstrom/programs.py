"""Helpers for running the test node."""

import sys
from pathlib import Path

NODE = Path(__file__).with_name("node.py")
SLOW_S = 300
"""A timeout that even a very busy machine doesn't reach."""
UNTIMED = {"time_limit": SLOW_S, "request_timeout": SLOW_S, "rate": 2000, "recovery_time": 0}
"""Settings that, with an `operation_count`, make a test independent of the machine's speed."""


def node(mode=""):
    """The command that runs the test node."""
    return [sys.executable, "-S", str(NODE), mode]


def flags(operations):
    """The command-line form of UNTIMED."""
    settings = {**UNTIMED, "init_timeout": SLOW_S, "operation_count": operations, "seed": 1}
    return [f"--{name.replace('_', '-')}={value}" for name, value in settings.items()]
