"""The client of the file system, which splits a file into chunks and transfers one at a time.

Source: Ghemawat, Gobioff and Leung, "The Google File System" (2003), sections 2.4 and 2.7.

As in the paper, an operation on several chunks isn't atomic, and a read that overlaps a write may
return either value. Unlike in the paper, the client doesn't cache locations, so a read never misses
a write that was acknowledged before the read began.
"""

from typing import Self

from clusterlab.core.node import Message, NodeId, volatile
from clusterlab.core.spec import Get, Put
from clusterlab.protocols.client import BaseClient
from clusterlab.protocols.storage.messages import (
    Chunk,
    ChunkData,
    ChunkWritten,
    Locate,
    Location,
    ReadChunk,
    WriteChunk,
)

CHUNK_SIZE = 16
"""The characters in a chunk. A file ends with its first shorter chunk, which may be empty."""
FILE_SIZE_MAX = 400


class FileClient(BaseClient):
    """A client that writes a file with `Put(name, text)` and reads it with `Get(name)`.

    `servers` contains only the metadata server. `BaseClient` describes the other arguments.
    """

    retry_ms: int = 300

    parts: tuple[str, ...] = volatile(())  # the chunks that this operation has transferred

    @classmethod
    def for_servers(cls, name: NodeId, servers: tuple[NodeId, ...]) -> Self:
        """Create a client for a cluster whose first server is the metadata server."""
        return cls(name, servers=servers[:1])

    def begin(self, operation: Message) -> None:
        """Start an operation at the file's first chunk."""
        self.parts = ()
        super().begin(operation)

    def send_current_request(self) -> None:
        """Ask where the next chunk is, or reject an operation that a file doesn't support."""
        match self.operation:
            case Put(value=text) if not isinstance(text, str) or len(text) > FILE_SIZE_MAX:
                self.reject(self.serial, f"a file is a string of up to {FILE_SIZE_MAX} characters")
            case Put() | Get():
                super().send_current_request()
            case _:
                self.reject(self.serial, "a file system supports only Put and Get")

    def make_request(self, serial: int, operation: Message) -> Message:
        """Return the request for the location of the next chunk."""
        return Locate(serial, self.next_chunk(), for_write=isinstance(operation, Put))

    def next_chunk(self) -> Chunk:
        """Return the name of the chunk that is being transferred."""
        assert isinstance(self.operation, Put | Get)
        return f"{self.operation.key}.{len(self.parts)}"

    def next_part(self) -> str:
        """Return the text that belongs in the chunk that is being written."""
        assert isinstance(self.operation, Put)
        return str(self.operation.value[len(self.parts) * CHUNK_SIZE :][:CHUNK_SIZE])

    def is_awaited(self, m: Location | ChunkData | ChunkWritten) -> bool:
        """Return whether a reply is for the current operation and chunk."""
        return bool(self.operation) and (m.serial, m.chunk) == (self.serial, self.next_chunk())

    def on_location(self, src: NodeId, m: Location) -> None:
        """Send a write to the primary, or a read to any replica."""
        if not self.is_awaited(m):
            return
        if isinstance(self.operation, Put):
            self.send(m.servers[0], WriteChunk(m.serial, m.chunk, m.version, self.next_part()))
        elif m.version == 0:
            self.advance(None)
        else:
            self.send(self.choose(m.servers), ReadChunk(m.serial, m.chunk, m.version))

    def on_chunk_written(self, src: NodeId, m: ChunkWritten) -> None:
        """Go on to write the next chunk."""
        if self.is_awaited(m):
            self.advance(self.next_part())

    def on_chunk_data(self, src: NodeId, m: ChunkData) -> None:
        """Go on to read the next chunk."""
        if self.is_awaited(m):
            self.advance(m.data)

    def advance(self, part: str | None) -> None:
        """Record a transferred chunk, and finish if it was the last. None is a missing chunk."""
        if part is not None:
            self.parts += (part,)
        if part is not None and len(part) == CHUNK_SIZE:
            self.send_current_request()
        elif isinstance(self.operation, Get) and self.parts:
            self.end("ok", "".join(self.parts))
        else:
            self.end("ok", None)
