"""The Byzantine generals, PBFT and Twins, one rule at a time."""

from dataclasses import replace

import pytest

from clusterlab import Cluster, Deliver, Put, Raft, ScenarioError, Trace, explore
from clusterlab.check.invariants.byzantine import GENERALS_SAFETY
from clusterlab.core.node import Send, Start, step
from clusterlab.experiments.byzantine import check_generals, check_pbft, count_messages
from clusterlab.fuzz import fuzz_model
from clusterlab.fuzz.targets import TARGETS
from clusterlab.protocols.byzantine import (
    PBFT,
    Commit,
    NewView,
    OralGeneral,
    Order,
    PBFTClient,
    Prepare,
    PrePrepare,
    Signed,
    SignedGeneral,
    SignedReport,
    ViewChange,
    with_twins,
)
from clusterlab.protocols.byzantine.attacks import BLUE, RED, with_lying_general
from clusterlab.protocols.byzantine.messages import (
    Certificate,
    Checkpoint,
    StateTransfer,
    Status,
    digest,
)
from clusterlab.protocols.byzantine.signatures import mark_forgeries
from clusterlab.replay.replay import replay
from clusterlab.views.arrangements import arrange
from tests.effort import THOROUGH

PROPOSAL = PrePrepare(0, 1, RED)
VOTE = Prepare(0, 1, digest(RED))
CERTIFICATE = Certificate(Signed("n1", PROPOSAL), (Signed("n2", VOTE), Signed("n3", VOTE)))


def after(*messages, name="n4"):
    """Return a replica of four, and the messages of its last step."""
    node, effects = step(PBFT(name, members=("n1", "n2", "n3", "n4")), Start())
    for src, m in messages:
        node, effects = step(node, Deliver(src, m))
    return node, {effect.msg for effect in effects if isinstance(effect, Send)}


# --- signatures and the generals -----------------------------------------------------------------


def test_a_traitor_can_forward_and_sign_but_not_forge():
    def is_forged(signed):
        return mark_forgeries(PrePrepare(0, 1, signed), ["n1"], {RED}).request.forged

    assert not is_forged(RED)
    assert not is_forged(RED._replace(signer="n1"))
    assert is_forged(BLUE)
    assert is_forged(RED._replace(signer="bob"))


def test_a_traitors_own_signature_does_not_cover_up_a_forgery():
    inner = SignedReport(Signed("commander", Order("retreat")))
    marked = mark_forgeries(SignedReport(Signed("bob", inner)), ["bob"], ())
    assert (marked.received.forged, marked.received.message.received.forged) == (False, True)


@pytest.mark.parametrize(("on_tie", "traitor"), [("retreat", "bob"), ("obey", "commander")])
def test_three_oral_generals_fail_with_either_rule_for_ties(on_tie, traitor):
    assert check_generals(3, traitor, on_tie=on_tie).verdict == "violated"


@pytest.mark.parametrize(("traitor", "states"), [("commander", 729), ("bob", 81)])
def test_four_oral_generals_survive_every_strategy(traitor, states):
    report = check_generals(4, traitor)
    assert (report.verdict, report.states) == ("holds", states)


@pytest.mark.parametrize(("kind", "size"), [(OralGeneral, 7), (SignedGeneral, 4)])
def test_another_round_tolerates_a_second_traitor(kind, size):
    generals = kind.group(size, traitors=2, round_ms=100)
    liars = {n: with_lying_general(generals, g.id, (0, 350))[n] for n, g in enumerate(generals[:2])}
    nodes = [liars.get(n, general) for n, general in enumerate(generals)]
    for seed in range(3):
        cluster = Cluster(nodes, engine="sim", seed=seed)
        cluster.run(400)
        decisions = {cluster.state(general.id)["decision"] for general in generals[2:]}
        assert decisions in ({"attack"}, {"retreat"})


def test_signed_generals_need_synchrony():
    nodes = with_lying_general(SignedGeneral.group(3), "commander")
    assert explore(nodes, properties=GENERALS_SAFETY).property == "LoyalLieutenantsAgree"


