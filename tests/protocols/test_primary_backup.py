"""Primary-backup replication: its guarantees, split brain, and the witness that prevents it."""

from typing import Any

import pytest

from clusterlab import Network
from clusterlab.core.spec import Add, Put
from clusterlab.experiments.bounded_model import BoundedModel
from clusterlab.experiments.split_brain.models import pair_alone, pair_with_a_witness
from clusterlab.protocols.client import Refused, Reply, Request
from clusterlab.protocols.primary_backup import (
    PRIMARY,
    Claim,
    Deposed,
    Granted,
    PartnerSilent,
    PrimaryBackup,
    Record,
    Replicate,
    ReplicateAck,
    Vouch,
    Vouched,
    Witness,
    Witnessed,
)
from clusterlab.sim import Simulation
from tests.protocols.bench import Bench

# --- the pair alone ---


@pytest.mark.parametrize("world", [pair_alone, pair_with_a_witness])
def test_split_brain_is_possible_unless_there_is_a_witness(world: Any) -> None:
    small: BoundedModel = world()
    report = small.explore()
    assert small.is_as_expected(report), report


@pytest.mark.parametrize("victim", ["n1", "n2"])
@pytest.mark.parametrize("dies_ms", [20, 400])
def test_a_restarted_server_lets_its_partner_take_over_first(victim: str, dies_ms: int) -> None:
    for away_ms in range(1, 300, 23):
        cluster = Simulation(PrimaryBackup.pair(), network=Network(delay_ms=(3, 3)))
        cluster.run(dies_ms)
        cluster.kill(victim)
        cluster.run(away_ms)
        cluster.restart(victim)
        cluster.run(800)
        epochs = [event.data["data"] for event in cluster.trace.events if event.kind == "note"]
        assert len(epochs) == len(set(epochs)), f"{away_ms} ms away: {epochs}"


def test_the_lower_id_wins_between_two_primaries_of_one_epoch() -> None:
    """Both took over at the same time. When they make contact, the one with the lower ID stays."""
    one, two = (Bench(node).fire(PartnerSilent()) for node in PrimaryBackup.pair())
    assert one.node.role == two.node.role == PRIMARY
    assert two.receive("n1", Replicate(1, 0, (Record(1),))).node.role == "backup"
    assert one.receive("n2", Replicate(1, 0, (Record(1),))).node.role == PRIMARY


def test_a_duplicate_request_is_executed_once() -> None:
    primary = Bench(PrimaryBackup.pair()[0]).fire(PartnerSilent())
    assert primary.receive("c", Request(1, Add(1))).only(Refused).serial == 1
    again = Request(1, Put("x", 1))
    assert primary.receive("c", again).only(Reply).serial == 1
    length = len(primary.node.log)
    assert primary.receive("c", again).only(Reply).serial == 1
    assert len(primary.node.log) == length


# --- with a witness ---


def test_a_primary_uses_the_witness_only_while_its_backup_is_unreachable() -> None:
    primary = Bench(Witnessed.with_witness()[0]).receive("w", Granted(1))
    assert primary.only(Vouch) == Vouch(1, 1)
    primary.receive("n2", ReplicateAck(1, 1)).receive("c", Request(1, Put("x", 1)))
    assert primary.sent(Vouch) == []
    assert primary.receive("n2", ReplicateAck(1, 2)).only(Reply).serial == 1
    primary.fire(PartnerSilent())
    assert primary.only(Vouch) == Vouch(1, 2)


def test_a_witness_grants_an_epoch_once_and_never_to_an_outdated_log() -> None:
    witness = Bench(Witness("w"))
    assert witness.receive("n1", Claim(1, 0, 0)).only(Granted).epoch == 1
    assert witness.receive("n2", Claim(1, 0, 0)).only(Deposed).epoch == 1
    assert witness.receive("n1", Vouch(1, 3)).only(Vouched).length == 3
    assert witness.receive("n2", Claim(2, 1, 2)).sent(Granted) == []
    assert witness.receive("n2", Claim(2, 0, 9)).sent(Granted) == [], "longer, and of older epochs"
    assert witness.restart().receive("n2", Claim(2, 1, 3)).only(Granted).epoch == 2
    assert witness.receive("n1", Vouch(1, 4)).only(Deposed).epoch == 2
    assert witness.node.length == 3


def test_a_restarted_backup_keeps_the_records_that_it_confirmed() -> None:
    """A delayed message must not replace the log. Model checking found this bug in 13 steps."""
    first = Replicate(1, 0, (Record(1),))
    backup = Bench(Witnessed.with_witness()[1])
    backup.receive("n1", first, Replicate(1, 1, (Record(1, "c", 1, Put("x", 1)),)))
    assert backup.only(ReplicateAck).length == 2
    assert len(backup.restart().receive("n1", first).node.log) == 2
