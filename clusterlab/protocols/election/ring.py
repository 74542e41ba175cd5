"""Ring election: a server becomes leader when its own number makes it all the way around.

Source: Chang and Roberts, "An Improved Algorithm for Decentralized Extrema-Finding in Circular
Configurations of Processes" (1979). An election takes O(n log n) messages on average and O(n²) in
the worst case.

A server forwards any number higher than its own. It drops a lower number, and becomes a candidate
itself unless it already is a candidate. Only the highest number can therefore complete the circuit.
The winner then sends `Elected` around the ring periodically, as its heartbeat.

The paper assumes that nothing fails. Here each hop is acknowledged, and a server that doesn't
acknowledge is skipped. A message is dropped after one lap, because its originator may have crashed.
As in the bully algorithm, unreachable servers are treated as crashed, so each side of a partition
elects its own leader.
"""

from typing import Any, Self

from clusterlab.core.display import draw
from clusterlab.core.node import Message, Node, NodeId, Timer, volatile

LEADER, CANDIDATE, FOLLOWER = "leader", "candidate", "follower"


class Stand(Message):
    """Travels around the ring to nominate the server with this number as leader."""

    number: int
    hops: int = 1


class Elected(Message):
    """Travels around the ring to announce the leader's number. It is repeated as a heartbeat."""

    number: int
    hops: int = 1


class Passed(Message):
    """Acknowledges a message to the server that forwarded it."""

    message: Message


class PassOverdue(Timer):
    """Fires when the server `to` hasn't acknowledged `message` in time."""

    to: NodeId
    message: Message


class LeaderSilent(Timer):
    """Fires when no message has arrived from a leader within the timeout."""


class HeartbeatDue(Timer):
    """Fires when it is time for the leader's next heartbeat."""


class Ring(Node):
    """A server that runs the Chang-Roberts ring election.

    Args:
        members: The IDs of all servers, in ring order.
        number: This server's unique number. The highest number wins.
        ack_timeout_ms: How long to wait for the next server's acknowledgment before skipping it.
            It must be longer than a round trip, or healthy servers are skipped.
        timeout_ms: How long to wait for a message from a leader before starting an election.
        heartbeat_ms: The interval between the leader's heartbeats.

    >>> [server.number for server in Ring.group(3)]
    [1, 2, 3]
    """

    members: tuple[NodeId, ...]
    number: int
    ack_timeout_ms: int = 50
    timeout_ms: int = 500
    heartbeat_ms: int = 100

    role: str = volatile(FOLLOWER)
    leader: int | None = volatile(None)  # the leader's number

    @classmethod
    def group(cls, size: int = 5, **options: Any) -> list[Self]:
        """Create `size` servers named n1, n2, ..., with the numbers 1, 2, and so on."""
        members = tuple(f"n{number}" for number in range(1, size + 1))
        return [
            cls(name, members=members, number=number, **options)
            for number, name in enumerate(members, 1)
        ]

    def on_start(self) -> None:
        """Start an election, because no leader is known yet."""
        self.start_election()

    # --- Elections -------------------------------------------------------------------------------

    def start_election(self) -> None:
        """Become a candidate, and send this server's number around the ring."""
        self.role, self.leader = CANDIDATE, None
        self.send_to_successor(Stand(self.number))
        self.set_timer(LeaderSilent(), self.timeout_ms)

    def on_stand(self, src: NodeId, m: Stand) -> None:
        """Forward a number that is higher than this server's, and drop a number that is lower.

        A server that receives its own number wins the election.
        """
        self.send(src, Passed(m))
        if m.number == self.number:
            self.become_leader()
        elif m.number > self.number:
            self.forward_around(m)
        elif self.role != CANDIDATE:
            self.start_election()

    def become_leader(self) -> None:
        """Become or remain the leader, and send the announcement around the ring."""
        if self.role != LEADER:
            self.note("leader", 0)
        self.role, self.leader = LEADER, self.number
        self.cancel_timer(LeaderSilent())
        self.send_to_successor(Elected(self.number))
        self.set_timer(HeartbeatDue(), self.heartbeat_ms)

    def on_heartbeat_due(self, t: HeartbeatDue) -> None:
        """Send the next heartbeat around the ring."""
        if self.role == LEADER:
            self.become_leader()

    def on_elected(self, src: NodeId, m: Elected) -> None:
        """Follow the announced leader if its number is higher than this server's.

        A leader with a lower number may have been elected during a partition. Challenge such a
        leader by starting an election.
        """
        self.send(src, Passed(m))
        if m.number > self.number:
            self.role, self.leader = FOLLOWER, m.number
            self.cancel_timer(HeartbeatDue())
            self.set_timer(LeaderSilent(), self.timeout_ms)
            self.forward_around(m)
        elif m.number < self.number and self.role == FOLLOWER:
            self.start_election()

    def on_leader_silent(self, t: LeaderSilent) -> None:
        """Start an election, because the leader has timed out."""
        self.start_election()

    # --- The ring --------------------------------------------------------------------------------

    def successor_of(self, node: NodeId) -> NodeId:
        """Return the successor of `node` on the ring."""
        return self.members[(self.members.index(node) + 1) % len(self.members)]

    def forward_around(self, m: Stand | Elected) -> None:
        """Forward another server's message, unless it has already completed a lap."""
        if m.hops < len(self.members):
            self.send_to_successor(type(m)(m.number, m.hops + 1))

    def send_to_successor(self, m: Message, to: NodeId | None = None) -> None:
        """Send a message to `to` (by default the next server), and wait for its acknowledgment."""
        to = to or self.successor_of(self.id)
        self.send(to, m)
        if to != self.id:
            self.set_timer(PassOverdue(to, m), self.ack_timeout_ms)

    def on_passed(self, src: NodeId, m: Passed) -> None:
        """Cancel the timeout for a message that has been acknowledged."""
        self.cancel_timer(PassOverdue(src, m.message))

    def on_pass_overdue(self, t: PassOverdue) -> None:
        """Skip a server that didn't acknowledge the message, and try its successor."""
        self.send_to_successor(t.message, self.successor_of(t.to))

    def status(self) -> dict[str, Any]:
        return {"role": self.role, "epoch": 0, "label": f"number {self.number}"}

    def drawing(self) -> list[draw.Figure]:
        return [draw.Arrow(self.members[(self.members.index(self.id) + 1) % len(self.members)])]
