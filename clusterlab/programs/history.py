"""Makes a running process look like a pure function of its inputs.

Engines copy nodes, step old copies and repeat steps, but a process can't be copied. So a node's
state is only a hash of all the inputs that its program has received, and the process is a cache. A
step that has been run before is answered from memory. If no process is at the required point, a
new one receives all the inputs again, and must give the same outputs.
"""

import os
import threading
import time
from collections import OrderedDict
from collections.abc import Iterator
from contextlib import contextmanager
from hashlib import blake2b
from typing import Any, ClassVar, Self
from weakref import WeakValueDictionary

from clusterlab._runtime import windows
from clusterlab._runtime.background import IN_BROWSER, NO_PROCESSES
from clusterlab._runtime.locks import RLock
from clusterlab.core.errors import UnsupportedProgram
from clusterlab.programs.processes import ForkServer, Machine
from clusterlab.programs.wire import Boot, Call, Input, Output, Packet, Settings

IDLE_S = 10.0
"""A program's processes end after this long without a step. The next step starts them again."""
SPARE_MACHINES = 4
_CAUSES = (
    "Typical causes are a set of objects without `__hash__`, the `id` of a list or a dict, a "
    "file's path or modification time, and an extension module that reads the clock. If you have "
    "edited the program, create the nodes again."
)


class Inputs(str):  # noqa: SLOT000 - it has attributes, and weak references
    """The hash of a node's inputs so far, which keeps the steps behind it in memory."""

    key: str
    """A hash that also covers the clock's jumps, which the hash in a trace leaves out."""
    previous: Inputs | None
    given: Input
    output: Output

    def __reduce__(self) -> tuple[Any, ...]:
        return str, (str.__str__(self),)

    def __deepcopy__(self, _: object) -> Self:
        return self

    def steps(self) -> list[Inputs]:
        """Return every step up to this one, starting with the first."""
        steps = [self]
        while (previous := steps[-1].previous) is not None:
            steps.append(previous)
        return steps[::-1]


