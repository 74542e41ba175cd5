"""The runs around each decision. A caption after the decision must hold for every option."""

from clusterlab.core.display.draw import Evidence
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import Buy, Put
from clusterlab.course.decisions import roles
from clusterlab.course.decisions.roles import SEAT
from clusterlab.course.puzzle_setup import deliver_within, drop_all, elect, links_in_use
from clusterlab.exercises.decisions import Arrival, Story, deliver
from clusterlab.protocols.client import Client
from clusterlab.protocols.paxos import Propose
from clusterlab.protocols.raft.flow_control import OVERDUE_HEARTBEATS
from clusterlab.sim import Simulation


class Customer(Client):
    """A client that tries its first server first, instead of a random one."""

    def begin(self, operation: Message) -> None:
        """Send the order to the first server."""
        self.server = self.servers[0]
        super().begin(operation)


def _order(sim: Simulation, customer: str, *servers: NodeId, seat: int = SEAT) -> None:
    """Deliver an order to the first of these servers. The customer retries at all of them."""
    sim.add_client(Customer(customer, servers=servers, give_up_ms=60_000))
    sim.submit(customer, Buy(seat, customer))
    deliver_within(sim, customer)
    deliver(sim, customer, servers[0])


def _only_among(sim: Simulation, *nodes: NodeId) -> None:
    """Deliver the messages among these nodes, and lose all others."""
    deliver_within(sim, *nodes)
    drop_all(sim)


def _run_until_sent(sim: Simulation, arrival: Arrival) -> Arrival:
    sim.run_until(
        lambda: arrival in ((m.src, m.dst, type(m.msg).__name__) for m in sim.pending()[0])
    )
    return arrival


# --- failover, split brain and CAP ---------------------------------------------------------------


def _promotion(sim: Simulation) -> Story:
    sim.run(100)
    _order(sim, "Ada", "n1")
    _only_among(sim, "Ada", "n1", "n3")
    yield Evidence(["ReplicateAck from:n3", "Reply to:Ada"])
    yield "n1 issues Ada's ticket as soon as one backup has her order."
    sim.kill("n1")
    yield "n1 crashes."
    reply = _run_until_sent(sim, Arrival("n3", "m", "LogEnd"))
    deliver(sim, "n2", "m", "LogEnd")
    yield "The manager m asks the servers about their logs. n2 replies first."
    yield reply
    sim.run(100)
    _order(sim, "Bob", "n2", "n3")
    yield Evidence(["Request from:Bob"])
    yield "n1 stays down, and Bob orders Ada's seat."


def _stale_claim(sim: Simulation) -> Story:
    sim.run(200)
    sim.isolate("n2")
    yield "The backup n2 is cut off."
    _order(sim, "Ada", "n1")
    sim.run_until(lambda: bool(sim.history.ok()))
    yield Evidence(["Vouch to:w", "Reply to:Ada"])
    yield "n1 reports its log's length to the witness, and issues Ada's ticket."
    sim.kill("n1")
    sim.heal()
    claim = _run_until_sent(sim, Arrival("n2", "w", "Claim"))
    yield "n1 crashes, and the network heals. n2 asks to take over."
    yield claim
    _order(sim, "Bob", "n2", "n1")
    yield "Bob orders Ada's seat."
    sim.run(700)
    sim.restart("n1")
    yield "n1 restarts."


def _conflicting_sales(sim: Simulation) -> Story:
    sales = (("west", "n1", "Ada"), ("east", "n2", "Bob"))
    for office, server, _ in sales:
        sim.add_client(Client(office, servers=(server,)))
    sim.partition(["west", "n1"], ["east", "n2"])
    for office, _, customer in sales:
        sim.invoke(office, Put(f"seat {SEAT}", customer))
    drop_all(sim)
    yield Evidence(["Reply"])
    yield "During a partition, both servers stay available, and sell the same seat."
    sim.heal()
    sim.fire("n2", "GossipDue")
    yield "The partition heals, and n2 sends its data to n1."
    yield Arrival("n2", "n1", "Compare")


# --- Paxos ---------------------------------------------------------------------------------------


def _prepare(sim: Simulation, proposer: NodeId, customer: str, *acceptors: NodeId) -> None:
    """Start a ballot, and collect the promises of these acceptors."""
    sim.submit(proposer, Propose(customer))
    deliver_within(sim, proposer)
    for acceptor in acceptors:
        deliver(sim, proposer, acceptor, "Prepare")
        deliver(sim, acceptor, proposer, "Promise")


def _late_accept(sim: Simulation) -> Story:
    _prepare(sim, "p1", "Ada", "a1", "a2")
    deliver(sim, "p1", "a1", "Accept")
    yield Evidence(["Accept from:p1"])
    yield "p1 proposes Ada, and a1 accepts her. The other Accept messages are slow."
    _prepare(sim, "p2", "Bob", "a2", "a3")
    yield "Meanwhile, p2 gets promises from a2 and a3, and proposes Bob."
    yield Arrival("p1", "a2", "Accept")
    deliver_within(sim, "p1", "a1", "a2")
    yield Evidence(["from:a1 to:p1", "from:a2 to:p1"])
    yield "The replies of a1 and a2 reach p1."
    _only_among(sim, "p2", "a2", "a3")
    yield "a2 and a3 accept Bob."


