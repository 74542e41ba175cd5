"""Read OpenTelemetry, Jaeger and Zipkin traces as histories.

A span gives the times of an operation, and its attributes give the rest: `op` (or the span's name),
`key`, `value` and `result`. Only the last part of an attribute's name counts, so `db.key` works
too. Attributes that tracers add automatically, such as `otel.scope.version`, never describe the
object. Spans without a key, value or result are skipped, and so is a span that repeats its parent's
operation.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from clusterlab.core.errors import TraceError
from clusterlab.histories.recorded.fields import (
    CHANGED,
    DID,
    DID_NOT,
    FOUND,
    KEY,
    NEW,
    NOT_KNOWN,
    OLD,
    RESULT,
    VALUE,
    VERSION,
)
from clusterlab.histories.recorded.formats import Entry, plain_name
from clusterlab.histories.recorded.models import MODELS, SAME
from clusterlab.histories.recorded.report import Report

_TRACES = {"resourcespans", "scopespans", "spans", "traceid", "context"}
_WHAT = ("op", "operation", "method", "command")
_OBJECT = {*KEY, *VALUE, *RESULT, "ops", "txn"}
_CLIENT = ("client", "clientid", "process", "session", "worker")
_OUTCOME = ("outcome", "status", *DID, *DID_NOT, *NOT_KNOWN)
_UNDERSTOOD = {*_OBJECT, *OLD, *NEW, *VERSION, *FOUND, *CHANGED, *_WHAT, *_CLIENT, *_OUTCOME}
_OPERATIONS = {name for names in (*SAME, *(m.calls for m in MODELS.values())) for name in names}
_FAILED = {"2", "ERROR", "STATUS_CODE_ERROR"}
_HTTP_STATUS = ("http.response.status_code", "http.status_code")
_STANDARD = re.compile(
    r"(otel|telemetry|http|network|net|url|server|service|process|host|os|container|k8s|cloud|code|"
    r"thread|exception|error|user_agent|browser|device|deployment|feature_flag|messaging|peer|"
    r"library|sampler|internal|span|jaeger|rpc|grpc|faas|cicd|vcs|db\.(query|client|response))\."
)
"""Namespaces of OpenTelemetry's semantic conventions and of the tracers themselves."""


def without_spans(
    entries: Sequence[Entry], name: str, report: Report | None = None
) -> Sequence[Entry]:
    """Convert the spans of a trace to entries. Return any other entries unchanged."""
    if not any(_TRACES & entry.says.keys() for entry in entries[:2]):
        return entries
    spans = [span for entry in entries for span in _spans(entry.says)]
    if not spans:
        return entries
    report = report or Report()
    places = [f"span {number} of {name}" for number in range(1, len(spans) + 1)]
    fields = [_fields(span, where, report) for span, where in zip(spans, places, strict=True)]
    by_id = {_ids(span)[0]: says for span, says in zip(spans, fields, strict=True)}
    operations = [says for says in fields if _OBJECT & says.keys()]
    has_keys = any(says.keys() & KEY for says in operations)
    # A single register needs no key, so a read that found nothing may have no attributes at all.
    bare_reads = set() if has_keys else {says["op"] for says in operations} - {"GET"}
    operation_ids = {id_ for id_, says in by_id.items() if _OBJECT & says.keys()}
    found = []
    for span, where, says in zip(spans, places, fields, strict=True):
        parent = _ids(span)[1]
        is_bare_read = says["op"] in bare_reads and says["op"].lower() in SAME[0]
        if not _OBJECT & says.keys() and (not is_bare_read or parent in operation_ids):
            report.remarks["Skipped a span without a key, value or result"] += 1
        elif parent in by_id and _repeats(says, by_id[parent]):
            report.remarks["Skipped a span that repeats the operation of its parent"] += 1
        else:
            found.append(Entry(where, {**says, **_times(span)}))
    reads = [entry.says for entry in found if entry.says["op"].lower() in SAME[0]]
    if not found or (reads and not any({*RESULT, *VALUE} & says.keys() for says in reads)):
        raise TraceError(
            f"{name} has {len(spans)} spans, but they don't say what was read or written: "
            "give each the attributes `key` and `value`, and give reads the attribute `result`."
        )
    return found


def _spans(value: Any) -> Iterator[Mapping[str, Any]]:
    """Yield every span in a value, at any depth, with normalized field names."""
    if isinstance(value, Mapping):
        names = {plain_name(k): v for k, v in value.items()}
        is_described = {"name", "operationname", "tags", "attributes"} & names.keys()
        if is_described and "spans" not in names and {"traceid", "context"} & names.keys():
            yield names
            return
        value = [*value.values()]
    if isinstance(value, (list, tuple)):
        for inner in value:
            yield from _spans(inner)


