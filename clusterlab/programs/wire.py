"""What the simulator and a program's process say to each other, and how it is framed.

The two take turns. The simulator sends one `Input`, and the process runs until the program waits
again. It then sends one `Output`, and does nothing until the next input.
"""

import pickle
from os import read, write  # imported by name, because a program's process replaces them in `os`
from typing import Any, Literal, NamedTuple

from clusterlab.core.history import Outcome

_HEADER_BYTES = 4
_READ_BYTES = 1 << 16


class Segment(NamedTuple):
    """A TCP segment. `seq`, `ack` and `window_end` count bytes from the start of the stream."""

    flag: Literal["SYN", "SYN-ACK", "ACK", "PROBE", "FIN", "RST"]
    src_port: int
    dst_port: int
    connection: tuple[int, int]
    """A random number from each end. They play the part of TCP's initial sequence numbers."""
    seq: int = 0
    ack: int = 0
    window_end: int = 0
    data: bytes = b""


class Datagram(NamedTuple):
    """A UDP datagram."""

    src_port: int
    dst_port: int
    data: bytes
    group: str = ""
    """The broadcast or multicast address, if the datagram was sent to one."""


class Boot(NamedTuple):
    """Starts the program in a new process."""

    name: str
    seed: int
    is_client: bool


class Packet(NamedTuple):
    """A segment or a datagram. `peer` is the sender of an input, and the receiver of an output."""

    peer: str
    content: Segment | Datagram


class Call(NamedTuple):
    """Asks the adapter to perform an operation, which is pickled."""

    client: str
    serial: int
    server: str
    operation: bytes
    description: str
    """The operation as text. Unlike its pickle, this is the same in every process."""

    def __repr__(self) -> str:
        return f"Call{self.client, self.serial, self.server, self.description}"


class Input(NamedTuple):
    """An event, with the time on the node's clock. The event None is the node's timer."""

    now_ms: int
    event: Boot | Packet | Call | None
    is_watched: bool = False
    """Whether to report which lines change the exposed state."""
    jumped_ms: int = 0
    """The part of `now_ms` that is due to setting the clock, rather than to passing time."""

    def __repr__(self) -> str:
        """Return the text whose hash is in stored traces."""
        return f"Input(now_ms={self.now_ms}, event={self.event!r}, is_watched={self.is_watched})"


class Answer(NamedTuple):
    """The outcome of a `Call`. `value` is the pickled result, or the pickled reason."""

    client: str
    serial: int
    outcome: Outcome
    value: bytes


class Output(NamedTuple):
    """Everything that a program did in response to one input."""

    packets: tuple[Packet, ...] = ()
    answers: tuple[Answer, ...] = ()
    wake_after_ms: int | None = None
    state: bytes | None = None
    """The pickled results of the adapter's `state` and `replica_state`, if they have changed."""
    crash: str = ""
    """The uncaught exception that ended the program."""
    refusal: str = ""
    """Why the program can't run in the simulator."""
    printed: str = ""
    changes: tuple[str, ...] = ()
    """For a watched input, the lines of the report on what changed the state."""


class Settings(NamedTuple):
    """What the first process needs in order to load a program."""

    adapter: bytes
    import_path: tuple[str, ...]
    members: tuple[str, ...]
    hosts: tuple[str, ...]
    speed: float
    step_limit_s: float


def send(fd: int, value: object) -> None:
    """Write one value."""
    data = pickle.dumps(value)
    remaining = memoryview(len(data).to_bytes(_HEADER_BYTES) + data)
    while remaining:
        remaining = remaining[write(fd, remaining) :]


def receive(fd: int) -> Any:
    """Read one value, or raise EOFError. The two sides take turns, so no second value follows."""
    data = bytearray()
    while len(data) < _HEADER_BYTES + int.from_bytes(data[:_HEADER_BYTES]):
        if not (chunk := read(fd, _READ_BYTES)):
            raise EOFError
        data += chunk
    return pickle.loads(data[_HEADER_BYTES:])
