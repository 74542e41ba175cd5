"""Predict whether a condition can still become true, by simulating a copy of the cluster.

This works for any protocol, because the copy runs the real node classes with the current faults.
Possible fixes are simulated too, so a fix is only suggested if it works.
"""

import re
import time
from collections.abc import Callable, Iterator
from typing import Any

from clusterlab._runtime.debugging import unobserved
from clusterlab._runtime.waiting import ipython_shell
from clusterlab.core.cluster import BaseCluster, control_of
from clusterlab.core.display.words import join_with_and
from clusterlab.core.errors import ClusterlabError, is_built_in
from clusterlab.core.faults import (
    Fault,
    Heal,
    Isolate,
    Kill,
    Link,
    Partition,
    Pause,
    Restart,
    Resume,
)
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.core.snapshot import ClusterSnapshot
from clusterlab.sim.simulation import Simulation, simulation_around
from clusterlab.sim.snapshots import world_from

STEP_MS = 20.0
HORIZON_MS = 20_000.0
"""How far ahead to simulate. Elections and recovery take only a second or two."""
TIME_LIMIT_S = 3.0
"""The limit on one simulation, in seconds of real time. After that, the prediction is abandoned."""
LEADERLESS_ROLES = {"acceptor", "client", "learner", "proposer", "replica"}
SIMULATED_ATTRIBUTES = {"health", "history", "leader", "log", "now_ms", "state", "status", "trace"}
"""The attributes of a cluster that change as the simulation runs."""


def look_ahead(
    cluster: BaseCluster, condition: Callable[[Any], object], what: str, limit_ms: float
) -> str | None:
    """Explain why `condition` won't hold within `limit_ms`, and suggest a fix.

    Return None if the condition might hold, if the condition is waiting for the user to inject a
    fault, or if the outcome can't be predicted.
    """
    snapshot = control_of(cluster).snapshot()
    if snapshot is None:
        return None
    forecast = _Forecast(cluster, snapshot, condition, min(limit_ms, HORIZON_MS))
    if forecast.holds() is not False or not forecast.reads or forecast.waits_for_fault():
        return None
    working = (advice for advice, faults in _fixes(cluster, snapshot) if forecast.holds(*faults))
    last_resort = "Try resuming the paused nodes" if snapshot.paused else "Start a new cluster"
    advice = next(working, last_resort)
    cause = " and ".join(_active_faults(snapshot)) or "Every node is up and reachable"
    if re.search(r"\bleader\b", what):
        if not any("role" in cluster.status(node) for node in cluster.servers):
            return (
                "No node's status() has a role, so the cluster cannot tell which node is the "
                'leader. Add `def status(self): return {"role": ..., "epoch": ...}` to your class, '
                'with the role "leader" while the node leads.'
            )
        roles = {event.data.get("role") for event in cluster.trace.of("state")}
        if roles <= LEADERLESS_ROLES and all(is_built_in(type(n)) for n in snapshot.servers):
            return "This protocol has no leader. Choose a node by its name, which roles() lists."
        if not any(_active_faults(snapshot)) and roles.isdisjoint(LEADER_ROLES):
            if all(is_built_in(type(node)) for node in snapshot.servers):
                return (
                    "Every node is up and reachable, but none becomes the leader. Elections can "
                    "fail forever if the timeouts aren't randomized, if they are shorter than a "
                    "round trip, or if too many messages are lost."
                )
            return (
                "Every node is up and reachable, but none becomes the leader. A node counts as the "
                'leader while its status() has the role "leader" or "primary".'
            )
        effect = "no new leader can be elected" if cluster.leader() else "no leader can be elected"
    else:
        effect = f"the wait for {what} would never end"
    if cause.startswith("the network"):
        cause = cause[0].upper() + cause[1:]
    return f"{cause}, so {effect}. {advice}."


class _SimulatedCluster:
    """The view of the cluster that a condition receives during a forecast.

    It records which attributes the condition reads.
    """

    def __init__(self, cluster: BaseCluster, simulation: Simulation, reads: set[str]) -> None:
        self._cluster, self._simulation, self._reads = cluster, simulation, reads

    def __getattr__(self, name: str) -> Any:
        if name in SIMULATED_ATTRIBUTES:
            self._reads.add(name)
            return getattr(self._simulation, name)
        return getattr(self._cluster, name)


