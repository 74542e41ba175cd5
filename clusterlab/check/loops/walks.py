"""Looks for endless runs in systems that have too many states to search, because numbers grow.

A candidate is a stretch of a run after which the state has the same **outline**, which is the state
with its numbers erased. It must be fair: every message and timer that was pending at its start is
gone at its end. `timed.py` then confirms it. There are two sources of candidates:

- A **steady run** gives each link a constant delay, and staggers the nodes. Without the jitter that
  usually breaks a tie, nodes can fall into a rhythm and stay in it.
- A **walk** picks the order of the messages at random, and takes back any step that would reach the
  goal.
"""

from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterator, Mapping
from contextlib import suppress
from enum import Enum
from functools import partial
from math import inf
from random import Random
from string import digits
from typing import Any, NamedTuple, Protocol

from clusterlab.check.loops.timed import (
    ENDS_LOOP,
    PACES,
    EndlessRun,
    GuidedWorld,
    LinkName,
    confirm_loop,
    create_world,
    keeps_looping,
    kind_of,
    start_watching,
    trace_of,
)
from clusterlab.check.loops.watching import GoalWatch, StepKind, watchable
from clusterlab.check.model.model import Model
from clusterlab.check.search.moves import Move, delivery_move, invoke_move, timer_move
from clusterlab.core.faults import Pause, Range, Resume
from clusterlab.core.node import Node
from clusterlab.sim.event_queue import Scheduled
from clusterlab.sim.world import World

STEADY_STEPS_MAX = 5_000
"""A steady run looks for a repetition after this many steps, or at the deadline."""
STEADY_RUNS_MAX, STEADY_RUNS_EVENTS = 8, 600
"""One seed has several steady runs, if they are so short that they have fewer events in all."""
WINDOW_STEPS = 1_000
STAGGERS = (0, 2, 4, 10, 30)
"""The choices for how far apart the nodes and operations start, in multiples of a link's delay."""
WALK_STEPS, WARM_UP_STEPS_MAX = 150, 20
RETREATS_MAX, CANDIDATES_MAX = 25, 3
"""How often one walk may take back a step, and try to confirm a candidate."""
OUTLINE_DEPTH = 4
_NO_DIGITS = str.maketrans("", "", digits)


# --- outlines ---


class Candidate(NamedTuple):
    """A fair stretch of a run that ends with the outline with which it began."""

    outline: Hashable
    steps: tuple[StepKind, ...]
    first_event: int


class _Visit(NamedTuple):
    steps: int
    events: int
    last_entry: int


class Outlines:
    """Remembers the outlines of a run's states."""

    def __init__(self, world: World) -> None:
        self._names = frozenset(world.hosts)
        self._nodes = {name: self._of_node(world.node(name)) for name in world.hosts}
        self._visits: dict[Hashable, list[_Visit]] = {}
        self._steps: list[StepKind] = []

    def after(self, step: StepKind, world: World) -> Candidate | None:
        """Add the state after a step, and return the shortest candidate that ends with it."""
        self._steps.append(step)
        self._nodes[step.node] = self._of_node(world.node(step.node))
        pending = world.pending()
        outline = tuple(self._nodes.values()), frozenset(Counter(map(kind_of, pending)).items())
        oldest = min((entry.number for entry in pending), default=inf)
        visits = self._visits.setdefault(outline, [])
        start = next((visit for visit in reversed(visits) if visit.last_entry < oldest), None)
        visits.append(_Visit(len(self._steps), len(world.trace), world.queue.count))
        return start and Candidate(outline, tuple(self._steps[start.steps :]), start.events)

    def _of_node(self, node: Node) -> Hashable:
        return tuple(self._erase(value, OUTLINE_DEPTH) for value in node.state().values())

    def _erase(self, value: Any, depth: int) -> Hashable:
        """Leave out numbers, and the length and order of collections, which may grow too."""
        if value is None or isinstance(value, bool | Enum):
            return value
        if isinstance(value, str):
            return value if value in self._names else value.translate(_NO_DIGITS)
        if depth and isinstance(value, dict):
            return frozenset(self._erase(item, depth - 1) for item in value.items())
        if depth and isinstance(value, list | tuple | set | frozenset | deque):
            return frozenset(self._erase(item, depth - 1) for item in value)
        return type(value).__name__


# --- steady runs ---


