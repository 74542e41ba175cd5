"""Runs the user's adapter: its server, its operations, and the methods that expose its state."""

import asyncio
import inspect
import pickle
import traceback
from collections.abc import Callable
from concurrent.futures import CancelledError, Future
from functools import partial
from typing import Any, NoReturn

from clusterlab.core.errors import OperationFailed, OperationUnknown
from clusterlab.core.history import Outcome
from clusterlab.programs.inside.hashes import unpickle
from clusterlab.programs.inside.kernel import Kernel
from clusterlab.programs.inside.limits import Limits
from clusterlab.programs.inside.refusals import describe_line, is_program_code, refusal_in, refuse
from clusterlab.programs.inside.watchpoints import Watchpoints
from clusterlab.programs.wire import Answer, Boot, Call, Output

UNKNOWN_OUTCOMES = (OperationUnknown, OSError, EOFError, CancelledError, asyncio.CancelledError)
"""After these exceptions, an operation may or may not have taken effect. Others are crashes."""
STEPS_PER_DESCRIPTOR_CHECK = 256
FRAMES_SHOWN = 3


def describe_exception(error: BaseException) -> str:
    """Return an exception's type and message, and the program's innermost lines."""
    frames = [f for f in traceback.extract_tb(error.__traceback__) if is_program_code(f.filename)]
    lines = ", called from ".join(map(describe_line, frames[::-1][:FRAMES_SHOWN]))
    return f"{type(error).__name__} ({error})" + (f" at {lines}" if lines else "")


class RunningAdapter:
    """An instance of the user's `Program`, connected to the kernel of its process."""

    def __init__(self, kernel: Kernel, limits: Limits, adapter_class: Any, boot: Boot) -> None:
        self._kernel, self._limits, self._is_client = kernel, limits, boot.is_client
        self._program = adapter_class.__new__(adapter_class)
        members = kernel.settings.members
        peers = tuple(name for name in members if name != boot.name)
        vars(self._program).update(id=boot.name, members=members, peers=peers)
        self._answers: list[Answer] = []
        self._state: bytes | None = None
        self._watchpoints: Watchpoints | None = None
        self._must_not_wait = ""
        """The method of the adapter that is interrupting the server, if any."""
        self._steps = 0

    def run(self) -> NoReturn:
        """Run the server, or wait for operations if this node is a client."""
        kernel, program = self._kernel, self._program
        try:
            program.__init__()
            kernel.on_call, kernel.on_watch = self._on_call, self._watch
            kernel.report, kernel.before_waiting = self._report, self._check_may_wait
            kernel.can_wait = lambda: not self._must_not_wait
            started = None if self._is_client else program.run()
            method = program.request if self._is_client else program.perform
            if inspect.iscoroutine(started) or inspect.iscoroutinefunction(method):
                asyncio.run(_then_keep_running(started))
            while True:
                kernel.wait(bool, None)
        except BaseException as error:  # noqa: BLE001 - `sys.exit` ends a server too
            self._crash(error)

    def _crash(self, error: BaseException) -> NoReturn:
        if refusal := refusal_in(error):
            self._kernel.end(Output(refusal=refusal))
        changes = self._watchpoints.finish() if self._watchpoints else ()
        self._kernel.end(Output(crash=describe_exception(error), changes=changes))

    def _check_may_wait(self) -> None:
        if self._must_not_wait:
            advice = (
                "The server can't run in the meantime. Make `perform` an `async def` or return a "
                "Future from it, or implement `request`, which runs in a client's process."
            )
            refuse(self._kernel, f"waits inside the adapter's `{self._must_not_wait}`", advice)

    # --- Operations ---

    def _on_call(self, call: Call) -> None:
        if (loop := asyncio._get_running_loop()) is not None:
            loop.call_soon_threadsafe(self._start, call)  # this also wakes the loop up
        else:
            self._start(call)

    def _start(self, call: Call) -> None:
        operation = unpickle(call.operation)
        if self._is_client:
            self._settle(call, partial(self._program.request, call.server, operation))
        else:
            self._must_not_wait = "perform"
            self._settle(call, partial(self._program.perform, operation))
            self._must_not_wait = ""

    def _settle(self, call: Call, get_result: Callable[[], Any]) -> None:
        """Answer a call with the result of a function, or later if that result is a future."""
        try:
            result = get_result()
            if inspect.isawaitable(result):
                result = self._as_task(result)
        except OperationFailed as error:
            self._answer(call, "fail", str(error))
        except UNKNOWN_OUTCOMES as error:
            self._answer(call, "info", f"{type(error).__name__}: {error}")
        except Exception as error:  # noqa: BLE001 - reported as a crash
            self._crash(error)
        else:
            if isinstance(result, Future | asyncio.Future):
                result.add_done_callback(lambda done: self._settle(call, done.result))
            else:
                self._answer(call, "ok", result)

    def _as_task(self, awaitable: Any) -> asyncio.Future[Any]:
        if asyncio._get_running_loop() is None:
            advice = "Make `run` an `async def` too, or return a concurrent.futures.Future."
            refuse(self._kernel, "has an asynchronous operation but no event loop", advice)
        task: asyncio.Future[Any] = asyncio.ensure_future(awaitable)
        _UNFINISHED.add(task)
        task.add_done_callback(_UNFINISHED.discard)
        return task

    def _answer(self, call: Call, outcome: Outcome, value: Any) -> None:
        data = self._pickled(value, "The result of an operation")
        self._answers.append(Answer(call.client, call.serial, outcome, data))

    # --- State ---

    def _exposed(self) -> tuple[dict[str, Any], Any]:
        return dict(self._program.state()), self._program.replica_state()

    def _pickled(self, value: Any, subject: str) -> bytes:
        try:
            return pickle.dumps(value)
        except Exception as error:  # noqa: BLE001 - pickle raises many kinds
            advice = f"{subject} must be plain data, such as numbers, strings, lists and dicts."
            self._kernel.end(Output(refusal=f"returns an unsupported value ({error}). {advice}"))

    def _watch(self) -> None:
        self._watchpoints = Watchpoints(self._exposed)

    def _report(self) -> dict[str, Any]:
        if self._steps % STEPS_PER_DESCRIPTOR_CHECK == 0:
            self._limits.check_descriptors()
        self._steps += 1
        changes = self._watchpoints.finish() if self._watchpoints else ()
        answers, self._answers = tuple(self._answers), []
        before = self._state
        if not self._is_client:
            self._state = self._read_state()
        state = None if self._state == before else self._state
        return {"answers": answers, "state": state, "changes": changes}

    def _read_state(self) -> bytes:
        outer, self._must_not_wait = self._must_not_wait, "state"
        try:
            return self._pickled(self._exposed(), "The exposed state")
        except Exception as error:  # noqa: BLE001 - a mistake in the adapter, not in the program
            advice = "`state` and `replica_state` must work whenever `run` waits, from the start."
            refusal = f"can't expose its state: {describe_exception(error)}. {advice}"
            self._kernel.end(Output(refusal=refusal))
        finally:
            self._must_not_wait = outer


_UNFINISHED: set[asyncio.Future[Any]] = set()
"""The event loop holds only weak references to its tasks."""


async def _then_keep_running(started: Any) -> None:
    if inspect.iscoroutine(started):
        await started
    await asyncio.get_running_loop().create_future()
