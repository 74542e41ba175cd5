"""The structure of the course, from the tables in `labs/README.md`.

Each table is a group of labs in their suggested order, and takes its title from the heading above
it. The first group is the core course, and the others are the electives. The course map,
`clusterlab labs` and the link at the end of each lab all follow these tables.
"""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Literal, NamedTuple, TypeAlias

from clusterlab.workspace.my_labs import labs_folder, notebook_in

State: TypeAlias = Literal["", "started", "done"]
"""How far a learner is with a lab. It is empty if they haven't begun."""

_ROW = re.compile(r"^\| *\[(\d\d) ([^]]+)\]\(([^)]+)\) *\|(.*)\|(.*)\|(.*)\| *$", re.MULTILINE)


class ListedLab(NamedTuple):
    """One row of a table."""

    number: str
    title: str
    path: Path
    """The lab's notebook, relative to `labs/`."""
    minutes: str
    """A number such as `60`, or `2 × 40` for a lab in two sessions."""
    prerequisites: str
    goals: str

    @property
    def builds_on(self) -> list[str]:
        """The numbers of the labs that the prerequisites name."""
        return re.findall(r"\b\d\d\b", self.prerequisites)


class LabGroup(NamedTuple):
    """The core course, or the electives on one subject."""

    title: str
    labs: tuple[ListedLab, ...]

    def after(self, number: str) -> tuple[ListedLab, ...]:
        """Return the labs that follow a lab in this group. A lab of another group has none."""
        numbers = [lab.number for lab in self.labs]
        return self.labs[numbers.index(number) + 1 :] if number in numbers else ()


def lab_groups() -> list[LabGroup]:
    """Return the core course, followed by the electives. Rows without a notebook are left out."""
    labs = labs_folder()
    readme = (labs / "README.md").read_text(encoding="utf-8-sig")
    return parse_groups(readme, labs)


def parse_groups(readme: str, notebooks: Path) -> list[LabGroup]:
    """Return the groups in the text of a README, with the labs that exist below `notebooks`."""
    groups = []
    for section in re.split(r"(?m)^#+ ", readme):
        labs = tuple(
            ListedLab(number, title, path, minutes.strip(), needs.strip(), goals.strip())
            for number, title, link, minutes, needs, goals in _ROW.findall(section)
            if (path := _existing(Path(link), notebooks))
        )
        if labs:
            groups.append(LabGroup(section.partition("\n")[0].strip(), labs))
    return groups


def _existing(path: Path, notebooks: Path) -> Path | None:
    """Return the path of a listed notebook, which may have been renamed within its folder."""
    if (notebooks / path).exists():
        return path
    renamed = notebook_in(notebooks / path.parent)
    return path.with_name(renamed.name) if renamed else None


def listed_labs() -> list[ListedLab]:
    """Return all labs, ordered by number."""
    return sorted(lab for group in lab_groups() for lab in group.labs)


def next_step(
    groups: Sequence[LabGroup], states: Mapping[str, State], latest: str = ""
) -> ListedLab | None:
    """Return the lab that a learner should open next, or None if all labs are done.

    They finish the lab that they worked on last, and then the rest of its group. After that comes
    the first lab that they haven't begun, so a skipped exercise doesn't hold them back. The site
    applies the same rule in `website/sphinx/static/course_map.js`.

    Args:
        groups: The core course and the electives.
        states: The state of each lab by its number. A missing lab hasn't been started.
        latest: The number of the lab that the learner worked on last.
    """
    labs = [lab for group in groups for lab in group.labs]
    candidates = [
        *(lab for lab in labs if lab.number == latest),
        *(lab for group in groups for lab in group.after(latest)),
        *(lab for lab in labs if not states.get(lab.number)),
        *labs,
    ]
    return next((lab for lab in candidates if states.get(lab.number) != "done"), None)
