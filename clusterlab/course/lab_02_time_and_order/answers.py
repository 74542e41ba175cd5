"""Correct answers to the exercises in lab 02. `answers.toml` derives known mistakes from them."""

from dataclasses import dataclass, field

from clusterlab.core.node import durable
from clusterlab.protocols.clocks import LamportStore, VectorStore

# --- a vector clock ------------------------------------------------------------------------------


class VectorSolution(VectorStore):
    def tick(self):
        self.counts[self.id] += 1

    def receive_timestamp(self, counts):
        for member, count in counts.items():
            self.counts[member] = max(self.counts[member], count)
        self.counts[self.id] += 1


@dataclass
class _Clock:
    own: int = 0
    others: dict[str, int] = field(default_factory=dict)


class WithClockObject(VectorStore):
    clock: _Clock = durable(_Clock())

    def tick(self):
        self.clock.own += 1
        self.counts = {**self.counts, **self.clock.others, self.id: self.clock.own}

    def receive_timestamp(self, counts):
        for node, count in counts.items():
            if node != self.id:
                self.clock.others[node] = max(count, self.clock.others.get(node, 0))
        self.tick()


# --- the happens-before relation -----------------------------------------------------------------


class HappenedBeforeSolution(VectorStore):
    def happened_before(self, first, second):
        none_is_higher = all(first[member] <= second[member] for member in first)
        return none_is_higher and first != second


class AsStaticMethod(VectorStore):
    """A static method, because the comparison needs only the two clocks."""

    @staticmethod
    def happened_before(first, second):
        return first != second and second == {
            member: max(first[member], second[member]) for member in first
        }


class ModifiesArgument(VectorStore):
    """Computes the differences in place, modifying its argument."""

    def happened_before(self, first, second):
        for member in first:
            second[member] -= first[member]
        return min(second.values()) >= 0 and max(second.values()) > 0


# --- a Lamport clock ------------------------------------------------------------------------------


class LamportSolution(LamportStore):
    def tick(self):
        self.time += 1

    def receive_timestamp(self, time):
        self.time = max(self.time, time) + 1


RIGHT = {
    "02/vector": (VectorSolution, WithClockObject),
    "02/concurrent": (HappenedBeforeSolution, AsStaticMethod, ModifiesArgument),
    "02/lamport": (LamportSolution,),
}
