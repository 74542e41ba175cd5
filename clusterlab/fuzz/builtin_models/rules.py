"""Adds the invariants that follow from a model's classes, for `clusterlab check`.

They read the fields of the built-in classes, so only those classes and their subclasses get them.
Graded exercises use the targets' models as they are, which keeps grades the same in every release.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from clusterlab.check.invariants import (
    byzantine,
    crdt,
    evidence,
    paxos_history,
    primary_backup,
    quorums,
    raft,
    raft_configurations,
    raft_membership,
    reads,
    storage,
    transactions,
)
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import Property, UnlessServing
from clusterlab.core.faults import Pause
from clusterlab.core.node import Node, NodeId
from clusterlab.core.spec import Get
from clusterlab.fuzz.builtin_models import long_runs, promises, unlucky_runs
from clusterlab.fuzz.builtin_models.byzantine import LIES_ARE_REJECTED
from clusterlab.fuzz.builtin_models.raft import (
    CLOCK_RATIO_MAX,
    ELECTION_RESTRICTION,
    TRANSFER_SUCCEEDS,
)
from clusterlab.fuzz.builtin_models.workloads import ANSWERED
from clusterlab.protocols import replicated_log
from clusterlab.protocols.byzantine import PBFT
from clusterlab.protocols.caching import CacheAside
from clusterlab.protocols.convergent import ConvergentStore
from clusterlab.protocols.crdt.replica import Replica
from clusterlab.protocols.dynamo import QuorumStore
from clusterlab.protocols.dynamo.contexts import ContextStore
from clusterlab.protocols.dynamo.tombstones import DeletingStore
from clusterlab.protocols.election.lease import LeaseCandidate
from clusterlab.protocols.lock_service import LockClient
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.paxos import Acceptor, Learner, Proposer
from clusterlab.protocols.primary_backup import Witnessed
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.raft.configuration import Configurable
from clusterlab.protocols.raft.reads import LeaseReads, ReadIndex
from clusterlab.protocols.raft.snapshots import Snapshots
from clusterlab.protocols.raft.transfer import LeadershipTransfer
from clusterlab.protocols.replication.store import Store
from clusterlab.protocols.sharding.server import SlotServer
from clusterlab.protocols.transactions import Orchestrator, ReadCommittedStore, ShardCoordinator
from clusterlab.protocols.two_phase_commit import Coordinator


def _track_writes(ghost: Any, node: NodeId, name: str, data: Any) -> Any:
    is_read = name == "invoke" and isinstance(data, Get)
    return ghost if is_read else primary_backup.ACKNOWLEDGED.fold(ghost, node, name, data)


ACKNOWLEDGED_WRITES = replace(primary_backup.ACKNOWLEDGED, fold=_track_writes)
"""A subclass may keep its reads out of the log. Linearizability still judges their results."""

ANSWERED_UNLESS_SERVING = UnlessServing(**vars(ANSWERED))
"""A subclass may be too slow to finish the clients' workloads before the deadline."""


def with_all_rules(model: Model) -> Model:
    """Return the model with every invariant and every assumption that applies to its servers."""
    servers = model.servers()
    faults = _with_clock_bound(servers[0], model.faults)
    rules = (*_general_rules(servers, model), *_rules_for_intact_disks(servers, faults))
    by_name = {prop.name: prop for prop in (*model.properties, *rules)}
    if isinstance(servers[0], Raft) and _has_flexible_quorums(servers[0]):
        by_name.pop(raft.QUORUM_LOG_INV.name, None)  # LeaderCompleteness still checks the result
    return replace(model, properties=tuple(by_name.values()), faults=faults)


def _with_clock_bound(server: Node, faults: Faults) -> Faults:
    """Limit the clocks if the server uses leases, which a subclass may turn on by itself."""
    if faults.clock_ratio is None:
        if isinstance(server, LeaseReads) and server.clock_rate_bound < CLOCK_RATIO_MAX:
            return replace(faults, clock_ratio=server.clock_rate_bound)
        if isinstance(server, MultiPaxos) and server.lease_ms is not None:
            return replace(faults, clock_ratio=server.clock_ratio)
    return faults


def _progress_rules(server: Node) -> Iterator[Property]:
    yield ANSWERED_UNLESS_SERVING
    if isinstance(server, LeadershipTransfer):
        yield TRANSFER_SUCCEEDS


