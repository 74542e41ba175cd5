"""A reader with a cache, a writer, and a partition that cuts the reader off from the server."""

from typing import Any

from clusterlab.core.display.plot import Plot
from clusterlab.core.errors import ScenarioError
from clusterlab.core.network import Network
from clusterlab.core.spec import Get, Put
from clusterlab.protocols.storage import CachingClient, FileServer
from clusterlab.protocols.storage.caching import Cacheable, Policy
from clusterlab.sim import Simulation

DURATION_MS = 12_000
PARTITION_MS = (5_200, 9_000)
WRITES_AT_MS = (500, 2_500, 5_400, 10_500)
READ_EVERY_MS = 100


def cache_policy(policy: Policy = "ttl", lifetime_ms: int = 2000) -> Plot:
    """Plot what a caching reader sees while a writer updates a file, with a partition in between.

    The reader reads ten times per second, and can't reach the server from 5.2 s to 9 s.

    Args:
        policy: "ttl", "callbacks" or "leases".
        lifetime_ms: The time to live, or the length of a lease. Callbacks ignore it.
    """
    if lifetime_ms < 0:
        raise ScenarioError(f"lifetime_ms={lifetime_ms} is negative. Use 0 or more.")
    nodes = FileServer.group(policy=policy, ttl_ms=lifetime_ms)
    cluster = Simulation(nodes, network=Network(delay_ms=(5, 10)))
    options: dict[str, Any] = {"servers": ("files",), "retry_ms": 200, "give_up_ms": DURATION_MS}
    cluster.add_client(CachingClient("writer", **options))
    cluster.invoke("writer", Put("x", 0))
    cluster.add_client(
        CachingClient("reader", workload=lambda _: Get("x"), every_ms=READ_EVERY_MS, **options)
    )
    for at_ms in sorted((*WRITES_AT_MS, *PARTITION_MS)):
        cluster.run(until_ms=at_ms)
        if at_ms in WRITES_AT_MS:
            cluster.submit("writer", Put("x", WRITES_AT_MS.index(at_ms) + 1))
        elif at_ms == PARTITION_MS[0]:
            cluster.isolate("reader")
        else:
            cluster.heal()
    cluster.run(until_ms=DURATION_MS)
    return _plot(cluster)


def _plot(cluster: Simulation) -> Plot:
    done = cluster.history.ok()
    writes = [op for op in done if op.client == "writer"]
    acknowledged_ms = [op.returned_ms or 0.0 for op in writes]  # the value is the index
    fresh: list[tuple[float, float]] = []
    stale: list[tuple[float, float]] = []
    for read in (op for op in done if op.client == "reader"):
        is_stale = any(at < read.invoked_ms for at in acknowledged_ms[read.value + 1 :])
        (stale if is_stale else fresh).append(((read.returned_ms or 0.0) / 1000, read.value))
    ends = [*acknowledged_ms[1:], DURATION_MS]
    spans = enumerate(zip(acknowledged_ms, ends, strict=True))
    fetched = sum(isinstance(e.data["msg"], Cacheable) for e in cluster.trace.of("deliver"))
    slowest_ms = max(op.latency_ms or 0 for op in writes)
    return Plot(
        {"Acknowledged value": [(at / 1000, value) for value, span in spans for at in span]},
        dots={"Fresh read": fresh, "Stale read": stale},
        x_label="Time (s). The reader is cut off from 5.2 to 9.",
        y_label="Value of the file",
        caption=(
            f"Of {len(fresh) + len(stale)} reads, {len(stale)} were stale and {fetched} went to "
            f"the server. The slowest write took {slowest_ms:,.0f} ms."
        ),
        y_max=len(WRITES_AT_MS),
    )
