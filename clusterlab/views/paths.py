"""Divides a chain of events into the hops that the space-time diagram highlights."""

from collections.abc import Sequence
from itertools import pairwise
from typing import Any

from clusterlab.core.errors import TraceError
from clusterlab.core.trace import Trace, _from_network

ADVICE = "Pass a path of happens_before(trace), and show the same trace."


def with_path(trace: Trace, path: Sequence[int]) -> Trace:
    """Return a copy of a trace whose replay highlights a path."""
    copy = trace.prefix(len(trace))
    copy.meta["hops"] = hops_of(trace, path)
    return copy


def hops_of(trace: Trace, path: Sequence[int]) -> list[dict[str, Any]]:
    """Return a hop for each message on a path, and one for each wait on a node.

    Raises:
        TraceError: The path isn't a chain of this trace's events.
    """
    if len(path) < 2 or not all(type(seq) is int and 0 <= seq < len(trace) for seq in path):
        raise TraceError(f"A path needs the seq of at least two events of the trace. {ADVICE}")
    hops: list[dict[str, Any]] = []
    for first, second in pairwise(trace[seq] for seq in path):
        is_local = first.node == second.node and not (_from_network(first) or _from_network(second))
        if second.cause != first.seq and not (is_local and first.node and first.seq < second.seq):
            raise TraceError(f"Event {first.seq} doesn't lead to event {second.seq}. {ADVICE}")
        name, from_ms = "wait", first.at_ms
        if second.kind in ("deliver", "drop") and second.cause == first.seq:
            name = type(second.data["msg"]).__name__ if second.kind == "deliver" else "dropped"
        elif hops and hops[-1]["name"] == "wait":
            from_ms = hops.pop()["from"][1]
        hops.append(
            {"name": name, "from": (first.node, from_ms), "to": (second.node, second.at_ms)}
        )
    return hops
