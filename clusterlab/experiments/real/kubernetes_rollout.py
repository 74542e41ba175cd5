"""Kubernetes: how rollouts, node drains and liveness probes affect users."""

from collections.abc import Mapping
from itertools import pairwise
from typing import Any

from clusterlab.core.errors import ScenarioError
from clusterlab.core.spec import Read
from clusterlab.experiments.base import Check, Results, RunContext
from clusterlab.experiments.real.kubernetes_nodes import KubernetesExperiment
from clusterlab.real.kubernetes import KubernetesClient, KubernetesCluster, manifests

START_S = 2
"""The time (s) that a new pod needs before it can serve requests."""


class KubernetesRollout(KubernetesExperiment):
    """Roll out a new version under load, without probes."""

    name = "kubernetes-rollout"
    fields: Mapping[str, Any] = {}
    errors_expected = (10, 100_000)

    def play(self, cluster: KubernetesCluster, context: RunContext) -> Results:
        def version(number: int) -> dict[str, Any]:
            env = {"VERSION": number, "START_S": START_S, "WORK_MS": 20}
            return manifests.deployment("web", 3, env=env, **self.fields)

        cluster.api.apply(manifests.service("web"))
        cluster.api.apply(version(1))
        cluster.run_until_ready(web=3)
        cluster.run(1000 * START_S + 1500)
        for number in range(6):
            client = KubernetesClient(f"c{number}", workload=lambda _: Read(), every_ms=(10, 50))
            cluster.add_client(client)
        cluster.run(1000)
        began_ms = cluster.now_ms
        context.say("rolling out a new version")
        cluster.api.apply(version(2))
        cluster.run_kubectl("rollout status deployment/web --timeout=60s")
        took_s = (cluster.now_ms - began_ms) / 1000
        cluster.run(1000 * START_S + 2000)
        for name in cluster.clients:
            cluster.pause(name)
        context.say(f"the rollout took {took_s:.1f} s")
        after = [op for op in cluster.history if op.invoked_ms > began_ms]
        errors, requests = sum(op.outcome != "ok" for op in after if op.returned_ms), len(after)
        yield {"rollout time (s)": round(took_s, 1), "requests": requests, "errors": errors}
        least, most = self.errors_expected
        expectation = "users get no errors" if not most else "users get errors"
        yield Check(expectation, least <= errors <= most, f"{errors} of {requests} requests")


class KubernetesRolloutReady(KubernetesRollout):
    """Repeat the rollout with a readiness probe."""

    name = "kubernetes-rollout-ready"
    fields: Mapping[str, Any] = {"readinessProbe": manifests.http_get("/", 1)}
    errors_expected = (1, 100_000)


class KubernetesRolloutDrained(KubernetesRollout):
    """Also add a `preStop` hook, which keeps each old pod serving for 3 s before the pod stops."""

    name = "kubernetes-rollout-drained"
    fields: Mapping[str, Any] = {
        "readinessProbe": manifests.http_get("/", 1),
        "lifecycle": {"preStop": {"sleep": {"seconds": 3}}},
        "grace_s": 8,
    }
    errors_expected = (0, 0)


class KubernetesDrain(KubernetesExperiment):
    """Drain a node when the disruption budget requires every pod to be available."""

    name = "kubernetes-drain"

    def play(self, cluster: KubernetesCluster, context: RunContext) -> Results:
        cluster.api.apply(manifests.deployment("web", 2))
        cluster.api.apply(manifests.disruption_budget("web", 2))
        cluster.run_until_ready(web=2)
        cluster.run_until(
            lambda: "observedGeneration" in _budget(cluster), what="the disruption budget's status"
        )
        machine = next(name for name in cluster.machines if cluster.running(name))
        tight = self.drain(cluster, machine, "4s")
        context.say(f"the budget requires both pods, so the drain of {machine} {_ending(tight)}")
        cluster.api.patch("deployments", "web", {"spec": {"replicas": 3}})
        cluster.run_until_ready(web=3)
        cluster.run_until(
            lambda: _budget(cluster)["disruptionsAllowed"] > 0,
            what="the budget to allow a disruption",
        )
        wide = self.drain(cluster, machine, "30s")
        context.say(f"with a third pod to spare, the drain {_ending(wide)}")
        yield {"two pods": tight, "three pods": wide}
        has_timed_out = tight == _timed_out("4s")
        yield Check("without a spare pod, the drain doesn't finish", has_timed_out, tight)
        yield Check("with a spare pod, the drain finishes", wide == "drained", wide)

    def drain(self, cluster: KubernetesCluster, machine: str, limit: str) -> str:
        """Drain a node. Return "drained", or the reason why the drain failed."""
        try:
            cluster.run_kubectl(f"drain {machine} --timeout={limit}")
        except ScenarioError as refused:
            return _timed_out(limit) if "timeout reached" in str(refused) else str(refused)
        return "drained"


def _timed_out(limit: str) -> str:
    return f"not within {limit}"


def _ending(result: str) -> str:
    return "finishes" if result == "drained" else f"doesn't finish ({result})"


def _budget(cluster: KubernetesCluster) -> dict[str, Any]:
    return dict(cluster.api.get("poddisruptionbudgets", "web").get("status", {}))


class KubernetesLiveness(KubernetesExperiment):
    """Pause a database for a few seconds. The web pods' liveness probes depend on the database."""

    name = "kubernetes-liveness"
    asks_database = True
    grace_s = 10  # long enough that the database's node isn't marked NotReady

    def play(self, cluster: KubernetesCluster, context: RunContext) -> Results:
        home = cluster.machines[-1]
        cluster.api.apply(manifests.deployment("database", 1, node=home))
        cluster.run_until_ready(database=1)
        cluster.run_kubectl(f"cordon {home}")
        (database,) = cluster.running(home).values()
        env = {"START_S": START_S}
        if self.asks_database:
            env["DATABASE"] = database["port"]
        probes = {
            "livenessProbe": manifests.http_get("/healthy", 2),
            "readinessProbe": manifests.http_get("/", 1),
        }
        cluster.api.apply(manifests.service("web"))
        cluster.api.apply(manifests.deployment("web", 3, env=env, **probes))
        cluster.run_until_ready(web=3)
        cluster.add_client(KubernetesClient("c1", workload=lambda _: Read(), every_ms=20))
        cluster.run_until(lambda: bool(cluster.history.ok()), what="the first response")
        cluster.pause(home)
        context.say(f"the database on {home} stops responding")
        cluster.run(4000)
        cluster.resume(home)
        context.say("the database responds again after 4 s")
        cluster.run(2000)
        cluster.run_until_ready(web=3)
        cluster.run(2000)
        pods = (item for machine in cluster.machines for item in cluster.running(machine).items())
        restarts = [pod["restarts"] for name, pod in pods if name.startswith("web")]
        context.say(f"restarts per web pod: {', '.join(map(str, restarts))}")
        answered = [op.returned_ms or 0.0 for op in cluster.history.ok()]
        downtime_s = max((b - a for a, b in pairwise(answered)), default=0.0) / 1000
        yield {"restarts": sum(restarts), "downtime (s)": round(downtime_s, 1)}
        detail = f"restarts: {restarts}; downtime: {downtime_s:.1f} s"
        if self.asks_database:
            yield Check("all pods are restarted", min(restarts) > 0, detail)
        else:
            yield Check("no pod is restarted", sum(restarts) == 0, detail)


class KubernetesLivenessShallow(KubernetesLiveness):
    """Repeat the pause with a liveness probe that checks only the pod itself."""

    name = "kubernetes-liveness-shallow"
    asks_database = False
