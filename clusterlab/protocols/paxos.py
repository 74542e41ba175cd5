"""Single-decree Paxos: the nodes agree on one value, and that value never changes.

Source: Leslie Lamport, "Paxos Made Simple", 2001, §2.2 to §2.5. Comments quote the paper above the
code that implements it. The paper's proposal numbers are called ballots here. A `Ballot` includes
the proposer's ID, so two proposers never use the same ballot.

Differences from the paper:

- An acceptor that rejects a request replies with a `Nack`, as §2.2 recommends. This is an
  optimization, and safety doesn't depend on it.
- Any node may propose. To keep dueling proposers from preempting each other forever, a proposer
  waits for a random time before it retries, optionally with exponential backoff. The distinguished
  proposer of §2.4 is in `distinguished_proposer.py`.
- Each phase can use its own quorums, as in "Flexible Paxos" (Howard, Malkhi and Spiegelman, 2016).
  The default is any majority, as in Lamport's paper.
- Every proposer is also a learner, because it has to return the chosen value to its user.
- Phase 2 requests go to all acceptors, including those that didn't promise. The paper allows any
  set of acceptors.

For agreement on a sequence of values (§3), see `multi_paxos`.
"""

from collections.abc import Collection
from typing import Any, ClassVar, NamedTuple, Self, cast

from clusterlab.core.arguments import declared_type
from clusterlab.core.delays import scaled
from clusterlab.core.display import draw
from clusterlab.core.errors import BadValue
from clusterlab.core.history import Invoke, Invoked, Returned
from clusterlab.core.message import Tag
from clusterlab.core.node import WORLD, Delay, Message, Node, NodeId, Timer, durable, volatile
from clusterlab.core.outcomes import ClusterState, Goal
from clusterlab.core.quorum import Flexible, is_majority
from clusterlab.protocols import paxos_outcomes
from clusterlab.protocols.paxos_narrator import PaxosNarrator

__all__ = [
    "ZERO",
    "Accept",
    "Accepted",
    "Acceptor",
    "Ballot",
    "Learner",
    "Nack",
    "Paxos",
    "Prepare",
    "Promise",
    "Proposal",
    "ProposalOverdue",
    "Propose",
    "Proposer",
    "paxos_cluster",
]


CHOSEN_ROUND = 10**9
"""The round in which Multi-Paxos stores a value that is known to be chosen."""


class Ballot(NamedTuple):
    """A proposal number. Ballots are ordered by round, and the proposer's ID breaks ties."""

    # §2.5: "different proposers choose their numbers from disjoint sets of numbers"
    round: int
    proposer: NodeId

    def __str__(self) -> str:
        """Format round 2 of proposer p1 as `2.p1`, and the initial ballot as `0`."""
        if self.round == CHOSEN_ROUND:
            return self.proposer
        return f"{self.round}.{self.proposer}" if self.proposer else f"{self.round}"


ZERO = Ballot(0, "")
"""The initial ballot, which is lower than any ballot that a proposer uses."""

BACKOFF_FACTOR_MAX = 16
"""The cap on a proposer's exponential backoff, as a multiple of `retry_ms`."""


def _as_ballot(given: object) -> Ballot:
    match given:
        case int(number) if number >= 0:
            return Ballot(number, "")
        case (int(number), str(proposer)):
            return Ballot(number, proposer)
    raise BadValue(f"{given!r} isn't a ballot. Use a round such as 2, or a pair such as (2, 'p1').")


class Proposal(NamedTuple):
    """A value together with the ballot in which it was proposed."""

    ballot: Ballot
    value: Any


class Prepare(Message, says="Promise to reject every ballot below {ballot}"):
    """Phase 1a, proposer to acceptors: asks for a promise to reject all lower ballots."""

    ballot: Ballot

    def tag_in_views(self) -> Tag:
        return Tag("Prepare", note=f"ballot {self.ballot}")


