"""Histories, correct or spoiled or drawn, and a simple checker to compare verdicts with."""

import dataclasses
import math
from collections.abc import Callable, Sequence
from functools import partial
from random import Random
from typing import Any, NamedTuple

from hypothesis import strategies as st

from clusterlab.core.history import Operation, Outcome
from clusterlab.core.node import Message
from clusterlab.core.spec import (
    Acquire,
    Add,
    CompareAndSet,
    Counter,
    Dequeue,
    Enqueue,
    Get,
    KeyValue,
    Lock,
    Put,
    Queue,
    Read,
    Register,
    Release,
    Spec,
    Write,
)
from clusterlab.core.values import equal


def op(
    client: str,
    call: Message,
    invoked_ms: float,
    returned_ms: float | None,
    value: Any = None,
    outcome: Outcome = "ok",
) -> Operation:
    return Operation(client, call, invoked_ms, returned_ms, outcome, value)


def precedes(first: Operation, second: Operation) -> bool:
    """Whether `first` returned before `second` began, by the checker's rule for equal times."""
    if first.outcome != "ok" or first.returned_ms is None:
        return False
    if first.returned_ms == second.invoked_ms:
        took_no_time = first.invoked_ms == second.invoked_ms == second.returned_ms
        return not (took_no_time and second.outcome == "ok")
    return first.returned_ms < second.invoked_ms


def legal(
    order: Sequence[Operation],
    history: Sequence[Operation],
    spec: Spec,
    precedes: Callable[[Operation, Operation], bool] = precedes,
) -> bool:
    """Whether `order` is a linearization of `history`."""
    if len({id(o) for o in order}) != len(order):
        return False
    if any(o.outcome == "fail" or not any(o is h for h in history) for o in order):
        return False
    if any(o.outcome == "ok" and not any(o is x for x in order) for o in history):
        return False
    if any(precedes(b, a) for i, a in enumerate(order) for b in order[i + 1 :]):
        return False
    state = spec.initial()
    for o in order:
        state, result = spec.apply(state, o.call)
        if o.outcome == "ok" and not equal(result, o.value):
            return False
    return True


def is_linearizable_by_brute_force(
    history: Sequence[Operation],
    spec: Spec,
    precedes: Callable[[Operation, Operation], bool] = precedes,
) -> bool:
    """Whether a history is linearizable, by trying every order."""

    def search(left: tuple[Operation, ...], state: Any) -> bool:
        if not any(o.outcome == "ok" for o in left):
            return True
        for i, candidate in enumerate(left):
            rest = left[:i] + left[i + 1 :]
            if any(precedes(other, candidate) for other in rest):
                continue
            after, result = spec.apply(state, candidate.call)
            if candidate.outcome == "ok" and not equal(result, candidate.value):
                continue
            if search(rest, after):
                return True
        return False

    return search(tuple(o for o in history if o.outcome != "fail"), spec.initial())


def recorded(
    seed: int,
    *,
    operations: int = 2000,
    clients: int = 50,
    keys: int = 10,
    unknown: float = 0.0,
    values: int | None = None,
) -> list[Operation]:
    """The history of clients that use a correct store, each one operation at a time.

    Written values are unique, or drawn from `values` different ones. The fraction `unknown` of the
    writes gets no response. Half of those take effect, some of them late.
    """
    random = Random(seed)
    spec = KeyValue()
    moments: list[tuple[float, int]] = []
    started: list[list[Any]] = []
    free_ms = [random.random() * 10 for _ in range(clients)]
    for number in range(operations):
        client = min(range(clients), key=free_ms.__getitem__)
        invoked = free_ms[client]
        length = random.expovariate(1 / 10) + 0.1
        key = f"k{random.randrange(keys)}"
        value = number if values is None else random.randrange(values)
        call: Message = Put(key, value)
        kind = random.random()
        if kind < 0.5:
            call = Get(key)
        elif kind < 0.6:
            call = CompareAndSet(key, random.randrange(values or number + 1), value)
        answered = isinstance(call, Get) or random.random() >= unknown
        moment = invoked + length * random.random()
        if not answered:
            moment = invoked + random.choice((random.random() * 100, float("inf")))
        moments.append((moment, number))
        started.append([f"c{client}", call, invoked, invoked + length if answered else None, None])
        free_ms[client] = invoked + length + random.random()
    state = spec.initial()
    for moment, number in sorted(moments):
        if moment < float("inf"):
            state, started[number][4] = spec.apply(state, started[number][1])
    return [
        op(client, call, invoked, returned, value)
        if returned is not None
        else op(client, call, invoked, None, None, "info")
        for client, call, invoked, returned, value in started
    ]


