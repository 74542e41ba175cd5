"""A model of Amazon ECS services: desired count, rolling updates and automatic rollback.

Not modeled: load balancers, capacity providers, rebalancing between zones, and Fargate. The real
ECS learns from EC2 that an instance is gone. This model instead waits until the instance's agent
has been silent for `instance_timeout_ms`, whose default is our own choice.

The circuit breaker always has its rollback option on. Without that option, ECS stalls a failed
deployment, as this model does when there is nothing to roll back to. There is no
`forceNewDeployment` either, so only another version starts a new deployment.

| Behavior | Value | Source |
|---|---|---|
| Stopped tasks are replaced until the desired count is reached | - | ECS Developer Guide, Services |
| A task goes to the zone with the fewest of the service's tasks, then to that zone's instance with the fewest such tasks | - | Same, Update service parameters |
| Minimum healthy tasks during a rolling update | `minimumHealthyPercent` of the desired count, rounded up | Same, Rolling update |
| Maximum tasks during a rolling update | `maximumPercent` of the desired count, rounded down | Same |
| Failed tasks that trip the circuit breaker | Half the desired count, at least 3 (10 in older guides) and at most 200 | ECS API, DeploymentCircuitBreaker |
| A task that becomes healthy resets the failure count | On by default | Same, `resetOnHealthyTask` |
| Only a deployment in progress can fail, and then it launches no more tasks | - | ECS Developer Guide, Deployment circuit breaker |
| A rollback is in progress until it completes, and until then there is nothing to roll back to | - | Same |
| The threshold follows the latest desired count | - | Same, Threshold configuration |
| Changing the desired count starts no deployment, so a rollback keeps the new count | - | ECS API, UpdateService, `desiredCount` |
"""  # noqa: E501 - a table

from dataclasses import replace
from typing import Any, NamedTuple

from clusterlab.core.display import draw
from clusterlab.core.history import AdminOperation
from clusterlab.core.node import NodeId, durable
from clusterlab.protocols.systems.hosts import Manager, Report, Unit, as_item


class UpdateService(AdminOperation):
    """Run `desired` tasks of `version`. Both percentages are relative to the desired count."""

    name: str
    desired: int
    version: int = 1
    minimum_healthy_percent: int = 100
    maximum_percent: int = 200


class Deployment(NamedTuple):
    """A service's desired state, and the progress of its rollout."""

    wish: UpdateService
    completed: UpdateService | None = None  # the last successful deployment: the rollback target
    failures: int = 0


