"""Evaluates properties in states, once for each combination of the fields that they read."""

from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import partial
from operator import getitem
from typing import Any

from clusterlab.check.global_state import Envelope, GlobalState, NodeView
from clusterlab.check.properties import Property, call, said, why
from clusterlab.check.search.rows import Cell, Fields, LazyTable
from clusterlab.check.search.tables import Tables
from clusterlab.core.errors import ScenarioError
from clusterlab.core.result import Violation
from clusterlab.core.values import freeze

ABSENT = "no such field"


def _numbered(key: Callable[[int], Hashable]) -> LazyTable[int, int]:
    """Return a table that assigns the same small integer to all fields with equal keys."""
    numbers: dict[Hashable, int] = {}
    return LazyTable(lambda field: numbers.setdefault(key(field), len(numbers)))


class CachedPredicate:
    """A predicate and its cached results.

    The predicate runs once for each combination of its inputs: the fields in `reads` (or the full
    state of every node, by default), the messages listed in `messages`, and its ghost variable. If
    a call of the predicate inspects undeclared messages, its result is not cached. Results from
    calls that didn't inspect messages are still safe to cache, because they depend only on the
    other inputs.
    """

    def __init__(self, tables: Tables, about: Property, ghost: int | None) -> None:
        self.about = about
        self.reads = None if about.reads is None else frozenset(about.reads)
        self.sees_messages = False
        self.ghost = ghost
        self._tables = tables
        self._answers: dict[Hashable, Any] = {}
        self._views: list[dict[int, NodeView]] = [{} for _ in tables.locals.ids]
        self._keys = [LazyTable(partial(self._fields, i)) for i in range(tables.nodes)]
        self.seen_of = [_numbered(partial(self._seen, i)) for i in range(tables.nodes)]
        """For each node, a map from a cell to an ID for the part that the predicate can see."""
        if ghost is not None:
            self.seen_of.append(_numbered(lambda gid: freeze(tables.ghost_values[gid][ghost])))

    def _seen(self, i: int, cid: int) -> Hashable:
        """Return a key for the part of a cell that is visible to the predicate."""
        cell = self._tables.cells[i][cid]
        key = self._keys[i][cell.local]
        if self.about.messages is None:
            return key
        return key, tuple(sorted(map(self._tables.locals.letter, self._visible_messages((cell,)))))

    def _fields(self, i: int, lid: int) -> Hashable:
        """Return a key for the part of a node that is visible to the predicate."""
        if self.reads is None:
            return lid
        local = self._tables.locals.states[i][lid]
        return (
            local.up,
            *(freeze(getattr(local.node, name, ABSENT)) for name in sorted(self.reads)),
        )

    def _visible_messages(self, cells: Sequence[Cell]) -> tuple[Envelope, ...]:
        """Return the messages that the predicate can see in the given inboxes."""
        in_flight = self._tables.mail(cells)
        wanted = self.about.messages
        if wanted is None:
            return in_flight
        return tuple(envelope for envelope in in_flight if type(envelope.msg).__name__ in wanted)

    def world(self, fields: Fields) -> GlobalState:
        """Build the `GlobalState` to pass to the predicate."""
        states = self._tables.locals.states
        views, up = {}, []
        for i, name in enumerate(self._tables.locals.ids):
            lid = self._tables.cells[i][fields[i]].local
            view = self._views[i].get(lid)
            if view is None:
                whose = f"Property {self.about.name}"
                view = NodeView(states[i][lid].node, self.reads, whose)
                self._views[i][lid] = view
            views[name] = view
            if states[i][lid].up:
                up.append(name)
        nodes, cells = self._tables.nodes, self._tables.cells
        ghosts = () if self.ghost is None else self._tables.ghost_values[fields[nodes]]
        return GlobalState(
            views,
            frozenset(up),
            lambda: self._visible_messages([cells[i][fields[i]] for i in range(nodes)]),
            None if self.ghost is None else ghosts[self.ghost],
        )

    def ask(self, fields: Fields) -> Any:
        """Evaluate the predicate in this state, or return the cached result."""
        key = tuple(map(getitem, self.seen_of, fields))
        answer = self._answers.get(key)
        if answer is not None:
            return answer
        world = self.world(fields)
        answer = call(self.about.name, self.about.predicate, world)
        said(self.about.name, answer)
        if world.looked_at_messages and self.about.messages is None:
            if self.reads is not None:
                raise ScenarioError(
                    f"Property {self.about.name} inspects messages, but declares only fields in "
                    "`reads`. Declare the message classes too, as in messages=('Accept', ...)."
                )
            self.sees_messages = True
        else:
            self._answers[key] = answer
        return answer

    def explanation(self, fields: Fields, answer: Any) -> str:
        """Explain why the predicate does not hold in this state."""
        tables = self._tables
        nodes = {
            name: tables.locals.states[i][tables.cells[i][fields[i]].local].node
            for i, name in enumerate(tables.locals.ids)
        }
        return why(self.about, answer, self.world(fields), nodes)


