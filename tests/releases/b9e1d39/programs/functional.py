"""Paxos as pure steps, then under the model checker and the fuzzer."""

from functools import reduce

from clusterlab import Acceptor, Deliver, Raft, step, volatile
from clusterlab.check.explore import explore
from clusterlab.check.invariants import raft
from clusterlab.experiments.fuzz import fuzz
from clusterlab.protocols.paxos import Accept, Ballot, Prepare


class Loud(Acceptor):
    refused: int = volatile(0)

    def turn_down(self, *arguments):
        self.refused += 1
        return super().turn_down(*arguments)


def advance(so_far, message):
    node, names = so_far
    after, effects = step(node, Deliver("p1", message))
    return after, [*names, [type(getattr(effect, "msg", effect)).__name__ for effect in effects]]


messages = [Prepare(Ballot(2, "p1")), Prepare(Ballot(1, "p1")), Accept(Ballot(2, "p1"), "v"), Accept(Ballot(1, "p1"), "w")]
node, names = reduce(advance, messages, (Loud("a1", learners=("l1",)), []))
print(names, node.refused, tuple(node.promised))


class Forgetful(Raft):
    voted_for: str | None = volatile(None)


for server in (Raft, Forgetful):
    report = explore(server.group(2), properties=raft.SAFETY, crashes=1, timers=1, bound=lambda n: n.current_term <= 1)
    print(server.__name__, report.verdict, report.states)

fuzzed = fuzz(lambda: Raft.group(3), seeds=range(2), properties=raft.SAFETY, storm_ms=400)
print(fuzzed.ok, len(fuzzed.broken))
