"""Exercises for lab 12: a merge function that makes replicas converge without losing writes."""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from itertools import combinations, product
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model, Nodes
from clusterlab.check.properties import PredicateResult, always, sometimes
from clusterlab.core.message import Message
from clusterlab.core.network import Network
from clusterlab.core.node import Node, NodeId
from clusterlab.core.spec import Put
from clusterlab.course.lab_12_cap.histories import QUIZ
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.searches import ModelCheck
from clusterlab.exercises.steps import ByHand, in_a_step
from clusterlab.protocols.client import Client
from clusterlab.protocols.convergent import ConvergentStore, Registers
from clusterlab.protocols.dynamo import Version
from clusterlab.protocols.dynamo.versions import descends, latest_versions
from clusterlab.replay.changes import abbreviate


def _version(value: str, client: NodeId, *vector: tuple[NodeId, int]) -> Version:
    return Version(value, (sum(count for _, count in vector), client, 1), vector)


HERE, THERE = _version("a", "c2", ("n1", 1)), _version("b", "c1", ("n2", 1))
TWIN = _version("a", "c3", ("n3", 1))
"""A write of the same value, made separately by another client."""
FOURTH = _version("", "c4", ("n4", 1))
"""A write of the empty string, which is a valid value."""
LATER = _version("c, after a and b", "c1", ("n1", 1), ("n2", 2))
NEWER = _version("d, after a", "c2", ("n1", 2))


UNSEEN = partial(latest_versions, order="vector")
"""A reference to `latest_versions` that keeps working while the exercise hides that function."""


@dataclass(frozen=True)
class Merged:
    """A test of the result of `merge` for two replica states."""

    says: str
    one: Registers
    other: Registers
    because: str = (
        "Versions with equal values are still distinct. Sort the keys by name and each key's "
        "versions by `tag`."
    )

    def problem(self, answer: Answer, *, settles: bool = True) -> str:  # noqa: ARG002 - Step protocol
        """Run the test. Return a description of the failure, or "" if the test passed."""
        found = in_a_step(answer("n1", members=("n1", "n2"))).merge(self.one, self.other)
        one, other = dict(self.one), dict(self.other)
        held = {key: (*one.get(key, ()), *other.get(key, ())) for key in sorted({*one, *other})}
        expected = tuple((key, UNSEEN(versions)) for key, versions in held.items())
        if found == expected:
            return ""
        setup = (
            f"when one replica has {_describe(self.one)} and the other has {_describe(self.other)}"
        )
        should, returned = _describe(expected), _describe(found)
        if should == returned:
            returned = f"the same data in a different structure: {abbreviate(found, exact=True)}"
        return f"{setup}, `merge` should return {should}, but it returns {returned}. {self.because}"


def _describe(registers: Any) -> str:
    """Format a state as `x=[a | b]`. A state with an unexpected structure is shown as its repr."""
    try:
        held = {
            key: " | ".join(version.value or "(empty)" for version in versions)
            for key, versions in registers
        }
    except (TypeError, ValueError, AttributeError):
        return abbreviate(registers, exact=True)
    return " ".join(f"{key}=[{values}]" for key, values in held.items()) or "nothing"


# --- model checking ------------------------------------------------------------------------------


def replicas_and_clients(answer: Answer) -> list[Node]:
    """Create two replicas of the learner's class, each with its own client."""
    clients = [Client(f"c{n}", servers=(f"n{n}",)) for n in (1, 2)]
    return [*answer.group(2), *clients]


def _stores(world: GlobalState) -> tuple[NodeView, ...]:
    return world.having("payload", "written")


def _converged(world: GlobalState) -> PredicateResult:
    if world.messages:
        return True
    one, other = _stores(world)
    return one.payload == other.payload or (
        f"no messages are in flight, but {one.id} holds {_values(one)} and {other.id} holds "
        f"{_values(other)}"
    )


CONVERGED = always("ReplicasConverge", _converged)
"""The replicas are equal once all messages have been delivered."""


def _kept(world: GlobalState) -> PredicateResult:
    for store in _stores(world):
        seen: dict[NodeId, int] = {}
        for _, versions in store.payload:
            for version in versions:
                if version.tag[0] != sum(count for _, count in version.vector):
                    return f"{store.id} holds a version that no client wrote: {version.value!r}"
                for node, count in version.vector:
                    seen[node] = max(count, seen.get(node, 0))
        if seen.get(store.id, 0) < store.written:
            return (
                f"{store.id} acknowledged its write number {store.written}, but its state "
                f"({_values(store)}) contains neither that write nor one that supersedes it"
            )
    return True


KEPT = always("NoWriteIsLost", _kept)
"""A replica keeps each write that it acknowledged until a later write supersedes it."""


