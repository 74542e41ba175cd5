"""Designs that were written without sight of the challenges' checks get the right verdicts."""

import pytest

from clusterlab import interview
from tests.interviews.blind_designs import BAD, SENSIBLE

pytestmark = pytest.mark.extra(release_only=True)
REASONS = {
    "short-links": ("staleness_ms", "staleness_ms", "lost_writes"),
    "region-loss": ("stale_reads", "stale_reads", "availability"),
    "noisy-neighbor": ("availability", "availability", "availability"),
    "tickets": ("invalid_results", "invalid_results", "invalid_results"),
    "payments": ("invalid_results", "lost_writes", "invalid_results"),
    "news-feed": ("p99_ms", "lost_writes", "lost_writes"),
}
"""The requirement that each bad design must fail, in order."""


@pytest.fixture(autouse=True)
def own_progress(tmp_path, monkeypatch):
    monkeypatch.setenv("CLUSTERLAB_PROGRESS", str(tmp_path / "progress.jsonl"))


@pytest.mark.parametrize(("name", "label"), [(n, each) for n in SENSIBLE for each in SENSIBLE[n]])
def test_a_sensible_design_passes(name, label):
    verdict = interview.challenge(name).check(SENSIBLE[name][label])
    assert verdict.ok, verdict


@pytest.mark.parametrize(
    ("name", "label", "reason"),
    [(name, *case) for name in BAD for case in zip(BAD[name], REASONS[name], strict=True)],
)
def test_a_bad_design_fails_for_its_reason(name, label, reason):
    design, why = BAD[name][label]
    assert reason in interview.challenge(name).check(design).unmet, why
