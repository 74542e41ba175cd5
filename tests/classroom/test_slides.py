"""A slide shows what JupyterLab previews, or its cell is named. Notes and scripts stay off it."""

import json
import re
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from IPython import get_ipython
from playwright.sync_api import expect

from clusterlab.classroom import sharing
from clusterlab.classroom.sharing.lecture import Lecture
from clusterlab.classroom.sharing.lecture_file import find_lecture, load_slides
from clusterlab.classroom.sharing.page_assets import room_style
from clusterlab.classroom.sharing.slide_html import DRAWN_NOTATIONS
from tools.browser import browser

PNG = "iVBORw0KGgo="
VOTE = "from clusterlab.classroom.sharing.slides import *\nVote('Why?', options=['a', 'b'])"


def text(source, slide_type="", kind="markdown", **more):
    metadata = {"slideshow": {"slide_type": slide_type}}
    return {"cell_type": kind, "source": source, "metadata": metadata, **more}


def code(source, slide_type=""):
    return text(source, slide_type, "code")


@pytest.fixture
def load(tmp_path):
    """A function that returns the slides of these cells, and the warnings."""

    def load(*cells):
        path, warnings = tmp_path / "talk.IPYNB", []
        path.write_text(json.dumps({"cells": cells}), "utf-8")
        return load_slides(find_lecture(str(path)), warnings.append), warnings

    (tmp_path / "a b.svg").write_text("<svg/>", "utf-8")
    return load


def test_whatever_is_made_but_not_shown_is_named_with_its_cell(load):
    setup = """from clusterlab import Cluster, Raft
from clusterlab.classroom.sharing.slides import *
from clusterlab.course.decisions import decision
ask = lambda text, run=None: Vote(text, run, options=['a', 'b'])
demo = lambda text: Demo(Cluster(Raft.group(1), engine='sim')).caption(text)"""
    cells = {
        "ask('semicolon');": "semicolon",
        "q = ask('assigned', demo('its run'))": "assigned",
        "ask('first')\nask('second')": "first",
        "for _ in 'ab': ask('loop')": "loop",
        "d = demo('early')\nd": "late",
        "d.caption('late');": "",
        "Attack(list, str);": "attack",
        "decision('14/late-accept');": "14/late-accept",
        "later = ask('later')": "",
        "later": "",
        "for text in 'xy': display(ask(text))": "",
    }
    slides, warnings = load(code(setup), text("# Title"), *map(code, cells))
    named = [(number, word) for number, word in enumerate(cells.values(), 3) if word]
    for warning, (number, word) in zip(warnings, named, strict=True):
        assert warning.startswith(f"Cell {number}: ")
        assert word in warning.partition(" is left out")[0]
    asked = [repr(slide.content).split()[0] for slide in slides]
    assert [asked[0], *asked[2:]] == ["second", "later", "x", "y"]


@pytest.mark.parametrize(
    ("options", "marked", "is_named"),
    [("CAP", "B. A", True), ("ABC", "A. A", False), ("XYZ", "A. X", False)],
)
def test_an_answer_that_is_both_a_letter_and_a_text_is_the_text(load, options, marked, is_named):
    vote = f"{VOTE.partition('Vote')[0]}Vote('Which?', options={[*options]}, answer='A')"
    (slide,), warnings = load(text("# Title"), code(vote))
    assert f"✓ {marked}" in repr(slide.content)
    assert [marked in warning for warning in warnings] == [True] * is_named


@pytest.mark.parametrize(
    ("ending", "is_named"),
    [
        ("d", True),
        ("Vote('15/stale-log', d, answer='A')", True),
        ("d.caption('End.')", False),
        ("d.caption('End.'); c.kill('n1'); Vote('15/stale-log', d, answer='A')", False),
        ("display(d); Demo(c).caption('End.')", False),
    ],
)
def test_a_run_that_goes_on_after_its_last_caption_is_named(load, ending, is_named):
    setup = """from clusterlab import Cluster, Raft
from clusterlab.classroom.sharing.slides import *
c = Cluster(Raft.group(1), engine='sim')
d = Demo(c).caption('Start.')
c.run_until_leader()
"""
    _, warnings = load(text("# Title"), code(setup + ending))
    assert ["after the caption 'Start.'" in warning for warning in warnings] == [True] * is_named


