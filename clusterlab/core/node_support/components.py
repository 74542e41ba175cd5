"""Composition: a node can contain other nodes, which are called its components.

A component's fields are stored in the containing node under names such as `raft.log`. To the
engines, the checker and the views, a node with components is therefore an ordinary node with more
fields. `self.raft` is a proxy that runs the component's methods on those fields.

Messages and timers are routed by their class. They are wrapped in `ToComponent` or
`ComponentTimer` only if the class alone would send them to the wrong place, such as in a node that
contains two Rafts.

`triggers.py` passes events between a container and its components, and `instances.py` adds
components that are created during a run.
"""

import dataclasses
from collections.abc import Callable, Iterator, Mapping, MutableMapping
from functools import lru_cache, partial, wraps
from typing import Any, ClassVar, Literal, cast

from clusterlab.core.detectors import (
    HANDLERS,
    NO_VIEW,
    DetectorEvent,
    in_order,
    view_after,
    view_of,
)
from clusterlab.core.effects import CancelTimer, RawEffect, Send, SetTimer
from clusterlab.core.errors import DeclarationError, UnhandledMessage, is_built_in
from clusterlab.core.message import (
    WORLD,
    LayerRequest,
    Message,
    NodeId,
    Timer,
    class_names,
    snake_case,
)
from clusterlab.core.node_support.declarations import has_setter
from clusterlab.core.node_support.handlers import (
    components_accepting,
    components_handling,
    has_handler,
    is_ambiguous,
    single_components,
)
from clusterlab.core.node_support.triggers import indicate, layer_name, take_invoked_request
from clusterlab.core.values.frozen import value_to_assign


class ToComponent(Message):
    """A message for the receiver's component with this name."""

    component: str
    message: Message


class ComponentTimer(Timer):
    """A timer that belongs to the component with this name."""

    component: str
    timer: Timer


def qualified_name(m: object) -> str:
    """Return the name of a message's or timer's class, after that of any component that it names.

    >>> class Retry(Timer): ...
    >>> qualified_name(Retry()), qualified_name(ComponentTimer("raft", Retry()))
    ('Retry', 'raft.Retry')
    """
    if isinstance(m, ToComponent | ComponentTimer):
        inner = m.message if isinstance(m, ToComponent) else m.timer
        return f"{m.component}.{qualified_name(inner)}"
    return type(m).__name__


def names_of(m: Message) -> tuple[str, ...]:
    """Return all names by which a script may pick a message or timer."""
    return qualified_name(m), *class_names(type(m))


def component[N](
    node_class: type[N],
    configure: Callable[[Any], Mapping[str, Any]] | None = None,
    /,
    *,
    init: Literal[False] = False,  # noqa: ARG001 - tells type checkers that this is no argument
    **configuration: Any,
) -> N:
    """Declare a node that runs inside this node, with its own fields, timers and messages.

    For example, `raft: Raft = component(Raft)`. The component has the same ID as its container, and
    it starts, crashes and restarts with the container. Your handlers can read its fields and call
    its methods. To create components during a run, see `components`.

    A message goes to the container if the container has a handler for it, and otherwise to the
    component that has one. The two pass events to each other with `Node.trigger`. A message that a
    component sends to WORLD is an indication too, if the container has a handler for it.

    Components of one class are kept apart by name, so `left` talks to `left` on other nodes. If an
    ordinary node's message could go to several, the container needs a handler that picks one.

    A component starts before its container, and the changes that both make in one step are saved
    atomically. Traces and views name its fields as in `raft.log`. A container without a `status` or
    `replica_state` method uses that of the first component that has one.

    Args:
        node_class: The class of the component.
        configure: A function that takes the container and returns configuration for the component,
            such as `lambda node: {"members": node.replicas}`.
        **configuration: Constant configuration for the component. Any setting that you don't give
            is taken from the container's setting of the same name, if there is one.

    Raises:
        DeclarationError: `node_class` is not a subclass of Node.
    """
    return cast(N, declaration(Component, node_class, configure, configuration))


def declaration(kind: Callable[..., Component], node_class: Any, *arguments: Any) -> Any:
    """Return the field that `declare_components` replaces with `kind(name, node_class, ...)`."""
    if not issubclass(type(node_class), type) or not hasattr(node_class, "_components"):
        raise DeclarationError(
            f"component({node_class!r}) needs a subclass of Node. Pass the class and its settings, "
            "as in `raft: Raft = component(Raft, heartbeat_ms=20)`."
        )
    metadata = {"kind": "component", "make": kind, "declared": (node_class, *arguments)}
    return dataclasses.field(init=False, metadata=metadata)


