"""Where the processes of a cluster go, what comes back from there, and what is said when it fails.

`make tool ARGS=machines` tries the same with a Ray on several machines.
"""

import os
import subprocess
import sys
import types
import weakref
from collections.abc import Callable
from concurrent.futures import Future
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from clusterlab.core.errors import EngineUnavailable, ScenarioError
from clusterlab.core.network import Network
from clusterlab.core.node import Node
from clusterlab.live import records as r
from clusterlab.live import remote
from clusterlab.live.engine import LiveEngine, _collect
from clusterlab.live.processes import CLIENTS, Processes
from clusterlab.live.remote import Machines, RemoteMachine
from clusterlab.live.replies import NoReplyError
from clusterlab.live.wire import Wire

errors_ahead: list[Exception] = []
"""Errors that the next calls of fake actors raise."""


class UnavailableError(Exception):
    """Ray's error for an actor that has died or cannot be reached."""


class FakeRay(types.ModuleType):
    """A fake Ray module with these machines, whose actors are objects in this process."""

    def __init__(self, *machines: dict[str, Any]) -> None:
        super().__init__("ray")
        self.machines = machines
        self.made: list[str] = []
        self.ended: list[Any] = []
        self.exceptions = types.SimpleNamespace(
            RayError=Exception, RayActorError=UnavailableError,
            ActorUnavailableError=type("Other", (UnavailableError,), {}),
        )  # fmt: skip
        worker = types.SimpleNamespace(global_worker=types.SimpleNamespace(node=self))
        self._private = types.SimpleNamespace(worker=worker)
        self.util = types.SimpleNamespace(
            get_node_ip_address=lambda: "10.0.0.1",
            scheduling_strategies=types.SimpleNamespace(
                NodeAffinitySchedulingStrategy=lambda node, soft: node
            ),
        )

    def nodes(self) -> list[dict[str, Any]]:
        return list(self.machines)

    def get_runtime_context(self) -> Any:
        return types.SimpleNamespace(get_node_id=lambda: "a")

    def remote(self, **_: Any) -> Callable[[type], Any]:
        def options(cls: type, scheduling_strategy: str) -> Any:
            self.made.append(scheduling_strategy)
            return types.SimpleNamespace(remote=lambda: Actor(cls()))

        return lambda cls: types.SimpleNamespace(options=lambda **how: options(cls, **how))

    def kill(self, actor: Any, **_: Any) -> None:
        self.ended.append(actor)


class Actor:
    """A fake Ray actor: a call with `remote` runs when its result is asked for."""

    def __init__(self, made: Any) -> None:
        self._made = made

    def __getattr__(self, name: str) -> Any:
        method = getattr(self._made, name)

        def future(*args: Any) -> Future[Any]:
            reply: Future[Any] = Future()
            if errors_ahead:
                reply.set_exception(errors_ahead.pop(0))
            else:
                reply.set_result(method(*args))
            return reply

        return types.SimpleNamespace(
            remote=lambda *args: types.SimpleNamespace(future=lambda: future(*args))
        )


class FakeFolder:
    """A folder that is removed without a cleanup process."""

    def __init__(self, folder: Path) -> None:
        self.path = folder
        folder.mkdir()

    def remove(self) -> None:
        self.path.rmdir()


def node(name: str, number: int, *, cpus: int = 1, alive: bool = True) -> dict[str, Any]:
    return {
        "NodeID": name,
        "NodeManagerAddress": f"10.0.0.{number}",
        "Alive": alive,
        "Resources": {"CPU": cpus} if cpus else {},
    }


THREE = (node("b", 2), node("a", 1), node("c", 3), node("d", 4, alive=False))


