"""Every number in a chart's title, subtitle and summary is recomputed from the data.

The computations here share no code with the charts. They favor brute force over speed.
"""

import inspect
import re
from collections import Counter
from collections.abc import Callable, Iterator
from functools import cache
from itertools import groupby
from typing import Any

import networkx as nx
import pytest

from clusterlab import WORLD, Client, Get, Network, Put, Raft, Trace, charts, counting_writes
from clusterlab.core.display.tables import Table
from clusterlab.core.history import History, Operation
from clusterlab.protocols.computing import JobClient, computing_cluster
from clusterlab.protocols.load_balancing import Users, behind_balancer
from clusterlab.sim import Simulation
from tests.replay.runs import failover
from tests.views.conftest import TraceBuilder

Case = tuple[Any, list[float | str]]
"""A chart, and the numbers and numbered names (such as `n2`) that its text must have, in order."""
CASES: dict[str, Callable[[], Iterator[Case]]] = {}
NUMBER_OR_NAME = re.compile(r"[A-Za-z]+\d+|\d[\d,]*\.?\d*(?<![.,])|\bonce\b|\btwice\b")


def cases(function: Callable[[], Iterator[Case]]) -> Callable[[], Iterator[Case]]:
    """Register the cases of the chart that has the function's name."""
    CASES[function.__name__] = function
    return function


def assert_states(text: str, expected: list[float | str]) -> None:
    """Compare the numbers in a text with the exact values, to the precision that is printed."""
    found = NUMBER_OR_NAME.findall(text)
    assert len(found) == len(expected), (text, expected)
    for word, value in zip(found, expected, strict=True):
        if isinstance(value, str):
            assert word == value, text
            continue
        digits = {"once": "1", "twice": "2"}.get(word, word).replace(",", "")
        decimals = len(digits.partition(".")[2])
        assert abs(float(digits) - value) <= 0.5 * 10**-decimals + 1e-9, (text, expected)


def test_every_chart_has_cases() -> None:
    functions = {
        function.__name__ for _, function in inspect.getmembers(charts, inspect.isfunction)
    }
    not_charts = {"bands", "following", "gaps"}
    assert (functions & {*charts.__all__}) - not_charts == {*CASES}


# --- runs ---


@cache
def minority() -> Trace:
    """The run of lab 12: `west` is stuck with the old leader, while `east` gets a new one."""
    sim = Simulation(Raft.group(3), seed=2, network=Network(delay_ms=(5, 10)))
    leader = sim.run_until_leader()
    others = [name for name in sim.servers if name != leader]
    for name, servers in (("west", [leader]), ("east", others)):
        work = counting_writes(name)
        sim.add_client(Client(name, servers=servers, workload=work, every_ms=60, retry_ms=300))
    sim.run(500)
    sim.partition(["west", leader], ["east", *others])
    sim.run(1500)
    return sim.trace


@cache
def balanced() -> dict[str, Trace]:
    """Two runs of three servers. In the first, one is slow. In the second, one is down."""
    runs = {}
    for name, speeds in (("slow", (0.25,)), ("down", ())):
        sim = Simulation(behind_balancer("round robin", servers=3, speeds=speeds, service_ms=20))
        if name == "down":
            sim.kill(sim.servers[-1])
        sim.add_client(Users("users", to=("lb",), requests_per_s=90, timeout_ms=None))
        sim.run(1500)
        runs[name] = sim.trace
    return runs


def operations_of(trace: Trace) -> list[Operation]:
    return History.of(trace).operations


def latencies(trace: Trace) -> list[float]:
    return [op.returned_ms - op.invoked_ms for op in operations_of(trace) if op.outcome == "ok"]


def quantile(values: list[float], percent: int) -> float:
    """The smallest value that at least this percentage of the values don't exceed."""
    return min(v for v in values if 100 * sum(w <= v for w in values) >= percent * len(values))


def waits(trace: Trace, longer_ms: float, client: str | None = None) -> list[float]:
    """For each success, and the end of the run: how long had somebody been waiting for one?"""
    ops = [op for op in operations_of(trace) if client in (None, op.client)]
    successes = sorted(op.returned_ms for op in ops if op.outcome == "ok")
    found = []
    for previous, now in zip([0, *successes], [*successes, trace.events[-1].at_ms], strict=True):
        waiting = [op for op in ops if op.returned_ms is None or op.returned_ms > previous]
        found.append(now - max(previous, min((op.invoked_ms for op in waiting), default=now)))
    return [ms for ms in found if ms > longer_ms]


def outage_numbers(lengths: list[float], longer_ms: float) -> list[float | str]:
    if len(lengths) > 1:
        return [len(lengths), sum(lengths), max(lengths)]
    return [*lengths] or [longer_ms]


# --- clients ---


@cases
def operations() -> Iterator[Case]:
    trace = failover().trace
    invoked, outcomes = len(trace.of("invoke")), [e.data["outcome"] for e in trace.of("return")]
    counts = [*map(outcomes.count, ("ok", "fail", "info")), invoked - len(outcomes)]
    yield charts.operations(trace), [invoked, *filter(None, counts)]


