"""All-reduce: every member has a vector of numbers, and all members need the sum.

Tightly coupled jobs, such as model training and weather forecasting, end each step with an
all-reduce (`MPI_Allreduce`). A `Tree` adds the vectors on the way up to its root, and broadcasts
the sum back down. A `Star` is a tree in which every other member is a child of the root. In a
`Ring`, each member forwards one chunk of the vector at a time, which keeps all links busy.

Sources: Thakur, Rabenseifner and Gropp, "Optimization of Collective Communication Operations in
MPICH", 2005; Patarasuk and Yuan, "Bandwidth Optimal All-reduce Algorithms", 2009.

A round needs every member, so one crash blocks all the others. When the crashed member restarts
from its disk, it repeats the round and asks its neighbors to resend their data. Not modeled:
continuing with fewer members, and inputs that depend on the previous round's sum.

>>> from clusterlab.sim import Simulation
>>> cluster = Simulation(Ring.group(3, numbers=6))
>>> cluster.run(100)
>>> cluster.state("n1")["sums"]
(6, 12, 18, 24, 30, 36)
"""

from __future__ import annotations

from typing import Any, Self, TypeAlias

from clusterlab.core.delays import Delay
from clusterlab.core.display import draw
from clusterlab.core.errors import BadValue
from clusterlab.core.naming.aliases import aliases
from clusterlab.core.node import Message, Node, NodeId, Timer, durable, volatile

Numbers: TypeAlias = tuple[int, ...]


class Part(Message):
    """The numbers sent in one step of a round."""

    round: int
    step: int
    numbers: Numbers


class PartMissing(Message):
    """A request to resend the part for `step`, and all later parts of that round."""

    round: int
    step: int


class Computed(Timer):
    """Fires when this member has computed its own vector."""


class Passed(Timer):
    """Fires when the network card has transferred the first part in its queue."""


class Silence(Timer):
    """Fires when no part has arrived for `timeout_ms`."""


