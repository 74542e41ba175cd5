"""The questions that a view can ask about a run, and the way to their answers."""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice, takewhile
from operator import attrgetter
from typing import Any

from clusterlab._runtime.debugging import unobserved
from clusterlab.core.display.narration import Narrator, Point, has_phrases
from clusterlab.core.display.sentences import answer_of
from clusterlab.core.display.words import join_with_and
from clusterlab.core.node import Node, NodeId
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.core.spec import Buy, Put
from clusterlab.core.trace_events import (
    AFTER_THE_FAULTS,
    WITHOUT_FAULTS,
    AnyEvent,
    InvokeEvent,
    StateEvent,
)
from clusterlab.replay.agreement import OUTPUTS, STEPS
from clusterlab.replay.changes import glimpse
from clusterlab.replay.explaining import aspects, why, why_replicas, why_results
from clusterlab.replay.explaining.causes import Cause, cause
from clusterlab.replay.explaining.circumstances import (
    absence,
    describe_fault,
    outage,
    sender_of,
    timeout,
    trigger,
)
from clusterlab.replay.explaining.disclosure import Disclosure, is_puzzle
from clusterlab.replay.explaining.own_decisions import describe_changes
from clusterlab.replay.explaining.probe import Aspect, read
from clusterlab.replay.explaining.quoting import Part, Question, listing
from clusterlab.replay.explaining.step_history import StepHistory, Undetermined
from clusterlab.replay.explaining.why_not import Wait
from clusterlab.replay.explaining.why_results import Damage
from clusterlab.replay.explaining.wording import Wording, about, name_order, quoted, with_article

SUGGESTIONS_MAX = 6
OVERDUE_MS = 150
"""A wait is worth a question once it has lasted this long, or if the player moves the messages."""
RECENT_EVENTS = 1_000
"""How far back to look for messages and results to suggest."""
RAW_VALUE = re.compile(r"\w\(|… \d+ more|\(\)|\[]|{}|[(\[{][^)\]}]*[(\[{]")
"""Matches a record, or an empty, shortened or nested collection. No suggestion quotes one."""

Found = tuple[str, list[Cause]]
"""A question in words, and its causes."""


@dataclass
class Answer:
    """What a view shows in reply to a question."""

    title: str = ""
    parts: list[Part] = field(default_factory=list)
    """The sentence that answers the question, the chain of causes, and then the quoted code."""
    seq: int | None = None
    """The event that the answer is about."""
    listing: list[dict[str, Any]] = field(default_factory=list)
    is_undetermined: bool = False


