"""Fixtures for testing views: handwritten traces, a fake cluster and a browser."""

from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, Self

import pytest

from clusterlab import Message, Node, Timer
from clusterlab._runtime.real_time import RealTimeControl, RealTimeEngine
from clusterlab.core import roster
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.faults import Fault
from clusterlab.core.network import Network
from clusterlab.core.trace import Trace, TraceEvent
from clusterlab.views.finding import ViolationDisplay
from clusterlab.views.page import RECORDED_LIMIT, replay_message
from clusterlab.views.page import page as page_of
from tools.browser import browser

FIVE = ("n1", "n2", "n3", "n4", "n5")
FRAMES_MS = 64


class Hello(Message):
    text: str = "hi"


class Bye(Message):
    pass


class Alarm(Timer):
    pass


class IdleNode(Node):
    """A node that does nothing."""


class FakeEngine(RealTimeEngine):
    """An engine that runs nothing, and asks its cluster what a fault does."""

    name = "sim"
    now_ms = 0.0

    def __init__(self, apply) -> None:
        super().__init__([IdleNode(name) for name in FIVE], seed=0, network=Network())
        self._apply, self.dead = apply, set()

    def state(self, node):
        return {}

    def health(self, node):
        return "dead" if node in self.dead else "up"

    def apply(self, fault):
        return self._apply(fault)

    def add_client(self, node):
        roster.register(self.trace, node, is_server=False)

    def invoke(self, node, operation, limit_ms, poll):
        return None

    def stop(self):
        self.is_stopped = True
        self.on_stop()


class FakeCluster(BaseCluster):
    """A cluster that never runs. Tests write its trace, and it records the faults that it gets."""

    has_processes = False

    def __init__(self) -> None:
        self.fake_engine = FakeEngine(self.take_fault)
        super().__init__(RealTimeControl(self.fake_engine))
        self._control.has_processes = self.has_processes
        self.applied: list[Fault] = []
        self.answer: bool | Exception = True

    def take_fault(self, fault: Fault) -> bool:
        self.applied.append(fault)
        if isinstance(self.answer, Exception):
            raise self.answer
        return self.answer

    @property
    def time_ms(self) -> float:
        return self.now_ms

    @time_ms.setter
    def time_ms(self, time_ms: float) -> None:
        self.fake_engine.now_ms = time_ms


class TraceBuilder:
    """Writes a trace event by event: `builder.at(10).send("n1", "n2", Hello())`."""

    def __init__(self, servers: Iterable[str] = FIVE, clients: Iterable[str] = ()) -> None:
        self.trace = Trace(servers=list(servers), clients=list(clients))
        self.time_ms = 0.0
        for name in [*servers, *clients]:
            self.add(name, "start")

    def at(self, time_ms: float) -> Self:
        self.time_ms = time_ms
        return self

    def add(self, node: str | None, kind: str, cause: int | None = None, **data: Any) -> int:
        return self.trace.append(self.time_ms, node, kind, data, cause)

    def set_state(self, node: str, role: str, epoch: int | None = None, label: str = "") -> int:
        return self.add(node, "state", role=role, epoch=epoch, label=label)

    def send(self, src: str, dst: str, msg: Any, delay_ms: float | None = 10.0) -> int:
        return self.add(src, "send", dst=dst, msg=msg, delay_ms=delay_ms)

    def deliver(self, sent: int) -> int:
        event = self.trace[sent]
        return self.add(
            event.data["dst"], "deliver", cause=sent, src=event.node, msg=event.data["msg"]
        )

    def drop(self, sent: int, why: str) -> int:
        event = self.trace[sent]
        data = {"src": event.node, "msg": event.data["msg"], "why": why}
        return self.add(event.data["dst"], "drop", cause=sent, **data)

    @property
    def events(self) -> list[TraceEvent]:
        return self.trace.events


@pytest.fixture
def builder() -> TraceBuilder:
    return TraceBuilder()


@pytest.fixture
def fake() -> FakeCluster:
    return FakeCluster()


@pytest.fixture
def displayed(monkeypatch: pytest.MonkeyPatch) -> list[dict[str, Any]]:
    """All that is shown in a notebook, and what later takes its place."""
    shown: list[dict[str, Any]] = []

    class Place:
        display_id = "place"

        def update(self, data: dict[str, Any], *, raw: bool, **_: Any) -> None:
            shown.append(data)

    def display(data: dict[str, Any], *, raw: bool, display_id: bool = False, **_: Any) -> Any:
        shown.append(data)
        return Place() if display_id else None

    monkeypatch.setattr("IPython.display.display", display)
    return shown


def sample_run() -> TraceBuilder:
    """A trace with a leader, a crashed node, a message in flight and a lost message."""
    builder = TraceBuilder(clients=("c1",))
    for name in FIVE:
        builder.set_state(name, "follower", 1)
        builder.add(name, "set_timer", timer=Alarm(), after_ms=200.0)
    builder.at(20).set_state("n2", "leader", 3, "2 done")
    builder.at(30).add("n4", "kill", effects=None)
    builder.at(40).deliver(builder.send("n2", "n1", Hello()))
    builder.at(50).send("n2", "n3", Hello(), 20.0)
    builder.drop(builder.send("n2", "n5", Bye(), None), "lost")
    builder.at(60).add("n1", "note", name="half", data=None)
    return builder


