"""A failure detector that chooses its timeout by the downtime that the timeout would cause.

Waiting costs the length of the silence, and giving up costs the timeout plus a failover. Times are
in seconds. Lab 04 supplies the silences.
"""

from math import inf

from clusterlab.core.errors import BadValue
from clusterlab.core.node import Message, Node, NodeId, volatile

TIMEOUT_MIN_S = 2
"""Heartbeats are a second apart, so a shorter gap doesn't count as a silence."""


class Silences(Message):
    """The lengths of the silences so far, which a detector gets before the next one."""

    lengths_s: tuple[float, ...]


class Detector(Node):
    """A failure detector that chooses a timeout before each silence of the primary."""

    failover_s: int

    silences_s: tuple[float, ...] = volatile(())  # oldest first; a crash lasts forever
    timeout_s: float = volatile(TIMEOUT_MIN_S)

    def on_silences(self, src: NodeId, m: Silences) -> None:
        """Record the silences, and choose the next timeout."""
        self.silences_s = m.lengths_s
        timeout_s: object = self.choose_timeout()
        if not isinstance(timeout_s, int | float) or not timeout_s >= 0:
            raise BadValue(f"choose_timeout returned {timeout_s!r}. Return a number of seconds.")
        self.timeout_s = max(timeout_s, TIMEOUT_MIN_S)

    def choose_timeout(self) -> float:
        """Return the timeout that would have cost the least in the recent silences."""
        recent = self.silences_s[-15:]
        options = sorted({TIMEOUT_MIN_S, *recent} - {inf})
        return min(options, key=lambda t: sum(closed_s(s, t, self.failover_s) for s in recent))


def closed_s(silence_s: float, timeout_s: float, failover_s: int) -> float:
    """Return the downtime that one silence causes.

    >>> closed_s(3, timeout_s=4, failover_s=10), closed_s(inf, timeout_s=4, failover_s=10)
    (3, 14)
    """
    return silence_s if silence_s <= timeout_s else timeout_s + failover_s
