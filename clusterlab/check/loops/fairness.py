"""Finds the fair loops that miss a goal.

A run that goes on forever ends up in one strongly connected component of the graph. Fair coins
narrow that to an **end component** (de Alfaro, 1997): if a step recurs, so do all its outcomes, so
the run can repeat only those steps whose outcomes all stay inside.

A component is fair if its steps deliver every message that is in flight in it, and fire or reset
every timer. Such a duty lasts until a step ends it, so it is enough to look at the duties of one
state: any other duty must have ended by the time that the run is back there. A state without duties
is a dead end, which counts as a loop of no steps.
"""

from array import array
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import count
from typing import NamedTuple

from clusterlab.check.loops.graph import Action, Duty, Edge, Goal, GoalGraph
from clusterlab.check.search.moves import Move

_OUTSIDE, _NEW, _DONE = 0, 0, -1


class FairLoop(NamedTuple):
    """A loop in which every message arrives and every timer fires, but a goal isn't reached."""

    goal: Goal
    state: int
    """The state in which the loop begins and ends. It misses the goal."""
    moves: tuple[Move, ...]
    is_trap: bool
    """Whether the goal is out of reach from here, in whatever order the steps happen."""


class FairLoops:
    """The fair loops of one goal. With `timers=False`, those in which no timer fires."""

    def __init__(self, graph: GoalGraph, goal: int, *, timers: bool) -> None:
        self._graph = graph
        self._goal = graph.goals[goal]
        self._bit = 1 << goal
        self._timers = timers
        self._part = array("i", [_OUTSIDE]) * len(graph)
        """The part of the graph that each state is in. A loop stays within one part."""
        self._part_ids = count(2)
        self._position = array("i", [_NEW]) * len(graph)
        for state, missed in enumerate(graph.missed):
            # A goal that has to stay true is also violated by a loop in which it comes and goes.
            self._part[state] = graph.is_steady[state] and (
                bool(missed & self._bit) or self._goal.prop.stays
            )

    def nearest_first(self) -> Iterator[FairLoop]:
        """Yield a loop for each fair end component, starting with the shortest way in."""
        entries = []
        for component in self._end_components():
            missing = [state for state in component if self._graph.missed[state] & self._bit]
            if missing and self._is_fair(component):
                entries.append((min(missing), component))
        for state, component in sorted(entries):
            yield FairLoop(self._goal, state, self._loop_from(state), self._is_trap(component))

    def _stays_inside(self, state: int, action: Action) -> bool:
        part, own = self._part, self._part[state]
        return (self._timers or action[0].move.kind != "fire") and all(
            part[edge.target] == own and not edge.label.serves & self._bit for edge in action
        )

    def _edges(self, state: int) -> list[Edge]:
        actions = self._graph.actions(state)
        return [edge for action in actions if self._stays_inside(state, action) for edge in action]

    def _end_components(self) -> Iterator[Sequence[int]]:
        """Split the graph until no step of a part has an outcome that leaves it."""
        starts = bytearray(len(self._graph))
        for state in self._graph.loop_starts:
            starts[state] = self._part[state] != _OUTSIDE
        roots = (state for state, is_start in enumerate(starts) if is_start)
        parts = self._split(roots, starts)
        while parts:
            part = parts.pop()
            part_id = next(self._part_ids)
            for state in part:
                self._part[state], self._position[state] = part_id, _NEW
            is_whole = len(part) == 1 or not self._graph.has_choices
            pieces = [part] if is_whole else self._split(part, starts)
            if len(pieces) == 1 and len(pieces[0]) == len(part):
                yield part
            else:
                parts += pieces

    def _split(self, roots: Iterable[int], starts: bytearray) -> list[Sequence[int]]:
        """Return the strongly connected components that contain one of `starts`.

        This is the path-based algorithm (Gabow, 2000), with flat arrays in place of recursion.
        """
        position, components = self._position, list[Sequence[int]]()
        stack, boundaries, todo = array("i"), array("i"), array("i")
        for root in roots:
            todo.append(root)
            while todo:
                state = todo.pop()
                if state < 0:  # all successors of ~state are done
                    if boundaries[-1] == position[~state]:
                        first = boundaries.pop() - 1
                        component = stack[first:]
                        del stack[first:]
                        for member in component:
                            position[member] = _DONE
                        if any(starts[member] for member in component):
                            components.append(component)
                elif position[state] == _NEW:
                    stack.append(state)
                    position[state] = len(stack)
                    boundaries.append(len(stack))
                    todo.append(~state)
                    todo.extend(edge.target for edge in self._edges(state))
                elif position[state] != _DONE:
                    while boundaries[-1] > position[state]:
                        boundaries.pop()
        return components

    def _is_fair(self, component: Sequence[int]) -> bool:
        duties = self._graph.duties(component[0])
        for state in component:
            if not duties:
                break
            duties.difference_update(*(edge.label.duties for edge in self._edges(state)))
        return not duties

    def _is_trap(self, component: Sequence[int]) -> bool:
        graph = self._graph
        return not graph.has_failed_steps and all(
            graph.missed[state] & self._bit
            and all(self._stays_inside(state, action) for action in graph.actions(state))
            for state in component
        )

    def _loop_from(self, start: int) -> tuple[Move, ...]:
        """Go to the nearest step that ends a duty until none is left, and then back to `start`."""
        duties: set[Duty] = self._graph.duties(start)
        edges: list[Edge] = []
        state = start
        while duties or state != start:
            path = self._path_to(
                state,
                lambda edge: bool(duties & edge.label.duties) if duties else edge.target == start,
            )
            duties.difference_update(path[-1].label.duties)
            edges += path
            state = path[-1].target
        return tuple(edge.move for edge in edges)

    def _path_to(self, start: int, is_wanted: Callable[[Edge], bool]) -> list[Edge]:
        """Return a shortest path within the component that ends with a wanted edge."""
        parents, queue = {start: start}, deque([start])
        while True:
            state = queue.popleft()
            edges = self._edges(state)
            if path := [edge for edge in edges if is_wanted(edge)][:1]:
                break
            for edge in edges:
                if edge.target not in parents:
                    parents[edge.target] = state
                    queue.append(edge.target)
        while state != start:
            path.append(next(one for one in self._edges(parents[state]) if one.target == state))
            state = parents[state]
        return path[::-1]
