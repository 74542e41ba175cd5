"""Calls a student's code, which runs in a separate, sandboxed process.

Each call is a line of JSON, and so is each reply. If the process ends or a reply
can't be parsed, the student gets a message that explains why.
"""

import json
import linecache
import os
import random
import subprocess
import sys
import threading
from contextlib import suppress
from typing import Any, Self

import psutil

from clusterlab._runtime.version import PACKAGE
from clusterlab.classroom.grading import landlock
from clusterlab.classroom.grading.cage import MEMORY_MIB, READY
from clusterlab.classroom.grading.remote import exercise_host
from clusterlab.core.errors import NodeError, SandboxFailed
from clusterlab.core.node import Node
from clusterlab.exercises.answer_code import Source
from clusterlab.exercises.courses import added, is_protocol_module
from clusterlab.exercises.evaluation import describe_impure_call
from clusterlab.exercises.markers import student_modules
from clusterlab.exercises.state_outside_nodes import outside

TICK_S = 0.1
IDLE_TICKS = 100
"""The number of idle ticks after which a call counts as blocked."""
RESIDENT_MIB = MEMORY_MIB + 64
"""The memory limit where the kernel enforces none. It allows for Python's own machine code."""
ERRORS_MAX = 4096
CPU_S = 3.0
"""The CPU time limit for one call. Normally, the student's process reports a timeout sooner."""
REPLY_MAX = 4 << 20
KEPT_MAX = 50_000
"""The maximum number of distinct calls that are cached.

The cached calls are later repeated to check that the answer is deterministic.
"""


class LeftError(NodeError):
    """The student's process has ended, or its replies can't be parsed."""


class SandboxedProcess:
    """A process that runs a student's code and answers numbered calls.

    The process is stopped when the `with` block ends.

    Args:
        module: The module that the process runs.
        request: The first line that the process reads. Its reply becomes `described`.

    Raises:
        SandboxFailed: The process failed before it ran any of the student's code.
    """

    def __init__(self, module: str, request: dict[str, Any]) -> None:
        self._module, self._request = module, request
        self._number = 0
        self._asked = False
        self._ended = ""
        self._errors = b""

    def __enter__(self) -> Self:
        try:
            self._process = subprocess.Popen(
                landlock.sandboxed([sys.executable, "-P", "-m", self._module]),
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                env={"PYTHONPATH": str(PACKAGE.parent), "PYTHONHASHSEED": "0"}
                | {name: os.environ[name] for name in ("HOME", "SYSTEMROOT") if name in os.environ},
            )
        except OSError as error:
            raise SandboxFailed(str(error)) from error
        self._over = threading.Event()
        self._watch = threading.Thread(target=self._enforce_limits, daemon=True)
        self._watch.start()
        self._drain = threading.Thread(target=self._read_errors, daemon=True)
        self._drain.start()
        try:
            self._await_ready()
            self.described: dict[str, Any] = self._exchange(None)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._over.set()
        self._process.kill()
        self._process.wait()
        self._watch.join()
        self._drain.join()
        for pipe in (self._process.stdin, self._process.stdout, self._process.stderr):
            with suppress(OSError):
                pipe.close()  # type: ignore[union-attr]

    def _await_ready(self) -> None:
        """Send the request, and wait until the process is about to run the student's code."""
        line = self._send_and_read(json.dumps(self._request))
        while line and not line.endswith(READY):  # a module printed something when it was imported
            line = self._send_and_read(None)
        if line:
            return
        self._drain.join()  # the process has exited, or `_enforce_limits` will kill it
        if self._ended:
            raise SandboxFailed("it took too much time or memory to start")
        raise SandboxFailed.after_exit(self._process.wait(), self._errors)

    def _read_errors(self) -> None:
        """Keep the end of the process's standard error. This runs in a separate thread."""
        assert self._process.stderr is not None
        while data := os.read(self._process.stderr.fileno(), 1 << 16):
            self._errors = (self._errors + data)[-ERRORS_MAX:]

    def _send_and_read(self, line: str | None) -> bytes:
        """Send a line, if any, and return the next line of output, or b"" if there is none."""
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._asked = True
        try:
            if line is not None:
                self._process.stdin.write(line.encode() + b"\n")
                self._process.stdin.flush()
            reply = self._process.stdout.readline(REPLY_MAX)
        except OSError:
            reply = b""
        self._asked = False
        return reply

    def _exchange(self, line: str | None) -> dict[str, Any]:
        """Send one request line, if any, and read the reply."""
        reply = self._send_and_read(line)
        if not reply:
            raise LeftError(
                self._ended
                or "Your code ended the grader's process. A handler must return normally."
            )
        try:
            number, found = _decode(reply.decode())
        except (ValueError, TypeError, RecursionError):
            number, found = None, {}
        if isinstance(found, dict) and number == -1:
            self._ended = _tried(str(found.get("tried")))
            raise LeftError(self._ended)
        if number != self._number or not isinstance(found, dict):
            raise LeftError(UNREADABLE)
        return found

    def _enforce_limits(self) -> None:
        """End the process if a call exceeds a limit. This runs in a separate thread."""
        before, idle, busy_s, last_s = -1, 0, 0.0, 0.0
        while not self._over.wait(TICK_S):
            try:
                process = psutil.Process(self._process.pid)
                times, status = process.cpu_times(), process.status()
                cpu_s, memory = times.user + times.system, process.memory_info().rss >> 20
            except psutil.Error:
                return
            if self._number != before:
                before, idle, busy_s = self._number, 0, cpu_s
            # macOS reports a sleeping process as running, but its CPU time doesn't increase.
            is_stalled = status == psutil.STATUS_RUNNING and cpu_s == last_s
            sleeps = self._asked and (status == psutil.STATUS_SLEEPING or is_stalled)
            idle, last_s = idle + 1 if sleeps else 0, cpu_s
            if memory > RESIDENT_MIB:
                self._ended = TOO_MUCH
            elif cpu_s - busy_s > CPU_S + 10 * (before < 1):
                self._ended = "Your code doesn't terminate. Look for an infinite loop."
            elif idle > IDLE_TICKS:
                self._ended = "Your code blocks. A handler must return without waiting."
            if self._ended:
                process.kill()
                return


