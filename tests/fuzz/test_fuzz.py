"""The fuzzer: seeds, parallel workers, property monitoring and fault generation."""

import multiprocessing
import signal
import subprocess
import sys
from collections import Counter
from functools import partial
from random import Random

import pytest

from clusterlab import KeyValue, Raft
from clusterlab.check.invariants import raft as raft_invariants
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import Ghost, always, always_step, eventually, sometimes
from clusterlab.core.errors import ScenarioError, UnknownName
from clusterlab.core.faults import Kill, Partition, Restart, Skew, check_fault
from clusterlab.core.node import Message, Node, NodeId, Timer, durable, volatile
from clusterlab.fuzz.builtin_models.workloads import store_clients
from clusterlab.fuzz.fuzzer import fuzz, fuzz_model, run_seed
from clusterlab.fuzz.nemesis import SwarmConfig, heal_all
from clusterlab.fuzz.parallel import deserialize, serialize
from clusterlab.fuzz.run import runner_for
from clusterlab.fuzz.targets import TARGETS
from clusterlab.sim import Simulation


class Tick(Timer):
    pass


class Beat(Message):
    number: int


class Heartbeater(Node):
    """Sends beats to a friend; counts its own on disk, and those of the friend in memory."""

    friend: NodeId

    beats: int = durable(0)
    heard: int = volatile(0)

    def on_start(self) -> None:
        self.set_timer(Tick(), 20)

    def on_tick(self, t: Tick) -> None:
        self.beats += 1
        self.note("beat", self.beats)
        self.send(self.friend, Beat(self.beats))
        self.set_timer(Tick(), 20)

    def on_beat(self, src: NodeId, m: Beat) -> None:
        self.heard = m.number


def heartbeaters() -> list[Node]:
    return [Heartbeater("a", friend="b"), Heartbeater("b", friend="a")]


def run_heartbeaters(properties=(), schedule=None, **faults):
    model = Model(heartbeaters, properties=properties, faults=Faults(**faults))
    return run_seed(model, seed=1, schedule=schedule)


@pytest.mark.long
@pytest.mark.extra(except_for=["paxos-60"])
@pytest.mark.parametrize(("name", "seeds"), [("raft", 8), ("paxos", 60)])
def test_a_correct_protocol_satisfies_its_properties_under_faults(name, seeds):
    report = fuzz_model(TARGETS[name].models(), range(seeds))
    assert report.ok, str(report)
    assert report.seeds == seeds
    assert report.operations["ok"] > 5 * seeds
    for kind in ("kill", "restart", "pause", "resume", "partition", "isolate", "link", "skew"):
        assert report.fault_counts[kind], kind
    for health in ("lost", "partition", "isolated", "blocked", "dead", "duplicated", "reordered"):
        assert report.fault_counts[f"message {health}"], health


def test_a_handler_that_raises_is_a_violation_with_its_seed():
    class Fragile(Heartbeater):
        def on_beat(self, src, m):
            raise RuntimeError("disk full")

    report = fuzz(lambda: [Fragile("a", friend="b"), Heartbeater("b", friend="a")], seeds=(7,))
    assert report.property == "every handler succeeds"
    assert report.seed == 7
    assert "raised RuntimeError (disk full) while handling Beat(number=" in report.explanation
    assert report.trace.of("error")


# --- a seed is a run --------------------------------------------------------------------------


@pytest.mark.long
def test_a_seed_reproduces_with_its_own_schedule_and_differs_without_faults():
    model = Model(partial(Raft.group, 3), clients=store_clients, spec=KeyValue())
    seeded = partial(run_seed, model, seed=3)
    first, second = seeded(), seeded()
    assert first.trace.digest() == second.trace.digest()
    assert seeded(schedule=first.schedule).trace.digest() == first.trace.digest()
    quiet = seeded(schedule=[])
    assert quiet.ok
    assert not quiet.schedule
    assert set(quiet.fault_counts) <= {"heal"}
    assert quiet.history.ok()