class Explainer:
    """Answers questions about a run. `find` returns the causes, and `reply` also words them."""

    def __init__(
        self, history: StepHistory, disclosure: Disclosure, damage: Sequence[Damage] = ()
    ) -> None:
        self.history, self.trace, self.disclosure = history, history.trace, disclosure
        self.damage = damage
        self.answer = Answer()

    @unobserved()
    def reply(self, question: Question) -> Answer:
        """Answer a question about the moment just after the event `question["seq"]`."""
        try:
            title, causes = self.find(question)
        except Undetermined as reason:
            text = f"The cause can't be determined. {reason}"
            self.answer = Answer(parts=[Part(text=text)], is_undetermined=True)
            return self.answer
        nodes = [*self.trace.meta.get("servers", ()), *self.trace.meta.get("clients", ())]
        parts = Wording(self.disclosure, nodes).parts(causes)
        self.answer = Answer(title, parts, parts[0].get("seq"))
        for one in [one.facts["decision"] for one in causes if one.kind == "decision"][:1]:
            self.answer.listing = listing(one.probe, one.reasons, self.disclosure)
        return self.answer

    def find(self, question: Question) -> Found:
        """Return a question in words, and its causes."""
        seq = min(int(question["seq"]), len(self.trace) - 1)
        self._check_run(seq)
        history, node, log = self.history, str(question.get("node")), question.get("log")
        match question:
            case {"violation": str(text)}:
                return "Why is the property violated?", self._violation(self.trace[seq], text)
            case {"ask": "event"}:
                lost = self._lost(seq, question.get("moment", -1))
                return lost or self._event(self.trace[seq], question.get("mark"))
            case {"ask": "latest" | "written"}:
                return self._latest(seq, question)
            case {"ask": "field", "name": str(name)}:
                value = read(attrgetter(name), history.node_at(node, seq))
                causes = self._value(node, aspects.field_aspect(name), seq)
                return f"Why is {node}.{name} {glimpse(value)}?", causes
            case {"ask": "value", "name": str(name)}:
                drawn = aspects.values_named(history.node_at(node, seq), name)
                values = join_with_and(glimpse(one.value) for one in drawn) or "nothing"
                causes = self._value(node, aspects.value_aspect(name), seq)
                title = f"Why does {node} have {values} as “{name}”?"
                return self._narrated(causes[0].event, (title, causes))
            case {"ask": "item", "name": str(name)}:
                causes = why.changed(history, node, lambda n: aspects.item_notes(n).get(name), seq)
                return _why_item(history.node_at(node, seq), name), causes
            case {"ask": "lacks", "index": int(index), "src": str(src)}:
                causes = Wait(history, seq).lacking(node, src, index, log)
                return _why_lacks(node, history.node_at(src, seq), index), causes
            case {"ask": "entry", "index": int(index)}:
                return self._entry(node, index, seq, log)
            case {"ask": "replaced", "index": int(index)}:
                causes = why_replicas.replaced(history, node, index, seq, log)
                return f"Why did {node} discard its entry {index}?", causes
            case {"ask": "commit" | "survived" as ask, "index": int(index)}:
                return (self._commit if ask == "commit" else self._survived)(node, index, seq, log)
            case {"ask": "method", "name": str(name)}:
                causes = why.method_result(history, self.trace[seq], name)
                return f"What did your {name} decide on {self.trace[seq].node}?", causes
            case {"ask": "role"}:
                causes = self._role(node, seq)
                return self._why_role(node, seq, is_old=causes[0].kind.startswith("still")), causes
            case {"ask": "leader"}:
                return f"Why hasn't {node} won?", Wait(history, seq).not_leader(node)
            case {"ask": "result"}:
                return self._result(node, seq)
            case {"ask": "stake", "name": str(name)}:
                return self._stake(name, seq, question.get("kind"))
        raise Undetermined("The view asked an unknown question. Run the cell again.")

    def _latest(self, seq: int, question: Question) -> Found:
        """Give the written answer with a title, or explain the outcome, or else the last move."""
        points = self._points(seq, question.get("node"))
        asked = next((one for one in points if one.question == question.get("title")), None)
        point = asked or self._outcome(seq)
        return self._written(point) if point else self._event(self._last_move(seq))

    def _last_move(self, seq: int) -> AnyEvent:
        steps = (e for e in self.history.back_from(seq) if e.kind in (*STEPS, "drop", "kill"))
        return next((e for e in steps if e.kind != "drop" or e.cause != e.seq - 1), self.trace[0])

    def _narrator(self, seq: int) -> Narrator | None:
        """Return the protocol's narrator, once it has read the whole step of an event."""
        if narrator := aspects.narrator_of(self.trace):
            narrator.follow(max([seq, *(e.seq for e in self.history.outputs(self.trace[seq]))]) + 1)
        return narrator

    def _outcome(self, seq: int) -> Point | None:
        """Return what has decided a puzzle, or violated the protocol's guarantee, by an event."""
        if self.trace.point and seq >= self.trace.point[0]:
            return self.trace.point[1]
        return narrator.damage() if (narrator := self._narrator(seq)) else None

    def _points(self, seq: int, node: NodeId | None) -> list[Point]:
        others = narrator.questions(node) if (narrator := self._narrator(seq)) else []
        return [*filter(None, [self._outcome(seq)]), *others]

    def _narrated(self, event: AnyEvent | None, found: Found) -> Found:
        """Prefer the narrator's words for an event, but keep the code that decided."""
        narrator = self._narrator(event.seq) if event else None
        if not (event and narrator and event.seq in narrator.points):
            return found
        title, (lead, *rest) = self._written(narrator.points[event.seq])
        code = [one for one in found[1] if one.kind == "decision"]
        return title, [lead._replace(event=event), *rest, *code]

    def _written(self, point: Point) -> Found:
        lines = [(None, point.text), *((self.trace[seq], text) for seq, text in point.remarks)]
        return point.question, [cause("reported", at, text=text.rstrip(".")) for at, text in lines]

    def _check_run(self, seq: int) -> None:
        if seq < 0:
            raise Undetermined("Nothing has happened yet.")
        if any(map(is_puzzle, self.trace.nodes)):
            raise Undetermined("Finding the flaw in this code is your task.")
        full = (note for note in self.trace.notes("trace is full") if note.seq <= seq)
        if self.trace.meta.get("record") is False or any(full):
            raise Undetermined("The trace leaves out the messages and timers of this moment.")

    def _value(self, node: NodeId, aspect: Aspect, seq: int) -> list[Cause]:
        causes = why.changed(self.history, node, aspect, seq)
        return Wait(self.history, seq).still(node, aspect, causes)

    def _role(self, node: NodeId, seq: int) -> list[Cause]:
        """Explain how a node got its role, or why it keeps it although its leader is gone."""
        history, causes = self.history, why_replicas.role(self.history, node, seq)
        first, role = causes[0], history.status(node, seq).get("role")
        if first.kind in ("succeeded", "suspected"):
            return [*self._narrated(first.event, ("", []))[1], *causes]
        is_ordinary = first.kind in ("became", "started as", "restarted as", "restarted without")
        if not is_ordinary or role in LEADER_ROLES:
            return causes
        waits = [] if role == "candidate" else Wait(history, seq).no_takeover(node)
        taken = first.event.seq if first.event and first.kind == "became" else -1
        if waits and waits[1].event and waits[1].event.seq > taken:
            return [*waits, first]
        if first.event and history.status(node, first.event.seq).get("role") == "candidate" != role:
            votes, *rest = Wait(history, first.event.seq - 1).not_leader(node)
            if first.kind == "became" and votes.kind == "too few votes":
                refusals = [one for one in rest if one.kind in ("replied", "never arrived")]
                return [cause("outvoted", first.event, **votes.facts, first=first), *refusals]
        may_change = len({state.data.get("role") for state in history.role_changes(seq)}) > 1
        is_kept = may_change and role != "candidate"
        return Wait(history, seq).still(node, aspects.role_of, causes) if is_kept else causes

    def _violation(self, event: AnyEvent, text: str) -> list[Cause]:
        """Explain a property by the roles and logs that nodes declare, or else by their fields."""
        history = self.history
        if point := self._outcome(event.seq):
            return self._written(point)[1]
        reported, *context = why_results.violation(history, event, text)
        is_server = event.node in self.trace.meta.get("servers", ())
        # The last step isn't to blame for a lack of progress.
        is_liveness = AFTER_THE_FAULTS in text or WITHOUT_FAULTS in text
        if is_server and event.kind in (*STEPS, *OUTPUTS, "restart") and not is_liveness:
            step = history.step_of(event)
            if aspects.log_of(step.after).entries:
                if causes := why_results.missing_entry(history, step.event):
                    return causes
            elif step.changed:
                return why_results.broken(history, step, text)
        last = self._event(event)[1]
        return [reported, last[0], *context, *last[1:]]

    # --- Entries ---

    def _entry(self, node: NodeId, index: int, seq: int, name: str | None) -> Found:
        entry = aspects.entry_at(aspects.log_of(self.history.node_at(node, seq), name), index)
        title = f"Why does {node} have {'no' if entry is None else 'this'} entry {index}?"
        return title, why_replicas.stored(self.history, node, index, seq, name)

    def _commit(self, node: NodeId, index: int, seq: int, name: str | None) -> Found:
        """Answer a click on an entry with whatever is most remarkable about it."""
        history, state = self.history, self.history.node_at(node, seq)
        log = aspects.log_of(state, name)
        entry = aspects.entry_at(log, index)
        if log.committed is None or entry is None:
            return self._entry(node, index, seq, name)
        if log.committed < index:
            return _why_uncommitted(node, index), Wait(history, seq).uncommitted(node, index, name)
        if why_replicas.is_noop(entry):
            return f"Why is entry {index} a no-op?", why_replicas.origin(
                history, node, index, seq, name
            )
        causes = why_replicas.committed(history, node, index, seq, name)
        if causes[0].kind in why_replicas.COPIED:
            return f"Why does {node} have this entry {index}?", causes
        order = aspects.operation_in(entry)
        first = why_replicas.earlier_order(state, order, name)
        if first and first[1] != order:
            facts = {"node": node, "operation": order, "first": first[1], "index": first[0]}
            return f"Why was {name_order(order)} refused?", [cause("seat taken", **facts), *causes]
        return f"Why is entry {index} committed?", causes

    def _survived(self, node: NodeId, index: int, seq: int, name: str | None) -> Found:
        entry = why_replicas.entry_facts(self.history.node_at(node, seq), index, name)
        lead = cause("survived", self.history.restart(node, seq), node=node, entry=entry)
        causes = why_replicas.committed(self.history, node, index, seq, name)
        return _why_survived(index), [lead, *causes]

    # --- Events ---

    def _lost(self, seq: int, moment: int) -> Found | None:
        """If a message that was sent at `seq` is lost by the moment on display, say why."""
        later = self.trace.events[seq + 1 : moment + 1] if self.trace[seq].kind == "send" else ()
        drop = next((event for event in later if event.kind == "drop" and event.cause == seq), None)
        return drop and self._event(drop)

    def _event(self, event: AnyEvent, damage: object = None) -> Found:
        history, node = self.history, event.node or ""
        marks = (mark for mark in self.damage if damage in (None, mark.kind))
        if mark := next((mark for mark in marks if mark.seq == event.seq), None):
            return self._damage(mark, mark.operations)
        if event.kind == "duplicate" and event.cause is not None:
            title, causes = self._event(self.trace[event.cause])
            return title, [causes[0], cause("copied by network", event), *causes[1:]]
        if event.kind == "drop":
            lost = absence(history, sender_of(history, event), event, len(self.trace))
            assert lost is not None
            causes = [lost._replace(event=event), lost.facts["why"]]
            causes += why.upstream(history, event)[:1]
            return f"Why didn't {quoted(event.data['msg'])} reach {node}?", causes
        if event.kind == "return" and event.data["outcome"] == "info":
            return self._result(node, event.seq)
        if event.kind in why.SENDS:
            if served := why_results.served_by(history, event):
                earlier = history.between(served.invoked.seq, served.reply.seq)
                waits = (timeout(history, e) for e in earlier if e.node == served.invoked.node)
                delays = [cause("retried", one.event, **one.facts) for one in waits if one]
                return _why_result(served), [*why_results.result(history, served), *delays[-1:]]
            source = self.trace[event.cause or 0] if event.kind == "return" else event
            if "operation" in event.data and (causes := why.upstream(history, source)):
                return _why_sent(event), [causes[0]._replace(kind="gave result"), *causes[1:]]
            return self._narrated(source, (_why_sent(event), why.sent(history, event)))
        if event.kind == "state" and self._is_new_role(event):
            title = f"Why did {node} become {with_article(event.data)}?"
            if event.data.get("role") in LEADER_ROLES:
                return title, self._role(node, event.seq)
            return title, why_replicas.role(history, node, event.seq)
        if event.kind in OUTPUTS and event.cause is not None:
            return self._step(self.trace[event.cause])
        if event.fault is not None:
            title = f"{describe_fault(event.fault)}. Why?"
            return self._narrated(event, (title, [cause("injected", event)]))
        return self._step(event)

    def _step(self, event: AnyEvent) -> Found:
        """Explain the most important thing that a step did."""
        step, node = self.history.step_of(event), event.node or ""
        outputs = self.history.outputs(event)
        sends = [e for e in outputs if e.kind in why.SENDS]
        replies = [e for e in sends if answer_of(e.data.get("msg")) is not None]
        roles = [e for e in outputs if e.kind == "state" and self._is_new_role(e)]
        before, after = (aspects.log_of(one) for one in (step.before, step.after))
        if (replaced := aspects.first_replaced(before, after)) is not None:
            return self._entry(node, replaced, event.seq, None)
        if (after.committed or 0) > (before.committed or 0) and not replies and not roles:
            index = after.committed or 0
            causes = why_replicas.committed(self.history, node, index, event.seq)
            return f"Why is entry {index} committed?", causes
        old, new = ((log.match_index or {}).get(step.src or "", 0) for log in (before, after))
        if new > max(old, after.committed or 0) and not roles:  # confirmed, but not committed
            return self._commit(node, new, event.seq, None)
        is_plain = sends and not roles and not has_phrases(step.before)
        if is_plain and (causes := why.besides_sending(self.history, step)):
            return f"Why did {node} {'change' if step.changed else 'keep'} its state?", causes
        if sends or roles:
            return self._event([*replies, *roles, *sends][0])
        causes, title = why.ignored(self.history, step), f"Why did {node} do nothing?"
        if any(e.kind == "error" for e in outputs):
            title = f"Why did {node}'s code fail?"
        elif step.changed:
            silence = "" if causes[0].kind == "changed" else ", and sends nothing"
            changes = join_with_and(describe_changes(step)[:2]) or "changes its state"
            title = f"{node} {changes}{silence}. Why?"
        return (
            (title, causes) if step.has_output("error") else self._narrated(event, (title, causes))
        )

    def _is_new_role(self, event: StateEvent) -> bool:
        before = self.history.latest(event.seq - 1, event.node, "state")
        return before is not None and before.data.get("role") != event.data.get("role")

    def _why_role(self, node: NodeId, seq: int, *, is_old: bool = False) -> str:
        status, down = self.history.status(node, seq), outage(self.history, node, seq)
        if down and (down.kind == "crashed" or status.get("role") not in LEADER_ROLES):
            return f"Why is {node} {'down' if down.kind == 'crashed' else 'paused'}?"
        return f"Why is {node} {'still ' if is_old else ''}{with_article(status)}?"

    # --- Operations and damage ---

    def _stake(self, name: str, seq: int, kind: object) -> Found:
        """Explain the damage to something that clients were granted, or else who has it."""

        def orders(mark: Damage) -> list[int]:
            return [at for at in mark.operations if getattr(self._operation(at), "key", 0) == name]

        marks = [mark for mark in self.damage if mark.seq <= seq and orders(mark)]
        if marks:
            mark = min(marks, key=lambda mark: (mark.kind != kind, -mark.seq))
            title, causes = self._damage(mark, orders(mark))
            buyers = {at for other in marks if other.kind == "oversold" for at in orders(other)}
            others = why_results.sales(self.history, sorted(buyers.difference(orders(mark))))
            return title, [*causes[:2], *others, *causes[2:]]
        for event in self.history.back_from(seq):
            if event.kind == "return" and event.data["value"] is True:
                served = why_results.served_by(self.history, event)
                if served and getattr(served.operation, "key", None) == name:
                    return self._event(event)
        raise Undetermined(f"Nobody has been granted {name}.")

    def _operation(self, seq: int) -> Any:
        return self.trace[seq].data.get("operation")

    def _damage(self, mark: Damage, invoked: Sequence[int]) -> Found:
        if mark is self.damage[0] and self.trace.point:
            return self._written(self.trace.point[1])
        return self._why_damage(mark, invoked), why_results.damage(self.history, mark, invoked)

    def _why_damage(self, mark: Damage, invoked: Sequence[int]) -> str:
        match mark.kind, invoked:
            case "oversold", [*_, last]:
                return f"Why was {self._operation(last).key} sold twice?"
            case "lost", [*_, last]:
                return f"Why was {name_order(self._operation(last), is_acknowledged=True)} lost?"
            case "stale", [*_, last]:
                return f"Why did {self.trace[last].node} get a stale value?"
        return f"What led to this {'duplicate' if mark.kind == 'duplicate' else 'violation'}?"

    def _result(self, node: NodeId, seq: int) -> Found:
        """Explain why a node's latest operation has no result."""
        history = self.history
        invoked = history.latest(seq, node, "invoke")
        if invoked is None or invoked.kind != "invoke":
            raise Undetermined(f"{node} hasn't asked for anything.")
        ended = history.latest(seq, node, "invoke", "return")
        if ended is None or ended.kind != "return":
            return _why_waiting(invoked), Wait(history, seq).unanswered(invoked)
        if ended.data["outcome"] != "info":
            return self._event(ended)
        lead, *rest = Wait(history, max(invoked.seq, (ended.cause or 0) - 1)).unanswered(invoked)
        lead = lead.facts["why"] if lead.kind == "pending" else lead
        lead = cause("gave up because", ended, node=node, why=lead)
        return f"Why did {node} give up?", [lead, trigger(self.trace[ended.cause or 0]), *rest]

    # --- Questions worth asking ---

    @unobserved()
    def suggestions(self, question: Question) -> list[Part]:
        """Return other questions about the same moment, and about the same node if there is one."""
        seq = min(int(question.get("moment") or question["seq"]), len(self.trace) - 1)
        node = question.get("node")
        found: dict[str, Question] = {}
        with suppress(Undetermined):
            self._check_run(seq)
            for point in self._points(seq, node):
                ask = {"ask": "written", "title": point.question, "node": node, "seq": seq}
                found[point.question] = ask
            if question.get("ask") == "latest" and self._outcome(seq):
                found["What happened in the last move?"] = about(self._last_move(seq))
                return self._offered(found)
            if "index" in question:
                title = f"Why does {node} have this entry {question['index']}?"
                found[title] = {**question, "ask": "entry"}
            found |= () if node else islice(self._after_recovery(seq), 1)
            latest = {mark.kind: mark for mark in self.damage if mark.seq <= seq and not node}
            matters = list(self._open_matters(seq, node))[: SUGGESTIONS_MAX // 2]
            for fault in self.history.faults(seq)[:1]:  # a new outage matters more than old damage
                is_new = all(mark.seq < fault.seq for mark in latest.values())
                found |= matters if is_new and fault.kind not in ("heal", "restart") else ()
            for mark in sorted(latest.values(), key=lambda mark: -mark.seq):
                ask = {**about(self.trace[mark.seq]), "mark": mark.kind}
                found[self._why_damage(mark, mark.operations)] = ask
            found |= matters
            found |= self._roles(seq, node)
            found |= self._contents(seq, node) if node else ()
            details = (*self._recent_events(seq, node).items(), *self._fields(seq, node))
            found |= {text: ask for text, ask in details if not RAW_VALUE.search(text)}
        return self._offered(found)

    def _offered(self, found: dict[str, Question]) -> list[Part]:
        found.pop(self.answer.title, None)
        return [Part(text=text, ask=ask) for text, ask in found.items()][:SUGGESTIONS_MAX]

    def _after_recovery(self, seq: int) -> Iterator[tuple[str, Question]]:
        """Offer what became of the data after a heal or a restart, unless damage has followed."""
        history, faults = self.history, self.history.faults(seq)
        recovery = [e.seq for e in takewhile(lambda e: e.kind in ("heal", "restart"), faults)]
        if not recovery or any(recovery[-1] <= mark.seq <= seq for mark in self.damage):
            return
        leaders = why_replicas.leaders_at(history, since := recovery[-1])
        for name in sorted(history.servers_at(since), key=lambda one: one not in leaders):
            then, now = (history.node_at(name, at) for at in (since, seq))
            old, new, ask = aspects.log_of(then), aspects.log_of(now), {"node": name, "seq": seq}
            if index := aspects.first_replaced(old, new):
                title = f"Why did {name} discard its entry {index}?"
                yield title, {**ask, "ask": "replaced", "index": index}
            for label in [*aspects.item_notes(now, "failing")][-1:]:
                yield _why_item(now, label), {**ask, "ask": "item", "name": label}
            for index in aspects.indexes_of(old, lambda one: isinstance(one, Buy | Put))[-1:]:
                restart, entry = history.restart(name, seq, since - 1), aspects.entry_aspect(index)
                is_kept = restart and entry(history.step_of(restart).after) == entry(now)
                if is_kept and new.start < index <= (new.committed or 0) and aspects.leads(now):
                    yield _why_survived(index), {**ask, "ask": "survived", "index": index}

    def _is_overdue(self, event: AnyEvent, seq: int) -> bool:
        waited_ms = self.trace[seq].at_ms - event.at_ms
        return bool(self.trace.meta.get("by_hand")) or waited_ms >= OVERDUE_MS

    def _open_matters(self, seq: int, only: NodeId | None) -> Iterator[tuple[str, Question]]:
        for name, node in self.history.servers_at(seq).items():
            if only not in (None, name) or outage(self.history, name, seq):
                continue
            log = aspects.log_of(node)
            if read(aspects.role_of, node) == "candidate":
                yield f"Why hasn't {name} won?", {"ask": "leader", "node": name, "seq": seq}
            index = (log.committed or 0) + 1
            if log.committed is not None and aspects.leads(node) and aspects.entry_at(log, index):
                stored = self.history.last_change(name, aspects.entry_aspect(index), seq)
                if only or stored is None or self._is_overdue(stored.event, seq):
                    ask = {"ask": "commit", "node": name, "index": index, "seq": seq}
                    yield _why_uncommitted(name, index), ask
        operations = [e for e in self.trace.of("invoke", "return", node=only) if e.seq <= seq]
        latest = {event.node: event for event in operations}
        invoked = {event.node: event for event in operations if event.kind == "invoke"}
        narrator, meta = self._narrator(seq), self.trace.meta
        for client, event in sorted(invoked.items(), key=lambda item: -item[1].seq):
            is_client = client in meta.get("clients", ())
            if narrator and (narrator.questions(client) if is_client else meta.get("by_hand")):
                continue  # the narrator explains the wait, or the player is the cause
            is_open = latest[client].data.get("outcome", "info") == "info"
            if is_open and (only or self._is_overdue(event, seq)):
                yield _why_waiting(event), {"ask": "result", "node": client, "seq": seq}

    def _roles(self, seq: int, only: NodeId | None) -> Iterator[tuple[str, Question]]:
        """Offer the role of each leader that took over or has a rival, or of a clicked server."""
        leaders = list(why_replicas.leaders_at(self.history, seq))
        for name in [only] if only else leaders:
            down = outage(self.history, name, seq)
            states = [state for state in self.history.role_changes(seq) if state.node == name]
            has_role = len(states) > 1 or any(
                leader
                in (name, *why_replicas.peers_of(self.history, self.history.node_at(name, seq)))
                for leader in leaders
            )
            has_role &= self.history.status(name, seq).get("role") != "traitor"
            is_notable = len(states) > 1 or len(leaders) > 1
            if (has_role or down) if only else is_notable and not (down and down.kind == "crashed"):
                may_be_old = bool(only) or name in leaders[:-1]
                is_old = may_be_old and self._has_old_role(name, seq)
                ask = {"ask": "role", "node": name, "seq": seq}
                yield self._why_role(name, seq, is_old=is_old), ask

    def _has_old_role(self, node: NodeId, seq: int) -> bool:
        """Whether a role is outdated. Finding out is slow, and each answer about a node asks."""
        known = self.history.old_roles
        if (node, seq) not in known:
            known[node, seq] = self._role(node, seq)[0].kind.startswith("still")
        return known[node, seq]

    def _contents(self, seq: int, name: NodeId) -> Iterator[tuple[str, Question]]:
        """Offer a server's latest item, and the first of the leader's orders that it lacks."""
        servers, question = self.history.servers_at(seq), {"node": name, "seq": seq}
        notes = aspects.item_notes(node := self.history.node_at(name, seq))
        for label in sorted(notes, key=lambda one: len(notes[one].split()))[-1:]:
            yield _why_item(node, label), {**question, "ask": "item", "name": label}
        for src in list(why_replicas.leaders_at(self.history, seq))[-1:]:
            own, theirs = aspects.log_of(node), aspects.log_of(holder := servers.get(src, node))
            kept = (at for at in aspects.indexes_of(theirs, bool) if at > own.start)
            gaps = [at for at in kept if aspects.entry_at(own, at) != aspects.entry_at(theirs, at)]
            for index in gaps[:1] if type(holder) is type(node) else ():
                ask = {**question, "ask": "lacks", "src": src, "index": index}
                yield _why_lacks(name, holder, index), ask

    def _fields(self, seq: int, only: NodeId | None) -> Iterator[tuple[str, Question]]:
        """Offer the fields that last changed, for a protocol that has no words of its own."""
        for name, node in self.history.servers_at(seq).items():
            if only in (None, name) and not has_phrases(node):
                step = self.history.last_change(name, Node.frozen_key, seq)
                offers_all = only and not type(node).__module__.startswith("clusterlab.")
                others = node.state() if offers_all else ()
                for one in (*step.changed[:2], *others) if step else ():
                    ask = {"ask": "field", "node": name, "name": one, "seq": seq}
                    yield f"Why is {name}.{one} {glimpse(node.__dict__[one])}?", ask

    def _recent_events(self, seq: int, only: NodeId | None) -> dict[str, Question]:
        """Offer the latest success and failure, and the latest refusal of each kind."""
        latest: dict[tuple[str, bool, str], tuple[str, Question]] = {}
        events = self.history.between(seq - RECENT_EVENTS, seq)
        marked = {mark.seq for mark in self.damage}  # their answers are about the damage
        for event in (e for e in events if only in (None, e.node) and e.seq not in marked):
            if event.kind == "return" and event.data["outcome"] != "info":
                is_granted = event.data["outcome"] == "ok" and event.data["value"] is not False
            elif event.kind == "send" and answer_of(event.data["msg"]) is False:
                is_granted = False
            else:
                continue
            if (
                key := (event.kind, is_granted, type(event.data.get("msg")).__name__)
            ) not in latest:
                served = why_results.served_by(self.history, event)
                latest[key] = _why_result(served) if served else _why_sent(event), about(event)
        return dict(latest[key] for key in sorted(latest))


def _why_waiting(invoked: InvokeEvent) -> str:
    return f"Why has {invoked.node} no answer to {quoted(invoked.data['operation'])}?"


def _why_uncommitted(node: NodeId, index: int) -> str:
    return f"Why hasn't {node} committed entry {index}?"


def _why_survived(index: int) -> str:
    return f"Why is entry {index} committed after the crash?"


def _why_lacks(node: NodeId, holder: Node, index: int) -> str:
    order = aspects.operation_in(aspects.entry_at(aspects.log_of(holder), index))
    return f"Why doesn't {node} have {name_order(order)} as entry {index}?"


def _why_item(node: Node, label: str) -> str:
    return f"Why does {node.id} have “{aspects.item_notes(node).get(label)}” for {label}?"


def _why_result(served: why_results.Served) -> str:
    order = served.operation
    if isinstance(order, Buy) and type(served.value) is bool:
        verb = "did {} get" if served.value else "was {} refused"
        return f"Why {verb.format(order.customer)} {order.key}?"
    reply = quoted(served.reply.data.get("msg"))
    return f"Why did {served.server} answer {quoted(order)} with {reply}?"


def _why_sent(event: AnyEvent) -> str:
    if event.kind == "send":
        return f"Why did {event.node} tell {event.data['dst']} {quoted(event.data['msg'])}?"
    if event.kind != "return":
        return f"Why did {event.node} start {quoted(event.data.get('operation'))}?"
    verb = "get" if event.data["outcome"] == "ok" else "fail with"
    return f"Why did {event.node} {verb} the result {glimpse(event.data.get('value'))}?"
