"""The site's sidebar, which is derived from the manual's index and from the list of labs."""

import re
from collections.abc import Iterable

from clusterlab.workspace.lab_list import lab_groups
from website import questions
from website.links import relink
from website.paths import COURSE, MANUAL, QUESTIONS, ROOT

Groups = dict[str, dict[str, str]]
"""For the title of each group, the titles of its pages by their names."""

SUBJECTS = "In ten minutes"
"""The group of docs/README.md that lists the topics' pages."""
GENERATED = """\
| [API reference](api/index.rst) | the classes and functions for each task, and for each protocol |
| [Command-line reference](cli.rst) | every command and its options |
"""
"""The rows for the pages that exist only on the site. They end the index's group "Reference"."""
_FIRST_COLUMN = re.compile(r"^\| *\[([^]]+)\]\(([\w/-]+)\.\w+\)", re.MULTILINE)


def index_page() -> str:
    """Return `docs/README.md` as the site shows it."""
    text = relink((ROOT / "docs" / "README.md").read_text(encoding="utf-8"))
    table = re.search(r"^## Reference\n(?:(?![|#]).*\n)*(?:\|.*\n)+", text, re.MULTILINE)
    if table is None:
        raise SystemExit('docs/README.md needs the heading "## Reference", followed by a table.')
    return text[: table.end()] + GENERATED + text[table.end() :]


def sidebar() -> dict[str, Groups]:
    """Return the groups of pages, under their captions."""
    sections = (section.partition("\n") for section in index_page().split("\n## ")[1:])
    manual = {
        title: {name: text.replace("`", "") for text, name in _FIRST_COLUMN.findall(table)}
        for title, _, table in sections
    }
    labs = {
        group.title: {lab.path.stem: f"{lab.number} {lab.title}" for lab in group.labs}
        for group in lab_groups()
    }
    answers = {SUBJECTS: manual.pop(SUBJECTS), "Questions by topic": questions.titles()}
    manual = {title: pages for title, pages in manual.items() if pages}
    return {"Answers": answers, "Labs": labs, "Manual": manual}


def toctree(pages: Iterable[str]) -> str:
    """Return the directive that gives Sphinx the order of the pages, for "Previous" and "Next".

    Raises SystemExit if one of the pages would be missing from the sidebar.
    """
    groups = (group for part in sidebar().values() for group in part.values())
    listed = [MANUAL, QUESTIONS, *(name for group in groups for name in group)]
    missing = sorted(name for name in {*pages} - {*listed} if not name.startswith("api/"))
    if missing:
        raise SystemExit(f"Add a row to a table in docs/README.md for: {', '.join(missing)}")
    names = [name for name in listed if name != COURSE]  # the directive is on the course page
    return "\n".join(["```{toctree}", ":hidden:", "", *names, "```"])
