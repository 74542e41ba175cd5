"""Message counts in the test scenarios of MIT's course 6.5840.

The scenarios, and what they limit, are our own. Virtual time makes them exact: a limit is a count
of messages, of rounds or of ms on the simulated network.
"""

from collections import Counter

import pytest

from clusterlab import Client, Put
from clusterlab.core.node import Message, NodeId
from clusterlab.protocols.raft import AppendEntries, AppendReply, Raft, RequestVote
from clusterlab.protocols.raft.production import ProductionRaft
from clusterlab.sim import Simulation

HEARTBEAT_MS, ELECTION_MS = 50, 300
RAFTS = pytest.mark.parametrize("raft", [Raft, ProductionRaft])
HOP_MS = 15
"""The longest time that a message takes."""


class Lab(Simulation):
    """Five servers that count their messages, and can wait for agreement."""

    def __init__(self, raft: type[Raft]) -> None:
        super().__init__(raft.group(5), client=Client.for_servers, seed=1)
        self.mark = 0

    def sent(self, *kinds: type[Message]) -> list[tuple[NodeId, NodeId, Message]]:
        """The messages between servers since `mark`, of these classes if any are given."""
        return [
            (event.node or "", event.data["dst"], event.data["msg"])
            for event in self.trace.events[self.mark :]
            if event.kind == "send" and {event.node, event.data["dst"]} <= set(self.servers)
            if not kinds or isinstance(event.data["msg"], kinds)
        ]

    def with_entries(self) -> list[tuple[NodeId, int]]:
        """The receiver of each message with entries, and the index of its first one."""
        appends = ((dst, m) for _, dst, m in self.sent() if isinstance(m, AppendEntries))
        return [(dst, m.prev_log_index + 1) for dst, m in appends if m.entries]

    def from_now_on(self) -> None:
        """Restart the count at the next heartbeats."""
        self.run(2 * HEARTBEAT_MS)
        self.mark = len(self.trace)

    def committed(self, name: NodeId) -> int:
        return int(self.state(name).get("commit_index", 0))


@RAFTS
def test_message_and_byte_counts_of_agreement(raft: type[Raft]) -> None:
    lab = Lab(raft)
    leader = lab.run_until_leader()
    # An election: two questions and answers with each of the others, and the first heartbeats.
    rounds = 2 if raft is ProductionRaft else 1
    candidates = len({src for src, _, m in lab.sent(RequestVote)})
    assert len(lab.sent()) <= 6 * 4 * rounds * candidates
    lab.put("x", 0)

    # A write costs each follower one message and one answer, and four hops of the network.
    for number in range(3):
        lab.from_now_on()
        lab.put("x", number)
        assert len(lab.with_entries()) == 4
        assert (lab.history.operations[-1].latency_ms or 0) <= 4 * HOP_MS

    # Each command travels to each follower once: 20 of 5 kB to 4 followers are 400 kB.
    lab.from_now_on()
    begun, values = lab.now_ms, [str(number) * 5_000 for number in range(20)]
    for value in values:
        lab.put("x", value)
    assert set(Counter(lab.with_entries()).values()) == {1}
    assert sum(len(repr(m)) for _, _, m in lab.sent()) < 1.2 * 4 * sum(map(len, values))
    beats = (lab.now_ms - begun) / HEARTBEAT_MS + 1
    assert len(lab.sent()) <= 2 * 4 * (20 + beats)

    # Twenty clients ask at once: they share two rounds.
    done = len(lab.history.ok())
    for number in range(20):
        lab.add_client(Client(f"w{number}", servers=(leader,)))
    lab.from_now_on()
    for number in range(20):
        lab.submit(f"w{number}", Put("x", number))
    lab.run_until(lambda: len(lab.history.ok()) == done + 20)
    assert len(lab.with_entries()) <= 4 * 3

    # A second of rest: beats and answers.
    lab.from_now_on()
    lab.run(1_000)
    assert len(lab.sent()) <= 2 * 4 * (1_000 / HEARTBEAT_MS + 1)


@RAFTS
def test_logs_that_differ_in_forty_entries_of_a_term_match_after_three_rejections(
    raft: type[Raft],
) -> None:
    lab = Lab(raft)
    old = lab.run_until_leader()
    friend, *rest = (name for name in lab.servers if name != old)
    for number in range(40):
        lab.add_client(Client(f"w{number}", servers=(old,), give_up_ms=60_000))
    lab.partition([old, friend, *lab.clients], rest)
    for number in range(40):
        lab.submit(f"w{number}", Put("x", number))
    lab.run(300)
    assert len(lab.state(friend)["log"]) > 40
    lab.run(ELECTION_MS)
    for number in range(40):
        lab.invoke("other", Put("y", number))
    # The next leader assumes that the others have all its entries, and has to go back.
    leading = lab.leader()
    assert leading in rest
    lab.kill(leading)
    lab.mark, healed_ms = len(lab.trace), lab.now_ms
    lab.heal()
    lab.run_until(lambda: min(map(lab.committed, (old, friend))) > 40)
    assert lab.now_ms - healed_ms <= 4 * ELECTION_MS
    refusals = [src for src, _, m in lab.sent(AppendReply) if not m.success]  # type: ignore[attr-defined]
    assert refusals
    assert max(Counter(refusals).values()) <= 3
