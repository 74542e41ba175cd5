"""Run many protocols from a table of classes and settings, and crash one node in each."""

import importlib

from clusterlab import Cluster

TABLE = [
    ("election", "Bully", "group", {"size": 4, "answer_ms": 60, "patience_ms": 260, "beat_ms": 70}),
    ("election", "Ring", "group", {"size": 4, "patience_ms": 400, "beat_ms": 80}),
    ("membership", "HeartbeatDetector", "group", {"size": 3, "more_ms": 10}),
    ("membership", "Swim", "group", {"size": 4, "helpers": 1, "answer_ms": 30}),
    ("multi_paxos", "MultiPaxos", "group", {"size": 3}),
    ("dynamo", "QuorumStore", "group", {"size": 3}),
    ("convergent", "ConvergentStore", "group", {"size": 3}),
    ("raft.production", "CompleteRaft", "group", {"size": 3}),
    ("snapshot", "Account", "group", {"size": 3}),
]

for module, name, factory, settings in TABLE:
    cls = getattr(importlib.import_module(f"clusterlab.protocols.{module}"), name)
    nodes = getattr(cls, factory)(**settings)
    cluster = Cluster(nodes, engine="sim", seed=5)
    cluster.run(600)
    cluster.kill(cluster.leader() or nodes[-1].id)
    cluster.run(900)
    kept = {key: nodes[0].configuration()[key] for key in settings if key != "size"}
    print(name, cluster.leader(), len(cluster.trace.of("send")), len(cluster.trace.of("fire")), kept)
