"""Connecting to Ray: we stop only a Ray that we started, and failures suggest fixes."""

import contextlib
import logging
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
import types
import warnings
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from pathlib import Path
from typing import Any
from unittest import mock

import psutil
import pytest

from clusterlab import Cluster, Raft, run_experiment
from clusterlab._runtime import temporary
from clusterlab.core.errors import EngineUnavailable
from clusterlab.live import machine
from clusterlab.live import session as module
from clusterlab.live.idle import Spare
from clusterlab.live.machine import check_memory
from clusterlab.live.processes import Processes
from clusterlab.live.ray_start import load_ray, reserve_port, until_shutdown
from clusterlab.live.session import Session


class User:
    """A fake cluster that uses the session, and counts how often it is stopped."""

    def __init__(self) -> None:
        self.stopped = 0

    def stop(self) -> None:
        self.stopped += 1


class FakeRay(types.ModuleType):
    """A fake Ray module whose `init` the test defines."""

    def __init__(self, init: Callable[..., None] = lambda **options: None) -> None:
        super().__init__("ray")
        self.options: list[dict[str, Any]] = []
        self.threads: list[threading.Thread] = []
        self.ended = 0
        self._init = init
        self.asks_for: tuple[str, ...] = ("disabled", "token")
        self._raylet = types.SimpleNamespace(
            Config=mock.Mock(), AuthenticationTokenLoader=mock.Mock(), GcsClient=self._ask
        )
        self._private: Any = types.SimpleNamespace(
            ray_constants=types.SimpleNamespace(
                ENABLE_RAY_CLUSTER=True, RAY_ENABLE_UV_RUN_RUNTIME_ENV=True
            ),
            worker=types.SimpleNamespace(
                global_worker=types.SimpleNamespace(node=None), connect=lambda: None
            ),
            services=types.SimpleNamespace(
                canonicalize_bootstrap_address=lambda address: address, start_api_server=None
            ),
            parameter=types.SimpleNamespace(RayParams=dict),
        )

    def _ask(self, address: str) -> None:
        """Refuse a connection whose authentication mode is not accepted."""
        if os.environ["RAY_AUTH_MODE"] not in self.asks_for:
            raise PermissionError("InvalidAuthToken")

    def init(self, **options: Any) -> None:
        if self.up and options.get("ignore_reinit_error"):
            return
        loopback = not self._private.ray_constants.ENABLE_RAY_CLUSTER
        watched = self._private.services.start_api_server is None
        mode = os.environ.get("RAY_AUTH_MODE")
        self.options.append({**options, "loopback": loopback, "watched": watched, "mode": mode})
        self.threads.append(threading.current_thread())
        self._init(**options)
        self.up = True

    @property
    def up(self) -> bool:
        return self._private.worker.global_worker.node is not None

    @up.setter
    def up(self, up: bool) -> None:
        self._private.worker.global_worker.node = User() if up else None  # any new object

    def is_initialized(self) -> bool:
        return self.up

    def shutdown(self) -> None:
        self.up = False
        self.ended += 1

    def get_runtime_context(self) -> Any:
        return types.SimpleNamespace(gcs_address="127.0.0.1:1")


@pytest.fixture
def fake(monkeypatch: pytest.MonkeyPatch, tmp_path: Path, replace_ray: Any) -> Iterator[FakeRay]:
    """A fake Ray. The test's sessions end with it, so that their timers can't reach a real one."""
    ray, sessions, initialize = FakeRay(), list[Session](), Session.__init__
    monkeypatch.setattr(Session, "__init__", lambda new: sessions.append(new) or initialize(new))
    monkeypatch.setenv("HOME", str(tmp_path))
    for name in ("RAY_AUTH_MODE", "RAY_AUTH_TOKEN", "RAY_AUTH_TOKEN_PATH"):
        monkeypatch.setenv(name, "")
        monkeypatch.delenv(name)  # so that it is removed after the test
    replace_ray(ray)
    monkeypatch.setattr(module.atexit, "register", lambda *_, **__: None)
    monkeypatch.setattr(machine, "available_mib", lambda: 10_000)
    monkeypatch.setattr(module, "check_memory", lambda: check_memory(lambda: 10_000))
    yield ray
    for session in sessions:
        session.end()
    until_shutdown.close()  # the test may have left the fake connected


def quiet(_: str) -> None:
    pass


def joined(address: str | None = None) -> tuple[Session, User, list[str]]:
    """A session that has been joined, its user, and its progress messages."""
    session, user, messages = Session(), User(), list[str]()
    session.join(user, address, messages.append)
    return session, user, messages


