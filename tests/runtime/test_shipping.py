"""Code from a notebook cell can be sent to another process."""

import pickle
import traceback

import pytest

from clusterlab._runtime.shipping import dumps_by_value

CELL = """
def outer():
    def inner():
        raise KeyError

    inner()
"""


def test_a_copied_function_keeps_its_file_name_and_line_numbers() -> None:
    names = {"__name__": "__main__"}
    exec(compile(CELL, "<cell 7>", "exec"), names)  # noqa: S102 - our own source
    copy = pickle.loads(dumps_by_value(names["outer"]))  # noqa: S301 - our own bytes
    with pytest.raises(KeyError) as caught:
        copy()
    frames = traceback.extract_tb(caught.tb)[1:]
    assert [(frame.filename, frame.lineno) for frame in frames] == [
        ("<cell 7>", 6),
        ("<cell 7>", 4),
    ]


ANNOTATED = """
from dataclasses import dataclass

unrelated = (n for n in "can't be pickled")


@dataclass(frozen=True)
class Block:
    parent: Block | None = None

    def depth(self, start: Undefined = 1, *, step: Block.missing = 1) -> int:
        return self.parent.depth(start) + step if self.parent else start
"""


def test_annotations_without_a_value_carry_no_variables_along() -> None:
    names = {"__name__": "__main__"}
    exec(ANNOTATED, names)  # noqa: S102 - our own source
    block = names["Block"]
    copy = pickle.loads(dumps_by_value(block(block())))  # noqa: S301 - our own bytes
    assert copy.depth() == 2
