"""Turns a cell's Markdown or output into HTML for a slide, much as JupyterLab would show it.

One pass separates the notes from the rest, embeds the images and records what is left out. nh3 then
removes whatever could run a script.
"""

import json
import re
from base64 import b64encode
from collections.abc import Mapping
from contextlib import suppress
from html.parser import HTMLParser
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

import nh3
from markdown_it import MarkdownIt

from clusterlab.core.display.markup import html, join_html
from clusterlab.problems.exams.formulas import hide, replace_formulas, reveal
from clusterlab.problems.exams.markdown import markdown_parser
from clusterlab.workspace import my_labs

DRAWN_NOTATIONS = {"box", "downdiagonalstrike", "updiagonalstrike"}
"""The marks in a formula that screen.css draws."""
IMAGE_TYPES = {"svg": "svg+xml", "png": "png", "jpg": "jpeg", "jpeg": "jpeg"}
IMAGE_TYPES |= {"gif": "gif", "webp": "webp"}
IMAGE_BYTES_MAX = 5_000_000
PLOTLY, WIDGET = "application/vnd.plotly.v1+json", "application/vnd.jupyter.widget-view+json"

_HEADINGS = ("h1", "h2", "h3", "h4", "h5", "h6")
_TABLE_PARTS = {"caption", "col", "colgroup", "tbody", "td", "tfoot", "th", "thead", "tr"}
_SHAPES = {
    "circle", "defs", "ellipse", "g", "line", "marker", "path", "pattern", "polygon", "polyline",
    "rect", "text", "tspan",
}  # fmt: skip
_TAGS = nh3.ALLOWED_TAGS - {"area", "aside", "blockquote", "map"} | _SHAPES | {
    "address", "big", "fieldset", "font", "label", "legend", "meter", "nobr", "progress", "section",
    "style", "svg", "tfoot",
}  # fmt: skip
_ATTRIBUTES = {
    "align", "border", "class", "color", "dir", "face", "height", "hidden", "id", "lang", "open",
    "role", "size", "style", "title", "valign", "width",
    "abbr", "axis", "bgcolor", "cellpadding", "cellspacing", "clear", "compact", "frame", "hspace",
    "inert", "noshade", "nowrap", "reversed", "rules", "translate", "type", "value", "vspace",
    "clip-rule", "display", "letter-spacing", "overflow", "visibility",
    "cx", "cy", "d", "dx", "dy", "dominant-baseline", "markerHeight", "markerUnits", "markerWidth",
    "opacity", "orient", "patternTransform", "patternUnits", "points", "preserveAspectRatio", "r",
    "paint-order", "refX", "refY", "rx", "ry", "transform", "viewBox", "x", "x1", "x2", "y", "y1",
    "y2",
}  # fmt: skip
_CLEANER = nh3.Cleaner(
    tags=_TAGS,
    clean_content_tags={"script"},
    attributes={
        **nh3.ALLOWED_ATTRIBUTES,
        **{tag: {"high", "low", "max", "min"} for tag in ("meter", "progress")},
        "*": _ATTRIBUTES,
    },
    generic_attribute_prefixes={"aria-", "fill", "font-", "marker-", "stroke", "text-"},
    url_schemes={"http", "https", "mailto", "data"},
    url_relative="deny",
    attribute_filter=lambda _, name, value: None if name == "href" and _is_data(value) else value,
    set_tag_attribute_values={"a": {"target": "_blank"}},
)
_INVISIBLE = re.compile(r"data-.*|xmlns(:.*)?|baseprofile|rel|scoped|target|version")
"""Attributes whose loss changes nothing on a slide."""
_VOID = ("br", "col", "embed", "hr", "img", "input", "link", "meta", "source", "wbr")
_NOT_TEXT = ("audio", "iframe", "object", "script", "template", "textarea", "title", "video")
_UNDRAWN = re.compile(
    r"gl\b|3d|geo|(?<!heat)(?<!tree)map|choropleth|surface|volume|cone|streamtube|splom|parcoords"
)
"""The kinds of Plotly trace that need the network, or code that a room's page may not run."""
_ATTRIBUTE_NAME = re.compile(r"[\w:-]+")
_FORMULA = re.compile("\ufdd0([0-9]+)\ufdd1")
"""What takes a formula's place while Markdown is parsed. Unicode reserves these characters."""


