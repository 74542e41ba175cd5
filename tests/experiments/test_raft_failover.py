"""The raft-failover experiment detects buggy Raft implementations."""

from clusterlab.core.node import NodeId
from clusterlab.experiments.raft.failover import RaftFailover
from clusterlab.protocols.raft import AppendEntries, Raft
from clusterlab.sim.simulation import world_of


class Breaking(Raft):
    """A Raft server that raises an error when it hears of a committed entry."""

    def on_append_entries(self, src: NodeId, m: AppendEntries) -> None:
        if m.leader_commit > 3:
            raise RuntimeError("disk full")
        super().on_append_entries(src, m)


def test_a_handler_that_raises_is_a_failed_check_with_an_explanation():
    outcome = RaftFailover(Breaking).run(seed=1)
    (check,) = outcome.failures()
    assert check.name == "the run completed"
    assert "raised RuntimeError (disk full) while handling AppendEntries" in check.explanation
    assert "on_append_entries, line" in check.explanation
    assert outcome.trace.of("error")


def test_no_write_is_a_failed_check_not_a_pass():
    class Idle(RaftFailover):
        def script(self, cluster, context):
            cluster.run_until_leader()

    names = {check.name for check in Idle().run().failures()}
    assert "no acknowledged write lost" in names
    assert "the cluster recovers after the faults" in names


def test_a_lost_write_is_found():
    class Losing(RaftFailover):
        def checks(self, cluster):
            leader = cluster.run_until_leader()
            host = world_of(cluster).hosts[leader]
            host.node.log = tuple(e for e in host.node.log if e.command is None)
            return super().checks(cluster)

    failed = {check.name: check.explanation for check in Losing().run().failures()}
    assert "were lost" in failed["no acknowledged write lost"]
    assert "committed logs agree" in failed
