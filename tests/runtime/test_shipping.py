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
