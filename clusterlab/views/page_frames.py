"""What the site's practice page shows, as HTML that `views/js/practice.js` only has to insert.

A frame is one form. A button sends its `data-action` and the form's values to an `Activity`, which
then returns the next frame. `views/css/practice.css` styles the classes that start with `pr-`.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any, Literal, NamedTuple, TypeAlias
from zlib import crc32

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.workspace.lab_list import listed_labs

Values: TypeAlias = Mapping[str, Sequence[str]]
"""The values of a form's fields by name. A group of checkboxes can have several."""
LONG_TITLE = 150


@dataclass(frozen=True)
class Frame:
    """One screen. The page replaces only those of the four HTML regions that have changed."""

    title: str
    identity: str
    """Tells this frame from the others that could be shown at this step."""
    head: Markup
    text: Markup = Markup()
    form: Markup = Markup()
    result: Markup = Markup()
    layout: Literal["card", "bench"] = "card"
    """A bench has an editor beside the text."""
    announcement: str = ""
    """What a screen reader says if the frame appears without moving the focus."""
    is_over: bool = False
    needs_history: bool = True
    """Whether the next step depends on the earlier ones."""
    board: Mapping[str, Any] | None = None
    """The state of a bench's editor."""

    @property
    def id(self) -> int:
        """A checksum of `identity`."""
        return crc32(self.identity.encode(errors="replace"))

    def as_json(self) -> dict[str, Any]:
        """Return the frame for the page."""
        fields = {name: value for name, value in vars(self).items() if name != "identity"}
        linked = {name: _link_labs(fields[name]) for name in ("text", "result")}
        return {**fields, **linked, "id": self.id}


class Visit(NamedTuple):
    """What an activity gets from its page."""

    name: str
    """The topic or the challenge in the URL, or ""."""
    options: Mapping[str, str]
    seed: str
    clock: Callable[[], float]
    """Returns the seconds that the visitor has spent on all frames so far."""
    report: Callable[[str], object]
    """Shows what a long step is doing."""


class Activity:
    """An interview, a series of problems or a challenge.

    The same visit, progress and steps must lead to the same frames, because an activity is restored
    by repeating its steps.
    """

    def frame(self) -> Frame:
        """Return the current frame."""
        raise NotImplementedError

    def still_fits(self, action: str) -> bool:  # noqa: ARG002 - used by subclasses
        """Whether a stored action keeps its meaning, although an update has changed its frame."""
        return False

    def act(self, action: str, values: Values) -> None:
        """Handle a button. Raise ScenarioError, and change nothing, if the values aren't usable."""
        raise NotImplementedError

    def view(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Answer a request for a replay or an animation, which doesn't change the frame."""
        raise NotImplementedError


def value_of(values: Values, name: str) -> str:
    """Return the text of a field, or "" if it has none."""
    return next(iter(values.get(name, ())), "")


# --- HTML. Arguments are plain text, unless they are called `content`. ---


def head(kicker: str, title: str, *content: Markup) -> Markup:
    """Return a frame's title, below a row with a way back, a label and some tools."""
    back = html(t'<a class="pl-button pl-quiet pr-back" href="#/"><span>Overview</span></a>')
    return html(
        t'<div class="pr-bar">{back}<p class="pr-kicker">{kicker}</p>'
        t'<div class="pr-tools">{join_html(content)}</div></div>'
        t'<h1 tabindex="-1"{" data-long" if len(title) > LONG_TITLE else ""}>{title}</h1>'
    )


def clock(left_s: float | None, *, is_running: bool = True) -> Markup:
    """Return the remaining time, which the page fills in and counts down."""
    if left_s is None:
        return Markup()
    return html(
        t'<span class="pr-clock" role="timer" data-left-s="{left_s:.1f}" data-late="Time is up"'
        t"{' data-running' if is_running else ''}></span>"
    )


def button(action: str, text: str, style: str = "") -> Markup:
    """Return a button. The Enter key presses the one with the style `pl-primary`."""
    kind = "submit" if style == "pl-primary" else "button"
    return html(
        t'<button type="{kind}" class="pl-button {style}" data-action="{action}">{text}</button>'
    )


def link(url: str, text: str, style: str = "") -> Markup:
    """Return a link that looks like a button."""
    return html(t'<a class="pl-button {style}" href="{url}">{text}</a>')


def ending(again: str) -> Markup:
    """Return the buttons below a summary. The page handles `again` by starting over."""
    return actions(button("again", again, "pl-primary"), link("#/", "Back to the overview"))


def actions(*content: Markup) -> Markup:
    """Return a row of buttons."""
    return html(t'<div class="pl-actions">{join_html(content)}</div>')


def paragraphs(*texts: str, style: str = "") -> Markup:
    """Return a paragraph for each text that isn't empty."""
    return join_html(html(t'<p class="{style}">{text}</p>') for text in texts if text)


def bullets(texts: Iterable[str]) -> Markup:
    """Return a list, or "" if it would be empty."""
    items = join_html(html(t"<li>{text}</li>") for text in texts)
    return items and html(t"<ul>{items}</ul>")


def folded(title: str, content: Markup, *, is_open: bool = False) -> Markup:
    """Return a section that a click opens."""
    state = " open" if is_open else ""
    return html(t"<details{state}><summary>{title}</summary>{content}</details>")


def scrollable(label: str, content: Markup) -> Markup:
    """Wrap a figure or a table that may be wider than a phone."""
    return html(
        t'<div class="pr-figure" tabindex="0" role="group" aria-label="{label}">{content}</div>'
    )


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> Markup:
    """Return a table whose first column names the rows."""

    def heading(scope: str, text: str) -> Markup:
        return html(t'<th scope="{scope}">{text}</th>') if text else html(t"<td></td>")

    def row(name: str, *texts: str) -> Markup:
        cells = join_html(html(t"<td>{text}</td>") for text in texts)
        return html(t"<tr>{heading('row', name)}{cells}</tr>")

    titles = join_html(heading("col", title) for title in header)
    body = join_html(row(*texts) for texts in rows)
    return scrollable("Table", html(t"<table><thead><tr>{titles}</tr></thead>{body}</table>"))


def notes(label: str, placeholder: str = "") -> Markup:
    """Return the field `text`, for several lines."""
    return html(
        t'<label class="pr-field"><b>{label}</b><textarea name="text" rows="5" '
        t'placeholder="{placeholder}" data-focus></textarea></label>'
    )


def options(
    legend: str, name: str, labels: Iterable[str], *, kind: str = "checkbox", style: str = ""
) -> Markup:
    """Return checkboxes or radio buttons, whose values are their positions."""
    boxes = join_html(
        html(t'<label><input type="{kind}" name="{name}" value="{at}"><span>{label}</span></label>')
        for at, label in enumerate(labels)
    )
    return boxes and (
        html(t'<fieldset class="pr-options {style}"><legend>{legend}</legend>{boxes}</fieldset>')
    )


def checked(values: Values, name: str, count: int) -> list[int]:
    """Return the positions of the chosen `options`."""
    return [at for at in range(count) if str(at) in values.get(name, ())]


@cache
def _lab_pages() -> dict[str, str]:
    return {lab.number: f"{lab.path.stem}.html" for lab in listed_labs()}


def _link_labs(content: str) -> str:
    """Turn each mention of a lab into a link to its page."""

    def linked(match: re.Match[str]) -> str:
        url = _lab_pages().get(match[1])
        return html(t'<a href="{url}">{match[0]}</a>') if url else match[0]

    return re.sub(r"(?s)<pre.*?</pre>|<[^>]*>|\b[Ll]ab (\d\d)\b", linked, content)
