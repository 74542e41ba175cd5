"""Manages the Ray instance that live clusters run on, whether it's external or started by us.

If no address is given, we always start our own instance, because a plain `ray.init()` would connect
to whatever a leftover address file points to. We shut our instance down when Python exits, when
startup is interrupted, or 60 s after the last cluster stops (the delay lets the next cluster start
quickly). If this process is killed, a cleanup process kills Ray's processes and removes its files.
On Linux, the kernel also kills Ray's daemons, which in turn stop their workers.

The kernel actually kills the daemons when the *thread* that started them exits, not the process. If
Ray were started from the thread of a notebook cell or widget, Ray would be killed a moment later.
We therefore start Ray from a dedicated keeper thread that runs until Python exits.

A process can have only one Ray, so an instance that no cluster uses gives way to other code that
wants to start its own. If other code has used our instance beside a cluster, it may have left
actors there, so only `ray.init`, `disconnect` or Python's exit ends that instance.
"""

import atexit
import contextlib
import os
import queue
import shutil
import signal
import subprocess
import sys
import threading
import time
import warnings
import weakref
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextvars import ContextVar
from copy import copy
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Protocol, cast

from clusterlab._runtime import process_table, temporary
from clusterlab._runtime.context import Context, dumps_for_tasks
from clusterlab._runtime.locks import RLock
from clusterlab.core.errors import EngineUnavailable
from clusterlab.live.idle import Spares
from clusterlab.live.machine import check_memory, check_memory_for_processes
from clusterlab.live.other_callers import calling_first, is_starting_elsewhere
from clusterlab.live.ray_start import (
    Connection,
    EmulatedMachine,
    before_connecting,
    connect_to_cluster,
    explain_failure,
    gcs_address,
    init_local,
    is_only_machine,
    is_token_used,
    load_ray,
    restore_process,
    shutdown,
    start_machine,
    until_shutdown,
)
from clusterlab.live.replies import pending

START_LIMIT_S = 90.0
OPTIONAL_LIMIT_S = 20.0
"""The shorter startup timeout that applies if the simulator can take Ray's place."""
POLL_INTERVAL_S = 0.1
SUPERVISE_S = 2.0
LINGER_S = 60.0
PREPARED_S = 600.0
"""How long a Ray instance that was started in advance waits for its first cluster."""
PREFIX = "clusterlab-"
RAY_IS_TAKEN = (
    "clusterlab has started Ray for a cluster that is still running. To start your own Ray, call "
    "stop() on each cluster first."
)
STARTING = "starting Ray on this machine (a few seconds) ..."
is_optional = ContextVar("is_optional", default=False)
"""Whether the caller will continue in the simulator if Ray fails."""

Progress = Callable[[str], None]
type Jobs = queue.SimpleQueue[tuple[Callable[[], None], Future[None]]]


class _Stoppable(Protocol):
    def stop(self) -> None: ...


@dataclass
class _Startup:
    """An attempt to start Ray or to connect to it."""

    done: Future[None]
    began_s: float = field(default_factory=time.monotonic)


