"""The words in the replay of a wrong result: a caption for each step, and what each node holds."""

from collections.abc import Mapping
from typing import Any

from clusterlab.core.display.reprs import brief, format_call
from clusterlab.core.display.sentences import declared_sentence, sentence
from clusterlab.core.display.words import pluralize, truncate
from clusterlab.core.message import snake_case
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.core.spec import CompareAndSet, Get, Put
from clusterlab.core.trace_events import AnyEvent, endpoints
from clusterlab.design.database import Database
from clusterlab.design.scoring.blueprint import describe_fault
from clusterlab.design.scoring.keys import seconds
from clusterlab.design.scoring.simulation import DesignSimulation
from clusterlab.design.tiers import LoadBalancer, Users
from clusterlab.histories.duplicates import effect_of
from clusterlab.protocols.load_balancing.messages import Done, Rejected
from clusterlab.protocols.services.messages import Query
from clusterlab.protocols.services.operations import Increment, ReadChanges
from clusterlab.protocols.services.rate_limiting import TakePermit

_WHY_DROPPED = {"dead": "{dst} is down", "lost": "the network loses it"}


class Captions:
    """Writes a caption for each event that matters."""

    def __init__(self, sim: DesignSimulation, first_seq: int) -> None:
        self._first_seq = first_seq
        databases = (part for part in sim.design.parts if isinstance(part, Database))
        self._replicas = {node for part in databases for node in part.node_ids()}
        parts = (part for part in sim.design.parts if isinstance(part, Users | LoadBalancer))
        self._front = {node for part in parts for node in part.node_ids()}
        self._users = {*sim.clients}
        self._written: set[tuple[str, str]] = set()

    def of(self, event: AnyEvent, request: str) -> str:
        """Return the caption of an event of the named request, or "" if it needs none."""
        text = self._describe(event, request) if event.seq >= self._first_seq else ""
        if not text or (event.kind in ("deliver", "drop") and (request, text) in self._written):
            return ""
        if event.kind == "send":  # the user's retry, whose steps may repeat the first attempt's
            self._written = {step for step in self._written if step[0] != request}
        self._written.add((request, text))
        return f"{seconds(event.at_ms)}: {text}."

    def _describe(self, event: AnyEvent, request: str) -> str:
        src, dst = endpoints(event)
        if event.kind == "invoke":
            call = format_call(event.data["operation"].operation)
            caption = f"A user asks for {call}. This request is {request}"
            if request == "the fill":
                caption += ", which leaves its value behind for later reads"
            return caption
        if event.kind == "send" and src in self._users:
            retry = f"No attempt has succeeded, so the user sends {request} again"
            return retry if getattr(event.data["msg"], "attempt", 1) > 1 else ""
        if event.kind == "return":
            return f"{request.capitalize()} {_describe_outcome(event.data)}"
        if event.kind in ("deliver", "drop") and self._replicas.issuperset((src, dst)):
            lost = "" if event.kind == "deliver" else ", but the message doesn't arrive"
            return f"{src} replicates {request} to {dst}{lost}"
        if event.kind == "deliver" and self._front.isdisjoint((src, dst)):
            return f"For {request}, {src} tells {dst}: “{_describe_message(event.data['msg'])}”"
        if event.kind == "drop":
            why = _WHY_DROPPED.get(event.data["why"], "the link is cut").format(dst=dst)
            message = _describe_message(event.data["msg"])
            return f"For {request}, {src} sends “{message}” to {dst}, but {why}"
        if event.kind == "note":
            name = event.data["name"]
            is_effect = effect_of(event.node, name, event.data.get("data"))
            action = "carries out the job" if is_effect else f"reports “{name}”"
            return f"For {request}, {event.node} {action}"
        if event.kind == "state":
            role = event.data.get("role")
            return f"{event.node} becomes the {role}" if role in LEADER_ROLES else ""
        text = "" if (fault := event.fault) is None else describe_fault(fault)
        return text.replace("the ", "The ", 1) if text.startswith("the ") else text


def _describe_outcome(data: Mapping[str, Any]) -> str:
    if data["outcome"] != "ok":
        return f"fails: {data['value']}"
    operation = data["operation"].operation
    if isinstance(operation, Get) or data["value"] is False:
        return f"returns {_describe_value(data['value'])}"
    if _is_over_limit(operation, data["value"]):
        return "is refused, because it would exceed the limit"
    return "is acknowledged" + ("" if data["value"] is None else f" with {brief(data['value'])}")


def _describe_value(value: Any) -> str:
    return "nothing" if value is None else brief(value)


def _describe_message(message: Any) -> str:
    if says := declared_sentence(message):
        return truncate(says, 100)
    if isinstance(message, Query):
        return sentence(message.operation)
    if isinstance(message, Rejected):
        return f"Error: {message.why}"
    if isinstance(message, Done):
        return _describe_result(getattr(message.request, "operation", None), message.value)
    return snake_case(type(message).__name__).replace("_", " ").capitalize()


def _describe_result(operation: object, value: Any) -> str:
    """Say what a `Done` means, which may be that the operation was refused."""
    if isinstance(operation, Get):
        return f"{operation.key} " + ("has no value" if value is None else f"is {brief(value)}")
    if isinstance(operation, CompareAndSet) and isinstance(value, bool):
        return "Written: the condition held" if value else "Not written: the condition failed"
    if _is_over_limit(operation, value):
        return "Not added: the total would exceed the limit"
    if isinstance(operation, TakePermit):
        return "Within the quota" if value else "Over the quota"
    if isinstance(operation, ReadChanges):
        return f"I have {pluralize(len(value), 'change')} for you"
    return "Done" if value is None else f"The result is {brief(value)}"


def _is_over_limit(operation: object, value: Any) -> bool:
    return isinstance(operation, Increment) and operation.limit is not None and value is None


def value_label(event: AnyEvent) -> str | None:
    """Return what a response or a fill reveals about a node's data, such as "k1 = 7"."""
    message = event.data["msg"] if event.kind == "send" or event.kind == "deliver" else None  # noqa: PLR1714
    if event.kind == "deliver" and not isinstance(message, Query | Done | Rejected):
        key, value = getattr(message, "key", None), getattr(message, "value", ...)
    elif event.kind == "send" and isinstance(message, Done):
        key, operation = message.request.key, getattr(message.request, "operation", None)
        is_silent = message.value is None and not isinstance(operation, Get)
        value = (
            operation.value if isinstance(operation, Put) else ... if is_silent else message.value
        )
    else:
        return None
    if key is None or value is ... or type(value) is bool:
        return None
    return f"no {key}" if value is None else truncate(f"{key} = {brief(value)}", 30)
