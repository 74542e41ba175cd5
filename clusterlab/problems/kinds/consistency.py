"""Problems about the history of a register: linearizability and sequential consistency.

Every write has its own value, so a write and the reads of its value must be adjacent in any valid
order. Such an order exists exactly if these groups can be sorted (Gibbons and Korach 1997).
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import combinations, pairwise, permutations
from random import Random
from typing import TypeAlias

from clusterlab.core.display.words import join_with_or
from clusterlab.core.history import Invoke
from clusterlab.core.node import WORLD
from clusterlab.core.spec import Get, Put
from clusterlab.problems.figures import Interval, Timeline
from clusterlab.problems.problem import Answer, Kind, Misconception, Part, Problem, choice
from clusterlab.protocols.client import RoundRobinClient
from clusterlab.protocols.dynamo import Coordinator
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of

History: TypeAlias = Sequence[Interval]
Precedes: TypeAlias = Callable[[Interval, Interval], bool]

HISTORY = (
    "Clients read and write one register, whose initial value is 0. Each bar is an operation, from "
    "its invocation to its response, and a read is labeled with the value that it returned."
)
LINEARIZABLE, SEQUENTIAL, NEITHER = (
    "linearizable",
    "sequentially consistent but not linearizable",
    "neither",
)
WITH_WRITES = "With each read in that set, include the write of its value, if there is one."
CONFLICT = (
    "In that case, leave out every operation that isn't needed, but keep the write of each value "
    "that a listed read returns."
)
AT_INVOCATION = Misconception(
    "Operations take effect in the order in which they start",
    "An operation may take effect at any moment between its invocation and its response.",
)
ANY_ORDER = Misconception(
    "Any order that explains the values will do",
    "Linearizability also requires that an operation comes after all that ended before it began.",
)
STALE_IS_INCONSISTENT = Misconception(
    "A stale read violates sequential consistency",
    "Sequential consistency ignores real time between different clients, so one client may lag.",
)
ANY_STALE_READ = Misconception(
    "Sequential consistency allows any stale read",
    "Each client's own operations must stay in order, so a client can't go back to an older value.",
)


def _run(random: Random, size: int) -> tuple[Interval, ...]:
    """Return a history from a store whose reads and writes each wait for only one replica."""
    servers = Coordinator.group(3, r=1, w=1)
    names = [server.id for server in servers]
    sim = Simulation(servers, record=False)
    idle = clients = ["Ann", "Bob", "Kim"][: random.choice((2, 3, 3))]
    for client in clients:
        sim.add_client(RoundRobinClient(client, servers=tuple(random.sample(names, 3))))
    calls = [Put("x", value) for value in range(1, 2 + (size > 4) + random.randrange(2))]
    operations = [*calls, *[Get("x")] * (size - len(calls))]
    places = sorted(range(size), key=lambda n: random.random() + (0.4 if n >= len(calls) else 0))
    waiting = [operations[place] for place in places]
    while waiting or len(idle) < len(clients):
        messages = sorted((m.src, m.dst) for m in sim.pending()[0])
        if waiting and idle and (len(idle) == len(clients) or random.random() < 0.12):
            world_of(sim).force_deliver(WORLD, random.choice(idle), Invoke(waiting.pop(0)))
        else:
            weights = [1 if src != dst and {src, dst} <= {*names} else 30 for src, dst in messages]
            sim.deliver(*random.choices(messages, weights)[0])
        busy = {op.client for op in sim.history if op.return_seq is None}
        idle = [client for client in clients if client not in busy]
    history = list(sim.history)
    times = sorted(seq for op in history for seq in (op.invoke_seq, op.return_seq or 0))
    written = [0, *(op.call.value for op in history if isinstance(op.call, Put))]
    return tuple(
        Interval(
            "ABCDEF"[number],
            op.client,
            isinstance(op.call, Put),
            written.index(op.call.value if isinstance(op.call, Put) else op.value or 0),
            times.index(op.invoke_seq) + 1,
            times.index(op.return_seq or 0) + 1,
        )
        for number, op in enumerate(history)
    )


def _in_real_time(first: Interval, second: Interval) -> bool:
    return first.end < second.start


def _in_program_order(first: Interval, second: Interval) -> bool:
    return first.client == second.client and first.end < second.start


def _constraints(history: History, precedes: Precedes) -> dict[tuple[int, int], History]:
    """For each pair of values that must be held in that order, two operations that show it."""
    pairs = ((a, b) for a, b in permutations(history, 2) if a.value != b.value and precedes(a, b))
    return {(a.value, b.value): (a, b) for a, b in reversed([*pairs])}


def _has_order(history: History, precedes: Precedes) -> bool:
    constraints = _constraints(history, precedes)
    values = sorted({op.value for op in history} - {0})
    return any(
        all((0, *order).index(a) < (0, *order).index(b) for a, b in constraints)
        for order in permutations(values)
    )


def _explains_reads(order: History) -> bool:
    start = Interval("", "", is_write=True, value=0, start=0, end=0)
    return all(op.is_write or op.value == before.value for before, op in pairwise((start, *order)))


def _orders(history: History, precedes: Precedes) -> tuple[Answer, ...]:
    return tuple(
        _names(order)
        for order in permutations(history)
        if _explains_reads(order) and not any(precedes(b, a) for a, b in combinations(order, 2))
    )


def _names(operations: History) -> Answer:
    return tuple(op.name for op in operations)


def _conflicts(history: History, precedes: Precedes) -> list[History]:
    """Return the minimal sets without a valid order. A set includes the writes that it reads."""
    minimal: list[History] = []
    for size in range(2, len(history) + 1):
        for subset in combinations(history, size):
            is_closed = {op.value for op in subset} <= {0, *(o.value for o in subset if o.is_write)}
            is_new = not any({*smaller} <= {*subset} for smaller in minimal)
            if is_closed and is_new and not _has_order(subset, precedes):
                minimal.append(subset)
    return minimal


def _reason(pair: History, precedes: Precedes) -> str:
    first, second = pair
    order = (
        f"{first.name} ends before {second.name} begins"
        if precedes is _in_real_time
        else f"{first.client} performs {first.name} before {second.name}"
    )
    return f"{order}, so the register must hold {first.value} before it holds {second.value}"


def _explain_conflict(history: History, precedes: Precedes) -> str:
    constraints = _constraints(_conflicts(history, precedes)[0], precedes)
    for (_, later), pair in constraints.items():
        if later == 0:
            return (
                f"{_reason(pair, precedes)}. But 0 is the initial value, and nobody "
                "writes it again."
            )
    *reasons, last = (_reason(pair, precedes) for pair in sorted(constraints.values(), key=_names))
    return f"{'. '.join(reasons)}. But {last}. Each value is written once, so that is impossible."


def _explain_order(history: History, precedes: Precedes) -> str:
    order = _orders(history, precedes)[0]
    by_name = {op.name: op for op in history}
    moved = next(((a, b) for a, b in combinations(order, 2) if a > b), None)
    rule = "real time" if precedes is _in_real_time else "each client's own order"
    text = (
        f"In the order {' '.join(order)}, every read returns the value of the latest write before "
        f"it, and {rule} is respected."
    )
    if moved is None:
        return text
    first, second = moved
    if _in_real_time(by_name[second], by_name[first]):
        return f"{text} {first} can move ahead of {second} because they have different clients."
    return f"{text} {first} can come before {second}, which started earlier, because they overlap."


def _evidence(prompt: str, history: History, precedes: Precedes) -> Part:
    """Return the part that asks for a valid order, or else for operations that have none."""
    if orders := _orders(history, precedes):
        accepted, summary = orders, join_with_or(map(" ".join, orders))
    else:
        conflicts = [*map(_names, _conflicts(history, precedes))]
        accepted = tuple(order for names in conflicts for order in permutations(names))
        summary = f"{join_with_or(map(' '.join, conflicts))}, in any order"
    return Part(
        f"{prompt} {WITH_WRITES}",
        "labels",
        accepted,
        _names(history),
        summary=summary,
        objection=partial(_objection, history, precedes),
    )


def _objection(history: History, precedes: Precedes, answer: Answer) -> str:
    """Say why an answer that isn't among the correct ones proves nothing."""
    listed = [next(op for op in history if op.name == name) for name in answer]
    if _has_order(history, precedes):
        if len(listed) < len(history):
            return "The history has a valid order, so the answer must list every operation."
        for first, second in combinations(listed, 2):
            if precedes(second, first):
                return f"{second.name} must come before {first.name}."
        return "In your order, some read doesn't return the value of the latest write before it."
    if not {op.value for op in listed} <= {0, *(op.value for op in listed if op.is_write)}:
        return "Your set has a read without the write of its value."
    if _has_order(listed, precedes):
        return "These operations have a valid order, so they don't show a violation."
    return "These operations do show a violation, but some of them can be left out."