class EcsScheduler(Manager):
    """The ECS service scheduler.

    Args:
        zones: The Availability Zone of each instance in `hosts`.
        circuit_breaker: Whether a deployment whose tasks keep failing is stopped and rolled back.
        instance_timeout_ms: How long an instance may go without reporting before the instance and
            its tasks are considered lost.
    """

    zones: tuple[str, ...]
    circuit_breaker: bool = True
    instance_timeout_ms: int = 60_000

    services: dict[str, Deployment] = durable({})

    def on_update_service(self, src: NodeId, m: UpdateService) -> None:
        """Start a new deployment if the version has changed. Otherwise, only scale the service."""
        service = self.services.get(m.name)
        if service is None:
            self.services[m.name] = Deployment(m)
        elif m.version != service.wish.version:
            self.services[m.name] = Deployment(m, service.completed)
        elif self._has_failed(service):  # it stays failed, even if its threshold rises
            failures = max(service.failures, failure_threshold(m.desired))
            self.services[m.name] = service._replace(wish=m, failures=failures)
        else:
            self._check_threshold(service._replace(wish=m))

    def on_report(self, src: NodeId, m: Report) -> None:
        """Reset a deployment's failure count if one of its tasks has just become healthy."""
        for task in self.units:
            if (task.number, True) in m.running and not task.ready and self._counts(task):
                self.services[task.owner] = self.services[task.owner]._replace(failures=0)
        super().on_report(src, m)

    def unit_failed(self, unit: Unit) -> None:
        """Drop a failed task so that it is replaced, and count it against its deployment."""
        self.note("task failed", unit.name)
        self.units = tuple(task for task in self.units if task.number != unit.number)
        if self._counts(unit):
            service = self.services[unit.owner]
            self._check_threshold(service._replace(failures=service.failures + 1))

    def _counts(self, task: Unit) -> bool:
        """Return whether a task belongs to a deployment that has neither completed nor failed."""
        service = self.services[task.owner]
        has_completed = service.completed is not None and service.completed.version == task.version
        is_over = has_completed or self._has_failed(service)
        return task.version == service.wish.version and not is_over

    def _has_failed(self, service: Deployment) -> bool:
        """Return whether a deployment has tripped the circuit breaker."""
        return self.circuit_breaker and service.failures >= failure_threshold(service.wish.desired)

    def _check_threshold(self, service: Deployment) -> None:
        """Store a deployment that was in progress, or roll it back if it has now failed."""
        if self._has_failed(service):
            self.note("deployment failed", service.wish.version)
            if service.completed is not None:
                # "The deployment is not eligible for another rollback until it reaches a COMPLETED
                # state."
                service = Deployment(replace(service.completed, desired=service.wish.desired))
        self.services[service.wish.name] = service

    def decide(self) -> None:
        """Move each service one step toward its desired state."""
        alive = self.alive()
        self.units = tuple(unit for unit in self.units if unit.host in alive)
        for name, service in sorted(self.services.items()):
            self.reconcile_service(name, service)

    def alive(self) -> list[NodeId]:
        """Return the instances that have reported recently."""
        since = self.now_ms - self.instance_timeout_ms
        return [host for host in self.hosts if self.heard.get(host, since - 1) >= since]

    def reconcile_service(self, name: str, service: Deployment) -> None:
        """Start and stop a service's tasks, within its minimum and maximum percentages."""
        target = service.wish
        min_healthy = -(-target.desired * target.minimum_healthy_percent // 100)
        max_tasks = target.desired * target.maximum_percent // 100
        self._scale_in(target)
        tasks = self.units_of(name)
        new = [task for task in tasks if task.version == target.version]
        old = [task for task in tasks if task.version != target.version]
        healthy = sum(task.ready for task in tasks)
        for task in sorted(old, key=lambda task: task.ready):
            if not task.ready or healthy > min_healthy:
                healthy -= task.ready
                self.delete({task.number})
                old.remove(task)
        if self._has_failed(service):
            return  # "A deployment in a FAILED state doesn't launch any new tasks."
        while self.alive() and len(new) < target.desired and len(new) + len(old) < max_tasks:
            self.create_unit(f"{name}-{self.made + 1}", name, target.version, self.place(name))
            new.append(self.units[-1])
        if not old and len(new) == sum(task.ready for task in new) == target.desired:
            self.services[name] = service._replace(completed=target, failures=0)

    def _scale_in(self, target: UpdateService) -> None:
        """Stop the tasks beyond the desired count, taking each from the fullest zone."""
        tasks = [task for task in self.units_of(target.name) if task.version == target.version]
        while tasks and len(tasks) > target.desired:
            tasks.sort(key=lambda task: (self._load(target.name, task.host), not task.ready))
            self.delete({tasks.pop().number})

    def place(self, name: str) -> NodeId:
        """Pick the zone, and then the instance, with the fewest of the service's tasks."""
        return min(self.alive(), key=lambda host: (self._load(name, host), host))

    def _load(self, name: str, host: NodeId | None) -> tuple[int, int]:
        """Count a service's tasks in an instance's zone, and on the instance itself."""
        zone_of: dict[NodeId | None, str] = dict(zip(self.hosts, self.zones, strict=True))
        hosts = [task.host for task in self.units_of(name)]
        return sum(zone_of.get(other) == zone_of.get(host) for other in hosts), hosts.count(host)

    def status(self) -> dict[str, Any]:
        desired = sum(service.wish.desired for service in self.services.values())
        ready = sum(unit.ready for unit in self.units)
        return {
            "role": "leader",
            "title": "scheduler",
            "epoch": 0,
            "label": f"{ready} of {desired} tasks healthy",
        }

    def drawing(self) -> list[draw.Figure]:
        desired = sum(service.wish.desired for service in self.services.values())
        return [draw.Items("healthy tasks", map(as_item, self.units), desired=desired)]


def failure_threshold(desired: int) -> int:
    """Return the number of failed tasks that trips the circuit breaker.

    >>> failure_threshold(4), failure_threshold(20), failure_threshold(1000)
    (3, 10, 200)
    """
    return min(max(-(-desired // 2), 3), 200)
