"""The model checker compared with a naive search that copies whole nodes."""

from typing import Any

from clusterlab.check.explore import explore
from clusterlab.protocols.paxos import Propose, paxos_cluster
from tests.check.reference_checker import ReferenceChecker
from tools.bench.machine import BenchPlan, timed
from tools.bench.results import Section

PROPOSALS = (("p1", Propose("x")), ("p2", Propose("y")))


def measure(plan: BenchPlan) -> Section:
    """Measure both in turns, and check that they count the same states and transitions."""
    section = Section("Search: two proposers and two acceptors, multiset network (CPU time)")
    rounds, learners = (1, 0) if plan.quick else (3, 1)
    settings: dict[str, Any] = {"invoke": PROPOSALS, "timers": 0}
    ours_per_s, bare_per_s, naive_per_s = [], [], []
    states = 0
    for number in range(1, rounds + 1):
        plan.on_progress(f"our search and a naive one, round {number} of {rounds}")
        naive, naive_s = timed(
            lambda: ReferenceChecker(paxos_cluster(2, 2, learners), "multiset", **settings)
        )
        for rates, checked in ((ours_per_s, True), (bare_per_s, False)):
            options: dict[str, Any] = {
                **settings,
                "network": "multiset",
                "check_determinism": checked,
            }
            ours, ours_s = timed(lambda o=options: explore(paxos_cluster(2, 2, learners), **o))
            assert (ours.states, ours.transitions) == (naive.states, naive.transitions)
            rates.append(ours.transitions / ours_s)
        naive_per_s.append(naive.transitions / naive_s)
        states = naive.states
    name = f"naive search, {states:,} states"
    section.add("with the determinism check", "transitions/s", ours_per_s, name, naive_per_s)
    section.add("the search alone", "transitions/s", bare_per_s, name, naive_per_s)
    section.notes.append(
        "The naive search (tests/check/reference_checker.py) counts the same states and "
        "transitions. It doesn't verify that the nodes are deterministic, as `explore` "
        "does."
    )
    return section
