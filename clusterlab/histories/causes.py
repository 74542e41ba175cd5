"""Say in one sentence why a read of a register or a store is not linearizable."""

from clusterlab.core.history import History, Operation
from clusterlab.core.spec import CompareAndSet, Get, Put, Read, Write
from clusterlab.core.values import canonical_key
from clusterlab.histories.versions import written


def cause_of(read: Operation, history: History, *, starts_empty: bool) -> str:
    """Return the reason why no order explains `read`, or "" unless it is simple and certain."""
    key = getattr(read.call, "key", None)
    operations = [op for op in history if getattr(op.call, "key", None) == key]
    writes = [op for op in operations if not isinstance(op.call, (Get, Read))]
    is_simple = all(isinstance(op.call, (Put, Write, CompareAndSet)) for op in writes)
    if not (is_simple and writes and starts_empty and isinstance(read.call, (Get, Read))):
        return ""
    if read.value is None or read.returned_ms is None:
        return ""
    sources = [op for op in writes if written(op.call) == (key, canonical_key(read.value))]
    if not sources:
        return f"No operation wrote this value{'' if key is None else ' to this key'}."
    sources = [op for op in sources if op.outcome != "fail" and op.value is not False]
    if not sources:
        return "Every write of this value was reported as failed."
    sources = [op for op in sources if op.invoked_ms <= read.returned_ms]
    if not sources:
        return "This value wasn't written until after the read had returned."
    if all(op.outcome == "ok" for op in sources):
        stored_ms = max(op.returned_ms or 0.0 for op in sources)
        for op in writes:
            is_between = stored_ms < op.invoked_ms and (op.returned_ms or 0.0) < read.invoked_ms
            if is_between and op.outcome == "ok" and op.value is not False:
                return f"This value had been overwritten before the read began: {op}."
    return ""
