"""The fuzzer injects the faults that a model allows, and a report names those that it didn't."""

import json
import traceback
from dataclasses import replace
from typing import Any

import pytest

from clusterlab import (
    BaseClient,
    Bounds,
    Faults,
    Get,
    KeyValue,
    Message,
    Model,
    Node,
    Put,
    ReplicaState,
    Timer,
    deep_search,
    durable,
    eventually,
    explore,
    fuzz_model,
    volatile,
)
from clusterlab.core.faults import Kill, Link, Partition, Pause, Restart, Skew
from clusterlab.exercises import FuzzCheck
from clusterlab.fuzz import fuzz, gaps, run_seed
from clusterlab.fuzz.fault_plan import sparing_lone_servers
from clusterlab.fuzz.nemesis import SwarmConfig
from clusterlab.fuzz.run import CustomRunModel, SeedRunner, runner_for
from tests.programs.stores import Store


class Execute(Message):
    serial: int
    operation: Message


class Executed(Message):
    serial: int
    result: object
    is_refused: bool = False


class Server(Node):
    refuses: tuple = ()
    data: dict = durable({})
    latest: dict = durable({})

    def on_execute(self, src, m):
        if m.serial > self.latest.get(src, Executed(0, None)).serial:
            if isinstance(m.operation, self.refuses):
                self.latest[src] = Executed(m.serial, None, is_refused=True)
            elif isinstance(m.operation, Put):
                self.data[m.operation.key] = m.operation.value
                self.latest[src] = Executed(m.serial, None)
            else:
                self.latest[src] = Executed(m.serial, self.data.get(m.operation.key))
        self.send(src, self.latest[src])


class InMemory(Server):
    data: dict = volatile({})


class Caller(BaseClient):
    def make_request(self, serial, operation):
        return Execute(serial, operation)

    def on_executed(self, src, m):
        if m.is_refused:
            self.reject(m.serial, "refused")
        else:
            self.complete(src, m.serial, m.result)


def workload(serial):
    return Put("x", serial) if serial % 4 == 1 else Get("x")


CLIENTS = [Caller("c", servers=("n1",), workload=workload, retry_ms=100, every_ms=80)]
SEEDS = range(16)


QUIET: dict[str, Any] = {"links": "fifo", "failures": "none", "without": (Link, Pause, Skew)}


def store(server=Server, *, size=1, refuses=(), **faults):
    """One server that answers, and idle ones."""
    servers = [server("n1", refuses=refuses), *(Server(f"n{n}") for n in range(2, size + 1))]
    faults = Faults(**{"fault_phase_ms": 1_000, **faults})
    return Model(servers, clients=CLIENTS, spec=KeyValue(), faults=faults)


def not_covered(report):
    lines = (line for line in str(report).splitlines() if line.startswith("Not covered: "))
    return [line.removeprefix("Not covered: ") for line in lines]


def gaps_of(models, seeds=SEEDS):
    return not_covered(fuzz_model(models, seeds, check_determinism=False))


# --- a lone server ---


@pytest.mark.long
@pytest.mark.parametrize("crashable", [None, 1, ["n1"]])
def test_a_lone_server_that_forgets_its_data_fails(crashable):
    report = fuzz_model(store(InMemory, crashable=crashable), SEEDS, until_violation=True)
    assert report.property == "linearizable"
    assert not not_covered(report)


def test_the_shortcut_crashes_a_lone_server_too():
    arguments = {"clients": CLIENTS, "spec": KeyValue(), "fault_phase_ms": 1_000}
    assert fuzz(lambda: [InMemory("n1")], seeds=range(3), **arguments).violation


@pytest.mark.parametrize("limits", [{"crashable": 0}, {"failures": "none"}])
def test_a_lone_server_crashes_only_if_the_model_allows_it(limits):
    report = fuzz_model(store(InMemory, **limits), range(4), check_determinism=False)
    assert report.ok
    assert "crashes" not in " ".join(not_covered(report))


def test_a_lone_servers_clock_drifts_both_ways_within_the_limit():
    runner = runner_for(store(clock_ratio=2))
    schedules = [runner.fault_schedule(seed, ("n1",), ("c",))[1] for seed in SEEDS]
    skews = [fault for schedule in schedules for _, fault in schedule if isinstance(fault, Skew)]
    assert {skew.rate for skew in skews} == {0.5, 2}


