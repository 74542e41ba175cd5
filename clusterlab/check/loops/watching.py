"""Follows a world, and keeps track of the liveness goals that it has not reached."""

from collections import Counter
from collections.abc import Iterable, Sequence
from copy import copy
from typing import Any, NamedTuple, Self, override

from clusterlab.check.global_state import Envelope, GlobalState, NodeView, with_clocks
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import (
    FAULTS_STOPPED,
    Property,
    call_user_code,
    explain_violation,
    is_satisfied,
)
from clusterlab.check.serving import Served, describe_waiting
from clusterlab.check.step_notes import NOTE_EVENT_KINDS, as_note, step_ghosts
from clusterlab.core.faults import Restart
from clusterlab.core.node import WORLD, Message, Node, NodeId, RawEffect, restart
from clusterlab.sim.host import Host
from clusterlab.sim.observer import Observer
from clusterlab.sim.world import World


class StepKind(NamedTuple):
    """A step without its numbers, which may grow from one repetition of a loop to the next."""

    node: NodeId
    src: NodeId | None
    """The sender of a message, or None for a timer."""
    cls: type


class Goal(NamedTuple):
    """A liveness property, and for `served`, one node that waits."""

    prop: Property
    node: NodeId | None = None


def watchable(model: Model) -> list[Property]:
    """Return the liveness properties that need neither requests nor notes from the fuzzer."""
    return [
        prop
        for prop in model.properties
        if prop.kind == "eventually" and type(prop) in (Property, Served)
        if not step_ghosts([prop])
    ]


class GoalWatch(Observer):
    """Counts a world's steps from now on, and removes each goal from `unmet` once it is reached."""

    def __init__(self, world: World, faults: Faults, properties: Iterable[Property]) -> None:
        self._faults = faults
        self.steps = Counter[StepKind]()
        self._observe(world)
        properties = list(properties)
        self._ghosts = {prop.name: prop.ghost.initial for prop in properties if prop.ghost}
        self._next_event = 0
        self.unmet = [Goal(prop) for prop in properties if not isinstance(prop, Served)]
        self._fold_new_notes()
        self._fold(WORLD, FAULTS_STOPPED, None)
        self.unmet = [goal for goal in self.unmet if not self._is_reached(goal)]
        for prop in properties:
            if isinstance(prop, Served):
                self.unmet += [Goal(prop, node) for node in prop.waiting_nodes(self._state(prop))]

    def _observe(self, world: World) -> None:
        self._world = world
        self._nodes = {name: self._remains(host) for name, host in world.hosts.items()}
        self._views = {name: NodeView(node) for name, node in self._nodes.items()}
        self._up = frozenset(name for name, host in world.hosts.items() if host.alive)
        world.observers += (self,)

    def _remains(self, host: Host) -> Node:
        has_only_disk = not host.alive and self._faults.allows(Restart)
        return restart(host.node, host.disk.fields) if has_only_disk else host.node

    def copy_to(self, world: World) -> Self:
        """Return a watch that continues this one in a copy of its world."""
        new = copy(self)
        new.steps, new._ghosts = self.steps.copy(), dict(self._ghosts)
        new._observe(world)
        return new

    @override
    def after_step(
        self, host: Host, src: NodeId | None, m: Message | None, effects: Sequence[RawEffect]
    ) -> None:
        self.steps[StepKind(host.id, src, type(m))] += 1
        if self._ghosts and self._world.last_note_seq >= self._next_event:
            self._fold_new_notes()
        self.unmet = [
            goal
            for goal in self.unmet
            if goal.node not in (None, host.id) or not self._is_reached(goal, effects)
        ]

    def explain(self, goal: Goal) -> str:
        """Say what is missing for an unmet goal."""
        if goal.node is not None:
            return describe_waiting([goal.node])
        state = self._state(goal.prop)
        result = call_user_code(goal.prop.name, goal.prop.predicate, state)
        return explain_violation(goal.prop, result, state, self._nodes)

    def _is_reached(self, goal: Goal, effects: Sequence[RawEffect] = ()) -> bool:
        prop, state = goal.prop, self._state(goal.prop)
        if isinstance(prop, Served):
            return prop.is_served_by(effects) or goal.node not in prop.waiting_nodes(state)
        return is_satisfied(prop.name, call_user_code(prop.name, prop.predicate, state))

    def _state(self, prop: Property) -> GlobalState:
        def messages() -> tuple[Envelope, ...]:
            return tuple(
                Envelope(entry.channel.src, entry.host.id, entry.payload)
                for entry in self._world.undelivered()
                if entry.channel is not None and entry.channel.src != WORLD
                if prop.sees(entry.payload)
            )

        state = GlobalState(self._views, self._up, messages, self._ghosts.get(prop.name))
        return with_clocks(state, lambda _: int(self._world.now_ms))

    def _fold_new_notes(self) -> None:
        trace = self._world.trace
        begin, self._next_event = self._next_event, len(trace)
        for event in trace.rare_events(NOTE_EVENT_KINDS, begin) if self._ghosts else ():
            self._fold(event.node or WORLD, *as_note(event))

    def _fold(self, node: NodeId, name: str, data: Any) -> None:
        for prop, _ in self.unmet:
            if prop.ghost is not None:
                note = self._ghosts[prop.name], node, name, data
                self._ghosts[prop.name] = call_user_code(prop.name, prop.ghost.fold, *note)
