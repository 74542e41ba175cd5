"""Designs under faults, with a handler and an app server of my own, and a design challenge."""

from clusterlab import Get, Kill, Link, Put, Restart, interview, volatile
from clusterlab.design import (
    AppServers, Cache, Database, Design, Increment, LoadBalancer, Log, RateLimiter, Requirements, Spike,
    Users, Workers,
)


def report(title, card):
    print(title, card.ok, card.unmet, card.machines, card.bottleneck)
    print("  latency", round(card.p50_ms), round(card.p99_ms), "availability", round(card.availability, 3))
    print("  stale", card.stale_reads, "lost", card.lost_writes, "duplicated", card.duplicated_effects)


needs = Requirements(availability=0.9, stale_reads=0, lost_writes=0)
store = Design(Users(150, keys=30, writes=0.5), LoadBalancer(), AppServers(2), Database(replicas=3))
for replication in ("async", "sync", "raft"):
    design = store.replace("db", replication=replication)
    report(replication, design.run(2, faults=[(700, Kill("db1a"))], requirements=needs))

cached = Design(Users(150, keys=20, writes=0.1), LoadBalancer(), AppServers(2), Cache(), Database())
cut = [(500, Link("app1", "cache", block=True))]
report("cached", cached.run(1.5, faults=cut, requirements=needs, seed=1))

jobs = Design(Users(100, writes=1), AppServers(2), Database(), Log(partitions=2), Workers(2, service_ms=30))
crash = [(600, Kill("workers")), (900, Restart("workers"))]
report("jobs", jobs.run(1.5, faults=crash))
report("idempotent jobs", jobs.replace("workers", idempotent=True).run(1.5, faults=crash))

busy = Users(100, spikes=[Spike(300, 700, times=4)], attempts=1)
report("limited", Design(busy, RateLimiter(120, burst=10), AppServers(1), Database()).run(1))


def read_then_write(operation):
    likes = (yield Get("likes")) or 0
    yield Put("likes", likes + 1)


def increment(operation):
    yield Increment("likes")


for handler in (read_then_write, increment):
    report(handler.__name__, Design(Users(100, writes=1), AppServers(2, handler=handler), Database()).run(1))


class Memoizing(AppServers().default_node()):
    favorite: str
    memo: str | None = volatile(None)

    def write(self, request):
        if request.operation.key == self.favorite:
            self.memo = request.operation.value
        super().write(request)

    def read(self, request):
        if request.operation.key == self.favorite and self.memo:
            self.respond(request, self.memo)
        else:
            super().read(request)


apps = AppServers(2, node=Memoizing, options={"favorite": "k1"})
report("memoizing", Design(Users(100, keys=4, writes=0.3), apps, Database()).run(1))

obvious = Design(Users(), LoadBalancer(), AppServers(2), Cache(ttl_ms=60_000), Database())
verdict = interview.challenge("short-links").check(obvious)
print(verdict.ok, verdict.unmet)
