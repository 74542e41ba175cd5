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
>>> cluster = Simulation(Ring.group(3, vector_size=6))
>>> cluster.run(100)
>>> cluster.state("n1")["sums"]
(6, 12, 18, 24, 30, 36)
"""

from typing import Any, Self, TypeAlias

from clusterlab.core.delays import Delay
from clusterlab.core.display import draw
from clusterlab.core.errors import BadValue
from clusterlab.core.node import Message, Node, NodeId, Timer, durable, volatile

Numbers: TypeAlias = tuple[int, ...]


class Part(Message, says="Part for step {step} (round {round})"):
    """A chunk: the numbers that are sent in one step of a round."""

    round: int
    step: int
    numbers: Numbers


class PartMissing(Message, says="Resend your parts from step {step} of round {round}"):
    """A request to resend the part for `step`, and all later parts of that round."""

    round: int
    step: int


class Computed(Timer, says="Finish computing"):
    """Fires when this member has computed its own vector."""


class Passed(Timer, says="Finish the transfer"):
    """Fires when the network card has transferred the first part in its queue."""


class Silence(Timer, says="Ask for the missing parts"):
    """Fires when no part has arrived for `timeout_ms`."""


class Member(Node):
    """The base class for `Tree` and `Ring`, which handles rounds, bandwidth and retransmission.

    Args:
        members: The IDs of all members, in rank order.
        rank: This member's rank: its index in `members`.
        numbers: This member's vector. In each round, it is multiplied by the round number.
        compute_ms: The time spent computing at the start of each round.
        ms_per_value: The time to send or add one number. A member handles one part at a time.
        timeout_ms: How long to wait before requesting a missing part. None waits forever.
        rounds: The number of rounds. None runs forever.
    """

    members: tuple[NodeId, ...]
    rank: int
    vector: Numbers
    compute_ms: Delay = 0
    ms_per_value: float = 0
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
    """The receive buffer: chunks that haven't been processed yet, by round and step."""
    line: list[tuple[NodeId, Part]] = volatile([])
    """The network card's queue of (receiver, part) pairs."""

    def __post_init__(self) -> None:
        if self.members[self.rank : self.rank + 1] != (self.id,):
            raise BadValue(
                f"{self} is not at index {self.rank} of members={self.members}. "
                f"Create the members with {type(self).__name__}.group(4)."
            )

    @classmethod
    def group(cls, size: int = 4, *, vector_size: int = 8, **options: Any) -> list[Self]:
        """Create `size` members. n1's vector is (1, 2, 3, ...), n2's is (2, 4, 6, ...), etc."""
        members = tuple(f"n{number}" for number in range(1, size + 1))
        vectors = [
            tuple(n * value for value in range(1, vector_size + 1)) for n in range(1, size + 1)
        ]
        return [
            cls(name, members=members, rank=rank, vector=vectors[rank], **options)
            for rank, name in enumerate(members)
        ]

    # --- Rounds ---

    def on_start(self) -> None:
        """Start the first round, or repeat the round that a crash interrupted."""
        self.begin_round(self.round)

    def begin_round(self, number: int) -> None:
        """Start a round. Keep the previous round's parts, since a neighbor may still need them."""
        self.round, self.step, self.is_ready = number, 0, False
        self.said = {key: part for key, part in self.said.items() if key[1] >= number - 1}
        self.early = {key: part for key, part in self.early.items() if key[0] >= number}
        self.note("task begins", number)
        self.set_timer(Computed(), self.compute_ms)
        self.reset_timeout()

    def on_computed(self, t: Computed) -> None:
        """Join the all-reduce, now that this member's vector is ready."""
        self.is_ready = True
        self.note("task ends", self.round)
        self.start(tuple(self.round * value for value in self.vector))

    def finish_round(self, sums: Numbers) -> None:
        """Store the result, and start the next round if there is one."""
        self.sums = sums
        self.note("task counts", (self.round, self.id))
        if self.rounds is None or self.round < self.rounds:
            self.begin_round(self.round + 1)
        else:
            self.round += 1
            self.is_ready = False
            self.cancel_timer(Silence())

    def start(self, vector: Numbers) -> None:
        """Start the all-reduce with this member's vector. Subclasses must override this."""
        raise NotImplementedError

    def buffer_chunk(self, m: Part) -> None:
        """Buffer a part, which may be early or a duplicate, and try to make progress."""
        self.early[m.round, m.step] = m.numbers
        self.process_buffer()

    def process_buffer(self) -> None:
        """Process the buffered parts that are due. Subclasses must override this."""
        raise NotImplementedError

    def missing_chunks(self) -> list[tuple[NodeId, int]]:
        """Return a (sender, step) pair for each part that this member is waiting for."""
        raise NotImplementedError

    # --- Sending and receiving ---

    def send_chunk(self, dst: NodeId, step: int, chunk: Numbers) -> None:
        """Send a part, and keep it in case it has to be retransmitted."""
        self.said[dst, self.round, step] = chunk
        self.queue_transfer(dst, Part(self.round, step, chunk))

    def on_part(self, src: NodeId, m: Part) -> None:
        """Queue an incoming part for the network card, since receiving takes time too."""
        self.reset_timeout()
        self.queue_transfer(self.id, m)

    def queue_transfer(self, to: NodeId, part: Part) -> None:
        """Queue a part for the network card. Incoming parts are addressed to this member."""
        if self.ms_per_value == 0:
            self.finish_transfer(to, part)
            return
        self.line.append((to, part))
        if len(self.line) == 1:
            self.set_timer(Passed(), self.ms_per_value * len(part.numbers))

    def on_passed(self, t: Passed) -> None:
        """Finish the first part in the queue, and start on the next."""
        to, part = self.line.pop(0)
        if self.line:
            self.set_timer(t, self.ms_per_value * len(self.line[0][1].numbers))
        self.finish_transfer(to, part)

    def finish_transfer(self, to: NodeId, part: Part) -> None:
        """Send an outgoing part, or accept an incoming part.

        An incoming part from a round that has already ended is dropped.
        """
        if to != self.id:
            self.send(to, part)
        elif part.round >= self.round:
            self.buffer_chunk(part)

    # --- Retransmission ---

    def reset_timeout(self) -> None:
        """Reset the timeout for the next part."""
        if self.timeout_ms is not None:
            self.set_timer(Silence(), self.timeout_ms)

    def on_silence(self, t: Silence) -> None:
        """Request the missing parts. They were lost, or arrived while this member was down."""
        if self.is_ready:
            for sender, step in self.missing_chunks():
                self.send(sender, PartMissing(self.round, step))
        self.reset_timeout()

    def on_part_missing(self, src: NodeId, m: PartMissing) -> None:
        """Resend the requested part, and any later parts that were sent in that round."""
        for (dst, number, step), numbers in sorted(self.said.items()):
            if dst == src and number == m.round and step >= m.step:
                self.queue_transfer(dst, Part(number, step, numbers))

    def status(self) -> dict[str, Any]:
        last = self.round if self.rounds is None else self.rounds
        is_done = self.round > last
        activity = "done" if is_done else "waiting" if self.is_ready else "computing"
        return {"role": "worker", "label": f"round {min(self.round, last)}, {activity}"}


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
    def parent(self) -> NodeId:
        """The ID of this member's parent. The first member is the root."""
        return self.members[(self.rank - 1) // self.fan_out]

    @property
    def child_ranks(self) -> range:
        """The ranks of this member's children."""
        first = self.rank * self.fan_out + 1
        return range(first, min(first + self.fan_out, len(self.members)))

    def start(self, vector: Numbers) -> None:
        """Start with this member's vector, and add any parts that arrived early."""
        self.total = vector
        self.process_buffer()

    def process_buffer(self) -> None:
        """Once all children have reported, send the partial sum to the parent.

        When the final result is known, pass it down to the children.
        """
        expected = [(self.round, rank) for rank in self.child_ranks]
        if not self.is_ready:
            return
        if self.step == 0 and all(key in self.early for key in expected):
            for key in expected:
                self.total = vector_sum(self.total, self.early.pop(key))
            self.step = 1
            if self.rank == 0:
                self.broadcast_result(self.total)
                return
            self.send_chunk(self.parent, self.rank, self.total)
        if self.step == 1 and (self.round, 0) in self.early:
            self.broadcast_result(self.early.pop((self.round, 0)))

    def broadcast_result(self, sums: Numbers) -> None:
        """Send the result to the children, and end the round."""
        for rank in self.child_ranks:
            self.send_chunk(self.members[rank], 0, sums)
        self.finish_round(sums)

    def missing_chunks(self) -> list[tuple[NodeId, int]]:
        """Return the children that haven't reported yet.

        If this member is only waiting for the final result, return its parent instead.
        """
        if self.step == 1:
            return [(self.parent, 0)]
        return [
            (self.members[rank], rank)
            for rank in self.child_ranks
            if (self.round, rank) not in self.early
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
    """This member's chunks of the vector, which become partial sums and then complete sums."""

    @property
    def right_neighbor(self) -> NodeId:
        """The ID of the neighbor that this member sends to."""
        return self.members[(self.rank + 1) % len(self.members)]

    def start(self, vector: Numbers) -> None:
        """Split the vector into chunks, and send the chunk that matches this member's rank."""
        size = len(self.members)
        ends = [len(vector) * number // size for number in range(size + 1)]
        self.shares = [vector[ends[number] : ends[number + 1]] for number in range(size)]
        if size == 1:
            self.finish_round(vector)
            return
        self.send_chunk(self.right_neighbor, 0, self.shares[self.rank])
        self.process_buffer()

    def process_buffer(self) -> None:
        """Process the parts that have arrived, in step order."""
        while self.is_ready and (self.round, self.step) in self.early:
            self.process_chunk(self.early.pop((self.round, self.step)))

    def process_chunk(self, chunk: Numbers) -> None:
        """Process a chunk, and forward it to the right-hand neighbor.

        A partial sum is added to this member's own chunk. A finished sum is stored as it is.
        """
        size = len(self.members)
        index = (self.rank - self.step - 1) % size
        is_sum = self.step >= size - 1
        self.shares[index] = chunk if is_sum else vector_sum(self.shares[index], chunk)
        self.step += 1
        if self.step < 2 * (size - 1):
            self.send_chunk(self.right_neighbor, self.step, self.shares[index])
        else:
            self.finish_round(tuple(value for sums in self.shares for value in sums))

    def missing_chunks(self) -> list[tuple[NodeId, int]]:
        """Return the next part, which comes from the left-hand neighbor."""
        return [(self.members[self.rank - 1], self.step)]

    def drawing(self) -> list[draw.Figure]:
        size = len(self.members)
        chunks = []
        for number in range(len(self.shares)):
            # Chunk `number` arrives in this step of the reduce-scatter, and again `size` steps
            # later, in the all-gather. The first chunk that a member sends only arrives in the
            # all-gather.
            arrival = (self.rank - number - 1) % size
            summed = 1 if self.step <= arrival else min(size, arrival + 2)
            summed = size if self.step > arrival + size else summed
            label = chr(ord("A") + number) if number < 26 else number
            chunks.append(
                draw.Item(label, group=number, note=f"{summed}/{size}", progress=summed / size)
            )
        is_computing = not self.is_ready and self.step == 0
        return [
            draw.Arrow(self.right_neighbor),
            draw.Items("partial sums", [] if is_computing else chunks),
        ]


def vector_sum(first: Numbers, second: Numbers) -> Numbers:
    """Add two vectors element by element.

    >>> vector_sum((1, 2), (10, 20))
    (11, 22)
    """
    return tuple(a + b for a, b in zip(first, second, strict=True))
