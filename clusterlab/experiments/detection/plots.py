"""Plots of failure detectors' mistakes, for `explorable`."""

from collections.abc import Mapping, Sequence

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.delays import Exponential
from clusterlab.core.display.plot import Plot
from clusterlab.core.network import Network
from clusterlab.core.node import Node, NodeId
from clusterlab.experiments.detection.detection_run import suspicion_events
from clusterlab.sim import Simulation

__all__ = ["compare_detectors", "suspicions_plot", "wrongly_suspected"]

DURATION_MS = 20_000
AFTER_CRASH_MS = 5_000


def wrongly_suspected(cluster: BaseCluster, by: NodeId) -> list[tuple[float, NodeId]]:
    """Return the time (s) and the suspect of each of one node's false positives."""
    found = suspicion_events(cluster.trace)
    return [
        (event.at_ms / 1000, event.of)
        for event in found
        if event.by == by and event.since_ms is None
    ]


def _running_total(cluster: BaseCluster, until_s: float) -> list[tuple[float, int]]:
    """Return the number of n1's false positives over time, as the corners of a staircase."""
    points, count = [(0.0, 0)], 0
    for count, (at, _) in enumerate(wrongly_suspected(cluster, "n1"), 1):
        points += [(at, count - 1), (at, count)]
    return [*points, (until_s, count)]


def _plot(lines: Mapping[str, list[tuple[float, int]]], caption: str) -> Plot:
    return Plot(
        lines, x_label="Time (s)", y_label="False positives so far", caption=caption, y_max=20
    )


def suspicions_plot(runs: Mapping[str, BaseCluster]) -> Plot:
    """Plot how often n1 suspected a healthy member, with one line for each run."""
    lines, results = {}, []
    for name, cluster in runs.items():
        lines[name] = _running_total(cluster, cluster.now_ms / 1000)
        suspects = [suspect for _, suspect in wrongly_suspected(cluster, "n1")]
        results.append(
            f"{name}: n1 suspected {len(set(suspects))} of its {len(cluster.servers) - 1} peers "
            f"(false positives: {len(suspects)})."
        )
    return _plot(lines, " ".join(results))


def compare_detectors(detectors: Mapping[str, Sequence[Node]], mean_delay_ms: float) -> Plot:
    """Plot each detector's false positives over 20 seconds, and then crash the node it monitors.

    Args:
        detectors: For each detector's name, the nodes n1 and n2. Node n1 monitors n2.
        mean_delay_ms: The mean of the network's exponentially distributed delay.
    """
    lines, results = {}, []
    for name, nodes in detectors.items():
        network = Network(delay_ms=Exponential(mean_delay_ms))
        cluster = Simulation(nodes, network=network, record=False)
        cluster.run(DURATION_MS)
        lines[name] = _running_total(cluster, DURATION_MS / 1000)
        cluster.kill("n2")
        cluster.run(AFTER_CRASH_MS)
        if cluster.status("n1")["suspects"]:
            last = [event for event in suspicion_events(cluster.trace) if event.by == "n1"][-1]
            results.append(f"{name} {last.since_ms or 0:,.0f} ms")
        else:
            results.append(f"{name} not detected")
    return _plot(lines, f"Detection time after a real crash: {', '.join(results)}.")
