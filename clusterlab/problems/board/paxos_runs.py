"""Carry out a list of ballots on Paxos nodes, which proves that the protocol allows them."""

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from clusterlab.core.display.words import join_with_and
from clusterlab.core.faults import Kill, Restart
from clusterlab.core.node import WORLD, Node, NodeId
from clusterlab.problems.board.position import Run
from clusterlab.protocols.paxos import Ballot, Propose, Proposer


class Round(NamedTuple):
    """What happens in one ballot."""

    ballot: Ballot
    label: str
    """The ballot as it was typed."""
    value: str
    """The value that the proposer's client wants."""
    promisers: Sequence[NodeId]
    quorum: Sequence[NodeId] = ()
    """The acceptors whose promises arrive."""
    voters: Sequence[NodeId] = ()


def proposer(ballot: Ballot, acceptors: Iterable[NodeId]) -> Proposer:
    """Return a proposer whose next ballot is this one."""
    state: dict[str, Any] = {"round": ballot.round - 1}
    return Proposer(ballot.proposer, acceptors=tuple(acceptors), **state)


class PaxosRun(Run):
    """A run in which these acceptors go through the given ballots."""

    def __init__(self, acceptors: Sequence[Node], rounds: Sequence[Round]) -> None:
        first = {each.ballot.proposer: each.ballot for each in reversed(rounds)}
        names = [acceptor.id for acceptor in acceptors]
        super().__init__([*(proposer(b, names) for b in sorted(first.values())), *acceptors])
        self.say("The acceptors start like this.")
        for each in rounds:
            self._prepare(each)
            name = each.ballot.proposer
            for acceptor in each.quorum:
                self.pass_on(acceptor, name)
            if proposed := self.node(name).proposed:
                reports = [*filter(None, self.node(name).promises.values())]
                found = "Their highest vote is for" if reports else "None has voted, so it picks"
                heard = f"{name} hears from {join_with_and(each.quorum)}."
                self.say(f"{heard} {found} {proposed.value}.")
                for acceptor in each.voters:
                    self.tick()
                    self.deliver(name, acceptor, "Accept")
                if each.voters:
                    voters = join_with_and(each.voters)
                    self.say(f"{proposed.value} is accepted by {voters} in ballot {each.label}.")

    def _prepare(self, each: Round) -> None:
        name = each.ballot.proposer
        self.drop_all()
        if self.node(name).user_request is not None:
            self.apply(Kill(name))
            self.apply(Restart(name))
        self.submit(name, Propose(each.value))
        self.pass_on(WORLD, name)
        while self.node(name).round < each.ballot.round:
            self.drop_all()
            self.fire(name, "ProposalOverdue")
        for acceptor in each.promisers:
            self.pass_on(name, acceptor)
        promisers = join_with_and(each.promisers)
        self.say(f"{name} starts ballot {each.label}, which is promised by {promisers}.")
