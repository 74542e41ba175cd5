"""Lease-based access to a shared disk, and why a process pause makes it unsafe.

Sources: Gray and Cheriton, "Leases" (1989), and Kleppmann, "How to do distributed locking" (2016).
The `split-brain-lease-pause` experiment reproduces Kleppmann's diagram: the lock holder checks its
lease, is paused until after the lease expires, and then completes its write.

These servers don't try to detect each other's failures. A server mounts the disk when the lock
service grants it the lock, and stops accepting requests when its own clock shows that the lease has
expired. But it can't recall a write that is already in flight. Between the lease check and the disk
write, the process can always pause or the message can be delayed. Checking the lease again only
narrows this window. To close the window, the disk itself has to check a fencing token.
"""

from typing import Any

from clusterlab.core.display import draw
from clusterlab.core.node import Node, NodeId, volatile
from clusterlab.protocols.client import NotLeader, Request
from clusterlab.protocols.lock_service import LockClient, LockService
from clusterlab.protocols.records import PRIMARY
from clusterlab.protocols.shared_storage import DiskServer, DiskSilent, Storage

__all__ = ["Leased"]


class Leased(LockClient, DiskServer):
    """A server in a pair where only the lock holder may use the shared disk.

    >>> [node.id for node in Leased.with_disk()]
    ['n1', 'n2', 'lock', 'disk']
    """

    _retried: tuple[int, bool, int] | None = volatile(None)  # the last disk request that timed out

    @classmethod
    def with_disk(cls, storage: type[Storage] = Storage, **options: Any) -> list[Node]:
        """Create servers n1 and n2, their lock service and their shared disk."""
        return [*cls.pair(**options), LockService("lock"), storage("disk")]

    def on_start(self) -> None:
        """Open a session with the lock service, in order to compete for the lock."""
        super().on_start()
        self.open_session()

    def locked(self, token: int) -> None:
        """Mount the disk with the new fencing token. If the token is unchanged, resume serving."""
        if self.image == token:  # the session recovered, and no other server held the lock
            self.serve()
        else:
            self.mount(token)

    def serve(self) -> None:
        """Start serving, unless the lease expired while the disk was being mounted."""
        if self.has_lease():
            super().serve()

    def unlocked(self) -> None:
        """Stop accepting requests. Writes that were already sent to the disk can't be recalled."""
        self.unmount()

    def on_disk_silent(self, t: DiskSilent) -> None:
        """Retry a disk request once. Then give up the lock, as the partner may reach the disk."""
        request = (self.epoch, self.mounting, self.written)
        if request == self._retried:
            self._retried = None
            self.give_up_lock()
        else:
            self._retried = request
            super().on_disk_silent(t)

    def on_request(self, src: NodeId, m: Request) -> None:
        """Check the lease, and accept the request only if the lease is still valid."""
        if self.role == PRIMARY and not self.has_lease():
            self.send(src, NotLeader(m.serial, self.partner))
        else:
            super().on_request(src, m)

    def drawing(self) -> list[draw.Figure]:
        holder = None if self.token is None else self.id
        return [*super().drawing(), draw.Lease("lease", holder, self.token, self.until_ms)]
