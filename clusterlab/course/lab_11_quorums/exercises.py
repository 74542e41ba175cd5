"""Exercises for lab 11: a quorum coordinator, read repair, and siblings."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import combinations, permutations, product
from typing import Any, NamedTuple

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.clients import (
    BOTH_OPERATIONS_ANSWERED,
    HISTORY,
    history,
    linearizable,
)
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, always, sometimes
from clusterlab.core.network import Network
from clusterlab.core.node import Node, NodeId
from clusterlab.core.spec import Get, KeyValue, Put
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise, ExerciseCheck
from clusterlab.exercises.searches import ModelCheck
from clusterlab.exercises.unit_tests import GeneratedTests, MethodTest
from clusterlab.experiments.cap.models import (
    HALF_WRITTEN,
    QUORUM_BOUNDS,
    WRITE_THEN_READ,
    no_timers,
    one_reader,
    read_starts_early,
    reads_are_out_of_order,
    two_readers,
)
from clusterlab.protocols.client import Client
from clusterlab.protocols.dynamo.contexts import ContextStore, Shopper, merge_carts
from clusterlab.protocols.dynamo.coordinator import NO_VERSION, Coordinator, ReadRepair
from clusterlab.protocols.dynamo.versions import Version, descends, latest_versions

REPLICAS = ("n1", "n2", "n3")
REPLY_ORDER = ("n2", "n3", "n1", "n10", "n4")
"""The order in which replicas first reply. It is deliberately not sorted by name."""


def _server(r: int = 2, w: int = 2, n: int = 3) -> Callable[[Answer], Node]:
    """Return a factory for a coordinator that isn't one of the replicas."""
    return lambda answer: answer("n0", members=("n0", *sorted(REPLY_ORDER[:n])), n=n, r=r, w=w)


class WithQuorumSizes(NamedTuple):
    """The learner's class with fixed quorum sizes, for models that create servers with `group`."""

    answer: Answer
    r: int
    w: int

    def group(self, size: int) -> list[Node]:
        """Create `size` servers with these quorum sizes."""
        return [*self.answer.group(size, r=self.r, w=self.w)]


class AnyOrder(tuple[Any, ...]):
    """A tuple that equals any collection with the same items, in any order."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        try:
            return self._matches([*other])  # type: ignore[misc]  # TypeError is handled
        except TypeError:
            return False

    def _matches(self, items: list[Any]) -> bool:
        return {*self} == {*items}

    __hash__ = tuple.__hash__


class EachOnce(AnyOrder):
    """Like `AnyOrder`, but the collection must not repeat an item."""

    __slots__ = ()

    def _matches(self, items: list[Any]) -> bool:
        return len(items) == len(self) and super()._matches(items)


# --- the coordinator -----------------------------------------------------------------------------

OLD, NEW = Version("b", (1, "c1", 1)), Version("a", (2, "c2", 1))
RIVAL, AGAIN = Version("c", (2, "c1", 2)), Version("d", (2, "c2", 2))
"""Versions that are concurrent with NEW.

Their counters equal NEW's, so the rest of the tag breaks the tie.
"""


EMPTIED = Version("", (10, "c1", 3))
"""The newest version. Its value is falsy, and as a string, its counter is below NEW's."""


def _newest_test(
    r: int, *answers: tuple[NodeId, Version], n: int = 3, explanation: str = ""
) -> MethodTest:
    return MethodTest(
        "a read returns the newest version among the replies from r replicas",
        _server(r, min(2, n), n),
        "newest_version",
        (answers,),
        explanation
        or (
            f"The number of distinct replicas that replied is {len(dict(answers))}, and `self.r` "
            f"is {r}."
        ),
        f"a read waits for {r} of {n} replicas",
    )


def _arrivals(enough: int, n: int = 3) -> Iterator[tuple[NodeId, ...]]:
    """Yield every order in which replies, including duplicates, can arrive until there is a quorum.

    Orders that differ only in the replicas' names are skipped, because callers try every assignment
    of versions to replicas.
    """
    for length in range(1, 5):
        for replicas in product(REPLY_ORDER[:n], repeat=length):
            first = tuple(dict.fromkeys(replicas))
            if first == REPLY_ORDER[: len(first)] and len({*replicas[:-1]}) < enough:
                yield replicas


SIZES = ((2, 3), (3, 3), (1, 1), (2, 2), (2, 4), (3, 4), (4, 5))
"""Pairs of a quorum size and a number of replicas."""


