"""Reads a pod's spec to find its environment variables and any unsupported features.

Like everything that a node imports, this module uses only the standard library.
"""

import re
from collections.abc import Iterator, Mapping

from clusterlab.real.kubernetes.api import Object

PROBES = ("startupProbe", "readinessProbe", "livenessProbe")
HOOKS = ("postStart", "preStop")
UNSUPPORTED_IN_POD = ("activeDeadlineSeconds", "readinessGates")
UNSUPPORTED_IN_CONTAINER = (
    "envFrom",
    "restartPolicy",  # makes an init container a sidecar
    "volumeDevices",
    "volumeMounts",
    "workingDir",
)
FIELD_PATH = re.compile(
    r"metadata\.(?:name|namespace|uid)|spec\.nodeName|status\.podIP"
    r"|metadata\.(?P<map>labels|annotations)\['(?P<key>.+)'\]"
)
"""The fields of a pod that `valueFrom.fieldRef` can read."""
REFERENCE = re.compile(r"\$\$|\$\(([^)]*)\)")


def unsupported_features(spec: Object) -> list[str]:
    """The parts of a pod's spec that affect its behavior but that our nodes don't support.

    >>> unsupported_features(
    ...     {"containers": [{"name": "a", "livenessProbe": {"grpc": {"port": 1}}}]}
    ... )
    ['livenessProbe.grpc']
    """
    features = [name for name in UNSUPPORTED_IN_POD if spec.get(name)]
    if len(spec["containers"]) > 1:
        features.append("more than one container")
    for container in spec["containers"]:
        features += _unsupported_in(container)
    for container in spec.get("initContainers", ()):
        features += (f"initContainers.{name}" for name in _unsupported_in(container))
        if not (container.get("command") or container.get("args")):
            features.append("an init container without a command")
    return list(dict.fromkeys(features))


def _unsupported_in(container: Object) -> Iterator[str]:
    yield from (name for name in UNSUPPORTED_IN_CONTAINER if container.get(name))
    for variable in container.get("env", ()):
        for source, reference in variable.get("valueFrom", {}).items():
            if source != "fieldRef":
                yield f"valueFrom.{source}"
            elif not FIELD_PATH.fullmatch(reference["fieldPath"]):
                yield f"valueFrom.fieldRef of {reference['fieldPath']}"
    lifecycle = container.get("lifecycle", {})
    yield from (f"lifecycle.{name}" for name in lifecycle if name not in HOOKS)
    handlers = {name: container.get(name, {}) for name in PROBES}
    handlers |= {f"lifecycle.{name}": lifecycle.get(name, {}) for name in HOOKS}
    for name, handler in handlers.items():
        if "grpc" in handler:
            yield f"{name}.grpc"
        if "tcpSocket" in handler and name not in PROBES:  # a kubelet rejects this too
            yield f"{name}.tcpSocket"
        if handler.get("httpGet", {}).get("scheme", "HTTP") != "HTTP":
            yield f"{name}.httpGet.scheme"
        for action in ("httpGet", "tcpSocket"):
            if handler.get(action, {}).get("host"):
                yield f"{name}.{action}.host"


def expand(text: str, variables: Mapping[str, str]) -> str:
    """Expand `$(NAME)` references as Kubernetes does.

    `$$` is an escaped `$`. References to unknown names are left unchanged.

    >>> expand("$(A) $$(A) $(B)", {"A": "1"})
    '1 $(A) $(B)'
    """
    return REFERENCE.sub(
        lambda match: "$" if match[1] is None else variables.get(match[1], match[0]), text
    )


def environment(container: Object, pod: Object, defaults: Mapping[str, str]) -> dict[str, str]:
    """A container's environment variables, added to `defaults`.

    Each value can refer to earlier variables.
    """
    variables = dict(defaults)
    for variable in container.get("env", ()):
        if "valueFrom" in variable:
            value = _field(pod, variable["valueFrom"]["fieldRef"]["fieldPath"])
        else:
            value = expand(str(variable.get("value", "")), variables)
        variables[variable["name"]] = value
    return variables


def _field(pod: Object, path: str) -> str:
    match = FIELD_PATH.fullmatch(path)
    if match and match["map"]:
        return str(pod["metadata"].get(match["map"], {}).get(match["key"], ""))
    section, name = path.split(".")
    return str(pod[section].get(name, ""))