def is_declaration(value: Any) -> bool:
    """Whether a value is the result of `component(...)` or `components(...)`."""
    return isinstance(value, dataclasses.Field) and value.metadata.get("kind") == "component"


def misplaced_declaration_message(owner: str, field: Any) -> str:
    """Explain that `component(...)` is used in a handler or inside a container."""
    name = field.metadata["declared"][0].__name__
    return (
        f"{owner} uses `component({name})` as a value, but it only declares one field in the body "
        f"of a class. For several components, or to create them during a run, declare `parts: "
        f"Instances[{name}] = components({name})`, and use `self.parts[key]` in your handlers."
    )


def check_declarations(cls: type) -> None:
    """Reject a class that has a list, tuple or dict of components."""
    for value in (value for name, value in vars(cls).items() if not name.startswith("__")):
        items = [*value.values()] if isinstance(value, dict) else value
        for item in items if isinstance(items, list | tuple) else ():
            if is_declaration(item):
                raise DeclarationError(misplaced_declaration_message(cls.__name__, item))


@dataclasses.dataclass(eq=False)
class Component:
    """The class attribute that represents a component. Reading it on a node returns a proxy."""

    name: str
    node_class: Any
    configure: Callable[[Any], Mapping[str, Any]] | None
    configuration: Mapping[str, Any]
    has_instances: ClassVar[bool] = False

    def __get__(self, container: Any, owner: type | None = None) -> Any:
        if container is None:
            return self
        fields, prefix = fields_of(container)
        prefix = f"{prefix}{self.name}."
        return make_proxy(Proxy, self.node_class, container, self.name, fields, prefix)

    def field_names(self) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return the durable and the volatile fields that the component adds to its container."""
        return (
            tuple(f"{self.name}.{field}" for field in self.node_class._durable),
            tuple(f"{self.name}.{field}" for field in self.node_class._volatile),
        )

    def existing(self, container: Any) -> list[Any]:
        """Return the proxies that this declaration has in a container."""
        return [self.__get__(container)]

    def start(self, container: Any) -> None:
        """Start the component, because its container is about to start."""
        start_component(self.__get__(container))

    def receive(self, container: Any, src: NodeId, m: ToComponent) -> None:
        """Handle a message that is addressed to the component."""
        self.__get__(container).on_message(src, m.message)

    def fire(self, container: Any, t: ComponentTimer) -> None:
        """Handle a timer that belongs to the component."""
        self.__get__(container).on_timer(t.timer)

    def create(self, container: Any) -> None:
        """Add the component's configuration and initial state to a new container's fields."""
        shared = self.node_class._config & container._config
        settings = {name: container.__dict__[name] for name in shared} | {**self.configuration}
        if self.configure is not None:
            settings |= self.configure(container)
        try:
            node = self.node_class(**settings)
        except TypeError as error:
            raise DeclarationError(
                f"{container} can't create its component `{self.name}` ({error}). Declare the "
                f"setting in {type(container).__name__} under the same name, or pass it as in "
                f"`component({self.node_class.__name__}, setting=value)`."
            ) from error
        container.__dict__.update({f"{self.name}.{k}": v for k, v in node.__dict__.items()})


def declare_components(cls: Any) -> None:
    """Add the fields of a node class's components to the class's own fields."""
    cls._components = {
        field.name: field.metadata["make"](field.name, *field.metadata["declared"])
        for field in dataclasses.fields(cls)
        if is_declaration(field)
    }
    if not cls._components:
        return
    for name, part in cls._components.items():
        setattr(cls, name, part)
        durable, volatile = part.field_names()
        cls._durable += durable
        cls._volatile += volatile
    initialize = cls.__init__

    @wraps(initialize)
    def initialize_with_components(self: Any, *args: Any, **settings: Any) -> None:
        initialize(self, *args, **settings)
        for part in self._components.values():
            part.create(self)

    cls.__init__ = initialize_with_components
    _delegate_view_methods(cls)


def classes_in(node_class: Any) -> Iterator[type]:
    """Yield a node class, its base classes, and those of its components at any depth."""
    yield from node_class.__mro__
    for part in node_class._components.values():
        yield from classes_in(part.node_class)


def components_of(node: Any) -> Iterator[Any]:
    """Yield the components directly inside a node or component, including existing instances."""
    for part in node._components.values():
        yield from part.existing(node)


def declaration_of(node_class: Any, name: str) -> Any:
    """Return the declaration of a field, which may belong to a component, such as `raft.log`.

    Return None for a field that has a value for each of several instances.
    """
    *path, last = name.split(".")
    for part in path:
        if node_class._components[part].has_instances:
            return None
        node_class = node_class._components[part].node_class
    return node_class.__dataclass_fields__[last]


# --- proxies ---


class Proxy:
    """Makes a node class read and write the fields of its container, and use its outbox."""

    _fields: MutableMapping[str, Any]  # those of the outermost node
    _container: Any
    _name: Any  # the `src` of its indications
    _prefix: str
    _node_class: Any

    def __setattr__(self, name: str, value: Any) -> None:
        if name in self._node_class._assignable:
            self._fields[self._prefix + name] = value_to_assign(self, name, value)
        elif has_setter(self._node_class, name):
            object.__setattr__(self, name, value)
        else:
            setattr(self._detached(), name, value)  # raises the same error as for a node

    def _append_effect(self, effect: RawEffect) -> None:
        kind, container = effect[0], self._container
        if kind is Send and effect[1] == WORLD:
            if has_handler(type(container), type(effect[2])):
                # The parts of a built-in protocol are not layers that its user wants to see.
                indicate(self, effect[2], is_recorded=not is_built_in(self._node_class))
                return
            if type(effect[2]).__name__ == "Invoked" and hasattr(container, "on_returned"):
                return  # the container takes the result, so the operation is not in the history
        elif kind is Send:
            effect = (Send, effect[1], self._addressed(effect[2]))
        elif kind in (SetTimer, CancelTimer):
            effect = (kind, self._owned(effect[1]), *effect[2:])
        container._append_effect(effect)

    def _addressed(self, m: Message) -> Message:
        """Return a message in a form that reaches the same component of the receiver."""
        return ToComponent(self._name, m) if self._needs_wrapper(m) else m

    def _owned(self, t: Timer) -> Timer:
        """Return a timer in a form that comes back to this component."""
        return ComponentTimer(self._name, t) if self._needs_wrapper(t) else t

    def _needs_wrapper(self, m: Message) -> bool:
        if isinstance(m, ToComponent | ComponentTimer):
            return True
        return is_ambiguous(type(self._container), self._name, type(m))

    def _current_env(self) -> Any:
        return self._container._current_env()

    def _detached(self) -> Any:
        """Return the component as a separate node that shares its values with the container."""
        node, prefix = object.__new__(self._node_class), self._prefix
        own = (name for name in self._fields if name.startswith(prefix))
        node.__dict__.update({name.removeprefix(prefix): self._fields[name] for name in own})
        return node

    def state(self) -> Any:
        """See `Node.state`."""
        return self._detached().state()

    def saved(self) -> Any:
        """See `Node.saved`."""
        return self._detached().saved()

    def frozen_key(self) -> Any:
        """See `Node.frozen_key`."""
        return self._detached().frozen_key()

    def configuration(self) -> Any:
        """See `Node.configuration`."""
        return self._detached().configuration()

    def copy(self) -> Any:
        """Return a copy of the component as a separate node."""
        return self._detached().copy()

    def __repr__(self) -> str:
        return f"{self._node_class.__name__} {self._fields['id']}.{layer_name(self)}"


def fields_of(layer: Any) -> tuple[MutableMapping[str, Any], str]:
    """Return where a node or component keeps its fields, and how their names start."""
    return (layer._fields, layer._prefix) if isinstance(layer, Proxy) else (layer.__dict__, "")


def make_proxy(
    base: Any, node_class: Any, container: Any, name: Any, fields: Any, prefix: str
) -> Any:
    """Return a proxy that runs a class's methods on the `fields` whose names have a prefix."""
    proxy: Any = object.__new__(_proxy_class(base, node_class, prefix))
    proxy.__dict__.update(_fields=fields, _container=container, _name=name)
    return proxy