@cases
def availability() -> Iterator[Case]:
    for trace in (failover().trace, minority()):
        clients = sorted(trace.meta["clients"])
        for gap_ms in (30, 150, 5000):
            yield (
                charts.availability(trace, gap_ms=gap_ms),
                outage_numbers(waits(trace, gap_ms), gap_ms),
            )
            yield (
                charts.availability(trace, gap_ms=gap_ms, by_client=True),
                [n for c in clients for n in outage_numbers(waits(trace, gap_ms, c), gap_ms)],
            )


@cases
def outages() -> Iterator[Case]:
    run = TraceBuilder(["s"], ["c"])
    calls = [*((Put("x", n), None) for n in range(4)), (Get("x"), 1), (Put("x", 9), None)]
    for number, (call, value) in enumerate(calls):
        run.at(1000 * number).add("c", "invoke", operation=call)
        run.at(1000 * number + 70 * number).add("c", "return", outcome="ok", value=value)
    yield charts.outages(run.trace), [350, len([2, 3]), len([9])]
    writes = len(minority().of("return"))
    yield charts.outages(minority()), [max(waits(minority(), 150)), 0, writes]


# --- nodes ---


@cases
def roles() -> Iterator[Case]:
    for trace in (failover().trace, minority()):
        terms = {e.data["data"]: e.node for e in trace.notes("leader")}
        leaders = [node for node, _ in groupby(terms[term] for term in sorted(terms))]
        yield charts.roles(trace), [*dict.fromkeys(leaders), len(leaders) - 1]
    for size, expected in ((4, [100 * (4 * 100 - 70 - 40) / 400]), (30, [28, 1, 1])):
        run = TraceBuilder([f"n{number}" for number in range(size)])
        for name in run.trace.meta["servers"]:
            run.set_state(name, "calm")
        run.at(30).set_state("n0", "alarmed")
        run.at(60).add("n1", "kill")
        run.at(100).add("n2", "fire")
        yield charts.roles(run.trace), expected


@cases
def messages() -> Iterator[Case]:
    trace = failover().trace
    sent = {e.seq for e in trace.of("send") + trace.of("duplicate") if e.data["dst"] != WORLD}
    fates = Counter(event.kind for event in trace if event.cause in sent)
    yield charts.messages(trace), [fates["deliver"], fates["drop"]]


@cases
def queues() -> Iterator[Case]:
    trace = failover().trace
    ends = {e.cause: e.seq for e in trace if e.kind in ("deliver", "drop")}
    sends = [e for e in trace if e.kind in ("send", "duplicate") and e.data["dst"] != WORLD]
    flights = [(e.data["dst"], e.seq, ends.get(e.seq, len(trace))) for e in sends]
    peak = max(
        (sum(to == node and begin <= seq < end for to, begin, end in flights), node)
        for node, seq, _ in flights
    )
    yield charts.queues(trace), [*peak]


@cases
def tasks() -> Iterator[Case]:
    sim = Simulation(computing_cluster(3, pieces=9, word_ms=10))
    sim.add_client(JobClient("user", job="to be or not to be " * 18))
    sim.run(350)
    sim.kill("n2")
    sim.run(4000)
    used = {event.data["data"] for event in sim.trace.notes("task counts")}
    begun = {(e.data["data"], e.node): e.at_ms for e in sim.trace.notes("task begins")}
    ended = {(e.data["data"], e.node): e.at_ms for e in sim.trace.notes("task ends")}
    used = {task for task in used if task[1] != "n2"}  # its results were lost with it
    last = max(used, key=lambda task: ended[task])
    workers = {worker for _, worker in used}
    seconds = (ended[last] - begun[last]) / 1000
    yield charts.tasks(sim.trace), [9, len(workers), *last, seconds, len(begun) - 9]


@cases
def alarms() -> Iterator[Case]:
    run = TraceBuilder(["monitor", "fast", "slow"])
    run.trace.meta["classes"] = dict.fromkeys(run.trace.meta["servers"], "Alarm")
    rings = {"fast": (10, 50, 70, 130), "slow": (20, 140)}
    for minute in range(180):
        run.at(minute).add("monitor", "note", name="measured", data=(minute, 10, 1))
        for node, minutes in rings.items():
            if minute in minutes or minute - 5 in minutes:
                run.add(
                    node, "note", name="rings" if minute in minutes else "is quiet", data=minute
                )
    for hours in (1, 2, 3):
        counts = [sum(minute < 60 * hours for minute in minutes) for minutes in rings.values()]
        yield charts.alarms(run.trace, hours), [*counts]


# --- services ---


@cases
def goodput() -> Iterator[Case]:
    every, timely = [], []
    for trace in balanced().values():
        sent = len(trace.of("invoke"))
        every += [100 * len(latencies(trace)) / sent, sent]
        timely += [100 * sum(ms <= 80 for ms in latencies(trace)) / sent, sent, 80]
    yield charts.goodput(balanced()), every
    yield charts.goodput(balanced(), within_ms=80), timely
    yield charts.goodput(balanced()["slow"]), every[:2]