@aliases(patience_ms="timeout_ms")
class Member(Node):
    """The base class for `Tree` and `Ring`, which handles rounds, bandwidth and retransmission.

    Args:
        members: The IDs of all members, in rank order.
        place: This member's rank: its index in `members`.
        numbers: This member's vector. In each round, it is multiplied by the round number.
        compute_ms: The time spent computing at the start of each round.
        number_ms: The time to send or add one number. A member handles one part at a time.
        timeout_ms: How long to wait before requesting a missing part. None waits forever.
        rounds: The number of rounds. None runs forever.
    """

    members: tuple[NodeId, ...]
    place: int
    numbers: Numbers
    compute_ms: Delay = 0
    number_ms: float = 0
    timeout_ms: int | None = 1_000
    rounds: int | None = 1

    round: int = durable(1)
    sums: Numbers = durable(())
    """The result of the last completed round."""
    said: dict[tuple[NodeId, int, int], Numbers] = durable({})
    """The parts sent so far, by receiver, round and step, kept for retransmission."""
    step: int = volatile(0)
    is_ready: bool = volatile(False)
    """Whether this member has computed its vector for the current round."""
    early: dict[tuple[int, int], Numbers] = volatile({})
    """Parts that have arrived but haven't been used yet, by round and step."""
    line: list[tuple[NodeId, Part]] = volatile([])
    """The network card's queue of (receiver, part) pairs."""

    def __post_init__(self) -> None:
        if self.members[self.place : self.place + 1] != (self.id,):
            raise BadValue(
                f"{self} is not at index {self.place} of members={self.members}. "
                f"Create the members with {type(self).__name__}.group(4)."
            )

    @classmethod
    def group(cls, size: int = 4, *, numbers: int = 8, **options: Any) -> list[Self]:
        """Create `size` members. n1's vector is (1, 2, 3, ...), n2's is (2, 4, 6, ...), etc."""
        members = tuple(f"n{number}" for number in range(1, size + 1))
        vectors = [tuple(n * value for value in range(1, numbers + 1)) for n in range(1, size + 1)]
        return [
            cls(name, members=members, place=place, numbers=vectors[place], **options)
            for place, name in enumerate(members)
        ]

    # --- Rounds ---

    def on_start(self) -> None:
        """Start the first round, or repeat the round that a crash interrupted."""
        self.begin(self.round)

    def begin(self, number: int) -> None:
        """Start a round. Keep the previous round's parts, since a neighbor may still need them."""
        self.round, self.step, self.is_ready = number, 0, False
        self.said = {key: part for key, part in self.said.items() if key[1] >= number - 1}
        self.early = {key: part for key, part in self.early.items() if key[0] >= number}
        self.note("task begins", number)
        self.set_timer(Computed(), self.compute_ms)
        self.listen()

    def on_computed(self, t: Computed) -> None:
        """Join the all-reduce, now that this member's vector is ready."""
        self.is_ready = True
        self.note("task ends", self.round)
        self.start(tuple(self.round * value for value in self.numbers))

    def end(self, sums: Numbers) -> None:
        """Store the result, and start the next round if there is one."""
        self.sums = sums
        self.note("task counts", (self.round, self.id))
        if self.rounds is None or self.round < self.rounds:
            self.begin(self.round + 1)
        else:
            self.round += 1
            self.is_ready = False
            self.cancel_timer(Silence())

    def start(self, mine: Numbers) -> None:
        """Start the all-reduce with this member's vector. Subclasses must override this."""
        raise NotImplementedError

    def take(self, m: Part) -> None:
        """Buffer a part, which may be early or a duplicate, and try to make progress."""
        self.early[m.round, m.step] = m.numbers
        self.go_on()

    def go_on(self) -> None:
        """Process the buffered parts that are due. Subclasses must override this."""
        raise NotImplementedError

    def lacks(self) -> list[tuple[NodeId, int]]:
        """Return a (sender, step) pair for each part that this member is waiting for."""
        raise NotImplementedError

    # --- Sending and receiving ---

    def tell(self, dst: NodeId, step: int, numbers: Numbers) -> None:
        """Send a part, and keep it in case it has to be retransmitted."""
        self.said[dst, self.round, step] = numbers
        self.pass_on(dst, Part(self.round, step, numbers))

    def on_part(self, src: NodeId, m: Part) -> None:
        """Queue an incoming part for the network card, since receiving takes time too."""
        self.listen()
        self.pass_on(self.id, m)

    def pass_on(self, to: NodeId, part: Part) -> None:
        """Queue a part for the network card. Incoming parts are addressed to this member."""
        if self.number_ms == 0:
            self.passed(to, part)
            return
        self.line.append((to, part))
        if len(self.line) == 1:
            self.set_timer(Passed(), self.number_ms * len(part.numbers))

    def on_passed(self, t: Passed) -> None:
        """Finish the first part in the queue, and start on the next."""
        to, part = self.line.pop(0)
        if self.line:
            self.set_timer(t, self.number_ms * len(self.line[0][1].numbers))
        self.passed(to, part)

    def passed(self, to: NodeId, part: Part) -> None:
        """Send an outgoing part, or accept an incoming part.

        An incoming part from a round that has already ended is dropped.
        """
        if to != self.id:
            self.send(to, part)
        elif part.round >= self.round:
            self.take(part)

    # --- Retransmission ---

    def listen(self) -> None:
        """Reset the timeout for the next part."""
        if self.timeout_ms is not None:
            self.set_timer(Silence(), self.timeout_ms)

    def on_silence(self, t: Silence) -> None:
        """Request the missing parts. They were lost, or arrived while this member was down."""
        if self.is_ready:
            for sender, step in self.lacks():
                self.send(sender, PartMissing(self.round, step))
        self.listen()

    def on_part_missing(self, src: NodeId, m: PartMissing) -> None:
        """Resend the requested part, and any later parts that were sent in that round."""
        for (dst, number, step), numbers in sorted(self.said.items()):
            if dst == src and number == m.round and step >= m.step:
                self.pass_on(dst, Part(number, step, numbers))

    def status(self) -> dict[str, Any]:
        last = self.round if self.rounds is None else self.rounds
        is_over = self.round > last
        activity = "done" if is_over else "waiting" if self.is_ready else "computing"
        return {"role": "worker", "label": f"round {min(self.round, last)}, {activity}"}


