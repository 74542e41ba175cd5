from typing import Any

import pytest

from clusterlab import WORLD, Link, Trace
from clusterlab.core.values import Splice
from clusterlab.views import state as state_module
from clusterlab.views.state import State, describe_state
from tests.views.conftest import FIVE, Alarm, Hello, Story


def of(story: Story) -> State:
    return State.of(story.trace)


def test_a_node_is_what_it_showed_last_and_the_dead_forget(story: Story) -> None:
    def node(kind: str, **data: Any) -> Any:
        story.add("n1", kind, **data)
        return of(story).nodes["n1"]

    story.shows("n1", "leader", 3, "busy")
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


def test_a_disk_is_what_happened_to_it(story: Story) -> None:
    def disk(kind: str, **data: Any) -> str:
        story.add("n1", kind, **data)
        again = State(FIVE).add_all(of(story).base())
        assert again.nodes["n1"].disk in (of(story).nodes["n1"].disk, ""), "the base tells it again"
        return of(story).nodes["n1"].disk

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


def test_heal_undoes_partition_isolation_and_links(story: Story) -> None:
    story.add(None, "partition", groups=(("n1",), ("n2", "n3", "n4", "n5")))
    story.add("n1", "isolate")
    story.add(None, "link", **Link("n1", "n2", block=True).data())
    state = of(story)
    assert state.groups
    assert state.nodes["n1"].isolated
    assert list(state.links) == [("n1", "n2")]
    story.add(None, "heal")
    for fault in ({"loss": 0.5}, {}):  # a link without a fault is no bad link
        story.add(None, "link", **Link("n1", "n2", **fault).data())
    state = of(story)
    assert (state.groups, state.nodes["n1"].isolated, state.links) == ((), None, {})


def test_messages_fly_until_they_arrive_or_are_lost(story: Story) -> None:
    first, second = story.send("n1", "n2", Hello()), story.send("n1", "n3", Hello())
    copy = story.add("n1", "duplicate", cause=second, dst="n3", msg=Hello(), delay_ms=3.0)
    story.send("n1", WORLD, Hello())
    assert list(of(story).flights) == [first, second, copy]
    story.deliver(first)
    story.drop(second, "lost")
    assert list(of(story).flights) == [copy]


def test_a_message_whose_end_is_never_told_is_forgotten(
    story: Story, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(state_module, "FLIGHTS_LIMIT", 3)
    sent = [story.send("n1", "n2", Hello()) for _ in range(5)]
    assert list(of(story).flights) == sent[-3:]


def test_the_longest_timer_counts_in_the_clock_of_its_owner(story: Story) -> None:
    story.at(10).add("n1", "skew", offset_ms=0, rate=2.0)
    story.add("n1", "set_timer", timer=Alarm(), after_ms=100.0)
    story.add("n1", "set_timer", timer=Hello("short"), after_ms=5.0)
    assert of(story).nodes["n1"].longest_timer() == (10, 60)
    story.add("n1", "cancel_timer", timer=Alarm())
    assert of(story).nodes["n1"].longest_timer() == (10, 12.5)
    story.add("n1", "fire", timer=Hello("short"))
    assert of(story).nodes["n1"].longest_timer() is None


def test_who_is_not_a_server_is_a_client_if_the_servers_are_known() -> None:
    story = Story(("n1", "n2"))
    story.add("visitor", "start")
    assert of(story).clients == ["visitor"]
    for name, role in (("n1", "b"), ("n2", "a"), ("visitor", "client"), ("n1", "b")):
        story.shows(name, role)
    assert of(story).roles == ["b", "a"]
    by_hand = Trace()
    by_hand.append(0, "a", "send", {"dst": "b", "msg": "hello"})
    by_hand.append(1, "b", "deliver", {"src": "a", "msg": "hello"}, cause=0)
    assert State.of(by_hand).servers == ["a", "b"]


def test_the_base_tells_the_state_again() -> None:
    story = Story(clients=("c1",))
    story.at(5).shows("n1", "leader", 2)
    story.add("n1", "set_timer", timer=Alarm(), after_ms=50.0)
    story.add("n2", "kill", effects=None)
    story.add("n3", "pause")
    story.add("n4", "isolate")
    story.add("n5", "skew", offset_ms=0, rate=1.5)
    story.add(None, "partition", groups=(("n1",), ("n2", "n3", "n4", "n5")))
    story.add(None, "link", **Link("n1", "n2", block=True).data())
    story.add("c1", "invoke", operation=Hello())
    story.deliver(story.send("n1", "n3", Hello("gone")))
    story.send("n1", "n3", Hello("flying"))
    whole = of(story)
    base = whole.base()
    assert len(base) < len(story.events)
    assert [event.seq for event in base] == sorted({event.seq for event in base})
    again = State(FIVE, ("c1",)).add_all(base)
    assert picture_of(again) == picture_of(whole)


def picture_of(state: State) -> Any:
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
        ("n2:leader", ": n2 is the leader in epoch 3."),
        ("n2:leader n2:other", ": there is no leader."),
    ],
)
def test_the_sentence_says_who_leads(story: Story, roles: str, words: str) -> None:
    for shown in roles.split():
        story.shows(*shown.split(":"), epoch=3)
    assert describe_state(of(story)) == f"Five nodes at 0 ms{words}"
    assert describe_state(of(Story(("a",)))) == "One node at 0 ms."


def test_the_sentence_says_what_is_broken(story: Story) -> None:
    story.shows("n2", "leader", 3)
    story.at(1200).add("n4", "kill", effects=None)
    assert (
        describe_state(of(story))
        == "Five nodes at 1,200 ms: n2 is the leader in epoch 3; n4 is down."
    )
    story.add("n5", "kill", effects=None)
    story.add("n1", "pause")
    story.add("n3", "isolate")
    story.add(None, "partition", groups=(("n1", "n2"), ("n3", "n4", "n5")))
    assert describe_state(of(story)) == (
        "Five nodes at 1,200 ms: n2 is the leader in epoch 3; n4 and n5 are down; n1 is paused; "
        "n3 is isolated; the network is partitioned: n1, n2 | n3, n4, n5."
    )
