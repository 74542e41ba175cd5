"""What a client of MongoDB makes of answers, without a server."""

from collections.abc import Callable, Mapping
from typing import Any

import pytest

from clusterlab.core.spec import CompareAndSet, Get, KeyValue, Put
from clusterlab.real import GetWith, PutWith, mongodb_client
from clusterlab.real.clients import Refused
from clusterlab.real.mongodb_client import MongodbSession, check_reply

pytest.importorskip("bson", reason="pymongo is not installed: run 'make setup EXTRAS=real'.")

Reply = dict[str, Any]
DONE = {"ok": 1, "n": 1}
HELLO_REPLIES = [(1, "hello"), (2, "hello"), (3, "hello")]
NOT_PRIMARY = {"ok": 0, "code": 10107, "errmsg": "not primary"}


class FakeMembers:
    """Three fake members; `replies` has the answer of each to commands other than `hello`."""

    def __init__(self, replies: Mapping[int, Callable[[], Reply]]) -> None:
        self.replies = replies
        self.primary = 1
        self.asked: list[tuple[int, str]] = []

    def connection(self, port: int, password: str) -> FakeMembers.Line:
        return self.Line(self, port)

    class Line:
        def __init__(self, members: FakeMembers, port: int) -> None:
            self.members, self.port = members, port

        def ask(self, command: Mapping[str, Any], limit_s: float, database: str = "") -> Reply:
            members = self.members
            name = next(iter(command))
            members.asked.append((self.port, name))
            if name == "hello":
                leads = self.port == members.primary
                return {"isWritablePrimary": leads, "primary": f"at {members.primary}"}
            return check_reply(members.replies[self.port]())

        def close(self) -> None:
            pass


def session(members: FakeMembers, monkeypatch: pytest.MonkeyPatch) -> MongodbSession:
    monkeypatch.setattr(mongodb_client, "MongodbConnection", members.connection)
    ports = {f"n{i}": i for i in (1, 2, 3)}
    return MongodbSession(ports, {f"at {i}": f"n{i}" for i in (1, 2, 3)}, (None, None, 3), "")


def test_a_client_follows_the_primary(monkeypatch: pytest.MonkeyPatch) -> None:
    def step_down() -> Reply:
        members.primary = 3
        return NOT_PRIMARY

    members = FakeMembers({1: step_down, 3: lambda: DONE})
    session(members, monkeypatch).execute(Put("x", 1), 5)
    again = [(1, "hello"), (3, "hello")]
    assert members.asked == [*HELLO_REPLIES, (1, "update"), *again, (3, "update")]


def test_a_write_with_an_unknown_outcome_is_not_retried(monkeypatch: pytest.MonkeyPatch) -> None:
    too_few = {**DONE, "writeConcernError": {"code": 64, "errmsg": "waiting timed out"}}
    members = FakeMembers({1: lambda: too_few})
    with pytest.raises(RuntimeError, match="waiting timed out"):
        session(members, monkeypatch).execute(PutWith("x", 1, 2), 5)
    assert members.asked == [*HELLO_REPLIES, (1, "update")]


@pytest.mark.parametrize("operation", [CompareAndSet("x", None, 1), Put("x", 1)], ids=repr)
@pytest.mark.parametrize(
    "reply",
    [
        pytest.param({"ok": 1, "n": 0, "writeErrors": [{"code": 11000}]}, id="duplicate key"),
        pytest.param({"ok": 1, "n": 0}, id="no match"),
        pytest.param(NOT_PRIMARY, id="not primary"),
    ],
)
@pytest.mark.parametrize("code", [64, 10107])
def test_a_write_concern_error_always_leaves_the_outcome_unknown(
    monkeypatch: pytest.MonkeyPatch, operation: Any, reply: Reply, code: int
) -> None:
    error = {"writeConcernError": {"code": code, "errmsg": "not replicated"}}
    members = FakeMembers({1: lambda: reply | error})
    with pytest.raises(RuntimeError, match="not replicated") as raised:
        session(members, monkeypatch).execute(operation, 5)
    assert not isinstance(raised.value, Refused)
    assert members.asked == [*HELLO_REPLIES, (1, "update")]


def test_concurrent_upserts_of_one_document_both_succeed(monkeypatch: pytest.MonkeyPatch) -> None:
    answers = [{"ok": 1, "n": 0, "writeErrors": [{"code": 11000, "errmsg": "duplicate key"}]}, DONE]
    members = FakeMembers({1: lambda: answers.pop(0)})
    assert session(members, monkeypatch).execute(Put("x", 1), 5) is None
    assert members.asked == [*HELLO_REPLIES, (1, "update"), (1, "update")]


def test_compare_and_set_from_none_fails_if_the_key_exists(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    there_is_one = {"ok": 1, "n": 0, "writeErrors": [{"code": 11000, "errmsg": "duplicate key"}]}
    members = FakeMembers({1: lambda: there_is_one})
    assert session(members, monkeypatch).execute(CompareAndSet("x", None, 1), 5) is False


@pytest.mark.parametrize(
    ("operation", "words"),
    [
        (PutWith("x", 1, 4), "members from 1 to 3"),
        (PutWith("x", 1, 0), "members from 1 to 3"),
        (PutWith("x", 1, "all"), "or 'majority'"),
        (GetWith("x", "strong"), "Choose from local, majority, linearizable"),
        (Put("x", 10**30), "cannot store"),
        (Put("x", {1: 2}), "cannot store"),
    ],
    ids=repr,
)
def test_an_invalid_concern_is_refused_before_it_is_sent(
    operation: Any, words: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    members = FakeMembers({})
    with pytest.raises(Refused, match=words):
        session(members, monkeypatch).execute(operation, 5)
    assert members.asked == []


def test_an_operation_with_a_concern_is_checked_like_any_other() -> None:
    store = KeyValue()
    state, _ = store.apply(store.initial(), PutWith("x", 1, 1))
    assert store.apply(state, GetWith("x", "linearizable")) == (state, 1)
    assert store.is_read(GetWith("x"))
    assert not store.is_read(PutWith("x", 1))
    assert store.is_read(Get("x"))
