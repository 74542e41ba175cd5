"""One stripe with a parity block, spread over several servers, and the node that repairs it.

Source: Patterson, Gibson and Katz, "A Case for Redundant Arrays of Inexpensive Disks (RAID)"
(1988), level 4. The parity block is the XOR of the data blocks, so the stripe survives the loss of
any one block. The stripe is never updated.

To make lost data easy to cause, a crash of a block server stands for a failed disk: the server
restarts without its block.
"""

from functools import reduce
from typing import Any

from clusterlab.core.display import draw
from clusterlab.core.errors import BadValue
from clusterlab.core.node import Message, Node, NodeId, Timer, durable, volatile

WORDS = (b"keep", b"your", b"data", b"safe", b"from", b"disk", b"loss")


def xor(first: bytes, second: bytes) -> bytes:
    """Return the bytewise XOR of two blocks of the same length.

    >>> parity = xor(b"cat", b"dog")
    >>> xor(parity, b"dog")
    b'cat'
    """
    if not {type(first), type(second)} <= {bytes, bytearray}:
        kinds = f"{type(first).__name__} and {type(second).__name__}"
        raise BadValue(f"xor needs two blocks of bytes, such as b'cat', but got {kinds}.")
    if len(first) != len(second):
        sizes = f"{len(first)} and {len(second)} bytes"
        raise BadValue(f"xor needs two blocks of the same length, but got {sizes}.")
    return bytes(a ^ b for a, b in zip(first, second, strict=True))


class ReadBlock(Message):
    """Repairer to block server: send your block."""


class Block(Message):
    """A server's block, or None if it has none. The repairer sends a rebuilt block this way too."""

    data: bytes | None


class ScanDue(Timer):
    """Fires when it is time to read the stripe again."""


def _label(block: bytes) -> str:
    """Show a block as text if it consists of letters, and otherwise in hexadecimal."""
    return block.decode() if block.isalpha() else block.hex()


class BlockServer(Node):
    """A server with one block, which it loses when it crashes.

    Args:
        original: The block that the server has at the start.
    """

    original: bytes

    has_started: bool = durable(False)
    block: bytes | None = volatile(None)

    def on_start(self) -> None:
        """Load the original block, but only the first time."""
        if not self.has_started:
            self.has_started, self.block = True, self.original

    def on_read_block(self, src: NodeId, m: ReadBlock) -> None:
        """Send the block."""
        self.send(src, Block(self.block))

    def on_block(self, src: NodeId, m: Block) -> None:
        """Store a rebuilt block."""
        self.block = m.data

    def status(self) -> dict[str, Any]:
        return {"role": "server", "epoch": 0, "label": "" if self.block else "empty"}

    def drawing(self) -> list[draw.Figure]:
        items = [draw.Item(_label(self.block), group=self.id)] if self.block else []
        return [draw.Items("block", items)]


class Repairer(Node):
    """A node that keeps reading a stripe, and rebuilds a block that is missing.

    Args:
        servers: The IDs of the block servers, with the parity block last.
        scan_ms: How often to read the stripe.
    """

    servers: tuple[NodeId, ...]
    scan_ms: int = 400

    replies: dict[NodeId, bytes | None] = volatile({})  # since the last scan
    stripe: tuple[bytes | None, ...] = volatile(())  # the result of the last scan
    rebuilt: NodeId | None = volatile(None)

    @classmethod
    def group(cls, size: int = 5, **options: Any) -> list[Node]:
        """Create the node `raid` and `size` block servers: d0, d1, ... and p, for parity."""
        if not 1 < size <= len(WORDS) + 1:
            raise BadValue(f"A stripe needs 2 to {len(WORDS) + 1} servers, but the size is {size}.")
        blocks = {f"d{n}": word for n, word in enumerate(WORDS[: size - 1])}
        blocks["p"] = reduce(xor, blocks.values())
        servers = (BlockServer(name, original=block) for name, block in blocks.items())
        return [cls("raid", servers=tuple(blocks), **options), *servers]

    def on_start(self) -> None:
        """Ask every server for its block."""
        self.replies = {}
        self.broadcast(ReadBlock(), self.servers)
        self.set_timer(ScanDue(), self.scan_ms)

    def on_block(self, src: NodeId, m: Block) -> None:
        """Record a server's reply."""
        self.replies[src] = m.data

    def on_scan_due(self, t: ScanDue) -> None:
        """Rebuild the block if exactly one is missing, and start the next scan."""
        blocks = [self.replies.get(server) for server in self.servers]
        self.rebuilt = None
        if blocks.count(None) == 1:
            lost = blocks.index(None)
            block = blocks[lost] = bytes(self.rebuild(list(blocks)))
            self.rebuilt = self.servers[lost]
            self.store(self.rebuilt, block)
        self.stripe = tuple(blocks)
        self.on_start()

    def store(self, server: NodeId, block: bytes) -> None:
        """Send a rebuilt block to its server, if that server is back with an empty disk."""
        if server in self.replies:
            self.send(server, Block(block))

    def rebuild(self, blocks: list[bytes | None]) -> bytes:
        """Return the one block of a stripe that is None."""
        return reduce(xor, (block for block in blocks if block is not None))

    def status(self) -> dict[str, Any]:
        missing = self.stripe.count(None)
        label = f"{missing} missing" if missing else f"rebuilt {self.rebuilt}"
        return {"role": "repairer", "epoch": 0, "label": label if missing or self.rebuilt else ""}

    def drawing(self) -> list[draw.Figure]:
        items = []
        for server, block in zip(self.servers, self.stripe, strict=False):
            if block is None:
                items.append(draw.Item("?", "stopping", note=server))
            else:
                note = "rebuilt" if server == self.rebuilt else ""
                items.append(draw.Item(_label(block), group=server, note=note))
        return [draw.Items("stripe", items)]