def test_a_mark_in_a_formula_is_drawn_or_reported(load):
    _, warnings = load(text("# Title\n\n" + r"$\xcancel{2} \boxed{3}$ and $\phase{4}$"))
    assert ["phase" in line for line in warnings] == [True]
    assert set(re.findall(r'notation~="(\w+)"', room_style())) == DRAWN_NOTATIONS


def test_a_vote_has_formulas_and_emphasis_but_other_text_stays_as_typed(load):
    plain = ["a*b", "2*f+1 or 3*f+1", "$5 or $6", "5$ or 6$", "<b>&amp;", "__init__", "1. [a](b)"]
    vote = f"Vote('Is $f=2$?', options={['**<two>**', *plain]}, explanation='`SECRET`')"
    long = "Vote('word ' * 300, options=['a', 'b'])"
    slides, warnings = load(text("# Title"), code(VOTE.splitlines()[0]), *map(code, [vote, long]))
    poll = slides[0].content._poll
    assert dict(poll.for_guests()["markup"]) == {
        "Is $f=2$?": "Is <math><mi>f</mi><mo>=</mo><mn>2</mn></math>?",
        "**<two>**": "<strong>&lt;two&gt;</strong>",
    }
    assert poll.markup["`SECRET`"] == "<code>SECRET</code>"
    assert [line.startswith("Cell 4") and "too long" in line for line in warnings] == [True]


NOTES = [
    "> Ask why.\nSECRET",
    "  > SECRET",
    "- item\n\n  > SECRET",
    "<blockquote>SECRET</blockquote>",
    "<aside class='notes'>SECRET</aside>",
    "<div>\n\n> </div> SECRET",
    "It costs $5.\n> SECRET is $x$",
    "> # SECRET",
    "<center>Hi</center>\n> SECRET",
    "> ```\n> SECRET\n> ```",
]


def test_notes_stay_off_the_slide(load):
    slides, _ = load(*(text(f"# Title\n\nShown\n\n{notes}") for notes in NOTES))
    for slide, notes in zip(slides, NOTES, strict=True):
        assert ("SECRET" in slide.body, "SECRET" in slide.notes) == (False, True), notes


SHOWN = {
    "$2*f+1$ or $3*f+1$": "<mn>3</mn><mo",
    "$ a_1 < b_1 $": "<mo>&lt;</mo>",
    "$$\na\n+ b\n$$": '<math display="block"><mi>a</mi><mo>+</mo>',
    r"\begin{align}a &= b \\ c &= d\end{align}": "<mtable",
    r"\\(x\\) $\newcommand{\q}{Q}$": "<mi>x</mi>",
    r"| $\q|b$ |" + "\n|-|": "<th><math><mi>Q</mi>",
    r"$5 or $6, \$a\$, `$b$`": "$5 or $6, $a$, <code>$b$</code>",
    "    $a$": "<code>$a$",
    "```\n> quoted\n```": "&gt; quoted",
    "a<br>b  \nc": "a<br>b<br>\nc",
    "- [x] done": "☑ done",
    "<center><b>a</center>b": "<center><b>a</b></center>b",
    "a<!-- SECRET -->b": "<p>ab</p>",
    "![](attachment:1.png)": f"data:image/png;base64,{PNG}",
    "![](a%20b.svg)": "data:image/svg+xml;base64,",
    "<img src='a b.svg' width=200 onerror='alert(1)' x.y=a>": 'width="200">',
    "<table cellpadding=4><tr><td bgcolor=red>a": 'cellpadding="4"><tbody><tr><td bgcolor="red">',
    "<ol type=a reversed><li value=3>a": '<ol type="a" reversed=""><li value="3">',
    "<svg viewBox='0 0 1 1'><text visibility=hidden>a": '<text visibility="hidden">',
    "[a](javascript:alert(1))": '<a target="_blank" rel="noopener noreferrer">a</a>',
}


