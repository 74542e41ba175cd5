"""What our private Ray instance is doing. Without a dashboard, this needs Ray's private API."""

import os
import re
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from clusterlab._runtime import process_table
from clusterlab._runtime.process_table import attempt

NODE_CLASS = "NodeProcess"
"""The class of a live cluster's actors, which may be running beside an experiment."""
IDLE, STARTING = "IDLE", ""
"""The titles of a worker that has no task, and of one that hasn't connected to Ray yet."""

Resources = dict[str, float]


class Actor(NamedTuple):
    """A row of Ray's table of actors."""

    id: str
    class_name: str
    state: str
    pid: int
    """The ID of its latest process, or 0 if it hasn't had one yet."""
    machine: str
    port: int


class RayState:
    """Reads and changes the state of the Ray instance that this process is connected to."""

    def __init__(self, ray: Any) -> None:
        self._ray = ray
        self._tables = ray._private.state
        self._worker = ray._private.worker.global_worker

    @property
    def logs(self) -> Path:
        """The folder that has each worker's output."""
        return Path(self._worker.node.get_logs_dir_path())

    def actor(self, handle: Any) -> Actor | None:
        """Return the row of an actor, or None if Ray hasn't registered it yet."""
        row = self._tables.actors(handle._actor_id.hex())
        return _actor(row) if row else None

    def actors(self) -> list[Actor]:
        """Return all actors that aren't dead."""
        return [_actor(row) for row in self._tables.actors().values() if row["State"] != "DEAD"]

    def kill_actor(self, actor: Actor) -> None:
        """End an actor for good, if this process has had a handle to it or it has a name."""
        named = self._ray.util.list_named_actors(all_namespaces=True)
        handles = []  # Ray kills only the actors whose handles it knows
        for name in named:
            with suppress(ValueError):  # it has just ended
                handles.append(self._ray.get_actor(**name))
        with suppress(ValueError, self._ray.exceptions.RayError):
            self._worker.core_worker.kill_actor(self._ray.ActorID.from_hex(actor.id), True)

    def placement_groups(self) -> dict[str, dict[str, Any]]:
        """Return the placement groups that haven't been removed, by their IDs."""
        groups = self._tables.state.placement_group_table()
        return {key: group for key, group in groups.items() if group["state"] != "REMOVED"}

    def remove_placement_group(self, key: str) -> None:
        """Remove a placement group, which frees its resources."""
        self._worker.core_worker.remove_placement_group(self._ray.PlacementGroupID.from_hex(key))

    def finished(self, refs: list[Any]) -> list[Any]:
        """Return the references whose tasks have finished, without waiting or fetching."""
        wait = self._ray._private.worker.wait  # `ray.wait` would start Ray if it had been shut down
        return wait(refs, num_returns=len(refs), timeout=0, fetch_local=False)[0] if refs else []

    def has_copy(self, ref: Any) -> bool:
        """Whether this machine's object store has an object."""
        return bool(self._worker.core_worker.object_exists(ref))

    def is_owner(self, actor: Actor, ref: Any) -> bool:
        """Whether an actor's process owns an object."""
        address = self._worker.core_worker.get_owner_address(ref)
        return bool(self._tables.common_pb2.Address.FromString(address).port == actor.port)

    def requests(self) -> list[Resources]:
        """Return the resources that the queued tasks and actors ask for, once for each kind."""
        usage = self._worker.gcs_client.get_all_resource_usage(timeout=5).resource_usage_data
        return [
            dict(demand.shape)
            for demand in usage.resource_load_by_shape.resource_demands
            if demand.num_ready_requests_queued or demand.num_infeasible_requests_queued
        ]

    def free(self) -> list[Resources]:
        """Return the free resources of each machine."""
        return [*self._tables.available_resources_per_node().values()]

    def total(self) -> Resources:
        """Return the resources of the whole cluster."""
        return dict(self._tables.state.cluster_resources())


def _actor(row: dict[str, Any]) -> Actor:
    machine, port = row["Address"]["NodeID"], row["Address"]["Port"]
    name = _without_scope(row["ActorClassName"])
    return Actor(row["ActorID"], name, row["State"], row["Pid"], machine, port)


def _without_scope(name: str) -> str:
    return name.rpartition("<locals>.")[2]


def worker_titles() -> dict[int, str]:
    """Return the title of each worker process by its PID.

    Ray sets the title to the name of the running task, or else to an actor's class or to IDLE.
    """
    titles = {}
    for child in process_table.children(process_table.find(os.getpid())):
        for worker in process_table.children(child) if attempt(child.name) == "raylet" else ():
            command = " ".join(attempt(worker.cmdline) or ()).strip()
            if "default_worker.py" in command:
                titles[worker.pid] = STARTING
            elif title := re.fullmatch(r"ray::(?!(?:Dashboard|RuntimeEnv)Agent)(.+)", command):
                titles[worker.pid] = _without_scope(title[1])
    return titles
