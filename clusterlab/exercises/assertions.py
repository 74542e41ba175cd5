"""Assertions for an exercise's unit tests. If an assertion fails, it returns a description."""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import fields, is_dataclass
from typing import Any, TypeAlias

from clusterlab.core.delays import Delay
from clusterlab.core.display.words import join_with_and
from clusterlab.core.effects import CancelTimer, Effect, Send, SetTimer
from clusterlab.core.message import Message, class_names
from clusterlab.core.node import Node, NodeId
from clusterlab.replay.changes import abbreviate

Assertion: TypeAlias = Callable[[Node, Sequence[Effect]], str]
"""An assertion on a node and its effects after the last event.

It returns a description of the failure, or "" if it passed.
"""
AssertionsFromReference: TypeAlias = Callable[[Any, Sequence[Effect]], Iterable[Assertion]]
"""A function that derives assertions from the reference solution.

It receives the reference node and that node's effects after the same events.
"""


def same(
    *fields: str,
    may_send: Collection[str] = (),
    timers: Collection[str] = (),
    also: Iterable[Assertion] = (),
) -> AssertionsFromReference:
    """Require the same messages, fields and timers as the reference solution.

    Args:
        *fields: The names of the fields to compare.
        may_send: The names of message classes that the answer is also allowed to send.
        timers: The names of the timer classes to compare. A randomized delay isn't compared.
        also: Additional assertions.
    """

    def assertions(reference: Any, effects: Sequence[Effect]) -> Iterable[Assertion]:
        sent = [send for send in effects if isinstance(send, Send)]
        yield from (sends(*send) for send in sent)
        yield sends_only(*sent, may_send=may_send)
        yield has(**{name: getattr(reference, name) for name in fields})
        ms = {type(e.timer).__name__: e.after_ms for e in effects if isinstance(e, SetTimer)}
        for name in timers:
            fixed = ms[name] if isinstance(ms.get(name), int) else None
            yield sets(name, fixed) if name in ms else sets_no(name)
        yield from also

    return assertions


def same_result(
    should: str, does: str, describe: Callable[[Any, Sequence[Effect]], str], *fields: str
) -> AssertionsFromReference:
    """Require the same result as the reference solution, comparing custom descriptions of both.

    A failure reads "n1 should {should} {expected}, but {does} {actual}".

    Args:
        should: The verb for the expected result, such as "lead for".
        does: The subject and verb for the actual result, such as "it leads for".
        describe: A function that describes the result, given a node and its effects. The
            descriptions are compared.
        *fields: The names of fields that must also match.
    """

    def assertions(reference: Any, effects: Sequence[Effect]) -> Iterable[Assertion]:
        expected = describe(reference, effects)

        def assertion(node: Node, effects: Sequence[Effect]) -> str:
            found = describe(node, effects)
            wrong = f"{node.id} should {should} {expected}, but {does} {found}"
            return "" if found == expected else wrong

        yield assertion
        yield has(**{name: getattr(reference, name) for name in fields})

    return assertions


def all_of(*derivations: AssertionsFromReference) -> AssertionsFromReference:
    """Combine requirements. The first one that fails describes the failure.

    Put a `same_result` before a `same`, so that the usual failures are described in words.
    """
    return lambda *reference: (item for derive in derivations for item in derive(*reference))


def sends(dst: NodeId, msg: Message) -> Assertion:
    """Require that the node sends this message to `dst`."""

    def assertion(node: Node, effects: Sequence[Effect]) -> str:
        # Also compare by repr, because rerunning a cell creates new classes with the same names.
        sent = [e.msg for e in effects if isinstance(e, Send) and e.dst == dst]
        if msg in sent or repr(msg) in map(repr, sent):
            return ""
        others = [e.dst for e in effects if isinstance(e, Send) and repr(e.msg) == repr(msg)]
        did = _describe_sends(effects)
        if others and not sent:
            did = f"sends that only to {join_with_and(others)}"
        return f"{node.id} should send {format_value(msg)} to {dst}, but it {did}"

    return assertion


def sends_no(kind: str) -> Assertion:
    """Require that the node sends no message of the named class."""

    def assertion(node: Node, effects: Sequence[Effect]) -> str:
        sent = [e for e in effects if isinstance(e, Send) and kind in class_names(type(e.msg))]
        return f"{node.id} should send no {kind}, but it {_describe_sends(sent)}" if sent else ""

    return assertion


