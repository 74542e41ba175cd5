"""Puzzles for `be_the_network`, in which you drive Paxos or Raft into a particular state.

Each function returns a game with a prepared starting position and a goal. The labs that use the
puzzles (14 to 17, and 21) have hints and a solution for each one.

>>> game = half_accepted()
>>> for acceptor in ("a1", "a2"):
...     game.deliver("p2", acceptor)
...     game.deliver(acceptor, "p2")
>>> game.reached
True
"""

from functools import partial

from clusterlab.core.display.narration import Point
from clusterlab.core.node import Delay, Message, Node, NodeId
from clusterlab.core.spec import Buy, Get, Put
from clusterlab.course import paxos_causes, raft_causes
from clusterlab.course.planted_bugs.raft_election import FreesItsVote
from clusterlab.course.puzzle_setup import deliver_within, drop_all, elect, links_in_use, puzzle
from clusterlab.notebook.playing.network_game import NetworkGame, be_the_network
from clusterlab.protocols.client import Client
from clusterlab.protocols.paxos import (
    Accept,
    Accepted,
    Acceptor,
    Ballot,
    Nack,
    Propose,
    Proposer,
    paxos_cluster,
)
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.raft.flow_control import OVERDUE_HEARTBEATS
from clusterlab.protocols.raft.membership import ChangeMembers, Membership
from clusterlab.replay.figures import label_of
from clusterlab.sim import Simulation

__all__ = [
    "choose_bob",
    "choose_two_values",
    "duel",
    "erase_a_write",
    "erase_with_a_longer_log",
    "figure_8",
    "flp_adversary",
    "grow_to_five",
    "half_accepted",
    "stale_candidate",
    "stale_read",
    "two_leaders",
    "vote_again",
    "vote_twice",
]

ACCEPTORS = ("a1", "a2", "a3")
THREE = ("n1", "n2", "n3")
FIVE = (*THREE, "n4", "n5")
WRITE = Put("x", 1)


# --- Paxos ---------------------------------------------------------------------------------------


def _paxos(acceptor: type[Acceptor] = Acceptor) -> list[Node]:
    proposers = paxos_cluster(proposers=2, acceptors=3, learners=0)[:2]
    return [*proposers, *(acceptor(name, learners=("p1", "p2")) for name in ACCEPTORS)]


def _propose(sim: Simulation, proposer: NodeId, value: str) -> None:
    sim.submit(proposer, Propose(value))
    deliver_within(sim, proposer)


def _phase_1(sim: Simulation, proposer: NodeId, value: str, quorum: tuple[NodeId, ...]) -> None:
    _propose(sim, proposer, value)
    for acceptor in ACCEPTORS:
        if acceptor in quorum:
            sim.deliver(proposer, acceptor, "Prepare")
            sim.deliver(acceptor, proposer, "Promise")
        else:
            sim.drop(proposer, acceptor, "Prepare")


def _only_a1_accepts(first: str, second: str, sim: Simulation) -> None:
    _phase_1(sim, "p1", first, ("a1", "a2"))
    sim.deliver("p1", "a1", "Accept")
    drop_all(sim)
    _propose(sim, "p2", second)


def _chosen(sim: Simulation) -> set[str]:
    voters: dict[Accepted, set[NodeId | None]] = {}
    for event in sim.trace.of("send"):
        if isinstance(event.data["msg"], Accepted):
            voters.setdefault(event.data["msg"], set()).add(event.node)
    return {accepted.value for accepted, who in voters.items() if len(who) >= 2}


def _has_two_values(sim: Simulation) -> bool:
    return len(_chosen(sim)) > 1


