"""Shrinks a failing list of steps while preserving the violation.

A property may count anything, so every attempt is a run of the whole model: it has all the nodes
and their messages in flight, and no operation or fault that the model rules out. Only a sequential
specification gives a meaning to other operations, so only a history's operations are rewritten.
"""

import re
import time
from collections import Counter, deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import fields, replace
from math import inf
from typing import Any, NamedTuple, TypeAlias

from clusterlab.check.invariants.clients import LINEARIZABLE
from clusterlab.check.model.faults import Faults
from clusterlab.check.properties import Property
from clusterlab.check.search.moves import Move
from clusterlab.check.search.node_steps import HANDLERS_SUCCEED
from clusterlab.core.errors import ScenarioError, what_went_wrong
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.result import Violation
from clusterlab.core.spec import Spec
from clusterlab.core.trace import Trace
from clusterlab.fuzz.shrinker.delta_debugging import delta_debug
from clusterlab.fuzz.shrinker.step_profile import StepProfile
from clusterlab.fuzz.shrinker.step_replay import (
    STEP_MS,
    MayCrash,
    ReplayStep,
    StartConditions,
    StepReplayer,
    run_monitored,
    steps_of,
)
from clusterlab.histories.linearizability import check_linearizability

EVENT_TRIES_MAX = 20_000
SPAN_MIN = 16
BISECTION_STEPS_MAX = 500
"""In a longer run, searching for the shortest failing prefix would use up the limit."""
ATTEMPT_COST = 10
"""Setting up an attempt counts as this many steps toward the limit."""
PAIR_REMOVAL_STEPS_MAX = 60
"""Pairs of events are removed only if the run has at most this many events."""

ProgressCallback: TypeAlias = Callable[[str], None]


class NotReproducedError(ScenarioError):
    """A run's steps alone don't cause its violation, as when a property counts a lost message."""


class ReplayResult(NamedTuple):
    """The result of running a list of steps."""

    steps: tuple[ReplayStep, ...]
    """The steps that were possible, up to the step that violated a property."""
    violation: Violation | None
    reads_clock: bool
    wrong_result_step: int = 0
    """The number of steps up to the result that isn't linearizable, if there is one."""


