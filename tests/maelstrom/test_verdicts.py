"""The two verdicts on small histories. Every history also passes through `history.edn`."""

import pytest

from clusterlab.core.errors import TraceError
from clusterlab.maelstrom import Options, check_history
from clusterlab.maelstrom.history import Op, history_lines
from clusterlab.maelstrom.report import check_ops

SAME = object()
FINAL, PROBE = {"final?": True}, {"probe?": True}


def op(node, f, value=None, result=SAME, outcome="ok", error=None, **extra):
    result = value if result is SAME else result
    fields = {"error": error and (error, "text"), "client": f"c{node}", "node": f"n{node}"}
    return Op(node, f, value, 0, 0, outcome, result, extra=extra, **fields)


def in_order(ops):
    """Let the operations run one after another, 100 ms apart."""
    for number, operation in enumerate(ops):
        operation.index, operation.return_index = 2 * number, 2 * number + 1
        operation.invoked_ms, operation.returned_ms = 100 * number, 100 * number + 10
    return ops


@pytest.fixture
def check(tmp_path):
    def run(workload, *ops, **settings):
        path = tmp_path / "history.edn"
        path.write_text("".join(history_lines(in_order(ops))), encoding="utf-8")
        return check_history(path, workload, **settings)

    return run


def found(report):
    """The kinds of problems that Maelstrom finds, and those that only the strict check finds."""
    assert "Strict verdict" in str(report)
    lists = (report.findings.problems, report.findings.strict)
    return tuple(" ".join(sorted({problem.kind for problem in problems})) for problems in lists)


def test_an_echo_must_come_back_unchanged(check):
    ops = [op(0, "echo", "a", {"echo": "b"}), op(0, "echo", "a", outcome="info")]
    assert found(check("echo", *ops)) == ("no echo wrong echo", "")


def test_ids_are_compared_as_json(check):
    def ids(*values):
        return found(check("unique-ids", *(op(0, "generate", None, v) for v in values)))[0]

    assert ids(1, "1", True, [1], {"a": 1}) == ""
    assert ids(None, None) == ids({"a": 1, "b": 2}, {"b": 2, "a": 1}) == "duplicate ID"


def test_every_type_of_operation_must_succeed_and_availability_counts(check):
    ops = [op(0, "generate", None, 1), op(0, "generate", outcome="fail", error="abort")]
    assert found(check("unique-ids", ops[1]))[0] == "no successful generate"
    assert check("unique-ids", *ops, availability=0.5).ok
    assert found(check("unique-ids", *ops, availability=1))[0] == "unavailable"


def test_maelstrom_sees_a_lost_element_only_in_the_last_read(check):
    adds = [op(0, "broadcast", 0), op(0, "broadcast", 1)]
    whole, partial = op(0, "read", None, [0, 1], **FINAL), op(1, "read", None, [0], **FINAL)
    assert found(check("broadcast", *adds, whole, partial)) == ("lost elements", "not converged")
    assert found(check("broadcast", *adds, partial, whole)) == ("", "not converged")


def test_only_the_strict_check_rejects_invented_repeated_and_early_elements(check):
    add = op(0, "add", 0)
    report = check("g-set", add, op(0, "read", None, [0, 0, {"a": -7}]))
    assert found(report) == ("", "duplicated elements unexpected elements")
    assert (report.exit_code(), report.exit_code(strict=True)) == (0, 1)
    assert found(check("g-set", op(0, "read", None, [0]), add)) == ("", "unexpected elements")


def test_a_set_without_a_stable_element_has_no_verdict(check):
    assert check("broadcast", op(0, "read", None, None), op(0, "broadcast", 0)).exit_code() == 2


def test_stable_latency_ends_at_the_last_read_that_misses_and_counts_against_targets():
    reads = [op(1, "read", None, seen) for seen in [[]] * 8 + [[0]]]
    ops = in_order([op(0, "broadcast", 0), *reads])
    report = check_ops(ops, Options("broadcast", targets="3d"), {"servers": 250})
    assert report.findings.stable_latencies_ms[0.5] == 790
    assert found(report) == ("", "missed target")
    assert [len(report.missed_targets(name)) for name in ("3d", "3e")] == [2, 1]
    assert report.missed_targets("3e") == ["25.0 messages per operation (must be under 20)"]