def vote_again(proposer: type[Proposer]) -> NetworkGame:
    """Two proposers have started, for Ada and Bob. Get both chosen, if `proposer` allows it."""

    def setup(sim: Simulation) -> None:
        _propose(sim, "p1", "Ada")
        _propose(sim, "p2", "Bob")

    nodes = [*(proposer(name, acceptors=ACCEPTORS) for name in ("p1", "p2")), *_paxos()[2:]]
    goal = "Make an acceptor change its vote, so that both Ada and Bob are chosen."
    return puzzle(nodes, setup, _has_two_values, goal, cause=paxos_causes.two_values)


def half_accepted(first: str = "red", second: str = "green") -> NetworkGame:
    """Only a1 has accepted `first`, and p2 wants `second`. Complete its phase 1 with a1 and a2."""

    def dead_end(sim: Simulation) -> str:
        if "a3" in sim.state("p2")["promises"]:
            return "p2 uses only its first two promises, and one is from a3."
        return ""

    return puzzle(
        _paxos(),
        partial(_only_a1_accepts, first, second),
        lambda sim: {*sim.state("p2")["promises"]} == {"a1", "a2"},
        "Give p2 the promises of a1 and a2.",
        cause=paxos_causes.last_proposal,
        dead_end=dead_end,
    )


def _choose_second(first: str, second: str) -> NetworkGame:
    setup = partial(_only_a1_accepts, first, second)
    goal, cause = f"Get {second} chosen.", partial(paxos_causes.vote_passed_over, first, second)

    def dead_end(sim: Simulation) -> str:
        if first in _chosen(sim):
            return f"{first} is chosen, so {second} never can be."
        return ""

    return puzzle(
        _paxos(), setup, lambda sim: second in _chosen(sim), goal, cause=cause, dead_end=dead_end
    )


def choose_bob() -> NetworkGame:
    """Only a1 has accepted Ada, and p2 wants Bob. Get Bob chosen."""
    return _choose_second("Ada", "Bob")


def choose_two_values(
    acceptor: type[Acceptor], first: str = "red", second: str = "green"
) -> NetworkGame:
    """Both proposers have finished phase 1. Get both values chosen, if `acceptor` allows it."""

    def setup(sim: Simulation) -> None:
        _phase_1(sim, "p1", first, ("a1", "a2"))
        _phase_1(sim, "p2", second, ("a2", "a3"))

    means = "a forgotten promise" if "promised" in acceptor._volatile else "a late vote"
    goal = f"Use {means} to get both {first} and {second} chosen."
    cause = paxos_causes.two_values
    return puzzle(_paxos(acceptor), setup, _has_two_values, goal, crashes=True, cause=cause)


def duel(first: str = "red", second: str = "green") -> NetworkGame:
    """Two proposers compete. Make each of them fail in phase 2."""

    def setup(sim: Simulation) -> None:
        _phase_1(sim, "p1", first, ("a1", "a2"))
        _propose(sim, "p2", second)

    def both_failed(sim: Simulation) -> bool:
        rejecting: dict[Ballot, set[NodeId | None]] = {}
        for event in sim.trace.of("send"):
            if isinstance(nack := event.data["msg"], Nack) and event.cause is not None:
                request = sim.trace[event.cause]
                if request.kind == "deliver" and isinstance(request.data["msg"], Accept):
                    rejecting.setdefault(nack.ballot, set()).add(event.node)
        return len({ballot.proposer for ballot, who in rejecting.items() if len(who) >= 2}) == 2

    goal = "Make a majority reject an Accept from p1, and also one from p2."
    return puzzle(_paxos(), setup, both_failed, goal, cause=paxos_causes.preempted)


def flp_adversary(*, retry_ms: Delay = 10, round_trip_max_ms: float | None = None) -> NetworkGame:
    """Two proposers compete. Deliver every message, and keep both of their values possible.

    Args:
        retry_ms: How long a rejected proposer waits before it retries. A range makes it random.
        round_trip_max_ms: The longest that a request and its reply may take. None means no bound.

    Returns:
        A game whose `autoplay` method lets the kit take over as the adversary.

    >>> game = flp_adversary()
    >>> game.autoplay(moves=20)
    >>> game.reached
    True
    """
    from clusterlab.course.lab_14_paxos import adversary  # noqa: PLC0415 - its search loads slowly

    return adversary.AdversaryGame(retry_ms, round_trip_max_ms)


