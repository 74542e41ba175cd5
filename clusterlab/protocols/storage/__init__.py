"""Distributed storage: a file system in the style of GFS, XOR parity and client caches.

| subject | module |
|---|---|
| The file system's messages, and the path of a write | `messages` |
| Versions, leases, failure detection and re-replication | `metadata` |
| Storing and copying replicas | `chunk_server` |
| Splitting a file into chunks | `client` |
| Racks, copysets and the probability of data loss | `placement` |
| A stripe whose lost blocks are rebuilt from parity | `parity` |
| Caches with a time to live, callbacks or leases | `caching` |
"""

from clusterlab.protocols.storage.caching import CachingClient, FileServer
from clusterlab.protocols.storage.chunk_server import ChunkServer
from clusterlab.protocols.storage.client import FileClient
from clusterlab.protocols.storage.metadata import MetadataServer
from clusterlab.protocols.storage.parity import BlockServer, Repairer, xor
from clusterlab.protocols.storage.placement import across_racks, copysets, loss_probability

__all__ = [
    "BlockServer",
    "CachingClient",
    "ChunkServer",
    "FileClient",
    "FileServer",
    "MetadataServer",
    "Repairer",
    "across_racks",
    "copysets",
    "loss_probability",
    "xor",
]
