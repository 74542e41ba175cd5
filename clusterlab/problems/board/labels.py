"""The words around a server's state: its name, as in `S1`, and its note, as in `(leader, down)`."""

import re
from dataclasses import dataclass

NOUN = r"(?:server|node|replica|peer|follower|machine|acceptor)"
"""The words for a server."""

# --- Names ---

NAME = re.compile(
    r"(?i)\([a-z]\)|[a-z0-9][.)](?!\S)|\(\d\)(?! *\()|\d+(?=:(?!\d))"  # as in a numbered list
    r"|(?:old|new) leader"
    rf"|(?:{NOUN}|log) (?:\d+|[a-z])\b|[a-z]+ (?:\d+|[a-z])(?=:)"  # Server 1, or Site A:
    r"|[^\W\d_]+(?:[-_]?\d+|[-_][a-z])?(?![^\W_])"  # S1, node-1 or Ada
)
NOT_A_NAME = re.compile(
    rf"(?i){NOUN}s?$|logs?$|others|rest$|all$|.*(?:term|index|commit|vote|quorum|majority)"
    r"|entry|slot|step|round|time|figure|propos|learner|client"
)
"""Words that label a title, a group of servers or another kind of fact."""
SERVER_STEM = "server"
_FITS_ANY_CLUSTER = re.compile(r"(?i)|n\d|l|(?:\w+ )?leader")
_NUMBER_OR_LETTER = re.compile(r"(?i)\d+$|(?<![a-z])[a-z]\)?$")
_MEANS_SERVER = re.compile(rf"(?i){NOUN}|[afs]|")


def stem_of(name: str) -> str | None:
    """Return what the names of a cluster share, or None for a name that fits any cluster.

    >>> [stem_of(name) for name in ("S1", "Node B", "db2", "Ada", "Leader")]
    ['server', 'server', 'db', 'any word', None]
    """
    if _FITS_ANY_CLUSTER.fullmatch(name):
        return None
    if not _NUMBER_OR_LETTER.search(name):
        return "any word"
    stem = _NUMBER_OR_LETTER.sub("", name).strip("( _-")
    return SERVER_STEM if _MEANS_SERVER.fullmatch(stem) else stem.lower()


# --- Notes ---

_DOWN = r"down|crashed|dead|failed|offline"
_UP = r"up|alive"
_ROLE = r"(?:(?:old|new|former|current) )?leader|follower|candidate|(?:for |of |in )?term \d+"
_STATUS = rf"(?:(?:now )?(?:{_DOWN}|{_UP})|{_ROLE})\b"
_STATUSES = rf"{_STATUS}(?:[ ,]+{_STATUS})*"
NOTE = re.compile(
    r"(?i)[\t|,;]? *(?:<-+|←|#|[-–—])? *"  # a cell's border, an arrow, a comment sign or a dash
    rf"(?:[(\[]{_STATUSES}[)\]]|\b{_STATUSES}(?= *[:\t|,;]| *$|  )|for term \d+)"
)
"""As in `(leader, down)`, `<- down`, or a table's cell that says `down`."""
REMARK = re.compile(
    rf"(?i)(?P<names>[\w, ]+?) (?:is|are|has|have) (?:the )?(?P<note>{_STATUSES})\.?"
)
"""A note on a line of its own, as in `S1 and S2 are down`."""


@dataclass(frozen=True)
class Note:
    """All that was said about a server besides its state. It may contradict itself."""

    words: str = ""
    """In lower case."""

    def extended(self, words: str) -> Note:
        """Return a note that also has these words."""
        return Note(f"{self.words} {words.lower()}")

    @property
    def says_down(self) -> bool:
        """Whether the server is called down."""
        return re.search(_DOWN, self.words) is not None

    @property
    def says_up(self) -> bool:
        """Whether the server is called up."""
        return re.search(_UP, self.words) is not None

    @property
    def says_non_leader(self) -> bool:
        """Whether the server is called a follower or a candidate."""
        return re.search("follower|candidate", self.words) is not None

    @property
    def terms(self) -> list[int]:
        """The terms that the note mentions."""
        return [int(digits) for digits in re.findall(r"term (\d+)", self.words)]
