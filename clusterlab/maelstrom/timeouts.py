"""Relates the requests that got no reply to the faults that were in effect at the time."""

import math
from collections import Counter
from collections.abc import Sequence

from clusterlab.core.faults import Link
from clusterlab.core.trace import FAULT_KINDS, Trace
from clusterlab.core.trace_events import fault_of
from clusterlab.maelstrom.history import Op

TIMEOUT = "net-timeout"

_OWN, _PARTITION, _OTHER = _OUTAGES = (
    "while the node was down or paused",
    "during a network partition",
    "while another node was down or paused",
)


class Outages:
    """Follows the faults in a growing trace."""

    def __init__(self, trace: Trace) -> None:
        self._trace, self._seen = trace, 0
        self._ended_ms: dict[str | None, float] = {}
        """When the latest outage of each node ended, or infinity. None is the network."""

    def since(self, start_ms: float, node: str) -> str:
        """Describe the fault that a request to a node has met since `start_ms`, or return ""."""
        events = self._trace.events[self._seen :]
        self._seen += len(events)
        for event in events:
            if event.kind not in FAULT_KINDS:
                continue
            is_blocked = event.kind == "link" and fault_of(event, Link).block
            if event.kind in ("partition", "isolate") or is_blocked:
                self._ended_ms[None] = math.inf
            elif event.kind in ("kill", "pause"):
                self._ended_ms[event.node] = math.inf
            elif event.kind in ("heal", "restart", "resume"):
                repaired = None if event.kind == "heal" else event.node
                if self._ended_ms.get(repaired) == math.inf:
                    self._ended_ms[repaired] = event.at_ms
        affected = {name for name, end_ms in self._ended_ms.items() if end_ms >= start_ms}
        if node in affected:
            return _OWN
        return _PARTITION if None in affected else _OTHER if affected else ""


def summarize_timeouts(ops: Sequence[Op]) -> str:
    """Count the timeouts by the fault at the time. Return "" if there were none."""
    texts = [str(op.error[1]) for op in ops if op.error and op.error[0] == TIMEOUT]
    counts = Counter(outage for text in texts for outage in _OUTAGES if text.endswith(outage))
    if not counts:
        return f"{len(texts):,}" if texts else ""
    parts = [f"{count:,} {outage}" for outage, count in counts.most_common()]
    if others := len(texts) - counts.total():
        parts.append(f"{others:,} at other times")
    return f"{len(texts):,}: {', '.join(parts)}"
