"""Remembers the replies of a stateless sandbox, and checks that they can be reproduced."""

import random
from collections.abc import Iterator
from typing import NamedTuple, TypeAlias

from clusterlab.runner.protocol import CALL, INPUT
from clusterlab.runner.rpc import Exchange

LINES_MAX = 50_000
"""The maximum number of replies to remember."""

_Line: TypeAlias = tuple[str, str]
"""A kind and a payload."""


class _Entry(NamedTuple):
    reply: _Line
    after: dict[str, _Entry]
    """If the reply asks for an input, the entry for each input that has been supplied."""


class CallCache:
    """Sends each distinct call only once. Calls with different inputs form a tree."""

    def __init__(self, exchange: Exchange) -> None:
        self._exchange = exchange
        self._calls: dict[str, _Entry] = {}
        self._size = 0
        self._level = self._calls
        self._unsent: list[_Line] = []  # the lines of this call that came from the cache

    def exchange(self, kind: str, payload: str) -> _Line:
        """Return the reply to a line, from the cache if possible."""
        if kind == CALL:
            self._level, self._unsent = self._calls, []
        self._unsent.append((kind, payload))
        entry = self._level.get(payload)
        if entry is None:
            for line in self._unsent:
                reply = self._exchange(*line)
                if reply[0] != INPUT:
                    break
            entry, self._unsent = _Entry(reply, {}), []
            if self._size < LINES_MAX:
                self._level[payload] = entry
                self._size += 1
        self._level = entry.after
        return entry.reply

    def first_difference(self, other: Exchange) -> str | None:
        """Repeat the calls elsewhere in a new order. Return one whose reply differs, or None."""
        calls = sorted(self._calls)
        random.Random(len(calls)).shuffle(calls)
        for call in calls:
            for path in _paths((CALL, call), self._calls[call]):
                if any(other(*line) != reply for line, reply in path):
                    return call
        return None


def _paths(first: _Line, root: _Entry) -> Iterator[list[tuple[_Line, _Line]]]:
    """Yield the lines and the replies of a call, once for each sequence of inputs."""
    stack = [([(first, root.reply)], root)]
    while stack:
        path, entry = stack.pop()
        if not entry.after:
            yield path
        for value, following in entry.after.items():
            stack.append(([*path, ((INPUT, value), following.reply)], following))
