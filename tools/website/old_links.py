"""The pages and anchors that the site has had. `make tool ARGS=record-links` adds today's."""

import re
from collections.abc import Iterable, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from clusterlab.classroom.sharing.lecture_file import Slide, built_in, load_slides
from clusterlab.classroom.sharing.moments import HANDOUT, find_moments
from website import manual, redirects
from website.headings import sections
from website.paths import LECTURES

RECORD = Path(__file__).with_suffix(".txt")
"""One `page` or `page#anchor` per line."""
ENTRY = re.compile(r"^\.\. (?:auto\w+|py:data):: (\w+)$", re.MULTILINE)
LABEL = re.compile(r"^\.\. _([\w-]+):$", re.MULTILINE)


def places(sources: dict[str, str]) -> set[str]:
    """The pages that Sphinx builds from these files, with their headings and API entries."""
    found = set()
    for name, text in sources.items():
        page, _, kind = name.rpartition(".")
        if kind == "rst":
            targets = [f"{page.removeprefix('api/')}.{entry}" for entry in ENTRY.findall(text)]
            targets += LABEL.findall(text)
        elif kind in ("md", "ipynb"):
            targets = [section.anchor for section in sections(name, text)]
        else:
            continue
        found |= {page, *(f"{page}#{anchor}" for anchor in targets)}
    return found


def recorded() -> list[str]:
    return RECORD.read_text(encoding="utf-8").split()


def lecture_places(lecture: str, slides: Sequence[Slide]) -> set[str]:
    """The pages of a lecture's moments and of its handout."""
    return {f"{LECTURES}/{lecture}-{name}" for name in (*find_moments(slides), HANDOUT)}


def recorded_lecture_places() -> set[str]:
    """The lectures' pages that must exist. The tests that run the lectures check them."""
    forwarded = redirects.read_table()
    return {link for link in recorded() if link.startswith(f"{LECTURES}/")} - {*forwarded}


def record(new: Iterable[str]) -> None:
    """Add these places, but not the API's entries: a link to one that is gone opens its page."""
    links = {link.partition("#")[0] if link.startswith("api/") else link for link in new}
    RECORD.write_text("\n".join(sorted({*recorded(), *links})) + "\n", encoding="utf-8")


if __name__ == "__main__":
    with TemporaryDirectory() as no_recordings:
        files = manual.sources(Path(no_recordings))
    record(places({name: content.decode(errors="replace") for name, content in files.items()}))
    for lecture, path in built_in().items():
        record(lecture_places(lecture, load_slides(path)))