def corrupted(history: Sequence[Operation], at: float) -> list[Operation]:
    """The same history, but a read at about the share `at` returns a value never written."""
    reads = [i for i, o in enumerate(history) if isinstance(o.call, Get)]
    index = reads[int(at * len(reads))]
    changed = list(history)
    changed[index] = dataclasses.replace(history[index], value="never written")
    return changed


def made_stale(history: Sequence[Operation], at: float) -> list[Operation]:
    """The same history, but one read returns what an earlier read of that key had returned.

    The one before last that ended before this one began, and whose value was overwritten since:
    both the value and the operations around it are as they should be.
    """
    reads = [o for o in history if isinstance(o.call, Get)]
    for late in reads[int(at * len(reads)) :]:
        before = [
            o
            for o in reads
            if o.call == late.call and precedes(o, late) and o.value not in (None, late.value)
        ]
        if len({o.value for o in before}) >= 4:
            changed = list(history)
            changed[history.index(late)] = dataclasses.replace(late, value=before[0].value)
            return changed
    raise AssertionError("this history has no read that could be made stale")


# ---- drawn histories -----------------------------------------------------------------------------

OBJECTS: dict[str, tuple[Spec, list[Message], list[Any]]] = {
    # the object, what one can ask of it, and what it could answer
    "register": (Register(), [Write(1), Write(2), Read(), Read()], [None, 1, 2]),
    "key-value": (
        KeyValue(),
        [
            *(Put("x", 1), Put("x", 2), Put("y", 1), Get("x"), Get("x"), Get("y")),
            *(CompareAndSet("x", 1, 2), CompareAndSet("x", None, 1), CompareAndSet("y", 1, 2)),
        ],
        [None, 1, 2, True, False],
    ),
    "counter": (Counter(), [Add(1), Add(1), Add(2), Read(), Read()], [None, 0, 1, 2, 3]),
    "queue": (Queue(), [Enqueue(1), Enqueue(2), Dequeue(), Dequeue()], [None, 1, 2]),
    "lock": (Lock(), [Acquire("a"), Acquire("b"), Release("a"), Release("b")], [True, False]),
}


class OperationDraft(NamedTuple):
    """An operation without its result; its times are relative to when it takes effect."""

    call: Message
    after_ms: int
    before_ms: int
    until_ms: int
    outcome: Outcome
    happens: bool
    returns: bool
    guess: Any
    client: str


def histories(name: str, clients: Sequence[str] = ("",)) -> st.SearchStrategy[list[Operation]]:
    """A strategy for histories of up to eight operations that may overlap.

    Most are what the object would answer if each operation took effect at a moment of its own;
    in some of these histories an answer or two is a guess, and in some they all are.
    An operation whose client has no name has one of its own.
    """
    spec, calls, answers = OBJECTS[name]
    parts: list[Sequence[Any]] = [
        calls,
        range(5),
        range(13),
        range(13),
        ("ok",) * 6 + ("info", "info", "fail"),
        (False, True),
        (False, True),
        answers,
        clients,
    ]
    # One number for each operation: eight draws for each took four times as long.
    draft = st.integers(0, math.prod(map(len, parts)) - 1).map(partial(_draft, parts))
    drafts = st.lists(draft, min_size=1, max_size=8)
    return st.builds(partial(_answered, spec), drafts, st.sampled_from((0, 0, 1, 2, 8)))


def _draft(parts: list[Sequence[Any]], number: int) -> OperationDraft:
    """Choose an option of each part by the digits of a number."""
    chosen = []
    for options in parts:
        number, digit = divmod(number, len(options))
        chosen.append(options[digit])
    return OperationDraft(*chosen)


def _answered(spec: Spec, drafts: list[OperationDraft], guesses: int) -> list[Operation]:
    state, moment, history = spec.initial(), 0, []
    for number, draft in enumerate(drafts):
        moment += draft.after_ms
        value = None
        if draft.outcome == "ok" or (draft.outcome == "info" and draft.happens):
            state, value = spec.apply(state, draft.call)
        if number >= len(drafts) - guesses:
            value = draft.guess
        ends = moment + draft.until_ms if draft.outcome != "info" or draft.returns else None
        begins = moment - draft.before_ms
        client = draft.client or f"c{number}"
        history.append(op(client, draft.call, begins, ends, value, draft.outcome))
    return history
