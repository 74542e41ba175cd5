"""`clusterlab run --engine live` and the doctor, on a real Ray."""

import json

import pytest

from clusterlab import cli
from clusterlab.cli import system_checks as doctor

pytestmark = pytest.mark.ray


def test_the_doctor_says_why_a_live_cluster_does_not_start(monkeypatch):
    monkeypatch.setattr("clusterlab.live.LiveCluster", broken)
    found = doctor.try_live()
    assert (found.status, found.fix) == (
        "fail",
        'OSError: read-only file system. Until that is fixed, use engine="sim".',
    )


def broken(*_: object, **__: object) -> None:
    raise OSError("read-only file system")


@pytest.mark.long
def test_a_live_run_passes_all_checks(capsys, tmp_path):
    page = tmp_path / "run.html"
    arguments = ["run", "raft-honest-fsync", "--engine", "live", "--json", "--html", str(page)]
    code = cli.main(arguments)
    outcome = json.loads(capsys.readouterr().out)
    assert (outcome["passed"], code) == (True, 0), outcome["checks"]
    assert outcome["engine"] == "live"
    assert outcome["faults"]["kill"] > 0
    assert outcome["operations"]["ok"] > 3
    assert page.stat().st_size > 10_000