def _overwritten(world: GlobalState) -> PredicateResult:
    for store in _stores(world):
        for key, versions in store.payload:
            for old in versions:
                for new in versions:
                    if old.vector != new.vector and descends(new.vector, old.vector):
                        return (
                            f"{store.id} still holds {old.value!r} for key {key!r}, although "
                            f"{new.value!r} superseded it"
                        )
    return True


NOTHING_COMES_BACK = always("NothingComesBack", _overwritten)
"""A superseded version is never stored alongside its successor."""

SIBLINGS = sometimes(
    "both replicas hold the concurrent writes as siblings",
    lambda world: all(
        any(len(versions) > 1 for _, versions in store.payload) for store in _stores(world)
    ),
)


def _values(store: NodeView) -> str:
    held = {key: [version.value for version in versions] for key, versions in store.payload}
    return ", ".join(f"{key}={values}" for key, values in held.items()) or "nothing"


WRITES: tuple[tuple[NodeId, Message], ...] = (
    ("c1", Put("x", 1)),
    ("c2", Put("x", 2)),
    ("c2", Put("x", 3)),
)


def siblings_model(nodes: Nodes) -> Model:
    """Return a model of concurrent writes, which must all be kept as siblings."""
    return Model(
        nodes,
        properties=(CONVERGED, KEPT, NOTHING_COMES_BACK, SIBLINGS),
        invoke=WRITES,
        bounds=Bounds(
            network="multiset",
            ticks=0,
            timers=dict.fromkeys(("AnswerOverdue", "GiveUp", "TryAgain", "GossipDue"), 0),
        ),
    )


def _every_pair() -> Iterator[Merged]:
    """Yield a test for every pair of states with concurrent versions of one or two keys."""
    every = sorted((HERE, THERE, TWIN, FOURTH, LATER, NEWER), key=lambda version: version.tag)
    sets = (some for size in range(5) for some in combinations(every, size))
    held = [some for some in sets if UNSEEN(some) == some]
    for mine, yours in product(held, held):
        for one, other in (
            (_held(x=mine), _held(x=yours)),
            (_held(x=mine, y=yours), _held(y=mine)),
            (_held(y=mine), _held(x=yours)),
        ):
            yield Merged(ALL_UNSEEN, one, other)


def _held(**keys: tuple[Version, ...]) -> Registers:
    return tuple((key, versions) for key, versions in sorted(keys.items()) if versions)


ALL_UNSEEN = "each key keeps every version that isn't superseded, sorted by tag"


def _write_cart(who: NodeId, serial: int) -> Put:
    return Put("cart", f"{who}:{serial}")


def _shared_cart(answer: Answer) -> Demo:
    """Create two of the learner's replicas, each with a client that writes to the same key."""
    clients = [
        Client(who, servers=(server,), workload=partial(_write_cart, who), every_ms=every_ms)
        for who, server, every_ms in (("west", "n1", 300), ("east", "n2", 470))
    ]
    return Demo(
        answer.group(2),
        clients=clients,
        network=Network(delay_ms=(10, 30)),
        invitation="Press the 1 | 1 button to partition the replicas, and watch their carts "
        "diverge. Then click both clients to stop them, and press Heal. Both replicas "
        "should end up with the same two siblings.",
    )


MERGE = Exercise(
    name="12/merge",
    base=ConvergentStore,
    writes=("merge",),
    hides=(latest_versions,),
    demo=_shared_cart,
    source="Shapiro, Preguiça, Baquero and Zawirski 2011; DeCandia et al. 2007, section 4.4",
    tries=(
        Merged(
            "a key that only the other replica has is added",
            (),
            _held(x=(THERE,)),
            "`mine`, `theirs` and the return value are all tuples of (key, versions) pairs, where "
            "`versions` is a tuple.",
        ),
        Merged(
            "a key that only this replica has is kept",
            _held(x=(HERE,)),
            _held(y=(THERE,)),
            "Iterate over the keys of both states.",
        ),
        Merged(
            "merging a state with itself changes nothing",
            _held(x=(HERE,)),
            _held(x=(HERE,)),
            "Messages can be duplicated, so `merge` must be idempotent. Note that `descends` "
            "returns True for two equal vectors.",
        ),
    ),
    looks=(
        ModelCheck(
            "every interleaving of two replicas and three writes",
            lambda answer: siblings_model(replicas_and_clients(answer)),
            no_progress_hint="Keep concurrent writes as siblings, so that a client can merge them "
            "later.",
        ),
        ByHand(ALL_UNSEEN, _every_pair),
    ),
)

EXERCISES = (QUIZ, MERGE)