@pytest.mark.parametrize(("value", "kind"), [(3, ""), (1, ""), (2, "convergence")])
def test_a_final_read_may_include_any_adds_with_an_unknown_outcome(check, value, kind):
    adds = [op(0, "add", 3), op(1, "add", -2, outcome="info"), op(2, "add", -1, outcome="fail")]
    assert found(check("pn-counter", *adds, op(0, "read", None, value, **FINAL))) == (kind, "")


def test_an_early_counter_read_may_be_stale_but_not_impossible(check):
    def kinds(value):
        final = op(0, "read", None, 3, **FINAL)
        return found(check("g-counter", op(0, "add", 3), op(1, "read", None, value), final))

    assert (kinds(0), kinds(4)) == (("", ""), ("", "impossible read"))


@pytest.mark.parametrize(
    ("last", "kinds"),
    [
        (op(1, "read", [0, None], [0, 2]), ("", "")),
        (op(1, "read", [0, None], [0, 1]), ("not linearizable", "")),
        (op(1, "read", [0, None], [0, None]), ("", "not linearizable")),
        (op(1, "read", [0, None], SAME, "fail", "key-does-not-exist"), ("", "not linearizable")),
        (op(1, "cas", [0, [2, 3]], SAME, "fail", "precondition-failed"), ("", "not linearizable")),
        (op(1, "cas", [0, [2, 3]], SAME, "fail", "temporarily-unavailable"), ("", "")),
    ],
)
def test_only_the_strict_check_verifies_lin_kv_nulls_and_errors(check, last, kinds):
    before = [op(0, "write", [0, 1]), op(0, "cas", [0, [1, 2]]), op(0, "read", [0, None], [0, 2])]
    assert found(check("lin-kv", *before, last)) == kinds


def send(offset, message, outcome="ok", node=0):
    result = [["send", "k", [offset, message]]] if outcome == "ok" else SAME
    return op(node, "send", [["send", "k", message]], result, outcome)


def poll(*pairs, node=1, **extra):
    return op(node, "poll", [["poll"]], [["poll", {"k": [*map(list, pairs)]}]], **extra)


def listed(offsets, **extra):
    return op(1, "assign", ["k"], committed=offsets, **extra)


A, B, C = (0, 1), (5, 2), (9, 3)


@pytest.mark.parametrize(
    ("ops", "kinds"),
    [
        ([poll(A, B), poll(C)], ("", "")),
        ([poll(A, B, C), op(1, "assign", ["other"]), poll(A)], ("", "")),
        ([poll(A, B)], ("unseen", "")),
        ([poll(A), poll(C)], ("lost-write poll-skip", "")),
        ([poll(A, B, C), poll(C)], ("nonmonotonic-poll", "")),
        ([send(7, 4), poll(A, B, (7, 4), C)], ("nonmonotonic-send", "")),
        ([poll(A, B, C, (10, 3))], ("duplicate", "")),
        ([poll(A, B, C), send(9, 4, node=2)], ("inconsistent-offsets unseen", "")),
        ([send(0, 4, "fail"), poll(A, B, C, (10, 4))], ("G1a", "")),
        ([poll(A, B, C, (10, 8))], ("", "unexpected message")),
        ([poll(A, B, C, offsets={"k": 1})], ("", "wrong first offset")),
        ([poll(A, B, C, **FINAL), poll(A, node=2, **FINAL)], ("", "not converged")),
        ([poll(A, B, C, commit={"k": 9}), listed({"k": 9}, **PROBE)], ("", "")),
        ([poll(A, B, C, commit={"k": 9}), listed({"k": 99})], ("", "wrong committed offset")),
        ([poll(A, B, C, commit={"k": 9}), listed({}, **PROBE)], ("", "lost commit")),
        (
            [poll(A, commit={"k": 0}), poll(B, C, commit={"k": 9}), listed({"k": 0}, **PROBE)],
            ("", "lost commit"),
        ),
        (
            [
                poll(A, B, C, commit={"k": 9}),
                poll(A, node=2, commit={"k": 0}),
                listed({"k": 0}, **PROBE),
            ],
            ("", ""),
        ),
        (
            [poll(A, B, C), poll(outcome="fail", commit={"k": 9}), listed({"k": 9})],
            ("", "wrong committed offset"),
        ),
    ],
)
def test_kafka_anomalies(check, ops, kinds):
    assert found(check("kafka", send(*A), send(*B), send(*C), *ops)) == kinds


