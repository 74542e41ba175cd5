"""The site's course map: the picture, followed by the tables of `labs/README.md`."""

import re

from clusterlab.core.display.markup import html
from clusterlab.notebook.course_map import map_html
from clusterlab.views.page import embedded_json
from clusterlab.workspace.lab_list import lab_groups, listed_labs
from clusterlab.workspace.lab_tasks import asked_in, optional_in, tasks_in
from clusterlab.workspace.old_progress import NEW_QUESTION_NAMES
from clusterlab.workspace.progress import STAND_INS, SUCCESSORS
from website import lab_pages
from website.links import relink
from website.paths import ROOT


def course_map() -> str:
    """Return the Markdown of the map and the tables. `course_map.js` adds the progress."""
    urls = {lab.number: lab_pages.run_url(lab.path) for lab in listed_labs()}
    picture = map_html(lab_groups(), urls)
    steps = embedded_json(lab_steps())
    data = html(t'<script type="application/json" id="lab-steps">{steps}</script>')
    hint = (
        "Click a lab on the map to run it in your browser. To read a lab and replay its recorded "
        "runs instead, click its title in the tables below."
    )
    return f"```{{raw}} html\n{picture}\n{data}\n```\n\n{hint}\n\n{_tables()}"


def _tables() -> str:
    """Return the README from its first section on, with a link to run each lab."""
    readme = (ROOT / "labs" / "README.md").read_text(encoding="utf-8")
    text = re.sub(r"(?m)^#", "##", readme[readme.index("\n## ") + 1 :])
    text = re.sub(r"(?m)^!\[.*\n", "", text)  # the site has its own map, which can be clicked
    text = re.sub(r"(?m)^(\| lab \|.*)\n(.*)$", r"\1 in your browser |\n\2---|", text)
    for lab in listed_labs():
        label = "Exercise only" if lab.path.stem.startswith(lab_pages.NEEDS_PROCESSES) else "Run"
        url, name = lab_pages.run_url(lab.path), f"{label}: lab {lab.number}"
        link = html(t'<a href="{url}" aria-label="{name}">{label}</a>')
        text = re.sub(rf"(?m)^\| \[{lab.number} .*$", rf"\g<0> {link} |", text)
    return relink(text)


def lab_steps() -> dict[str, list[list[str]]]:
    """Return the required experiments and exercises of each lab, by its number.

    Each step lists the records that complete it, because a question may have been renamed.
    """
    return {lab.number: _steps_of(lab.number) for lab in listed_labs()}


def _steps_of(lab: str) -> list[list[str]]:
    def spellings(question: str) -> list[str]:
        return [question, *(old for old, new in NEW_QUESTION_NAMES.items() if new == question)]

    records = {name: [f"guessed {alias}" for alias in spellings(name)] for name in asked_in(lab)}
    records |= {name: [f"passed {name}"] for name in tasks_in(lab)}
    for name in records.keys() & STAND_INS.keys():
        records[name] += [f"earlier {alias}" for alias in spellings(STAND_INS[name])]
    for name in records.keys() & SUCCESSORS.keys():
        records[name] += [f"guessed {alias}" for alias in spellings(SUCCESSORS[name])]
    return [step for name, step in records.items() if name not in optional_in(lab)]
