"""Figures about Kubernetes for `explorable`.

explorable(pod_recovery, toleration_s=range(0, 301, 30), down_s=range(30, 481, 30))
explorable(rollout_errors, readiness_probe=[False, True], pre_stop_ms=range(0, 1001, 100))
"""

from clusterlab.core.display.plot import Plot
from clusterlab.core.history import Apply
from clusterlab.experiments.systems.kubernetes import CONTROL, MACHINES, pods, running
from clusterlab.protocols.systems.hosts import Host
from clusterlab.protocols.systems.kubernetes import ControlPlane
from clusterlab.sim import Simulation

__all__ = ["pod_recovery", "rollout_errors"]

REPLICAS = 3
WATCHED_S, SAMPLE_S = 540, 5


def pod_recovery(toleration_s: int = 300, down_s: int = 480) -> Plot:
    """Plot the number of running pods in the Kubernetes model when one of three nodes crashes.

    Args:
        toleration_s: How long a pod may stay on an unreachable node, after the 50 s grace period.
        down_s: How long the node is down before it restarts.
    """
    control = ControlPlane(CONTROL, hosts=MACHINES, toleration_ms=1000 * toleration_s)
    hosts = [Host(name, manager=CONTROL) for name in MACHINES]
    cluster = Simulation([control, *hosts], record=False)
    cluster.run(1000)
    cluster.invoke(CONTROL, Apply("web", REPLICAS))
    cluster.run(10_000)
    before = pods(cluster, "web")
    counts = [(0, running(cluster).total())]
    cluster.kill(MACHINES[0])
    for at_s in range(0, WATCHED_S, SAMPLE_S):
        if at_s >= down_s:
            cluster.restart(MACHINES[0])
        cluster.run(1000 * SAMPLE_S)
        counts += [(at, running(cluster).total()) for at in (at_s, at_s + SAMPLE_S)]
    missing_s = max((at_s for at_s, count in counts if count < REPLICAS), default=0)
    ending = (
        "The node came back before the eviction, so the pod restarted there."
        if pods(cluster, "web") == before
        else "It was evicted and replaced on another node."
    )
    return Plot(
        {"Running pods": counts},
        x_label="Time since the crash (s)",
        y_label="Running pods",
        caption=f"One pod was missing for about {missing_s} s. {ending}",
        y_max=REPLICAS + 1,
    )


BEGIN_MS, END_MS, STEP_MS = 1_000, 9_000, 20
LAUNCH_MS, WARM_UP_MS = 200, 2_000
"""How long after its creation a pod's process starts, and how long until it can serve requests."""
PROXY_LAG_MS = 500
"""How long the proxies take to learn that a pod was added or removed."""


def rollout_errors(readiness_probe: bool = False, pre_stop_ms: int = 0) -> Plot:
    """Plot the error rate during a rolling update of three pods, calculated from a timeline.

    Whenever a new pod counts as ready, an old pod is terminated and the next new pod is created.
    A new pod needs 2 s before it can serve. The proxies spread requests evenly over the pods that
    they know about, and they learn of each change 500 ms late.

    Args:
        readiness_probe: Whether a pod counts as ready only when it can serve requests. Without a
            probe, it counts as ready as soon as its process starts.
        pre_stop_ms: How long an old pod keeps serving after it has been terminated.
    """
    ready_ms = WARM_UP_MS if readiness_probe else LAUNCH_MS
    created = [BEGIN_MS + number * ready_ms for number in range(REPLICAS)]
    starting, stopped = [], []
    for now_ms in range(0, END_MS, STEP_MS):
        ages = [now_ms - created_ms for created_ms in created]
        switched_ms = ready_ms + PROXY_LAG_MS  # the age at which a new pod gets the traffic
        too_early = sum(switched_ms <= age < WARM_UP_MS for age in ages)
        too_late = sum(ready_ms + pre_stop_ms <= age < switched_ms for age in ages)
        starting.append((now_ms / 1000, 100 * too_early / REPLICAS))
        stopped.append((now_ms / 1000, 100 * too_late / REPLICAS))
    early, late = (sum(y for _, y in series) / len(series) for series in (starting, stopped))
    return Plot(
        {"New pod can't serve yet": starting, "Old pod has exited": stopped},
        x_label="Time (s)",
        y_label="Failed requests (%)",
        caption=(
            f"{early:.1f}% of all requests fail at new pods, and {late:.1f}% fail at old pods."
            if early or late
            else "No requests fail."
        ),
        y_max=100,
    )
