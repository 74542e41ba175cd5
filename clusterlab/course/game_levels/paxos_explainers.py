"""The explainers about Paxos. docs/paxos.md puts them in order."""

from collections.abc import Iterable
from functools import partial
from typing import TYPE_CHECKING, Any

from clusterlab.core.display import draw
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.course.game_levels.people import people
from clusterlab.game.level import Explainer
from clusterlab.protocols import paxos
from clusterlab.protocols.client import Refused, Reply, Request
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

if TYPE_CHECKING:
    from clusterlab.game.explainer_run import ExplainerRun

ACCEPTORS, PROPOSERS = ("a1", "a2", "a3"), ("p1", "p2")


def _owner(number: int) -> NodeId:
    """Ballots are plain numbers here. p1 uses the odd ones, and p2 the even ones."""
    return PROPOSERS[(number - 1) % 2]


class Acceptor(paxos.Acceptor):
    """Reports each accepted proposal only to its proposer."""

    def broadcast(self, m: Message, to: Iterable[NodeId]) -> None:
        assert isinstance(m, Accepted)
        self.send(_owner(m.ballot.round), m)

    def status(self) -> dict[str, Any]:
        return {"role": "acceptor"}


class Proposer(paxos.Proposer):
    """Proposes for one customer, and talks to only one majority of the acceptors."""

    majority: tuple[NodeId, ...] = ()
    customer: NodeId = ""

    def on_request(self, src: NodeId, m: Request) -> None:
        assert isinstance(m.operation, Propose)
        self.user_request = m.operation
        self.start_ballot()

    def reply_to_user(self) -> None:
        assert isinstance(self.chosen, Proposal)
        self.user_request = self.ballot = None
        winner = self.chosen.value
        answer = Reply(1, True) if winner == self.customer else Refused(1, f"{winner} has it")
        self.send(self.customer, answer)

    def next_ballot(self) -> Ballot:
        self.round += 2 if _owner(self.round) == self.id else 1
        return Ballot(self.round, "")

    def broadcast(self, m: Message, to: Iterable[NodeId]) -> None:
        super().broadcast(m, self.majority)

    def status(self) -> dict[str, Any]:
        label = "refused" if self.user_request else ""
        if self.ballot:
            value = f" · proposes {self.proposed.value}" if self.proposed else ""
            label = f"ballot {self.ballot}{value}"
        return {"role": "proposer", "label": label}

    def drawing(self) -> list[draw.Figure]:
        return []


def _cluster(*second_majority: NodeId) -> list[Node]:
    return [
        Proposer("p1", acceptors=ACCEPTORS, majority=("a1", "a2"), customer="Ada"),
        Proposer("p2", acceptors=ACCEPTORS, majority=second_majority, customer="Bob"),
        *(Acceptor(name, learners=()) for name in ACCEPTORS),
        *people(Ada="p1", Bob="p2"),
    ]


def _ask(run: "ExplainerRun", person: NodeId, *kinds: type[Message]) -> None:
    """Make a person's proposer start its first ballot, and deliver the messages of some classes."""
    run.submit(person, Propose(person))
    run.deliver(Request, *kinds)


def _how_paxos_works(run: "ExplainerRun") -> None:
    run.say(
        "Ada and Bob both want the last ticket. Each has a proposer, and three acceptors decide.",
        claim="a1 a2 a3: promised = nothing",
    )
    _ask(run, "Ada")
    run.say(
        "Phase 1: p1 numbers its attempt ballot 1, and asks a1 and a2 for a promise.",
        Prepare,
        claim="p1: sends Prepare to a1; p1: sends Prepare to a2",
    )
    run.deliver(Prepare)
    run.say("a1 and a2 promise to refuse lower ballots.", Promise, claim="a1 a2: promised = 1")
    run.deliver(Promise)
    run.say(
        "Phase 2: two promises are a majority, so p1 proposes Ada.",
        Accept,
        claim="p1: proposes Ada; p1: sends Accept to a1",
    )
    run.deliver()
    run.say(
        "a1 and a2 accept Ada. That is a majority, so Ada is chosen.",
        Accepted,
        claim="a1 a2: accepted = Ada; Ada: done*",
    )
    _ask(run, "Bob", Prepare)
    run.say(
        "p2 tries ballot 2 for Bob, with a2 and a3. a2 promises, but reports that it accepted Ada.",
        Promise,
        claim="a2 a3: promised = 2; a2: accepted = Ada; a2: sends Promise to p2",
    )
    run.deliver(Promise)
    run.say(
        "p2 has to propose the reported value, Ada, instead of Bob.",
        Accept,
        claim="p2: proposes Ada",
    )
    run.deliver()
    run.say(
        "Ballot 2 chooses Ada as well, so the decision never changes.",
        Accepted,
        claim="a2 a3: accepted = Ada; Bob: failed*",
    )


def _ada_is_about_to_win(run: "ExplainerRun") -> None:
    _ask(run, "Ada", Prepare, Promise)
    run.say(
        "a1 and a2 have promised p1's ballot 1. Its proposal, Ada, is on its way, but it is slow.",
        Accept,
        claim="a1 a2: promised = 1; p1: sends Accept to a2",
    )


