"""Limits the time, memory and output of a learner's code.

These limits guard against accidents, not attacks. An answer may loop forever, print too much,
exhaust memory or exit, and each of these cases should produce one clear message. The answer
normally runs in a subprocess, which the parent always kills afterward (`subprocess_check.py`). A
browser has only one process, so in a browser the checker counts loop iterations instead of using a
timer. It also undoes its changes afterward (`in_place.py`).
"""

import dis
import functools
import inspect
import io
import os
import signal
import sys
import traceback
import types
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, TypeAlias

from clusterlab._runtime.background import IN_BROWSER
from clusterlab.core.errors import NodeError, is_own, where_raised
from clusterlab.core.naming.aliases import aliases_of
from clusterlab.core.node import Node, react
from clusterlab.core.node_support.components import declaration_of
from clusterlab.exercises.courses import is_course_module, is_protocol_module
from clusterlab.replay.changes import in_short

with suppress(ImportError):  # imported early, before a learner's resource.py could shadow it
    import resource

MEMORY_MIB = 1024
OVER_MEMORY = (
    f"Your code exceeded the memory limit of {MEMORY_MIB // 1024} GB. Look for something that "
    "grows without limit."
)
STARTED = "started"
"""The file that a subprocess creates just before it runs any of the learner's code.

If the subprocess fails without having created this file, the learner's code is not the cause.
"""
CPU_S = 120
"""The CPU time limit for a whole check. A correct answer needs about a tenth of it."""
FILE_MIB = 64
TICK_S = 0.25
TICKS_MAX = 6
"""A handler that is still running after this many ticks is treated as an infinite loop."""
LOOPS = 50_000
"""How many loop iterations count as one tick on platforms without a timer."""
MONITOR = 4
"""The `sys.monitoring` tool ID. Python doesn't reserve this ID for any other tool."""
LINES_MAX, LETTERS_MAX = 20, 400
OF_KINDS = (AttributeError, IndexError, KeyError, TypeError, ValueError)
"""The exceptions that a value of the wrong type typically causes."""


KINDS = ((dict,), (list,), (tuple,), (set, frozenset), (str,), (int, float))
"""Groups of types that are treated as interchangeable."""
AT_WORK = {react.__code__}
"""The code objects of the functions that call a learner's code. Each such call must terminate."""


class EndlessError(BaseException):
    """Raised when a handler doesn't terminate.

    This isn't a subclass of `Exception`, so `except Exception` doesn't catch it.
    """


