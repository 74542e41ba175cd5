"""Symmetry reduction, with a run-time check that the nodes really are interchangeable.

Sources: Ip and Dill, "Better Verification Through Symmetry", 1996; Clarke, Enders, Filkorn and Jha,
"Exploiting Symmetry in Temporal Logic Model Checking", 1996. In those papers, symmetry follows from
the syntax of the model (scalarsets). Our handlers are arbitrary Python, so we verify the symmetry
at run time instead. Every step is repeated under every permutation of the node names, and must
produce the correspondingly permuted result. Crashes, restarts, ghost variables and properties are
verified in the same way.

This check is exhaustive. Suppose that the search visits state s, and let s' = p(s) for a
permutation p. Each step from s' is the image under p of a step from s, because that was verified
when the step from s was computed. The states reachable from s' are therefore the images of those
reachable from s, and each property gives the same result in a state and its image. So one state per
orbit is enough. The argument doesn't depend on how values are renamed. We replace every string that
equals a node name. If the replacement misses something, such as a name inside a longer string, some
step will differ and the search will report the difference.

The order of sends in a broadcast breaks symmetry as a side effect, because a crash partway through
reaches the first receiver but not the last. A set network can lose any message, so a crash after
the last send covers all the same behavior, and the search explores only that case. The crash then
counts as a separate move, so the counterexample may be one move longer per crash. In other network
models, the search reports a crash during a broadcast as a symmetry error.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import permutations, product
from math import factorial, prod
from typing import Any, NoReturn, TypeAlias

from clusterlab.check.global_state import Envelope
from clusterlab.check.properties import Ghost, Property
from clusterlab.check.search.node_steps import Local, Outcome, StepTable, Trigger
from clusterlab.check.search.rows import LazyTable
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node, NodeId, restart, snake_case
from clusterlab.core.result import Violation
from clusterlab.core.values import ATOMIC_TYPES, freeze, rebuild
from clusterlab.core.values.shapes import SHAPES, constant_name

WAYS_MAX = 720
"""The maximum number of permutations. A group of six nodes has 720."""

Groups: TypeAlias = "Sequence[NodeId] | Sequence[Sequence[NodeId]]"

LEAVE_IT = "or remove `symmetry`"


def renamed(value: Any, names: Mapping[str, str]) -> Any:
    """Return a copy of the value with node names replaced according to `names`.

    >>> renamed({"n1": ("n2", "x")}, {"n1": "n2", "n2": "n1"})
    {'n2': ('n1', 'x')}
    """
    kind = type(value)
    if kind is str:
        return names.get(value, value)
    is_constant = SHAPES[kind].name == "record" and constant_name(value)
    if kind in ATOMIC_TYPES or SHAPES[kind].name in ("function", "node") or is_constant:
        return value
    return rebuild(value, lambda part: renamed(part, names))


class Renaming:
    """All permutations of the nodes within each group; the first is the identity."""

    def __init__(self, nodes: Sequence[Node], groups: Groups) -> None:
        by_name = {node.id: node for node in nodes}
        self.groups = _check_groups(by_name, groups)
        self.index = {node.id: i for i, node in enumerate(nodes)}
        self.members = tuple(tuple(self.index[name] for name in group) for group in self.groups)
        self.names: list[dict[NodeId, NodeId]] = [
            {
                old: new
                for group, order in zip(self.groups, orders, strict=True)
                for old, new in zip(group, order, strict=True)
            }
            for orders in product(*(permutations(group) for group in self.groups))
        ]
        self.places = [
            tuple(self.index[names.get(node.id, node.id)] for node in nodes) for names in self.names
        ]
        """For each permutation, the new index of every node."""

    def ways(self) -> Iterator[tuple[int, dict[NodeId, NodeId], tuple[int, ...]]]:
        """Yield (number, new names, new indexes) for each permutation except the identity."""
        everything = zip(range(len(self.names)), self.names, self.places, strict=True)
        return (way for way in everything if way[0])

    def checked(self, ghost: Ghost, owner: str) -> Ghost:
        """Wrap a ghost variable so that an asymmetric update raises ScenarioError."""

        def fold(value: Any, node: NodeId, name: str, data: Any) -> Any:
            after = ghost.fold(value, node, name, data)
            for _, names, _ in self.ways():
                other = ghost.fold(
                    renamed(value, names), names.get(node, node), name, renamed(data, names)
                )
                if freeze(other) != freeze(renamed(after, names)):
                    raise ScenarioError(
                        f"The ghost variable of {owner} distinguishes {_pair(names)}. After "
                        f"{node} notes {name}, its value is {after!r}, but with the nodes swapped "
                        f"it is {other!r}. Make it treat them the same way, {LEAVE_IT}."
                    )
            return after

        return Ghost(ghost.initial, fold)

    def __str__(self) -> str:
        return "; ".join(", ".join(group) for group in self.groups)


def _check_groups(by_name: Mapping[NodeId, Node], groups: Groups) -> list[tuple[NodeId, ...]]:
    """Normalize `symmetry` to a list of groups, and raise ScenarioError if it is invalid."""
    if isinstance(groups, str):
        raise ScenarioError(f"symmetry={groups!r} is a string. Pass a tuple of node names instead.")
    found: list[tuple[NodeId, ...]] = [tuple(g) for g in groups if not isinstance(g, str)]
    if not found:
        found = [tuple(str(name) for name in groups)]
    everyone = [name for group in found for name in group]
    for name in everyone:
        check_name(name, by_name)
        if everyone.count(name) > 1:
            raise ScenarioError(
                f"`symmetry` lists {name} twice. List each node in at most one group."
            )
    for group in found:
        for name in group:
            one, other = by_name[group[0]], by_name[name]
            if type(one) is not type(other):
                raise ScenarioError(
                    f"{one} and {other} are not interchangeable, because they have different "
                    "classes. Put only nodes of the same class in a `symmetry` group."
                )
    if prod(factorial(len(group)) for group in found) > WAYS_MAX:
        raise ScenarioError(
            f"symmetry={groups!r} has more than {WAYS_MAX} permutations. List fewer nodes."
        )
    return found


def _pair(names: Mapping[NodeId, NodeId]) -> str:
    moved = sorted(name for name in names if names[name] != name)
    return " from ".join(moved[:2]) if len(moved) == 2 else " and ".join(moved)


class AlikeLocals(StepTable):
    """A StepTable that verifies each step under every permutation of the nodes."""

    def __init__(
        self,
        nodes: Sequence[Node],
        *,
        renaming: Renaming,
        in_order: bool,
        last_deaths: bool,
        properties: Sequence[Property] = (),
        **options: Any,
    ) -> None:
        super().__init__(nodes, properties=properties, **options)
        self.renaming = renaming
        self._in_order = in_order
        """Whether the network keeps the order of messages."""
        self.last_deaths = last_deaths
        """Whether to explore only the crash at the end of a broadcast (see the module docs)."""
        self.letter_at = [LazyTable(partial(self._letter, names)) for names in renaming.names]
        """Indexed by permutation and message ID: the ID of the renamed message."""
        self.local_at = [
            [LazyTable(partial(self._local, i, names, at[i])) for i in range(len(nodes))]
            for names, at in zip(renaming.names, renaming.places, strict=True)
        ]
        """Indexed by permutation, node and local state: the ID of the renamed state."""
        self._tried: set[Any] = set()

    def _letter(self, names: Mapping[str, str], letter: int) -> int:
        src, dst, msg = self.letters[letter]
        return self.letter(Envelope(names.get(src, src), names.get(dst, dst), renamed(msg, names)))

    def _local(self, i: int, names: Mapping[str, str], j: int, lid: int) -> int:
        old = self.states[i][lid]
        saved = {name: renamed(value, names) for name, value in old.node.state().items()}
        timers = frozenset(renamed(timer, names) for timer in old.timers)
        return self.intern(j, Local(restart(self.bare[j], saved), timers, old.up, old.clock))

    # --- methods called by the search ---

    def steps(self, i: int, lid: int, trigger: Trigger) -> tuple[Outcome, ...]:
        """The outcomes of a step, checked with the nodes renamed."""
        outcomes = super().steps(i, lid, trigger)
        self._try(i, lid, trigger, outcomes, super().steps, dies=False)
        return outcomes

    def deaths(self, i: int, lid: int, trigger: Trigger) -> tuple[Outcome, ...]:
        """The outcomes of crashes during a step, checked with the nodes renamed."""
        outcomes = self._deaths(i, lid, trigger)
        self._try(i, lid, trigger, outcomes, self._deaths, dies=True)
        return outcomes

    def killed(self, i: int, lid: int) -> int:
        """The state after a crash, checked with the nodes renamed."""
        dead = super().killed(i, lid)
        if self._is_tried(i, lid, "kill"):
            return dead
        wrong = self.died(i, lid)
        for way, names, places in self.renaming.ways():
            j, other = places[i], self.local_at[way][i][lid]
            if self.local_at[way][i][dead] != super().killed(j, other):
                self._differ(i, j, names, "A crash", "the state on disk")
            if _name(wrong) != _name(self.died(j, other)):
                self._differ(
                    i, j, names, "A crash", f"the result of {_name(wrong or self.died(j, other))}"
                )
        return dead

    def reborn(self, i: int, lid: int, disk: str) -> tuple[int, tuple[Outcome, ...]]:
        """The state and outcomes of a restart, checked with the nodes renamed."""
        empty, outcomes = super().reborn(i, lid, disk)
        if self._is_tried(i, lid, disk):
            return empty, outcomes
        for way, names, places in self.renaming.ways():
            j, other = places[i], self.local_at[way][i][lid]
            if self.local_at[way][i][empty] != super().reborn(j, other, disk)[0]:
                self._differ(i, j, names, "A restart", "the state after losing the disk")
        return empty, outcomes

    # --- verification ---

    def _deaths(self, i: int, lid: int, trigger: Trigger) -> tuple[Outcome, ...]:
        outcomes = super().deaths(i, lid, trigger)
        if not self.last_deaths:
            return outcomes
        whole = [
            outcome._replace(local=super(AlikeLocals, self).killed(i, outcome.local))
            for outcome in super().steps(i, lid, trigger)
            if outcome.wrong is None
        ]
        kept: list[Outcome] = []
        for outcome in reversed(outcomes):  # a longer prefix has sent more
            if not any(_covers(other, outcome) for other in (*whole, *kept)):
                kept.append(outcome)
        return tuple(reversed(kept))

    def _try(
        self,
        i: int,
        lid: int,
        trigger: Trigger,
        outcomes: Collection[Outcome],
        steps: Callable[[int, int, Trigger], Iterable[Outcome]],
        *,
        dies: bool,
    ) -> None:
        """Check that renaming the nodes before a step is equivalent to renaming its outcomes."""
        if self._is_tried(i, lid, (trigger, dies)):
            return
        for way, names, places in self.renaming.ways():
            j = places[i]
            again: Trigger
            if isinstance(trigger, int):
                again = self.letter_at[way][trigger]
            else:
                again = renamed(trigger, names)
            expected = {self._shape(i, outcome, way) for outcome in outcomes}
            found = {
                self._shape(j, outcome, 0)
                for outcome in steps(j, self.local_at[way][i][lid], again)
            }
            if expected != found:
                what = "the effect of a mid-step crash" if dies else "the result"
                self._differ(i, j, names, self._handler(trigger), what)

    def _is_tried(self, i: int, lid: int, what: Any) -> bool:
        """Mark this case as verified, and return whether it had been verified before."""
        before = len(self._tried)
        self._tried.add((i, lid, what))
        return len(self._tried) == before

    def _shape(self, i: int, outcome: Outcome, way: int) -> Any:
        """Return a comparable form of an outcome of node `i` under a permutation."""
        if outcome.wrong is not None:
            return _name(outcome.wrong)
        names, places = self.renaming.names[way], self.renaming.places[way]
        letters = self.letter_at[way]
        sends: dict[int, list[int]] = {}
        for j, letter in outcome.sends:
            sends.setdefault(places[j], []).append(letters[letter])
        if not self._in_order:
            for sent in sends.values():
                sent.sort()
        return (
            self.local_at[way][i][outcome.local],
            frozenset((j, tuple(sent)) for j, sent in sends.items()),
            freeze(tuple(renamed(note, names) for note in outcome.notes)),
        )

    def _handler(self, trigger: Trigger) -> str:
        if trigger is None:
            return "on_start"
        kind = type(self.letters[trigger].msg if isinstance(trigger, int) else trigger).__name__
        return f"on_{snake_case(kind)}"

    def _differ(
        self, i: int, j: int, names: Mapping[NodeId, NodeId], handler: str, what: str
    ) -> NoReturn:
        kind = type(self.bare[i]).__name__
        advice = (
            "A crash during a broadcast reaches one node but not the other. Use network='set', "
            "which covers that case, or restrict `crashable` to other nodes"
            if what == "the effect of a mid-step crash"
            else (
                "The code may compare or sort node names, or the nodes may be configured "
                "differently. Treat them the same way"
            )
        )
        raise ScenarioError(
            f"{handler} of {kind} distinguishes {_pair(names)}: when they are swapped, {what} on "
            f"{self.ids[i]} differs from that on {self.ids[j]}. {advice}, {LEAVE_IT}."
        )


def _name(wrong: Violation | None) -> str | None:
    return None if wrong is None else wrong.property


def _covers(one: Outcome, other: Outcome) -> bool:
    """Return whether, in a set network, `one` allows every behavior that `other` allows."""
    return (
        one.local == other.local
        and one.wrong == other.wrong
        and set(one.sends) >= set(other.sends)
        and freeze(one.notes) == freeze(other.notes)
    )
