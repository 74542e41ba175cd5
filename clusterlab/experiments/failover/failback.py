"""Failback: the old primary restarts, catches up, and takes over again in a planned switchover."""

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.network import Network
from clusterlab.experiments.base import Check, Experiment, Results, RunContext
from clusterlab.experiments.failover import models as failover_models
from clusterlab.histories.durability import lost_writes
from clusterlab.protocols.client import Client, counting_writes
from clusterlab.protocols.failover import SwitchOver
from clusterlab.protocols.replication import Asynchronous

LAG_MS = 400


class FailoverFailback(Experiment):
    """The old primary restarts with unreplicated writes, and is later made primary again."""

    name = "failover-failback"
    network = Network(delay_ms=(1, 5))
    models = (
        failover_models.primary_restart(Asynchronous),
        failover_models.switchover(Asynchronous),
    )
    group = Asynchronous.group(2, lag_ms=LAG_MS, manager_options={"failure_timeout_ms": 300})

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        cluster.run_until_leader()
        work = counting_writes("x")
        client = Client("c1", servers=("n1", "n2"), workload=work, every_ms=40, retry_ms=200)
        cluster.add_client(client)
        cluster.run(1_000)
        cluster.kill("n1")
        cluster.run_until(lambda: cluster.leader() == "n2", what="n2 to take over")
        cluster.run(300)
        context.say("n1 crashes, and n2 takes over")
        cluster.restart("n1")
        cluster.run_until(lambda: "n1" in cluster.state("m")["complete"], what="n1 to catch up")
        given_up = sum(
            note.data["data"] for note in cluster.trace.notes("given up") if note.node == "n1"
        )
        context.say(f"n1 restarts, discards {given_up} unreplicated writes, and catches up")
        failed_over = self.lost(cluster)
        begun_ms = cluster.now_ms
        cluster.invoke("m", SwitchOver("n1"))
        cluster.run_until(lambda: cluster.leader() == "n1", what="n1 to become primary again")
        took_ms = cluster.now_ms - begun_ms
        cluster.run(500)
        switched_over = self.lost(cluster) - failed_over
        context.say(f"the switchover to n1 takes {took_ms:.0f} ms and loses {switched_over} writes")
        yield {
            "writes lost in failover": failed_over,
            "writes lost in switchover": switched_over,
            "switchover (ms)": took_ms,
        }
        detail = f"{failed_over} writes were lost; n1 discarded {given_up} when it restarted"
        yield Check("the failover loses the unreplicated writes", failed_over > 0, detail)
        detail = f"{switched_over} writes were lost, and it took {took_ms:.0f} ms"
        yield Check("the planned switchover loses nothing", switched_over == 0, detail)

    def lost(self, cluster: BaseCluster) -> int:
        return len(lost_writes(cluster))
