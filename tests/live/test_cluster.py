"""The live cluster on Ray: every fault has its real effect on the processes."""

import operator
import os
import signal
import threading
import time
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any, NamedTuple

import psutil
import pytest

from clusterlab import WORLD, Client, Cluster, Kill, Network, Put, Raft, Restart, counting_writes
from clusterlab._runtime import waiting
from clusterlab.core.cluster import control_of
from clusterlab.core.errors import (
    EngineUnavailable,
    HandlerRaised,
    LimitReached,
    OperationUnknown,
    ScenarioError,
    UnknownName,
)
from clusterlab.core.faults import Damaged
from clusterlab.core.node import Message, Node, volatile
from clusterlab.core.trace import TraceEvent
from clusterlab.live import LiveCluster
from clusterlab.live.disk import read_disk
from clusterlab.live.idle import Spare, Spares
from clusterlab.live.machine import is_alive, wait_for
from clusterlab.live.processes import Processes
from clusterlab.live.session import session
from clusterlab.replay.replay import replay
from clusterlab.sim.lookahead import look_ahead
from tests.insides import engine_of
from tests.live.nodes import Add, Counter, Explode, counters
from tools.processes import MARK, command, marked_processes

pytestmark = pytest.mark.ray

FAST = Network(delay_ms=(0, 0))


def quiet(_: str) -> None:
    pass


@pytest.fixture
def cluster() -> Iterator[LiveCluster]:
    """A new cluster, which starts quickly in the processes of the previous one."""
    with LiveCluster(counters(), network=FAST, progress=quiet) as cluster:
        yield cluster


def until(cluster: LiveCluster, condition: object, limit_ms: float = 60_000) -> None:
    assert callable(condition)
    cluster.run_until(condition, limit_ms)


# --- operations and what is recorded ---


@pytest.mark.long
def test_an_operation_runs_and_appears_in_the_history_and_the_trace(cluster: LiveCluster) -> None:
    before = len(cluster.history)
    first = cluster.invoke("n1", Add(3))
    assert cluster.invoke("n1", Add(4)) == first + 4
    history = cluster.history
    assert len(history) == before + 2
    assert history.operations[-1].value == first + 4
    trace = cluster.trace
    returned = trace.of("return")[-1]
    past = trace.causes(returned.seq)
    assert {"n2", "n3"} & {event.node for event in past if event.kind == "deliver"}
    for event in trace:
        assert event.cause is None or event.cause < event.seq
        if event.kind == "deliver" and event.data["src"] != WORLD:
            sent = trace[event.cause or 0]
            assert (sent.kind, sent.data["msg"]) == ("send", event.data["msg"])


def test_each_server_is_a_process_and_the_view_shows_the_leader(cluster: LiveCluster) -> None:
    assert len({cluster.pid(node) for node in cluster.servers} | {os.getpid()}) == 4
    assert cluster.run_until_leader() == "n1"
    assert cluster.status("n2")["role"] == "follower"
    assert "3 of 3 nodes up" in repr(cluster)


# --- kill, pause, restart ---


@pytest.mark.long
def test_kill_ends_the_process_and_restart_reads_the_disk(cluster: LiveCluster) -> None:
    cluster.invoke("n1", Add(7))
    until(cluster, lambda: cluster.state("n3")["log"][-1:] == cluster.state("n1")["log"][-1:])
    log, pid = cluster.state("n3")["log"], cluster.pid("n3")
    assert cluster.kill("n3")
    assert not is_alive(pid)
    assert cluster.health("n3") == "dead"
    assert not cluster.kill("n3")
    assert cluster.state("n3") == {"log": log}
    assert [type(entry).__name__ for entry in cluster.state("n3")["log"]][-1:] == ["Entry"]
    cluster.invoke("n1", Add(1))
    until(cluster, lambda: cluster.trace.of("drop", node="n3"))
    assert cluster.restart("n3")
    assert not cluster.restart("n3")
    assert cluster.pid("n3") != pid
    assert cluster.state("n3")["log"] == log
    cluster.invoke("n1", Add(1))
    until(cluster, lambda: len(cluster.state("n3")["log"]) > len(log))
    kinds = [e.kind for e in cluster.trace.of("kill", "restart", "start", node="n3")]
    assert kinds == ["start", "kill", "restart", "start"]
    kill = cluster.trace.of("kill", node="n3")[0]
    after = [e for e in cluster.trace if e.node == "n3" and e.seq > kill.seq]
    assert {e.kind for e in after[: [e.kind for e in after].index("restart")]} <= {"drop"}


