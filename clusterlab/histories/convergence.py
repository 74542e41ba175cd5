"""Check that an eventually consistent counter or set has converged by the time of its final reads.

Maelstrom's counter, set and broadcast workloads end by healing the network, waiting, and reading
from every node. Earlier reads may be stale. Each final read must reflect every acknowledged update,
plus any subset of the updates whose outcome is unknown.
"""

from collections.abc import Iterable, Sequence
from math import isclose

from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import Operation
from clusterlab.core.spec import Add, Read
from clusterlab.core.values import canonical_key, sort_key
from clusterlab.histories.models import AddElement, ReadSet, RemoveElement
from clusterlab.histories.spans import Span, as_history, spans_of
from clusterlab.histories.verdict import HistoryViolation, Verdict, make_verdict

MAX_SUMS = 200_000
"""The check gives up if a counter has more than this many possible values."""


def check_final_reads(history: Iterable[Operation]) -> Verdict:
    """Check the updates of a counter or set against its final reads.

    Every read in `history` counts as final, so leave out any earlier reads.

    >>> add = Operation("a", Add(2), 0, 10, "ok")
    >>> print(check_final_reads([add, Operation("b", Read(), 20, 30, "ok", 0)]))
    convergence violated: the final read of b returned 0, but the acknowledged adds sum to 2.
    """
    history = as_history(history)
    spans = spans_of([op for op in history if op.outcome != "fail"])
    updates = [span for span in spans if not isinstance(span.operation.call, (Read, ReadSet))]
    reads = [
        s for s in spans if isinstance(s.operation.call, (Read, ReadSet)) and s.end is not None
    ]
    violations = []
    for read in reads:
        certain = [span.operation for span in updates if span.latest < read.begin]
        possible = [s.operation for s in updates if s.begin < read.latest and s.latest > read.begin]
        explain = (
            _explain_wrong_count
            if isinstance(read.operation.call, Read)
            else _explain_wrong_elements
        )
        if problem := explain(read, certain, possible):
            message = f"the final read of {read.operation.client} {problem}."
            violations.append(HistoryViolation("convergence", message, (read.operation,)))
    valid_message = (
        f"converged: {pluralize(len(reads), 'final read')} saw every acknowledged update."
    )
    if not reads:
        valid_message = "unknown: no final read succeeded."
    return make_verdict(history, violations, valid_message=valid_message, checked=len(reads))


def _explain_wrong_count(
    read: Span, certain: Sequence[Operation], possible: Sequence[Operation]
) -> str:
    """Explain why a counter can't have the value that was read. Return "" if it can."""
    total = sum(op.call.amount for op in certain if isinstance(op.call, Add))
    sums = {total}
    for amount in (op.call.amount for op in possible if isinstance(op.call, Add)):
        sums |= {total + amount for total in sums}
        if len(sums) > MAX_SUMS:
            raise ScenarioError(
                f"the adds with an unknown outcome allow more than {MAX_SUMS:,} final values, "
                "which is too many to check: use smaller amounts."
            )
    value = read.operation.value
    if value in sums or (type(value) is float and any(isclose(value, total) for total in sums)):
        return ""
    text = f"returned {value!r}, but the acknowledged adds sum to {total}"
    if possible:
        text += (
            f", and no subset of {pluralize(len(possible), 'other add')} makes up the difference"
        )
    return text


def _explain_wrong_elements(
    read: Span, certain: Sequence[Operation], possible: Sequence[Operation]
) -> str:
    """Explain why a set can't have the elements that were read. Return "" if it can."""
    if any(isinstance(op.call, RemoveElement) for op in (*certain, *possible)):
        raise ScenarioError("--check final-reads is for sets that only grow: use --check set.")
    seen = {canonical_key(element): element for element in read.operation.value or ()}
    required, optional = (
        {
            canonical_key(op.call.element): op.call.element
            for op in ops
            if isinstance(op.call, AddElement)
        }
        for ops in (certain, possible)
    )
    if missing := [required[key] for key in required.keys() - seen.keys()]:
        first = min(missing, key=sort_key)
        return f"is missing {pluralize(len(missing), 'acknowledged element')}, such as {first!r}"
    if extra := [seen[key] for key in seen.keys() - required.keys() - optional.keys()]:
        return f"contains {min(extra, key=sort_key)!r}, which was never added"
    return ""
