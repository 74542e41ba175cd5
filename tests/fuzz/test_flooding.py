"""Flooding consensus needs one round more than it has crashes, and the searches show that."""

from dataclasses import replace

import pytest

from clusterlab import (
    Bounds,
    Faults,
    Message,
    Model,
    Node,
    Timer,
    always,
    deep_search,
    explore,
    volatile,
)
from clusterlab.fuzz.model_checking import check_models
from clusterlab.replay.replay import replay


class Flooded(Message):
    values: frozenset[int]


class FloodingRoundEnd(Timer):
    pass


class Flooding(Node):
    peers: tuple[str, ...]
    proposal: int
    rounds: int
    known: frozenset[int] = volatile(frozenset())
    round: int = volatile(0)
    decided: int | None = volatile(None)

    def on_start(self):
        self.known = frozenset({self.proposal})
        self.on_flooding_round_end(None)

    def on_flooded(self, src, m):
        self.known |= m.values

    def on_flooding_round_end(self, t):
        if self.round == self.rounds:
            self.decided = min(self.known)
        else:
            self.round += 1
            self.broadcast(Flooded(self.known), self.peers)
            self.set_timer(FloodingRoundEnd(), 50)


AGREEMENT = always("Agreement", lambda s: len({s[name].decided for name in s.up} - {None}) <= 1)


def flooding(size, crashable, rounds):
    names = [f"n{i}" for i in range(1, size + 1)]
    return Model(
        [
            Flooding(name, peers=tuple(p for p in names if p != name), proposal=i, rounds=rounds)
            for i, name in enumerate(names)
        ],
        properties=AGREEMENT,
        faults=Faults(
            links="reliable", failures="crash-stop", crashable=crashable, delay_max_ms=50
        ),
    )


@pytest.mark.parametrize("links", ["reliable", "fifo"])
@pytest.mark.parametrize("delay_max_ms", [None, 50])
def test_a_crash_in_on_start_is_found_and_replayed(links, delay_max_ms):
    model = flooding(3, 1, rounds=1)
    uneven = always(
        "Even",
        lambda s: (
            "n1" in s.up
            or 0 not in s["n2"].known
            or 0 in s["n3"].known
            or any(m.src == "n1" for m in s.messages)
            or "n3" not in s.up
        ),
    )
    model = replace(
        model,
        properties=uneven,
        faults=replace(model.faults, links=links, delay_max_ms=delay_max_ms),
        bounds=Bounds(crashes=1),
    )
    report = explore(model)
    assert str(report.path[0]) == "n1 starts, and n1 crashes after 1 of its effects"
    assert not replay(report.trace, report.nodes).disagreements
    assert "crashes after 1 of this step's effects" in report.story().lines()[0]
    assert "1. n1 starts" in str(report.diagnose())
    after = [str(move) for move in report.path]
    again = explore(replace(model, bounds=Bounds(crashes=1, after=after, depth_max=0)))
    assert (again.verdict, again.path) == ("violated", report.path)


@pytest.mark.parametrize(("rounds", "verdict"), [(1, "violated"), (2, "holds")])
def test_one_crash_needs_two_rounds(rounds, verdict):
    assert explore(replace(flooding(3, 1, rounds), bounds=Bounds(crashes=1))).verdict == verdict


@pytest.mark.long
def test_the_automatic_bounds_try_as_many_crashes_as_declared():
    report = check_models([flooding(4, 2, rounds=2)], 60_000).counterexample
    assert len(report.trace.of("kill")) == 2
    assert not replay(report.trace, report.nodes).disagreements


@pytest.mark.long
def test_crashes_that_the_search_did_not_finish_are_reported():
    report = deep_search(flooding(4, 2, rounds=3), 2)
    assert report.ok
    assert "Not covered: some runs, even without crashes" in str(report)