def _every_answer() -> Iterator[MethodTest]:
    """Yield a test for every order of replies from replicas that hold different versions."""
    held = (
        (OLD, NEW, RIVAL),
        (NO_VERSION, NEW, AGAIN),
        (OLD, OLD, NEW),
        (NO_VERSION, NO_VERSION, EMPTIED),
    )
    for r in (2, 1, 3):
        for versions in dict.fromkeys(order for some in held for order in permutations(some)):
            has = dict(zip(REPLICAS, versions, strict=True))
            for order in _arrivals(r):
                yield _newest_test(r, *((replica, has[replica]) for replica in order))
    for r, n in SIZES:
        first, *others = REPLY_ORDER[:r]
        # A replica may store a write between its replies to a request and to that request's
        # duplicate. Either reply may count, so the last replica has a version newer than both.
        for versions in permutations((OLD, NEW)):
            replies = [(first, version) for version in versions[: 2 if others else 1]]
            replies += [(replica, EMPTIED if replica == others[-1] else OLD) for replica in others]
            for count in range(1, len(replies) + 1):
                yield _newest_test(r, *replies[:count], n=n)


def _write_quorum_test(w: int, *replicas: NodeId, n: int = 3) -> MethodTest:
    return MethodTest(
        "a write is acknowledged when w replicas have it",
        _server(min(2, n), w, n),
        "has_write_quorum",
        (replicas,),
        f"The number of distinct replicas that have the write is {len(set(replicas))}, and "
        f"`self.w` is {w}.",
        f"a write waits for {w} of {n} replicas",
    )


def _every_confirmation() -> Iterator[MethodTest]:
    for w, n in (*SIZES, (1, 3)):
        for replicas in _arrivals(w, n):
            yield _write_quorum_test(w, *replicas, n=n)


def _write_then_read(r: int, w: int) -> ExerciseCheck:
    return ModelCheck(
        f"every interleaving of a write and a later read, with N=2, R={r} and W={w}",
        lambda answer: Model(
            one_reader(WithQuorumSizes(answer, r, w)),
            properties=(linearizable(KeyValue()), BOTH_OPERATIONS_ANSWERED),
            invoke=WRITE_THEN_READ,
            bounds=replace(QUORUM_BOUNDS, prune=read_starts_early, duplicates=1),
        ),
        no_progress_hint="Reads and writes must complete once a quorum of replicas has replied.",
    )


def _client(workload: Callable[[int], Get | Put]) -> Client:
    return Client("c1", servers=REPLICAS, workload=workload, every_ms=150, retry_ms=300)


def _writes_and_reads(answer: Answer) -> Demo:
    """Create three of the learner's servers, and a client that alternates writes and reads."""
    return Demo(
        answer.group(3),
        clients=[_client(lambda n: Put("x", n) if n % 2 else Get("x"))],
        network=Network(delay_ms=(10, 30)),
        invitation="Crash one server: the value of x should keep growing. Crash a second one, "
        "and your coordinator should stop acknowledging writes until you restart "
        "either of them.",
    )


COORDINATOR = Exercise(
    name="11/coordinator",
    base=Coordinator,
    methods=("newest_version", "has_write_quorum"),
    demo=_writes_and_reads,
    source="Gifford 1979",
    tests=(
        _newest_test(2, ("n1", OLD)),
        _newest_test(
            2, ("n1", OLD), ("n2", NEW), explanation="The version with the higher `tag` is newer."
        ),
        _write_quorum_test(2, "n1", "n3"),
    ),
    checks=(
        _write_then_read(2, 1),
        _write_then_read(1, 2),
        GeneratedTests("reordered and duplicate read replies are handled", _every_answer),
        GeneratedTests("reordered and duplicate acknowledgments are handled", _every_confirmation),
    ),
)

# --- read repair ---------------------------------------------------------------------------------


def _stale_replicas_test(*replies: Version | None) -> MethodTest:
    answers = dict(zip(REPLICAS, replies, strict=True))
    newest = max((version for version in replies if version), key=lambda version: version.tag)
    missing = AnyOrder(replica for replica, version in answers.items() if version != newest)
    return MethodTest(
        "every replica that isn't known to have the newest version is repaired",
        _server(),
        "stale_replicas",
        (newest._replace(), answers),  # an equal copy, to catch comparisons with `is`
        "None means that the replica hasn't replied, so it may be stale.",
        "a read has collected its replies",
        missing,
    )


def _stale_replicas_tests() -> Iterator[MethodTest]:
    twin = Version(NEW.value, (3, "c1", 3))  # a later write of the same value
    for replies in product((None, OLD, NEW, twin, EMPTIED, NO_VERSION), repeat=len(REPLICAS)):
        if any(version not in (None, NO_VERSION) for version in replies):
            yield _stale_replicas_test(*replies)


