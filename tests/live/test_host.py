"""The host: one process's nodes, their effects and their crashes, without Ray."""

import errno
import sqlite3
import threading
from collections.abc import Iterator
from contextlib import closing
from decimal import Decimal
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

import psutil
import pytest

from clusterlab.core import faults
from clusterlab.core.history import Returned
from clusterlab.core.network import Network
from clusterlab.core.node import Message, Node, SetTimer, Timer, durable, volatile
from clusterlab.live import host_faults
from clusterlab.live import records as r
from clusterlab.live.clocks import ClusterClock
from clusterlab.live.disk import read_disk
from clusterlab.live.host import Host
from clusterlab.live.hosted import NodeStart, WaitingCall, disk_path
from clusterlab.live.wire import are_interchangeable
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation
from tests.live.hosts import Add, Bad, Copy, HostHarness, ManualClock, Soon, add


@pytest.fixture
def world(tmp_path: Path) -> Iterator[HostHarness]:
    made = HostHarness(tmp_path)
    yield made
    for host in made.hosts.values():
        host.stop()


def test_an_operation_completes_and_all_its_events_are_traced(world: HostHarness) -> None:
    a, _ = world.pair()
    waiting = add(a, 5)
    world.turn()
    assert waiting.done.is_set()
    assert waiting.result == Returned("ok", 5)
    trace, _ = world.trace()
    assert world.kinds("a") == [
        "start", "state", "deliver", "save", "invoke", "note", "send", "set_timer", "state",
        "fire", "deliver", "return",
    ]  # fmt: skip
    assert [e.kind for e in trace if e.node == "b"][2:] == ["deliver", "save", "send", "state"]
    returned = trace.of("return")[0]
    assert [e.kind for e in trace.causes(returned.seq) if e.node == "b"][2] == "deliver"


def test_messages_are_sent_only_after_the_save_and_the_journal_record(
    world: HostHarness,
) -> None:
    a, _ = world.pair()
    seen = []

    def look() -> None:
        saved = read_disk(disk_path(world.folder, "a"), "a", world.wire)
        seen.append((saved["total"], "save" in world.kinds("a")))

    world.before_send = look
    add(a, 5)
    a._receive(0.0)
    a._turn()
    assert seen == [(5, True)]


def test_one_turn_saves_once_and_sends_one_batch_to_each_process(world: HostHarness) -> None:
    a, _ = world.pair()
    commits: list[int] = []
    commit = a.disk.commit
    a.disk.commit = lambda saves, *rest: (commits.append(len(saves)), commit(saves, *rest))  # type: ignore[method-assign,assignment,func-returns-value]
    for n in range(20):
        add(a, n)
    a._receive(0.0)
    a._turn()
    assert commits == [20]
    assert len(world.batches) == 1
    kinds = world.kinds("a")  # a timer of 0 ms belongs to this turn, and was reset 19 times
    assert kinds.index("fire") > max(i for i, kind in enumerate(kinds) if kind == "invoke")
    assert kinds.count("fire") == 1
    world.turn()
    assert read_disk(disk_path(world.folder, "a"), "a", world.wire)["log"] == tuple(range(20))


def test_a_timer_does_not_overtake_a_message_that_arrived_during_a_control_call(
    world: HostHarness,
) -> None:
    world.clock, ManualClock.at_ms = ManualClock, 0
    a, b = world.pair()
    add(a, 5)
    a._receive(0.0)
    a._turn()
    b.queue.set_timer(b.nodes["b"], Soon(), 150)

    def slow_call(host: Any) -> None:
        host._transport.arrived.append(world.batches.pop()[1])
        ManualClock.at_ms = 200

    b._request(slow_call)
    b._receive(0.0)
    b._turn()
    world.turn(at_ms=200)
    assert [kind for kind in world.kinds("b") if kind in ("deliver", "fire")] == ["deliver", "fire"]


