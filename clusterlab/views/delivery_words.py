"""Put into words what a node holds back and delivers, for captions and for the diagram."""

from typing import Any

from clusterlab.core.display.envelopes import layers_of, unwrapped
from clusterlab.core.display.words import truncate
from clusterlab.core.effects import LayerEvent
from clusterlab.core.message import WORLD, Message
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, detector_event_of, layer_event_of
from clusterlab.core.values import equal
from clusterlab.replay.contents import content_label, name_of_class
from clusterlab.replay.deliveries import Deliveries, Handover

NAMED_MAX = 4
"""A caption names this many deliveries of one step, and counts the others."""


def describe_deliveries(trace: Trace, deliveries: Deliveries, step: AnyEvent) -> str:
    """Say what a step delivers, and what it only receives. Return "" if there is neither."""
    sentences = []
    if held := deliveries.held.get(step.seq):
        sentences.append(f"{step.node} receives “{held}”, but doesn't deliver it.")
    if delivered := deliveries.by_step.get(step.seq):
        names = [f"“{delivery.label}”" for delivery in delivered[:NAMED_MAX]]
        if more := len(delivered[NAMED_MAX:]):
            names.append(f"{more} more")
        elif deliveries.held_since(delivered[-1]):
            duration, until = _hold_words(trace, deliveries, delivered[-1])
            names[-1] += f", which it held back{duration}, {until}"
        sentences.append(f"{step.node} delivers {', then '.join(names)}.")
    return " ".join(sentences)


def _hold_words(trace: Trace, deliveries: Deliveries, delivery: Handover) -> tuple[str, str]:
    """Return how long a payload was held back, and until what happened."""
    step, receipt = trace[delivery.event.cause or 0], deliveries.receipts[delivery.event.seq]
    held_ms = step.at_ms - receipt.at_ms
    duration = " for under 1 ms" if held_ms < 1 else f" for {held_ms:,.0f} ms"
    if trace.meta.get("by_hand"):  # its times only space out its events
        duration = ""
    if step.kind == "fire":
        return duration, f"until the timer {type(step.data['timer']).__name__} fired"
    if detected := detector_event_of(step):
        return duration, f"until the failure detector reported {detected.peer}"
    if step.kind != "deliver" or step.data["src"] == WORLD:
        return duration, "until a request came"
    if outcome := _outcome_before(deliveries, delivery):
        return duration, f"until {outcome.layer} handed up {name_of_class(outcome.message)}"
    inner = unwrapped(step.data["msg"])
    payload = deliveries.arrivals.get(step.seq)
    released = (one.label for one in deliveries.by_step.get(step.seq, ()))
    if payload and (not layers_of(inner)[1:] or payload in released):
        return duration, f"until “{payload}” arrived"
    if isinstance(inner, Message) and content_label(inner) != delivery.label:
        name = name_of_class(inner)
    elif equal(inner, unwrapped(receipt.data["msg"])):
        name = "another copy"
    else:
        name = f"“{content_label(inner)}”"
    return duration, f"until {name} arrived from {step.data['src']}"


def _outcome_before(deliveries: Deliveries, delivery: Handover) -> LayerEvent | None:
    """Return the step's last indication before a delivery that isn't one, such as a decision."""
    for seq in range(delivery.event.seq - 1, delivery.event.cause or 0, -1):
        found = deliveries.handovers.get(seq)
        if found and found.is_up and found.layer and not found.is_delivery:
            return layer_event_of(found.event)
    return None


def handover_data(handover: Handover, trace: Trace, deliveries: Deliveries) -> dict[str, Any]:
    """Return the data of a record that is about a request or an indication."""
    action = "delivers" if handover.is_delivery else ""
    if handover.wrapped and not handover.is_up:
        action = f"{name_of_class(handover.message).lower()}s"
    data = {
        "layer": truncate(handover.layer),
        "title": truncate(handover.title),
        "up": handover.is_up,
        "action": action,
        "label": handover.label,
        "top": handover.layer == deliveries.top,
    }
    if request := deliveries.requests.get(handover.event.seq):
        data["request"] = {"node": request.node, "at_ms": round(request.at_ms, 3)}
    if receipt := deliveries.held_since(handover):
        duration, until = _hold_words(trace, deliveries, handover)
        since = {"seq": receipt.seq, "at_ms": round(receipt.at_ms, 3)}
        data["hold"] = {**since, "duration": duration, "until": until}
    return data