@cases
def latency() -> Iterator[Case]:
    expected: list[float | str] = []
    for trace in balanced().values():
        values = latencies(trace)
        expected += [quantile(values, 50), "p95", quantile(values, 95), "p99", quantile(values, 99)]
        expected.append(len(trace.of("invoke")) - len(values))
    yield charts.latency(balanced()), expected


@cases
def latency_distribution() -> Iterator[Case]:
    tails: list[float | str] = []
    slower: list[float | str] = []
    for trace in balanced().values():
        values = latencies(trace)
        omitted = len(trace.of("invoke")) - len(values)
        tails += ["p99", quantile(values, 99), omitted]
        slower += [100 * sum(v > 60 for v in values) / len(values), 60, omitted]
    yield charts.latency_distribution(balanced()), tails
    yield charts.latency_distribution(balanced(), threshold_ms=60), slower


@cases
def shares() -> Iterator[Case]:
    expected: list[float | str] = []
    for trace in balanced().values():
        answers = [e.data["value"] for e in trace.of("return") if e.data["outcome"] == "ok"]
        counts = [answers.count(name) for name in trace.meta["servers"] if name != "lb"]
        expected += [min(counts), max(counts), max(answers, key=answers.count)]
    assert expected[3] == 0, "the server that was down answered nothing"
    yield charts.shares(balanced()), expected


@cases
def backlog() -> Iterator[Case]:
    peaks = [
        max((event.data.get("waiting", 0), event.node) for event in trace.of("state"))
        for trace in balanced().values()
    ]
    yield charts.backlog(balanced()["slow"]), [*peaks[0]]
    yield charts.backlog(balanced()), [length for length, _ in peaks]


@cases
def links() -> Iterator[Case]:
    graph = nx.complete_graph(["n1", "n2", "n3"], nx.DiGraph)
    yield charts.links(graph), []
    graph.remove_edges_from([("n1", "n2"), ("n2", "n1"), ("n3", "n2")])
    yield charts.links(graph), ["n1", "n2", "n3", "n2"]


# --- tables ---

ROWS = {"one": {"speed": 1234, "cost": 0.125}, "other": {"speed": 7.5, "cost": 40}}


@cases
def bars() -> Iterator[Case]:
    yield charts.bars(Table(ROWS)), [value for row in ROWS.values() for value in row.values()]
    yield charts.bars(Table(ROWS), ["cost"]), [row["cost"] for row in ROWS.values()]


@cases
def scatter() -> Iterator[Case]:
    chart = charts.scatter(Table(ROWS), "cost", "speed")
    yield chart, [row[column] for row in ROWS.values() for column in ("cost", "speed")]


# --- tests ---


@pytest.mark.long
@pytest.mark.parametrize("name", CASES)
def test_every_number_in_a_summary_is_true(name: str) -> None:
    checked = [*CASES[name]()]
    assert checked
    for chart, expected in checked:
        assert_states(chart.summary, expected)
        title = chart.layout.title
        if title.subtitle.text:
            assert_states(f"{title.text} {title.subtitle.text.replace('<br>', ' ')}", expected)
        else:
            assert_states(title.text, [])


def test_a_wrong_or_unexplained_number_fails() -> None:
    assert_states("n2 waited 1,500 ms, or 1.5 s.", ["n2", 1500.4, 1.54])
    for expected in ([433], [1500, 2], []):
        with pytest.raises(AssertionError):
            assert_states("the outage lasted 1,500 ms", expected)


def test_a_client_in_the_minority_has_its_own_outage() -> None:
    (partition,) = minority().of("partition")
    chart = charts.availability(minority(), since_ms=partition.at_ms + 100, by_client=True)
    assert chart.layout.yaxis.categoryarray == ("east", "west"), "west has no mark, but a row"
    boxes = [shape for shape in chart.layout.shapes if shape.line.width]
    lengths = {round((box.y0 + box.y1) / 2): box.x1 - box.x0 for box in boxes}
    assert len(boxes) == 2
    assert lengths[0] < 0.8
    assert lengths[1] == pytest.approx(1.4, abs=0.08), "it is cut to the window"
    assert all(box.y1 - box.y0 < 1 for box in boxes), "an outage stays in its row"
    labels = {note.text for note in chart.layout.annotations}
    assert {f"outage: at least {1000 * length:,.0f} ms" for length in lengths.values()} <= labels


def test_a_short_role_is_labeled_with_its_epoch_at_a_legible_size() -> None:
    run = TraceBuilder(["n1"])
    for at_ms, role, term in ((0, "follower", 1), (2000, "candidate", 2), (2200, "follower", 2)):
        run.at(at_ms).set_state("n1", role, term)
    run.at(5000).add("n1", "fire")
    chart = charts.roles(run.trace)
    assert [bar.text[0] for bar in chart.data] == ["follower 1", "2", "follower 2"]
    assert chart.data[1].hovertext == ("candidate 2",)
    assert (chart.layout.uniformtext.minsize, chart.layout.uniformtext.mode) == (11, "hide")
