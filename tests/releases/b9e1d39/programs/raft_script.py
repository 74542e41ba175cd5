"""A plain script that takes Raft through every kind of fault."""

from collections import Counter

from clusterlab import Cluster, KeyValue, Network, Raft, check_linearizability

cluster = Cluster(Raft.group(5, heartbeat_ms=40), engine="sim", seed=3, network=Network(delay_ms=(2, 8)))
first = cluster.run_until_leader()
for number in range(4):
    cluster.put("x", number)
print("leader", first, "reads", cluster.get("x"), "at", round(cluster.now_ms, 3))

cluster.isolate(first)
cluster.run(800)
cluster.heal()
cluster.run(300)
second = cluster.leader()
cluster.kill(second)
cluster.run(800)
cluster.restart(second)
cluster.pause("n5")
cluster.skew("n4", offset_ms=100, rate=1.1)
cluster.link("n1", "n2", loss=0.2)
cluster.run(500)
cluster.resume("n5")
print("swapped", cluster.compare_and_set("x", 3, 4), cluster.get("x"))
cluster.run(300)

for node in cluster.servers:
    state = cluster.state(node)
    print(node, cluster.health(node), cluster.status(node)["role"], state["current_term"], state["commit_index"], len(state["log"]))
print(sorted(cluster.trace.fired().items()))
print(sorted(Counter(type(event.data["msg"]).__name__ for event in cluster.trace.of("send")).items()))
print([(operation.outcome, operation.value) for operation in cluster.history])
print(check_linearizability(cluster.history, KeyValue()).valid)