def _promise(m: Promise) -> str:
    accepted = f"{m.accepted.value} in ballot {m.accepted.ballot}" if m.accepted else "nothing"
    return f"I promise ballot {m.ballot}. I've accepted {accepted}"


class Promise(Message, says=_promise):
    """Phase 1b, acceptor to proposer: promises to accept no proposal below `ballot`.

    `accepted` is the highest-numbered proposal that the acceptor has accepted so far, if any.
    """

    ballot: Ballot
    accepted: Proposal | None

    def tag_in_views(self) -> Tag:
        if self.accepted is None:
            return Tag("Promise, no vote yet", note=f"ballot {self.ballot}")
        return Tag("Promise, voted", self.accepted.value, f"in ballot {self.accepted.ballot}")


class Accept(Message, says="Accept {value} in ballot {ballot}"):
    """Phase 2a, proposer to acceptors: asks them to accept `value` in this ballot."""

    ballot: Ballot
    value: Any


class Accepted(Message, says="I've accepted {value} in ballot {ballot}"):
    """Phase 2b, acceptor to learners: reports that the acceptor has accepted this proposal."""

    ballot: Ballot
    value: Any


class Nack(Message, says="No to ballot {ballot}. I've promised {promised}"):
    """Acceptor to proposer: rejects `ballot` and reports the ballot that was promised instead."""

    ballot: Ballot
    promised: Ballot

    def tag_in_views(self) -> Tag:
        return Tag("Rejected", ..., f"promised {self.promised}")


class Propose(Message, says="Propose {value}"):
    """A user operation that proposes `value`. It returns the chosen value, which may differ."""

    value: Any


class ProposalOverdue(Timer, says="Try again with a higher ballot"):
    """Fires when a ballot times out, or when the backoff after a `Nack` ends."""