@pytest.mark.long
def test_an_interrupt_at_any_call_to_the_processes_leaves_the_cluster_usable(monkeypatch):
    def interrupting(method):
        def call(*arguments):
            result = method(*arguments)
            if threading.current_thread() is threading.main_thread() and next(interrupts, False):
                signal.raise_signal(signal.SIGINT)
            return result

        return call

    def still_starting(processes, replies, on_poll=None):
        if on_poll is not None:  # an idle process may be ready before the first poll
            on_poll()
        return get(processes, replies, on_poll)

    interrupts, get = iter(()), Processes._get
    monkeypatch.setattr(Processes, "_get", still_starting)
    for name in ("make", "begin", "control", "kill", "pause", "resume", "invoke", "set_clock"):
        monkeypatch.setattr(Processes, name, interrupting(getattr(Processes, name)))
    with Cluster(Raft.group(3), engine="live", progress=quiet) as cluster:
        cluster.run_until_leader()
        for action, calls_before in (
            (lambda: cluster.put("x", 1), 0),  # while the clients' process starts
            (lambda: cluster.put("x", 1), 1),  # when it has just started
            (lambda: cluster.put("x", 1, client="c2"), 0),
            (lambda: cluster.pause("n1"), 0),
            (lambda: cluster.resume("n1"), 0),
            (lambda: cluster.kill("n1"), 0),
            (lambda: cluster.restart("n1"), 0),
            (cluster.mark, 0),
            (lambda: cluster.run(10), 0),
        ):
            interrupts = iter([False] * calls_before + [True])
            with pytest.raises(KeyboardInterrupt):
                action()
            assert not control_of(cluster).starting_nodes
        assert [*map(cluster.health, cluster.servers)] == ["dead", "up", "up"]
        cluster.recover()
        cluster.put("x", 2, client="c2")
        assert (cluster.get("x"), cluster.clients) == (2, ("c1", "c2"))

        cluster.pause("n1")
        cluster.pause("n2")
        with pytest.raises(OperationUnknown, match="Paused servers: n1, n2"):
            cluster.invoke("c1", Put("x", 3), limit_ms=50)
        pids = [*control_of(cluster).server_pids().values()]
        psutil.Process(cluster.pid("c1")).kill()
        with pytest.raises(ScenarioError, match="The process that runs the clients"):
            cluster.put("x", 4, client="c2")

        interrupts = iter([True])
        with pytest.raises(KeyboardInterrupt):
            cluster.stop()
        assert not any(map(is_alive, pids[:2])), "the paused processes were ended"
    assert [event.kind for event in cluster.trace.of("pause", "resume", "kill", node="n1")] == [
        "pause",
        "resume",
        "kill",
        "pause",
    ]


@pytest.mark.extra
def test_recover_starts_all_processes_before_any_node_and_survives_an_interrupt(monkeypatch):
    with LiveCluster(counters(), network=FAST, progress=quiet) as cluster:
        processes, waits = engine_of(cluster).processes, []
        wait = processes.wait_until_ready

        def interrupted_once(names, on_poll):
            waits.append([*names])
            if len(waits) == 1:
                raise KeyboardInterrupt
            wait(names, on_poll)

        cluster.invoke("n1", Add(7))
        session.spares.forget()
        cluster.kill("n1")
        assert session.spares.count() == 0
        cluster.pause("n2")
        cluster.kill("n3")
        assert session.spares.count() == 2, "most servers are down, so new processes are launched"
        monkeypatch.setattr(processes, "wait_until_ready", interrupted_once)
        with pytest.raises(KeyboardInterrupt):
            cluster.recover()
        assert [*map(cluster.health, cluster.servers)] == ["dead", "up", "dead"]
        cluster.recover()
        assert waits == [["n1", "n3"]] * 2
        assert cluster.invoke("n1", Add(1)) == 8
        until(cluster, lambda: cluster.state("n3")["log"][-1:] == cluster.state("n1")["log"][-1:])
    events = cluster.trace.of("restart", "start")[3:]
    assert [event.kind for event in events] == ["restart", "restart", "start", "start"]


