"""One model of a replicated register, under the model checker, the fuzzer and the deep search."""

from dataclasses import replace

from clusterlab import (
    Bounds, Faults, Message, Model, Node, Partition, Timer, always, always_step, deep_search, durable,
    eventually, explore, fuzz_model, sometimes,
)


class Announce(Message):
    version: int


class AnnounceDue(Timer):
    pass


class Mirror(Node):
    peers: tuple[str, ...]
    newest: int = 0
    version: int = durable(0)

    def on_start(self):
        self.version = max(self.version, self.newest)
        self.set_timer(AnnounceDue(), 60)

    def on_announce_due(self, t):
        self.broadcast(Announce(self.version), self.peers)
        self.set_timer(AnnounceDue(), 60)

    def on_announce(self, src, m):
        self.version = max(self.version, m.version)


class Gullible(Mirror):
    def on_announce(self, src, m):
        self.version = m.version


never_older = always_step("NeverOlder", lambda before, after: after.version >= before.version)
published = always("Published", lambda state: all(node.version in (0, 2, 5) for node in state.nodes))
spreads = sometimes("Spreads", lambda state: state["b"].version == 5)
converges = eventually("Converges", lambda state: {node.version for node in state.nodes} == {5})

for cls in (Mirror, Gullible):
    nodes = [cls("a", peers=("b",), newest=5), cls("b", peers=("a",), newest=2)]
    model = Model(
        nodes,
        properties=(never_older, published, spreads, converges),
        faults=Faults(fault_phase_ms=600),
        bounds=Bounds(timers=2, crashes=1),
    )
    print(cls.__name__)
    for bounds in (model.bounds, Bounds(timers=2, losses=1), Bounds(timers=3, crashes=1, states_max=4)):
        report = explore(replace(model, bounds=bounds))
        print(" explore", report.ok, report.inconclusive, report.violation and report.violation.property, report.states)
    for faults in (model.faults, Faults(crashable=["a"], without=(Partition,), fault_phase_ms=600), Faults(reliable=True, fault_phase_ms=600)):
        report = fuzz_model(replace(model, faults=faults, bounds=Bounds()), range(6))
        print(" fuzz", report.ok, report.violation and report.violation.property, len(report.broken))
    report = deep_search(model, runs=3)
    print(" deep", report.ok, report.violation and report.violation.property)
