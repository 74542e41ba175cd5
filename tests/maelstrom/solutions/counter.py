"""Challenge 4."""

from itertools import count

from runtime import Gossiper, Node


class SharedCounter(Node):
    """One key in seq-kv holds the total."""

    numbers = count()

    def total(self):
        return (yield "seq-kv", {"type": "read", "key": "total"}).get("value", 0)

    def on_add(self, body):
        while True:
            old = yield from self.total()
            change = {"from": old, "to": old + body["delta"], "create_if_not_exists": True}
            reply = yield "seq-kv", {"type": "cas", "key": "total", **change}
            if reply["type"] == "cas_ok":
                return

    def on_read(self, body):
        # Writing a new value makes the next read see the latest state.
        yield "seq-kv", {"type": "write", "key": self.id, "value": next(self.numbers)}
        return {"value": (yield from self.total())}


class GossipCounter(Gossiper):
    """Every node keeps every add."""

    def __init__(self):
        super().__init__()
        self.adds = {}

    def receive(self, item, sender):
        name, delta = item
        self.adds[name] = delta

    def on_add(self, body):
        item = [f"{self.id}-{len(self.adds)}", body["delta"]]
        self.receive(item, None)
        self.spread(item, self.peers)

    def on_read(self, body):
        return {"value": sum(self.adds.values())}
