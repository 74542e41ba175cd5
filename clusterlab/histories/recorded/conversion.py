"""Convert recorded operations to the calls and results of a model."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import Operation, Outcome
from clusterlab.core.node import Message
from clusterlab.core.spec import (
    Acquire,
    Add,
    CompareAndSet,
    Get,
    Put,
    Release,
)
from clusterlab.histories.models import (
    AppendText,
    Delete,
    GetVersion,
    OnKey,
    PutVersion,
    ReadSet,
)
from clusterlab.histories.recorded.fields import (
    CHANGED,
    DID,
    DID_NOT,
    FOUND,
    HOW,
    KEY,
    NEW,
    NOT_KNOWN,
    OLD,
    OUTPUT,
    RESULT,
    VALUE,
    VERSION,
    Fields,
)
from clusterlab.histories.recorded.formats import plain_name
from clusterlab.histories.recorded.models import MODELS, NS_PER_MS, SAME
from clusterlab.histories.recorded.normalization import alike, without_empty
from clusterlab.histories.recorded.plausibility import (
    check_ignored,
    check_outcomes,
    check_reads_have_results,
    check_values,
    stated_outcome,
)
from clusterlab.histories.recorded.statuses import MEANINGS, Word, word_of
from clusterlab.histories.recorded.timed import Recorded, has_structured_output

_PER_KEY = ("set", "counter", "mutex")
"""Models that describe a single object. A history may have one such object per key."""
_NEEDS_VALUE = ("write", "put", "append", "broadcast", "remove")
_ZERO_VALUES = (None, "", 0, ())
"""The zero values that Go and similar languages write for a field that was never set."""


class Words:
    """Converts recorded operations to the operations of a model."""

    def __init__(self, model: str, records: Sequence[Recorded], *, nil_is_unknown: bool) -> None:
        self._model = model
        self._records = records
        self._nil_is_unknown = nil_is_unknown
        self._timed = any(one.type is None for one in records)
        """Whether the outcomes come from fields. If so, every field must be recognized."""
        keyed = model in ("register", "cas-register") and _have_keys(records)
        self._kind = MODELS["kv" if keyed else model]
        self._per_key = model in _PER_KEY and _have_keys(records, model)
        self._tells_absence = not self._timed
        self._names: dict[str, str] = {}
        reads = [one for one in records if self._name(one) in self._kind.reads]
        writes = [one for one in records if self._name(one) not in self._kind.reads]
        self._versioned = self._kind.keyed and any(_has_version(one.asked) for one in writes)
        self._reads, self._writes = reads, writes
        self._structured = any(has_structured_output(one.asked.entry) for one in reads)
        self._reads_have_results = not writes or any(
            one.end and one.told and one.told.has(*OUTPUT, *FOUND) for one in reads
        )
        self._writes_strings = any(type(one.asked.peek("value")) is str for one in writes)

    def operations(self, *, empty: bool) -> list[Operation]:
        """Convert all operations. `empty` means that the object initially had no value."""
        check_reads_have_results(self._reads)
        check_outcomes(self._writes)
        keys, found = self.convert_each()
        check_values(self._records, found, empty=empty)
        found = alike(found)
        if keys:
            texts = {key for key in keys if type(key) is str}
            keys = [str(key) if str(key) in texts else key for key in keys]
            return [replace(op, call=OnKey(k, op.call)) for k, op in zip(keys, found, strict=True)]
        grows = any(isinstance(operation.call, AppendText) for operation in found)
        if empty and (grows or not self._tells_absence):
            if any(operation.value == "" for operation in found):
                self._records[0].asked.entry.report.meanings["an empty string = no value"] = None
            return [without_empty(operation) for operation in found]
        return found

    def convert_each(self) -> tuple[list[Any], list[Operation]]:
        """Convert the operations one by one, without the checks that need the whole history.

        If the operations are on several sets, counters or locks, also return each operation's key.
        """
        keys = [self._take_key(one) for one in self._records] if self._per_key else []
        operations = [self._operation(one) for one in self._records]
        self._check_left()
        return keys, operations

    def _check_left(self) -> None:
        """Reject an unknown field that varies between operations, since it may be the key."""
        seen: dict[str, Any] = {}
        for one in self._records:
            for name, value in one.asked.left():
                if type(value) in (str, int) and seen.setdefault(name, value) != value:
                    advice = "if it is the key, rename it to `key`; if it is irrelevant, add"
                    raise one.asked.wrong(name, value, "is not understood", advice)
            (one.told or one.asked).report_unused()
            one.asked.report_unused()

    def _name(self, one: Recorded) -> str:
        """The model's name for the operation."""
        if one.f in self._names:
            return self._names[one.f]
        calls, given = self._kind.calls, plain_name(one.f)
        same = next((names for names in SAME if given in names), ())
        f: str | None = next((name for name in (given, *same) if name in calls), None)
        if f is None:
            problem = (
                f"has the operation {one.f[:40]!r}, which the {self._model} model doesn't have "
                f"(it has {', '.join(calls)})"
            )
            advice = "choose another model with --model"
            if one.f == "txn":
                advice = "check transactions against an isolation level, as in --check serializable"
            raise ScenarioError(str(one.asked.entry.wrong(problem, advice)))
        if f != given and given not in ("get", "put"):
            one.asked.entry.report.meanings[f"operation {one.f!r} = {f}"] = None
        self._names[one.f] = f
        return f

    def _take_key(self, one: Recorded) -> Any:
        """Remove and return the key that identifies an operation's set, counter or lock."""
        if one.asked.has(*KEY):
            key = one.asked.take(*KEY, role="key")
            if one.told is not None and one.apart:
                one.told.take(*KEY)
        else:
            pair = one.asked.peek("value")
            key = pair[0] if _is_pair(pair) else None
            one.asked.entry.report.meanings["value [k v] = key k and value v"] = None
            for fields in (one.asked, one.told if one.apart else None):
                for layer in fields.layers if fields else ():
                    value = layer.get("value")
                    if isinstance(value, (list, tuple)) and len(value) == 2 and value[0] == key:
                        layer["value"] = value[1]
        if key is None:
            raise one.asked.entry.wrong("has no key, unlike other operations", "add `key`")
        return key

    def _operation(self, one: Recorded) -> Operation:
        f = self._name(one)
        reads = f in self._kind.reads
        entry = one.asked.entry
        check_ignored(one, reads=reads)
        if reads and (one.asked.flag(["final"]) or (one.told and one.told.flag(["final"]))):
            entry.report.final_reads.add(one.begin[0])
            entry.report.fields["final", "final read"] = None
        call, asked = self._call(one, f, reads=reads)
        invoked_ms, invoke_seq = one.begin[1] / NS_PER_MS, one.begin[0]
        if one.told is None or one.end is None:
            told = one.told or one.asked
            answered = reads and any(told.peek(name) for name in RESULT + VALUE if name != "input")
            if self._timed and (answered or one.asked.how() == "ok"):
                advice = "add its return time, or give it the outcome info"
                raise entry.wrong("succeeded but has no return time", advice)
            call = Put(call.key, None) if isinstance(call, Delete) else call
            return Operation(one.client, call, invoked_ms, invoke_seq=invoke_seq)
        outcome, value = self._came_back(one, one.told, call, asked, reads=reads)
        if one.apart and self._kind.keyed:
            _check_same_key(one.told, call)
        if self._timed:
            one.asked.finish()
            one.told.finish()
        if isinstance(call, Delete) and type(value) is not bool:
            call = Put(call.key, None)  # it is unknown whether the key existed
        if reads and outcome == "ok" and value is None and self._nil_is_unknown:
            entry.report.remarks["A read of nil was not checked, because of --nil-unknown"] += 1
            outcome = "info"
        return Operation(
            one.client, call, invoked_ms, one.end[1] / NS_PER_MS,
            outcome, value if outcome == "ok" else None, invoke_seq, one.end[0],
        )  # fmt: skip

    # --- requests ---

    def _call(self, one: Recorded, f: str, *, reads: bool) -> tuple[Message, Any]:
        """Return the operation as a message, together with its argument."""
        asked, key = one.asked, one.asked.take(*KEY, role="key")
        # In a flat entry, the value and version of a read belong to its result.
        request = Fields(asked.entry, asked.nested or {}) if reads and not one.apart else asked
        version = _version(request)
        value = self._value(request, f)
        if reads and not one.apart:
            if value:
                advice = "use operation names such as get and put instead of numbers"
                raise asked.entry.wrong(f"is a read with the argument {value!r}", advice)
            value = None
        if key is not None and not self._kind.keyed:
            problem = f"has a key, but the {self._model} model has no keys"
            raise asked.entry.wrong(problem, "choose --model kv")
        whole = value if key is None else (key, value)
        try:
            call = self._kind.calls[f](whole)
        except (TypeError, ValueError):
            advice = "choose another model with --model" if key is None else "record it again"
            problem = f"has the value {repr(whole)[:60]}, which is invalid for a {self._model}"
            if self._kind.keyed and key is None and not isinstance(value, tuple):
                problem, advice = "has no key", "add a field `key`"
            raise asked.entry.wrong(problem, advice) from None
        if self._kind.keyed and key is None:
            asked.entry.report.meanings["value [k v] = key k and value v"] = None
        if self._versioned and isinstance(call, Get):
            return GetVersion(call.key), value
        if self._versioned and isinstance(call, Put):
            return PutVersion(call.key, call.value, version or 0), value
        if version:
            raise asked.wrong("version", version, "only a put in the kv model can have")
        return call, value

    def _value(self, asked: Fields, f: str) -> Any:
        if f == "cas" and asked.has(*OLD):
            if not asked.has(*NEW):
                raise asked.entry.wrong("is a cas without a new value", "add a field `new`")
            return asked.take(*OLD, role="expected value"), asked.take(*NEW, role="new value")
        needs_value = f in _NEEDS_VALUE or (f == "add" and self._model == "set")
        if needs_value and not asked.has(*VALUE):
            if not self._writes_strings:
                raise asked.entry.wrong(f"has no value to {f}", "name that field `value`")
            asked.entry.report.remarks["A write without a value field wrote an empty string"] += 1
            return ""  # Go's omitempty
        value = asked.take(*VALUE, role="argument")
        if value is None and f == "add" and self._model == "counter":
            asked.entry.report.remarks["An add without an amount added 1"] += 1
        if value is not None and f in ("acquire", "release"):
            asked.entry.report.meanings["all operations are on one lock, whatever the value"] = None
        return value

    # --- responses ---

    def _came_back(
        self, one: Recorded, told: Fields, call: Message, asked: Any, *, reads: bool
    ) -> tuple[Outcome, Any]:
        if one.type in ("fail", "info"):
            return one.type, None
        self._tells_absence |= reads and told.has(*FOUND, "err", "error")
        # Go's `value, ok := m[key]`: here, false may mean "not found" or "failed".
        is_comma_ok = told.nested is not None and told.nested.get("ok") is False
        is_comma_ok = is_comma_ok and not any(map(told.peek, (*HOW, *DID_NOT, *NOT_KNOWN)))
        changed, found = told.flag(CHANGED, "whether it swapped"), told.flag(FOUND, "key exists")
        how = stated_outcome(one, told, strict=self._timed)
        if reads:
            return self._read_outcome(one, call, how, found, is_comma_ok=is_comma_ok)
        if how is None and one.type is None:
            told.entry.report.meanings["a write that returned without an outcome = ok"] = None
        if isinstance(call, (Add, AppendText)) and told.has(*RESULT):
            asked = None  # the result is the new value, not the argument
        value = self._write_result(told, call)
        told.take(*VERSION)
        if isinstance(call, (CompareAndSet, PutVersion)) and how in ("unmatched", "absent"):
            return "ok", False
        if how == "absent" and not isinstance(call, Delete):
            raise told.entry.wrong("is a write that found no key", "use the outcome ok or fail")
        if how in ("info", "fail", "unmatched"):
            return "info" if how == "info" else "fail", None
        if isinstance(call, Delete) and how == "absent":
            return "ok", False
        if isinstance(call, CompareAndSet) and value is False and self._timed:
            told.entry.report.meanings[f"a cas that returned false = {MEANINGS['fail']}"] = None
            return "fail", None  # either the comparison failed or the request was rejected
        return "ok", self._done(told, call, value, asked, found if changed is None else changed)

    def _write_result(self, told: Fields, call: Message) -> Any:
        """Remove and return the result of a write.

        An unset field of an output struct counts as None.
        """
        is_zero = told.nested is not None and type(told.nested.get("value")) in (int, float)
        value = told.take(*OUTPUT)
        if is_zero and value == 0:
            if isinstance(call, (CompareAndSet, Acquire, Release, Delete)) and not _has_ok(told):
                return value  # 0 may mean false
            told.entry.report.meanings["the output value 0 of a write = no result"] = None
            return None
        return value

    def _read_outcome(
        self, one: Recorded, call: Message, how: Word | None, found: bool | None, *,
        is_comma_ok: bool,
    ) -> tuple[Outcome, Any]:  # fmt: skip
        told = one.told or one.asked
        entry, has_result = told.entry, told.has(*OUTPUT)
        value, version = told.take(*OUTPUT, role="result"), _version(told)
        is_absent = how == "absent" or found is False
        has_value = not _is_placeholder(value[1] if one.apart and _is_pair(value) else value)
        if has_value and found is False and how != "info":
            raise entry.wrong(f"found no key but returned {value!r}", "correct one of the two")
        if how in ("unmatched", "fail"):
            if has_value:
                problem = f"is a read that is marked as failed but returned {repr(value)[:40]}"
                raise entry.wrong(problem, "mark it as successful, or remove its result")
            if not is_comma_ok:
                return "fail", None
            entry.report.ambiguous_reads[one.begin[0]] = f"{entry.where} is a read with `ok` false"
            is_absent = True
        elif how == "info":
            return "info", None
        elif value is None and not is_absent:
            self._check_missing_result(one, how, has_result=has_result)
        return "ok", self._read(one, call, value, version, is_absent)

    def _check_missing_result(self, one: Recorded, how: Word | None, *, has_result: bool) -> None:
        """Check that it is safe to treat a read without a result as having returned nil."""
        told = one.told or one.asked
        entry = told.entry
        unknown = [(name, value) for name, value in told.left() if name not in KEY]
        for name, value in unknown if self._timed or not has_result else ():
            problem = f"is a read without a result, and `{name}`, {str(value)[:40]!r}, is unknown"
            advice = "if that is the result, rename it to `result`; otherwise remove it"
            raise entry.wrong(problem, advice)
        if not self._reads_have_results:
            raise entry.wrong("is a read, but no read has a result", "add a field `result`")
        if how is None and self._structured and told.nested is None:
            entry.report.ambiguous_reads[one.begin[0]] = f"{entry.where} is a read without output"
        elif not has_result:
            entry.report.remarks["A read without a result field returned nil"] += 1

    def _read(self, one: Recorded, call: Message, value: Any, version: Any, absent: bool) -> Any:
        """The result of a read, in the form that the spec returns."""
        key, told = getattr(call, "key", None), one.told or one.asked
        paired = self._kind.keyed and one.apart and not told.has(*KEY)
        if paired and _is_pair(value) and value[0] == key:
            value = value[1]
        if isinstance(call, GetVersion):
            if version is None and not absent and value not in _ZERO_VALUES:
                raise told.entry.wrong("has no version, unlike the puts", "add a field `version`")
            is_unset = absent or (value in (None, "") and not version)
            return (None, 0) if is_unset else (value, version or 0)
        if version:
            problem = "can be checked only if each put gives the version that it replaces"
            raise told.wrong("version", version, problem, "to check the values alone, add")
        if absent:
            return None
        if isinstance(call, ReadSet) and value is not None:
            if not isinstance(value, (tuple, frozenset)):
                raise told.entry.wrong(f"read {value!r}, which is not a set", "record a list")
            return frozenset(value) if len(set(value)) == len(value) else value
        return value

    def _done(self, told: Fields, call: Message, value: Any, asked: Any, flag: bool | None) -> Any:
        """Return whether a write took effect, or None if this kind of write doesn't report that."""
        answers = isinstance(call, (CompareAndSet, PutVersion, Acquire, Release, Delete))
        if answers and type(value) is bool:
            return value
        if answers and flag is not None:
            return flag
        echoed = asked is not None and value in (asked, (getattr(call, "key", None), asked))
        is_word = isinstance(value, str) and not echoed
        said = word_of(value) == "ok" if is_word else value in (None, True)
        if isinstance(call, (Add, AppendText)) and type(value) is not bool and value == 1:
            said = False  # 1 may be the new value rather than a confirmation
        token = isinstance(call, (Acquire, Release)) and value != 0
        if token and isinstance(value, str) and word_of(value) not in (None, "ok"):
            token = False  # a status such as "timeout"
        if said or echoed or token:
            return True if answers and not isinstance(call, Delete) else None
        advice = "remove the result from writes, and give their outcome in a field `status`"
        if answers and value == 0:
            advice = "record true or false"
        raise told.entry.wrong(f"is a write that returned {repr(value)[:40]}", advice)


