"""A design with a cache and workers, whose primary and workers crash."""

from clusterlab.design import AppServers, Cache, Database, Design, Log, Users, Workers

DESIGN = Design(
    Users(30, keys=3, writes=0.6),
    AppServers(1),
    Cache(),
    Database(replicas=2, lag_ms=200),
    Log(partitions=1),
    Workers(1, service_ms=60),
)


def run():
    cluster = DESIGN.start(engine="sim", seed=1)
    cluster.run(700)
    cluster.kill("db1a")
    (worker,) = DESIGN.machines_in("workers")
    cluster.kill(worker)
    cluster.restart(worker)
    cluster.run(1300)
    return cluster
