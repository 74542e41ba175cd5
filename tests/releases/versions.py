"""The releases in order, and the results that `make record-release` recorded for them."""

import json
from functools import cache
from pathlib import Path

RELEASES = ("b9e1d39", "213a389", "b263d25", "61f692c7", "441d99c3", "c7896e63")
"""Oldest first. Add each new release at the end."""


@cache
def results_of(release):
    return json.loads((Path(__file__).parent / release / "results.json").read_text("utf-8"))