@pytest.fixture
def ray(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> FakeRay:
    made = FakeRay(*THREE)
    folders = (tmp_path / f"there-{number}" for number in range(9))
    monkeypatch.setattr(remote, "load_ray", lambda: made)
    monkeypatch.setattr(remote.temporary, "TemporaryFolder", lambda _: FakeFolder(next(folders)))
    monkeypatch.setattr(remote.MachineAgent, "_watch", lambda _: None)  # it ends its process
    return made


def find(folder: Path, wanted: int = 5, address: str | None = "10.0.0.1:6379") -> Machines:
    return Machines.find(address, folder, folder, wanted)


def test_nodes_are_placed_round_robin_on_healthy_machines(ray: FakeRay, tmp_path: Path) -> None:
    machines = find(tmp_path)
    assert [machine.name for machine in machines.for_servers] == [
        "10.0.0.1",
        "10.0.0.2",
        "10.0.0.3",
    ]
    assert sorted(ray.made) == ["b", "c"]
    processes = Processes.__new__(Processes)
    processes._machines, processes._by_name = machines, {}
    placed = []
    for number in range(5):
        machine = processes.place(f"n{number}")
        placed.append(machine.name[-1])
        made: Any = types.SimpleNamespace(machine=machine, alive=True)
        processes._by_name[f"n{number}"] = made
    assert "".join(placed) == "12312"
    assert processes.place(CLIENTS) is machines.local
    assert processes.place("n4").name == "10.0.0.2", "its disk is there"
    machines.for_servers[1].gone = True
    assert processes.place("n4").name == "10.0.0.3"


def test_one_machine_needs_no_network_and_several_do(ray: FakeRay, tmp_path: Path) -> None:
    assert find(tmp_path).local.address(7) == ("10.0.0.1", 0)
    assert find(tmp_path, address=None).local.address(7) == str(tmp_path / "7")
    assert find(tmp_path, wanted=1).local.address(7) == str(tmp_path / "7")


def test_a_head_without_cpus_gets_no_nodes(ray: FakeRay, tmp_path: Path) -> None:
    ray.machines = (node("a", 1, cpus=0), node("b", 2))
    machines = find(tmp_path)
    assert [machine.name for machine in machines.for_servers] == ["10.0.0.2"]
    assert machines.local.address(1) == ("10.0.0.1", 0), "clients are here, and reach the others"


def test_journals_are_copied_as_they_grow(
    ray: FakeRay, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(r, "READ_BYTES", 50)
    other = find(tmp_path).for_servers[1]
    there, local = other.folder / "n.1.journal", tmp_path / "n.1.journal"
    other.watch(there, local)
    writer = r.Journal(there, Wire())
    for number in range(20):
        writer.write([(r.STEP, number)], marked=True)
    other.fetch(True)
    assert local.read_bytes() == there.read_bytes() != b""
    writer.write([(r.STEP, 20)], marked=True)
    writer.request_read()
    other.fetch(True)
    assert r.take_read_request(local)
    assert local.read_bytes() == there.read_bytes()
    writer.close()


def test_a_node_may_be_restarted_while_journals_are_copied(ray: FakeRay, tmp_path: Path) -> None:
    other = find(tmp_path).for_servers[1]

    class Copy(type(tmp_path)):  # type: ignore[misc]
        def stat(self, **options: Any) -> os.stat_result:
            other.watch(other.folder / "n.2.journal", tmp_path / "n.2.journal")
            return super().stat(**options)

    other.watch(other.folder / "n.1.journal", Copy(tmp_path / "n.1.journal"))
    other.fetch(True)
    assert (tmp_path / "n.2.journal").exists()


def test_a_collection_error_is_reported_and_collection_continues() -> None:
    engine = LiveEngine([Node("n1")], seed=0, network=Network(), speed=1.0, record=True)
    ticks = []

    def fail() -> None:
        ticks.append(None)
        engine.is_stopped = len(ticks) == 3
        raise ValueError(len(ticks))

    engine._supervisor = SimpleNamespace(read_journals=fail)
    _collect(weakref.ref(engine))
    assert len(ticks) == 3
    assert [error.args for error in engine._failures] == [(1,)]


def test_a_remote_process_crash_is_detected(ray: FakeRay, tmp_path: Path) -> None:
    other = find(tmp_path).for_servers[1]
    dead = subprocess.Popen([sys.executable, "-c", ""])
    dead.wait()
    assert other.is_alive(dead.pid), "nobody has asked yet"
    assert other.is_alive(os.getpid())
    other.fetch(True)
    assert (other.is_alive(dead.pid), other.is_alive(os.getpid())) == (False, True)


def test_a_silent_machine_may_return_but_a_removed_one_does_not(
    ray: FakeRay, tmp_path: Path
) -> None:
    other = find(tmp_path).for_servers[1]
    errors_ahead[:] = [ray.exceptions.ActorUnavailableError()]
    other.fetch(True)
    assert (other.unresponsive_s > 0, other.gone) == (True, False)
    other.fetch(True)
    assert (other.unresponsive_s, other.gone) == (0, False)
    errors_ahead[:] = [NoReplyError()]
    with pytest.raises(ScenarioError, match=r"10\.0\.0\.2 is not responding"):
        other.call(os.getpid)
    errors_ahead[:] = [UnavailableError()]
    other.fetch(True)
    assert other.gone
    assert not other.is_alive(os.getpid())
    with pytest.raises(ScenarioError, match=r"10\.0\.0\.2 is gone.*Continue with the other"):
        other.call(os.getpid)


@pytest.mark.parametrize(
    ("error", "message"),
    [
        (NoReplyError(), "start a process on 10.0.0.2 within 60 s"),
        (
            Exception("...\nNo module named 'clusterlab'"),
            "clusterlab isn't installed on 10.0.0.2. Install",
        ),
        (Exception("...\nSyntaxError: x"), r"can't run \(SyntaxError: x\) on 10.0.0.2"),
    ],
)
def test_a_machine_that_cannot_run_clusterlab_is_named(
    ray: FakeRay, tmp_path: Path, error: Exception, message: str
) -> None:
    errors_ahead[:] = [error]
    with pytest.raises(EngineUnavailable, match=message):
        find(tmp_path)
    assert len(ray.ended) == 2, "nothing is left on the others"


def test_a_machine_with_different_sources_is_refused(
    ray: FakeRay, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    digests = iter(["aaa", "bbb"])
    monkeypatch.setattr(remote, "source_digest", lambda: next(digests))
    with pytest.raises(EngineUnavailable, match="source digest aaa, but bbb on this machine"):
        RemoteMachine("10.0.0.2", "b", Actor(remote.MachineAgent()))
