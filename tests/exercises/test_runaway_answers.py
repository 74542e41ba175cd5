"""Code that loops, exits or leaks gets a clear message, and leaves no process running."""

import logging
import os
import random
import signal
import subprocess
import threading
import time
import warnings
from dataclasses import field
from pathlib import Path

import psutil
import pytest

from clusterlab import check_exercise, volatile
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.check import unwritten
from clusterlab.exercises.running import in_place, subprocess_check
from clusterlab.exercises.running.subprocess_check import prestart_worker
from clusterlab.protocols.computing import JobLeader
from clusterlab.protocols.convergent import ConvergentStore, latest_versions
from clusterlab.protocols.crdt.counters import Counter
from clusterlab.protocols.failover import FailoverManager
from clusterlab.protocols.load_balancing import Balancer, Coordinator
from clusterlab.protocols.paxos import Promise
from clusterlab.runner.output import LINES_MAX, FirstLines
from tests.exercises.answers import acceptor, acceptor_that_accepts


def loops(self, src, m):
    while True:
        Promise(m.ballot, None)


def prints_and_loops(self, src, m):
    while True:
        print("accepting", m.value)  # noqa: T201 - as a learner's code may


def waits(self, src, m):
    time.sleep(1000)


def grows(self, src, m):
    everything = [m]
    while True:
        everything += everything


def exits(self, src, m):
    raise SystemExit


def ends_the_process(self, src, m):
    os._exit(3)


def is_not_written(self, src, m):
    raise NotImplementedError


def assigns_undeclared_field(self, src, m):
    self.value = m.value


def divides(self, src, m):
    return 1 / 0


def writes_a_file(self, src, m):
    Path("log.txt").write_text(str(m))


def starts_a_process(self, src, m):
    subprocess.Popen(["sleep", "1000"], start_new_session=True)


def keeps_it_in_the_class(self, src, m):
    type(self).last = m.value
    self.accepted = m


SEEN = []


def keeps_it_in_the_notebook(self, src, m):
    SEEN.append(m.value)


def uses_random_module(self, src, m):
    self.accepted = random.choice([m])


def asks_the_user(self, src, m):
    input("accept? ")


@pytest.mark.long
@pytest.mark.parametrize(
    ("body", "sentence"),
    [
        (loops, "It was stopped in loops, line "),
        pytest.param(prints_and_loops, "prints_and_loops, line ", marks=pytest.mark.extra),
        pytest.param(waits, "`time.sleep(1000)`. A handler must return", marks=pytest.mark.extra),
        (grows, "memory limit of 1 GB"),
        pytest.param(
            ends_the_process,
            "Your code ended the process that was checking it (exit code 3)",
            marks=pytest.mark.extra,
        ),
        (writes_a_file, "your code writes the file 'log.txt'"),
        pytest.param(starts_a_process, "your code starts a process", marks=pytest.mark.extra),
        pytest.param(asks_the_user, "raised EOFError", marks=pytest.mark.extra),
    ],
)
def test_a_runaway_answer_gets_a_one_line_message(body, sentence):
    feedback = check_exercise("14/acceptor", acceptor_that_accepts(body))
    assert not feedback.ok
    assert sentence in feedback.sentence, feedback.sentence
    assert "\n" not in feedback.sentence
    assert "Traceback" not in str(feedback)
    if body is prints_and_loops:
        assert feedback.printed[0] == "accepting Ada"
        assert len(feedback.printed) == LINES_MAX + 1
        assert feedback.printed[-1].endswith("more lines")


class Returns(acceptor()):
    def on_prepare(self, src, m):
        return Promise(m.ballot, self.accepted)


class GivesUp(acceptor()):
    seen: int = volatile(0)

    def on_prepare(self, src, m):
        self.seen += 1
        if self.seen < 10:
            super().on_prepare(src, m)
        else:
            self.promised = m.ballot._replace(round=0)


class Calls(acceptor()):
    def on_accept(self, src, m):
        if self.may_accept(m.ballot):
            self.accepted = m


class Borrows(ConvergentStore):
    @staticmethod
    def merge(mine, theirs):
        return tuple(
            (key, latest_versions(versions, "vector")) for key, versions in (*mine, *theirs)
        )