@pytest.mark.long
def test_a_flipped_bit_is_visible_and_a_lost_disk_is_empty(cluster: LiveCluster) -> None:
    cluster.invoke("n1", Add(7))
    cluster.invoke("n1", Add(8))
    until(cluster, lambda: cluster.state("n2")["log"] == cluster.state("n1")["log"])
    log = cluster.state("n2")["log"]
    assert cluster.corrupt_disk("n2", "log")
    assert cluster.state("n2")["log"] == log, "who runs has all in memory"
    pid = cluster.pid("n2")
    assert cluster.kill("n2", effects=0)
    until(cluster, lambda: cluster.health("n2") == "dead" and not is_alive(pid))
    assert cluster.trace.of("kill", node="n2")[-1].data == {"effects": 0}
    assert cluster.corrupt_disk("n2", "log", -2), "a disk ages without its process"
    assert cluster.state("n2")["log"] == (*log[:-2], Damaged(), Damaged())
    assert not cluster.corrupt_disk("n2", "log", len(log))
    assert len(cluster.trace.of("corrupt_disk")) == 2
    cluster.restart("n2", disk="lose")
    assert cluster.state("n2")["log"] == ()


@pytest.mark.extra
def test_faults_reach_a_node_whose_process_has_not_been_seen_to_exit(cluster, monkeypatch):
    cluster.invoke("n1", Add(7))
    until(cluster, lambda: cluster.state("n2")["log"])
    monkeypatch.setattr(engine_of(cluster).processes, "is_gone", lambda _: False)
    assert cluster.kill("n2", effects=0)
    until(cluster, lambda: cluster.health("n2") == "dead")
    assert cluster.corrupt_disk("n2", "log")
    assert cluster.state("n2")["log"][-1] == Damaged()
    cluster.restart("n2", disk="lose")


@pytest.mark.long
@pytest.mark.usefixtures("no_look_ahead_limit")
def test_a_forecast_knows_the_messages_in_flight(cluster, monkeypatch):
    monkeypatch.setattr(control_of(cluster), "look_ahead", look_ahead)
    monkeypatch.setattr(waiting, "LOOK_AHEAD_S", (0.0, 0.0))
    for node in ("n2", "n3"):
        cluster.link("n1", node, delay_ms=(300, 300))
    assert cluster.invoke("n1", Add(1)) >= 1  # the counter never sends a message again
    cluster.isolate("n1")
    with pytest.raises(OperationUnknown, match="n1 is isolated, so the wait"):
        cluster.invoke("n1", Add(0))


@pytest.mark.extra
def test_a_kill_has_the_time_at_which_the_node_stopped(cluster, monkeypatch):
    kill, stopped_ms = engine_of(cluster).processes.kill, []

    def slow_kill(process):
        requested_ms = cluster.now_ms
        while not any(e.at_ms > requested_ms for e in cluster.trace.of("fire", node="n3")):
            assert cluster.now_ms < requested_ms + 60_000, "n3 took no further step"
            time.sleep(0.01)
        kill(process)
        stopped_ms.append(cluster.now_ms)
        time.sleep(0.01)

    monkeypatch.setattr(engine_of(cluster).processes, "kill", slow_kill)
    cluster.kill("n3")
    last_step, crash = cluster.trace.of("fire", "deliver", "kill", node="n3")[-2:]
    assert crash.kind == "kill"
    assert last_step.at_ms <= crash.at_ms <= stopped_ms[0]
    assert cluster.restart("n3")


@pytest.mark.long
def test_recover_cancels_a_pending_kill() -> None:
    idle = Counter("n1", members=("n1",), wait_for=0, beat_ms=(10**8, 10**8))
    with LiveCluster([idle], progress=quiet) as cluster:
        assert cluster.kill("n1", effects=0)
        cluster.recover()
        assert cluster.invoke("n1", Add(7)) == 7
        assert not cluster.trace.of("kill")
        assert cluster.kill("n1", effects=0)
        cluster.submit("n1", Add(0))  # the node may or may not crash before the next line
        cluster.recover()
        assert cluster.invoke("n1", Add(1)) == 8


