"""Shrinks a failing list of steps while preserving the violation."""

import re
import time
from collections import Counter, deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import fields, replace
from math import inf
from typing import Any, NamedTuple, TypeAlias

from clusterlab.check.invariants.clients import LINEARIZABLE
from clusterlab.check.properties import Property
from clusterlab.check.search.moves import Move
from clusterlab.check.search.node_steps import HANDLERS_SUCCEED
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.result import Violation
from clusterlab.core.spec import Spec
from clusterlab.core.trace import Trace
from clusterlab.fuzz.shrinker.delta_debugging import shrink
from clusterlab.fuzz.shrinker.step_profile import Profile
from clusterlab.fuzz.shrinker.step_replay import MayCrash, Step, StepReplayer, guarded, steps_of
from clusterlab.histories.linearizability import check_linearizability

EVENT_TRIES_MAX = 20_000
TAIL_MIN = 16
ATTEMPT_COST = 10
"""Setting up an attempt counts as this many steps toward the limit."""
PAIRS_UP_TO = 60
"""Pairs of events are removed only if the run has at most this many events."""

Say: TypeAlias = Callable[[str], None]


class ReplayResult(NamedTuple):
    """The result of running a list of steps."""

    steps: tuple[Step, ...]
    """The steps that were possible, up to the step that violated a property."""
    violation: Violation | None
    reads_clock: bool