class SteadyStart(Protocol):
    """Starts the same steady run each time."""

    def __call__(self, *, record: bool) -> tuple[World, GoalWatch]:
        """Return the run's world and its watch."""


def steady_start(
    model: Model,
    seed: int,
    *,
    record: bool,
    variant: int = 0,
    delay_ms: float | None = None,
    prepare: Callable[[World], None] = lambda _: None,
) -> tuple[World, GoalWatch]:
    """Run up to the moment at which all nodes run and all operations have been submitted.

    Args:
        model: The system.
        seed: The seed for everything random.
        record: Whether the trace gets every event.
        variant: Selects other delays and times for the same seed.
        delay_ms: The delay of all links. By default, each gets one that the model allows.
        prepare: Changes the world before its nodes start.
    """
    random, longest_ms = Random(f"steady {seed} {variant}"), 0.0

    def pick_delays(ranges: dict[LinkName, Range]) -> Mapping[LinkName, float]:
        nonlocal longest_ms
        delays = (
            _pick_delays(ranges, random) if delay_ms is None else dict.fromkeys(ranges, delay_ms)
        )
        longest_ms = max(delays.values(), default=0.0)
        return delays

    world = create_world(model, seed, pick_delays, record=record, prepare=prepare)
    span_ms = min(random.choice(STAGGERS) * longest_ms, model.faults.fault_phase_ms)
    actions: list[Callable[[], object]] = [partial(world.submit, *call) for call in model.invoke]
    if span_ms and model.faults.allows(Pause):
        for name in world.servers:
            if random.random() < (0.1 if model.invoke else 0.4):
                world.apply(Pause(name))
                actions.append(partial(world.apply, Resume(name)))
    random.shuffle(actions)
    for at_ms, action in zip(
        sorted(random.uniform(0, span_ms) for _ in actions), actions, strict=True
    ):
        world.advance_to(at_ms)
        action()
    world.advance_to(span_ms)
    return world, start_watching(world, model, watchable(model))


def _pick_delays(ranges: dict[LinkName, Range], random: Random) -> dict[LinkName, float]:
    """Make all links equally slow, or let the delay depend on the nodes or on the link."""
    shares = (0.1, 0.25, 0.5, 0.75, 1.0)
    common, style = random.choice(shares), random.choice(("equal", "by node", "by link"))
    by_node = {src: random.choice(shares) for src in dict.fromkeys(src for src, _ in ranges)}
    delays = {}
    for (src, dst), (low_ms, high_ms) in ranges.items():
        share = max(by_node[src], by_node[dst]) if style == "by node" else common
        share = random.choice(shares) if style == "by link" else share
        delays[src, dst] = low_ms + share * (high_ms - low_ms)
    return delays


def candidates(world: World, watch: GoalWatch, steps_max: int) -> Iterator[Candidate]:
    """Let a steady run go on while a goal is unmet, and yield its candidates."""
    outlines = Outlines(world)
    for _ in range(steps_max):
        if not watch.unmet or not (pending := world.queue.compact()):
            return
        world.advance(inf, steps_max=1)
        if (candidate := outlines.after(kind_of(pending[0]), world)) is not None:
            yield candidate


def settled_candidate(world: World, watch: GoalWatch, steps_max: int) -> Candidate | None:
    """Give a steady run time to reach its goals. If it doesn't, return the loop that it is in."""
    start_ms, steps = world.now_ms, 0
    while watch.unmet and steps < steps_max and world.is_due(inf):
        if world.now_ms > start_ms + max(goal.prop.within_ms or 0.0 for goal in watch.unmet):
            break
        world.advance(inf, steps_max=10)
        steps += 10
    return next(candidates(world, watch, WINDOW_STEPS), None)


def confirm_steady(model: Model, start: SteadyStart, steps_max: int) -> EndlessRun | None:
    """Return a steady run if it is endless. `steps_max` is as for `settled_candidate`."""
    world, watch = start(record=False)
    if (loop := settled_candidate(world, watch, steps_max)) is None:
        return None
    go_on = partial(world.advance, inf, steps_max=len(loop.steps))
    if (repetitions := keeps_looping(model, world, watch, loop.steps, go_on)) is None:
        return None
    goal, (shown, shown_watch) = watch.unmet[0], start(record=True)
    for early in candidates(shown, shown_watch, steps_max + 2 * WINDOW_STEPS):
        if Counter(early.steps) == Counter(loop.steps):
            trace = trace_of(shown, early.first_event, goal.prop)
            return EndlessRun(goal, shown_watch.explain(goal), repetitions, world.now_ms, trace)
    return None


