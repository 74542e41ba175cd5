"""The sandbox's end of the calls that `rpc.py` makes.

A **host** is an object that loads a student's code and runs it on request. That code can take over
the process, so the parent trusts nothing that the process sends.
"""

import json
import traceback
from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Any, NoReturn

from clusterlab.core.errors import BadValue, ClusterlabError, is_user_code
from clusterlab.runner import sandbox
from clusterlab.runner.codec import Codec, loaded_class
from clusterlab.runner.connection import Connection
from clusterlab.runner.protocol import ERROR, INPUT, RESET, VALUE, format_line, parse_line
from clusterlab.runner.timeouts import HandlerTimeout, describe_line, start_watchdog

ERROR_LENGTH_MAX = 1_000


class Host(ABC):
    """The methods that the parent can call. The constructor runs before the restrictions apply.

    A subclass's constructor takes the `Server` and the parent's setup data. It must import every
    module that is needed later, and must not run the student's code.
    """

    @abstractmethod
    def load(self) -> Any:
        """Run the student's modules or cells. This is the parent's first call."""


class _CallAbandoned(BaseException):
    """The parent has made a new call instead of supplying an input."""


class Server:
    """Sets up the sandbox, and then answers the parent's calls until the process is killed."""

    def __init__(self, make_host: Callable[[Server, Any], Host]) -> None:
        self._connection = Connection()
        request = self._connection.request
        self._codec = Codec(loaded_class, is_sandbox=True, is_stateless=request["is_stateless"])
        self._number = 0
        self._next_call: tuple[str, str] | None = None
        self.impure_calls = sandbox.freeze_clocks_and_random(request["variant"])
        """The first use of a system clock or of `random` since the host last cleared this list."""
        self._host = make_host(self, request["setup"])
        start_watchdog(cpu_time_only=True)
        self.make_violations_fatal = sandbox.enter(self._connection.limits)
        """From then on, a forbidden operation ends the process instead of raising an error."""

    def serve(self) -> NoReturn:
        """Answer calls."""
        self._connection.announce_ready()
        while True:
            kind, payload = self._next_call or self._read()
            self._next_call = None
            if kind == RESET:
                self._codec.reset()
            try:
                method, *arguments = self._codec.loads(payload)
                value = getattr(self._host, method)(*arguments)
                if self._next_call is None:
                    self._write(VALUE, self._codec.dumps(value))
            except BaseException as error:  # noqa: BLE001 - every error becomes feedback
                if self._next_call is None:
                    self._write(ERROR, json.dumps(_describe(error)))

    def ask(self, count: int) -> Any:
        """In the middle of a call, ask the parent for an input. See `rpc.Sandbox.call`."""
        if self._next_call is None:
            self._write(INPUT, str(count))
            kind, payload = self._read()
            if kind == INPUT:
                return self._codec.loads(payload)
            self._next_call = kind, payload
        raise _CallAbandoned

    def _read(self) -> tuple[str, str]:
        self._number, kind, payload = parse_line(self._connection.read())
        return kind, payload

    def _write(self, kind: str, payload: str) -> None:
        line, limit = format_line(self._number, kind, payload), self._connection.limits.reply_bytes
        if len(line) > limit:
            raise BadValue(
                f"One handler changed or sent more than {limit >> 20} MB. Look for a field or a "
                "message that grows without limit."
            )
        self._connection.write(line)


def _describe(error: BaseException) -> tuple[str, str, str]:
    """Return an exception's name, its text, and the innermost line of the student's code.

    The line is quoted here, because the parent must never open a file that this process names.
    """
    frames = [
        (frame.f_code.co_name, frame.f_code.co_filename, number)
        for frame, number in traceback.walk_tb(error.__traceback__)
        if is_user_code(frame.f_code.co_filename)
    ]
    if isinstance(error, SyntaxError) and error.filename:
        frames = [("", error.filename, error.lineno or 0)]
    name = type(error).__name__
    if isinstance(error.__cause__, MemoryError):
        name = MemoryError.__name__
    elif isinstance(error, ClusterlabError):
        name = ClusterlabError.__name__
    location = describe_line(*frames[-1]) if frames else ""
    if isinstance(error, HandlerTimeout):  # it names the loop, and not a helper that the loop calls
        location = str(error)
    return name, str(error)[:ERROR_LENGTH_MAX], location[:ERROR_LENGTH_MAX]