class Printed(io.TextIOBase):
    """Captures printed output, keeping the first lines and counting the rest."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self.more = 0
        self._line = ""

    def write(self, text: str) -> int:
        """Keep the first lines of output, and count the remaining lines."""
        if len(self.lines) >= LINES_MAX:
            self.more += text.count("\n")
            return len(text)
        *whole, rest = (self._line + text).split("\n")
        for line in whole:
            if len(self.lines) < LINES_MAX:
                self.lines.append(line[:LETTERS_MAX])
            else:
                self.more += 1
        self._line = rest[:LETTERS_MAX]
        return len(text)

    def told(self) -> list[str]:
        """Return the captured lines, followed by the number of lines that were omitted."""
        lines = [*self.lines, self._line] if self._line else list(self.lines)
        if self.more:
            lines.append(f"… and {self.more:,} more line{'s' * (self.more > 1)}")
        return lines


def set_limits(memory_mib: int, cpu_s: int, **others: int) -> None:
    """Set each resource limit that the operating system accepts for this process.

    macOS refuses a memory limit below the process's virtual size, which is many gigabytes from the
    start (`dosetrlimit` in XNU's kern_resource.c). The parent process must therefore also watch
    `resident_mib`, and kill a process that uses too much.
    """
    if "resource" not in globals():  # Windows, or a browser
        return
    limits = {"DATA": memory_mib << 20, "CPU": cpu_s, "CORE": 0, **others}
    for name, limit in limits.items():
        with suppress(ValueError, OSError):
            kind = getattr(resource, f"RLIMIT_{name}")
            _, hard = resource.getrlimit(kind)
            least = limit if hard == resource.RLIM_INFINITY else min(limit, hard)
            resource.setrlimit(kind, (least, least))


def resident_mib(pid: int) -> float:
    """Return how much memory a process occupies, or 0 if it has ended."""
    import psutil  # noqa: PLC0415 - must not be loaded into a sandbox

    try:
        return float(psutil.Process(pid).memory_info().rss) / (1 << 20)
    except psutil.Error:
        return 0.0


def forbid_side_effects(folder: Path) -> None:
    """Prevent this process from starting processes or writing files outside `folder`.

    Files can only be written directly in `folder`, not in its subfolders.

    A new process or a file elsewhere would outlive the check. An attempt raises `NodeError`, so the
    message names the handler. The restriction lasts until this process exits.
    """
    starts = ("subprocess.Popen", "os.fork", "os.forkpty", "os.posix_spawn", "os.system", "os.exec")
    allowed = str(folder.resolve())

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event in starts:
            raise NodeError(
                "Your code starts a process, which would outlive the check. A handler may only "
                "change its node's fields, send messages and set timers."
            )
        if event == "open" and isinstance(arguments[0], str | bytes | os.PathLike):
            path, mode, flags = arguments
            writes = flags & (os.O_WRONLY | os.O_RDWR) if isinstance(flags, int) else mode != "r"
            if not writes:
                return
            place = os.path.realpath(os.fsdecode(path))  # on macOS, /var and /tmp are symlinks
            if place != os.devnull and os.path.dirname(place) != allowed:  # noqa: PTH120
                raise NodeError(
                    f"Your code writes the file {os.fsdecode(path)!r}, which would outlive the "
                    "check. Keep a node's state in its fields instead."
                )

    sys.dont_write_bytecode = True
    sys.addaudithook(audit)


def watch_for_endless_handlers(*, awake: bool = False) -> None:
    """Check periodically for a handler call that is stuck, and interrupt any such call.

    This counts ticks instead of elapsed time, so a suspended machine doesn't cause a false alarm.

    Args:
        awake: Count only this process's CPU time. Use this if the process spends time waiting for
            another process.
    """
    seen: list[tuple[types.FrameType | None, int]] = [(None, 0)]

    def on_tick(frame: types.FrameType | None) -> None:
        stack = _stack(frame)
        handling = next((caller for caller in reversed(stack) if caller.f_code in AT_WORK), None)
        before, ticks = seen[0]
        ticks = ticks + 1 if handling is not None and handling is before else 0
        seen[0] = (handling, ticks)
        if ticks >= TICKS_MAX:
            seen[0] = (None, 0)
            raise EndlessError(_where(stack))

    if IN_BROWSER:
        tick_by_loops(on_tick)
    elif hasattr(signal, "setitimer"):
        _tick_by_time(on_tick, awake=awake)
    # Without POSIX signals, only the parent's timeout can stop an infinite loop.


Look: TypeAlias = Callable[[types.FrameType | None], None]


def _tick_by_time(on_tick: Look, *, awake: bool) -> None:
    parent = os.getppid()
    signum, timer = (
        (signal.SIGPROF, signal.ITIMER_PROF) if awake else (signal.SIGALRM, signal.ITIMER_REAL)
    )

    def tick(_: int, frame: types.FrameType | None) -> None:
        if os.getppid() != parent:
            os._exit(1)  # the parent has exited
        on_tick(frame)

    signal.signal(signum, tick)
    signal.setitimer(timer, TICK_S, TICK_S)


def tick_by_loops(look: Look) -> None:
    """Call `look` after every `LOOPS` iterations of the learner's loops. Requires Python 3.12."""
    monitoring: Any = vars(sys)["monitoring"]
    rounds = 0

    def jumped(code: types.CodeType, *_: int) -> Any:
        nonlocal rounds
        if not is_own(code.co_filename):
            return monitoring.DISABLE
        rounds += 1
        if rounds % LOOPS == 0:
            look(sys._getframe(1))
        return None

    monitoring.use_tool_id(MONITOR, "clusterlab")
    monitoring.register_callback(MONITOR, monitoring.events.JUMP, jumped)
    monitoring.set_events(MONITOR, monitoring.events.JUMP)


def stop_watching() -> None:
    """Stop watching for infinite loops."""
    monitoring: Any = vars(sys).get("monitoring")
    if monitoring is not None and monitoring.get_tool(MONITOR) == "clusterlab":
        monitoring.set_events(MONITOR, 0)
        monitoring.free_tool_id(MONITOR)
    elif hasattr(signal, "setitimer"):
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.setitimer(signal.ITIMER_PROF, 0)


def _stack(frame: types.FrameType | None) -> list[types.FrameType]:
    found = []
    while frame is not None:
        found.append(frame)
        frame = frame.f_back
    return found


def _where(stack: list[types.FrameType]) -> str:
    """Describe the innermost line of the learner's code on the stack."""
    frame = next((caller for caller in stack if is_own(caller.f_code.co_filename)), stack[0])
    return place(frame.f_code.co_name, frame.f_code.co_filename, frame.f_lineno)


def place(function: str, file: str, number: int) -> str:
    """Describe a line of code by its function, line number and source text."""
    import linecache  # noqa: PLC0415 - only needed for errors

    line = linecache.getline(file, number).strip()
    return f"{function}, line {number}" + (f": `{line}`" if line else "")


def in_words(annotation: object) -> str:
    """Format an annotation.

    An unevaluated annotation is returned as written, which preserves type aliases.
    """
    return annotation if isinstance(annotation, str) else inspect.formatannotation(annotation)


def changed_kind(node: Node) -> str:
    """Report a field whose value no longer has its original type. Return "" if there is none."""
    for name in node._durable + node._volatile:
        field, value = declaration_of(type(node), name), node.__dict__[name]
        first = field.default_factory()
        kind = next((group for group in KINDS if isinstance(first, group)), None)
        wanted = in_words(field.type)
        if kind is None or isinstance(value, kind) or "|" in wanted or wanted == "Any":
            continue
        return (
            f"`self.{name}` on {node.id} should have the type `{wanted}`, but your code set it "
            f"to {in_short(value, exact=True)}"
        )
    return ""


def guard(answer: type[Any], returns: Mapping[str, str]) -> Callable[[], str]:
    """Wrap the learner's methods so that common errors produce helpful messages.

    Args:
        answer: The learner's class, which is modified.
        returns: The return annotation of each method to wrap.

    Returns:
        A function that applies `changed_kind` to the node of the most recent call to a wrapped
        method.
    """
    last: dict[str, Any] = {}
    seen: list[Any] = []
    for name, wanted in returns.items():
        written = getattr(answer, name)
        if isinstance(written, types.FunctionType):
            static = isinstance(inspect.getattr_static(answer, name), staticmethod)
            guarded = _guarded(name, written, "None" in wanted, last, [] if static else seen)
            setattr(answer, name, staticmethod(guarded) if static else guarded)
    for name in ("on_message", "on_timer"):
        setattr(answer, name, _explained(getattr(answer, name), returns, last))
    return lambda: changed_kind(seen[0]) if seen else ""


def _explained(
    handle: Callable[..., None], returns: Mapping[str, str], last: dict[str, Any]
) -> Callable[..., None]:
    """Wrap a handler so that its errors name the field or return value that caused them."""

    @functools.wraps(handle)
    def run(node: Any, *arguments: Any) -> None:
        last.clear()
        try:
            handle(node, *arguments)
        except NodeError:
            raise
        except Exception as error:
            cause = f"{type(error).__name__} ({error})"
            if isinstance(error, OF_KINDS) and (changed := changed_kind(node)):
                raise NodeError(f"{changed}. This caused {cause}{where_raised(error)}.") from error
            frames = traceback.extract_tb(error.__traceback__)
            if not last or any(is_own(frame.filename) for frame in frames):
                raise
            name, value = next(reversed(last.items()))
            raise NodeError(
                f"{name} left {node} in a state that caused {cause} in {frames[-1].name}."
                if (wanted := returns[name].replace("NodeId", "a node ID")) == "None"
                else f"{name} should return {wanted}, but it returned {value!r}, causing {cause}."
            ) from error

    return run


def _guarded(
    name: str,
    written: Callable[..., Any],
    returns_none: bool,
    last: dict[str, Any],
    seen: list[Any],
) -> Callable[..., Any]:
    @functools.wraps(written)
    def run(*arguments: Any) -> Any:
        seen[:] = arguments[:1]
        value = _run_written(name, written, arguments)
        last[name] = value
        if not name.startswith("on_") and value is None and not returns_none:
            raise NodeError(f"{name} returned None. Is a `return` statement missing?")
        return value

    return run


def _run_written(name: str, written: Callable[..., Any], arguments: tuple[Any, ...]) -> Any:
    try:
        return written(*arguments)
    except NotImplementedError as error:
        raise NodeError(
            f"{name} is not implemented yet. Replace the line that raises NotImplementedError."
        ) from error
    except MemoryError as error:
        raise NodeError(
            f"{name} exceeded the memory limit of {MEMORY_MIB // 1024} GB. Look for something "
            "that grows without limit."
        ) from error


AT_WORK.add(_run_written.__code__)


def is_empty(function: Any) -> bool:
    """Whether a function's body contains nothing but a docstring, `...` or `pass`."""
    function = inspect.unwrap(getattr(function, "__func__", function))  # unwraps a static method
    if not inspect.isfunction(function):
        return False
    return _instructions(function) == _instructions(_nothing)


def _nothing() -> None:
    """An empty function for `is_empty` to compare against.

    The bytecode of an empty function depends on the Python version, so it can't be hard-coded.
    """


def _instructions(function: Callable[..., Any]) -> list[tuple[str, Any]]:
    code = dis.get_instructions(function)
    return [(op.opname, op.argval) for op in code if op.opname != "NOP"]


def take_out(
    base: type[Any], parts: tuple[str | Callable[..., Any], ...], *, for_good: bool = False
) -> None:
    """Replace the reference solution with stubs, so that an answer can't call the solution.

    The stubs raise an exception when they are called.

    Args:
        base: The exercise's base class.
        parts: The methods of `base` (by name) and the functions to replace. A function is replaced
            in every clusterlab module that contains it.
        for_good: Discard the originals. By default, they remain available through `kit_of`.
    """

    def missing(part: Callable[..., Any], owner: str) -> Callable[..., Any]:
        name = part.__name__

        @functools.wraps(part)
        def absent(*_: Any) -> None:
            raise NodeError(
                f"Your answer can't call {owner}.{name}, because it is part of what this exercise "
                "asks you to write. Implement that logic yourself."
            )

        del vars(absent)["__wrapped__"]  # hides the solution
        vars(absent)["__signature__"] = inspect.signature(part)
        return absent

    if not for_good:
        names = [part for part in parts if isinstance(part, str)]
        whole = {name: inspect.getattr_static(base, name) for name in names}
        _whole[base] = type(base.__name__, (base,), {**whole, "__module__": base.__module__})
    for part in parts:
        if isinstance(part, str):
            setattr(base, part, missing(getattr(base, part), base.__name__))
            for old, new in aliases_of(base).items():
                if new == part:
                    setattr(base, old, getattr(base, part))
            continue
        instead = missing(part, part.__module__)
        for module in modules_with(part):
            setattr(module, part.__name__, instead)


_whole: dict[type[Any], type[Any]] = {}
"""Maps each class that had methods removed to a subclass that still has those methods."""


def kit_of(answer: type[Any]) -> type[Any]:
    """Return the reference implementation that an answer derives from, with all of its methods.

    If `take_out` has removed methods from a base class, this returns a complete version of that
    class.
    """
    bases = [cls for cls in answer.__mro__ if issubclass(cls, Node) and cls is not Node]
    ours = (cls for cls in bases if is_protocol_module(cls.__module__))
    return next((_whole[cls] for cls in bases if cls in _whole), None) or next(ours, bases[-1])


def modules_with(function: Callable[..., Any]) -> list[types.ModuleType]:
    """Return the loaded clusterlab modules that contain this function under its original name."""
    ours = [m for n, m in sys.modules.items() if n.startswith("clusterlab.") or is_course_module(n)]
    return [module for module in ours if vars(module).get(function.__name__) is function]