class DrawsUntilTwoDiffer(Balancer):
    def pick(self, m):
        one = other = self.choose(self.up)
        while one == other:  # endless if only one server is left
            other = self.choose(self.up)
        return other


class Waits(JobLeader):
    """The checker must not keep rerunning this after a failed test."""

    def reassign_work(self, worker):
        while worker in self.kept.values():
            pass

    def add_counts(self, piece, counts):
        self.missing.discard(piece)


class RespondsTwice(Coordinator):
    def on_done(self, src, m):
        self.missing.get(m.request.number, set()).discard(m.request.key)
        if not self.missing.get(m.request.number):
            self.respond(m.request.number)

    def on_deadline_over(self, t):
        self.respond(t.number)


class ForgetsAll(RespondsTwice):
    def on_done(self, src, m):
        self.missing = self.missing[m.request.number].discard(m.request.key)


class DrawsAPair(Balancer):
    def pick(self, m):
        first = self.choose(self.up)
        return min(first, self.choose([one for one in self.up if one != first]))


class Manager(FailoverManager):
    def has_enough_replies(self):
        return len(self.ends) >= len(self.complete) - 1

    def pick(self):
        return max(self.ends, key=self.ends.get)


class NotesDown(Manager):
    def pick(self):
        return self.note("best")

    def note(self, _):
        return max(self.ends, key=self.ends.get)


class LeavesOne(Manager):
    def pick(self):
        while len(self.ends) > 1:
            del self.ends[min(self.ends, key=self.ends.get)]
        return next(iter(self.ends))


class PicksAnEnd(Manager):
    def pick(self):
        return max(self.ends.values())


class CountsInMemory(Counter):
    total: int = volatile(0)

    def add(self, amount):
        self.total += max(0, amount)
        self.ups[self.id] = self.total
        self.downs[self.id] += max(0, -amount)

    def merge(self, ups, downs):
        for name in self.members:
            self.ups[name] = max(self.ups[name], ups[name])
            self.downs[name] = max(self.downs[name], downs[name])

    def value(self):
        return sum(self.ups.values()) - sum(self.downs.values())


class RemembersNothing(CountsInMemory):
    ups: dict[str, int] = volatile({})


class HasAFactory(Manager):
    seen: set[str] = field(default_factory=set)


ACCEPTS = [
    (exits, "Your code calls exit()"),
    (is_not_written, "on_accept is not implemented yet"),
    (assigns_undeclared_field, "declares no such field. Add `value: str ="),
    (divides, "raised ZeroDivisionError (division by zero) while handling Accept("),
    (keeps_it_in_the_class, "Your class keeps `last` outside its nodes"),
    (keeps_it_in_the_notebook, "Your class keeps `SEEN` outside its nodes"),
    (uses_random_module, "Your code uses the random module, so"),
    (uses_random_module, "The call is in uses_random_module, line "),
]


@pytest.mark.extra(
    except_for=[
        "06/two-choices-DrawsAPair",
        "14/acceptor-MyAcceptor-Your code calls exit()",
        "14/acceptor-Calls-can't call Acceptor.may_accept",
        "14/acceptor-Returns-To reply, call self.send(src, ...)",
    ]
)
@pytest.mark.parametrize(
    ("exercise", "answer", "sentence"),
    [
        *(("14/acceptor", acceptor_that_accepts(body), expected) for body, expected in ACCEPTS),
        ("14/acceptor", Returns, "To reply, call self.send(src, ...)"),
        ("14/acceptor", GivesUp, "`seen` changes each time the same Prepare arrives again"),
        ("14/acceptor", Calls, "can't call Acceptor.may_accept"),
        ("06/two-choices", DrawsUntilTwoDiffer, "It was stopped in pick, line "),
        ("07/retry", Waits, "It was stopped in reassign_work, line "),
        ("07/deadline", RespondsTwice, "which failed at `src, request = self.origins.pop"),
        ("07/deadline", ForgetsAll, "`self.missing` on leader should have the type `dict[int"),
        ("06/two-choices", DrawsAPair, "lb starts with `up`=('n3',)"),
        (
            "06/two-choices",
            DrawsAPair,
            "pick(Work(number=1, user='users')): DrawsAPair lb can't choose",
        ),
        ("05/manager", NotesDown, "`note` is a method that every node has"),
        ("05/manager", LeavesOne, "pick() should only return a value, but it changes `ends`"),
        ("05/manager", PicksAnEnd, "pick should return a node ID, but it returned (1, 4)"),
        ("05/manager", HasAFactory, "declare it as `seen: type = durable(set())`"),
        ("13/counter", CountsInMemory, "`total` is volatile"),
        ("13/counter", RemembersNothing, "Counter already has a durable field `ups`"),
    ],
)
def test_a_class_that_cannot_be_checked_gets_an_explanation(exercise, answer, sentence):
    # These cases don't need a subprocess, so they run in place, as in a browser.
    verdict = in_place.check_in_place(find_exercise(exercise), answer)
    assert not verdict.ok
    assert sentence in verdict.sentence
    assert "\n" not in verdict.sentence