def _may_finish_read_test(r: int, w: int, n: int, *replicas: NodeId) -> MethodTest:
    return MethodTest(
        "a read completes only when later reads are guaranteed to see the version that it returns",
        _server(r, w, n),
        "may_finish_read",
        (replicas,),
        "Later reads are guaranteed to see the version once a write quorum has it.",
        f"the store has N={n}, R={r} and W={w}",
    )


def _may_finish_read_tests() -> Iterator[MethodTest]:
    # When R + W = N + 1, W is also the smallest number of replicas that overlaps every read quorum.
    for r, w, n in ((2, 2, 3), (1, 3, 3), (3, 1, 3), (3, 3, 5), (4, 2, 5), (2, 4, 5)):
        for replicas in _arrivals(w, n):
            yield _may_finish_read_test(r, w, n, *replicas)


def _mostly_reads(answer: Answer) -> Demo:
    """Create three of the learner's servers, and a client that rarely writes."""
    return Demo(
        answer.group(3),
        clients=[_client(lambda n: Put("x", n) if n % 6 == 1 else Get("x"))],
        network=Network(delay_ms=(10, 30)),
        invitation="The client writes once and then reads five times. Crash a server until it "
        "has missed a write, and restart it. Your read repair should update its value "
        "without waiting for the next write.",
    )


READ_REPAIR = Exercise(
    name="11/read-repair",
    base=ReadRepair,
    methods=("stale_replicas", "may_finish_read"),
    demo=_mostly_reads,
    source="Attiya, Bar-Noy and Dolev 1995; Cassandra manual, Read repair",
    tests=(_stale_replicas_test(NEW, OLD, None),),
    checks=(
        ModelCheck(
            "every interleaving of two consecutive reads while a write is in flight",
            lambda answer: Model(
                two_readers(WithQuorumSizes(answer, r=1, w=2)),
                properties=(
                    linearizable(KeyValue()),
                    sometimes(
                        "both reads complete",
                        lambda state: (
                            len(
                                [op for op in history(state.ghost).ok() if isinstance(op.call, Get)]
                            )
                            == 2
                        ),
                        ghost=HISTORY,
                        reads=(),
                    ),
                ),
                invoke=(*WRITE_THEN_READ, ("c3", Get("x"))),
                bounds=replace(QUORUM_BOUNDS, after=HALF_WRITTEN, prune=reads_are_out_of_order),
            ),
            no_progress_hint="A read must eventually complete. Which replicas need the newest "
            "version, and how many must have it?",
        ),
        GeneratedTests(
            "every replica that isn't known to have the newest version is repaired",
            _stale_replicas_tests,
        ),
        GeneratedTests(
            "a read completes only when later reads are guaranteed to see the version that it "
            "returns",
            _may_finish_read_tests,
        ),
    ),
)

# --- siblings -------------------------------------------------------------------------------------


def _cart(value: str, **seen: int) -> Version:
    vector = tuple(sorted(seen.items()))
    return Version(value, (sum(seen.values()), vector[0][0], vector[0][1]), vector)


CARTS = (
    _cart("pen", ann=1),
    _cart("ink", bob=1),
    _cart("pen", cat=1),
    _cart("pen, nib", ann=2),
    _cart("pen, ink", ann=1, bob=2),
    _cart("pen, ink, nib", ann=3, bob=1),
    _cart("", ann=10),
)
"""Versions of a cart. Two of them have the same contents but come from different writes.

The last one has been emptied. As a string, its counter is below Ann's earlier ones.
"""


def _supersedes(first: Version, second: Version) -> bool:
    return descends(first.vector, second.vector)


def _siblings() -> list[tuple[Version, ...]]:
    """Return every set of up to three mutually concurrent versions."""
    sets = (some for size in range(4) for some in combinations(CARTS, size))
    return [some for some in sets if len(latest_versions(some, "vector")) == len(some)]


def _add_version_test(here: tuple[Version, ...], new: Version) -> MethodTest:
    if any(_supersedes(stored, new) for stored in here):
        explanation = (
            "A stored version descends from the incoming version, so the message must be delayed "
            "or duplicated."
        )
    elif any(_supersedes(new, stored) for stored in here):
        explanation = "The new version replaces only the versions that it descends from."
    else:
        explanation = "The versions are all concurrent, so all are kept as siblings."
    return MethodTest(
        "a new version replaces its ancestors, and concurrent versions are kept",
        _server(),
        "add_version",
        (here, new),
        explanation,
        "a new version arrives",
        EachOnce(dict.fromkeys(latest_versions((*here, new), "vector"))),
    )


def _every_arrival() -> Iterator[MethodTest]:
    for here, new in product(_siblings(), CARTS):
        yield _add_version_test(here, new)


def _context_test(versions: tuple[Version, ...]) -> MethodTest:
    return MethodTest(
        "the context covers every version that was read",
        _server(),
        "causal_context",
        (versions,),
        "The context holds the highest counter for each writer.",
        "a client reads the cart",
    )


