"""Alerting rules, which read metrics once a minute and decide when to page someone.

Alert on symptoms that users notice rather than on causes, and only when a problem has lasted long
enough to matter (Beyer et al., "The Site Reliability Workbook", 2018, chapter 5). `Alarm` follows
this advice. Its three subclasses show common mistakes.

This module doesn't model delivering the page, or using a second, longer window to catch low error
rates that last for days.
"""

from clusterlab.core.node import Message, Node, NodeId, volatile

MINUTES_KEPT = 60


class Sample(Message):
    """The metrics for one minute."""

    minute: int
    requests: int
    errors: int
    """The number of requests that failed."""
    busy: float
    """CPU utilization, from 0 to 1."""


class Alarm(Node):
    """An alerting rule that fires while the error rate over the last five minutes is above 20%.

    Override `should_page` to use a different rule.
    """

    samples: list[Sample] = volatile([])
    """The samples from the last hour, oldest first."""
    rings: bool = volatile(False)

    def on_sample(self, src: NodeId, m: Sample) -> None:
        """Record a sample, and evaluate the alerting rule."""
        self.samples = [*self.samples[-MINUTES_KEPT + 1 :], m]
        rings = bool(self.should_page())
        if rings != self.rings:
            self.rings = rings
            self.note("rings" if rings else "is quiet", m.minute)

    def should_page(self) -> bool:
        """Whether there is a problem that is urgent enough to page someone."""
        window = self.samples[-5:]
        errors = sum(sample.errors for sample in window)
        requests = sum(sample.requests for sample in window)
        return errors > 0.2 * requests

    def status(self) -> dict[str, str]:
        return {"role": "alarm", "label": "rings" if self.rings else "quiet"}


class OneBadMinute(Alarm):
    """An alert whose window is too short: a single bad minute triggers it."""

    def should_page(self) -> bool:
        """Whether more than 20% of the last minute's requests failed."""
        return self.samples[-1].errors > 0.2 * self.samples[-1].requests


class HighCpu(Alarm):
    """An alert on a cause (high CPU utilization) instead of a symptom that users notice."""

    def should_page(self) -> bool:
        """Whether CPU utilization has been above 90% for five minutes."""
        return min(sample.busy for sample in self.samples[-5:]) > 0.9


class WholeHour(Alarm):
    """An alert whose window is too long: it averages the error rate over a whole hour."""

    def should_page(self) -> bool:
        """Whether more than 20% of the last hour's requests failed."""
        errors = sum(sample.errors for sample in self.samples)
        return errors > 0.2 * sum(sample.requests for sample in self.samples)
