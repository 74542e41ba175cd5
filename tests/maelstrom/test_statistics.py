"""What a report says about the traffic, the faults, crashes and the tester itself."""

import re
import time
from collections import Counter

import pytest

from clusterlab.core.network import Network
from clusterlab.core.result import ok_or_unknown
from clusterlab.maelstrom import Options, ProgramCluster, ProgramError
from clusterlab.maelstrom.crash_logs import ErrorFinder
from clusterlab.maelstrom.measurements import MAX_TYPES, ScheduleStats, Traffic
from clusterlab.maelstrom.nemesis import partition
from clusterlab.maelstrom.report import check_ops
from tests.maelstrom.programs import SLOW_S, UNTIMED, node
from tests.maelstrom.solutions import solution
from tests.maelstrom.test_verdicts import in_order, op

SLOW_MS = 1000 * SLOW_S


def text_of(report):
    return " ".join(str(report).split())


def finish(cluster, workload, operations, **settings):
    cluster.start_workload(workload, operation_count=operations, **UNTIMED, **settings)
    cluster.run_until(lambda c: len(c.history) >= operations, SLOW_MS)
    return cluster.check()


def test_the_counts_of_messages_and_compare_and_sets_agree_with_the_trace():
    with ProgramCluster(solution("4"), 1, network=Network((1, 1)), init_timeout=SLOW_S) as cluster:
        report = finish(cluster, "g-counter", 120, concurrency=40)
    replies = [event.data["msg"] for event in cluster.trace.of("send", node="seq-kv")]
    requests = Counter(
        type(event.data["msg"]).__name__ for event in cluster.trace.of("deliver", node="seq-kv")
    )
    failed = requests["Cas"] - sum(type(reply).__name__ == "CasOk" for reply in replies)
    assert f"Compare-and-set {failed:,} of {requests['Cas']:,} sent to services" in text_of(report)
    assert f"{requests['Read']:,} seq-kv read" in text_of(report)
    assert report.traffic.types.total() == report.messages["servers"]


def test_faults_and_dropped_messages_are_counted_and_a_ring_is_one_partition():
    with ProgramCluster(node(), 4, init_timeout=SLOW_S, seed=1) as cluster:
        cluster.pause("n0")
        cluster.resume("n0")
        for link in partition([cluster.servers]):
            cluster.link(link.src, link.dst, block=True)
        report = finish(cluster, "broadcast", 12)
    dropped = len(cluster.trace.of("drop"))
    assert f"Faults 1 pause, 1 partition; {dropped} messages dropped" in text_of(report)


def test_a_node_that_puts_data_in_its_types_cant_fill_the_memory():
    traffic = Traffic()
    for body in [None, {"type": 1}, *({"type": f"t{n}"} for n in range(2 * MAX_TYPES))]:
        traffic.count(body, None)
    assert (len(traffic.types), traffic.types.total()) == (MAX_TYPES + 1, 2 * MAX_TYPES + 2)


def test_latency_is_reported_for_each_type_of_successful_operation():
    ops = in_order([op(0, "add", 1) for _ in range(100)] + [op(0, "add", 1, outcome="info")])
    for number, operation in enumerate(ops):
        operation.returned_ms = operation.invoked_ms + number + 1
    report = check_ops(ops, Options("g-counter"), {})
    assert "add: median 51 ms, p95 96 ms, p99 100 ms, maximum 100 ms" in str(report)


# --- an overloaded tester ---


def test_a_tester_that_stalls_says_that_it_was_overloaded():
    stalls = [0.3]

    def on_progress(line):
        if "echo_ok" in line and stalls:
            time.sleep(stalls.pop())  # on the thread that routes the messages

    options = Options("echo", node_count=1, operation_count=3, log_net_send=True, **UNTIMED)
    with ProgramCluster(node(), 1, init_timeout=SLOW_S) as cluster:
        cluster.run_workload(options, on_progress)
        assert "The tester was overloaded" in str(cluster.check())


def slow_broadcast(load, messages=10):
    """A test in which an element takes 790 ms to become stable."""
    reads = [op(1, "read", None, seen) for seen in [[]] * 8 + [[0]]]
    ops = in_order([op(0, "broadcast", 0), *reads])
    return check_ops(ops, Options("broadcast", targets="3d"), {"servers": messages}, load)