def test_a_partition_drops_messages_in_flight(world: HostHarness) -> None:
    world.network, world.clock = Network(delay_ms=(30, 30)), ManualClock
    a, b = world.pair()
    add(a, 5)
    world.turn()
    for host in (a, b):
        host_faults.set_network_faults(host, [faults.Partition((("a",), ("b",)))])
    world.turn(at_ms=30)
    add(a, 6)
    world.turn(at_ms=30)
    trace, _ = world.trace()
    drops = trace.of("drop", node="b")
    assert {event.data["msg"] for event in drops} == {Copy(5), Copy(11)}
    assert {(event.data["why"], event.at_ms) for event in drops} == {("partition", 30)}


def test_the_switch_decides_loss_duplication_and_delay(world: HostHarness) -> None:
    a, b = world.pair()
    for host in (a, b):
        host_faults.set_network_faults(host, [faults.Link("a", "b", duplicate=1.0)])
    add(a, 1)
    world.turn()
    trace, _ = world.trace()
    assert [e.kind for e in trace if e.node == "a" and e.kind in ("send", "duplicate")] == [
        "send", "duplicate",
    ]  # fmt: skip
    assert len(trace.of("deliver", node="b")) == 2
    host_faults.set_network_faults(a, [faults.Heal(), faults.Link("a", "b", loss=1.0)])
    add(a, 1)
    world.turn()
    assert [e.data["why"] for e in world.trace()[0].of("drop")] == ["lost"]


def test_a_message_queued_at_its_receiver_can_be_held_by_its_id(world: HostHarness) -> None:
    world.network = Network(delay_ms=(30, 30))
    world.clock = ManualClock
    a, b = world.pair()
    for number in (1, 2, 3):
        add(a, number)
    world.turn()
    merger, trace = world.merged()
    sent = [event.seq for event in trace.of("send", node="a")]
    (first, dst), (second, _), (third, _) = (merger.flight(seq) or ((0, 0), "") for seq in sent)
    assert dst == "b"
    assert host_faults.apply_message_fault(b, faults.HoldMessage(sent[0]), first)
    assert host_faults.apply_message_fault(b, faults.DuplicateMessage(sent[1]), second)
    assert host_faults.apply_message_fault(b, faults.DropMessage(sent[2]), third)
    assert not host_faults.apply_message_fault(b, faults.ReleaseMessage(sent[1]), second), (
        "nobody holds it"
    )
    world.turn(at_ms=30)
    assert host_faults.apply_message_fault(b, faults.ReleaseMessage(sent[0]), first)
    world.turn(at_ms=30)
    trace = world.trace()[0]
    (copy,) = trace.of("duplicate")
    assert (copy.cause, copy.node) == (sent[1], "a")
    assert [(e.cause, e.data["why"]) for e in trace.of("drop")] == [(sent[2], "lost")]
    assert [e.cause for e in trace.of("deliver", node="b")] == [sent[1], copy.seq, sent[0]]
    assert not host_faults.apply_message_fault(b, faults.DropMessage(sent[0]), first), (
        "it has arrived"
    )


@pytest.mark.parametrize(
    ("effects", "total", "recorded", "batches"),
    [
        (0, 0, ["kill"], 0),  # even the save is lost
        (1, 5, ["save", "kill"], 0),
        (2, 5, ["save", "invoke", "kill"], 0),
        (4, 5, ["save", "invoke", "note", "send", "kill"], 1),
    ],
)
def test_a_kill_within_a_step_performs_its_first_effects(
    world: HostHarness, effects: int, total: int, recorded: list[str], batches: int
) -> None:
    a, _ = world.pair()
    host_faults.apply_node_fault(a, faults.Kill("a", effects))
    waiting = add(a, 5)
    a._receive(0.0)
    a._turn()
    assert world.dead == ["a"]
    assert world.flushed == 1
    assert world.kinds("a")[2:] == ["deliver", *recorded]
    assert read_disk(disk_path(world.folder, "a"), "a", world.wire)["total"] == total
    assert len(world.batches) == batches
    assert not waiting.done.is_set()
    kill = world.trace()[0].of("kill")[0]
    assert kill.data == {"effects": effects}