def _linearizable(random: Random, difficulty: int, is_yes: bool) -> Problem | None:
    history = _run(random, 4 + difficulty)
    if _has_order(history, _in_real_time) != is_yes or not _has_order(history, _in_program_order):
        return None
    if is_yes and _explains_reads(history):
        return None
    verdict = choice("Is the history linearizable?", ("yes", "no"), "yes" if is_yes else "no")
    evidence = _evidence(
        (
            "If it is, list all operations in any order that shows this. Otherwise, list a "
            "minimal set of operations that isn't linearizable by itself."
        ),
        history,
        _in_real_time,
    )
    return Problem(
        HISTORY,
        Timeline(history),
        (verdict.mistaken_as((["no"], AT_INVOCATION), (["yes"], ANY_ORDER)), evidence),
        (
            (
                "A history is linearizable if one order of its operations explains every read, and "
                "keeps each operation after all that ended before it began."
            ),
            _explain_order(history, _in_real_time)
            if is_yes
            else f"There is no such order here. {_explain_conflict(history, _in_real_time)}",
        ),
    )


def _sequential(random: Random, difficulty: int, outcome: str) -> Problem | None:
    history = _run(random, 4 + difficulty)
    models = ((LINEARIZABLE, _in_real_time), (SEQUENTIAL, _in_program_order))
    strongest, precedes = next(
        (m for m in models if _has_order(history, m[1])), (NEITHER, _in_program_order)
    )
    if strongest != outcome or (outcome == LINEARIZABLE and _explains_reads(history)):
        return None
    if len(_orders(history, precedes)) > 6:
        return None  # too many for an answer key
    mistakes = {
        LINEARIZABLE: [([SEQUENTIAL], AT_INVOCATION)],
        SEQUENTIAL: [([NEITHER], STALE_IS_INCONSISTENT), ([LINEARIZABLE], ANY_ORDER)],
        NEITHER: [([SEQUENTIAL], ANY_STALE_READ)],
    }
    verdict = choice("Which describes the history?", (LINEARIZABLE, SEQUENTIAL, NEITHER), outcome)
    evidence = _evidence(
        (
            "List all operations in any order that shows the guarantee that you chose. If "
            "neither holds, list a minimal set of operations that isn't sequentially "
            "consistent by itself."
        ),
        history,
        precedes,
    )
    return Problem(
        HISTORY,
        Timeline(history),
        (verdict.mistaken_as(*mistakes[outcome]), evidence),
        tuple(_explain_sequential(history, outcome)),
    )


