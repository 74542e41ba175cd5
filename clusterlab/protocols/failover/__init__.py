"""Failover: a manager monitors the primary and promotes a standby when the primary fails.

Sources: Budhiraja, Marzullo, Schneider and Toueg, "The Primary-Backup Approach" (1993), defines the
guarantees that a failover must preserve. ISO 22301 defines the two usual targets: the recovery time
objective (RTO) limits the downtime, and the recovery point objective (RPO) limits how much
acknowledged data may be lost.

| Module | Contents |
|---|---|
| `manager` | Health checks, promotion, switchover and failback for servers with replicated logs |
| `cold_cache` | A single-threaded server whose cache is cold after a promotion |
| `raft_managers` | Managers that form a Raft group, with or without a lease for the primary |
| `discovery` | How clients find the new primary: a virtual IP address, a proxy or DNS |
| `power_fencing` | The manager of a shared disk, with or without power fencing (STONITH) |

The servers being managed are in `protocols.replication`.
"""

from typing import TYPE_CHECKING

from clusterlab.core.naming.lazy import lazy_exports
from clusterlab.protocols.failover.manager import (
    FailoverManager,
    HandedOver,
    HandOver,
    HoldDownOver,
    StandbySilent,
    SwitchOver,
)
from clusterlab.protocols.failover.power_fencing import (
    DiskManager,
    IsOff,
    Managed,
    OrdersDue,
    PowerSwitch,
    PrimarySilent,
    Rebooted,
    Serve,
    Serving,
    StandBy,
    Stonith,
    SwitchedOff,
    SwitchOff,
)

if TYPE_CHECKING:
    from clusterlab.protocols.failover.cold_cache import Busy, WorkDone
    from clusterlab.protocols.failover.discovery import (
        Address,
        Announcer,
        Expired,
        Forwarded,
        Listener,
        NameServer,
        OneAddress,
        OneName,
        Reachable,
        Resolve,
        Resolved,
    )
    from clusterlab.protocols.failover.raft_managers import (
        ElectedManager,
        Leased,
        LeaseOver,
        LeaseRunsOut,
    )
else:
    __getattr__ = lazy_exports(__name__, "cold_cache", "raft_managers", "discovery")

__all__ = [
    "Address",
    "Announcer",
    "Busy",
    "DiskManager",
    "ElectedManager",
    "Expired",
    "FailoverManager",
    "Forwarded",
    "HandOver",
    "HandedOver",
    "HoldDownOver",
    "IsOff",
    "LeaseOver",
    "LeaseRunsOut",
    "Leased",
    "Listener",
    "Managed",
    "NameServer",
    "OneAddress",
    "OneName",
    "OrdersDue",
    "PowerSwitch",
    "PrimarySilent",
    "Reachable",
    "Rebooted",
    "Resolve",
    "Resolved",
    "Serve",
    "Serving",
    "StandBy",
    "StandbySilent",
    "Stonith",
    "SwitchOff",
    "SwitchOver",
    "SwitchedOff",
    "WorkDone",
]
