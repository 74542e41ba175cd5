"""Ready-made simulations for `explorable`. Each is fast enough to rerun as a slider moves.

    explorable(queue_length, requests_per_s=range(5, 61, 5))
    explorable(false_positives, timeout_ms=range(150, 501, 25), mean_delay_ms=range(10, 101, 10))

Both simulations use a fixed seed, so the same slider positions always give the same chart.
"""

from itertools import pairwise
from statistics import fmean

from clusterlab.core.delays import Exponential
from clusterlab.core.display.plot import Plot
from clusterlab.core.network import Network
from clusterlab.experiments.detection.detection_run import suspicion_events
from clusterlab.experiments.load_balancing.service import NEAR
from clusterlab.protocols.load_balancing import Server, Users
from clusterlab.protocols.membership import HeartbeatDetector
from clusterlab.sim import Simulation

__all__ = ["false_positives", "queue_length"]

DURATION_MS = 20_000
SAMPLE_MS = 100


def queue_length(requests_per_s: float = 45, service_ms: float = 20) -> Plot:
    """Plot one server's queue length over 20 seconds of random arrivals (an M/M/1 queue).

    Args:
        requests_per_s: The mean arrival rate.
        service_ms: The mean time that the server needs for one request.
    """
    server = Server("n1", service_ms=Exponential(service_ms))
    cluster = Simulation([server], network=NEAR, record=False)
    cluster.add_client(
        Users("users", to=("n1",), requests_per_s=requests_per_s, timeout_ms=None, in_history=False)
    )
    samples = [(0.0, 0)]
    for _ in range(DURATION_MS // SAMPLE_MS):
        cluster.run(SAMPLE_MS)
        samples.append((cluster.now_ms / 1000, len(cluster.state("n1")["queue"])))
    lengths = [length for _, length in samples]
    load = requests_per_s * service_ms / 1000
    caption = (
        f"The load is {load:.0%} of the server's capacity. "
        f"The queue length averages {fmean(lengths):.1f} and peaks at {max(lengths)}."
    )
    if load > 1:
        caption += " Requests arrive faster than the server can finish them."
    return Plot(
        {"Queue length": samples},
        x_label="Time (s)",
        y_label="Requests waiting",
        caption=caption,
        y_max=60,
    )


def false_positives(timeout_ms: int = 250, mean_delay_ms: float = 50) -> Plot:
    """Plot the gaps between a healthy node's heartbeats against a failure detector's timeout.

    Node n2 sends a heartbeat every 100 ms for 20 seconds, and n1 suspects n2 whenever a gap exceeds
    the timeout. Then n2 crashes, and the caption reports how long n1 took to detect the crash.

    Args:
        timeout_ms: How long n1 waits for the next heartbeat before it suspects n2.
        mean_delay_ms: The mean of the network's exponentially distributed delay.
    """
    nodes = HeartbeatDetector.group(2, timeout_ms=timeout_ms, timeout_increment_ms=0)
    cluster = Simulation(nodes, network=Network(delay_ms=Exponential(mean_delay_ms)))
    cluster.run(DURATION_MS)
    # Crash n2 while n1 doesn't suspect it, so that there is something to detect.
    cluster.run_until(lambda: not cluster.status("n1")["suspects"], what="a heartbeat from n2")
    crash_ms = cluster.now_ms
    arrivals = [event.at_ms for event in cluster.trace.of("deliver") if event.node == "n1"]
    gaps = [(end / 1000, end - start) for start, end in pairwise([0.0, *arrivals])]
    cluster.kill("n2")
    cluster.run(timeout_ms + 20 * mean_delay_ms)  # heartbeats in flight can still reset the timer
    suspicions = [
        suspicion for suspicion in suspicion_events(cluster.trace) if suspicion.by == "n1"
    ]
    mistakes = sum(suspicion.since_ms is None for suspicion in suspicions)
    return Plot(
        {"Timeout": [(0, timeout_ms), (crash_ms / 1000, timeout_ms)]},
        dots={
            "Heartbeat on time": [(at, gap) for at, gap in gaps if gap <= timeout_ms],
            "False positive": [(at, gap) for at, gap in gaps if gap > timeout_ms],
        },
        x_label="Time (s)",
        y_label="Time since the previous heartbeat (ms)",
        caption=(
            f"False positives in {crash_ms / 1000:.0f} seconds: {mistakes}. When the node then "
            f"really crashed, detection took {suspicions[-1].at_ms - crash_ms:,.0f} ms."
        ),
        y_max=500,
    )
