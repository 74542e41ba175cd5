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

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
