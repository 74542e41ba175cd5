"""The puzzle of chapter 4: an acceptor for which accepting a ballot isn't a promise.

Sources: Marc Brooker, "The Bug in Paxos Made Simple", 2021, and Stack Overflow question 29880949,
"Contradiction in Lamport's Paxos made simple paper".
"""

from collections.abc import Collection
from functools import partial
from typing import Any

from clusterlab.core.node import Node, NodeId
from clusterlab.course.game_levels.paxos import (
    GOAL,
    PAXOS_LAB,
    PROPOSERS,
    Judge,
    PaxosStyle,
    both_win,
    claim,
)
from clusterlab.game.level import Fix, Job, Level
from clusterlab.game.position import Turn
from clusterlab.game.powers import Budget, Powers, Timeout, faults
from clusterlab.protocols.paxos import (
    Accept,
    Accepted,
    Proposal,
    ProposalOverdue,
    Proposer,
)

ACCEPTORS = ("a1", "a2", "a3")


class KeepsItsOldPromise(Judge):
    """Doesn't raise its promise when it accepts a higher ballot."""

    def on_accept(self, src: NodeId, m: Accept) -> None:
        if self.may_accept(m.ballot):
            self.accepted = Proposal(m.ballot, m.value)
            self.broadcast(Accepted(m.ballot, m.value), self.learners)
        else:
            self.reject_ballot(src, m.ballot)


class NeedsEveryPromise(Proposer):
    """Proposes only after all acceptors have promised."""

    def has_phase_1_quorum(self, promised: Collection[NodeId]) -> bool:
        return len(promised) == len(self.acceptors)


def _cluster(
    acceptor: type[Judge], proposer: type[Proposer] = Proposer, **options: Any
) -> list[Node]:
    return [
        *(acceptor(name, learners=PROPOSERS, nacks=False) for name in ACCEPTORS),
        *(proposer(name, acceptors=ACCEPTORS, **options) for name in PROPOSERS),
    ]


def _remove_hopeless_proposals(turn: Turn) -> None:
    turn.keep_only(
        lambda m: isinstance(m.msg, Accept) and turn.node(m.dst).promised <= m.msg.ballot
    )


def _ada_claims_without_a3(turn: Turn) -> None:
    turn.crash("a3")
    turn.submit("ada", claim("ada").operation)


PUZZLE = Level(
    id="made-simple",
    title="Paxos made too simple",
    rules=(
        (
            "A proposer picks a new ballot, and asks all three acceptors for a promise. Ada uses "
            "1, 3 and so on, and Bob uses 2, 4 and so on."
        ),
        (
            "An acceptor gives that promise, unless it has promised a higher ballot. It "
            "also reports the last proposal that it has accepted."
        ),
        (
            "After the first two promises, the proposer sends all three acceptors a proposal: the "
            "reported name with the highest ballot, or else its own."
        ),
        "An acceptor accepts a proposal, unless it has promised a higher ballot.",
        "A proposal wins once two acceptors have accepted it. Only its proposer finds out.",
        "Promises and accepted proposals survive a crash.",
    ),
    controls="Promises arrive at once, a1's first. Proposals wait until you deliver them, and "
    "vanish if their receiver promises a higher ballot. A partition delays proposals, but loses "
    "requests for promises. A crash or a partition costs one fault. One proposer may try again.",
    situation="Three acceptors, majorities and disks: this looks just like the Paxos in the paper.",
    goal=GOAL,
    damage=both_win,
    nodes=partial(_cluster, KeepsItsOldPromise),
    powers=Powers(
        orders=(claim("ada"), claim("bob")),
        timeouts=(Timeout(ProposalOverdue, PROPOSERS, "Try again", "tries again"),),
        crashable=ACCEPTORS,
        can_restart=True,
        sides=tuple((name,) for name in ACCEPTORS),
        can_heal=True,
        holds=lambda m: isinstance(m, Accept),
        keeps_blocked=True,
        budgets=(Budget("new attempt", 1, lambda move: move.kind == "timeout"), faults(1)),
        background=_remove_hopeless_proposals,
    ),
    style=PaxosStyle(),
    hints=(
        (
            "A winner is safe while two acceptors remember it. Can an acceptor replace a newer "
            "proposal with an older one?"
        ),
        (
            "An acceptor that missed Bob's request for a promise can still accept his proposal. "
            "What has it promised then?"
        ),
        (
            "Let Bob win with that acceptor's vote, and then give it Ada's old proposal. When Ada "
            "tries again, she must not hear from Bob's other voter."
        ),
    ),
    name="Accepting without promising",
    explanation="An acceptor voted for ballot 2 without having promised it, so the older ballot 1 "
    "could still overwrite that vote. A literal reading of Lamport's “Paxos Made Simple” allows "
    "this, as Marc Brooker has shown with a model checker.",
    fixes=(
        Fix(
            "promise",
            "When accepting a ballot, also save it as the promise.",
            partial(_cluster, Judge),
            "An acceptor's vote can now be replaced only by a higher ballot. This costs nothing, "
            "because the promise goes to disk in the same write as the vote.",
        ),
        Fix(
            "backoff",
            "Double the wait before each new attempt by a proposer.",
            partial(_cluster, KeepsItsOldPromise, backoff_factor=2),
            "Exponential backoff helps proposers to finish, but no wait can restore a lost vote.",
            "Ada can wait for as long as she likes.",
        ),
        Fix(
            "all",
            "Wait for promises from all three acceptors first.",
            partial(_cluster, KeepsItsOldPromise, NeedsEveryPromise),
            "No acceptor can miss a promise now, but one crash stops every decision.",
        ),
    ),
    job=Job(
        "award the ticket while one acceptor is down",
        _ada_claims_without_a3,
        lambda state: state["ada"].chosen is not None,
    ),
    lab=PAXOS_LAB,
    checked_moves=20,
)