class Acceptor(Node):
    """A Paxos acceptor, which stores its latest promise and accepted proposal on disk.

    A value is chosen once a majority of acceptors have accepted it in the same ballot.

    Args:
        learners: The nodes to notify of each accepted proposal.
        nacks: Whether to reply to a rejected request with a `Nack`. If False, the request is
            ignored.

    An acceptor can start with a given promise and vote:

    >>> Acceptor("a1", learners=(), promised=3, accepted=(2, "Ada")).accepted.value
    'Ada'
    """

    learners: tuple[NodeId, ...]
    nacks: bool = True

    epoch_name_in_views = ""  # views show whole ballots instead of their rounds

    # §2.2: "an acceptor must remember this information even if it fails and then restarts"
    promised: Ballot = durable(ZERO)
    accepted: Proposal | None = durable(None)

    narrator_class = PaxosNarrator
    why_phrases: ClassVar = {
        "reject_ballot": "{node} has promised ballot {self.promised}, which rules out {m.ballot}",
        "on_prepare": "{node} had no promise above {m.ballot} on record",
        "on_accept": "{node} had no promise above {m.ballot} on record",
    }

    def on_prepare(self, src: NodeId, m: Prepare) -> None:
        """Phase 1b: promise to reject lower ballots, and report the last accepted proposal."""
        if self.may_promise(m.ballot):
            self.promised = m.ballot
            self.send(src, Promise(m.ballot, self.accepted))
        else:
            self.reject_ballot(src, m.ballot)

    def on_accept(self, src: NodeId, m: Accept) -> None:
        """Phase 2b: accept the proposal, unless a higher ballot has been promised."""
        if self.may_accept(m.ballot):
            self.promised = m.ballot
            self.accepted = Proposal(m.ballot, m.value)
            # §2.3: "have each acceptor, whenever it accepts a proposal, respond to all learners,
            # sending them the proposal"
            self.broadcast(Accepted(m.ballot, m.value), self.learners)
        else:
            self.reject_ballot(src, m.ballot)

    def reject_ballot(self, proposer: NodeId, ballot: Ballot) -> None:
        """Reject a ballot that is too low, so that the proposer can retry with a higher ballot."""
        # §2.2: "it should probably inform the proposer, who should then abandon its proposal"
        if self.nacks:
            self.send(proposer, Nack(ballot, self.promised))

    def may_promise(self, ballot: Ballot) -> bool:
        """Return whether `ballot` is higher than every ballot promised so far."""
        # §2.2: "If an acceptor receives a prepare request with number n greater than that of any
        # prepare request to which it has already responded, then it responds"
        return ballot > self.promised

    def may_accept(self, ballot: Ballot) -> bool:
        """Return whether `ballot` is at least as high as the promised ballot."""
        # §2.2: "it accepts the proposal unless it has already responded to a prepare request
        # having a number greater than n"
        return ballot >= self.promised

    def expand_initial_state(self, given: dict[str, Any]) -> dict[str, Any]:
        """Accept a number as a ballot, and a pair as a proposal. A vote implies its promise.

        :meta private:
        """
        accepted = given.get("accepted")
        if accepted is not None:
            if not isinstance(accepted, tuple | list) or len(accepted) != 2:
                raise BadValue(f"{self} needs a ballot and a value, as in accepted=(2, 'Ada').")
            accepted = Proposal(_as_ballot(accepted[0]), accepted[1])
        promised = _as_ballot(given.get("promised") or ZERO)
        promised = max(promised, accepted.ballot) if accepted else promised
        return {**given, "promised": promised, "accepted": accepted}

    def unexpanded_initial_state(self) -> dict[str, Any]:
        """Return the promise and the vote, if either was assigned as a number or a plain pair.

        :meta private:
        """
        state: dict[str, Any] = {"promised": self.promised, "accepted": self.accepted}
        if any(declared_type(type(self), name) is Any for name in state):
            return {}  # a subclass has declared ballots of its own
        vote = state["accepted"]
        is_vote = vote is None or (isinstance(vote, Proposal) and isinstance(vote.ballot, Ballot))
        return {} if is_vote and isinstance(self.promised, Ballot) else state

    def status(self) -> dict[str, Any]:
        label = f"promised {self.promised}" if self.promised != ZERO else "no promise"
        if self.accepted is not None:
            label += f" · {self.accepted.value}"
        return {"role": "acceptor", "epoch": self.promised.round, "label": label}

    def describe_change(self, name: str, before: Self) -> str | None:
        """Describe a new promise or a newly accepted proposal for a trace explanation."""
        # An exercise solution may store anything in these fields, so check their types first.
        has_ballots = all(isinstance(node.promised, Ballot) for node in (self, before))
        if not has_ballots or not isinstance(self.accepted, Proposal | None):
            return None
        if name == "accepted" and self.accepted not in (None, before.accepted):
            ballot, value = self.accepted
            though = f", although it promised {before.promised}" if ballot < before.promised else ""
            return f"accepts {value!r} in ballot {ballot}{though}"
        if name == "promised" and self.promised > before.promised:
            just_accepted = self.accepted is not None and self.accepted.ballot == self.promised
            return "" if just_accepted else f"promises {self.promised}"
        return super().describe_change(name, before)

    def drawing(self) -> list[draw.Figure]:
        ballot, value = self.accepted or (None, None)
        promised = None if self.promised == ZERO else str(self.promised)
        return [
            draw.Value("promised", promised, compare=False),
            draw.Value("accepted", value, version=ballot),
            draw.Vote(ballot, value, None if promised is None else self.promised),
        ]

    def possible_outcomes(self, now: ClusterState) -> dict[str, Goal]:
        """Ask which values can be chosen, and whether two can."""
        return paxos_outcomes.outcomes(now, Propose, {Acceptor, Learner, Proposer, Paxos})

    def facts_to_remember(self) -> list[paxos_outcomes.Vote]:
        """Return the latest vote, which still counts after a later one has replaced it."""
        return paxos_outcomes.latest_vote(self)


