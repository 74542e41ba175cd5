"""Inject fifty faults into real servers, then check for lost writes and leftover processes.

`clusterlab run kubernetes-fifty-faults`, `mongodb-fifty-faults` and `cassandra-fifty-faults` each
take a few minutes. They are stress tests rather than lessons.
"""

from functools import partial
from pathlib import Path
from typing import Any

from clusterlab._runtime.cleanup_process import working_in
from clusterlab._runtime.process_table import attempt
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import ClusterlabError
from clusterlab.core.faults import Heal, Isolate, Kill, Pause, Restart, Resume
from clusterlab.core.node import Message
from clusterlab.core.spec import Get, Put
from clusterlab.experiments.base import Check, Outcome, Results, RunContext
from clusterlab.experiments.client_requests import linearizable
from clusterlab.experiments.real.base import RealServerExperiment
from clusterlab.histories.staleness import missing_writes
from clusterlab.real.cassandra import CassandraCluster
from clusterlab.real.cassandra.client import TABLE
from clusterlab.real.cluster import ServerCluster
from clusterlab.real.kubernetes import KubernetesCluster
from clusterlab.real.mongodb import MongodbCluster

WRITERS = 3


def _writes(key: str, number: int) -> Message:
    """Generate one writer's workload. Values are unique, and every fourth operation is a read."""
    return Get(key) if number % 4 == 0 else Put(key, number)


class FiftyFaults(RealServerExperiment):
    """Inject crashes, pauses and partitions one at a time, and wait for recovery after each."""

    def __init__(self, faults: int = 50) -> None:
        self.faults = faults

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        assert isinstance(cluster, ServerCluster)
        self.root = cluster.members.root
        slowest_s = 0.0
        for number in range(WRITERS):
            work = partial(_writes, f"w{number}")
            cluster.start_client(f"w{number}", workload=work, every_ms=100, give_up_ms=2000)
        for number in range(1, self.faults + 1):
            node = context.random.choice(cluster.servers)
            faults = (
                (Kill(node), Restart(node)),
                (Pause(node), Resume(node)),
                (Isolate(node), Heal()),
            )
            fault, repair = context.random.choice(faults)
            cluster.apply(fault)
            cluster.run(context.random.randrange(200, 2000))
            cluster.apply(repair)
            repaired_ms = cluster.now_ms
            self.recover(cluster)
            back_s = (cluster.now_ms - repaired_ms) / 1000
            slowest_s = max(slowest_s, back_s)
            context.say(f"{number}: {fault.kind} {node}; recovered after {back_s:.1f} s")
        for name in cluster.clients:
            if name.startswith("w"):
                cluster.pause(name)
        cluster.run(2500)
        for number in range(WRITERS):
            cluster.get(f"w{number}", "auditor")
        yield {
            "faults": self.faults,
            "acknowledged operations": len(cluster.history.ok()),
            "slowest recovery (s)": round(slowest_s, 1),
        }
        lost = missing_writes(cluster.history).lost
        acknowledged = sum(isinstance(op.call, Put) for op in cluster.history.ok())
        detail = f"{len(lost)} of {acknowledged} writes were lost"
        yield Check("no acknowledged write is lost", not lost, detail)
        yield linearizable(cluster.history, "the history is linearizable")

    def recover(self, cluster: BaseCluster) -> None:
        """Wait until the cluster is ready for the next fault."""
        cluster.run_until(lambda: _serves(cluster), what="the cluster to recover from a fault")

    def run(self, **options: Any) -> Outcome:
        outcome = super().run(**options)
        left = [attempt(process.name) or str(process.pid) for process in working_in(str(self.root))]
        detail = ", ".join(left) or "no processes or directories remain"
        gone = not left and not Path(self.root).exists()
        outcome.checks.append(Check("nothing is left running", gone, detail))
        return outcome


def _serves(cluster: BaseCluster) -> bool:
    try:
        cluster.invoke("asks", Put("asks", cluster.now_ms), 1000)
    except ClusterlabError:
        return False
    return True


class KubernetesFiftyFaults(FiftyFaults):
    """Inject fifty faults into Kubernetes nodes and a control plane with three etcd members."""

    name = "kubernetes-fifty-faults"

    def servers(self, **options: Any) -> BaseCluster:
        return KubernetesCluster(3, stores=3, **options)


class MongodbFiftyFaults(FiftyFaults):
    """Inject fifty faults into a replica set that uses `w: majority` and linearizable reads."""

    name = "mongodb-fifty-faults"

    def servers(self, **options: Any) -> BaseCluster:
        return MongodbCluster(3, w="majority", read_concern="linearizable", **options)


def _new_rows(number: int) -> Message:
    return Put(f"row{number}", number)


class CassandraFiftyFaults(FiftyFaults):
    """Inject fifty faults into three Cassandra nodes that read and write at QUORUM.

    An overwritten value can't show whether it was lost, so an extra writer never reuses a key.
    """

    name = "cassandra-fifty-faults"

    def servers(self, **options: Any) -> BaseCluster:
        return CassandraCluster(3, **options)

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        assert isinstance(cluster, CassandraCluster)
        cluster.start_client("writer", workload=_new_rows, every_ms=100, give_up_ms=2000)
        yield from super().script(cluster, context)
        rows = cluster.ask("n1", f"SELECT key, value FROM {TABLE}", "QUORUM")
        found = {row["key"]: row["value"] for row in rows}
        calls = [op.call for op in cluster.history.ok() if op.client == "writer"]
        written = {call.key: str(call.value) for call in calls if isinstance(call, Put)}
        lost = written.items() - found.items()
        detail = f"{len(lost)} of {len(written)} rows are missing"
        yield Check("every acknowledged row can be read", bool(written) and not lost, detail)

    def recover(self, cluster: BaseCluster) -> None:
        """Also wait for a restarted node, because two nodes can serve requests without it."""
        assert isinstance(cluster, CassandraCluster)
        cluster.run_until_detected()
        super().recover(cluster)
