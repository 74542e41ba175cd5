"""A partitioned Raft cluster as graphs, and a decision of one of its nodes."""

import networkx as nx

from clusterlab import Cluster, Raft
from clusterlab.course.decisions import decision
from clusterlab.exports import happens_before, reachability

cluster = Cluster(Raft.group(3), engine="sim", seed=4)
leader = cluster.run_until_leader()
cluster.put("x", 1)
cluster.isolate(leader)
cluster.run(300)

print(leader, sorted(reachability(cluster.trace).edges))
order = happens_before(cluster.trace)
print(order.number_of_nodes(), order.number_of_edges(), nx.dag_longest_path_length(order))
print(sorted(option.is_correct for option in decision("15/second-candidate").options))
