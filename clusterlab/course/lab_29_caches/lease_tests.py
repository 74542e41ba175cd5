"""Tests of a cache with leases. They look only at its responses, so it may keep any state."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

from clusterlab.core.display.words import join_with_and
from clusterlab.core.effects import CancelTimer, Deliver, Event, Fire, Send, SetTimer
from clusterlab.core.node import Message, Timer, restart, step
from clusterlab.exercises.exercise import Answer
from clusterlab.protocols.caching.messages import CacheDelete, CacheGet, CacheSet, Hit, Miss

ACTIONS_MAX = 6
LEASES_MAX = 2


class Action(NamedTuple):
    """Something that happens to the cache."""

    kind: str
    """One of "get", "set", "delete", "expire" and "crash"."""
    key: str = "x"
    lease: int = 0
    """For a set, the number of the miss whose token it carries. With 0, it carries no token."""

    def __str__(self) -> str:
        which = f"lease {self.lease}" if self.lease else "no lease"
        return {
            "get": f"a lookup of {self.key}",
            "set": f"a CacheSet for {self.key} with {which}",
            "delete": f"a delete of {self.key}",
            "expire": "the end of every timer",
            "crash": "a restart",
        }[self.kind]


GET, DELETE, EXPIRE, CRASH = map(Action, ("get", "delete", "expire", "crash"))
OTHER_KEY = "x2"
"""The second key, which starts with the first."""
GET_OTHER, DELETE_OTHER = Action("get", OTHER_KEY), Action("delete", OTHER_KEY)


@dataclass(frozen=True)
class Expected:
    """The state of a correct cache that has room for one entry."""

    entry: tuple[str, int] | None = None
    """The cached key, and the number of the lease with which it was filled."""
    granted: tuple[str, ...] = ()
    """The key of each lease so far."""
    valid: frozenset[int] = frozenset()

    def after(self, action: Action) -> tuple[Expected, str]:
        """Return the next state, and the response to a lookup."""
        kind, key, lease = action
        own = {n for n in self.valid if self.granted[n - 1] == key}
        entry = self.entry if self.entry and self.entry[0] == key else None
        if kind == "get" and entry:
            return self, f"Hit with the value that lease {entry[1]} stored"
        if kind == "get" and own:
            return self, "TryLater"
        if kind == "get":
            granted = (*self.granted, key)
            state = replace(self, granted=granted, valid=self.valid | {len(granted)})
            return state, "Miss with a new lease"
        if kind == "set" and lease in own:
            return replace(self, entry=(key, lease), valid=self.valid - own), ""
        if kind == "set":
            return self, ""
        if kind == "delete":
            return replace(self, entry=None if entry else self.entry, valid=self.valid - own), ""
        return replace(self, entry=self.entry if kind == "expire" else None, valid=frozenset()), ""


class _Driver:
    """Performs actions on the learner's cache."""

    def __init__(self, answer: Answer) -> None:
        self.cache = answer("cache", capacity=1)
        self.tokens: list[int | None] = [None]
        self.timers: dict[Timer, None] = {}

    def perform(self, action: Action) -> str:
        """Return the response to a lookup, in the words of `Expected`."""
        kind, key, lease = action
        if kind == "get":
            reader = f"app{len(self.tokens)}"
            sent = self._step(Deliver(reader, CacheGet(1, reader, key)))
            return self._describe([send.msg for send in sent if send.dst == reader])
        if kind == "set":
            self._step(Deliver(f"app{lease}", CacheSet(key, f"value {lease}", self.tokens[lease])))
        elif kind == "delete":
            self._step(Deliver("writer", CacheDelete(1, "writer", key)))
        elif kind == "crash":
            self.cache, self.timers = restart(self.cache), {}
        else:
            timers, self.timers = self.timers, {}
            for timer in timers:
                self._step(Fire(timer))
        return ""

    def _step(self, event: Event) -> list[Send]:
        self.cache, effects = step(self.cache, event)
        for effect in effects:
            if isinstance(effect, SetTimer):
                self.timers[effect.timer] = None
            elif isinstance(effect, CancelTimer):
                self.timers.pop(effect.timer, None)
        return [effect for effect in effects if isinstance(effect, Send)]

    def _describe(self, responses: list[Message]) -> str:
        if len(responses) != 1:
            return join_with_and(type(each).__name__ for each in responses) or "nothing"
        (response,) = responses
        if not isinstance(getattr(response, "request", None), CacheGet):
            return f"a {type(response).__name__} whose first argument isn't the lookup `m`"
        if isinstance(response, Hit):
            lease = str(response.value).partition("value ")[2]
            if lease == "0":
                return "Hit with the value that came without a lease"
            if lease.isdigit():
                return f"Hit with the value that lease {lease} stored"
            return f"Hit with the value {response.value!r}"
        if not isinstance(response, Miss):
            return type(response).__name__
        if response.lease in self.tokens:
            return (
                "Miss without a lease" if response.lease is None else "Miss with an earlier token"
            )
        self.tokens.append(response.lease)
        return "Miss with a new lease"


@dataclass(frozen=True)
class LeaseTest:
    """A sequence of actions, in which every lookup must get the correct response."""

    description: str
    actions: tuple[Action, ...]

    def problem(self, answer: Answer, *, settles: bool = True) -> str:  # noqa: ARG002 - see `Expected`
        """Run the test. Return a description of the failure, or "" if the test passed."""
        driver, state = _Driver(answer), Expected()
        for number, action in enumerate(self.actions):
            state, expected = state.after(action)
            if (actual := driver.perform(action)) != expected:
                earlier = self.actions[:number]
                after = f"after {join_with_and(map(str, earlier))}, " if earlier else ""
                is_evicting = len({each.key for each in earlier if each.kind == "set"}) > 1
                room = " This cache has room for one entry." if is_evicting else ""
                return f"{after}{action} should get {expected}, but it gets {actual}.{room}"
        return ""


@dataclass(frozen=True)
class FalsyValueTest:
    """A reader fills an entry with a value such as 0, which must be cached like any other."""

    description: str
    value: object

    def problem(self, answer: Answer, *, settles: bool = True) -> str:  # noqa: ARG002 - see `Expected`
        """Run the test. Return a description of the failure, or "" if the test passed."""
        driver = _Driver(answer)
        driver.perform(GET)
        driver.cache = step(
            driver.cache, Deliver("app1", CacheSet("x", self.value, driver.tokens[-1]))
        ).node
        expected, actual = f"Hit with the value {self.value!r}", driver.perform(GET)
        if actual == expected:
            return ""
        return f"after a CacheSet with a valid lease, a lookup should get {expected}, not {actual}."


def every_sequence() -> Iterator[LeaseTest]:
    """Yield a test for each action in each state of a correct cache, shortest first."""
    paths: dict[Expected, tuple[Action, ...]] = {Expected(): ()}
    queue = [Expected()]
    for state in queue:
        sets = [Action("set", key, number) for number, key in enumerate(state.granted, 1)]
        for action in (GET, GET_OTHER, *sets, Action("set"), DELETE, DELETE_OTHER, EXPIRE, CRASH):
            after, path = state.after(action)[0], (*paths[state], action)
            yield LeaseTest("every lookup gets the correct response", (*path, GET, GET_OTHER))
            if after not in paths and len(path) < ACTIONS_MAX and len(after.granted) <= LEASES_MAX:
                paths[after] = path
                queue.append(after)
