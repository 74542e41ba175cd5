"""Finds a lecture's notebook, runs its cells, and turns them into slides.

A Markdown cell that starts with a heading is a slide, and its block quotes are the lecturer's
notes. If a code cell ends in something that can be shown, that goes on the slide before it.
"""

import ast
import json
import re
from base64 import b64encode
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from markdown_it import MarkdownIt

from clusterlab.classroom.sharing.slides import Attack, Demo, Vote, view_of
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import read_text, save_text
from clusterlab.core.naming.lookup import check_name
from clusterlab.exercises.catalog import COURSE
from clusterlab.exercises.decisions import Decision
from clusterlab.notebook.games import Game
from clusterlab.views.cluster_view import ClusterView
from clusterlab.workspace import my_labs

FOLDER = "lectures"
"""The folder of the lectures, both in the course and in `my-labs`."""
IMAGE_TYPES = {".svg": "svg+xml", ".png": "png", ".jpg": "jpeg", ".jpeg": "jpeg", ".gif": "gif"}
IMAGE_BYTES_MAX = 5_000_000


@dataclass
class Slide:
    """A slide. Its body and its notes are HTML."""

    heading: str
    body: str
    notes: str
    minutes: int
    content: ClusterView | Vote | Decision | Attack | None = None


def built_in() -> dict[str, Path]:
    """Return the notebook of each built-in lecture."""
    return {path.stem: path for path in sorted((COURSE / FOLDER).glob("*.ipynb"))}


def find_lecture(name: str) -> Path:
    """Return the notebook with this path, or a built-in lecture, preferring the lecturer's copy."""
    if name.lower().endswith(".ipynb"):
        if not Path(name).is_file():
            raise ScenarioError(f"There is no file {name}. Check the path.")
        return Path(name).resolve()
    check_name(name, built_in(), "lecture")
    workspace = my_labs.existing_workspace()
    copy = workspace and workspace / FOLDER / f"{name}.ipynb"
    return copy if copy and copy.exists() else built_in()[name]


def copy_lecture(name: str) -> Path:
    """Return the lecturer's own copy of a lecture, which is beside the labs and their figures."""
    check_name(name, built_in(), "built-in lecture")
    labs = [my_labs.copy_lab(lab) for lab in my_labs.lab_names()]
    copy = labs[0].parents[1] / FOLDER / f"{name}.ipynb"
    if not copy.exists():
        copy.parent.mkdir(exist_ok=True)
        save_text("your copy", copy, [read_text(built_in()[name])])
    return copy


def load_slides(path: Path) -> list[Slide]:
    """Run a notebook, and return its slides.

    Raises:
        ScenarioError: The file isn't a lecture, or one of its cells fails.
    """
    try:
        listed = json.loads(read_text(path))["cells"]
        cells = [(cell["cell_type"], "".join(cell["source"]).strip()) for cell in listed]
    except (ValueError, KeyError, TypeError) as error:
        raise ScenarioError(f"{path} isn't a notebook. Save it again in JupyterLab.") from error
    slides: list[Slide] = []
    names: dict[str, Any] = {"__name__": "__main__"}
    for number, (kind, source) in enumerate(cells, 1):
        try:
            if kind == "markdown" and source.startswith("#"):
                slides.append(_parse_slide(source, path.parent))
            elif kind == "code":
                _attach(_evaluate(source, names), slides)
        except Exception as error:
            after = f", after the heading {slides[-1].heading!r}," if slides else ""
            raise ScenarioError(
                f"Please correct cell {number}{after} in {path}. {type(error).__name__}: {error}"
            ) from error
    if not slides:
        raise ScenarioError(f"{path} has no slides. Start a Markdown cell with a heading.")
    return slides


def _evaluate(source: str, names: dict[str, Any]) -> object:
    """Run a cell, and return the value of its last line."""
    cell, last = ast.parse(source, "<cell>"), ast.Expression(ast.parse("None", mode="eval").body)
    if cell.body and isinstance(statement := cell.body[-1], ast.Expr):
        last.body = statement.value
        cell.body.pop()
    exec(compile(cell, "<cell>", "exec"), names)  # noqa: S102 - the lecturer's own notebook
    return eval(compile(last, "<cell>", "eval"), names)


def _attach(value: object, slides: list[Slide]) -> None:
    if isinstance(value, Game | BaseCluster):
        raise ScenarioError("To put a cluster or a puzzle on a slide, use a Demo or an Attack.")
    if isinstance(value, Demo):
        value = view_of(value)
    if isinstance(value, ClusterView | Vote | Decision | Attack):
        if not slides or slides[-1].content is not None:
            raise ScenarioError("This cell needs its own slide. Add a heading above it.")
        slides[-1].content = value


def _parse_slide(source: str, folder: Path) -> Slide:
    heading, *lines = source.splitlines()
    body = "\n".join(line for line in lines if not line.startswith(">"))
    notes = "\n".join(line[1:].removeprefix(" ") for line in lines if line.startswith(">"))
    minutes = re.match(r"(\d+) min\w*\.?", notes)
    return Slide(
        heading.strip("# "),
        _to_html(body, folder),
        _to_html(notes[minutes.end() :] if minutes else notes, folder),
        int(minutes[1]) if minutes else 0,
    )


def _to_html(text: str, folder: Path) -> str:
    markdown = MarkdownIt("js-default")  # with tables, and without raw HTML
    blocks = markdown.parse(text)
    for token in (child for block in blocks for child in block.children or ()):
        if token.type == "image":
            token.attrs["src"] = _image_url(unquote(str(token.attrs["src"])), folder)
    return str(markdown.renderer.render(blocks, markdown.options, {}))


def _image_url(link: str, folder: Path) -> str:
    """Embed an image. The figure of a lab is found wherever the notebook is."""
    kind = IMAGE_TYPES.get(Path(link).suffix.lower())
    for path in (folder / link, my_labs.labs_folder() / link.removeprefix("../")):
        if kind and path.is_file() and path.stat().st_size <= IMAGE_BYTES_MAX:
            return f"data:image/{kind};base64,{b64encode(path.read_bytes()).decode()}"
    raise ScenarioError(
        f"Can't show {link[:100]}. Link to an SVG, PNG, JPEG or GIF file of at most "
        f"{IMAGE_BYTES_MAX // 10**6} MB, with a path relative to the notebook."
    )