class Learner(Node):
    """A Paxos learner, which finds out the chosen value by counting `Accepted` messages.

    Args:
        acceptors: The IDs of all acceptors.
        quorums: The quorums for phase 1 and phase 2. None means any majority.
    """

    acceptors: tuple[NodeId, ...]
    quorums: Flexible | None = None

    epoch_name_in_views = ""  # views show whole ballots instead of their rounds

    votes: dict[Ballot, set[NodeId]] = volatile({})
    chosen: Proposal | None = volatile(None)

    why_phrases: ClassVar = {
        "is_majority(votes, self.acceptors)": "{node} had heard from a majority ({0})",
        "not is_majority(votes, self.acceptors)": "{node} has heard only from {0}, which is no "
        "majority",
        "Prepare": "{node} is starting a ballot, and needs promises before it may propose",
    }

    def on_accepted(self, src: NodeId, m: Accepted) -> None:
        """Count an acceptor's vote, and learn the value once its ballot has a quorum."""
        # §2.3: "a learner must find out that a proposal has been accepted by a majority of
        # acceptors". Votes are counted per ballot, even if two ballots carry the same value.
        votes = self.votes.setdefault(m.ballot, set())
        is_new = src not in votes
        votes.add(src)
        if is_new and self.has_quorum(votes):
            self.learn(Proposal(m.ballot, m.value))

    def has_quorum(self, votes: Collection[NodeId]) -> bool:
        """Return whether these acceptors form a phase 2 quorum, which can choose a value."""
        if self.quorums is not None:
            return self.quorums.phase_2.is_quorum(votes)
        return is_majority(votes, self.acceptors)

    def learn(self, proposal: Proposal) -> None:
        """Record the chosen value. Paxos guarantees that it matches any value learned earlier."""
        if self.chosen is None or self.chosen.value != proposal.value:
            self.note("chosen", proposal)
        self.chosen = self.chosen or proposal

    def status(self) -> dict[str, Any]:
        if self.chosen is None:
            return {"role": "learner", "epoch": 0, "label": "nothing chosen"}
        epoch, value = self.chosen.ballot.round, self.chosen.value
        return {"role": "learner", "epoch": epoch, "label": f"chosen: {value}"}

    def drawing(self) -> list[draw.Figure]:
        rule = [] if self.quorums is None else [draw.VotingRule(self.quorums.phase_2.is_quorum)]
        if self.chosen is not None:
            return [draw.Value("chosen", self.chosen.value, version=self.chosen.ballot), *rule]
        if not self.votes or rule:
            return [*rule]
        return [draw.Quorum("heard", self.votes[max(self.votes)], self.acceptors)]