class Shrinker:
    """A failing list of steps, and the stages that shorten it."""

    def __init__(
        self,
        trace: Trace,
        nodes: Iterable[Node],
        properties: Sequence[Property],
        spec: Spec | None,
        on_progress: ProgressCallback,
        until_s: float = inf,
        steps_max: float = inf,
        may_crash: MayCrash | None = None,
        *,
        faults: Faults,
        violation: Violation | None = None,
    ) -> None:
        self.may_crash, self.faults = may_crash, faults
        nodes = list(nodes)
        self.until_s = self.steps_left = inf  # the first replay always runs
        self.start, steps = steps_of(trace, nodes)
        self.nodes = [node for node in nodes if node.id in self.start.choices]
        self.properties = properties
        self.spec = spec
        self.on_progress = on_progress
        self.shrink_log: list[str] = []
        self.original_steps = len(steps)
        self.tries = 0
        self.timers = {type(event.data["timer"]).__name__ for event in trace.of("set_timer")}
        first = self._replay(steps)
        if first.violation is None:
            raise NotReproducedError(
                "Replaying this run doesn't violate any property. Pass the property that it "
                "violated, and the nodes of the original run."
            )
        self.violation = violation or first.violation
        if not self.is_same_violation(first.violation):
            raise NotReproducedError(
                f"Replaying this run gives another violation: {first.violation.explanation}"
            )
        self.best = first
        self.until_s, self.steps_left = until_s, steps_max

    def _replay(self, steps: Iterable[ReplayStep]) -> ReplayResult:
        """Run the steps until a property is violated, skipping any step that isn't possible."""
        if self.steps_left <= 0 or time.process_time() > self.until_s:
            raise TimeoutError
        return self._run(self.start, steps)

    def _run(self, start: StartConditions, steps: Iterable[ReplayStep]) -> ReplayResult:
        self.tries += 1
        replayer = StepReplayer(self.nodes, start, faults=self.faults, may_crash=self.may_crash)
        violation = run_monitored(
            replayer, self.properties, lambda: deque(map(replayer.try_step, steps), 0)
        )
        self.steps_left -= len(replayer.executed) + ATTEMPT_COST
        position = 0
        if violation is None and self.spec is not None:
            verdict = check_linearizability(replayer.world.history, self.spec)
            if verdict.violation:
                violation = Violation(LINEARIZABLE, verdict.explain(), replayer.world.now_ms)
            if verdict.failing_operation is not None:
                position = round((verdict.failing_operation.returned_ms or 0) / STEP_MS)
        return ReplayResult(
            tuple(replayer.executed), violation, replayer.env.clock_was_read, position
        )

    def _reproduce(self, steps: Iterable[ReplayStep]) -> ReplayResult | None:
        """Run these steps. If they violate the same property, return the result."""
        return self._if_same_violation(self._replay(steps))

    def _if_same_violation(self, result: ReplayResult) -> ReplayResult | None:
        return result if result.violation and self.is_same_violation(result.violation) else None

    def _try_steps(self, steps: Iterable[ReplayStep], steps_max: int | None = None) -> bool:
        """Adopt these steps if they cause the failure within `steps_max` steps.

        By default, `steps_max` is the length of the shortest failing run so far.
        """
        result = self._reproduce(steps)
        if result is None or len(result.steps) > (
            len(self.best.steps) if steps_max is None else steps_max
        ):
            return False
        self.best = result
        return True

    def is_same_violation(self, violation: Violation) -> bool:
        """Whether a violation matches the original run's violation."""
        return is_same_violation(violation, self.violation, [node.id for node in self.nodes])

    def confirms(self, trace: Trace) -> bool:
        """Whether another search's trace has the original violation when it is replayed here."""
        return self._if_same_violation(self._run(*steps_of(trace, self.nodes))) is not None

    def log(self, message: str) -> None:
        """Record and report a stage's progress message."""
        self.shrink_log.append(message)
        self.on_progress(message)

    # --- the stages ---

    def _profile(self) -> StepProfile:
        return StepProfile(self.nodes, self.start, self.best.steps)

    def remove_in_bulk(self) -> None:
        """Shorten a long run with few attempts, by removing many related events at a time."""
        if self.spec is not None:
            self.truncate_after_violation()
        self.keep_suffix()
        if len(self.best.steps) > PAIR_REMOVAL_STEPS_MAX:
            self._try_steps(self._profile().without_idle_steps())
        self.make_operations_explicit()
        before = inf
        while PAIR_REMOVAL_STEPS_MAX < len(self.best.steps) < before:
            before = len(self.best.steps)
            self.remove_spans()
            self.remove_categories()
            self._remove_groups(self._profile().operations())
            self._try_steps(self._profile().without_idle_steps())
            if len(self.best.steps) > 0.8 * before:
                self._remove_groups([{step.number} for step in self.best.steps])
        self.remove_categories()
        self._remove_groups(self._profile().operations())
        self._remove_groups([{step.number} for step in self.best.steps])

    def make_operations_explicit(self) -> None:
        """Turn the operations of workloads into steps of their own, so that any can be removed."""
        if self.spec is None:
            return
        profile = self._profile()
        if len(profile.operation_starts) <= 2:
            return
        for queued in (True, False):
            explicit = profile.with_explicit_operations(queued=queued)
            if explicit == list(self.best.steps) or self._try_steps(explicit, len(explicit)):
                return

    def truncate_after_violation(self) -> None:
        """Cut off the events after the violation. A history is checked only when its run ends."""
        steps, passing = self.best.steps, 0
        ends = (self.best.wrong_result_step,) if len(steps) > BISECTION_STEPS_MAX else ()
        if any(end and self._try_steps(steps[:end]) for end in ends):
            return
        while passing + 1 < len(self.best.steps):
            middle = (passing + len(self.best.steps)) // 2
            if not self._try_steps(steps[:middle]):
                passing = middle

    def remove_spans(self) -> None:
        """Remove long stretches of the run, as one attempt each."""
        size = len(self.best.steps) // 2
        while size >= SPAN_MIN and size * SPAN_MIN >= len(self.best.steps):
            index = 0
            while index + size < len(self.best.steps):
                steps = self.best.steps
                if not self._try_steps([*steps[:index], *steps[index + size :]], len(steps) - 1):
                    index += size // 2
            size //= 2

    def _remove_groups(self, groups: Sequence[set[int]]) -> None:
        """Remove groups of steps, first many groups at a time and finally one by one.

        Unlike delta debugging, this doesn't start over after a success.
        """
        size = max(len(groups) // 4, 1)
        while size:
            for index in range(0, len(groups), size):
                numbers = set[int]().union(*groups[index : index + size])
                rest = [step for step in self.best.steps if step.number not in numbers]
                if len(rest) < len(self.best.steps):
                    self._try_steps(rest)
            present = {step.number for step in self.best.steps}
            groups, size = [group for group in groups if group & present], size // 2

    def keep_suffix(self) -> None:
        """Try to keep only a short suffix of the run. Double the suffix until it fails too."""
        size = SPAN_MIN
        while size < len(self.best.steps) and not self._try_steps(self.best.steps[-size:]):
            size *= 2

    def remove_categories(self) -> None:
        """Remove whole kinds of events, for as long as the run still fails."""
        has_improved = True
        while has_improved:
            has_improved = False
            counts = Counter(category for step in self.best.steps for category in _categories(step))
            for category, _ in counts.most_common():
                rest = [step for step in self.best.steps if category not in _categories(step)]
                has_improved |= self._try_steps(rest, len(self.best.steps) - 1)

    def remove_single_events(self) -> None:
        """Remove single events by delta debugging, until no more can be removed."""
        before = self.original_steps
        while len(self.best.steps) < before:
            before = len(self.best.steps)

            def oracle(part: list[ReplayStep]) -> list[ReplayStep] | bool:
                result = self._reproduce(part)
                if result is None:
                    return False
                if len(result.steps) < len(self.best.steps):
                    self.best = result  # the fallback result if time runs out
                numbers = {step.number for step in result.steps}
                return [step for step in part if step.number in numbers]

            group_size_max = 2 if before <= PAIR_REMOVAL_STEPS_MAX else 1
            shrunk = delta_debug(
                self.best.steps, oracle, group_size_max=group_size_max, tries_max=EVENT_TRIES_MAX
            )
            result = self._reproduce(shrunk)
            assert result is not None, "delta_debug has verified it"
            self.best = result
            self.swap_nodes()
        self.log(f"Kept {len(self.best.steps)} of {self.original_steps} events.")

    def swap_nodes(self) -> None:
        """Swap two nodes from some event onward, if that allows other events to be removed.

        Removing events alone can get stuck. For example, if two voters each vote twice, one double
        vote would be enough, but only if a fourth node casts one of the other votes.
        """
        if len(self.best.steps) > PAIR_REMOVAL_STEPS_MAX or self.best.reads_clock:
            return  # each step has the clock value of its own node
        nodes, has_improved = self.nodes, True
        while has_improved:
            before = len(self.best.steps)
            has_improved = any(
                self._swap(index, other) for index in range(before) for other in nodes
            )

    def _swap(self, index: int, other: Node) -> bool:
        """Try swapping the node of step `index` with `other`, from that step onward."""
        steps = self.best.steps
        if index >= len(steps) or steps[index].move.node == other.id:
            return False
        names = {steps[index].move.node: other.id, other.id: steps[index].move.node}
        swapped = [*steps[:index], *(step.renamed(names) for step in steps[index:])]
        result = self._reproduce(swapped) if self._inputs(swapped) <= self._inputs(steps) else None
        if result is None or len(result.steps) > len(steps):
            return False
        shorter = self._remove_steps_and_crashes(result)
        if len(shorter.steps) == len(steps):
            return False
        self.best = shorter
        return True

    def _inputs(self, steps: Sequence[ReplayStep]) -> Counter[tuple[object, ...]]:
        """Count each node's operations, and how many nodes of a class suffer each kind of fault."""
        moves = [step.move for step in steps]
        inputs = Counter[tuple[object, ...]](
            (move.node, move.msg) for move in moves if move.kind == "invoke"
        )
        for node in self.nodes:
            faults = {_fault_of(move) for move in moves if move.node == node.id}
            inputs.update((fault, type(node)) for fault in faults if fault)
        return inputs

    def _remove_steps_and_crashes(self, run: ReplayResult) -> ReplayResult:
        """Remove single steps, and crashes with their restarts, as long as the run still fails."""
        index = len(run.steps)
        while index > 0:
            index = min(index, len(run.steps)) - 1
            rest = [*run.steps[:index], *run.steps[index + 1 :]]
            if run.steps[index].move.kind == "kill":
                node = run.steps[index].move.node
                restarts = [
                    s for s in run.steps[index:] if s.move == Move("restart", node, disk="keep")
                ]
                rest = [step for step in rest if step not in restarts[:1]]
            result = self._reproduce(rest)
            run = result or run
        return run

    def simplify_corruption(self) -> None:
        """Move all disk corruption to the last item of its field, if the run still fails."""
        steps = [
            step._replace(move=step.move._replace(corruption=(step.move.corruption[0], -1)))
            if step.move.corruption
            else step
            for step in self.best.steps
        ]
        if steps != list(self.best.steps):
            self._try_steps(steps)

    def simplify_steps(self) -> None:
        """Simplify each step, provided that the run still fails."""

        def candidates() -> Iterator[list[ReplayStep]]:
            steps = self.best.steps
            for index, step in enumerate(steps):
                for move in self._simpler_moves(step.move):
                    yield [*steps[:index], step._replace(move=move), *steps[index + 1 :]]

        while any(map(self._try_steps, candidates())):
            pass

    def _simpler_moves(self, move: Move) -> Iterator[Move]:
        """Yield each version of the move that is simpler in one respect."""
        if move.effects is not None:
            yield move._replace(effects=None)
        if move.disk == "lose" and self.faults.restarts != "lose":
            yield move._replace(disk="keep")
        if move.is_duplicate:
            yield move._replace(is_duplicate=False)
        for index, option in enumerate(move.choices):
            if option:
                yield move._replace(choices=(*move.choices[:index], 0, *move.choices[index + 1 :]))
        if move.kind == "invoke" and move.msg is not None and self.spec is not None:
            for msg in _smaller_operations(move.msg):
                yield move._replace(msg=msg)

    def reorder_by_node(self) -> None:
        """Reorder the steps to group each node's steps together, as far as causality allows."""
        dependencies: dict[int, set[int]] = {}
        last: dict[NodeId, int] = {}
        for step in self.best.steps:
            sender = step.message_id.sent_by if step.message_id is not None else ""
            before = {
                other for other in (sender, last.get(step.move.node)) if other in dependencies
            }
            dependencies[step.number] = before
            last[step.move.node] = step.number
        steps = {step.number: step for step in self.best.steps}
        owners = {number: step.move.node for number, step in steps.items()}
        self._try_steps(steps[number] for number in sort_by_owner(dependencies, owners))


def is_same_violation(first: Violation, second: Violation, names: Sequence[NodeId]) -> bool:
    """Whether one property fails in the same way twice, apart from the nodes and the values."""
    return first.property == second.property and _reason(first, names) == _reason(second, names)


def _reason(violation: Violation, names: Sequence[NodeId]) -> str:
    """Return the words of an explanation that don't depend on the length of the run."""
    if violation.property == LINEARIZABLE:
        return ""
    if violation.property == HANDLERS_SUCCEED:
        return re.sub(r"\d+", "#", what_went_wrong(violation.explanation))
    any_name = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
    text = re.sub(rf"\b({any_name})\b", "#", violation.explanation)
    return re.split(r"""[-\d'"(\[{=,.:\n]""", text, maxsplit=1)[0]  # up to the first value


def _fault_of(move: Move) -> str | None:
    """Name the fault in a move, if a model can limit the number of nodes that suffer it."""
    if move.kind == "kill" or move.effects is not None:
        return "crash"
    if move.disk == "lose":
        return "lost disk"
    return "corruption" if move.kind == "corrupt" else None


def _categories(step: ReplayStep) -> Iterator[tuple[Any, ...]]:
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


def _smaller_operations(operation: Message) -> Iterator[Message]:
    """Yield each version of the operation in which one field has a smaller value."""
    instance: Any = operation  # every message is a dataclass
    for field in fields(instance):
        value = getattr(instance, field.name)
        smaller: Any = None
        if isinstance(value, str) and len(value) > 1:
            smaller = value[0]
        elif type(value) is int and value not in (0, 1):
            smaller = 1
        if smaller is not None:
            yield replace(instance, **{field.name: smaller})


def sort_by_owner(
    dependencies: Mapping[int, Iterable[int]], owners: Mapping[int, NodeId]
) -> list[int]:
    """Sort topologically, keeping items near their dependencies and grouped by owner."""
    waiting = {item: set(before) for item, before in dependencies.items()}
    positions: dict[int, int] = {}
    last = None
    while waiting:
        ready = [item for item, before in waiting.items() if before <= positions.keys()]
        same_owner = [item for item in ready if owners[item] == last]
        newest = {
            item: max((positions[other] for other in dependencies[item]), default=-1)
            for item in same_owner or ready
        }
        item = min(newest, key=lambda other: (-newest[other], other))
        positions[item] = len(positions)
        last = owners[item]
        del waiting[item]
    return list(positions)
