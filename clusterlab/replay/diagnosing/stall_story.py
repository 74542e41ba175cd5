"""Tell a stall in a few sentences: what went wrong for the stuck node, and what repeats since."""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from textwrap import wrap
from typing import NamedTuple

from clusterlab.core.display.words import join_with_and, pluralize, truncate
from clusterlab.core.node import NodeId
from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values import equal
from clusterlab.replay.contents import describe_message, kind_of_message
from clusterlab.replay.diagnosing.stall_loop import Loop
from clusterlab.replay.diagnosing.stall_way_in import way_in
from clusterlab.replay.diagnosing.stalls import BEFORE_THE_RUN, Stall
from clusterlab.replay.diagnosing.walkthrough import brief_changes
from clusterlab.replay.source_lines import WIDTH, is_framework_field
from clusterlab.replay.steps import RecordedStep, lost_fields
from clusterlab.replay.story import Sentence, Story, describe_input

MESSAGE_MIN, MESSAGE_MAX, NAMES_MAX = 60, 90, 3
LAPSE = "The property held before this step, but not after it."


class StallSummary(NamedTuple):
    """A stall in a sentence or two."""

    gist: str
    """What happens in this run."""
    pattern: str
    """The same as a clause without names or values, so that equal mistakes read alike."""


class _Line(NamedTuple):
    seq: int
    node: NodeId
    number: int | None
    """The number of the step. A loss has none."""
    text: str


