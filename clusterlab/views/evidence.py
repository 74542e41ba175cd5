"""Completes a caption's `Evidence`, and converts it to JSON. The browser draws exactly that.

What a caption leaves open comes from the protocol's narrator, or else from the facts of its step
and from the figures that the nodes have declared.
"""

from bisect import bisect_left
from collections.abc import Iterable, Sequence
from dataclasses import replace
from operator import attrgetter
from typing import Any

from clusterlab.core.display.draw import Evidence, Quorum
from clusterlab.core.display.narration import Point
from clusterlab.core.node import NodeId
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, SendEvent
from clusterlab.replay.divergence import known_cells, last_index
from clusterlab.replay.drawings import Drawings
from clusterlab.replay.explaining.aspects import narrator_of
from clusterlab.replay.explaining.circumstances import setter_of, timeout
from clusterlab.replay.explaining.step_history import StepHistory
from clusterlab.replay.figures import FigureJson, one_line, to_json
from clusterlab.views.chapters import end_of_step
from clusterlab.views.damage import damage_in
from clusterlab.views.tags import tag_of


def figures_at(drawings: Drawings, node: NodeId | None, seq: int) -> Sequence[FigureJson]:
    """Return a node's figures, as they are after an event."""
    changes = drawings.changes
    earlier = reversed(range(bisect_left(changes, seq + 1, key=attrgetter("seq"))))
    return next((changes[i].figures for i in earlier if changes[i].node == node), ())


def figure_at(drawings: Drawings, node: NodeId | None, seq: int, kind: str) -> FigureJson | None:
    """Return a node's first figure of this kind, as it is after an event."""
    return next((one for one in figures_at(drawings, node, seq) if one["kind"] == kind), None)


def send_of(trace: Trace, step: AnyEvent) -> SendEvent | None:
    """Return the event that sent a message, if `step` delivers one."""
    sent = trace[step.cause] if step.kind == "deliver" and step.cause is not None else None
    return sent if sent is not None and sent.kind in ("send", "duplicate") else None


def copies_of(history: StepHistory, sent: SendEvent) -> list[int]:
    """Return a message, and those of the same class and value that its step has sent to others."""
    kind, value = type(sent.data["msg"]), tag_of(sent.data["msg"])[1]
    sends = (e for e in history.outputs(history.trace[sent.cause or 0]) if e.kind == "send")
    alike = (e for e in sends if type(e.data["msg"]) is kind and tag_of(e.data["msg"])[1] == value)
    return sorted({sent.seq, *(event.seq for event in alike)})


def silence_of(history: StepHistory, step: AnyEvent) -> tuple[NodeId, float] | None:
    """If a timer has fired because a leader fell silent, return that leader and for how long."""
    setter = setter_of(history, step) if step.kind == "fire" else None
    silence = timeout(history, step) if setter else None
    if not (setter and silence) or silence.facts["peer"] != setter.data.get("src"):
        return None
    leads = history.status(silence.facts["peer"], setter.seq).get("role") in LEADER_ROLES
    return (silence.facts["peer"], silence.facts["ms"]) if leads else None


def _need(quorum: FigureJson) -> int | None:
    return None if quorum.get("majority") else quorum["need"]