# --- PBFT ----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "messages",
    [
        pytest.param([("n2", PROPOSAL)], id="not from the primary"),
        pytest.param([("n2", replace(PROPOSAL, view=1))], id="another view"),
        pytest.param([("n1", replace(PROPOSAL, seq=11))], id="above the window"),
        pytest.param([("n1", replace(PROPOSAL, seq=0))], id="below the window"),
        pytest.param([("n1", PrePrepare(0, 1, RED._replace(forged=True)))], id="forged"),
        pytest.param([("n1", PrePrepare(0, 1, RED._replace(signer="n1")))], id="no client"),
        pytest.param([("n1", PrePrepare(0, 1, BLUE)), ("n1", PROPOSAL)], id="number taken"),
    ],
)
def test_a_backup_does_not_vote_for_an_invalid_pre_prepare(messages):
    assert after(*messages)[1] == set()


def test_a_request_is_executed_only_after_a_quorum_of_matching_commits():
    commit = Commit(0, 1, digest(RED))
    steps = [("n1", PROPOSAL), ("n2", VOTE), ("n2", commit), ("n2", commit)]
    steps += [("n1", Commit(0, 1, digest(BLUE))), ("alice", commit)]
    assert after(*steps)[0].executed == ()
    assert after(*steps, ("n3", commit))[0].executed == (RED,)


def test_one_replica_cannot_force_a_view_change():
    assert after(("n1", ViewChange(7)))[0].view == 0
    assert after(("n1", ViewChange(7)), ("n2", ViewChange(1)))[0].view == 1


def new_view(*certificates, proposals, senders=("n1", "n2", "n3")):
    first, *others = senders
    votes = [Signed(first, ViewChange(1, (), certificates))]
    votes += [Signed(name, ViewChange(1)) for name in others]
    signed = (Signed("n2", PrePrepare(1, seq, r)) for seq, r in enumerate(proposals, 1))
    return "n2", NewView(1, tuple(votes), tuple(signed))


def test_a_new_view_repeats_the_prepared_requests():
    assert after(new_view(CERTIFICATE, proposals=[RED]))[1] == {Prepare(1, 1, digest(RED))}


def forged(signed):
    return signed._replace(forged=True)


@pytest.mark.parametrize(
    "message",
    [
        pytest.param(new_view(CERTIFICATE, proposals=[]), id="drops a request"),
        pytest.param(new_view(CERTIFICATE, proposals=[BLUE]), id="replaces a request"),
        pytest.param(new_view(proposals=[], senders=("n1", "n2", "n2")), id="no quorum"),
        pytest.param(new_view(proposals=[], senders=("n1", "n2", "bob")), id="a client's vote"),
        pytest.param(("n3", new_view(proposals=[])[1]), id="not the new primary"),
        *(
            pytest.param(new_view(CERTIFICATE._replace(**change), proposals=[RED]), id=name)
            for name, change in {
                "too few prepares": {"prepares": CERTIFICATE.prepares[:1] * 2},
                "forged prepares": {"prepares": tuple(map(forged, CERTIFICATE.prepares))},
                "forged pre-prepare": {"pre_prepare": forged(CERTIFICATE.pre_prepare)},
                "a backup's pre-prepare": {"pre_prepare": Signed("n2", PROPOSAL)},
            }.items()
        ),
    ],
)
def test_a_backup_rejects_an_invalid_new_view(message):
    assert after(message)[0].view == 0


def test_the_latest_view_wins_and_gaps_are_filled():
    def prepared(view, request):
        certificate = Certificate(Signed("n1", PrePrepare(view, 2, request)), ())
        return Signed("n1", ViewChange(2, (), (certificate,)))

    carried = after()[0].new_view_pre_prepares(2, [prepared(1, BLUE), prepared(0, RED)])
    assert [signed.message.request for signed in carried] == [None, BLUE]


def test_state_that_does_not_match_its_checkpoint_is_ignored():
    proof = tuple(Signed(name, Checkpoint(1, "abcdef")) for name in ("n1", "n2", "n3"))
    assert after(("n1", StateTransfer(proof, (RED,))))[0].executed == ()


