"""The faults of a program's run shrink to a few, which still fail and which the model allows."""

import pytest

from clusterlab import Faults, always, eventually
from clusterlab.core.faults import (
    Heal,
    HoldMessage,
    Isolate,
    Kill,
    Link,
    Partition,
    Pause,
    ReleaseMessage,
    Restart,
    Resume,
)
from clusterlab.fuzz import run_seed, shrink_run
from clusterlab.fuzz.run import runner_for
from clusterlab.fuzz.shrinker.episodes import as_partition, episodes_of, renamed, schedule_of
from clusterlab.fuzz.shrinker.program_faults import ProgramShrinker
from tests.programs.stores import FORGETFUL, Store

SERVERS = ("n1", "n2", "n3")


def links(at_ms, name, **conditions):
    others = [other for other in SERVERS if other != name]
    pairs = [pair for other in others for pair in ((name, other), (other, name))]
    return [(at_ms, Link(*pair, **conditions)) for pair in pairs]


def test_an_episode_is_simultaneous_faults_with_their_repairs():
    parts = [
        [*links(1, "n1", block=True), *links(5, "n1")],
        [(2, Kill("n1")), (7, Restart("n1"))],
        [(2, Kill("n2"))],
        [(3, Pause("n3")), (6, Resume("n3"))],
        [(4, HoldMessage(7)), (8, ReleaseMessage(7))],
        [(9, Isolate("n2")), (11, Heal())],
    ]
    needless = [(0, Heal()), (10, Restart("n3")), (12, Heal())]
    schedule = sorted((entry for part in [*parts, needless] for entry in part), key=lambda e: e[0])
    assert [schedule_of([episode]) for episode in episodes_of(schedule)] == parts


def test_episodes_share_a_repair():
    schedule = [(1, Isolate("n1")), (2, Isolate("n2")), (3, Heal())]
    first, second = episodes_of(schedule)
    assert schedule_of([second]) == schedule[1:]
    assert schedule_of([first, second]) == schedule


def test_blocked_links_become_a_partition_only_if_they_split_the_servers():
    schedule = [*links(1, "n2", block=True), *links(5, "n2")]
    (split,), (one_way,) = episodes_of(schedule), episodes_of(schedule[1:])
    assert schedule_of([as_partition(split, SERVERS)]) == [
        (1, Partition((("n1", "n3"), ("n2",)))),
        (5, Partition((SERVERS,))),
    ]
    assert as_partition(one_way, SERVERS) == one_way


def test_renaming_reaches_every_node_of_a_fault():
    names = {"n1": "n2", "n2": "n1"}
    faults = [Kill("n1", 2), Link("n2", "c1", loss=0.5), Partition((("n1",), ("n2", "n3"))), Heal()]
    assert [renamed(fault, names) for fault in faults] == [
        Kill("n2", 2),
        Link("n1", "c1", loss=0.5),
        Partition((("n2",), ("n1", "n3"))),
        Heal(),
    ]


NOISE = [(50, Pause("n1")), (60, Resume("n1")), (70, Link("c1", "n1", loss=0.1)), (90, Heal())]
CRASH = [(700, Kill("n1")), (710, Restart("n1"))]


@pytest.mark.long
def test_a_shrunk_schedule_fails_in_a_whole_run():
    run, messages = run_seed(FORGETFUL, seed=0, schedule=[*NOISE, *CRASH]), []
    shrunk = shrink_run(FORGETFUL, run, messages.append)
    assert {type(fault) for _, fault in shrunk.schedule} - {Restart} == {Kill}
    assert messages[-1] == f"Kept {len(shrunk.schedule)} of 6 faults."
    again = run_seed(FORGETFUL, seed=0, schedule=shrunk.schedule)
    assert again.violation.property == shrunk.property == "linearizable"
    assert shrink_run(FORGETFUL, run, steps_max=0).schedule == run.schedule


@pytest.mark.long
def test_a_run_that_is_cut_short_is_the_start_of_the_whole_run():
    runner = runner_for(FORGETFUL)
    short, whole = runner.run_until(0, NOISE, 80), runner.run_until(0, NOISE, 200)
    assert (short.duration_ms, short.schedule) == (80, NOISE[:3])
    assert list(short.trace) == list(whole.trace)[: len(short.trace)]


def test_shrinking_crashes_only_servers_that_may_crash():
    both_up = always("BothUp", lambda state: {"n1", "n2"} <= state.up)
    faults = Faults(crashable=["n2"], fault_phase_ms=1_000)
    model = Store.model(2, clients=0, properties=[both_up], faults=faults)
    run = run_seed(model, seed=0, schedule=[(900, Kill("n2"))])
    allowed = ProgramShrinker(model, run, "BothUp", print)._rotations(run.schedule)
    assert list(allowed) == [run.schedule]
    assert shrink_run(model, run).schedule == [(300, Kill("n2"))]


def test_a_liveness_violation_needs_the_whole_run():
    never = eventually("Never", lambda _: False, within_ms=100)
    model = Store.model(1, clients=0, properties=[never], faults=Faults(fault_phase_ms=2_000))
    shrunk = shrink_run(model, run_seed(model, seed=0, schedule=[*NOISE[:2], *CRASH]))
    assert (shrunk.property, shrunk.schedule) == ("Never", [])


@pytest.mark.long
def test_ctrl_c_returns_the_best_run_so_far():
    def interrupt(_):
        raise KeyboardInterrupt

    run = run_seed(FORGETFUL, seed=0, schedule=[*NOISE, *CRASH])
    assert len(shrink_run(FORGETFUL, run, interrupt).schedule) < len(run.schedule)
