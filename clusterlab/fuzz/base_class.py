"""Finds the steps of a counterexample in which a subclass departs from its built-in protocol."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from inspect import isabstract
from itertools import islice
from typing import Any

from clusterlab.core.errors import ClusterlabError
from clusterlab.core.node import Node, Send, Step
from clusterlab.core.values import equal
from clusterlab.replay.changes import abbreviate
from clusterlab.replay.diagnosing.clues import Clue
from clusterlab.replay.diagnosing.overrides import overridden_method
from clusterlab.replay.steps import RecordedStep


def departures(steps: Sequence[RecordedStep]) -> Iterator[Clue]:
    """Point to the last step that the base class would have taken differently.

    Shrinking has removed most departures that the violation doesn't need.
    """
    for clue in islice(_departures(reversed(steps)), 1):
        yield clue._replace(is_wrong=True)


def departures_in_stall(samples: Sequence[RecordedStep]) -> Iterator[Clue]:
    """Point to the first such step in a sample. A stall's steps aren't shrunk, so it's a fact."""
    for clue in islice(_departures(samples), 1):
        yield clue._replace(method=overridden_method(clue.step, ()))


def _departures(steps: Iterable[RecordedStep]) -> Iterator[Clue]:
    for step in steps:
        original = _as_base_class(step.before)
        if original is None or step.input is None:
            continue
        try:
            difference = _difference(step.run(), step.run(original))
        except ClusterlabError:
            continue  # the step is about something that only the subclass has
        if difference:
            yield Clue(
                step, f"In {step.node}'s place, {type(original).__name__} would {difference}"
            )


def _as_base_class(node: Node) -> Node | None:
    """Return a node of the built-in base class with the same state, if a user has extended one."""
    cls = type(node)
    ours = [base for base in cls.__mro__ if base.__module__.startswith("clusterlab.protocols.")]
    if cls.__module__.startswith("clusterlab.") or not ours:
        return None
    base = ours[0]
    if not issubclass(base, Node) or not all(issubclass(base, other) for other in ours):
        return None
    if base.__module__.endswith((".calls", ".client")) or isabstract(base):
        return None  # a framework to build on, and not a protocol to compare with
    original = object.__new__(base)
    vars(original).update(vars(node.copy()))
    return original


def _difference(own: Step, built_in: Step) -> str:
    """Say what the base class does instead, or return "" if the two steps have the same result."""
    sent, expected = ([e for e in one.effects if isinstance(e, Send)] for one in (own, built_in))
    state = built_in.node.state()
    changed = [name for name in state if not equal(state[name], getattr(own.node, name))]
    missing = [send.msg for send in expected if send not in sent]
    extra = [send.msg for send in sent if send not in expected]
    # A role says more than the messages that follow from it, and those more than any bookkeeping.
    if "role" in changed or (changed and not missing and not extra):
        name = "role" if "role" in changed else changed[0]
        actual = abbreviate(getattr(own.node, name))
        return f"end with {name}={abbreviate(state[name])}, and not {actual}"
    if missing:
        return f"send {abbreviate(missing[0], exact=True)}"
    return f"not send {abbreviate(extra[0], exact=True)}" if extra else ""


def departure_in_call(node: Node, call: Callable[[Node], tuple[Step, Any]]) -> str | None:
    """Say how the base class differs in a call, which returns its effects and its result.

    Returns:
        A sentence, "" if there is no difference, or None if no base class can make the call.
    """
    if (original := _as_base_class(node)) is None:
        return None
    own, result = call(node.copy())
    try:
        built_in, expected = call(original)
    except AttributeError, TypeError, ClusterlabError:
        return None
    difference = _difference(own, built_in)
    if not difference and not equal(result, expected):
        difference = f"return {abbreviate(expected, exact=True)}"
    return difference and f"In its place, {type(original).__name__} would {difference}."