def test_a_replica_that_missed_several_checkpoints_catches_up():
    replicas = PBFT.group(4, checkpoint_every=2)
    cluster = Cluster(replicas, engine="sim", client=PBFTClient.for_servers)
    cluster.kill("n4")
    for value in range(7):
        cluster.put("x", value)
    cluster.restart("n4")
    cluster.kill("n1")
    assert cluster.get("x") == 6
    cluster.run(100)
    assert cluster.state("n4")["executed"] == cluster.state("n2")["executed"]
    assert len(cluster.state("n4")["prepared"]) <= 2


@pytest.mark.long
def test_a_lying_primary_splits_quorums_of_two_but_not_of_three():
    assert check_pbft(4, quorum=2).property == "OneRequestPerNumber"
    report = check_pbft(4, quorum=3)
    assert (report.verdict, report.states) == ("holds", 1_217)


@pytest.mark.parametrize("f", [1, 3])
def test_the_measured_messages_match_the_formulas(f):
    n = 3 * f + 1
    assert count_messages("Raft", f) == (2 * f + 1, 2 + 2 * 2 * f, 4)
    assert count_messages("PBFT", f) == (n, 1 + (n - 1) + (n - 1) ** 2 + n * (n - 1) + n, 5)


@pytest.mark.long
@pytest.mark.parametrize("name", ["oral-generals", "signed-generals", "pbft"])
def test_fuzzing_finds_no_violation(name):
    seeds = range(40 if THOROUGH else 1)
    report = fuzz_model(TARGETS[name].models(), seeds, check_determinism=THOROUGH)
    assert not report.violations, str(report)


# --- twins ---------------------------------------------------------------------------------------


def test_twins_can_have_different_inputs():
    nodes = with_twins(OralGeneral.group(3, on_tie="obey"), "commander", plan="retreat")
    assert explore(nodes, properties=GENERALS_SAFETY, timers=0).property == "LoyalLieutenantsAgree"


def test_twins_keep_their_disks_and_lose_their_memory_in_a_crash():
    cluster = Cluster(with_twins(Raft.group(3), "n1", (["n2"], ["n3"])), engine="sim")
    cluster.run(600)
    disks = cluster.state("n1")["disks"]
    cluster.kill("n1")
    cluster.restart("n1")
    assert cluster.state("n1")["disks"] == disks
    assert any(disk["log"] for disk in disks.values())
    assert [memory["commit_index"] for memory in cluster.state("n1")["memories"].values()] == [0, 0]


def test_a_run_with_twin_primaries_is_safe_and_replays_from_its_file(tmp_path):
    nodes = with_twins(PBFT.group(4), "n1", (["n2", "n3", "alice"], ["n4", "bob"]))
    names = [node.id for node in nodes]
    clients = [
        PBFTClient(name, servers=tuple(names), workload=(Put("x", name),))
        for name in ("alice", "bob")
    ]
    cluster = Cluster(nodes, engine="sim")
    for client in clients:
        cluster.add_client(client)
    cluster.run(700)
    assert len(cluster.history.ok()) == 2
    assert cluster.state("n2")["executed"][0].signer == "alice"
    assert cluster.state("n4")["executed"] == ()
    cluster.trace.save(tmp_path / "run.jsonl")
    assert replay(Trace.load(tmp_path / "run.jsonl"), [*nodes, *clients]).ok


def test_twins_take_the_place_of_their_node_in_the_layout():
    cluster = Cluster(with_twins(Raft.group(3), "n1"), engine="sim")
    assert arrange("auto", cluster.servers, cluster.trace) is None  # one ring, not two tiers


@pytest.mark.parametrize(("name", "sides"), [("n9", None), ("n1", ("n2", "n3")), ("n1", (["n2"],))])
def test_invalid_twins_are_refused(name, sides):
    with pytest.raises(ScenarioError):
        with_twins(Raft.group(3), name, sides)


def test_an_idle_replica_asks_for_a_view_change_that_it_missed():
    wants_view_1 = Status(1, False, 0, 0, frozenset())
    _, (request,) = after(("n1", wants_view_1), name="n2")
    _, repeated = after(("n3", ViewChange(1)), ("n4", ViewChange(1)), ("n2", request), name="n1")
    assert repeated == {ViewChange(1)}
    assert after(("n1", ViewChange(1)), ("n1", wants_view_1), name="n2")[1] == set()
