"""Checks the fields and methods that a learner adds: name clashes, durability and counters.

A learner may add a counter that grows with every message but has no effect on behavior. The model
checker distinguishes states by all of their fields, so it would never finish on such an answer,
even if the answer is correct. These fields are therefore frozen during the check. Afterward, the
recorded calls are replayed with other values in those fields. If any call behaves differently, the
answer is checked again with nothing frozen.

A count may matter only once it reaches a limit, so the other values include those that the field
would have after many more calls (`STEPS_AHEAD`). This is a test and not a proof, so the feedback
names the frozen fields.
"""

import functools
import inspect
import itertools
import types
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import MISSING
from typing import Any

from clusterlab.core.node import Node
from clusterlab.core.node_support.declarations import annotations_of
from clusterlab.core.signatures import signature_of
from clusterlab.core.values import copy_value, equal
from clusterlab.exercises.exercise import Answer, Exercise, ExerciseTest
from clusterlab.exercises.extrapolation import extrapolate
from clusterlab.exercises.parts import methods_of_other_parts
from clusterlab.exercises.recording import Call, Recorder
from clusterlab.exercises.source.markers import private_names
from clusterlab.exercises.unit_tests import GeneratedTests, MethodTest, UnitTest
from clusterlab.runner.timeouts import HandlerTimeout

FOR_PICTURES = ("status", "gauges", "marks", "describe_change")
"""The methods that views call. Any subclass may override them."""


def taken_name(exercise: Exercise, answer: Answer) -> str:
    """Report a name that the answer reuses although the base class needs it.

    Returns "" if there is no such name.

    A method that calls `super()` counts as an intentional override.
    """
    base = exercise.base
    free = (*exercise.methods, *exercise.hidden, *FOR_PICTURES, *private_names(base))
    free += (*methods_of_other_parts(exercise),)
    for name, kind in _own_names(base, answer):
        owner = next((cls for cls in reversed(base.__mro__) if name in vars(cls)), None)
        is_everywhere = owner is not None and issubclass(Node, owner)
        is_field = name in base.__dataclass_fields__
        if name in free or (owner is None and not is_field) or (is_field and kind == "field"):
            continue
        return (
            f"`{name}` is a {'field' if is_field else 'method'} that every "
            f"{'node' if is_everywhere else base.__name__} has and relies on, and your {kind} "
            "overrides it. Give yours a different name."
        )
    return ""


def misused_view_method(exercise: Exercise, answer: Answer) -> str:
    """Report a name such as `status` that the answer uses for a purpose other than views.

    Returns "" if there is no such name.
    """
    own = {name for name, kind in _own_names(exercise.base, answer) if kind == "method"}
    for name in FOR_PICTURES:
        if name in own and not _fits_views(exercise, answer, name):
            return (
                f"`{name}` is a method that every node has, and the views call it to draw the "
                "node. Yours overrides it for another purpose, so give yours a different name."
            )
    return ""


def _fits_views(exercise: Exercise, answer: Answer, name: str) -> bool:
    """Whether a method accepts the arguments that views pass and returns what views expect."""
    make = next(
        (test.node for test in exercise.tests if isinstance(test, UnitTest | MethodTest)), None
    )
    if make is None:
        return True
    try:
        node = make(answer)
    except Exception, HandlerTimeout, SystemExit:  # noqa: BLE001 - the verdict reports it
        return True
    method = getattr(node, name)
    arguments = ("id", node) if name == "describe_change" else ()
    try:
        signature_of(method).bind(*arguments)
    except TypeError:
        return False
    try:
        return name == "describe_change" or isinstance(method(), Mapping)
    except Exception, HandlerTimeout, SystemExit:  # noqa: BLE001 - views would fail too
        return False


def _own_names(base: type[Node], answer: Answer) -> Iterator[tuple[str, str]]:
    """Yield each name that the learner's classes define, with its kind: "method" or "field"."""
    for cls in answer.__mro__:
        if cls in base.__mro__:
            return
        for name, value in vars(cls).items():
            function = getattr(value, "__func__", value)
            if not isinstance(function, types.FunctionType) or name.startswith("__"):
                continue
            if hasattr(function, "__wrapped__"):  # a wrapper that records calls, from another check
                continue
            if "__class__" not in function.__code__.co_freevars:  # it does not call super()
                yield name, "method"
        yield from ((name, "field") for name in annotations_of(cls))