def _check_same_key(completion: Fields, call: Message) -> None:
    key, invoked = completion.take(*KEY), getattr(call, "key", None)
    if key is not None and str(key) != str(invoked):
        problem = f"has the key {key!r}, but its process invoked an operation on {invoked!r}"
        raise completion.entry.wrong(problem, "give each client its own process ID")


def _is_placeholder(result: Any) -> bool:
    """Whether the result of an unsuccessful read is a zero value, -1 or an error message."""
    is_error = isinstance(result, str) and result[:1].isalpha() and word_of(result) is not None
    return is_error or result in (*_ZERO_VALUES, -1)


def _has_ok(told: Fields) -> bool:
    """Whether the output of an operation had a success flag."""
    outputs = (one for one in told.entry.says.values() if isinstance(one, Mapping))
    return any(plain_name(name) in (*DID, *CHANGED) for one in outputs for name in one)


def _has_version(fields: Fields) -> bool:
    return any(fields.peek(name) is not None for name in VERSION)


def _version(fields: Fields) -> int | None:
    version = fields.take(*VERSION, role="version of the key")
    if version is None or version == "":
        return None
    if not str(version).isdecimal():
        raise fields.wrong("version", version, "is not the version number of a key")
    return int(version)


def _is_pair(value: Any) -> bool:
    return isinstance(value, tuple) and len(value) == 2


def _have_keys(records: Sequence[Recorded], model: str = "register") -> bool:
    """Whether the operations are on several objects, named by a `key` or by `[key value]`."""
    named = (one.asked for one in records if one.asked.has(*KEY))
    if any(asked.peek(name) is not None for asked in named for name in KEY):
        return True
    values = [one.asked.peek("value") for one in records]
    if not all(map(_is_pair, values)):
        return False
    # A read is invoked as [key nil], and a cas as [key [old new]]. A counter's value is never a
    # pair.
    return model == "counter" or any(v is None or isinstance(v, tuple) for _, v in values)