class LoadedProgram:
    """A program's code, the steps that it has taken, and its processes. Its nodes share one."""

    _by_token: ClassVar[WeakValueDictionary[bytes, Any]] = WeakValueDictionary()

    def __init__(self, name: str, settings: Settings, token: bytes = b"") -> None:
        self.name, self.settings, self._token = name, settings, token or os.urandom(16)
        self.latest: dict[str, Inputs] = {}
        """The last step of each node."""
        self._known: WeakValueDictionary[str, Inputs] = WeakValueDictionary()
        self._machines: OrderedDict[str, Machine] = OrderedDict()
        self._server: ForkServer | None = None
        self._lock = RLock()
        self._used_s = 0.0
        self._has_new_steps = False
        """Whether the current fork server has run any step for the first time."""
        self._by_token[self._token] = self

    def __repr__(self) -> str:
        return self.name

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self)._restore, (self.name, self.settings, self._token)

    @classmethod
    def _restore(cls, name: str, settings: Settings, token: bytes) -> Self:
        return cls._by_token.get(token) or cls(name, settings, token)

    def step(self, node: str, inputs: str, given: Input) -> Inputs:
        """Run one step after `inputs`, which is empty if the node has never started."""
        earlier = inputs.key if isinstance(inputs, Inputs) else inputs
        key = digest = _hash(node, inputs, given)
        if given.jumped_ms or earlier != inputs:
            key = _hash(digest, earlier, given.jumped_ms)
        result = self._known.get(key)
        if result is None:
            previous = self._find(node, earlier)
            with self._running():
                machine = self._machines.pop(earlier, None) or self._rebuild(node, previous)
                self._keep(key, machine)
                self._has_new_steps = True
                result = Inputs(digest)
                result.key, result.previous, result.given = key, previous, given
                result.output = self._run(node, machine, given)
            self._known[key] = result
        self.latest[node] = result
        return result

    def watch(self, node: str) -> tuple[str, ...]:
        """Repeat a node's last step, and describe the lines that changed its exposed state."""
        last = self.latest[node]
        with self._running():
            machine = self._rebuild(node, last.previous)
            self._keep("", machine)
            output = self._run(node, machine, last.given._replace(is_watched=True))
            self._machines.pop("").close()
        return output.changes

    def repeat_in_new_process(self, node: str) -> None:
        """Give a node's latest inputs to a new Python process, and compare the outputs."""
        if self._has_new_steps:
            self.close()
        with self._running():
            self._rebuild(node, self.latest.get(node)).close()

    def _find(self, node: str, inputs: str) -> Inputs | None:
        if inputs and inputs not in self._known:
            raise UnsupportedProgram(
                f"{node} ({self.name}) can't continue from a state that was saved in another "
                "process. Run it in the simulator, from the start."
            )
        return self._known.get(inputs)

    def _rebuild(self, node: str, inputs: Inputs | None) -> Machine:
        assert self._server is not None
        machine = Machine(self._server)
        self._keep("rebuilding", machine)
        for step in inputs.steps() if inputs else ():
            output = self._run(node, machine, step.given)
            if difference := _difference(step.output, output):
                raise UnsupportedProgram(
                    f"{node} ({self.name}) is not deterministic. It received the same inputs in "
                    f"two processes, but at {step.given.now_ms} ms, after {_describe(step.given)}, "
                    f"{difference}. {_CAUSES}"
                )
        return self._machines.pop("rebuilding")

    def _run(self, node: str, machine: Machine, given: Input) -> Output:
        output = machine.run(given)
        if output.refusal:
            raise UnsupportedProgram(f"{node} ({self.name}) {output.refusal}")
        return output

    def _keep(self, key: str, machine: Machine) -> None:
        if key in self._machines:
            self._machines.pop(key).close()
        self._machines[key] = machine
        # Each process costs a descriptor, and macOS allows only 256 by default.
        while len(self._machines) > 2 * len(self.latest) + SPARE_MACHINES:
            self._machines.popitem(last=False)[1].close()

    @contextmanager
    def _running(self) -> Iterator[None]:
        """Have a fork server ready. After an error or an interrupt, leave nothing running."""
        with self._lock:
            try:
                if self._server is None:
                    self._start()
                yield
            except BaseException:
                self.close()
                raise
            self._used_s = time.monotonic()

    def _start(self) -> None:
        if IN_BROWSER:
            raise UnsupportedProgram(NO_PROCESSES)
        windows.require_unix("simulating ordinary programs", UnsupportedProgram)
        self._server = server = ForkServer(self.settings)
        threading.Thread(target=self._close_when_idle, args=(server,), daemon=True).start()
        if reason := server.load():
            raise UnsupportedProgram(f"{self.name} {reason}")

    def _close_when_idle(self, server: ForkServer) -> None:
        while self._server is server:
            time.sleep(IDLE_S / 4)
            with self._lock:
                if self._server is server and time.monotonic() - self._used_s > IDLE_S:
                    self.close()

    def close(self) -> None:
        """End all processes. The steps stay in memory."""
        with self._lock:
            server, self._server, self._has_new_steps = self._server, None, False
            while self._machines:
                self._machines.popitem()[1].close()
            if server is not None:
                server.close()


def _hash(*values: object) -> str:
    return blake2b(repr(values).encode(), digest_size=12).hexdigest()


def _describe(given: Input) -> str:
    match given.event:
        case Boot():
            return "starting"
        case Packet(peer=peer):
            return f"a packet from {peer}"
        case Call(client=client):
            return f"an operation from {client}"
    return "a timer"


def _difference(first: Output, second: Output) -> str:
    """Describe how two outputs differ. What a program prints doesn't affect the run."""
    if first.packets != second.packets:
        return "it sent different packets"
    if first.answers != second.answers:
        return "an operation had different results"
    if first.wake_after_ms != second.wake_after_ms:
        return "it waited for different times"
    if bool(first.crash) != bool(second.crash):
        return "it crashed only once"
    return "it exposed different states" if first.state != second.state else ""
