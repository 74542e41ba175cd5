"""The judge's calls to a project's sandbox, and the spot check for hidden state.

All nodes run in one sandboxed process, so they could share memory, or remember something across a
crash. To detect that, the judge records the steps of some **incarnations** (a node from its start
to its crash). A second process then runs each of them on its own, and must give the same replies.
"""

import json
import subprocess
from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from random import Random
from typing import Any

from clusterlab.classroom.grading.conversation import (
    REPLY_MAX,
    UNREADABLE,
    LeftError,
    SandboxedProcess,
)
from clusterlab.classroom.grading.projects import codec
from clusterlab.classroom.grading.projects.codec import ClassInfo, Codec
from clusterlab.classroom.grading.remote import project_host
from clusterlab.core import delays, history, spec
from clusterlab.core.errors import NodeError
from clusterlab.core.values import equal, freeze
from clusterlab.project import client, operations

CPU_S = 600
"""The CPU time limit for a sandboxed process."""
EXIT_S = 1
OVER_THE_LIMIT = (
    f"Your code crashed Python, or used more than {CPU_S // 60} minutes of CPU time in this stage."
)
VALUES_MAX = 100_000
"""How many values a connection remembers before it starts again."""
CLASSES_MAX = 1_000
INCARNATIONS_CHECKED = 12
"""How many incarnations are repeated in each test."""

_SHARED_MODULES = {one.__name__ for one in (client, codec, delays, history, operations, spec)}
"""The modules whose classes are the same at both ends. All other classes become placeholders."""
_dumps = json.JSONEncoder(check_circular=False, separators=(",", ":")).encode


@cache
def _class_for(info: ClassInfo) -> type:
    if _class_for.cache_info().currsize >= CLASSES_MAX:
        raise ValueError("too many classes")
    if info.module in _SHARED_MODULES:
        return codec.loaded_class(info)
    return codec.placeholder(info)


class Sandbox(SandboxedProcess):
    """A process that runs `project_host.py`.

    Args:
        project: The project's "files" and "imports", and whether "provided" code may run.
        turn: Selects the time that the system clock shows, and the seed of `random`.
    """

    def __init__(self, project: Mapping[str, Any], turn: int) -> None:
        limits = {"cpu_s": CPU_S, "reply_max": REPLY_MAX}
        super().__init__(project_host.__name__, {**project, **limits, "turn": turn})
        self._codec: Codec | None = None
        self.is_broken = False
        """Whether a call was left unfinished, so that the process must be replaced."""

    def call(self, method: str, *arguments: Any, choose: Callable[[int], int] | None = None) -> Any:
        """Call a method of `project_host.Nodes`. `choose` picks one of a number of options.

        Raises:
            NodeError: The student's code failed.
        """
        if "error" in self.described:
            raise NodeError(str(self.described["error"]))
        if self.is_broken:
            raise LeftError(self._ended or UNREADABLE)
        is_reset = self._codec is None or len(self._codec) > VALUES_MAX
        if self._codec is None or is_reset:
            self._codec = Codec(_class_for)
        self.is_broken = True
        reply = self._send(method, self._codec.encode(list(arguments)), is_reset)
        while "choose" in reply:
            count = reply["choose"]
            if choose is None or type(count) is not int or count < 1:
                raise LeftError(UNREADABLE)
            reply = self._send(choose(count))
        if "error" in reply:
            self._codec, self.is_broken = None, False
            raise NodeError(str(reply["error"]))
        try:
            value = self._codec.decode(reply["value"])
        except MemoryError:
            raise
        except Exception as error:
            raise LeftError(UNREADABLE) from error
        self.is_broken = False
        return value

    def _send(self, *call: Any) -> dict[str, Any]:
        self._number += 1
        try:
            return self._exchange(_dumps([self._number, *call]))
        except LeftError as error:
            with suppress(subprocess.TimeoutExpired):
                if not self._ended and self._process.wait(EXIT_S) < 0:  # ended by a signal
                    self._ended = OVER_THE_LIMIT
            self._ended = self._ended or str(error)
            raise LeftError(self._ended) from error


@dataclass
class Incarnation:
    """The steps of a node from a start to a crash. In a model check, each step is one of these."""

    number: int
    steps: list[tuple[tuple[Any, ...], list[int], Any]] = field(default_factory=list)
    """The arguments, the choices and the reply of each call."""


class SpotCheck:
    """A random sample of the incarnations in one test."""

    def __init__(self, random: Random) -> None:
        self._random = random
        self._count = 0
        self._sample: list[Incarnation] = []

    def begin(self) -> Incarnation | None:
        """Count a new incarnation. Return a record for its steps if it is part of the sample."""
        self._count += 1
        place = self._random.randrange(self._count)  # reservoir sampling
        if place >= INCARNATIONS_CHECKED:
            return None
        new = Incarnation(self._count)
        if len(self._sample) < INCARNATIONS_CHECKED:
            self._sample.append(new)
        else:
            self._sample[place] = new
        return new

    def repeat(self, other: Sandbox) -> str:
        """Repeat the sample in another process. Return a message if a reply differs, or ""."""
        # The latest come first, so that none can learn anything from those that preceded it.
        for incarnation in sorted(self._sample, key=lambda one: -one.number):
            for arguments, choices, reply in incarnation.steps:
                if not _is_repeated(other, arguments, choices, reply):
                    name, _, _, m, _ = arguments
                    event = "started" if m is None else f"handled {type(m).__name__}"
                    return (
                        f"{name} {event} differently when the same events were repeated without "
                        "the other nodes. Handlers must be deterministic: keep all state in "
                        "declared fields, use `self.now_ms` for the time and `self.choose` for "
                        "random choices, and sort a set before you loop over it."
                    )
        return ""


def _is_repeated(
    other: Sandbox, arguments: tuple[Any, ...], choices: list[int], reply: Any
) -> bool:
    remaining = iter(choices)
    try:
        again = other.call("step", *arguments, choose=lambda _: next(remaining, 0))
    except LeftError:
        raise
    except NodeError:
        return False
    return equal(again, reply) or _essence(again) == _essence(reply)


def _essence(reply: Any) -> Any:
    """Leave out the status and the order of the effects, which can depend on the order of a set."""
    changes, effects, replica, _, is_accepted = reply
    return freeze([changes, replica, is_accepted]), Counter(map(freeze, effects))