def _added_fields(exercise: Exercise, answer: Answer) -> list[str]:
    """The fields that an answer adds to the learner's version of the base class."""
    given, private = exercise.base.__dataclass_fields__, private_names(exercise.base)
    return [
        name
        for name, field in answer.__dataclass_fields__.items()
        if name not in given or (name in private and field is not given[name])
    ]


def configured(exercise: Exercise, answer: Answer) -> str:
    """Report a field that the answer declares with a plain `default_factory`.

    Returns "" if there is no such field.

    A field declared that way is configuration, not state. It survives crashes, and all copies of a
    node share it.
    """
    own = answer.__dataclass_fields__
    for name in _added_fields(exercise, answer):
        factory, kind = own[name].default_factory, own[name].metadata.get("kind")
        if kind is None and factory is not MISSING:
            return (
                f"Your field `{name}` is declared as configuration, which must never change. To "
                f"use it as state, declare it as `{name}: type = durable({factory()!r})` if it "
                f"must survive a crash, or with `volatile({factory()!r})` if not."
            )
    return ""


def redeclared_fields(exercise: Exercise, answer: Answer, *, also_alike: bool = False) -> str:
    """Report a base class field that the answer redeclares. Return "" if there is none.

    Unless `also_alike` is set, this only reports a change between durable and volatile.
    """
    base = exercise.base
    own = [name for name, kind in _own_names(base, answer) if kind == "field"]
    for name in own:
        if name in private_names(base):
            continue
        if name not in base._assignable | base._config:  # a ClassVar is not a field
            continue
        before, now = (name in cls._durable for cls in (base, answer))
        if also_alike or before != now:
            original = "durable" if before else "volatile"
            return (
                f"{base.__name__} already has a {original} field `{name}`, and your class "
                f"redeclares it as {'durable' if now else 'volatile'}. Remove your declaration, or "
                "give your field a different name."
            )
    return ""


def forgotten(exercise: Exercise, answer: Answer, recorder: Recorder) -> str:
    """Report a volatile field that the answer adds but that needs to be durable.

    Returns "" if there is no such field.
    """
    if not exercise.requires_durability:
        return ""
    own = [name for name in answer._volatile if name in _added_fields(exercise, answer)]
    call = recorder.differs_without(own) if own else None
    if call is None or call.node is None:
        return ""
    names = " and ".join(f"`{name}`" for name in own)
    call_text = f"{call.name}({', '.join(map(str, call.arguments))})"
    return (
        f"{names} {'is' if len(own) == 1 else 'are'} volatile and will be lost in a crash. After "
        f"a restart, {call.node.id} would behave differently in {call_text}. Use `durable(...)` "
        "for state that must survive a crash."
    )


# --- counters ------------------------------------------------------------------------------------

STEPS_MAX = 20
"""How many tests from each generated set are run to find the fields that grow."""
REPETITIONS = 4
CALLS_MAX = 300
"""The maximum number of calls to record."""
STEPS_AHEAD = (*range(1, 128), 1_000_000)
"""The nearby steps find a limit that is tested with `==`. The last one finds any other limit."""
Values = dict[str, list[Any]]
"""Maps a field's name to the values that it has held."""
Trends = dict[str, dict[tuple[type, ...], tuple[Any, Any]]]
"""For each field and each call's argument types, the field's values before and after one call."""


