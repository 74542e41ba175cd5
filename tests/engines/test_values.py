"""Particular values that every engine must treat alike."""

import logging
import subprocess
import sys
import threading
from typing import Any

import pytest

from clusterlab import (
    BadValue,
    Caller,
    Cluster,
    Message,
    Node,
    Raft,
    Timer,
    Trace,
    durable,
    explore,
    procedure,
    volatile,
)
from clusterlab.check import check_determinism
from clusterlab.core.node_support.components import component
from clusterlab.replay.replay import replay


class Parcel(Message):
    content: Any


def looped():
    items = []
    items.append({"all": items})
    return items


MISTAKES = {
    "generator in a field": lambda node: setattr(node, "memory", (n for n in ())),
    "lock on the disk": lambda node: node.disk.append({"lock": threading.Lock()}),
    "callback on the disk": lambda node: node.disk.append(lambda: node.id),
    "method in a message": lambda node: node.send("a", Parcel(node.on_start)),
    "file in a note": lambda node: node.note("file", [sys.__stderr__]),
}


class Mistaken(Node):
    mistake: str
    disk: list = durable([])
    memory: Any = volatile(None)

    def on_start(self):
        MISTAKES[self.mistake](self)


def refusal(mistake, engine):
    def run():
        with Cluster([Mistaken("a", mistake=mistake)], engine=engine) as cluster:
            cluster.run_until(lambda: False, 60_000)

    with pytest.raises(BadValue, match="can't be copied or saved") as caught:
        run()
    return str(caught.value)


@pytest.mark.parametrize("mistake", MISTAKES)
def test_the_simulator_and_the_model_checker_refuse_a_value_alike(mistake):
    report = explore([Mistaken("a", mistake=mistake)], check_determinism=False)
    assert refusal(mistake, "sim") in str(report).replace("\n", " ")


@pytest.mark.extra(except_for=["lock on the disk"])
@pytest.mark.ray
@pytest.mark.long
@pytest.mark.parametrize("mistake", MISTAKES)
def test_ray_refuses_a_value_like_the_simulator(mistake):
    assert refusal(mistake, "sim") in refusal(mistake, "live")


class Waiter(Node):
    """Keeps a loop, a shared list and a callback in memory."""

    ring: Any = volatile(None)
    first: list = volatile([])
    second: list = volatile([])
    callback: Any = volatile(None)

    def on_start(self):
        self.ring = looped()
        self.first = self.second = []
        self.callback = lambda content: self.first.append(content)  # noqa: PLW0108
        self.send(self.id, Parcel(1))

    def on_parcel(self, src, m):
        self.callback(m.content)
        self.ring[0]["all"].append(len(self.second))


class Outer(Node):
    inner: Waiter = component(Waiter)


@pytest.mark.parametrize(("kind", "prefix"), [(Waiter, ""), (Outer, "inner.")])
def test_volatile_fields_keep_their_references_in_the_simulator_and_the_model_checker(kind, prefix):
    cluster = Cluster([kind("a")], engine="sim")
    cluster.run(100)
    assert cluster.state("a")[f"{prefix}ring"][1:] == [1]

    def is_done(state):
        return (state["a"].inner if prefix else state["a"]).ring[1:] == [1]

    assert explore([kind("a")], goal=is_done, network="multiset").path
    assert check_determinism([kind("a")]) == []


class Job:
    def __init__(self):
        self.tries = 0


class Due(Timer):
    job: Any


class Scheduler(Node):
    """Puts its own objects and callbacks into timers."""

    jobs: list = volatile([])
    done: tuple = durable(())

    def on_start(self):
        self.jobs = [Job(), Job(), Job()]
        for job in (*self.jobs, self.jobs[0], self.finish):
            self.set_timer(Due(job), 5)
        self.jobs[1].tries = 7
        self.cancel_timer(Due(self.jobs[2]))

    def on_due(self, t):
        self.done += (t.job() if callable(t.job) else f"job {self.jobs.index(t.job)}",)

    def finish(self):
        return f"{len(self.jobs)} jobs"


@pytest.mark.extra(except_for=["sim"])
@pytest.mark.parametrize(
    "engine", ["sim", pytest.param("live", marks=[pytest.mark.ray, pytest.mark.long])]
)
def test_ray_and_the_other_engines_give_a_timer_its_own_objects(engine, tmp_path):
    nodes, expected = [Scheduler("a")], ["3 jobs", "job 0", "job 1"]
    with Cluster(nodes, engine=engine) as cluster:
        cluster.run_until(lambda: len(cluster.state("a")["done"]) == 3)
        cluster.run(50)
        assert sorted(cluster.state("a")["done"]) == expected
    assert replay(Trace.load(cluster.trace.save(tmp_path / "run.jsonl")), nodes).ok
    assert explore(nodes, timers=3, goal=lambda w: sorted(w["a"].done) == expected).path


NO_JOB = Job()


def test_changing_a_constant_is_refused_because_it_could_not_be_saved():
    class Careless(Node):
        job: Job = durable(NO_JOB)

        def on_start(self):
            self.job.tries += 1

    with pytest.raises(BadValue, match=r"changes NO_JOB.* its own Job\(...\)"):
        Cluster([Careless("a")], engine="sim")


def test_a_procedure_changes_an_object_in_its_message_once():
    class Retrier(Caller):
        tries: int = volatile(0)

        def on_start(self):
            self.send("a", Parcel(Job()))

        @procedure
        def on_parcel(self, src, m):
            m.content.tries += 1
            yield self.sleep(5)
            yield self.sleep(5)
            self.tries = m.content.tries

    cluster = Cluster([Retrier("a")], engine="sim")
    cluster.run(100)
    assert cluster.state("a")["tries"] == 1


def test_a_logger_can_be_a_setting_or_a_field():
    class Talker(Node):
        logger: logging.Logger = logging.getLogger("talker")
        kept: Any = durable(None)

        def on_start(self):
            self.kept = self.logger
            self.kept.debug("started")

    assert explore([Talker("a")], goal=lambda w: w["a"].kept is Talker.logger).ok
    assert check_determinism([Talker("a")]) == []


LOADER = """
import sys
from importlib import import_module
from clusterlab.core.trace import Trace
for name in sys.argv[2:]:
    import_module(f"clusterlab.protocols.{name}")
timers = {type(event.data["timer"]) for event in Trace.load(sys.argv[1]).of("fire")}
print(sorted(f"{kind.__module__}.{kind.__name__}" for kind in timers))
"""


@pytest.mark.long
@pytest.mark.parametrize("has_origins", [True, False])
def test_a_trace_loads_the_same_whatever_else_was_imported(tmp_path, has_origins):
    cluster = Cluster(Raft.group(3), engine="sim")
    cluster.run(600)
    cluster.trace.has_origins = has_origins
    path = cluster.trace.save(tmp_path / "run.jsonl")
    timers = {type(event.data["timer"]) for event in cluster.trace.of("fire")}
    expected = sorted(f"{kind.__module__}.{kind.__name__}" for kind in timers)
    imports = ["storage", "membership.heartbeat"]
    for names in ([], imports) if has_origins else (["raft", *imports],):
        command = [sys.executable, "-c", LOADER, path, *names]
        assert subprocess.check_output(command, text=True).strip() == str(expected)