def _ids(span: Mapping[str, Any]) -> tuple[str, str | None]:
    """Return the IDs of a span and its parent, each prefixed with the trace ID."""
    context = span["context"] if isinstance(span.get("context"), Mapping) else {}
    trace = span.get("traceid", context.get("trace_id"))
    own = span.get("spanid", span.get("id", context.get("span_id")))
    parent = span.get("parentspanid", span.get("parentid"))
    for reference in span.get("references") or ():
        if isinstance(reference, Mapping) and reference.get("refType") == "CHILD_OF":
            parent = reference.get("spanID")
    return f"{trace}/{own}", f"{trace}/{parent}" if parent and parent != own else None


def _repeats(child: Mapping[str, Any], parent: Mapping[str, Any]) -> bool:
    """Whether a span is the same operation as its parent, seen from a lower layer."""
    names = _OBJECT & child.keys()
    is_same = child["op"].lower() == parent["op"].lower()
    return is_same and all(child[name] == parent.get(name) for name in names)


def _attributes(span: Mapping[str, Any], where: str) -> Mapping[str, Any]:
    given = span.get("attributes") or span.get("tags") or {}
    if isinstance(given, Mapping):
        return given
    try:
        return {str(one["key"]): _bare(one.get("value")) for one in given}
    except (TypeError, KeyError, AttributeError):
        raise TraceError(f"{where} has malformed attributes: export the trace again.") from None


def _fields(span: Mapping[str, Any], where: str, report: Report) -> dict[str, Any]:
    """The fields of the operation that a span describes, without its times."""
    attributes = _attributes(span, where)
    says: dict[str, Any] = {}
    sources: dict[str, str] = {}
    for attribute, value in attributes.items():
        name = plain_name(attribute.rpartition(".")[2])
        if _STANDARD.match(attribute) or name not in _UNDERSTOOD or _is_release(name, value):
            continue
        if name in says and says[name] != value:
            raise TraceError(
                f"{where} has both `{sources[name]}` and `{attribute}`, and either could be the "
                f"{name} of the operation: remove or rename one of them."
            )
        says[name], sources[name] = value, attribute
    says["op"] = _operation(span, says, attributes)
    if _has_error(span, attributes) and not {"outcome", "status"} & says.keys():
        is_missing_key = any(str(attributes.get(name)) == "404" for name in _HTTP_STATUS)
        says["outcome"] = "not found" if is_missing_key else "unknown"
        report.meanings[f"a span marked as an error = {says['outcome']}"] = None
    if _OBJECT & says.keys():
        report.fields.update({(full, name): None for name, full in sources.items() if "." in full})
        report.unused |= attributes.keys() - {*sources.values(), "error", "otel.status_code"}
    return says


def _is_release(name: str, value: Any) -> bool:
    """Whether an attribute is a software version such as 1.0.0, rather than a key's version."""
    return name in VERSION and not str(value).isdigit()


def _operation(span: Mapping[str, Any], says: dict[str, Any], attributes: Mapping[str, Any]) -> str:
    """Remove and return the operation's name.

    If no attribute names the operation, the name of the span is used.
    """
    given = [says.pop(name) for name in _WHAT if name in says]
    title = str(span.get("operationname", span.get("name")) or "").split() or [""]
    methods = [v for k, v in attributes.items() if k.endswith((".method", "operation.name"))]
    names = [str(one).replace("/", ".").rpartition(".")[2] for one in given or [title[0], *methods]]
    return next((name for name in names if plain_name(name) in _OPERATIONS), names[0])


def _has_error(span: Mapping[str, Any], attributes: Mapping[str, Any]) -> bool:
    """Whether a span ended in an error.

    In Zipkin, the `error` tag holds the error message, and it signals an error even if it is empty.
    """
    status = span.get("status")
    codes = [*status.values()] if isinstance(status, Mapping) else [status]
    codes.append(attributes.get("otel.status_code"))
    if _FAILED & {str(code).upper() for code in codes} or attributes.get("error.type"):
        return True
    return str(attributes.get("error")).lower() not in ("false", "none")


def _times(span: Mapping[str, Any]) -> dict[str, Any]:
    if "starttimeunixnano" in span:
        return {"startns": span["starttimeunixnano"], "endns": span.get("endtimeunixnano")}
    begin = span.get("starttime", span.get("timestamp"))
    if isinstance(begin, str):  # OpenTelemetry's console exporter prints dates
        return {"start": begin, "end": span.get("endtime")}
    return {"startus": begin, "durationus": span.get("duration")}


def _bare(value: Any) -> Any:
    """Unwrap an OTLP value such as `{"intValue": "5"}`."""
    if not isinstance(value, Mapping):
        return value
    inner: Any = next(iter(value.values()), None)
    if "arrayValue" in value:
        return [_bare(one) for one in inner.get("values", ())]
    return int(inner) if "intValue" in value else inner
