"""Proxy classes whose methods call a student's code in the sandboxed process.

A proxy has the same fields and methods as the student's class, so the model checker and the fuzzer
can use the proxy like any other node class. The student's code never runs in their process.
"""

import inspect
import json
from collections.abc import Callable, Mapping
from dataclasses import make_dataclass
from typing import Any, NamedTuple, NoReturn

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.classroom.grading.conversation import UNREADABLE, Learner, LeftError
from clusterlab.classroom.grading.wire import read, vocabulary, write
from clusterlab.core.errors import NodeError
from clusterlab.core.message import Message, Timer
from clusterlab.core.node import Node, durable, volatile
from clusterlab.exercises.courses import is_protocol_module
from clusterlab.runner.timeouts import describe_line

DEFINITIONS_MAX = 200


def stand_in(base: type[Node], asked: Learner, engines: frozenset[str]) -> type[Any]:
    """Build a proxy for the student's class.

    Args:
        base: The exercise's base class.
        asked: The process that runs the student's code.
        engines: The methods of `Node` that the student may override.

    Raises:
        NodeError: The answer failed to load, or isn't a subclass of `base`.
    """
    description = asked.described
    if "raised" in description:
        raise NodeError(_error(description))
    if "no_class" in description:
        kind = base.__name__
        raise NodeError(
            f"The answer must be your own subclass: write `class My{kind}({kind}): ...`."
        )
    own: dict[str, Any] = {}
    for name, fields in description["tuples"][:DEFINITIONS_MAX]:
        own[name] = NamedTuple(name, [(field, Any) for field in fields])
    for name, fields, frozen in description.get("records", ())[:DEFINITIONS_MAX]:
        own[name] = make_dataclass(name, fields, frozen=bool(frozen))
    before = vocabulary({}, base)
    for name, bases, fields in description["messages"][:DEFINITIONS_MAX]:
        is_timer = "Timer" in bases
        alike = (one for one in before.get(name, ()) if issubclass(one, Timer) == is_timer)
        if not any(_field_names(one) == fields for one in alike):
            parent = Timer if is_timer else Message
            own[name] = type(name, (parent,), {"__annotations__": dict.fromkeys(fields, object)})
    known = vocabulary(own, base)
    body: dict[str, Any] = {"__module__": "__main__", "__annotations__": {}}
    nodes = {name for cls in Node.__mro__ for name in vars(cls)}  # the checks rely on these
    for name, (kind, *initial) in description["fields"].items():
        if name.startswith("__") or name in nodes:
            continue
        body["__annotations__"][name] = object
        if initial:
            value = read(initial[0], known)
            declare = {"durable": durable, "volatile": volatile}.get(kind)
            body[name] = declare(value) if declare else value
    for name, spec in description["methods"].items():
        if name.startswith("__") or (name in nodes and name not in engines):
            continue
        if name.startswith("on_") or hasattr(base, name):
            body[name] = _method(name, spec, asked, known)
    return type(str(description["name"]), (base,), body)


def _field_names(kind: Any) -> list[str]:
    """Return the field names of a message or a named tuple."""
    fields: Any = getattr(kind, "_fields", None) or getattr(kind, "__dataclass_fields__", ())
    return list(fields)


def _method(name: str, spec: Mapping[str, Any], process: Learner, known: Any) -> Any:
    """Build a method that forwards each call to the student's process."""
    is_property = bool(spec["property"])

    def run(node: Node, *arguments: Any) -> Any:
        own = node.__dict__
        made = json.dumps({k: write(own[k]) for k in sorted(node._config)})
        fields = {k: write(own[k]) for k in node._durable + node._volatile}
        given = None if is_property else [write(one) for one in arguments]
        inputs = list[int]()
        while True:
            reply = process.ask(name, made, fields, given, inputs)
            if "raised" in reply:
                _raise(reply)
            if "wants" not in reply:
                return _apply(node, reply, known)
            options = int(reply["wants"])
            inputs.append(node.choose(range(options)) if options else node.now_ms)

    def run_static(*arguments: Any) -> Any:
        reply = process.ask(name, "", None, [write(one) for one in arguments], [])
        if "raised" in reply:
            _raise(reply)
        return read(reply["value"], known)

    made: Callable[..., Any] = run_static if spec["static"] else run
    if spec["empty"]:
        made = lambda *_: None  # noqa: E731 - an empty function, like the student's
    made.__name__ = made.__qualname__ = name
    takes = [
        inspect.Parameter(
            one, inspect._ParameterKind(kind), default=None if default else inspect.Parameter.empty
        )
        for one, kind, default in spec["takes"]
    ]
    vars(made)["__signature__"] = inspect.Signature(takes)
    if spec["super"]:
        vars(made)["__wrapped__"] = None  # marks an intentional override
    if is_property:
        return property(made)
    return staticmethod(made) if spec["static"] else made


