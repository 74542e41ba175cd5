"""Correct answers to the exercises in lab 13. `answers.toml` derives known mistakes from them."""

from collections import Counter as Most
from collections import defaultdict
from typing import ClassVar

from clusterlab.core.node import durable, volatile
from clusterlab.protocols.crdt.counters import Counter
from clusterlab.protocols.crdt.sets import ObservedRemoveSet


class CounterSolution(Counter):
    def add(self, amount):
        if amount > 0:
            self.ups[self.id] += amount
        else:
            self.downs[self.id] -= amount

    def merge(self, ups, downs):
        for name in self.members:
            self.ups[name] = max(self.ups[name], ups[name])
            self.downs[name] = max(self.downs[name], downs[name])

    def value(self):
        return sum(self.ups.values()) - sum(self.downs.values())


class WithoutZeros(Counter):
    """Stores only nonzero entries."""

    def add(self, amount):
        counts = self.ups if amount > 0 else self.downs
        counts[self.id] = counts.get(self.id, 0) + abs(amount)

    def merge(self, ups, downs):
        self.ups = dict(Most(self.ups) | Most(ups))
        self.downs = dict(Most(self.downs) | Most(downs))

    def value(self):
        return sum(self.ups.values()) - sum(self.downs.values())


class WithDefaultDict(Counter):
    """Uses a `defaultdict`, and a `collections.Counter` in an extra field."""

    merged: Most[str] = volatile(Most())

    def add(self, amount):
        which = "ups" if amount > 0 else "downs"
        counts = defaultdict(int, getattr(self, which))
        counts[self.id] += abs(amount)
        setattr(self, which, counts)

    def merge(self, ups, downs):
        self.merged["times"] += 1
        for name in self.members:
            self.ups[name] = max(self.ups[name], ups[name])
            self.downs[name] = max(self.downs[name], downs[name])

    def value(self):
        return sum(self.ups.values()) - sum(self.downs.values())


# --- the set --------------------------------------------------------------------------------------


class SetSolution(ObservedRemoveSet):
    def add(self, item, tag):
        self.added |= {(item, tag)}

    def remove(self, item):
        self.removed |= {pair for pair in self.added if pair[0] == item}

    def merge(self, added, removed):
        self.added |= added
        self.removed |= removed

    def value(self):
        return {item for item, _ in self.added - self.removed}


class DropsRemovedPairs(ObservedRemoveSet):
    """Deletes removed pairs from `added`, since their tombstones are enough."""

    def add(self, item, tag):
        self.added.add((item, tag))

    def remove(self, item):
        gone = {pair for pair in self.added if pair[0] == item}
        self.removed |= gone
        self.added -= gone

    def merge(self, added, removed):
        self.removed |= removed
        self.added = (self.added | added) - self.removed

    def value(self):
        return {item for item, tag in self.added}


class WithVersionVector(ObservedRemoveSet):
    """Replicates its own fields: the live tags, and a version vector instead of tombstones."""

    held: set[tuple[str, str, int]] = durable(set())
    known: dict[str, int] = durable({})

    replicated_fields: ClassVar[tuple[str, ...]] = ("held", "known")

    def add(self, item, tag):
        self.known[self.id] = self.known.get(self.id, 0) + 1
        self.held.add((item, self.id, self.known[self.id]))

    def remove(self, item):
        self.held = {one for one in self.held if one[0] != item}

    def merge(self, held, known):
        mine = {one for one in self.held if one in held or one[2] > known.get(one[1], 0)}
        self.held = mine | {one for one in held if one[2] > self.known.get(one[1], 0)}
        for name, count in known.items():
            self.known[name] = max(count, self.known.get(name, 0))

    def value(self):
        return {item for item, _, _ in self.held}


RIGHT = {
    "13/counter": (CounterSolution, WithoutZeros, WithDefaultDict),
    "13/set": (SetSolution, DropsRemovedPairs, WithVersionVector),
}
