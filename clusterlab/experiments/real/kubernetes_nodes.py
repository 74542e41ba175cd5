"""Kubernetes: a node crashes, a node is partitioned, or the control plane goes down."""

from abc import abstractmethod
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Read
from clusterlab.experiments.base import Check, Results, RunContext
from clusterlab.experiments.real.base import RealServerExperiment
from clusterlab.real.kubernetes import (
    NO_ANSWER,
    ApiError,
    KubernetesClient,
    KubernetesCluster,
    manifests,
)


class KubernetesExperiment(RealServerExperiment):
    """The base class for experiments on a real Kubernetes cluster."""

    machines = 3
    stores = 1
    grace_s = 5

    def servers(self, **options: Any) -> KubernetesCluster:
        return KubernetesCluster(self.machines, stores=self.stores, grace_s=self.grace_s, **options)

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        assert isinstance(cluster, KubernetesCluster)
        yield from self.play(cluster, context)

    @abstractmethod
    def play(self, cluster: KubernetesCluster, context: RunContext) -> Results:
        """Run the scenario, and yield its checks and metrics."""


def node_of(cluster: KubernetesCluster, pod: str) -> NodeId:
    """Return the node that is running a pod's process."""
    return next(name for name in cluster.machines if pod in cluster.running(name))


class KubernetesNodeCrash(KubernetesExperiment):
    """Crash a node that runs one Deployment pod and one StatefulSet pod."""

    name = "kubernetes-node-crash"

    def play(self, cluster: KubernetesCluster, context: RunContext) -> Results:
        cluster.api.apply(manifests.deployment("web", 3))
        cluster.api.apply(manifests.stateful_set("db", 1))
        cluster.run_until_ready(web=3, db=1)
        victim = node_of(cluster, "db-0")
        context.say(f"{victim} crashes while running {', '.join(cluster.running(victim))}")
        crashed_ms = cluster.now_ms
        cluster.kill(victim)
        cluster.run_until(
            lambda: victim in cluster.unready_nodes(), what="the node to be marked NotReady"
        )
        noticed_s = (cluster.now_ms - crashed_ms) / 1000
        context.say(f"after {noticed_s:.1f} s, the node is marked NotReady")
        cluster.run_until(lambda: cluster.ready("web") == 3, what="a replacement web pod")
        replaced_s = (cluster.now_ms - crashed_ms) / 1000
        context.say(f"after {replaced_s:.1f} s, web has three pods again")
        cluster.run(10_000)
        left = cluster.phase("db-0")
        context.say(f"10 s later, db-0 is still {left}; now its node restarts")
        back_ms = cluster.now_ms
        cluster.restart(victim)
        cluster.run_until(lambda: cluster.ready("db") == 1, what="db-0")
        back_s = (cluster.now_ms - back_ms) / 1000
        context.say(f"db-0 is running again {back_s:.1f} s later")
        yield {
            "time to NotReady (s)": round(noticed_s, 1),
            "time to replace web pod (s)": round(replaced_s, 1),
            "db recovery after node restart (s)": round(back_s, 1),
        }
        yield Check("the Deployment's pod is replaced", replaced_s > 0, f"{replaced_s:.1f} s")
        yield Check(
            "the StatefulSet's pod is not replaced", left == "terminating", f"db-0 is {left}"
        )


class KubernetesForceDelete(KubernetesExperiment):
    """Force-delete a pod whose node is partitioned but still running."""

    name = "kubernetes-force-delete"

    def play(self, cluster: KubernetesCluster, context: RunContext) -> Results:
        cluster.api.apply(manifests.stateful_set("db", 1))
        cluster.run_until_ready(db=1)
        old = node_of(cluster, "db-0")
        cluster.isolate(old)
        context.say(f"{old}, which runs db-0, is partitioned from the API server")
        cluster.run_until(lambda: cluster.phase("db-0") == "terminating", what="db-0 to be evicted")
        context.say("db-0 is stuck terminating, so an administrator force-deletes it")
        cluster.api.delete("pods", "db-0", gracePeriodSeconds=0)
        cluster.run_until(lambda: cluster.ready("db") == 1, what="a new db-0")
        both = [name for name in cluster.machines if "db-0" in cluster.running(name)]
        began_ms = cluster.now_ms
        context.say(f"db-0 is now running on {' and '.join(both)}")
        cluster.run(3000)
        cluster.heal()
        cluster.run_until(lambda: "db-0" not in cluster.running(old), what="the old db-0 to stop")
        both_s = (cluster.now_ms - began_ms) / 1000
        context.say(f"the partition heals, and {old} stops its db-0")
        yield {"pods named db-0": len(both), "overlap (s)": round(both_s, 1)}
        detail = f"on {' and '.join(both)}"
        yield Check("two processes have the same identity", len(both) == 2, detail)
        yield Check("the old process stops when its node reconnects", both_s > 0, "")


class KubernetesNoMajority(KubernetesExperiment):
    """Crash two of the three etcd members, so that etcd loses its quorum."""

    name = "kubernetes-no-majority"
    stores = 3
    what = "two of the three etcd members"

    def victims(self, cluster: KubernetesCluster) -> tuple[NodeId, ...]:
        return cluster.stores[:2]

    def play(self, cluster: KubernetesCluster, context: RunContext) -> Results:
        cluster.api.apply(manifests.service("web"))
        cluster.api.apply(manifests.deployment("web", 3))
        cluster.run_until_ready(web=3)
        client = KubernetesClient("c1", workload=lambda _: Read(), every_ms=50, give_up_ms=1000)
        cluster.add_client(client)
        cluster.run_until(lambda: bool(cluster.history.ok()), what="the first response")
        for name in self.victims(cluster):
            cluster.kill(name)
        began_ms = cluster.now_ms
        context.say(f"{self.what} have crashed")
        cluster.run(2000)
        machine = cluster.machines[0]
        pod = next(iter(cluster.running(machine)))
        cluster.crash(pod)
        cluster.run_until(
            lambda: cluster.running(machine).get(pod, {}).get("restarts", 0) > 0,
            what="the container to restart",
        )
        context.say(f"a container on {machine} crashed, and the kubelet restarted it")
        try:
            cluster.api.patch("deployments", "web", {"spec": {"replicas": 5}})
            answer = "accepted"
        except ApiError as error:
            answer = str(error)
        except NO_ANSWER:
            answer = "no response"
        context.say(f"request to add two pods: {answer}")
        cluster.run(2000)
        ended_ms = cluster.now_ms
        for name in self.victims(cluster):
            cluster.restart(name)
        cluster.run_until(cluster.is_api_ready, what="the API server")
        cluster.api.patch("deployments", "web", {"spec": {"replicas": 5}})
        cluster.run_until_ready(web=5)
        context.say("the control plane is back, and the Deployment scales to five pods")
        during = [op for op in cluster.history if began_ms < op.invoked_ms < ended_ms - 1000]
        answered, asked = sum(op.outcome == "ok" for op in during), len(during)
        yield {"requests": asked, "succeeded": answered, "scale-up request": answer}
        yield Check(
            "existing pods keep serving requests",
            answered > 0.6 * asked > 0,
            f"{answered} of {asked}",
        )
        yield Check("a crashed container is restarted", bool(pod), pod)
        rejected = answer != "accepted"
        yield Check("the desired state can't be changed", rejected, answer)


class KubernetesNoApi(KubernetesNoMajority):
    """Crash the API server and the controllers."""

    name = "kubernetes-no-api"
    stores = 1
    what = "the API server and the controllers"

    def victims(self, cluster: KubernetesCluster) -> tuple[NodeId, ...]:
        return ("api", "controllers")