# --- Raft ----------------------------------------------------------------------------------------


def _n1_leads(sim: Simulation) -> None:
    elect(sim, "n1", "n2")
    deliver_within(sim, *THREE)


def _add_client(sim: Simulation, name: NodeId, server: NodeId) -> None:
    sim.add_client(Client(name, servers=(server,)))


def _holders(sim: Simulation) -> list[NodeId]:
    """Return the servers that have a client's command in their logs."""
    return [node for node in THREE if any(entry.command for entry in sim.state(node)["log"])]


def _n3_misses(write: Message, sim: Simulation) -> None:
    _n1_leads(sim)
    _add_client(sim, "client", "n1")
    sim.submit("client", write)
    deliver_within(sim, "client", "n1", "n2")
    drop_all(sim)
    sim.kill("n1")


def _about_elections(game: NetworkGame) -> NetworkGame:
    """Hide nextIndex and matchIndex, which are taught after elections."""
    game.hide = "index"
    return game


def two_leaders() -> NetworkGame:
    """Three correct servers have just started. Get two leaders at the same time."""
    game = puzzle(
        Raft.group(3),
        lambda _: None,
        lambda sim: len(raft_causes.leader_terms(sim)) == 2,
        "Get two leaders at the same time.",
        crashes=True,
        cause=raft_causes.unaware_leader,
    )
    game.hide = ["log", "replicas", "committed"]
    return game


def stale_candidate(write: Message = WRITE) -> NetworkGame:
    """The leader has crashed, and n3 lacks a committed write. Make n3 ask n2 for its vote."""

    def has_reply(sim: Simulation) -> bool:
        arrived = (event.data for event in sim.trace.of("deliver") if event.node == "n3")
        return any(type(data["msg"]).__name__ == "VoteReply" for data in arrived)

    goal = "Make n3 ask n2 for its vote, and deliver the reply."
    setup, cause = partial(_n3_misses, write), partial(raft_causes.answer_to_candidate, write)
    return _about_elections(puzzle(Raft.group(3), setup, has_reply, goal, cause=cause))


def erase_a_write(server: type[Raft], write: Message = WRITE) -> NetworkGame:
    """Start as in `stale_candidate`, and erase the write from n2's log, if `server` allows it."""
    goal = "Erase the acknowledged write from n2's log."
    setup = partial(_n3_misses, write)
    game = puzzle(server.group(3), setup, lambda sim: "n2" not in _holders(sim), goal)
    game.cause = partial(raft_causes.stale_winner, write)
    return _about_elections(game)


def erase_with_a_longer_log(server: type[Raft]) -> NetworkGame:
    """n3 has the longest log, but lacks Ada's ticket. Erase it from n2, if `server` allows it."""
    ticket = Buy(7, "Ada")

    def order(sim: Simulation, buy: Buy, leader: NodeId) -> None:
        _add_client(sim, buy.customer, leader)
        sim.submit(buy.customer, buy)
        deliver_within(sim, buy.customer, leader)

    def setup(sim: Simulation) -> None:
        elect(sim, "n3", "n2")
        deliver_within(sim, *THREE)
        for seat, customer in enumerate(("Bob", "Cy", "Dee"), 8):
            order(sim, Buy(seat, customer), "n3")
        sim.fire("n3", "HeartbeatDue")  # which appends the orders that are waiting
        drop_all(sim)
        elect(sim, "n1", "n2")
        sim.deliver("n1", "n3", "RequestVote")
        order(sim, ticket, "n1")
        # Resend the no-op with the order. n2 mustn't hear that either of them is committed.
        for _ in range(OVERDUE_HEARTBEATS):
            drop_all(sim)
            sim.fire("n1", "HeartbeatDue")
        deliver_within(sim, "Ada", "n1", "n2")
        drop_all(sim)
        sim.kill("n1")

    def is_erased(sim: Simulation) -> bool:
        commands = (entry.command for entry in sim.state("n2")["log"] if entry.command)
        return all(command.operation != ticket for command in commands)

    goal = "Erase Ada's order from n2's log."
    game = puzzle(server.group(3), setup, is_erased, goal)
    game.cause = partial(raft_causes.stale_winner, ticket, by_length=True)
    return _about_elections(game)


