"""Check histories, and read the verdicts field by field."""

from clusterlab import Cluster, KeyValue, check_linearizability
from clusterlab.histories import judge_file
from clusterlab.protocols.dynamo import QuorumStore
from pathlib import Path

for read in (1, 2):
    Path("register.edn").write_text(
        "{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :write :value 1}\n"
        f"{{:process 1 :type :invoke :f :read :value nil}}\n{{:process 1 :type :ok :f :read :value {read}}}\n"
    )
    verdict = judge_file("register.edn", "register")
    print(verdict.valid, verdict.judged, len(verdict.breaches), verdict.misfit and verdict.misfit.value, verdict.instead)

cluster = Cluster(QuorumStore.group(3), engine="sim", seed=6)
for number in (1, 2):
    cluster.put("k", number)
    cluster.get("k")
history = cluster.history
print([(type(one.call).__name__, one.outcome, one.value) for one in history], check_linearizability(history, KeyValue()).valid)