class Learner(SandboxedProcess):
    """The process that runs a student's answer to an exercise."""

    def __init__(
        self, source: Source, base: type[Node] | None, without: tuple[str, ...], turn: int = 0
    ) -> None:
        self._source, self._base, self._without = source, base, without
        request = {
            **source._asdict(),
            "base": f"{base.__module__}:{base.__name__}" if base else "",
            "without": without,
            "turn": turn,
            "modules": [] if base else sorted(filter(_is_loadable, sys.modules)),
            "files": {k: v for course in added() for k, v in student_modules(course).items()},
        }
        super().__init__(exercise_host.__name__, request)
        cells: dict[str, dict[int, str]] = {}
        for file, text in source.sources:
            lines = {number: line for number, line in enumerate(text.split("\n")) if line}
            cells.setdefault(file, {}).update(lines)
        for file, lines in cells.items():  # so that error messages can quote a line
            merged = [f"{lines.get(number, '')}\n" for number in range(max(lines, default=0) + 1)]
            linecache.cache[file] = (0, None, merged, file)
        self.said: dict[str, str] = {}
        """Maps each distinct call to its result."""

    def ask(self, *call: Any) -> dict[str, Any]:
        """Return the result of a call. Results are cached, so each distinct call is sent once."""
        request = json.dumps(call)
        if request not in self.said:
            self._number += 1
            reply = self._exchange(f"[{self._number}, {request[1:]}")
            if len(self.said) >= KEPT_MAX:
                return reply
            self.said[request] = json.dumps(reply)
        found: dict[str, Any] = json.loads(self.said[request])
        return found

    def outside(self) -> str:
        """Return a message if the answer uses the system clock, `random` or shared state.

        Otherwise, return "".
        """
        with suppress(LeftError):
            reply = self.ask("", "", None, [], [])
            for call in reply.get("asked", ()):
                return describe_impure_call(
                    "chance" if str(call).startswith("random") else "clock", str(call)
                )
            return outside(str(reply.get("value") or ""))
        return ""

    def again(self) -> str:
        """Repeat every call in a new process and in a different order, to check determinism.

        This reveals any state kept outside the nodes and any use of clocks or random numbers.
        Return a message about the first result that differs, or "" if all results match.
        """
        calls = sorted(request for request in self.said if not request.startswith('["",'))
        random.Random(len(calls)).shuffle(calls)
        with Learner(self._source, self._base, self._without, turn=1) as other:
            for request in calls:
                if json.dumps(other.ask(*json.loads(request))) != self.said[request]:
                    name = json.loads(request)[0]
                    return (
                        f"{name} behaved differently in two calls with the same fields and "
                        "arguments. A handler must be deterministic: use `self.now_ms` for the "
                        "time and `self.choose(options)` for random choices, and keep all state "
                        "in the node's fields."
                    )
        return ""


_HANDLER_RULE = "A handler may only change its node's fields, send messages and set timers."
UNREADABLE = f"Your code wrote to the grader's connection, which garbled a reply. {_HANDLER_RULE}"
TOO_MUCH = "Your code uses too much memory. Look for something that grows without limit."


def _is_loadable(module: str) -> bool:
    return is_protocol_module(module) and ".lab_" not in module


def _number(text: str) -> float:
    if text == "NaN":
        raise ValueError(text)
    return float(text)


_decode = json.JSONDecoder(parse_constant=_number).decode


def _tried(event: str) -> str:
    """Return the message for a forbidden operation, given the name of its audit event."""
    kinds = {
        "open": "open a file",
        "os.": "call the operating system",
        "socket.": "open a connection",
        "subprocess.": "start a process",
        "_thread.": "start a thread",
        "time.sleep": "sleep",
        "ctypes.": "use `ctypes`",
        "gc.": "inspect the grader's objects",
        "code.": "change compiled code",
    }
    what = next(
        (action for start, action in kinds.items() if event.startswith(start)), f"do `{event}`"
    )
    return f"Your code tried to {what} while it was being graded. {_HANDLER_RULE}"
