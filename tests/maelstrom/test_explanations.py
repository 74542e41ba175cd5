"""Explanations and warnings state only what the messages show."""

import html
import re
from pathlib import Path

import pytest

from clusterlab.core.errors import OperationUnknown
from clusterlab.maelstrom import Options, ProgramCluster, run_test
from clusterlab.maelstrom.clues import RecordedRun
from clusterlab.maelstrom.explain import Explainer
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.report import check_ops
from clusterlab.maelstrom.store_races import store_races
from clusterlab.maelstrom.workloads.base import Problem
from tests.maelstrom.programs import SLOW_S, UNTIMED, node
from tests.maelstrom.solutions import program

SLOW_MS = 1000 * SLOW_S


def start(name, size=2, **settings):
    return ProgramCluster(program(name), size, init_timeout=SLOW_S, seed=1, **settings)


def finish(cluster, workload, operations=60, **settings):
    cluster.start_workload(workload, operation_count=operations, **{**UNTIMED, **settings})
    cluster.run_until(lambda c: len(c.history) >= operations, SLOW_MS)
    return cluster.check()


def text_of(report):
    return " ".join(str(report).split())


def test_a_counter_in_a_message_is_not_mistaken_for_an_element():
    with start("broken.NeverTells") as cluster:
        text = text_of(finish(cluster, "broadcast"))
    assert re.search(r"No message to n. had \d+ in a field that seems to hold elements", text)
    assert '"round"' not in text


def test_a_field_that_may_hold_elements_is_described_only_by_its_contents():
    with start("broken.IgnoresAllValues") as cluster:
        text = text_of(finish(cluster, "broadcast"))
    assert re.search(r'A message with the number \d+ in "value" reached n.', text)
    assert "received" not in text


@pytest.mark.long
def test_a_dropped_element_is_traced_although_a_counter_with_its_value_arrives():
    with start("broken.NeverRetries", 3) as cluster:
        cluster.partition(["n0", "n1"], ["n2"])
        cluster.start_workload("broadcast", operation_count=150, **{**UNTIMED, "rate": 200})
        cluster.run_until(lambda c: c.trace.of("drop", node="n2"), SLOW_MS)
        cluster.heal()
        cluster.run_until(lambda c: len(c.history) >= 150, SLOW_MS)
        text = text_of(cluster.check())
    assert "the network was partitioned: n0 n1 | n2" in text
    assert re.search(r"contained (the number )?\d+, and none arrived", text)


def test_a_node_is_blamed_for_an_element_that_it_received_in_the_usual_field():
    with start("broken.IgnoresOneValue") as cluster:
        report = finish(cluster, "broadcast")
    assert re.search(
        r"n. received 3, but didn't return it", "".join(report.evidence["not converged"])
    )


@pytest.mark.long
def test_a_lost_update_shows_the_read_and_both_writes():
    with start("broken.WritesWithoutCas") as cluster:
        text = text_of(finish(cluster, "g-counter", 450))
    assert re.search(r'n. read \d+ from key "total" and then wrote \d+, which overwrote n.', text)
    assert "stale" not in text


def test_a_read_from_seq_kv_is_called_stale_only_if_it_was():
    def ask(name, **request):
        body = {"type": "ask", "service": "seq-kv", "request": {"key": "x", **request}}
        return cluster.request(name, body, SLOW_MS)

    def explain_read(name):
        first = len(cluster.trace)
        value = ask(name, type="read")["value"]
        op = Op(0, "read", None, 0, 0, node=name, events=[first, len(cluster.trace) - 1])
        recording = RecordedRun(cluster.trace, cluster._nodes.router.lines)
        explainer = Explainer([op], cluster.trace, cluster._nodes.router.lines, None)
        clues = explainer.clues(Problem("stale", "", [op]))
        assert sum(text.startswith(f"seq-kv -> {name}") for _, text in clues) == 1
        return value, [text for seq, text in store_races(recording, [op]) if seq is None]

    with ProgramCluster(node(), 2, init_timeout=SLOW_S, seed=1) as cluster:
        for value in range(40):
            ask("n0", type="write", value=value)
        assert explain_read("n0") == (39, [])
        value, (message,) = explain_read("n1")
    assert f'seq-kv returned a stale value for key "x": {value} instead of 39' in message


