"""Generate `labs/` from `solutions/` by removing the answers from each notebook.

`make labs` writes the files. With `--check`, this module only reports whether the files are up to
date.

Each figure is embedded in its cell, so that a notebook can be copied alone. The figures' files are
copied too, because learners' older copies refer to them. So is the glossary, to which each lab's
key terms are linked. The interview questions that a lab names are written out with their answers.
The links from lab to lab and the image of the course map follow the tables in `labs/README.md`.
"""

import argparse
import json
import re
import sys
from base64 import b64encode
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from clusterlab._authoring import glossary, interview_answers
from clusterlab._authoring.release import MAP_CELL, as_text, cell_text, release
from clusterlab.core.display.markup import html
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.catalog import exercises_in, solution_methods
from clusterlab.exercises.courses import BUILT_IN
from clusterlab.notebook.course_map import map_html
from clusterlab.replay.explaining.disclosure import TABLE
from clusterlab.workspace.lab_list import LabGroup, ListedLab, parse_groups
from clusterlab.workspace.my_labs import FIGURES, GLOSSARY, PROJECT, labs_in

MAP_IMAGE = "course-map.svg"
IMAGE_WIDTH = 940
IMAGE_CORE_HEIGHT, IMAGE_GROUP_HEIGHT = 218, 62
"""The room in the image for the core course and the headings, and for each group of electives."""


def _embed_figures(markdown: str, folder: Path, texts: Mapping[Path, str]) -> str:
    """Replace each link to a figure in a lab's folder with an image that contains the figure.

    This has to be an HTML tag. JupyterLab doesn't show SVG attachments, and VS Code and Sphinx
    refuse SVG data URLs in Markdown's own syntax.
    """

    def image(link: re.Match[str]) -> str:
        if (path := folder / link[2]) not in texts:
            raise ScenarioError(f"The figure {path} doesn't exist. Add it, or correct the link.")
        url = f"data:image/svg+xml;base64,{b64encode(texts[path].encode()).decode()}"
        return html(t'<p><img alt="{link[1]}"\nsrc="{url}"></p>')

    return re.sub(r"!\[(.*?)\]\((figures/[^)]+\.svg)\)", image, markdown)


def _append_next_steps(lab: dict[str, Any], text: str) -> None:
    """Append text to the last cell, or to a new cell if that is code. Then add the course map."""
    if lab["cells"][-1]["cell_type"] == "code":
        cell = {"cell_type": "markdown", "id": "and-now", "metadata": {}, "source": ""}
        lab["cells"].append(cell)
    lab["cells"][-1]["source"] += text
    lab["cells"].append(MAP_CELL)


def _next_steps(number: str, groups: list[LabGroup]) -> str:
    """The text at the end of a lab, which says what to open next."""
    course_map = "The course map below shows your progress and opens any lab."
    paragraphs = [course_map]
    for group in groups:
        is_core = group is groups[0]
        name = "the core course" if is_core else f"the electives in *{group.title}*"
        if following := group.after(number):
            paragraphs = [f"Continue {name} with **{_link(following[0])}**. {course_map}"]
        elif group.labs[-1].number == number:
            paragraphs = [f"This was the last of {name}. Choose another subject. {course_map}"]
            if is_core:
                paragraphs = [*_after_the_core(groups[1:]), course_map]
    return "\n\n".join(["\n\n## Next steps", *paragraphs])


def _after_the_core(electives: list[LabGroup]) -> Iterator[str]:
    if electives:
        first, *others = electives
        yield (
            f"The remaining labs are electives. To go deeper into *{first.title}*, continue with "
            f"**{_link(first.labs[0])}**. Or start any other subject:"
        )
        yield "\n".join(f"- {group.title}: {_link(group.labs[0])}" for group in others)


def _link(lab: ListedLab) -> str:
    return f"[Lab {lab.number} · {lab.title}](../{lab.path.as_posix()})"


def _groups(solutions: Path) -> list[LabGroup]:
    readme = solutions.with_name("labs") / "README.md"
    text = readme.read_text(encoding="utf-8-sig") if readme.exists() else ""
    return parse_groups(text, solutions)


def map_image(groups: Sequence[LabGroup]) -> str:
    """Return the map of a learner who hasn't begun, as the text of an SVG file."""
    height = IMAGE_CORE_HEIGHT + IMAGE_GROUP_HEIGHT * len(groups[1:])
    size = f'width="{IMAGE_WIDTH}" height="{height}"'
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {IMAGE_WIDTH} {height}">\n'
        f'<foreignObject {size}><div xmlns="http://www.w3.org/1999/xhtml" class="cl-map-image">\n'
        f"{map_html(groups, {})}\n</div></foreignObject></svg>\n"
    )


