"""Find out why one step sent a message, changed something or did nothing."""

from collections.abc import Iterator
from itertools import islice

from clusterlab.core.display.sentences import answer_of
from clusterlab.core.display.words import join_with_and
from clusterlab.core.node import NodeId, Send
from clusterlab.core.trace_events import AnyEvent
from clusterlab.replay.aspects import field_aspect
from clusterlab.replay.causes import Cause, cause
from clusterlab.replay.changes import fields_of
from clusterlab.replay.circumstances import loss, merged, outage, setter_of, timeout, trigger
from clusterlab.replay.deciding import Decision, decide, decide_silence
from clusterlab.replay.forcing import sends_of
from clusterlab.replay.probe import Aspect, Line, Probe, read
from clusterlab.replay.reasons import inputs_of, reasons_for, reasons_within
from clusterlab.replay.step_history import StepHistory, Undetermined
from clusterlab.replay.steps import RecordedStep

SENDS = ("send", "invoke", "return")
"""The kinds of events that record a call of `Node.send`."""
RECENT = 200
"""For this many events after a restart, a collection that it emptied may still lack something."""
SIMILAR_MAX = 6
"""How many of a node's earlier steps are compared with the step in question."""


def rerun(history: StepHistory, step: RecordedStep, aspect: Aspect = lambda _: None) -> Probe:
    """Rerun a step, after making sure that it does what the trace recorded."""
    probe = Probe(history.verified(step), aspect)
    if probe.error is not None and not step.has_output("error"):
        raise Undetermined("This step is too long or too unusual to be followed line by line.")
    if probe.unreadable:
        missing = join_with_and(dict.fromkeys(probe.unreadable))
        raise Undetermined(f"The source of {missing} is unavailable, or has been edited.")
    return probe


def decided(history: StepHistory, decision: Decision, **facts: object) -> Cause:
    """Return a decision as a cause, together with what began its step."""
    event = decision.probe.step.event
    return cause("decision", event, decision=decision, began=timeout(history, event), **facts)


def sent(history: StepHistory, event: AnyEvent) -> list[Cause]:
    """Explain a message, or the start or result of an operation."""
    probe = rerun(history, history.step_of(event))
    position = [e.seq for e in probe.step.outputs if e.kind in SENDS].index(event.seq)
    sends = [(line, effect) for effect, line in probe.effects if isinstance(effect, Send)]
    line, effect = sends[position] if position < len(sends) else (None, None)
    if line is None or effect is None:
        raise Undetermined("No line of the protocol did this by itself.")

    def outcome(one: Probe) -> set[object]:
        return {_gist(send.msg) for send in sends_of(one) if send.dst == effect.dst}

    decision = decide(line, outcome, _similar(history, probe.step), effect.msg)
    kind = {True: "agreed", False: "refused", None: "sent"}[answer_of(effect.msg)]
    if event.kind != "send":
        kind = "began" if event.kind == "invoke" else "ended"
    return _explained(history, kind, decision)


def _gist(message: object) -> object:
    """Return a message's class, words and flags. Its numbers may change without mattering."""
    parts = fields_of(message).values()
    return type(message), *(part for part in parts if type(part) in (str, bool))


def changed(history: StepHistory, node: NodeId, aspect: Aspect, seq: int) -> list[Cause]:
    """Explain the value that an aspect of a node has at an event."""
    step = history.last_change(node, aspect, seq)
    if step is None:
        return [cause("unchanged", node=node)]
    if step.event.kind == "restart":
        return [trigger(step.event)]
    probe = rerun(history, step, aspect)
    if not probe.changed_by:
        raise Undetermined("No line of the protocol did this by itself.")
    before, after = read(aspect, step.before), read(aspect, step.after)

    def outcome(one: Probe) -> set[object]:
        value = read(aspect, one.node, before)
        return set() if value == before else {value == after}

    decision = decide(probe.changed_by[-1], outcome, _similar(history, step))
    return _explained(history, "set", decision)


def ignored(history: StepHistory, step: RecordedStep) -> list[Cause]:
    """Explain where a step that sent nothing stopped."""
    probe = rerun(history, step)
    if errors := [event.data["error"] for event in step.outputs if event.kind == "error"]:
        decision = Decision(probe, reasons_for(probe.lines[-1]) if probe.lines else [])
        raised = cause("raised", step.event, node=step.node, error=errors[0].rstrip("."))
        return [raised, trigger(step.event), decided(history, decision)]
    if not probe.lines:
        return [cause("no handler", step.event, node=step.node), trigger(step.event)]
    decision = decide_silence(probe)
    if not decision.reasons:
        timers = [event.data["timer"] for event in step.outputs if event.kind == "set_timer"]
        is_plain = not any(hasattr(line.syntax, "body") for line in probe.lines)
        kind = "plain" if is_plain else "never sends"
        lead = cause(kind, step.event, node=step.node, timers=timers)
        return [lead, trigger(step.event), decided(history, decision)]
    return _explained(history, "sent nothing", decision)


