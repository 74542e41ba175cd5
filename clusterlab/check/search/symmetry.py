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
from typing import Any, NoReturn

from clusterlab.check.global_state import Envelope
from clusterlab.check.properties import Ghost, Property
from clusterlab.check.search.node_steps import LocalState, StepOutcome, StepTable, Trigger
from clusterlab.check.search.rows import LazyTable
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node, NodeId, restart, snake_case
from clusterlab.core.result import Violation
from clusterlab.core.values import ATOMIC_TYPES, canonical_key, rebuild
from clusterlab.core.values.copying import Copies
from clusterlab.core.values.shapes import SHAPES, constant_name

PERMUTATIONS_MAX = 720
"""The maximum number of permutations. A group of six nodes has 720."""

type SymmetryGroups = Sequence[NodeId] | Sequence[Sequence[NodeId]]

REMOVE_SYMMETRY_HINT = "or remove `symmetry`"


def rename_nodes(value: Any, names: Mapping[str, str]) -> Any:
    """Return a copy of the value with node names replaced according to `names`.

    >>> rename_nodes({"n1": ("n2", "x")}, {"n1": "n2", "n2": "n1"})
    {'n2': ('n1', 'x')}
    """
    try:
        return _renamed(value, names, {})
    except RecursionError:
        raise ScenarioError(
            f"`symmetry` can't rename the nodes in a {type(value).__name__} that contains itself. "
            "Check this model without `symmetry`."
        ) from None


def _renamed(value: Any, names: Mapping[str, str], copies: Copies) -> Any:
    kind = type(value)
    if kind is str:
        return names.get(value, value)
    is_constant = SHAPES[kind].name == "record" and constant_name(value)
    if kind in ATOMIC_TYPES or SHAPES[kind].name in ("function", "node") or is_constant:
        return value
    if id(value) not in copies:
        copies[id(value)] = value, rebuild(value, lambda part: _renamed(part, names, copies))
    return copies[id(value)][1]


class NodePermutations:
    """All permutations of the nodes within each group; the first is the identity."""

    def __init__(self, nodes: Sequence[Node], groups: SymmetryGroups) -> None:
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
        self.new_indexes = [
            tuple(self.index[names.get(node.id, node.id)] for node in nodes) for names in self.names
        ]
        """For each permutation, the new index of every node."""

    def non_identity(self) -> Iterator[tuple[int, dict[NodeId, NodeId], tuple[int, ...]]]:
        """Yield (number, new names, new indexes) for each permutation except the identity."""
        numbered = zip(range(len(self.names)), self.names, self.new_indexes, strict=True)
        return (permutation for permutation in numbered if permutation[0])

    def checked_ghost(self, ghost: Ghost, owner: str) -> Ghost:
        """Wrap a ghost variable so that an asymmetric update raises ScenarioError."""

        def fold(value: Any, node: NodeId, name: str, data: Any) -> Any:
            after = ghost.fold(value, node, name, data)
            for _, names, _ in self.non_identity():
                other = ghost.fold(
                    rename_nodes(value, names),
                    names.get(node, node),
                    name,
                    rename_nodes(data, names),
                )
                if canonical_key(other) != canonical_key(rename_nodes(after, names)):
                    raise ScenarioError(
                        f"The ghost variable of {owner} distinguishes {_describe_swap(names)}. "
                        f"After {node} notes {name}, its value is {after!r}, but with the nodes "
                        f"swapped it is {other!r}. Make it treat them the same way, "
                        f"{REMOVE_SYMMETRY_HINT}."
                    )
            return after

        return Ghost(ghost.initial, fold)

    def __str__(self) -> str:
        return "; ".join(", ".join(group) for group in self.groups)


def _check_groups(
    by_name: Mapping[NodeId, Node], groups: SymmetryGroups
) -> list[tuple[NodeId, ...]]:
    """Normalize `symmetry` to a list of groups, and raise ScenarioError if it is invalid."""
    if isinstance(groups, str):
        raise ScenarioError(f"symmetry={groups!r} is a string. Pass a tuple of node names instead.")
    normalized: list[tuple[NodeId, ...]] = [tuple(g) for g in groups if not isinstance(g, str)]
    if not normalized:
        normalized = [tuple(str(name) for name in groups)]
    all_names = [name for group in normalized for name in group]
    for name in all_names:
        check_name(name, by_name)
        if all_names.count(name) > 1:
            raise ScenarioError(
                f"`symmetry` lists {name} twice. List each node in at most one group."
            )
    for group in normalized:
        for name in group:
            first, other = by_name[group[0]], by_name[name]
            if type(first) is not type(other):
                raise ScenarioError(
                    f"{first} and {other} are not interchangeable, because they have different "
                    "classes. Put only nodes of the same class in a `symmetry` group."
                )
    if prod(factorial(len(group)) for group in normalized) > PERMUTATIONS_MAX:
        raise ScenarioError(
            f"symmetry={groups!r} has more than {PERMUTATIONS_MAX} permutations. List fewer nodes."
        )
    return normalized


