"""Count from a trace how often each payment was executed, and whether it was in order."""

from collections import Counter

from clusterlab.core.node import NodeId
from clusterlab.core.trace import Trace


def deliveries(trace: Trace, shop: NodeId = "shop") -> dict[str, int]:
    """Count how many of a shop's payments were executed never, once, or more than once.

    Only settled payments are counted, not those still in flight.

    Args:
        trace: The trace of the run.
        shop: The shop's node ID.

    Returns:
        Counts under the keys `payments`, `never`, `once`, `twice or more` and `out of order`. A
        payment is out of order if it was executed after a payment with a higher number.
    """
    settled = {event.data["operation"].number for event in trace.of("return", node=shop)}
    notes = (event.data for event in trace.of("note") if event.data["name"] == "made")
    made = [number for payer, number in (note["data"] for note in notes) if payer == shop]
    times = Counter(number for number in made if number in settled)
    late, highest = set(), 0
    for number in dict.fromkeys(made):
        if number < highest:
            late.add(number)
        highest = max(highest, number)
    return {
        "payments": len(settled),
        "never": len(settled) - len(times),
        "once": sum(count == 1 for count in times.values()),
        "twice or more": sum(count > 1 for count in times.values()),
        "out of order": len(late & settled),
    }
