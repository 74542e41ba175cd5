"""The trace format, which every engine uses to record a run.

A trace is a list of events, and it is the only input to the views, checkers and exporters.
`trace_events.py` defines the kinds of events and their data. A trace is saved in the JSON Lines
format, with a header followed by one event per line. The header's `origins` say where the class of
each value was defined, and its `events`, if present, is the number of events that were saved.
A step that called `choose` has the key `choices` in its line, if the header says `has_choices`.
`trace_format.py` upgrades the files of earlier versions.

`at_ms` is cluster time, which is virtual time in the simulator and real time multiplied by `speed`
in a live cluster. If the events were scheduled explicitly (`meta["by_hand"]`), `at_ms` only spaces
them out for display. A timer may then fire early, and start, deliver and fire events include
`now_ms` if the node's clock differs from `at_ms`.

`cause` is the sequence number (`seq`) of the event that triggered this one. The trace therefore
captures the happens-before relation (Lamport 1978): an event happens after its cause, and after all
earlier events on the same node.
"""

import gc
import hashlib
import json
import operator
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any, Literal, TypeAlias, cast, overload

from clusterlab.core.display.narration import Point
from clusterlab.core.display.tables import drawings_of
from clusterlab.core.errors import ScenarioError, TraceError
from clusterlab.core.faults import FAULT_CLASSES
from clusterlab.core.files.text import open_text, save_text
from clusterlab.core.message import Packed
from clusterlab.core.node import Node, NodeId
from clusterlab.core.trace_events import (
    EVENT_KINDS,
    AnyEvent,
    CancelTimerEvent,
    DeliverEvent,
    DropEvent,
    ErrorEvent,
    EventData,
    EventKind,
    FireEvent,
    InvokeEvent,
    NoteEvent,
    ReturnEvent,
    SaveEvent,
    SendEvent,
    SetTimerEvent,
    StartEvent,
    StateData,
    StateEvent,
    TraceEvent,
)
from clusterlab.core.trace_format import FILE_START, new_header, upgrade_for
from clusterlab.core.values import (
    Edit,
    Patch,
    Splice,
    Vocabulary,
    cached_by_identity,
    decode,
    encode,
)
from clusterlab.core.values.classes import TraceClasses
from clusterlab.core.values.classes import known_classes as known_classes  # noqa: PLC0414
from clusterlab.core.values.encoding import Origins

FAULT_KINDS = frozenset(FAULT_CLASSES)

_HEAD_CHARS = 65_536

Choices: TypeAlias = dict[int, list[int]]
"""For each step that called `choose`, by its `seq`, the index of the option that each call got."""

Delivery: TypeAlias = tuple[int, NodeId, NodeId | None, Any, int | None]
"""A `deliver` event as (seq, src, dst, message, cause)."""