def _promise(run: "ExplainerRun") -> None:
    _ada_is_about_to_win(run)
    _ask(run, "Bob", Prepare, Promise)
    run.say(
        "a2 and a3 promise p2's ballot 2. They report nothing, so p2 proposes Bob.",
        Promise,
        claim="a2 a3: promised = 2; p2: proposes Bob",
    )
    run.deliver_among("p1", *ACCEPTORS)
    run.say(
        "p1's proposal arrives. a1 accepts Ada, but a2 keeps its promise to p2 and refuses.",
        Accepted,
        Nack,
        claim="a1: accepted = Ada; a2: accepted = nothing",
    )
    run.deliver()
    run.say(
        "a2 and a3 accept Bob, so he is chosen. If a2 had accepted both, both would have won.",
        Accepted,
        claim="a2 a3: accepted = Bob; Bob: done*",
    )


def _ada_reaches_only_a1(run: "ExplainerRun") -> None:
    _ask(run, "Ada", Prepare, Promise)
    run.lose("a2")
    run.deliver()


def _adoption(run: "ExplainerRun") -> None:
    _ada_reaches_only_a1(run)
    run.say(
        "p1's proposal, Ada, has reached only a1, so nothing is chosen yet.",
        Accept,
        claim="a1: accepted = Ada; a2 a3: accepted = nothing",
    )
    _ask(run, "Bob", Prepare)
    run.say(
        "p2 tries ballot 2 for Bob, with a1 and a3. a1 reports that it accepted Ada.",
        Promise,
        claim="a1 a3: promised = 2; a1: sends Promise to p2",
    )
    run.deliver(Promise)
    run.say(
        "For all p2 knows, a2 has accepted Ada too, and she has won. So it must propose her.",
        Accept,
        claim="p2: proposes Ada",
    )
    run.deliver()
    run.say(
        "Ada is chosen in ballot 2. She hadn't won before, but p2 couldn't know that.",
        Accepted,
        claim="a1 a3: accepted = Ada; a2: accepted = nothing; Bob: failed*",
    )


def _highest_ballot(run: "ExplainerRun") -> None:
    _ada_reaches_only_a1(run)
    _ask(run, "Bob", Message)
    run.say(
        "In ballot 1, only a1 accepted Ada. Then a2 and a3 chose Bob in ballot 2.",
        Accepted,
        claim="a1: accepted = Ada; a2 a3: accepted = Bob",
    )
    run.fire(ProposalOverdue, "p1")
    run.deliver(Prepare)
    run.say(
        "p1 tries ballot 3. a1 reports Ada from ballot 1, and a2 reports Bob from ballot 2.",
        Promise,
        claim="a1 a2: promised = 3; a1 a2: sends Promise to p1",
    )
    run.deliver(Promise)
    run.say(
        "Each value has one report. p1 takes the one with the higher ballot, and proposes Bob.",
        Accept,
        claim="p1: proposes Bob",
    )
    run.deliver()
    run.say(
        "Bob is chosen again. The older report would have undone his win.",
        Accepted,
        claim="a1 a2: accepted = Bob; Ada: failed*",
    )


def _duel(run: "ExplainerRun") -> None:
    _ada_is_about_to_win(run)
    _ask(run, "Bob", Prepare, Promise)
    run.deliver_among("p1", *ACCEPTORS)
    run.say(
        "p2's ballot 2 gets there first, so p1's proposal is refused.",
        Nack,
        claim="a1 a2: promised = 2; a1 a2: accepted = nothing",
    )
    run.fire(ProposalOverdue, "p1")
    run.deliver(Prepare, Promise)
    run.deliver_among("p2", *ACCEPTORS)
    run.say(
        "p1 retries with ballot 3, so p2's proposal is refused. This could go on forever.",
        Nack,
        claim="a1 a2: promised = 3; a1 a2: accepted = nothing",
    )
    run.deliver()
    run.say(
        "p2 waits for a random time before it retries. That lets p1 finish, and Ada is chosen.",
        Accepted,
        claim="a1 a2: accepted = Ada; Ada: done*",
    )


_SHARING_A1, _SHARING_A2 = partial(_cluster, "a1", "a3"), partial(_cluster, "a2", "a3")
_SHARING_BOTH = partial(_cluster, "a1", "a2")
ALL = (
    Explainer("how-paxos-works", "How Paxos works", "even-split", _SHARING_A2, _how_paxos_works),
    Explainer("paxos-promise", "What a promise is for", "broken-promise", _SHARING_A2, _promise),
    Explainer(
        "paxos-adoption", "Finishing a rival's proposal", "sore-loser", _SHARING_A1, _adoption
    ),
    Explainer(
        "paxos-highest-ballot", "Two different reports", "sore-loser", _SHARING_A2, _highest_ballot
    ),
    Explainer("paxos-duel", "Dueling proposers", "broken-promise", _SHARING_BOTH, _duel),
)
