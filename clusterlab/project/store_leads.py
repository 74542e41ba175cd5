"""Finds the events of a store that explain a failure.

Each lead states a fact from the run. None is a suspect, because a correct design may do the same.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, TypeAlias

from clusterlab.core.display.words import join_with_and
from clusterlab.core.history import History
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Get, Put, Spec
from clusterlab.core.values import canonical_key
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.project.operations import AddServer, Append, RemoveServer, Transaction
from clusterlab.project.store_events import (
    Apply,
    RestOfStep,
    RestoreSnapshot,
    StoreCall,
    StoreEvent,
    StoreHistory,
    TakeSnapshot,
)
from clusterlab.project.store_values import contents, named_parts, text_of
from clusterlab.project.systems import CLIENTS
from clusterlab.replay.diagnosing.clues import wrong_reply
from clusterlab.replay.diagnosing.stalls import WINDOW_MS, behavior
from clusterlab.replay.source_lines import declaration_of
from clusterlab.replay.steps import RecordedStep

Lead: TypeAlias = tuple[StoreEvent, str]
"""An event whose code is worth reading, and a fact about it or ""."""


class Investigation:
    """Follows a failure from its symptom back to the events that may have caused it."""

    def __init__(self, history: StoreHistory) -> None:
        self.history, self.steps = history, history.steps
        self.keys: set[str] = set()
        """The keys of the operations that failed. If there are none, every event is relevant."""
        self.lost_writes: list[str] = []
        """The written values that the failing operation should have returned, but didn't."""
        self.leaders: list[RecordedStep] = []
        """In a stall, the last step of each group's leader."""
        self.waiting: dict[NodeId, Any] = {}
        """The operation of each client that has no result at the end."""
        self.finished: list[tuple[Any, int]] = []
        """The other operations, with the sequence numbers of their results."""
        for step, event in ((s, event) for s in self.steps for event in (s.event, *s.outputs)):
            if event.kind == "invoke":
                self.waiting[step.node] = event.data["operation"]
            elif event.kind in ("return", "kill") and (call := self.waiting.pop(step.node, None)):
                self.finished += [(call, event.seq)] if event.kind == "return" else []

    def relevance(self, event: StoreEvent) -> int:
        """Rate an event: it involves the `keys` (1), or holds (2) or drops (3) a lost write."""
        old = _strings([change.old for change in event.changes])
        new = _strings([change.new for change in event.changes])
        for value in self.lost_writes:
            before, after = (sum(text.endswith(value) for text in side) for side in (old, new))
            if before or after:
                return 3 if after < before else 2
        paths = " ".join(change.path for change in event.changes)
        mentioned = {*old, *new, *_strings([event.command, event.sends])}
        return not self.keys or any(key in mentioned or f"[{key!r}]" in paths for key in self.keys)

    # --- Symptoms. Without any, the failure isn't in the store. ---

    def exception(self) -> list[Lead]:
        """Find the store's or the client's code that raised the final exception."""
        step = self.steps[-1]
        is_above_log = self.history.is_external(step.node, step.src or step.node)
        raising = [e for e in self.history.events_of(step) if e.has_raised]
        if raising and (is_above_log or isinstance(raising[-1], StoreCall)):
            return [(raising[-1], "This raises the exception.")]
        return []

    def wrong_result(self, operations: History, spec: Spec) -> list[Lead]:
        """Find the events that ran and answered the failing operation, and its last rival."""
        verdict = check_linearizability(operations, spec)
        failing = verdict.failing_operation
        if failing is None or failing.return_seq is None:
            return []
        wrong, expected = [failing.call], verdict.expected_result
        if isinstance(failing.call, Transaction):
            wrong = list(failing.call.operations)
            if verdict.is_correctable and isinstance(failing.value, tuple):
                triples = zip(wrong, failing.value, expected, strict=False)
                wrong = [part for part, got, wanted in triples if got != wanted] or wrong
        self.keys = _keys(wrong)
        parts = contents([operation.call for operation in operations])
        writes = [p.value for p in parts if isinstance(p, Put | Append) and p.key in self.keys]
        self.lost_writes = [
            v for v in writes if v in repr(expected) and v not in repr(failing.value)
        ]
        rivals = [
            operation.return_seq
            for operation in operations.ok()
            if operation.return_seq and operation.return_seq > (failing.invoke_seq or 0)
            if operation != failing and self.keys & _keys(operation.call)
        ]
        executions: list[Lead] = [
            (event, "")
            for event in self._changes()
            if (failing.invoke_seq or 0) < event.step.event.seq < failing.return_seq
            if any(part in wrong for part in contents(event.command))
            if failing.client in _strings(event.command)
        ]
        leads = [*executions[:1], *self._sender(failing.return_seq)]
        leads += self._before_reply(leads[-1][0], failing.client)
        for seq in sorted(rivals)[-1:]:
            fact = "This answers an operation that overlaps the failing one, on the same key."
            leads += [(event, fact) for event, _ in self._sender(seq)][-1:]
        return leads

    def _sender(self, return_seq: int) -> Iterator[Lead]:
        """Find the event that sent a result. If the reply is too old, its receiver comes first."""
        last = next(s for s in self.steps if any(event.seq == return_seq for event in s.outputs))
        for clue in wrong_reply(self.steps, return_seq):
            events = self.history.events_of(clue.step)
            event = next((e for e in events if (last.node, last.message) in e.sends), events[-1])
            yield event, f"{clue.reason}."

    def _before_reply(self, reply: StoreEvent, client: NodeId) -> list[Lead]:
        """For a reply that bypasses the log, find the request and the message from a peer."""
        step = reply.step
        requests = [s for s in self.steps[: step.number] if s.node == step.node and s.src == client]
        peers = [step.origin] if step.origin and step.src in self.history.groups else []
        steps = () if isinstance(reply, StoreCall) else (*requests[-1:], *peers)
        return [(self.history.rest_of(step), "") for step in steps if step.number]

    def stall(self) -> list[Lead]:
        """Find what keeps happening to a stuck operation, if every group's log still works."""
        history, waiting, end_ms = self.history, self.waiting, self.steps[-1].event.at_ms
        recent = [step for step in self.steps if step.event.at_ms >= end_ms - WINDOW_MS]
        self.leaders, self.keys = _working_leaders(recent), _keys(waiting)
        if not self.leaders or not (waiting or len({*history.groups.values()}) > 1):
            return []
        names = {step.node for step in self.leaders}
        led = [
            e for e in history.events if e.step.node in names and e.step.number >= recent[0].number
        ]
        kinds = {(e.group, _kind(e), behavior(e.step)): e for e in led}.values()
        applied = [e for e in kinds if isinstance(e, Apply)]
        handlers = [e for e in kinds if isinstance(e, RestOfStep)]
        requests = [
            e for e in handlers if history.is_external(e.step.node, e.step.src or e.step.node)
        ]
        # A timer that sends within the group belongs to the log, unless it also reaches others.
        timers = [
            e for e in handlers if e.step.event.kind == "fire" and (e.sends or not e.step.sends)
        ]
        retries = [e for e in history.events if e.step.node in waiting][-1:]
        is_heard = any(e.step.src in waiting for e in requests)
        last = [event for event in self._changes() if self.relevance(event)][:1]
        events = (*([] if is_heard else retries), *last, *applied, *timers, *requests, *retries)
        return [(event, "") for event in events]

    def early_reply(self) -> list[Lead]:
        """Find a reply to a write that was sent outside `apply`, before the write was applied."""
        for call, return_seq in self.finished:
            *_, (reply, _) = self._sender(return_seq)
            bypasses_log = isinstance(reply, RestOfStep) and not isinstance(call, Get)
            if bypasses_log and not self._is_applied(call, reply.step):
                return [(reply, f"This answers {text_of(call)}, which no applied command has yet.")]
        return []

    def _is_applied(self, operation: Any, step: RecordedStep) -> bool:
        """Whether a command that contains an operation has been applied by the end of a step."""
        applied = (e for e in self.history.first_applies.values() if e.step.number <= step.number)
        return any(operation in contents(event.command) for event in applied)

    def changed_entry(self) -> list[Lead]:
        """Find a call of `apply` that changes an entry of the log in place."""
        for event in self.history.events:
            if isinstance(event, Apply) and (index := event.changed_entry()):
                fact = (
                    f"This changes entry {index} of the log, which shares a value with the store."
                )
                source = self.history.first_applies.get((event.group, index), event)
                return [(event, fact), (source, "")]
        return []

    # --- Causes ---

    def leads(self, symptoms: Sequence[Lead]) -> list[Lead]:
        """Return all leads, starting with those that are most likely to show the cause."""
        if divergence := list(self._divergence()):
            return [*divergence, *symptoms]
        changes = self._changes()
        counts = Counter(map(_kind, changes))  # a command that is common has probably worked before
        changes.sort(key=lambda event: (-self.relevance(event), min(counts[_kind(event)], 3)))
        causes = [*self._repetition(), *self._replies_outside_apply(), *self._membership()]
        return [*causes, *symptoms, *((event, "") for event in changes)]

    def leads_in_log(self) -> list[Lead]:
        """Return the leads for a broken log, in the parts that stages 7 and 8 have added to it."""
        snapshots = [
            e for e in self.history.events if e.has_loaded_state and e.step.message is not None
        ]
        taken = [
            self.history.rest_of(e.step) for e in self.history.events if isinstance(e, TakeSnapshot)
        ]
        return self._membership() or [(event, "") for event in (*snapshots[-1:], *taken[-1:])]

    def _divergence(self) -> Iterator[Lead]:
        """Find the first store that differs from the others, and where it got that state."""
        if (found := self.history.divergence()) is None:
            return
        event, original, differences = found
        step, other = event.step, original.step
        contrasts = [f"{c.path} is {text_of(c.new)}, not {text_of(c.old)}" for c in differences]
        fact = (
            f"After entry {event.index}, the store of {step.node} differs from that of "
            f"{other.node} in step {other.number}: {'; '.join(contrasts)}."
        )
        restored = [e for e in self.history.events_of(step) if isinstance(e, RestoreSnapshot)]
        yield (*restored, event)[0], fact
        snapshot = TakeSnapshot, event.group, getattr(step.replicas[1], "snapshot_index", 0)
        taken = [e for e in self.history.events if (type(e), e.group, e.index) == snapshot]
        for maker in sorted(taken, key=lambda e: e.step.node != step.node)[:1] if restored else ():
            yield maker, ""
        rest = self.history.rest_of(step)
        yield (rest if rest.has_loaded_state else original), ""
        durable = step.after.saved()
        kept = [name for name in self.history.fields if name in durable]
        earlier = (s for s in reversed(self.steps[: step.number]) if s.node == step.node)
        if kept and (restart := next((s for s in earlier if s.event.kind == "restart"), None)):
            names = join_with_and([f"`{n}` ({declaration_of(step.after, n)})" for n in kept])
            yield self.history.rest_of(restart), f"Of the store, this restart keeps {names}."

    def _repetition(self) -> Iterator[Lead]:
        """Find the last command, or client's write, that changes a store for the second time."""
        invoked = [e.data["operation"] for s in self.steps for e in s.outputs if e.kind == "invoke"]
        counts = Counter(canonical_key(call) for call in invoked if not isinstance(call, Get))
        seen: dict[Any, StoreEvent] = {}
        repeats = []
        for event in (event for event in self.history.first_applies.values() if event.changes):
            whole, *parts = map(
                canonical_key, (event.command, *named_parts(event.command).values())
            )
            identity = next((part for part in parts if counts[part] == 1), whole)
            first = seen.setdefault((type(event.command), identity), event)
            repeats += [(first, event)] if first is not event and self.relevance(event) else []
        for first, event in repeats[-1:]:
            is_same = canonical_key(first.command) == canonical_key(event.command)
            what = "command" if is_same else "operation"
            when = f"as entry {first.index} in step {first.step.number}"
            yield event, f"The same {what} already changed the store, {when}."
            if not is_same:  # the client may have made the retry look like a new request
                timers = [s for s in self.steps[: event.step.number] if s.event.kind == "fire"]
                retries = [s for s in timers if s.node in CLIENTS and s.sends]
                yield from ((self.history.rest_of(step), "") for step in retries[-1:])

    def _replies_outside_apply(self) -> Iterator[Lead]:
        """Find the last event in which a server answers another group as its message arrives."""
        groups = self.history.groups
        for event in reversed(self.history.events):
            step = event.step
            is_asked = step.src in groups and step.node in groups and isinstance(event, RestOfStep)
            if is_asked and any(name in groups for name, _ in event.sends):
                yield event, "This sends to another group outside `apply`."
                return

    def _changes(self) -> list[StoreEvent]:
        """Return the events that change a store, starting with the last one."""
        news = filter(self.history.has_new_effect, reversed(self.history.events))
        return [e for e in news if e.changes and not e.has_loaded_state]

    def _membership(self) -> list[Lead]:
        """Find the last steps that start, compact or skip a membership change at a risky moment."""
        inherited: dict[NodeId, int] = defaultdict(int)  # the end of a leader's log at its election
        changes: dict[tuple[int, object], str] = {}  # by index and command
        found: dict[str, tuple[RecordedStep, str]] = {}
        for step in self.steps:
            old, new = step.replicas
            if old is None or new is None or new.log is None:
                continue
            end = max((old.snapshot_index, *(old.log or ())))
            if new.leads and not old.leads:
                inherited[step.node] = end
            pending = [
                f"{changes[index, new.command(index)]} in entry {index} is uncommitted"
                for index in new.log
                if index > new.commit_index and (index, new.command(index)) in changes
            ]
            for index in (index for index in new.log if index > end and new.leads):
                parts = contents([new.log[index], step.message if step.src in CLIENTS else None])
                for change in [p for p in parts if isinstance(p, AddServer | RemoveServer)][:1]:
                    changes[index, new.command(index)] = text_of(change)
                    starts = f"starts {text_of(change)} in entry {index}"
                    if self._is_applied(change, step):
                        found["again"] = step, f"{starts}, although that was applied before"
                    elif pending:
                        found["overlap"] = step, f"{starts}, while {pending[-1]}"
                    elif old.commit_index <= inherited[step.node]:
                        found["early"] = step, f"{starts}, before it has committed in its own epoch"
            if new.snapshot_index != old.snapshot_index:
                skipped = [
                    text for (i, _), text in changes.items() if end < i <= new.snapshot_index
                ]
                if self.history.rest_of(step).has_loaded_state and skipped:
                    found["skipped"] = step, f"learns of {skipped[-1]} only from this snapshot"
                elif pending:
                    found["taken"] = step, f"takes a snapshot while {pending[-1]}"
        pairs = [
            found[kind]
            for kind in ("again", "overlap", "early", "taken", "skipped")
            if kind in found
        ]
        return [(self.history.rest_of(step), f"{step.node} {fact}.") for step, fact in pairs]


def _keys(operations: Any) -> set[str]:
    return {part.key for part in contents(operations) if isinstance(part, Get | Put | Append)}


def _strings(value: Any) -> list[str]:
    return [part for part in contents(value) if isinstance(part, str)]


def _kind(event: StoreEvent) -> tuple[object, ...]:
    """Summarize an event by the classes of its command and of that command's operation."""
    parts = named_parts(event.command).values()
    return type(event), type(event.command), *(type(part) for part in parts if named_parts(part))


def _working_leaders(recent: Sequence[RecordedStep]) -> list[RecordedStep]:
    """Return each leader's last step, if every group that is up commits without new elections."""
    last = {step.node: step for step in recent}
    groups, leaders = set(), {}
    for name, first in {step.node: step for step in reversed(recent)}.items():
        then, now = first.replicas[0], last[name].replicas[1]
        if then and now and not last[name].crashes:
            if then.epoch != now.epoch:
                return []
            groups.add(now.group)
            if then.leads and now.leads and now.commit_index >= max(then.log or [0]):
                leaders[now.group] = last[name]
    return sorted(leaders.values(), key=lambda step: step.node) if groups == {*leaders} else []