def counters(exercise: Exercise, answer: Answer) -> tuple[list[str], Values]:
    """Find the learner's fields that change on every repeated call.

    Returns their names, and sample values for those of them that don't affect any test.
    """
    added = _added_fields(exercise, answer)
    own = [name for name in (*answer._durable, *answer._volatile) if name in added]
    if not own:
        return [], {}
    grown: Values = {}
    trends: Trends = {}
    methods = {name: _repeated(fn, own, grown, trends) for name, fn in _methods(exercise, answer)}
    probe = type(answer.__name__, (answer,), {"__module__": answer.__module__, **methods})
    recorder = Recorder(probe, exercise.methods)
    for test in _steps(exercise):
        if len(recorder.calls) > CALLS_MAX:
            break
        try:
            test.problem(probe, settles=False)
        except Exception:  # noqa: BLE001 - the real check reports this error later
            continue
        except HandlerTimeout, SystemExit:
            return [], {}
    return sorted(grown), {
        name: values
        for name, values in grown.items()
        if not recorder.depends_on({name: values}, but_for=grown)
        and not any(_matters_later(recorder, name, *one, grown) for one in trends[name].values())
    }


def _matters_later(recorder: Recorder, name: str, before: Any, after: Any, grown: Values) -> bool:
    """Whether one call of each kind behaves differently with any later value of this field."""
    calls: dict[tuple[Any, ...], Call] = {}
    for call in recorder.calls.values():
        if call.node is not None:
            # The call that changed the field may take another branch than the first of its kind.
            is_source = equal(call.node.__dict__[name], before)
            calls.setdefault((call.name, is_source, *map(type, call.arguments)), call)
    later = [_later(before, after, steps) for steps in STEPS_AHEAD]
    return any(
        recorder.depends_on({name: later}, but_for=grown, calls=[call] * len(later))
        for call in calls.values()
    )


def _later(before: Any, after: Any, steps: int, **limits: int) -> Any:
    with suppress(Exception):  # a learner's value may be anything, and may even contain itself
        return extrapolate(before, after, steps, **limits)
    return after


def hold(exercise: Exercise, answer: Answer, fields: Values) -> None:
    """Freeze these fields by undoing any changes after each call.

    This modifies the answer's class.
    """
    for name, method in _methods(exercise, answer):
        setattr(answer, name, _with_frozen_fields(method, fields))


def _steps(exercise: Exercise) -> Iterator[ExerciseTest]:
    yield from exercise.tests
    for check in exercise.checks:
        if isinstance(check, GeneratedTests):
            yield from itertools.islice(check.tests(), STEPS_MAX)


def _methods(exercise: Exercise, answer: Answer) -> Iterator[tuple[str, Callable[..., Any]]]:
    """Yield the methods that can change a node: its handlers and the learner's methods."""
    for name in ("on_message", "on_timer", *exercise.methods):
        if not isinstance(inspect.getattr_static(answer, name), staticmethod | classmethod):
            yield name, getattr(answer, name)


def _with_frozen_fields(method: Callable[..., Any], fields: Iterable[str]) -> Callable[..., Any]:
    @functools.wraps(method)
    def run(node: Node, *arguments: Any) -> Any:
        before = {name: copy_value(node.__dict__[name]) for name in fields}
        try:
            return method(node, *arguments)
        finally:
            node.__dict__.update(before)

    return run


def _repeated(
    method: Callable[..., Any], own: Sequence[str], grown: Values, trends: Trends
) -> Callable[..., Any]:
    """Wrap a method to find the fields that keep growing.

    The wrapper repeats each call on a copy of the node.
    """
    calls = itertools.count()

    @functools.wraps(method)
    def run(node: Node, *arguments: Any) -> Any:
        value = method(node, *arguments)
        if next(calls) >= CALLS_MAX:
            return value
        twin = node.copy()
        growing = set(own)
        for _ in range(REPETITIONS):
            before = {name: copy_value(twin.__dict__[name]) for name in growing}
            twin.__dict__["_outbox"] = []
            try:
                method(twin, *map(copy_value, arguments))
            except Exception:  # noqa: BLE001 - some calls, such as a timer's, can't happen twice
                return value
            growing = {name for name in growing if twin.__dict__[name] != before[name]}
        for name in growing:
            trend = before[name], twin.__dict__[name]
            trends.setdefault(name, {}).setdefault(tuple(map(type, arguments)), trend)
            # Thousands of replays use these samples, so their collections stay short.
            far = _later(*trend, STEPS_AHEAD[-1], entries_max=0)
            grown.setdefault(name, []).extend((twin.__dict__[name], far))
        return value

    return run
