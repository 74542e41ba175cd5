"""Multi-Paxos, sentence by sentence: Lamport 2001, "Paxos Made Simple", section 3.

What it needs beside that paper (catching up, snapshots, the lease) is from Chandra, Griesemer and
Redstone 2007, "Paxos Made Live", and van Renesse and Altinbuken 2015, "Paxos Made Moderately
Complex".
"""

from typing import Any

import pytest

from clusterlab import Message
from clusterlab.core.message import pack
from clusterlab.core.node import NodeId
from clusterlab.core.quorum import Flexible
from clusterlab.core.spec import Add, Get, Put
from clusterlab.core.values import Splice
from clusterlab.protocols.client import NotLeader, Refused, Reply, Request
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.multi_paxos.messages import (
    CHOSEN,
    Accept,
    Accepted,
    CatchUp,
    Command,
    ElectionTimeout,
    Heartbeat,
    HeartbeatDue,
    Learn,
    LeaseGranted,
    Nack,
    Prepare,
    Promise,
    ProposeDue,
    Snapshot,
    TakeSnapshot,
)
from clusterlab.protocols.paxos import Ballot, Proposal
from tests.protocols.bench import Bench

Slots = tuple[Proposal | None, ...]


class ReplicaBench(Bench):
    """A replica under test."""

    def values(self) -> dict[int, str | None]:
        """The value that the command in each slot writes; None for a no-op."""
        found = enumerate(self.node.log, self.node.snapshot.slot + 1)
        return {
            slot: one.value and one.value.operation.value for slot, one in found if one is not None
        }


def ballot(round_: int, leader: NodeId = "n1") -> Ballot:
    return Ballot(round_, leader)


def command(value: str) -> Command:
    """Return a write from a client that sends no other commands."""
    return Command(f"c-{value}", 1, Put("x", value))


def accepted(*values: tuple[int, str] | None) -> Slots:
    """The slots that an acceptor reports: (round, value) or None for each."""
    return tuple(one and Proposal(ballot(one[0]), command(one[1])) for one in values)


def replica(size: int = 3, name: NodeId = "n1", **options: Any) -> ReplicaBench:
    members = tuple(f"n{i}" for i in range(1, size + 1))
    return ReplicaBench(MultiPaxos(name, members=members, **options))


def candidate(size: int = 3, **options: Any) -> ReplicaBench:
    """The replica n1 in phase 1, with ballot 1.n1."""
    bench = replica(size, **options)
    bench.fire(ElectionTimeout())
    return bench


