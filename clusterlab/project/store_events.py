"""Splits the steps of a run into what the store did, and leaves out what its log did.

A server has two layers. Its **log** is the consensus algorithm, such as Raft, which puts commands
in order. Its **store** is the service on top, such as a key-value store, which applies them. A
store **reflects** the entries that it has applied, and those that its snapshot includes.

A step consists of the calls between the two, which `store_calls.py` records, and of the rest.
Suppose that a leader learns in one step that entry 7, `Put("x", 1)`, is committed:

| event | `index` | `changes` | `sends` |
|---|---|---|---|
| `Apply` | 7 | x becomes 1 | the reply to the client |
| `RestOfStep` | 7, the last entry that the store now reflects | none | none |

The new commit index and the messages to the followers are the log's work, so neither event has
them. The store's fields are the ones that `apply` changes, whatever their names are.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, NamedTuple

from clusterlab.core.node import WORLD, Node, NodeId
from clusterlab.core.replica import split_entry
from clusterlab.core.values import equal
from clusterlab.project.store_calls import APPLY, PROPOSE, RESTORE, TAKE, Call, CallRecorder, Sent
from clusterlab.project.store_values import Change, compare
from clusterlab.project.systems import CLIENTS
from clusterlab.replay.replicas import fields_determining, replica_of
from clusterlab.replay.steps import RecordedStep, changed_fields

type Groups = Mapping[NodeId, Hashable]
"""The replication group of each server."""


@dataclass(eq=False, kw_only=True)
class StoreEvent:
    """A part of a step: either one `StoreCall`, or the `RestOfStep`."""

    step: RecordedStep
    before: Node
    after: Node
    command: Any = None
    """The command or the snapshot that the event was given, if any."""
    index: int = 0
    """The entry that is applied. For other events, the last entry that the store reflects."""
    sends: list[Sent] = field(default_factory=list)
    """The messages to clients and to other groups."""
    changes: list[Change] = field(default_factory=list)
    """The changes to the store's fields."""
    has_raised: bool = False
    """Whether an exception ended the event."""
    has_loaded_state: bool = False
    """Whether the store was replaced, after a restart or by a snapshot."""

    @property
    def group(self) -> Hashable:
        """The replication group, which is None if there is only one."""
        _, replica = self.step.replicas
        return None if replica is None else replica.group

    def changed_entry(self) -> int | None:
        """Return the index of a committed entry whose command this event changes in place."""
        old, new = replica_of(self.before), replica_of(self.after)
        if old is None or new is None or old.log == new.log:
            return None
        kept = sorted((old.log or {}).keys() & (new.log or {}).keys())
        return next((index for index in kept if old.command(index) != new.command(index)), None)


@dataclass(eq=False, kw_only=True)
class StoreCall(StoreEvent):
    """One call between the log and the store."""

    method: ClassVar[str]
    position: int
    """The number of earlier calls of the same method in this step."""


class Propose(StoreCall):
    """The store hands a command to the log."""

    method = PROPOSE


class Apply(StoreCall):
    """The store applies a committed command."""

    method = APPLY


class TakeSnapshot(StoreCall):
    """The store hands its state to the log."""

    method = TAKE


class RestoreSnapshot(StoreCall):
    """The store replaces its state with a snapshot."""

    method = RESTORE


class RestOfStep(StoreEvent):
    """What a step does outside its calls, such as handling a client's request."""


_CALL_CLASSES = {cls.method: cls for cls in (Propose, Apply, TakeSnapshot, RestoreSnapshot)}


class Divergence(NamedTuple):
    """Two stores that reflect the same log entries, but differ."""

    event: StoreEvent
    original: StoreEvent
    differences: list[Change]


