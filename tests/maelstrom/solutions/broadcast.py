"""Challenge 3, and the `g-set` workload."""

from runtime import Gossiper


class Mesh(Gossiper):
    """The node that gets a value from a client sends it to all other nodes."""

    tick_s = 0.05

    def __init__(self):
        super().__init__()
        self.seen = set()

    def targets(self, sender):
        """Return the nodes that a new value goes to. `sender` is None for a client."""
        return self.peers if sender is None else []

    def receive(self, item, sender):
        if item not in self.seen:
            self.seen.add(item)
            self.spread(item, self.targets(sender))

    def on_broadcast(self, body):
        self.receive(body["message"], None)

    def on_read(self, body):
        return {"messages": sorted(self.seen)}


class Grid(Mesh):
    """Every node passes new values on to its neighbors in the suggested topology."""

    def on_topology(self, body):
        self.neighbors = body["topology"][self.id]

    def targets(self, sender):
        return [node for node in self.neighbors if node != sender]


class Star(Grid):
    """All values pass through the first node, so they take at most two hops."""

    def on_topology(self, body):
        self.neighbors = self.peers if self.id == self.nodes[0] else self.nodes[:1]


class BatchedStar(Star):
    tick_s = 0.25


class GrowOnlySet(Mesh):
    def on_add(self, body):
        self.receive(body["element"], None)

    def on_read(self, body):
        return {"value": sorted(self.seen)}
