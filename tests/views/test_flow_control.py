"""Flow control against a model of a front end, in virtual time."""

import math
from collections import deque
from collections.abc import Callable
from typing import Any

import pytest

from clusterlab.views.feeds.feed import PERIOD_S
from clusterlab.views.feeds.flow_control import INTERVAL_S_MAX, FlowControl
from tests.views.conftest import sample_run

STEP_S = 0.003
HEALTHY = 500
STATUS = {"type": "status"}
Message = dict[str, Any]


class Page:
    """A front end that handles so many messages per second, with a view that acknowledges them."""

    def __init__(self, rate: float, latency_s: float = 0.002) -> None:
        self.rate, self.latency_s = rate, latency_s
        self.name, self.latest = str(id(self)), (0, 0.0)
        self.queue: deque[tuple[float, Message]] = deque()
        self.free_s = self.newest_s = 0.0
        self.fastest_ms, self.reported_ms, self.reports = math.inf, -math.inf, 0
        self.clock_offset_s = 0.0
        self.handled: list[tuple[float, Message, Message | None]] = []
        self.ages: list[tuple[float, float]] = []

    def step(self, now_s: float) -> Message | None:
        """Handle the next message if it is time, and return any acknowledgment."""
        self.ages.append((now_s, now_s - self.newest_s))
        if not self.queue:
            return None
        if now_s < max(self.free_s, self.queue[0][0] + self.latency_s) + 1 / self.rate:
            return None
        self.free_s, (sent_s, message) = now_s, self.queue.popleft()
        at_ms, ack = round((now_s + self.clock_offset_s) * 1000), None
        if message["type"] == "records":
            self.newest_s, ack = sent_s, self._received(message, at_ms)
        elif message["type"] == "probe" and message["view"] in (None, self.name):
            ack = self._probed(at_ms)
        self.handled.append((at_ms, message, ack))
        return ack

    def _received(self, batch: Message, at_ms: float) -> Message | None:
        self.latest = batch["batch"], at_ms
        self.fastest_ms = min(self.fastest_ms, at_ms - batch["sent_ms"])
        if at_ms - batch["sent_ms"] - self.fastest_ms <= 200:
            self.reports = 0
        elif not batch["waiting"] and at_ms - self.reported_ms > 10_000:
            self.reported_ms, self.reports = at_ms, self.reports + 1
            return {"batch": batch["batch"], "gap_ms": None}
        return None

    def _probed(self, at_ms: float) -> Message:
        if self.reports >= 3:
            self.fastest_ms = math.inf
        self.reported_ms = -math.inf
        return {"batch": self.latest[0], "gap_ms": at_ms - self.latest[1]}

    def behind_s(self, since_s: float) -> float:
        """The greatest age of the newest batch."""
        return max(age for at_s, age in self.ages if at_s >= since_s)


class Kernel:
    """A feed that always has events. While it `is_deaf`, acknowledgments wait, as in a cell."""

    def __init__(self, *pages: Page) -> None:
        self.pages = list(pages)
        self.flow = FlowControl(self.send, PERIOD_S)
        self.flow.restart()
        self.now_s = self.ticked_s = 0.0
        self.is_deaf = False
        self.inbox: deque[tuple[float, str, Message]] = deque()
        self.batches = self.acknowledgments = 0

    def run(self, seconds: float) -> None:
        """Run for a while, and count the messages of that time."""
        self.batches = self.acknowledgments = 0
        for _ in range(round(seconds / STEP_S)):
            self.now_s += STEP_S
            for page in self.pages:
                if ack := page.step(self.now_s):
                    self.inbox.append((self.now_s + page.latency_s, page.name, ack))
                    self.acknowledgments += 1
            while self.inbox and not self.is_deaf and self.inbox[0][0] <= self.now_s:
                _, view, ack = self.inbox.popleft()
                self.flow.acknowledge(view, ack["batch"], ack["gap_ms"], self.now_s)
                self.send(STATUS, STATUS)  # "busy" and "idle"
            if self.now_s - self.ticked_s >= PERIOD_S:
                self.ticked_s = self.now_s
                if self.flow.is_due(self.now_s):
                    self.flow.send({"type": "records"}, self.now_s)
                    self.batches += 1

    def send(self, *messages: Message) -> None:
        for page in self.pages:
            page.queue.extend((self.now_s, message) for message in messages)

    def is_at_full_speed(self) -> bool:
        self.run(2)
        return self.batches > 100 and self.acknowledgments == 0


