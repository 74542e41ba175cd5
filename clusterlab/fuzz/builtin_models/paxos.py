"""The checks of single-decree Paxos."""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import product
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView, node_of, read_field
from clusterlab.check.invariants import paxos as invariants
from clusterlab.check.invariants import paxos_history
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, Property, always, always_step, eventually
from clusterlab.core.display.words import join_with_and
from clusterlab.core.errors import NodeError
from clusterlab.core.faults import DuplicateMessage, LinkFault, Pause
from clusterlab.core.history import Invoke
from clusterlab.core.network import Network
from clusterlab.core.node import WORLD, Deliver, Message, Node, NodeId, Send, Start, restart, step
from clusterlab.core.quorum import Flexible
from clusterlab.core.spec import Register
from clusterlab.fuzz.builtin_models import FuzzTarget, keeps_disks, rule_for, target
from clusterlab.fuzz.builtin_models.staging import replies
from clusterlab.fuzz.builtin_models.variations import FALSE_VALUES, SLUGGISH, names_of, with_options
from clusterlab.fuzz.builtin_models.workloads import CONVERGENCE_MS
from clusterlab.protocols.distinguished_proposer import Distinguished
from clusterlab.protocols.paxos import (
    Accept,
    Accepted,
    Acceptor,
    Ballot,
    Learner,
    Paxos,
    Prepare,
    Promise,
    Proposal,
    Propose,
    Proposer,
)


class Decision(Register):
    """A write-once register, whose value is set by the first proposal."""

    def apply(self, state: Any, operation: Message) -> tuple[Any, Any]:
        """Decide on the first proposal. The decided value is both the new state and the result."""
        if not isinstance(operation, Propose):
            return super().apply(state, operation)
        decided = operation.value if state is None else state
        return decided, decided


# --- properties ----------------------------------------------------------------------------------


@eventually("Decides", within_ms=CONVERGENCE_MS)
def DECIDES(state: GlobalState) -> PredicateResult:
    """Every proposer eventually learns the chosen value.

    A server with nothing to propose is exempt. If it misses the decision during a partition, no
    later message will inform it.
    """
    for node in state.having("user_request", "chosen"):
        if node.id in state.up and node.user_request is not None and node.chosen is None:
            return f"{node.id} has a proposal, but has not learned the chosen value"
    return True


@always("ChosenValueIsKept", reads=("accepted", "promised"), messages=("Accept",))
def CHOSEN_VALUE_IS_KEPT(state: GlobalState) -> PredicateResult:
    """§2.2, P2b: once a value is chosen, every proposal in a higher ballot has that value."""
    votes = [(node.id, node.accepted) for node in state.having("promised", "accepted")]
    requests: list[Any] = [(envelope.src, envelope.msg) for envelope in state.messages]
    for (proposer, request), (_, vote) in product(requests, votes):
        if vote is not None and request.ballot > vote.ballot and request.value != vote.value:
            voters = [name for name, other in votes if other == vote]
            rule = getattr(node_of(state[proposer]), "has_quorum", None)  # it may be a flexible one
            if rule is not None and rule(set(voters)):
                quorum = join_with_and(voters)
                return (
                    f"{vote.value!r} was chosen in ballot {vote.ballot} by {quorum}, but "
                    f"{proposer} proposes {request.value!r} in ballot {request.ballot}"
                )
    return True


_ANOTHER_VALUE = "another value"


@always_step("BallotsAreNotReused", across_crashes=True)
def BALLOTS_ARE_NOT_REUSED(before: NodeView, after: NodeView) -> PredicateResult:
    """§2.5: not even a restart makes a proposer propose a second value in the same ballot.

    Random faults almost never cause that, because a quorum's old promises must arrive again just
    after the restart. So when a proposer forgets a proposal, this tries those steps on a copy.
    """
    proposed = read_field(before, "proposed", None)
    if not hasattr(proposed, "ballot") or after.proposed == proposed:
        return True
    with suppress(NodeError):  # its promises have further fields, so ours prove nothing
        if _proposes_after_restart(node_of(after), proposed.ballot):
            return (
                f"{after.id} has proposed {proposed.value!r} in ballot {proposed.ballot}, and "
                "starts that ballot again after a restart. If duplicates of the old promises then "
                "arrive, it proposes a second value in the same ballot, and both can be chosen"
            )
    return True


