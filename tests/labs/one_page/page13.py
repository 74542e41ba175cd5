"""Lab 13's state-based CRDTs, implemented from their page alone.

The table under the page gives each type's state, merge and value. A G-counter is half of a
PN-counter, so the PN-counter's model covers both.
"""

from clusterlab import (
    Bounds,
    Message,
    Model,
    Node,
    Timer,
    always,
    durable,
    eventually,
    sometimes,
    volatile,
)

PAGE = """\
each replica stores on disk: state, initially empty

on an update from a client:
    state = update(state)     # may only add information
    reply at once

periodically:
    send state to the other replicas

on receiving another replica's state:
    state = merge(state, received)

a counter's update raises only this replica's own count
an OR-set's add creates a tag that no add has ever used,
and its remove adds the item's tags to the removed ones
"""


class Gossip(Message):
    state: tuple
    seen: frozenset


class UpdateDue(Timer):
    pass


class GossipDue(Timer):
    pass


class Replica(Node):
    """A replica, with a record of updates that only the properties use.

    `seen` holds the updates that should have reached `data`. Each is a tuple (ID, operation, the
    IDs of the adds that it removes). `issued` holds the updates that this replica has replied to.
    """

    members: tuple[str, ...]
    updates_max: int
    data: tuple = durable(())
    seen: frozenset = durable(frozenset())
    issued: frozenset = durable(frozenset())

    def on_start(self):
        self.data = self.data or self.empty()
        self.set_timer(UpdateDue(), (20, 600))
        self.set_timer(GossipDue(), (50, 150))

    def on_update_due(self, t):
        if len(self.issued) < self.updates_max:
            operation = self.choose(self.operations)
            self.data = self.update(operation)
            adds = frozenset(name for name, kind, _ in self.seen if kind == "add")
            removes = adds if operation == "remove" else frozenset()
            update = ((self.id, len(self.issued)), operation, removes)
            self.seen |= {update}
            self.issued |= {update}
            self.set_timer(UpdateDue(), (20, 600))

    def on_gossip_due(self, t):
        self.broadcast(Gossip(self.data, self.seen), set(self.members) - {self.id})
        self.set_timer(GossipDue(), (50, 150))

    def on_gossip(self, src, m):
        self.data = tuple(map(self.merge, self.data, m.state))
        self.seen |= m.seen


class Counter(Replica):
    operations = ("increment", "decrement")

    def empty(self):
        return ((0,) * len(self.members),) * 2

    def entry_to_raise(self):
        return self.members.index(self.id)

    def update(self, operation):
        halves = [list(half) for half in self.data]
        halves[self.operations.index(operation)][self.entry_to_raise()] += 1
        return tuple(map(tuple, halves))

    def merge(self, ours, theirs):
        return tuple(map(max, ours, theirs))

    def value(self):
        return sum(self.data[0]) - sum(self.data[1])

    def expected(self, updates):
        return sum(1 if kind == "increment" else -1 for _, kind, _ in updates)


class OrSet(Replica):
    """A set with one possible item, because different items don't affect each other."""

    operations = ("add", "remove")

    def empty(self):
        return (frozenset(), frozenset())

    def new_tag(self):
        return (self.id, sum(owner == self.id for owner, _ in self.data[0]))

    def update(self, operation):
        added, removed = self.data
        if operation == "add":
            return (added | {self.new_tag()}, removed)
        return (added, removed | added)

    def merge(self, ours, theirs):
        return ours | theirs

    def value(self):
        return bool(self.data[0] - self.data[1])

    def expected(self, updates):
        removed = {name for _, _, removes in updates for name in removes}
        return any(kind == "add" and name not in removed for name, kind, _ in updates)


# --- Variants that break one rule of the page ---


class InMemory:
    def on_start(self):
        self.data, self.seen = (), frozenset()
        super().on_start()


class CounterInMemory(InMemory, Counter):
    pass


class OrSetInMemory(InMemory, OrSet):
    pass


class CounterRaisesAnyEntry(Counter):
    def entry_to_raise(self):
        return self.choose(range(len(self.members)))


class OrSetTagsByReplica(OrSet):
    def new_tag(self):
        return (self.id, 0)


class OrSetCountsTagsInMemory(OrSet):
    tags: int = volatile(0)

    def new_tag(self):
        self.tags += 1
        return (self.id, self.tags)


# --- The model ---


def all_updates(state):
    return frozenset().union(*(node.issued for node in state.nodes))


def loses_no_update(state):
    for node in state.nodes:
        if node.value() != node.expected(node.seen | node.issued):
            return f"{node.id} has the value {node.value()} after {set(node.seen | node.issued)}"
    return True


def converges(state):
    """Replicas that have seen the same updates have the same state."""
    return all(a.data == b.data for a in state.nodes for b in state.nodes if a.seen == b.seen)


def has_spread(state):
    updates = all_updates(state)
    return all(node.issued and node.seen == updates for node in state.nodes)


PROPERTIES = (
    always("NoLostUpdate", loses_no_update),
    always("Convergence", converges),
    sometimes("UpdatesSpread", has_spread),
    eventually("UpdatesReachAll", has_spread),
)


def model(replica, *, size=2, updates=3, rounds=2):
    members = tuple(f"r{number}" for number in range(1, size + 1))
    nodes = [replica(name, members=members, updates_max=updates) for name in members]
    bounds = Bounds(timers={"UpdateDue": updates, "GossipDue": rounds}, crashes=1)
    return Model(nodes, properties=PROPERTIES, bounds=bounds)
