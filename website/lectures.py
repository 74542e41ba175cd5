"""The lectures' moments and handouts as pages of the site, and their index."""

from collections.abc import Sequence
from pathlib import Path

from clusterlab._entrances import TEACH
from clusterlab.classroom.sharing.handout import handout_page
from clusterlab.classroom.sharing.lecture_file import Slide, built_in, load_slides
from clusterlab.classroom.sharing.moments import HANDOUT, find_moments, moment_page
from clusterlab.core.display.document import html_document
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.views.svg import FONT
from website.paths import LECTURES

TITLE = "Questions for your own lecture"
CSS = f"""
body {{ max-width: 46em; margin: 2em auto; padding: 0 1em; font: 17px/1.5 {FONT}; }}
li {{ margin: 0.7em 0; }}
a[download] {{ margin-left: 0.6em; font-size: 0.85em; }}
"""
INTRODUCTION = html(t"""
<p><a href="../{TEACH.page}#giving-a-lecture">clusterlab: Teaching a class</a></p>
<h1>{TITLE}</h1>
<p>Each page asks the class one question, and most go on to a run that answers it. Link to a page
from your slides, or download it. It is a single file, which works without a network.</p>
<p>Use a clicker or the arrow keys. Press F for full screen, B to blank the screen, and D to let
neighbors discuss. When the class plays a node, press 1 to choose the run of option A, 2 for B, and
so on.</p>""")


def build(site: Path, *, is_sample: bool = False) -> None:
    """Write the built-in lectures' pages and the index. A sample has only Raft's first question."""
    folder, sections = site / LECTURES, []
    folder.mkdir(parents=True, exist_ok=True)
    for name in ["raft"] if is_sample else built_in():
        slides = load_slides(built_in()[name])
        if is_sample:
            slides = [slides[0], *next(iter(find_moments(slides).values())).slides]
        sections.append(_write(folder, name, slides))
    index = html_document(TITLE, html(t"<main>{INTRODUCTION}{join_html(sections)}</main>"), CSS)
    (folder / "index.html").write_text(index, encoding="utf-8")


def _write(folder: Path, lecture: str, slides: Sequence[Slide]) -> Markup:
    """Write a lecture's pages, and return its section of the index."""

    def publish(name: str, page: str, title: str) -> Markup:
        file = f"{lecture}-{name}.html"
        (folder / file).write_bytes(page.encode())
        label = f"Download {title}"
        return html(
            t'<a href="{file}"><b>{title}</b></a> '
            t'<a href="{file}" download aria-label="{label}">Download</a>'
        )

    items = join_html(
        html(t"<li>{publish(name, moment_page(moment), moment.title)}<br>{moment.summary}</li>")
        for name, moment in find_moments(slides).items()
    )
    handout = publish(HANDOUT, handout_page(slides), "Handout with the answers")
    return html(t'<h2 id="{lecture}">{slides[0].heading}</h2><ol>{items}</ol><p>{handout}</p>')