def _proposes_after_restart(proposer: Node, ballot: Any) -> bool:
    """Whether a restart, a new request and old promises make it propose in an earlier ballot."""
    node = step(restart(proposer), Start()).node
    node, effects = step(node, Deliver(WORLD, Invoke(Propose(_ANOTHER_VALUE))))
    prepares = (e for e in effects if isinstance(e, Send) and e.msg == Prepare(ballot))
    for prepare in prepares:
        node, answers = step(node, Deliver(prepare.dst, Promise(ballot, None)))
        if any(isinstance(e, Send) and e.msg == Accept(ballot, _ANOTHER_VALUE) for e in answers):
            return True
    return False


@always("PromisedCoversAccepted", reads=("promised", "accepted"))
def VOTE_IS_A_PROMISE(state: GlobalState) -> PredicateResult:
    """After a vote, an acceptor refuses lower ballots, whether or not it has raised `promised`."""
    for acceptor in state.having("promised", "accepted"):
        vote, lower = acceptor.accepted, acceptor.promised
        if vote is None or vote.ballot <= lower or not lower.proposer:
            continue
        sent = replies(state, acceptor.id, lower.proposer, Accept(lower, "another value"))
        if Accepted(lower, "another value") in sent:
            return (
                f"{acceptor.id} has accepted {vote.value!r} in ballot {vote.ballot}, but would "
                f"still accept another value in the lower ballot {lower}"
            )
    return True


@always_step("HighestBallotWins")
def HIGHEST_BALLOT_WINS(before: NodeView, after: NodeView) -> PredicateResult:
    """A proposer adopts the value with the highest ballot, even if more promises report another."""
    ballot = read_field(after, "ballot", None)
    if not isinstance(ballot, Ballot) or ballot == before.ballot or ballot.round < 3:
        return True
    old, new = (Proposal(Ballot(n, after.id), value) for n, value in ((1, "old"), (2, "new")))
    proposer: Any = node_of(after)
    with suppress(NodeError):
        for name, report in zip(after.acceptors, (old, new, old), strict=False):
            proposer = step(proposer, Deliver(name, Promise(ballot, report))).node
        is_allowed = (
            paxos_history.REPORTED_VALUE_IS_ADOPTED.predicate(after, NodeView(proposer)) is True
        )
        if not is_allowed and proposer.proposed.value == old.value:
            return (
                f"{after.id} would propose a value that two promises report from ballot "
                f"{old.ballot}, although a third reports another from ballot {new.ballot}. The "
                "value with the highest ballot may have been chosen, however few promises report it"
            )
    return True


# --- rules ---------------------------------------------------------------------------------------


@rule_for(Node)
def _ballot_rule(_: Node, model: Model) -> Iterator[Property]:
    servers = model.servers()
    if keeps_disks(model) and all(isinstance(node, Acceptor | Learner) for node in servers):
        yield from (paxos_history.PROPOSAL_IS_SAFE, paxos_history.REPORTED_VALUE_IS_ADOPTED)
        yield from (VOTE_IS_A_PROMISE, HIGHEST_BALLOT_WINS)
        if not any(map(_has_flexible_quorums, servers)):
            yield from paxos_history.FOR_MAJORITIES


def _has_flexible_quorums(node: Node) -> bool:
    """Whether a node may need more than a majority in phase 1, and so less in phase 2."""
    if not isinstance(node, Proposer):
        return False
    has_own_rule = type(node).has_phase_1_quorum is not Proposer.has_phase_1_quorum
    return has_own_rule or node.quorums is not None


# --- variants ------------------------------------------------------------------------------------


