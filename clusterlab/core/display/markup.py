"""HTML and SVG from t-strings, in which every value is escaped unless it is `Markup`.

>>> names = ["Ada", "<b>"]
>>> items = join_html(html(t"<li>{name}</li>") for name in names)
>>> html(t"<ul>{items}</ul>")
'<ul><li>Ada</li><li>&lt;b&gt;</li></ul>'

No library fits, because `core` may use only the standard library. Besides, tdom parses each
template into a tree, so a fragment must be balanced, and MarkupSafe doesn't read t-strings.
"""

import re
from collections.abc import Callable, Iterable
from functools import cache
from html import escape  # noqa: TID251 - all other modules escape through this one
from string.templatelib import Template, convert
from typing import Literal, overload

type _Place = Literal["text", "tag", "unquoted", '"', "'", "script", "style"]
"""Where a value is inserted. A quotation mark stands for an attribute's value inside such marks."""

_END_OF_PLACE: dict[_Place, re.Pattern[str]] = {
    "text": re.compile(r"<(?:script|style)\b|<(?=[a-z/]|\Z)"),
    "tag": re.compile(r"""=\s*["']?|>"""),
    "unquoted": re.compile(r"(?=[\s>])"),
    '"': re.compile('"'),
    "'": re.compile("'"),
    "script": re.compile(r"</script\b"),
    "style": re.compile(r"</style\b"),
}
_STARTS_WITH_ATTRIBUTE = re.compile(r"""(?:\{\}|\s)*[\w:{}-]+=["']|\s+[\w:-]+=""")
"""Matches a template in which `{}` stands for each value. `n={}` is prose, but ` n={}` isn't."""
_CODE_ELEMENTS: dict[str, _Place] = {"<script": "script", "<style": "style"}
_QUOTATION_MARKS: dict[str, _Place] = {'"': '"', "'": "'"}
_NAMES = re.compile(r"[\w :-]*")
_XML_ATTRIBUTE = str.maketrans({"\n": "&#10;", "\r": "&#13;", "\t": "&#9;"})


class Markup(str):
    """A string that is already HTML or SVG. `Markup(text)` declares that `text` can be trusted.

    The sum of two is `Markup` too. Any other operation, such as an f-string, `str.join` or
    `replace`, gives a plain string, which a template would escape again.
    """

    __slots__ = ()

    @overload
    def __add__(self, other: Markup, /) -> Markup: ...
    @overload
    def __add__(self, other: str, /) -> str: ...
    def __add__(self, other: str, /) -> str:
        text = super().__add__(other)
        return Markup(text) if isinstance(other, Markup) else text


def html(template: Template) -> Markup:
    """Fill in a template, and escape each value for the place where it appears.

    - Between tags, `Markup` is kept, and any other value is escaped.
    - In an attribute's value, everything is escaped. The scheme of a URL isn't checked.
    - Elsewhere in a tag, a value must be `Markup`, or consist of names, as in `" open"`.
    - In a `script` or `style` element, a value must be `Markup` that doesn't end the element.

    A template that starts with an attribute, as in `t' id="{name}"'`, is part of a tag.

    Raises:
        ValueError: If a value can't be made safe in its place.
    """
    return _fill(template, lambda text, _: escape(text))


def xml(template: Template) -> Markup:
    """Like `html`, but leave quotation marks readable unless they would end an attribute.

    >>> name = "Ada's <b>"
    >>> xml(t"<text id='{name}'>{name}</text>")
    "<text id='Ada&#x27;s &lt;b&gt;'>Ada's &lt;b&gt;</text>"
    """
    return _fill(template, _escape_for_xml)


def join_html(parts: Iterable[str], separator: str = "") -> Markup:
    """Join fragments. Each part, and the separator, is escaped unless it is `Markup`."""
    return Markup(_as_markup(separator).join(map(_as_markup, parts)))


def _as_markup(text: str) -> str:
    return text if isinstance(text, Markup) else escape(text)


def _escape_for_xml(text: str, place: _Place) -> str:
    text = escape(text, quote=False)
    if place == "text":
        return text
    return text.replace(place, escape(place)).translate(_XML_ATTRIBUTE)


def _fill(template: Template, escaped: Callable[[str, _Place], str]) -> Markup:
    strings = template.strings
    pieces = [strings[0]]
    for field, place, following in zip(
        template.interpolations, _places(strings), strings[1:], strict=True
    ):
        value = convert(field.value, field.conversion)
        text = format(value, field.format_spec)
        is_markup = isinstance(value, Markup) and not field.format_spec
        if place in ('"', "'") or (place == "text" and not is_markup):
            text = escaped(text, place)
        elif problem := _problem_with(text, place, is_markup=is_markup):
            raise ValueError(f"Can't insert {{{field.expression}}} into this template. {problem}")
        pieces += text, following
    return Markup("".join(pieces))


def _problem_with(text: str, place: _Place, *, is_markup: bool) -> str:
    """Explain why a text can't be inserted as it is, or return "" if it can."""
    match place:
        case "unquoted":
            return "Put the attribute's value in quotation marks."
        case "tag" if not (is_markup or _NAMES.fullmatch(text)):
            return "Build the attribute with a template of its own."
        case "script" | "style" if not is_markup:
            return f"Nothing can be escaped in <{place}>, so wrap trusted code in Markup()."
        case "script" | "style" if re.search(f"</{place}", text, re.IGNORECASE):
            return f"It contains </{place}, which would end the element."
    return ""


@cache
def _places(strings: tuple[str, ...]) -> tuple[_Place, ...]:
    """Return the place of each value, given the literal strings around the values."""
    place: _Place = "tag" if _STARTS_WITH_ATTRIBUTE.match("{}".join(strings)) else "text"
    content: _Place = "text"  # what follows the tag that is open
    places = []
    for string in map(str.lower, strings[:-1]):
        position = 0
        while end := _END_OF_PLACE[place].search(string, position):
            token, position = end.group(), end.end()
            if token.startswith("<"):
                content = _CODE_ELEMENTS.get(token, "text")
            place = content if token == ">" else _place_in_tag(token)
        places.append(place)
    return tuple(places)


def _place_in_tag(token: str) -> _Place:
    """Return the place after a token that opens a tag, or that starts or ends a value in one."""
    if not token.startswith("="):
        return "tag"
    return _QUOTATION_MARKS.get(token[-1], "unquoted")