def test_markdown_is_read_as_in_jupyterlab(load):
    pasted = {"1.png": {"image/png": PNG}}
    slides, warnings = load(*(text(f"# Title\n\n{s}", attachments=pasted) for s in SHOWN))
    assert [warning.partition(": ")[2] for warning in warnings] == [
        "The attribute onerror of <img> is left out.",
        "The attribute x.y of <img> is left out.",
        "The attribute href of <a> is left out.",
    ]
    for slide, html in zip(slides, SHOWN.values(), strict=True):
        assert html in slide.body


def test_text_in_angle_brackets_is_kept(load):
    (slide,), warnings = load(text("# A\nList<Entry>, <accept n v>, a<b and c>d, <b>bold</b>"))
    assert "List&lt;Entry&gt;, &lt;accept n v&gt;, a&lt;b and c&gt;d, <b>bold</b>" in slide.body
    assert len(warnings) == 3


@pytest.mark.parametrize(("slide_type", "is_named"), [("", 1), ("fragment", 0), ("skip", 0)])
def test_an_output_that_may_answer_a_question_is_named(load, slide_type, is_named):
    imports = "from IPython.display import HTML\nfrom clusterlab import Cluster, Raft\n"
    imports += "from clusterlab.classroom.sharing.slides import Vote"
    vote = "display(Cluster(Raft.group(1), engine='sim'))\nVote('Lost?', options=['0', '9'])"
    cells = code(imports), text("# A"), code("HTML('<p>9 lost</p>')", slide_type), code(vote)
    (slide,), (cluster, *others) = load(*cells)
    assert slide.content is not None
    assert cluster.startswith("Cell 4: A cluster or a puzzle is left out")
    assert ["may give the answer away" in warning for warning in others] == [True] * is_named


def test_headings_and_minutes(load):
    sources = "# The `log`\n> 10min Go", "Two\n===\n> **1.5 min.** Go", "<h2>C#</h2>\n\n> 3 minors"
    slides, _ = load(*map(text, (*sources, "##$f$ faults")))
    found = [(slide.heading, slide.minutes) for slide in slides]
    assert found == [("The log", 10), ("Two", 1.5), ("C#", 0), ("$f$ faults", 0)]
    assert slides[0].heading_html == "The <code>log</code>"


def test_whatever_is_left_out_is_named_with_its_cell(load):
    cells = {
        "no heading": text("Draft"),
        "<script>": text("# Title\n\n<script>SECRET</script>"),
        "<iframe>": code("from IPython.display import *\nIFrame('SECRET.html', 1, 1)"),
        "missing.png": text("![](missing.png)"),
        "example.org": text("![](https://example.org/a.png)"),
        r"\oops": text(r"$\oops$"),
        "attribute mask": text("<svg><rect mask='SECRET'/><rect mask='SECRET'/></svg>"),
        "attribute href": text("[the notes](SECRET.md)"),
        "Mermaid": text("```mermaid\ngraph\n```"),
        "<!--": text("<!-- SECRET"),
        "raw cell": text("SECRET", kind="raw"),
        "slide type": code("print('SECRET')"),
        "WebGL": code("import plotly.graph_objects as go\ngo.Figure(go.Scatter3d())"),
        "widget": code("import ipywidgets\nipywidgets.IntSlider()"),
    }
    (slide,), warnings = load(*cells.values())
    assert "SECRET" not in slide.body
    for number, (word, warning) in enumerate(zip(cells, warnings, strict=True), 1):
        assert warning.startswith(f"Cell {number}: ")
        assert word in warning