@pytest.mark.long
def test_pause_stops_the_process_and_resume_delivers_its_queued_messages(
    cluster: LiveCluster,
) -> None:
    assert cluster.pause("n3")
    assert psutil.Process(cluster.pid("n3")).status() == psutil.STATUS_STOPPED
    assert cluster.health("n3") == "paused"
    assert not cluster.pause("n3")
    cluster.invoke("n1", Add(2))
    assert cluster.state("n3")["log"][-1:] != cluster.state("n1")["log"][-1:]  # from the disk
    assert cluster.resume("n3")
    assert not cluster.resume("n3")
    until(cluster, lambda: cluster.state("n3")["log"][-1] == cluster.state("n1")["log"][-1])
    kinds = [e.kind for e in cluster.trace.of("pause", "resume", "deliver", node="n3")]
    at = kinds.index("pause")
    assert kinds[at + 1] == "resume"  # no step while it was paused
    assert "deliver" in kinds[at + 2 :]
    cluster.pause("n3")
    pid = cluster.pid("n3")
    assert cluster.kill("n3"), "a paused process can be killed"
    assert not is_alive(pid)


@pytest.mark.extra
def test_an_externally_killed_process_is_detected(cluster: LiveCluster) -> None:
    psutil.Process(cluster.pid("n3")).kill()
    until(cluster, lambda: cluster.health("n3") == "dead")
    until(cluster, lambda: cluster.trace.of(node="n3")[-1].kind in ("kill", "drop"))
    assert cluster.restart("n3")
    assert cluster.health("n3") == "up"


# --- the network ---


@pytest.mark.long
def test_a_partition_blocks_all_messages_until_it_heals(cluster: LiveCluster) -> None:
    cluster.partition(["n1"], ["n2", "n3"])
    with pytest.raises(OperationUnknown, match="no reply within 300 ms"):
        cluster.invoke("n1", Add(1), limit_ms=300)
    until(cluster, lambda: cluster.trace.fault_counts().get("message partition") == 2)
    assert cluster.state("n2")["log"] != cluster.state("n1")["log"]
    cluster.heal()
    cluster.invoke("n1", Add(1))
    assert [e.kind for e in cluster.trace.of("partition", "heal")][-2:] == ["partition", "heal"]


@pytest.mark.long
def test_single_messages_are_held_released_and_dropped_in_flight(cluster: LiveCluster) -> None:
    for node in ("n2", "n3"):
        cluster.link("n1", node, delay_ms=(5000, 5000))  # long enough for a busy machine
    before = len(cluster.trace)
    cluster.submit("n1", Add(1))

    def since(kind: str) -> list[TraceEvent]:
        return [e for e in cluster.trace.of(kind) if e.seq >= before and "msg" in e.data]

    until(cluster, lambda: len(since("send")) >= 2)
    to = {event.data["dst"]: event for event in since("send")}
    assert cluster.hold_message(to["n2"].seq)
    assert cluster.drop_message(to["n3"].seq)
    until(cluster, lambda: len(since("drop")) == 1)
    assert since("drop")[0].cause == to["n3"].seq
    cluster.run(until_ms=to["n2"].at_ms + 5100)
    assert all(event.cause != to["n2"].seq for event in since("deliver"))
    assert cluster.release_message(to["n2"].seq)
    until(cluster, lambda: any(event.cause == to["n2"].seq for event in since("deliver")))
    assert not cluster.drop_message(to["n2"].seq), "it has arrived"
    acts = cluster.trace.of("hold_message", "drop_message", "release_message")
    assert [e.data["message"] for e in acts] == [to["n2"].seq, to["n3"].seq, to["n2"].seq]


# --- clients ---


