"""The ways to write an adapter, and the errors for mistakes in one."""

import asyncio
import socket
import threading
import time
from concurrent.futures import Future
from importlib import import_module

import pytest

from clusterlab import Cluster, OperationFailed, OperationUnknown
from clusterlab.core.errors import HandlerRaised, ScenarioError, UnsupportedProgram
from clusterlab.programs import Program

ERRORS = {"refused": OperationFailed, "unsure": OperationUnknown, "timeout": TimeoutError}


def answer(program, operation):
    if operation.key == "bug":
        raise KeyError("bug")
    if operation.key in ERRORS:
        raise ERRORS[operation.key](operation.key)
    return program.id, program.peers, operation.key


class PlainPerform(Program):
    def perform(self, operation):
        return Future() if operation.key == "never" else answer(self, operation)


class FuturePerform(Program):
    def run(self):
        self.pending = []
        while True:
            time.sleep(0.1)
            while self.pending:
                operation, future = self.pending.pop()
                try:
                    future.set_result(answer(self, operation))
                except Exception as error:  # noqa: BLE001 - the future takes every kind
                    future.set_exception(error)

    def perform(self, operation):
        future = Future()
        if operation.key != "never":
            self.pending.append((operation, future))
        return future


class AsyncPerform(Program):
    async def perform(self, operation):
        await asyncio.sleep(1e6 if operation.key == "never" else 0.1)
        return answer(self, operation)


class PlainRequest(Program):
    def request(self, server, operation):
        time.sleep(1e6 if operation.key == "never" else 0.1)
        return answer(self, operation)


class AsyncRequest(Program):
    async def request(self, server, operation):
        await asyncio.sleep(1e6 if operation.key == "never" else 0.1)
        return answer(self, operation)


@pytest.mark.long
@pytest.mark.parametrize(
    "adapter", [PlainPerform, FuturePerform, AsyncPerform, PlainRequest, AsyncRequest]
)
def test_every_kind_of_adapter_reports_every_outcome(adapter):
    cluster = Cluster(adapter.group(1))
    with pytest.raises(OperationFailed, match="refused"):
        cluster.get("refused")
    for key in ("unsure", "timeout", "never"):
        with pytest.raises(OperationUnknown):
            cluster.get(key)
    where = ("c1", ("n1",)) if "Request" in adapter.__name__ else ("n1", ())
    assert cluster.get("x") == (*where, "x")
    with pytest.raises(HandlerRaised, match=r"KeyError \('bug'\) at test_adapters.py"):
        cluster.get("bug")


class Busy(Program):
    """Its operations poll many times, which must not let another operation in."""

    def run(self):
        self.active = 0

    def perform(self, operation):
        self.active += 1
        first, second = socket.socketpair()
        for _ in range(300):
            first.send(b"x")
            second.recv(1)
            time.sleep(0)
        self.active -= 1

    def state(self):
        assert not self.active
        return {}


def test_perform_is_never_interrupted():
    assert Cluster(Busy.group(1)).get("x") is None


def adapter_with(**members):
    return type("Bad", (Program,), {"run": lambda _: None} | members)


@pytest.mark.parametrize(
    ("members", "message"),
    [
        ({"run": Program.run}, "Bad does nothing"),
        ({"perform": lambda *_: 0, "request": lambda *_: 0}, "both `perform` and `request`"),
        ({"request": lambda self, _: 0}, r"Write `def request\(self, server, operation\)`"),
        ({"__init__": lambda self, _: None}, r"Write `def __init__\(self\)`"),
        ({"state": {"role": "leader"}}, r"Write `def state\(self\)`"),
        ({"speed": 0}, "Bad.speed is 0. Use a number above 0"),
        ({"step_limit_s": "1"}, "Bad.step_limit_s is '1'"),
        ({"import_from": "lib"}, r"must be a list, such as \['lib'\]"),
        ({"import_from": ["no-such-folder"]}, "no-such-folder, which is not a folder"),
    ],
)
def test_a_malformed_adapter_is_refused_before_it_runs(members, message):
    with pytest.raises(ScenarioError, match=message):
        adapter_with(**members).group()


def test_bad_arguments_are_refused():
    with pytest.raises(ScenarioError, match="size=0 is not valid"):
        PlainPerform.group(0)
    with pytest.raises(ScenarioError, match="clients=99 is not valid"):
        PlainPerform.model(clients=99)
    with pytest.raises(ScenarioError, match="Bad can't serve clients"):
        adapter_with().model()
    with pytest.raises(UnsupportedProgram, match="alice has no address"):
        Cluster(PlainRequest.group(1)).get("x", client="alice")


@pytest.mark.long
@pytest.mark.parametrize(
    ("members", "message"),
    [
        ({"perform": lambda *_: time.sleep(1)}, "waits inside the adapter's `perform`"),
        ({"perform": lambda *_: threading.Lock()}, "result of an operation must be plain data"),
        ({"perform": lambda *_: asyncio.sleep(0)}, "asynchronous operation but no event loop"),
        ({"state": lambda self: self.missing}, "can't expose its state: AttributeError"),
    ],
)
def test_a_mistake_at_run_time_is_explained(members, message):
    with pytest.raises(UnsupportedProgram, match=message):
        Cluster(adapter_with(**members).group(1)).get("x")


@pytest.mark.long
def test_import_from_comes_first_and_a_module_may_not_wait(tmp_path, monkeypatch):
    source = "from clusterlab.programs import Program\nclass Own(Program):\n    run = print\n"
    (tmp_path / "own_adapter.py").write_text(source)
    (tmp_path / "copy").mkdir()
    (tmp_path / "copy" / "own_adapter.py").write_text("import time\ntime.sleep(1)\n")
    monkeypatch.syspath_prepend(tmp_path)
    own = import_module("own_adapter").Own
    own.import_from = [tmp_path / "copy"]
    with pytest.raises(UnsupportedProgram, match="Own waits while it is being imported"):
        Cluster(own.group(1)).run(20)