@dataclass(frozen=True)
class BareMajorities(Network):
    """Each node reaches only a majority of the voters, and these majorities barely overlap."""

    voters: tuple[NodeId, ...] = ()

    def _between(self, src: NodeId, dst: NodeId) -> Network:
        if dst not in self.voters or not src[1:].isdigit():
            return self
        count = len(self.voters)
        first = (int(src[1:]) - 1) * (count // 2)
        is_near = (self.voters.index(dst) - first) % count <= count // 2
        return self if is_near else replace(self, loss=0.9)


def with_flexible_quorums(model: Model, voter: type[Node], counter: type[Node]) -> Model:
    """Make phase 2 quorums small, unless the class has its own rule and may ignore the option."""
    names = names_of(model, voter)
    if len(names) < 3 or any(_counts_by_itself(type(node)) for node in model.servers()):
        return model
    quorums = Flexible.of_sizes(names, phase_1=len(names) - 1, phase_2=2)
    return with_options(model, counter, quorums=quorums)


def _counts_by_itself(cls: type[Node]) -> bool:
    counting = {"has_quorum", "has_phase_1_quorum", "has_phase_2_quorum"}
    counting |= {"on_promise", "on_accepted", "count_promises", "count_votes", "holds_lease"}
    own = (base for base in cls.__mro__ if not base.__module__.startswith("clusterlab.protocols"))
    return any(counting & vars(base).keys() for base in own)


def _with_false_proposals(model: Model) -> Model:
    """Give a false value to the first proposal of the first two proposers."""
    proposers = dict.fromkeys(name for name, _ in model.invoke)
    values = dict(zip(proposers, FALSE_VALUES, strict=False))
    invoke = tuple(
        (name, Propose(values.pop(name)) if name in values else call) for name, call in model.invoke
    )
    return replace(model, invoke=invoke)


def _variants(target: FuzzTarget, node: type[Any], size: int | None) -> Iterator[Model]:
    three, five = (_with_false_proposals(*target.models(node, size or n)) for n in (3, 5))
    # With heavy loss, many ballots end with the votes of a minority.
    lossy = replace(SLUGGISH, loss=0.3)
    yield from (replace(five, network=lossy), replace(three, network=lossy))
    for model, delay_ms in ((five, 70), (five, 90), (five, 120), (five, 150), (three, 90)):
        yield replace(
            model,
            network=BareMajorities(delay_ms=(1, delay_ms), voters=names_of(model, Acceptor)),
            # The proposals are concurrent, and nothing but the network disturbs them.
            faults=Faults(
                links="lossy-fifo",
                failures="none",
                fault_phase_ms=300,
                without=(Pause, LinkFault, DuplicateMessage),
            ),
        )
    patient = with_options(three, Proposer, backoff_factor=2)
    yield replace(with_options(patient, Acceptor, nacks=False), network=SLUGGISH)
    yield replace(with_flexible_quorums(five, Acceptor, Learner), network=lossy)


# --- targets -------------------------------------------------------------------------------------

_PROPOSERS = ("p1", "p2", "p3")

SLOW_NETWORK = Network(delay_ms=(5, 120))
"""A slow network. On a fast network, the decision would be made before the first fault."""


def _separate_roles(role: type[Any], size: int) -> list[Node]:
    """Create three proposers, `size` acceptors and a learner, with `role` in its proper place."""
    proposer = role if issubclass(role, Proposer) else Proposer
    acceptor = role if issubclass(role, Acceptor) else Acceptor
    learner = Learner if issubclass(role, Proposer | Acceptor) else role
    acceptors = tuple(f"a{number}" for number in range(1, size + 1))
    return [
        *(proposer(name, acceptors=acceptors) for name in _PROPOSERS),
        *(acceptor(name, learners=(*_PROPOSERS, "l1")) for name in acceptors),
        learner("l1", acceptors=acceptors),
    ]


@target(
    "paxos-distinguished", Distinguished, sizes=(3, 4), variants=_variants, rules=(_ballot_rule,)
)
@target(
    "paxos",
    Paxos,
    sizes=(3, 4),
    variants=_variants,
    rules=(_ballot_rule,),
    accepts=(Acceptor, Learner),
)
def paxos_model(node: type[Any], size: int) -> Model:
    """Exactly one value is chosen, and every proposer learns it."""
    has_one_role = issubclass(node, Acceptor | Learner) and not hasattr(node, "group")
    proposers = _PROPOSERS if has_one_role else [f"n{number}" for number in range(1, size + 1)]
    proposals = tuple(
        (name, Propose(f"{color} of {name}")) for color in ("red", "green") for name in proposers
    )
    return Model(
        partial(_separate_roles, node, size) if has_one_role else partial(node.group, size),
        invoke=proposals,
        invoke_again=True,
        properties=(
            *invariants.SAFETY,
            CHOSEN_VALUE_IS_KEPT,
            BALLOTS_ARE_NOT_REUSED,
            invariants.VALUE_CHOSEN,
            DECIDES,
        ),
        spec=Decision(),
        network=SLOW_NETWORK,
        faults=Faults(fault_phase_ms=1_500, tolerated_failures=(size - 1) // 2),
    )