class Typesetter:
    """Renders the cells of one notebook, whose formulas share their macros."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._math: Any = None
        self._markdown = markdown_parser()
        self._markdown.validateLink = lambda url: True  # type: ignore[method-assign]  # noqa: ARG005

    def mathml(self, latex: str, *, is_block: bool) -> str:
        """Typeset a formula, or raise ValueError."""
        from math_core import LatexError, LatexToMathML  # noqa: PLC0415 - most slides have none

        self._math = self._math or LatexToMathML(
            global_group=True, fancy_error=False, allow_unreliable_rendering=True
        )
        try:
            mathml = str(self._math.convert_with_global_state(latex, displaystyle=is_block))
        except LatexError as error:
            raise ValueError(re.sub(r"^\d+: ", "", str(error))) from error
        notations = " ".join(re.findall(r'<menclose[^>]* notation="([^"]*)"', mathml)).split()
        if not DRAWN_NOTATIONS.issuperset(notations):
            raise ValueError(r"Some browsers can't draw its mark. Use \cancel or \boxed instead.")
        return mathml

    def markdown(self, source: str, attachments: Any = None, *, may_head: bool = False) -> Piece:
        """Render Markdown. With `may_head`, a heading at its start is the slide's."""
        piece = Piece(self, attachments or {}, may_head=may_head)

        def set_aside(typed: str, latex: str, is_block: bool) -> str:
            piece.formulas.append((typed, latex, is_block))
            return f"\ufdd0{len(piece.formulas) - 1}\ufdd1"

        markup = self._markdown.render(self._free_notes(replace_formulas(source, set_aside)))
        if '<code class="language-mermaid">' in markup:
            piece.problems.append("A Mermaid diagram is shown as code. Use an image of it.")
        markup = re.sub(r"(<li>(?:\n<p>)?)\[ \] ", r"\1☐ ", markup)
        return piece.read(re.sub(r"(<li>(?:\n<p>)?)\[[xX]\] ", r"\1☑ ", markup))

    def phrase(self, text: str, problems: list[str]) -> str:
        """Render the formulas, emphasis and code in a question.

        Everything else stays as it was typed. Return "" if the text has none of these.
        """
        formulas: list[str] = []

        def set_aside(typed: str, latex: str, is_block: bool) -> str:
            if not is_block and (
                latex != latex.strip() or re.search(r"\d" + re.escape(typed), text)
            ):
                return typed  # as in "5$ or 6$"
            try:
                formulas.append(self.mathml(latex, is_block=False))
            except ValueError as error:
                problems.append(f"The formula {typed} is shown as typed. {error}")
                return typed
            return f"\ufffe{len(formulas) - 1}\uffff"

        source = hide(replace_formulas(text.replace("\ufffe", ""), set_aside))
        parser, markup = MarkdownIt("zero").enable(["backticks", "emphasis"]), ""
        for token in parser.parseInline(source)[0].children or ():
            content = reveal(token.content)
            if token.nesting:
                markup += html(t"<{token.tag}>" if token.nesting > 0 else t"</{token.tag}>")
            else:
                markup += html(
                    t"<code>{content}</code>" if token.type == "code_inline" else t"{content}"
                )
        if "<" not in markup and not formulas:
            return ""
        return re.sub("\ufffe([0-9]+)\uffff", lambda mark: formulas[int(mark[1])], markup)

    def _free_notes(self, source: str) -> str:
        """End a block of HTML where a note follows it, which CommonMark would show as text."""
        lines = source.split("\n")
        for block in self._markdown.parse(source):
            for number in range(*block.map) if block.map and block.type == "html_block" else ():
                if not block.level and re.match(r" {0,3}> *[^\s<]", lines[number]):
                    lines[number] = f"\n{lines[number]}"
        return "\n".join(lines)

    def output(self, bundle: Mapping[str, Any], *, shows_text: bool) -> Piece:
        """Render the richest form of an output that a slide can show."""
        piece, text = Piece(self, {}), str(bundle.get("text/plain", "")).rstrip()
        if PLOTLY in bundle and "image/svg+xml" not in bundle:  # the page draws it
            kinds = " ".join(series.get("type", "") for series in bundle[PLOTLY]["data"])
            if _UNDRAWN.search(kinds):
                piece.problems.append("A map or a WebGL chart is left out. Use an image of it.")
            else:
                figure = json.dumps(bundle[PLOTLY])
                piece.html["body"] = html(t'<p><img alt="A chart" data-plotly="{figure}"></p>')
        elif WIDGET in bundle:
            piece.problems.append("A widget's controls are left out, because they need a kernel.")
        elif "text/html" in bundle:
            piece.read(bundle["text/html"])
        elif source := bundle.get("text/markdown") or bundle.get("text/latex"):
            return self.markdown(source)
        elif url := _bundled_image(bundle):
            sizes = (each for each in bundle.get("metadata", {}).values() if isinstance(each, dict))
            size = next(sizes, {})
            given = join_html(html(t' {k}="{size[k]}"') for k in ("width", "height") if k in size)
            piece.read(html(t'<p><img src="{url}" alt="{text}"{given}></p>'))
        elif text and shows_text:
            piece.read(html(t"<pre>{re.sub(chr(27) + r'.[0-9;]*m', '', text)}</pre>"))
        elif text:  # it is usually a by-product, which may give an answer away
            piece.problems.append(
                f"The output {text[:40]!r} is left out. To show it, give the cell a slide type."
            )
        return piece


