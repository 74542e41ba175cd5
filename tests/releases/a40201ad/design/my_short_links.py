from clusterlab import interview
from clusterlab.design import Append, AppServers, Cache, Database, Design, Increment
from clusterlab.design import LoadBalancer, Log, RateLimiter, Users, Workers

challenge = interview.challenge("short-links")
design = Design(
    Users(),
    RateLimiter(),
    LoadBalancer(),
    AppServers(4),
    Cache(ttl_ms=1000),
    Database(replicas=3, replication="raft"),
)
