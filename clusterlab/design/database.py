"""The database part: shards, replicas and failover."""

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass, replace
from string import ascii_lowercase
from typing import Any, ClassVar, Literal

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node, NodeId
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.design.part import MACHINES_MAX, ServerPart, Wiring, numbered
from clusterlab.protocols.services.database import SingleDatabase
from clusterlab.protocols.services.operations import Change
from clusterlab.protocols.services.replicas import (
    AsyncReplica,
    RaftReplica,
    ShardManager,
    SyncReplica,
)
from clusterlab.protocols.services.requester import Route
from clusterlab.sim.world import World

REPLICATION: dict[str, type[Node]] = {
    "async": AsyncReplica,
    "sync": SyncReplica,
    "raft": RaftReplica,
}
REPLICAS_MAX = 7


@dataclass(frozen=True, repr=False)
class Database(ServerPart):
    """A key-value database. The machines of shard 1 are db1a, db1b and so on.

    With "async" and "sync" replication, each shard also has a failover manager, db1-manager. It
    stands for a cloud provider's control plane, so it is in no zone and doesn't count as a machine.

    Replicating a write takes network time, but no slot on the replica. Raft doesn't pipeline its
    batches, so under load a write takes about one and a half round trips. The database keeps its
    whole log, so a run with many writes slows down after some minutes of simulated time.

    Args:
        shards: The number of shards. Keys are assigned to shards by their hash.
        replicas: The number of machines in each shard, including the primary.
        replication: When a write is acknowledged: with "async" as soon as the primary has it, with
            "sync" when every reachable replica has it, and with "raft" when a majority has it.
        read_from: "primary", or "replicas" to spread reads over all machines of the shard that are
            in the caller's region. Those reads can be stale.
        lag_ms: With "async", how long a write waits before it is sent to the replicas.
        failover_ms: How long the primary may be silent before it is replaced. This is raised if the
            replicas are too far apart for it.
    """

    _: KW_ONLY
    shards: int = 1
    replicas: int = 1
    replication: Literal["async", "sync", "raft"] = "async"
    read_from: Literal["primary", "replicas"] = "primary"
    lag_ms: int = 100
    failover_ms: int = 400
    name: str = "db"
    timeout_ms: int = 400
    attempts: int = 2

    kind: ClassVar[str] = "database"
    is_backend: ClassVar[bool] = True

    def __post_init__(self) -> None:
        self.check_count("shards", 1, MACHINES_MAX)
        self.check_count("replicas", 1, REPLICAS_MAX)
        check_name(self.replication, REPLICATION, "kind of replication")
        check_name(self.read_from, ("primary", "replicas"), "choice for read_from named")
        self.check_count("lag_ms", 0)
        self.check_count("failover_ms", 40)
        super().__post_init__()
        if self.replicas == 1 and (self.replication != "async" or self.read_from != "primary"):
            setting = "replication" if self.replication != "async" else "read_from"
            raise ScenarioError(
                f"{self.name} has {setting}={getattr(self, setting)!r}, but no second copy of "
                "its data. Add replicas=3, or at least 2."
            )

    def shard_ids(self) -> tuple[tuple[NodeId, ...], ...]:
        letters = ascii_lowercase[: self.replicas]
        shards = numbered(self.name, self.shards)
        return tuple(tuple(shard + letter for letter in letters) for shard in shards)

    def machine_ids(self) -> tuple[NodeId, ...]:
        return super().node_ids()

    def node_ids(self) -> tuple[NodeId, ...]:
        return (*self.machine_ids(), *self._manager_ids())

    def _manager_ids(self) -> tuple[NodeId, ...]:
        has_managers = self.replicas > 1 and self.replication != "raft"
        shards = numbered(self.name, self.shards) if has_managers else ()
        return tuple(f"{shard}-manager" for shard in shards)

    def place(self, zones: Sequence[str]) -> dict[NodeId, str]:
        """Give each shard's replicas the zones in order. The primaries start in the first zone."""
        return {
            node: zones[at % len(zones)]
            for shard in self.shard_ids()
            for at, node in enumerate(shard)
        }

    def route(self, design: Wiring) -> Route:
        # A write may have to wait for the batch before it, and then for its own round trip.
        waits = self.replication != "async"
        return replace(
            super().route(design),
            has_leader=True,
            reads_anywhere=self.read_from == "replicas",
            timeout_ms=self.timeout_ms + 2 * waits * design.round_trip_ms(self.machine_ids()),
        )

    def default_node(self) -> type[Node]:
        return SingleDatabase if self.replicas == 1 else REPLICATION[self.replication]

    def settings(self, design: Wiring, node: NodeId) -> dict[str, Any]:
        settings = super().settings(design, node)
        if self.replicas == 1:
            return settings
        at, members = next(pair for pair in enumerate(self.shard_ids()) if node in pair[1])
        settings |= {"members": members, "reads_anywhere": self.read_from == "replicas"}
        round_trip_ms = design.round_trip_ms(members)
        if self.replication == "raft":
            timeout_ms = max(self.failover_ms, 4 * round_trip_ms)
            settings["election_timeout_ms"] = (timeout_ms * 3 // 4, timeout_ms * 3 // 2)
            return settings | {"heartbeat_ms": timeout_ms // 4}
        return settings | {
            "manager": self._manager_ids()[at],
            "lag_ms": self.lag_ms if self.replication == "async" else 0,
            "resend_ms": 100 + 2 * round_trip_ms,
        }

    def build(self, design: Wiring) -> list[Node]:
        managers = [
            ShardManager(
                name,
                members=members,
                failure_timeout_ms=self.failover_ms,
                heartbeat_ms=self.failover_ms // 4,
            )
            for name, members in zip(self._manager_ids(), self.shard_ids(), strict=False)
        ]
        return [*super().build(design), *managers]

    def primaries(self, cluster: BaseCluster | World) -> list[NodeId | None]:
        """Return each shard's current primary, or None for a shard that has none."""

        def primary(shard: Sequence[NodeId]) -> NodeId | None:
            statuses = {n: cluster.status(n) for n in shard if cluster.health(n) == "up"}
            leaders = [n for n, status in statuses.items() if status.get("role") in LEADER_ROLES]
            return max(leaders, key=lambda node: statuses[node].get("epoch", 0), default=None)

        return [primary(shard) for shard in self.shard_ids()]

    def changes(self, cluster: BaseCluster) -> list[Change]:
        """Return the writes that the primaries hold, shard by shard, for use in `lost_writes`."""
        primaries = filter(None, self.primaries(cluster))
        return [change for node in primaries for change in cluster.state(node)["changes"]]

    def contents(self, cluster: BaseCluster | World) -> dict[str, Any]:
        """Return the keys and values that the primaries hold. A shard without one is omitted."""
        primaries = filter(None, self.primaries(cluster))
        return {k: v for node in primaries for k, v in cluster.state(node)["data"].items()}
