"""Generates "be the node" questions: here is a node's state and a message, so what does it do?

A scenario runs once with the correct class, and once with each of some known mistakes from the
exercises. The options describe what those classes did in the decisive step, and each option's
outcome is measured at the end of its run. Every run meets the same faults.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from clusterlab.core.display.draw import Evidence, Log
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.sentences import sentence
from clusterlab.core.errors import ScenarioError
from clusterlab.core.network import Network
from clusterlab.core.node import Node, NodeId
from clusterlab.core.trace import Trace
from clusterlab.exercises.exercise import Answer
from clusterlab.experiments.question import Question
from clusterlab.replay.figures import to_json
from clusterlab.replay.steps import RecordedStep, recorded_steps
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of
from clusterlab.views import show
from clusterlab.views.chapters import Anchor
from clusterlab.views.close_up import COLUMNS, Row, entries_of, epoch_word, log_table, message_card
from clusterlab.views.hiding import Hidden
from clusterlab.views.state import State

if TYPE_CHECKING:
    from clusterlab.views.cluster_view import ClusterView

DELAY_MS = 5
LOG_IS = "Your log is "
"""The start of the line of a state that a lecture replaces with a drawing."""


class Arrival(NamedTuple):
    """The message in flight that the question is about."""

    src: NodeId
    dst: NodeId
    message: str
    """The name of the message's class."""


Story: TypeAlias = Iterator[str | Evidence | Arrival]
"""A script yields a caption after each group of moves, and one `Arrival` at the decisive step.

It may yield a caption's `Evidence` just before the caption.
"""


@dataclass(frozen=True)
class Role:
    """The kind of node that decides, and the words for what it knows and does."""

    correct: Answer
    nodes: Callable[[Answer], Iterable[Node]]
    """Builds the cluster, given the class of the node that decides."""
    describe_state: Callable[[Any], Iterable[str]]
    describe_action: Callable[[Any, Sequence[Any]], str]
    """Describes a step, given the node after the step and the messages that it sent."""
    finish: Callable[[Simulation], tuple[str, Evidence | None]]
    """Lets the run end, and returns a caption about its outcome, with the evidence."""
    hide: tuple[str, ...] = ()


@dataclass(frozen=True)
class Replay:
    """A run, with the other arguments for `show`."""

    trace: Trace
    chapters: tuple[tuple[Anchor, str, Evidence], ...]
    hide: tuple[str, ...]

    def show(self) -> "ClusterView":
        """Return a guided replay of the run."""
        return show(self.trace, chapters=self.chapters, hide=self.hide)


@dataclass(frozen=True)
class Option:
    """An action that the node could take, and the run in which it does."""

    text: str
    is_correct: bool
    explanation: str
    run: Replay
    outcome: str


@dataclass(frozen=True)
class Decision:
    """A step of a run, as a question for a student who plays the node."""

    name: str
    node: NodeId
    before: Replay
    """The run up to the step. The message is still in flight."""
    state: tuple[str, ...]
    message: str
    options: tuple[Option, ...]
    """The options, in a shuffled order that is the same every time."""
    close_up: str = field(default="", repr=False)
    """The state and the message as HTML, with nothing that the node doesn't know."""

    @property
    def question(self) -> Question:
        """The question and its options, without the state and the message."""
        texts = tuple(option.text for option in self.options)
        answer = [option.is_correct for option in self.options].index(True)
        wrong = (option for option in self.options if not option.is_correct)
        return Question(
            question=f"You are {self.node}. What do you do?",
            options=texts,
            option_names=texts,
            answer=answer,
            because=self.options[answer].explanation,
            hints={option.text: option.explanation for option in wrong},
        )


def deliver(sim: Simulation, src: NodeId, dst: NodeId, message: str | None = None) -> None:
    """Like `sim.deliver`, but it takes time, so that a replay shows the order of the steps."""
    world_of(sim).now_ms += DELAY_MS
    sim.deliver(src, dst, message)


