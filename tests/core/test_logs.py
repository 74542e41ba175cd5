"""Server logs, timestamped by each server's own clock."""

import pytest

from clusterlab import Cluster, Log, Network
from clusterlab.core.errors import ScenarioError
from clusterlab.protocols.load_balancing import Users, behind_balancer
from clusterlab.protocols.monitoring.collector import Collector


def shop(seed: int = 0, **options: object) -> Cluster:
    nodes = behind_balancer(servers=3, service_ms=(20, 60), balancer={"health_check_ms": 500})
    network = Network(delay_ms=(10, 20), duplicate=0.1)
    cluster = Cluster(nodes, engine="sim", seed=seed, network=network, **options)
    cluster.skew("n2", -300, rate=1.01)
    cluster.add_client(Users("users", to=("lb",), requests_per_s=20))
    cluster.run(2_000)
    cluster.kill("n1")
    cluster.run(500)
    return cluster


def test_a_collector_merges_all_lines_in_causal_order() -> None:
    for seed in range(3):
        trace = shop(seed).trace
        by_clock = Log.of(trace)
        assert trace.fault_counts()["message duplicated"]
        merged = by_clock.merged_by(Collector)
        assert not merged.held_back
        assert set(merged) == set(by_clock)
        for log, is_in_order in ((by_clock, False), (merged, True)):
            sent, last = set(), dict.fromkeys(trace.meta["servers"], 0)
            right = True
            for line in log:
                right &= line.received is None or line.received in sent
                right &= line.number == last[line.node] + 1
                sent.add(line.sent)
                last[line.node] = line.number
            assert right is is_in_order


def test_each_server_uses_its_own_clock_and_users_have_no_log() -> None:
    cluster = shop()
    log = Log.of(cluster.trace)
    assert {line.node for line in log} == {"lb", "n1", "n2", "n3"}
    asked = {event.seq: event.at_ms for event in cluster.trace.of("send", node="n2")}
    for line in log.grep(" n2 .*sends Done"):
        true_ms = asked[line.sent]  # type: ignore[index]
        assert line.clock_ms == int(true_ms - 300 + 0.01 * true_ms)


def test_a_log_is_counted_and_searched() -> None:
    log = Log.of(shop().trace)
    counts = log.counts()
    assert counts.rows["starts"] == dict.fromkeys(("lb", "n1", "n2", "n3"), 1)
    assert counts.rows["sends Work"]["lb"] == len(log.grep("lb .*sends Work"))
    assert "more lines" in repr(log)
    assert repr(log.grep("no such line")) == "no lines"


def test_short_traces_and_invalid_patterns_are_rejected() -> None:
    with pytest.raises(ScenarioError, match="without record=False"):
        Log.of(shop(record=False).trace)
    with pytest.raises(ScenarioError, match="not a valid regular expression"):
        Log.of(shop().trace).grep("(")


def test_the_log_reports_how_many_lines_are_held_back() -> None:
    class Undecided(Collector):
        def is_ready(self, line):  # type: ignore[no-untyped-def]
            return None

    log = Log.of(shop().trace)
    assert f"{len(log):,} lines are still waiting" in repr(log.merged_by(Undecided).grep("Work 7"))
