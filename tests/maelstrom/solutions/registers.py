"""Challenge 6."""

from runtime import Gossiper, Node


class LocalRegisters(Node):
    """Runs one transaction at a time, which is only correct on a single node."""

    def __init__(self):
        super().__init__()
        self.values = {}

    def on_txn(self, body):
        for step in body["txn"]:
            f, key, value = step
            if f == "w":
                self.values[key] = value
            step[2] = self.values.get(key)
        return {"txn": body["txn"]}


class ReplicatedRegisters(LocalRegisters, Gossiper):
    """Replicates whole transactions in the background. The latest Lamport timestamp wins."""

    def __init__(self):
        super().__init__()
        self.clock, self.versions = 0, {}

    def on_txn(self, body):
        self.clock += 1
        if writes := {key: value for f, key, value in body["txn"] if f == "w"}:
            self.versions |= dict.fromkeys(writes, (self.clock, self.id))
            self.spread([self.clock, list(writes.items())], self.peers)
        return super().on_txn(body)

    def receive(self, item, sender):
        clock, writes = item
        self.clock = max(self.clock, clock)
        for key, value in writes:
            if (clock, sender) > self.versions.get(key, (0, "")):
                self.values[key], self.versions[key] = value, (clock, sender)