def txn(node, *steps, **extra):
    requests = [[f, key, None if f == "r" else value] for f, key, value in steps]
    return op(node, "txn", requests, [*map(list, steps)], **extra)


@pytest.mark.parametrize(
    ("last", "model", "kinds"),
    [
        (txn(1, ("r", 1, 1)), "strict-serializable", ("", "")),
        (txn(1, ("r", 1, None)), "serializable", ("", "")),
        (txn(1, ("r", 1, None)), "strict-serializable", ("G-single-item-realtime", "")),
        (txn(1, ("w", 2, 1), ("r", 2, None)), "read-committed", ("", "internal")),
        (txn(1, ("w", 2, 1), ("r", 2, None)), "snapshot-isolation", ("internal", "")),
        (txn(1, ("r", 1, 7)), "read-committed", ("", "unwritten-read")),
        (txn(1, ("r", 1, {"a": 1})), "read-committed", ("", "altered transaction")),
        (txn(1, ("r", 1, None), **PROBE), "read-committed", ("", "not replicated")),
    ],
)
def test_transaction_anomalies(check, last, model, kinds):
    first = txn(0, ("r", 9, None), ("w", 1, 1))
    assert found(check("txn-rw-register", first, last, consistency_models=model)) == kinds


def test_a_value_is_invented_even_if_a_client_writes_it_later(check):
    ops = [txn(0, ("r", 1, 5)), txn(0, ("w", 1, 5))]
    report = check("txn-rw-register", *ops, consistency_models="read-uncommitted")
    assert found(report) == ("", "unwritten-read")


def test_final_values_are_compared_only_if_the_probes_waited_for_agreement(check):
    def kinds(workload, f, values, **flags):
        writes = [txn(0, ("r", 9, None), (f, 1, 1)), txn(1, (f, 1, 2))]
        probes = [txn(node, ("r", 1, value), **PROBE, **flags) for node, value in enumerate(values)]
        return found(check(workload, *writes, *probes, consistency_models="read-committed"))[1]

    assert kinds("txn-rw-register", "w", [1, 2], attempt=1) == "not converged"
    assert kinds("txn-rw-register", "w", [2, 2], attempt=1) == ""
    assert kinds("txn-rw-register", "w", [1, 2]) == "", "as recorded by earlier releases"
    assert kinds("txn-rw-register", "w", [7, 7], attempt=1) == "unwritten-read"
    assert kinds("txn-list-append", "append", [[1], [1]], attempt=1) == "not replicated"
    assert kinds("txn-list-append", "append", [[1, 2], [2, 1]], attempt=1) == "not converged"


@pytest.mark.parametrize(("flags", "kind"), [({"attempt": 3}, "failed final read"), ({}, "")])
def test_a_failed_probe_counts_only_if_it_was_retried(check, flags, kind):
    probes = [
        txn(0, ("r", 1, 1), **PROBE),
        txn(0, ("r", 2, None), outcome="fail", **PROBE, **flags),
    ]
    write = txn(0, ("r", 9, None), ("w", 1, 1), ("w", 2, 1))
    assert found(check("txn-rw-register", write, *probes)) == ("", kind)


def test_a_history_of_another_workload_or_another_file_is_refused(check, tmp_path):
    with pytest.raises(TraceError, match='"add" operations, unlike broadcast'):
        check("broadcast", op(0, "add", 1))
    with pytest.raises(TraceError, match="don't fit lin-kv"):
        check("lin-kv", op(0, "read", None, 3))
    with pytest.raises(TraceError, match="has no operations"):
        check("echo")
    (tmp_path / "results.edn").write_text("{:valid? true}")
    with pytest.raises(TraceError, match="is not an operation"):
        check_history(tmp_path / "results.edn", "echo")
