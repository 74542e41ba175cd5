"""Type the names of messages and timers wherever a name is accepted."""

from clusterlab import Cluster, Network, Put, explore
from clusterlab.check.properties import sometimes
from clusterlab.core.node import Fire
from clusterlab.fuzz.scenario import play_scenario
from clusterlab.lessons.exercises.steps import Try, keeps, sends_no, sets
from clusterlab.protocols.membership.heartbeat import BeatDue, HeartbeatDetector
from clusterlab.protocols.primary_backup import Copy, PrimaryBackup

slow = Network(delay_ms=(5000, 5000))
detectors = Cluster(HeartbeatDetector.group(2, patience_ms=700, beat_ms=90), engine="sim", network=slow)
detectors.fire("n1", "BeatDue")
detectors.fire("n2", "Silent")
print(sorted(detectors.state("n2")["suspected"]), dict(detectors.state("n1")["waits_ms"]))

pair = Cluster(PrimaryBackup.pair(), engine="sim", seed=2)
pair.put("x", 1)
pair.submit("c1", Put("x", 2))
while not any(isinstance(letter.msg, Copy) for letter in pair.pending()[0]):
    pair.step()
letter = next(letter for letter in pair.pending()[0] if isinstance(letter.msg, Copy))
pair.deliver(letter.src, letter.dst, "Copy")
pair.deliver(letter.dst, letter.src, "Copied")
print([event.node for event in pair.trace.of("deliver")][-2:])
print(sum(isinstance(event.data["msg"], Copy) for event in pair.trace.of("send")))

suspects = sometimes("Suspects", lambda world: any(node.suspected for node in world.nodes))
report = explore(HeartbeatDetector.group(2), properties=suspects, network="fifo", timers={"BeatDue": 1, "Silent": 1})
print(report.verdict, report.states)

played = play_scenario("nodes n1 n2\nfire n1 BeatDue\ndeliver n1 n2 Heartbeat\nfire n2 Silent\n", HeartbeatDetector.group(2))
print(played.violation, len(played.trace.of("fire")))

for want in (sets("BeatDue"), sets("Silent"), keeps("BeatDue"), sends_no("Heartbeat")):
    test = Try("a beat", lambda answer: answer.group(2)[0], (Fire(BeatDue()),), (want,))
    print(not test.problem(HeartbeatDetector))
