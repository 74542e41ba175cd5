"""The phi accrual failure detector, which adapts its timeouts to the observed heartbeat intervals.

Source: Hayashibara, Défago, Yared and Katayama, "The φ Accrual Failure Detector" (2004).

The detector fits a normal distribution to the recent intervals between heartbeats. After t ms
without a heartbeat, the suspicion level is phi = -log10(P(the next heartbeat takes longer than t)).
If the model is accurate, a threshold of 1 gives a false positive for one heartbeat in ten, and a
threshold of 8 gives a false positive for one heartbeat in a hundred million. You therefore
configure a confidence level instead of a timeout. Cassandra and Akka both use this detector with a
threshold of 8, although Cassandra assumes an exponential distribution.

This implementation solves the formula for t, and sets a timer for the moment at which phi will
reach the threshold.
"""

from math import sqrt
from statistics import NormalDist, fmean

from clusterlab.core.node import NodeId, volatile
from clusterlab.protocols.membership.heartbeat import Heartbeat, HeartbeatDetector, HeartbeatTimeout

WINDOW = 100
"""How many recent heartbeat intervals to keep for each node."""
SAMPLES_MIN = 10
"""The minimum number of intervals for an estimate. Until then, the detector uses `timeout_ms`."""


class PhiDetector(HeartbeatDetector):
    """A failure detector that suspects a node when its heartbeat is improbably late.

    Args:
        threshold: The value of phi at which a node becomes suspected.
        stddev_min_ms: A lower bound on the standard deviation. Without it, the slightest delay from
            a very regular node would look like a crash.
    """

    threshold: float = 8.0
    stddev_min_ms: int = 10

    heard_ms: dict[NodeId, int] = volatile({})  # node -> arrival time of its last heartbeat
    gaps_ms: dict[NodeId, tuple[int, ...]] = volatile({})  # node -> recent heartbeat intervals

    def on_heartbeat(self, src: NodeId, m: Heartbeat) -> None:
        """Record the interval since the last heartbeat, and recompute the sender's timeout."""
        self.suspected.discard(src)
        if src in self.heard_ms:
            gap = self.now_ms - self.heard_ms[src]
            self.gaps_ms[src] = (*self.gaps_ms.get(src, ()), gap)[-WINDOW:]
        self.heard_ms[src] = self.now_ms
        self.timeouts_ms[src] = self.phi_timeout_ms(src)
        self.set_timer(HeartbeatTimeout(src), self.timeouts_ms[src])

    def phi_timeout_ms(self, node: NodeId) -> int:
        """Return how long `node` can go without a heartbeat before phi reaches the threshold."""
        gaps = self.gaps_ms.get(node, ())
        if len(gaps) < SAMPLES_MIN:
            return self.timeout_ms
        mean = fmean(gaps)
        spread = max(sqrt(fmean((gap - mean) ** 2 for gap in gaps)), self.stddev_min_ms)
        # Compute the lower tail and mirror it, because floats are more precise near 0 than near 1.
        return round(mean - spread * NormalDist().inv_cdf(10**-self.threshold))