class Trace:
    """The events of a run, ordered so that every event comes after its cause.

    >>> trace = Trace(engine="sim")
    >>> first = trace.append(0, "n1", "send", {"dst": "n2", "msg": "hello"})
    >>> second = trace.append(7, "n2", "deliver", {"src": "n1", "msg": "hello"}, cause=first)
    >>> [event.kind for event in trace.causes(second)]
    ['send']
    """

    drawings: Mapping[str, Any] | None = None
    """The nodes' figures over time (see `Node.drawing`). Set only for traces loaded from a file."""
    choices: Choices | None = None
    """What `choose` returned, or None if that wasn't recorded, as in a file of format 1.

    :meta private:
    """
    with_code: Callable[[], Trace] | None = None
    """For a run of code that this process doesn't trust yet, returns a copy with its `nodes`.

    :meta private:
    """
    epoch_names: dict[NodeId, str | None] | None = None
    """For such a run, the `epoch_name_in_views` of each node's class.

    :meta private:
    """
    setup_end = 0
    """In a puzzle, how many events prepared the starting position.

    :meta private:
    """
    point: tuple[int, Point] | None = None
    """In a puzzle that has been decided, the first event of the deciding move, and the cause.

    :meta private:
    """
    has_origins = True  # false for a file that lacked them, which is then saved without them
    """:meta private:"""

    def __init__(self, **meta: Any) -> None:
        self.meta: dict[str, Any] = meta
        self.events: list[AnyEvent] = []
        self.nodes: tuple[Node, ...] = ()
        """The nodes in their initial state. They are needed to reconstruct later states.

        The nodes aren't saved with the trace, so this tuple is empty for a trace loaded from a
        file.
        """

    def append(
        self,
        at_ms: float,
        node: NodeId | None,
        kind: EventKind,
        data: EventData,
        cause: int | None = None,
    ) -> int:
        """Add an event, and return its sequence number."""
        seq = len(self.events)
        self.events.append(cast("AnyEvent", TraceEvent(seq, at_ms, node, kind, data, cause)))
        return seq

    def add_choice(self, step: int, index: int) -> None:
        """Record the index of the option that `choose` returned in the step with this `seq`.

        :meta private:
        """
        assert self.choices is not None
        self.choices.setdefault(step, []).append(index)

    def choices_before(self, count: int) -> Choices:
        """Return a copy of the choices that the steps among the first `count` events made.

        :meta private:
        """
        choices = dict(self.choices or {})  # at once, because another thread may add to them
        return {seq: indexes for seq, indexes in choices.items() if seq < count}

    def prefix(self, count: int) -> Trace:
        """Return a trace of the first `count` events, which doesn't grow with this one.

        :meta private:
        """
        new = Trace(**self.meta)
        new.events, new.nodes, new.drawings = self.events[:count], self.nodes, self.drawings
        new.choices = None if self.choices is None else self.choices_before(count)
        new.has_origins = self.has_origins
        return new

    def take_nodes_from(
        self, other: Trace, servers: Sequence[NodeId], clients: Sequence[NodeId]
    ) -> None:
        """Describe the same cluster as another trace, at a time when it had only these nodes.

        :meta private:
        """
        names = {*servers, *clients}
        self.nodes = tuple(node for node in other.nodes if node.id in names)
        self.meta = {**other.meta, "servers": list(servers), "clients": list(clients)}
        self.meta["classes"] = {node.id: type(node).__name__ for node in self.nodes}
        if joined := [name for name in self.meta.pop("joined", ()) if name in names]:
            self.meta["joined"] = joined

    def __iter__(self) -> Iterator[AnyEvent]:
        return iter(self.events)

    @property
    def is_simulated(self) -> bool:
        """Whether the simulator has recorded this run.

        :meta private:
        """
        return self.meta.get("engine") == "sim"

    @property
    def foresees_losses(self) -> bool:
        """Whether the loss of a message to a crashed node is recorded before it is due.

        :meta private:
        """
        return self.meta.get("engine") == "live"

    def __len__(self) -> int:
        return len(self.events)

    def __getitem__(self, seq: int) -> AnyEvent:
        return self.events[seq]

    def __repr__(self) -> str:
        end = f", {self.events[-1].at_ms:.0f} ms" if self.events else ""
        return f"<Trace: {len(self.events)} events{end}>"

    @overload
    def of(self, kind: Literal["start"], /, *, node: NodeId | None = None) -> list[StartEvent]: ...
    @overload
    def of(
        self, kind: Literal["deliver"], /, *, node: NodeId | None = None
    ) -> list[DeliverEvent]: ...
    @overload
    def of(self, kind: Literal["fire"], /, *, node: NodeId | None = None) -> list[FireEvent]: ...
    @overload
    def of(self, kind: Literal["save"], /, *, node: NodeId | None = None) -> list[SaveEvent]: ...
    @overload
    def of(
        self, kind: Literal["send", "duplicate"], /, *, node: NodeId | None = None
    ) -> list[SendEvent]: ...
    @overload
    def of(self, kind: Literal["drop"], /, *, node: NodeId | None = None) -> list[DropEvent]: ...
    @overload
    def of(
        self, kind: Literal["set_timer"], /, *, node: NodeId | None = None
    ) -> list[SetTimerEvent]: ...
    @overload
    def of(
        self, kind: Literal["cancel_timer"], /, *, node: NodeId | None = None
    ) -> list[CancelTimerEvent]: ...
    @overload
    def of(self, kind: Literal["note"], /, *, node: NodeId | None = None) -> list[NoteEvent]: ...
    @overload
    def of(self, kind: Literal["state"], /, *, node: NodeId | None = None) -> list[StateEvent]: ...
    @overload
    def of(
        self, kind: Literal["invoke"], /, *, node: NodeId | None = None
    ) -> list[InvokeEvent]: ...
    @overload
    def of(
        self, kind: Literal["return"], /, *, node: NodeId | None = None
    ) -> list[ReturnEvent]: ...
    @overload
    def of(self, kind: Literal["error"], /, *, node: NodeId | None = None) -> list[ErrorEvent]: ...
    @overload
    def of(self, *kinds: EventKind, node: NodeId | None = None) -> list[AnyEvent]: ...
    def of(self, *kinds: str, node: NodeId | None = None) -> Sequence[AnyEvent]:
        """Select events by kind and node, as in `trace.of("send", node="n1")`.

        Args:
            *kinds: The event kinds to include. The default is all kinds.
            node: If given, include only this node's events.

        Raises:
            TraceError: One of the kinds doesn't exist.
        """
        for kind in kinds:
            if kind not in EVENT_KINDS:
                raise TraceError(
                    f"There is no event kind {kind!r}. Choose from: {', '.join(EVENT_KINDS)}."
                )
        events = self.select(frozenset(kinds)) if kinds else list(self.events)
        return events if node is None else [event for event in events if event.node == node]

    def select(self, kinds: frozenset[str]) -> list[AnyEvent]:
        """Return the events of these kinds.

        :meta private:
        """
        return [event for event in self.events if event.kind in kinds]

    def deliveries(self) -> list[Delivery]:
        """Return the sender, receiver, message and cause of each delivery.

        :meta private:
        """
        return [(e.seq, e.data["src"], e.node, e.data["msg"], e.cause) for e in self.of("deliver")]

    def notes(self, name: str) -> list[NoteEvent]:
        """Return the note events with the given name."""
        return [e for e in self.events if e.kind == "note" and e.data["name"] == name]

    def has_faults(self) -> bool:
        """Whether a fault was injected, or a message was lost or duplicated.

        :meta private:
        """
        return bool(self.select(FAULT_KINDS - {"heal"} | {"drop", "duplicate"}))

    def fault_counts(self) -> dict[str, int]:
        """Count the faults that took effect, and the lost, duplicated and reordered messages.

        Use this to check that a test really exercised its faults. A message counts as reordered
        only if a later message on the same link actually overtook it.
        """
        found: list[tuple[int, str]] = []
        for event in self.select(FAULT_KINDS | {"drop", "duplicate"}):
            if event.kind == "drop":
                found.append((event.seq, f"message {event.data['why']}"))
            else:
                is_copy = event.kind == "duplicate"
                found.append((event.seq, "message duplicated" if is_copy else event.kind))
        newest: dict[tuple[NodeId, NodeId | None], int] = {}  # the latest send that has arrived
        for seq, src, dst, _, cause in self.deliveries():
            if cause is None:
                continue
            if cause < newest.get((src, dst), cause):
                found.append((seq, "message reordered"))
            else:
                newest[src, dst] = cause
        return dict(Counter(name for _, name in sorted(found)))

    def causes(self, seq: int) -> list[AnyEvent]:
        """Return an event's causal past: all events that happen before it (Lamport 1978)."""
        # Scan backward once. An event is in the causal past if it caused another event in the
        # causal past, or if it precedes such an event on the same node.
        wanted, nodes = {seq}, set[NodeId]()
        past = []
        for event in reversed(self.events[: seq + 1]):
            is_node_event = event.node is not None and not _from_network(event)
            if event.seq in wanted or (is_node_event and event.node in nodes):
                past.append(event)
                if is_node_event:
                    nodes.add(event.node)
                if event.cause is not None:
                    wanted.add(event.cause)
        return past[:0:-1]

    def consequences(self, seq: int) -> list[AnyEvent]:
        """Return an event's causal future: all events that happen after it, in trace order."""
        first = self.events[seq]
        reached = {seq}
        nodes = set() if first.node is None or _from_network(first) else {first.node}
        future = []
        for event in self.events[seq + 1 :]:
            if event.cause in reached or (event.node in nodes and not _from_network(event)):
                future.append(event)
                reached.add(event.seq)
                if event.node is not None and not _from_network(event):
                    nodes.add(event.node)
        return future

    def lines(self) -> Iterator[str]:
        """Yield the trace as JSON Lines: a header, followed by one line per event."""
        return self._lines({})

    def _lines(self, extra: Mapping[str, Any]) -> Iterator[str]:
        origins: Origins | None = {} if self.has_origins else None
        # A message is in several events: it is sent, often to many nodes, and then delivered.
        encode_value = cached_by_identity(partial(encode, origins=origins))
        dumps = json.JSONEncoder(ensure_ascii=False, check_circular=False).encode
        choices = self.choices or {}

        def line_of(event: AnyEvent) -> str:
            record = event.to_json(encode_value)
            if event.seq in choices:
                record["choices"] = choices[event.seq]
            return dumps(record)

        with no_garbage_collection():
            drawings = drawings_of(self) if self.nodes else self.drawings
            lines = [line_of(event) for event in self.events]
            header = new_header(self.meta, origins, drawings, has_choices=self.choices is not None)
        yield json.dumps({**header, **extra}, sort_keys=True, check_circular=False)
        yield from lines

    def digest(self) -> str:
        """Return a hash of all events. Runs with the same digest are identical."""
        sha = hashlib.sha256()
        for event in self.events:
            sha.update(json.dumps(event.to_json(), sort_keys=True).encode())
        return sha.hexdigest()[:16]

    def save(self, path: str | Path) -> Path:
        """Save the trace as JSON Lines, replacing any existing file atomically.

        If the name ends in `.gz`, the file is compressed with gzip.

        Returns:
            The file's path.

        Raises:
            TraceError: The file can't be written, or a value is nested hundreds of levels deep.
        """
        try:
            lines = (line + "\n" for line in self._lines({"events": len(self)}))
            return save_text(
                "the trace", path, lines, TraceError, compress=str(path).endswith(".gz")
            )
        except RecursionError:
            raise TraceError(
                f"Cannot write the trace to {path}, because a value is nested too deeply. Keep "
                "long sequences in lists, rather than in objects that contain each other."
            ) from None

    @classmethod
    def load(cls, path: str | Path) -> Trace:
        """Load a trace that `save` wrote. If it is compressed with gzip, the limit is 250 MB.

        Loading never imports your modules. Values of classes that aren't defined yet load as
        placeholders, which is enough for the views. Lambdas and objects from other libraries always
        do, so a run that sends them can be replayed only while its trace is still in memory.

        Raises:
            TraceError: The file can't be read or is not a valid trace.
        """
        try:
            with open_text(path, unlimited_start=FILE_START) as file:
                # Check the beginning first, because a file of another type may be one huge line.
                head = file.read(_HEAD_CHARS)
                if len(head) == _HEAD_CHARS and '"clusterlab_trace"' not in head:
                    raise TraceError(
                        f"{path} is not a trace: it begins with {head.strip()[:40]!r}. Choose a "
                        "file that was written by `trace.save`."
                    )
                file.seek(0)
                return cls.parse(file, name=str(path))
        except (OSError, UnicodeDecodeError) as error:
            raise TraceError(
                f"Cannot read {path}: {error}. Choose a file that was written by `trace.save`."
            ) from error

    @classmethod
    def parse(
        cls, lines: Iterable[str], *, name: str = "the trace", vocabulary: Vocabulary | None = None
    ) -> Trace:
        """Parse a trace from JSON Lines.

        Args:
            lines: The lines of the file.
            name: What to call the trace in error messages.
            vocabulary: The classes of the recorded values, keyed by name. The default is the
                classes that the trace was recorded with. An unknown class is replaced by a
                placeholder class with the same fields.

        Raises:
            TraceError: The lines are not a valid trace.
        """
        classes: Vocabulary = {
            builtin.__name__: builtin for builtin in (Splice, Packed, Patch, Edit)
        }
        origins = upgrade = None
        saved_count = 0
        trace = cls()
        for number, line in enumerate(lines, 1):
            if not line.strip():
                continue
            try:
                record = json.loads(line)
                if upgrade is None:
                    upgrade = upgrade_for(record, name)
                    header = upgrade.header(record)
                    trace.meta, trace.drawings = header["meta"], header.get("drawings")
                    origins, saved_count = header["origins"], int(header.get("events", 0))
                    trace.has_origins = origins is not None
                    trace.choices = {} if header["has_choices"] else None
                    if vocabulary is None:
                        classes = TraceClasses(trace.meta.get("classes", {}).values())
                    else:
                        classes = {**classes, **vocabulary}
                    continue
                record = upgrade.event(record)
                if trace.choices is not None and "choices" in record:
                    trace.choices[len(trace)] = list(map(operator.index, record.pop("choices")))
                trace.events.append(_decode_event(record, len(trace), classes, origins))
            except RecursionError:
                raise TraceError(
                    f"Line {number} of {name} is nested too deeply to be a trace record. Choose a "
                    "file that was written by `trace.save`."
                ) from None
            except (ValueError, KeyError, TypeError, AttributeError, OverflowError) as error:
                raise TraceError(
                    f"Line {number} of {name} is not a trace record ({error}). The file is "
                    "truncated or isn't a trace, so record the run again."
                ) from error
        if upgrade is None:
            raise TraceError(f"Cannot read {name}, because it is empty. Record the run again.")
        if len(trace) < saved_count:
            raise TraceError(
                f"Cannot read {name}, because it is truncated: it has {len(trace):,} of its "
                f"{saved_count:,} events. Copy or save it again. If you shortened it on purpose, "
                'remove "events" from its first line.'
            )
        return trace


