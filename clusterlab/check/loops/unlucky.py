"""Finds the endless runs that a correct algorithm may have, and that are therefore no violations.

Fischer, Lynch and Paterson (1985) proved that every consensus algorithm has one. Here they are
steady runs (see `walks.py`) in which each node draws the same random number every time, and in
which the messages may also be so slow that the timeouts fire too early.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from math import inf
from random import Random
from typing import NamedTuple, override

from clusterlab.check.loops.timed import ENDS_LOOP, EndlessRun
from clusterlab.check.loops.walks import (
    SteadyStart,
    confirm_steady,
    settled_candidate,
    steady_start,
)
from clusterlab.check.model.model import Model
from clusterlab.core.node import Message, NodeId, RawEffect, SetTimer
from clusterlab.sim.host import Host
from clusterlab.sim.observer import Observer
from clusterlab.sim.world import World

SETTLING_STEPS = 200
CONFIRMATIONS_MAX = 5
TIMEOUT_SHARES = (0.2, 0.3, 0.4, 0.6, 1.1)
"""The choices for a slow link's delay, as shares of a timeout."""


class _Luck(Random, Observer):
    """Gives each node the same random number every time, and sometimes all nodes the same one."""

    def __init__(self, seed: int) -> None:
        super().__init__(0)
        self._draws = Random(f"luck {seed}")
        self._common = self._draws.random() if self._draws.random() < 0.5 else None
        self._numbers: dict[NodeId, float] = {}
        self._number = 0.0

    @override
    def before_step(self, host: Host, src: NodeId | None, m: Message | None) -> None:
        if host.id not in self._numbers:
            self._numbers[host.id] = self._common or self._draws.random()
        self._number = self._numbers[host.id]

    @override
    def random(self) -> float:
        return self._number


def _fix_luck(world: World) -> None:
    world.random = luck = _Luck(world.seed)
    world.observers += (luck,)


class Reliance(NamedTuple):
    """What a model's progress might depend on, going by a short run."""

    timeouts_ms: tuple[float, ...]
    has_randomness: bool


class _RandomTimeouts(Observer):
    were_set = False

    def observe(self, world: World) -> None:
        world.observers += (self,)

    @override
    def after_step(
        self, host: Host, src: NodeId | None, m: Message | None, effects: Sequence[RawEffect]
    ) -> None:
        delays = [values[1] for kind, *values in effects if kind is SetTimer]
        self.were_set |= not all(isinstance(delay, int | float) for delay in delays)


def reliance_of(model: Model) -> Reliance:
    """Return the timeouts that a model's nodes set, and whether they use randomness."""
    random_timeouts = _RandomTimeouts()
    without_goals = replace(model, properties=())
    world, _ = steady_start(without_goals, 0, record=True, prepare=random_timeouts.observe)
    world.advance(inf, steps_max=SETTLING_STEPS)
    timers = world.trace.of("set_timer")
    timeouts_ms = {type(event.data["timer"]): event.data["after_ms"] for event in timers}
    has_randomness = random_timeouts.were_set or bool(world.trace.choices)
    return Reliance(tuple(filter(None, timeouts_ms.values())), has_randomness)


def with_early_timeouts(model: Model, seeds: range) -> EndlessRun | None:
    """Look for an endless run in which messages are about as slow as one of the timeouts."""
    timeouts_ms = reliance_of(model).timeouts_ms

    def start(seed: int) -> SteadyStart:
        random = Random(f"slow {seed}")
        delay_ms = random.choice(timeouts_ms) * random.choice(TIMEOUT_SHARES)
        return partial(steady_start, model, seed, delay_ms=delay_ms, prepare=_fix_luck)

    return _most_telling(model, start, seeds) if timeouts_ms else None


def with_bad_luck(model: Model, seeds: range) -> EndlessRun | None:
    """Look for an endless run on the model's own network, in which randomness never helps."""

    def start(seed: int) -> SteadyStart:
        return partial(steady_start, model, seed, prepare=_fix_luck)

    return _most_telling(model, start, seeds)


def _most_telling(
    model: Model, start: Callable[[int], SteadyStart], seeds: range
) -> EndlessRun | None:
    """Prefer the loop that gets furthest into the protocol, and then the shortest.

    In Paxos, that is the duel in which each Accept meets a higher promise, and not a loop in which
    the proposers time out before they have heard from anyone.
    """
    ranks: dict[int, tuple[int, int]] = {}
    for seed in seeds:
        with suppress(*ENDS_LOOP):
            if loop := settled_candidate(*start(seed)(record=False), SETTLING_STEPS):
                ranks[seed] = -len({step.cls for step in loop.steps}), len(loop.steps)
    for seed in sorted(ranks, key=lambda seed: ranks[seed])[:CONFIRMATIONS_MAX]:
        with suppress(*ENDS_LOOP):
            if (run := confirm_steady(model, start(seed), SETTLING_STEPS)) is not None:
                return run
    return None
