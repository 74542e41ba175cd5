"""How faults change links, and what happens to the messages on them."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusterlab.core.faults import Fault, Heal, Isolate, Kill, Link, Partition, Pause
from clusterlab.core.network import REORDER_DELAY_FACTOR, MessageCopy, Network, Switch

NODES = ("a", "b", "c", "d")


def switch(*faults: Fault, network: Network | None = None) -> Switch:
    made = Switch(network or Network())
    for fault in faults:
        made.apply(fault)
    return made


def cuts(made: Switch) -> dict[str, str]:
    """Map each link that is down (`ab` is from a to b) to the reason."""
    pairs = ((src, dst) for src in NODES for dst in NODES)
    return {
        src + dst: why for src, dst in pairs if (why := made.block_reason(src, dst)) is not None
    }


CUTS: list[tuple[list[Fault], str, str]] = [
    ([], "", ""),
    ([Kill("a"), Pause("a")], "", ""),
    ([Partition((("a", "b"), ("c", "d")))], "partition", "ac ad bc bd ca cb da db"),
    (
        [Partition((("a",), ("b",)))],
        "partition",
        "ab ba",
    ),  # a node in no group can reach all others
    (
        [Partition((("a",), ("b", "c", "d"))), Partition((("a", "b", "c"), ("d",)))],
        "partition",
        "ad bd cd da db dc",
    ),
    ([Isolate("a")], "isolated", "ab ac ad ba ca da"),
    ([Link("a", "b", block=True)], "blocked", "ab"),
    ([Partition((("a",), ("b", "c", "d"))), Isolate("b"), Heal()], "", ""),
    ([Link("c", "d", block=True), Heal()], "", ""),
]


@pytest.mark.parametrize(("faults", "why", "links"), CUTS)
def test_faults_block_only_the_expected_links(faults: list[Fault], why: str, links: str) -> None:
    assert cuts(switch(*faults)) == dict.fromkeys(links.split(), why)


def test_unspecified_link_conditions_keep_their_defaults() -> None:
    network = Network(delay_ms=(1, 2), loss=0.1)
    made = switch(Link("a", "b", duplicate=0.5), network=network)
    assert made.link("a", "b")[1] == Network(delay_ms=(1, 2), loss=0.1, duplicate=0.5)
    assert made.link("b", "a")[1] == network


@pytest.mark.parametrize(
    ("network", "drawn", "fate"),
    [
        (Network(delay_ms=(10, 20)), (0.25,), [MessageCopy(12.5, False)]),
        (Network(delay_ms=(7, 7)), (), [MessageCopy(7, False)]),  # nothing is to be drawn
        (Network(delay_ms=(7, 7), block=True), (), "blocked"),
        (Network(delay_ms=(7, 7), loss=0.5), (0.49,), "lost"),
        (Network(delay_ms=(7, 7), loss=0.5), (0.5,), [MessageCopy(7, False)]),
        (
            Network(delay_ms=(0, 10), duplicate=0.5),
            (0.1, 0.2, 0.9),
            [MessageCopy(1, False), MessageCopy(9, False)],
        ),
        (
            Network(delay_ms=(10, 10), reorder=0.5),
            (0.4, 0.5),
            [MessageCopy(10 + 0.5 * REORDER_DELAY_FACTOR * 10, True)],
        ),
    ],
)
def test_message_fates_are_sampled(
    network: Network, drawn: tuple[float, ...], fate: object
) -> None:
    assert switch(network=network).transmit("a", "b", iter(drawn).__next__) == fate


ANY = [Link("a", "b", loss=0.5), *(fault for faults, _, _ in CUTS for fault in faults)]


@given(st.lists(st.sampled_from(ANY), max_size=6))
def test_link_lookups_between_faults_change_nothing(faults: list[Fault]) -> None:
    """The switch caches its lookups, so every fault must clear the cache."""
    asked, never_asked = switch(), switch()
    for fault in faults:
        cuts(asked)
        asked.apply(fault)
        never_asked.apply(fault)
    assert cuts(asked) == cuts(never_asked)
    plain = [
        (src, dst)
        for src in NODES
        for dst in NODES
        if asked.block_reason(src, dst) is None and not asked.link(src, dst)[1].loss
    ]
    assert sorted(asked.healthy_delays) == sorted(plain)
