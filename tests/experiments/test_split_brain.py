"""Split brain causes damage without fencing, and none with it."""

from clusterlab.core.spec import Put
from clusterlab.experiments.split_brain.damage import Damage, divergent_keys
from clusterlab.experiments.split_brain.disk import (
    SharedDiskRun,
    SplitBrainSharedStorage,
    SplitBrainStonith,
)
from clusterlab.protocols.records import Record


def test_power_off_kills_the_node_and_then_notifies_the_switch() -> None:
    outcome = SplitBrainStonith().run(seed=2)
    (killed,) = [event for event in outcome.trace.of("kill") if event.node == "n1"]
    records = [
        event
        for event in outcome.trace.of("send")
        if event.node == "pdu" and type(event.data["msg"]).__name__ == "SwitchedOff"
    ]
    assert records
    assert records[0].seq > killed.seq


def test_a_round_robin_client_writes_to_both_sides() -> None:
    outcome = SplitBrainSharedStorage().run(seed=1)
    cut = outcome.trace.of("link")[0].at_ms
    answered = {
        event.data["src"]
        for event in outcome.trace.of("deliver")
        if event.node == "c3"
        and event.at_ms > cut + 500
        and type(event.data["msg"]).__name__ == "Reply"
    }
    assert answered == {"n1", "n2"}
    assert issubclass(SplitBrainSharedStorage, SharedDiskRun)


def test_damage_is_described_in_a_sentence() -> None:
    assert Damage().none
    assert str(Damage()) == (
        "no key differed between the sides; no acknowledged write is lost; no record is corrupted."
    )
    records = str(Damage(divergent=("x", "y"), corrupted=(3,)))
    assert records.startswith("2 keys differed between the sides (x, y); no ")
    assert records.endswith("; 1 record is corrupted.")


def test_a_lagging_log_has_not_diverged() -> None:
    one, two = Record(1, "c", 1, Put("x", 1)), Record(1, "c", 2, Put("y", 2))
    other = Record(2, "d", 1, Put("y", 3))
    assert divergent_keys((one,), (one, two)) == ()
    assert divergent_keys((one, two), (one, other)) == ("y",)
