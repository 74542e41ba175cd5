"""A simple search to compare `explore` with: it copies whole states and keeps all keys in a set.

It shares nothing with `clusterlab.check` but the contract (`step`, `restart` and `canonical_key`),
and that every option of a choice is tried.
"""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from clusterlab.core.history import Invoke
from clusterlab.core.node import (
    WORLD,
    CancelTimer,
    Deliver,
    Event,
    Fire,
    Node,
    Save,
    Send,
    SetTimer,
    Start,
    restart,
    step,
)
from clusterlab.replay.choices import ScriptEnv, each_choice_sequence


@dataclass(frozen=True)
class State:
    """The state of a whole cluster."""

    nodes: dict[str, Node]
    up: frozenset[str]
    timers: dict[str, frozenset[Any]]
    mail: tuple[tuple[str, str, Any], ...]  # (src, dst, msg), in the order of sending
    requests: tuple[tuple[str, Any], ...]
    left: dict[str, int] = field(default_factory=dict)

    def key(self, network: str) -> Any:
        if network == "set":
            in_flight: Any = frozenset(self.mail)
        elif network == "multiset":
            in_flight = frozenset((m, self.mail.count(m)) for m in self.mail)
        else:
            links = {(src, dst) for src, dst, _ in self.mail}
            in_flight = frozenset(
                (link, tuple(msg for src, dst, msg in self.mail if (src, dst) == link))
                for link in links
            )
        return (
            tuple(node.frozen_key() for node in self.nodes.values()),
            self.up,
            tuple(self.timers.values()),
            in_flight,
            self.requests,
            tuple(self.left.values()),
        )


class ReferenceChecker:
    """Counts the reachable states of a small world."""

    def __init__(
        self,
        nodes: Sequence[Node],
        network: str,
        *,
        invoke: Sequence[tuple[str, Any]] = (),
        restarts: Sequence[str] = ("keep",),
        violation: Callable[[State], bool] = lambda state: False,
        **budgets: int,
    ) -> None:
        self.network, self.restarts, self.is_violation = network, restarts, violation
        self.transitions = 0
        self.violation_depth: int | None = None  # the fewest moves to a violation
        empty = State(
            {node.id: node for node in nodes},
            frozenset(),
            {node.id: frozenset() for node in nodes},
            (),
            tuple(sorted(invoke, key=repr)),
            budgets,
        )
        begin = [empty]
        for node in nodes:
            begin = [
                new for old in begin for new in self.run(old, node.id, Start(), is_crash=False)
            ]
        self.states = self.search(begin)

    def search(self, begin: list[State]) -> int:
        seen = {state.key(self.network) for state in begin}
        queue = deque((state, 0) for state in begin)
        while queue:
            state, depth = queue.popleft()
            if self.violation_depth is None and self.is_violation(state):
                self.violation_depth = depth
            for new in self.after(state):
                self.transitions += 1
                key = new.key(self.network)
                if key not in seen:
                    seen.add(key)
                    queue.append((new, depth + 1))
        return len(seen)

    def after(self, s: State) -> Iterator[State]:
        yield from self.arrivals(s)
        for request in dict.fromkeys(s.requests):
            if request[0] in s.up:
                rest = list(s.requests)
                rest.remove(request)
                event = Deliver(WORLD, Invoke(request[1]))
                yield from self.run(replace(s, requests=tuple(rest)), request[0], event)
        yield from self.cuts(s)
        for name, node in s.nodes.items():
            if name in s.up:
                for timer in s.timers[name]:
                    if s.left.get("timers", 1):
                        fired = put(spend(s, "timers"), timers={name: s.timers[name] - {timer}})
                        yield from self.run(fired, name, Fire(timer))
                if s.left.get("crashes"):
                    yield self.dead(spend(s, "crashes"), restart(node))
            else:
                for disk in self.restarts:
                    restarted = restart(node, None if disk == "keep" else {})
                    yield from self.run(put(s, nodes={name: restarted}), name, Start())

    def arrivals(self, s: State) -> Iterator[State]:
        for index, (src, dst, msg) in enumerate(s.mail):
            if s.mail.index((src, dst, msg)) != index or not self.is_head(s, index):
                continue
            without = replace(s, mail=s.mail[:index] + s.mail[index + 1 :])
            if dst in s.up and self.are_apart(s, src, dst):
                yield without
            elif dst in s.up:
                yield from self.run(s if self.network == "set" else without, dst, Deliver(src, msg))
                if self.network != "set" and s.left.get("duplicates"):
                    yield from self.run(spend(s, "duplicates"), dst, Deliver(src, msg))
                if self.network != "set" and s.left.get("losses"):
                    yield spend(without, "losses")
            elif self.network != "set":
                yield without

    def cuts(self, s: State) -> Iterator[State]:
        if s.left.get("cut"):
            yield put(s, left={"cut": 0})
        elif s.left.get("partitions"):
            for sides in range(1, 2 ** (len(s.nodes) - 1)):
                yield put(spend(s, "partitions"), left={"cut": sides})

    def are_apart(self, s: State, src: str, dst: str) -> bool:
        """Whether a partition separates two nodes; `cut` has a bit for each node's side."""
        names = list(s.nodes)
        sides = s.left.get("cut", 0)
        return bool((sides >> names.index(src) ^ sides >> names.index(dst)) & 1)

    def is_head(self, s: State, index: int) -> bool:
        link = s.mail[index][:2]
        return self.network != "fifo" or all(m[:2] != link for m in s.mail[:index])

    def run(self, s: State, name: str, event: Event, *, is_crash: bool = True) -> Iterator[State]:
        take = partial(step, s.nodes[name], event)
        for _, (node, effects) in each_choice_sequence(partial(ScriptEnv, 0), take):
            up = replace(put(s, nodes={name: node}), up=s.up | {name})
            yield self.perform(up, name, effects)
            if is_crash and s.left.get("crashes"):
                for count in range(len(effects)):
                    kept = effects[:count]
                    saved = any(isinstance(effect, Save) for effect in kept)
                    dead = restart(s.nodes[name], node.saved() if saved else None)
                    sent = self.perform(spend(s, "crashes"), name, kept)
                    yield self.dead(sent, dead)

    def perform(self, s: State, name: str, effects: Sequence[Any]) -> State:
        timers, in_flight = set(s.timers[name]), list(s.mail)
        for effect in effects:
            if isinstance(effect, SetTimer):
                timers.add(effect.timer)
            elif isinstance(effect, CancelTimer):
                timers.discard(effect.timer)
            elif isinstance(effect, Send) and effect.dst != WORLD:
                envelope = (name, effect.dst, effect.msg)
                if self.network != "set" or envelope not in in_flight:
                    in_flight.append(envelope)
        return put(replace(s, mail=tuple(in_flight)), timers={name: frozenset(timers)})

    def dead(self, s: State, node: Node) -> State:
        dropped = put(s, nodes={node.id: node}, timers={node.id: frozenset()})
        return replace(dropped, up=s.up - {node.id})


def put(s: State, **changes: dict[str, Any]) -> State:
    return replace(s, **{name: {**getattr(s, name), **new} for name, new in changes.items()})


def spend(s: State, kind: str) -> State:
    return put(s, left={kind: s.left[kind] - 1}) if kind in s.left else s
