"""Correct solutions of the 14 Gossip Glomers challenges, for tests and benchmarks."""

import sys
from pathlib import Path

SOLUTIONS = {
    "1": "stateless.Echo",
    "2": "stateless.UniqueIds",
    "3a": "broadcast.Mesh",
    "3b": "broadcast.Grid",
    "3c": "broadcast.Mesh",
    "3d": "broadcast.Star",
    "3e": "broadcast.BatchedStar",
    "4": "counter.SharedCounter",
    "5a": "kafka.LocalLog",
    "5b": "kafka.StoredLog",
    "5c": "kafka.ShardedLog",
    "6a": "registers.LocalRegisters",
    "6b": "registers.ReplicatedRegisters",
    "6c": "registers.ReplicatedRegisters",
}


def program(name: str) -> list[str]:
    """Return the command that runs a node class of this folder, such as `broadcast.Mesh`."""
    return [sys.executable, "-S", str(Path(__file__).with_name("main.py")), name]


def solution(challenge: str) -> list[str]:
    """Return the command that runs the solution of a challenge, such as `3c`."""
    return program(SOLUTIONS[challenge])
