"""Reject histories that parse, but that would get a wrong verdict if taken at face value."""

from collections.abc import Sequence
from typing import Any

from clusterlab.core.history import Operation
from clusterlab.core.spec import (
    CompareAndSet,
    Put,
    Write,
)
from clusterlab.histories.models import (
    AddElement,
    AppendText,
    GenerateId,
    PutVersion,
)
from clusterlab.histories.recorded.fields import (
    DID,
    DID_NOT,
    FOUND,
    HOW,
    KEY,
    NOT_KNOWN,
    OLD,
    OUTPUT,
    VALUE,
    VERSION,
    Fields,
    is_metadata,
)
from clusterlab.histories.recorded.formats import plain_name
from clusterlab.histories.recorded.models import SAME
from clusterlab.histories.recorded.statuses import Word, word_of
from clusterlab.histories.recorded.timed import Recorded

_OUTCOME = (*HOW, *DID, *DID_NOT, *NOT_KNOWN)
_KNOWN = {*KEY, *_OUTCOME, *FOUND, *VERSION, *OUTPUT}
_WRITES = (Write, Put, PutVersion, AppendText, AddElement)


def check_values(
    records: Sequence[Recorded], operations: Sequence[Operation], *, empty: bool
) -> None:
    """Reject a history if its values suggest that the reader has misinterpreted them."""
    pairs = list(zip(records, operations, strict=True))
    puts = [(one, op.call) for one, op in pairs if isinstance(op.call, PutVersion)]
    if puts and all(call.version for _, call in puts):
        problem = "should be the version that a put replaces, but no put replaces version 0"
        advice = "if the puts are unconditional, add"
        raise puts[0][0].asked.wrong("version", puts[0][1].version, problem, advice)
    writes = [
        (one, op.call)
        for one, op in pairs
        if isinstance(op.call, _WRITES) and plain_name(one.f) not in SAME[3]
    ]
    written = {getattr(call, "value", getattr(call, "element", None)) for _, call in writes}
    if written == {None}:
        entry = writes[0][0].asked.entry
        raise entry.wrong("has no value, and neither does any other write", "add `value`")
    if not empty or any(isinstance(op.call, (AppendText, GenerateId)) for op in operations):
        return
    written |= {op.call.new for op in operations if isinstance(op.call, CompareAndSet)}
    for one, op in pairs:
        is_word = type(op.value) is str and op.value not in written and op.value[:1].isalpha()
        if is_word and word_of(op.value):
            problem = f"read {op.value!r}, which was never written and looks like a status"
            advice = "put it in a field `status`, and use null for a missing value"
            raise (one.told or one.asked).entry.wrong(problem, advice)


def stated_outcome(one: Recorded, told: Fields, *, strict: bool) -> Word | None:
    """Remove and return the outcome in a response. Reject one that contradicts the entry's type."""
    how = told.how(strict=strict)
    if one.type == "ok" and how not in (None, "ok", "absent"):
        says = told.entry.says
        names = [f"`{name}`" for name in _OUTCOME if name in says and name != "type"]
        problem = (
            f"has the type ok, but another field says that it didn't succeed ({', '.join(names)})"
        )
        raise told.entry.wrong(problem, "use the type fail or info, or remove that field")
    return how


def check_reads_have_results(reads: Sequence[Recorded]) -> None:
    """Reject a history if no read has a result and an unknown field may hold the results."""
    responses = [one.told for one in reads if one.told and one.end and one.type in (None, "ok")]
    if any(told.peek(name) is not None for told in responses for name in OUTPUT):
        return
    for told in responses:
        fields = {**dict(told.left()), **told.entry.ignored}
        for name, value in fields.items():
            is_unknown = name not in _KNOWN and not is_metadata(name)
            if is_unknown and value not in (None, ""):
                problem = f"is a read with an unknown field `{name}`, and no read has a result"
                advice = "if that field is the result, rename it to `result`; otherwise remove it"
                raise told.entry.wrong(problem, advice)


def check_outcomes(writes: Sequence[Recorded]) -> None:
    """Reject a write without an outcome if similar writes are explicitly marked as successful.

    The outcome may be missing because the write timed out, or because `false` is omitted from the
    file.
    """
    responses = [(one.f, one.told) for one in writes if one.told and one.end and one.type is None]
    confirmed: set[str] = set()
    for f, told in responses:
        if f not in confirmed and told.has("status", "outcome", *DID) and _confirms_success(told):
            confirmed.add(f)
    for f, told in responses:
        if f in confirmed and all(told.peek(name) in (None, "") for name in _OUTCOME):
            problem = f"has no outcome, although other {f} operations are marked as successful"
            raise told.entry.wrong(problem, "give it the outcome ok, fail or info")


def _confirms_success(told: Fields) -> bool:
    statuses = (told.peek(name) for name in ("status", "outcome"))
    return any(told.peek(name) is True for name in DID) or any(
        status and word_of(str(status)) == "ok" for status in statuses
    )


def check_ignored(one: Recorded, *, reads: bool) -> None:
    """Reject `--ignore` for the only field that holds an operation's key, value or outcome."""
    told = one.told or one.asked
    for fields in (one.asked, told):
        for name, value in fields.entry.ignored.items():
            fields.entry.report.unused.add(name)
            role = None
            if value in (None, ""):
                continue
            if name == "key" and not one.asked.has(*KEY):
                role = "key"
            elif reads and name in OUTPUT and not told.has(*OUTPUT):
                role = "result"
            elif not reads and name in VALUE and not one.asked.has(*VALUE, *OLD):
                role = "value"
            elif one.type is None and denies_success(name, value) and not told.has(*HOW, *DID):
                role = "outcome"
            if role:
                problem = f"has its {role} in `{name}`, so the verdict depends on that field"
                raise fields.entry.wrong(problem, f"remove --ignore {name}")


def denies_success(name: str, value: Any) -> bool:
    """Whether a field says that its operation failed or may have failed."""
    if name in DID:
        return value is False
    if name in (*DID_NOT, *NOT_KNOWN):
        return value is True
    return name in HOW and word_of(str(value)) in ("fail", "info")
