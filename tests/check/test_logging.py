"""Logging, warnings and breakpoints in a handler don't change the result of any check."""

import logging
import sys
import threading
import time
import warnings
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, redirect_stdout
from unittest import mock

import pytest

from clusterlab import Cluster, Message, Node, Raft, cli, durable, explore, save_html
from clusterlab._runtime.debugging import _OtherThreads, unobserved
from clusterlab.check import always, check_determinism
from clusterlab.check.model.model import Model
from clusterlab.core.errors import NodeError
from clusterlab.course.lab_32_ray.monitor import Console
from clusterlab.fuzz import fuzz

LOG = logging.getLogger("tests.handlers")
ADAPTER = logging.LoggerAdapter(LOG, {})


class Ping(Message):
    pass


class Quiet(Node):
    pings: int = durable(0)

    def on_start(self):
        if self.id == "a":
            self.send("b", Ping())

    def on_ping(self, src, m):
        self.debug()
        self.pings = 1

    def debug(self):
        pass


class Logs(Quiet):
    log = LOG.getChild("class")

    def debug(self):
        LOG.debug("module")
        ADAPTER.info("adapter", stack_info=True)
        self.log.warning("class")
        warnings.warn("careful", stacklevel=1)
        try:
            {}.pop("caught")
        except KeyError:
            logging.getLogger(f"{LOG.name}.{self.id}").exception("exception")


class LogsTheTime(Quiet):
    def debug(self):
        LOG.debug("the time is %s", time.time())


class Stops(Quiet):
    def debug(self):
        breakpoint()  # noqa: T100 - as a learner's code may


def pair(kind):
    return [kind("a"), kind("b")]


@always("NeverPinged")
def never_pinged(state):
    return not state["b"].pings


STOPS = Model(lambda: pair(Stops), properties=[never_pinged])
PASSES = Model(lambda: pair(Stops))


@pytest.fixture
def log_file(tmp_path, caplog):
    handler = logging.FileHandler(tmp_path / "log")
    handler.setFormatter(logging.Formatter("%(asctime)s %(relativeCreated)d %(message)s"))
    caplog.set_level(logging.DEBUG, LOG.name)
    LOG.addHandler(handler)
    with warnings.catch_warnings(action="always", record=True):
        yield tmp_path / "log"
    LOG.removeHandler(handler)
    handler.close()


@pytest.fixture
def stops(monkeypatch):
    """The nodes that have stopped at a breakpoint."""
    stopped = []
    monkeypatch.delenv("PYTHONBREAKPOINT", raising=False)
    monkeypatch.setattr(
        sys, "breakpointhook", lambda: stopped.append(sys._getframe(1).f_locals["self"].id)
    )
    return stopped


def results(kind):
    searched = explore(pair(kind))
    fuzzed = fuzz(lambda: pair(kind), seeds=range(3), progress=lambda _: None)
    failed = fuzz(lambda: pair(kind), seeds=[0], properties=never_pinged, progress=lambda _: None)
    return (
        (searched.ok, searched.states, searched.determinism_problems),
        (fuzzed.ok, fuzzed.determinism_problems),
        len(failed.diagnose().steps),
        check_determinism(pair(kind)),
    )


@pytest.mark.long
def test_logging_changes_no_result(log_file):
    assert results(Logs) == results(Quiet)
    for message in ("module", "adapter", "class", "KeyError: 'caught'"):
        assert message in log_file.read_text()


@pytest.mark.usefixtures("log_file")
def test_reading_the_clock_for_a_log_message_is_reported_with_its_line():
    (problem,) = check_determinism(pair(LogsTheTime))
    line = LogsTheTime.debug.__code__.co_firstlineno + 1
    assert "reads the wall clock with time.time()" in str(problem)
    assert f'in debug, line {line}: `LOG.debug("the time' in str(problem)


def test_a_logger_in_a_field_gets_advice_that_works():
    class Stores(Quiet):
        def on_start(self):
            self.log = LOG

    with pytest.raises(NodeError, match="in the class or the module"):
        check_determinism(Stores)


def test_a_search_skips_breakpoints(stops):
    assert results(Stops) == results(Quiet)
    assert stops == []


def test_a_simulation_and_a_replayed_step_stop_at_a_breakpoint(stops):
    report = fuzz(lambda: pair(Stops), seeds=[0], properties=never_pinged, progress=lambda _: None)
    report.diagnose().steps[-1].run()
    assert stops == ["b"]
    with Cluster(pair(Stops), engine="sim") as cluster:
        cluster.run(100)
    assert stops == ["b", "b"]


@pytest.mark.parametrize(("model", "run", "code"), [("STOPS", "shrunk", 1), ("PASSES", "full", 0)])
def test_the_debug_command_stops_at_a_breakpoint(stops, capsys, model, run, code):
    assert cli.main(["debug", f"{__name__}:{model}", "--seed", "0"]) == code
    assert f"Replaying the {run} run" in capsys.readouterr().out
    assert set(stops) == {"b"}
    assert (len(stops) == 1) == (run == "shrunk")


def test_a_hidden_run_hides_only_its_own_output(log_file, capsys):
    def say(text):
        LOG.info(text)
        sys.stdout.write(text)

    with unobserved():
        say("hidden")
        other = threading.Thread(target=say, args=("shown",))
        other.start()
        other.join()
    assert capsys.readouterr().out == "shown"
    assert [line.split()[-1] for line in log_file.read_text().splitlines()] == ["shown"]


def test_drawing_and_explaining_a_run_prints_nothing_again(tmp_path, capsys):
    class Prints(Raft):
        def on_message(self, src, m):
            sys.stdout.write("once")
            super().on_message(src, m)

    with Cluster(Prints.group(3), engine="sim") as cluster:
        cluster.put("seat", 1)
    assert capsys.readouterr().out == "once" * len(
        [event for event in cluster.trace.of("deliver") if event.node in cluster.servers]
    )
    cluster.trace.save(tmp_path / "run.jsonl")
    save_html(cluster.trace, tmp_path / "run.html")
    assert capsys.readouterr().out == ""


def test_hidden_runs_may_end_in_the_order_in_which_they_began(capsys):
    def stock():
        return sys.stdout, sys.stderr, logging.Logger.handle, sys.breakpointhook

    before, first, second = stock(), ExitStack(), ExitStack()
    with ThreadPoolExecutor(1) as other:
        first.enter_context(unobserved())
        other.submit(second.enter_context, unobserved()).result()
        first.close()
        sys.stdout.write("shown")
        other.submit(print, "hidden").result()
        other.submit(second.close).result()
    assert (stock(), capsys.readouterr().out) == (before, "shown")


@pytest.mark.parametrize("wrap", [lambda: _OtherThreads(sys.stdout), Console])
def test_a_discarded_wrapper_leaves_its_stream_alone(wrap):
    """Since Python 3.13, flushing a closed file at that point prints a traceback."""
    with redirect_stdout(mock.Mock()) as stream:
        wrapper = wrap()
    del wrapper
    stream.flush.assert_not_called()
