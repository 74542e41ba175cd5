"""The read-only view of a cluster's state that properties receive."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from typing import Any, NamedTuple, override

from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Env, Message, Node, NodeId
from clusterlab.core.values import sort_key


class Envelope(NamedTuple):
    """A message in flight, with its sender and receiver."""

    src: NodeId
    dst: NodeId
    msg: Message

    def __str__(self) -> str:
        """Format as `n1 -> n2 RequestVote(term=1)`."""
        return f"{self.src} -> {self.dst} {self.msg!r}"


class NodeView:
    """A read-only view of a node's fields, configuration and methods.

    If `reads` is given, the view exposes only those names and the configuration. The checker caches
    a property's result by the values of its declared fields, so reading any other field could make
    the checker reuse a result from a different state.
    """

    __slots__ = ("_node", "_reader", "_reads")

    _node: Any

    def __init__(self, node: Node, reads: frozenset[str] | None = None, reader: str = "") -> None:
        object.__setattr__(self, "_node", node)
        object.__setattr__(self, "_reads", reads)
        object.__setattr__(self, "_reader", reader)

    def __getattr__(self, name: str) -> Any:
        node, reads = self._node, self._reads
        value = getattr(node, name)  # AttributeError first, so that hasattr() works
        if reads is None or name in reads or name in node._config:
            return value
        raise ScenarioError(
            f"{self._reader} reads {node.id}.{name}, but its `reads` lists only: "
            f"{', '.join(sorted(reads)) or 'no fields'}. Add {name!r} to `reads`, or remove the "
            "`reads` argument."
        )

    def __setattr__(self, name: str, value: Any) -> None:
        raise ScenarioError(
            f"A property assigns to {self._node.id}.{name}, but nodes are read-only in "
            "properties. Copy the value into a local variable instead."
        )

    def __repr__(self) -> str:
        return repr(self._node)


def node_of(view: NodeView) -> Any:
    """Return the node behind a view. Unlike the view, it doesn't check or record what is read."""
    return view._node


def read_field(view: NodeView, name: str, default: Any) -> Any:
    """Like `getattr` with a default, but faster when the node doesn't have the field."""
    return getattr(view, name) if hasattr(view._node, name) else default


def with_clock(view: NodeView, now_ms: int) -> Any:
    """Return a copy of the node with its clock set to `now_ms`.

    Use the copy to call methods that depend on the time.
    """
    node = view._node.copy()
    node.__dict__["_env"] = Env(now_ms)
    return node


class SortedSet(frozenset[Any]):
    """A frozenset that iterates in sorted order, as do the results of its operations.

    A predicate stops at the first item that fails. In hash order, that differs between processes.
    """

    __slots__ = ()

    @override
    def __iter__(self) -> Iterator[Any]:
        return iter(sorted(super().__iter__(), key=sort_key))

    @override
    def __and__(self, other: AbstractSet[Any]) -> SortedSet:
        return SortedSet(frozenset(self) & other)

    @override
    def __or__(self, other: AbstractSet[Any]) -> SortedSet:
        return SortedSet(frozenset(self) | other)

    @override
    def __sub__(self, other: AbstractSet[Any]) -> SortedSet:
        return SortedSet(frozenset(self) - other)

    @override
    def __xor__(self, other: AbstractSet[Any]) -> SortedSet:
        return SortedSet(frozenset(self) ^ other)

    @override
    def intersection(self, *others: Iterable[Any]) -> SortedSet:
        return SortedSet(super().intersection(*others))

    @override
    def union(self, *others: Iterable[Any]) -> SortedSet:
        return SortedSet(super().union(*others))

    @override
    def difference(self, *others: Iterable[Any]) -> SortedSet:
        return SortedSet(super().difference(*others))

    @override
    def __repr__(self) -> str:
        return f"{{{', '.join(map(repr, self))}}}" if self else "set()"