def _decode_event(
    record: dict[str, Any], seq: int, classes: Vocabulary, origins: Origins | None
) -> AnyEvent:
    """Decode an event record. Raise ValueError if its sequence number isn't `seq`."""
    if record["seq"] != seq:
        raise ValueError(f"expected event {seq}, but found {record['seq']}")
    data = {k: decode(v, classes, origins) for k, v in record["data"].items()}
    return cast("AnyEvent", TraceEvent(**{**record, "data": data}))


def _from_network(event: AnyEvent) -> bool:
    """Whether an event is a drop or duplication by the network, rather than a node's action."""
    return event.kind in ("drop", "duplicate")


# --- node status ----------------------------------------------------------------------------------


def status_reader(node_class: type[Node], *, record: bool) -> Callable[[Any], Any] | None:
    """Return the function that produces the `state` event data for a node class.

    Return None if the class has no such data.
    """
    has_status = node_class.status is not Node.status
    if node_class.replica_state is not Node.replica_state:
        if record and node_class.gauges is not Node.gauges:
            return lambda node: {**_status_of_replica(node), **node.gauges()}
        return _status_of_replica if has_status else node_class.status
    if record and node_class.gauges is not Node.gauges:
        return _status_and_gauges if has_status else node_class.gauges
    return node_class.status if has_status else None


