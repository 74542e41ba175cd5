"""Run the same writes with four kinds of clock, while one server's wall clock is ahead."""

from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model
from clusterlab.check.properties import Property
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.network import Network
from clusterlab.core.spec import Get, Put
from clusterlab.experiments.base import Check, Comparison, Experiment, Results, RunContext
from clusterlab.experiments.bounded_model import BoundedModel
from clusterlab.experiments.clocks.causality import (
    COUNTS_TELL,
    EFFECTS_ARE_LATER,
    KEY,
    with_event_recording,
)
from clusterlab.protocols.clocks import (
    ClockStore,
    HybridStore,
    LamportStore,
    VectorStore,
    WallClockStore,
)

AHEAD_MS = 5_000
ARRIVED_MS = 500
"""How long to wait for writes to reach every replica."""
KEYS = 5
OVERWRITES, CONCURRENT = "overwrites lost", "concurrent writes lost"


class ClockRun(Experiment):
    """Count the writes that a store loses with one kind of clock."""

    network = Network(delay_ms=(100, 150))

    def __init__(self, name: str, store: type[ClockStore], numbers: int) -> None:
        self.name, self.store, self.numbers = name, store, numbers
        self.group = store.group(3)

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        cluster.skew("n1", offset_ms=AHEAD_MS)
        for key in range(KEYS):
            cluster.invoke("n1", Put(f"seat {key}", "first"))
        cluster.run(ARRIVED_MS)
        for key in range(KEYS):
            cluster.invoke("n2", Put(f"seat {key}", "second"))
            cluster.invoke("n1", Put(f"name {key}", "red"))
            cluster.invoke("n2", Put(f"name {key}", "blue"))
        cluster.run(ARRIVED_MS)
        seats = [cluster.invoke("n3", Get(f"seat {key}")) for key in range(KEYS)]
        names = [cluster.invoke("n3", Get(f"name {key}")) for key in range(KEYS)]
        lost = {
            OVERWRITES: sum(value != "second" for value in seats),
            CONCURRENT: sum(value in ("red", "blue") for value in names),
        }
        detail = ", ".join(f"{count} of {KEYS} {key}" for key, count in lost.items())
        context.say(detail)
        yield {**lost, "numbers per timestamp": self.numbers}
        clocks_lie, tells_apart = self.store is WallClockStore, self.store is VectorStore
        after, at_once = lost[OVERWRITES], lost[CONCURRENT]
        kept = "an overwrite survives"
        name = "an overwrite from the server with the slower clock is lost" if clocks_lie else kept
        yield Check(name, after == (KEYS if clocks_lie else 0), f"{after} of {KEYS} are lost")
        name = "both concurrent writes are kept" if tells_apart else "one concurrent write is lost"
        yield Check(name, at_once == (0 if tells_apart else KEYS), f"{at_once} of {KEYS} are lost")


def _in_every_run(
    store: type[ClockStore], clocks: str, order: Property, breaks: str
) -> BoundedModel:
    """Return a model of three servers and two writes in the same millisecond."""
    return BoundedModel(
        f"Three servers with {clocks}, and two writes in the same millisecond",
        store,
        lambda kind: Model(
            with_event_recording(kind).group(3),
            properties=order,
            invoke=(("n1", Put(KEY, "a")), ("n2", Put(KEY, "b"))),
            bounds=Bounds(network="multiset", ticks=0),
        ),
        breaks=breaks or None,
    )


class FourClocks(Comparison):
    """Compare wall, Lamport, hybrid and vector clocks."""

    name = "four-clocks"
    models = (
        _in_every_run(WallClockStore, "wall clocks", EFFECTS_ARE_LATER, EFFECTS_ARE_LATER.name),
        _in_every_run(LamportStore, "Lamport clocks", EFFECTS_ARE_LATER, ""),
        _in_every_run(HybridStore, "hybrid clocks", EFFECTS_ARE_LATER, ""),
        _in_every_run(VectorStore, "vector clocks", COUNTS_TELL, ""),
    )
    compared = (
        ClockRun("wall clock", WallClockStore, 1),
        ClockRun("Lamport clock", LamportStore, 1),
        ClockRun("hybrid clock", HybridStore, 2),
        ClockRun("vector clock", VectorStore, 3),
    )