class Session:
    """This process's connection to Ray, shared by all live clusters in it."""

    def __init__(self) -> None:
        self._lock = RLock()
        self._crash_lock = RLock()
        self._jobs: Jobs | None = None
        self._users: weakref.WeakSet[Any] = weakref.WeakSet()
        self._linger: threading.Timer | None = None
        self._pid = 0
        self._abandoned = False  # whether an abandoned startup is still in progress
        self._startup: _Startup | None = None  # set until its result has been handled
        self._worker_pid = 0  # this process, from when it begins to connect until Ray is shut down
        self._is_exiting = False
        self._daemons: list[subprocess.Popen[bytes]] = []
        self.folder: temporary.TemporaryFolder | None = None
        self._gcs = ""
        self._is_unclaimed = False  # whether Ray is started in advance, and nothing has joined yet
        self._others_use_ray = False
        self._is_shared = False  # whether other code has used our instance beside a cluster
        self.failure: EngineUnavailable | None = None
        """Why Ray last failed on this machine, or None if it has worked since or was not tried."""
        self.connection: Connection | None = None
        self.spares = Spares()
        self.owns_ray = False
        self.directory: Path | None = None
        """The directory for sockets, logs and cluster files, if we started the Ray instance."""

    # --- for clusters ---

    @property
    def was_shut_down(self) -> bool:
        """Whether other code has called `ray.shutdown()` since the last `join`."""
        connection = self.connection
        return connection is not None and not connection.is_open

    def join(self, user: _Stoppable, address: str | None, progress: Progress) -> None:
        """Connect to Ray on behalf of `user`, starting it if necessary.

        Raises:
            EngineUnavailable: If Ray can't be started or reached.
        """
        if self.was_shut_down or (self.folder is not None and self.folder.was_deleted):
            self.end()
        self._end_if_crashed()
        with self._lock:
            self._is_unclaimed = False
            if self.failure is not None and is_optional.get():  # it has just failed in advance
                raise copy(self.failure)
            try:
                self._connect(address, progress)
            except EngineUnavailable as error:
                if address in (None, "local"):
                    self.failure = copy(error)  # a traceback would keep `user`
                raise
            self._schedule_shutdown(None)
            self.failure = None
            self.connection = Connection(load_ray())
            self._users.add(user)

    def check_memory_for(self, processes: int) -> None:
        """Raise NotEnoughMemory unless this machine has room for that many more processes."""
        ray = load_ray()
        has_ray = self.owns_ray or ray.is_initialized()
        check_memory_for_processes(processes - self.spares.count(), starts_ray=not has_ray)

    def leave(self, user: _Stoppable) -> None:
        """Unregister `user`.

        If we started Ray, it shuts down once it has had no users for LINGER_S seconds.
        """
        with self._lock:
            self._users.discard(user)
            if not self._users and self.owns_ray and self._startup is None:
                self._schedule_shutdown(LINGER_S)

    def prepare(self, meanwhile: Callable[[], None] = lambda: None) -> None:
        """Start Ray on this machine before a cluster needs it, and wait until it is up.

        `meanwhile` is called once while Ray starts. A cluster may join at any time. A failure is
        only recorded in `failure`.
        """
        ray = load_ray()
        with self._lock, self._noting_failure():
            if self.failure or self._abandoned or self.was_shut_down:
                return
            if not self.owns_ray and not ray.is_initialized():
                if self._others_use_ray:
                    return
                temporary.check_space()
                self._is_unclaimed = True
                self._notice_other_callers(ray)
                if is_starting_elsewhere() or ray.is_initialized():
                    until_shutdown.close()
                    return
                self._launch(ray)
        startup = self._startup
        meanwhile()
        if startup is not None:
            self._watch(startup, START_LIMIT_S)
        with self._lock, self._noting_failure():
            if startup is not None and startup is self._startup:
                self._finish(startup, None)
                self.connection = Connection(ray)
            if self.owns_ray and not self._users:
                self._schedule_shutdown(PREPARED_S)

    @contextlib.contextmanager
    def _noting_failure(self) -> Iterator[None]:
        try:
            yield
        except EngineUnavailable as error:
            self.failure = error

    @contextlib.contextmanager
    def unused(self) -> Iterator[bool]:
        """Yield whether our Ray instance is up and has no users. None can join during the block."""
        with self._lock:
            is_up = self.owns_ray and not (self._startup or self.failure or self.was_shut_down)
            yield is_up and not self._users

    @contextlib.contextmanager
    def used(self, address: str | None, progress: Progress) -> Iterator[Any]:
        """Keep Ray running for the duration of a `with` block, and yield the `ray` module.

        Raises:
            EngineUnavailable: If Ray can't be started or reached.
        """
        user = _TemporaryUser()
        self.join(user, address, progress)
        try:
            yield load_ray()
        finally:
            self.leave(user)

    def put_context(self, value: Any) -> Any:
        """Store what tasks need in order to use a value as this process would, for `adopt_once`."""
        ray, context = load_ray(), Context.capture(value)
        if not self.owns_ray and not is_only_machine(ray):
            context = context.for_other_machines()
        return ray.put(dumps_for_tasks(context))

    def add_machine(self) -> EmulatedMachine:
        """Add a node to our own Ray instance. It may be killed, and otherwise ends with Ray."""
        if not self.owns_ray or self.directory is None:
            raise EngineUnavailable("Machines can be added only to a Ray that clusterlab started.")
        directory, started = self.directory / "r", list[EmulatedMachine]()
        self._run_on_keeper(
            lambda: started.append(start_machine(load_ray(), directory)), START_LIMIT_S
        )
        return started[0]

    def end(self) -> None:
        """Stop all clusters, and shut Ray down if this process started it."""
        self._stop_users()
        with self._lock:
            self._schedule_shutdown(None)
            self.spares.forget()
            if self.owns_ray and self._pid == os.getpid():
                if self._startup is not None:
                    self._abandon()
                    self._await_abandoned()
                    return
                self.owns_ray = False
                same = self._gcs == gcs_address(sys.modules["ray"])  # False if it was replaced
                self._run_on_keeper(self._shutdown_job(shut_down=same), 30.0)
            elif not self._abandoned:
                restore_process()
            self.connection = None

    def end_if_unused(self) -> None:
        """Shut our Ray instance down unless it has users."""
        with self._lock:
            if not self._users:
                self.end()

    def _end_unless_shared(self) -> None:
        if not self._is_shared:
            self.end_if_unused()

    def _notice_other_callers(self, ray: Any) -> None:
        """Begin a new connection's changes to this process, in place of an earlier one's."""

        def before_check() -> None:  # most libraries ask first, and so does Ray's own API
            if self._is_unclaimed or (self._linger is not None and not self._is_shared):
                self._give_way()
            elif not any(type(user) is _TemporaryUser for user in [*self._users]):
                self._is_shared = True

        def before_init(ignore_reinit_error: bool = False, **settings: Any) -> None:
            if self._users and self.owns_ray and not self.was_shut_down:
                if not ignore_reinit_error:
                    raise RuntimeError(RAY_IS_TAKEN)
                if settings:
                    warnings.warn(f"Your settings are ignored. {RAY_IS_TAKEN}", stacklevel=3)
            self._is_shared |= bool(self._users)
            # A repeated call must keep the objects and actors that the first call's user has made.
            if self.was_shut_down or not (self._is_shared and ignore_reinit_error):
                self._give_way()

        restore_process()
        self._is_shared = False
        until_shutdown.enter_context(calling_first(ray, "init", before_init))
        until_shutdown.enter_context(calling_first(ray, "is_initialized", before_check))

    def _give_way(self) -> None:
        """Shut down an instance that is only waiting for a cluster, and start none in advance."""
        if self.was_shut_down:
            self.end()
        with self._lock:
            is_waiting = self._is_unclaimed or self._linger is not None
            self._others_use_ray, self._is_unclaimed = True, False
            if is_waiting and self.owns_ray and not self._users:
                self.end()
            elif not (self.owns_ray or self._abandoned):
                restore_process()

    def _end_if_crashed(self) -> None:
        with self._crash_lock:
            if self._startup is None and self._has_crashed():
                self._stop_users()
                with self._lock:
                    self._abandon()

    def _supervise(self, daemons: list[subprocess.Popen[bytes]]) -> None:
        """Shut Ray down if a daemon exits. Otherwise, Ray would end this program a minute later."""
        while self._daemons is daemons:
            time.sleep(SUPERVISE_S)
            self._end_if_crashed()
            with self._lock:  # after the user's `ray.shutdown()`, our changes are left to undo
                is_over = self.was_shut_down and all(one.poll() is not None for one in daemons)
                if is_over and self._daemons is daemons:
                    self.end_if_unused()

    def _stop_users(self) -> None:
        for user in list(self._users):
            user.stop()

    def _schedule_shutdown(self, after_s: float | None) -> None:
        """Replace the timer that shuts an unused Ray instance down. None only cancels the timer."""
        if self._linger is not None:
            self._linger.cancel()
        self._linger = None
        if after_s is not None:
            self._linger = threading.Timer(after_s, self._end_unless_shared)
            self._linger.daemon = True
            self._linger.start()

    def _at_exit(self) -> None:
        """Shut everything down when Python exits, ignoring Ctrl-C."""
        with contextlib.suppress(ValueError):  # only the main thread can set signal handlers
            signal.signal(signal.SIGINT, signal.SIG_IGN)
        is_starting = self._startup is not None and not self._startup.done.done()
        if is_starting or self._abandoned or self._has_crashed():
            self._exit_without_ray()
            return
        self.end()
        shutdown()  # the program may have started a Ray instance of its own since

    def _exit_without_ray(self) -> None:
        """Make it safe for Python to exit although Ray is still starting, or has failed.

        A Ray worker has native threads that crash the process if they are running when it exits.
        So a startup may no longer begin to connect, and one that has begun is waited for and shut
        down. The earlier stages may hang, and we leave their daemons to the cleanup process.
        """
        self._is_exiting = True
        if self._worker_pid != os.getpid():
            return
        if not self._abandoned:
            self._abandon()
        with contextlib.suppress(ValueError):  # Ctrl-C ends the wait, and the process with it
            signal.signal(signal.SIGINT, signal.SIG_DFL)
        self._await_abandoned()

    def _exit_if_abandoned(self) -> None:
        if self._abandoned:
            self._exit_without_ray()

    # --- connecting ---

    def _connect(self, address: str | None, progress: Progress) -> None:
        ray = load_ray()
        is_local = address in (None, "local")
        if self._startup is not None and is_local:
            progress(STARTING)
            self._finish(self._startup, None)  # if this is interrupted, the startup continues
        elif self._startup is not None:
            self._abandon()
        if self._abandoned:
            progress("waiting for the interrupted startup to finish ...")
            self._await_abandoned()
            if self._abandoned:
                raise _timeout_error()
        if ray.is_initialized():
            self.owns_ray = self.owns_ray and self._gcs == gcs_address(ray)
            if self.owns_ray and self.folder is not None:
                self.folder.check()
            if not self.owns_ray or address in (None, "local", "auto", self._gcs):
                return
            if self._users:
                raise EngineUnavailable(
                    "This program already has clusters running on a local Ray instance. Call "
                    f"stop() on each of them before you connect to the Ray cluster at {address}."
                )
            self.end()
        self.owns_ray = False
        self.spares.forget()
        if is_local:
            check_memory()
            temporary.check_space()
            self._notice_other_callers(ray)
            progress(STARTING)
            with self._abandoned_if_interrupted(progress):
                self._finish(self._launch(ray), None)
            return
        self._notice_other_callers(ray)
        progress(f"connecting to Ray at {address} ...")
        atexit.register(self._exit_if_abandoned)
        with self._abandoned_if_interrupted(progress):
            self._finish(self._begin(ray, lambda: connect_to_cluster(ray, str(address))), address)
        if not is_token_used():
            progress(
                f"Warning: the Ray cluster at {address} doesn't require a token, so anyone "
                "who can reach its ports can run code on it. To fix this, set "
                "RAY_AUTH_MODE=token when you run `ray start`."
            )

    def _launch(self, ray: Any) -> _Startup:
        """Begin to start Ray on this machine, without waiting."""
        _remove_stale_directories()
        try:
            self.folder = temporary.TemporaryFolder(f"{PREFIX}{os.getpid()}-")
        except OSError as error:
            restore_process()
            raise explain_failure(error, None) from error
        self.directory = directory = self.folder.short_path
        self._daemons = daemons = list[subprocess.Popen[bytes]]()

        def start() -> None:
            # Ray makes its own directory world-accessible, so nest it inside a private one.
            init_local(ray, directory / "r", daemons)
            self._gcs = gcs_address(ray)

        atexit.register(self._at_exit)
        self.owns_ray = True  # set this first, because startup may be interrupted at any moment
        self._startup = self._begin(ray, start)
        self._pid = os.getpid()
        threading.Thread(target=self._supervise, args=(daemons,), name="ray", daemon=True).start()
        return self._startup

    def _begin(self, ray: Any, start: Callable[[], None]) -> _Startup:
        """Have the keeper thread run a function that calls `ray.init`."""

        def on_connecting() -> None:
            self._worker_pid = os.getpid()  # first, so that an exit at this moment can't miss it
            if self._is_exiting:
                self._worker_pid = 0
                raise SystemExit

        def job() -> None:
            with before_connecting(ray, on_connecting):
                start()

        return _Startup(self._submit(job))

    def _has_crashed(self) -> bool:
        """Whether a daemon of our Ray instance has exited, although Ray wasn't shut down."""
        is_meant_to_run = self.owns_ray and self._pid == os.getpid() and not self.was_shut_down
        return is_meant_to_run and any(daemon.poll() is not None for daemon in self._daemons)

    def _watch(self, startup: _Startup, limit_s: float) -> None:
        """Wait until a startup finishes or times out, or until one of Ray's daemons exits.

        Ray itself would take half a minute to notice that a daemon has exited.
        """
        while pending([startup.done], POLL_INTERVAL_S):
            if self._has_crashed() or time.monotonic() > startup.began_s + limit_s:
                return

    def _finish(self, startup: _Startup, address: str | None) -> None:
        """Wait for a startup. If it fails, abandon it and raise EngineUnavailable."""
        self._watch(startup, _limit_s())
        error = startup.done.exception() if startup.done.done() else None
        if self._has_crashed():
            dead = next(daemon for daemon in self._daemons if daemon.returncode is not None)
            name = Path(cast("list[str]", dead.args)[0]).name
            error = RuntimeError(f"its {name} process exited with code {dead.returncode}")
        if error is None and startup.done.done():
            self._startup = None
            return
        self._abandon()
        raise (_timeout_error() if error is None else explain_failure(error, address)) from error

    @contextlib.contextmanager
    def _abandoned_if_interrupted(self, progress: Progress) -> Iterator[None]:
        try:
            yield
        except KeyboardInterrupt, SystemExit:  # a second Ctrl-C ends the next wait, too
            self._abandon()
            progress("interrupted, cleaning up (a few seconds) ...")
            self._await_abandoned()
            raise

    def _abandon(self) -> None:
        """Give up on Ray. It is shut down as soon as any startup in progress has finished."""
        self._abandoned, self.owns_ray = True, False
        self._startup = self.connection = None
        self.spares.forget()
        self._submit(self._shutdown_job())

    def _await_abandoned(self) -> None:
        """Wait for an abandoned startup to finish, because it can't be canceled."""
        with contextlib.suppress(TimeoutError):
            self._run_on_keeper(lambda: None, _limit_s())
            self._abandoned = False

    def _shutdown_job(self, *, shut_down: bool = True) -> Callable[[], None]:
        """Return a job that shuts Ray down and then removes its files."""
        folder, daemons = self.folder, self._daemons
        self.folder, self.directory, self._daemons = None, None, []

        def end() -> None:
            try:
                if shut_down:
                    shutdown()
            finally:
                self._worker_pid = 0
                if folder is not None:
                    folder.remove()  # also kills the daemons of a startup that failed
                for daemon in daemons:
                    daemon.poll()
                restore_process()

        return end

    def _run_on_keeper(self, job: Callable[[], None], limit_s: float) -> None:
        """Run `job` on the long-lived keeper thread, and wait for it to finish."""
        self._submit(job).result(limit_s)

    def _submit(self, job: Callable[[], None]) -> Future[None]:
        if self._jobs is None or self._pid not in (0, os.getpid()):
            self._jobs = queue.SimpleQueue()
            threading.Thread(target=_run_jobs, args=(self._jobs,), name="ray", daemon=True).start()
        done: Future[None] = Future()
        self._jobs.put((job, done))
        return done


