"""Building a history of operations and results from a trace."""

from hypothesis import given, settings
from hypothesis import strategies as st

from clusterlab import (
    WORLD,
    Client,
    Get,
    KeyValue,
    Message,
    Node,
    Put,
    Raft,
    Timer,
    Trace,
    explore,
    volatile,
)
from clusterlab.check.invariants.clients import linearizable
from clusterlab.core.history import (
    Apply,
    Call,
    History,
    Invoke,
    Invoked,
    Operation,
    Returned,
    complete_call,
    event_data,
)
from clusterlab.core.spec import Dequeue, Enqueue, Queue
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of
from tests.effort import scaled


def trace_of(*lines: tuple[float, str, str, object]) -> Trace:
    trace = Trace()
    for at_ms, client, kind, what in lines:
        data = {"operation": what} if kind == "invoke" else {"outcome": what, "value": 7}
        trace.append(at_ms, client, kind, data)
    return trace


def test_a_call_and_its_return_are_one_operation() -> None:
    history = History.of(trace_of((1, "c1", "invoke", Get("x")), (6.5, "c1", "return", "ok")))
    (operation,) = history
    assert operation == Operation("c1", Get("x"), 1, 6.5, "ok", 7, 0, 1)
    assert operation.latency_ms == 5.5
    assert str(operation) == "c1 Get(key='x') returned 7 (1.0 to 6.5 ms)"


def test_each_clients_calls_are_paired_separately_in_order() -> None:
    history = History.of(
        trace_of(
            (1, "c1", "invoke", Put("x", 1)),
            (2, "c2", "invoke", Put("x", 2)),
            (3, "c2", "return", "ok"),
            (4, "c1", "return", "fail"),
            (5, "c2", "invoke", Get("x")),
        )
    )
    assert [(op.client, op.outcome, op.returned_ms) for op in history] == [
        ("c1", "fail", 4),
        ("c2", "ok", 3),
        ("c2", "info", None),
    ]
    assert [op.call for op in history.ok()] == [Put("x", 2)]
    assert len(history) == 3
    assert repr(history) == "<History: 3 operations, 1 ok, 1 fail, 1 info>"


def test_a_call_without_a_return_is_unknown_and_not_failed() -> None:
    history = History.of(
        trace_of(
            (1, "c1", "invoke", Put("x", 1)),  # its client crashed
            (9, "c1", "invoke", Put("x", 2)),
            (10, "c1", "return", "ok"),
        )
    )
    assert [(op.outcome, op.returned_ms) for op in history] == [("info", None), ("ok", 10)]
    assert str(history.operations[0]) == "c1 Put(key='x', value=1) got no answer (since 1.0 ms)"


def test_the_result_of_an_administrative_operation_does_not_finish_an_earlier_write() -> None:
    history = History.of(
        trace_of(
            (1, "c1", "invoke", Put("x", 1)),  # c1 then crashes and restarts
            (2, "c1", "invoke", Apply("web", 1)),
            (3, "c1", "return", "fail"),
        )
    )
    assert [(op.outcome, op.returned_ms) for op in history] == [("info", None)]


class PutFinished(Timer):
    operation: Message


class Reporter(Node):
    """Finishes a write after 10 ms, and any other operation at once."""

    def on_invoke(self, src: str, m: Invoke) -> None:
        self.send(WORLD, Invoked(m.operation))
        if isinstance(m.operation, Put):
            self.set_timer(PutFinished(m.operation), 10)
        else:
            self.send(WORLD, Returned("ok", "at once"))

    def on_put_finished(self, t: PutFinished) -> None:
        self.send(WORLD, Returned("ok", "later", t.operation))


def test_a_caller_gets_its_result_although_another_operation_finishes_first() -> None:
    sim = Simulation([Reporter("n1")])
    call = world_of(sim).submit("n1", Put("x", 1))
    assert sim.invoke("n1", Get("x")) == "at once"
    sim.run(20)
    assert call.result is not None
    assert call.result.value == "later"


def test_a_call_that_outlives_a_restart_does_not_answer_the_next_equal_call() -> None:
    sim = Simulation(Raft.group(1, spec=Queue()), client=Client.for_servers)
    for value in "ab":
        sim.invoke("c1", Enqueue(value))
    sim.submit("c1", Dequeue())
    sim.kill("c1")
    sim.restart("c1")
    assert sim.invoke("c1", Dequeue()) == "b"


@settings(max_examples=scaled(100))
@given(
    st.lists(
        st.tuples(st.sampled_from(["call", "own", "admin", "named", "unnamed"]), st.integers(0, 9))
    )
)
def test_callers_and_histories_pair_results_alike(steps: list[tuple[str, int]]) -> None:
    trace, open_calls, calls, begun = Trace(), list[Call](), list[Call](), list[Message]()
    for number, (kind, which) in enumerate(steps):
        message: Invoked | Returned
        if kind in ("named", "unnamed"):
            name = begun[which % len(begun)] if begun and kind == "named" else None
            message = Returned("ok", number, name)
        else:
            message = Invoked(Apply("web", number) if kind == "admin" else Put("x", number))
            begun.append(message.operation)
            if kind != "own":
                calls.append(Call(message.operation))
                open_calls.append(calls[-1])
        complete_call(open_calls, message)
        trace.append(
            number,
            "n1",
            "invoke" if isinstance(message, Invoked) else "return",
            event_data(message),
        )
    results = {op.call: op.value for op in History.of(trace)}
    for call in calls:
        if isinstance(call.operation, Put):
            assert (call.result and call.result.value) == results[call.operation]


class Register(Node):
    """A correct register, whose writes return only after a later operation has begun."""

    value: int | None = volatile(None)
    writing: Message | None = volatile(None)

    def on_invoke(self, src: str, m: Invoke) -> None:
        self.send(WORLD, Invoked(m.operation))
        if isinstance(m.operation, Put):
            self.value, self.writing = m.operation.value, m.operation
            return
        if self.writing is not None:
            self.send(WORLD, Returned("ok", None, self.writing))
        self.send(WORLD, Returned("ok", self.value, m.operation))


def test_the_model_checker_pairs_a_result_with_the_operation_that_it_names() -> None:
    operations = [("n1", Put("x", 1)), ("n1", Get("x"))]
    report = explore([Register("n1")], properties=linearizable(KeyValue()), invoke=operations)
    assert report.verdict == "holds", report