def function(asked: Learner) -> Callable[..., Any]:
    """Build a function that forwards each call to the student's process."""
    name = str(asked.described["function"])

    def run(*moment: GlobalState | NodeView) -> Any:
        shown = [_serialize(one) for one in moment]
        reply = asked.ask(name, shown, None)
        if "wants" in reply:
            messages = moment[0].messages  # this access is recorded
            reply = asked.ask(name, shown, [write(tuple(one)) for one in messages])
        if "raised" in reply:
            _raise(reply)
        return reply.get("value")

    run.__name__ = name
    return run


def _serialize(moment: GlobalState | NodeView) -> list[Any]:
    """Serialize each node's name, class, configuration and fields, and which nodes are up."""
    views, up = (
        (moment.nodes, sorted(moment.up)) if isinstance(moment, GlobalState) else ((moment,), None)
    )
    nodes = []
    for node in (view._node for view in views):
        provided = (one for one in type(node).__mro__ if is_protocol_module(one.__module__))
        cls: Any = next(provided, type(node))
        config = {name: write(node.__dict__[name]) for name in sorted(cls._config)}
        fields = {name: write(node.__dict__[name]) for name in node._durable + node._volatile}
        nodes.append([node.id, cls.__module__, cls.__name__, config, fields])
    return [nodes, up]


def _apply(node: Node, reply: Mapping[str, Any], known: Any) -> Any:
    """Apply a remote call's field changes and effects to the node, and return the call's result."""
    effects: dict[str, Callable[..., None]] = {"Send": node.send, "SetTimer": node.set_timer}
    effects |= {"CancelTimer": node.cancel_timer, "Note": node.note}
    try:
        for field, value in reply["fields"].items():
            _assign(node, field, read(value, known))
        for kind, *parts in reply["did"]:
            effects[kind](*(read(one, known) for one in parts))
        return read(reply["value"], known)
    except (AttributeError, LookupError, TypeError, ValueError) as error:
        raise LeftError(UNREADABLE) from error


def _assign(node: Node, field: str, value: Any) -> None:
    """Set a field.

    A dict, list or set is updated in place, since the caller may hold a reference to it.
    """
    before: Any = node.__dict__[field]
    if type(before) is not type(value) or not isinstance(value, dict | list | set):
        setattr(node, field, value)
        return
    before.clear()
    before.extend(value) if isinstance(before, list) else before.update(value)


def _raise(reply: Mapping[str, Any]) -> NoReturn:
    """Re-raise the exception from the student's method."""
    if reply["raised"] == "NotImplementedError":
        raise NotImplementedError
    if reply["raised"] == "MemoryError":
        raise MemoryError
    raise NodeError(_error(reply))


def _error(reply: Mapping[str, Any]) -> str:
    text = str(reply["text"])
    if reply["raised"] == "ClusterlabError":
        return text
    where = ""
    if reply["at"]:
        function, file, line = reply["at"]
        code = _error.__code__.replace(co_name=str(function), co_filename=str(file))
        where = f" in {describe_line(code, int(line))}"
    if reply["raised"] == "HandlerTimeout":
        return f"Your code doesn't terminate{where}. Look for an infinite loop."
    return f"Your code raised {reply['raised']} ({text}){where}."
