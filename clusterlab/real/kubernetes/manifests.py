"""Build objects for `api.apply`, with the same structure as Kubernetes YAML manifests.

>>> deployment("web", 3)["spec"]["replicas"]
3
"""

from typing import Any

from clusterlab.core.history import Apply
from clusterlab.real.kubernetes.api import Object


def pod(
    name: str,
    *,
    grace_s: int = 2,
    env: dict[str, Any] | None = None,
    node: str | None = None,
    **fields: Any,
) -> Object:
    """Return a pod template with a single container.

    Args:
        name: The value of the `app` label.
        grace_s: The pod's termination grace period in seconds.
        env: Environment variables for the pod's process.
        node: If given, the pod can run only on this node.
        fields: Extra container fields, such as `command` or `readinessProbe`.
    """
    variables = [{"name": key, "value": str(value)} for key, value in (env or {}).items()]
    container = {"name": "main", "image": "server", "env": variables, **fields}
    return {
        "metadata": {"labels": {"app": name}},
        "spec": {
            "terminationGracePeriodSeconds": grace_s,
            "containers": [container],
            "nodeSelector": {"kubernetes.io/hostname": node} if node else {},
        },
    }


def deployment(
    name: str, replicas: int, *, strategy: Object | None = None, **fields: Any
) -> Object:
    """Return a Deployment of `replicas` identical pods. `fields` are passed to `pod`."""
    about = {"strategy": {"rollingUpdate": strategy}} if strategy else {}
    return _owner("Deployment", name, replicas, about, fields)


def stateful_set(name: str, replicas: int, **fields: Any) -> Object:
    """Return a StatefulSet, whose pods have stable names such as `db-0` and `db-1`."""
    about = {"serviceName": name, "podManagementPolicy": "Parallel"}
    return _owner("StatefulSet", name, replicas, about, fields)


def _owner(kind: str, name: str, replicas: int, about: Object, fields: Object) -> Object:
    spec = {
        "replicas": replicas,
        "selector": {"matchLabels": {"app": name}},
        "template": pod(name, **fields),
        **about,
    }
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def from_operation(operation: Apply) -> Object:
    """Convert an Apply operation to a manifest whose pods have an HTTP readiness probe."""
    make = stateful_set if operation.kind == "StatefulSet" else deployment
    probe = http_get("/", 1)
    return make(
        operation.name, operation.replicas, env={"VERSION": operation.version}, readinessProbe=probe
    )


def service(name: str) -> Object:
    """Return a Service that routes to the ready pods labeled `app: NAME`."""
    spec = {"selector": {"app": name}, "ports": [{"port": 80}]}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}


def disruption_budget(name: str, available: int) -> Object:
    """Return a PodDisruptionBudget that keeps `available` pods running during a node drain."""
    spec = {"minAvailable": available, "selector": {"matchLabels": {"app": name}}}
    about = {"name": name}
    return {
        "apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": about, "spec": spec
    }  # fmt: skip


def http_get(path: str, failures: int = 3) -> Object:
    """Return an HTTP probe that runs once per second."""
    return {"httpGet": {"path": path, "port": 80}, "periodSeconds": 1, "failureThreshold": failures}


def single_pod(name: str, app: str, **fields: Any) -> Object:
    """Return a standalone pod, which only a controller of your own would recreate."""
    template = pod(app, **fields)
    template["metadata"]["name"] = name
    return {"apiVersion": "v1", "kind": "Pod", **template}
