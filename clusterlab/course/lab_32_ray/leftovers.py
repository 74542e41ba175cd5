"""Ends whatever an experiment leaves running, so that the next one finds Ray as good as new."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from clusterlab.course.lab_32_ray.ray_state import NODE_CLASS, Actor, RayState, worker_titles
from clusterlab.live.machine import wait_or_kill

LIMIT_S = 10.0
POLL_INTERVAL_S = 0.05


class Leftovers:
    """Keeps track of the tasks, actors and placement groups that are created from now on."""

    def __init__(self, ray: Any) -> None:
        self._ray, self._state = ray, RayState(ray)
        self._earlier = {actor.id for actor in self._state.actors()}
        self._earlier.update(self._state.placement_groups())
        self._tasks: set[Any] = set()  # a reference to the result of each unfinished task

    @contextmanager
    def noting_tasks(self) -> Iterator[None]:
        """Note the tasks that the driver submits. Ray can't list them, or cancel them by ID."""
        function_class = self._ray.remote_function.RemoteFunction
        submit = function_class._remote

        def submit_and_note(*arguments: Any, **options: Any) -> Any:
            result = submit(*arguments, **options)
            ref = result[0] if isinstance(result, list) else result
            if ref is not None:
                self._tasks.add(ref.completed() if hasattr(ref, "completed") else ref)
            return result

        function_class._remote = submit_and_note
        try:
            yield
        finally:
            function_class._remote = submit

    def forget_finished_tasks(self) -> None:
        """Drop the references that would only keep results in memory."""
        self._tasks.difference_update(self._state.finished([*self._tasks]))

    def actors(self) -> list[Actor]:
        """Return the experiment's actors that aren't dead."""
        new = (actor for actor in self._state.actors() if actor.id not in self._earlier)
        return [actor for actor in new if actor.class_name != NODE_CLASS]

    def end(self, used_workers: set[int]) -> bool:
        """End everything, and return whether that worked.

        The workers that ran tasks end too, because they keep their threads and global variables.
        The tasks and actors that a worker owns share its fate.
        """
        state, end_s = self._state, time.monotonic() + LIMIT_S
        self.forget_finished_tasks()
        for ref in self._tasks:
            self._ray.cancel(ref, force=True)
        nodes = {actor.pid for actor in state.actors() if actor.class_name == NODE_CLASS}
        wait_or_kill((used_workers - nodes) & worker_titles().keys() if used_workers else (), 0.0)
        while time.monotonic() < end_s:
            self.forget_finished_tasks()
            actors, groups = self.actors(), state.placement_groups().keys() - self._earlier
            if not (self._tasks or actors or groups):
                return True
            for actor in actors:
                state.kill_actor(actor)
            for group in groups:
                state.remove_placement_group(group)
            time.sleep(POLL_INTERVAL_S)
        return False
