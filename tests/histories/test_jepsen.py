"""Histories that were recorded elsewhere: EDN, JSON, logs; their verdicts are known."""

import json
from pathlib import Path
from typing import Any

import pytest

from clusterlab import Client, CompareAndSet, Put, Raft, cli, mixed_workload
from clusterlab.core.errors import TraceError
from clusterlab.core.result import ok_or_unknown
from clusterlab.histories.checks import check_file
from clusterlab.histories.recorded.edn import read_edn
from clusterlab.histories.recorded.reader import MODELS, read_history
from clusterlab.sim import Simulation

Row = tuple[Any, str, str, Any]


def edn(value: Any) -> str:
    """A value in EDN, with lists as vectors."""
    match value:
        case None:
            return "nil"
        case bool():
            return str(value).lower()
        case str():
            return json.dumps(value)
        case list():
            return f"[{' '.join(map(edn, value))}]"
        case tuple():
            return f"({' '.join(map(edn, value))})"
    return repr(value)


def as_edn(rows: list[Row]) -> str:
    """A history as EDN, with a map and a comment in each line."""
    return "; recorded by hand\n" + "\n".join(
        f"{{:process {p}, :type :{t}, :f :{f}, :value {edn(v)}}} ; {i}"
        for i, (p, t, f, v) in enumerate(rows)
    )


def as_records(rows: list[Row]) -> str:
    """A history as newer versions of Jepsen write it: a vector of tagged records."""
    inside = "\n ".join(
        f"#jepsen.history.Op{{:index {i}, :time {i * 1000}, :type :{t}, :process {p}, "
        f":f :{f}, :value {edn(v)}}}"
        for i, (p, t, f, v) in enumerate(rows)
    )
    return f"[{inside}]"


def as_list(rows: list[Row]) -> str:
    """A history as an EDN list, in which pairs are lists as well."""
    lists = [(p, t, f, tuple(v) if isinstance(v, list) else v) for p, t, f, v in rows]
    return f"({as_edn(lists)}\n)"


def as_json(rows: list[Row]) -> str:
    entries = [{"process": p, "type": t, "f": f, "value": v} for p, t, f, v in rows]
    return json.dumps(entries, indent=1)


def as_lines(rows: list[Row]) -> str:
    return "\n".join(
        json.dumps({"process": p, "type": f":{t}", "f": f":{f}", "value": v}) for p, t, f, v in rows
    )


def as_log(rows: list[Row]) -> str:
    return "INFO  jepsen.core - Run complete\n" + "\n".join(
        f"INFO  jepsen.util - {p}\t:{t}\t:{f}\t{edn(v)}" for p, t, f, v in rows
    )


def as_run(rows: list[Row]) -> str:
    """A history as a log of Jepsen, with a long set-up before it."""
    stamp = "[2026-12-17 11:17:57,842]"
    setup = [f"INFO {stamp} node n1 - db launching {{:dest n1 :args [{i}]}}" for i in range(60)]
    setup += ["Everything is being set up ...", "WARNING: no such option", ""]
    return "\n".join(
        (
            *setup,
            *(
                f"INFO {stamp} jepsen worker 0 - jepsen.util {p}\t:{t}\t:{f}\t{edn(v)}"
                for p, t, f, v in rows
            ),
            f"INFO {stamp} jepsen test runner - jepsen.core Run complete, writing",
        )
    )


FORMS = [as_edn, as_records, as_list, as_json, as_lines, as_log, as_run]


def done(process: Any, f: str, value: Any, result: Any = None) -> list[Row]:
    """The two rows of an operation that returns before anything else happens."""
    return [(process, "invoke", f, value), (process, "ok", f, value if result is None else result)]


KNOWN: dict[str, tuple[str, bool, list[Row]]] = {
    "a register that is read back": ("register", True, [
        *done(0, "read", None), *done(0, "write", 1), *done(1, "read", None, 1)]),
    "a stale read": ("register", False, [
        *done(0, "write", 1), *done(0, "write", 2), *done(1, "read", None, 1)]),
    "an unknown write that is seen later": ("register", True, [
        (0, "invoke", "write", 1), (0, "info", "write", 1),
        *done(1, "read", None), *done(1, "read", None, 1)]),
    "a failed write that is seen": ("register", False, [
        (0, "invoke", "write", 1), (0, "fail", "write", 1), *done(1, "read", None, 1)]),
    "overlapping writes, read in either order": ("register", True, [
        (0, "invoke", "write", 1), (1, "invoke", "write", 2), *done(2, "read", None, 2),
        *done(2, "read", None, 1), (1, "ok", "write", 2), (0, "ok", "write", 1)]),
    "compare and set": ("cas-register", True, [
        *done(0, "write", 1), *done(1, "cas", [1, 2]), (0, "invoke", "cas", [1, 3]),
        (0, "fail", "cas", [1, 3]), *done(0, "read", None, 2), ("nemesis", "info", "start", None)]),
    "two that set from one value": ("cas-register", False, [
        *done(0, "write", 1), *done(1, "cas", [1, 2]), *done(2, "cas", [1, 3])]),
    "keys apart": ("kv", True, [
        *done(0, "put", ["x", 1]), *done(1, "put", ["y", 2]),
        *done(0, "get", ["x", None], ["x", 1])]),
    "a key that forgot": ("kv", False, [*done(0, "put", ["x", 1]), *done(0, "get", ["x", None])]),
    "texts that grow": ("kv", True, [
        *done(0, "append", ["x", "a"]), *done(1, "append", ["x", "b"]),
        *done(0, "get", ["x", None], ["x", "ab"])]),
    "a lock in turns": ("mutex", True, [
        *done(0, "acquire", None), *done(0, "release", None), *done(1, "acquire", None)]),
    "a lock held twice": ("mutex", False, [*done(0, "acquire", None), *done(1, "acquire", None)]),
    "a set with all": ("set", True, [
        *done(0, "add", 1), *done(1, "add", 2), *done(0, "read", None, [2, 1])]),
    "a set that lost one": ("set", False, [
        *done(0, "add", 1), *done(1, "add", 2), *done(0, "read", None, [2])]),
    "a counter": ("counter", True, [
        *done(0, "add", 2), *done(1, "inc", None), *done(1, "dec", 1), *done(0, "read", None, 2)]),
    "a counter that skipped": ("counter", False, [*done(0, "add", 2), *done(0, "read", None, 1)]),
}  # fmt: skip


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("name", KNOWN)
def test_known_verdicts_hold_in_every_format(name: str, form: Any, tmp_path: Path) -> None:
    model, valid, rows = KNOWN[name]
    file = tmp_path / "history"
    file.write_text(form(rows), encoding="utf-8")
    verdict = check_file(file, model)
    assert ok_or_unknown(verdict) is valid, str(verdict)
    assert verdict.checked > 0


