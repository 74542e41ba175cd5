"""Refuses the calls that can't be simulated, with an error that names the call.

These checks catch accidents. They are not a security boundary.
"""

import _posixsubprocess
import errno
import os
import select
import signal
import stat
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from os import fstat  # imported by name, because the program's copy is replaced
from pathlib import Path
from types import FrameType
from typing import Any, NoReturn

from clusterlab.programs.inside.endpoints import ENDPOINTS
from clusterlab.programs.inside.kernel import Kernel
from clusterlab.programs.inside.network import os_error
from clusterlab.programs.inside.refusals import NATIVE_ADVICE, PROCESS, refuse, refuse_if_uncaught
from clusterlab.programs.wire import Output

_REAL_SOCKET = ("opens a real socket", NATIVE_ADVICE)
_SLEEP_ADVICE = "Use a timeout or `time.sleep`."
_FUNCTIONS: list[tuple[Any, str, tuple[str, str]]] = [
    (_posixsubprocess, "fork_exec", PROCESS),
    (
        signal,
        "alarm setitimer pause sigwait sigwaitinfo",
        ("waits for a real signal", _SLEEP_ADVICE),
    ),
    (os, "timerfd_create", ("waits for a real timer", _SLEEP_ADVICE)),
]
_EVENTS = {
    **dict.fromkeys(("subprocess.Popen", "os.system", "os.exec", "os.posix_spawn"), PROCESS),
    **dict.fromkeys(("os.fork", "os.forkpty"), PROCESS),
    **dict.fromkeys(("socket.__new__", "socket.getaddrinfo", "syslog.syslog"), _REAL_SOCKET),
    **dict.fromkeys(
        ("os.kill", "os.killpg"), ("sends a signal", "Only the simulator can crash a node.")
    ),
}
_C_FUNCTIONS = frozenset((
    "socket", "socketpair", "connect", "getaddrinfo", "fork", "system", "posix_spawn", "syscall",
    "pthread_create", "time", "gettimeofday", "clock_gettime", "mach_absolute_time", "nanosleep",
    "getrandom", "getentropy",
))  # fmt: skip
_NATIVE_IO_MODULES = frozenset((
    "uvloop", "zmq", "grpc", "gevent", "pycurl", "pycares", "psycopg2", "psycopg_binary",
    "psycopg_c", "MySQLdb", "confluent_kafka", "pylibmc", "mpi4py", "ray", "trio",
))  # fmt: skip
_FILE_EVENTS = {"os.remove": 1, "os.rename": 2, "os.mkdir": 1, "os.rmdir": 1, "os.truncate": 1}
_FILE_EVENTS |= {"os.link": 2, "os.chmod": 1, "os.utime": 1, "sqlite3.connect": 1}
"""For each event that changes files, how many of its first arguments are paths."""
_WRITE_FLAGS = os.O_WRONLY | os.O_RDWR | os.O_CREAT
_DESCRIPTORS_CHECKED = 64


class Limits:
    """Watches the program with an audit hook (PEP 578), and replaces calls without an event."""

    def __init__(self, kernel: Kernel) -> None:
        self._kernel = kernel
        self.folder: Path | None = None
        """The only folder in which the program may change files. None suspends all checks."""
        sys.addaudithook(self._audit)
        signal.signal(signal.SIGALRM, self._on_step_limit)
        refused = [
            (owner, name, reason)
            for owner, names, reason in _FUNCTIONS
            for name in names.split()
            if hasattr(owner, name)
        ]
        if ssl := sys.modules.get("ssl"):
            tls = ("uses TLS", "Turn it off, because OpenSSL's randomness can't be seeded.")
            refused += [(ssl.SSLContext, "wrap_socket", tls), (ssl.SSLContext, "wrap_bio", tls)]
        for owner, name, reason in refused:
            setattr(owner, name, self._refusing(f"{owner.__name__}.{name}", *reason))
        vars(time).update(clock_settime=self._set_clock, clock_settime_ns=self._set_clock)
        if vars(select).pop("kqueue", None):  # so that libraries fall back to `poll` on macOS
            vars(select)["__getattr__"] = self._missing_from_select

    def _set_clock(self, *_: Any) -> NoReturn:
        """Fail as for an ordinary user. For root, the call would set the real machine's clock."""
        error, advice = os_error(errno.EPERM), "Inject a `Skew` fault instead."
        raise refuse_if_uncaught(
            self._kernel, error, "sets the clock", advice, "time.clock_settime"
        )

    def _missing_from_select(self, name: str) -> NoReturn:
        error = AttributeError(f"module 'select' has no attribute {name!r}")
        if name == "kqueue":
            refuse_if_uncaught(self._kernel, error, "uses select.kqueue", "Use `selectors`.")
        raise error

    def _refusing(self, call: str, action: str, advice: str) -> Callable[..., NoReturn]:
        return lambda *_, **__: refuse(self._kernel, action, advice, call)

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if self.folder is None:
            return
        if event in _EVENTS:
            refuse(self._kernel, *_EVENTS[event], event)
        elif event == "open" and isinstance(arguments[0], int) and arguments[0] in ENDPOINTS:
            advice = "Use `open` or the socket's `makefile`."
            refuse(self._kernel, "opens a socket as a raw file", advice, "io.FileIO")
        elif event == "open" and arguments[2] & _WRITE_FLAGS:
            self._check_paths("open", arguments[:1])
        elif event == "os.symlink":
            self._check_paths(event, arguments[1:2])
        elif event in _FILE_EVENTS:
            self._check_paths(event, arguments[: _FILE_EVENTS[event]])
        elif event == "ctypes.dlsym" and arguments[1] in _C_FUNCTIONS:
            refuse(self._kernel, f"loads the C function `{arguments[1]}`", NATIVE_ADVICE)
        elif event == "import" and arguments[0] in _NATIVE_IO_MODULES:
            # Many libraries catch this error, and fall back to pure Python.
            error = ImportError(f"{arguments[0]} does native I/O, which can't be simulated")
            action = f"imports {arguments[0]} for native I/O"
            raise refuse_if_uncaught(self._kernel, error, action, NATIVE_ADVICE)

    def _check_paths(self, call: str, paths: tuple[Any, ...]) -> None:
        assert self.folder is not None
        for path in paths:
            if isinstance(path, int) or (name := os.fsdecode(path)) == os.devnull:
                continue
            if not Path(name).resolve().is_relative_to(self.folder):
                advice = "Use a relative path, because each node has a folder of its own."
                refuse(self._kernel, f"changes {name} outside its folder", advice, call)

    def _on_step_limit(self, _signal: int, _frame: FrameType | None) -> None:
        seconds = self._kernel.settings.step_limit_s
        advice = "Look for an endless loop, or for a call that blocks on a pipe or a file lock."
        refuse(self._kernel, f"has run for {seconds:g} s without waiting for anything", advice)

    def check_descriptors(self) -> None:
        """Look for a socket that an extension module has opened behind Python's back."""
        for fd in range(3, _DESCRIPTORS_CHECKED):
            with suppress(OSError):
                if fd != self._kernel.channel and stat.S_ISSOCK(fstat(fd).st_mode):
                    refusal = "has opened a real socket in native code, which can't be simulated."
                    self._kernel.end(Output(refusal=f"{refusal} {NATIVE_ADVICE}"))
