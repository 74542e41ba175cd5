"""A learner's way through the labs, for the tests of the course map."""

import json
import re
from pathlib import Path

from clusterlab.workspace.lab_list import ListedLab
from clusterlab.workspace.lab_tasks import asked_in, tasks_in
from clusterlab.workspace.my_labs import labs_folder
from clusterlab.workspace.progress import add_record


def work_on(number: str) -> None:
    """Record the first experiment of a lab."""
    add_record("guessed", asked_in(number)[0], "any")


def finish(number: str) -> None:
    """Record all experiments and exercises of a lab."""
    for name in asked_in(number):
        add_record("guessed", name, "any")
    for name in tasks_in(number):
        add_record("passed", name)


def texts_of(lab: ListedLab) -> list[str]:
    """The Markdown cells of a lab."""
    cells = json.loads((labs_folder() / lab.path).read_text(encoding="utf-8"))["cells"]
    return ["".join(cell["source"]) for cell in cells if cell["cell_type"] == "markdown"]


def closing_link(lab: ListedLab) -> Path | None:
    """The lab that the end of this one recommends, relative to `labs/`."""
    link = re.search(r"\(\.\./(\S+)\)\*\*", texts_of(lab)[-1].partition("## Next steps")[2])
    return Path(link[1]) if link else None
