"""The messages between a leader and its workers, in addition to `Work` and `Done`."""

from clusterlab.core.node import Message
from clusterlab.protocols.computing.word_count import Counts


class Alive(Message):
    """A worker's heartbeat, which also reports whether the worker is idle."""

    idle: bool


class Fetch(Message):
    """The leader's request for a finished piece's counts."""

    piece: int


class Fetched(Message):
    """The reply to `Fetch`. `counts` is None if the worker has no result for the piece."""

    piece: int
    counts: Counts | None
