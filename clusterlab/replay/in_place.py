"""Rerun the recorded steps of a large node without copying the node before each of them.

`step` copies a node, so that its previous state survives. If the node's state grows with every
write, those copies take quadratic time. So a large node is modified in place, as in the simulator.
In the rare case that its previous state is needed after all, that state is computed again from an
earlier copy.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from clusterlab._runtime.debugging import unobserved
from clusterlab.core.effects import as_effects
from clusterlab.core.errors import NodeError
from clusterlab.core.node import Deliver, Event, Fire, Node, Save, Step, handle_event
from clusterlab.core.values import Patch, copy_value, equal, is_immutable
from clusterlab.core.values.saving import common_prefix_length
from clusterlab.core.values.tracking import Tracker, has_large_container
from clusterlab.replay.choices import ScriptEnv

SIZE_CHECK_STEPS = 64
"""How many steps a node takes between two checks of its size."""
UNDO_STEPS_MAX = 1_000
"""The node is copied after this many steps, which limits the work of `undo`."""
UNDO_SHARE = 0.1
"""In a long run, the limit is this share of all steps, so that the copies take linear time."""


class InPlaceSteps:
    """Takes the steps of one node in place, whenever that saves time."""

    def __init__(self) -> None:
        self._tracker: Tracker | None = None
        self._origin: Node | None = None
        self._taken: list[tuple[Event, int, Sequence[int], int]] = []
        """The steps since `_origin`, each with the arguments of its `ScriptEnv`."""
        self._copied_steps = self._all_steps = 0

    def owns(self, node: Node) -> bool:
        """Whether the next step will modify this node."""
        return self._tracker is not None and self._tracker.node is node

    def try_step(
        self,
        node: Node,
        event: Event,
        env: ScriptEnv,
        saved: Mapping[str, Any],
        disk: Mapping[str, Any],
    ) -> Step | None:
        """Take a step in place. The trace has the write `saved` for it, and `disk` before it.

        Only a node that this method has returned is ever modified. The result is None if the node
        is small, or if the step fails. Call `step` on `undo(node)` in that case.
        """
        if not self.owns(node):
            self._copied_steps += 1
            self._tracker = None
            if self._copied_steps % SIZE_CHECK_STEPS or not _is_large(node):
                return None
            self._tracker, self._origin, self._taken = Tracker(node.copy()), node, []
        elif len(self._taken) >= max(UNDO_STEPS_MAX, UNDO_SHARE * self._all_steps):
            self._use_recorded_entries(disk)
            self._origin, self._taken = node.copy(), []
        assert self._tracker is not None
        self._all_steps += 1
        self._taken.append((event, env.now_ms, env.script, env.jumped_ms()))
        try:
            result = _run(self._tracker, event, env)
        except NodeError:
            return None
        return _without_other_patches(result, saved)

    def _use_recorded_entries(self, disk: Mapping[str, Any]) -> None:
        """Replace each of the node's logs by the same log on its disk.

        The entries that a rerun creates fill the gaps between the trace's events in memory, so
        copying a log of them is several times as slow (see `allocated_together`).
        """
        assert self._tracker is not None
        fields, saved = vars(self._tracker.node), self._tracker.saved
        for name in saved.keys() & disk.keys():
            own, log = fields[name], disk[name]
            is_log = type(own) is type(log) is tuple and is_immutable(log)
            if is_log and len(own) == len(log) == common_prefix_length(log, own):
                fields[name] = saved[name] = log

    def undo(self, node: Node) -> Node:
        """Return the node as it was before the latest call to `try_step`."""
        if not self.owns(node):
            return node
        assert self._origin is not None
        tracker, self._tracker = Tracker(self._origin.copy()), None
        with unobserved(), suppress(NodeError):  # a handler may depend on a global variable
            for event, now_ms, script, jumped_ms in self._taken[:-1]:
                _run(tracker, event, ScriptEnv(now_ms, script, jumped_ms))
        restored: Node = tracker.node.copy()
        return restored


def _is_large(node: Node) -> bool:
    return any(has_large_container(vars(node)[name]) for name in node._durable + node._volatile)


def _run(tracker: Tracker, event: Event, env: ScriptEnv) -> Step:
    if isinstance(event, Deliver):
        outbox = handle_event(tracker.node, event.src, event.msg, env, tracker)
    else:
        timer = event.timer if isinstance(event, Fire) else None
        outbox = handle_event(tracker.node, None, timer, env, tracker)
    return Step(tracker.node, tuple(as_effects(outbox)))


def _without_other_patches(result: Step, saved: Mapping[str, Any]) -> Step:
    """Replace each patch that isn't in the trace by the field's whole value, as `step` saves it."""
    node, effects = result
    if not effects or not isinstance(effects[0], Save):
        return result
    values = {
        name: copy_value(vars(node)[name])
        if type(change) is Patch and not equal(change, saved.get(name))
        else change
        for name, change in effects[0].values.items()
    }
    return Step(node, (Save(values), *effects[1:]))
