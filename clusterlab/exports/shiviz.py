r"""Export a run as a ShiViz log, in which each event has a host and a vector clock.

Each event takes two lines, a description and `host {clock}`, to match ShiViz's default pattern:
`(?<event>.*)\n(?<host>\S*) (?<clock>{.*})`. In an uploaded file, ShiViz reads a custom pattern from
line 1 and a run delimiter from line 2. We leave both lines empty, so ShiViz uses its defaults.

ShiViz requires that a host's own clock entry starts at 1 and increases by 1, and that every entry
names a host in the log (Beschastnikh, Wang, Brun and Ernst 2016, "Debugging Distributed Systems",
CACM 59(8)). As in Fidge's and Mattern's vector clocks, a delivery takes the element-wise maximum of
the sender's and the receiver's clocks.
"""

import json
import re

from clusterlab.core.node import NodeId
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, is_external

SKIPPED = frozenset(("save", "set_timer", "cancel_timer", "duplicate", "drop"))
"""The kinds of events that are omitted, because they are internal or belong to no host."""
NETWORK = "the-network"
"""The name of the extra host that shows network faults."""


def shiviz(trace: Trace) -> str:
    """Return the trace as a ShiViz log.

    Duplicating or dropping a message doesn't happen on any host, so a duplicate's arrow starts at
    the original send event. Partitions and their healing appear on an extra host, `the-network`.

    >>> trace = Trace()
    >>> sent = trace.append(0, "a", "send", {"dst": "b", "msg": "ping"})
    >>> _ = trace.append(5, "b", "deliver", {"src": "a", "msg": "ping"}, cause=sent)
    >>> print(shiviz(trace).lstrip(), end="")
    0.0 ms send a -> b 'ping'
    a {"a": 1}
    5.0 ms deliver a -> b 'ping'
    b {"b": 1, "a": 1}
    """
    clocks: dict[str, dict[str, int]] = {}
    known: dict[int, dict[str, int]] = {}  # the clock of every event that can cause another event
    lines: list[str] = []
    for event in trace:
        if event.kind == "duplicate":
            if event.cause in known:
                known[event.seq] = known[event.cause]
            continue
        if event.kind in SKIPPED or is_external(event):
            continue
        host = _host(event.node)
        clock = clocks.setdefault(host, {host: 0})
        clock[host] += 1
        for other, count in known.get(-1 if event.cause is None else event.cause, {}).items():
            clock[other] = max(count, clock.get(other, 0))
        known[event.seq] = dict(clock)
        lines += [_line(event), f"{host} {json.dumps(clock, ensure_ascii=False)}"]
    return "\n\n" + "".join(line + "\n" for line in lines)


def _host(node: NodeId | None) -> str:
    """Return a node's host name, which must not contain whitespace."""
    return NETWORK if node is None else re.sub(r"\s", "_", node)


def _line(event: AnyEvent) -> str:
    return " ".join(f"{event.at_ms:.1f} ms {event.describe()}".split())
