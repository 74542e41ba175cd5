from clusterlab import interview
from clusterlab.design import Append, AppServers, Cache, Database, Design, Increment
from clusterlab.design import LoadBalancer, Log, RateLimiter, Users, Workers

challenge = interview.challenge("short-links")
design = Design(
    Users(),
    LoadBalancer(),
    AppServers(3),
    Cache(ttl_ms=60_000),
    Database(),
)
print(challenge.check(design))