class Proposer(Learner):
    """A Paxos proposer, which runs both phases on behalf of its user.

    It proposes the user's value, unless another value may already have been chosen.

    Args:
        acceptors: The IDs of all acceptors.
        retry_ms: How long to wait after starting a ballot, or after a `Nack`, before retrying with
            a higher ballot. Use a range: with the same fixed delay, two proposers can preempt each
            other forever (livelock).
        backoff_factor: The factor by which the delay grows with each retry of the same request. A
            factor of 1 disables exponential backoff.
    """

    retry_ms: Delay = (100, 300)
    backoff_factor: int = 1

    # §2.5: "Each proposer remembers (in stable storage) the highest-numbered proposal it has tried
    # to issue and begins phase 1 with a higher proposal number than any it has already used."
    round: int = durable(0)

    ballot: Ballot | None = volatile(None)  # None while no ballot is in progress
    promises: dict[NodeId, Proposal | None] = volatile({})
    proposed: Proposal | None = volatile(None)  # the current ballot's phase 2 proposal
    tries: int = volatile(0)  # ballots started for the current request
    user_request: Propose | None = volatile(None)
    queued_requests: tuple[Message, ...] = volatile(())  # requests that haven't been started yet

    invokable_operation_types = (Propose,)
    related_classes_advice = (
        "To try a quorum that is too small, subclass Paxos and override has_quorum(votes)."
    )

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Queue a user's request. Requests are handled one at a time."""
        self.queued_requests += (m.operation,)
        if self.user_request is None:
            self.start_next_request()

    def start_next_request(self) -> None:
        """Start the next queued request. If a value is already chosen, answer immediately."""
        if self.queued_requests:
            request, self.queued_requests = self.queued_requests[0], self.queued_requests[1:]
            assert type(request).__name__ == "Propose", (
                f"A proposer can't run {request}. Use Propose(value)."
            )
            self.user_request = cast(Propose, request)
            self.tries = 0
            self.send(WORLD, Invoked(request))
            if self.chosen is None:
                self.start_ballot()
            else:
                self.reply_to_user()

    def start_ballot(self) -> None:
        """Phase 1a: start a new, higher ballot and ask the acceptors for promises."""
        # §2.2: "A proposer selects a proposal number n and sends a prepare request with number n
        # to a majority of acceptors." We send it to all of them, so that any majority can reply.
        self.ballot = self.next_ballot()
        self.promises, self.proposed = {}, None
        self.tries += 1
        self.set_timer(ProposalOverdue(), self.retry_delay_ms())
        self.broadcast(Prepare(self.ballot), self.acceptors)

    def retry_delay_ms(self) -> Delay:
        """Return the delay before the next retry, including any exponential backoff."""
        factor: int = min(self.backoff_factor ** max(0, self.tries - 1), BACKOFF_FACTOR_MAX)
        return scaled(self.retry_ms, factor)

    def next_ballot(self) -> Ballot:
        """Advance to the next round, and return a ballot that has never been used."""
        self.round += 1
        return Ballot(self.round, self.id)

    def on_promise(self, src: NodeId, m: Promise) -> None:
        """Phase 2a: once a quorum has promised, propose a value. Each ballot proposes only once."""
        if not self.is_current(m.ballot) or self.proposed is not None:
            return
        self.promises[src] = m.accepted
        if self.has_phase_1_quorum(self.promises):
            self.proposed = Proposal(m.ballot, self.pick_value())
            # §2.2: "This need not be the same set of acceptors that responded to the initial
            # requests."
            self.broadcast(Accept(m.ballot, self.proposed.value), self.acceptors)

    def has_phase_1_quorum(self, promised: Collection[NodeId]) -> bool:
        """Return whether these acceptors form a phase 1 quorum."""
        if self.quorums is not None:
            return self.quorums.phase_1.is_quorum(promised)
        return self.has_quorum(promised)

    def is_current(self, ballot: Ballot) -> bool:
        """Return whether a reply is for the current ballot. Other replies must be ignored."""
        return ballot == self.ballot

    def pick_value(self) -> Any:
        """Return the value to propose in the current ballot."""
        # §2.2: "v is the value of the highest-numbered proposal among the responses, or is any
        # value if the responses reported no proposals"
        reported = [proposal for proposal in self.promises.values() if proposal is not None]
        if reported:
            return max(reported, key=lambda proposal: proposal.ballot).value
        return self.requested_value()

    def requested_value(self) -> Any:
        """Return the value to propose if no acceptor reported an accepted proposal."""
        assert self.user_request is not None
        return self.user_request.value

    def on_nack(self, src: NodeId, m: Nack) -> None:
        """Abandon a preempted ballot, and retry with a higher ballot after a delay."""
        # §2.2: "It is probably a good idea to abandon a proposal if some proposer has begun trying
        # to issue a higher-numbered one."
        if self.is_current(m.ballot) and m.promised > m.ballot:
            self.round = max(self.round, m.promised.round)
            self.ballot = None
            self.set_timer(ProposalOverdue(), self.retry_delay_ms())

    def on_proposal_overdue(self, t: ProposalOverdue) -> None:
        """Retry with a higher ballot if the user is still waiting for a result."""
        if self.user_request is not None:
            self.start_ballot()

    def learn(self, proposal: Proposal) -> None:
        """Record the chosen value. If a user is waiting, return the value to that user."""
        super().learn(proposal)
        if self.user_request is not None:
            self.reply_to_user()

    def reply_to_user(self) -> None:
        """Return the chosen value to the user, and move on to the next request."""
        assert self.chosen is not None
        self.user_request = self.ballot = None
        self.cancel_timer(ProposalOverdue())
        self.send(WORLD, Returned("ok", self.chosen.value))
        self.start_next_request()

    def status(self) -> dict[str, Any]:
        label = "idle"
        if self.chosen is not None:
            label = f"chosen: {self.chosen.value}"
        elif self.ballot is not None:
            phase = "preparing" if self.proposed is None else "proposing"
            label = f"{phase} {self.ballot}"
        elif self.user_request is not None:
            label = "waiting"
        return {"role": "proposer", "epoch": self.round, "label": label}

    def describe_change(self, name: str, before: Self) -> str | None:
        if name == "proposed" and isinstance(self.proposed, Proposal) and not before.proposed:
            return f"proposes {self.proposed.value!r} in ballot {self.proposed.ballot}"
        if name in ("round", "ballot", "proposed", "tries", "user_request"):
            return ""
        return super().describe_change(name, before)

    def drawing(self) -> list[draw.Figure]:
        if self.chosen is not None or self.ballot is None or self.quorums is not None:
            return Learner.drawing(self)
        if self.proposed is None:
            return [draw.Quorum("promises", self.promises, self.acceptors)]
        shown: list[draw.Figure] = [draw.Value("value", self.proposed.value)]
        if votes := self.votes.get(self.ballot):
            return [draw.Quorum("heard", votes, self.acceptors), *shown]
        if self.user_request is not None and self.user_request.value != self.proposed.value:
            return [draw.Value("wanted", self.user_request.value), *shown]
        return shown


