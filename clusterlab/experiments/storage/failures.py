"""Two experiments on the file system: repairs after crashes, and a replica that missed a write."""

from typing import Any

from clusterlab.check.invariants.clients import BOTH_OPERATIONS_ANSWERED
from clusterlab.check.invariants.storage import READS_ARE_FRESH
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.node import Node, volatile
from clusterlab.core.spec import Get, Put
from clusterlab.experiments.base import Check, Experiment, Results, RunContext
from clusterlab.experiments.bounded_model import BoundedModel
from clusterlab.experiments.storage.files import META, UNAVAILABLE, crash_one_at_a_time, read_file
from clusterlab.protocols.storage import FileClient, MetadataServer
from clusterlab.protocols.storage.messages import Chunk

TEXT = "Each chunk of this file is stored on three of six servers."
TIMERS = (
    "HeartbeatDue", "RepairDue", "ServerTimeout", "LeaseExpired", "ProposalOverdue",
    "AnswerOverdue", "GiveUp",
)  # fmt: skip


class ForgetsVersions(MetadataServer):
    """Keeps the chunk versions in memory, like the locations."""

    versions: dict[Chunk, int] = volatile({})


def _write(cluster: BaseCluster, name: str, text: str) -> None:
    if "writer" not in cluster.clients:
        cluster.add_client(FileClient("writer", servers=(META,)))
    cluster.put(name, text, client="writer")


def _write_then_read(meta: type[Any]) -> list[Node]:
    client = FileClient("c1", servers=(META,), workload=(Put("x", "new"), Get("x")))
    return [*meta.group(2, replicas=2), client]


def _bounded_model(meta: type[MetadataServer], about: str, breaks: str | None) -> BoundedModel:
    return BoundedModel(
        f"Two chunk servers, a write, a read, a crash and a false suspicion; {about}",
        meta,
        lambda kind: Model(
            _write_then_read(kind),
            properties=(READS_ARE_FRESH, BOTH_OPERATIONS_ANSWERED),
            faults=Faults(crashable=(META, "a1", "b1")),
            bounds=Bounds(
                timers=dict.fromkeys(TIMERS, 0) | {"ServerTimeout": 1, "NextOperation": 1},
                network="fifo",
                crashes=1,
            ),
        ),
        breaks=breaks,
    )


class ReReplication(Experiment):
    """Crash four of six chunk servers, with time for repairs in between."""

    name = "re-replication"
    group = MetadataServer.group(6)

    def script(self, cluster: BaseCluster, run: RunContext) -> Results:
        _write(cluster, "f", TEXT)
        run.say("A file of four chunks is stored with three replicas of each chunk.")
        down = crash_one_at_a_time(cluster, 4)
        run.say(f"{', '.join(down)} have crashed, one at a time.")
        delivered = (type(event.data["msg"]).__name__ for event in cluster.trace.of("deliver"))
        yield {"servers crashed": len(down), "chunks copied": [*delivered].count("CopyChunk")}
        text = read_file(cluster, "f")
        yield Check("the whole file can still be read", text == TEXT, f"the read returns {text!r}")


class StaleReplica(Experiment):
    """Read a file while the only replica that is up has missed a write."""

    name = "stale-replica"
    models = (
        _bounded_model(
            ForgetsVersions, "the chunk versions are kept in memory", str(READS_ARE_FRESH)
        ),
        _bounded_model(MetadataServer, "the chunk versions are saved on disk", None),
    )
    group = MetadataServer.group(3)

    def script(self, cluster: BaseCluster, run: RunContext) -> Results:
        _write(cluster, "menu", "soup")
        cluster.kill("a1")
        _write(cluster, "menu", "pizza")
        run.say("a1 is down while the file changes from soup to pizza.")
        cluster.kill("a2")
        cluster.kill("b1")
        cluster.restart("a1")
        run.say("The other two replicas crash, and a1 restarts.")
        text = read_file(cluster, "menu")
        yield {
            "version on a1": cluster.state("a1")["chunks"]["menu.0"].version,
            "current version": cluster.state(META)["versions"]["menu.0"],
        }
        detail = "the read times out" if text == UNAVAILABLE else f"the read returns {text!r}"
        yield Check("the stale replica is not used", text == UNAVAILABLE, detail)
        cluster.restart("b1")
        run.say("b1 restarts.")
        text = read_file(cluster, "menu")
        yield Check("the latest write has survived", text == "pizza", f"the read returns {text!r}")
