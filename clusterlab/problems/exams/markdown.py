"""Convert a teacher's Markdown to HTML, in which any HTML that they typed stays text."""

from collections.abc import Callable, Iterator, Sequence
from html import escape
from typing import Any

from rich.markdown import Markdown

from clusterlab.core.errors import ScenarioError

_HEADINGS = ("h1", "h2", "h3", "h4", "h5", "h6")


def markdown_html(text: str, quote: Callable[[str], str] = escape) -> str:
    """Return the HTML for CommonMark with tables. `quote` escapes each piece of text.

    >>> markdown_html("Is *a* <b>?")
    '<p>Is <em>a</em> &lt;b&gt;?</p>'

    Raises:
        ScenarioError: The text includes an image, which a page would have to fetch.
    """
    return "".join(_render(Markdown(text).parsed, quote))


def _render(tokens: Sequence[Any], quote: Callable[[str], str]) -> Iterator[str]:
    for position, token in enumerate(tokens):
        match token.type:
            case "inline":
                yield from _render(token.children, quote)
            case "text" | "html_inline":
                yield quote(token.content)
            case "html_block":
                yield f"<p>{'<br>'.join(map(quote, token.content.splitlines()))}</p>"
            case "code_inline":
                yield f"<code>{quote(token.content)}</code>"
            case "fence" | "code_block":
                yield f"<pre>{quote(token.content)}</pre>"
            case "softbreak":
                yield " "
            case "image":
                raise ScenarioError(
                    "An exam can't include images. Use a table, or draw the figure in a code block."
                )
            case "link_open":
                pass
            case "link_close":  # on paper, a link is useful only if its address is printed
                opening = next(t for t in reversed(tokens[:position]) if t.type == "link_open")
                yield "" if token.markup == "autolink" else quote(f" ({opening.attrs['href']})")
            case "ordered_list_open":
                yield f'<ol start="{token.attrs.get("start", 1)}">'
            case _ if not token.hidden:
                tag = "h4" if token.tag in _HEADINGS else token.tag
                yield f"</{tag}>" if token.nesting < 0 else f"<{tag}>"
