"""A transaction in a history, and how its keys and values are displayed."""

import math
import reprlib
from dataclasses import dataclass
from typing import Any, TypeAlias

Op: TypeAlias = tuple[str, Any, Any]
"""One operation of a transaction: ("r", key, result), ("append", key, value) or ("w", ...)."""


@dataclass(slots=True, eq=False)
class Transaction:
    """One transaction. Its reads have results only if its outcome is `ok`."""

    name: str
    process: Any
    ops: tuple[Op, ...]
    where: str
    start: float
    """The position of the invocation in the history."""
    end: float = math.inf
    """The position of the completion. It is infinite unless the outcome is `ok`."""
    outcome: str = "info"

    def describe_ops(self) -> list[str]:
        """Describe each operation in a few words."""
        results = self.outcome == "ok"
        forms = {
            "r": "read {0} = {1}" if results else "read {0}",
            "w": "write {0} = {1}",
            "append": "append {1} to {0}",
        }
        return [forms[f].format(key_text(key), value_text(value)) for f, key, value in self.ops]


def value_text(value: Any) -> str:
    """Format a value. A long list is shortened to its last elements."""
    if isinstance(value, tuple):
        shown = [value_text(element) for element in value[-6:]]
        return f"[{'... ' if len(value) > 6 else ''}{' '.join(shown)}]"
    return "nil" if value is None else reprlib.repr(str(value) if isinstance(value, str) else value)


def key_text(key: Any) -> str:
    """Format a key, as in `x` or `key 3`."""
    is_word = isinstance(key, str) and key.isidentifier() and len(key) <= 30
    return str(key) if is_word else f"key {value_text(key)}"
