"""The questions, exercises and challenges that a learner meets in each lab's notebook.

The names come from the notebook, so the course map can count them without importing any exercise.
"""

import json
import re
from functools import cache

from clusterlab.workspace.my_labs import labs_folder, notebook_in

DESIGN_CHALLENGES = {
    name: f"22/{name}"
    for name in ("short-links", "region-loss", "noisy-neighbor", "tickets", "payments", "news-feed")
}
"""The design challenges, easiest first, each with its name in the progress file."""
LAB_CHALLENGES = {"disasters": "35/disasters"}
"""The same for those that belong to a lab, and have no interview."""


@cache
def asked_in(lab: str) -> tuple[str, ...]:
    """Return the names of the questions that a lab's notebook asks."""
    return tuple(re.findall(r'predict\("([^"]+)', text_of(lab)))


@cache
def tasks_in(lab: str) -> tuple[str, ...]:
    """Return the names of the exercises and challenges in a lab's notebook."""
    names = re.findall(rf'(?:check_exercise|watch_traffic)\(\s*"({lab}/[^"]+)', text_of(lab))
    return tuple(dict.fromkeys(names))


@cache
def optional_in(lab: str) -> frozenset[str]:
    """Return the questions and exercises in the sections whose headings end in "(optional)"."""
    sections = re.split(r"(?m)^## ", text_of(lab))
    optional = (text for text in sections if text.partition("\n")[0].endswith("(optional)"))
    return frozenset(re.findall(r'(?:predict|check_exercise)\("([^"]+)', "".join(optional)))


def text_of(lab: str) -> str:
    """Return the source of all cells of a lab's notebook, or "" if there is no such lab."""
    path = next(filter(None, map(notebook_in, sorted(labs_folder().glob(f"{lab}_*")))), None)
    if path is None:
        return ""
    cells = json.loads(path.read_text(encoding="utf-8-sig")).get("cells", ())
    return "\n".join("".join(cell["source"]) for cell in cells)