def test_a_class_that_cannot_be_pickled_gets_a_clear_error():
    numbers = (n for n in range(9))

    def uses_a_generator(self, src, m):
        next(numbers)

    with pytest.raises(ScenarioError, match="cannot be sent to the process"):
        check_exercise("14/acceptor", acceptor_that_accepts(uses_a_generator))


def test_the_first_lines_are_kept_and_the_others_counted():
    printed = FirstLines()
    for number in range(5000):
        printed.write(f"line {number}\n")
    assert printed.shown()[0] == "line 0"
    assert printed.shown()[LINES_MAX:] == ["… and 4,980 more lines"]


def test_an_interrupt_while_the_process_starts_leaves_nothing_running(monkeypatch):
    started = []

    class Interrupted(subprocess.Popen):
        def __init__(self, *arguments, **options):
            super().__init__(*arguments, **options)
            started.append(self)
            os.kill(os.getpid(), signal.SIGINT)
            time.sleep(0.01)  # Python looks for signals between two steps

    monkeypatch.setattr(subprocess, "Popen", Interrupted)
    assert check_exercise("14/acceptor", acceptor_that_accepts(waits)).interrupted
    assert started[0].returncode == -signal.SIGKILL


@pytest.mark.long
def test_a_prestarted_worker_checks_one_answer_and_exits(monkeypatch):
    prestart_worker("12/merge")
    prestart_worker("12/merge")  # starts one process
    (ready,) = subprocess_check._waiting
    with monkeypatch.context() as patch:
        patch.setattr(subprocess_check, "Job", None)  # no other process may be started
        sentence = check_exercise("12/merge", Borrows).sentence
    assert "latest_versions" in sentence
    assert "is part of what this exercise asks you to write" in sentence
    assert ready.popen.returncode is not None
    assert not subprocess_check._waiting


def test_an_interrupt_ends_the_check_and_leaves_nothing_running():
    found = []
    before = set(psutil.Process().children())  # such as a browser's driver

    def interrupt() -> None:
        while not found:
            time.sleep(0.02)
            found.extend(set(psutil.Process().children()) - before)
        os.kill(os.getpid(), signal.SIGINT)

    threading.Thread(target=interrupt, daemon=True).start()
    feedback = check_exercise("14/acceptor", acceptor_that_accepts(waits))
    assert feedback.interrupted
    assert "You stopped the check" in feedback.sentence
    assert not found[0].is_running()


def logs_and_stops(self, src, m):
    logging.getLogger("lab").info("accepting %s", m.value)
    warnings.warn("still testing", stacklevel=1)
    breakpoint()  # noqa: T100 - as a learner's code may


@pytest.mark.long
def test_logging_and_a_breakpoint_change_only_the_printed_output(caplog):
    caplog.set_level(logging.INFO, "lab")
    feedback = check_exercise("14/acceptor", acceptor_that_accepts(logs_and_stops))
    assert "but it has accepted nothing" in feedback.sentence
    for text in ("INFO:lab:accepting Ada", "still testing", "Skipping the breakpoint"):
        assert text in "\n".join(feedback.printed)


def test_an_instance_method_may_replace_a_static_method():
    class AsMethod(ConvergentStore):
        def merge(self, mine, theirs):
            return mine

    class WithoutArguments(ConvergentStore):
        def merge(self):
            return ()

    assert unwritten(find_exercise("12/merge"), AsMethod) == ""
    assert "wrong parameters" in unwritten(find_exercise("12/merge"), WithoutArguments)
