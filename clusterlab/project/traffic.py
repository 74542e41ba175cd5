"""Loses, delays and repeats single messages, without knowing the protocol that sends them.

Messages are told apart by their **kind**: their class, the class of the event that they respond to,
and whether the sender wrote to its disk. An acknowledgment of a snapshot is thus a different kind
than an acknowledgment of a heartbeat, even if both have the same class.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import NamedTuple, TypeAlias

from clusterlab.core.faults import DropMessage, HoldMessage, ReleaseMessage
from clusterlab.core.node import WORLD, Message, NodeId
from clusterlab.project.run import Run

SAMPLES_PER_KIND = 3
"""How many messages of each kind are kept for each link: the first one and the latest ones."""


class Sent(NamedTuple):
    """A message that a node has sent."""

    seq: int
    src: NodeId
    dst: NodeId
    msg: Message
    cause: str
    """The class of the message or timer that the sender was handling."""
    by_timer: bool
    after_save: bool

    @property
    def kind(self) -> Hashable:
        """What distinguishes this message's part in the protocol."""
        return type(self.msg).__name__, self.cause, self.after_save

    def __str__(self) -> str:
        return f"{type(self.msg).__name__} from {self.src} to {self.dst}"


Filter: TypeAlias = Callable[[Sent], bool]


class Traffic:
    """Sees every message of a run at the moment when it is sent."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.held: list[Sent] = []
        self._rules: list[tuple[Filter, Callable[[Sent], None]]] = []
        self._samples: dict[Hashable, list[Sent]] = {}
        run.steps.hooks.append(self._inspect_step)

    def _inspect_step(self, node: NodeId, trigger: Message | None, seq: int) -> None:
        items = self.run.sim.trace.outline(seq)
        cause, by_timer, after_save = type(trigger).__name__, items[0][1] == "fire", False
        for number, kind, _, dst, msg in items:
            after_save |= kind == "save"
            if kind != "send" or dst == WORLD:
                continue
            sent = Sent(number, node, dst, msg, cause, by_timer, after_save)
            samples = self._samples.setdefault((node, dst, sent.kind), [])
            if not samples or samples[-1].msg != msg:
                samples.append(sent)
                del samples[1 : 1 - SAMPLES_PER_KIND]
            if self._rules and self.run.sim.links.switch.block_reason(node, dst) is None:
                action = next((action for matches, action in self._rules if matches(sent)), None)
                if action is not None:
                    action(sent)

    # --- Losing and delaying ---

    @contextmanager
    def _rule(self, matches: Filter, action: Callable[[Sent], None], what: str) -> Iterator[None]:
        if what:
            self.run.record(what)
        self._rules.append((matches, action))
        yield
        self._rules.remove((matches, action))

    def losing(self, matches: Filter, description: str = "") -> AbstractContextManager[None]:
        """Return a context in which the matching messages are lost."""
        return self._rule(matches, self._lose, description)

    def delaying(self, matches: Filter, description: str = "") -> AbstractContextManager[None]:
        """Return a context in which the matching messages are held until `release` is called."""
        return self._rule(matches, self._hold, description)

    def _lose(self, sent: Sent) -> None:
        self.run.sim.apply(DropMessage(sent.seq))

    def _hold(self, sent: Sent) -> None:
        if any(other[1:4] == sent[1:4] for other in self.held):
            self._lose(sent)  # one copy of a retry is enough
        elif self.run.sim.apply(HoldMessage(sent.seq)):
            self.held.append(sent)

    def first_of_kind(self, position: int | None, among: Filter, fate: str) -> Filter:
        """Match the first message of one kind, or with None the first message of every kind.

        Args:
            position: The number of the kind, counted from 0 in the order of appearance.
            among: The messages to consider.
            fate: What happens to a match, for the log of actions.
        """
        seen: set[Hashable] = set()

        def matches(sent: Sent) -> bool:
            key = sent.src, sent.dst, sent.kind
            if key in seen or not among(sent):
                return False
            seen.add(key)
            if is_match := position in (None, len(seen) - 1):
                self.run.record(f"one {sent} is {fate}")
            return is_match

        return matches

    def release(self, count: int | None = None, *, in_order: bool = False) -> None:
        """Let all held messages arrive, or only this many of them. The default order is random."""
        if self.held and count is None:
            self.run.record("the delayed messages arrive")
        if not in_order:
            self.run.random.shuffle(self.held)
        for sent in self.held[:count]:
            self.held.remove(sent)
            self.run.sim.apply(ReleaseMessage(sent.seq))
            self.run.sim.advance_to(self.run.sim.now_ms)

    # --- Late duplicates ---

    def sample(self, among: Filter = lambda _: True) -> list[Sent]:
        """Return a few of the messages so far, with every kind and every link represented."""
        return [sent for samples in self._samples.values() for sent in samples if among(sent)]

    def repeat(self, messages: Iterable[Sent]) -> None:
        """Deliver duplicates of old messages at once, in random order, even across a partition."""
        late = list(messages)
        if late:
            receivers = ", ".join(sorted({sent.dst for sent in late}))
            self.run.record(f"duplicates of {len(late)} old messages arrive at {receivers}")
        for sent in self.run.random.sample(late, len(late)):
            self.run.sim.deliver_again(sent.src, sent.dst, sent.msg, sent.seq)