def steady_runs(model: Model, seed: int) -> EndlessRun | None:
    """Run a model with constant delays that its network allows, and return an endless run."""
    worlds: list[World] = []
    for variant in range(STEADY_RUNS_MAX):
        if sum(world.queue.count for world in worlds) > STEADY_RUNS_EVENTS:
            break
        start = partial(steady_start, model, seed, variant=variant, prepare=worlds.append)
        with suppress(*ENDS_LOOP):
            if (run := confirm_steady(model, start, STEADY_STEPS_MAX)) is not None:
                return run
    return None


# --- walks ---


class _Walk:
    """A run in which the messages arrive in a random order, unless that would reach a goal."""

    def __init__(self, model: Model, seed: int) -> None:
        self._random = random = Random(f"walk {seed}")
        self.guided = GuidedWorld(model, seed, PACES[-1], record=False)
        self.moves = [invoke_move(*call) for call in random.sample(model.invoke, len(model.invoke))]
        for move in self.moves:
            self.guided.force(move)
        for _ in range(random.randrange(WARM_UP_STEPS_MAX) if model.faults.fault_phase_ms else 0):
            for move in self._options()[:1]:
                self.guided.force(move)
                self.moves.append(move)
        self.watch = GoalWatch(self.guided.world, model.faults, watchable(model))
        self.watch.unmet = random.sample(self.watch.unmet, min(1, len(self.watch.unmet)))
        self._retreats = 0
        if self.watch.unmet:
            self._save()

    def _save(self) -> None:
        guided = self.guided.copy()
        self._saved = guided, self.watch.copy_to(guided.world), len(self.moves)

    def _retreat(self) -> None:
        """Return to the state after the last of `moves`. Copying before each step would be slow."""
        self.guided, self.watch, done = self._saved
        for move in self.moves[done:]:
            self.guided.force(move)
        self._retreats += 1
        self._save()

    def _options(self) -> list[Move]:
        """Return the first message of each link, older ones likely first, or else a timeout."""
        world = self.guided.world
        pending = world.queue.compact()
        heads: dict[object, Scheduled] = {}
        for entry in pending:
            if entry.channel is not None:
                heads.setdefault(entry.channel, entry)
        if not heads or (pending[0].channel is None and pending[0].due_ms <= world.now_ms):
            return [timer_move(entry.host.id, entry.payload) for entry in pending[:1]]

        def urgency(entry: Scheduled) -> float:
            return self._random.random() * (world.queue.count + 1 - entry.number)

        return [
            delivery_move(entry.channel.src, entry.host.id, entry.payload)
            for entry in sorted(heads.values(), key=urgency, reverse=True)
            if entry.channel is not None
        ]

    def step(self) -> Move | None:
        """Take a step that leaves the goal unmet, if there is one."""
        for move in self._options() if self.watch.unmet else ():
            self.guided.force(move)
            if self.watch.unmet:
                self.moves.append(move)
                return move
            if self._retreats == RETREATS_MAX:
                break
            self._retreat()
        return None


def walk(model: Model, seed: int) -> EndlessRun | None:
    """Walk away from one goal, and return the first candidate that is confirmed."""
    with suppress(*ENDS_LOOP):
        run, tried = _Walk(model, seed), set[Hashable]()
        outlines = Outlines(run.guided.world)
        for _ in range(WALK_STEPS):
            if (move := run.step()) is None or len(tried) == CANDIDATES_MAX:
                break
            step = StepKind(move.node, move.src, type(move.msg))
            if (loop := outlines.after(step, run.guided.world)) is None or loop.outline in tried:
                continue
            tried.add(loop.outline)
            way_in, moves = run.moves[: -len(loop.steps)], run.moves[-len(loop.steps) :]
            if endless := confirm_loop(model, run.watch.unmet[0].prop, way_in, moves, seed):
                return endless
    return None


def find_endless_run(model: Model, seed: int) -> EndlessRun | None:
    """Try a few steady runs and a walk. The seed also determines the model's clients."""
    return steady_runs(model, seed) or walk(model, seed)
