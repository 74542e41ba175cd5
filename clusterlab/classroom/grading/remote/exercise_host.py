"""The sandboxed process that runs a student's code. It answers calls but doesn't do any grading.

Each input line is a call: a method, a node's fields and the arguments. Each output line is the
result: a value, the changed fields and the effects. Calls and results are plain data, so code in
this process can do nothing worse than send wrong replies.

Before any student code runs, the process gives up access to files, sockets and other processes
(`cage.py`). The reference solution is also removed from all loaded classes.
"""

import ast
import dataclasses
import inspect
import json
import os
import signal
import sys
import traceback
import types
import warnings
from collections.abc import Callable, Iterator, KeysView, Mapping, Sequence, ValuesView
from collections.abc import Set as AbstractSet
from contextlib import suppress
from importlib import import_module
from typing import Any, TypeVar

from clusterlab.check.global_state import Envelope, GlobalState, NodeView
from clusterlab.classroom.grading.cage import (
    announce_ready,
    forbid,
    limit_resources,
    settle,
    silence_diagnostics,
    take_out_everywhere,
)
from clusterlab.classroom.grading.source_importer import importable
from clusterlab.classroom.grading.wire import is_record, read, vocabulary
from clusterlab.core.effects import Env
from clusterlab.core.errors import ClusterlabError, is_user_code
from clusterlab.core.message import Message
from clusterlab.core.node import Node
from clusterlab.core.values import encode
from clusterlab.exercises.answer_code import LAZY_ANNOTATIONS
from clusterlab.exercises.answer_imports import Binding
from clusterlab.exercises.courses import PACKAGES, is_protocol_module
from clusterlab.exercises.state_outside_nodes import SharedState
from clusterlab.exercises.stubs import is_empty
from clusterlab.runner.timeouts import HandlerTimeout

T = TypeVar("T")

CALL_S = 1.5
"""The CPU time limit for one call. Methods normally take microseconds."""
TEXT_MAX = 400


class Question(BaseException):
    """Aborts a call that needs more input from the grader, such as the time or a choice."""


class Told(Env):
    """An environment that replays the clock readings and choices that the grader has sent."""

    def __init__(self, told: Sequence[int]) -> None:
        super().__init__()
        self.told = list(told)
        self.wants: int | None = None
        """The missing input.

        This is the number of options if a choice is needed, or 0 if the time is needed.
        """

    @property
    def now_ms(self) -> int:
        """The node's clock."""
        return self._next(0)

    def choose(self, options: Sequence[T]) -> T:
        """The option that the grader chose."""
        return options[self._next(len(options))]

    def _next(self, wants: int) -> int:
        if not self.told or self.wants is not None:
            self.wants = wants if self.wants is None else self.wants
            raise Question
        return self.told.pop(0)


# --- describing a class -------------------------------------------------------------------------


def described(answer: Any, base: type[Node], names: dict[str, Any]) -> dict[str, Any]:
    """Describe the student's class, so that the grader can build a proxy for it."""
    if not isinstance(answer, type) or not issubclass(answer, base) or answer is base:
        return {"no_class": type(answer).__name__ if not isinstance(answer, type) else "class"}
    own = [cls for cls in answer.__mro__ if cls not in base.__mro__]
    methods: dict[str, Any] = {}
    for cls in own:
        for name, value in vars(cls).items():
            function = getattr(value, "__func__", getattr(value, "fget", value))
            if isinstance(function, types.FunctionType) and not name.startswith("__"):
                methods.setdefault(name, _method(value, function))
    fields = {
        item.name: [item.metadata.get("kind", "config"), *_initial(item)]
        for item in dataclasses.fields(answer)
        if item is not base.__dataclass_fields__.get(item.name)
    }
    classes = list(_classes(names).values())
    return {
        "name": answer.__name__,
        "methods": methods,
        "fields": fields,
        "messages": [
            [item.__name__, [cls.__name__ for cls in item.__mro__[1:]], _fields(item)]
            for item in classes
            if issubclass(item, Message) and item.__module__ == "__main__"
        ],
        "records": [
            [item.__name__, _fields(item), vars(item)["__dataclass_params__"].frozen]
            for item in classes
            if is_record(item)
            and item.__module__ == "__main__"
            and "__dataclass_params__" in vars(item)
        ],
        "tuples": [
            [item.__name__, list(vars(item)["_fields"])]
            for item in classes
            if "_fields" in vars(item)
        ],
    }


def _classes(names: dict[str, Any]) -> dict[str, type]:
    """The classes in the student's namespace, and those defined inside the student's classes."""
    outer = {name: value for name, value in names.items() if isinstance(value, type)}
    return outer | {
        f"{name}.{inner_name}": inner
        for name, cls in outer.items()
        if cls.__module__ == "__main__"
        for inner_name, inner in vars(cls).items()
        if isinstance(inner, type)
    }


