"""The rows into which `grammar.py` reads a position, and how each protocol writes them."""

import re
import textwrap
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Literal
from urllib.parse import urlencode

from clusterlab.core.errors import ScenarioError
from clusterlab.problems.board.labels import (
    Note,
)

PAGE = "board.html"
SERVERS_MAX = 7
TERM_MAX = 99
BLANK = r"(?:[-–—_∅⊥]+|(?:empty(?: log)?|no entries|none|nothing|null|nil|n/a)\b)"
"""An empty log, or an empty cell."""

type Layout = Literal["brackets", "list", "lines", "table"]
"""How rows were given: each in brackets, as arguments or on one line, on a line each, or in the
cells of a table. The later ones are more likely to have been pasted with their row numbers."""


@dataclass(frozen=True, kw_only=True)
class Row:
    """What was typed for one server."""

    name: str
    line: str = ""
    """The whole line, which an error quotes."""
    state: str = ""
    """The log or the vote. Each empty cell has become `_`."""
    note: Note = field(default_factory=Note)

    @property
    def is_down(self) -> bool:
        """Whether the note says that the server is down."""
        return self.note.says_down

    @property
    def role(self) -> str:
        """Either "leader", "old leader" or nothing. Any server can be a follower or a candidate."""
        words = f"{self.name.lower()} {self.note.words}"
        if re.search("(old|former) leader", words):
            return "old leader"
        return "leader" if "leader" in words else ""

    @property
    def numbers(self) -> list[int]:
        """The numbers in the state, with 0 for each dash."""
        return [int(digits or 0) for digits in re.findall(r"(\d{1,9})|[-–—]", self.state)]

    @property
    def term(self) -> int | None:
        """The term in which the note says that the server leads."""
        return next(iter(self.note.terms), None)


@dataclass(frozen=True, kw_only=True)
class Notation:
    """How the rows of one protocol are written."""

    noun: str
    """The word for a server, such as "acceptor"."""
    state: str
    """The word for its state, such as "vote"."""
    letter: str
    """The start of a name that the board makes up."""
    form: str
    """Says what to type."""
    keyword: re.Pattern[str]
    """Matches a word that starts a state, and so isn't a name."""
    is_header: Callable[[str], object]
    may_be_numbered: Callable[[list[list[int]], Layout, str], bool]
    """Given each unnamed row's numbers and the header, whether the first may name the row."""

    def refusal(self, line: str, reason: str = "") -> ScenarioError:
        """Return an error that quotes a line, and shows the form."""
        quoted = textwrap.shorten(line, 80, placeholder=" …")
        message = f"The board can't read “{quoted}”. {reason} {self.form}"
        return ScenarioError(" ".join(message.split()))


def link_to(protocol: str, *rows: str) -> str:
    """Return the address of a position on the site, relative to the site's root."""
    return PAGE + "#" + urlencode({protocol: "\n".join(rows)})


def is_counting(numbers: Sequence[int]) -> bool:
    """Whether there are several numbers, and each is one more than the one before it."""
    return len(numbers) > 1 and all(second == first + 1 for first, second in pairwise(numbers))
