"""Runs an experiment of lab 32 on Ray, and lets it report values and cause crashes.

Every process appends what it does to one journal file, which also holds the services' writes.
"""

import json
import os
import signal
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from clusterlab.core.errors import EngineUnavailable, ScenarioError
from clusterlab.course.lab_32_ray.journal import Entry
from clusterlab.course.lab_32_ray.leftovers import Leftovers
from clusterlab.course.lab_32_ray.monitor import RUNNING, Console, Monitor, repeating
from clusterlab.course.lab_32_ray.ray_state import Actor, RayState
from clusterlab.exercises.side_effects import Bank, Storage, Write
from clusterlab.live.machine import is_alive, wait_or_kill
from clusterlab.live.ray_start import EmulatedMachine, load_ray, without_native_logs
from clusterlab.live.replies import result_of
from clusterlab.live.session import session

LIMIT_S = 90.0
EVICTION_LIMIT_S = 8.0
POLL_INTERVAL_S = 0.05


def _this_process() -> tuple[str, str, int]:
    """Return the machine, the name and the PID of the calling process."""
    import ray  # noqa: PLC0415 - a recording needs no Ray

    context, pid = ray.get_runtime_context(), os.getpid()
    if context.worker.mode == ray.SCRIPT_MODE:
        return context.get_node_id(), "driver", pid
    actor = context.get_actor_id()
    return context.get_node_id(), f"actor {actor}" if actor else f"worker {pid}", pid


class Lab:
    """The argument of an experiment. Tasks and actors can use it too.

    Attributes:
        bank: A payment service outside the cluster.
        storage: A durable key-value store outside the cluster.
    """

    def __init__(self, journal: Path, progress: Any = None) -> None:
        self._journal, self._progress = journal, progress
        self._machines: dict[str, EmulatedMachine] = {}
        self._located: list[tuple[str, Any, str]] = []
        self.bank = Bank(self._writes, self._write)
        self.storage = Storage(self._writes, self._write)

    def __reduce__(self) -> tuple[Any, ...]:
        return Lab, (self._journal,)  # the machines and object references stay in the driver

    def report(self, label: str, value: object) -> None:
        """Add a line to the experiment's output. This works in every process."""
        self._add(["report", str(label), str(value)])

    def crash_after_write(self, *numbers: int) -> None:
        """Kill the process that makes the nth `charge` or `put` of this run, right after it."""
        self._add(["plan", *numbers])

    def kill(self, actor: Any) -> None:
        """Kill an actor's process with SIGKILL, as `kill -9` does, even in the middle of a call."""
        if not hasattr(actor, "__ray_call__"):
            raise ScenarioError(f"{actor!r} is not an actor. Pass the result of `Class.remote()`.")
        state = RayState(load_ray())
        victim = _with_process(state, actor)
        owned = [
            (name, ref, machine)
            for name, ref, machine in self._located
            if state.has_copy(ref) and state.is_owner(victim, ref)
        ]
        self._add(["crash"], (victim.machine, f"actor {victim.id}", victim.pid))
        wait_or_kill([victim.pid], 0.0)
        for name, ref, machine in owned:  # Ray takes a moment to remove an orphaned object
            if _poll(lambda ref=ref: not state.has_copy(ref), EVICTION_LIMIT_S):
                self._add(["evicted", name, machine])

    def locate(self, name: str, ref: Any) -> None:
        """Wait for an object, and report which machines have it, without fetching a copy."""
        ray = load_ray()
        ray.wait([ref], fetch_local=False)

        def holders() -> list[str]:
            return list(ray.experimental.get_object_locations([ref])[ref]["node_ids"])

        _poll(holders, EVICTION_LIMIT_S)  # a small object is in no object store
        for machine in holders():
            self._located.append((name, ref, machine))
            self._add(["located", name, machine])

    def add_machine(self) -> str:
        """Add an emulated machine with one CPU to the cluster, and return its node ID."""
        ray = load_ray()
        self._progress("starting another machine ...")
        machine = session.add_machine()
        self._machines[machine.node_id] = machine
        there = ray.util.scheduling_strategies.NodeAffinitySchedulingStrategy(machine.node_id, True)
        probe = ray.remote(scheduling_strategy=there)(lambda: _this_process()[0])
        if not _poll(lambda: result_of(probe.remote()) == machine.node_id, LIMIT_S):
            raise EngineUnavailable("The new machine didn't start in time. Run the cell again.")
        self._progress(RUNNING)
        self._add(["joined", machine.node_id])
        return machine.node_id

    def kill_machine(self, node_id: str) -> None:
        """Kill all processes of an added machine, and wait until Ray has declared it dead."""
        if node_id not in self._machines:
            raise ScenarioError("Pass the ID of a running machine that `lab.add_machine` returned.")
        self._progress("waiting for Ray to notice the crash (about 15 s) ...")
        self._add(["machine crash", node_id])
        self._machines.pop(node_id).kill()
        if _poll(lambda: node_id not in _machine_ids(), LIMIT_S):
            self._add(["declared dead", node_id])
        self._progress(RUNNING)

    def _close(self) -> bool:
        """Remove the added machines, and return whether Ray knows that they are all gone."""
        self._located.clear()
        try:
            for machine in self._machines.values():
                for daemon in machine.daemons:
                    daemon.terminate()  # unlike a killed raylet, it tells Ray that it is leaving
            return _poll(
                lambda: not session.was_shut_down and len(_machine_ids()) == 1,
                EVICTION_LIMIT_S if self._machines else 0.0,
            )
        finally:
            while self._machines:
                self._machines.popitem()[1].kill()

    def _entries(self) -> list[Entry]:
        lines = self._journal.read_text(encoding="utf-8").split("\n")[:-1]
        return [Entry(*json.loads(line)) for line in lines]

    def _add(self, event: list[Any], process: tuple[str, str, int] | None = None) -> None:
        entry = Entry(time.time(), *(process or _this_process()), event)
        with self._journal.open("ab", buffering=0) as file:
            file.write(f"{json.dumps(entry)}\n".encode())

    def _writes(self) -> list[Write]:
        return [entry.event for entry in self._entries() if entry.event[0] in ("charge", "put")]

    def _write(self, write: Write) -> None:
        self._add([*write])
        plan = [n for entry in self._entries() if entry.event[0] == "plan" for n in entry.event[1:]]
        if len(self._writes()) in plan and _this_process()[1] != "driver":
            self._add(["crash"])
            os.kill(os.getpid(), signal.SIGKILL)


