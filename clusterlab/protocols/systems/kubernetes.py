"""A model of Kubernetes: node leases, and the controllers for Deployments and StatefulSets.

One simulated node plays the API server, etcd, the scheduler and the controllers. In a real cluster,
etcd is a separate Raft cluster, and each controller elects a leader with a lease (15 s duration, 10
s renewal deadline, 2 s retry period). Not modeled: resources, probes other than readiness, and rate
limits on eviction.

| Behavior | Default | Source |
|---|---|---|
| A kubelet renews its Lease | Every 10 s | kubernetes.io, Nodes |
| The node controller checks the nodes | Every 5 s | `nodelifecycle/config/v1alpha1/defaults.go` |
| A silent node is marked `unreachable` | After 50 s (40 s in older releases) | Same |
| Its pods are evicted | 300 s later | kubernetes.io, Taints and Tolerations |
| A pod on an unreachable node stays in the API until its kubelet confirms the deletion or someone forces it. A StatefulSet doesn't replace it until then. | - | kubernetes.io, Force Delete StatefulSet Pods |
| A StatefulSet changes one pod at a time, when all others are ready. It creates pods from 0 upward, and deletes and updates them from the highest downward. | - | kubernetes.io, StatefulSets |
| Limits on a Deployment's rolling update | 25% unavailable (rounded down), 25% surge (rounded up) | kubernetes.io, Deployments |
"""  # noqa: E501 - a table

from typing import Any, NamedTuple

from clusterlab.core.display import draw
from clusterlab.core.history import Apply as Apply  # noqa: PLC0414 - exported
from clusterlab.core.history import ForceDelete as ForceDelete  # noqa: PLC0414 - exported
from clusterlab.core.node import NodeId, durable
from clusterlab.protocols.systems.hosts import Manager, as_item

ROLLOUT_PERCENT = 25


class Workload(NamedTuple):
    """The desired state of a Deployment or StatefulSet."""

    kind: str
    replicas: int
    version: int


class ControlPlane(Manager):
    """The control plane: the API server, etcd, the scheduler and the controllers.

    Args:
        grace_ms: How long a node may go without renewing its lease before it is unreachable.
        toleration_ms: How long pods stay on an unreachable node before they are evicted.
    """

    grace_ms: int = 50_000
    toleration_ms: int = 300_000

    workloads: dict[str, Workload] = durable({})

    def on_start(self) -> None:
        """Restart every node's grace period, since no lease could be renewed during an outage."""
        self.heard = dict.fromkeys(self.heard, self.now_ms)
        super().on_start()

    def on_apply(self, src: NodeId, m: Apply) -> None:
        """Record a workload's desired state."""
        self.workloads[m.name] = Workload(m.kind, m.replicas, m.version)

    def on_force_delete(self, src: NodeId, m: ForceDelete) -> None:
        """Remove a pod from the API, even if it is still running."""
        self.units = tuple(unit for unit in self.units if unit.name != m.pod)

    def silent_ms(self, host: NodeId) -> int:
        """Return the time since a node last renewed its lease."""
        return self.now_ms - self.heard.get(host, -self.grace_ms)

    def decide(self) -> None:
        """Run each controller once."""
        for host in self.hosts:
            silent_ms = self.silent_ms(host)
            pods = {unit.number for unit in self.units if unit.host == host}
            if silent_ms > self.grace_ms:  # its pods count as not ready
                self.units = tuple(
                    unit._replace(ready=False) if unit.number in pods else unit
                    for unit in self.units
                )
            if silent_ms > self.grace_ms + self.toleration_ms:
                self.delete(pods)
        for name, workload in sorted(self.workloads.items()):
            if workload.kind == "StatefulSet":
                self.reconcile_stateful_set(name, workload)
            else:
                self.reconcile_deployment(name, workload)
        self.schedule()

    def reconcile_deployment(self, name: str, wanted: Workload) -> None:
        """Perform one step of a rolling update.

        Create new pods, and delete old pods as long as enough pods are ready.
        """
        surge = -(-wanted.replicas * ROLLOUT_PERCENT // 100)
        min_ready = wanted.replicas - self.max_unavailable(wanted)
        pods = self.units_of(name)
        new = [pod for pod in pods if pod.version == wanted.version]
        while len(new) < wanted.replicas and len(pods) < wanted.replicas + surge:
            self.create_unit(f"{name}-{self.made + 1}", name, wanted.version, None)
            new.append(self.units[-1])
            pods.append(self.units[-1])
        old = sorted((p for p in pods if p.version != wanted.version), key=lambda p: p.ready)
        surplus = [*old, *new[wanted.replicas :]]
        ready = sum(pod.ready for pod in pods)
        for pod in surplus:
            if not pod.ready or ready > min_ready:
                ready -= pod.ready
                self.delete({pod.number})

    def max_unavailable(self, wanted: Workload) -> int:
        """Return how many of the desired pods may be unavailable during a rolling update."""
        return wanted.replicas * ROLLOUT_PERCENT // 100

    def reconcile_stateful_set(self, name: str, wanted: Workload) -> None:
        """Create, delete or update one pod if all the other pods are ready.

        A terminating pod keeps its name, so it can't be replaced until it is gone.
        """
        pods = {unit.name: unit for unit in self.units if unit.owner == name}
        ordered = [pods.pop(f"{name}-{index}", None) for index in range(wanted.replicas)]
        for index, pod in enumerate(ordered):
            if pod is None:
                self.create_unit(f"{name}-{index}", name, wanted.version, None)
            if pod is None or pod.deleting or not pod.ready:
                return
        surplus = sorted(pods.values(), key=lambda pod: int(pod.name.rpartition("-")[2]))
        old = [pod for pod in ordered if pod is not None and pod.version != wanted.version]
        for pod in (surplus or old)[-1:]:
            self.delete({pod.number})

    def is_schedulable(self, host: NodeId) -> bool:
        """Whether a node may get new pods."""
        return self.silent_ms(host) <= self.grace_ms

    def schedule(self) -> None:
        """Bind each unscheduled pod to the healthy node with the fewest pods."""
        alive = [host for host in self.hosts if self.is_schedulable(host)]
        for unit in self.units:
            if unit.host is None and alive:
                load = {host: sum(u.host == host for u in self.units) for host in alive}
                host = min(alive, key=lambda host: (load[host], host))
                self.units = tuple(
                    u._replace(host=host) if u.number == unit.number else u for u in self.units
                )

    def status(self) -> dict[str, Any]:
        desired = sum(workload.replicas for workload in self.workloads.values())
        ready = sum(unit.ready for unit in self.units)
        return {
            "role": "leader",
            "title": "API server",
            "epoch": 0,
            "label": f"{ready} of {desired} pods ready",
        }

    def drawing(self) -> list[draw.Figure]:
        desired = sum(workload.replicas for workload in self.workloads.values())
        return [draw.Items("ready pods", map(as_item, self.units), desired=desired)]
