"""The client's retries, redirects, serial numbers and workloads."""

from collections import Counter
from typing import Any

import pytest

from clusterlab import Invoke, Invoked, Message, Returned
from clusterlab.core.node import WORLD, CancelTimer
from clusterlab.core.spec import CompareAndSet, Get, Put
from clusterlab.protocols.client import (
    AnswerOverdue,
    Client,
    GiveUp,
    NextOperation,
    NotLeader,
    Refused,
    Reply,
    Request,
    TryAgain,
    counting_writes,
    mixed_workload,
)
from tests.protocols.bench import Bench

REQUEST = Request(1, Put("x", 1))


def client(**options: Any) -> Bench:
    return Bench(Client("c1", servers=("n1", "n2", "n3"), **options))


def asking() -> Bench:
    """A client that has sent its first request to n1."""
    return client().receive(WORLD, Invoke(REQUEST.operation))


# --- one operation ---


def test_operations_run_one_at_a_time() -> None:
    bench = asking()
    assert (bench.sent_to_user(), bench.sent(Request)) == (
        [Invoked(Put("x", 1))],
        [("n1", REQUEST)],
    )
    assert bench.set_timers() == {"GiveUp": 8000, "AnswerOverdue": 500}
    assert bench.receive(WORLD, Invoke(Get("x"))).effects == (), "it has to wait"
    bench.receive("n3", Reply(1, None))
    assert bench.sent_to_user() == [Returned("ok", None), Invoked(Get("x"))]
    assert bench.sent(Request) == [("n3", Request(2, Get("x")))], "who answered is asked next"
    assert bench.receive("n3", Reply(1, 7)).effects == (), "it is not for this operation"
    assert bench.receive("n3", Reply(2, 7)).sent_to_user() == [Returned("ok", 7)]
    cancelled = {type(e.timer) for e in bench.effects if isinstance(e, CancelTimer)}
    assert cancelled == {AnswerOverdue, GiveUp, TryAgain}
    for late in (GiveUp(), AnswerOverdue(), TryAgain()):
        assert bench.fire(late).effects == ()
    assert bench.receive("n3", Reply(2, 7)).effects == (), "it came twice"


# --- when servers do not answer, or send it away ---


def test_a_timeout_retries_on_the_next_server_with_the_same_serial() -> None:
    bench = asking()
    asked = [bench.fire(AnswerOverdue()).sent(Request)[0] for _ in range(3)]
    assert asked == [("n2", REQUEST), ("n3", REQUEST), ("n1", REQUEST)]


def test_the_first_redirect_is_followed_at_once_and_the_second_after_a_backoff() -> None:
    """Without the backoff, two servers that point to each other would cause a tight loop."""
    bench = asking().receive("n1", NotLeader(1, "n2"))
    assert bench.sent(Request) == [("n2", REQUEST)]
    bench.receive("n2", NotLeader(1, "n1"))
    assert (bench.sent(Request), bench.set_timers()) == ([], {"TryAgain": (20, 60)})
    assert bench.fire(TryAgain()).sent(Request) == [("n1", REQUEST)]


def test_a_redirect_without_a_hint_tries_the_next_server_after_a_backoff() -> None:
    bench = asking().receive("n1", NotLeader(1, None))
    assert (bench.sent(Request), bench.set_timers()) == ([], {"TryAgain": (20, 60)})
    assert bench.fire(TryAgain()).sent(Request) == [("n2", REQUEST)]


def test_a_hint_to_a_server_that_timed_out_is_ignored_until_some_server_replies() -> None:
    """After the leader crashes, the others keep pointing to it until they elect a new one."""
    bench = asking().fire(AnswerOverdue()).receive("n2", NotLeader(1, "n1"))
    assert bench.sent(Request) == []
    assert bench.fire(TryAgain()).sent(Request) == [("n3", REQUEST)]
    bench.receive("n3", Reply(1, None)).receive(WORLD, Invoke(Get("x")))
    assert bench.receive("n3", NotLeader(2, "n1")).sent(Request) == [("n1", Request(2, Get("x")))]