@pytest.mark.parametrize(
    ("late_s", "messages", "verdict", "is_overloaded"),
    [
        (0.02, 10, False, False),
        (0.9, 10, None, True),
        (0.3, 10, False, True),
        (0.9, 999, False, True),
    ],
)
def test_a_missed_target_is_excused_only_if_the_testers_delay_explains_it(
    late_s, messages, verdict, is_overloaded
):
    load = ScheduleStats(requested=10, operations=10, duration_s=1, late_s=late_s, worst_s=late_s)
    report = slow_broadcast(load, messages)
    assert (ok_or_unknown(report.strict), "overloaded" in str(report)) == (verdict, is_overloaded)


def test_an_overload_that_a_flood_of_messages_caused_is_blamed_on_the_flood():
    load = ScheduleStats(requested=10, operations=10, duration_s=1, late_s=1, worst_s=0.1)
    assert "nodes sent 50,000 messages. Look for a loop" in text_of(slow_broadcast(load, 50_000))


def test_a_low_rate_is_reported_even_if_the_tester_was_on_time():
    load = ScheduleStats(requested=1000, operations=322, duration_s=10, waiting_s=9.5)
    expected = "Only 322 of about 10,000 intended operations ran. For 95% of the time, every client"
    assert expected in text_of(slow_broadcast(load))


# --- crashes ---

GO_STACKS = "\n\ngoroutine 7 [running]:\nmain.handle()\n\t/src/main.go:10 +0x1f" * 50
FRAMES = "\n    at somewhere (file:1:2)" * 30


@pytest.mark.parametrize(
    ("before", "cause", "after"),
    [
        ("", "panic: assignment to entry in nil map", GO_STACKS),
        ("", "fatal error: concurrent map writes", GO_STACKS),
        ("thread 'main' panicked at src/main.rs:4:5:\n", "no handler", FRAMES),
        (
            "thread '<unnamed>' (71) panicked at src/main.rs:4:5:\n",
            "index out of bounds",
            "\nthread 'main' panicked at src/main.rs:9:1:\nPoisonError { .. }" * 3 + FRAMES,
        ),
        ("", "thread 'main' has overflowed its stack", FRAMES),
        ("    throw error;\n    ^\n\n", "TypeError: x is not a function", FRAMES),
        ("", "Error [ERR_MODULE_NOT_FOUND]: Cannot find package", FRAMES),
        ("", "FATAL ERROR: Reached heap limit", FRAMES),
        ("", 'Exception in thread "main" java.lang.NullPointerException', FRAMES),
        (f'Exception in thread "main" a.Wrapper{FRAMES}\n', "Caused by: a.Cause: why", FRAMES),
        ('Traceback (most recent call last):\n  File "x"\n    f()\n', "queue.Empty", "\nlog" * 30),
        ("", "node.rb:3:in 'handle': undefined method (NoMethodError)", FRAMES),
    ],
    ids=lambda text: text[:20],
)
def test_the_cause_of_a_crash_is_found_however_the_log_is_split(before, cause, after):
    log = f"received a message\nTimeoutError: handled long ago\n{before}{cause}{after}\n".encode()
    for size in (1, 7, len(log)):
        finder = ErrorFinder()
        for start in range(0, len(log), size):
            finder.feed(log[start : start + size])
        assert cause in finder.lines(without=[])
        assert len(finder.lines(without=[])) <= 18


def test_a_panic_is_shown_above_a_long_stack_but_not_after_a_restart():
    with ProgramCluster(node("panic"), 1, init_timeout=SLOW_S) as cluster:
        with pytest.raises(ProgramError) as crash:
            cluster.request("n0", {"type": "echo", "echo": 1}, SLOW_MS)
        assert re.search(
            r"panic: nil map\n +goroutine 0 .*goroutine 9999 ", str(crash.value), re.DOTALL
        )
        cluster.restart("n0")
        with pytest.raises(ProgramError, match="KeyError") as crash:
            cluster.request("n0", {"type": "unknown"}, SLOW_MS)
        assert "panic" not in str(crash.value)
