"""Runs a few cells of a lab on the simulator, as they are or with some of their code replaced."""

import os
from unittest import mock

from clusterlab.cluster import ENGINE_VARIABLE
from tools.labs.reader import Reader


def run_cells(number, *cells, changes=None):
    """Run the imports, and then each cell that contains one of `cells`, and play its puzzle.

    Return the lab, whose attribute `shown` is the last cell's value. `changes` maps code to the
    code that replaces it.
    """
    lab = Reader(number)
    for old, new in (changes or {}).items():
        assert any(old in lab.source_with(cell) for cell in cells), f"No cell contains {old!r}."
        lab._sources = [source.replace(old, new) for source in lab._sources]
    with mock.patch.dict(os.environ, {ENGINE_VARIABLE: "sim"}):
        lab.run_imports()
        for cell in cells:
            lab.skip_to(cell)
            lab.shown = lab.run_through(cell).value
    return lab
