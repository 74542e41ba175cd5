from typing import Any

import pytest

from clusterlab import WORLD, Link, Trace
from clusterlab.core.values import Splice
from clusterlab.views import state as state_module
from clusterlab.views.state import State, describe_state
from tests.views.conftest import FIVE, Alarm, Hello, TraceBuilder


def of(builder: TraceBuilder) -> State:
    return State.of(builder.trace)


def test_a_node_keeps_its_last_status_until_it_crashes(builder: TraceBuilder) -> None:
    def node(kind: str, **data: Any) -> Any:
        builder.add("n1", kind, **data)
        return of(builder).nodes["n1"]

    builder.set_state("n1", "leader", 3, "busy")
    seen = node("set_timer", timer=Alarm(), after_ms=100.0)
    assert (seen.role, seen.epoch, seen.label, seen.health) == ("leader", 3, "busy", "up")
    assert node("pause").health == "paused"
    assert node("resume").health == "up"
    node("pause")
    seen = node("kill", effects=None)
    assert (seen.role, seen.health, seen.longest_timer()) == (None, "dead", None)
    seen = node("restart", disk="keep")
    assert (seen.role, seen.health, seen.timers) == (None, "up", {})
    assert node("error", error="x").health == "dead"


def test_the_disk_state_follows_writes_and_faults(builder: TraceBuilder) -> None:
    def disk(kind: str, **data: Any) -> str:
        builder.add("n1", kind, **data)
        again = State(FIVE).add_all(of(builder).base())
        assert again.nodes["n1"].disk in (of(builder).nodes["n1"].disk, ""), (
            "the base tells it again"
        )
        return of(builder).nodes["n1"].disk

    assert disk("save", values={"term": 1}) == "saved"
    assert disk("disk_lies", lies=True) == "lies"
    assert disk("save", values={"term": 2}) == "lies"
    assert disk("kill", effects=None) == "forgot"
    assert disk("restart", disk="keep") == "forgot"
    assert disk("save", values={"term": 2}) == "saved"
    assert disk("corrupt_disk", field="log", item=-1) == "damaged"
    assert disk("save", values={"term": 3}) == "damaged", "of another field"
    assert disk("save", values={"log": Splice(1, ("b",))}) == "damaged", "behind it"
    assert disk("save", values={"log": Splice(0, ("b",))}) == "saved"
    assert disk("restart", disk="lose") == "lost"


def test_heal_undoes_partition_isolation_and_links(builder: TraceBuilder) -> None:
    builder.add(None, "partition", groups=(("n1",), ("n2", "n3", "n4", "n5")))
    builder.add("n1", "isolate")
    builder.add(None, "link", **Link("n1", "n2", block=True).data())
    state = of(builder)
    assert state.groups
    assert state.nodes["n1"].isolated
    assert list(state.links) == [("n1", "n2")]
    builder.add(None, "heal")
    for fault in ({"loss": 0.5}, {}):  # a link without a fault isn't listed as faulty
        builder.add(None, "link", **Link("n1", "n2", **fault).data())
    state = of(builder)
    assert (state.groups, state.nodes["n1"].isolated, state.links) == ((), None, {})


def test_messages_are_in_flight_until_delivered_or_dropped(builder: TraceBuilder) -> None:
    first, second = builder.send("n1", "n2", Hello()), builder.send("n1", "n3", Hello())
    copy = builder.add("n1", "duplicate", cause=second, dst="n3", msg=Hello(), delay_ms=3.0)
    builder.send("n1", WORLD, Hello())
    assert list(of(builder).flights) == [first, second, copy]
    builder.deliver(first)
    builder.drop(second, "lost")
    assert list(of(builder).flights) == [copy]