@pytest.mark.long
def test_clients_share_one_process_and_faults_affect_them_individually() -> None:
    def client(name: str, servers: tuple[str, ...]) -> Counter:
        return Counter(name, members=(name, servers[0]))

    with LiveCluster(counters(2), network=FAST, progress=quiet, client=client) as cluster:
        assert cluster.invoke("c1", Add(1)) == 1
        cluster.add_client(client("c2", ("n2",)))
        assert cluster.invoke("c2", Add(1)) == 1
        assert cluster.pid("c1") == cluster.pid("c2") != cluster.pid("n1")
        assert cluster.clients == ("c1", "c2")
        answers: list[object] = []
        threads = [
            threading.Thread(target=lambda n=name: answers.append(cluster.invoke(n, Add(1))))  # type: ignore[misc]
            for name in ("c3", "c4", "c5", "c6")
        ]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        assert answers == [1] * 4
        cluster.pause("c1")
        with pytest.raises(OperationUnknown):
            cluster.invoke("c1", Add(1), limit_ms=200)
        assert cluster.invoke("c2", Add(1)) == 2
        cluster.kill("c1")
        cluster.restart("c1")
        cluster.isolate("c1")
        cluster.submit("c1", Add(1))
        until(cluster, lambda: len(cluster.history) == 8)
        cluster.heal()
        cluster.kill("c1")
        assert (cluster.health("c1"), cluster.health("c2")) == ("dead", "up")
        assert len(cluster.state("c1")["log"]) == 2
        with pytest.raises(OperationUnknown, match="no reply within 100 ms"):
            cluster.invoke("c1", Add(1), limit_ms=100)
        cluster.restart("c1")
        assert cluster.invoke("c1", Add(1)) == 3
        cluster.isolate("c1")
        with pytest.raises(OperationUnknown):
            cluster.invoke("c1", Add(1), limit_ms=200)
        with pytest.raises(UnknownName, match="Did you mean"):
            cluster.kill("c11")
    # Readable after the end. c1 got what it was asked while paused, but nothing while dead.
    assert [len(cluster.state(name)["log"]) for name in ("c1", "c2")] == [4, 2]
    history = [(op.client, op.outcome) for op in cluster.history if op.client in ("c1", "c2")]
    assert history == [
        ("c1", "ok"), ("c2", "ok"), ("c2", "ok"), ("c1", "info"), ("c1", "ok"), ("c1", "info"),
    ]  # fmt: skip


# --- errors, and other ways to end ---


def test_run_until_names_the_condition_that_timed_out(cluster: LiveCluster) -> None:
    with pytest.raises(LimitReached, match="after 50 ms waiting for a miracle"):
        cluster.run_until(lambda: False, 50, "a miracle")


class TestAHandlerThatRaises:
    @pytest.fixture(scope="class")
    @staticmethod
    def crash():
        """A cluster in which a handler of n2 has raised, the error, and n2's former process ID."""
        with LiveCluster(counters(2, wait_for=0), network=FAST, progress=quiet) as cluster:
            pid = cluster.pid("n2")
            with pytest.raises(HandlerRaised) as caught:
                cluster.invoke("n2", Explode())
            health = cluster.health("n2")
            yield SimpleNamespace(cluster=cluster, error=caught.value, pid=pid, health=health)

    def test_the_error_names_the_node_the_message_and_the_line(self, crash):
        assert str(crash.error).startswith(
            "Counter n2 raised ZeroDivisionError (boom) while handling Invoke(operation=Explode())"
        )
        assert "raise ZeroDivisionError" in str(crash.error)

    def test_the_error_carries_the_remote_traceback(self, crash):
        assert any("Traceback" in note for note in crash.error.__notes__)

    def test_the_node_is_down_and_its_process_exits(self, crash):
        assert crash.health == "dead"
        until(crash.cluster, lambda: not is_alive(crash.pid))

    def test_the_trace_has_one_error_and_no_kill(self, crash):
        crash.cluster.run(50)  # this would raise if the error were reported a second time
        trace = crash.cluster.trace
        assert [event.data["error"] for event in trace.of("error")] == [str(crash.error)]
        assert not trace.of("kill")

    def test_the_node_can_be_restarted(self, crash):
        crash.cluster.restart("n2")
        assert crash.cluster.invoke("n2", Add(2)) == 2


