"""One node's process: its pipes, its log and the limits on its output.

The methods run on the cluster's event loop and never block on a pipe.
"""

import asyncio
import os
import shutil
import signal
import subprocess
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from clusterlab._runtime.cleanup_process import working_in
from clusterlab._runtime.process_table import attempt
from clusterlab.core.errors import ClusterlabError, ScenarioError
from clusterlab.maelstrom.crash_logs import ErrorFinder
from clusterlab.maelstrom.wire import printable

MB = 1_000_000
DATA_VARIABLE = "CLUSTERLAB_DATA_DIR"
"""The environment variable that names a node's data directory."""
RATE_WINDOW_S = 5
TAIL_BYTES, TAIL_LINES = 8_000, 12
CHUNK_BYTES = 65_536
POLL_S = 0.2


@dataclass(frozen=True)
class Limits:
    """The limits for each node. A node that exceeds any of them except `log_bytes` is stopped."""

    line_bytes: int = 8 * MB
    log_bytes: int = 20 * MB
    """Only the start and the last few lines of a longer log are kept."""
    unread_bytes: int = 64 * MB
    """The total size of the messages that may wait for a node to read them."""
    messages_per_s: int = 20_000
    """The average number of messages that a node may send per second, over five seconds."""


class ProgramError(ClusterlabError):
    """A node's program crashed, broke the protocol or exceeded a limit."""

    def __init__(self, node: str, message: str, *, exited: bool = False) -> None:
        super().__init__(message)
        self.node = node
        self.exited = exited


def find_command(command: str | os.PathLike[str] | Sequence[str | os.PathLike[str]]) -> list[str]:
    """Make a command independent of the working directory, because each node has its own.

    Raises:
        ScenarioError: The program doesn't exist or isn't executable.
    """
    parts = [command] if isinstance(command, str | os.PathLike) else command
    program, *arguments = [os.fspath(argument) for argument in parts] or [""]
    path = Path(os.path.expanduser(program))  # noqa: PTH111 - this never raises
    if not path.is_file():
        path = Path(shutil.which(program) or path)
    if not path.is_file():
        raise ScenarioError(
            f"There is no program {program!r}. Give the path of an executable file, and build it "
            "first if necessary."
        )
    if not os.access(path, os.X_OK):
        raise ScenarioError(f"{program} is not executable. Run: chmod +x {program}")
    return [str(path.absolute()), *map(_absolute_if_file, arguments)]


def _absolute_if_file(argument: str) -> str:
    """Resolve an argument such as `node.py`. A plain word stays as it is, even if it is a file."""
    is_file = "." in argument and os.path.isfile(argument)  # noqa: PTH113 - this never raises
    return str(Path(argument).absolute()) if is_file else argument


class NodeLog:
    """A node's standard error, across all of its restarts."""

    def __init__(self, path: Path, limit_bytes: int) -> None:
        self._file = path.open("wb", buffering=0)
        self._limit_bytes = limit_bytes
        self._size = 0
        self._tail = b""
        self.errors = ErrorFinder()

    def write(self, data: bytes) -> None:
        """Append to the log, unless it is full."""
        if self._size < self._limit_bytes:
            self._file.write(data[: self._limit_bytes - self._size])
        self._size += len(data)
        self._tail = (self._tail + data)[-TAIL_BYTES:]
        self.errors.feed(data)

    def tail(self) -> list[str]:
        """Return the last lines."""
        return [printable(line) for line in self._tail.strip().splitlines()[-TAIL_LINES:]]

    def close(self) -> None:
        """Close the file. If the log was too long, add its last lines first."""
        if self._size > self._limit_bytes:
            note = f"\n[The log exceeded {self._limit_bytes:,} bytes. Its end follows.]\n"
            with suppress(OSError):
                self._file.write(note.encode() + self._tail)
        self._file.close()


@dataclass(frozen=True)
class ProcessCallbacks:
    """The functions that a process reports to."""

    on_line: Callable[[bytes], None]
    on_failure: Callable[[ProgramError], None]
    on_log: Callable[[bytes], None]