@pytest.mark.long
def test_parallel_workers_give_the_same_report_as_one_process():
    models = TARGETS["paxos"].models()
    one, two = (fuzz_model(models, range(12), workers=n) for n in (1, 2))
    assert "2 workers used " in str(two)
    assert sum(two.seeds_by_worker.values()) == 12
    for report in (one, two):
        report.seconds, report.cpu_s, report.seeds_by_worker = 0.0, 0.0, {}
    assert str(one) == str(two)
    assert one.as_json() == two.as_json()
    assert multiprocessing.active_children() == []


PARENT_THAT_EXITS = """
import itertools, os, signal
from clusterlab.fuzz.parallel import local_workers
from clusterlab.fuzz.targets import TARGETS
with local_workers(TARGETS["bully"].models(), 2) as run_all:
    for _ in run_all(itertools.count()):
        os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.mark.long
def test_workers_exit_with_their_parent():
    died = subprocess.run(
        [sys.executable, "-c", PARENT_THAT_EXITS], check=False, capture_output=True, timeout=60
    )
    assert died.returncode == -signal.SIGKILL, died.stderr.decode()
    # Both pipes are closed by now, so no process can still write.


def test_locally_defined_code_can_be_sent_to_workers():
    class LocalClass(Heartbeater):
        """A class that cannot be imported, since it is made in a function."""

    bounded = always("Few", lambda state: all(node.beats < 5 for node in state.nodes))
    model = Model(
        lambda: [LocalClass("a", friend="b"), LocalClass("b", friend="a")], properties=(bounded,)
    )
    (there,) = deserialize(serialize([model]))
    assert runner_for(there).run(1).violations == runner_for(model).run(1).violations != []
    (there,) = deserialize(
        serialize([Model(heartbeaters, properties=(raft_invariants.LEADER_ELECTED,))])
    )
    assert there.properties[0] is raft_invariants.LEADER_ELECTED, "by its name in the module"
    generator = (n for n in ())
    with pytest.raises(ScenarioError, match="can't be sent to another process"):
        serialize([Model(lambda: [generator])])


@pytest.mark.long
def test_an_error_in_a_worker_propagates():
    large = Beat("x" * 200_000)  # more than a pipe holds, which must not block the shutdown
    with pytest.raises(ScenarioError, match="no node 'z'"):
        fuzz(heartbeaters, seeds=range(9), invoke=[("z", large)], workers=2)
    assert multiprocessing.active_children() == []


@pytest.mark.long
def test_an_interrupt_keeps_partial_results_and_stops_the_workers(monkeypatch):
    monkeypatch.setattr("clusterlab.check.search.report.PROGRESS_INTERVAL_S", 0.0)

    def press_ctrl_c(progress):
        if progress.seeds == 4:
            raise KeyboardInterrupt

    for workers in (1, 2):
        report = fuzz_model(
            TARGETS["paxos"].models(), range(1_000), workers=workers, progress=press_ctrl_c
        )
        assert report.interrupted
        assert not report.ok
        assert report.seeds == 4
        assert "INTERRUPTED after 4 of 1,000" in str(report)
        assert multiprocessing.active_children() == []


def test_until_violation_stops_at_the_first_failing_seed():
    never = always("Never", lambda world: False)
    report = fuzz(heartbeaters, seeds=range(5, 50), properties=never, until_violation=True)
    assert (report.seeds, report.failed_seeds) == (1, [5])


# --- properties -------------------------------------------------------------------------------


def test_a_property_sees_only_the_durable_state_of_a_crashed_node():
    seen = []

    def look(state):
        seen.append((sorted(state.up), state["a"].beats, state["a"].heard))
        return True

    schedule = [(90, Kill("a")), (200, Restart("a"))]
    run_heartbeaters(
        properties=always("Looks", look),
        schedule=schedule,
        fault_phase_ms=300,
    )
    assert (["a", "b"], 4, 3) in seen
    assert (["b"], 4, 0) in seen  # dead: the disk remembers, the memory is gone
    assert (["a", "b"], 4, 0) in seen  # restarted


def test_a_property_is_reevaluated_when_its_fields_change():
    evaluations = Counter()

    def count(state):
        evaluations["beats"] += 1
        return all(node.beats >= 0 for node in state.nodes)

    run = run_heartbeaters(properties=always("Counts", count, reads=("beats",)), schedule=[])
    beats = len(run.trace.notes("beat"))
    assert evaluations["beats"] == beats + 1  # one more for the call at the beginning


def test_reading_an_undeclared_field_is_an_error():
    peeking = always("Peeks", lambda state: state["a"].heard >= 0, reads=("beats",))
    with pytest.raises(ScenarioError, match=r"reads a\.heard.*Add 'heard' to `reads`"):
        run_heartbeaters(properties=peeking)


HIGHEST_BEAT = Ghost(
    0, lambda ghost, node, name, data: max(ghost, data) if name == "beat" else ghost
)


@pytest.mark.parametrize(
    ("broken", "explanation", "at_ms"),
    [
        (
            always("Noted", lambda state: state.ghost < 6, ghost=HIGHEST_BEAT),
            "world.ghost = 6",
            120,
        ),
        (
            always_step("Step", lambda old, new: (old.beats, new.beats) != (2, 3)),
            "a: beats 2 -> 3",
            60,
        ),
        (
            always("Mail", lambda w: not w.messages, messages=("Beat",)),
            "state.messages = [a -> b Beat(number=1)]",
            20,
        ),
    ],
    ids=str,
)
def test_properties_can_inspect_notes_steps_and_messages(broken, explanation, at_ms):
    (violation,) = run_heartbeaters(properties=broken, schedule=[]).violations
    assert violation == (broken.name, explanation, at_ms)


@pytest.mark.parametrize("across", [True, False])
def test_a_crash_counts_as_a_step_with_across_crashes(across):
    kept = always_step("Kept", lambda old, new: new.heard >= old.heard, across_crashes=across)
    run = run_heartbeaters(properties=kept, schedule=[(100, Kill("a"))])
    assert run.ok is not across


def test_a_mid_step_crash_keeps_the_saved_state():
    def beats_noted(effects):
        schedule = [(50, Kill("a", effects)), (90, Restart("a"))]
        run = run_heartbeaters(schedule=schedule)
        return [note.data["data"] for note in run.trace.notes("beat") if note.node == "a"][:4]

    # It crashes in the step of its third beat, which is saved and noted but not sent.
    assert beats_noted(0) == [1, 2, 3, 4]
    assert beats_noted(1) == [1, 2, 4, 5]
    assert beats_noted(2) == [1, 2, 3, 4]


def test_an_unmet_liveness_property_is_a_violation_after_the_faults_stop():
    liveness = eventually("Rich", lambda state: state["a"].beats > 10_000, within_ms=700)
    run = run_heartbeaters(properties=liveness, fault_phase_ms=500)
    (violation,) = run.violations
    assert violation.property == "Rich"
    assert violation.at_ms >= 1_200
    assert violation.explanation.startswith("700 ms after the faults stopped, a.beats = ")


def test_recovery_heals_partitions_and_restarts_or_resumes_nodes():
    liveness = eventually(
        "AllHear", lambda state: len(state.up) == 2 and all(n.heard > 20 for n in state.nodes)
    )
    schedule = [(10, Partition((("a",), ("b",)))), (100, Kill("a")), (200, Kill("b", 0))]
    run = run_heartbeaters(properties=liveness, schedule=schedule, fault_phase_ms=300)
    assert run.ok, run.violations
    assert 300 < run.reached["AllHear"] < 2_000


def test_spare_servers_stay_down_in_some_seeds():
    all_up = eventually("AllUp", lambda state: len(state.up) == 3, within_ms=100)
    report = fuzz(
        partial(Raft.group, 3), seeds=range(8), properties=all_up, fault_phase_ms=0, spare=1
    )
    assert 0 < report.reached["AllUp"] < 8


def test_a_condition_that_no_seed_reaches_makes_the_check_vacuous():
    unreachable = sometimes("rich", lambda state: state["a"].beats > 10_000)
    beaten = sometimes("beaten", lambda state: state["a"].beats > 3, reads=("beats",))
    report = fuzz(
        heartbeaters, seeds=range(3), properties=[unreachable, beaten], fault_phase_ms=200
    )
    assert not report.ok
    assert report.unreached == ("rich",)
    assert report.reached == {"beaten": 3}
    assert str(report).startswith(
        "VACUOUS: nothing was violated, but these conditions were never reached"
    )


def test_determinism_problems_of_any_model_are_in_the_report():
    class IteratesOverSet(Heartbeater):
        friends: set[str] = volatile({"b", "c", "d"})

        def on_tick(self, t):
            super().on_tick(t)
            self.note("first", next(iter(self.friends)))

    models = [
        Model([first("a", friend="b"), Heartbeater("b", friend="a")])
        for first in (Heartbeater, IteratesOverSet)
    ]
    report = fuzz_model(models, seeds=(0, 1))
    assert not report.ok
    assert (
        "IteratesOverSet.on_tick depends on the iteration order of a set"
        in report.determinism_problems[0]
    )


@pytest.mark.parametrize(
    ("options", "sentence"),
    [
        ({"seeds": ()}, "no seeds to run"),
        ({"seeds": (1,), "workers": 0}, "at least 1 worker"),
        ({"seeds": (1,), "fault_phase_ms": -1}, "fault_phase_ms=-1 is negative"),
        ({"seeds": (1,), "spare": -1}, "tolerated_failures"),
        (
            {"seeds": (1,), "properties": always("LocalClass", lambda world: None)},
            "LocalClass returned None",
        ),
        (
            {"seeds": (1,), "properties": always("LocalClass", lambda w: w["a"].x)},
            "LocalClass raised Attribute",
        ),
        ({"seeds": (1,), "invoke": [("z", Beat(1))]}, "no node 'z'"),
    ],
)
def test_an_invalid_setup_gets_a_clear_error(options, sentence):
    with pytest.raises(ScenarioError, match=sentence):
        fuzz(heartbeaters, **options)


def test_a_schedule_with_an_unknown_node_is_rejected():
    with pytest.raises(UnknownName, match="no node 'x'"):
        run_heartbeaters(schedule=[(1, Kill("x"))])


def test_a_swarm_generates_valid_faults_and_omits_some_types():
    servers, clients = ("n1", "n2", "n3"), ("c1", "c2")
    kinds = []
    for seed in range(60):
        random = Random(seed)
        swarm = SwarmConfig.draw(random)
        schedule = swarm.schedule(random, servers, clients, until_ms=2_000)
        assert [at for at, _ in schedule] == sorted(at for at, _ in schedule)
        for _, fault in schedule:
            check_fault(fault, servers, clients)
        assert all(fault.affected_node not in clients for _, fault in schedule)
        kinds.append(frozenset(fault.kind for _, fault in schedule))
    for kind in ("kill", "pause", "partition", "isolate", "skew"):
        assert 5 < sum(kind in some for some in kinds) < 55, kind


def test_degraded_links_are_reapplied_after_a_heal():
    swarm = SwarmConfig(("partition",), (50, 100), loss=0.3)
    schedule = swarm.schedule(Random(1), ("n1", "n2", "n3"), until_ms=1_000)
    kinds = [fault.kind for _, fault in schedule]
    assert kinds.count("heal") > 0
    assert kinds.count("link") == 6 * (1 + kinds.count("heal"))


def test_heal_all_resets_the_clocks():
    sim = Simulation(heartbeaters())
    sim.apply(Skew("a", offset_ms=500, rate=2.0))
    heal_all(sim)
    heal_all(sim)
    assert [event.data["rate"] for event in sim.trace.of("skew")] == [2.0, 1.0]
