"""The list of labs, with their titles and prerequisites, from the table in `labs/README.md`."""

import re
from pathlib import Path
from typing import NamedTuple

from clusterlab.workspace.my_labs import labs_folder

_ROW = re.compile(r"^\| *\[(\d\d) ([^]]+)\]\(([^)]+)\) *\|(.*)\|(.*)\|(.*)\| *$", re.MULTILINE)


class ListedLab(NamedTuple):
    """One row of the table."""

    number: str
    title: str
    path: Path
    """The lab's notebook, relative to `labs/`."""
    minutes: str
    prerequisites: str
    goals: str


def listed_labs() -> list[ListedLab]:
    """Return the labs in the order of the table. Rows without a notebook are left out."""
    labs = labs_folder()
    rows = _ROW.findall((labs / "README.md").read_text(encoding="utf-8-sig"))
    return [
        ListedLab(number, title, Path(path), minutes.strip(), needs.strip(), goals.strip())
        for number, title, path, minutes, needs, goals in rows
        if (labs / path).exists()
    ]