def test_every_model_has_a_valid_and_an_invalid_history() -> None:
    for verdict in (True, False):
        known = {model for model, valid, _ in KNOWN.values() if valid is verdict}
        assert known == {name for name, model in MODELS.items() if model.spec is not None}


def read_kv(folder, text):
    (path := folder / "history.edn").write_text(text, encoding="utf-8")
    return read_history(path, "kv").operations


def test_the_key_may_be_a_separate_field(tmp_path) -> None:
    text = (
        '{:process 0 :type :invoke :f :put :key "x" :value 1}'
        '{:process 0 :type :ok :f :put :key "x"}'
        '{:process 0 :type :invoke :f :cas :key "x" :value (1 2)}'
        '{:process 0 :type :ok :f :cas :key "x" :value (1 2)}'
    )
    put, cas = read_kv(tmp_path, text)
    assert (put.call, put.outcome) == (Put("x", 1), "ok")
    assert (cas.call, cas.value) == (CompareAndSet("x", 1, 2), True)


def test_a_cas_may_have_key_old_and_new_in_one_vector(tmp_path) -> None:
    for value in ('["x" 1 2]', '["x" [1 2]]'):
        text = f"{{:process 0 :type :invoke :f :cas :value {value}}}"
        assert read_kv(tmp_path, text)[0].call == CompareAndSet("x", 1, 2)


def test_no_initial_value_explains_two_unwritten_values(tmp_path: Path) -> None:
    file = tmp_path / "history.edn"
    file.write_text(as_edn([*done(0, "read", None, 1), *done(0, "read", None, 2)]))
    assert check_file(file, "register", initial="unknown").violation


def test_a_saved_trace_can_be_checked(tmp_path: Path) -> None:
    sim = Simulation(Raft.group(3), seed=2)
    sim.run_until_leader()
    sim.add_client(Client("c1", servers=("n1", "n2", "n3"), workload=mixed_workload("c1")))
    sim.run(300)
    verdict = check_file(sim.trace.save(tmp_path / "run.jsonl"), "kv")
    assert verdict.ok
    assert verdict.checked > 5


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("nil", None),
        ("0x1F", 31),
        ("true", True),
        ("-12N", -12),
        ("1.5e3M", 1500.0),
        (r'"a\n\"b\" é é"', 'a\n"b" é é'),
        (r"\space", " "),
        (r"\x", "x"),
        (":a/b", "a/b"),
        ("(1 [2 #{3}])", (1, (2, frozenset({3})))),
        ("{:a 1, :b nil}", {"a": 1, "b": None}),
        ("#a.b/C{:x 1}", {"x": 1}),
        ('#inst "2026-01-01"', "2026-01-01"),
        ("[1 #_ 2 3] ; and so on", (1, 3)),
        (r"\u0041", "A"),
        ("; nothing but\n , -", "-"),
    ],
)
def test_edn_is_read(text: str, value: Any) -> None:
    (read,) = read_edn(text)
    assert read == value
    assert type(read) in (type(value), *type(value).__subclasses__()) or isinstance(read, str)


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("[1\n {:a 2", "line 2 of h.edn cannot be read as EDN, since it ends before a }"),
        ("[1 2)", "there is a ) that closes nothing"),
        ("]", "there is a ] that closes nothing"),
        ("{:a}", "a map has a key without a value"),
        ('"abc', "is not valid EDN"),
        ("12ab", "the invalid number 12ab"),
        ("#_", "a form is missing after a #"),
        ("{{:a 1} 2}", "a map is a key or in a set"),
        ("[" * 100_000, "it is nested too deep"),
    ],
)
def test_invalid_edn_is_reported_with_its_line(text: str, why: str) -> None:
    with pytest.raises(TraceError) as raised:
        list(read_edn(text, "h.edn"))
    assert why in str(raised.value)


def test_a_missing_file_gives_a_clear_error(capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(["check-history", "nowhere.edn", "--model", "kv"]) == 2
    assert "cannot read nowhere.edn" in capsys.readouterr().err