class _Run:
    """A script's run with one class, which stops before the decisive step."""

    def __init__(self, role: Role, script: Callable[[Simulation], Story], cls: Answer) -> None:
        network = Network(delay_ms=(DELAY_MS, DELAY_MS))
        self.role, self.sim = role, Simulation(role.nodes(cls), network=network, seed=0)
        self._story = script(self.sim)
        self._captions: dict[int, str] = {}
        self._evidence: dict[int, Evidence] = {}
        while not isinstance(item := next(self._story), Arrival):
            self._add(item)
        self.arrival, first = item, min(self._captions)
        self._captions[first] = f"How we got here: {self._captions[first]}"

    def _add(self, item: str | Evidence | Arrival) -> None:
        seq = len(self.sim.trace) - 1
        if isinstance(item, Evidence):
            self._evidence[seq] = item
        else:
            self._captions[seq] = f"{self._captions.get(seq, '')} {item}".lstrip()

    def replay(self) -> Replay:
        chapters = tuple(
            (_anchor_at(seq), text, self._evidence.get(seq, Evidence()))
            for seq, text in self._captions.items()
        )
        return Replay(self.sim.trace, chapters, self.role.hide)

    def decide(self) -> RecordedStep:
        deliver(self.sim, *self.arrival)
        return recorded_steps(self.sim.trace, self.sim.trace.nodes)[-1]

    def finish(self, step: RecordedStep, explanation: str) -> Option:
        text = self.role.describe_action(step.after, [sent["msg"] for sent in step.sends])
        self._captions.clear()
        self._add(f"{step.node} decides: “{text}”")
        for item in self._story:
            self._add(item)
        outcome, evidence = self.role.finish(self.sim)
        self._add(outcome)
        if evidence is not None:
            self._add(evidence)
        is_correct = type(step.after) is self.role.correct
        return Option(text, is_correct, explanation, self.replay(), outcome)


def _anchor_at(seq: int) -> Anchor:
    return lambda event: event.seq == seq


def generate(
    name: str, role: Role, script: Callable[[Simulation], Story], explanations: Mapping[Answer, str]
) -> Decision:
    """Run a script with each class in `explanations`, which must include the correct class.

    Raises:
        ScenarioError: The classes don't face the same question, two of them act alike, or a mistake
            ends as well as the correct class does.
    """
    situations, options = set(), []
    for cls, explanation in explanations.items():
        run = _Run(role, script, cls)
        step = run.decide()
        message = f"{step.src} says: “{sentence(step.message)}.”"
        situations.add((tuple(role.describe_state(step.before)), message))
        options.append(run.finish(step, explanation))
    if len(situations) > 1:
        raise ScenarioError(f"In {name}, a mistake takes effect before the step. Leave it out.")
    if len({option.text for option in options}) < len(options):
        raise ScenarioError(f"In {name}, two classes take the same action. Leave out a mistake.")
    expected = next(option.outcome for option in options if option.is_correct)
    for option in options:
        if not option.is_correct and option.outcome == expected:
            raise ScenarioError(f"In {name}, “{option.text}” does no harm. Extend the script.")
    Random(name).shuffle(options)
    before = _Run(role, script, role.correct).replay()
    state, message = situations.pop()
    close_up = _close_up(step, state, message, before)
    return Decision(name, step.node, before, state, message, tuple(options), close_up)


def _close_up(step: RecordedStep, state: Sequence[str], message: str, before: Replay) -> Markup:
    """Return a node's situation as HTML. A log is drawn, and the message then shows its fields."""
    node: Any = step.before
    logs = [to_json(f) for f in node.drawing() or () if isinstance(f, Log) and f.entries]
    lines = [line for line in state if not (logs and line.startswith(LOG_IS))]
    text = html(t"<p>{join_html(lines, html(t'<br>'))}</p>")
    if len(lines) == len(state):
        return html(t'{text}<p class="cl-message">{message}</p>')
    epoch = epoch_word(State.of(before.trace))
    entries = sorted(entries_of(logs[0], epoch, Hidden.of(before.hide)).items())
    for start in range(0, len(entries), COLUMNS):  # any entry may matter, so a long log wraps
        row = Row("", dict(entries[start : start + COLUMNS]))
        text += log_table([("Your\N{NO-BREAK SPACE}log", row)])
    return text + message_card(f"From {step.src}", step.message, epoch)
