"""Checks that a total order layer doesn't take its sequence from the order of a set.

Within one process, equal sets tend to have the same order, so all offices of a run agree. On Ray,
they don't. This check repeats one run with other hashes, and compares those that decide the same.
"""

from collections.abc import Hashable, Mapping

from clusterlab.core.node import Message
from clusterlab.course.lab_36_broadcast.orders import Order
from clusterlab.course.lab_36_broadcast.runs import Run
from clusterlab.exercises.exercise import Answer, CheckResult, ProgressCallback
from clusterlab.protocols.broadcast.consensus import ARBITER

SALTS = range(8)


def check_hash_order(answer: Answer, on_progress: ProgressCallback) -> CheckResult:
    """Let three offices sell at once, so that a batch has equal numbers from different senders."""
    sequences: dict[Hashable, list[str]] = {}
    for salt in SALTS:
        on_progress(f"other hashes, run {salt + 1} of {len(SALTS)}")
        run = Run(answer, 3, properties=(), salt=salt)
        for office in run.offices:
            run.broadcast(office, *(f"{office}'s sale {number}" for number in (1, 2, 3)))
        run.flow(dst=run.offices)
        run.finish()
        decisions = [event.data["msg"] for event in run.world.trace.of("send", node=ARBITER)]
        sequence = run.delivered("west")
        other = sequences.setdefault(_unsalted(decisions), sequence)
        for one, two in zip(other, sequence, strict=False):
            if one != two:
                explanation = (
                    f"two processes learn the same decisions, but one delivers “{one}” where the "
                    f"other delivers “{two}”. The order of a set differs between processes, so "
                    "sort a set with a key that tells all orders apart"
                )
                return CheckResult("", "UniformTotalOrder", explanation)
    return CheckResult(f"{len(SALTS)} runs: the same orders with the hashes of other processes")


def _unsalted(value: object) -> Hashable:
    """Return a key that values share if they differ only in their orders' salt."""
    match value:
        case Order():
            return value.text
        case Message():
            return _unsalted(value._field_values(value))
        case Mapping():
            return _unsalted([*value.items()])
        case set() | frozenset():
            return frozenset(map(_unsalted, value))
        case tuple() | list():
            return tuple(map(_unsalted, value))
    return repr(value)
