"""Failover: a manager monitors the primary and promotes a standby when the primary fails.

Sources: Budhiraja, Marzullo, Schneider and Toueg, "The Primary-Backup Approach" (1993), defines the
guarantees that a failover must preserve. ISO 22301 defines the two usual targets: the recovery time
objective (RTO) limits the downtime, and the recovery point objective (RPO) limits how much
acknowledged data may be lost.

| Module | Contents |
|---|---|
| `manager` | Health checks, promotion, switchover and failback for servers with replicated logs |
| `busy` | A single-threaded server whose cache is cold after a promotion |
| `elected` | Managers that form a Raft group, with or without a lease for the primary |
| `finding` | How clients find the new primary: a virtual IP address, a proxy or DNS |
| `power` | The manager of a shared disk, with or without power fencing (STONITH) |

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
from clusterlab.protocols.failover.power import (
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
    from clusterlab.protocols.failover.busy import Busy, WorkDone
    from clusterlab.protocols.failover.elected import (
        ElectedManager,
        Leased,
        LeaseOver,
        LeaseRunsOut,
    )
    from clusterlab.protocols.failover.finding import (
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
else:
    __getattr__ = lazy_exports(__name__, "busy", "elected", "finding")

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
