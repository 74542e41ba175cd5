"""Lab 10's runs end differently without the rule that the text credits.

`test_replication_story.py` has the controls for the slow link and for the session token's puzzle.
"""

from unittest.mock import Mock

import pytest

from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.histories.durability import lost_writes
from clusterlab.protocols.replication import ReadReplicas, SemiSynchronous
from tools.labs.reader import Reader


@pytest.fixture
def lab(monkeypatch):
    monkeypatch.setenv(ENGINE_VARIABLE, "sim")
    lab = Reader("10")
    lab.run_imports()
    lab._names["charts"] = Mock()
    lab.run(lab.source_with("def start("))
    return lab


class WaitsForOne(SemiSynchronous, ReadReplicas):
    pass


@pytest.mark.parametrize(
    ("server", "lag_ms", "page"),
    [(ReadReplicas, 1000, None), (ReadReplicas, 0, 3), (WaitsForOne, 1000, 3)],
)
def test_a_failover_loses_only_edits_that_no_follower_has(lab, server, lag_ms, page):
    lab._names["ReadReplicas"] = server
    code = lab.source_with("lag_ms=1000").replace("lag_ms=1000", f"lag_ms={lag_ms}")
    assert f"Ann reads: {page}" in lab.run(code).printed
    assert len(lost_writes(lab.cluster)) == (0 if page else 3)


@pytest.mark.parametrize(("mode", "stalls"), [("Synchronous", True), ("SemiSynchronous", False)])
def test_a_followers_crash_stalls_only_a_write_that_waits_for_all(lab, mode, stalls):
    lab.run(lab.source_with("watch(sync_store)").replace("start(Synchronous)", f"start({mode})"))
    lab.run(lab.source_with('Kill("n3")'))
    assert (max(op.latency_ms for op in lab.sync_store.history.ok()) > 300) == stalls


def test_a_minimum_of_two_in_sync_replicas_prevents_the_loss(lab):
    table = lab.run(lab.source_with("MIN_IN_SYNC = ").replace("= [1]", "= [1, 2]")).value
    (column,) = (name for name in table.columns if "lost" in name)
    assert [count > 0 for count in table.column(column)] == [True, False]


@pytest.mark.extra
def test_only_the_synchronous_modes_pay_for_the_far_replica(lab):
    code = lab.source_with("FAR_MS = 50")
    near, far = (lab.run(code.replace("= 50", f"= {ms}")).value.rows for ms in (50, 150))
    slower = {mode for mode in near if far[mode]["write (ms)"] > near[mode]["write (ms)"] + 100}
    assert slower == {"Synchronous", "Chain"}