def test_steps_before_a_crash_are_complete(world: HostHarness) -> None:
    a, _ = world.pair()
    add(a, 1)
    a._receive(0.0)
    host_faults.apply_node_fault(a, faults.Kill("a", 0))
    a.nodes["a"].crash_after = None
    a._turn()
    host_faults.apply_node_fault(a, faults.Kill("a", 0))
    add(a, 10)
    a._receive(0.0)
    a._turn()
    assert read_disk(disk_path(world.folder, "a"), "a", world.wire)["total"] == 1
    assert len(world.batches) == 1


@pytest.mark.parametrize(
    ("how", "kind", "words", "recorded"),
    [
        ("raise", "HandlerRaised", "Keeper a raised RuntimeError (too bad)", ["deliver", "error"]),
        ("nobody", "NodeError", "there is no such node. Send to one of a, b.",
         ["deliver", "save", "send", "error"]),
    ],
)  # fmt: skip
def test_a_failing_node_reports_its_error_and_crashes(
    world: HostHarness, how: str, kind: str, words: str, recorded: list[str]
) -> None:
    a, b = world.pair()
    b.outbox.batches["a"] = ([(0.0, "b", "a", (2, 99))], [Bad(how)], 1)
    b.outbox.outputs = []
    b.outbox.records.append(
        (r.STEP, 0.0, "b", (r.SILENT,), [(r.SEND, 99, "a", Bad(how), 0.0, False, 1)])
    )
    b.perform_effects()
    world.turn(a)
    trace, crashes = world.trace()
    assert world.dead == ["a"]
    assert world.kinds("a")[2:] == recorded
    assert [(crash.node, crash.kind) for crash in crashes] == [("a", kind)]
    assert words in crashes[0].message
    assert words in trace.of("error")[0].data["error"]
    assert "Traceback" in crashes[0].details


def test_an_unserializable_value_gives_a_clear_error() -> None:
    kind, message = r.failure_record("a", __import__("pickle").PicklingError("a lock"))[2:0:-1]
    assert kind == "BadValue"
    assert "ints, strings, tuples" in message
    assert r.failure_record("a", ZeroDivisionError())[2] == "ClusterlabError"


def test_a_full_disk_is_reported_with_its_remedy() -> None:
    with closing(sqlite3.connect(":memory:")) as database:
        database.execute("PRAGMA max_page_count = 1")
        with pytest.raises(sqlite3.OperationalError) as full:
            database.execute("CREATE TABLE fields (name)")
    for error in (full.value, OSError(errno.ENOSPC, "No space left on device")):
        assert "Free some space" in r.failure_record("a", error)[1]


def test_clients_share_a_process_and_faults_affect_them_individually(world: HostHarness) -> None:
    both = world.host("clients", *world.nodes)
    world.turn()
    host_faults.apply_node_fault(both, faults.Pause("b"))
    waiting = WaitingCall(Add(5))
    both._put(partial(both._submit_call, "a", waiting))
    world.turn()
    assert not waiting.done.is_set()  # the other node is paused, so its mail waits
    host_faults.apply_node_fault(both, faults.Resume("b"))
    world.turn()
    assert waiting.result == Returned("ok", 5)
    host_faults.apply_node_fault(both, faults.Kill("b"))
    assert world.dead == []
    both._put(partial(both._submit_call, "a", WaitingCall(Add(1))))
    world.turn()
    assert world.trace()[0].of("drop")[-1].data["why"] == "dead"
    host_faults.apply_node_fault(both, faults.Restart("b"))
    assert both.state("b")[0]["total"] == 5
    host_faults.apply_node_fault(both, faults.Kill("b"))
    host_faults.apply_node_fault(both, faults.Restart("b", disk="lose"))
    assert both.state("b")[0]["total"] == 0
    both.perform_effects()
    kinds = [e.kind for e in world.trace()[0] if e.node == "b"]
    assert [k for k in kinds if k in ("pause", "resume", "kill", "restart", "start")] == [
        "start", "pause", "resume", "kill", "restart", "start", "kill", "restart", "start",
    ]  # fmt: skip


