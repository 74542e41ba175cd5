"""Exercises for lab 13: a PN-counter, and an add-wins observed-remove set (OR-set)."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import Any, NamedTuple, TypeAlias

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model
from clusterlab.check.properties import Ghost, PredicateResult, Property, always, sometimes
from clusterlab.core.display.words import join_with_and
from clusterlab.core.effects import Deliver, Event, Start
from clusterlab.core.message import Message
from clusterlab.core.network import Network
from clusterlab.core.node import NodeId, step
from clusterlab.core.spec import Add
from clusterlab.exercises.assertions import same_result
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise, ExerciseCheck
from clusterlab.exercises.searches import ModelCheck
from clusterlab.exercises.unit_tests import Crash, UnitTest, after_searches
from clusterlab.protocols.active_active import AddItem
from clusterlab.protocols.client import Client, Request
from clusterlab.protocols.crdt.counters import Counter
from clusterlab.protocols.crdt.replica import Merge
from clusterlab.protocols.crdt.sets import ObservedRemoveSet, RemoveItem

# --- tracking updates ----------------------------------------------------------------------------


class Update(NamedTuple):
    """An operation, together with how many updates from each replica preceded it."""

    who: NodeId
    number: int
    operation: Message
    after: tuple[tuple[NodeId, int], ...]

    def saw(self, other: Update) -> bool:
        """Return whether this update was made after observing `other`."""
        return dict(self.after).get(other.who, 0) >= other.number


def _record_update(
    ghost: frozenset[Update], node: NodeId, name: str, data: Any
) -> frozenset[Update]:
    if name != "updated":
        return ghost
    operation, seen = data
    return ghost | {Update(node, dict(seen).get(node, 0) + 1, operation, seen)}


def _with_update_notes(answer: Answer) -> Answer:
    """Return a subclass that records each update and its causal context in the trace."""

    def apply_update(self: Any, operation: Message) -> str:
        self.note("updated", (operation, tuple(sorted(self.seen.items()))))
        refusal: str = answer.apply_update(self, operation)
        return refusal

    return type(
        answer.__name__, (answer,), {"apply_update": apply_update, "__module__": answer.__module__}
    )


UPDATES = Ghost(frozenset(), _record_update)
"""Ghost state that holds every update.

A replica's `seen` field shows which updates that replica has received.
"""

ExpectedValue: TypeAlias = Callable[[Collection[Update]], Any]
"""A function that computes a replica's expected value from the updates it has received."""


def _seen_by(state: GlobalState, replica: NodeView) -> list[Update]:
    return [
        update for update in sorted(state.ghost) if update.number <= replica.seen.get(update.who, 0)
    ]


def _describe_updates(updates: Iterable[Update]) -> str:
    return join_with_and(f"{update.operation!r} on {update.who}" for update in updates)


def _format_value(value: Any) -> str:
    """Format a value for feedback. A tuple is shown as its items, and anything else as its repr."""
    if isinstance(value, tuple):
        return " and ".join(map(str, value)) or "nothing"
    return repr(value)


def _value_matches_updates(right: ExpectedValue) -> Property:
    """Return the invariant that each replica's value matches the updates it has received."""

    def check(state: GlobalState) -> PredicateResult:
        for replica in state.nodes:
            seen = _seen_by(state, replica)
            if replica.shown != (wanted := right(seen)):
                received = (
                    f"has received {_describe_updates(seen)}" if seen else "has received no updates"
                )
                shown = _format_value(replica.shown)
                return (
                    f"{replica.id} {received}, so its value should be {_format_value(wanted)}, not "
                    f"{shown}"
                )
        return True

    return always("TheValueIsRight", check, ghost=UPDATES)


def _all_updates_delivered(count: int) -> Property:
    def check(state: GlobalState) -> bool:
        return all(sum(replica.seen.values()) == count for replica in state.nodes)

    return sometimes("all replicas have seen all updates", check)


def _model_check(right: ExpectedValue, *calls: tuple[NodeId, Message]) -> ExerciseCheck:
    """Return a model check of these calls, with delayed and duplicated messages."""
    size = len({who for who, _ in calls})
    return ModelCheck(
        f"every interleaving of {size} replicas and {len(calls)} updates, with delayed and "
        "duplicated messages",
        lambda answer: Model(
            _with_update_notes(answer).group(size),
            properties=(_value_matches_updates(right), _all_updates_delivered(len(calls))),
            invoke=calls,
            bounds=Bounds(network="set", timers=0),
        ),
    )


SAME_VALUE = same_result("show", "it shows", lambda replica, _: _format_value(replica.shown))
EVENT_LABELS = {Merge: "{m}", Request: "{m.operation}"}


def _value_test(description: str, *operations: Message) -> UnitTest:
    """Return a test of a replica's value after one client's operations."""
    return UnitTest(
        description,
        lambda a: a.group(2)[0],
        (Start(), *_requests(operations)),
        SAME_VALUE,
        event_descriptions=EVENT_LABELS,
    )


def _requests(operations: Iterable[Message]) -> list[Event]:
    return [
        Deliver("c1", Request(number, operation)) for number, operation in enumerate(operations, 1)
    ]


def _restart_check(*operations: Message) -> ExerciseCheck:
    """Check that a replica shows the same value after a crash and a restart."""
    events = (Start(), *_requests(operations), Crash(), Start())
    explanation = "Declare any fields that you add with `durable(...)`."
    words = {**EVENT_LABELS, Crash: "a crash and a restart"}
    return after_searches(
        UnitTest(
            "a crash loses no update",
            lambda a: a.group(2)[0],
            events,
            SAME_VALUE,
            explanation,
            words,
        )
    )