def test_a_report_says_which_unknown_outcomes_are_the_tests_own_restarts():
    crash = Op(0, "crash", None, 0, 0, returned_ms=1, return_index=1, error=("client-crash", ""))
    report = str(check_ops([crash], Options(workload="kafka"), {}))
    assert "restarts its own clients, which accounts for 1 of" in " ".join(report.split())


def test_dropped_messages_are_not_cited_for_a_problem_within_one_reply():
    with start("broken.ReplicatedZeros") as cluster:
        cluster.partition(["n0"], ["n1"])
        report = finish(cluster, "txn-rw-register", consistency_models="read-committed")
        assert cluster.trace.of("drop")
    assert not re.search("dropped|partition|arrived", "".join(report.evidence["unwritten-read"]))


@pytest.mark.parametrize(
    ("workload", "name", "request_"),
    [
        ("broadcast", "StoredBroadcast", {"type": "broadcast", "message": 1000}),
        ("broadcast", "StoredBroadcast", {"type": "broadcast", "message": 5}),
        ("g-set", "StoredSet", {"type": "add", "element": -1}),
        ("g-counter", "StoredCounter", {"type": "add", "delta": 1000}),
        ("lin-kv", "KeyValueProxy", {"type": "write", "key": 0, "value": 1000}),
        ("kafka", "SparseLog", {"type": "send", "key": "9", "msg": 1000}),
        ("txn-list-append", "StoredDatabase", {"type": "txn", "txn": [["append", 9, 1]]}),
    ],
)
def test_a_manual_request_does_not_cause_a_violation(workload, name, request_):
    with start(f"styles.{name}", 1) as cluster:
        cluster.request("n0", request_, SLOW_MS)
        report = finish(cluster, workload)
    assert not report.findings.strict
    assert not [
        problem for problem in report.findings.problems if "no successful" not in problem.kind
    ]


def test_a_service_ignores_an_unknown_message_and_warns_once():
    warnings = []
    with ProgramCluster(node(), 1, init_timeout=SLOW_S, warn=warnings.append) as cluster:
        for _ in range(2):
            ask = {"type": "ask", "service": "lin-kv", "request": {"type": "delete", "key": 1}}
            with pytest.raises(OperationUnknown):
                cluster.request("n0", ask, limit_ms=1)
        cluster.request("n0", {"type": "echo", "echo": 1}, SLOW_MS)
    assert not cluster.trace.of("send", node="lin-kv")
    (warning,) = warnings
    assert 'lin-kv ignored a message of type "delete" from n0' in warning


@pytest.mark.parametrize("is_partitioned", [True, False])
def test_timeouts_give_one_warning_and_are_counted_by_fault(is_partitioned):
    warnings = []
    with start("broken.Mute", warn=warnings.append) as cluster:
        if is_partitioned:
            cluster.partition(["n0"], ["n1"])
        text = text_of(finish(cluster, "lin-kv", 20, request_timeout=0.01))
    (warning,) = warnings
    assert ("during a network partition" in warning) == is_partitioned
    assert ("\n" in warning) != is_partitioned, "a timeout without a fault comes with the log"
    assert f"Timeouts 20{': 20 during a network partition' * is_partitioned} " in text


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "heading", "reason"),
    [
        ("styles.StoredBroadcast", "valid", "became stable"),
        ("broken.LosesElement", "invalid (lost elements)", "3 was added through n0"),
        ("broken.InventsMarkup", "invalid by the strict verdict (unexpected elements)", "<b>"),
    ],
)
def test_the_replay_is_headed_by_the_verdict_and_the_problem(tmp_path, name, heading, reason):
    options = Options("broadcast", node_count=1, operation_count=30, init_timeout=SLOW_S, **UNTIMED)
    report = run_test(program(name), options, store=tmp_path, seed=1)
    page = Path(report.folder, "replay.html").read_text(encoding="utf-8")
    title, paragraph = re.search(r"<h1>([^<]*)</h1><p>([^<]*)</p>", page).groups()
    assert title == f"The broadcast test: {heading}"
    assert reason in html.unescape(paragraph)