def method_result(history: StepHistory, event: AnyEvent, method: str) -> list[Cause]:
    """Explain what one method did in a step."""
    probe = rerun(history, history.step_of(event))
    lines = [line for line in probe.lines if line.frame.function.__name__ == method]
    if not lines:
        raise Undetermined(f"{method} didn't run in this step.")
    reasons = reasons_within(lines[0].frame)
    decision = Decision(probe, reasons, [reason for reason in reasons if reason.is_condition])
    return _explained(history, "method", decision, frame=lines[0].frame)


def _explained(history: StepHistory, kind: str, decision: Decision, **facts: object) -> list[Cause]:
    step = decision.probe.step
    why = decided(history, decision, in_own_terms=kind == "method")
    causes = [cause(kind, step.event, node=step.node, why=why, **facts), trigger(step.event)]
    if silence := why.facts["began"]:
        causes[1:] = filter(None, (silence.facts["why"], silence))
    elif step.event.kind == "fire":
        causes += _wait(history, step.event)
    elif not decision.main and not decision.meanings and step.event.kind == "deliver":
        causes.append(cause("no condition"))
    return [*causes, *origins(history, decision), why]


def _similar(history: StepHistory, step: RecordedStep) -> Iterator[Line]:
    """Yield the lines of the node's latest earlier steps that had the same kind of input."""

    def kind(one: RecordedStep) -> type:
        return type(one.event.data.get("msg", one.event.data.get("timer")))

    near = reversed(history.steps_near(step.node, step.event.seq))
    earlier = (one for one in near if one.event.seq < step.event.seq and kind(one) is kind(step))
    for one in islice((one for one in earlier if one.input), SIMILAR_MAX):
        yield from Probe(one, has_texts=False).lines


def _wait(history: StepHistory, fired: AnyEvent) -> Iterator[Cause]:
    """Yield when a timer was set, and what became of the node's messages in the meantime."""
    if (setter := setter_of(history, fired)) is None:
        return
    yield cause("timer set", setter, node=fired.node, why=trigger(setter))
    drops = {
        (event.data["src"], event.node): event
        for event in history.between(setter.seq, fired.seq)
        if event.kind == "drop" and fired.node in (event.node, event.data["src"])
    }
    for (src, dst), drop in islice(drops.items(), 2):
        why = loss(history, drop)
        yield cause("never arrived", drop, message=drop.data["msg"], src=src, nodes=[dst], why=why)
    servers = () if drops else history.trace.meta.get("servers", ())
    yield from merged(outage(history, node, fired.seq) for node in servers)


def origins(history: StepHistory, decision: Decision) -> Iterator[Cause]:
    """Yield the faults and the earlier step that the deciding values go back to."""
    step = decision.probe.step
    node, seq = step.node, step.event.seq
    parts = (part for reason in decision.reasons[::-1] for part in inputs_of(reason.value))
    names = list(dict.fromkeys(part.field_name for part in parts if part.field_name))
    faults = [event for event in history.faults(seq) if event.node == node]
    skew = next((event for event in faults if event.kind == "skew"), None)
    if skew is not None and "now_ms" in names:
        yield cause("skewed", skew, node=node)
    restart = next((event for event in faults if event.kind == "restart"), None)
    is_lacking = not all(reason.value.truth for reason in decision.reasons)
    for name in (name for name in names if restart and name in history.step_of(restart).changed):
        assert restart is not None
        setter = history.last_change(node, field_aspect(name), seq - 1)
        is_collection = isinstance(step.before.__dict__[name], dict | set | list)
        is_recent = is_collection and seq - restart.seq < RECENT
        if (is_recent and is_lacking) or (setter is not None and setter.event.seq == restart.seq):
            yield cause("forgot", restart, node=node, name=name)
    fields = [name for name in names if name in step.before._durable + step.before._volatile]
    if fields and step.event.kind != "start" and not decision.is_declared:
        setter = history.last_change(node, field_aspect(fields[0]), seq - 1)
        if setter is not None and setter.event.kind in ("deliver", "fire"):
            why = trigger(setter.event)
            yield cause("field set", setter.event, node=node, name=fields[0], why=why)
