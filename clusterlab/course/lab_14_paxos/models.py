"""The small models in which lab 14 tests its exercises: an acceptor, a proposer and a replica."""

from collections.abc import Hashable, Iterator, Sequence
from functools import partial
from itertools import product
from typing import Any

from clusterlab.core.effects import Deliver, Event, Fire, Start
from clusterlab.core.history import Invoke
from clusterlab.core.message import WORLD, NodeId
from clusterlab.core.node import restart
from clusterlab.core.spec import Buy
from clusterlab.exercises.small_models import SmallModel, received
from clusterlab.protocols.multi_paxos import messages as multi
from clusterlab.protocols.paxos import (
    Accept,
    Accepted,
    Ballot,
    Nack,
    Prepare,
    Promise,
    Proposal,
    ProposalOverdue,
    Propose,
)

# --- an acceptor ---------------------------------------------------------------------------------

BALLOTS = (Ballot(1, "p1"), Ballot(1, "p2"), Ballot(2, "p1"), Ballot(9, "p3"), Ballot(10, "p2"))
"""Rounds 9 and 10 catch answers that compare ballots as strings."""


HIGH_BALLOTS = (Ballot(1000, "p1"), Ballot(1000, "p2"), Ballot(1_000_000, "p1"))


def _acceptor_events(
    ballots: Sequence[Ballot], values: Sequence[Any], _: Any, history: Sequence[Event]
) -> Iterator[Event]:
    proposed = {m.ballot: (m.value,) for _, m in received(history, Accept)}
    for ballot in ballots:
        yield Deliver(ballot.proposer, Prepare(ballot))
        for value in proposed.get(ballot, values):  # a ballot has only one value
            yield Deliver(ballot.proposer, Accept(ballot, value))
    yield Start()


ACCEPTOR_MODELS = (
    SmallModel(
        lambda acceptor: acceptor("a1", learners=("learner1", "learner2"), nacks=False),
        partial(_acceptor_events, BALLOTS, ("Ada", "Bob", "")),
    ),
    SmallModel(
        lambda acceptor: acceptor("a3", learners=("p1",)),
        partial(_acceptor_events, BALLOTS, (0, None)),
    ),
    SmallModel(
        lambda acceptor: acceptor("a2", learners=tuple(f"p{number}" for number in range(1, 31))),
        partial(_acceptor_events, HIGH_BALLOTS, ("Ada",)),
    ),
)


# --- a proposer ----------------------------------------------------------------------------------

FIRST_ROUND = 3
EARLIER_BALLOTS = (Ballot(1, "p3"), Ballot(2, "p2"), Ballot(FIRST_ROUND, "p1"))
"""The ballots that p2 can hear of: its own, and one that is lower only by the proposer's name."""


def _promises(
    proposer: Any, history: Sequence[Event], reports: Sequence[Proposal | None]
) -> Iterator[Event]:
    """Yield promises for the proposer's latest ballot and for the one before it."""
    sent = {(src, m.ballot): m for src, m in received(history, Promise)}
    latest, before = (Ballot(proposer.round - age, proposer.id) for age in (0, 1))
    silent = [src for src in proposer.acceptors if (src, latest) not in sent]
    # The acceptors are interchangeable, so the first and the last silent one are enough.
    senders = [*dict.fromkeys(silent[:1] + silent[-1:])]
    yield from (Deliver(src, m) for (src, _), m in sent.items())
    if proposer.round >= FIRST_ROUND:
        for src, report in product(
            senders if len(proposer.acceptors) <= 3 else senders[-1:], reports
        ):
            yield Deliver(src, Promise(latest, report))
    for src, report in zip(senders, reports, strict=False):
        if (src, before) not in sent:
            yield Deliver(src, Promise(before, report))