@pytest.fixture(scope="class")
def stopped(tmp_path_factory):
    """A cluster that was stopped after one operation on n2 and a crash of n1."""
    directory = tmp_path_factory.mktemp("disks")
    nodes = counters(2, wait_for=0)
    with LiveCluster(nodes, network=FAST, directory=directory, progress=quiet) as cluster:
        cluster.invoke("n2", Add(2))
        until(cluster, lambda: cluster.state("n1")["log"] and cluster.state("n2")["beats"])
        pids = {name: cluster.pid(name) for name in cluster.servers}
        cluster.kill("n1")
    return SimpleNamespace(cluster=cluster, directory=directory, pids=pids)


class TestAStoppedCluster:
    def test_stopping_it_again_keeps_its_history(self, stopped):
        stopped.cluster.stop()
        assert [operation.value for operation in stopped.cluster.history] == [2]

    def test_it_reports_the_health_that_nodes_had_at_the_end(self, stopped):
        assert [stopped.cluster.health(name) for name in ("n1", "n2")] == ["dead", "up"]

    def test_it_reports_the_last_state_of_a_running_node(self, stopped):
        stopped.cluster.state("n2")["missing"].clear()  # each reader gets a copy
        beats = len(stopped.cluster.trace.of("fire", node="n2"))
        assert stopped.cluster.state("n2") == {"log": ((0, 2),), "beats": beats, "missing": {0: 0}}

    def test_its_clock_stands_still_and_it_lists_no_processes(self, stopped):
        cluster = stopped.cluster
        assert cluster.now_ms == cluster.now_ms >= cluster.trace.of("fire")[-1].at_ms
        assert control_of(cluster).server_pids() == {}

    def test_it_refuses_operations(self, stopped):
        with pytest.raises(ScenarioError, match="was stopped"):
            stopped.cluster.invoke("n2", Add(1))

    def test_it_refuses_faults(self, stopped):
        with pytest.raises(ScenarioError, match="was stopped"):
            stopped.cluster.kill("n2")

    def test_its_disks_remain_readable(self, stopped):
        disk = read_disk(stopped.directory / "n2.sqlite", "n2", engine_of(stopped.cluster)._wire)
        assert len(disk["log"]) == 1


class TestTheNextCluster:
    @pytest.fixture(scope="class")
    @staticmethod
    def successor(stopped):
        """A cluster that starts right after `stopped`, in the same directory."""
        with LiveCluster(counters(2), directory=stopped.directory, progress=quiet) as cluster:
            yield cluster

    @pytest.mark.long
    def test_it_reuses_only_the_processes_that_survived(self, stopped, successor):
        pids = [successor.pid(name) for name in successor.servers]
        assert stopped.pids["n2"] in pids
        assert stopped.pids["n1"] not in pids

    def test_the_stopped_cluster_keeps_its_own_states(self, stopped, successor):
        assert stopped.cluster.state("n1") == {"log": ((0, 2),)}
        snapshot = control_of(stopped.cluster).snapshot()
        assert [node.log for node in snapshot.servers] == [((0, 2),)] * 2
        assert [timer.node for timer in snapshot.timers] == ["n2"]

    def test_it_starts_with_empty_disks_and_an_empty_history(self, successor):
        assert successor.state("n2")["log"] == ()
        assert not successor.history.operations


@pytest.mark.long
def test_speed_slows_down_messages_and_timers() -> None:
    nodes, network = counters(2, beat_ms=(100, 100)), Network(delay_ms=(10, 10))
    with LiveCluster(nodes, network=network, speed=0.1, progress=quiet) as cluster:
        start = time.monotonic()
        assert cluster.invoke("n2", Add(1)) == 1
        elapsed_s = time.monotonic() - start
        assert elapsed_s >= 0.2  # two trips of 10 ms at a tenth of the speed
        assert 20 <= (cluster.history.operations[0].latency_ms or 0) <= elapsed_s * 100 + 1
        cluster.run(100)
        assert cluster.trace.of("fire", node="n1")[0].at_ms >= 100


class Trap:
    """A value that raises an error when another process unpickles it."""

    def __reduce__(self) -> tuple[object, ...]:
        return operator.truediv, (1, 0)


