"""A hot key: why adding servers doesn't help, and why splitting the key does."""

from collections.abc import Iterable, Sequence
from functools import partial

from clusterlab.experiments.base import Check, Comparison
from clusterlab.experiments.load_balancing.balancing import SERVICE_MS, final_queue_length, users
from clusterlab.experiments.load_balancing.service import ServiceRun
from clusterlab.protocols.load_balancing import behind_balancer
from clusterlab.protocols.sharding.hot_keys import SplitKeys

PER_S, POPULAR = 150, 0.4
"""The total requests per second, and the fraction of them that go to the hot key.

The hot key gets 60 requests per second, but a server can handle only 50.
"""


class HotKey(Comparison):
    """Compare two responses to a hot key: adding servers, and splitting the key."""

    name = "hot-key"

    def parts(self) -> Sequence[ServiceRun]:
        make = partial(behind_balancer, service_ms=SERVICE_MS)
        traffic = users(PER_S, keys=5_000, hot_key_fraction=POPULAR, requests_max=900)
        runs = [
            ServiceRun(name, make(policy, servers=servers), traffic, 6_000, rest_ms=5_000)
            for name, policy, servers in (
                ("5 servers", "hash modulo", 5),
                ("20 servers", "hash modulo", 8 if self.live else 20),
                ("5 servers, key split 10 ways", SplitKeys, 5),
            )
        ]
        for run in runs:
            run.record = True  # the lab charts their queue lengths
        return runs

    def compare(self) -> Iterable[Check]:
        few, many, parts = (
            max(final_queue_length(run, name) for name in run.states if name.startswith("n"))
            for run in self.runs
        )
        yield Check("the hot key overloads its server", few > 50, f"{few} requests queued")
        yield Check("adding servers doesn't fix the overload", many > 20, f"{many} requests queued")
        yield Check("splitting the key fixes the overload", parts < 20, f"at most {parts} queued")
