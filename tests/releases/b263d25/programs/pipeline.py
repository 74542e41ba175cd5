"""Record a run, save it, load it, replay it, fork it, export it and check its history."""

import json
import pickle

from clusterlab import Client, Cluster, KeyValue, Raft, Trace, check_linearizability, lost_writes, mixed_workload, run_experiment
from clusterlab.exports import FORMATS
from clusterlab.fuzz.fork import fork
from clusterlab.protocols.dynamo import QuorumStore
from clusterlab.replay.replay import replay


def nodes():
    servers = Raft.group(3)
    names = tuple(server.id for server in servers)
    return [*servers, *(Client(f"c{n}", servers=names, workload=mixed_workload(), operations=6, back_off_ms=15) for n in (1, 2))]


cluster = Cluster(nodes(), engine="sim", seed=9)
cluster.run(400)
cluster.kill(cluster.leader())
cluster.run(1200)
loaded = Trace.load(cluster.trace.save("run.jsonl"))
print(len(loaded), loaded.digest() == cluster.trace.digest(), bool(replay(loaded, nodes())))

verdict = check_linearizability(cluster.history, KeyValue())
print(verdict.valid, len(cluster.history), pickle.loads(pickle.dumps(verdict)).valid)
print([round(operation.latency_ms, 3) for operation in cluster.history.ok()][:5])

branch = fork(cluster.trace, nodes(), at=len(loaded) // 3)
branch.run(500)
print(branch.leader(), branch.state("n1")["commit_index"])
print([len(FORMATS[name](loaded).splitlines()) if callable(FORMATS[name]) else name for name in ("jepsen", "knossos")][:1])

store = Cluster(QuorumStore.group(3), engine="sim", seed=1)
store.put("k", "a")
store.partition(["n1", "c1"], ["n2", "n3"])
try:
    store.put("k", "b")
except Exception as error:
    print(type(error).__name__)

for name in ("split-brain-naive", "raft-figure-8", "paxos-by-hand"):
    outcome = run_experiment(name, engine="sim", say=lambda line: None)
    as_json = json.loads(json.dumps(outcome.as_json()))
    print(as_json["experiment"], as_json["passed"], [check.holds for check in outcome.checks], outcome.fired, outcome.operations)