def test_a_graded_check_keeps_the_runs_that_it_had_when_a_lone_server_was_spared():
    assert FuzzCheck("runs", store, range(4))(InMemory, print).ok
    with sparing_lone_servers():
        runs = [run_seed(store(InMemory, clock_ratio=2), seed=seed) for seed in range(6)]
    assert [run.events for run in runs] == [238, 248, 276, 204, 208, 201]
    assert fuzz_model(store(InMemory), range(4)).violation


# --- faults that were never injected ---


@pytest.mark.long
@pytest.mark.parametrize(
    "model",
    [
        store(),
        store(size=2),
        store(size=3, crashable=["n2"]),
        store(clock_error_ms=5),
        store(clock_ratio=1.5),
        store(clock_ratio=1, without=(Pause, Partition)),
        store(links="reliable", failures="none"),
        store(**QUIET),
        replace(store(failures="crash-stop"), spec=None),
        Model([Server("n1")]),
    ],
)
def test_a_healthy_test_has_no_gaps(model):
    assert gaps_of(model, range(24)) == []


def test_every_kind_of_fault_is_missed_without_a_fault_phase():
    model = store(size=3, fault_phase_ms=0, restarts="either", corrupted_disks=1)
    duplicates, others = gaps_of(model, [2])  # a seed without degraded links
    assert duplicates == "message duplication, which random runs leave out if disks can be lost."
    assert others == (
        "crashes of n1, n2 or n3; restarts; disk loss; disk corruption; pauses; clock jumps; "
        "clock drift; partitions; message loss; message delays (allowed, but never injected in 1 "
        "run)."
    )


def scripted(*faults, size=2):
    class Runner(SeedRunner):
        def fault_schedule(self, seed, servers, clients):
            return SwarmConfig((), (1, 1)), [(10.0 * n, fault) for n, fault in enumerate(faults)]

    class Scripted(CustomRunModel):
        def runner(self):
            return Runner(self)

    return Scripted(**vars(store(size=size, fault_phase_ms=300)))


@pytest.mark.parametrize(
    ("name", "effective", "ineffective"),
    [
        ("n2", [Kill("n2")], [Kill("n1"), Kill("n2", effects=0)]),  # n2 takes no more steps
        ("pauses", [Pause("n1")], [Kill("n1"), Pause("n1"), Restart("n1")]),
        ("clock jumps", [Skew("n1", 5)], [Skew("n1", 0, 2.0)]),
        ("clock drift", [Skew("n1", 0, 2.0)], [Skew("n1", 5)]),
        ("partitions", [Partition((("n1",), ("n2",)))], [Partition((("n1", "n2"),))]),
        ("partitions", [Link("n1", "c", block=True)], [Link("n1", "c")]),
        ("message loss", [Link("n1", "c", loss=1)], [Link("n1", "n2", loss=1)]),
        ("duplication", [Link("n1", "c", duplicate=1)], [Link("n1", "n2", duplicate=1)]),
    ],
)
def test_a_fault_counts_only_if_it_took_effect(name, effective, ineffective):
    assert name in gaps_of(scripted(*ineffective), [0])[0]
    assert name not in gaps_of(scripted(*effective), [0])[0]


class Saver(Node):
    balance: int = durable(0)


def test_a_disk_is_corrupted_whatever_its_fields_are_called():
    faults = Faults(corrupted_disks=1)
    assert "corrupt_disk" in fuzz_model(Model([Saver("n1")], faults=faults), SEEDS).fault_counts
    assert gaps_of(Model([Saver("n1")], faults=faults)) == []
    assert gaps_of(Model([Node("n1")], faults=faults))[0].startswith("disk corruption (allowed")


def test_a_server_that_no_run_picked_as_crashable_is_named():
    report = fuzz_model(store(size=3, crashable=1), [0], check_determinism=False)
    (crashed,) = {e.node for e in run_seed(store(size=3, crashable=1), seed=0).trace.of("kill")}
    others = " or ".join(name for name in ("n1", "n2", "n3") if name != crashed)
    assert not_covered(report)[0].startswith(f"crashes of {others}")


CRASHABLE_CLIENT = store(crashable=["n1", "c"])
CLIENT_GAP = "crashes of c, because the fuzzer crashes only servers"