def check_status(node: Node) -> None:
    """Raise ScenarioError if `status` or `gauges` doesn't return a mapping.

    To keep steps fast, the engines call this only after they have failed to read a status.
    """
    for name, example in (("status", '{"role": "leader"}'), ("gauges", '{"waiting": 3}')):
        try:
            value: object = getattr(node, name)()
        except Exception:  # noqa: BLE001 - the engine reports the method's own exception
            return
        if not isinstance(value, Mapping):
            raise ScenarioError(
                f"{node}: {name}() returned {repr(value)[:80]}, but it must always return a dict, "
                f"such as {example}."
            ) from None


def epoch_of(status: StateData) -> Any:
    """Return the epoch from a node's status, or None if the status has no epoch.

    >>> epoch_of({"role": "replica", "epoch": 0}) is None
    True
    """
    return status.get("epoch") or None


def _status_of_replica(node: Node) -> Mapping[str, Any]:
    """Fill in the role and the epoch if a replica's own `status` leaves them out."""
    status = node.status()
    return status if "role" in status and "epoch" in status else {**Node.status(node), **status}


def _status_and_gauges(node: Node) -> Mapping[str, Any]:
    return {**node.status(), **node.gauges()}


# --- garbage collection ---------------------------------------------------------------------------


_frozen_counts = [0]