# ---- a browser -----------------------------------------------------------------------------------


@pytest.fixture(scope="session")
def chromium() -> Iterator[Any]:
    with browser() as running:
        yield running


class Screen:
    """A page in the browser, whose clock the test controls."""

    def __init__(self, page: Any) -> None:
        self.page = page
        self.requests: list[str] = []
        self.errors: list[str] = []
        page.on("request", lambda r: self.requests.append(r.url))
        page.on("pageerror", lambda e: self.errors.append(str(e)))
        page.on("dialog", lambda d: (self.errors.append(f"dialog {d.message}"), d.dismiss()))
        page.on(
            "console",
            lambda m: self.errors.append(m.text) if m.type in ("error", "warning") else None,
        )

    def wait(self, ms: int = 1000) -> None:
        """Let `ms` of the page's time pass; only the last part is drawn frame by frame."""
        if ms > FRAMES_MS:
            self.page.clock.fast_forward(ms - FRAMES_MS)
        self.page.clock.run_for(min(ms, FRAMES_MS))

    def js(self, script: str, given: Any = None) -> Any:
        """The value of an expression that may use `view` (the view) and `given`."""
        view = "const view = document.getElementById('clusterlab').clusterView;"
        return self.page.evaluate(f"given => {{ {view} return ({script}); }}", given)

    def pixels(self, x: float, y: float, size: int = 1) -> list[int]:
        """The colors (r, g, b, opacity) of a square of the canvas with the messages."""
        canvas = "view.stage.flights.canvas.getContext('2d')"
        return list(self.js(f"[...{canvas}.getImageData(...given).data]", [x, y, size, size]))

    def flight(self, sent: int) -> tuple[float, float]:
        """The position of a message in the topology."""
        x, y = self.js("(({x, y}) => [x, y])(view.stage.flights.find(given))", sent)
        return x, y

    def in_page(self, x: float, y: float) -> tuple[float, float]:
        """The position in the page of a point in the topology."""
        box = self.page.locator(".cl-stage").bounding_box()
        return box["x"] + x, box["y"] + y

    def node(self, name: str) -> Any:
        return self.page.locator(f'.cl-node[data-node="{name}"]')

    def button(self, action: str) -> Any:
        return self.page.locator(f'[data-do="{action}"]:visible')

    @property
    def status(self) -> str:
        return str(self.page.locator(".cl-status").inner_text())

    @property
    def commands(self) -> list[dict[str, Any]]:
        """The commands that the page has sent to the kernel since this or `sent` was last read."""
        sent = self.js("window.clusterlab.channel.sent.splice(0)")
        return [message for message in sent if message["do"] not in ("ready", "bye")]

    @property
    def sent(self) -> list[dict[str, Any]]:
        """The same as `commands`, without what concerns only the cluster's clock."""
        commands = (one for one in self.commands if not one["do"].endswith("_clock"))
        return [{name: one[name] for name in one if name != "shown"} for one in commands]

    def send_to_page(self, message: dict[str, Any]) -> None:
        """Send a message to the page as the kernel does."""
        self.js("window.clusterlab.channel.deliver(given)", message)

    def send_events(self, events: Iterable[TraceEvent], now_ms: float) -> None:
        """Send events to the page as the kernel does, and wait until they are shown."""
        from clusterlab.views.records import records_json

        message = {"type": "records", "records": records_json(events), "clients": []}
        self.send_to_page({**message, "now_ms": now_ms})
        self.wait(4000)


@pytest.fixture
def show_page(chromium: Any, tmp_path: Path) -> Iterator[Callable[..., Screen]]:
    """A function that opens a page for a trace; at the end the page must have had no errors."""
    screens: list[Screen] = []

    def open_page(
        trace: Trace,
        *,
        live: bool = False,
        start: str = "end",
        values: dict[str, Any] | None = None,
        run: str | None = None,
        finding: ViolationDisplay | None = None,
        unfold: list[str] | None = None,
        paused: bool = True,
        limit: int = RECORDED_LIMIT,
        message: dict[str, Any] | None = None,
        **options: Any,
    ) -> Screen:
        chapters = None if "chapters" in trace.meta else ()  # no automatic chapters
        shown = message or replay_message(trace, limit, finding, chapters=chapters)
        data = {**shown, "start": start, "values": values, "run": run}
        data["unfold"] = ["diagram", "tools"] if unfold is None else unfold
        if live:
            now_ms = max((event.at_ms for event in trace), default=0.0)
            data |= {"live": True, "now_ms": now_ms, "can_pace": True, "speed": 0.05}
        target = tmp_path / f"page{len(screens)}.html"
        target.write_text(page_of(data, "A test", ""), encoding="utf-8")
        context = chromium.new_context(
            viewport={"width": 1000, "height": 1050}, offline=True, **options
        )
        page = context.new_page()
        if paused:
            page.clock.install(time=0)
            page.clock.pause_at(1000)
        screen = Screen(page)
        screens.append(screen)
        page.goto(target.as_uri())
        if paused:
            screen.wait(200)
        return screen

    yield open_page
    for screen in screens:
        screen.page.context.close()
        assert screen.errors == []
        assert all(url.startswith("file:") for url in screen.requests)