class Paxos(Acceptor, Proposer):
    """A server that is proposer, acceptor and learner at once, as in most real systems.

    >>> [server.id for server in Paxos.group(3)]
    ['n1', 'n2', 'n3']
    """

    @classmethod
    def group(cls, size: int = 3, **options: Any) -> list[Self]:
        """Create `size` servers named n1, n2, ..., each of which plays all three roles."""
        names = tuple(f"n{i}" for i in range(1, size + 1))
        return [cls(name, acceptors=names, learners=names, **options) for name in names]

    def status(self) -> dict[str, Any]:
        if self.user_request is not None or self.chosen is not None:
            role = "proposer" if self.user_request is not None else "acceptor"
            return {**Proposer.status(self), "role": role, "epoch": self.promised.round}
        return Acceptor.status(self)

    def drawing(self) -> list[draw.Figure]:
        return [*Acceptor.drawing(self), *Proposer.drawing(self)]


def paxos_cluster(
    proposers: int = 2, acceptors: int = 3, learners: int = 1, **options: Any
) -> list[Node]:
    """Create a Paxos cluster in which each node has a single role.

    Args:
        proposers: The number of proposers, named p1, p2, ...
        acceptors: The number of acceptors, named a1, a2, ...
        learners: The number of learners, named l1, l2, ...
        **options: Settings for each `Proposer`. The learners share its `quorums`.

    Returns:
        The proposers, then the acceptors, then the learners.

    >>> [node.id for node in paxos_cluster()]
    ['p1', 'p2', 'a1', 'a2', 'a3', 'l1']
    """
    quorums = options.get("quorums")
    proposer_ids, acceptor_ids, learner_ids = (
        tuple(f"{letter}{i}" for i in range(1, count + 1))
        for letter, count in (("p", proposers), ("a", acceptors), ("l", learners))
    )
    return [
        *(Proposer(name, acceptors=acceptor_ids, **options) for name in proposer_ids),
        *(Acceptor(name, learners=proposer_ids + learner_ids) for name in acceptor_ids),
        *(Learner(name, acceptors=acceptor_ids, quorums=quorums) for name in learner_ids),
    ]
