"""Serializes values between the grader and a student's process.

The two processes exchange only JSON, never code.
"""

import sys
from dataclasses import is_dataclass
from typing import Any

from clusterlab.core import spec
from clusterlab.core.message import Message
from clusterlab.core.node import Node
from clusterlab.core.values import JSON, Vocabulary, decode, encode, is_named_tuple_or_enum
from clusterlab.exercises.courses import is_protocol_module
from clusterlab.histories import models

SPECS = {
    name: value
    for name, value in {**vars(spec), **vars(models)}.items()
    if isinstance(value, type) and hasattr(value, "apply") and hasattr(value, "initial")
}
"""The state machines that a cluster can replicate, by class name."""


def vocabulary(own: dict[str, Any], node: type[Any] = object) -> dict[str, list[type]]:
    """Collect the message and tuple classes of the loaded protocols, plus the classes in `own`.

    Different protocols may use the same class name, so each name maps to a list. Each list starts
    with the class that is visible from `node`'s modules, followed by the class in `own`.
    """
    found: dict[str, list[type]] = {}
    loaded = [vars(module) for name, module in sys.modules.items() if _is_provided(name)]
    modules = [cls.__module__ for cls in node.__mro__]
    seen = [vars(sys.modules[name]) for name in modules if _is_provided(name)]
    for names in (*seen, own, *loaded):
        for value in list(names.values()):
            if not isinstance(value, type) or value in found.get(value.__name__, ()):
                continue
            if (
                issubclass(value, Message)
                or is_named_tuple_or_enum(value)
                or (names is own and is_record(value))
            ):
                found.setdefault(value.__name__, []).append(value)
    return found


def _is_provided(module: str) -> bool:
    return module.startswith("clusterlab.core") or is_protocol_module(module)


def is_record(kind: type) -> bool:
    """Whether a class is a dataclass that is neither a message nor a node."""
    return is_dataclass(kind) and not issubclass(kind, Message | Node)


def write(value: Any) -> JSON:
    """Encode a value as JSON data. A replicated state machine is encoded by its name alone."""
    kind = type(value)
    if SPECS.get(kind.__name__) is kind:
        return {"$": "spec", "name": kind.__name__}
    return encode(value)


def read(data: JSON, known: Vocabulary) -> Any:
    """Decode a value that `write` encoded."""
    if isinstance(data, dict) and data.get("$") == "spec":
        return SPECS[str(data["name"])]()
    return decode(data, known)
