"""Sets, counters and locks with keys, and the final reads of eventually consistent objects."""

import pytest

from clusterlab.core.errors import TraceError
from clusterlab.core.result import ok_or_unknown
from clusterlab.core.spec import Add, Read
from clusterlab.histories.checks import check_file
from clusterlab.histories.convergence import check_final_reads
from clusterlab.histories.models import AddElement, ReadSet
from tests.histories.formats import json_lines
from tests.histories.strategies import op
from tests.histories.test_jepsen import as_edn, done


def with_pairs(operations):
    rows = [done(0, f, [key, value], [key, result]) for f, key, value, result in operations]
    return as_edn([row for pair in rows for row in pair])


def with_key_fields(operations):
    return json_lines(
        {"client": 0, "op": f, "key": key, "start": 2 * i, "end": 2 * i + 1}
        | ({"result": result} if f == "read" else {"value": value})
        for i, (f, key, value, result) in enumerate(operations)
    )


@pytest.fixture
def file(tmp_path):
    return tmp_path / "history"


@pytest.mark.parametrize("write", [with_pairs, with_key_fields])
@pytest.mark.parametrize("linearizable", [True, False])
@pytest.mark.parametrize(("model", "right", "wrong"), [("set", [4], [3, 4]), ("counter", 4, 7)])
def test_each_key_is_checked_separately(file, write, linearizable, model, right, wrong):
    check = "linearizable" if linearizable else model
    adds = [("add", 1, 3, 3), ("add", 2, 4, 4)]
    file.write_text(write([*adds, ("read", 2, None, right)]))
    assert check_file(file, model, check=check).ok
    file.write_text(write([*adds, ("read", 2, None, wrong)]))
    verdict = check_file(file, model, check=check)
    assert (ok_or_unknown(verdict), verdict.part) == (False, 2)


@pytest.mark.parametrize("write", [with_pairs, with_key_fields])
@pytest.mark.parametrize(("second", "valid"), [("b", True), ("a", False)])
def test_locks_with_different_keys_can_be_held_together(file, write, second, valid):
    file.write_text(write([("acquire", "a", None, None), ("acquire", second, None, None)]))
    assert ok_or_unknown(check_file(file, "mutex")) is valid


def test_a_set_of_pairs_has_no_keys(file):
    file.write_text(as_edn([*done(0, "add", [1, 3]), *done(0, "read", None, [[1, 3]])]))
    assert check_file(file, check="set").ok


def test_sequential_consistency_of_each_key_does_not_decide_the_whole(file):
    file.write_text(with_pairs([("add", 1, 3, 3), ("add", 2, 4, 4)]))
    assert check_file(file, "counter", check="sequential").inconclusive


@pytest.mark.parametrize("total", range(-1, 11))
def test_a_final_read_has_every_acknowledged_add_and_any_subset_of_the_unknown(total):
    adds = [op("a", Add(3), 0, 1), op("a", Add(1), 2, 3, outcome="fail")]
    adds += [op("b", Add(amount), 0, None, outcome="info") for amount in (5, -2)]
    verdict = check_final_reads([*adds, op("c", Read(), 10, 11, total)])
    assert ok_or_unknown(verdict) is (total in (1, 3, 6, 8))


@pytest.mark.parametrize(
    ("elements", "valid"), [({1}, True), ({1, 2}, True), ({2}, False), ({1, 9}, False)]
)
def test_every_final_read_of_a_set_must_be_complete(elements, valid):
    adds = [op("a", AddElement(1), 0, 1), op("b", AddElement(2), 0, None, outcome="info")]
    reads = [op("c", ReadSet(), 10, 11, frozenset(elements)), op("d", ReadSet(), 12, 13, {1})]
    assert ok_or_unknown(check_final_reads([*adds, *reads])) is valid


def test_only_reads_marked_as_final_must_be_up_to_date(file):
    early = as_edn([*done(0, "add", 3), *done(1, "read", None, 0)])
    final = as_edn(done(1, "read", None, 3)).replace(":f :read", ":f :read, :final? true")
    file.write_text(f"{early}\n{final}")
    assert check_file(file, "counter", check="final-reads").ok
    assert "use --check final-reads" in str(check_file(file, check="counter"))
    file.write_text(early)
    with pytest.raises(TraceError, match="no read that is marked as final"):
        check_file(file, "counter", check="final-reads")