def _describe_swap(names: Mapping[NodeId, NodeId]) -> str:
    moved = sorted(name for name in names if names[name] != name)
    return " from ".join(moved[:2]) if len(moved) == 2 else " and ".join(moved)


class SymmetricStepTable(StepTable):
    """A StepTable that verifies each step under every permutation of the nodes."""

    def __init__(
        self,
        nodes: Sequence[Node],
        *,
        permutations: NodePermutations,
        in_order: bool,
        crashes_after_broadcast: bool,
        properties: Sequence[Property] = (),
        **options: Any,
    ) -> None:
        super().__init__(nodes, properties=properties, **options)
        self.permutations = permutations
        self._in_order = in_order
        """Whether the network keeps the order of messages."""
        self.crashes_after_broadcast = crashes_after_broadcast
        """Whether to explore only the crash at the end of a broadcast (see the module docs)."""
        self.renamed_message = [
            LazyTable(partial(self._rename_message, names)) for names in permutations.names
        ]
        """Indexed by permutation and message ID: the ID of the renamed message."""
        self.renamed_state = [
            [LazyTable(partial(self._rename_state, i, names, index[i])) for i in range(len(nodes))]
            for names, index in zip(permutations.names, permutations.new_indexes, strict=True)
        ]
        """Indexed by permutation, node and local state: the ID of the renamed state."""
        self._verified: set[Any] = set()

    def _rename_message(self, names: Mapping[str, str], message_id: int) -> int:
        src, dst, msg = self.messages[message_id]
        return self.intern_message(
            Envelope(names.get(src, src), names.get(dst, dst), rename_nodes(msg, names))
        )

    def _rename_state(self, i: int, names: Mapping[str, str], j: int, local_id: int) -> int:
        old = self.states[i][local_id]
        saved = {name: rename_nodes(value, names) for name, value in old.node.state().items()}
        timers = frozenset(rename_nodes(timer, names) for timer in old.timers)
        return self.intern(
            j, LocalState(restart(self.initial_nodes[j], saved), timers, old.up, old.clock)
        )

    # --- methods called by the search ---

    def steps(self, i: int, local_id: int, trigger: Trigger) -> tuple[StepOutcome, ...]:
        """The outcomes of a step, checked with the nodes renamed."""
        outcomes = super().steps(i, local_id, trigger)
        self._verify_step(i, local_id, trigger, outcomes, super().steps, is_crash=False)
        return outcomes

    def crash_outcomes(self, i: int, local_id: int, trigger: Trigger) -> tuple[StepOutcome, ...]:
        """The outcomes of crashes during a step, checked with the nodes renamed."""
        outcomes = self._crash_outcomes(i, local_id, trigger)
        self._verify_step(i, local_id, trigger, outcomes, self._crash_outcomes, is_crash=True)
        return outcomes

    def after_crash(self, i: int, local_id: int) -> int:
        """The state after a crash, checked with the nodes renamed."""
        crashed = super().after_crash(i, local_id)
        if self._test_and_set_verified(i, local_id, "kill"):
            return crashed
        violation = self.crash_violation(i, local_id)
        for permutation, names, new_indexes in self.permutations.non_identity():
            j, other = new_indexes[i], self.renamed_state[permutation][i][local_id]
            if self.renamed_state[permutation][i][crashed] != super().after_crash(j, other):
                self._raise_asymmetry(i, j, names, "A crash", "the state on disk")
            if _property_name(violation) != _property_name(self.crash_violation(j, other)):
                self._raise_asymmetry(
                    i,
                    j,
                    names,
                    "A crash",
                    f"the result of {_property_name(violation or self.crash_violation(j, other))}",
                )
        return crashed

    def restart_outcomes(
        self, i: int, local_id: int, disk: str
    ) -> tuple[int, tuple[StepOutcome, ...]]:
        """The state and outcomes of a restart, checked with the nodes renamed."""
        before_start, outcomes = super().restart_outcomes(i, local_id, disk)
        if self._test_and_set_verified(i, local_id, disk):
            return before_start, outcomes
        for permutation, names, new_indexes in self.permutations.non_identity():
            j, other = new_indexes[i], self.renamed_state[permutation][i][local_id]
            if (
                self.renamed_state[permutation][i][before_start]
                != super().restart_outcomes(j, other, disk)[0]
            ):
                self._raise_asymmetry(i, j, names, "A restart", "the state after losing the disk")
        return before_start, outcomes

    # --- verification ---

    def _crash_outcomes(self, i: int, local_id: int, trigger: Trigger) -> tuple[StepOutcome, ...]:
        outcomes = super().crash_outcomes(i, local_id, trigger)
        if not self.crashes_after_broadcast:
            return outcomes
        after_full_step = [
            outcome._replace(local=super(SymmetricStepTable, self).after_crash(i, outcome.local))
            for outcome in super().steps(i, local_id, trigger)
            if outcome.violation is None
        ]
        distinct: list[StepOutcome] = []
        for outcome in reversed(outcomes):  # a longer prefix has sent more
            if not any(_subsumes(other, outcome) for other in (*after_full_step, *distinct)):
                distinct.append(outcome)
        return tuple(reversed(distinct))

    def _verify_step(
        self,
        i: int,
        local_id: int,
        trigger: Trigger,
        outcomes: Collection[StepOutcome],
        steps: Callable[[int, int, Trigger], Iterable[StepOutcome]],
        *,
        is_crash: bool,
    ) -> None:
        """Check that renaming the nodes before a step is equivalent to renaming its outcomes."""
        if self._test_and_set_verified(i, local_id, (trigger, is_crash)):
            return
        for permutation, names, new_indexes in self.permutations.non_identity():
            j = new_indexes[i]
            renamed_trigger: Trigger
            if isinstance(trigger, int):
                renamed_trigger = self.renamed_message[permutation][trigger]
            else:
                renamed_trigger = rename_nodes(trigger, names)
            expected = {self._outcome_key(i, outcome, permutation) for outcome in outcomes}
            actual = {
                self._outcome_key(j, outcome, 0)
                for outcome in steps(
                    j, self.renamed_state[permutation][i][local_id], renamed_trigger
                )
            }
            if expected != actual:
                subject = "the effect of a mid-step crash" if is_crash else "the result"
                self._raise_asymmetry(i, j, names, self._handler_name(trigger), subject)

    def _test_and_set_verified(self, i: int, local_id: int, case: Any) -> bool:
        """Mark this case as verified, and return whether it had been verified before."""
        before = len(self._verified)
        self._verified.add((i, local_id, case))
        return len(self._verified) == before

    def _outcome_key(self, i: int, outcome: StepOutcome, permutation: int) -> Any:
        """Return a comparable form of an outcome of node `i` under a permutation."""
        if outcome.violation is not None:
            return _property_name(outcome.violation)
        names, new_indexes = (
            self.permutations.names[permutation],
            self.permutations.new_indexes[permutation],
        )
        renamed_message = self.renamed_message[permutation]
        sends: dict[int, list[int]] = {}
        for j, message_id in outcome.sends:
            sends.setdefault(new_indexes[j], []).append(renamed_message[message_id])
        if not self._in_order:
            for sent in sends.values():
                sent.sort()
        return (
            self.renamed_state[permutation][i][outcome.local],
            frozenset((j, tuple(sent)) for j, sent in sends.items()),
            canonical_key(tuple(rename_nodes(note, names) for note in outcome.notes)),
        )

    def _handler_name(self, trigger: Trigger) -> str:
        if trigger is None:
            return "on_start"
        kind = type(self.messages[trigger].msg if isinstance(trigger, int) else trigger).__name__
        return f"on_{snake_case(kind)}"

    def _raise_asymmetry(
        self, i: int, j: int, names: Mapping[NodeId, NodeId], handler: str, subject: str
    ) -> NoReturn:
        kind = type(self.initial_nodes[i]).__name__
        advice = (
            "A crash during a broadcast reaches one node but not the other. Use network='set', "
            "which covers that case, or restrict `crashable` to other nodes"
            if subject == "the effect of a mid-step crash"
            else (
                "The code may compare or sort node names, or the nodes may be configured "
                "differently. Treat them the same way"
            )
        )
        raise ScenarioError(
            f"{handler} of {kind} distinguishes {_describe_swap(names)}: when they are swapped, "
            f"{subject} on {self.ids[i]} differs from that on {self.ids[j]}. {advice}, "
            f"{REMOVE_SYMMETRY_HINT}."
        )


def _property_name(violation: Violation | None) -> str | None:
    return None if violation is None else violation.property


def _subsumes(outcome: StepOutcome, other: StepOutcome) -> bool:
    """Return whether, in a set network, `outcome` allows every behavior that `other` allows."""
    return (
        outcome.local == other.local
        and outcome.violation == other.violation
        and set(outcome.sends) >= set(other.sends)
        and canonical_key(outcome.notes) == canonical_key(other.notes)
    )
