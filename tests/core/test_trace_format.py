"""Loading traces that were saved in other versions of the format."""

import json

import pytest

from clusterlab import Message
from clusterlab.core import trace_format
from clusterlab.core.errors import TraceError
from clusterlab.core.trace import Trace
from clusterlab.core.trace_format import FORMAT_VERSION, UPGRADES, Upgrade


class VersionedPut(Message):
    """A file without origins gets the newest class of a name, so no other test may use this one."""

    key: str
    value: int


def saved_lines(*, has_origins=True):
    trace = Trace(engine="sim")
    trace.append(5, "n1", "deliver", {"src": "n2", "msg": VersionedPut("x", 1)})
    trace.has_origins = has_origins
    return list(trace.lines())


def renaming(old, new):
    def rename(record):
        data = {new if key == old else key: value for key, value in record["data"].items()}
        return {**record, "data": data}

    return Upgrade(lambda header: {**header, "meta": {**header["meta"], new: True}}, rename)


def add_version(monkeypatch, upgrade):
    monkeypatch.setitem(UPGRADES, trace_format.FORMAT_VERSION, upgrade)
    monkeypatch.setattr(trace_format, "FORMAT_VERSION", trace_format.FORMAT_VERSION + 1)


def test_every_old_version_has_an_upgrade():
    assert sorted(UPGRADES) == list(range(FORMAT_VERSION))


@pytest.mark.parametrize("has_origins", [True, False])
def test_upgrades_are_applied_in_order_from_the_version_of_the_file(monkeypatch, has_origins):
    oldest = saved_lines(has_origins=has_origins)
    add_version(monkeypatch, renaming("msg", "message"))
    middle = saved_lines(has_origins=has_origins)  # it has "msg", but is too new for that upgrade
    add_version(monkeypatch, renaming("message", "body"))

    upgraded = Trace.parse(oldest)
    assert upgraded[0].data == {"src": "n2", "body": VersionedPut("x", 1)}
    assert upgraded.meta == {"engine": "sim", "message": True, "body": True}
    assert Trace.parse(middle)[0].data == {"src": "n2", "msg": VersionedPut("x", 1)}
    assert Trace.parse(middle).meta == {"engine": "sim", "body": True}

    saved_again = list(upgraded.lines())
    assert json.loads(saved_again[0])["clusterlab_trace"] == FORMAT_VERSION + 2
    assert list(Trace.parse(saved_again).lines()) == saved_again


def test_a_file_without_origins_or_choices_is_saved_without_them():
    header, event = '{"clusterlab_trace": 1, "meta": {}}', saved_lines(has_origins=False)[1]
    loaded = Trace.parse([header, event])
    for trace in (loaded, Trace.parse(loaded.lines())):
        assert trace[0].data["msg"] == VersionedPut("x", 1)
        assert (trace.has_origins, trace.choices) == (False, None)


@pytest.mark.parametrize("choices", [3, ["first"], [1.5]])
def test_damaged_choices_are_refused(choices):
    header, event = map(json.loads, saved_lines())
    records = [{**header, "has_choices": True}, {**event, "choices": choices}]
    with pytest.raises(TraceError, match="Line 2 of the trace is not a trace record"):
        Trace.parse(map(json.dumps, records))


@pytest.mark.parametrize(
    ("version", "message"),
    [
        (
            FORMAT_VERSION + 1,
            f"uses format {FORMAT_VERSION + 1}.* up to {FORMAT_VERSION}. Upgrade clusterlab",
        ),
        *((version, "is not a version of the trace format") for version in (0, "1", 1.0, None)),
    ],
)
def test_a_newer_or_invalid_version_is_refused(version, message):
    with pytest.raises(TraceError, match=message):
        Trace.parse([json.dumps({"clusterlab_trace": version, "meta": {}})])