class Reduction:
    """A failing list of steps, and the stages that shorten it."""

    def __init__(
        self,
        trace: Trace,
        nodes: Iterable[Node],
        properties: Sequence[Property],
        spec: Spec | None,
        say: Say,
        until_s: float = inf,
        steps_max: float = inf,
        may_crash: MayCrash | None = None,
    ) -> None:
        self.may_crash = may_crash
        nodes = list(nodes)
        self.until_s = self.steps_left = inf  # the first replay always runs
        self.begin, steps = steps_of(trace, nodes)
        self.nodes = [node for node in nodes if node.id in self.begin.choices]
        self.properties = properties
        self.spec = spec
        self.say = say
        self.how: list[str] = []
        self.of = len(steps)
        self.tries = 0
        self.timers = {type(event.data["timer"]).__name__ for event in trace.of("set_timer")}
        first = self._rehearse(steps)
        if first.violation is None:
            raise ScenarioError(
                "Replaying this run doesn't violate any property. Pass the property that it "
                "violated, and the nodes of the original run."
            )
        self.name = first.violation.property
        self.fault = _fault(first.violation)
        self.best = first
        self.until_s, self.steps_left = until_s, steps_max

    def _rehearse(self, steps: Iterable[Step], nodes: Sequence[Node] | None = None) -> ReplayResult:
        """Run the steps until a property is violated, skipping any step that isn't possible."""
        if self.steps_left <= 0 or time.process_time() > self.until_s:
            raise TimeoutError
        self.tries += 1
        sim = StepReplayer(nodes or self.nodes, self.begin)
        sim.may_crash = self.may_crash
        violation = guarded(sim, self.properties, lambda: deque(map(sim.do, steps), 0))
        self.steps_left -= len(sim.done) + ATTEMPT_COST
        if violation is None and self.spec is not None:
            verdict = check_linearizability(sim.history, self.spec)
            if verdict.violation:
                violation = Violation(LINEARIZABLE, verdict.explain(), sim.now_ms)
        return ReplayResult(tuple(sim.done), violation, sim.env.looked)

    def _fails(self, steps: Iterable[Step]) -> ReplayResult | None:
        """Run these steps. If they violate the same property, return the result."""
        return self._same(self._rehearse(steps))

    def _same(self, result: ReplayResult) -> ReplayResult | None:
        return result if result.violation and self.is_the_same(result.violation) else None

    def _take(self, steps: Iterable[Step], most: int | None = None) -> bool:
        """Adopt these steps if they cause the failure within `most` steps.

        By default, `most` is the length of the shortest failing run so far.
        """
        result = self._fails(steps)
        if result is None or len(result.steps) > (len(self.best.steps) if most is None else most):
            return False
        self.best = result
        return True

    def is_the_same(self, wrong: Violation) -> bool:
        """Whether a violation matches the original run's violation."""
        return _fault(wrong) == self.fault

    def tell(self, sentence: str) -> None:
        """Record and report a stage's progress message."""
        self.how.append(sentence)
        self.say(sentence)

    # --- the stages ---

    def _profile(self) -> Profile:
        return Profile(self.nodes, self.begin, self.best.steps)

    def bulk(self) -> None:
        """Shorten a long run with few attempts, by removing many related events at a time."""
        if self.spec is not None:
            self.head()
        self.tail()
        if len(self.best.steps) > PAIRS_UP_TO:
            self._take(self._profile().without_idle_steps())
        self.operations()
        before = inf
        while PAIRS_UP_TO < len(self.best.steps) < before:
            before = len(self.best.steps)
            self.gaps()
            self.kinds()
            self._sweep(self._profile().operations())
            self._take(self._profile().without_idle_steps())
            if len(self.best.steps) > 0.8 * before:
                self._sweep([{step.number} for step in self.best.steps])
        self.kinds()
        self._sweep(self._profile().operations())
        self._sweep([{step.number} for step in self.best.steps])

    def operations(self) -> None:
        """Turn the operations of workloads into steps of their own, so that any can be removed."""
        profile = self._profile()
        if len(profile.begins) <= 2:
            return
        for queued in (True, False):
            explicit = profile.with_explicit_operations(queued=queued)
            if explicit == list(self.best.steps) or self._take(explicit, len(explicit)):
                return

    def head(self) -> None:
        """Cut off the events after the violation. A history is checked only when its run ends."""
        steps, passing = self.best.steps, 0
        while passing + 1 < len(self.best.steps):
            middle = (passing + len(self.best.steps)) // 2
            if not self._take(steps[:middle]):
                passing = middle

    def gaps(self) -> None:
        """Remove long stretches of the run, as one attempt each."""
        size = len(self.best.steps) // 2
        while size >= TAIL_MIN and size * TAIL_MIN >= len(self.best.steps):
            at = 0
            while at + size < len(self.best.steps):
                steps = self.best.steps
                if not self._take([*steps[:at], *steps[at + size :]], len(steps) - 1):
                    at += size // 2
            size //= 2

    def _sweep(self, groups: Sequence[set[int]]) -> None:
        """Remove groups of steps, first many groups at a time and finally one by one.

        Unlike delta debugging, this doesn't start over after a success.
        """
        size = max(len(groups) // 4, 1)
        while size:
            for at in range(0, len(groups), size):
                numbers = set[int]().union(*groups[at : at + size])
                rest = [step for step in self.best.steps if step.number not in numbers]
                if len(rest) < len(self.best.steps):
                    self._take(rest)
            present = {step.number for step in self.best.steps}
            groups, size = [group for group in groups if group & present], size // 2

    def tail(self) -> None:
        """Try to keep only a short suffix of the run. Double the suffix until it fails too."""
        size = TAIL_MIN
        while size < len(self.best.steps) and not self._take(self.best.steps[-size:]):
            size *= 2

    def kinds(self) -> None:
        """Remove whole kinds of events, for as long as the run still fails."""
        better = True
        while better:
            better = False
            kinds = Counter(kind for step in self.best.steps for kind in _kinds(step))
            for kind, _ in kinds.most_common():
                rest = [step for step in self.best.steps if kind not in _kinds(step)]
                better |= self._take(rest, len(self.best.steps) - 1)

    def events(self) -> None:
        """Remove single events by delta debugging, until no more can be removed."""
        before = self.of
        while len(self.best.steps) < before:
            before = len(self.best.steps)

            def used(part: list[Step]) -> list[Step] | bool:
                result = self._fails(part)
                if result is None:
                    return False
                if len(result.steps) < len(self.best.steps):
                    self.best = result  # the fallback result if time runs out
                numbers = {step.number for step in result.steps}
                return [step for step in part if step.number in numbers]

            together = 2 if before <= PAIRS_UP_TO else 1
            found = shrink(self.best.steps, used, together=together, tries_max=EVENT_TRIES_MAX)
            result = self._fails(found)
            assert result is not None, "shrink has verified it"
            self.best = result
            self.swaps()
        self._drop_bystanders()
        self.tell(f"Kept {len(self.best.steps)} of {self.of} events.")

    def swaps(self) -> None:
        """Swap two nodes from some event onward, if that allows other events to be removed.

        Removing events alone can get stuck. For example, if two voters each vote twice, one double
        vote would be enough, but only if a fourth node casts one of the other votes.
        """
        if len(self.best.steps) > PAIRS_UP_TO:
            return
        nodes, better = self.nodes, True
        while better:
            before = len(self.best.steps)
            better = any(self._swap(at, other) for at in range(before) for other in nodes)

    def _swap(self, at: int, other: Node) -> bool:
        """Try swapping the node of step `at` with `other`, from that step onward."""
        steps = self.best.steps
        if at >= len(steps) or steps[at].move.node == other.id:
            return False
        names = {steps[at].move.node: other.id, other.id: steps[at].move.node}
        result = self._fails([*steps[:at], *(step.renamed(names) for step in steps[at:])])
        if result is None or len(result.steps) > len(steps):
            return False
        shorter = self._without_crashes(result)
        if len(shorter.steps) == len(steps):
            return False
        self.best = shorter
        return True

    def _without_crashes(self, run: ReplayResult) -> ReplayResult:
        """Remove single steps, and crashes with their restarts, as long as the run still fails."""
        at = len(run.steps)
        while at > 0:
            at = min(at, len(run.steps)) - 1
            rest = [*run.steps[:at], *run.steps[at + 1 :]]
            if run.steps[at].move.kind == "kill":
                node = run.steps[at].move.node
                back = [s for s in run.steps[at:] if s.move == Move("restart", node, disk="keep")]
                rest = [step for step in rest if step not in back[:1]]
            result = self._fails(rest)
            run = result or run
        return run

    def _drop_bystanders(self) -> None:
        """Remove nodes that take no steps, provided that the run still fails."""
        active = {step.move.node for step in self.best.steps}
        kept = [node for node in self.nodes if node.id in active]
        result = self._same(self._rehearse(self.best.steps, kept)) if kept else None
        if result is not None:
            self.nodes, self.best = kept, result
            return
        for node in self.nodes:
            rest = [other for other in self.nodes if other is not node]
            if node.id not in active and rest:
                result = self._same(self._rehearse(self.best.steps, rest))
                if result is not None:
                    self.nodes, self.best = rest, result

    def bits(self) -> None:
        """Move all disk corruption to the last item of its field, if the run still fails."""
        steps = [
            step._replace(move=step.move._replace(bit=(step.move.bit[0], -1)))
            if step.move.bit
            else step
            for step in self.best.steps
        ]
        if steps != list(self.best.steps):
            self._take(steps)

    def plain(self) -> None:
        """Simplify each step, provided that the run still fails."""

        def plainer() -> Iterator[list[Step]]:
            steps = self.best.steps
            for at, step in enumerate(steps):
                for move in _plainer(step.move):
                    yield [*steps[:at], step._replace(move=move), *steps[at + 1 :]]

        while any(map(self._take, plainer())):
            pass

    def in_order(self) -> None:
        """Reorder the steps to group each node's steps together, as far as causality allows."""
        needs: dict[int, set[int]] = {}
        last: dict[NodeId, int] = {}
        for step in self.best.steps:
            sender = step.letter.sent_by if step.letter is not None else ""
            before = {one for one in (sender, last.get(step.move.node)) if one in needs}
            needs[step.number] = before
            last[step.move.node] = step.number
        steps = {step.number: step for step in self.best.steps}
        owners = {number: step.move.node for number, step in steps.items()}
        self._take(steps[number] for number in by_node(needs, owners))


def _fault(violation: Violation) -> tuple[str, str]:
    """Return a key for comparing violations, which ignores terms, indexes and node numbers."""
    if violation.property != HANDLERS_SUCCEED:
        return violation.property, ""
    return violation.property, re.sub(r"\d+", "#", violation.explanation.split(" while ")[0])


def _kinds(step: Step) -> Iterator[tuple[Any, ...]]:
    """Yield the categories that a step belongs to, by node, kind of move and message class."""
    move = step.move
    yield (move.kind,)
    yield (move.node,)
    yield (move.kind, move.node)
    if move.msg is not None:
        name = type(move.msg).__name__
        yield (name,)
        yield (name, move.node)
        yield (name, move.src, move.node)


def _plainer(move: Move) -> Iterator[Move]:
    """Yield each version of the move that is simpler in one respect."""
    if move.effects is not None:
        yield move._replace(effects=None)
    if move.disk == "lose":
        yield move._replace(disk="keep")
    if move.copy:
        yield move._replace(copy=False)
    for at, option in enumerate(move.choices):
        if option:
            yield move._replace(choices=(*move.choices[:at], 0, *move.choices[at + 1 :]))
    if move.kind == "invoke" and move.msg is not None:
        for msg in _smaller(move.msg):
            yield move._replace(msg=msg)


def _smaller(operation: Message) -> Iterator[Message]:
    """Yield each version of the operation in which one field has a smaller value."""
    given: Any = operation  # every message is a dataclass
    for field in fields(given):
        value = getattr(given, field.name)
        small: Any = None
        if isinstance(value, str) and len(value) > 1:
            small = value[0]
        elif type(value) is int and value not in (0, 1):
            small = 1
        if small is not None:
            yield replace(given, **{field.name: small})


def by_node(needs: Mapping[int, Iterable[int]], owners: Mapping[int, NodeId]) -> list[int]:
    """Sort topologically, keeping items near their dependencies and grouped by owner."""
    waiting = {item: set(before) for item, before in needs.items()}
    place: dict[int, int] = {}
    last = None
    while waiting:
        ready = [item for item, before in waiting.items() if before <= place.keys()]
        mine = [item for item in ready if owners[item] == last]
        newest = {
            item: max((place[one] for one in needs[item]), default=-1) for item in mine or ready
        }
        item = min(newest, key=lambda one: (-newest[one], one))
        place[item] = len(place)
        last = owners[item]
        del waiting[item]
    return list(place)
