"""Cut short histories out of a long one, to prove a violation without going back to its start.

A write erases a register's past. So if a history has a legal order, the operations from any write
onward have one too, and an excerpt without a legal order proves a violation.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from clusterlab.core.spec import CompareAndSet, Put, Spec, Write
from clusterlab.histories.models import Delete
from clusterlab.histories.spans import Span
from clusterlab.histories.unknown_outcomes import is_one_value

FIRST_WRITES = 8
"""The number of writes that the shortest excerpt goes back."""


def excerpts(spans: Sequence[Span], spec: Spec, end: float) -> Iterator[list[Span]]:
    """Yield ever longer excerpts of the operations invoked before `end`.

    If any have an unknown outcome, the last excerpt has all of them, for the relaxed search.
    """
    spans = [span for span in spans if span.begin < end]
    if is_one_value(spans, spec):
        writes = [s for s in spans if s.latest < end and isinstance(s.operation.call, Put | Write)]
        writes.sort(key=lambda span: span.latest)
        count = FIRST_WRITES
        while count < len(writes):
            yield [*_since(writes[-count], spans, spec)]
            count *= 4
    if any(span.end is None for span in spans):
        yield spans


def _since(write: Span, spans: Sequence[Span], spec: Spec) -> Iterator[Span]:
    """Yield the operations that may follow a write.

    Those that may also precede it could have seen any value, so only their effects are kept.
    """
    for span in spans:
        if span.latest < write.begin:
            continue
        operation = span.operation
        call: Any = operation.call
        if span.end is None or span.begin > write.latest:
            yield span
        elif isinstance(call, Delete | CompareAndSet):
            if isinstance(call, Delete) or operation.value is True:
                put = Put(call.key, getattr(call, "new", None))
                yield span._replace(operation=replace(operation, call=put, value=None))
        elif not spec.is_read(call):
            yield span