def _every_read() -> Iterator[MethodTest]:
    for versions in _siblings():
        yield _context_test(versions)
        yield _context_test(versions[::-1])


def one_cart(answer: Answer, *names: NodeId) -> list[Node]:
    """Create one server, and clients that all write to the same cart."""
    shoppers = [Shopper(name, servers=("n1",)) for name in names]
    return [*answer.group(1, r=1, w=1, read_repair=False), *shoppers]


def _carts(state: GlobalState) -> tuple[Version, ...]:
    (server,) = state.having("versions", "jobs")
    versions: tuple[Version, ...] = server.versions.get("cart", ())
    return versions


def _no_item_is_lost(state: GlobalState) -> PredicateResult:
    items = merge_carts(version.value for version in _carts(state))
    for op in history(state.ghost).ok():
        if isinstance(op.call, Put) and op.call.value not in items:
            return (
                f"{op.client}'s write of {op.call.value!r} was acknowledged, but the cart contains "
                f"{' and '.join(items) or 'nothing'}"
            )
    return True


def _no_version_returns(state: GlobalState) -> PredicateResult:
    for old, new in product(_carts(state), repeat=2):
        if old.vector != new.vector and _supersedes(new, old):
            carts = [f"the cart with {' and '.join(version.value)}" for version in (old, new)]
            return f"{carts[0]} is still stored, although {carts[1]} superseded it"
    return True


NOTHING_IS_LOST = always("NothingIsLost", _no_item_is_lost, ghost=HISTORY)
"""Every acknowledged item is in at least one sibling."""
NOTHING_COMES_BACK = always("NothingComesBack", _no_version_returns)
"""No superseded version is still stored."""
TWO_SIBLINGS = sometimes("the cart has two siblings", lambda state: len(_carts(state)) == 2)
SIBLINGS_MERGED = sometimes(
    "one merged cart replaces the siblings",
    lambda state: [len(version.value) for version in _carts(state)] == [3],
)

CART_BOUNDS = Bounds(network="multiset", timers=no_timers(), ticks=0)
PEN, INK, NIB = (Put("cart", item) for item in ("pen", "ink", "nib"))


def _adds_items(name: NodeId) -> Callable[[int], Put]:
    """Return a workload that adds items such as `a1`, of which there are at most 20."""
    return lambda serial: Put("cart", f"{name[0]}{serial % 20}")


def _two_shoppers(answer: Answer) -> Demo:
    """Create three of the learner's servers, and two clients that share a cart."""
    shoppers = [
        Shopper(name, servers=(server,), workload=_adds_items(name), every_ms=(100, 400))
        for name, server in (("ann", "n1"), ("bob", "n2"))
    ]
    return Demo(
        answer.group(3),
        clients=shoppers,
        network=Network(delay_ms=(10, 30)),
        invitation="Ann and Bob are adding items to one cart. When their writes are concurrent, "
        "a server briefly holds two carts, until the next write merges them. Crash "
        "and restart n3: no item should disappear from the cart.",
    )


SIBLINGS = Exercise(
    name="11/siblings",
    base=ContextStore,
    methods=("add_version", "causal_context"),
    demo=_two_shoppers,
    source="DeCandia et al. 2007, section 4.4",
    tests=(
        _add_version_test((), CARTS[0]),
        _add_version_test((CARTS[0],), CARTS[3]),
        _context_test((CARTS[0],)),
    ),
    checks=(
        ModelCheck(
            "every interleaving of two clients that add three items to one cart",
            lambda answer: Model(
                one_cart(answer, "ann", "bob"),
                properties=(NOTHING_IS_LOST, NOTHING_COMES_BACK, TWO_SIBLINGS, SIBLINGS_MERGED),
                invoke=(("ann", PEN), ("bob", INK), ("ann", NIB)),
                bounds=CART_BOUNDS,
            ),
            no_progress_hint="A client that has read both siblings should write one cart that "
            "supersedes them.",
        ),
        ModelCheck(
            "every interleaving of one client that adds two items, with one duplicate message",
            lambda answer: Model(
                one_cart(answer, "ann"),
                properties=(NOTHING_IS_LOST, NOTHING_COMES_BACK),
                invoke=(("ann", PEN), ("ann", NIB)),
                bounds=replace(CART_BOUNDS, duplicates=1),
            ),
        ),
        GeneratedTests(
            "a new version replaces its ancestors, and concurrent versions are kept", _every_arrival
        ),
        GeneratedTests("the context covers every version that was read", _every_read),
    ),
)


EXERCISES = (COORDINATOR, READ_REPAIR, SIBLINGS)
