"""Planted bugs B1 to B8 and B13: fencing, locks, failover, view changes and merging."""

from dataclasses import replace
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.invariants.clients import BOTH_OPERATIONS_ANSWERED, linearizable
from clusterlab.check.invariants.primary_backup import (
    ACKED_IS_KEPT,
    ACKNOWLEDGED,
    FENCING,
    GRANTS_GROW,
    LEASES_DISJOINT,
    ONE_PRIMARY,
)
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, always, sometimes
from clusterlab.core.node import Node, NodeId
from clusterlab.core.spec import Put, Read, Register, Write
from clusterlab.experiments.split_brain.models import (
    ACKED,
    FAILOVER_HAPPENS,
    LEASE_BOUNDS,
    NO_CLIENT_TIMERS,
    in_epoch_1,
    lease_holders,
    pair_with_a_witness,
    power_switch,
    replicated_log,
)
from clusterlab.protocols.active_active import ActiveActive, AddItem, Basket
from clusterlab.protocols.client import Client, Reply, Request
from clusterlab.protocols.failover import Stonith
from clusterlab.protocols.lease import Leased
from clusterlab.protocols.lock_service import LockService
from clusterlab.protocols.primary_backup import Witnessed
from clusterlab.protocols.records import PRIMARY
from clusterlab.protocols.replicated_log import Controller, Replica
from clusterlab.protocols.shared_storage import FencedStorage
from clusterlab.protocols.view_service import ViewServer, ViewService
from tests.course.planted_bugs.registry import bug, checked_bug
from tests.course.planted_bugs.searches import by_model

TWO_GRANTS = sometimes(
    "the lock is granted again",
    lambda state: len(state.ghost) > 1,
    ghost=GRANTS_GROW.ghost,
    reads=(),
)


def with_lock_service(service: type[LockService]) -> list[Node]:
    """Like `lease_holders`, but with this lock service and a disk that checks fencing tokens."""
    return [*Leased.pair(drift=0.0), service("lock", lease_ms=50), FencedStorage("disk")]


def two_replicas(server: type[Replica]) -> list[Node]:
    return in_epoch_1(2, server, Controller)


def three_replicas(controller: type[Controller]) -> list[Node]:
    return in_epoch_1(3, Replica, controller)


@checked_bug(
    "B1",
    "Kleppmann 2016; client-go leaderelection.go",
    FENCING,
    lease_holders,
    (FAILOVER_HAPPENS,),
    bounds=LEASE_BOUNDS,
)
class ChecksNoToken(FencedStorage):
    """Accepts every write without checking its fencing token."""

    def accepts_token(self, src: NodeId, token: int) -> bool:
        return True


@checked_bug(
    "B2",
    "Kleppmann 2016",
    GRANTS_GROW,
    with_lock_service,
    (LEASES_DISJOINT, TWO_GRANTS),
    bounds=LEASE_BOUNDS,
)
class NumbersProcesses(LockService):
    """Issues one fencing token per process instead of one per grant."""

    def next_token(self, src: NodeId) -> int:
        return int(src.removeprefix("n"))


def _primary_crash(server: type[Witnessed]) -> Model:
    model = pair_with_a_witness().model_for(server)
    timers = {"PartnerSilent": 2, "ReplicateDue": 0, **NO_CLIENT_TIMERS}
    return replace(
        model,
        faults=Faults(failures="crash-stop", crashable=("n1",)),
        bounds=replace(model.bounds, partitions=0, crashes=1, timers=timers),
    )


@bug("B3", "Redis Cluster specification; MongoDB w:1", ACKED_IS_KEPT, by_model(_primary_crash))
class AcknowledgesAtOnce(Witnessed):
    """Acknowledges a write before it is replicated."""

    def committable_length(self) -> int:
        return len(self.log)


@bug(
    "B4",
    "GitHub 2018, October 21 post-incident analysis",
    ONE_PRIMARY,
    by_model(power_switch().model_for),
)
class PromotesAtOnce(Stonith):
    """Promotes the backup while the old primary may still accept writes."""

    def fail_over(self) -> None:
        self.promote(self.successor())


def _follower_restart(replica: type[Replica]) -> Model:
    model = replicated_log().model_for(replica)
    timers = {"LeaderSilent": 1, "OrderDue": 1, "FetchDue": 0, **NO_CLIENT_TIMERS}
    return replace(
        model,
        nodes=tuple(two_replicas(replica)),
        faults=Faults(crashable=("n2",)),
        bounds=replace(model.bounds, crashes=1, timers=timers, depth_max=None),
    )


def _with_controller(controller: type[Controller]) -> Model:
    return replace(replicated_log().model_for(Replica), nodes=tuple(three_replicas(controller)))