@pytest.mark.parametrize("explicit", [False, True])
def test_the_uv_hook_is_off_unless_the_user_turns_it_on(
    fake: FakeRay, monkeypatch: pytest.MonkeyPatch, explicit: bool
) -> None:
    name, constants, seen = "RAY_ENABLE_UV_RUN_RUNTIME_ENV", fake._private.ray_constants, []
    monkeypatch.delenv(name, raising=False)
    if explicit:
        monkeypatch.setenv(name, "1")
    fake._init = lambda **_: seen.append(getattr(constants, name))
    joined()[0].end()
    assert seen == [explicit]
    assert getattr(constants, name), "the user's own ray.init() is unaffected"


@pytest.mark.parametrize("user_starts_ray", [False, True])
def test_joining_after_ray_shutdown_discards_the_old_session(
    fake: FakeRay, user_starts_ray: bool
) -> None:
    session, user, _ = joined()
    directory, connection = session.directory, session.connection
    session.spares.keep(Spare(object(), os.getpid(), float("inf")))
    fake.shutdown()
    if user_starts_ray:
        fake.up = True
        fake.get_runtime_context = lambda: types.SimpleNamespace(gcs_address="127.0.0.1:2")
    assert not connection.is_open
    session.join(User(), None, quiet)
    assert (user.stopped, session.spares.take(), directory.exists()) == (1, None, False)
    assert session.connection.is_open
    session.end()
    assert fake.up == user_starts_ray, "only a Ray that we started is shut down"


def fails(error: Exception) -> Callable[..., None]:
    def init(**options: Any) -> None:
        raise error

    return init


# --- ours ---


def test_without_an_address_a_local_ray_is_started_and_stopped(fake: FakeRay) -> None:
    session, user, message = joined()
    options = fake.options[0]
    assert options["address"] == "local"
    assert (options["include_dashboard"], options["log_to_driver"]) == (False, False)
    assert options["loopback"]
    assert options["mode"] == "token"
    assert not options["watched"]
    private = fake._private  # nothing has changed
    assert private.ray_constants.ENABLE_RAY_CLUSTER is True
    assert (private.services.start_api_server, private.parameter.RayParams) == (None, dict)
    assert message == ["starting Ray on this machine (a few seconds) ..."]
    # The kernel ends Ray's daemons with the thread that started them.
    assert fake.threads[0].is_alive()
    assert fake.threads[0] is not threading.current_thread()
    directory = session.directory
    assert directory is not None
    assert directory.is_dir()
    assert len(str(directory)) < 40  # the path of a socket in it may have 107 characters
    session.end()
    assert user.stopped == 1
    assert fake.ended == 1
    assert not directory.exists()


