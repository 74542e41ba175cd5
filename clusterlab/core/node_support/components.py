"""Composition: a node can contain other nodes, which are called its components.

A component's fields are stored in the containing node under names such as `raft.log`. To the
engines, the checker and the views, a node with components is therefore an ordinary node with more
fields. `self.raft` is a proxy that runs the component's methods on those fields.

Messages and timers are routed by their class. They are wrapped in `ToComponent` or
`ComponentTimer` only if the class alone would send them to the wrong place, such as in a node that
contains two Rafts.
"""

import dataclasses
from collections.abc import Callable, Iterator, Mapping
from functools import lru_cache, partial, wraps
from typing import Any, Literal, cast

from clusterlab.core.effects import CancelTimer, RawEffect, Send, SetTimer
from clusterlab.core.errors import BadValue, DeclarationError, UnhandledMessage
from clusterlab.core.message import WORLD, Message, NodeId, Timer, class_names, snake_case
from clusterlab.core.node_support.declarations import has_setter
from clusterlab.core.values.frozen import value_to_assign

CONTAINER_MESSAGES_MAX = 100_000
"""The most messages that components can pass to their container in one step."""


class ToComponent(Message):
    """A message for the receiver's component with this name."""

    component: str
    message: Message


class ComponentTimer(Timer):
    """A timer that belongs to the component with this name."""

    component: str
    timer: Timer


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
    its methods.

    A message goes to the container if the container has a handler for it, and otherwise to the
    component that has one. If a component sends a message to WORLD and the container has a handler
    for it, that handler runs in the same step, with the component's name as `src`.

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
    if not issubclass(type(node_class), type) or not hasattr(node_class, "_components"):
        raise DeclarationError(
            f"component({node_class!r}) needs a subclass of Node. Pass the class and its settings, "
            "as in `raft: Raft = component(Raft, heartbeat_ms=20)`."
        )
    metadata = {"kind": "component", "declared": (node_class, configure, configuration)}
    return cast(N, dataclasses.field(init=False, metadata=metadata))


class Component:
    """The class attribute that represents a component. Reading it on a node returns a proxy."""

    def __init__(
        self,
        name: str,
        node_class: Any,
        configure: Callable[[Any], Mapping[str, Any]] | None,
        configuration: Mapping[str, Any],
    ) -> None:
        self.name = name
        self.node_class = node_class
        self.configure = configure
        self.configuration = configuration

    def __get__(self, container: Any, owner: type | None = None) -> Any:
        if container is None:
            return self
        if isinstance(container, Proxy):
            fields, prefix = container._fields, container._prefix
        else:
            fields, prefix = container.__dict__, ""
        proxy: Any = object.__new__(_proxy_class(self.node_class, f"{prefix}{self.name}."))
        proxy.__dict__.update(_fields=fields, _container=container, _name=self.name)
        return proxy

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
        field.name: Component(field.name, *field.metadata["declared"])
        for field in dataclasses.fields(cls)
        if field.metadata.get("kind") == "component"
    }
    if not cls._components:
        return
    for name, part in cls._components.items():
        setattr(cls, name, part)
        cls._durable += tuple(f"{name}.{field}" for field in part.node_class._durable)
        cls._volatile += tuple(f"{name}.{field}" for field in part.node_class._volatile)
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


def declaration_of(node_class: Any, name: str) -> Any:
    """Return the declaration of a field, which may belong to a component, such as `raft.log`."""
    *path, last = name.split(".")
    for part in path:
        node_class = node_class._components[part].node_class
    return node_class.__dataclass_fields__[last]


# --- proxies ---


class Proxy:
    """Makes a node class read and write the fields of its container, and use its outbox."""

    _fields: dict[str, Any]  # the `__dict__` of the outermost node
    _container: Any
    _name: str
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
        kind, container, name = effect[0], self._container, self._name
        if kind is Send and effect[1] == WORLD:
            if has_handler(type(container), type(effect[2])):
                self._fields.setdefault("_container_messages", []).append(
                    (container, name, effect[2])
                )
                return
            if type(effect[2]).__name__ == "Invoked" and hasattr(container, "on_returned"):
                return  # the container takes the result, so the operation is not in the history
        elif kind is Send and self._needs_wrapper(effect[2]):
            effect = (Send, effect[1], ToComponent(name, effect[2]))
        elif kind in (SetTimer, CancelTimer) and self._needs_wrapper(effect[1]):
            effect = (kind, ComponentTimer(name, effect[1]), *effect[2:])
        container._append_effect(effect)

    def _needs_wrapper(self, m: Message) -> bool:
        if isinstance(m, ToComponent | ComponentTimer):
            return True
        return _is_ambiguous(type(self._container), self._name, type(m))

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
        return f"{self._node_class.__name__} {self._fields['id']}.{self._prefix[:-1]}"