def test_a_message_that_is_never_delivered_or_dropped_is_eventually_forgotten(
    builder: TraceBuilder, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(state_module, "FLIGHTS_LIMIT", 3)
    sent = [builder.send("n1", "n2", Hello()) for _ in range(5)]
    assert list(of(builder).flights) == sent[-3:]


def test_the_longest_timer_uses_its_owners_clock(builder: TraceBuilder) -> None:
    builder.at(10).add("n1", "skew", offset_ms=0, rate=2.0)
    builder.add("n1", "set_timer", timer=Alarm(), after_ms=100.0)
    builder.add("n1", "set_timer", timer=Hello("short"), after_ms=5.0)
    assert of(builder).nodes["n1"].longest_timer() == (10, 60)
    builder.add("n1", "cancel_timer", timer=Alarm())
    assert of(builder).nodes["n1"].longest_timer() == (10, 12.5)
    builder.add("n1", "fire", timer=Hello("short"))
    assert of(builder).nodes["n1"].longest_timer() is None


def test_an_unlisted_node_is_a_client_if_the_servers_are_known() -> None:
    builder = TraceBuilder(("n1", "n2"))
    builder.add("visitor", "start")
    assert of(builder).clients == ["visitor"]
    for name, role in (("n1", "b"), ("n2", "a"), ("visitor", "client"), ("n1", "b")):
        builder.set_state(name, role)
    assert of(builder).roles == ["b", "a"]
    by_hand = Trace()
    by_hand.append(0, "a", "send", {"dst": "b", "msg": "hello"})
    by_hand.append(1, "b", "deliver", {"src": "a", "msg": "hello"}, cause=0)
    assert State.of(by_hand).servers == ["a", "b"]


def test_the_base_events_rebuild_the_state() -> None:
    builder = TraceBuilder(clients=("c1",))
    builder.at(5).set_state("n1", "leader", 2)
    builder.add("n1", "set_timer", timer=Alarm(), after_ms=50.0)
    builder.add("n2", "kill", effects=None)
    builder.add("n3", "pause")
    builder.add("n4", "isolate")
    builder.add("n5", "skew", offset_ms=0, rate=1.5)
    builder.add(None, "partition", groups=(("n1",), ("n2", "n3", "n4", "n5")))
    builder.add(None, "link", **Link("n1", "n2", block=True).data())
    builder.add("c1", "invoke", operation=Hello())
    builder.deliver(builder.send("n1", "n3", Hello("gone")))
    builder.send("n1", "n3", Hello("flying"))
    whole = of(builder)
    base = whole.base()
    assert len(base) < len(builder.events)
    assert [event.seq for event in base] == sorted({event.seq for event in base})
    again = State(FIVE, ("c1",)).add_all(base)
    assert snapshot_of(again) == snapshot_of(whole)


def snapshot_of(state: State) -> Any:
    nodes = [
        (n.name, n.health, n.role, n.isolated, n.longest_timer(), n.operation)
        for n in state.nodes.values()
    ]
    return nodes, state.flights, state.links, state.groups, describe_state(state)


@pytest.mark.parametrize(
    ("roles", "words"),
    [
        ("", "."),
        ("n1:helper n2:helper n3:guard", ": 2 helpers, 1 guard."),
        ("n1:joined n2:joined n3:inside n4:inside", ": 2 joined, 2 inside."),
        ("n2:leader", ": n2 is the leader in epoch 3."),
        ("n2:leader n2:other", ": there is no leader."),
    ],
)
def test_the_summary_names_the_leader(builder: TraceBuilder, roles: str, words: str) -> None:
    for shown in roles.split():
        builder.set_state(*shown.split(":"), epoch=3)
    assert describe_state(of(builder)) == f"Five nodes at 0 ms{words}"
    assert describe_state(of(TraceBuilder(("a",)))) == "One node at 0 ms."


def test_the_summary_lists_the_faults(builder: TraceBuilder) -> None:
    builder.set_state("n2", "leader", 3)
    builder.at(1200).add("n4", "kill", effects=None)
    assert (
        describe_state(of(builder))
        == "Five nodes at 1,200 ms: n2 is the leader in epoch 3; n4 is down."
    )
    builder.add("n5", "kill", effects=None)
    builder.add("n1", "pause")
    builder.add("n3", "isolate")
    builder.add(None, "partition", groups=(("n1", "n2"), ("n3", "n4", "n5")))
    assert describe_state(of(builder)) == (
        "Five nodes at 1,200 ms: n2 is the leader in epoch 3; n4 and n5 are down; n1 is paused; "
        "n3 is isolated; the network is partitioned: n1, n2 | n3, n4, n5."
    )
