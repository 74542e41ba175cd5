"""PBFT's messages and timers. A handler is given each message's sender, so no field names it."""

from functools import lru_cache
from hashlib import sha256
from typing import Any, NamedTuple

from clusterlab.core.display.sentences import name_operation
from clusterlab.core.message import Tag
from clusterlab.core.node import Message, Timer
from clusterlab.protocols.byzantine.signatures import Signed


@lru_cache(maxsize=1024)
def digest(request: Signed | None) -> str:
    """Return a short hash of a client's request, prefixed with the client's name.

    The hash is truncated to keep messages readable. A real system needs all 256 bits.
    """
    return "null" if request is None else f"{request.signer}-{short_hash(request)}"


def short_hash(value: Any) -> str:
    """Return the first digits of a value's SHA-256 hash."""
    return sha256(repr(value).encode(errors="replace")).hexdigest()[:6]


def name_request(request: Signed | None) -> str:
    """Return a name for a request, such as `alice's x=1`."""
    if request is None:
        return "a no-op"
    return f"{request.signer}'s {name_operation(request.message.operation)}"


def _name_digest(text: str) -> str:
    return "a no-op" if text == digest(None) else f"{text.rpartition('-')[0] or text}'s request"


def _position(m: PrePrepare | Prepare | Commit) -> str:
    return f"number {m.seq}{_in_view(m)}"


def _in_view(m: PrePrepare | Prepare | Commit) -> str:
    return f" in view {m.view}" if m.view else ""


class Forward(Message, says=lambda m: f"Please give {name_request(m.request)} a number"):
    """Backup to primary: a signed request that a client has sent to the backup (§4.1)."""

    request: Signed


class Reply(Message, says=lambda m: "Done" if m.result is None else f"The result is {m.result}"):
    """Replica to client: the result of a request, and the current view (§4.1)."""

    serial: int
    result: Any
    view: int = 0

    def tag_in_views(self) -> Tag:
        return Tag("Done", ...) if self.result is None else Tag("Answer", self.result)


class PrePrepare(
    Message, says=lambda m: f"Number {m.seq} is {name_request(m.request)}{_in_view(m)}"
):
    """Primary to backups: assigns a sequence number to a signed request (§4.2).

    A request of None does nothing. It fills a gap after a view change.
    """

    view: int
    seq: int
    request: Signed | None

    @property
    def digest(self) -> str:
        """The digest by which the votes refer to the request."""
        return digest(self.request)

    def tag_in_views(self) -> Tag:
        operation = self.request.message.operation if self.request else "no-op"
        return Tag("Pre-prepare", operation, _position(self))


class Prepare(Message, says=lambda m: f"I vote for {_name_digest(m.digest)} as {_position(m)}"):
    """Backup to all replicas: the sender has accepted this assignment (§4.2)."""

    view: int
    seq: int
    digest: str

    def tag_in_views(self) -> Tag:
        return Tag("Prepare", _name_digest(self.digest), _position(self))


class Commit(
    Message, says=lambda m: f"I have seen a quorum for {_name_digest(m.digest)} as {_position(m)}"
):
    """Replica to all replicas: the sender knows that a quorum has accepted it (§4.2)."""

    view: int
    seq: int
    digest: str

    def tag_in_views(self) -> Tag:
        return Tag("Commit", _name_digest(self.digest), _position(self))


class Checkpoint(Message, says="I've executed everything up to number {seq}"):
    """Replica to all replicas: the digest of the first `seq` executed requests (§4.3)."""

    seq: int
    digest: str


class Certificate(NamedTuple):
    """The proof that a request was prepared: a signed PrePrepare and the matching Prepares."""

    pre_prepare: Signed
    prepares: tuple[Signed, ...]


class ViewChange(Message, says="Let's move to view {view}"):
    """Replica to all replicas: the sender has left all earlier views (§4.4).

    It includes the signed Checkpoint messages of its stable checkpoint, and a certificate for each
    later request that it has prepared.
    """

    view: int
    checkpoint: tuple[Signed, ...] = ()
    prepared: tuple[Certificate, ...] = ()


class NewView(Message, says="View {view} begins. Here is a quorum that asked for it"):
    """New primary to backups: a quorum of ViewChanges, and the resulting PrePrepares (§4.4)."""

    view: int
    view_changes: tuple[Signed, ...]
    pre_prepares: tuple[Signed, ...]


class Status(Message, says="I'm stuck after number {executed} in view {view}"):
    """Replica to all replicas: the sender is stuck, and asks for the messages that it may lack."""

    view: int
    is_active: bool
    stable: int
    executed: int
    committed: frozenset[int]


class StateTransfer(Message, says="Here are the requests up to my checkpoint"):
    """The requests up to a stable checkpoint, and the proof of that checkpoint (§4.3)."""

    checkpoint: tuple[Signed, ...]
    executed: tuple[Signed | None, ...]


class ViewTimeout(Timer, says="Give up on the primary"):
    """A request or a view change has taken too long."""


class StatusDue(Timer, says="Ask for lost messages"):
    """It is time to check whether this replica is stuck."""
