"""Puzzles for `be_the_traitor`, in which you attack Raft, the Byzantine generals and PBFT.

Each function returns a game with a prepared starting position and a goal. Lab 28 has hints and a
solution for each one, or the reason why there is no solution.

>>> from clusterlab.protocols.byzantine import Report
>>> game = generals(3, you="bob")
>>> game.send("ada", Report("retreat"))
>>> game.reached
True
"""

from typing import Literal

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.invariants.byzantine import (
    GENERALS_SAFETY,
    HONEST_REPLICAS_AGREE,
    NO_FORGED_REQUESTS,
)
from clusterlab.check.properties import PredicateResult, always
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Put
from clusterlab.notebook.traitor_game import TraitorGame, be_the_traitor
from clusterlab.protocols.byzantine import (
    PBFT,
    Commit,
    OralGeneral,
    PBFTClient,
    Prepare,
    SignedGeneral,
)
from clusterlab.protocols.byzantine.attacks import BLUE, RED
from clusterlab.protocols.byzantine.messages import digest
from clusterlab.protocols.client import Client
from clusterlab.protocols.raft import Raft
from clusterlab.sim import Simulation

__all__ = ["generals", "pbft", "raft", "signed_generals"]

SPLIT_THE_GENERALS = "Make the loyal generals disagree."


def _have_same_state(state: GlobalState) -> PredicateResult:
    """Servers that have applied the same number of entries have the same state."""
    first: dict[int, NodeView] = {}
    for server in state.having("machine", "last_applied"):
        other = first.setdefault(server.last_applied, server)
        if other.machine != server.machine:
            return (
                f"{other.id} now stores {other.machine}, but {server.id} stores {server.machine}."
            )
    return True


def raft(size: int = 5) -> TraitorGame:
    """You are Raft's leader, and a client wants to write x=red. Make two followers disagree."""

    def setup(sim: Simulation) -> None:
        sim.fire("n1", "ElectionTimeout")
        sim.run(130)
        sim.submit("alice", Put("x", "red"))

    nodes = [*Raft.group(size, heartbeat_ms=100), Client("alice", servers=("n1",))]
    goal = "Make two honest servers commit different values."
    agreement = always("HonestServersAgree", _have_same_state, reads=("machine", "last_applied"))
    return be_the_traitor(nodes, "n1", agreement, goal, setup=setup, wait_ms=400)


def generals(
    size: int = 3, *, you: NodeId, on_tie: Literal["retreat", "obey"] = "retreat"
) -> TraitorGame:
    """You are one of the generals, who use oral messages. Make the loyal ones disagree."""
    return be_the_traitor(
        OralGeneral.group(size, on_tie=on_tie), you, GENERALS_SAFETY, SPLIT_THE_GENERALS
    )


def signed_generals(size: int = 3, *, you: NodeId) -> TraitorGame:
    """You are one of the generals, who sign their messages. Try to make the loyal ones disagree."""
    return be_the_traitor(SignedGeneral.group(size), you, GENERALS_SAFETY, SPLIT_THE_GENERALS)


def pbft(size: int = 4, *, you: NodeId | tuple[NodeId, ...] = "n1") -> TraitorGame:
    """You are PBFT's primary, and hold two requests. Try to make two backups disagree."""
    replicas = PBFT.group(size, status_ms=None, view_timeout_ms=400)
    members = replicas[0].members
    clients = [
        PBFTClient(name, servers=members, retry_ms=300, give_up_ms=60_000)
        for name in ("alice", "bob")
    ]

    def setup(sim: Simulation) -> None:
        sim.submit("alice", Put("x", "red"))
        sim.submit("bob", Put("x", "blue"))

    goals = (HONEST_REPLICAS_AGREE, NO_FORGED_REQUESTS)
    goal = "Make two honest replicas execute different requests as number 1."
    # With these examples, the player can vote even if the honest code never gets that far.
    examples = [Commit(0, 1, digest(RED)), Prepare(0, 1, digest(BLUE))]
    return be_the_traitor([*replicas, *clients], you, goals, goal, setup=setup, examples=examples)