class StoreHistory:
    """What the stores of all servers did in a run.

    Attributes:
        steps: The steps of the run.
        groups: The group of each server, even if it takes no step.
        events: The events of all steps, in order.
        fields: The names of the store's fields.
        first_applies: For each group and index, the first call of `apply`.
    """

    def __init__(self, steps: Sequence[RecordedStep]) -> None:
        self.steps = steps
        self.groups = _groups_of(steps)
        self.events, self.fields = _StepSplitter(self.groups).split_run(steps)
        self.first_applies = _first_applies(self.events)
        self._rests = {event.step: event for event in self.events if isinstance(event, RestOfStep)}

    def rest_of(self, step: RecordedStep) -> RestOfStep:
        """Return what a step did outside the calls from the log."""
        return self._rests[step]

    def events_of(self, step: RecordedStep) -> list[StoreEvent]:
        """Return the calls from the log in a step, followed by the rest of that step."""
        return [event for event in self.events if event.step is step]

    def is_external(self, node: NodeId, other: NodeId) -> bool:
        """Whether two nodes are in different groups. Each client is a group of its own."""
        return _is_external(self.groups, node, other)

    def has_new_effect(self, event: StoreEvent) -> bool:
        """Whether a server's store does more than repeat what another one of its group has done."""
        match event:
            case Apply():
                first = self.first_applies[event.group, event.index]
                return event is first or bool(event.sends and not first.sends)
            case RestOfStep() if event.step.node in self.groups:
                return bool(event.changes or event.sends or event.has_loaded_state)
        return False

    def divergence(self) -> Divergence | None:
        """Find the first store that differs from the store that first applied the same entries."""
        replicated = self._replicated_fields()
        for event in self.events:
            match event:
                case Apply(has_raised=False):
                    names = replicated
                case RestOfStep(has_loaded_state=True):
                    # The disk may be ahead of the entries that a restarted server has applied.
                    durable = event.after.saved()
                    names = [name for name in replicated if name not in durable]
                case _:
                    continue
            original = self._original_of(event)
            if original and (differences := _differences(original.after, event.after, names)):
                return Divergence(event, original, differences)
        return None

    def _replicated_fields(self) -> list[str]:
        """Leave out the fields that a handler changes too, such as a list of waiting clients."""
        handlers = (rest for rest in self._rests.values() if not rest.has_loaded_state)
        local = {change.field for event in handlers for change in event.changes}
        return [name for name in self.fields if name not in local]

    def _original_of(self, event: StoreEvent) -> Apply | None:
        """Return the first call of `apply` for the last command that an event's store reflects."""
        for index in range(event.index, 0, -1):  # an entry without a command isn't applied
            if (event.group, index) in self.first_applies:
                return self.first_applies[event.group, index]
        return None


class _StepSplitter:
    """Splits the steps of one run into events, while it follows what each server has applied."""

    def __init__(self, groups: Groups) -> None:
        self._groups = groups
        self._recorder = CallRecorder()
        self._last_applied: dict[NodeId, int] = defaultdict(int)

    def split_run(self, steps: Sequence[RecordedStep]) -> tuple[list[StoreEvent], list[str]]:
        """Return the events of all steps, and the names of the store's fields.

        This takes two passes. An event's `changes` cover only the store's fields, and those aren't
        known until every call of `apply` has been seen.
        """
        split_steps = [self._split(step) for step in steps if step.input is not None]
        events = [event for calls, rest in split_steps for event in (*calls, rest)]
        fields = _store_fields(events)
        for calls, rest in split_steps:
            if rest.step.node in self._groups:
                _fill_in_changes(calls, rest, fields)
        # What `propose` does is the log's work.
        return [event for event in events if not isinstance(event, Propose)], fields

    def _split(self, step: RecordedStep) -> tuple[list[StoreCall], RestOfStep]:
        """Return the calls of a step, and its rest. Steps must be split in order."""
        if step.event.kind == "restart":
            self._last_applied[step.node] = 0
        sends = [
            (sent["dst"], sent["msg"])
            for sent in step.sends
            if _is_external(self._groups, step.node, sent["dst"])
        ]
        calls = self._call_events(step, sends)
        rest = RestOfStep(
            step=step,
            before=step.before,
            after=step.after,
            index=self._last_reflected(step.after),
            sends=[sent for sent in sends if not any(sent in call.sends for call in calls)],
            has_raised=step.has_output("error") and not any(call.has_raised for call in calls),
            has_loaded_state=_has_loaded_state(step, calls),
        )
        return calls, rest

    def _call_events(self, step: RecordedStep, sends: list[Sent]) -> list[StoreCall]:
        """Rerun a step to find its calls. `sends` has the messages that left the server's group."""
        has_work = step.changed or step.event.kind == "restart" or step.has_output("error")
        if step.node not in self._groups or not has_work:
            return []
        events: list[StoreCall] = []
        earlier_calls = Counter[str]()
        for call in self._recorder.calls_in(step):
            assert call.after is not None
            if call.method == APPLY:
                index = _applied_index(call, self._last_applied[step.node])
                self._last_applied[step.node] = index
            else:
                index = self._last_reflected(call.after)
            event = _CALL_CLASSES[call.method](
                step=step,
                before=call.before,
                after=call.after,
                position=earlier_calls[call.method],
                command=call.argument,
                index=index,
                sends=[sent for sent in call.sends if sent in sends],  # a crash may take some
                has_raised=call.raises,
                has_loaded_state=call.method == RESTORE,
            )
            events.append(event)
            earlier_calls[call.method] += 1
        return events

    def _last_reflected(self, server: Node) -> int:
        """Return the last entry that a server has applied, or that its snapshot includes."""
        replica = replica_of(server)
        snapshot_index = 0 if replica is None else replica.snapshot_index
        return max(self._last_applied[server.id], snapshot_index)