@pytest.mark.long
def test_a_crashable_client_is_named_by_every_entry_point(command):
    report = deep_search(CRASHABLE_CLIENT, runs=2, model_check=False)
    assert report.ok
    assert f"Not covered: {CLIENT_GAP}." in report._repr_mimebundle_()["text/plain"]
    arguments = ("check", f"{__name__}:CRASHABLE_CLIENT", "--seeds", "2", "--workers", "1")
    assert f"Not covered: {CLIENT_GAP}." in command(*arguments)
    assert CLIENT_GAP in json.loads(command(*arguments, "--json"))["not_covered"]


@pytest.mark.long
def test_workers_report_the_same_gaps():
    one, two = (fuzz_model(CRASHABLE_CLIENT, range(3), workers=count) for count in (1, 2))
    assert not_covered(one) == not_covered(two) != []


def test_a_deep_search_counts_the_faults_of_its_later_runs(monkeypatch):
    monkeypatch.setattr("clusterlab.fuzz.guided.search.RUN_ROTATION", "r")
    assert "crashes" in gaps_of(scripted(), [0, 1])[0]
    report = deep_search(scripted(size=1), 8, model_check=False)
    assert "crashes" not in not_covered(report)[0]


def test_one_model_does_not_cover_for_another(monkeypatch):
    monkeypatch.setattr(gaps, "SEEDS_PER_MODEL_MIN", 2)
    lines = gaps_of((store(), store(fault_phase_ms=0)), range(4))
    assert any(line.startswith("in model 2 of 2, crashes of n1") for line in lines)
    assert (
        gaps_of((store(), store(), store()), [0])[-1] == "models 2 and 3 of 3, which no seed ran."
    )


# --- operations and tracebacks ---


def test_a_report_says_when_most_operations_failed():
    report = fuzz_model(store(refuses=(Get,), **QUIET), [0])
    total = sum(report.operations.values())
    failed = total - report.operations["ok"]
    assert report.ok
    assert not_covered(report)[0].startswith(f"most operations, because {failed} of {total} (7")


def test_a_report_names_a_kind_of_operation_that_never_succeeded():
    (line,) = gaps_of(store(refuses=(Put,), **QUIET), range(3))
    assert line.startswith("Put operations, because all ")


class Noisy(Store):
    def perform(self, operation):
        try:
            return {}[operation.key]
        except KeyError:
            traceback.print_exc()
        return super().perform(operation)


@pytest.mark.long
def test_a_report_counts_the_runs_with_tracebacks_and_shows_the_first():
    faults = Faults(fault_phase_ms=200, **QUIET)
    report = fuzz_model(Noisy.model(1, clients=1, faults=faults), [3, 4], check_determinism=False)
    assert report.ok
    (gap,) = report.as_json()["not_covered"]
    assert "2 of 2 runs printed a traceback. The first, from n1 in seed 3" in gap
    assert "return {}[operation.key]" in gap
    assert gap.splitlines()[-1].strip().startswith("KeyError: ")
    assert f"Not covered: {gap}\n" in str(report)


def recurse(depth):
    if depth:
        return recurse(depth - 1)
    raise json.JSONDecodeError("first line\nsecond line", "", 0)


def raise_group():
    raise ExceptionGroup("several", [ValueError("inner")])


@pytest.mark.parametrize(
    ("fail", "name"),
    [(lambda: recurse(50), "json.decoder.JSONDecodeError"), (raise_group, "ExceptionGroup")],
)
def test_a_traceback_is_shown_up_to_its_exception(fail, name):
    with pytest.raises(Exception, match=r"first|several") as caught:
        fail()
    printed = "".join(["ERROR: request failed\n", *traceback.format_exception(caught.value), "OK"])
    (found,) = gaps._parse_tracebacks("n1", printed)
    assert found.exception == name
    assert name in found.lines[-1]
    assert len(found.lines) <= gaps.TRACEBACK_LINES_SHOWN


# --- the model checker ---