class NodeProcess:
    """A running program. Restarting a node creates a new `NodeProcess` in the same directory."""

    def __init__(
        self,
        node: str,
        command: Sequence[str],
        folder: Path,
        log: NodeLog,
        *,
        limits: Limits,
        listener: ProcessCallbacks,
    ) -> None:
        self.node, self._folder, self._log = node, folder, log
        log.errors = ErrorFinder()  # an error before a restart doesn't explain a later failure
        self._limits, self._listener = limits, listener
        self._loop = asyncio.get_running_loop()
        try:
            self._child = subprocess.Popen(
                command,
                cwd=folder,
                env={**os.environ, DATA_VARIABLE: str(folder)},
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                start_new_session=True,
            )
        except OSError as error:
            raise ProgramError(
                node,
                f"Cannot start {command[0]} ({error.strerror}). If it is a script, its first line "
                "must name an installed interpreter, as in #!/usr/bin/env python3, and must not "
                "end with a Windows line ending.",
                exited=True,
            ) from None
        self._pipes = [p for p in (self._child.stdin, self._child.stdout, self._child.stderr) if p]
        self._stdin, self._stdout, self._stderr = (pipe.fileno() for pipe in self._pipes)
        for pipe in self._pipes:
            os.set_blocking(pipe.fileno(), False)
        self.is_running = True
        self.unfinished_line = bytearray()
        self._unread = bytearray()
        self._window_start, self._window_lines = self._loop.time(), 0
        self._loop.add_reader(self._stdout, self._read_output)
        self._loop.add_reader(self._stderr, self._read_log)
        self._poller = self._loop.call_later(POLL_S, self._poll)

    def write(self, line: bytes) -> None:
        """Write to the program's standard input, buffering whatever doesn't fit in the pipe."""
        was_empty = not self._unread
        self._unread += line
        if was_empty:
            self._flush()
            if self._unread:
                self._loop.add_writer(self._stdin, self._flush_when_ready)
        elif len(self._unread) > self._limits.unread_bytes:
            self.fail(
                f"has more than {self._limits.unread_bytes:,} bytes of unread messages. Check "
                "that it keeps reading its standard input, and that its peers don't flood it"
            )

    def _flush(self) -> None:
        try:
            del self._unread[: os.write(self._stdin, self._unread)]
        except BlockingIOError:
            pass
        except BrokenPipeError:  # `_poll` reports the exit
            self._unread.clear()

    def _flush_when_ready(self) -> None:
        self._flush()
        if not self._unread:
            self._loop.remove_writer(self._stdin)

    def _read(self, pipe: int) -> bytes:
        try:
            data = os.read(pipe, CHUNK_BYTES)
        except BlockingIOError:
            return b""
        if not data:
            self._loop.remove_reader(pipe)
        return data

    def _read_output(self) -> None:
        first, *others = self._read(self._stdout).split(b"\n")
        self.unfinished_line += first
        if len(self.unfinished_line) > self._limits.line_bytes:
            self.fail(
                f"printed a line of more than {self._limits.line_bytes:,} bytes. End each message "
                "with a newline, and split large messages",
                bytes(self.unfinished_line),
            )
        elif others:
            lines = [bytes(self.unfinished_line), *others[:-1]]
            self.unfinished_line[:] = others[-1]
            self._check_rate(lines)
            for line in lines:
                if self.is_running:
                    self._listener.on_line(line)

    def _check_rate(self, lines: list[bytes]) -> None:
        now = self._loop.time()
        if now - self._window_start > RATE_WINDOW_S:
            self._window_start, self._window_lines = now, 0
        self._window_lines += len(lines)
        max_messages = self._limits.messages_per_s * RATE_WINDOW_S
        if self._window_lines > max_messages:
            self.fail(
                f"sent more than {max_messages:,} messages within {RATE_WINDOW_S} s. Look for a "
                "loop, such as nodes that forward messages they have already seen, or raise "
                "--max-message-rate",
                lines[-1],
            )

    def _read_log(self) -> bool:
        data = self._read(self._stderr)
        if data:
            self._log.write(data)
            self._listener.on_log(data)
        return bool(data)

    def _poll(self) -> None:
        code = self._child.poll()
        if code is None:
            self._poller = self._loop.call_later(POLL_S, self._poll)
            return
        reason = f"exited with code {code}"
        if code < 0:
            reason = f"was killed by signal {-code} ({signal.strsignal(-code)})"
        self.fail(f"{reason}. A node must keep running until the test ends", exited=True)

    def describe(self, problem: str, line: bytes | None = None) -> str:
        """Complete the sentence "The node ..." with the offending line and the end of the log."""
        if self.is_running:
            self._read_log()
        parts = [f"{self.node} {problem}."]
        if line is not None:
            parts.append(f"  The message: {printable(line) or '(an empty line)'}")
        tail = self._log.tail()
        if errors := self._log.errors.lines(without=tail):
            parts += [f"  Earlier in {self.node}'s standard error:", *(f"    {e}" for e in errors)]
        if tail:
            parts += [f"  The end of {self.node}'s standard error:", *(f"    {t}" for t in tail)]
        else:
            parts.append(f"  {self.node} has written nothing to standard error.")
        return "\n".join(parts)

    def fail(self, problem: str, line: bytes | None = None, *, exited: bool = False) -> None:
        """Kill the program and report why."""
        if self.is_running:
            self.kill()
            error = ProgramError(self.node, self.describe(problem, line), exited=exited)
            self._listener.on_failure(error)

    def send_signal(self, number: int) -> None:
        """Send a signal to the program and to its child processes."""
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(self._child.pid, number)

    def kill(self, *, strays: bool = True) -> None:
        """Kill the program. With `strays`, also kill children that left its process group."""
        if not self.is_running:
            return
        self.is_running = False
        self._poller.cancel()
        self.send_signal(signal.SIGKILL)
        for orphan in working_in(str(self._folder)) if strays else ():
            attempt(orphan.kill)
        self._child.wait()
        with suppress(OSError):  # a full disk must not prevent the cleanup
            for _ in range(MB // CHUNK_BYTES):  # a pipe may hold more than one chunk
                if not self._read_log():
                    break
        self._loop.remove_writer(self._stdin)
        for pipe in self._pipes:
            self._loop.remove_reader(pipe.fileno())
            pipe.close()