class EvidenceFinder:
    """Finds the evidence for the captions of one run."""

    def __init__(self, drawings: Drawings) -> None:
        self._drawings, self._trace = drawings, drawings.trace
        self._history, self._narrator = StepHistory(self._trace), narrator_of(self._trace)

    def data(self, seq: int, declared: Evidence | None = None) -> dict[str, Any]:
        """Return the evidence for a caption about an event, as JSON.

        It has no `counts` if the figures of that moment haven't been computed yet.
        """
        if not 0 <= seq < len(self._trace):
            return {}
        declared = declared or Evidence()
        # Messages that were chosen by hand may have nothing to do with the step.
        usual = self._of_event(self._trace[seq]) if declared.messages is None else Evidence()
        given = {name: part for name, part in vars(declared).items() if part is not None}
        if usual.entry and declared.entry not in (None, usual.entry):
            usual = replace(usual, counts=None)
        evidence = replace(usual, **given)
        shown = {
            "messages": list(evidence.messages or ()),
            "entry": evidence.entry,
            "value": None if evidence.value is None else one_line(evidence.value),
            "labels": {node: one_line(text) for node, text in (evidence.labels or {}).items()},
        }
        counts = {node: to_json(quorum) for node, quorum in (evidence.counts or {}).items()}
        if declared.counts is None:
            if seq >= self._drawings.reached > 0 and not counts:
                return shown
            counts = self._open_counts(seq, evidence, declared.entry) | counts
        return {**shown, "counts": [{**count, "node": node} for node, count in counts.items()]}

    def of_point(self, point: Point) -> dict[str, Any]:
        """Return the evidence for the sentence that ends a puzzle: that of all its remarks."""
        events = [self._trace[seq] for seq, _ in point.remarks]
        parts = [
            self._narrated(e) or (Evidence([e.seq]) if e.kind == "send" else self._of_event(e))
            for e in events
        ]
        evidence = point.evidence
        if evidence.messages is None and any(part.messages for part in parts):
            messages = dict.fromkeys(seq for part in parts for seq in part.messages or ())
            evidence = replace(evidence, messages=[*messages])
        return self.data(len(self._trace) - 1, evidence)

    def _open_counts(
        self, seq: int, evidence: Evidence, entry: int | None
    ) -> dict[NodeId, FigureJson]:
        """Return the quorums that nodes are waiting for, and those that the messages go to."""
        changes, end = self._drawings.changes, end_of_step(self._trace, seq)
        earlier = changes[: bisect_left(changes, end, key=attrgetter("seq"))]
        sends = (self._trace[sent] for sent in evidence.messages or () if isinstance(sent, int))
        receivers = {sent.data.get("dst") for sent in sends}
        return {
            node: figure
            for node, figures in {one.node: one.figures for one in earlier}.items()
            for figure in reversed(figures)
            if figure["kind"] == "quorum"
            and (entry is None or figure.get("entry", entry) == entry)
            and (figure["count"] < figure["need"] or "entry" not in figure or node in receivers)
        }

    def _step_of(self, event: AnyEvent) -> AnyEvent:
        is_step = event.kind in ("deliver", "fire") or event.cause is None
        return event if is_step else self._trace[event.cause or 0]

    def _narrated(self, event: AnyEvent) -> Evidence | None:
        if self._narrator is None:
            return None
        self._narrator.follow(end_of_step(self._trace, event.seq))
        return self._narrator.evidence.get(self._step_of(event).seq)

    def _of_event(self, event: AnyEvent) -> Evidence:
        if event.kind == "kill":
            return Evidence(self._left_behind(event))
        if event.kind in ("drop", "duplicate") and event.cause is not None:
            event = self._trace[event.cause]
        step = self._step_of(event)
        sent, outputs = send_of(self._trace, step), self._history.outputs(step)
        sends = [e for e in outputs if e.kind == "send"]
        servers = self._trace.meta.get("servers", ())
        answers = [e.seq for e in sends if e.data["dst"] not in servers]
        found = self._narrated(event) or self._double_sale(step)
        if sent and not found:
            found = self._counted(step, sent, answers) or self._stored(step, sent)
            if not found and self._decides(step):
                found = Evidence([*self._round(step, sent), *answers])
        return found or self._takeover(step) or Evidence([e.seq for e in (sent, *sends) if e])

    def _leads(self, step: AnyEvent) -> tuple[bool, bool]:
        """Whether a step's node leads before the step, and after it."""
        changes = self._history.role_changes(end_of_step(self._trace, step.seq) - 1)
        own = [(e.seq, e.data.get("role") in LEADER_ROLES) for e in changes if e.node == step.node]
        before = [leads for seq, leads in own if seq < step.seq]
        return any(before[-1:]), any(leads for _, leads in own[-1:])

    def _decides(self, step: AnyEvent) -> bool:
        """Whether a step makes its node the leader, or makes the leader commit."""
        (led, leads), logs = self._leads(step), self._figures(step, "log")
        before, after = (log.get("committed") or 0 for log in logs)
        return leads and (not led or after > before)

    def _round(self, step: AnyEvent, last: SendEvent) -> list[int]:
        """Return a reply, and those that have arrived before it in answer to the same broadcast."""

        def asked_in(reply: SendEvent) -> int | None:
            request = send_of(self._trace, self._trace[reply.cause or 0])
            return request.cause if request and request.node == step.node else None

        if (start := asked_in(last)) is None:
            return [last.seq]
        arrivals = (e for e in self._history.between(start, step.seq) if e.node == step.node)
        replies = filter(None, (send_of(self._trace, event) for event in arrivals))
        return sorted(reply.seq for reply in replies if asked_in(reply) == start)

    def _left_behind(self, crash: AnyEvent) -> list[int]:
        """Return a crashed node's messages that carry a value and are still in flight."""
        recent = list(self._history.between(0, crash.seq))[::-1]
        ended = {e.cause for e in recent if e.kind in ("deliver", "drop")}
        sends = (e for e in recent if e.kind == "send" and e.node == crash.node)
        values = {e.seq: tag_of(e.data["msg"])[1] for e in sends if e.seq not in ended}
        return [seq for seq, value in values.items() if value and isinstance(value, str)]

    def _double_sale(self, step: AnyEvent) -> Evidence | None:
        """If a step grants something for the second time, show both answers."""
        span = range(step.seq, end_of_step(self._trace, step.seq))
        sales = (m for m in damage_in(self._trace) if m.kind == "oversold" and m.seq in span)
        if (sale := next(sales, None)) is None:
            return None
        answers = []
        for invoke in (self._trace[seq] for seq in sale.operations):
            later = self._trace.events[invoke.seq : span.stop]
            result = next((e for e in later if (e.kind, e.node) == ("return", invoke.node)), step)
            answers.append(send_of(self._trace, self._step_of(result)))
        return Evidence([sent.seq for sent in answers if sent])

    def _takeover(self, step: AnyEvent) -> Evidence | None:
        """If a node takes over because its leader fell silent, show the last message it missed."""
        if self._leads(step) != (False, True) or not (silence := silence_of(self._history, step)):
            return None
        drops = (e for e in self._history.between(step.cause or 0, step.seq) if e.kind == "drop")
        lost = [e.cause or 0 for e in drops if (e.data["src"], e.node) == (silence[0], step.node)]
        return Evidence(lost[:1], labels={step.node or "": f"heard nothing from {silence[0]}"})

    def _figures(self, step: AnyEvent, kind: str) -> tuple[FigureJson, FigureJson]:
        """Return a figure of a step's node before and after the step. One that is missing is {}."""
        before, after = (
            figure_at(self._drawings, step.node, seq, kind) for seq in (step.seq - 1, step.seq)
        )
        return before or {}, after or {}

    def _counted(self, step: AnyEvent, sent: SendEvent, answers: list[int]) -> Evidence | None:
        """If a message adds to a node's quorum or commits an entry, show all that count."""
        node, src = step.node or "", sent.node or ""
        (old_log, log), (old, quorum) = self._figures(step, "log"), self._figures(step, "quorum")
        if not quorum:
            return None
        name, entry = quorum["name"], quorum.get("entry")
        if "peers" in log and (log["committed"] or 0) > (old_log.get("committed") or 0):
            name, entry = f"acks for entry {log['committed']}", log["committed"]
            have = {node, *(peer for peer, _, match in log["peers"] if (match or 0) >= entry)}
        elif (old.get("name"), old.get("count")) == (name, quorum["count"] - 1):
            have = set(quorum["have"] or [*old["have"], src])
        else:
            return None
        if src not in have or (entry is None and len(have) != quorum["count"]):
            return None
        count = Quorum(name, have, quorum["of"], _need(quorum), entry)
        return Evidence([*self._replies(step, have - {node}), *answers], entry, None, {node: count})

    def _replies(self, step: AnyEvent, senders: Iterable[NodeId]) -> list[int]:
        """Return each sender's latest message that is like the one that a step delivers."""
        kind = type(step.data.get("msg"))
        latest = {
            e.data["src"]: e.cause or 0
            for e in reversed(list(self._history.between(0, step.seq)))
            if e.kind == "deliver" and e.node == step.node and type(e.data["msg"]) is kind
        }
        return sorted(latest[name] for name in senders if name in latest)

    def _stored(self, step: AnyEvent, sent: SendEvent) -> Evidence | None:
        """If a node stores the entry for which the sender counts acks, show all its copies."""
        old, log = self._figures(step, "log")
        quorum = figure_at(self._drawings, sent.node, step.seq, "quorum") or {}
        if not (old and log) or (entry := quorum.get("entry")) != last_index(log):
            return None
        cell = known_cells(log).get(entry)
        if not cell or known_cells(old).get(entry) == cell:
            return None
        logs = {n: figure_at(self._drawings, n, step.seq, "log") for n in self._drawings.peers}
        have = [n for n, own in logs.items() if own and known_cells(own).get(entry) == cell]
        count = Quorum(f"logs with entry {entry}", have, quorum["of"], _need(quorum), entry)
        return Evidence(copies_of(self._history, sent), entry, None, {sent.node or "": count})
