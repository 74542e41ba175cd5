"""Subclasses whose own names were later given to members of their base classes."""

from clusterlab import Client, Cluster, Message, Node, Put, Raft, durable, volatile
from clusterlab.check.explore import explore
from clusterlab.check.properties import always
from clusterlab.protocols.raft.election import Elections
from clusterlab.protocols.raft.state import State


class Counting(State):
    stepped_down: int = volatile(0)

    def see_higher_term(self, term):
        self.stepped_down += 1
        super().see_higher_term(term)


class Audited(Raft, Counting):
    merged: int = volatile(0)

    def take_over(self, prev, entries):
        self.merged += len(self.merge_entries(self.log, entries)) - len(self.log)
        super().take_over(prev, entries)

    def merge_entries(self, mine, theirs):
        return [*mine, *theirs]

    def validate_command(self, text):
        return text.isidentifier()

    def refusal(self, operation):
        if isinstance(operation, Put) and not self.validate_command(operation.key):
            return "bad key"
        return super().refusal(operation)


class Picky(Client):
    complete: bool = volatile(False)

    def reject(self):
        return "never"

    def status(self):
        return {"role": "client", "label": f"{self.complete} {self.reject()}"}


cluster = Cluster([*Audited.group(3), Picky("c1", servers=("n1", "n2", "n3"))], engine="sim", seed=1)
cluster.put("x", 1)
try:
    cluster.put("not a name", 2)
except Exception as error:
    print(type(error).__name__)
cluster.run(200)
print([(cluster.state(n)["merged"], cluster.state(n)["stepped_down"]) for n in ("n1", "n2", "n3")])
print(cluster.get("x"), cluster.status("c1")["label"], isinstance(Audited.group(1)[0], Elections))


class Reading(Message):
    value: int


class Sensor(Node):
    peer: str
    gauges: tuple = durable(())

    def replica_state(self):
        return len(self.gauges)

    def drawing(self):
        return 3 + self.replica_state()

    def on_start(self):
        self.send(self.peer, Reading(self.drawing()))

    def on_reading(self, src, m):
        self.gauges += (m.value,)


def sensors():
    return [Sensor("a", peer="b"), Sensor("b", peer="a")]


pair = Cluster(sensors(), engine="sim")
pair.run(100)
print(pair.state("a"), dict(pair.status("b")))
few = always("Few", lambda world: all(node.replica_state() < 2 for node in world.nodes))
print([explore(sensors(), properties=few, network="fifo", crashes=n).verdict for n in (0, 1)])
