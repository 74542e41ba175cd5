"""Seeded random clicks, reloads and rewinds, while cells use the cluster and get interrupted.

As in a kernel, cells run on the main thread, and the view's messages arrive on another one. A seed
fixes the actions but not their timing, so the checks hold for every interleaving.
"""

import json
import random
import signal
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext, suppress
from itertools import cycle

import pytest

from clusterlab import Cluster, Network, Put, Raft, check_linearizability, watch
from clusterlab.core.errors import OperationUnknown, ScenarioError
from clusterlab.core.history import History
from clusterlab.replay.divergence import last_index
from clusterlab.replay.drawings import Drawings
from clusterlab.views.page import run_id
from clusterlab.views.records import records_json

CLICKS = {"hold_clock": 2, "release_clock": 3, "step": 3, "skip": 3, "request": 2, "heal": 1}
CLICKS |= {"kill": 1, "isolate": 1, "restart": 1, "rewind": 2, "reload": 2, "interrupt": 3}
CELLS = {"put": 8, "get": 3, "read": 6, "mark": 1, "rewind": 1}


class Session:
    """A notebook with one view, and a record of all that its cells and its page were told."""

    def __init__(self, cluster, seed):
        self.cluster, self.rng, self.counts = cluster, random.Random(seed), Counter()
        cluster.put("first", 0)
        cluster.run_until(lambda: all(len(self.log(node)) > 1 for node in cluster.servers))
        self.mark = cluster.mark()
        self.traces, self.rewinding = [cluster.trace], threading.Lock()
        self.messages, self.written, self.logs_read = [], {"first"}, set()
        self.moments = [self.shown()]
        self.is_in_cell, self.page = False, 0
        self.widget = watch(cluster)
        self.widget.send = self.messages.append
        self.widget.feed._flow = None
        self.widget.feed.playback.clock = lambda: 10 * time.monotonic()  # a very quick reader
        self.send("ready", view="0")

    def send(self, action, **fields):
        self.widget._handle_custom_msg({"do": action, **fields}, [])

    def log(self, node):
        return self.cluster.state(node)["log"]

    def shown(self):
        trace = self.cluster.trace
        return {"run": run_id(trace), "seq": len(trace) - 1, "at_ms": trace[-1].at_ms}

    @contextmanager
    def asking_to_rewind(self):
        with self.rewinding:
            assert self.cluster.trace is self.traces[-1], "nobody asked for that rewind"
            try:
                yield
            finally:
                if self.cluster.trace is not self.traces[-1]:
                    self.traces.append(self.cluster.trace)

    # --- the page ---

    def click(self, action, node, age):
        """Act on the picture of some clicks ago."""
        self.moments.append(self.shown())
        moment = self.moments[max(0, len(self.moments) - 1 - age)]
        if action == "rewind":
            with self.asking_to_rewind():
                self.send("rewind", **{"from": moment})
        elif action == "reload":
            self.send("bye", view=str(self.page))
            time.sleep(0.02 * age)
            self.page += 1
            self.send("ready", view=str(self.page))
        elif action == "interrupt":
            signal.raise_signal(signal.SIGINT)
        elif action in ("kill", "isolate"):
            self.send(action, node=node, shown=moment)
        elif action == "restart":
            down = [one for one in self.cluster.servers if self.cluster.health(one) == "dead"]
            self.send(action, node=(down or [node])[0])
        else:
            self.send(action)

    def use_page(self, clicks, cell_is_over):
        """Click while a cell runs, help it to finish, and then click once more."""
        *during, last = clicks
        try:
            for click in during:
                time.sleep(0.005 * click[-1])
                self.click(*click)
            for action in cycle(("release_clock", "skip", "heal", "restart")):
                if cell_is_over.wait(0.1):
                    break
                self.click(action, last[1], 0)
            self.click(*last)
        finally:
            signal.raise_signal(signal.SIGINT)  # after an error, the cell may still be waiting

    # --- the cells ---

    def interrupt(self, *_):
        if self.is_in_cell:
            self.is_in_cell = False
            self.counts["interrupted"] += 1
            raise KeyboardInterrupt

    def run_cell(self, call, *arguments):
        with suppress(KeyboardInterrupt, OperationUnknown):
            try:
                self.is_in_cell = True
                self.widget._before_use()
                call(*arguments)
            finally:
                self.is_in_cell = False

    def cell(self, kind, key):
        if kind == "put":
            self.cluster.put(key, 1)
            self.written.add(key)
        elif kind == "get":
            assert self.cluster.get("first") is not None  # Request may have overwritten it
        elif kind == "mark":
            self.mark = self.cluster.mark()
        elif kind == "rewind":
            with suppress(ScenarioError):  # the mark may have been discarded
                self.cluster.rewind(self.mark)
        else:
            for node in 3 * self.cluster.servers:
                log = self.log(node)
                self.logs_read.add((node, len(log), log[-1].term if log else None))
                time.sleep(0.005)

    def play(self, actions):
        rng = self.rng
        with ThreadPoolExecutor(1) as page:
            for turn in range(actions // 4):
                names = rng.choices([*CLICKS], [*CLICKS.values()], k=3)
                nodes = rng.choices(self.cluster.servers, k=3)
                clicks = [*zip(names, nodes, rng.choices(range(6), k=3), strict=True)]
                (kind,), is_over = rng.choices([*CELLS], [*CELLS.values()]), threading.Event()
                clicking = page.submit(self.use_page, clicks, is_over)
                try:
                    with self.asking_to_rewind() if kind == "rewind" else nullcontext():
                        self.run_cell(self.cell, kind, f"k{turn}")
                finally:
                    is_over.set()
                clicking.result()
                if turn % 5 == 4:  # the other rewinds may all be refused
                    self.wait_for_commands()
                    page.submit(self.click, "rewind", None, rng.randrange(9)).result()

    def wait_for_commands(self):
        for thread in list(self.widget.feed._commander.queues._latest.values()):
            thread.join()

    # --- the checks ---

    def finish(self):
        """Repair the cluster, and return the writes that a cell saw succeed but that are gone."""
        self.wait_for_commands()
        self.widget.close()
        self.cluster.recover()
        self.cluster.run_until_leader()
        # A rewind may have put a write back in flight, which can then succeed after its read.
        promised = acknowledged(self.cluster.trace)
        keys = sorted(self.written | promised)
        missing = {key for key in keys if self.cluster.get(key, client="last") is None}
        assert not missing & promised
        assert self.cluster.trace is self.traces[-1], "nobody asked for that rewind"
        self.cluster.stop()
        return missing

    def check_page(self):
        """Check that the page got each run's events, in order and without gaps."""
        traces, trace, end = {run_id(one): one for one in self.traces}, None, 0
        for message in self.messages:
            self.counts[message["type"]] += 1
            if message["type"] == "error":
                assert "failed:" not in message["text"]
                assert "stopped updating" not in message["text"]
            elif message["type"] in ("past", "records"):
                records = json.loads(message["records"])
                if message["type"] == "past":
                    trace, end = traces[message["run"]], records[0]["seq"]
                start, end = end, records[-1]["seq"] + 1 if records else end
                assert records == json.loads(records_json(trace.events[start:end]))

    def logs_that_existed(self):
        for trace in self.traces:
            drawings = Drawings(trace)
            drawings.follow(len(trace))
            for change in drawings.changes:
                for log in (one for one in change.figures if one["kind"] == "log"):
                    if last_index(log) > 1:  # as it was in all nodes before the first action
                        yield change.node, last_index(log), log["cells"][-1][0]


def acknowledged(trace):
    return {one.call.key for one in History.of(trace).ok() if isinstance(one.call, Put)}


@pytest.mark.parametrize("engine", ["sim", pytest.param("live", marks=pytest.mark.ray)])
@pytest.mark.parametrize(
    "actions",
    [
        pytest.param(80, marks=pytest.mark.long),
        pytest.param(1000, marks=pytest.mark.extra(release_only=True)),
    ],
)
def test_nobody_sees_a_false_state_and_nothing_is_undone_unasked(engine, actions):
    with Cluster(Raft.group(3), engine=engine, network=Network(delay_ms=(5, 15))) as cluster:
        session = Session(cluster, seed=1000)
        handler = signal.signal(signal.SIGINT, session.interrupt)
        try:
            session.play(actions)
        finally:
            signal.signal(signal.SIGINT, handler)
        missing = session.finish()
    *discarded, final = session.traces
    assert discarded
    assert missing <= set().union(*map(acknowledged, discarded))
    assert check_linearizability(History.of(final))
    assert session.logs_read <= set(session.logs_that_existed())
    session.check_page()
    counts = f"{len(discarded)} rewinds, {len(session.written)} writes, {dict(session.counts)}"
    print(counts)  # noqa: T201 - shows how much a long run has tried
