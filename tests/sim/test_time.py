"""Advancing virtual time with `run`, `run_until` and playback, and stopping it."""

import threading
import time
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from clusterlab.core.errors import ClusterStopped, HandlerRaised, LimitReached, ScenarioError
from clusterlab.core.network import Network
from clusterlab.protocols.load_balancing import Users, behind_balancer
from clusterlab.sim import Simulation, progress
from clusterlab.sim.pace import LAG_S_MAX, TICK_S, Pacer, SimulationPacer
from tests.sim.nodes import Fragile, Peer, Server, Store, client, got

STEADY = Network(delay_ms=(10, 10))


def counting(count: int = 1000) -> Simulation:
    return Simulation([Peer("a", to=("b",), count=count), Peer("b")], network=STEADY)


def in_thread(work: Callable[[], Any]) -> Any:
    """Run `work` in another thread; returns its result or raises its error."""
    result: list[Any] = []

    def run() -> None:
        try:
            result.append(work())
        except Exception as error:  # noqa: BLE001 - it is raised below
            result.append(error)

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    thread.join(60)
    assert not thread.is_alive(), "the other thread hangs"
    if isinstance(result[0], Exception):
        raise result[0]
    return result[0]


@pytest.fixture
def wait_for_pacers() -> Callable[[], None]:
    """A function that waits for the end of this test's playback. Other tests' may go on."""
    earlier = set(threading.enumerate())

    def wait() -> None:
        for thread in set(threading.enumerate()) - earlier:
            if thread.name == "clusterlab-pace":
                thread.join(60)
                assert not thread.is_alive()

    return wait


def test_run_advances_time_by_exactly_the_given_amount() -> None:
    sim = counting()
    sim.run(25)
    assert (sim.now_ms, sim.state("a")["sent"], got(sim, "b", "a")) == (25, 2, [1])
    sim.run(5)
    assert (sim.now_ms, sim.state("a")["sent"], got(sim, "b", "a")) == (30, 3, [1, 2])
    sim.run(0)
    assert sim.now_ms == 30


def test_run_until_stops_at_the_event_that_made_it_true() -> None:
    sim = counting()
    sim.run_until(lambda: sim.state("a")["sent"] == 7)
    assert (sim.now_ms, sim.trace[-1].kind) == (70, "set_timer")
    sim.run_until(lambda: sim.state("a")["sent"] == 7)
    assert sim.now_ms == 70, "what holds already takes no time"


def test_run_until_reports_its_limit_and_when_nothing_more_can_happen() -> None:
    sim = counting(count=3)
    with pytest.raises(LimitReached) as caught:
        sim.run_until(lambda: False, limit_ms=25, what="the impossible")
    assert str(caught.value) == (
        "Timed out after 25 ms waiting for the impossible. "
        "Look at the trace, or pass a larger limit_ms."
    )
    assert sim.now_ms == 25
    sim.run_until(lambda: sim.now_ms >= 30, limit_ms=5)
    with pytest.raises(LimitReached, match="no messages or timers are pending"):
        sim.run_until(lambda: False, limit_ms=1000)
    assert sim.state("a")["sent"] == 3
    assert sim.now_ms == 1030


def test_during_playback_run_waits_and_other_threads_can_invoke() -> None:
    sim = Simulation([Server("n1")], network=STEADY, client=client)
    sim.play(speed=50)
    try:
        before = sim.now_ms
        sim.run(100)
        assert sim.now_ms >= before + 100
        assert in_thread(lambda: sim.invoke("c1", Store("x"))) == 1
        assert sim.invoke("c1", Store("y")) == 2
        assert in_thread(lambda: sim.run(50)) is None
        assert in_thread(lambda: sim.kill("n1"))
        assert sim.health("n1") == "dead"
    finally:
        sim.stop()
    assert [op.outcome for op in sim.history] == ["ok", "ok"]


def test_limits_apply_during_playback_and_halt_stops_time(wait_for_pacers) -> None:
    sim = counting()
    sim.play(speed=0.001)
    sim.play(speed=100)  # takes the place of the first
    with pytest.raises(LimitReached, match="after 50 ms"):
        sim.run_until(lambda: False, limit_ms=50)
    sim.halt()
    now, events = sim.now_ms, len(sim.trace)
    assert now >= 50
    wait_for_pacers()
    assert (sim.now_ms, len(sim.trace)) == (now, events)
    sim.run(10)
    assert sim.now_ms == now + 10
    sim.halt()  # has no effect


def test_playing_does_not_change_the_run() -> None:
    played, run = counting(count=30), counting(count=30)
    played.play(speed=100)
    played.run_until(lambda: len(got(played, "b", "a")) == 30)
    played.halt()
    run.run(1000)
    assert played.trace.digest() == run.trace.digest()


def test_a_pace_that_is_stopped_while_it_waits_for_the_lock_does_not_advance(
    wait_for_pacers,
) -> None:
    lock, advanced = threading.RLock(), list[float]()
    with lock:
        pace = Pacer(advanced.append, lock, speed=1.0)
        time.sleep(3 * TICK_S)
        pace.stop()
    assert pace.wait(lambda: False) is False
    wait_for_pacers()
    assert advanced == []


def test_excess_lag_is_skipped_on_a_slow_machine() -> None:
    lock, advanced = threading.RLock(), list[float]()
    with lock:
        pace = Pacer(advanced.append, lock, speed=2.0)
        pace._last -= 10
        pace._tick()
        pace.stop()
    assert advanced == [LAG_S_MAX * 1000 * 2]