def test_a_skewed_clock_changes_readings_and_timer_rates(world: HostHarness) -> None:
    a, _ = world.pair()
    world.turn()
    host = a.nodes["a"]
    a.queue.set_timer(host, Soon(), 100_050.0)
    for rate, due_ms in ((0.5, 200_050), (2.0, 50_050)):  # pending timers go on at the new rate
        host_faults.apply_node_fault(
            a, faults.Skew("a", offset_ms=1_000_000, rate=rate), at_ms=50.0
        )
        assert host.timers[Soon()].due_ms == due_ms
    host.env.at_ms = 60.0
    assert host.env.now_ms == 1_000_000 + 70
    at = a.clock.now_ms()
    a.outbox.collect(host, [(SetTimer, Soon(), 600_000)], at)
    assert host.timers[Soon()].due_ms == at + 300_000


def test_a_reset_timer_fires_once_at_its_latest_deadline(world: HostHarness) -> None:
    world.clock = ManualClock
    a, _ = world.pair()
    host = a.nodes["a"]
    for due_ms in (10.0, 30.0, 20.0):
        a.queue.set_timer(host, Soon(), due_ms)
    fired = []
    for at_ms in (10.0, 19.0, 20.0, 30.0):
        world.turn(at_ms=at_ms)
        fired.append(host.node.state()["fired"])
    assert fired == [0, 0, 1, 1]


def test_a_stopping_host_releases_everything_even_if_its_last_effects_fail(
    world: HostHarness,
) -> None:
    a, _ = world.pair()
    a.outbox.saves.append(("a", [("total", 0, None, object())]))  # type: ignore[list-item]
    with pytest.raises(TypeError, match="bytes"):
        a.stop()
    files = [file.path for file in psutil.Process().open_files()]
    assert [path for path in files if Path(path).name.startswith("a.")] == []


class Hurrying(ClusterClock):
    """A clock that goes forward by 0.4 ms each time it is read."""

    looks = count()

    def now_ms(self) -> float:
        return round(0.4 * next(self.looks), 3)


class Impatient(Node):
    """A node that reads its clock twice in each step."""

    def on_start(self) -> None:
        self.set_timer(Soon(), 1)

    def on_soon(self, t: Soon) -> None:
        self.note("clock", (self.now_ms, self.now_ms))
        self.set_timer(Soon(), 1)


def test_the_clock_is_constant_within_a_step_so_a_replay_agrees(world: HostHarness) -> None:
    node = Impatient("i")
    world.clock = Hurrying
    host = world.host("i", node)
    world.turn()
    host_faults.apply_node_fault(host, faults.Skew("i", offset_ms=500, rate=1.7))
    world.turn()
    trace, _ = world.trace()
    last_status = [note.data["data"] for note in trace.notes("clock")]
    assert len(set(last_status)) > 20
    assert all(first == second for first, second in last_status)
    found = replay(trace, [node])
    assert not found.disagreements, str(found)
    assert found.steps["i"] == len(last_status) + 1


def test_rare_events_are_recorded_even_without_record(world: HostHarness) -> None:
    a = world.host("a", world.nodes[0], record=False)
    world.host("b", world.nodes[1], record=False)
    waiting = add(a, 5)
    world.turn()
    assert waiting.result == Returned("ok", 5)
    assert set(world.kinds("a")) == {"start", "state", "invoke", "note", "return"}


def test_a_batch_for_several_receivers_is_serialized_once(world: HostHarness) -> None:
    a, _ = world.pair()
    world.batches.clear()
    calls: list[Any] = []
    dumps = a._wire.dumps
    a._wire.dumps = lambda value: (calls.append(value), dumps(value))[1]  # type: ignore[method-assign]
    same = [Copy(1), Copy(2)]
    a._send_batches(
        {
            "b": ([(1.0, "a", "b", (1, 1))] * 2, same, 2),
            "c": ([], list(same), 3),
            "d": ([], [Add(1)], 4),
        }
    )
    assert sum(value == same for value in calls) == 1
    assert len(world.batches) == 3


