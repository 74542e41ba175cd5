"""Two box offices at a Raft cluster whose leader crashes."""

from clusterlab import Cluster, Raft
from clusterlab.protocols.ticket_shop import two_offices


def nodes():
    return [*Raft.group(3), *two_offices(["n1", "n2", "n3"], ["n3", "n2", "n1"])]


def run():
    with Cluster(nodes(), engine="sim", seed=1) as cluster:
        cluster.run(500)
        cluster.kill(cluster.leader())
        cluster.run(600)
        return cluster.trace
