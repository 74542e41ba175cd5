"""Anomalies and dependencies, and their explanations in words."""

import builtins
from typing import Any, NamedTuple

from clusterlab.histories.isolation.graph import PROCESS, REALTIME, RW, WR, WW, Evidence
from clusterlab.histories.isolation.levels import LEVELS, Level
from clusterlab.histories.isolation.transactions import Transaction, key_text, value_text


class Dependency(NamedTuple):
    """One edge of a dependency cycle: `before` must come before `after`."""

    before: Transaction
    after: Transaction
    kind: str
    """One of `ww`, `wr`, `rw`, `process` and `realtime`."""
    key: Any
    """The key that causes the dependency, or None for `process` and `realtime`."""
    reason: str


class Anomaly(NamedTuple):
    """An example of one kind of anomaly."""

    name: str
    """The name that Adya or Elle uses, such as `G1a` or `G-single-item`."""
    description: str
    transactions: tuple[Transaction, ...]
    level: Level
    """The weakest level that forbids this anomaly."""
    cycle: tuple[Dependency, ...] = ()

    # These three members let an anomaly stand in for a `Violation`.

    @builtins.property  # the member shadows the built-in
    def property(self) -> str:
        """The anomaly's name."""
        return self.name

    @builtins.property
    def explanation(self) -> str:
        """The anomaly's description."""
        return self.description

    @builtins.property
    def at_ms(self) -> None:
        """None, because an anomaly involves several transactions."""
        return None

    @builtins.property
    def rules_out(self) -> tuple[str, ...]:
        """The names of the isolation levels that forbid this anomaly."""
        return tuple(name for name, level in LEVELS.items() if level.implies(self.level))


def explain_edge(before: Transaction, after: Transaction, kind: int, why: Evidence) -> Dependency:
    """Describe an edge of the graph."""
    first, second = before.name, after.name
    if why is None:
        if kind == PROCESS:
            reason = f"process {value_text(before.process)} ran {first} before {second}"
            return Dependency(before, after, "process", None, reason)
        reason = f"{first} committed before {second} began"
        return Dependency(before, after, "realtime", None, reason)
    key, value, written = why
    name, seen = key_text(key), value_text(value)
    if kind == WR:
        writer = f"whose last element {first} appended" if type(value) is tuple else ""
        reason = f"{second} read {name} = {seen}, {writer or f'which {first} wrote'}"
        return Dependency(before, after, "wr", key, reason)
    writes = [op for op in after.ops if op[0] != "r" and op[1] == key]
    is_list = writes[0][0] == "append"
    new = value_text(writes[0 if is_list else -1][2] if written is None else written)
    if kind == WW:
        reason = (
            f"{second} appended {new} to {name} after {first} appended {seen}"
            if is_list
            else f"{first} wrote {name} = {seen}, and {second} overwrote it with {new}"
        )
        return Dependency(before, after, "ww", key, reason)
    missed = f"append of {new}" if is_list else f"later write of {new}"
    reason = f"{first} read {name} = {seen}, so it missed {second}'s {missed}"
    if kind == RW | PROCESS:
        reason += f" (the same process wrote {seen} first)"
    elif kind == RW | REALTIME:
        reason += f" (the write of {seen} committed before {second} began)"
    return Dependency(before, after, "rw", key, reason)
