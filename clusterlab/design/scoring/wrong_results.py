"""One wrong result, with the requests that caused it."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias

from clusterlab.core.history import Operation
from clusterlab.core.trace import Trace
from clusterlab.protocols.services.messages import Origin

if TYPE_CHECKING:
    from clusterlab.views.chapters import Script
    from clusterlab.views.cluster_view import ClusterView

Kind: TypeAlias = Literal["stale read", "lost write", "duplicated effect", "invalid result"]
KINDS: tuple[Kind, ...] = ("stale read", "lost write", "duplicated effect", "invalid result")
"""Only an `Audit` finds invalid results, because they break a rule of the application."""
NOT_REPLICATED = "not replicated"
LOST_UPDATE = "lost update"
LOST_JOB = "lost job"
MISSING_ELEMENT = "missing element"
MISSING_VALUE = "missing value"
MISSED_WRITE = "missed write"
REPEATED_WRITE = "repeated write"
REPEATED_EFFECT = "repeated effect"


class Request(NamedTuple):
    """A user's request. In a replay, `name` says what part it plays, such as "the write"."""

    origin: Origin
    operation: Operation
    name: str = ""


class Finding(NamedTuple):
    """What the checker knows about a wrong result."""

    kind: Kind
    explanation: str
    requests: tuple[Request, ...]
    """The requests that are known to be involved. The last one had the wrong result."""
    since_ms: float
    """The earliest time at which a cause can lie."""
    until_ms: float
    """When the result was certain to be wrong."""
    staleness_ms: float = 0.0
    cause: str = ""
    """See `WrongResult.cause`."""
    diagnosis: str = ""
    """The likely mistake and its fix, if an audit has evidence for one."""


@dataclass(frozen=True)
class WrongResult:
    """A stale read, a lost write or a duplicated effect in the run of a design."""

    finding: Finding
    """:meta private:"""
    _record: Callable[[Finding], Trace] = field(compare=False)

    @property
    def kind(self) -> Kind:
        """One of "stale read", "lost write", "duplicated effect" and "invalid result"."""
        return self.finding.kind

    @property
    def cause(self) -> str:
        """A name for what went wrong. Unlike `explanation`, it is never reworded.

        A stale read has "missed write". A lost write has "not replicated", "lost update", "lost
        job", "missing element" or "missing value". A duplicated effect has "repeated write" or
        "repeated effect". An invalid result names a rule of its challenge, such as "sold twice".
        """
        return self.finding.cause

    @property
    def explanation(self) -> str:
        """What went wrong, in a sentence."""
        return self.finding.explanation

    @property
    def operation(self) -> Operation:
        """The request that had the wrong result."""
        return self.finding.requests[-1].operation

    def trace(self) -> Trace:
        """Repeat the run, and return a trace of only the requests that caused this result."""
        return self._record(self.finding)

    def replay(self) -> "ClusterView":
        """Show that trace, with a caption for each step. In a script, print the result."""
        from clusterlab.design.scoring.replay_view import ReplayView  # noqa: PLC0415 - loads slowly
        from clusterlab.views.chapters import find_chapters  # noqa: PLC0415

        trace, chapters = captioned_trace(self)
        return ReplayView(trace, layout="tiers", chapters=find_chapters(trace, chapters))

    def __repr__(self) -> str:
        return f"{self.kind.capitalize()}: {self.explanation}"


def captioned_trace(wrong: WrongResult) -> "tuple[Trace, Script]":
    """Return the trace of a wrong result, and a chapter for each of its captions."""
    trace = wrong.trace()
    captions = trace.meta["captions"]
    return trace, [(lambda e, seq=seq: e.seq == seq, text) for seq, text in captions]
