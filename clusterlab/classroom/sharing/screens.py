"""The projector's page and the teacher's own page. Neither counts as a guest."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from clusterlab.classroom.sharing.codes import Access
from clusterlab.classroom.sharing.scene import Page, encode
from clusterlab.core.display.markup import Markup


def qr_svg(link: str) -> Markup:
    """Return the link as a QR code."""
    import segno  # noqa: PLC0415 - JupyterLite imports this module, but lacks the library

    # The lowest level of error correction gives the largest squares, and a screen has no smudges.
    return Markup(segno.make(link, error="l").svg_inline(border=4, light="white", omitsize=True))


@dataclass
class Screen:
    """An open page."""

    may_control: bool
    """Whether the page was opened with the teacher's link."""
    is_private: bool
    """Whether the page gets the notes, the answer and the votes of an open poll."""
    state: dict[str, Any] = field(default_factory=dict)
    """What the page has been sent."""


class Screens:
    """Keeps a room's screens up to date."""

    def __init__(self) -> None:
        self.open: dict[Page, Screen] = {}
        self.teacher_link = self.qr_link = ""
        self.access = Access()
        self.other_links: list[str] = []
        """The guests' link with this machine's other addresses, each with its adapter's name."""
        self.warnings: list[str] = []
        """What the private page tells the teacher about the room or the lecture."""
        self.is_blank = False
        self.join: dict[str, Any] = {}
        """The guests' link and its QR code."""
        self.slide: dict[str, Any] = {}
        """`heading` and `caption` as text, `body` and `close_up` as HTML, and layout hints."""
        self.lecture: dict[str, Any] | None = None
        """The notes and the schedule, during a lecture."""
        self.on_step: Callable[[Mapping[str, Any]], None] | None = None
        """Receives the commands that move through a lecture."""

    def update(self, public: Mapping[str, Any], tally: object) -> None:
        """Send each page whatever has changed. Only private pages get the tally and the notes."""
        for page, screen in self.open.items():
            private = {"lecture": self.lecture, "tally": tally, "warnings": list(self.warnings)}
            state = {
                **public,
                "slide": self.slide,
                "join": self.join,
                "controls": screen.may_control,
                "steps": self.on_step is not None,
                "blank": self.is_blank,
                **(private if screen.is_private else {}),
            }
            changes = {key: new for key, new in state.items() if screen.state.get(key, ...) != new}
            if changes:
                screen.state = state
                page(encode({"type": "screen", **changes}))
