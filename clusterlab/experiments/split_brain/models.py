"""Bounded models of primary-backup pairs, with witnesses, failover managers and shared disks."""

from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.invariants import primary_backup as invariants
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, always, sometimes
from clusterlab.core.node import Node
from clusterlab.core.spec import Put
from clusterlab.experiments.bounded_model import BoundedModel
from clusterlab.protocols.client import Client
from clusterlab.protocols.failover import IsOff, PowerSwitch, Stonith
from clusterlab.protocols.failover import Managed as ManagedServer
from clusterlab.protocols.lease import Leased
from clusterlab.protocols.lock_service import LockService
from clusterlab.protocols.primary_backup import PrimaryBackup, Witness, Witnessed
from clusterlab.protocols.records import Record
from clusterlab.protocols.replicated_log import Controller, Replica
from clusterlab.protocols.shared_storage import (
    DiskPair,
    DiskServer,
    Storage,
    corrupted_positions,
)

OPERATION = Put("x", 1)
WRITE = (("c1", OPERATION),)

ACKED = sometimes(
    "a write is acknowledged",
    lambda state: bool(state.ghost.acked),
    ghost=invariants.ACKNOWLEDGED,
    reads=(),
)
FAILOVER_HAPPENS = sometimes(
    "a second server becomes primary",
    lambda state: len({node for _, node in state.ghost}) > 1,
    ghost=invariants.PROMOTIONS,
    reads=(),
)


def _readable(state: GlobalState) -> PredicateResult:
    for disk in state.having("blocks"):
        if broken := corrupted_positions(disk.blocks):
            return f"the two halves of record {broken[0]} on {disk.id} come from different writes"
    return True


NOTHING_CORRUPTED = always("NothingCorrupted", _readable, reads=("blocks",))
"""Every record on the shared disk is readable."""


class Signs(DiskServer):
    """Writes a record as soon as it becomes primary, so that the model needs no client."""

    def serve(self) -> None:
        self.log += (Record(self.epoch),)
        super().serve()


class SignsTheDisk(Signs, Leased):
    """Writes a record as soon as it acquires the lease."""


class SignsUnasked(Signs, DiskPair):
    """Writes a record as soon as it has mounted the disk, without a lease."""


def lease_holders(storage: type[Storage]) -> list[Node]:
    """Create two servers, a shared disk, and a lock service whose lease lasts one tick."""
    return [*SignsTheDisk.pair(drift=0.0), LockService("lock", lease_ms=50), storage("disk")]


LEASE_BOUNDS = Bounds(
    network="multiset",
    ticks=1,
    tick_ms=50,
    timers={"KeepAliveDue": 1, "LeaseOver": 0, "GraceOver": 0, "DiskSilent": 0},
)


def witnessed(server: type[Witnessed]) -> list[Node]:
    return [*server.pair(witness="w"), Witness("w"), Client("c1", servers=("n1",))]


def managed(manager: type[Stonith]) -> list[Node]:
    return ManagedServer.with_disk(manager("m"), PowerSwitch("pdu"))


def runs_without_power(state: GlobalState) -> bool:
    """Prune states in which a server is running although its power is off."""
    return any(node in state.up for node in state["pdu"].off)


def in_epoch_1(size: int, replica: type[Replica], controller: type[Controller]) -> list[Node]:
    """Create replicas in epoch 1, their manager, and a client of n1.

    Each replica has one record, and n1 is the leader.
    """
    members = tuple(f"n{number}" for number in range(1, size + 1))
    replicas = [replica(name, members=members) for name in members]
    manager = controller("m", members=members)
    manager.epoch, manager.leader = 1, "n1"
    for node in replicas:
        node.epoch, node.log, node.counts = 1, (Record(1),), 1
    return [*replicas, manager, Client("c1", servers=("n1",))]


def replaced_too_early(state: GlobalState) -> bool:
    """Prune states in which the leader is replaced before a write is acknowledged."""
    client = state["c1"]
    return state["m"].epoch > 1 and (client.reserved == 0 or client.operation is not None)


