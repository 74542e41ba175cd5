"""Bounded models of leader election, and the timing assumption that the bully algorithm needs."""

from dataclasses import replace

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.primary_backup import LEASES_DISJOINT, ONE_PRIMARY, PROMOTIONS
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model, Nodes
from clusterlab.check.properties import PredicateResult, always, sometimes
from clusterlab.core.node import Node
from clusterlab.experiments.bounded_model import BoundedModel
from clusterlab.protocols.election import Bully, LeaseCandidate, LeaseStore, Ring

LEADER_ELECTED = sometimes(
    "a leader is elected", lambda state: bool(state.ghost), ghost=PROMOTIONS, reads=()
)
LEADER_CHANGES = sometimes(
    "a second server becomes leader",
    lambda state: len({node for _, node in state.ghost}) > 1,
    ghost=PROMOTIONS,
    reads=(),
)


def timed_out_too_early(state: GlobalState) -> bool:
    """Return whether a server became leader before a higher-ranked server's reply could arrive.

    The model checker lets any timer fire at any moment, but the bully algorithm assumes a
    synchronous system, in which every running server replies within the timeout.
    """
    for envelope in state.messages:
        asked = type(envelope.msg).__name__ == "Election"
        below, above = (envelope.src, envelope.dst) if asked else (envelope.dst, envelope.src)
        if above in state.up and above > below and state[below].role == "leader":
            return True
    return False


def _highest_leads(state: GlobalState) -> PredicateResult:
    up = [node for node in state.nodes if node.id in state.up]
    for node in up[:-1]:
        if node.role == "leader" and not timed_out_too_early(state):
            return (
                f"{node.id} is the leader, although {up[-1].id} has a higher ID, is up and has "
                "replied"
            )
    return True


HIGHEST_LEADS = always(
    "HighestLeads", _highest_leads, reads=("role",), messages=("Election", "Alive", "Coordinator")
)
"""If running servers reply in time, only the running server with the highest ID can be leader."""


def bully_with_crash(server: type[Bully]) -> BoundedModel:
    return BoundedModel(
        "Three servers; the one with the highest ID can crash, and running servers reply in time",
        server,
        lambda cls: Model(
            cls.group(3),
            properties=(HIGHEST_LEADS, LEADER_CHANGES),
            faults=Faults(failures="crash-stop", crashable=("n3",)),
            bounds=Bounds(
                network="fifo",
                crashes=1,
                timers={"AnswerOverdue": 1, "CoordinatorOverdue": 1, "CoordinatorDue": 0},
                prune=timed_out_too_early,
            ),
        ),
    )


def bully_with_partition(server: type[Bully]) -> BoundedModel:
    return BoundedModel(
        "Three servers, with any possible partition",
        server,
        lambda cls: Model(
            cls.group(3),
            properties=ONE_PRIMARY,
            bounds=Bounds(
                network="multiset",
                partitions=1,
                timers={"AnswerOverdue": 1, "CoordinatorOverdue": 0, "CoordinatorDue": 0},
            ),
        ),
        breaks=ONE_PRIMARY.name,
    )


def ring_election(server: type[Ring]) -> BoundedModel:
    return BoundedModel(
        "Three servers in a ring, which all start an election at the same time",
        server,
        lambda cls: Model(
            cls.group(3),
            properties=(ONE_PRIMARY, LEADER_ELECTED),
            bounds=Bounds(
                network="fifo",
                timers=dict.fromkeys(("PassOverdue", "LeaderSilent", "HeartbeatDue"), 0),
            ),
        ),
    )


def lease_model(nodes: Nodes) -> Model:
    """Return a model in which the clock ticks twice, and leases must not overlap."""
    return Model(
        nodes,
        properties=(LEASES_DISJOINT, LEADER_ELECTED),
        bounds=Bounds(
            network="multiset", ticks=2, tick_ms=50, timers={"TryDue": 3, "DeadlineOver": 0}
        ),
    )


def two_candidates(
    candidate: type[LeaseCandidate], store: type[LeaseStore] = LeaseStore
) -> list[Node]:
    candidates = candidate.candidates(2, lease_ms=50, deadline_ms=49)
    return [*candidates, store("store")]


def one_tick_lease(candidate: type[LeaseCandidate]) -> BoundedModel:
    return BoundedModel(
        "Two candidates and a one-tick lease; any message can be delayed",
        candidate,
        lambda kind: lease_model(two_candidates(kind)),
    )


def lease_with_crash(candidate: type[LeaseCandidate]) -> BoundedModel:
    def model_for(kind: type[LeaseCandidate]) -> Model:
        model = lease_model(two_candidates(kind))
        timers = {"TryDue": 2, "DeadlineOver": 0}
        return replace(model, bounds=replace(model.bounds, crashes=1, timers=timers))

    return BoundedModel(
        "Two candidates and a one-tick lease; either candidate or the store can crash and "
        "restart once",
        candidate,
        model_for,
    )
