"""The checks of controllers that reconcile a desired state: Kubernetes and ECS."""

from collections.abc import Callable
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, Property, always, eventually
from clusterlab.core.history import Apply
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.fuzz.builtin_models import target
from clusterlab.fuzz.builtin_models.workloads import CONVERGENCE_MS
from clusterlab.protocols.systems.controller import Controller, PodStore
from clusterlab.protocols.systems.ecs import EcsScheduler, UpdateService
from clusterlab.protocols.systems.hosts import Host
from clusterlab.protocols.systems.kubernetes import ControlPlane


@always("OneOfAName", reads=("running",))
def ONE_POD_PER_NAME(state: GlobalState) -> PredicateResult:
    """A StatefulSet runs at most one pod of each name at a time."""
    host_by_pod: dict[str, NodeId] = {}
    for host in state.having("running"):
        for name, _, _ in host.running.values():
            if name in host_by_pod and name.startswith("db-") and host.id in state.up:
                return f"{host_by_pod[name]} and {host.id} both run {name}"
            host_by_pod[name] = host.id
    return True


def _is_in_desired_state(
    desired: Callable[[NodeView], dict[str, tuple[int, int]]], state: GlobalState
) -> PredicateResult:
    (manager,) = state.having("units", "hosts")
    for name, (count, version) in desired(manager).items():
        ready = sum(
            running_version == version and unit.startswith(name) and is_ready
            for host in state.having("running")
            for unit, running_version, is_ready in host.running.values()
        )
        if ready != count:
            return f"{name} has {ready} ready replicas instead of {count}"
    return True


def reaches_desired_state(desired: Callable[[NodeView], dict[str, tuple[int, int]]]) -> Property:
    """Return a property that the ready replicas eventually match the desired state.

    `desired(manager)` maps each workload's name to its desired (count, version).
    """
    return eventually(
        "AsDeclared", partial(_is_in_desired_state, desired), within_ms=CONVERGENCE_MS
    )


def _workloads(manager: NodeView) -> dict[str, tuple[int, int]]:
    return {
        name: (workload.replicas, workload.version) for name, workload in manager.workloads.items()
    }


DESIRED_STATE_IS_REACHED = reaches_desired_state(_workloads)


def with_hosts(node: type[Any], size: int, **options: Any) -> list[Node]:
    """Create a manager `m`, and hosts that frequently report to the manager."""
    hosts = tuple(f"n{number}" for number in range(1, size + 1))
    manager = node("m", hosts=hosts, resync_ms=50, **options)
    return [manager, *(Host(name, manager="m", report_ms=50, start_ms=20) for name in hosts)]


@target("kubernetes", ControlPlane, roles=(Host,))
def kubernetes_model(node: type[Any], size: int) -> Model:
    """A StatefulSet never runs a pod twice. Assumes commands arrive in order.

    Nodes receive the control plane's commands in order, as they would over one connection. A stale
    command that arrived late could start a second pod with the same name.
    """
    manifests: tuple[Message, ...] = (
        *(Apply("web", 3), Apply("db", 2, kind="StatefulSet"), Apply("web", 3, version=2)),
    )
    return Model(
        partial(with_hosts, node, size, grace_ms=300, toleration_ms=300),
        invoke=tuple(("m", manifest) for manifest in manifests),
        invoke_again=True,
        properties=(ONE_POD_PER_NAME, DESIRED_STATE_IS_REACHED),
        faults=Faults(links="lossy-fifo"),
    )


@eventually("PodsAsWanted", within_ms=CONVERGENCE_MS, stays=True)
def PODS_CONVERGE(state: GlobalState) -> PredicateResult:
    (api,) = state.having("pods", "wanted")
    names = tuple(f"web-{number}" for number in range(api.wanted))
    return api.pods == names or f"the pods are {api.pods}, but should be {names}"


def _controllers(node: type[Any], count: int) -> list[Node]:
    names = tuple(f"c{number}" for number in range(1, count + 1))
    first = ("web-1", "web-7")
    store = PodStore("api", watchers=names, wanted=3, first=first)
    return [store, *(node(name, api="api") for name in names)]


@target("controller", Controller, sizes=(2,), roles=(PodStore,))
def controller_model(node: type[Any], size: int) -> Model:
    """Pods converge to the desired state. Assumes no watch event is lost."""
    nodes = partial(_controllers, node, size)
    return Model(
        nodes, properties=(PODS_CONVERGE,), faults=Faults(links="reliable", failures="none")
    )


def _services(manager: NodeView) -> dict[str, tuple[int, int]]:
    updates = {name: service.wish for name, service in manager.services.items()}
    return {name: (update.desired, update.version) for name, update in updates.items()}


@target("ecs", EcsScheduler)
def ecs_model(node: type[Any], size: int) -> Model:
    """Each service eventually runs its desired number of tasks."""
    zones = tuple("ab"[number % 2] for number in range(size))
    updates = (UpdateService("web", 3), UpdateService("api", 2), UpdateService("web", 3, 2))
    return Model(
        partial(with_hosts, node, size, zones=zones, instance_timeout_ms=300),
        invoke=tuple(("m", update) for update in updates),
        invoke_again=True,
        properties=(reaches_desired_state(_services),),
    )