def vote_twice() -> NetworkGame:
    """The servers clear their votes when they hear from a leader. Violate Election Safety."""
    goal = "Get two leaders in the same term."
    return _about_elections(be_the_network(FreesItsVote.group(3), "ElectionSafety", goal))


def figure_8(write: Message = WRITE) -> NetworkGame:
    """Replicate an entry to a majority and then overwrite it, as in the Raft paper's Figure 8."""
    most_holders = 0

    def setup(sim: Simulation) -> None:
        nonlocal most_holders
        most_holders = 0
        _n1_leads(sim)
        _add_client(sim, "client", "n1")
        sim.submit("client", write)
        deliver_within(sim, "client", "n1")
        drop_all(sim)
        elect(sim, "n3", "n2")
        sim.deliver("n3", "n1", "RequestVote")
        drop_all(sim)
        elect(sim, "n1", "n2")
        sim.deliver("n1", "n3", "RequestVote")
        sim.drop("n1", "n3")
        sim.drop("n3", "n1")

    def is_overwritten(sim: Simulation) -> bool:
        nonlocal most_holders
        holders = len(_holders(sim))
        most_holders = max(most_holders, holders)
        return holders < 2 <= most_holders

    goal = f"Get {label_of(write)} onto a majority, and then get it overwritten."

    def cause(sim: Simulation) -> Point | None:
        if is_overwritten(sim):
            return raft_causes.old_term_overwritten(write, sim)
        return raft_causes.vote_against_own_entry(write, sim)

    game = puzzle(Raft.group(3, entries_max=1), setup, is_overwritten, goal)
    game.cause = cause
    return game


def stale_read(server: type[Raft]) -> NetworkGame:
    """Without knowing it, n1 has been deposed. Cause a stale read, if `server` allows it."""

    def setup(sim: Simulation) -> None:
        _n1_leads(sim)
        _add_client(sim, "writer", "n2")
        _add_client(sim, "reader", "n1")
        sim.submit("reader", Put("x", "old"))
        deliver_within(sim, "reader", *THREE)
        elect(sim, "n2", "n3")
        deliver_within(sim, "n2", "n3")
        drop_all(sim)
        sim.submit("writer", Put("x", "new"))
        deliver_within(sim, "writer")
        sim.submit("reader", Get("x"))

    def is_stale(sim: Simulation) -> bool:
        done = sim.history.ok()
        written = [op.returned_ms or 0 for op in done if op.client == "writer"]
        return any(op.value == "old" and op.invoked_ms > at_ms for op in done for at_ms in written)

    goal = "Start a read after x='new' is acknowledged, and make it return 'old'."
    return puzzle(server.group(3), setup, is_stale, goal)


def grow_to_five(server: type[Membership]) -> NetworkGame:
    """The leader of three servers is adding two more. Violate Election Safety, if you can."""

    def setup(sim: Simulation) -> None:
        _n1_leads(sim)
        sim.submit("n1", ChangeMembers(FIVE))
        deliver_within(sim, "n1")
        sim.fire("n1", "HeartbeatDue")
        while len(sim.state("n1")["log"]) == 1:  # until the new servers have caught up
            sim.deliver(*min(links_in_use(sim)))  # in the same order, whatever the seed

    nodes = server.group(5, voters=THREE)
    goal = "Get two leaders in the same term."
    return be_the_network(nodes, "ElectionSafety", goal, setup=setup, crashes=False)