def sends_only(*allowed: Send, may_send: Collection[str] = ()) -> Assertion:
    """Require that the node sends only these messages and messages of the classes in `may_send`."""
    known = set(map(repr, allowed))

    def assertion(node: Node, effects: Sequence[Effect]) -> str:
        sent = [
            e
            for e in effects
            if isinstance(e, Send) and set(may_send).isdisjoint(class_names(type(e.msg)))
        ]
        wrong = [send for send in sent if repr(send) not in known]
        return f"{node.id} {_describe_sends(wrong)}, which it should not do" if wrong else ""

    return assertion


def has(**fields: Any) -> Assertion:
    """Require that the node's fields have these values, as in `has(number=7)`."""

    def assertion(node: Node, _: Sequence[Effect]) -> str:
        for name, value in fields.items():
            if getattr(node, name) != value:
                expected, found = _contrast(value, getattr(node, name))
                return f"`self.{name}` on {node.id} should be {expected}, but it is {found}"
        return ""

    return assertion


def sets(kind: str, after_ms: Delay | None = None) -> Assertion:
    """Require that the node sets a timer of the named class.

    If `after_ms` is given, the timer must have that delay.
    """

    def assertion(node: Node, effects: Sequence[Effect]) -> str:
        timers = [
            e for e in effects if isinstance(e, SetTimer) and kind in class_names(type(e.timer))
        ]
        if not timers:
            return f"{node.id} should set its {kind} timer, but it doesn't"
        if after_ms not in (None, timers[-1].after_ms):
            actual = f"but it sets it to {format_value(timers[-1].after_ms)}"
            return f"{node.id} should set its {kind} timer to {after_ms} ms, {actual}"
        return ""

    return assertion


def sets_no(kind: str) -> Assertion:
    """Require that the node doesn't set or reset a timer of the named class."""

    def assertion(node: Node, effects: Sequence[Effect]) -> str:
        wrong = f"{node.id} should not set or reset its {kind} timer, but it does"
        timers = [
            name for e in effects if isinstance(e, SetTimer) for name in class_names(type(e.timer))
        ]
        return wrong if kind in timers else ""

    return assertion


def keeps(kind: str) -> Assertion:
    """Require that a running timer of the named class stays active. Resetting it is allowed."""

    def assertion(node: Node, effects: Sequence[Effect]) -> str:
        about = [e for e in effects if isinstance(e, SetTimer | CancelTimer)]
        last = next((e for e in reversed(about) if kind in class_names(type(e.timer))), None)
        ends = isinstance(last, CancelTimer)
        return f"{node.id} should keep its {kind} timer running, but cancels it" if ends else ""

    return assertion


def sent_messages[M: Message](effects: Sequence[Effect], kind: type[M]) -> list[M]:
    """Return the messages of one class that these effects send."""
    return [e.msg for e in effects if isinstance(e, Send) and isinstance(e.msg, kind)]


def _describe_sends(effects: Sequence[Effect]) -> str:
    to: dict[str, list[str]] = {}
    for effect in effects:
        if isinstance(effect, Send):
            to.setdefault(format_value(effect.msg), []).append(effect.dst)
    if to:
        parts = (f"{msg} to {join_with_and(names)}" for msg, names in to.items())
        return f"sends {join_with_and(parts)}"
    return "sends nothing"


# --- formatting values ---------------------------------------------------------------------------


def format_value(value: Any) -> str:
    """Format a value on one line. A long sequence is reduced to its length and last item."""
    whole = abbreviate(value, exact=True)
    if not whole.endswith("…"):
        return whole
    if isinstance(value, Message) and is_dataclass(value):
        named = (f"{f.name}={format_value(getattr(value, f.name))}" for f in fields(value))
        return f"{type(value).__name__}({', '.join(named)})"
    if type(value) in (tuple, list) and len(value) > 1:
        kind = "" if type(value) is tuple else " in a list"
        return f"({len(value)} items{kind}, ending with {abbreviate(value[-1], exact=True)})"
    return whole


def _contrast(expected: Any, found: Any) -> tuple[str, str]:
    """Format two values. If they would look the same, add the first item in which they differ."""
    texts = format_value(expected), format_value(found)
    if texts[0] != texts[1] or not isinstance(expected, tuple) or not isinstance(found, tuple):
        return texts
    pairs = enumerate(zip(expected, found, strict=False), 1)
    place = next((place for place, (left, right) in pairs if left != right), 0)
    if not place:
        return texts
    left, right = format_value(expected[place - 1]), format_value(found[place - 1])
    return f"{texts[0]} with {left} as item {place}", f"{texts[1]} with {right} there"