def test_a_condition_can_halt_playback_and_the_run_continues() -> None:
    sim = counting()
    sim.play(speed=0.001)  # too slow to reach the goal by itself

    def condition() -> bool:
        sim.halt()
        return bool(sim.state("a")["sent"] == 500)

    in_thread(lambda: sim.run_until(condition))
    assert sim.state("a")["sent"] == 500


def test_a_handler_error_reaches_the_waiter_and_the_cluster_continues() -> None:
    sim = Simulation([Fragile("f"), Peer("a", to=("f",), count=100)], network=STEADY)
    sim.play(speed=50)
    with pytest.raises(HandlerRaised, match="three is too many"):
        sim.run(1000)
    assert sim.health("f") == "dead"
    sim.run(1000)  # time stands still after an error, so this is a plain run
    assert sim.state("a")["sent"] == 100


def test_an_error_before_anyone_waits_is_not_lost(wait_for_pacers) -> None:
    sim = Simulation([Fragile("f"), Peer("a", to=("f",), count=100)], network=STEADY)
    sim.play(speed=50)
    wait_for_pacers()
    with pytest.raises(HandlerRaised, match="three is too many"):
        sim.run(1)


def test_an_error_between_two_checks_of_a_waiter_is_not_lost() -> None:
    class FailsWhileRead(Pacer):
        def __getattribute__(self, name: str) -> Any:
            value = super().__getattribute__(name)
            if name == "error" and not self._finished:
                self._tick()
            return value

    lock = threading.RLock()
    with lock, pytest.raises(ZeroDivisionError):
        FailsWhileRead(lambda _: 1 / 0, lock, speed=1.0).wait(lambda: False)


def test_two_threads_that_start_playback_at_once_leave_one_pacer(monkeypatch) -> None:
    sim, pacers = counting(), list[Pacer]()
    click = threading.Thread(target=sim.play)

    def start_during_a_click(*arguments: Any) -> Pacer:
        if threading.current_thread() is not click:
            click.start()
            click.join(3 * TICK_S)  # it has to wait for us
        pacers.append(pacer := SimulationPacer(*arguments))
        return pacer

    monkeypatch.setattr("clusterlab.sim.player.SimulationPacer", start_during_a_click)
    sim.play()
    click.join()
    sim.halt()
    assert [pacer._finished for pacer in pacers] == [True, True]


@pytest.mark.parametrize("speed", [0, -1])
def test_a_nonpositive_speed_is_rejected(speed: float) -> None:
    with pytest.raises(ScenarioError, match="a speed above 0"):
        counting().play(speed=speed)


def test_a_stopped_cluster_can_be_read_but_not_used() -> None:
    with Simulation([Server("n1")], network=STEADY, client=client) as sim:
        sim.invoke("c1", Store("x"))
    sim.stop()
    assert sim.state("n1") == {"values": ("x",)}
    assert len(sim.history) == 1
    assert sim.health("n1") == "up"
    uses: list[Callable[[], object]] = [
        lambda: sim.run(1),
        lambda: sim.run_until(lambda: True),
        sim.step,
        sim.play,
        lambda: sim.kill("n1"),
        lambda: sim.partition(["n1"]),
        lambda: sim.invoke("c1", Store("y")),
        lambda: sim.submit("c1", Store("y")),
        lambda: sim.add_client(Peer("c2")),
        lambda: sim.deliver("c1", "n1"),
        lambda: sim.drop("c1", "n1"),
        lambda: sim.fire("n1"),
    ]
    for use in uses:
        with pytest.raises(ScenarioError, match="Create a new one"):
            use()


def test_stopping_a_cluster_raises_in_waiting_threads() -> None:
    sim = counting()
    sim.play(speed=0.01)
    threading.Timer(0.05, sim.stop).start()
    with pytest.raises(ClusterStopped, match="Create a new one"):
        sim.run_until(lambda: False)


def test_a_waiter_that_sees_playback_end_also_sees_that_the_cluster_has_stopped(monkeypatch):
    sim, seen, stop = counting(), list[bool](), Pacer.stop
    sim.play()
    monkeypatch.setattr(Pacer, "stop", lambda pacer: (stop(pacer), seen.append(sim.is_running)))
    sim.stop()
    assert seen == [False]


def test_a_wait_stays_at_the_pace_of_playback_when_the_speed_changes() -> None:
    sim, polls = counting(), list[float]()

    def change_speed_once() -> bool:
        polls.append(sim.now_ms)
        if len(polls) == 1:
            sim.play(speed=1e-6)
        return len(polls) == 3

    sim.play(speed=1e-6)
    sim.run_until(change_speed_once)
    sim.stop()
    assert sim.now_ms < 10, "the first event isn't due yet"


def run(monkeypatch: pytest.MonkeyPatch, seconds_a_part: float) -> str:
    clock = [0.0]

    def monotonic() -> float:
        clock[0] += seconds_a_part
        return clock[0]

    monkeypatch.setattr(progress, "time", SimpleNamespace(monotonic=monotonic))
    with Simulation(behind_balancer()) as simulation:
        simulation.add_client(Users("users", to=("lb",), requests_per_s=10))
        simulation.run(5_000)
        return simulation.trace.digest()


def test_a_long_run_prints_its_estimate_early(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    quick = run(monkeypatch, 0.001)
    assert capsys.readouterr().err == ""
    slow = run(monkeypatch, 2.0)
    message = capsys.readouterr().err.split("\r")
    assert message[1].strip() == "1% simulated, about 3 minutes to go"
    assert message[-1] == ""
    assert slow == quick, "what is told changes nothing"
