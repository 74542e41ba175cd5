"""A plain SimPy model of the design in `design.py`: a process per request, a Resource per machine.

It has the design's queues, network delays, data, cache and replication, and reads their settings
from the design. Nothing in it can fail, so it has no timeouts, health checks, heartbeats or disks.
"""

import random
from collections import OrderedDict
from collections.abc import Generator
from itertools import accumulate, count, cycle
from typing import Any, TypeAlias

from clusterlab.core.delays import Delay, draw_ms
from clusterlab.design import Design
from clusterlab.design.regions import LOCAL_DELAY_MS

Process: TypeAlias = Generator[Any, Any, Any]


class SimPyModel:
    """Users, a balancer, app servers, one cache, a replicated database, a log and one worker."""

    def __init__(self, design: Design) -> None:
        import simpy

        self.env = env = simpy.Environment()
        self.random = random.Random(0)
        self.parts: dict[str, Any] = {part.name: part for part in design.parts}
        app, cache, db, log = (self.parts[name] for name in ("app", "cache", "db", "log"))
        self.apps = cycle([simpy.Resource(env, app.slots) for _ in range(app.machines)])
        self.cache = simpy.Resource(env, cache.slots)
        self.primaries = [simpy.Resource(env, db.slots) for _ in range(db.shards)]
        self.log = simpy.Resource(env, log.slots)
        self.jobs = simpy.Store(env)
        self.entries = OrderedDict[int, int | None]()
        self.data: list[list[dict[int, int]]] = [
            [{} for _ in range(db.replicas)] for _ in range(db.shards)
        ]
        """The contents of each replica of each shard. The first replica is the primary."""
        self.latencies_ms: list[float] = []
        self.hits = self.misses = 0
        env.process(self.arrive())
        env.process(self.work())

    def hop(self) -> Any:
        """Return the event at which a message arrives."""
        return self.env.timeout(self.random.uniform(*LOCAL_DELAY_MS))

    def visit(self, machine: Any, service_ms: Delay) -> Process:
        """Travel to a machine, wait for a slot, and occupy it for the service time."""
        yield self.hop()
        with machine.request() as slot:
            yield slot
            yield self.env.timeout(draw_ms(service_ms, self.random.random))

    def arrive(self) -> Process:
        """Start requests at random times, for keys that follow Zipf's law."""
        users = self.parts["users"]
        keys = range(1, users.keys + 1)
        popularity = list(accumulate(rank**-users.skew for rank in keys))
        for number in count():
            yield self.env.timeout(self.random.expovariate(users.requests_per_s / 1000))
            [key] = self.random.choices(keys, cum_weights=popularity)
            is_write = self.random.random() < users.writes
            self.env.process(self.request(self.write(key, number) if is_write else self.read(key)))

    def request(self, operation: Process) -> Process:
        """Pass through the balancer to the next app server, which performs the operation."""
        start_ms = self.env.now
        yield self.hop()
        yield from self.visit(next(self.apps), self.parts["app"].service_ms)
        yield from operation
        yield self.hop()
        yield self.hop()
        self.latencies_ms.append(self.env.now - start_ms)

    def read(self, key: int) -> Process:
        """Ask the cache, and after a miss the database."""
        yield from self.visit(self.cache, self.parts["cache"].service_ms)
        if key in self.entries:
            self.hits += 1
            self.entries.move_to_end(key)
            yield self.hop()
            return
        self.misses += 1
        yield self.hop()
        db, shard = self.parts["db"], key % len(self.primaries)
        yield from self.visit(self.primaries[shard], db.service_ms)
        if db.replication == "raft":  # ReadIndex; one of the two followers completes a majority
            yield self.env.any_of([self.env.process(self.round_trip()) for _ in range(2)])
        value = self.data[shard][0].get(key)
        yield self.hop()
        self.env.process(self.fill(key, value))

    def write(self, key: int, value: int) -> Process:
        """Write to the database, delete the cache's entry, and publish a record."""
        db, shard = self.parts["db"], key % len(self.primaries)
        yield from self.visit(self.primaries[shard], db.service_ms)
        primary, *others = self.data[shard]
        copies = [self.env.process(self.replicate(replica, key, value)) for replica in others]
        if db.replication == "raft":
            yield self.env.any_of(copies)
        primary[key] = value
        yield self.hop()
        self.env.process(self.delete(key))
        yield from self.visit(self.log, self.parts["log"].service_ms)
        self.jobs.put((key, value))
        yield self.hop()

    def round_trip(self) -> Process:
        """Send a message, and wait for the reply."""
        yield self.hop()
        yield self.hop()

    def replicate(self, replica: dict[int, int], key: int, value: int) -> Process:
        """Copy a write to a replica, and wait for its acknowledgment."""
        if self.parts["db"].replication == "async":
            yield self.env.timeout(self.parts["db"].lag_ms)
        yield self.hop()
        replica[key] = value
        yield self.hop()

    def fill(self, key: int, value: int | None) -> Process:
        """Store a value in the cache, and evict the least recently used one if it is full."""
        yield self.hop()
        self.entries[key] = value
        if len(self.entries) > self.parts["cache"].capacity:
            self.entries.popitem(last=False)

    def delete(self, key: int) -> Process:
        """Remove a key from the cache."""
        yield self.hop()
        self.entries.pop(key, None)
        yield self.hop()

    def work(self) -> Process:
        """Fetch each record, run its job, and commit its offset."""
        while True:
            yield self.jobs.get()
            yield from self.round_trip()
            yield self.env.timeout(draw_ms(self.parts["workers"].service_ms, self.random.random))
            yield from self.round_trip()
