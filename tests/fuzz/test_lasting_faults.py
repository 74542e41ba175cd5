"""Progress under faults that never end, and in quiet runs that nothing repairs by accident."""

import re
from dataclasses import replace

import pytest

from clusterlab import Faults, Message, Model, Node, Timer, deep_search, eventually, volatile
from clusterlab.cli import FAILED
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Link
from clusterlab.fuzz import fuzz_model, run_seed
from clusterlab.fuzz.guided.search import crash_seeds, progress_seeds
from clusterlab.fuzz.guided.seeds import is_chain_seed, lasting_seed
from clusterlab.fuzz.targets import find_models
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.raft import Raft, Snapshots
from clusterlab.protocols.raft.messages import RequestVote
from clusterlab.protocols.raft.production import ProductionRaft

NAMES = ("a", "b", "c", "d", "e")
EVERY_FAULT = ("partial-partition", "one-way-link", "slow-node", "steady-delays")


class Beat(Message):
    pass


class Tick(Timer):
    pass


class Listener(Node):
    """Remembers whom it has heard from between its last two ticks."""

    heard: frozenset[str] = volatile(frozenset())
    recent: frozenset[str] = volatile(frozenset())

    def on_start(self):
        self.on_tick(Tick())

    def on_tick(self, t):
        self.heard = self.recent
        self.recent = frozenset({self.id})
        self.broadcast(Beat(), [name for name in NAMES if name != self.id])
        self.set_timer(Tick(), 200)

    def on_beat(self, src, m):
        self.recent |= {src}


def listeners(goal, *lasting):
    return Model(
        [Listener(name) for name in NAMES],
        properties=eventually("Heard", goal, within_ms=600),
        faults=Faults(failures="none", fault_phase_ms=900, lasting=lasting),
    )


def majority_is_connected(state):
    return len(state.up) >= 3 and all(state.up <= state[name].heard for name in state.up)


def all_are_connected(state):
    return all(len(state[name].heard) == len(NAMES) for name in NAMES)


def test_a_property_sees_a_connected_majority_whatever_fault_lasts():
    model = listeners(majority_is_connected, *EVERY_FAULT)
    report = fuzz_model(model, [lasting_seed(case, case) for case in range(24)])
    assert report.ok
    assert (
        "24 runs (sampled, under a partial partition, a one-way link, a slow node or steady delays)"
    ) in str(report)
    assert f"lasting faults ({', '.join(EVERY_FAULT)})" in report.assumptions


@pytest.mark.long
@pytest.mark.parametrize("fault", ["partial-partition", "one-way-link"])
def test_a_model_must_survive_only_the_faults_that_it_names(fault):
    assert deep_search(listeners(all_are_connected), 4, model_check=False).ok
    report = deep_search(listeners(all_are_connected, fault), 8, model_check=False)
    assert report.property == "Heard"
    assert "one fault lasts: " in report.explanation


def test_an_explanation_names_the_running_nodes_that_it_leaves_out():
    model = listeners(lambda state: f"only {len(state.up)} nodes are up", "partial-partition")
    explanation = run_seed(model, seed=lasting_seed(0, 0)).violation.explanation
    left_out, count = re.search(r"not counting (.*), only (\d) nodes", explanation).groups()
    assert sum(name in left_out.split() for name in NAMES) + int(count) == len(NAMES)


def test_plain_fuzzing_claims_nothing_about_lasting_faults():
    assert "lasting" not in str(fuzz_model(listeners(all_are_connected, "one-way-link"), range(2)))


def test_no_lasting_delay_exceeds_the_bound():
    model = listeners(majority_is_connected, "slow-node", "steady-delays")
    model = replace(model, faults=replace(model.faults, delay_max_ms=20))
    for case in range(4):
        links = run_seed(model, seed=lasting_seed(1, case)).lasting.links
        assert max(link.delay_ms[1] for link in links) <= 20


@pytest.mark.parametrize(
    ("settings", "advice"),
    [
        ({"lasting": "slow-node"}, "Use a tuple"),
        ({"lasting": ("slow",)}, "Use a tuple"),
        ({"lasting": ("one-way-link",), "links": "fifo"}, "a blocked link loses messages"),
        ({"lasting": ("slow-node",), "without": (Link,)}, "rules out Link faults"),
    ],
)
def test_an_impossible_setting_is_refused(settings, advice):
    with pytest.raises(ScenarioError, match=advice):
        Faults(**settings)


def test_a_lasting_fault_needs_a_majority_without_its_victim():
    with pytest.raises(ScenarioError, match="needs at least 3 servers"):
        run_seed(Model([Node("a"), Node("b")], faults=Faults(lasting=("slow-node",))), seed=0)


# --- bugs from real systems ---


class ResendsOneChunk(Snapshots):
    def send_append(self, peer, entries_max):
        transfer = self.transfers.get(peer)
        if entries_max and transfer is not None and self.next_index[peer] <= self.offset:
            self.send_pieces(peer, transfer)
        else:
            super().send_append(peer, entries_max)