def _five_replica_check(
    remote_updates: Mapping[NodeId, Sequence[Message]], *operations: Message
) -> ExerciseCheck:
    """Check n5's value after n5 has merged other replicas' updates and applied its own.

    The other replicas also use the learner's class, so the class may replicate any fields.
    """

    def fifth(answer: Answer) -> Any:
        replicas = {replica.id: step(replica, Start()).node for replica in answer.group(5)}
        last: Any = None
        for name in (*remote_updates, "n5"):
            events = _requests(remote_updates.get(name, ()))
            if last is not None:
                merge = Merge(last.payload, tuple(sorted(last.seen.items())))
                events.insert(0, Deliver(last.id, merge))
            last = replicas[name]
            for event in events:
                last = step(last, event).node
        return last

    updates = (
        f"{join_with_and(map(repr, some))} on {name}" for name, some in remote_updates.items()
    )
    initial_state = f"n5 has merged these updates: {'; '.join(updates)}"
    events = tuple(_requests(operations))
    return after_searches(
        UnitTest(
            "the answer works with five replicas",
            fifth,
            events,
            SAME_VALUE,
            "",
            EVENT_LABELS,
            initial_state,
        )
    )


# --- the counter ---------------------------------------------------------------------------------


def _sum(updates: Collection[Update]) -> int:
    return sum(update.operation.amount for update in updates if isinstance(update.operation, Add))


def _counter_demo(answer: Answer) -> Demo:
    """Create two of the learner's counters, one that is incremented and one that is decremented."""
    return Demo(
        answer.group(2),
        clients=[
            Client("up", servers=("n1",), workload=lambda _: Add(2), every_ms=300),
            Client("down", servers=("n2",), workload=lambda _: Add(-1), every_ms=300),
        ],
        network=Network(delay_ms=(10, 30)),
        invitation="One client keeps adding 2, and the other keeps subtracting 1. Press the 1 | "
        "1 button to partition the replicas, and watch their values drift apart. "
        "After you press Heal, they should converge again.",
    )


COUNTER = Exercise(
    name="13/counter",
    base=Counter,
    methods=("add", "merge", "value"),
    requires_durability=True,
    demo=_counter_demo,
    source="Shapiro et al. 2011, A Comprehensive Study, specification 7",
    tests=(
        _value_test("increments are counted", Add(2), Add(3)),
        _value_test("decrements are counted", Add(2), Add(-1)),
        _value_test("adding zero changes nothing", Add(2), Add(0)),
    ),
    checks=(
        _model_check(_sum, ("n1", Add(4)), ("n2", Add(-1)), ("n1", Add(-2))),
        _model_check(_sum, ("n1", Add(1)), ("n2", Add(-2)), ("n3", Add(4)), ("n3", Add(-8))),
        _five_replica_check(
            {"n1": [Add(1)], "n3": [Add(-3)], "n4": [Add(9), Add(-1)]}, Add(3), Add(-1)
        ),
        _restart_check(Add(3), Add(-1)),
    ),
)

# --- the set -------------------------------------------------------------------------------------


def _items(updates: Collection[Update]) -> tuple[str, ...]:
    """Return the items that should be in the set, because some add of them wasn't removed."""
    adds = [update for update in updates if isinstance(update.operation, AddItem)]
    removes = [update for update in updates if isinstance(update.operation, RemoveItem)]
    present = {
        add.operation.item  # type: ignore[attr-defined]  # an AddItem
        for add in adds
        if not any(
            remove.operation.item == add.operation.item  # type: ignore[attr-defined]
            and remove.saw(add)
            for remove in removes
        )
    }
    return tuple(sorted(present))


MILK, TEA, NO_MILK = AddItem("milk"), AddItem("milk tea"), RemoveItem("milk")


def _set_demo(answer: Answer) -> Demo:
    """Create two of the learner's sets. One client adds items, and another removes them."""
    items = ("milk", "tea", "bread")
    return Demo(
        answer.group(2),
        clients=[
            Client("ann", servers=("n1",), workload=lambda n: AddItem(items[n % 3]), every_ms=400),
            Client(
                "bob", servers=("n2",), workload=lambda n: RemoveItem(items[n % 3]), every_ms=500
            ),
        ],
        network=Network(delay_ms=(10, 30)),
        invitation="Ann keeps adding items, and Bob keeps removing them. Press Split off 1 node "
        "to partition the replicas, wait until Bob's list is empty, and press Heal. "
        "The adds that Bob hadn't seen should win.",
    )


SET = Exercise(
    name="13/set",
    base=ObservedRemoveSet,
    methods=("add", "remove", "merge", "value"),
    requires_durability=True,
    demo=_set_demo,
    source="Shapiro et al. 2011, A Comprehensive Study, specification 15",
    tests=(
        _value_test("added items are in the set", MILK, TEA),
        _value_test("a remove deletes only the given item", MILK, TEA, NO_MILK),
        _value_test("a removed item can be added again", MILK, NO_MILK, MILK),
    ),
    checks=(
        _model_check(_items, ("n1", MILK), ("n2", MILK), ("n2", NO_MILK)),
        _model_check(_items, ("n1", MILK), ("n1", NO_MILK), ("n2", TEA), ("n2", MILK)),
        _model_check(_items, ("n1", MILK), ("n2", NO_MILK), ("n3", MILK), ("n3", NO_MILK)),
        _five_replica_check(
            {"n4": [AddItem("bread"), AddItem("jam"), AddItem("oil"), RemoveItem("oil")]},
            RemoveItem("jam"),
            AddItem("salt"),
        ),
        _restart_check(MILK, TEA, NO_MILK),
    ),
)

EXERCISES = (COUNTER, SET)