class RecordingView(NodeView):
    """A view that records each field that is read, so that an explanation can show the values."""

    __slots__ = ("_values_read",)

    def __init__(self, node: Node, values_read: dict[tuple[NodeId, str], Any]) -> None:
        super().__init__(node)
        object.__setattr__(self, "_values_read", values_read)

    def __getattr__(self, name: str) -> Any:
        value = super().__getattr__(name)
        if name not in self._node._config and not callable(value):
            self._values_read[self._node.id, name] = value
        return SortedSet(value) if isinstance(value, set | frozenset) else value


class GlobalState(Mapping[NodeId, NodeView]):
    """The state of the cluster at one moment, as a mapping from node IDs to read-only nodes.

    For example, a property can read `state["n1"].current_term`, `state.nodes` or `state.up`. With
    crash-stop failures, a crashed node keeps its last state. Otherwise, it has the durable fields
    from its disk, and its volatile fields have their initial values.
    """

    __slots__ = (
        "_clocks",
        "_get_messages",
        "_having",
        "_views",
        "derived_value",
        "ghost",
        "messages_were_read",
        "nodes",
        "up",
    )

    def __init__(
        self,
        views: Mapping[NodeId, NodeView],
        up: frozenset[NodeId],
        get_messages: Callable[[], tuple[Envelope, ...]],
        ghost: Any = None,
    ) -> None:
        self._views = views
        self._having: dict[tuple[str, ...], tuple[NodeView, ...]] = {}
        self.nodes = tuple(views.values())
        """All nodes, in the order in which they were given."""
        self.up: frozenset[NodeId] = SortedSet(up)
        """The IDs of the nodes that have not crashed, as a set that iterates in sorted order."""
        self.ghost = ghost
        """The current value of the property's ghost variable."""
        self._get_messages = get_messages
        self.messages_were_read = False
        self._clocks: Callable[[NodeId], int] | None = None
        self.derived_value: Callable[..., Any] | None = None
        """If the properties share their `Derived` values, the function that looks one up.

        :meta private:
        """

    @property
    def messages(self) -> tuple[Envelope, ...]:
        """The messages that may still arrive, each with `src`, `dst` and `msg`.

        In the simulator, the fuzzer and the model checker's "multiset" and "fifo" networks, these
        are the messages in flight, including those that are held or wait at a paused node. The
        copies of a duplicated message count once. Only with `network="set"` does a message stay
        here after delivery, because it can arrive again.
        """
        self.messages_were_read = True
        return self._get_messages()

    def having(self, *names: str) -> tuple[NodeView, ...]:
        """Return the nodes that have all these fields; `having("promised")` selects acceptors."""
        nodes = self._having.get(names)
        if nodes is None:
            having = (view for view in self.nodes if all(hasattr(view, name) for name in names))
            nodes = self._having[names] = tuple(having)
        return nodes

    def __getitem__(self, node: NodeId) -> NodeView:
        try:
            return self._views[node]
        except KeyError:
            raise ScenarioError(
                f"There is no node {node!r} in this cluster. Use one of {', '.join(self._views)}."
            ) from None

    def __iter__(self) -> Iterator[NodeId]:
        return iter(self._views)

    def __len__(self) -> int:
        return len(self._views)


def with_clocks(state: GlobalState, clocks: Callable[[NodeId], int]) -> GlobalState:
    """Let `clock_of` read the nodes' clocks in this state, and return the state."""
    state._clocks = clocks
    return state


def clock_of(state: GlobalState, node: NodeId) -> int | None:
    """Return the time on a node's clock, or None in the model checker, which has no durations."""
    return None if state._clocks is None else state._clocks(node)


def global_state_of(
    nodes: Mapping[NodeId, Node], up: frozenset[NodeId] | None = None
) -> GlobalState:
    """Build a `GlobalState` with no messages in flight, which is useful for testing a property.

    >>> class Lamp(Node):
    ...     on: bool = False
    >>> global_state_of({"a": Lamp("a", on=True)})["a"].on
    True
    """
    views = {name: NodeView(node) for name, node in nodes.items()}
    return GlobalState(views, frozenset(nodes) if up is None else up, tuple)