def _limit_s() -> float:
    return min(START_LIMIT_S, OPTIONAL_LIMIT_S) if is_optional.get() else START_LIMIT_S


def _timeout_error() -> EngineUnavailable:
    return EngineUnavailable(
        f"Ray did not start within {_limit_s():.0f} s",
        advice="Close other programs and try again, run `clusterlab doctor`, or use engine='sim'.",
    )


def _run_jobs(jobs: Jobs) -> None:
    while True:
        job, done = jobs.get()
        try:
            done.set_result(job())
        except BaseException as error:  # noqa: BLE001 - raised again in the caller
            done.set_exception(error)


def _remove_stale_directories() -> None:
    """Remove directories left behind by killed processes."""
    for old in temporary.root().glob(f"{PREFIX}[0-9]*-*"):
        pid = old.name.removeprefix(PREFIX).split("-")[0]
        with contextlib.suppress(OSError):
            is_own_directory = not hasattr(os, "getuid") or old.stat().st_uid == os.getuid()
            if pid.isdigit() and is_own_directory and not process_table.exists(int(pid)):
                shutil.rmtree(old, ignore_errors=True)


session = Session()


def connect(address: str | None = None, progress: Progress | None = None) -> None:
    """Connect this process to Ray in advance, so that the first live cluster starts sooner.

    Args:
        address: None or "local" starts Ray on this machine and shuts it down when Python exits.
            "auto" or "host:6379" connects to a running Ray cluster, which clusterlab never shuts
            down.
        progress: Called with a short message at each stage of startup.

    Raises:
        EngineUnavailable: If Ray can't be started or reached. The message suggests a fix.
    """
    session.join(_TemporaryUser(), address, progress or (lambda _: None))


def disconnect() -> None:
    """Stop all of this process's live clusters, and shut Ray down if this process started it."""
    session.end()


class _TemporaryUser:
    """A user of Ray without processes of its own."""

    def stop(self) -> None:
        """Do nothing, because there are no processes to stop."""
