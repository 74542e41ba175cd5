"""Brings the nodes of a counterexample back to the notebook, so that its view can answer "Why?".

The check has modified its copy of the learner's class, so that class travels only as a reference.
Nothing is unpacked until the learner asks, and the grader never unpacks anything.
"""

import io
import pickle
from base64 import b64decode, b64encode
from typing import Any

from clusterlab.core.node import Node
from clusterlab.exercises.exercise import Answer

try:
    from clusterlab._runtime.pickling import Pickler  # some checks derive a class from the answer
except ImportError:  # in a browser
    from pickle import Pickler  # type: ignore[assignment]


def pack(nodes: tuple[Node, ...], answer: Answer) -> str | None:
    """Return the nodes as text, or None if they can't be pickled."""

    class Packer(Pickler):
        def persistent_id(self, value: Any) -> str | None:
            return "answer" if value is answer else None

    for node in nodes:
        for cls in type(node).__mro__:
            getattr(cls, "_handlers", {}).clear()  # this cache holds the check's wrappers
    buffer = io.BytesIO()
    try:
        Packer(buffer).dump(nodes)
    except Exception:  # noqa: BLE001 - the verdict matters more than its explanation
        return None
    return b64encode(buffer.getvalue()).decode()


def unpack(text: str, answer: Answer) -> tuple[Node, ...]:
    """Return the nodes, with the notebook's own class in place of the check's copy."""

    class Unpacker(pickle.Unpickler):
        def persistent_load(self, _: Any) -> Answer:
            return answer

    return tuple(Unpacker(io.BytesIO(b64decode(text))).load())