def _fields(kind: Any) -> list[str]:
    return [field.name for field in dataclasses.fields(kind)]


def _initial(field: dataclasses.Field[Any]) -> list[Any]:
    """Return a field's default value in a one-item list, or [] if there is no default."""
    if field.default is not dataclasses.MISSING:
        return [encode(field.default)]
    factory = field.default_factory
    return [] if factory is dataclasses.MISSING else [encode(factory())]


def _method(value: Any, function: types.FunctionType) -> dict[str, Any]:
    parameters = inspect.signature(function).parameters.values()
    return {
        "static": isinstance(value, staticmethod | classmethod),
        "property": isinstance(value, property),
        "takes": [[p.name, int(p.kind), p.default is not p.empty] for p in parameters],
        "super": "__class__" in function.__code__.co_freevars,
        "empty": is_empty(function),
    }


# --- calls ---------------------------------------------------------------------------------------


class Answers:
    """Runs the methods of a student's class, each time on a fresh copy of a node."""

    def __init__(self, answer: type[Any], names: dict[str, Any], asked: list[str]) -> None:
        self._answer = answer
        self._known = vocabulary(_classes(names), answer)
        self._made: dict[str, Node] = {}
        self._shared, self._asked = SharedState(answer), asked

    def call(self, name: str, made: str, fields: Any, arguments: Any, told: list[int]) -> Any:
        """Call a method and return its result as JSON data.

        Args:
            name: The method's name. If the name is empty, no method is called. Instead, the result
                reports any state kept outside the nodes, as well as the first use of the system
                clock or the `random` module.
            made: The node's configuration, as a JSON string.
            fields: The node's fields, or None for a static method.
            arguments: The arguments, or None for a property.
            told: The clock readings and choices to replay.
        """
        if not name:
            return {"value": self._shared.changed(), "asked": self._asked[:1]}
        given = [read(one, self._known) for one in arguments or ()]
        if fields is None:
            return {"value": encode(plain(getattr(self._answer, name)(*given)))}
        if made not in self._made:
            setting = {k: read(v, self._known) for k, v in json.loads(made).items()}
            self._made[made] = self._answer(**setting)
        node = self._made[made].copy()
        env = Told(told)
        own = node.__dict__
        own.update({k: read(v, self._known) for k, v in fields.items()})
        own.update(_outbox=[], _env=env)
        try:
            value = getattr(node, name)  # a property is read, not called
            value = value if arguments is None else value(*given)
        except BaseException:
            if env.wants is None:
                raise
        if env.wants is not None:
            return {"wants": env.wants}
        now = {k: encode(own[k]) for k in fields}
        return {
            "value": encode(plain(value)),
            "fields": {k: v for k, v in now.items() if v != fields[k]},
            "did": [[one[0].__name__, *map(encode, one[1:])] for one in own["_outbox"]],
        }


class Judgements:
    """Calls a student's predicate, for exercises that ask for a property of a cluster."""

    def __init__(self, function: Callable[..., Any], names: dict[str, Any]) -> None:
        self._function = function
        self._known = vocabulary(names)

    def call(self, name: str, moment: list[Any], letters: list[Any] | None) -> Any:  # noqa: ARG002
        """Call the student's predicate.

        It receives either the whole cluster's state or one node's state before and after a step.
        """

        def messages() -> tuple[Envelope, ...]:
            if letters is None:
                raise Question
            return tuple(Envelope(*read(one, self._known)) for one in letters)

        shown = [
            GlobalState({one[0]: self._view(one) for one in nodes}, frozenset(up), messages)
            if up is not None
            else self._view(nodes[0])
            for nodes, up in moment
        ]
        try:
            return {"value": encode(self._function(*shown))}
        except Question:
            return {"wants": 1}

    def _view(self, data: list[Any]) -> NodeView:
        """Build a view of a node from its name, class, configuration and fields."""
        _, module, kind, config, fields = data
        cls = getattr(sys.modules[module], kind)
        node = cls(**{k: read(v, self._known) for k, v in config.items()})
        node.__dict__.update({k: read(v, self._known) for k, v in fields.items()})
        return NodeView(node)


def plain(value: Any) -> Any:
    """Convert an iterator, a range or a collection view to a plain list, set or dict."""
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, KeysView | AbstractSet):
        return set(value)
    return list(value) if isinstance(value, Iterator | ValuesView | range) else value


def _raised(error: BaseException) -> dict[str, Any]:
    """Describe an exception as JSON data, including the innermost line of the student's code."""
    frames = [
        (frame.f_code.co_name, frame.f_code.co_filename, number)
        for frame, number in traceback.walk_tb(error.__traceback__)
        if is_user_code(frame.f_code.co_filename)
    ]
    if isinstance(error, SyntaxError) and error.filename:
        frames = [("", error.filename, error.lineno or 0)]
    kind = "ClusterlabError" if isinstance(error, ClusterlabError) else type(error).__name__
    return {"raised": kind, "text": str(error)[:TEXT_MAX], "at": frames[-1] if frames else None}