@pytest.mark.parametrize(("src", "serial"), [("n1", 7), ("n2", 1)])
def test_an_unexpected_redirect_is_ignored(src: str, serial: int) -> None:
    assert asking().receive(src, NotLeader(serial, "n3")).effects == ()


def test_an_unanswered_operation_is_info_and_a_refused_one_is_fail() -> None:
    bench = asking().fire(GiveUp())
    assert bench.sent_to_user() == [Returned("info", None)]
    assert bench.receive("n1", Reply(1, None)).effects == ()
    assert bench.receive(WORLD, Invoke(Get("x"))).only(Request).serial == 2, "1 is spent"
    bench.receive("n1", Refused(2, "no such operation"))
    assert bench.sent_to_user() == [Returned("fail", "no such operation")]


def test_serials_are_reserved_on_disk_and_never_reused_after_a_restart() -> None:
    """Otherwise the servers would treat a new operation as a duplicate and skip it."""
    bench = asking()
    assert bench.saves() == {"reserved": 1000}
    assert bench.receive("n1", Reply(1, None)).receive(WORLD, Invoke(Get("x"))).saves() == {}
    bench.restart().receive(WORLD, Invoke(Put("x", 2)))
    assert (bench.only(Request).serial, bench.saves()) == (1001, {"reserved": 2000})


# --- workloads ---


@pytest.mark.parametrize(
    "options",
    [
        {"workload": (Put("x", 10), Put("x", 20))},
        {"workload": lambda n: Put("x", n * 10), "operations": 2},
    ],
)
def test_a_workload_is_a_function_of_the_serial(options: Any) -> None:
    bench = client(**options)
    assert bench.set_timers() == {"NextOperation": 0}
    assert bench.fire(NextOperation()).only(Request) == Request(1, Put("x", 10))
    assert bench.receive("n1", Reply(1, None)).only(Request) == Request(2, Put("x", 20))
    assert bench.receive("n1", Reply(2, None)).sent(Message) == [(WORLD, Returned("ok", None))]
    assert bench.set_timers() == {}


def test_an_external_operation_can_run_during_the_pause_in_a_workload() -> None:
    bench = client(workload=lambda n: Put("x", n), every_ms=(10, 30)).fire(NextOperation())
    bench.receive("n1", Reply(1, None))
    assert (bench.sent(Request), bench.set_timers()) == ([], {"NextOperation": (10, 30)})
    assert bench.fire(NextOperation()).only(Request).serial == 2
    bench.receive(WORLD, Invoke(Get("y"))).receive(WORLD, Invoke(Get("z")))
    assert bench.receive("n1", Reply(2, None)).only(Request) == Request(3, Get("y"))
    assert bench.fire(NextOperation()).effects == ()
    assert bench.receive("n1", Reply(3, None)).only(Request) == Request(4, Get("z"))
    assert bench.receive("n1", Reply(4, None)).set_timers() == {"NextOperation": (10, 30)}


def test_counting_writes_never_write_a_value_twice() -> None:
    write = counting_writes("w", keys=3)
    operations = [write(n) for n in range(1, 100)]
    assert len({op.value for op in operations if isinstance(op, Put)}) == 99
    assert {op.key for op in operations if isinstance(op, Put)} == {"w0", "w1", "w2"}
    assert counting_writes("w")(5) == Put("w", "w:5")


def test_a_mixed_workload_is_varied_and_deterministic() -> None:
    work = mixed_workload("a", seed=1)
    operations = [work(n) for n in range(1, 1001)]
    assert operations == [work(n) for n in range(1, 1001)]
    assert operations != [mixed_workload("a", seed=2)(n) for n in range(1, 1001)]
    kinds = Counter(type(op) for op in operations)
    assert set(kinds) == {Put, Get, CompareAndSet}
    assert min(kinds.values()) > 100
    written = [op.value for op in operations if isinstance(op, Put)]
    written += [op.new for op in operations if isinstance(op, CompareAndSet)]
    assert len(set(written)) == len(written)
    assert {op.key for op in operations} == {"x", "y", "z"}  # type: ignore[attr-defined]