def test_cells_run_as_in_a_kernel(load, tmp_path):
    (tmp_path / "beside.py").write_text("WORD = 'imported'", "utf-8")
    before = sys.modules["__main__"], list(sys.path), get_ipython()
    cells = (
        text("# Title"),
        code("%config InteractiveShell.cache_size = 0\nimport asyncio\nawait asyncio.sleep(0)"),
        code("from IPython.display import *\nfrom beside import WORD\nMarkdown('hidden');"),
        code("display(Markdown(f'*{WORD}*'), SVG('a b.svg'))"),
        code("from clusterlab import Plot\nPlot({'p99': [(1, 5)]}, x_label='Replicas')"),
    )
    with ThreadPoolExecutor(
        1
    ) as pool:  # a shared browser's event loop may be running in this thread
        (slide,), warnings = pool.submit(load, *cells).result()
    found = [slide.body.index(part) for part in ("<em>imported", "<img", "Replicas")]
    assert (found, warnings, "hidden" in slide.body) == (sorted(found), [], False)
    assert (sys.modules["__main__"], sys.path, get_ipython()) == before


def test_slide_types_and_cells_after_a_question(load):
    (first, sub, asked, explained), warnings = load(
        text("# One\n\nA", "slide"),
        text("## B", "fragment"),
        text("# SECRET", "notes"),
        text("# Skipped", "skip"),
        code("x = 6 * 7\nx", "skip"),
        code("print(x)", "subslide"),
        text("No heading", "slide"),
        code(VOTE),
        text("> Wait."),
        text("The answer is B."),
    )
    assert (first.fragments, first.body) == (["\n<p>A</p>\n"], "\n<p>A</p>\n<h2>B</h2>\n")
    assert (sub.heading, sub.body, warnings) == ("One (continued)", "<pre>42</pre>", [])
    assert ("SECRET" in first.notes, "Wait" in asked.notes) == (True, True)
    assert ("answer" in asked.body, "answer" in explained.body) == (False, True)


@pytest.mark.browser
@pytest.mark.extra
def test_a_projector_draws_figures_and_runs_no_script_from_a_slide(load):
    slides, _ = load(
        text("# Title\n\n![](a%20b.svg)\n![](a%20b.svg)"),
        code("import plotly.graph_objects as go\ngo.Figure(go.Pie(values=[1, 2])).show()"),
        code(VOTE.replace("Why?", r"n1: 1\nn2: 2")),
    )
    slides[0].body += '<img src="data:," width="1" onerror="window.hasRun = true">'
    with closing(sharing.open_room(sharing.Address())) as room, browser() as running:
        Lecture(slides, room).command({"do": "next"})
        page = running.new_page(viewport={"width": 1024, "height": 768})
        page.goto(f"{room.link}?screen")
        expect(page.locator("img[data-plotly][src]")).to_be_visible()
        left, right = (page.locator("img").nth(place).bounding_box() for place in (0, 1))
        assert left["x"] + left["width"] <= right["x"]
        assert page.locator("h3").inner_text() == "n1: 1\nn2: 2"
        assert page.evaluate("window.hasRun") is None


@pytest.mark.browser
@pytest.mark.long
def test_a_wide_table_fits_above_a_poll_and_keeps_its_attributes_on_every_screen(load):
    row = "<td align=center>linearizable" * 8
    table = f"<table><tr>{row}<tr align=right><td>last</table>"
    slides, warnings = load(text(f"# Why $R > N$\n\n{table}\n\n![ring](a%20b.svg)"), code(VOTE))
    assert warnings == []
    with closing(sharing.open_room(sharing.Address())) as room, browser() as running:
        Lecture(slides, room).command({"do": "next"})
        for query, width, height in (("?screen", 1024, 768), ("", 360, 640)):
            page = running.new_page(viewport={"width": width, "height": height})
            page.goto(room.link + query)
            expect(page.get_by_text("Why?", exact=True)).to_be_visible()
            for part in ("h2 math", "img[alt=ring]"):
                expect(page.locator(part)).to_be_attached()
            cells = page.locator("td")
            expect(cells.nth(7)).to_be_in_viewport(ratio=0.99)
            expect(cells.first).to_have_css("text-align", re.compile("center"))
            expect(cells.last).to_have_css("text-align", re.compile("right"))
