"""The parent's end of a process that runs a learner's code.

The child is a fresh interpreter, because a fork of a notebook's kernel would inherit the locks that
the kernel's threads hold. It is always killed in the end, together with its own children.
"""

import json
import os
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import IO, Self

from clusterlab._runtime import windows
from clusterlab._runtime.interrupts import deferring_interrupts
from clusterlab._runtime.version import PACKAGE
from clusterlab.core.errors import SandboxFailed
from clusterlab.runner.limits import Limit, Limits
from clusterlab.runner.protocol import READY

STDERR_BYTES_MAX = 4096
EXIT_S = 1
"""How long a process may take to exit after it has closed its output."""
START_CPU_S = 10
"""The CPU time that loading the modules, or the learner's code, may take beyond a call's limit."""
_OWN_CONSOLE = getattr(subprocess, "CREATE_NO_WINDOW", 0)
"""On Windows, Ctrl-C reaches every process of a console, so the child gets a hidden one."""


class ProcessEndedError(Exception):
    """The process exited, or was killed, after it had started to run the learner's code."""

    def __init__(self, exceeded: Limit | None, exit_code: int | None, stderr: bytes) -> None:
        super().__init__(exceeded or f"exit code {exit_code}")
        self.exceeded = exceeded
        """The limit for which the parent killed the process, if any."""
        self.exit_code = exit_code
        """Negative if a signal ended the process, and None if it only closed its output."""
        self.stderr = stderr

    @property
    def was_killed(self) -> bool:
        """Whether the monitor or a signal ended the process. The kernel's limits use signals."""
        return self.exceeded is not None or (self.exit_code is not None and self.exit_code < 0)

    def last_output(self) -> str:
        """Return a sentence that quotes the last line of stderr, or "" if there is none."""
        lines = self.stderr.decode(errors="replace").strip().splitlines()
        return f" Its last output was: {lines[-1][:300]}" if lines else ""