class PropertyEvaluator:
    """Evaluates all the predicates of a search.

    `quick[k]` maps field k of a state to an ID for the part that any predicate can see. States with
    the same IDs have the same results, so the search evaluates only new combinations.
    """

    def __init__(
        self,
        tables: Tables,
        properties: Sequence[Property],
        prune: Callable[[GlobalState], Any] | None,
        goal: Callable[[GlobalState], Any] | None,
    ) -> None:
        self._tables = tables
        ghosts = [prop for prop in properties if prop.ghost is not None]
        place = {prop.name: at for at, prop in enumerate(ghosts)}
        watches = [
            CachedPredicate(tables, prop, place.get(prop.name))
            for prop in properties
            if prop.kind in ("always", "sometimes")
        ]
        self.always = [watch for watch in watches if watch.about.kind == "always"]
        self.waiting = [watch for watch in watches if watch.about.kind == "sometimes"]
        self.reached: dict[str, int | None] = {watch.about.name: None for watch in self.waiting}
        self.prune = self._watch("`prune`", prune)
        self.goal = self._watch("`goal`", goal)
        all_watches = [*watches, *(w for w in (self.prune, self.goal) if w is not None)]
        self._all_watches = all_watches

        def seen(i: int, cid: int) -> Hashable:
            return tuple(watch.seen_of[i][cid] for watch in all_watches)

        self.quick = [_numbered(partial(seen, i)) for i in range(tables.nodes)]
        if ghosts:
            self.quick.append(LazyTable(lambda ghost: ghost))

    def _watch(
        self, name: str, predicate: Callable[[GlobalState], Any] | None
    ) -> CachedPredicate | None:
        if predicate is None:
            return None
        return CachedPredicate(self._tables, Property(name, "always", predicate), None)

    @property
    def sees_messages(self) -> bool:
        """Whether results can differ between states that have the same `quick` IDs."""
        return any(watch.sees_messages for watch in self._all_watches)

    def check_alike(self, fields: Fields, images: Iterable[Fields]) -> None:
        """Check that each predicate gives the same result for a state and its permutations."""
        answers = [watch.ask(fields) is True for watch in self._all_watches]
        for image in images:
            for watch, answer in zip(self._all_watches, answers, strict=True):
                if (watch.ask(image) is True) is not answer:
                    raise ScenarioError(
                        f"Property {watch.about.name} is not symmetric: its result changes when "
                        "the nodes in `symmetry` are swapped. Make it treat those nodes the same "
                        "way, or remove `symmetry`."
                    )

    def check(self, fields: Fields, depth: int) -> Violation | None:
        """The first property that does not hold in this state."""
        for watch in self.always:
            answer = watch.ask(fields)
            if answer is not True:
                return Violation(watch.about.name, watch.explanation(fields, answer))
        for watch in tuple(self.waiting):
            if watch.ask(fields) is True:
                self.reached[watch.about.name] = depth
                self.waiting.remove(watch)
        return None