class AppendsNoNoOp(Raft):
    def append(self, entries):
        if entries[0].command is not None:
            super().append(entries)


class NeverStepsDown(ProductionRaft):
    def on_quorum_due(self, t):
        pass


class SkipsPreVote(ProductionRaft):
    def campaign(self):
        self.become_candidate()


class ForgetsItsLeader(ProductionRaft):
    def would_vote(self, m):
        request = RequestVote(m.next_term, m.last_log_index, m.last_log_term)
        return m.next_term > self.current_term and self.is_up_to_date(request)


class WaitsForItsSnapshot(ProductionRaft):
    """If it times out with half a snapshot, it neither campaigns nor accepts the rest."""

    def campaign(self):
        if self.arriving is None:
            super().campaign()
        else:
            self.role = "candidate"

    def on_message(self, src, m):
        if self.arriving is None or self.role != "candidate":
            super().on_message(src, m)


class KeepsItsLeases(MultiPaxos):
    def has_lost_quorum(self):
        return False


@pytest.mark.long
@pytest.mark.parametrize(
    ("bug", "violated"),
    [
        ("ResendsOneChunk", "Converges"),
        ("NeverStepsDown", "Converges"),
        ("SkipsPreVote", "ElectionsStop"),
        ("KeepsItsLeases", "CaughtUp"),
        pytest.param("WaitsForItsSnapshot", "Converges", marks=pytest.mark.extra),
        pytest.param("AppendsNoNoOp", "Converges", marks=pytest.mark.extra),
        pytest.param("ForgetsItsLeader", "ElectionsStop", marks=pytest.mark.extra),
    ],
)
def test_a_stall_is_found_and_its_schedule_repeats_it(bug, violated):
    models = find_models(f"{__name__}:{bug}")
    run = fuzz_model(models, progress_seeds(models, 30, 0), until_violation=True).run
    assert run.violation.property == violated
    again = run_seed(models[run.seed % len(models)], seed=run.seed, schedule=run.schedule)
    assert again.violations == run.violations


class LeavesChangeUnfinished(ProductionRaft):
    """A new leader doesn't go on from the joint configuration that it has inherited."""

    def continue_change(self):
        if self.proposed is not None or not self.config.old:
            super().continue_change()


@pytest.mark.long
def test_a_membership_change_that_never_ends_is_found():
    models = find_models(f"{__name__}:LeavesChangeUnfinished", variants=True)
    report = fuzz_model(models, progress_seeds(models, 30, 0, first_seed=1), until_violation=True)
    assert report.property == "MembershipChangeEnds"


def test_debug_names_the_fault_that_lasts(command):
    seed = str(lasting_seed(1, 0))
    output = " ".join(command("debug", f"{__name__}:CUT_OFF", "--seed", seed, code=FAILED).split())
    assert "is cut off from" in output
    assert "The network heals" not in output


CUT_OFF = listeners(all_are_connected, "partial-partition")


@pytest.mark.extra(except_for=["multipaxos"])
@pytest.mark.long
@pytest.mark.parametrize("target", ["raft", "raft-production", "multipaxos"])
def test_a_built_in_protocol_survives_what_it_claims(target):
    models = find_models(target)
    assert not fuzz_model(models, progress_seeds(models, 24, 0)).violations


# --- chains of crashes ---


class Known(Message):
    values: frozenset[str]


class RoundEnds(Timer):
    number: int


class Flooder(Listener):
    """Floods for `rounds` rounds, among heartbeats that it doesn't need."""

    rounds: int
    known: frozenset[str] = volatile(frozenset())
    decision: frozenset[str] | None = volatile(None)

    def on_start(self):
        super().on_start()
        self.known = frozenset({self.id})
        self.on_round_ends(RoundEnds(0))

    def on_known(self, src, m):
        self.known |= m.values

    def on_round_ends(self, t):
        if t.number == self.rounds:
            self.decision = self.known
        else:
            self.broadcast(Known(self.known), [name for name in NAMES if name != self.id])
            self.set_timer(RoundEnds(t.number + 1), 100)


def agree(state):
    decisions = {state[name].decision for name in state.up}
    return len(decisions) == 1 and None not in decisions


@pytest.mark.long
@pytest.mark.parametrize("rounds", [2, 3])
def test_heartbeats_hide_no_bug_that_needs_two_crashes(rounds):
    model = Model(
        [Flooder(name, rounds=rounds) for name in NAMES],
        properties=eventually("Agreement", agree, within_ms=500),
        faults=Faults(
            links="reliable",
            failures="crash-stop",
            crashable=2,
            delay_max_ms=50,
            fault_phase_ms=900,
        ),
    )
    report = fuzz_model(model, filter(is_chain_seed, crash_seeds([model], 20, 0)))
    assert report.ok == (rounds == 3)
