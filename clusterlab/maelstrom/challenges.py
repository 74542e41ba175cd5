"""The Gossip Glomers challenges, with the settings of the commands at https://fly.io/dist-sys/."""

from collections.abc import Mapping
from dataclasses import fields
from typing import Any, NamedTuple

from clusterlab.core.errors import ScenarioError
from clusterlab.maelstrom.options import Options, flag_of


class Challenge(NamedTuple):
    """A challenge. `runs` has the settings of each test that a solution must pass."""

    title: str
    runs: tuple[Mapping[str, Any], ...]


def _run(workload: str, nodes: int, seconds: int, rate: int, **more: Any) -> dict[str, Any]:
    return {"workload": workload, "node_count": nodes, "time_limit": seconds, "rate": rate, **more}


def _kafka(nodes: int) -> dict[str, Any]:
    return _run("kafka", nodes, 20, 1000, concurrency="2n")


def _txn(nodes: int, model: str, **more: Any) -> dict[str, Any]:
    more |= {"concurrency": "2n", "consistency_models": model}
    return _run("txn-rw-register", nodes, 20, 1000, **more)


_PARTITIONS = {"nemesis": "partition"}
_AVAILABLE = {"availability": 1, **_PARTITIONS}
_EFFICIENT = _run("broadcast", 25, 20, 100, latency=100)

CHALLENGES = {
    name: Challenge(title, tuple(runs))
    for name, title, *runs in (
        ("1", "echo", _run("echo", 1, 10, 5)),
        ("2", "unique IDs", _run("unique-ids", 3, 30, 1000, **_AVAILABLE)),
        ("3a", "single-node broadcast", _run("broadcast", 1, 20, 10)),
        ("3b", "multi-node broadcast", _run("broadcast", 5, 20, 10)),
        ("3c", "fault-tolerant broadcast", _run("broadcast", 5, 20, 10, **_PARTITIONS)),
        ("3d", "efficient broadcast, part I", {**_EFFICIENT, "targets": "3d"}),
        ("3e", "efficient broadcast, part II", {**_EFFICIENT, "targets": "3e"}),
        ("4", "grow-only counter", _run("g-counter", 3, 20, 100, **_PARTITIONS)),
        ("5a", "single-node Kafka-style log", _kafka(1)),
        ("5b", "multi-node Kafka-style log", _kafka(2)),
        ("5c", "efficient Kafka-style log", _kafka(2)),
        ("6a", "single-node transactions", _txn(1, "read-uncommitted", availability=1)),
        (
            "6b",
            "read uncommitted transactions",
            _txn(2, "read-uncommitted"),
            _txn(2, "read-uncommitted", **_AVAILABLE),
        ),
        ("6c", "read committed transactions", _txn(2, "read-committed", **_AVAILABLE)),
    )
}
BASELINES = {"5c": "5b"}
"""Challenges that ask for an improvement on an earlier one, and so are also compared with it."""

_HARMLESS = ("log_stderr", "log_net_send", "log_net_recv", "init_timeout", "max_message_rate")


def challenge_name(text: str) -> str:
    """Return the name of a challenge, which may be written as `3c`, `3C` or `#3c`.

    Raises:
        ScenarioError: There is no such challenge.
    """
    name = text.strip().removeprefix("#").lower()
    if name not in CHALLENGES:
        parts = [challenge for challenge in CHALLENGES if name and challenge.startswith(name)]
        raise ScenarioError(
            f"--challenge can't be {text!r}. Choose from: {', '.join(parts or CHALLENGES)}."
        )
    return name


def runs_of(name: str, changes: Mapping[str, Any]) -> list[Options]:
    """Return the settings of a challenge's tests, with any settings that the user has changed.

    Raises:
        ScenarioError: A change is invalid, or names another workload.
    """
    runs = []
    for official in CHALLENGES[name].runs:
        if changes.get("workload", official["workload"]) != official["workload"]:
            raise ScenarioError(
                f"Challenge {name} uses the workload {official['workload']}. Leave out -w."
            )
        settings = dict(official)
        if changes.get("nemesis") or changes.get("loss"):
            settings.pop("targets", None)  # with faults, 3d asks only for correctness
        if "nodes" in changes:
            del settings["node_count"]
        runs.append(Options(**{**settings, **changes}))
    return runs


def changed_flags(name: str, changes: Mapping[str, Any]) -> list[str]:
    """List the flags that make a test differ from the official one."""
    pairs = list(zip(runs_of(name, {}), runs_of(name, changes), strict=True))
    return [
        flag_of(field.name)
        for field in fields(Options)
        if field.name in changes and field.name not in _HARMLESS
        if any(getattr(old, field.name) != getattr(new, field.name) for old, new in pairs)
    ]