def _second_vote(sim: Simulation) -> Story:
    _prepare(sim, "p1", "Ada", "a1", "a2")
    deliver(sim, "p1", "a2", "Accept")
    drop_all(sim)
    yield Evidence(["Accept from:p1"])
    yield "p1 proposes Ada, but its Accept reaches only a2."
    _prepare(sim, "p2", "Bob", "a1", "a3")
    sim.drop("p2", "a2", "Prepare")
    yield Evidence(["Promise to:p2", "Accept from:p2 to:a2"])
    yield "p2 gets promises from a1 and a3, and proposes Bob."
    yield Arrival("p2", "a2", "Accept")
    sim.kill("a3")
    yield "a3 crashes, so a majority now needs both a1 and a2."


def _two_reports(sim: Simulation) -> Story:
    _prepare(sim, "p1", "Ada", "a1", "a2")
    _only_among(sim, "p1", "a1")
    yield Evidence(["Accept from:p1"])
    yield "p1 proposes Ada, but its Accept reaches only a1."
    _prepare(sim, "p2", "Bob", "a2", "a3")
    _only_among(sim, "p1", "p2", "a2", "a3")
    yield "p2 runs both phases with a2 and a3."
    sim.kill("a3")
    _prepare(sim, "p3", "Cy", "a1")
    deliver(sim, "p3", "a2", "Prepare")
    yield "a3 crashes. p3, which has heard none of this, starts a ballot for Cy."
    yield Arrival("a2", "p3", "Promise")


# --- Raft ----------------------------------------------------------------------------------------


def _first_term(sim: Simulation, leader: NodeId) -> None:
    elect(sim, leader, "n3")
    deliver_within(sim, *sim.servers)


def _sell_to_ada(sim: Simulation, leader: NodeId, follower: NodeId) -> None:
    _order(sim, "Ada", leader)
    _only_among(sim, "Ada", leader, follower)


def _batch_ada_with_no_op(sim: Simulation, leader: NodeId) -> None:
    """Lose a new leader's messages until it is ready to resend its no-op, with Ada's order."""
    _order(sim, "Ada", leader)
    for _ in range(OVERDUE_HEARTBEATS):
        drop_all(sim)
        sim.fire(leader, "HeartbeatDue")


def _copies(sim: Simulation, leader: NodeId) -> list[int]:
    """Return the last message with entries that a leader has sent to each follower."""
    sends = (e for e in sim.trace.of("send") if e.node == leader)
    return [
        *{e.data["dst"]: e.seq for e in sends if getattr(e.data["msg"], "entries", ())}.values()
    ]


def _second_candidate(sim: Simulation) -> Story:
    sim.fire("n3", "ElectionTimeout")
    elect(sim, "n2", "n1")
    yield Evidence(["RequestVote from:n3 to:n1", "VoteReply to:n2"])
    yield "n2 and n3 both start an election. n2's request reaches n1 first."
    yield Arrival("n3", "n1", "RequestVote")
    deliver_within(sim, "n1", "n3")
    yield Evidence(["VoteReply to:n3"])
    yield "n3 receives the reply."
    _sell_to_ada(sim, "n2", "n1")
    yield Evidence(["AppendEntries from:n2 to:n3", "Reply to:Ada"])
    yield "n2 sells the seat to Ada. Its messages to n3 are lost."
    _order(sim, "Bob", "n3", "n2")
    yield "Bob orders the same seat from n3."
    _only_among(sim, "Bob", "n3", "n1")


def _old_leader(sim: Simulation) -> Story:
    _first_term(sim, "n1")
    yield "n1 leads term 1."
    elect(sim, "n2", "n3")
    _sell_to_ada(sim, "n2", "n3")
    yield Evidence(["AppendReply to:n2", "Reply to:Ada"])
    yield "While n1 is unreachable, n2 is elected, and sells the seat to Ada."
    sim.fire("n1", "HeartbeatDue")
    deliver(sim, "n1", "n3")
    yield "A heartbeat from n1 gets through to n3, which replies."
    yield Arrival("n3", "n1", "AppendReply")
    sim.kill("n2")
    _order(sim, "Bob", "n1", "n3")
    yield "n2, which has sold the seat to Ada, crashes. Bob orders the same seat from n1."


def _longer_log(sim: Simulation) -> Story:
    _first_term(sim, "n2")
    for seat, customer in enumerate(("Bob", "Cy", "Dee"), SEAT):
        _order(sim, customer, "n2", "n1", seat=seat)
    sim.fire("n2", "HeartbeatDue")
    drop_all(sim)
    yield Evidence(_copies(sim, "n2"))
    yield "The leader n2 appends three orders, but its messages are lost."
    elect(sim, "n3", "n1")
    deliver(sim, "n3", "n2", "RequestVote")
    _batch_ada_with_no_op(sim, "n3")
    _only_among(sim, "Ada", "n3", "n1")
    yield Evidence(["AppendReply from:n1 to:n3", "Reply to:Ada"], entry=3)
    yield "n3 is elected, and sells Ada the seat that Bob wanted."
    sim.kill("n3")
    sim.fire("n2", "ElectionTimeout")
    yield "n3 crashes, and n2 starts an election."
    yield Arrival("n2", "n1", "RequestVote")
    deliver(sim, "n1", "n2")
    yield "n2 receives the reply. Bob is still retrying his order for Ada's seat."