class Process:
    """A process that runs `python -m MODULE ARGUMENTS`. Leaving a `with` block stops it.

    Args:
        module: The module to run. It must use a `Connection`.
        limits: The process is killed if it exceeds one of these.
        arguments: The module's command-line arguments.
        path: Where to look for modules. The default is the same clusterlab as in this process.
        sandboxed: Start the process under Landlock, and hide this process's environment from it.
    """

    def __init__(
        self,
        module: str,
        limits: Limits,
        *,
        arguments: Sequence[str] = (),
        path: Sequence[str] = (),
        sandboxed: bool = False,
    ) -> None:
        from clusterlab.runner.monitor import Monitor  # noqa: PLC0415 - a browser has no psutil

        python, self._python_variables = windows.python_without_launcher()
        self._command = [python, "-P", "-m", module, *arguments]
        self.limits, self._path, self._is_sandboxed = limits, path, sandboxed
        self._popen: subprocess.Popen[bytes] | None = None
        self._folder: tempfile.TemporaryDirectory[str] | None = None
        self._stderr = b""
        self._is_stopped = False
        self.monitor = Monitor(limits)
        self.launched_s = 0.0
        """When the process was launched, in seconds since the epoch."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    @property
    def popen(self) -> subprocess.Popen[bytes]:
        """The process, once it has been launched."""
        assert self._popen is not None
        return self._popen

    @property
    def folder(self) -> Path:
        """The temporary working directory of a process without a sandbox. `stop` removes it."""
        assert self._folder is not None
        return Path(self._folder.name)

    def launch(self) -> None:
        """Start the interpreter, unless it is running already. It then waits for its request.

        Raises:
            SandboxFailed: The interpreter can't be started.
        """
        if self._popen is not None:
            return
        command = self._command
        if self._is_sandboxed:
            from clusterlab.runner import landlock  # noqa: PLC0415 - only the grader needs ctypes

            command = landlock.restricted_command(command)
        with deferring_interrupts():
            try:
                self._popen = subprocess.Popen(
                    command,
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=subprocess.PIPE,
                    cwd=None if self._is_sandboxed else tempfile.gettempdir(),
                    env=self._environment(),
                    # Ctrl-C reaches only the parent, which then stops the job. A sandbox stays in
                    # its parent's process group, so that the two are killed together.
                    start_new_session=not self._is_sandboxed,
                    creationflags=_OWN_CONSOLE,
                )
            except OSError as error:
                raise SandboxFailed(str(error)) from error
            windows.kill_at_exit(self._popen.pid)
            self.launched_s = time.time()
            self._stderr_reader = threading.Thread(
                target=self._read_stderr, args=(self._popen.stderr,), daemon=True
            )
            self._stderr_reader.start()

    def _environment(self) -> dict[str, str]:
        inherited = dict(os.environ)
        if self._is_sandboxed:
            inherited = {key: inherited[key] for key in ("HOME", "SYSTEMROOT") if key in inherited}
        path = self._path or (str(PACKAGE.parent), inherited.get("PYTHONPATH", ""))
        return inherited | {
            **self._python_variables,
            "PYTHONPATH": os.pathsep.join(filter(None, path)),
            "PYTHONHASHSEED": "0",  # sets are in the same order in every run
            "PYTHONIOENCODING": "utf-8",  # as `last_output` expects
        }

    def _read_stderr(self, stream: IO[bytes]) -> None:
        with stream:
            while data := os.read(stream.fileno(), 1 << 16):
                self._stderr = (self._stderr + data)[-STDERR_BYTES_MAX:]

    def start(self) -> None:
        """Launch the process if necessary, and start to enforce its limits."""
        self.launch()
        with deferring_interrupts():
            if not self._is_sandboxed:
                try:
                    self._folder = tempfile.TemporaryDirectory(
                        prefix="clusterlab-",
                        ignore_cleanup_errors=True,  # on Windows, a scanner may have a file open
                    )
                except OSError as error:
                    raise SandboxFailed(str(error)) from error
            self.monitor.start(self.popen.pid, tracks_children=not self._is_sandboxed)

    def send_request(self, request: object) -> None:
        """Send the request, and wait until the process is about to run the learner's code.

        Raises:
            SandboxFailed: The process ended before that point.
        """
        folder = self._folder and self._folder.name
        envelope = {"request": request, "limits": self.limits, "folder": folder}
        try:
            line = self.exchange(f"{json.dumps(envelope)}\n".encode(), START_CPU_S)
            while not line.endswith(READY):  # a module printed something when it was imported
                line = self.exchange(b"", START_CPU_S)
        except ProcessEndedError as error:
            if error.exceeded:
                raise SandboxFailed("it took too much time or memory to start") from None
            raise SandboxFailed.after_exit(error.exit_code, error.stderr) from None

    def exchange(self, line: bytes, extra_cpu_s: float = 0) -> bytes:
        """Send a line, unless it is empty, and return the next line of output.

        Raises:
            ProcessEndedError: There is no more output.
        """
        popen, monitor = self._popen, self.monitor
        assert popen and popen.stdin and popen.stdout  # noqa: PT018 - for the type checker
        monitor.call_number += 1
        monitor.extra_cpu_s, monitor.is_awaited = extra_cpu_s, True
        try:
            if line:
                popen.stdin.write(line)
                popen.stdin.flush()
            reply = popen.stdout.readline(self.limits.reply_bytes)
        except OSError, ValueError:  # the other end, or `stop`, has closed the pipe
            reply = b""
        monitor.is_awaited = False
        if reply:
            return reply
        # Without a sandbox, the code is trusted to exit. Otherwise the monitor will kill it.
        with suppress(subprocess.TimeoutExpired):
            popen.wait(EXIT_S if self._is_sandboxed else None)
        self._stderr_reader.join(EXIT_S)
        raise ProcessEndedError(monitor.exceeded, popen.returncode, self._stderr)

    def stop(self) -> None:
        """Kill the process and its children, and remove its folder."""
        with deferring_interrupts():
            popen = self._popen
            if popen is None or self._is_stopped:
                return
            self._is_stopped = True
            self.monitor.stop()
            if os.name == "posix" and not self._is_sandboxed:
                # macOS raises PermissionError if the process has exited but wasn't waited for.
                with suppress(ProcessLookupError, PermissionError):
                    os.killpg(popen.pid, signal.SIGKILL)
            popen.kill()
            popen.wait()
            for pipe in filter(None, (popen.stdin, popen.stdout)):
                with suppress(OSError):  # the other end is closed
                    pipe.close()
            if self._folder is not None:
                self._folder.cleanup()