@pytest.mark.parametrize(
    ("faults", "bounds", "expected"),
    [
        ({}, {}, ["runs with crashes"]),
        ({"crashable": 0}, {}, []),
        ({"links": "reliable", "failures": "none"}, {}, []),
        ({}, {"crashes": 1}, []),
        ({"crashable": ["c"]}, {"crashes": 1}, ["crashes of c, because of clients=0"]),
        (
            {"corrupted_disks": 1},
            {"crashes": 1},
            ["disk corruption, which only the fuzzer injects"],
        ),
        ({}, {"crashes": 1, "ticks": 1}, ["clock skew, which only the fuzzer injects"]),
        ({"clock_ratio": 1}, {"crashes": 1, "ticks": 1}, []),
    ],
)
def test_the_model_checker_names_the_allowed_faults_that_it_never_tries(faults, bounds, expected):
    model = replace(store(**faults), spec=None, bounds=Bounds(clients=0, **bounds))
    report = explore(model, check_determinism=False)
    assert report.ok
    assert [gap for gap in report.not_covered if "exceed" not in gap] == expected


# --- properties that weren't tested ---

BUSY = replace(store(fault_phase_ms=50), properties=eventually("Always", lambda _: True))
NEVER = replace(BUSY, properties=eventually("Never", lambda _: False))


def test_a_report_says_how_many_seeds_checked_liveness(command):
    def report(model, seeds):
        return str(fuzz_model(model, seeds, check_determinism=False))

    assert report(NEVER, [-3]).startswith(
        "Safety HELD in 1 run (sampled). "
        "Assumptions: fair-loss links, crash-recovery, asynchronous.\n"
        "Progress wasn't checked, because this search never waited for it.\n"
        "Not covered: the liveness property Never, which no run checked."
    )
    assert "didn't check liveness (Never)" in command("debug", f"{__name__}:NEVER", "--seed", "-3")
    mixed = report((BUSY, NEVER), [-3, 0])
    assert mixed.startswith("Safety HELD in 2 runs (sampled).")
    assert "Progress: no stall in 1 run (sampled). That is no proof." in mixed
    assert "liveness property Never" in mixed
    assert "liveness property" not in report(BUSY, [-3, 0])
    assert "Assumptions: partially synchronous, and otherwise the same.\n" in report(BUSY, [0])
    assert "the model has no liveness property" in report(store(fault_phase_ms=50), [-3])


@pytest.mark.parametrize("role", ["leading", "leader"])
def test_roles_are_listed_if_none_is_leader(role):
    class Replica(Server):
        def replica_state(self):
            return ReplicaState(role, 1)

    found = gaps_of(store(Replica, fault_phase_ms=50), [0])
    assert any(f"never returned the role 'leader', only '{role}'" in gap for gap in found) == (
        role != "leader"
    )


def test_a_headline_says_that_properties_held_only_if_some_did():
    model = replace(BUSY, properties=(), spec=None, bounds=Bounds(clients=0))
    fuzzed = fuzz_model(model, [0], check_determinism=False)
    assert fuzzed.ok
    assert str(fuzzed).startswith(
        "No handler failed in 1 run (sampled), but the model has no safety"
    )
    interrupted = replace(fuzzed, interrupted=True, _has_safety_property=True)
    assert str(interrupted).startswith("INTERRUPTED before the end of the search.\nSafety HELD")

    explored = explore(replace(model, properties=BUSY.properties), check_determinism=False)
    assert explored.ok
    assert str(explored).startswith(
        "No handler failed, but this bounded model has no safety property. "
        "Assumptions: fair-loss links, no crashes, asynchronous.\n"
        "Progress wasn't checked, because this search never waited for it."
    )
    assert str(replace(explored, determinism_problems=("random",))).startswith("UNRELIABLE")


@pytest.mark.parametrize(("limit", "end"), [(0, "fires"), (1, "fires more than once")])
def test_the_budget_of_one_timer_is_described_in_words(limit, end):
    class Chime(Timer):
        pass

    class Bell(Node):
        rings: int = volatile(0)

        def on_start(self):
            self.set_timer(Chime(), 10)

        def on_chime(self, t):
            self.rings += 1
            self.set_timer(t, 10)

    report = explore([Bell("n1")], timers={"Chime": limit}, check_determinism=False)
    assert f"runs in which the timer Chime {end}" in report.not_covered


@pytest.mark.long
def test_a_built_in_check_says_that_no_disk_was_lost(command):
    gap = "Not covered: lost disks, because every server restarts with its disk."
    assert gap in command("check", "raft", "--seeds", "1")
    assert gap not in command("check", "bully", "--seeds", "1")