class _Forecast:
    """Simulates a copy of a cluster to see whether a condition becomes true."""

    def __init__(
        self,
        cluster: BaseCluster,
        snapshot: ClusterSnapshot,
        condition: Callable[[Any], object],
        limit_ms: float,
    ) -> None:
        self._cluster, self._snapshot, self._condition = cluster, snapshot, condition
        self._limit_ms = limit_ms
        self.reads: set[str] = set()
        """The attributes of the cluster that the condition has read."""

    def holds(self, *faults: Fault, immediately: bool = False) -> bool | None:
        """Return whether the condition becomes true after these faults are injected.

        Return None if the simulation takes too long.
        """
        deadline_s = time.monotonic() + TIME_LIMIT_S
        try:
            with unobserved():
                copy = world_from(self._snapshot, network=self._cluster.network, record=False)
                for fault in faults:
                    copy.apply(fault)
                until_ms = copy.now_ms + (0 if immediately else self._limit_ms)
                future = _SimulatedCluster(self._cluster, simulation_around(copy), self.reads)
                while not self._condition(future):
                    if copy.now_ms >= until_ms:
                        return False
                    if time.monotonic() > deadline_s or not self.reads:
                        return None
                    copy.advance_to(copy.now_ms + STEP_MS)
        except ClusterlabError:
            return None
        return True

    def waits_for_fault(self) -> bool:
        """Whether the condition watches for faults, and a single fault would satisfy it."""
        if not self.reads & {"health", "trace"}:
            return False
        names = [node.id for node in self._snapshot.servers]
        candidates = [kind(name) for kind in (Kill, Pause, Isolate, Restart) for name in names]
        return any(self.holds(fault, immediately=True) for fault in (Heal(), *candidates))


def _fixes(
    cluster: BaseCluster, snapshot: ClusterSnapshot
) -> Iterator[tuple[str, tuple[Fault, ...]]]:
    """Yield possible fixes, smallest first.

    Each fix is a pair: the advice for the user, and the faults that simulate the fix.
    """
    name = _variable_name(cluster)
    crashed = [node.id for node in snapshot.servers if node.id in snapshot.dead]
    paused = [node.id for node in snapshot.servers if node.id in snapshot.paused]
    for node in crashed:
        yield f'Restart {node} with `{name}.restart("{node}")`', (Restart(node),)
    for node in paused:
        # A live cluster's snapshot has only the disk of a paused node, which a restart brings back.
        for faults in ((Resume(node),), (Kill(node), Restart(node))):
            yield f'Resume {node} with `{name}.resume("{node}")`', faults
    if snapshot.faults:
        yield f"Heal the network with `{name}.heal()`", (Heal(),)
    recover = (Heal(), *map(Kill, paused), *map(Restart, [*crashed, *paused]))
    bring_back = f"Bring back {join_with_and([*crashed, *paused])}" if crashed or paused else ""
    if bring_back:
        yield bring_back + (" and heal the network" if snapshot.faults else ""), recover
    leader = cluster.leader()
    if leader is not None:
        kill = f'the current leader with `{name}.kill("{leader}")`'
        yield f"Crash {kill}", (Kill(leader),)
        if bring_back:
            yield f"{bring_back}, then crash {kill}", (*recover, Kill(leader))


def _active_faults(snapshot: ClusterSnapshot) -> Iterator[str]:
    for nodes, health in ((snapshot.dead, "down"), (snapshot.paused, "paused")):
        names = [node.id for node in snapshot.servers if node.id in nodes]
        if names:
            yield f"{join_with_and(names)} {'is' if len(names) == 1 else 'are'} {health}"
    for fault in snapshot.faults:
        if isinstance(fault, Partition):
            yield f"the network is partitioned ({' | '.join(map(' '.join, fault.groups))})"
        elif isinstance(fault, Isolate):
            yield f"{fault.node} is isolated"
        elif isinstance(fault, Link) and fault.block:
            yield f"the link from {fault.src} to {fault.dst} is blocked"


def _variable_name(cluster: BaseCluster) -> str:
    """Return the name of the notebook variable that holds the cluster, defaulting to "cluster"."""
    shell = ipython_shell()
    names = [] if shell is None else [n for n, v in shell.user_ns.items() if v is cluster]
    return next((name for name in names if not name.startswith("_")), "cluster")
