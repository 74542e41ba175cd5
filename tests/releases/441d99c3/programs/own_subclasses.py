"""Subclasses of the cache, stream and Raft protocols, each with helpers of its own."""

from clusterlab import Cluster, Get, Put, Raft, volatile
from clusterlab.protocols.caching import LeasingCache, Miss, TryLater, cache_cluster
from clusterlab.protocols.streams import Broker, OffsetSink, Producer, RecordApplied, Worker


class CarefulCache(LeasingCache):
    def answer_miss(self, src, m):
        self.send(src, TryLater(m) if self.is_leased(m.key) else self.grant(m))

    def is_leased(self, key):
        return key in self.leases

    def grant(self, m):
        self.leases[m.key] = self.new_lease(m.key)
        return Miss(m, lease=self.leases[m.key])

    def on_cache_set(self, src, m):
        if self.is_leased(m.key) and self.leases[m.key] == m.lease:
            del self.leases[m.key]
            self.store(m.key, m.value)

    def invalidate(self, key):
        self.entries.pop(key, None)
        self.leases.pop(key, None)


class KeepsEntries(CarefulCache):
    def invalidate(self, key):
        self.leases.pop(key, None)


class ExactSink(OffsetSink):
    def on_apply_record(self, src, m):
        if self.is_new(m):
            self.apply(m)
            self.offsets[m.partition] = m.offset + 1
        self.send(src, RecordApplied(m))

    def is_new(self, m):
        return m.offset >= self.offsets.get(m.partition, 0)


class EagerSink(ExactSink):
    def is_new(self, m):
        return True


for cls in (CarefulCache, KeepsEntries):
    cluster = Cluster(cache_cluster(cls), engine="sim", seed=1)
    for app, operation in (("app1", Get("x")), ("app2", Put("x", "new")), ("app1", Get("x"))):
        cluster.invoke(app, operation)
        cluster.run(300)
    print(cls.__name__, [op.value for op in cluster.history], cluster.trace.digest())

for cls in (ExactSink, EagerSink):
    workers = Worker.group(2, sink="sink", service_ms=(40, 60))
    shop = Producer("shop", keys="ab", every_ms=20, events=12)
    cluster = Cluster([Broker("broker"), *workers, cls("sink"), shop], engine="sim", seed=1)
    while len(cluster.state("sink")["effects"]) < 5:
        cluster.run(10)
    for worker in workers:
        cluster.kill(worker.id)
        cluster.restart(worker.id)
    cluster.run(4000)
    print(cls.__name__, len(cluster.state("sink")["effects"]), cluster.trace.digest())


class Observant(Raft):
    terms_seen: tuple[int, ...] = volatile(())

    def handle_higher_term(self, term):
        self.terms_seen += (term,)
        super().handle_higher_term(term)


cluster = Cluster(Observant.group(3), engine="sim", seed=4)
cluster.put("x", 1)
cluster.kill(cluster.leader())
cluster.put("x", 2)
print(cluster.leader(), cluster.get("x"), cluster.state(cluster.leader())["terms_seen"])
print(cluster.trace.digest())
