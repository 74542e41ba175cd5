"""Tools for invariants that play an unlucky run on a copy of a node.

A late duplicate or an overlapping read does harm only at one moment, which a search seldom hits. A
run also lasts only a few seconds and has a few dozen operations, so it never reaches a limit such
as "give up after 20 tries" or "remember 100 IDs". An invariant can stage that moment, a long outage
or a burst from an ordinary state, and so fail in the first few runs.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import lru_cache, partial
from random import Random
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView, clock_of, node_of
from clusterlab.check.properties import PredicateResult, always_step
from clusterlab.core.delays import draw_ms
from clusterlab.core.effects import Event
from clusterlab.core.errors import NodeError
from clusterlab.core.node import (
    CancelTimer,
    Deliver,
    Env,
    Fire,
    Message,
    Node,
    NodeId,
    Send,
    SetTimer,
    Start,
    Timer,
    restart,
    run_in_place,
    step,
)
from clusterlab.fuzz.builtin_models import Rule, rule

DAY_MS, BURST = 86_400_000, 1_100
"""More than the time limits, retry counts and table sizes that people usually choose."""

LATER = f"after a day and {BURST:,} other requests"


def replies(state: GlobalState, name: NodeId, src: NodeId, m: Message) -> list[Message]:
    """Return the messages that a node would send if `m` arrived now."""
    if name not in state.up:
        return []
    try:
        effects = step(
            node_of(state[name]), Deliver(src, m), Env(clock_of(state, name) or 0)
        ).effects
    except NodeError:
        return []  # the class has its own kind of message, so ours proves nothing
    return [effect.msg for effect in effects if isinstance(effect, Send)]


def scratch_copy(node: Any) -> Any:
    """Return a copy whose methods can be called directly. Its messages and timers go nowhere."""
    copy = node.copy()
    vars(copy).update(_env=Env(), _outbox=[])
    return copy


class Script(Env):
    """A restarted copy of a node with its own clock and timers, which gets one event at a time."""

    def __init__(self, node: Node, now_ms: int = 0) -> None:
        super().__init__(now_ms)
        self.node: Any = node
        self.sent: list[Message] = []
        self._random = Random(0)
        self.restart()

    def choose(self, options: Any) -> Any:
        """Choose at random, so that a class can make unique tokens that way."""
        return self._random.choice(options)

    def restart(self, after_ms: int = 1_000) -> None:
        """Crash the node, and start it again."""
        self.node = restart(self.node)
        self._timers: dict[Timer, float] = {}
        self.given_ms += after_ms
        self._handle(Start())

    def send(self, src: NodeId, m: Message) -> Any:
        """Deliver a message, and return the immediate reply, or None."""
        return next((sent.msg for sent in self._handle(Deliver(src, m)) if sent.dst == src), None)

    def wait(self, ms: int) -> None:
        """Let time pass without messages. After `BURST` timers, the node is paused for the rest."""
        end_ms = self.now_ms + ms
        for _ in range(BURST):
            timer = min(self._timers, key=lambda one: self._timers[one], default=None)
            if timer is None or self._timers[timer] > end_ms:
                break
            self.given_ms = max(self.now_ms, round(self._timers.pop(timer)))
            self._handle(Fire(timer))
        self.given_ms = end_ms

    def repeat_later(self, requests: Callable[[int], Iterable[Deliver]], *late: Deliver) -> None:
        """Wait a day, deliver a burst of requests, and then `late` before and after a restart."""
        self.wait(DAY_MS)
        for number in range(2, BURST + 2):
            self.play(*requests(number))
        self.play(*late)
        self.restart()
        self.play(*late)

    def play(self, *events: Deliver) -> None:
        """Deliver some messages in order."""
        for event in events:
            self._handle(event)

    def fresh(self, **changes: Any) -> Script:
        """Return a script for a new node of the same class, with the same or changed settings."""
        return Script(type(self.node)(**self.node.configuration() | changes))

    def all_sent(self, kind: type[Message]) -> list[Any]:
        """Return the messages of one kind that the node has sent so far."""
        return [m for m in self.sent if isinstance(m, kind)]

    def _handle(self, event: Event) -> list[Send]:
        effects = run_in_place(self.node, event, self)
        for effect in effects:
            if isinstance(effect, SetTimer):
                after_ms = draw_ms(effect.after_ms, self._random.random)
                self._timers[effect.timer] = self.now_ms + after_ms
            elif isinstance(effect, CancelTimer):
                self._timers.pop(effect.timer, None)
        sends = [effect for effect in effects if isinstance(effect, Send)]
        self.sent += [send.msg for send in sends]
        return sends


@dataclass(frozen=True)
class _Case:
    """What a script's result depends on, so that a search plays each script only once."""

    play: Callable[[Script], PredicateResult]
    cls: type[Node]
    described: str
    settings: dict[str, Any] = field(compare=False)


@lru_cache(maxsize=64)
def _result(case: _Case) -> PredicateResult:
    with suppress(NodeError):  # a class may expect messages of its own
        return case.play(Script(case.cls(**case.settings)))
    return True


def forget_results() -> None:
    """Have each script played again, so that a diagnosis can watch its calls."""
    _result.cache_clear()


def _check(role: type[Node], name: str, play: Any, before: NodeView, after: NodeView) -> Any:
    node = node_of(after)
    if not isinstance(node, role) or getattr(before, name) or not getattr(after, name):
        return True
    settings = {key: value for key, value in node.configuration().items() if key != "workload"}
    return _result(_Case(play, type(node), repr(settings), settings))


def scripted(
    name: str, role: type[Node], trigger: str, play: Callable[[Script], PredicateResult]
) -> Rule:
    """Return a rule whose invariant plays a script on a new node of a server's class.

    The script is played when the field `trigger` of a server in this role stops being empty.
    """
    return rule(role, always_step(name, partial(_check, role, trigger, play)))
