"""Compare the consistency and availability of six stores under one workload and one partition."""

from collections.abc import Callable, Iterable, Mapping, Sequence

from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node
from clusterlab.experiments.base import Check, Comparison, Experiment
from clusterlab.experiments.cap import models as quorum_models
from clusterlab.experiments.cap.partition_run import STORES, PartitionRun, StoreMetrics, StoreSetup

KNOWN_STORES = {store.name: store for store in STORES}


class CapComparison(Comparison):
    """Compare the availability, latency and lost updates of several stores during a partition."""

    name = "cap-comparison"
    models = (
        quorum_models.write_then_read(
            "Two replicas; a read or a write waits for only one", quorum_models.AsksTooFew
        ),
        quorum_models.write_then_read(
            "Two replicas; a write waits for both", quorum_models.WritesAll, None
        ),
    )

    def __init__(
        self,
        stores: Iterable[str] = tuple(KNOWN_STORES),
        custom: Mapping[str, Callable[[], Sequence[Node]]] | None = None,
    ) -> None:
        """Choose the stores to compare.

        Args:
            stores: The names of built-in stores.
            custom: Your own stores, as a mapping from a name to a function that creates the
                servers. These stores are treated as leaderless, so each client uses its nearest
                server.
        """
        for name in stores:
            check_name(name, KNOWN_STORES, "store")
        further = (
            StoreSetup(name, "is your own store.", make, leads=False, consistent=None)
            for name, make in (custom or {}).items()
        )
        self.stores = [*(KNOWN_STORES[name] for name in stores), *further]

    def parts(self) -> Sequence[Experiment]:
        return [PartitionRun(store) for store in self.stores]

    @property
    def measures(self) -> list[StoreMetrics]:
        return [run.measures for run in self.runs if run.measures is not None]

    def compare(self) -> Iterable[Check]:
        by_name = {row.store: row for row in self.measures}
        if not by_name.keys() >= {"raft", "lease", "crdt"}:
            return
        raft, lease, crdt = (by_name[name] for name in ("raft", "lease", "crdt"))
        detail = ", ".join(f"{row.store} {row.read_ms:.0f} ms" for row in (crdt, lease, raft))
        ok = crdt.read_ms < raft.read_ms and lease.read_ms < raft.read_ms
        yield Check("local reads are faster than quorum reads", ok, detail)


class CapMinorityClient(CapComparison):
    """Compare what a client on the minority side of a partition gets from Raft and from a CRDT."""

    name = "cap-minority-client"

    def __init__(self) -> None:
        super().__init__(("raft", "crdt"))

    def compare(self) -> Iterable[Check]:
        raft, crdt = self.measures
        detail = f"raft served {raft.minority:.0%} of requests, and crdt served {crdt.minority:.0%}"
        yield Check(
            "only the CRDT store is available on the minority side",
            raft.minority < crdt.minority,
            detail,
        )