def labs_from(solutions: Path) -> dict[Path, str]:
    """Return the contents of every generated file, keyed by its path within `labs/`."""
    paths = sorted(solutions.glob("*/*.ipynb"))
    notebooks = [path for path in paths if ".ipynb_checkpoints" not in path.parts]
    if not notebooks:
        raise ScenarioError(
            f"There are no notebooks in {solutions}. Run this in the project's root folder."
        )
    texts = {
        figure.relative_to(solutions): figure.read_text(encoding="utf-8-sig")
        for figure in solutions.glob(f"*/{FIGURES}")
    }
    terms = {}
    if (page := solutions.with_name("docs") / GLOSSARY).exists():
        texts[Path(GLOSSARY)] = glossary.for_labs(page.read_text(encoding="utf-8-sig"))
        terms = glossary.headings(texts[Path(GLOSSARY)])
    if (page := solutions.with_name("docs") / PROJECT).exists():
        texts[Path(PROJECT)] = glossary.for_labs(page.read_text(encoding="utf-8-sig"))
    if groups := _groups(solutions):
        texts[Path(MAP_IMAGE)] = map_image(groups)
    for path in notebooks:
        solution = json.loads(path.read_text(encoding="utf-8-sig"))
        for cell in solution["cells"]:
            if cell["cell_type"] == "markdown":
                cell["source"] = interview_answers.write_out(cell_text(cell["source"]))
        lab = release(solution)
        for cell in lab["cells"]:
            cell["source"] = glossary.link_key_terms(cell["source"], terms)
            if cell["cell_type"] == "markdown":
                cell["source"] = _embed_figures(cell["source"], Path(path.parent.name), texts)
        _append_next_steps(lab, _next_steps(path.stem[:2], groups))
        texts[path.relative_to(solutions)] = as_text(lab)
    return texts


def unlisted(solutions: Path) -> Iterator[str]:
    """Yield a message for each list of labs in the manual that omits a lab."""
    numbers = sorted(path.stem[:2] for path in solutions.glob("*/*.ipynb"))
    named = {"README.md": [f"[{len(numbers)} labs]"]}
    named["labs/README.md"] = [f"\n| [{number} " for number in numbers]
    named["docs/lesson-plans.md"] = [f"\n| {number} " for number in numbers]
    for page, rows in named.items():
        text = (solutions.parent / page).read_text(encoding="utf-8-sig")
        yield from (f"{page} is missing {row.strip()!r}" for row in rows if row not in text)


def exercise_table() -> str:
    """Return the text of the file from which views learn which functions are solutions."""
    rows = map(json.dumps, solution_methods(exercises_in(BUILT_IN).values()))
    return "[\n" + ",\n".join(rows) + "\n]\n"


def stale(solutions: Path, labs: Path) -> list[Path]:
    """The labs that differ from their solution, are missing, or have no solution."""
    wanted = labs_from(solutions)
    existing = {
        path.relative_to(labs)
        for path in (*labs_in(labs), *labs.glob(f"*/{FIGURES}"))  # not a learner's own notebooks
    }
    differing = [
        path
        for path, text in wanted.items()
        if not (labs / path).exists() or (labs / path).read_text(encoding="utf-8-sig") != text
    ]
    return sorted([*differing, *(existing - set(wanted))])


def main(arguments: list[str] | None = None) -> int:
    """Write the labs.

    With `--check`, list the outdated labs instead, and return 1 if there are any.
    """
    parser = argparse.ArgumentParser(prog="python -m tools.labs.generate", description=__doc__)
    parser.add_argument(
        "--check", action="store_true", help="write nothing; exit 1 if a lab is stale"
    )
    options = parser.parse_args(arguments)
    solutions, labs = Path("solutions"), Path("labs")
    try:
        outdated = stale(solutions, labs)
        if not options.check:
            wanted = labs_from(solutions)
            for path in outdated:
                if path in wanted:
                    (labs / path).parent.mkdir(parents=True, exist_ok=True)
                    (labs / path).write_text(wanted[path], encoding="utf-8")
                else:
                    (labs / path).unlink()
            if TABLE.is_relative_to(Path.cwd() / "clusterlab"):
                TABLE.write_text(exercise_table(), encoding="utf-8")
    except ScenarioError as error:
        sys.stderr.write(f"{error}\n")
        return 2
    for path in outdated:
        sys.stdout.write(f"{'stale' if options.check else 'written'}: {labs / path}\n")
    if not outdated:
        sys.stdout.write("labs/ is up to date with solutions/\n")
    if Path("README.md").exists():
        sys.stdout.writelines(f"{problem}\n" for problem in unlisted(solutions))
    return 1 if options.check and outdated else 0


if __name__ == "__main__":
    sys.exit(main())
