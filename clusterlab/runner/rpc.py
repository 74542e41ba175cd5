"""Calls a student's code, which runs in a sandboxed process (`host.py`).

Every way in which a call can fail raises a `NodeError` that tells the student what happened.
"""

import json
from collections.abc import Callable
from typing import Any, Self, TypeAlias

from clusterlab.core.errors import ClusterlabError, NodeError
from clusterlab.runner.codec import ClassInfo, Codec
from clusterlab.runner.limits import Limit, Limits
from clusterlab.runner.process import START_CPU_S, Process, ProcessEndedError
from clusterlab.runner.protocol import (
    CALL,
    ERROR,
    FORBIDDEN,
    INPUT,
    RESET,
    VALUE,
    format_line,
    parse_line,
)

LIMITS = Limits(memory_mib=512, cpu_s=120, call_cpu_s=3, call_idle_s=10, reply_bytes=4 << 20)
"""Normally, the sandbox stops a slow call itself, before `call_cpu_s` is reached."""
VALUES_MAX = 100_000
"""How many values the codec remembers before it starts again."""

_HANDLER_RULE = "A handler may only change its node's fields, send messages and set timers."
GARBLED = f"Your code wrote to the grader's connection, which garbled a reply. {_HANDLER_RULE}"
_EXITED = "Your code ended the grader's process. A handler must return normally."
_EXCEEDED = {
    Limit.MEMORY: "Your code uses too much memory. Look for something that grows without limit.",
    Limit.CALL_CPU: "Your code doesn't terminate. Look for an infinite loop.",
    Limit.CALL_IDLE: "Your code blocks. A handler must return without waiting.",
}
_FORBIDDEN_ACTIONS = {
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

Exchange: TypeAlias = Callable[[str, str], tuple[str, str]]
"""Takes the kind and the payload of a line, and returns those of the reply."""


class SandboxBrokenError(NodeError):
    """The sandbox's process has ended, or its replies can't be parsed."""


class RemoteError(NodeError):
    """An exception that was raised in the sandbox, which can still answer other calls."""

    def __init__(self, name: str, text: str, location: str) -> None:
        self.name, self.text = name, text
        self.location = f" in {location}" if location else ""
        super().__init__(self.describe())

    def describe(self, text_length_max: int | None = None) -> str:
        """Return the message for the student. clusterlab's own errors are already such messages."""
        text = self.text[:text_length_max]
        if self.name == ClusterlabError.__name__:
            return text
        return f"Your code raised {self.name} ({text}){self.location}."


class Sandbox:
    """A process that runs a student's code. It is started and stopped by a `with` block.

    Entering the block raises SandboxFailed if the process fails before it runs the student's code.

    Args:
        module: The module that the process runs. It passes its `Host` class to a `Server`.
        setup: JSON data for the host's constructor.
        find_class: Returns the class to use here for a class of the sandbox.
        variant: Selects the time that the sandbox's system clock shows, and the seed of `random`.
        is_stateless: Make each line independent of earlier ones, so that replies can be cached.
    """

    limits = LIMITS
    killed_message = _EXITED
    """The message for a process that crashed or reached its total CPU time limit."""

    def __init__(
        self,
        module: str,
        setup: object,
        find_class: Callable[[ClassInfo], type],
        *,
        variant: int = 0,
        is_stateless: bool = False,
    ) -> None:
        self._process = Process(module, self.limits, sandboxed=True)
        self._request = {"setup": setup, "variant": variant, "is_stateless": is_stateless}
        self._codec = Codec(find_class, is_stateless=is_stateless)
        self._is_stateless = is_stateless
        self._needs_reset = False
        self._number = 0
        self._failure = ""
        self.loaded: Any = None
        """The result of the host's `load`."""
        self.load_error: RemoteError | None = None
        """The error that `load` raised instead. Every call raises it again."""

    def __enter__(self) -> Self:
        try:
            self._process.start()
            self._process.send_request(self._request)
            self.loaded = self.call("load")
        except RemoteError as error:
            self.load_error = error
        except BaseException:
            self._process.stop()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._process.stop()

    @property
    def is_broken(self) -> bool:
        """Whether the process can't answer any more calls."""
        return bool(self._failure)

    def call(
        self,
        method: str,
        *arguments: Any,
        ask: Callable[[int], Any] | None = None,
        exchange: Exchange | None = None,
    ) -> Any:
        """Call a method of the host, and return its result.

        Args:
            method: The method's name.
            arguments: Its arguments.
            ask: Supplies an input that the host asks for during the call. It gets the number of
                options for a choice, and 0 for any other input. If it raises, the call ends.
            exchange: Replaces this object's own `exchange`, as a cache does.

        Raises:
            RemoteError: The method raised an exception.
            SandboxBrokenError: The process has ended, or its reply is malformed.
        """
        if self.load_error is not None:
            raise self.load_error.with_traceback(None)
        codec, exchange, kind = self._codec, exchange or self.exchange, CALL
        if not self._is_stateless and (self._needs_reset or len(codec) > VALUES_MAX):
            codec.reset()
            kind = RESET
        self._needs_reset = True  # after any failure, the two codecs may disagree
        kind, payload = exchange(kind, codec.dumps([method, *arguments]))
        while kind == INPUT and ask is not None and payload.isdecimal() and len(payload) < 19:
            kind, payload = exchange(INPUT, codec.dumps(ask(int(payload))))
        try:
            if kind == VALUE:
                value = codec.loads(payload)
                self._needs_reset = False
                return value
            error = RemoteError(*map(str, json.loads(payload))) if kind == ERROR else None
        except MemoryError:
            raise
        except Exception as cause:
            raise self._break(GARBLED) from cause
        raise error or self._break(GARBLED)

    def exchange(self, kind: str, payload: str) -> tuple[str, str]:
        """Send one line, and return the kind and the payload of the reply."""
        if self._failure:
            raise SandboxBrokenError(self._failure)
        self._number += 1
        self._failure = GARBLED  # this remains if an interrupt leaves the reply unread
        extra_cpu_s = START_CPU_S if self._number == 1 else 0
        try:
            line = self._process.exchange(format_line(self._number, kind, payload), extra_cpu_s)
            number, kind, payload = parse_line(line)
        except ProcessEndedError as error:
            otherwise = self.killed_message if error.was_killed else _EXITED
            message = _EXCEEDED.get(error.exceeded, otherwise) if error.exceeded else otherwise
            raise self._break(message) from None
        except ValueError:
            raise self._break(GARBLED) from None
        if kind == FORBIDDEN:
            raise self._break(_forbidden_message(payload[:100]))
        if number != self._number:
            raise self._break(GARBLED)
        self._failure = ""
        return kind, payload

    def _break(self, message: str) -> SandboxBrokenError:
        self._failure = message
        return SandboxBrokenError(message)


def _forbidden_message(event: str) -> str:
    actions = (action for start, action in _FORBIDDEN_ACTIONS.items() if event.startswith(start))
    action = next(actions, f"do `{event}`")
    return f"Your code tried to {action} while it was being graded. {_HANDLER_RULE}"