def _with_process(state: RayState, handle: Any) -> Actor:
    """Wait until an actor has a process. If it is dead for good, raise Ray's error for that."""
    while True:
        actor = state.actor(handle)
        if actor is not None and actor.state == "DEAD":
            result_of(handle.__ray_ready__.remote())
        elif actor is not None and actor.pid and is_alive(actor.pid):
            return actor
        time.sleep(POLL_INTERVAL_S)


def _machine_ids() -> set[str]:
    return {node["NodeID"] for node in load_ray().nodes() if node["Alive"]}


def _poll(condition: Any, limit_s: float) -> bool:
    end = time.monotonic() + limit_s
    while not (is_met := bool(condition())) and time.monotonic() < end:
        time.sleep(POLL_INTERVAL_S)
    return is_met


def run_experiment(experiment: Callable[[Lab], object]) -> list[Entry] | None:
    """Run an experiment and return its journal, or None if this process uses the user's own Ray."""
    console = Console()
    try:
        with repeating(console.update), session.used(None, console.begin_stage) as ray:
            return _journal_of(experiment, ray, console) if session.owns_ray else None
    except KeyboardInterrupt:
        if session.owns_ray:
            session.end_if_unused()  # in case the learner has interrupted because Ray is stuck
        raise
    finally:
        console.clear()


def _journal_of(experiment: Callable[[Lab], object], ray: Any, console: Console) -> list[Entry]:
    console.begin_stage(RUNNING)
    session.spares.forget()  # the idle processes of an earlier cluster would only take up memory
    descriptor, path = tempfile.mkstemp(dir=session.directory)  # it is removed along with Ray
    os.close(descriptor)
    lab, errors, leftovers = Lab(Path(path), console.begin_stage), ray.exceptions, Leftovers(ray)
    monitor = Monitor(RayState(ray), leftovers, console)
    with without_native_logs():
        try:
            lab._add(["start"])
            with leftovers.noting_tasks(), monitor.watching():
                experiment(lab)
            return lab._entries()
        except errors.RayError as error:
            if isinstance(error, errors.RayTaskError) or getattr(error, "actor_init_failed", False):
                raise  # a bug in the learner's code, which needs its traceback
            lab.report("error", type(error).__name__)
            return lab._entries()
        finally:
            _clean_up(lab, leftovers, monitor.prints.used_workers)


def _clean_up(lab: Lab, leftovers: Leftovers, used_workers: set[int]) -> None:
    """End everything that an experiment has started. If that fails, end Ray itself."""
    is_clean = False
    try:
        is_clean = lab._close() and leftovers.end(used_workers)
    finally:
        if not is_clean:
            session.end()