@pytest.mark.parametrize(("latency_s", "after_s"), [(0.002, 0.2), (0.1, 15)])
def test_a_view_that_keeps_up_gets_every_batch_and_falls_silent(
    latency_s: float, after_s: float
) -> None:
    kernel = Kernel(Page(HEALTHY, latency_s))
    kernel.run(after_s)
    assert kernel.is_at_full_speed()


@pytest.mark.parametrize(("rate", "limit_s"), [(40, 1), (19, 1), (8, 1), (3, 2)])
def test_a_slow_view_stays_close_behind(rate: int, limit_s: float) -> None:
    kernel = Kernel(page := Page(rate))
    kernel.run(60)
    assert page.behind_s(0) < limit_s
    assert kernel.batches > 60 * rate / 3


@pytest.mark.parametrize(("rate", "limit_s"), [(19, 1.2), (3, 9)])
def test_a_view_recovers_from_a_sudden_slowdown_and_speeds_up_again(
    rate: int, limit_s: float
) -> None:
    kernel = Kernel(page := Page(HEALTHY))
    kernel.run(2)
    page.rate = rate
    kernel.run(40)
    assert page.behind_s(0) < limit_s
    assert page.behind_s(25) < 2
    page.rate = HEALTHY
    kernel.run(8)
    assert kernel.is_at_full_speed()


@pytest.mark.parametrize("rate", [HEALTHY, 19])
def test_a_view_keeps_moving_while_a_cell_holds_up_its_acknowledgments(rate: int) -> None:
    for start_s in (0.7, 1.3, 3):
        kernel = Kernel(page := Page(rate))
        kernel.run(start_s)
        kernel.is_deaf = True
        kernel.run(20)
        assert page.behind_s(0) < INTERVAL_S_MAX + 0.1
        assert kernel.acknowledgments < 8, "they would all be handled when the cell ends"
        assert rate < HEALTHY or kernel.batches > 900


def test_a_view_whose_clock_jumps_is_not_taken_for_slow_for_long() -> None:
    kernel = Kernel(page := Page(HEALTHY))
    kernel.run(1)
    page.clock_offset_s = 600  # the laptop has slept
    kernel.run(1)
    assert kernel.is_at_full_speed()


def test_a_lost_acknowledgment_is_asked_for_again() -> None:
    kernel = Kernel(page := Page(HEALTHY))
    kernel.is_deaf = True
    kernel.run(1)
    kernel.inbox.clear()
    kernel.is_deaf = False
    kernel.run(7)
    assert page.behind_s(0) < INTERVAL_S_MAX + 0.1
    assert kernel.is_at_full_speed()


@pytest.mark.parametrize(
    "leave",
    [
        pytest.param(lambda flow, _: flow.restart(), id="reloaded"),
        pytest.param(FlowControl.forget, id="closed"),
    ],
)
def test_the_slowest_page_sets_the_pace_until_it_is_gone(leave: Callable[..., None]) -> None:
    kernel = Kernel(Page(HEALTHY), slow := Page(19))
    kernel.run(30)
    assert slow.behind_s(3) < 1
    kernel.pages.remove(slow)
    leave(kernel.flow, slow.name)
    kernel.run(7)
    assert kernel.is_at_full_speed()


@pytest.mark.long
@pytest.mark.browser
def test_the_real_view_acknowledges_the_same_batches_as_the_model(show_page: Any) -> None:
    kernel = Kernel(page := Page(HEALTHY))
    kernel.run(1)
    page.clock_offset_s = 5
    kernel.run(1)
    page.rate = 3
    kernel.run(40)
    screen = show_page(sample_run().trace, live=True)
    screen.js(
        """given.forEach(([at, message]) => {
          performance.now = () => at;
          const empty = { records: "[]", clients: [], now_ms: 60 };
          view.receive({ ...message, ...empty, view: message.view && view.id });
        })""",
        [[at_ms, message] for at_ms, message, _ in page.handled],
    )
    expected = [ack for _, _, ack in page.handled if ack]
    assert {ack["gap_ms"] is None for ack in expected} == {True, False}
    assert [{"batch": m["batch"], "gap_ms": m["gap_ms"]} for m in screen.sent] == expected
