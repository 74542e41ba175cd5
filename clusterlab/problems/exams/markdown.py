"""Convert a teacher's Markdown to HTML, in which their formulas and HTML are printed as typed.

Formulas (`$...$`, `$$...$$`, LaTeX's brackets and environments) keep every character, and so does
text such as `2*f+1` or `x_i`. To print a star or an underscore around a word, or a bar in a table's
cell, put a backslash before it.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from markdown_it import MarkdownIt

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.errors import ScenarioError
from clusterlab.problems.exams.formulas import hide, reveal

_HEADINGS = ("h1", "h2", "h3", "h4", "h5", "h6")
_LABEL = re.compile(r"\(?(?:[a-zA-Z]|[ivx]+)\)\s")


def markdown_parser() -> MarkdownIt:
    """Return a parser of CommonMark with tables and strikethrough, for exams and for slides."""
    return MarkdownIt().enable(["strikethrough", "table"])


def _escaped(text: str) -> Markup:
    return html(t"{text}")


def markdown_html(text: str, quote: Callable[[str], Markup] = _escaped) -> Markup:
    """Return the HTML for CommonMark with tables. `quote` escapes each piece of text.

    >>> markdown_html("Is *a* <b> or 2*f*g?")
    '<p>Is <em>a</em> &lt;b&gt; or 2*f*g?</p>'

    Raises:
        ScenarioError: The text includes an image, which a page would have to fetch, or a row of a
            table has more cells than its header.
    """
    source = hide(text)
    tokens = markdown_parser().parse(source)
    _check_tables(tokens, source.split("\n"))
    return join_html(_render(tokens, lambda piece: quote(reveal(piece))))


def _check_tables(tokens: Sequence[Any], lines: Sequence[str]) -> None:
    """Refuse a row whose last cells Markdown would drop."""
    columns = 0
    for token in tokens:
        if token.type == "table_open":
            columns = 0
        elif token.type == "th_open":
            columns += 1
        elif token.type == "tr_open" and columns:
            row = lines[token.map[0]].strip()
            cells = re.split(r"(?<!\\)\|", row.lstrip("> \t").removeprefix("|"))
            if "".join(cells[columns:]).strip():
                raise ScenarioError(
                    f"This row has more cells than its table's header: {reveal(row)} Add a column, "
                    "or write \\| for a bar that belongs to the text."
                )


def _own_number(tokens: Sequence[Any], position: int) -> Markup:
    """Return an attribute that keeps an item's number, unless the item before it has the same."""
    item = tokens[position]
    for earlier in reversed(tokens[:position]):
        if earlier.level < item.level:
            break
        if earlier.level == item.level and earlier.type == item.type:
            is_usual = not item.info or int(item.info) - int(earlier.info) in (0, 1)
            return Markup() if is_usual else html(t' value="{int(item.info)}"')
    return Markup()


def _subquestions(tokens: Sequence[Any]) -> list[int]:
    """Return where a paragraph's lines start with a label such as `a)`, if at least two do."""
    starts = [0, *(at + 1 for at, token in enumerate(tokens) if token.type.endswith("break"))]
    labeled = [at for at in starts if _LABEL.match("".join(t.content for t in tokens[at:]))]
    return labeled if len(labeled) > 1 else []


def _render(tokens: Sequence[Any], quote: Callable[[str], Markup]) -> Iterator[Markup]:
    for position, token in enumerate(tokens):
        match token.type:
            case "inline":
                yield from _render(token.children, quote)
            case "text" | "html_inline":
                yield quote(token.content)
            case "html_block":
                lines = join_html(map(quote, token.content.splitlines()), html(t"<br>"))
                yield html(t"<p>{lines}</p>")
            case "code_inline":
                yield html(t"<code>{quote(token.content)}</code>")
            case "fence" | "code_block":
                yield html(t"<pre>{quote(token.content)}</pre>")
            case "softbreak":
                yield html(t"<br>") if position + 1 in _subquestions(tokens) else html(t" ")
            case "image":
                raise ScenarioError(
                    "An exam can't include images. Use a table, or draw the figure in a code block."
                )
            case "link_open":
                pass
            case "link_close":  # on paper, a link is useful only if its address is printed
                opening = next(t for t in reversed(tokens[:position]) if t.type == "link_open")
                yield (
                    Markup() if token.markup == "autolink" else quote(f" ({opening.attrs['href']})")
                )
            case "ordered_list_open":
                yield html(t'<ol start="{token.attrs.get("start", 1)}">')
            case "list_item_open":
                yield html(t"<li{_own_number(tokens, position)}>")
            case _ if not token.hidden:
                tag = "h4" if token.tag in _HEADINGS else token.tag
                yield html(t"</{tag}>") if token.nesting < 0 else html(t"<{tag}>")