def _explain_sequential(history: History, outcome: str) -> Iterator[str]:
    yield (
        "Both guarantees need one order of the operations that explains every read. Sequential "
        "consistency keeps each client's own operations in order. Linearizability also keeps the "
        "real-time order between clients."
    )
    if outcome == LINEARIZABLE:
        yield f"This history is linearizable. {_explain_order(history, _in_real_time)}"
    elif outcome == SEQUENTIAL:
        yield f"This history isn't linearizable. {_explain_conflict(history, _in_real_time)}"
        yield f"It is sequentially consistent, though. {_explain_order(history, _in_program_order)}"
    else:
        yield (
            "Even the weaker guarantee fails here. "
            f"{_explain_conflict(history, _in_program_order)} "
            "A history that isn't sequentially consistent can't be linearizable either."
        )


_FIRST_EDITION = (
    Kind(
        "linearizability",
        "Linearizability",
        "consistency",
        "12",
        4,
        "Treats overlapping operations as free to reorder, and all others as fixed by real time.",
        _linearizable,
        (True, False),
    ),
    Kind(
        "sequential-consistency",
        "Linearizable or sequentially consistent?",
        "consistency",
        "12",
        5,
        "Distinguishes the real-time order from each client's own order, and says which one fails.",
        _sequential,
        (LINEARIZABLE, SEQUENTIAL, NEITHER),
    ),
)


def _revised(kind: Kind, prompt: str) -> Kind:
    """Return a kind with a plainer second question, and without obvious hard problems."""

    def draw(random: Random, difficulty: int, outcome: object) -> Problem | None:
        if (problem := kind.draw(random, difficulty, outcome)) is None:
            return None
        verdict, evidence = problem.parts
        if difficulty == 2 and min(map(len, evidence.accepted)) == 2:
            return None  # a read of 0 after a finished write
        return replace(problem, parts=(verdict, replace(evidence, prompt=f"{prompt} {CONFLICT}")))

    return replace(kind, draw=draw, edition=2)


KINDS = (
    *_FIRST_EDITION,
    _revised(
        _FIRST_EDITION[0],
        "If yes, list all operations in an order in which they could have taken effect. If no, "
        "list operations that have no such order, even when the others are ignored.",
    ),
    _revised(
        _FIRST_EDITION[1],
        "If a guarantee holds, list all operations in an order that satisfies it. If neither "
        "holds, list operations that aren't sequentially consistent, even when the others are "
        "ignored.",
    ),
)
