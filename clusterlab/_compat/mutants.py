"""The planted bugs of each module, which earlier releases offered as its `MUTANTS`."""

from importlib import import_module

from clusterlab.course.planted_bugs.registry import PLANTED, PlantedBug


def _planted_in(name: str) -> tuple[PlantedBug, ...]:
    module = import_module(f"clusterlab.course.planted_bugs.{name}")
    return tuple(bug for bug in PLANTED if bug.broken.__module__ == module.__name__)


MULTI_PAXOS = _planted_in("multi_paxos")
PAXOS = _planted_in("paxos")
PRIMARY_BACKUP = _planted_in("primary_backup")
RAFT_ELECTION = _planted_in("raft_election")
RAFT_MEMBERSHIP = _planted_in("raft_membership")
RAFT_READS = _planted_in("raft_reads")
RAFT_REPLICATION = _planted_in("raft_replication")
RAFT_SNAPSHOTS = _planted_in("raft_snapshots")
SERVICES = _planted_in("services")
