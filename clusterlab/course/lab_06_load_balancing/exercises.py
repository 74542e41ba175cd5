"""Exercises for lab 06: the power of two choices, and consistent hashing with bounded loads."""

import math
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from itertools import product
from typing import Any

from clusterlab.core.display.words import join_with_and
from clusterlab.core.effects import Send
from clusterlab.core.network import Network
from clusterlab.core.node import Deliver, restart, step
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.recording import Drawn
from clusterlab.exercises.unit_tests import GeneratedTests, MethodTest, after_searches
from clusterlab.protocols.load_balancing import Balancer, Users, Work, behind_balancer
from clusterlab.protocols.load_balancing.policies import BoundedLoads
from clusterlab.protocols.load_balancing.ring import clockwise

SERVERS = ("n1", "n2", "n3", "n4", "n5")


def _balancer(loads: Mapping[str, int], **options: Any) -> Callable[[Answer], Any]:
    """Return a balancer factory. `loads` maps each healthy server to its in-flight requests."""
    fields = {"up": tuple(loads), "in_flight": {server: loads.get(server, 1) for server in SERVERS}}
    return lambda answer: restart(answer("lb", servers=SERVERS, **options), fields)


# --- two choices ---------------------------------------------------------------------------------

DRAWS = 1_500
FEW_SERVERS_RULE = "the policy works with servers that are down, idle or equally busy"
STANDARD_DEVIATIONS = 4
"""The tolerance for sampling error, in standard deviations."""


@dataclass(frozen=True)
class DistributionTest:
    """A statistical test of how a randomized policy distributes requests for fixed loads.

    Servers with the same load count together, so that an answer may break ties in any way.
    """

    description: str
    loads: Mapping[str, int]
    draws: int = DRAWS

    def problem(self, answer: Answer, *, settles: bool = True) -> str:  # noqa: ARG002 - Step protocol
        """Run the test. Return a description of the failure, or "" if the test passed."""
        node, request = _balancer(self.loads)(answer), Deliver("users", Work(1, "users"))
        got = Counter[str]()
        for seed in range(self.draws):
            effects = step(node, request, Drawn(seed)).effects
            got.update(effect.dst for effect in effects if isinstance(effect, Send))
        setup = f"when the in-flight requests are {_describe_loads(self.loads)}, "
        if down := [server for server in got if server not in self.loads]:
            return f"{setup}{down[0]} receives requests, although it isn't in `self.up`."
        for load in sorted({*self.loads.values()}):
            servers = [server for server in self.loads if self.loads[server] == load]
            share = sum(got[server] for server in servers) / self.draws
            low, high = sorted(self._expected_shares(load))
            if not low - self._tolerance(low) <= share <= high + self._tolerance(high):
                expected = f"{low:.0%}" if low == high else f"{low:.0%} to {high:.0%}"
                return (
                    f"{setup}your balancer sends {share:.0%} of the requests to "
                    f"{join_with_and(servers)}, but the power of two choices gives {expected}."
                )
        return ""

    def _expected_shares(self, load: int) -> tuple[float, float]:
        """Return the share of the servers with this load, sampled with and without replacement."""
        size = len(self.loads)
        busier = sum(other > load for other in self.loads.values())
        as_busy = sum(other >= load for other in self.loads.values())
        pairs = math.comb(as_busy, 2) - math.comb(busier, 2)
        return (as_busy**2 - busier**2) / size**2, pairs / math.comb(size, 2)

    def _tolerance(self, share: float) -> float:
        return STANDARD_DEVIATIONS * math.sqrt(share * (1 - share) / self.draws)


def _few_servers() -> Iterator[DistributionTest]:
    """Yield a test for every way in which two or three healthy servers can be idle or busy."""
    for up in (("n2", "n4"), ("n1", "n3", "n5")):
        for loads in product((0, 2), repeat=len(up)):
            yield DistributionTest(FEW_SERVERS_RULE, dict(zip(up, loads, strict=True)), draws=50)


