"""The verdicts that the grader of each release has cached still open, whole."""

import json
from pathlib import Path

import pytest

from clusterlab.classroom.grading.checkers.pool import read_cached

RELEASES = Path(__file__).parent


def test_cached_verdicts_open_and_keep_their_fields():
    paths = sorted(RELEASES.glob("*/**/verdicts/*.json"))
    assert len(paths) > 1
    for path in paths:
        stored, verdict = json.loads(path.read_bytes()), read_cached(path)
        assert (verdict.trace is not None) == bool(stored.get("trace")), path
        written = json.loads(json.dumps(verdict.to_json()))
        for name, value in stored.items():
            with_period = f"{value}." if name in ("sentence", "mistake") else value
            assert written.get(name) in (value, with_period), (path, name)


@pytest.mark.parametrize("text", ["", "[]", "null", '"passed"', '{"passed": false}'])
def test_a_damaged_verdict_counts_as_missing(tmp_path, text):
    (tmp_path / "verdict.json").write_text(text, encoding="utf-8")
    assert read_cached(tmp_path / "verdict.json") is None
