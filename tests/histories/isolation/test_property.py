"""The `isolated` property checks the transactions of a run in the fuzzer and the model checker."""

import pickle

import pytest

from clusterlab import WORLD, Invoked, Message, Node, Returned, Txn, durable, explore
from clusterlab.check.invariants.clients import isolated
from clusterlab.core.errors import TraceError
from clusterlab.core.history import History, Operation
from clusterlab.core.spec import Put
from clusterlab.exports.jepsen import elle
from clusterlab.fuzz import fuzz
from clusterlab.histories import check_file, check_isolation


class Replica(Node):
    """Runs transactions on its own copy of the data, and never replicates them."""

    count: int = durable(0)
    lists: tuple = durable(())

    def on_invoke(self, src, m):
        self.count += 1
        element = f"{self.id}-{self.count}"
        call = Txn((("r", m.operation.read, None), ("append", self.id, element)))
        self.send(WORLD, Invoked(call))
        seen = self.lists if m.operation.read == self.id else ()
        self.lists += (element,)
        self.send(WORLD, Returned("ok", (("r", m.operation.read, seen), call.ops[1])))


class ReadThenAppend(Message):
    read: str


def replicas():
    return [Replica("a"), Replica("b")]


SKEWED = [("a", ReadThenAppend("b")), ("b", ReadThenAppend("a"))]


@pytest.mark.parametrize(("level", "holds"), [("serializable", False), ("read-committed", True)])
def test_the_fuzzer_finds_write_skew_only_if_the_level_forbids_it(level, holds):
    report = fuzz(replicas, seeds=[0], invoke=SKEWED, properties=isolated(level))
    assert report.ok is holds
    assert holds or "G2-item" in str(report)


def test_the_model_checker_finds_write_skew_and_its_trace_can_be_checked_again(tmp_path):
    assert explore(replicas(), invoke=SKEWED, properties=isolated("snapshot-isolation")).ok
    trace = explore(replicas(), invoke=SKEWED, properties=isolated("serializable")).trace
    trace.save(tmp_path / "run.jsonl")
    (tmp_path / "run.edn").write_text(elle(trace))
    for name in ("run.jsonl", "run.edn"):
        assert check_file(tmp_path / name, check="serializable").violation.property == "G2-item"


def test_the_property_can_be_sent_to_a_worker():
    assert b"read-committed" in pickle.dumps(isolated("read-committed"))


def test_a_run_without_transactions_is_vacuous():
    assert explore(replicas(), properties=isolated()).vacuous


def test_a_history_with_other_operations_is_refused():
    with pytest.raises(TraceError, match="not a transaction"):
        check_isolation(History([Operation("c1", Put("x", 1), 0)]))
