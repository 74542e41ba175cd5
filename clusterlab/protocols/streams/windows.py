"""Counting events in windows of event time, with a watermark for those that arrive late.

Source: Akidau et al., "The Dataflow Model" (2015). The counter keeps its state in memory and reads
one partition. A real stream processor takes checkpoints, and tracks a watermark for each input.
"""

from clusterlab.core.node import volatile
from clusterlab.protocols.streams.consumer import Consumer
from clusterlab.protocols.streams.messages import Record
from clusterlab.protocols.streams.producer import Producer


class LateProducer(Producer):
    """A producer whose records have their event time as their value.

    Args:
        every_ms: The time between events.
        events: How many events to create.
        late_every: One event in this many is late.
        late_ms: How long a late event is held back.
    """

    every_ms: int = 100
    events: int = 100
    late_every: int = 10
    late_ms: int = 1_000

    def event(self, key: str, number: int) -> Record:
        """Return the next event to arrive. The events happen at regular times, starting at 0."""
        times = range(0, self.events * self.every_ms, self.every_ms)
        late = times[self.late_every - 1 :: self.late_every]
        arrivals = sorted(times, key=lambda ms: ms + self.late_ms if ms in late else ms)
        return super().event(key, number)._replace(value=arrivals[self.created - 1])


class WindowCounter(Consumer):
    """Counts the events in each window, and emits a count when the watermark passes its window.

    Args:
        window_ms: The length of a window.
        lateness_ms: How far the watermark stays behind the newest event time.
    """

    window_ms: int = 1_000
    lateness_ms: int = 0

    watermark_ms: int = volatile(0)
    """The counter assumes that all events before this time have arrived."""
    counts: dict[int, int] = volatile({})
    """The count of each open window, by the window's end."""
    emitted: dict[int, int] = volatile({})
    too_late: int = volatile(0)

    def process(self, record: Record) -> None:
        """Count an event, unless its window is closed, and then advance the watermark."""
        end_ms = (record.value // self.window_ms + 1) * self.window_ms
        if end_ms <= self.watermark_ms:
            self.too_late += 1
        else:
            self.counts[end_ms] = self.counts.get(end_ms, 0) + 1
        self.watermark_ms = max(self.watermark_ms, record.value - self.lateness_ms)
        for closed_ms in sorted(end for end in self.counts if end <= self.watermark_ms):
            self.emitted[closed_ms] = self.counts.pop(closed_ms)
        self.next_record()
