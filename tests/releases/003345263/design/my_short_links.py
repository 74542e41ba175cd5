from clusterlab import CompareAndSet, Get, OperationFailed, Put, interview
from clusterlab.design import Append, AppServers, Cache, Call, Database, Design
from clusterlab.design import Increment, LoadBalancer, Log, RateLimiter, Users, Workers

challenge = interview.challenge("short-links")

design = Design(
    Users(to="lb"),
    LoadBalancer(to="app", machines=2),
    AppServers(to=["cache", "db"], machines=2),
    Cache(machines=2, ttl_ms=1500),
    Database(replicas=2, replication="sync"),
)