@lru_cache(maxsize=256)
def _proxy_class(base: type, node_class: Any, prefix: str) -> type:
    def reader(key: str) -> property:
        return property(lambda proxy: proxy._fields[key])

    names = (*node_class._config, *node_class._durable, *node_class._volatile)
    namespace: dict[str, Any] = {name: reader(prefix + name) for name in names}
    namespace["_known_as_own"] = ()  # the properties above aren't the user's definitions
    namespace |= {"_prefix": prefix, "_node_class": node_class, "__module__": node_class.__module__}
    return type(node_class.__name__, (base, node_class), namespace)


# --- routing ---


def route(node: Any, m: Message) -> Callable[..., None] | None:
    """Return a handler that passes `m` to the node's components, or None if none accepts it."""
    if isinstance(m, ToComponent):
        return _unwrap_message
    if isinstance(m, ComponentTimer):
        return _unwrap_timer
    names = components_handling(type(node), type(m))
    if len(names) > 1:
        handler = f"on_{snake_case(type(m).__name__)}"
        raise UnhandledMessage(
            f"{node} received {m!r}, which its components {' and '.join(names)} can all handle. "
            f"Add `def {handler}(self, src, m)` to {type(node).__name__}, and pass the message on "
            f"with `self.{names[0]}.on_message(src, m)`."
        )
    names = names or components_accepting(type(node), type(m))
    if not names:
        return None
    return partial(_forward, names, "on_timer" if isinstance(m, Timer) else "on_message")


