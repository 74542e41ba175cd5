"""Check files and clusters for stale reads and lost writes, through the members of every result."""

from pathlib import Path

from clusterlab import Cluster, KeyValue, check_linearizability
from clusterlab.histories import check_file, check_sessions, check_staleness, lost_writes
from clusterlab.protocols.primary_backup import PrimaryBackup

Path("reads.csv").write_text(
    "client;op;key;value;start_ms;end_ms;result;outcome\n"
    "a;put;x;1;10;15;;ok\n"
    "a;put;x;2;20;25;;ok\n"
    "b;get;x;;60;65;1;ok\n"
    "b;get;x;;70;75;2;ok\n"
)
for options in ({}, {"check": "sequential"}, {"check": "sessions"}, {"check": "staleness", "stale_ms": 10}, {"check": "staleness", "stale_ms": 50}):
    verdict = check_file("reads.csv", "kv", **options)
    print(options, verdict.ok, verdict.inconclusive, verdict.violation is not None)

cluster = Cluster(PrimaryBackup.pair(), engine="sim", seed=3)
primary, backup = cluster.servers
cluster.put("x", "replicated")
cluster.run(200)
cluster.partition([primary], [backup])
cluster.put("x", "only on the primary")
cluster.kill(primary)
cluster.heal()
cluster.run(1500)
print(cluster.get("x"), [write.call for write in lost_writes(cluster)])
history = cluster.history
print(check_linearizability(history, KeyValue()).ok, check_sessions(history).ok, check_staleness(history, versions=1).ok, check_staleness(history, ms=100).ok)