@aliases(fan="fan_out")
class Tree(Member):
    """Tree all-reduce: reduce up to the root, then broadcast the result back down.

    A part going up uses its sender's rank as its step number. The result comes down as step 0.

    Args:
        fan_out: The maximum number of children per member.
    """

    fan_out: int = 2
    total: Numbers = volatile(())
    """The partial sum so far."""

    @property
    def above(self) -> NodeId:
        """The ID of this member's parent. The first member is the root."""
        return self.members[(self.place - 1) // self.fan_out]

    @property
    def below(self) -> range:
        """The ranks of this member's children."""
        first = self.place * self.fan_out + 1
        return range(first, min(first + self.fan_out, len(self.members)))

    def start(self, mine: Numbers) -> None:
        """Start with this member's vector, and add any parts that arrived early."""
        self.total = mine
        self.go_on()

    def go_on(self) -> None:
        """Once all children have reported, send the partial sum to the parent.

        When the final result is known, pass it down to the children.
        """
        expected = [(self.round, place) for place in self.below]
        if not self.is_ready:
            return
        if self.step == 0 and all(key in self.early for key in expected):
            for key in expected:
                self.total = added(self.total, self.early.pop(key))
            self.step = 1
            if self.place == 0:
                self.share(self.total)
                return
            self.tell(self.above, self.place, self.total)
        if self.step == 1 and (self.round, 0) in self.early:
            self.share(self.early.pop((self.round, 0)))

    def share(self, sums: Numbers) -> None:
        """Send the result to the children, and end the round."""
        for place in self.below:
            self.tell(self.members[place], 0, sums)
        self.end(sums)

    def lacks(self) -> list[tuple[NodeId, int]]:
        """Return the children that haven't reported yet.

        If this member is only waiting for the final result, return its parent instead.
        """
        if self.step == 1:
            return [(self.above, 0)]
        return [
            (self.members[place], place)
            for place in self.below
            if (self.round, place) not in self.early
        ]


class Star(Tree):
    """A one-level tree: all members send to the first member, which broadcasts the result."""

    fan_out: int = 1_000_000


class Ring(Member):
    """Ring all-reduce: each member sends one chunk at a time to its right-hand neighbor.

    With n members, the vector is split into n chunks (`shares`). In the first n - 1 steps, the
    **reduce-scatter**, the chunks are summed as they travel around the ring. In the other n - 1
    steps, the **all-gather**, the finished sums travel around to every member.
    """

    shares: list[Numbers] = volatile([])

    @property
    def right(self) -> NodeId:
        """The ID of the neighbor that this member sends to."""
        return self.members[(self.place + 1) % len(self.members)]

    def start(self, mine: Numbers) -> None:
        """Split the vector into chunks, and send the chunk that matches this member's rank."""
        size = len(self.members)
        ends = [len(mine) * number // size for number in range(size + 1)]
        self.shares = [mine[ends[number] : ends[number + 1]] for number in range(size)]
        if size == 1:
            self.end(mine)
            return
        self.tell(self.right, 0, self.shares[self.place])
        self.go_on()

    def go_on(self) -> None:
        """Process the parts that have arrived, in step order."""
        while self.is_ready and (self.round, self.step) in self.early:
            self.use(self.early.pop((self.round, self.step)))

    def use(self, numbers: Numbers) -> None:
        """Process a chunk, and forward it to the right-hand neighbor.

        A partial sum is added to this member's own chunk. A finished sum is stored as it is.
        """
        size = len(self.members)
        index = (self.place - self.step - 1) % size
        is_sum = self.step >= size - 1
        self.shares[index] = numbers if is_sum else added(self.shares[index], numbers)
        self.step += 1
        if self.step < 2 * (size - 1):
            self.tell(self.right, self.step, self.shares[index])
        else:
            self.end(tuple(value for chunk in self.shares for value in chunk))

    def lacks(self) -> list[tuple[NodeId, int]]:
        """Return the next part, which comes from the left-hand neighbor."""
        return [(self.members[self.place - 1], self.step)]

    def drawing(self) -> list[draw.Figure]:
        size = len(self.members)
        chunks = []
        for number in range(len(self.shares)):
            # Chunk `number` arrives in this step of the reduce-scatter, and again `size` steps
            # later, in the all-gather. The first chunk that a member sends only arrives in the
            # all-gather.
            arrival = (self.place - number - 1) % size
            summed = 1 if self.step <= arrival else min(size, arrival + 2)
            summed = size if self.step > arrival + size else summed
            label = chr(ord("A") + number) if number < 26 else number
            chunks.append(
                draw.Item(label, group=number, note=f"{summed}/{size}", progress=summed / size)
            )
        is_computing = not self.is_ready and self.step == 0
        return [draw.Arrow(self.right), draw.Items("partial sums", [] if is_computing else chunks)]


def added(some: Numbers, others: Numbers) -> Numbers:
    """Add two vectors element by element.

    >>> added((1, 2), (10, 20))
    (11, 22)
    """
    return tuple(a + b for a, b in zip(some, others, strict=True))