def _describe_loads(loads: Mapping[str, int]) -> str:
    return ", ".join(f"{count} on {server}" for server, count in loads.items())


def _two_choices_demo(answer: Answer) -> Demo:
    return Demo(
        behind_balancer(answer, servers=4, service_ms=(40, 80)),
        [Users("users", to=("lb",), requests_per_s=35)],
        network=Network(delay_ms=(10, 20)),
        invitation="This balancer has no health checks. Right-click a server and pause it, so "
        "that its requests stay in flight. Why does it still get a request now and then?",
    )


TWO_CHOICES = Exercise(
    name="06/two-choices",
    base=Balancer,
    methods=("pick",),
    demo=_two_choices_demo,
    source="Mitzenmacher 2001",
    tests=(
        MethodTest(
            "the only healthy server gets the request",
            _balancer({"n3": 2}),
            "pick",
            (Work(1, "users"),),
            "Only n3 is in `self.up`.",
            expected="n3",
        ),
    ),
    checks=(
        after_searches(
            DistributionTest(
                "the less busy of two random servers is chosen",
                {"n1": 3, "n2": 0, "n3": 4, "n4": 1, "n5": 2},
            )
        ),
        after_searches(
            DistributionTest(
                "the choice doesn't depend on the order of the servers",
                {"n1": 9, "n2": 7, "n3": 6, "n4": 8, "n5": 5},
            )
        ),
        GeneratedTests(FEW_SERVERS_RULE, _few_servers),
    ),
)

# --- bounded loads -------------------------------------------------------------------------------

KEYS = ("ann", "bob", "cem", "dia")
BOUND_RULE = "a key goes to the first server clockwise that is below the load bound"


def _pick_test(loads: Mapping[str, int], key: str, cap: float, points: int = 100) -> MethodTest:
    most = math.ceil(cap * (sum(loads.values()) + 1) / len(loads))
    way = [*clockwise(tuple(loads), points, key)]
    return MethodTest(
        BOUND_RULE,
        _balancer(loads, load_factor=cap, virtual_nodes=points),
        "pick",
        (Work(1, "users", key),),
        f"Clockwise from {key!r}, the servers are {', '.join(way)}. The bound is {most} per "
        "server, including this request.",
    )


def _every_load() -> Iterator[MethodTest]:
    """Yield tests for many combinations of loads, with two bounds and two keys."""
    for up in (SERVERS[:2], SERVERS[1:], SERVERS[2:3]):
        for busy in product(range(4), repeat=len(up)):
            loads = dict(zip(up, busy, strict=True))
            for cap, key in product((1.25, 2.0), KEYS[:2]):
                yield _pick_test(loads, key, cap, points=100 if cap == 2 else 9)


def _hot_key_demo(answer: Answer) -> Demo:
    return Demo(
        behind_balancer(answer, servers=4, service_ms=(40, 80), balancer={"health_check_ms": 500}),
        [Users("users", to=("lb",), requests_per_s=35, keys=100, hot_key_fraction=0.8)],
        network=Network(delay_ms=(10, 20)),
        invitation="Four requests in five are for one hot key, which is more than one server can "
        "handle. Find the busiest server and crash it. Which servers take over its requests?",
    )


BOUNDED_LOADS = Exercise(
    name="06/bounded-loads",
    base=BoundedLoads,
    methods=("pick",),
    demo=_hot_key_demo,
    source="Mirrokni, Thorup and Zadimoghaddam 2018",
    tests=(
        _pick_test(dict.fromkeys(SERVERS, 0), "ann", 1.25),
        _pick_test(dict.fromkeys(SERVERS, 0) | {"n1": 6}, "ann", 1.25),
    ),
    checks=(GeneratedTests(BOUND_RULE, _every_load),),
)

EXERCISES = (TWO_CHOICES, BOUNDED_LOADS)
