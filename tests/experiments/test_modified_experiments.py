"""An experiment's checks fail if its bug is fixed, or if its fix is removed."""

from typing import Any

import pytest

from clusterlab.core.node import Node
from clusterlab.core.quorum import Flexible
from clusterlab.course.planted_bugs.paxos import PrefersItsOwnValue
from clusterlab.experiments import Experiment
from clusterlab.experiments.base import Comparison
from clusterlab.experiments.load_balancing.balancing import Sinkhole
from clusterlab.experiments.load_balancing.health import HealthChecksEjectAll
from clusterlab.experiments.load_balancing.overload import GoodputCollapse, MetastableRetries
from clusterlab.experiments.load_balancing.sessions import ClusteringOrBalancing
from clusterlab.experiments.paxos.duel import DRAWN, EQUAL, PaxosDistinguished, PaxosDuel, servers
from clusterlab.experiments.paxos.flexible_quorums import SIX, FlexibleQuorums
from clusterlab.experiments.paxos.holes import MultiPaxosHoles
from clusterlab.experiments.paxos.single_decree import (
    PaxosByHand,
    PaxosNoPhase1,
    shortest_disagreement,
)
from clusterlab.experiments.raft.elections import (
    RaftDisruptiveServer,
    RaftDisruptiveServerFixed,
    RaftRandomTimeouts,
    RaftSplitVote,
)
from clusterlab.experiments.raft.figure_8 import RaftFigure8, RaftFigure8Counting
from clusterlab.experiments.raft.membership import RaftMembershipSafe, RaftMembershipUnsafe
from clusterlab.experiments.raft.reads import RaftLeaseSkew, RaftReadIndex, RaftStaleRead
from clusterlab.experiments.split_brain.disk import (
    SplitBrainFencing,
    SplitBrainReservation,
    SplitBrainStonith,
)
from clusterlab.experiments.split_brain.pair import SplitBrainWitness
from clusterlab.protocols.failover import DiskManager, Managed, PowerSwitch
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.paxos import Paxos, Proposer
from clusterlab.protocols.primary_backup import PrimaryBackup
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.raft.prevote import PreVote
from clusterlab.protocols.raft.reads import ReadIndex
from clusterlab.protocols.shared_storage import Storage


class IgnoresReports(MultiPaxos):
    def pick_command(self, slot: int, reports: Any) -> Any:
        return super().pick_command(slot, [])


def careless(_: MultiPaxosHoles) -> list[Node]:
    return [IgnoresReports(**node.configuration()) for node in MultiPaxosHoles().nodes()]


def duel_with_random_backoff(_: PaxosDuel) -> list[Node]:
    waits: dict[str, Any] = {"retry_ms": (100, 900)}
    return [*servers(EQUAL, **waits), *servers(DRAWN, **waits)]


def without_leases(_: RaftLeaseSkew) -> list[Node]:
    return list(ReadIndex.group(5, election_timeout_ms=(400, 800), heartbeat_ms=100))


def runs(series: type[Comparison], *places: int) -> tuple[type[Comparison], dict[str, Any]]:
    """A comparison, with these of its parts in place of all."""
    return series, {"parts": lambda self: [series.parts(self)[place] for place in places]}


HARM = {"no acknowledged write is lost", "no record is corrupted"}
CHANGED: list[tuple[type[Experiment], dict[str, Any], set[str]]] = [
    # The experiment, what is changed in it, and checks that fail then.
    (RaftFigure8, {"raft": RaftFigure8Counting.raft}, {"n1 does not commit the entry"}),
    (RaftFigure8Counting, {"raft": Raft}, {"the acknowledged write is lost"}),
    (RaftSplitVote, {"timeout_ms": (300, 600)}, {"the vote is split repeatedly"}),
    (RaftRandomTimeouts, {"timeout_ms": (300, 300)}, {"a leader is elected within a few timeouts"}),
    (RaftDisruptiveServerFixed, {"raft": Raft}, {"the leader doesn't change"}),
    (RaftDisruptiveServer, {"raft": PreVote}, {"leaders are deposed repeatedly"}),
    (RaftMembershipUnsafe, {"raft": RaftMembershipSafe.raft}, {"both leaders acknowledge a write"}),
    (RaftMembershipSafe, {"raft": RaftMembershipUnsafe.raft}, {"the run completed"}),
    (RaftStaleRead, {"raft": ReadIndex}, {"the old leader returns a stale value"}),
    (RaftReadIndex, {"raft": Raft}, {"reads don't go through the log"}),
    (
        RaftLeaseSkew,
        {"nodes": without_leases},
        {
            "a leader with a lease serves reads locally",
            "with a slow clock, the history is not linearizable",
        },
    ),
    (PaxosByHand, {"proposer": PrefersItsOwnValue}, {"p2 adopts p1's value"}),
    (PaxosNoPhase1, {"proposer": Proposer}, {"the proposers report different values"}),
    (PaxosDuel, {"nodes": duel_with_random_backoff}, {"equal retry delays cause a livelock"}),
    (
        PaxosDistinguished,
        {"nodes": lambda _: list(Paxos.group(3, retry_ms=(100, 900)))},
        {"only n3's successor proposes"},
    ),
    (MultiPaxosHoles, {"nodes": careless}, {"the new leader fills the gap with a no-op"}),
    (
        FlexibleQuorums,
        {"quorums": lambda _: Flexible.of_sizes(SIX, phase_1=4, phase_2=4)},
        {"two of six replicas can keep writing", "four of six replicas can't elect a leader"},
    ),
    (
        SplitBrainWitness,
        {"nodes": lambda _: [*PrimaryBackup.pair()], "sides": lambda _: (["n1"], ["n2"])},
        {"no acknowledged write is lost", "history linearizable"},
    ),
    (SplitBrainReservation, {"storage": Storage}, HARM),
    (SplitBrainFencing, {"storage": Storage}, HARM),
    (
        SplitBrainStonith,
        {"nodes": lambda _: Managed.with_disk(DiskManager("m"), PowerSwitch("pdu"))},
        {"the old primary is off before the new one starts", "no record is corrupted"},
    ),
    (*runs(MetastableRetries, 0, 0), {"without a retry budget, the service stays down"}),
    (*runs(GoodputCollapse, 0, 1, 0), {"with FIFO, goodput collapses"}),
    (*runs(HealthChecksEjectAll, 1, 1, 2), {"with deep checks, the whole service goes down"}),
    (*runs(Sinkhole, 1, 1), {"the broken server attracts most of the traffic"}),
    (
        *runs(ClusteringOrBalancing, 0, 0),
        {"the cluster keeps every session", "replication costs extra messages"},
    ),
]


@pytest.mark.long
@pytest.mark.parametrize(("experiment", "changes", "fails"), CHANGED)
def test_a_modified_experiment_fails_its_checks(
    experiment: type[Experiment], changes: dict[str, Any], fails: set[str]
) -> None:
    changed = type("Changed", (experiment,), changes)
    failed = {check.name for check in changed().run(seed=1).failures()}
    assert failed == fails if issubclass(experiment, Comparison) else failed >= fails


def test_the_shortest_run_without_phase_1_is_found() -> None:
    events, output = shortest_disagreement()
    assert events == 10  # two requests, two acceptances of each, and the learners
    assert "p1 learned 'blue', but p2 learned 'green'" in output