class StallStory:
    """The story of a stall, as a report, a view and a teacher's table each need it."""

    def __init__(self, stall: Stall) -> None:
        self._stall = stall
        self.loop = Loop(stall)
        self.way_in = way_in(stall, self.loop)
        lines = {step.event.seq: self._step_line(step) for step in self.way_in}
        lines |= {event.seq: self._event_line(event) for event in stall.few_faults}
        if stall.lapse is not None:
            line = self._step_line(stall.lapse)
            lines[line.seq] = line._replace(text=f"{line.text} {LAPSE}")
        if stall.turn is not None:
            line = self._event_line(stall.turn)
            text = lines.get(line.seq, line).text
            lines[line.seq] = line._replace(text=f"{text} {self._futures()}")
        self._way_in = sorted(lines.values())
        self._loop = [self._step_line(step) for step in self.loop.steps]

    def story(self, end: str) -> Story:
        """Return the sentences for a guided replay, which ends with `end`."""
        sentences = [Sentence(line.seq, line.node, line.text) for line in self._way_in]
        for index, line in enumerate(self._loop):
            text = line.text if index else f"{self._repeats()}. {line.text}"
            sentences.append(Sentence(line.seq, line.node, text))
        return Story(tuple(sentences), " ".join(filter(None, [*self._outcome(), end])))

    def lines(self) -> Iterator[str]:
        """Yield the story for a report, with the numbers of its steps."""
        stuck = self._stall.stuck
        if self._way_in:
            has_lapsed = self._stall.lapse is not None
            how = "the property stops holding" if has_lapsed else f"{stuck or 'the run'} gets stuck"
            yield f"How {how}:"
            yield from _numbered(self._way_in)
        if self._loop:
            yield f"{f'{stuck} is stuck. ' if stuck and not self._way_in else ''}{self._repeats()}:"
            yield from _numbered(self._loop)
        yield from wrap(" ".join(self._outcome()), WIDTH)

    def summary(self) -> StallSummary:
        """Return the short forms of the story."""
        return StallSummary(self._gist(), self._pattern())

    def _gist(self) -> str:
        stall = self._stall
        turn = f"{self._turn()}. " if stall.turn is not None else ""
        return f"{turn}In the end, {self._ending(stall.stuck, has_values=True)}."

    def _pattern(self) -> str:
        turn, ending = self._stall.turn, self._ending(self._stall.stuck and "the stuck node")
        if turn is not None and turn.kind == "drop":
            resent = "a resent " if self._was_resent(turn) else ""
            return f"after {resent}{kind_of_message(turn.data['msg'])} is lost, {ending}"
        return f"after a crash, {ending}" if self._stall.turns_at_crash else ending

    # --- sentences ---

    def _turn(self) -> str:
        stall, event = self._stall, self._stall.turn
        assert event is not None
        if event.kind == "drop":
            return self._loss(event)
        text, step = describe_input(event, MESSAGE_MAX, exact=True), stall.turning_step
        crashes = step is not None and step.crashes and step.input is not None
        return f"{text}, and {event.node} crashes" if crashes else text

    def _loss(self, event: AnyEvent) -> str:
        assert event.kind == "drop"
        src, message = event.data["src"], event.data["msg"]
        resent = "The resent " if self._was_resent(event) else ""
        why = f", because {event.node} is down" if event.data["why"] == "dead" else ""
        text = f"{resent}{_short(message)} from {src} to {event.node} is lost{why}"
        _, later = self._sends_of(event)
        return text if later else f"{text}, and {src} never sends it again"

    def _was_resent(self, loss: AnyEvent) -> bool:
        """Whether a lost message had been sent on its link before, and lost there too."""
        assert loss.kind == "drop"
        so_far, _ = self._sends_of(loss)
        lost = (event.cause for event in self._stall.trace.of("drop") if event.seq < loss.seq)
        return not set(so_far[:-1]).isdisjoint(lost)

    def _sends_of(self, loss: AnyEvent) -> tuple[list[int], list[int]]:
        """Return the events that send a lost message on its link: up to this copy, and later."""
        assert loss.kind == "drop"
        link, message = (loss.data["src"], loss.node), loss.data["msg"]
        sends = [
            sent.seq
            for sent in self._stall.whole_trace.of("send")
            if (sent.node, sent.data["dst"]) == link and equal(sent.data["msg"], message)
        ]
        count = bisect_right(sends, loss.cause or loss.seq)
        return sends[:count], sends[count:]

    def _futures(self) -> str:
        count = self._stall.cause.futures
        return (
            f"Of {count} futures without further faults, most finish from just before this, and "
            "none from here."
        )

    def _repeats(self) -> str:
        count = len(self._loop)
        steps = "this step keeps" if count == 1 else f"these {count} steps keep"
        return f"In the end, {steps} repeating{', among others' if self.loop.is_partial else ''}"

    def _outcome(self) -> Iterator[str]:
        stall = self._stall
        if stall.is_deadlock:
            yield "Nothing more can happen: no message is in flight, and no timer is set."
        elif stall.stuck and self.loop.ignores_stuck_node:
            yield f"{stall.stuck} has no timer, and the other nodes send it nothing."
        if stall.cause.turn_ms == BEFORE_THE_RUN and stall.whole_trace.has_faults():
            futures = pluralize(stall.cause.futures, "run")
            ends = "finishes" if stall.lapse is None else "satisfies the property"
            yield f"No temporary fault is to blame: none of {futures} without them {ends} either."

    def _ending(self, subject: str | None, *, has_values: bool = False) -> str:
        """Say what the stuck node keeps doing, or else all nodes."""
        stall = self._stall
        if stall.is_deadlock:
            return "nothing more happens"
        own = [step for step in self.loop.repeating if stall.stuck in (None, step.node)]
        inputs = [step.message for step in own if step.message is not None]
        outputs = [data["msg"] for step in own for data in step.sends]

        def listed(messages: Sequence[object]) -> str:
            names = sorted(set(map(kind_of_message, messages)))
            if has_values and len(names) == 1:
                return describe_message(messages[-1], exact=True, most=MESSAGE_MAX // 2)
            return _some(names)

        if subject is None:
            return f"the nodes keep sending {listed(outputs)}" if outputs else "nothing is sent"
        receives = f"keeps receiving {listed(inputs)}" if inputs else "receives nothing"
        sends = f"keeps sending {listed(outputs)}" if outputs else "sends nothing"
        return f"{subject} {receives}, and {sends}"

    def _event_line(self, event: AnyEvent) -> _Line:
        if event.kind == "drop":
            return _Line(event.seq, event.node or "", None, f"{self._loss(event)}.")
        return self._step_line(next(s for s in self._stall.steps if s.event.seq == event.seq))

    def _step_line(self, step: RecordedStep) -> _Line:
        """Describe a step. Its message is shortened if that lets it fit on a report's line."""
        effects = ""
        if step.input is not None:
            joint = ", which" if step.event.kind == "fire" else ". It"
            effects = f"{joint} {join_with_and(list(self._effects(step)))}"
        room = WIDTH - len(effects) - len(f"00000. {step.node} receives  from {step.src}.")
        text = describe_input(step.event, max(MESSAGE_MIN, room), exact=True)
        return _Line(step.event.seq, step.node, step.number or None, f"{text}{effects}.")

    def _effects(self, step: RecordedStep) -> Iterator[str]:
        """Describe what a step does. Of another node's messages, only the stuck node's matter."""
        stuck = self._stall.stuck
        is_restart = step.event.kind == "restart"
        if not is_restart and stuck in (None, step.node, step.src):
            changes = brief_changes(step, first=self._stall.obstacle.fields)
            yield from (truncate(change, MESSAGE_MAX // 2) for change in changes[:1])
        receivers: dict[str, list[NodeId]] = defaultdict(list)
        is_about_stuck = step.node != stuck and self._stall.concerns(step) and stuck is not None
        for data in step.sends:
            receivers[kind_of_message(data["msg"])].append(data["dst"])
        if is_about_stuck:
            receivers = {
                kind: [stuck, "others"] if {*names} != {stuck} else [stuck]
                for kind, names in receivers.items()
                if stuck in names
            }
        for kind, names in receivers.items():
            yield f"sends {kind} to {join_with_and(list(dict.fromkeys(names)))}"
        lost = lost_fields(step) if is_restart else []
        if step.crashes:
            yield "crashes"
        elif lost := [name for name in lost if not is_framework_field(step.after, name)]:
            yield f"has forgotten {_some(lost)}"
        elif not receivers:
            yield f"sends nothing to {stuck}" if step.sends else "sends nothing"


def _some(names: Sequence[str]) -> str:
    return join_with_and(names if len(names) <= NAMES_MAX else [*names[:NAMES_MAX], "more"])


def _short(message: object) -> str:
    return describe_message(message, exact=True, most=MESSAGE_MAX)


def _numbered(lines: Sequence[_Line]) -> Iterator[str]:
    for line in lines:
        label = "     -" if line.number is None else f"{line.number:>5}."
        yield from wrap(f"{label} {line.text}", WIDTH, subsequent_indent=" " * 7)