def _conflicting_entry(sim: Simulation) -> Story:
    _first_term(sim, "n1")
    _order(sim, "Bob", "n1")
    drop_all(sim)
    yield "The leader n1 appends Bob's order, but its messages are lost."
    elect(sim, "n2", "n3")
    _batch_ada_with_no_op(sim, "n2")
    deliver(sim, "n2", "n1")
    deliver(sim, "n1", "n2")
    yield Evidence(["AppendEntries from:n2 to:n1"], entry=3)
    yield "n2 is elected, appends Ada's order for the same seat, and sends its entries to n1."
    yield Arrival("n2", "n1", "AppendEntries")
    _only_among(sim, "Ada", "n1", "n2")
    yield Evidence(["AppendReply from:n1", "Reply to:Ada"], entry=3)
    yield "n1 confirms the entries, so n2 issues Ada's ticket."
    sim.kill("n2")
    elect(sim, "n1", "n3")
    yield "n2 crashes, and n1 is elected. Bob is still retrying his order."


def _late_heartbeat(sim: Simulation) -> Story:
    _first_term(sim, "n2")
    sim.fire("n2", "HeartbeatDue")
    (heartbeat,) = (message.seq for message in sim.pending()[0] if message.dst == "n1")
    assert heartbeat is not None
    sim.hold_message(heartbeat)
    yield Evidence([heartbeat])
    yield "The leader n2 sends n1 a heartbeat, which is delayed."
    _sell_to_ada(sim, "n2", "n1")
    sim.release_message(heartbeat)
    yield Evidence([heartbeat, "Reply to:Ada"], entry=2)
    yield "n1 stores Ada's order, and n2 issues her ticket. Then the heartbeat turns up."
    yield Arrival("n2", "n1", "AppendEntries")
    sim.kill("n2")
    elect(sim, "n1", "n3")
    _order(sim, "Bob", "n1")
    yield "n2 crashes, and n1 is elected. Bob orders the seat that n2 sold to Ada."


def _old_entry(sim: Simulation) -> Story:
    _first_term(sim, "n1")
    _order(sim, "Ada", "n1", "n3")
    drop_all(sim)
    yield "The leader n1 appends Ada's order, but its messages are lost."
    sim.fire("n3", "ElectionTimeout")
    for voter in ("n1", "n2"):  # n1 refuses first, so that only n3's messages are left to lose
        deliver(sim, "n3", voter, "RequestVote")
        deliver(sim, voter, "n3", "VoteReply")
    drop_all(sim)
    yield Evidence(["AppendEntries from:n3"], entry=2)
    yield "n3 is elected and appends a no-op. Its messages are lost too."
    elect(sim, "n1", "n2")
    deliver(sim, "n1", "n3", "RequestVote")
    for link in (("n1", "n2"), ("n2", "n1"), ("n1", "n2")):
        deliver(sim, *link)
    yield Evidence(["AppendEntries from:n1 to:n2"], entry=2, counts={})
    yield "n1 is elected again, and replicates Ada's order to n2."
    yield Arrival("n2", "n1", "AppendReply")
    while ("Ada", "n1") not in links_in_use(sim):
        sim.fire("Ada")
    _only_among(sim, "Ada", "n1")
    has_answer = any((e.node, e.data["dst"]) == ("n1", "Ada") for e in sim.trace.of("send"))
    yield Evidence(["Request to:n1", *(["to:Ada"] if has_answer else [])], entry=2)
    yield "Ada retries her order. n1 issues her ticket only if it has committed that order."
    sim.kill("n1")
    elect(sim, "n3", "n2")
    yield "n1 crashes, and n3 is elected with the vote of n2."
    _order(sim, "Bob", "n3")
    deliver_within(sim, "n2", "n3")
    yield "n3 overwrites Ada's order on n2, and takes Bob's order for the same seat."


SCENARIOS = {
    "05/promotion": (roles.MANAGER, _promotion),
    "09/stale-claim": (roles.WITNESS, _stale_claim),
    "12/conflict": (roles.REPLICA, _conflicting_sales),
    "14/late-accept": (roles.ACCEPTOR, _late_accept),
    "14/second-vote": (roles.ACCEPTOR, _second_vote),
    "14/two-reports": (roles.PROPOSER, _two_reports),
    "15/second-candidate": (roles.FIRST_VOTER, _second_candidate),
    "15/old-leader": (roles.OLD_LEADER, _old_leader),
    "15/longer-log": (roles.VOTER, _longer_log),
    "16/conflict": (roles.DIVERGED_FOLLOWER, _conflicting_entry),
    "16/late-heartbeat": (roles.FOLLOWER, _late_heartbeat),
    "16/old-entry": (roles.NEW_LEADER, _old_entry),
}