class Piece(HTMLParser):
    """What one cell or output adds to a slide."""

    def __init__(self, typesetter: Typesetter, attachments: Any, *, may_head: bool = False) -> None:
        super().__init__()
        self._typesetter, self._attachments, self._may_head = typesetter, attachments, may_head
        self.formulas: list[tuple[str, str, bool]] = []
        self.problems: list[str] = []
        self.title: str | None = None
        """The heading as plain text, if there is one."""
        self.html = {"heading": "", "body": "", "notes": "", "": ""}
        """The HTML for each destination. What goes to "" is discarded."""
        self._is_visible = False
        self._closed: set[str] = set()
        """The tags that have a closing tag somewhere in the HTML."""
        self._open: list[tuple[str, str, str]] = [("", "body", "")]
        """For each open element: its tag, the destination of its content, and what closes it."""

    def read(self, markup: str) -> Piece:
        """Process the HTML, and return this piece."""
        if unclosed := re.search(r"<!--(?!.*-->)", markup, re.DOTALL):
            self.problems.append("Everything after <!-- is left out, because it lacks -->.")
        self._closed = {tag.lower() for tag in re.findall(r"</([^\s>]+)", markup)}
        self.feed(markup[: unclosed.start()] if unclosed else markup)
        self.close()
        self._close_to(1)
        if not self._is_visible:
            self.html["body"] = ""
        for target, written in self.html.items():
            self.html[target] = _FORMULA.sub(self._typeset, _CLEANER.clean(written))
        return self

    def _write(self, markup: str, *, is_visible: bool = False) -> None:
        self.html[self._open[-1][1]] += markup
        self._is_visible |= is_visible and self._open[-1][1] == "body"

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        """Copy an element, or send its content elsewhere."""
        if self._is_ordinary_text(tag, attrs):
            typed = self.get_starttag_text() or ""
            self.problems.append(
                f"{typed[:40]} is shown as typed, although JupyterLab takes it for HTML."
            )
            self.handle_data(typed)
            return
        given = {name: _FORMULA.sub(self._typed, value or "") for name, value in attrs}
        target, closing = self._open[-1][1], ""
        if tag == "blockquote" or (tag == "aside" and "notes" in given.get("class", "")):
            target = target and "notes"
        elif tag in _HEADINGS and self._may_head and target == "body" and not self._is_visible:
            target, self.title, self._may_head = "heading", "", False
            self._report(tag, [*given])
        elif tag not in _TAGS:
            if target and tag != "title":
                self.problems.append(f"The HTML element <{tag}> is left out.")
            target = "" if tag in _NOT_TEXT else target
        elif tag != "img" or self._embed_image(given):
            names = filter(_ATTRIBUTE_NAME.fullmatch, given)
            kept = join_html(html(t' {name}="{given[name]}"') for name in names)
            self._report(tag, [name for name in given if _is_dropped(tag, name, given[name])])
            self._write(html(t"<{tag}{kept}>"), is_visible=tag in ("img", "svg"))
            closing = f"</{tag}>"
        if tag not in _VOID:
            self._open.append((tag, target, closing))

    def _report(self, tag: str, dropped: list[str]) -> None:
        """Name each lost attribute once, although a table may have it in every cell."""
        for name in dropped if self._open[-1][1] else ():
            problem = f"The attribute {name} of <{tag}> is left out."
            if not _INVISIBLE.fullmatch(name) and problem not in self.problems:
                self.problems.append(problem)

    def _is_ordinary_text(self, tag: str, attrs: list[tuple[str, str | None]]) -> bool:
        """Whether a tag is only text in angle brackets, as in `List<Entry>` or `a<b and c>d`."""
        if tag in _TAGS:
            words = {name for name, value in attrs if value is None} - {"hidden", "download"}
            return len(tag) == 1 and bool(words)
        is_closed = tag in self._closed or (self.get_starttag_text() or "").endswith("/>")
        return not is_closed and tag not in (*_VOID, *_NOT_TEXT, "blockquote", "aside")

    def handle_endtag(self, tag: str) -> None:
        """Close an element. A stray tag in the notes doesn't end them."""
        for depth in range(len(self._open) - 1, 0, -1):
            if self._open[depth][0] == tag:
                self._close_to(depth)
            if len(self._open) == depth or self._open[depth][0] in ("blockquote", "aside"):
                return

    def _close_to(self, depth: int) -> None:
        while len(self._open) > depth:
            self._write(self._open[-1][2])
            self._open.pop()

    def handle_data(self, data: str) -> None:
        """Copy text. Its formulas stay hidden until the HTML is clean, except in code."""
        tags = [tag for tag, *_ in self._open]
        typed = _FORMULA.sub(self._typed, data)
        if tags[-1] == "style":  # it applies only to the element around it
            self._write("@scope {" + typed.replace("<", r"\3c ") + "}")
            return
        is_literal = "code" in tags or "pre" in tags or not self._open[-1][1]
        self._write(html(t"{typed if is_literal else data}"), is_visible=bool(data.strip()))
        if self._open[-1][1] == "heading":
            self.title = f"{self.title}{typed}"

    def _typed(self, mark: re.Match[str]) -> str:
        return self.formulas[int(mark[1])][0] if int(mark[1]) < len(self.formulas) else ""

    def _typeset(self, mark: re.Match[str]) -> str:
        try:
            _, latex, is_block = self.formulas[int(mark[1])]
            return self._typesetter.mathml(latex, is_block=is_block)
        except (ValueError, IndexError) as error:
            self.problems.append(f"The formula {self._typed(mark)} is shown as typed. {error}")
            return html(t"{self._typed(mark)}")

    def _embed_image(self, given: dict[str, str]) -> bool:
        """Replace an image's link with its data. The figure of a lab is found from any folder."""
        link = unquote(given.get("src", ""))
        if link.startswith("data:image/"):
            return True
        url = _bundled_image(self._attachments.get(link.removeprefix("attachment:"), {}))
        kind = IMAGE_TYPES.get(link.rpartition(".")[2].lower())
        paths = self._typesetter.folder / link, my_labs.labs_folder() / link.removeprefix("../")
        for path in paths if kind and not link.startswith(("//", "\\\\")) else ():
            with suppress(OSError, ValueError):
                if not url and path.is_file() and path.stat().st_size <= IMAGE_BYTES_MAX:
                    url = f"data:image/{kind};base64,{b64encode(path.read_bytes()).decode()}"
        if not url:
            self.problems.append(
                f"Can't show {link[:100]}. Paste the image, or link to an SVG, PNG, JPEG, GIF or "
                f"WebP file of at most {IMAGE_BYTES_MAX // 10**6} MB, relative to the notebook."
            )
            self.handle_data(given.get("alt", ""))
        given["src"] = url
        return bool(url)


def _is_dropped(tag: str, name: str, value: str) -> bool:
    """Whether the cleaner removes an attribute. Asking it also covers URLs."""
    if not _ATTRIBUTE_NAME.fullmatch(name):
        return True
    parent = "table" if tag in _TABLE_PARTS else "svg" if tag in _SHAPES else "div"
    attribute = html(t'{name}="{value}"')
    cleaned = _CLEANER.clean(html(t"<{parent}><{tag} {attribute}>"))
    return f' {name}="' not in cleaned.lower()


def _is_data(url: str) -> bool:
    return urlsplit(url).scheme == "data"


def _bundled_image(bundle: Mapping[str, Any]) -> str:
    """Return the URL of the image in an output or an attachment, or "" if there is none."""
    for kind in IMAGE_TYPES.values():
        if data := bundle.get(f"image/{kind}"):
            data = data if isinstance(data, bytes) else "".join(data)
            if isinstance(data, str) and "<" in data:  # SVG, which isn't encoded yet
                data = data.encode()
            encoded = b64encode(data).decode() if isinstance(data, bytes) else data
            return f"data:image/{kind};base64,{''.join(encoded.split())}"
    return ""
