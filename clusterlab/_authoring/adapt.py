"""`clusterlab course adapt`: copies a built-in lab into a course, ready for editing."""

import json
from pathlib import Path
from typing import Any

from clusterlab._authoring import glossary, interview_answers
from clusterlab._authoring.release import as_text
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import explain_write_errors, read_text
from clusterlab.exercises.catalog import labs
from clusterlab.exercises.courses import BUILT_IN, Course
from clusterlab.workspace.my_labs import FIGURES, GLOSSARY, find_lab, labs_folder

FIRST_CELL: dict[str, Any] = {
    "cell_type": "code",
    "id": "use-course",
    "metadata": {},
    "source": "from clusterlab import use_course\n\nuse_course();  # run this cell first",
    "outputs": [],
    "execution_count": None,
}
PACKAGE = '''\
"""What this course adds to the built-in lab {number}.

Put your questions in a file questions.toml in this folder. One with the name of a built-in question
replaces that question. If a run answers your questions, add a questions.py with a function for each
of them. A notebook would ask this example with predict("{number}/example"):

["{number}/example"]
question = "Are two of four servers a majority?"
options.yes = "Yes, because they are half of the cluster."
options.no = "No, it takes three."
answer = "no"
hints.yes = "What could the other two do at the same time?"
explanation = "Any two majorities must have a server in common."
"""
'''


def adapt_lab(course: Course, name: str) -> list[Path]:
    """Add a built-in lab's notebook and a package that adds to its content. Return the new files.

    Raises:
        ScenarioError: There is no such lab, or the course already has a lab with its number.
    """
    assert course.solutions is not None
    assert BUILT_IN.solutions is not None
    lab = find_lab(labs_folder(), name)
    number, folder = lab.stem.partition("_")[0], course.solutions / lab.stem
    for taken in (*course.solutions.glob(f"{number}_*"), *course.code.glob(f"lab_{number}_*")):
        raise ScenarioError(f"{taken} already exists. Edit it, or move it away to start again.")
    notebook = json.loads(read_text(BUILT_IN.solutions / lab.stem / lab.name))
    terms = glossary.headings(read_text(labs_folder() / GLOSSARY))
    for cell in notebook["cells"]:
        if cell["cell_type"] == "markdown":
            text = interview_answers.write_out("".join(cell["source"]))
            cell["source"] = glossary.link_key_terms(text, terms)
    notebook["cells"].insert(1, FIRST_CELL)
    names = (one.folder.name for one in labs(number) if one.course == BUILT_IN)
    package = course.code / next(names, f"lab_{lab.stem}")
    files = {
        folder / lab.name: as_text(notebook),
        **{folder / "figures" / path.name: read_text(path) for path in lab.parent.glob(FIGURES)},
        package / "__init__.py": PACKAGE.format(number=number),
    }
    with explain_write_errors("the lab", course.location, alternative="a folder"):
        for path, text in files.items():
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
    return [*files]
