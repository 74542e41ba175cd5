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

from typing import TYPE_CHECKING

from clusterlab.core.naming.lazy import lazy_exports
from clusterlab.protocols.sharding.client import SlotClient
from clusterlab.protocols.sharding.mover import Copied, Mover, StepOverdue
from clusterlab.protocols.sharding.server import SlotServer
from clusterlab.protocols.sharding.slots import Planner, moves_between, slot_of

if TYPE_CHECKING:
    from clusterlab.protocols.sharding.buggy_servers import CopiesFirst, ForgetsRequests, Unfenced
    from clusterlab.protocols.sharding.hot_keys import SplitKeys
    from clusterlab.protocols.sharding.messages import (
        Freeze,
        Frozen,
        Install,
        Installed,
        Moved,
        Outdated,
    )
else:
    __getattr__ = lazy_exports(__name__, "buggy_servers", "hot_keys", "messages")

__all__ = [
    "Copied",
    "CopiesFirst",
    "ForgetsRequests",
    "Freeze",
    "Frozen",
    "Install",
    "Installed",
    "Moved",
    "Mover",
    "Outdated",
    "Planner",
    "SlotClient",
    "SlotServer",
    "SplitKeys",
    "StepOverdue",
    "Unfenced",
    "moves_between",
    "slot_of",
]
