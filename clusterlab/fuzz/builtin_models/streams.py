"""The checks of consumer groups, sinks that detect duplicates, and the outbox."""

from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.streams import (
    APPLIED_IN_ORDER,
    APPLIED_ONCE,
    NO_EVENT_IS_SKIPPED,
    NO_RECORD_IS_LOST,
    PUBLISHED_IN_ORDER,
)
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, eventually
from clusterlab.core.node import Deliver
from clusterlab.fuzz.builtin_models import target
from clusterlab.fuzz.builtin_models.staging import LATER, Script, scripted
from clusterlab.fuzz.builtin_models.workloads import CONVERGENCE_MS
from clusterlab.protocols.streams import (
    Broker,
    IdempotentSink,
    OrderDatabase,
    OrderService,
    PlaceOrder,
    Producer,
    Relay,
    Sink,
    Worker,
)
from clusterlab.protocols.streams.messages import ApplyRecord, Record

EVENTS = 24


@eventually("LagReachesZero", within_ms=3 * CONVERGENCE_MS)
def LAG_REACHES_ZERO(state: GlobalState) -> PredicateResult:
    """After the faults stop, every event is published, and the group commits all of them."""
    producer, broker = state["producer"], state["broker"]
    if producer.created < EVENTS or producer.unacknowledged:
        return "the producer hasn't published all of its events"
    lag = broker.lag("workers")
    return f"the consumer lag is still {lag}" if lag else True


def _record_is_remembered(script: Script) -> PredicateResult:
    def record(n: int) -> Deliver:
        return Deliver("w1", ApplyRecord("workers", 0, n - 1, Record(f"a{n}", "a", n)))

    script.play(record(1), record(1))
    if len(script.node.effects) > 1:
        return True  # it detects no duplicates at all, which a real run shows more clearly
    script.repeat_later(lambda n: [record(n)], record(1))
    return sum(effect.id == "a1" for effect in script.node.effects) < 2 or (
        f"{script.node.id} would apply a record again if a copy arrived {LATER}, or after a "
        "restart. A paused worker can deliver a copy at any time"
    )


def group_model(
    worker: type[Any] = Worker,
    broker: type[Any] = Broker,
    sink: type[Any] = IdempotentSink,
    size: int = 3,
    losses: int = 0,
) -> Model:
    """Model a producer with one poison event, a broker, a group of workers and a sink.

    With `losses`, only workers crash, and that many of them may never restart.
    """
    timing = {"service_ms": (10, 60), "heartbeat_ms": 120}
    workers = worker.group(size, sink="sink", batch_size=3, attempts=2, **timing)
    crashable = [node.id for node in workers] if losses else None
    return Model(
        [
            Producer("producer", keys="abcd", every_ms=(20, 200), events=EVENTS, poison=("a2",)),
            broker("broker", session_timeout_ms=400),
            *workers,
            sink("sink"),
        ],
        properties=(NO_RECORD_IS_LOST, APPLIED_ONCE, APPLIED_IN_ORDER, LAG_REACHES_ZERO),
        faults=Faults(crashable=crashable, tolerated_failures=losses),
    )


@target(
    "consumer-group",
    Worker,
    rules=(scripted("RecordIsRemembered", Sink, "effects", _record_is_remembered),),
    roles=(Broker, Producer, Sink, IdempotentSink),
)
def consumer_group_model(node: type[Any], size: int) -> Model:
    """Each record is applied once, in the order of its key. Assumes an idempotent sink."""
    return group_model(node, size=size)


@eventually("OrdersAreAnnounced", within_ms=CONVERGENCE_MS)
def ORDERS_ARE_ANNOUNCED(state: GlobalState) -> PredicateResult:
    """After the faults stop, the relay catches up, and the log has an event for every order."""
    position, end = state["relay"].position, len(state["db"].outbox)
    if position < end:
        return f"the outbox has {end} events, but the relay's position is still {position}"
    announced = {record.value for record in state["broker"].records.values()}
    missing = [number for number in state["db"].orders if number not in announced]
    return f"order {missing[0]} is in the database, but not in the log" if missing else True


@target("outbox", Relay, sizes=(), roles=(OrderDatabase, OrderService))
def outbox_model(node: type[Any], _: None) -> Model:
    """Every stored order is announced in the log at least once, in the order of its key."""
    return Model(
        [OrderService("app"), OrderDatabase("db"), node("relay"), Broker("broker")],
        invoke=tuple(("app", PlaceOrder(number)) for number in range(1, 13)),
        invoke_again=True,
        properties=(NO_EVENT_IS_SKIPPED, PUBLISHED_IN_ORDER, ORDERS_ARE_ANNOUNCED),
    )