def leader(size: int = 3, *reports: Slots, **options: Any) -> ReplicaBench:
    """The leader n1 with ballot 1.n1, after the others have reported these slots."""
    bench = candidate(size, **options)
    for number in range(2, size // 2 + 2):
        slots = reports[number - 2] if number - 2 < len(reports) else ()
        bench.receive(f"n{number}", Promise(bench.node.promised, 1, slots))
    assert bench.node.role == "leader"
    return bench


def asked(bench: ReplicaBench, *values: str) -> ReplicaBench:
    """Let a new client ask for each of these writes, one after the other."""
    for value in values:
        request = command(value)
        bench.receive(request.client, Request(1, request.operation))
    return bench


def accepts(bench: ReplicaBench, first: int, *acceptors: NodeId) -> ReplicaBench:
    """Let these acceptors accept the round that begins with slot `first`."""
    for name in acceptors:
        bench.receive(name, Accepted(bench.node.promised, first))
    return bench


X, Y, Z = command("x"), command("y"), command("z")
FIRST, SECOND, THIRD = ballot(1, "n2"), ballot(2, "n3"), ballot(3, "n2")

# --- phase 1, for all instances at once ---


def test_phase_1_covers_all_slots_not_known_to_be_chosen() -> None:
    """Using the same proposal number for all instances, it can do this by sending a single
    reasonably short message to the other servers. Suppose it knows commands 1-134, 138, and 139. It
    then executes phase 1 of instances 135-137 and of all instances greater than 139.
    """
    bench = replica(name="n2")
    bench.receive("n1", Accept(ballot(1), 1, (X, Y), 0), Heartbeat(ballot(1), 2, None))
    bench.fire(ElectionTimeout())
    assert bench.sent(Prepare) == [(n, Prepare(ballot(2, "n2"), 3)) for n in ("n1", "n3")]
    bench.restart().fire(ElectionTimeout())
    assert bench.only_value(Prepare).ballot == ballot(3, "n2"), "no number is used again (2.5)"


@pytest.mark.parametrize("crashes", [False, True])
@pytest.mark.parametrize(
    ("message", "answer", "values"),
    [
        # A server (acting as acceptor) can respond for all instances with a single reasonably short
        # message.
        (
            Prepare(THIRD, 1),
            Promise(THIRD, 1, (Proposal(FIRST, X), None, Proposal(FIRST, X), Proposal(CHOSEN, Z))),
            "x-xz",
        ),
        # It accepts unless it has already responded to a prepare request having a number greater
        # than n (2.2), in whichever instance.
        (Prepare(ballot(1, "n3"), 1), Nack(ballot(1, "n3"), SECOND), "x-xz"),
        (Prepare(ballot(2, "n2"), 1), Nack(ballot(2, "n2"), SECOND), "x-xz"),
        (Accept(FIRST, 7, (X,), 0), Nack(FIRST, SECOND), "x-xz"),
        # It is possible for all the messages of command 141 to be lost, and for command 142 to be
        # chosen; and that it accepts more than one proposal of an instance (2.2). But nothing
        # replaces what is known to be chosen.
        (Accept(SECOND, 2, (Y,), 0), Accepted(SECOND, 2), "xyxz"),
        (Accept(THIRD, 3, (Y, Y, Y), 0), Accepted(THIRD, 3), "x-yzy"),
    ],
)
def test_an_acceptor_promises_and_accepts_for_all_slots(
    message: Message, answer: Message, values: str, crashes: bool
) -> None:
    """It must remember this information even if it fails and then restarts (2.2)."""
    bench = replica().receive("n2", Accept(FIRST, 1, (X,), 0), Accept(FIRST, 3, (X,), 0))
    bench.receive("n2", Learn(4, (Z,), 4)).receive("n3", Prepare(SECOND, 1))
    assert bench.saves() == {"promised": SECOND}
    bench = bench.restart() if crashes else bench
    assert bench.receive("n2", message).sent(Message) == [("n2", answer)]
    held = bench.values()
    assert "".join(held.get(slot) or "-" for slot in range(1, max(held) + 1)) == values


def test_a_leader_needs_promises_of_a_majority() -> None:
    """A response from a majority of acceptors (section 2.2); twice the same is one."""
    bench = candidate(5).receive("n4", Promise(ballot(0), 1, ()))
    bench.receive("n2", Promise(ballot(1), 1, ()), Promise(ballot(1), 1, ()))
    assert bench.node.role == "candidate"
    bench.receive("n3", Promise(ballot(1), 1, ()))
    assert (bench.node.role, bench.notes("leader")) == ("leader", [ballot(1)])
    assert bench.only_value(Heartbeat) == Heartbeat(ballot(1), 0, None)


LOW, HIGH, LATER = accepted((1, "low"), (4, "p")), accepted((3, "high")), accepted(None, (2, "q"))


@pytest.mark.parametrize(
    ("reports", "proposed"),
    [
        ((LOW, HIGH), {1: "high", 2: "p"}),
        ((LOW, LATER), {1: "low", 2: "p"}),
        ((HIGH, LATER), {1: "high", 2: "q"}),
    ],
)
def test_the_highest_reported_proposal_determines_each_slot(
    reports: tuple[Slots, Slots], proposed: dict[int, str]
) -> None:
    """The outcome of these executions determines the value to be proposed in instances 135 and
    140.
    """
    for one, other in (reports, reports[::-1]):
        bench = replica(5).receive("n5", Prepare(ballot(5, "n5"), 1)).fire(ElectionTimeout())
        bench.receive("n2", Promise(ballot(6), 1, one)).receive("n3", Promise(ballot(6), 1, other))
        assert bench.values() == proposed


def test_a_gap_is_filled_with_no_ops() -> None:
    """We let it fill the gap immediately by proposing a special "no-op" command that leaves the
    state unchanged.
    """
    bench = leader(3, accepted((1, "x"), None, None, (1, "z")))
    assert bench.sent(Accept)[0][1] == Accept(ballot(1), 1, (X, None, None, Z), 0)
    assert bench.notes("no-op") == [2, 3]
    accepts(bench, 1, "n2")  # once these have been chosen, the rest can be executed
    assert (bench.node.executed, bench.node.machine) == (4, {"x": "z"})


# --- phase 2, for one command after the other ---


def test_the_effective_cost_of_a_command_is_that_of_phase_2() -> None:
    """The effective cost of executing a state machine command is the cost of executing only phase 2
    of the consensus algorithm.
    """
    bench = leader()
    for slot, value in enumerate("xyz", 1):
        asked(bench, value)
        assert bench.only_value(Accept) == Accept(ballot(1), slot, (command(value),), slot - 1)
        assert (bench.sent(Prepare), bench.sent(Reply)) == ([], [])
        new = (Proposal(ballot(1), command(value)),)
        assert bench.saves() == {"log": Splice(slot - 1, new)}, "it is an acceptor too (2.5)"
        assert accepts(bench, slot, "n2").sent(Reply) == [(f"c-{value}", Reply(1, None))]
        assert bench.node.executed == slot
    assert bench.receive("c-x", Request(1, X.operation)).sent(Reply) == [("c-x", Reply(1, None))]
    assert "no operation" in bench.receive("c1", Request(1, Add(1))).only(Refused).reason
    assert bench.node.last_slot == 3, "what is repeated or refused gets none"


def test_later_commands_wait_for_the_gap() -> None:
    """It can't execute commands 138-140, which it also knows, because commands 136 and 137 have yet
    to be chosen.
    """
    bench = accepts(asked(leader(), "x", "y"), 2, "n3")
    assert (bench.node.executed, bench.node.learned) == (0, {2: Y})
    accepts(bench, 1, "n2")
    assert (bench.node.executed, bench.node.machine) == (2, {"x": "y"})
    assert bench.notes("executed") == [2]


def test_unanswered_messages_are_retransmitted() -> None:
    """When the leader fails to receive the expected response to its phase 2 messages in instance
    141, it will retransmit those messages.
    """
    bench = asked(leader(5), "x")
    bench.receive("n2", Accepted(ballot(1), 1), Accepted(ballot(1), 1))
    bench.receive("n3", Accepted(ballot(0), 1))
    assert bench.node.executed == 0, "a majority of one ballot chooses (2.3)"
    assert bench.fire(HeartbeatDue()).sent(Accept) == []
    again = [(name, Accept(ballot(1), 1, (X,), 0)) for name in ("n3", "n4", "n5")]
    assert bench.fire(HeartbeatDue()).sent(Accept) == again
    assert accepts(bench, 1, "n4").node.executed == 1


def test_a_rejected_proposer_follows_and_retries_after_an_election_timeout() -> None:
    """If multiple servers think they are leaders, safety is preserved; abandoning helps (2.2)."""
    bench = asked(leader(), "x").receive("n2", Nack(ballot(1), ballot(7, "n3")))
    assert (bench.node.role, bench.node.rounds, bench.node.waiting) == ("follower", {}, {})
    assert bench.fire(ElectionTimeout()).only_value(Prepare).ballot == ballot(8)
    bench = leader().receive("n3", Prepare(SECOND, 1))
    assert (bench.node.role, bench.node.leader_id) == ("follower", None)
    assert bench.fire(HeartbeatDue()).sent(Heartbeat) == []


def test_a_leader_keeps_at_most_alpha_rounds_open_and_batches_the_rest() -> None:
    """Suppose a leader can get α commands ahead."""
    bench = asked(leader(alpha=2), "a", "b", "x", "y")
    assert bench.sent(Accept) == []
    assert accepts(bench, 1, "n3").only_value(Accept) == Accept(ballot(1), 3, (X, Y), 1)
    bench = asked(leader(batch_delay_ms=0), "x", "y")  # what arrives together shares a round
    assert bench.sent(Accept) == []
    assert bench.fire(ProposeDue()).only_value(Accept) == Accept(ballot(1), 1, (X, Y), 0)
    bench = leader(3, accepted((1, "x"), (1, "y"), (1, "z")), commands_max=2)
    rounds = [(m.first, m.commands) for dst, m in bench.sent(Accept) if dst == "n2"]
    assert rounds == [(1, (X, Y)), (3, (Z,))], "no message has more commands than allowed"


def test_each_phase_has_quorums_of_its_own() -> None:
    """Only quorums of different phases must meet. [Howard, Malkhi and Spiegelman 2016]"""
    names = ("n1", "n2", "n3", "n4")
    bench = candidate(4, quorums=Flexible.of_sizes(names, phase_1=3, phase_2=2))
    for src, role in (("n2", "candidate"), ("n3", "leader")):
        assert bench.receive(src, Promise(ballot(1), 1, ())).node.role == role
    assert accepts(asked(bench, "x"), 1, "n4").node.executed == 1


# --- catching up: "Paxos Made Moderately Complex" and "Paxos Made Live" ---


def follower(name: NodeId = "n2", **options: object) -> ReplicaBench:
    """n2, which has accepted x, y and z from n1."""
    return replica(name=name, **options).receive("n1", Accept(ballot(1), 1, (X, Y, Z), 0))


def test_a_replica_requests_missing_commands() -> None:
    """A value that was accepted in another ballot may differ from the chosen one."""
    bench = follower().receive("n3", Heartbeat(ballot(2, "n3"), 1, None))
    assert (bench.node.executed, bench.sent(CatchUp)) == (0, [("n3", CatchUp(1))])
    bench = replica(name="n2").receive("n1", Accept(ballot(1), 2, (Y,), 0))
    bench.receive("n1", Heartbeat(ballot(1), 2, None))
    assert bench.sent(CatchUp) == [("n1", CatchUp(1))]
    bench = replica(name="n2").receive("n1", Accept(ballot(1), 10_000, (X,), 9_000))
    assert (bench.sent(Accepted), bench.node.log) == ([], ()), "its log would be full of nothing"


def test_any_replica_can_serve_a_catch_up_request() -> None:
    """It sends as many commands as fit in one message, and reports how many more it has."""
    bench = follower(commands_max=1).receive("n1", Heartbeat(ballot(1), 2, None))
    learn = bench.receive("n3", CatchUp(1)).only(Learn)
    assert learn == Learn(1, (X,), 2)
    bench.receive("c1", Request(1, Put("x", 1)))
    assert bench.sent(NotLeader) == [("c1", NotLeader(1, "n1"))], "and who leads"
    bench = replica(name="n3").receive("n2", learn)
    assert bench.node.log == (Proposal(CHOSEN, X),), "under a ballot that nothing exceeds"
    assert (bench.node.executed, bench.sent(CatchUp)) == (1, [("n2", CatchUp(2))])
    assert bench.receive("n2", learn).sent(CatchUp) == []  # late, nothing new


# --- snapshots ---


def test_a_snapshot_replaces_the_slots_that_it_holds() -> None:
    """The snapshot holds the state after a slot, and the results that clients may retry for."""
    bench = follower(snapshot_every=2).receive("n1", Heartbeat(ballot(1), 3, None))
    sessions = {"c-x": (1, None), "c-y": (1, None)}
    snapshot, rest = bench.node.snapshot, (Proposal(ballot(1), Z),)
    assert (snapshot, bench.node.log) == (Snapshot(2, pack({"x": "y"}), pack(sessions)), rest)
    assert bench.saves().keys() == {"snapshot", "log"}, "one write to the disk"
    bench.receive("n3", CatchUp(1))  # single commands of what it lacks are no longer there
    assert bench.only(TakeSnapshot).snapshot == snapshot
    assert bench.only(Learn) == Learn(3, (Z,), 3)
    bench.receive("n3", Prepare(ballot(2, "n3"), 1))
    assert bench.only(Promise) == Promise(ballot(2, "n3"), 3, rest), "and no more"
    assert (bench.restart().node.executed, bench.node.machine) == (2, {"x": "y"})


def test_a_snapshot_brings_state_and_sessions() -> None:
    """A duplicate of a command from before the snapshot is answered but not executed again."""
    snapshot = Snapshot(2, pack({"x": "y"}), pack({"c-x": (1, None), "c-y": (1, None)}))
    bench = replica(name="n3").receive("n1", Accept(ballot(1), 3, (X, Z), 0))
    bench.receive("n1", TakeSnapshot(snapshot))
    assert (bench.node.executed, bench.values()) == (2, {3: "x", 4: "z"})
    bench.receive("n1", Heartbeat(ballot(1), 3, None))
    assert (bench.node.executed, bench.node.machine) == (3, {"x": "y"})
    assert bench.receive("n1", TakeSnapshot(snapshot)).effects == (), "it comes late"
    early = replica(name="n3").receive("n1", Learn(3, (Z,), 3))
    assert early.node.executed == 0
    early.receive("n1", TakeSnapshot(Snapshot(2, pack({}), pack({}))))
    assert (early.node.executed, early.node.machine) == (3, {"x": "z"})


def test_a_candidate_leads_once_it_has_caught_up() -> None:
    """A slot in an acceptor's snapshot is already chosen, so a no-op must not replace it."""
    bench = candidate().receive("n2", Promise(ballot(1), 3, accepted((0, "z"))))
    assert (bench.node.role, bench.sent(CatchUp)) == ("candidate", [("n2", CatchUp(1))])
    bench.receive("n2", TakeSnapshot(Snapshot(2, pack({"x": "y"}), pack({}))))
    assert bench.node.role == "leader"
    assert bench.only_value(Accept) == Accept(ballot(1), 3, (Z,), 2)


def test_a_round_stays_intact_when_a_snapshot_covers_part_of_it() -> None:
    """The new leader learns that slot 1 is chosen while its round for slots 1 to 3 is open."""
    bench = leader(3, accepted((0, "x"), (0, "y"), (0, "z")), snapshot_every=1)
    bench.receive("n2", Learn(1, (X,), 1))
    assert (bench.node.executed, bench.node.snapshot.slot) == (1, 1)
    bench.fire(HeartbeatDue()).fire(HeartbeatDue())
    assert bench.only_value(Accept) == Accept(ballot(1), 1, (X, Y, Z), 1)
    accepts(bench, 1, "n3")
    assert (bench.node.executed, bench.node.machine) == (3, {"x": "z"})
    known = leader(3, accepted((0, "x"))).receive("n2", Learn(1, (X,), 1))
    known.fire(HeartbeatDue()).fire(HeartbeatDue())  # of the whole round, so it is not repeated
    assert (known.sent(Accept), known.node.rounds, known.node.votes) == ([], {}, {})


# --- the lease: "Paxos Made Live" ---

LEASE = {"lease_ms": 100, "clock_ratio": 1.25, "election_timeout_ms": (500, 1_000)}


def leased() -> ReplicaBench:
    """The leader n1, which asked for its lease at 1000 ms."""
    bench = accepts(leader(3, accepted((0, "x")), **LEASE).at(1_000), 1, "n2")
    assert bench.fire(HeartbeatDue()).only_value(Heartbeat).sent_ms == 1_000
    return bench


def reads(bench: ReplicaBench) -> list[Reply]:
    """The replies that a client gets at once when it reads x."""
    return [reply for _, reply in bench.receive("c1", Request(1, Get("x"))).sent(Reply)]


@pytest.mark.parametrize(("later_ms", "holds"), [(79, True), (80, False), (500, False)])
def test_the_lease_ends_earlier_for_its_holder_than_for_its_granters(
    later_ms: int, holds: bool
) -> None:
    """No clock runs more than 1.25 times as fast as another: 80 ms here are at most 100 there."""
    bench = leased().receive("n2", LeaseGranted(ballot(1), 1_000)).at(1_000 + later_ms)
    assert reads(bench) == ([Reply(1, "x")] if holds else [])
    assert bench.node.last_slot == (1 if holds else 2)
    assert asked(bench, "y").node.last_slot == (2 if holds else 3), "writes need slots all the same"


def test_without_a_quorum_of_granters_there_is_no_lease() -> None:
    assert reads(leased()) == []
    assert reads(leased().receive("n2", LeaseGranted(ballot(0), 1_000))) == []
    new = leader(3, accepted((0, "x")), **LEASE).receive("n2", LeaseGranted(ballot(1), 0))
    assert reads(new) == [], "it first executes what earlier ones may have acknowledged"


@pytest.mark.parametrize("dies", [False, True])
def test_a_granter_makes_no_other_promise_until_the_lease_expires(dies: bool) -> None:
    """After a crash it doesn't know when the lease started, so it waits for a full lease."""
    bench = replica(name="n2", **LEASE).at(5_000).receive("n1", Heartbeat(ballot(1), 0, 1_000))
    assert bench.only(LeaseGranted) == LeaseGranted(ballot(1), 1_000)
    bench = bench.at(5_050).restart() if dies else bench
    assert bench.fire(ElectionTimeout()).sent(Prepare) == []
    over_ms = 5_150 if dies else 5_100
    assert bench.at(over_ms - 1).receive("n3", Prepare(SECOND, 1)).effects == ()
    assert bench.at(over_ms).receive("n3", Prepare(SECOND, 1)).only(Promise).ballot == SECOND


def test_a_delayed_nack_does_not_move_the_lease_to_another_proposer() -> None:
    """n2's earlier ballot was rejected. It now follows n1 and has granted it a lease."""
    bench = replica(name="n2", **LEASE).fire(ElectionTimeout())
    bench.receive("n1", Heartbeat(ballot(7), 0, 0), Nack(ballot(1, "n2"), ballot(8, "n3")))
    bench.receive("n3", Prepare(ballot(8, "n3"), 1))
    assert (bench.node.promised, bench.sent(Promise)) == (ballot(7), [])


def test_explanations_describe_ballots_and_slots() -> None:
    before, after = replica(name="n2").node, follower().node
    assert after.describe_change("promised", before) == "promises ballot 1.n1"
    assert after.describe_change("log", before).startswith(
        "accepts Put(key='x', value='x') for slot 1"
    )
    assert leader().node.describe_change("role", before) == "becomes leader in ballot 1.n1"