def _serve(answers: Answers | Judgements, write: Callable[[Any], None]) -> None:
    has_timer = hasattr(signal, "setitimer")
    for line in iter(sys.__stdin__.buffer.readline, b""):  # type: ignore[union-attr]
        number, *call = json.loads(line)
        if has_timer:
            signal.setitimer(signal.ITIMER_PROF, CALL_S)
        try:
            reply = answers.call(*call)
        except BaseException as error:  # noqa: BLE001 - every error becomes feedback
            reply = _raised(error)
        if has_timer:
            signal.setitimer(signal.ITIMER_PROF, 0)
        write([number, reply])


def _endless(*_: Any) -> None:
    raise HandlerTimeout


def main() -> None:
    """Load the modules that the answer needs, restrict this process, and serve calls."""
    out = sys.__stdout__.buffer  # type: ignore[union-attr]

    def write(value: Any) -> None:
        out.write(json.dumps(value).encode() + b"\n")
        out.flush()

    request = json.loads(sys.__stdin__.buffer.readline())  # type: ignore[union-attr]
    asked = settle(request["turn"])
    PACKAGES.update(importable(request.pop("files")))
    _bind(request["imports"], {})  # loads the modules while imports are still allowed
    for module in request["modules"]:
        import_module(module)
    module, _, name = request["base"].partition(":")
    base = getattr(import_module(module), name) if module else None
    take_out_everywhere(request["without"])
    # Dataclasses look up the names in annotations in the module `__main__`.
    sys.modules["grader"], sys.modules["__main__"] = (
        sys.modules["__main__"],
        types.ModuleType("__main__"),
    )
    names = vars(sys.modules["__main__"])
    _bind(request["imports"], names)
    sys.stdout = sys.stderr  # which is discarded
    silence_diagnostics()
    sys.unraisablehook = lambda _: None
    warnings.simplefilter("ignore")
    os.environ.clear()
    if hasattr(signal, "SIGPROF"):
        signal.signal(signal.SIGPROF, _endless)
    limit_resources()
    make_violations_fatal = forbid()
    sys.excepthook = lambda *_: None
    announce_ready()
    try:
        answer = _build_answer(request, names)
        make_violations_fatal()
        asked.clear()  # only handlers are barred from using clocks and random numbers
        if base is None and isinstance(answer, type):
            ours = (cls for cls in answer.__mro__ if is_protocol_module(cls.__module__))
            base = next(ours, Node)
        if base is not None:
            base_name = {"base": [base.__module__, base.__name__]}
            write([0, described(answer, base, names) | base_name])
            _serve(Answers(answer, names, asked), write)
        elif isinstance(answer, types.FunctionType):
            write([0, {"function": answer.__name__}])
            _serve(Judgements(answer, names), write)
        else:
            write([0, {"value": encode(plain(answer))}])
    except BaseException as error:  # noqa: BLE001 - as above
        write([0, _raised(error)])
    os._exit(0)


def _bind(imports: list[Binding], names: dict[str, Any]) -> None:
    """Perform the imports. If an import fails, the name that it would bind stays undefined."""
    for module, name, alias in imports:
        with suppress(ImportError):
            value: Any = import_module(module)
            if name:
                has_name = hasattr(value, name)
                value = getattr(value, name) if has_name else import_module(f"{module}.{name}")
            *parents, last = alias.split(".")
            namespace = names
            for parent in parents:
                namespace = vars(namespace.setdefault(parent, types.SimpleNamespace()))
            if last:
                namespace[last] = value


class _WithoutImports(ast.NodeTransformer):
    """Removes nested import statements whose names `_bind` has already bound."""

    def __init__(self, bound: AbstractSet[str]) -> None:
        self._bound = bound

    def visit_Import(self, node: ast.Import | ast.ImportFrom) -> ast.stmt:
        names = {alias.asname or alias.name.partition(".")[0] for alias in node.names}
        return ast.copy_location(ast.Pass(), node) if names <= self._bound else node

    visit_ImportFrom = visit_Import  # noqa: N815 - the name that `ast` calls


def _build_answer(request: dict[str, Any], names: dict[str, Any]) -> Any:
    """Run the statements and return the answer.

    Errors are reported only if no answer was defined.
    """
    first: BaseException | None = None
    transformer = _WithoutImports(set(names))
    for file, source in request["sources"]:
        for statement in transformer.visit(ast.parse(source, file)).body:
            try:
                module = ast.Module([statement], [])
                exec(compile(module, file, "exec", LAZY_ANNOTATIONS, dont_inherit=True), names)  # noqa: S102
            except BaseException as error:  # noqa: BLE001 - reported to the student if it matters
                first = first or error
    if request["answer"] not in names:
        raise first or NameError("the answer is not defined")
    return names[request["answer"]]


if __name__ == "__main__":
    main()
