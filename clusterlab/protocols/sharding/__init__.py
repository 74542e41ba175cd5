"""A sharded store: keys hash to slots, and slots can move between servers.

| Module | Contents |
|---|---|
| `slots` | Mapping keys to slots, and planning a rebalance |
| `server` | A server that can hand off its slots |
| `mover` | The controller that migrates slots one at a time |
| `client` | A client that caches the location of each slot |
| `buggy_servers` | Servers with common migration bugs |
| `hot_keys` | Splitting a hot key across servers |

Each server here represents a whole replica group. In production, that group would run its own
instance of Raft (labs 15 and 16).

Sources: lab 5 of MIT 6.5840 (Spring 2025) and, for slots and client redirection, the Redis Cluster
specification. In the MIT lab, a controller freezes a shard on its old servers and installs it on
the new servers. A configuration number fences off outdated controllers.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