@bug("B7", "Kafka KIP-101", ACKED_IS_KEPT, by_model(_follower_restart))
class TrustsItsHighWatermark(Replica):
    """A follower truncates its log to its high watermark, which lags behind the leader's."""

    def become_follower(self) -> None:
        self.truncate(self.counts)
        self.agrees = True
        self.fetch()


@bug(
    "B8",
    "Elasticsearch 1.1 and 1.5; unclean election in Kafka",
    ACKED_IS_KEPT,
    by_model(_with_controller),
)
class PicksTheFirst(Controller):
    """Elects any responding replica instead of the one with the most up-to-date log."""

    def pick(self) -> NodeId:
        return next(node for node in self.members if node in self.ends)


def _no_item_lost(state: GlobalState) -> PredicateResult:
    stored = {item for node in state.having("items") for item in node.items}
    for client, operation in sorted(state.ghost.acked, key=repr):
        if operation.item not in stored:
            return f"{client}'s {operation.item!r} was acknowledged, but no server has it"
    return True


NOTHING_VANISHES = always("NothingVanishes", _no_item_lost, ghost=ACKNOWLEDGED, reads=("items",))
"""Every acknowledged item is on some server, so no merge has silently discarded a write."""


def two_readers(server: type[ViewServer]) -> list[Node]:
    """Create two servers and two clients. c1 and c2 use different servers."""
    clients = [Client(f"c{number}", servers=(f"n{number}",)) for number in (1, 2)]
    return [*server.group(2, spec=Register()), *clients]


def one_writer(service: type[ViewService]) -> list[Node]:
    """Create two servers, a view service of the given class and a client of n1."""
    return [
        *[TakesItsWord(name) for name in ("n1", "n2")],
        service("v"),
        Client("c1", servers=("n1",)),
    ]


def two_baskets(server: type[ActiveActive]) -> list[Node]:
    """Create a pair of servers with one client each."""
    return [*server.pair(), *(Client(f"c{n}", servers=(f"n{n}",)) for n in (1, 2))]


def views_up_to(number: int) -> Any:
    """Cap the view number, and restrict clients to their configured servers."""

    def bound(node: NodeView) -> bool:
        if hasattr(node, "servers") and hasattr(node, "server"):
            return node.server is None or node.server in node.servers
        return not hasattr(node, "view") or bool(node.view[0] <= number)

    return bound


def is_read_concurrent(state: GlobalState) -> bool:
    """Prune runs in which c1 starts its read before c2's write has completed."""
    writer, reader = state["c2"], state["c1"]
    return bool(reader.reserved and (writer.operation is not None or not writer.reserved))


@checked_bug(
    "B5",
    "DSLabs, lab 2",
    linearizable(Register()),
    two_readers,
    (BOTH_OPERATIONS_ANSWERED,),
    invoke=(("c2", Write(1)), ("c1", Read())),
    bounds=Bounds(
        network="fifo",
        timers={"ServerSilent": 1, "ViewPingDue": 2, **NO_CLIENT_TIMERS},
        constraint=views_up_to(3),
        prune=is_read_concurrent,
    ),
)
class ReadsWithoutItsBackup(ViewServer):
    """A primary that may have been replaced serves reads without asking its backup."""

    def on_request(self, src: NodeId, m: Request) -> None:
        if self.role == PRIMARY and self.ready and self.spec.is_read(m.operation):
            self.send(src, Reply(m.serial, self.spec.apply(self.machine, m.operation)[1]))
        else:
            super().on_request(src, m)


@checked_bug(
    "B6",
    "DSLabs, lab 2",
    ACKED_IS_KEPT,
    one_writer,
    (ACKED,),
    invoke=(("c1", Put("x", 1)),),
    bounds=Bounds(
        network="fifo",
        timers={"ServerSilent": 2, "ViewPingDue": 2, **NO_CLIENT_TIMERS},
        constraint=views_up_to(3),
    ),
)
class GoesOnTooEarly(ViewService):
    """Moves to the next view before the primary has acknowledged the current one."""

    def may_advance_view(self) -> bool:
        """Never wait. This can promote a backup that hasn't received the state yet."""
        return True


class TakesItsWord(ViewServer):
    """Becomes primary whenever the view service says so, even without the state."""

    def may_lead(self) -> bool:
        return True


@checked_bug(
    "B13",
    "Jepsen, Hazelcast 3.8.3",
    NOTHING_VANISHES,
    two_baskets,
    (ACKED,),
    invoke=(("c1", AddItem("apple")), ("c2", AddItem("pear"))),
    bounds=Bounds(network="multiset", timers={"ShareDue": 2, **NO_CLIENT_TIMERS}),
)
class KeepsTheLaterBasket(ActiveActive):
    """Merges baskets by last write wins, which discards the other basket's items."""

    def merge(self, src: NodeId, m: Basket) -> tuple[str, ...]:
        return m.items if (m.stamp, src) > (self.stamp, self.id) else self.items