def _fill_in_changes(calls: Sequence[StoreCall], rest: RestOfStep, fields: Sequence[str]) -> None:
    """Give each call of a step its changes, and the rest of the step those around the calls."""
    step = rest.step
    previous = step.before
    for call in calls:
        if isinstance(call, Apply | RestoreSnapshot):
            rest.changes += _differences(previous, call.before, fields)
            call.changes = _differences(call.before, call.after, fields)
            previous = call.after
    if not step.has_output("error"):
        rest.changes += _differences(previous, step.after, fields)


def _first_applies(events: Iterable[StoreEvent]) -> dict[tuple[Hashable, int], Apply]:
    """Return the first call of `apply` for each group and index."""
    applies: dict[tuple[Hashable, int], Apply] = {}
    for event in events:
        if isinstance(event, Apply):
            applies.setdefault((event.group, event.index), event)
    return applies


def _is_external(groups: Groups, node: NodeId, other: NodeId) -> bool:
    has_client = not {node, other}.isdisjoint({*CLIENTS, WORLD})
    return has_client or groups.get(node) != groups.get(other)


def _groups_of(steps: Sequence[RecordedStep]) -> dict[NodeId, Hashable]:
    """Return the group of each server that takes a step, or that such a server lists."""
    groups: dict[NodeId, Hashable] = {}
    for step in steps:
        _, replica = step.replicas
        if replica is not None:
            groups[step.node] = replica.group
    for step in steps:
        is_sharded = groups.get(step.node) is not None
        if is_sharded:
            # The sharding handout gives a server the field `groups`, which lists the members of
            # every group. The class is the student's, so it may lack that field.
            for group, members in getattr(step.after, "groups", {}).items():
                groups |= dict.fromkeys(members, group)
    return groups


def _store_fields(events: Iterable[StoreEvent]) -> list[str]:
    """Return the fields that `apply` changes, without those that belong to the log."""
    changed_by_apply: list[str] = []
    log_fields: set[str] = set()
    for event in events:
        if isinstance(event, Propose):  # `apply` may call it
            log_fields.update(changed_fields(event.before, event.after))
        elif isinstance(event, Apply):
            changed_by_apply += changed_fields(event.before, event.after)
            if replica_of(event.before) != replica_of(event.after):
                log_fields |= fields_determining(event.before, event.after, lambda replica: replica)
    return [name for name in dict.fromkeys(changed_by_apply) if name not in log_fields]


def _differences(old: Node, new: Node, names: Iterable[str]) -> list[Change]:
    return [change for name in names for change in compare(name, vars(old)[name], vars(new)[name])]


def _has_loaded_state(step: RecordedStep, calls: Sequence[StoreCall]) -> bool:
    """Whether a server restarts, or skips entries with the help of another server's snapshot."""
    old, new = step.replicas
    if old is None or new is None:
        return False
    kinds = {type(call) for call in calls}
    known_indexes = {old.snapshot_index, *(old.log or ())}
    is_snapshot_beyond_log = new.snapshot_index not in known_indexes
    is_skipping = is_snapshot_beyond_log and kinds.isdisjoint({Apply, TakeSnapshot})
    return step.event.kind == "restart" or RestoreSnapshot in kinds or is_skipping


def _applied_index(call: Call, last_applied: int) -> int:
    """Find the log entry whose command is being applied, preferably after the previous one."""
    replica = replica_of(call.before)
    log = (replica.log if replica else None) or {}
    indexes = []
    for index in sorted(log):
        _epoch, command = split_entry(log[index])
        if equal(command, call.argument):
            indexes.append(index)
    later = [index for index in indexes if index > last_applied]
    return min(later or indexes, default=last_applied + 1)
