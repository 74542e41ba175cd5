"""Background tasks, including in a browser, which has no threads."""

import asyncio
import signal
import threading
from collections.abc import Iterator

import pytest

from clusterlab import Node, Timer, volatile
from clusterlab._runtime import background
from clusterlab.sim import Simulation


class Beat(Timer):
    pass


class Metronome(Node):
    beats: int = volatile(0)

    def on_start(self) -> None:
        self.set_timer(Beat(), 10)

    def on_beat(self, t: Beat) -> None:
        self.beats += 1
        self.set_timer(Beat(), 10)


@pytest.fixture
def browser(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Behave as in a browser whose event loop does not run while Python sleeps."""
    monkeypatch.setattr(background, "IN_BROWSER", True)
    monkeypatch.setattr(background, "_loop_runs_during_sleep", lambda: False)
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    yield
    asyncio.set_event_loop(None)
    loop.close()


@pytest.mark.usefixtures("browser")
def test_a_simulation_plays_without_threads() -> None:
    threads = threading.active_count()
    sim = Simulation([Metronome("n1")])
    sim.play(20)
    assert threading.active_count() <= threads, "those of other tests may end meanwhile"
    sim.run_until(lambda: sim.state("n1")["beats"] > 20)
    assert len(background._running_tasks) == 1
    sim.stop()
    background.cooperative_sleep(0)
    assert background._running_tasks == []


def test_an_interrupt_in_a_background_task_reaches_the_sleeping_cell(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(
        background.time, "sleep", lambda _: background._interrupt(signal.SIGINT, None)
    )
    with pytest.raises(KeyboardInterrupt):
        background.cooperative_sleep(0.1)
