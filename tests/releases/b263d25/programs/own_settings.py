"""A unittest-style program whose subclasses have settings, fields and timers of their own."""

import io
import unittest
from dataclasses import dataclass, replace

from clusterlab import Cluster, Raft, Timer, volatile
from clusterlab.fuzz.trial import Trial
from clusterlab.protocols.election import Bully
from clusterlab.protocols.membership import HeartbeatDetector, Swim


class Kiosk(Bully):
    timeout_ms: int = 45_000  # when the screen locks


class Shouting(Bully):
    patience_ms: int = 220
    heartbeat_ms: str = "!"
    elections: int = volatile(0)

    def elect(self):
        self.elections += self.start_election()
        super().elect()

    def start_election(self):
        return len(self.heartbeat_ms)


class HeartbeatDue(Timer):
    pass


class Pulse(HeartbeatDetector):
    pulses: int = volatile(0)

    def on_start(self):
        super().on_start()
        self.set_timer(HeartbeatDue(), 250)

    def on_heartbeat_due(self, t):
        self.pulses += 1
        self.set_timer(HeartbeatDue(), 250)


class Gossip(Swim):
    believed: int = volatile(0)

    def believe(self, news):
        self.believed += 1
        super().believe(news=news)


@dataclass(frozen=True)
class Labeled(Trial):
    label: str = ""


def after_a_crash(nodes):
    cluster = Cluster(nodes, engine="sim", seed=4)
    cluster.run(500)
    cluster.kill(nodes[-1].id)
    cluster.run(1500)
    print(type(nodes[0]).__name__, cluster.leader(), len(cluster.trace.of("send")))
    return cluster


class Subclasses(unittest.TestCase):
    def test_a_setting(self):
        nodes = Kiosk.group(3, patience_ms=300)
        cluster = after_a_crash(nodes)
        cluster.restart("n3")
        print(nodes[0].timeout_ms, nodes[0].patience_ms, cluster.run_until_leader())

    def test_b_both_names(self):
        print(after_a_crash(Shouting.group(3)).state("n1")["elections"])

    def test_c_timer(self):
        print(after_a_crash(Pulse.group(3)).state("n1")["pulses"])

    def test_d_keyword(self):
        print(after_a_crash(Gossip.group(4)).state("n1")["believed"])

    def test_e_dataclass(self):
        trial = Labeled(lambda: Raft.group(3), storm_ms=300, mortal=("n1",), label="short")
        print(trial.label, trial.storm_ms, trial.mortal, replace(trial, storm_ms=200).storm_ms)


result = unittest.TextTestRunner(io.StringIO()).run(unittest.defaultTestLoader.loadTestsFromTestCase(Subclasses))
print(result.testsRun, result.errors, result.failures)