def test_ray_keeps_running_for_a_while_after_the_last_cluster(
    fake: FakeRay, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    (session, first, _), second = joined(), User()
    session.leave(first)
    session.join(second, "local", quiet)
    assert len(fake.options) == 1
    assert session._linger is None
    monkeypatch.setattr(module, "LINGER_S", 0.01)
    monkeypatch.setenv("HOME", str(tmp_path / "another"))  # nothing more is written there
    session.leave(second)
    end = time.monotonic() + 60
    while not fake.ended and time.monotonic() < end:
        time.sleep(0.005)
    assert fake.ended == 1
    assert not (tmp_path / "another").exists()


def test_temporary_files_of_killed_drivers_are_removed(fake: FakeRay) -> None:
    gone = subprocess.Popen([sys.executable, "-c", ""])
    gone.wait()
    left, mine = (Path(f"/tmp/clusterlab-{pid}-abc") for pid in (gone.pid, os.getpid()))
    left.mkdir()
    mine.mkdir()
    session, _, _ = joined()
    assert not left.exists()
    assert mine.exists()
    mine.rmdir()
    session.end()


# --- for us alone ---


def test_ray_requires_a_token_that_only_its_owner_can_read(
    fake: FakeRay, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    token = tmp_path / ".ray" / "auth_token"
    joined()[0].end()
    assert (len(token.read_text()), token.stat().st_mode & 0o777) == (64, 0o600)
    token.write_text("the learner's")
    token.chmod(0o644)
    joined()[0].end()
    assert (token.read_text(), token.stat().st_mode & 0o777) == ("the learner's", 0o600)
    monkeypatch.setenv("HOME", "/dev/null")  # an unwritable home folder is not an error
    session, _, _ = joined()
    assert len(os.environ["RAY_AUTH_TOKEN"]) == 64
    session.end()
    assert "RAY_AUTH_TOKEN" not in os.environ


@pytest.mark.parametrize("ending", ["disconnect", "failure", "own Ray", "own Ray after an address"])
def test_the_users_next_ray_gets_none_of_our_settings(fake, listener, ending):
    def stock():
        return {**os.environ}, fake.init, fake.is_initialized, logging.getLogger("ray").level

    before, seen, session, user = stock(), [], Session(), User()
    fake._init = fails(OSError()) if ending == "failure" else lambda **_: seen.append(stock())
    with contextlib.suppress(EngineUnavailable):
        session.join(user, listener if "address" in ending else None, quiet)
    if ending == "disconnect":
        session.end()
    elif ending == "failure":
        session._await_abandoned()
    else:
        fake.shutdown()
        fake.init()
        assert seen[1] == before
    assert all(ours[0]["RAY_worker_niceness"] == "0" for ours in seen[:1])
    assert stock() == before


def test_a_full_folder_is_reported_before_ray_starts_and_tmpdir_helps(fake, monkeypatch):
    def usage(folder):
        return types.SimpleNamespace(free=0 if str(folder) == "/tmp" else 1 << 30)

    monkeypatch.setattr(temporary.shutil, "disk_usage", usage)
    monkeypatch.delenv("TMPDIR", raising=False)
    with pytest.raises(EngineUnavailable, match=r"/tmp is full.*Set TMPDIR"):
        joined()
    assert fake.options == []
    monkeypatch.setenv("TMPDIR", "/var/tmp")
    assert str(temporary.root()) == "/var/tmp"


def test_a_deleted_folder_is_reported_and_the_next_cluster_gets_a_new_one(fake):
    session, user, _ = joined()
    shutil.rmtree(session.directory)
    session.directory.mkdir()  # as Ray does when it starts a worker
    with pytest.raises(EngineUnavailable, match=r"has been deleted.*Create a new cluster"):
        session.folder.check()
    session.join(User(), None, quiet)
    assert (user.stopped, len(fake.options), session.folder.was_deleted) == (1, 2, False)


def test_sockets_are_kept_where_their_paths_stay_short(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TMPDIR", "/var/tmp")
    assert str(temporary.root()) == "/tmp"
    monkeypatch.setattr(os, "access", lambda folder, _: folder != "/tmp")
    assert str(temporary.root()) == "/var/tmp"
    monkeypatch.setenv("TMPDIR", "/a/folder/that/is/far/too/long")
    with pytest.raises(EngineUnavailable, match=r"isn't writable.*Set TMPDIR"):
        temporary.root()


# --- borrowed ---


def test_an_existing_ray_in_this_process_is_reused(fake: FakeRay) -> None:
    fake.up = True
    session, user, _ = joined()
    session.leave(user)
    session.end()
    assert (fake.options, fake.ended) == ([], 0)


@pytest.fixture
def listener() -> Iterator[str]:
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield f"127.0.0.1:{server.getsockname()[1]}"


@pytest.mark.parametrize("mode", ["disabled", "token"])
def test_a_ray_at_a_given_address_is_reused(fake: FakeRay, listener: str, mode: str) -> None:
    fake.asks_for = (mode,)
    session, user, message = joined(listener)
    assert any("require a token" in item for item in message) == (mode == "disabled")
    assert fake.options[0]["mode"] == mode
    assert fake.options[0]["address"] == listener
    assert "object_store_memory" not in fake.options[0]
    assert not fake.options[0]["loopback"]
    session.leave(user)
    session.end()
    assert fake.ended == 0


def test_a_ray_with_another_token_fails_immediately(fake: FakeRay, listener: str) -> None:
    fake.asks_for = ()
    with pytest.raises(EngineUnavailable, match=r"rejected .* token.*Set RAY_AUTH_TOKEN"):
        joined(listener)
    assert fake.options == []


def test_a_ray_that_listens_only_on_loopback_is_found(fake: FakeRay, listener: str) -> None:
    """Ray makes the machine's outside address of 127.0.0.1."""
    port = listener.rpartition(":")[2]
    fake._private.services.canonicalize_bootstrap_address = lambda _: f"127.0.0.2:{port}"
    joined("auto")
    assert fake.options[0]["address"] == listener
    assert fake.options[0]["loopback"]


def test_an_address_replaces_the_local_ray_unless_that_is_in_use(
    fake: FakeRay, listener: str
) -> None:
    session, user, _ = joined()
    with pytest.raises(EngineUnavailable, match=r"Call stop\(\) on each"):
        session.join(User(), listener, quiet)
    session.leave(user)
    session.join(user, listener, quiet)
    assert (fake.ended, fake.options[-1]["address"], session.owns_ray) == (1, listener, False)


def test_an_address_with_no_listener_fails_before_ray_is_called(fake: FakeRay) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
    with pytest.raises(EngineUnavailable, match=f"No Ray cluster responded at '127.0.0.1:{port}'"):
        joined(f"127.0.0.1:{port}")
    assert fake.options == []


# --- failures ---


@pytest.mark.parametrize(
    ("error", "address", "message"),
    [
        (ConnectionError("no such cluster"), "ray://there:1", "No Ray cluster responded at 'ray:"),
        (RuntimeError("Version mismatch: Ray: 1"), "ray://x:1", "different version of Ray"),
        (RuntimeError("No node info found"), "ray://there:1", "this machine isn't part of it"),
        (OSError("[Errno 98] Address already in use"), None, "another program is using"),
        (ValueError("Failed to bind socket"), None, "ValueError: Failed to bind socket"),
        (ImportError("cannot import memoryview"), None, "ImportError: cannot"),
        (RuntimeError("not enough shm"), None, "could not get the memory"),
        (RuntimeError("something else" * 999), None, "Run `clusterlab doctor`"),
    ],
)  # fmt: skip
def test_a_failed_start_gives_a_clear_error(
    fake: FakeRay, error: Exception, address: str | None, message: str
) -> None:
    fake._init = fails(error)
    session = Session()
    with pytest.raises(EngineUnavailable) as caught:
        session.join(User(), address, quiet)
    assert message in str(caught.value)
    assert str(error)[:250] in str(caught.value)
    assert len(str(caught.value)) < 500
    assert "\n" not in str(caught.value)
    assert session.directory is None
    assert not session.owns_ray


def test_a_start_that_times_out_is_abandoned_and_cleaned_up_later(
    fake: FakeRay, monkeypatch: pytest.MonkeyPatch
) -> None:
    go_on = threading.Event()
    fake._init = lambda **options: bool(go_on.wait(60)) and None
    monkeypatch.setattr(module, "START_LIMIT_S", 0.05)
    session = Session()
    with pytest.raises(EngineUnavailable, match="did not start within 0 s"):
        session.join(User(), None, quiet)
    monkeypatch.setattr(module, "START_LIMIT_S", 60)
    go_on.set()
    messages: list[str] = []
    session.join(User(), None, messages.append)  # waits for the abandoned one to be ended
    assert messages[0].startswith("waiting for the interrupted startup")
    assert fake.ended == 1
    assert len(fake.options) == 2
    session.end()


def test_an_interrupted_start_is_ended_before_anything_else_happens(fake: FakeRay) -> None:
    """Ray keeps creating files for a while, so files that are removed too early come back."""
    begun, go_on, made = threading.Event(), threading.Event(), list[Path]()

    def init(_temp_dir: str, **options: Any) -> None:
        begun.set()
        assert go_on.wait(60)
        made.append(Path(_temp_dir) / "logs")
        made[0].mkdir(parents=True)

    def interrupt() -> None:
        begun.wait(60)
        signal.raise_signal(signal.SIGINT)
        go_on.set()

    fake._init = init
    session, messages = Session(), list[str]()
    threading.Thread(target=interrupt).start()
    with pytest.raises(KeyboardInterrupt):
        session.join(User(), None, messages.append)
    assert messages[-1].startswith("interrupted, cleaning up")
    assert fake.ended == 1
    assert not made[0].parent.exists()
    assert session.directory is None
    assert not session.owns_ray


def test_a_second_interrupt_does_not_wait(fake: FakeRay, monkeypatch: pytest.MonkeyPatch) -> None:
    session = Session()

    def interrupt(*_: Any) -> None:
        raise KeyboardInterrupt

    with monkeypatch.context() as impatient:
        impatient.setattr(session, "_watch", interrupt)
        impatient.setattr(session, "_run_on_keeper", interrupt)
        with pytest.raises(KeyboardInterrupt):
            session.join(User(), None, quiet)
    assert session.directory is None
    assert session._abandoned  # the next start waits for it, and so do we: it ends any Ray it finds
    session._await_abandoned()


def test_an_interrupt_during_exit_leaves_nothing_running(
    fake: FakeRay, monkeypatch: pytest.MonkeyPatch
) -> None:
    (session, _, _), before = joined(), signal.getsignal(signal.SIGINT)
    directory = session.directory
    assert directory is not None
    monkeypatch.setattr(fake, "shutdown", lambda: signal.raise_signal(signal.SIGINT))
    try:
        session._at_exit()
    except KeyboardInterrupt:
        pytest.fail("the interruption got through")
    finally:
        signal.signal(signal.SIGINT, before)
    assert not directory.exists()


@pytest.mark.parametrize("is_connecting", [False, True])
def test_python_never_exits_while_an_abandoned_start_is_connected(fake, monkeypatch, is_connecting):
    """Ray's native threads would end the program with a segmentation fault."""
    reached, go_on, connected = threading.Event(), threading.Event(), []

    def stall() -> None:
        reached.set()
        assert go_on.wait(60)

    def init(**_: Any) -> None:
        if not is_connecting:
            stall()
        fake._private.worker.connect()
        connected.append(True)

    fake._init, fake._private.worker.connect = init, stall
    session, before = Session(), signal.getsignal(signal.SIGINT)
    with monkeypatch.context() as impatient:
        impatient.setattr(module, "START_LIMIT_S", 0.01)
        with pytest.raises(EngineUnavailable, match="did not start"):
            session.join(User(), None, quiet)
    assert reached.wait(60)
    if is_connecting:
        threading.Timer(0.05, go_on.set).start()
    try:
        session._at_exit()
    finally:
        signal.signal(signal.SIGINT, before)
    assert fake.ended == is_connecting
    go_on.set()
    session._await_abandoned()
    assert bool(connected) == is_connecting


def test_missing_ray_gives_installation_instructions(replace_ray: Any) -> None:
    replace_ray(None)
    with pytest.raises(EngineUnavailable, match=r"pip install .*ray.*engine='sim'"):
        load_ray()


def test_a_daemon_that_exits_ends_the_wait_while_ray_is_still_trying(fake: FakeRay) -> None:
    go_on = threading.Event()

    def init(**_: Any) -> None:
        fake._private.services.ConsolePopen(["/bin/sh", "-c", "exit 3"])
        assert go_on.wait(60)

    fake._init = init
    session = Session()
    with pytest.raises(EngineUnavailable, match="its sh process exited with code 3"):
        session.join(User(), None, quiet)
    assert not fake.up
    assert session.failure is not None
    go_on.set()
    session._await_abandoned()


@pytest.mark.parametrize("unattended", [False, True])
def test_ray_is_shut_down_and_started_again_if_a_daemon_has_exited_since(
    fake: FakeRay, monkeypatch: pytest.MonkeyPatch, unattended: bool
) -> None:
    monkeypatch.setattr(module, "SUPERVISE_S", 0.01 if unattended else 600)
    launched = []
    launch = lambda: fake._private.services.ConsolePopen(["sleep", "600"])  # noqa: E731
    fake._init = lambda **_: launched.append(launch())
    session, user, _ = joined()
    assert os.getpgid(launched[0].pid) != os.getpgid(0), "the group's signals don't reach it"
    launched[0].kill()
    launched[0].wait()
    assert not unattended or machine.wait_for(lambda: fake.ended == 1, 60)
    fake._init = lambda **_: None
    session.join(User(), None, quiet)
    assert (user.stopped, fake.ended, len(fake.options)) == (1, 1, 2)
    session.end()


def test_ray_starts_no_reaper_which_would_change_our_process_group(fake: FakeRay) -> None:
    """Ray starts one on macOS, where the kernel can't kill a process together with its parent."""
    services, reapers = fake._private.services, []
    services.start_reaper = original = lambda fate_share: "a process"
    fake._init = lambda **_: reapers.append(services.start_reaper(fate_share=False))
    joined()[0].end()
    assert (reapers, services.start_reaper) == ([None], original)


ODD_NAME = """Ada's "labs" $HOME \\ é;(1)*"""


def test_the_raylet_gets_posix_commands_and_does_not_wait_for_its_agents(fake, tmp_path):
    raylet, services, ports = tmp_path / ODD_NAME / "raylet", fake._private.services, []
    raylet.parent.mkdir()
    raylet.symlink_to(sys.executable)
    fake._raylet.METRICS_AGENT_PORT_NAME = "metrics"  # Ray 2.53 has no such names
    fake._raylet.persist_port = lambda *port: ports.append(port)
    command = [str(raylet), "-c", "input()", f"--session_dir=/{ODD_NAME}=", "--node_id=ab"]
    seen = {}

    def init(**_: Any) -> None:
        seen["worker"] = services.subprocess.list2cmdline([str(raylet), "", "--x=1"])
        seen["port"] = fake._private.parameter.RayParams()["runtime_env_agent_port"]
        words = [*command, "--maximum_startup_concurrency=2"]
        seen["raylet"] = services.ConsolePopen(words, stdin=services.subprocess.PIPE)

    fake._init = init
    joined()[0].end()
    seen["raylet"].communicate(b"\n")
    assert shlex.split(seen["worker"]) == [str(raylet), "", "--x=1"]
    assert seen["raylet"].args == [*command, "--maximum_startup_concurrency=8"]
    assert ports == [(f"/{ODD_NAME}=", "ab", "metrics", -1)]
    assert seen["port"] > 0
    assert services.subprocess is subprocess


def test_a_server_can_bind_a_reserved_port() -> None:
    port = reserve_port()
    with socket.create_server(("127.0.0.1", port)) as server:
        assert server.getsockname()[1] == port


# --- in advance ---


@contextlib.contextmanager
def preparing(fake: FakeRay) -> Iterator[tuple[Session, threading.Event]]:
    """Yield a session whose startup is in progress, and an event that lets the startup finish."""
    begun, go_on, session = threading.Event(), threading.Event(), Session()

    def init(**_: Any) -> None:
        warnings.warn("from Ray", stacklevel=1)
        begun.set()
        assert go_on.wait(60)

    fake._init = init
    thread = threading.Thread(target=session.prepare)
    thread.start()
    assert begun.wait(60)
    yield session, go_on
    go_on.set()
    thread.join(60)
    session.end()


def test_a_cluster_joins_the_startup_that_is_in_progress(fake: FakeRay) -> None:
    with preparing(fake) as (session, go_on):
        session.join(user := User(), None, lambda _: go_on.set())
        assert (len(fake.options), session.connection.is_open) == (1, True)
    assert (user.stopped, fake.ended) == (1, 1)


def test_interrupting_a_cell_leaves_the_startup_in_progress(fake: FakeRay) -> None:
    def interrupt(*arguments: Any) -> None:
        if threading.current_thread() is cell:
            raise KeyboardInterrupt
        Session._watch(session, *arguments)

    cell = threading.current_thread()
    with preparing(fake) as (session, go_on):
        session._watch = interrupt
        with pytest.raises(KeyboardInterrupt):
            session.join(User(), None, quiet)
        del session._watch
        session.join(User(), None, lambda _: go_on.set())
        assert (len(fake.options), fake.ended) == (1, 0)


def test_a_cell_keeps_its_warnings_and_filters_during_the_startup(fake: FakeRay) -> None:
    with warnings.catch_warnings(record=True) as shown:
        warnings.simplefilter("always")
        with preparing(fake):
            warnings.warn("from a cell", stacklevel=1)
            warnings.filterwarnings("ignore", "hidden by a cell")
        warnings.warn("hidden by a cell", stacklevel=1)
    assert [str(warning.message) for warning in shown] == ["from a cell"]


def test_a_ray_that_no_cluster_joins_is_shut_down(
    fake: FakeRay, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "PREPARED_S", 0.01)
    session = Session()
    session.prepare()
    assert machine.wait_for(lambda: fake.ended == 1, 60)
    session.end()


LIBRARIES = {
    "starts Ray": lambda ray: ray.init(num_cpus=7),
    "asks first": lambda ray: ray.is_initialized() or ray.init(num_cpus=7),
    "ignores the error": lambda ray: ray.init(num_cpus=7, ignore_reinit_error=True),
}


@pytest.mark.parametrize("library", LIBRARIES)
def test_a_ray_that_was_started_in_advance_gives_way_to_a_library(fake, library):
    session = Session()
    session.prepare()
    LIBRARIES[library](fake)
    assert (fake.ended, fake.options[-1]["num_cpus"], session.owns_ray) == (1, 7, False)
    session.join(user := User(), None, quiet)
    session.leave(user)
    session.end()
    assert (len(fake.options), fake.up) == (2, True), "a cluster uses the library's Ray"


def test_a_library_waits_for_a_startup_in_progress_to_be_undone(fake: FakeRay) -> None:
    with preparing(fake) as (session, go_on):
        abandon = session._abandon
        session._abandon = lambda: (abandon(), go_on.set())
        assert not fake.is_initialized()
        assert (fake.ended, session.owns_ray) == (1, False)
        session.prepare()  # the library may be about to call `ray.init`
        assert len(fake.options) == 1


def test_nothing_starts_in_advance_while_a_library_is_starting_ray(fake: FakeRay) -> None:
    begun, go_on, names = threading.Event(), threading.Event(), {"__name__": "ray._private.worker"}
    exec("def init(begun, go_on): begun.set(); go_on.wait(60)", names)  # noqa: S102
    thread = threading.Thread(target=names["init"], args=(begun, go_on))
    thread.start()
    assert begun.wait(60)
    Session().prepare()
    go_on.set()
    thread.join()
    assert fake.options == []


def test_a_ray_that_a_cluster_has_used_gives_way_only_after_the_cluster_stops(fake):
    session = Session()
    session.prepare()
    session.join(user := User(), None, quiet)
    with pytest.raises(RuntimeError, match=r"call stop\(\) on each cluster"):
        fake.init()
    with pytest.warns(UserWarning, match="Your settings are ignored"):
        fake.init(num_cpus=7, ignore_reinit_error=True)
    session.leave(user)
    fake.init(ignore_reinit_error=True)
    assert (fake.is_initialized(), fake.ended, user.stopped) == (True, 0, 0)
    fake.init()
    assert (fake.ended, session.owns_ray) == (1, False)


@pytest.mark.parametrize("library", LIBRARIES)
def test_a_ray_that_only_clusters_have_used_gives_way_when_they_have_stopped(fake, library):
    session, user, _ = joined()
    session.leave(user)
    LIBRARIES[library](fake)
    assert (fake.ended, fake.options[-1]["num_cpus"], session.owns_ray) == (1, 7, False)


def test_a_ray_that_other_code_has_shared_outlives_the_clusters(fake, monkeypatch):
    monkeypatch.setattr(module, "LINGER_S", 0)
    session, user, _ = joined()
    assert fake.is_initialized()  # Ray asks this before it creates an actor
    session.leave(user)
    session._linger.join(60)
    assert (fake.is_initialized(), fake.ended) == (True, 0)


def test_a_failure_in_advance_is_recorded_and_not_repeated(fake: FakeRay, capfd: Any) -> None:
    fake._init = fails(RuntimeError("no raylet"))
    session = Session()
    for _ in range(2):
        session.prepare()
    assert "no raylet" in str(session.failure)
    assert (len(fake.options), capfd.readouterr()) == (1, ("", ""))
    session._await_abandoned()


# --- the simulator as a fallback ---


@pytest.fixture
def unnamed(fake: FakeRay, monkeypatch: pytest.MonkeyPatch) -> Iterator[Session]:
    """A new session for clusters whose engine wasn't specified. Its Ray fails to start."""
    session = Session()
    fake._init = fails(RuntimeError("The raylet timed out. See its log."))
    monkeypatch.delenv("CLUSTERLAB_ENGINE", raising=False)
    monkeypatch.setattr("clusterlab.cluster._best_engine", lambda: "live")
    for name in ("session", "startup", "engine", "processes"):
        monkeypatch.setattr(f"clusterlab.live.{name}.session", session)
    yield session
    session._await_abandoned()


@pytest.mark.usefixtures("unnamed")
def test_clusters_continue_in_the_simulator_and_ray_is_tried_once(
    fake: FakeRay, capsys: pytest.CaptureFixture[str]
) -> None:
    for _ in range(2):
        with Cluster(Raft.group(1), progress=quiet) as cluster:
            cluster.put("x", 1)
            assert (cluster.engine, cluster.get("x")) == ("sim", 1)
    (notice,) = capsys.readouterr().err.splitlines()
    assert notice.startswith("Using the simulator, because")
    assert "The raylet timed out. See its log.). To find the cause" in notice
    assert len(fake.options) == 1


def test_nodes_that_do_not_fit_into_memory_are_simulated_or_refused(
    fake, unnamed, monkeypatch, capsys
):
    monkeypatch.setattr(machine, "available_mib", lambda: 2048)
    assert Cluster(Raft.group(100)).engine == "sim"
    assert "for 101 new processes and only 2,048 MiB are free" in capsys.readouterr().err
    with pytest.raises(EngineUnavailable, match="Use fewer nodes"):
        Cluster(Raft.group(100), engine="live")
    assert not fake.options, "Ray wasn't even started"
    Cluster(Raft.group(5))
    assert len(fake.options) == 1, "a smaller cluster still tries Ray"


@pytest.mark.usefixtures("unnamed")
def test_an_experiment_continues_in_the_simulator() -> None:
    outcome = run_experiment("delivery-timeout", quiet=True)
    assert (outcome.engine, outcome.ok) == ("sim", True)


def test_a_ray_that_hangs_is_given_less_time_if_the_simulator_can_replace_it(
    fake: FakeRay, unnamed: Session, monkeypatch: pytest.MonkeyPatch
) -> None:
    go_on = threading.Event()
    fake._init = lambda **_: bool(go_on.wait(60)) and None
    monkeypatch.setattr(module, "OPTIONAL_LIMIT_S", 0.05)
    assert Cluster(Raft.group(1)).engine == "sim"
    assert "did not start within 0 s" in str(unnamed.failure)
    go_on.set()


@pytest.mark.usefixtures("unnamed")
@pytest.mark.parametrize("how", ["argument", "variable", "address"])
def test_a_user_who_asks_for_ray_gets_the_error_even_after_a_fallback(
    fake: FakeRay, monkeypatch: pytest.MonkeyPatch, listener: str, how: str
) -> None:
    assert Cluster(Raft.group(1)).engine == "sim"
    if how == "variable":
        monkeypatch.setenv("CLUSTERLAB_ENGINE", "live")
    options = {"argument": {"engine": "live"}, "address": {"address": listener}}.get(how, {})
    with pytest.raises(EngineUnavailable, match="The raylet timed out"):
        Cluster(Raft.group(1), **options)
    assert len(fake.options) == 2


@pytest.mark.usefixtures("unnamed")
@pytest.mark.parametrize(
    ("variable", "option", "attempts"), [("sim", "", 0), ("live", "--engine sim", 0), ("", "", 1)]
)
def test_share_respects_the_engine_and_falls_back(
    fake: FakeRay, monkeypatch: pytest.MonkeyPatch, typed: Any, variable, option, attempts
) -> None:
    monkeypatch.setenv("CLUSTERLAB_ENGINE", variable)
    assert "Correct answer" in typed(f"share delivery-timeout --speed 1000 {option}")
    assert len(fake.options) == attempts


# --- for real ---

BORROWER = """
import sys, ray
from tests.live.nodes import Add, counters
from clusterlab.live import LiveCluster
with LiveCluster(counters(1, wait_for=0), address=sys.argv[1]) as cluster:
    print(cluster.invoke("n1", Add(5)), flush=True)
"""


@pytest.mark.long
@pytest.mark.ray
def test_a_running_ray_is_reused_and_listens_only_on_loopback() -> None:
    import ray

    from clusterlab.live import LiveCluster
    from tests.live.nodes import Add, counters

    module.connect()
    address = ray.get_runtime_context().gcs_address
    me = psutil.Process()
    for process in [me, *me.children(recursive=True)]:
        with contextlib.suppress(psutil.NoSuchProcess):  # an idle one may end at any moment
            runs = " ".join(process.cmdline())
            assert not re.search(r"dashboard/dashboard|monitor\.py", runs), "nobody asks it"
            for connection in process.net_connections("inet"):
                if connection.status == psutil.CONN_LISTEN:
                    assert connection.laddr.ip.removeprefix("::ffff:") == "127.0.0.1", process
    done = subprocess.run(
        [sys.executable, "-c", BORROWER, address],
        capture_output=True, text=True, cwd=Path(__file__).parents[2], timeout=300, check=False,
    )  # fmt: skip
    assert (done.returncode, done.stdout, done.stderr) == (0, "5\n", "")
    with LiveCluster(counters(1, wait_for=0), progress=quiet) as cluster:  # Ray still works
        assert cluster.invoke("n1", Add(1)) == 1


TAKES_STOCK = """
import faulthandler, gc, logging, os, signal, sys, warnings
import ray
from clusterlab import Cluster, Raft
from clusterlab.live import disconnect

def stock():
    modules = (ray, ray._private.ray_constants, ray._private.services, ray._private.parameter)
    return {
        **os.environ,
        **{(m.__name__, name): value for m in modules for name, value in vars(m).items()},
        **{number: signal.getsignal(number) for number in signal.Signals},
        "hooks": (sys.stdout, sys.stderr, sys.excepthook, sys.breakpointhook, sys.gettrace()),
        "logging": (logging.Logger.handle, logging.root.handlers[:], ray.logger.level),
        "worker logs": ray._private.worker._worker_logs_enabled,
        "token": ray._raylet.get_authentication_mode(),
        "others": (gc.isenabled(), gc.get_threshold(), faulthandler.is_enabled(), os.getcwd()),
    }

before = stock()
with Cluster(Raft.group(1), engine="live", progress=len) as cluster:
    cluster.put("x", 5)
disconnect()
after = stock()
print([name for name in before if before[name] != after.get(name)], os.environ.keys() - before)
"""


@pytest.mark.ray
@pytest.mark.long
def test_the_process_is_as_we_found_it_once_ray_has_stopped() -> None:
    done = subprocess.run(
        [sys.executable, "-c", TAKES_STOCK],
        env={name: value for name, value in os.environ.items() if not name.startswith("RAY_")},
        capture_output=True, text=True, timeout=300, check=False,
    )  # fmt: skip
    assert (done.stdout, done.stderr) == ("[] set()\n", "")


STUCK_AGENTS = """
import sys, time
if any(word.endswith(("dashboard/agent.py", "agent/main.py")) for word in sys.orig_argv[:3]):
    time.sleep(600)
"""
ONE_WRITE = """
from clusterlab import Cluster, Raft
with Cluster(Raft.group(1), engine="live") as cluster:
    cluster.put("x", 5)
    print(cluster.get("x"))
"""


@pytest.mark.ray
@pytest.mark.extra
def test_ray_starts_from_any_path_even_if_its_agents_never_do(tmp_path: Path) -> None:
    home = tmp_path / ODD_NAME
    home.mkdir()
    (home / "venv").symlink_to(sys.prefix)
    (home / "sitecustomize.py").write_text(STUCK_AGENTS)
    done = subprocess.run(
        [home / "venv/bin/python", "-c", ONE_WRITE],
        env={**os.environ, "HOME": str(home), "PYTHONPATH": str(home)},
        capture_output=True, text=True, cwd=home, timeout=300, check=False,
    )  # fmt: skip
    assert (done.returncode, done.stdout, done.stderr) == (0, "5\n", "")


@pytest.mark.ray
@pytest.mark.long
def test_no_real_ray_runs_beside_a_fake_one(request: pytest.FixtureRequest) -> None:
    module.connect()
    real = load_ray()
    request.getfixturevalue("fake")
    assert not real.is_initialized()
    assert module.session._linger is None


def test_status_can_be_read_while_a_process_starts() -> None:
    """So a cell that restarts a node on a busy machine says what it waits for."""
    starting: Any = types.SimpleNamespace(ready=Future(), pid=0)
    processes = Processes.__new__(Processes)
    processes._by_name = {"n1": starting}
    looks: list[int] = []

    def look() -> None:
        looks.append(starting.pid)
        starting.ready.set_result((7, "there"))

    processes.wait_until_ready(["n1"], look)
    assert (looks, starting.pid) == ([0], 7)