@lru_cache(maxsize=256)
def _proxy_class(node_class: Any, prefix: str) -> type:
    def reader(key: str) -> property:
        return property(lambda proxy: proxy._fields[key])

    names = (*node_class._config, *node_class._durable, *node_class._volatile)
    namespace: dict[str, Any] = {name: reader(prefix + name) for name in names}
    namespace["_known_as_own"] = ()  # the properties above aren't the user's definitions
    namespace |= {"_prefix": prefix, "_node_class": node_class, "__module__": node_class.__module__}
    return type(node_class.__name__, (Proxy, node_class), namespace)


# --- routing ---


def _cached[**P, R](function: Callable[P, R]) -> Callable[P, R]:
    """Cache a function of classes. Unlike `lru_cache`, this keeps the function's type."""
    return cast(Callable[P, R], lru_cache(maxsize=4096)(function))


@_cached
def has_handler(node_class: Any, message_class: type) -> bool:
    """Whether a node class has its own handler for a message or timer."""
    return any(hasattr(node_class, f"on_{snake_case(n)}") for n in class_names(message_class))


def components_handling(node_class: Any, message_class: type) -> list[str]:
    """Return the names of the components that have a handler for a class, at any depth."""
    return [
        name
        for name, part in node_class._components.items()
        if has_handler(part.node_class, message_class)
        or components_handling(part.node_class, message_class)
    ]


def components_accepting(node_class: Any, message_class: type) -> list[str]:
    """Return the names of the components that accept a class without a handler for it."""
    return [
        name
        for name, part in node_class._components.items()
        if issubclass(message_class, part.node_class.extra_message_types)
        or components_accepting(part.node_class, message_class)
    ]


@_cached
def _is_ambiguous(node_class: Any, name: str, message_class: type) -> bool:
    """Whether a message that the component handles could also be meant for another handler."""
    names = components_handling(node_class, message_class)
    return name in names and (len(names) > 1 or has_handler(node_class, message_class))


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
    receiver = getattr(node, m.component) if m.component in node._components else node
    receiver.on_message(src, m.message)


def _unwrap_timer(node: Any, t: ComponentTimer) -> None:
    getattr(node, t.component).on_timer(t.timer)


def start_components(node: Any) -> None:
    """Start a node's components in the order of their declaration, innermost first."""
    for name in node._components:
        part = getattr(node, name)
        start_components(part)
        part.on_start()


def deliver_to_containers(node: Any) -> None:
    """Call the containers' handlers for the messages that components sent to WORLD.

    This happens after the current handler has returned, so that no handler interrupts another.
    """
    for count, (container, name, m) in enumerate(node.__dict__.get("_container_messages", ())):
        if count == CONTAINER_MESSAGES_MAX:
            raise BadValue(
                f"The components of {node} sent {CONTAINER_MESSAGES_MAX:,} messages to it in one "
                f"step, most recently {m!r}. Check whether its handler causes the same message "
                "again."
            )
        container.on_message(name, m)


# --- views ---


def _overrides(node_class: Any, method: str) -> bool:
    return bool(getattr(node_class, method).__module__ != "clusterlab.core.node")


def _delegate_to_first(method: str) -> Callable[[Any], Any]:
    def delegate(self: Any) -> Any:
        parts = self._components.items()
        name = next((n for n, part in parts if _overrides(part.node_class, method)), None)
        return getattr(getattr(self, name or next(iter(self._components))), method)()

    return delegate


def _marks(self: Any) -> dict[str, Any]:
    parts = ((name, getattr(self, name).marks()) for name in self._components)
    return {
        f"{name}.{field}": positions for name, marks in parts for field, positions in marks.items()
    }


def _drawing(self: Any) -> list[Any]:
    return [figure for name in self._components for figure in getattr(self, name).drawing()]


def _describe_change(self: Any, name: str, before: Any) -> Any:
    part, _, field = name.partition(".")
    return getattr(self, part).describe_change(field, getattr(before, part)) if field else None


def _delegate_view_methods(cls: Any) -> None:
    """Let views and invariants see the components, unless the class overrides their methods."""
    classes = [part.node_class for part in cls._components.values()]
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