@pytest.mark.extra
def test_a_failed_start_leaves_nothing_running(cluster: LiveCluster) -> None:
    class Caught(Counter):
        trap: object = None

    def files() -> set[str]:
        return {path.name for path in engine_of(cluster)._folders.files.parent.iterdir()}

    def hosts() -> set[int]:
        """The ids of the processes that run nodes, without idle ones."""
        waiting = {spare.pid for spare in session.spares._waiting}
        mine = marked_processes(os.environ[MARK])
        return {p.pid for p in mine if "ray::NodeProcess" in command(p)} - waiting

    known_files, known_hosts = files(), hosts()
    assert len(known_hosts) >= len(cluster.servers)
    with pytest.raises(EngineUnavailable, match=r"could not start.*division by zero"):
        LiveCluster([Caught("n1", members=("n1",), trap=Trap())], progress=quiet)
    assert wait_for(lambda: files() <= known_files and hosts() <= known_hosts, 60)


def test_a_process_with_outdated_code_is_not_reused(monkeypatch) -> None:
    kept = Spares()
    assert kept.keep(Spare("handle", os.getpid(), time.time()))
    monkeypatch.setattr("clusterlab.live.idle.newest_change_s", lambda: time.time() + 1)
    assert kept.take() is None
    monkeypatch.undo()
    assert kept.take() is None  # the process was dropped
    kept.keep(Spare("handle", os.getpid(), time.time()))
    assert kept.take() is not None


def test_an_unreferenced_cluster_stops_itself() -> None:
    cluster: LiveCluster | None = LiveCluster(counters(1), progress=quiet)
    assert isinstance(cluster, LiveCluster)
    directory = engine_of(cluster)._folders.files
    cluster = None
    assert wait_for(lambda: not directory.exists(), 60)


def test_classes_made_in_a_function_work_live() -> None:
    class Sum(Counter):
        extra: int = 5

        @property
        def total(self) -> int:
            return sum(entry.number for entry in self.log) + self.extra

    with LiveCluster([Sum("n1", members=("n1",), wait_for=0)], progress=quiet) as cluster:
        assert cluster.invoke("n1", Add(1)) == 6


@pytest.mark.long
def test_a_paused_server_handles_a_client_that_joined_during_the_pause() -> None:
    class Parcel(Message):
        holds: Any

    class Receiver(Node):
        held: Any = volatile(None)

        def on_parcel(self, src: str, m: Parcel) -> None:
            self.held = m.holds

    with LiveCluster([Receiver("n1")], network=FAST, progress=quiet) as cluster:
        cluster.pause("n1")

        class News(NamedTuple):
            number: int

        class Sender(Node):
            def on_start(self) -> None:
                self.send("n1", Parcel(News(7)))

        cluster.add_client(Sender("c1"))
        cluster.run(100)
        cluster.resume("n1")
        until(cluster, lambda: cluster.state("n1")["held"] == (7,))


@pytest.mark.extra  # engines/test_agreement.py also compares Ray with the simulator
def test_every_step_of_a_run_with_kills_replays_to_the_same_effects_and_disks() -> None:
    servers = Raft.group(3, election_timeout_ms=(300, 600), heartbeat_ms=60)
    writers = [
        Client(f"w{n}", servers=("n1", "n2", "n3"), workload=counting_writes(f"k{n}"))
        for n in range(8)
    ]
    with LiveCluster(
        servers,
        network=Network(delay_ms=(0, 2), loss=0.02, duplicate=0.02),
        client=Client.for_servers,
        progress=lambda _: None,
    ) as cluster:
        for writer in writers:
            cluster.add_client(writer)
        for _ in range(2):
            leader = cluster.run_until_leader()
            written = len(cluster.history.ok())
            cluster.run_until(lambda: len(cluster.history.ok()) >= written + 50)  # noqa: B023
            cluster.apply(Kill(leader))  # while it serves requests
            cluster.run_until_leader()
            cluster.apply(Restart(leader))
        cluster.run(200)
        disks = {}
        for server in cluster.servers:
            cluster.kill(server)
            disks[server] = cluster.state(server)
    trace = cluster.trace
    assert len(trace.of("kill")) == 5
    found = replay(trace, [*servers, *writers])
    assert not found.disagreements, str(found)
    assert {name: found.disks[name] for name in disks} == disks
    assert sum(found.steps[name] for name in disks) > 500
    for event in trace:
        assert event.cause is None or event.cause < event.seq