def _general_rules(servers: Sequence[Node], model: Model) -> Iterator[Property]:
    server = servers[0]
    yield from (rule for role, rule in long_runs.RULES if any(isinstance(n, role) for n in servers))
    if ANSWERED in model.properties:
        yield from _progress_rules(server)
    if isinstance(server, Store) and model.spec:
        yield reads.PRIMARY_CONFIRMS_READS
    if isinstance(server, ConvergentStore):
        yield from (crdt.MERGE_ASSOCIATIVE, reads.READ_RETURNS_STORED)
    if isinstance(server, Replica) and crdt.HAS_MERGE.is_met_by_node(server):
        yield from crdt.LAWS
        if not server.send_deltas:
            yield crdt.STRONG_CONVERGENCE
    if isinstance(server, Coordinator):
        yield transactions.COMMIT_IS_PREPARED
    if isinstance(server, Coordinator | Orchestrator):
        yield from (transactions.OUTCOME_IS_TRUE, transactions.NO_OVERBOOKING)
    if any(isinstance(node, PBFT) for node in servers):
        yield from (byzantine.COMMITTED_IS_PREPARED, byzantine.NEW_VIEW_KEEPS_PREPARED)
        yield LIES_ARE_REJECTED
    if isinstance(server, LockClient):
        yield unlucky_runs.LEASE_STARTS_AT_REQUEST
    if isinstance(server, ShardCoordinator):
        yield unlucky_runs.READS_ARE_LOCKED
    if isinstance(server, LeaseCandidate):
        yield unlucky_runs.TERM_STARTS_AT_REQUEST
    if isinstance(server, ReadCommittedStore) and server.level.endswith("serializable"):
        yield unlucky_runs.NO_PHANTOMS
    if storage.READS_ARE_FRESH in model.properties and isinstance(server, CacheAside):
        yield unlucky_runs.LATE_FILL_IS_REFUSED
    if primary_backup.ACKED_IS_KEPT in model.properties and model.spec:
        yield replace(primary_backup.ACKED_IS_KEPT, ghost=ACKNOWLEDGED_WRITES)
        yield unlucky_runs.OLD_ACKS_DO_NOT_COUNT
    if isinstance(server, QuorumStore) and model.spec and not isinstance(server, DeletingStore):
        yield unlucky_runs.READS_NEVER_GO_BACK


def _rules_for_intact_disks(servers: Sequence[Node], faults: Faults) -> Iterator[Property]:
    server = servers[0]
    if faults.corrupted_disks or faults.restarts in ("lose", "either"):
        return
    if all(isinstance(node, Acceptor | Learner) for node in servers):
        yield from (paxos_history.PROPOSAL_IS_SAFE, paxos_history.REPORTED_VALUE_IS_ADOPTED)
        yield from (promises.VOTE_IS_A_PROMISE, unlucky_runs.HIGHEST_BALLOT_WINS)
        if not any(map(_has_flexible_quorums, servers)):
            yield from paxos_history.FOR_MAJORITIES
    elif isinstance(server, Raft) and server.members == tuple(node.id for node in servers):
        yield from _raft_rules(server, faults)
    elif isinstance(server, MultiPaxos):
        yield from (evidence.REPLIES_WERE_SENT, evidence.SLOT_PROPOSAL_IS_SAFE)
        yield unlucky_runs.REQUESTS_APPLY_ONCE
        if server.lease_ms is not None:
            yield from (promises.PAXOS_LEASE_IS_RESPECTED, promises.READ_SEES_EARLIER_BALLOTS)
    elif isinstance(server, replicated_log.Replica):
        yield from (
            evidence.FETCHED_IS_STORED,
            evidence.COMMITS_OWN_EPOCH,
            unlucky_runs.NEWEST_LOG_LEADS,
        )
    elif isinstance(server, SlotServer):
        yield evidence.RETRY_RUNS_ONCE
    elif isinstance(server, Witnessed):
        yield from (evidence.CONFIRMED_IS_STORED, promises.SUCCESSOR_HAS_ALL_WRITES)
    elif isinstance(server, Store) and not any(isinstance(node, Raft) for node in servers):
        yield evidence.CONFIRMED_IS_STORED
    elif isinstance(server, QuorumStore) and not isinstance(server, ContextStore | DeletingStore):
        yield from (reads.STORED_WAS_WRITTEN, promises.REPLICA_KEEPS_WRITES)
        if not server.sloppy and server.r + server.w > server.n:
            yield reads.READ_SEES_ACKNOWLEDGED
            if type(server).replies_needed is QuorumStore.replies_needed:
                yield quorums.ACKED_IN_EVERY_READ_QUORUM


def _has_flexible_quorums(node: Node) -> bool:
    """Whether a node may elect a leader with more than a majority, and so commit with less."""
    if isinstance(node, Raft):
        counting = (node.on_vote_reply, node.count_votes, node.is_quorum)
        return not all(method.__module__.startswith("clusterlab.") for method in counting)
    if not isinstance(node, Proposer):
        return False
    has_own_rule = type(node).has_phase_1_quorum is not Proposer.has_phase_1_quorum
    return has_own_rule or node.quorums is not None


def _raft_rules(server: Raft, faults: Faults) -> Iterator[Property]:
    yield from (evidence.MATCH_INDEX_IS_TRUE, evidence.VOTES_WERE_CAST, ELECTION_RESTRICTION)
    yield from (unlucky_runs.ACKNOWLEDGED_ENTRIES_STAY, unlucky_runs.REQUESTS_APPLY_ONCE)
    if not isinstance(server, Snapshots):
        yield raft.ELECTION_SAFETY_INV
    if isinstance(server, Configurable):
        yield raft_membership.USES_LATEST_CONFIGURATION
        yield from (raft_configurations.CHANGE_IS_SAFE, unlucky_runs.SWAP_IS_SAFE)
        yield raft_configurations.CONFIGURATION_FOLLOWS_LOG
    if isinstance(server, ReadIndex):
        yield reads.READ_SEES_EARLIER_TERMS
        if not isinstance(server, LeaseReads):
            yield reads.READ_IS_CONFIRMED
        elif faults.clock_ratio is not None:
            yield promises.RAFT_LEASE_IS_RESPECTED
            if not faults.allows(Pause):
                yield from (raft_membership.LEASE_IS_EXCLUSIVE, raft_membership.LEASE_IS_PROMISED)