NO_CLIENT_TIMERS = dict.fromkeys(("AnswerOverdue", "TryAgain", "GiveUp"), 0)


def epochs_up_to(epoch: int, records: int) -> Any:
    """Return a bound that caps the epoch number at `epoch` and the log length at `records`."""

    def bound(node: NodeView) -> bool:
        return bool(getattr(node, "epoch", 0) <= epoch and len(getattr(node, "log", ())) <= records)

    return bound


# --- models for the experiments ------------------------------------------------------------------


def pair_alone() -> BoundedModel:
    return BoundedModel(
        "A primary, and a backup that may wrongly suspect that the primary has crashed",
        PrimaryBackup,
        lambda server: Model(
            server.pair(),
            properties=invariants.ONE_PRIMARY,
            bounds=Bounds(
                network="multiset",
                timers={"PartnerSilent": 2, "ReplicateDue": 0},
                constraint=epochs_up_to(2, 2),
            ),
        ),
        breaks=invariants.ONE_PRIMARY.name,
    )


def pair_with_a_witness() -> BoundedModel:
    return BoundedModel(
        "A primary, a backup, a witness and one write, with any possible partition",
        Witnessed,
        lambda kind: Model(
            witnessed(kind),
            properties=(invariants.ACKED_IS_KEPT, ACKED),
            invoke=WRITE,
            bounds=Bounds(
                network="multiset",
                partitions=1,
                timers={"PartnerSilent": 1, "ReplicateDue": 0, **NO_CLIENT_TIMERS},
                constraint=epochs_up_to(2, 3),
            ),
        ),
    )


def replicated_log() -> BoundedModel:
    return BoundedModel(
        "Three replicas, a controller and one write; the leader can be replaced",
        Replica,
        lambda server: Model(
            in_epoch_1(3, server, Controller),
            properties=(invariants.ACKED_IS_KEPT, ACKED),
            invoke=WRITE,
            bounds=Bounds(
                network="multiset",
                timers={"LeaderSilent": 1, "OrderDue": 0, "FetchDue": 0, **NO_CLIENT_TIMERS},
                constraint=epochs_up_to(2, 4),
                prune=replaced_too_early,
                depth_max=18,
            ),
        ),
    )


def shared_disk(storage: type[Storage], breaks: str | None = None) -> BoundedModel:

    def make(disk: type[Storage]) -> list[Node]:
        return [*SignsUnasked.pair(), disk("disk")]

    return BoundedModel(
        "Two servers share a disk; each may suspect the other, take over and write a record",
        storage,
        lambda kind: Model(
            make(kind),
            properties=(NOTHING_CORRUPTED, FAILOVER_HAPPENS),
            bounds=Bounds(
                network="multiset",
                timers={"Silence": 2, "HeartbeatDue": 0, "DiskSilent": 0},
                constraint=epochs_up_to(2, 2),
            ),
        ),
        breaks=breaks,
    )


def lease_and_disk(storage: type[Storage], breaks: str | None = None) -> BoundedModel:
    return BoundedModel(
        "Two servers, a disk, and a lock with a one-tick lease; any message can be delayed",
        storage,
        lambda kind: Model(
            lease_holders(kind),
            properties=(NOTHING_CORRUPTED, FAILOVER_HAPPENS),
            bounds=LEASE_BOUNDS,
        ),
        breaks=breaks,
    )


def power_switch() -> BoundedModel:
    return BoundedModel(
        "Two servers, a shared disk, a power switch, and a manager that may suspect the primary",
        Stonith,
        lambda kind: Model(
            managed(kind),
            properties=(invariants.ONE_PRIMARY, FAILOVER_HAPPENS),
            invoke=(("pdu", IsOff("n1")),),
            faults=Faults(failures="crash-stop", crashable=("n1",)),
            bounds=Bounds(
                network="multiset",
                crashes=1,
                timers={"PrimarySilent": 1, "OrdersDue": 0, "DiskSilent": 0},
                prune=runs_without_power,
            ),
        ),
    )