def _forward(names: list[str], method: str, node: Any, *event: Any) -> None:
    for name in names:
        getattr(getattr(node, name), method)(*event)


def _unwrap_message(node: Any, src: NodeId, m: ToComponent) -> None:
    # The receiver may be an instance of the component's class, rather than a container.
    if m.component in node._components:
        node._components[m.component].receive(node, src, m)
    else:
        node.on_message(src, m.message)


def _unwrap_timer(node: Any, t: ComponentTimer) -> None:
    node._components[t.component].fire(node, t)


def start_components(node: Any) -> None:
    """Start a node's components in the order of their declaration, innermost first."""
    for part in node._components.values():
        part.start(node)


def start_component(part: Any) -> None:
    """Start a component, after those inside it. Tell it what the detector has reported so far."""
    start_components(part)
    part.on_start()
    for event in in_order(part._fields.get("_detector_view", NO_VIEW)):
        _call_detector_handler(part, event)


def take_from_world(node: Any, m: Any) -> None:
    """Handle an operation, or an event of the failure detector."""
    if isinstance(m, DetectorEvent):
        node.__dict__["_detector_view"] = view_after(view_of(node), m)
        _notify(node, m)
    elif isinstance(getattr(m, "operation", None), LayerRequest):
        take_invoked_request(node, m)
    else:
        node.on_message(WORLD, m)


def _notify(node: Any, event: DetectorEvent) -> None:
    """Pass a failure detector's event to a node and all its components, innermost first."""
    for part in [*components_of(node)]:
        _notify(part, event)
    _call_detector_handler(node, event)


def _call_detector_handler(layer: Any, event: DetectorEvent) -> None:
    handler = getattr(layer, HANDLERS[type(event)], None)
    if handler is not None and (result := handler(event.peer)) is not None:
        layer._reject_return_value(result, type(event), "'n2'")


# --- views ---


def _overrides(node_class: Any, method: str) -> bool:
    return bool(getattr(node_class, method).__module__ != "clusterlab.core.node")


def _delegate_to_first(method: str) -> Callable[[Any], Any]:
    def delegate(self: Any) -> Any:
        parts = dict(single_components(type(self)))
        name = next((name for name, cls in parts.items() if _overrides(cls, method)), None)
        return getattr(getattr(self, name or next(iter(parts))), method)()

    return delegate


def _marks(self: Any) -> dict[str, Any]:
    parts = ((name, getattr(self, name).marks()) for name, _ in single_components(type(self)))
    return {
        f"{name}.{field}": positions for name, marks in parts for field, positions in marks.items()
    }


def _drawing(self: Any) -> list[Any]:
    parts = (getattr(self, name) for name, _ in single_components(type(self)))
    return [figure for part in parts for figure in part.drawing()]


def _describe_change(self: Any, name: str, before: Any) -> Any:
    part, _, field = name.partition(".")
    if not field or self._components[part].has_instances:
        return None
    return getattr(self, part).describe_change(field, getattr(before, part))


def _delegate_view_methods(cls: Any) -> None:
    """Let views and invariants see the components, unless the class overrides their methods."""
    classes = [component_class for _, component_class in single_components(cls)]
    defaults: dict[str, Any] = {"marks": _marks, "describe_change": _describe_change}
    defaults |= {
        "gauges": _delegate_to_first("gauges"),
        "replica_state": _delegate_to_first("replica_state"),
    }
    if not _overrides(cls, "replica_state"):
        defaults |= {"status": _delegate_to_first("status"), "drawing": _drawing}
    for method, default in defaults.items():
        is_wanted = method == "drawing" or any(
            _overrides(component_class, method) for component_class in classes
        )
        if is_wanted and not _overrides(cls, method):
            setattr(cls, method, default)
