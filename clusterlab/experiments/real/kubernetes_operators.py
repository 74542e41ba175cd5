"""Kubernetes operators: why leader election isn't enough when the leader pauses."""

import threading
from contextlib import suppress

from clusterlab.experiments.base import Check, Results, RunContext
from clusterlab.experiments.real.kubernetes_nodes import KubernetesExperiment, node_of
from clusterlab.protocols.systems.controller import Controller
from clusterlab.real.kubernetes import Api, ApiError, KubernetesCluster, lean_python, manifests

LEASE_S, WORK_S = 3, 1.0


class KubernetesTwoLeaders(KubernetesExperiment):
    """Pause an operator's leader for longer than its lease, and then resume the leader."""

    name = "kubernetes-two-leaders"
    machines = 2
    grace_s = 20  # long enough that the paused node isn't marked NotReady
    fenced = False

    def play(self, cluster: KubernetesCluster, context: RunContext) -> Results:
        self.cluster = cluster
        work = {"kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": "work"}}
        cluster.api.apply({**work, "data": {"count": "0", "by": "nobody"}}, "us")
        env = {
            "ACCESS": cluster.access,
            "LEASE_S": LEASE_S,
            "WORK_S": WORK_S,
            "FENCED": "yes" if self.fenced else "no",
        }
        command = lean_python("operators")
        cluster.api.apply(manifests.stateful_set("operator", 2, env=env, command=command))
        cluster.run_until(lambda: self.count() >= 2, what="the operator to start counting")
        first = self.by()
        cluster.run(1000 * WORK_S / 2)  # pause between the leader's read and its write
        machine = node_of(cluster, first)
        cluster.pause(machine)
        paused_at = self.count()
        context.say(
            f"{first} is the leader and has counted to {paused_at}; its node {machine} is paused"
        )
        cluster.run_until(lambda: self.by() != first and self.count() >= paused_at + 3, what="work")
        before = self.count()
        second = self.by()
        context.say(f"{second} has taken over and counted to {before}; {first} resumes")
        cluster.resume(machine)
        seen = [before]
        for _ in range(60):
            cluster.run(50)
            if self.count() != seen[-1]:
                seen.append(self.count())
        context.say(f"counter values after that: {', '.join(map(str, seen))}")
        yield {"counter before resume": before, "lowest value afterward": min(seen)}
        went_back = min(seen) < before
        detail = f"counter values: {', '.join(map(str, seen))}"
        if self.fenced:
            yield Check("the stale write is rejected", not went_back, detail)
        else:
            yield Check(
                "both replicas act as leader, and newer updates are lost", went_back, detail
            )

    def count(self) -> int:
        return int(self.cluster.api.get("configmaps", "work")["data"]["count"])

    def by(self) -> str:
        """Return the operator replica that wrote the counter most recently."""
        return str(self.cluster.api.get("configmaps", "work")["data"]["by"])


class KubernetesFenced(KubernetesTwoLeaders):
    """Repeat the pause, but make each write conditional on the `resourceVersion` that was read.

    This is optimistic concurrency control, which is weaker than a fencing token. The stale write is
    rejected only because the new leader has already changed the same object.
    """

    name = "kubernetes-fenced"
    fenced = True


class KubernetesController(KubernetesExperiment):
    """Run two replicas of a controller while pods are deleted and a node crashes."""

    name = "kubernetes-controller"

    def __init__(self, controller: type[Controller] = Controller) -> None:
        self.controller = controller

    def play(self, cluster: KubernetesCluster, context: RunContext) -> Results:
        self.most = 0
        self.refused = 0
        self.going = True
        for number in (1, 2):
            threading.Thread(target=self.keep, args=(cluster.api, number), daemon=True).start()
        try:
            cluster.run_until_ready(mine=3)
            context.say("three pods are running")
            cluster.api.delete("pods", "mine-1")
            cluster.run(500)
            cluster.run_until_ready(mine=3)
            context.say("mine-1 was deleted and has been re-created")
            # The scheduler doesn't spread standalone pods, so a node may have several.
            victim = max(cluster.machines, key=lambda name: len(cluster.running(name)))
            stranded = sorted(cluster.running(victim))
            cluster.kill(victim)
            cluster.run_until(
                lambda: victim in cluster.unready_nodes(), what="the node to be marked NotReady"
            )
            cluster.run_until(
                lambda: all(cluster.phase(pod) == "terminating" for pod in stranded),
                what="eviction",
            )
            for pod in stranded:
                cluster.api.delete("pods", pod, gracePeriodSeconds=0)
            cluster.run_until_ready(mine=3)
            names = ", ".join(stranded)
            context.say(f"{victim} crashed; after a force-delete, other nodes took over {names}")
        finally:
            self.going = False
        yield {"max pods": self.most, "duplicate creates rejected": self.refused}
        yield Check("there are never more than three pods", self.most == 3, f"at most {self.most}")

    def keep(self, api: Api, number: int) -> None:
        """Run one controller replica, which creates and deletes pods while `going` is true."""

        def create(_: Controller, pod: str) -> None:
            try:
                api.create(manifests.single_pod(pod, "mine"))
            except ApiError as refused:
                self.refused += refused.status == 409  # the pod already exists

        def delete(_: Controller, pod: str) -> None:
            with suppress(ApiError):
                api.delete("pods", pod)

        acts = {"create": create, "delete": delete}
        copy = type("Acting", (self.controller,), acts)(f"k{number}", api="api", app="mine")
        for pods in api.follow("pods", "app=mine", going=lambda: self.going):
            self.most = max(self.most, len(pods))
            copy.reconcile(3, tuple(sorted(pods)))