def _proposer_events(
    own: Any, values: Sequence[Any], ballots: int, proposer: Any, history: Sequence[Event]
) -> Iterator[Event]:
    yield from _promises(proposer, history, (None, *map(Proposal, EARLIER_BALLOTS, values)))
    if proposer.round + 1 < FIRST_ROUND + ballots:
        is_idle = proposer.user_request is None
        yield Deliver(WORLD, Invoke(Propose(own))) if is_idle else Fire(ProposalOverdue())
    if proposer.ballot is not None:
        rival = Ballot(proposer.round, "p3")
        yield Deliver(proposer.acceptors[0], Nack(proposer.ballot, rival))
    if proposer.proposed is not None and proposer.chosen is None:
        voters = proposer.votes.get(proposer.proposed.ballot, ())
        voter = next(name for name in proposer.acceptors if name not in voters)
        yield Deliver(voter, Accepted(*proposer.proposed))
    yield Start()


def _proposer_key(proposer: Any) -> Hashable:
    """Return a key that leaves out the promises once they no longer matter."""
    is_preparing = proposer.ballot is not None and proposer.proposed is None
    promises = tuple(proposer.promises.items()) if is_preparing else len(proposer.promises)
    votes = len(proposer.votes.get(Ballot(proposer.round, proposer.id), ()))
    progress = proposer.ballot, proposer.proposed, votes, proposer.chosen is None
    return proposer.round, proposer.tries, promises, progress


def _proposer_model(size: int, own: Any, values: Sequence[Any], ballots: int) -> SmallModel:
    acceptors = tuple(f"a{number}" for number in range(1, size + 1))
    return SmallModel(
        lambda proposer: restart(proposer("p2", acceptors=acceptors), {"round": FIRST_ROUND - 1}),
        partial(_proposer_events, own, values, ballots),
        _proposer_key,
    )


PROPOSER_MODELS = (
    _proposer_model(3, "Bob", ("Bob", "Cy", "Ada"), ballots=2),
    _proposer_model(3, "", (0, "Ada", None), ballots=1),
    _proposer_model(5, "Bob", ("Ada", "Ada", "Bob"), ballots=1),
)


# --- a new leader of Multi-Paxos -----------------------------------------------------------------


def _order(customer: NodeId) -> multi.Command:
    return multi.Command(customer, 1, Buy(7, customer))


OLD_ROUNDS = {
    Ballot(1, "n1"): (_order("Ada"), _order("Bob"), _order("Ada")),
    Ballot(1, "n3"): (_order("Ada"), None, _order("Dee")),
}
"""What two earlier leaders proposed in the first three slots. Each got one more slot chosen."""


def _replica_events(replica: Any, _: Sequence[Event]) -> Iterator[Event]:
    if replica.role == "candidate":
        first = replica.executed + 1
        slots = (
            (None, *(Proposal(ballot, commands[slot]) for ballot, commands in OLD_ROUNDS.items()))
            for slot in range(replica.executed, 3)
        )
        for accepted in product(*slots):
            length = max((n for n, proposal in enumerate(accepted, 1) if proposal), default=0)
            yield Deliver("n3", multi.Promise(replica.promised, first, accepted[:length]))
    elif replica.role == "follower":
        for chosen, (ballot, commands) in enumerate(OLD_ROUNDS.items(), 1):
            if ballot >= replica.promised:
                yield Deliver(ballot.proposer, multi.Accept(ballot, 1, commands[:2], 0))
                yield Deliver(ballot.proposer, multi.Accept(ballot, 3, commands[2:], chosen))
        # The replica's own ballot must be above both old ones.
        has_promised = replica.promised.round > 0
        prepare = Deliver("n1", multi.Prepare(min(OLD_ROUNDS), 1))
        yield Fire(multi.ElectionTimeout()) if has_promised else prepare
        yield Start()


SLOT_MODELS = (
    SmallModel(
        lambda replica: replica.group(3)[1],
        _replica_events,
        lambda replica: (
            replica.role,
            replica.role == "leader" or (replica.promised, replica.log, replica.executed),
        ),
    ),
)