def _has_frozen_objects() -> bool:
    """Whether the program has ever frozen objects. Counting them is slow, so it happens once."""
    _frozen_counts[0] = _frozen_counts[0] or gc.get_freeze_count()
    return _frozen_counts[0] > 0


@contextmanager
def no_garbage_collection(*, long_lived: bool = False) -> Iterator[None]:
    """Temporarily disable garbage collection, which is slow when millions of events are alive.

    In measurements, garbage collection accounted for a third of a traced simulation's running time,
    and for most of the time spent reading a live cluster's journals.

    Args:
        long_lived: Set this if the block runs repeatedly and nearly everything it allocates
            survives. Existing young objects are collected first, and new objects are then promoted
            straight to the oldest generation. Otherwise the collector would scan them after every
            block.
    """
    was_enabled = gc.isenabled()
    long_lived = long_lived and was_enabled and not _has_frozen_objects()  # don't undo that freeze
    if long_lived:
        gc.collect(1)
    if was_enabled:  # otherwise, another thread's block may end now, and nobody would enable it
        gc.disable()
    try:
        yield
    finally:
        if long_lived:
            gc.freeze()
            gc.unfreeze()  # this leaves everything in the oldest generation
        if was_enabled:
            gc.enable()


def as_trace(run: object) -> Trace:
    """Return a trace itself, or the trace of a cluster or a result."""
    trace = run if isinstance(run, Trace) else getattr(run, "trace", None)
    if isinstance(trace, Trace):
        return trace
    advice = "Pass `cluster.trace`."
    if isinstance(run, dict | list | tuple):
        advice = "Make one call for each run. `charts.availability` compares a dict of runs."
    elif isinstance(run, str | Path):
        advice = f"To open a saved trace, pass `Trace.load({str(run)!r})`."
    raise TraceError(f"This takes one cluster or trace, not a {type(run).__name__}. {advice}")
