"""Exercises for lab 30: a sink that stores offsets, a dead-letter queue, and an outbox relay."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import product
from typing import Any

from clusterlab.check.invariants.streams import (
    APPLIED_ONCE,
    NO_EVENT_IS_SKIPPED,
    PUBLISHED_IN_ORDER,
)
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import sometimes
from clusterlab.core.display.words import join_with_and
from clusterlab.core.effects import Effect, Send, SetTimer
from clusterlab.core.network import Network
from clusterlab.core.node import Deliver, Event, Fire, Node, NodeId, Start, Timer, volatile
from clusterlab.course.lab_30_logs_and_streams.mailing import TAKEOVER_MS, Mailing, Proceed
from clusterlab.course.lab_30_logs_and_streams.puzzles import attack_the_sink
from clusterlab.exercises.assertions import Assertion, sends
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, CheckResult, Exercise, ProgressCallback
from clusterlab.exercises.searches import FuzzCheck, ModelCheck
from clusterlab.exercises.unit_tests import Case, Crash, GeneratedTests, UnitTest, in_every_case
from clusterlab.fuzz.builtin_models.streams import group_model, outbox_model
from clusterlab.protocols.streams import (
    ApplyRecord,
    Broker,
    Changes,
    OffsetSink,
    OrderDatabase,
    OrderService,
    PlaceOrder,
    Producer,
    Publish,
    Record,
    RecordApplied,
    Relay,
    Sink,
    Worker,
)
from clusterlab.protocols.streams.messages import (
    Assignment,
    CommitOffset,
    DeadLetter,
    DeadLettered,
    OffsetCommitted,
    RecordBatch,
    name_records,
)
from clusterlab.protocols.streams.worker import POISON, BackoffOver, JobDone
from clusterlab.sim.simulation import world_of

NETWORK = Network(delay_ms=(20, 40))


def _workers(cls: Any, **options: Any) -> list[Node]:
    workers = cls.group(2, sink="mail", service_ms=400, batch_size=3, **options)
    return [Broker("broker", partitions=2, session_timeout_ms=2_000), *workers]


# --- a sink that stores offsets ------------------------------------------------------------------

A1, A2, C1, B1 = (
    ApplyRecord("workers", partition, offset, Record(name, name[0], "paid"))
    for partition, offset, name in ((0, 0, "a1"), (0, 1, "a2"), (0, 3, "c1"), (1, 0, "b1"))
)
"""Offset 2 of p0 is missing, as if that record had gone to the dead-letter queue."""
SINK_EVENT_LABELS = {
    ApplyRecord: "{m.record.label} (p{m.partition}, offset {m.offset}) from {src}",
    Crash: "a restart",
}


class Owner(Node):
    """A worker that believes that it owns p0, and sends its two records to the sink in turn."""

    done: int = volatile(0)

    def on_start(self) -> None:
        """Send the first record."""
        self.send("mail", A1)

    def on_record_applied(self, _: NodeId, m: RecordApplied) -> None:
        """Count the reply, and send the second record."""
        if self.done < 2 and m.request == (A1, A2)[self.done]:
            self.done += 1
            self.send("mail", A2)


def _crash_after_an_email(answer: Answer, _: ProgressCallback) -> CheckResult:
    """Check that Ada gets only one email if w1 crashes between sending it and committing."""
    game = attack_the_sink(answer)
    assert isinstance(game, Mailing)
    game.run(Proceed("email Ada"))
    if game.emails["Ada"] == 1 and not game.failure:  # other checks report other mistakes
        run = game.cluster
        run.kill("w1")
        world_of(run).advance_until(lambda: game.emails["Ada"] > 1, run.now_ms + TAKEOVER_MS)
        if game.emails["Ada"] > 1:
            problem = "mail sent Ada a second email, when a worker took over after a crash"
            return CheckResult("", APPLIED_ONCE.name, problem, run.trace)
    return CheckResult("a run in which a worker crashes between an email and its commit")


def _two_owners(answer: Answer) -> Model:
    def both_finish(state: Any) -> bool:
        return bool(state["w1"].done == state["w2"].done == len(state["mail"].effects) == 2)

    return Model(
        [Owner("w1"), Owner("w2"), answer("mail")],
        properties=(APPLIED_ONCE, sometimes("both workers finish their batch", both_finish)),
        faults=Faults(crashable=["mail"]),
        bounds=Bounds(crashes=1),
    )


def _has_applied(expected: Sequence[Record]) -> Assertion:
    def assertion(node: Any, _: Sequence[Effect]) -> str:
        if list(node.effects) == list(expected):
            return ""
        found = name_records(node.effects)
        return f"{node.id} should have applied {name_records(expected)}, but it has applied {found}"

    return assertion


def _replies(worker: NodeId, request: ApplyRecord) -> Assertion:
    def assertion(node: Node, effects: Sequence[Effect]) -> str:
        if not sends(worker, RecordApplied(request))(node, effects):
            return ""
        return f"{node.id} should reply to {worker} with `RecordApplied(m)`, or {worker} is stuck"

    return assertion


def _deliveries() -> Iterator[Case]:
    """Yield every order in which a log can deliver the records, with duplicates and restarts."""
    for length in range(1, 5):
        for order in product((A1, A2, C1, B1, None), repeat=length):
            sent = [m for m in order if m is not None]
            first = list(dict.fromkeys(sent))
            offsets = [m.offset for m in first if m.partition == 0]
            if order[-1] is None or offsets != sorted(offsets):
                continue
            # Each copy of a record comes from another worker.
            senders = [f"w{order[: at + 1].count(m)}" for at, m in enumerate(order)]
            events = [
                Deliver(src, m) if m else Crash() for src, m in zip(senders, order, strict=True)
            ]
            reply = _replies(senders[-1], sent[-1])
            yield events, (_has_applied([m.record for m in first]), reply)
    # As a string, offset 10 is below offset 9.
    later = [ApplyRecord("workers", 0, at, Record(f"a{at + 1}", "a", "paid")) for at in (9, 10)]
    yield [Deliver("w1", m) for m in later * 2], (_has_applied([m.record for m in later]),)


OFFSETS = Exercise(
    name="30/offsets",
    base=OffsetSink,
    methods=("on_apply_record",),
    requires_durability=True,
    source="Apache Kafka, KafkaConsumer documentation, on storing offsets outside Kafka",
    tests=(),
    checks=(
        _crash_after_an_email,
        ModelCheck(
            "every interleaving of a worker, a zombie and a crash of the sink",
            _two_owners,
            no_progress_hint="Does your sink apply each new record, and reply to every request?",
        ),
        in_every_case(
            "each record is applied once, and every request is answered",
            lambda answer: answer("mail"),
            _deliveries,
            "Each partition has its own offsets, which start at 0 and can have gaps.",
            SINK_EVENT_LABELS,
        ),
    ),
    demo=lambda answer: Demo(
        [*_workers(Worker), answer("mail")],
        clients=[Producer("shop", keys="ab", every_ms=220)],
        network=NETWORK,
        speed=0.5,
        hide="messages",
        invitation="Crash a worker in the middle of a batch, so that the other worker repeats "
        "some of its records. The card of mail would mark a duplicate in red. Does it ever?",
    ),
)

# --- retries and the dead-letter queue -----------------------------------------------------------

RETRY, GIVE_UP = "retry it", "send it to the dead-letter queue"
SCRIPTS = ("aaaaaaaaaa", "abababababab", "aAaaaaa", "aabAaBaabbb")
"""Attempts at the next record of p0 (a) or p1 (b). Those in uppercase succeed."""


def _decides(expected: str, record: Record) -> Assertion:
    def assertion(node: Any, effects: Sequence[Effect]) -> str:
        sent = [effect.msg for effect in effects if isinstance(effect, Send)]
        timers = [effect.timer for effect in effects if isinstance(effect, SetTimer)]
        actions = {
            "retries it": BackoffOver() in timers,
            "sends it to the dead-letter queue": DeadLetter("workers", record) in sent,
            "moves past it": node.batch[:1] != (record,),
            "tries again without a pause": JobDone() in timers,
        }
        taken = [action for action, is_taken in actions.items() if is_taken]
        correct = "sends it to the dead-letter queue" if expected == GIVE_UP else "retries it"
        if taken == [correct]:
            return ""
        found = join_with_and(taken) or "does nothing"
        return f"{node.id} should now {expected}, but it {found}"

    return assertion


def _attempts(script: str, limit: int) -> Iterator[UnitTest]:
    """Yield a test for each failed attempt in a script, given the events that lead up to it."""
    events: list[Event] = [Start(), Deliver("broker", Assignment(1, ((0, 0), (1, 0))))]
    offsets, failures, story = [0, 0], Counter[str](), []
    for letter in script:
        key, has_failed = letter.lower(), letter.islower()
        partition = "ab".index(key)
        name = f"{key}{offsets[partition] + 1}"
        record = Record(name, key, POISON if has_failed else "paid")
        batch = RecordBatch(1, partition, offsets[partition], (record,))
        events += [Deliver("broker", batch), Fire(JobDone())]
        failures[name] += has_failed
        gives_up = failures[name] == limit
        story.append(f"{name} {'fails' if has_failed else 'succeeds'}")
        if has_failed:
            yield UnitTest(
                "a record goes to the dead-letter queue after its last attempt",
                lambda answer: answer("w1", attempts=limit),
                tuple(events),
                (_decides(GIVE_UP if gives_up else RETRY, record),),
                f"That was attempt {failures[name]} of {limit} at {name}.",
                {},
                f"With attempts={limit}, {', then '.join(story)}",
            )
            stored = Deliver("broker", DeadLettered(DeadLetter("workers", record)))
            events.append(stored if gives_up else Fire(BackoffOver()))
        offsets[partition] += gives_up or not has_failed
        commit = CommitOffset("workers", 1, partition, offsets[partition])
        events.append(Deliver("broker", OffsetCommitted(commit)))


DEAD_LETTERS = Exercise(
    name="30/dead-letters",
    base=Worker,
    methods=("handle_failure",),
    source="Hohpe and Woolf 2003, Enterprise Integration Patterns, Dead Letter Channel",
    tests=(),
    checks=(
        GeneratedTests(
            "each record gets its own attempts, and then goes to the dead-letter queue",
            lambda: (
                test
                for script, limit in product(SCRIPTS, (3, 2, 1, 5))
                for test in _attempts(script, limit)
            ),
        ),
        FuzzCheck("a group with a poison message and random faults", group_model, seeds=range(3)),
    ),
    demo=lambda answer: Demo(
        [*_workers(answer, attempts=3), Sink("mail")],
        clients=[Producer("shop", keys="ab", every_ms=400, poison=("a2", "b9", "a20", "b40"))],
        network=NETWORK,
        speed=0.5,
        hide="messages",
        invitation="The records a2, b9, a20 and b40 are poison messages. Watch the lag grow while "
        "one of them is retried, and shrink once it is in the dead-letter queue.",
    ),
)

# --- the outbox relay ----------------------------------------------------------------------------

EVENTS = tuple(Record(f"o{number}", "a", number) for number in (1, 2, 3))


class NewOrder(Timer, says="Commit the next order and its event"):
    """Fires when the database commits another order."""


class BusyDatabase(OrderDatabase):
    """A database that starts with two events in its outbox, and gets a third one later."""

    def on_start(self) -> None:
        """Fill the outbox."""
        self.outbox = list(EVENTS[:2])
        self.set_timer(NewOrder(), 100)

    def on_new_order(self, _: NewOrder) -> None:
        """Add the third event."""
        self.outbox.append(EVENTS[2])


def _three_events(answer: Answer) -> Model:
    finishes = sometimes("the relay reaches position 3", lambda state: state["relay"].position == 3)
    return Model(
        [BusyDatabase("db"), answer("relay"), Broker("broker", partitions=1)],
        properties=(NO_EVENT_IS_SKIPPED, PUBLISHED_IN_ORDER, finishes),
        faults=Faults(crashable=["relay"]),
        bounds=Bounds(
            timers={"NewOrder": 1, "ChangesDue": 3},
            crashes=1,
            constraint=lambda node: len(getattr(node, "records", ())) <= 4,
        ),
    )


def _publishes_from_the_start(node: Node, effects: Sequence[Effect]) -> str:
    sent = [e.msg for e in effects if isinstance(e, Send) and e.dst == "log"]
    if any(isinstance(m, Publish) and tuple(m.records[:1]) == EVENTS[:1] for m in sent):
        return ""
    return f"{node.id} should send a Publish that starts with o1 to `self.broker`, but it doesn't"


def _first_changes() -> Iterator[Case]:
    for count in (1, 2, 3):
        yield (Start(), Deliver("db", Changes(0, EVENTS[:count]))), (_publishes_from_the_start,)


RELAY = Exercise(
    name="30/relay",
    base=Relay,
    methods=("on_changes", "on_published"),
    source="Richardson 2018, Microservices Patterns, section 3.3.7",
    tests=(),
    checks=(
        ModelCheck(
            "every interleaving of three events with lost, duplicated and delayed messages",
            _three_events,
            no_progress_hint="Does your relay publish the events and then advance `self.position`?",
        ),
        in_every_case(
            "new events are published",
            lambda answer: answer("relay", broker="log"),
            _first_changes,
            event_descriptions={Changes: lambda m: f"a Changes with {name_records(m.records)}"},
        ),
        FuzzCheck(
            "twelve orders with random faults",
            lambda answer: outbox_model(answer, None),
            seeds=range(6),
        ),
    ),
    demo=lambda answer: Demo(
        [OrderService("app"), OrderDatabase("db"), answer("relay"), Broker("broker", partitions=1)],
        invoke=tuple(("app", PlaceOrder(number)) for number in range(1, 501)),
        every_ms=800,
        network=Network(delay_ms=(60, 90)),
        speed=0.5,
        invitation="Crash the broker or the relay for a while, and restart it. Do the orders keep "
        "arriving at db, and does the relay catch up?",
    ),
)

EXERCISES = (OFFSETS, DEAD_LETTERS, RELAY)