def test_appends_in_one_turn_share_a_row_but_remain_separate_events(tmp_path: Path) -> None:
    class Appender(Node):
        log: tuple = durable(())

        def on_invoke(self, src: str, m: Any) -> None:
            self.log = (*self.log[: m.operation.number], len(self.log))

    world = HostHarness(tmp_path)
    host = world.host("a", Appender("a"))
    for keep in (0, 1, 2, 1, 2):
        add(host, keep)
    world.turn()
    assert host.disk.read("a", world.wire)["log"] == (0, 3, 2)
    saves = [event.data["values"]["log"] for event in world.trace()[0].of("save")]
    assert saves == [(0, (0,)), (1, (1,)), (2, (2,)), (1, (3,)), (2, (2,))]
    host.stop()


class Holds(Message):
    value: Any


class Rings(Timer):
    value: Any


class Sender(Node):
    """A node that sends one value to each of two nodes, and then sets a timer with each."""

    values: tuple[Any, ...] = ()
    got: list[str] = volatile([])

    def on_start(self) -> None:
        for dst, value in zip("bc", self.values, strict=False):
            self.send(dst, Holds(value))
        for delay_ms, value in enumerate(self.values, 1):
            self.set_timer(Rings(value), delay_ms)

    def on_holds(self, src: str, m: Holds) -> None:
        self.got.append(repr(m.value))

    def on_rings(self, t: Rings) -> None:
        self.got.append(repr(t.value))


@pytest.mark.parametrize(
    "values",
    [
        ({"west": 1, "east": 2}, {"east": 2, "west": 1}),
        (((Holds({1: 1, 2: 2}),),), ((Holds({2: 2, 1: 1}),),)),
        (Holds(0.0), Holds(-0.0)),
        (Decimal("1.0"), Decimal("1.00")),
        (frozenset([0, 8]), frozenset([8, 0])),
        (1, True),
        ((1,), (1.0,)),
        ({1: "x"}, {1.0: "x"}),
    ],
    ids=repr,
)
def test_equal_messages_and_timers_stay_distinct_as_in_the_simulator(world, values):
    nodes = [Sender("b"), Sender("c"), Sender("a", values=values)]
    simulation = Simulation(nodes)
    simulation.run(100)
    world.clock = ManualClock
    world.turn()
    for node in nodes:
        world.host(node.id, node.copy())
    world.turn(at_ms=100)
    live = {name: host.state(name)[0] for name, host in world.hosts.items()}
    assert live == {name: simulation.state(name) for name in "abc"}
    assert live["b"] != live["c"]


def test_slices_of_one_log_share_a_pickle():
    log = (Copy(1), Copy(2), Copy(3))
    assert are_interchangeable([Holds(log[1:])], [Holds(log[1:])])
    assert not are_interchangeable([Holds(log[1:])], [Holds(log[1:2])])
    assert not are_interchangeable([Holds(log)], [Holds(log), Holds(log)])


def test_a_stopping_host_reports_each_state_that_can_be_pickled(world: HostHarness) -> None:
    host = world.host("clients", Sender("b"), Sender("c"))
    host.nodes["b"].node.got.append("last")
    host.nodes["c"].node.got.append(threading.Lock())
    states = host.stop()
    assert (world.wire.loads(states["b"]), states["c"]) == (({"got": ["last"]}, []), None)


def test_a_message_that_arrives_before_its_receiver_has_started_is_kept(world, monkeypatch):
    _, b = world.pair()
    b.nodes.clear()
    b._transport.arrived.append(
        world.wire.dumps((0.0, [(0.0, "a", "b", (1, 1))], world.wire.dumps([Copy(7)])))
    )
    b._request(Host.start_nodes, [NodeStart(world.nodes[1])])
    turns = iter([0.0])  # the loop ends with an error in its second turn
    monkeypatch.setattr(b, "_next_timeout_s", turns.__next__)
    b._main()
    assert b.state("b")[0]["total"] == 7
