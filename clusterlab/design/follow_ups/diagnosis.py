"""Names the choices in a design that explain why a run failed, and says how to fix them.

A cause is named only if the design has the setting and the run has the matching symptom. It is an
inference all the same, so it is presented as the likely cause. A text's first sentence names the
idea and no setting, because a challenge may show only that sentence.
"""

import math
from collections import Counter
from collections.abc import Collection, Iterator, Sequence

from clusterlab.core.faults import Kill, Link, LinkFault, Restart
from clusterlab.core.node import NodeId
from clusterlab.design.cache import Cache
from clusterlab.design.database import Database
from clusterlab.design.part import Part
from clusterlab.design.rate_limiter import RateLimiter
from clusterlab.design.scoring.blueprint import ends_of, members
from clusterlab.design.scoring.details import details_of, finding_of
from clusterlab.design.scoring.meters import BOTTLENECK_UTILIZATION
from clusterlab.design.scoring.pressure import CONSUMER_LAG, LONG_QUEUE
from clusterlab.design.scoring.remarks import saturated_part
from clusterlab.design.scoring.rows import format_fraction
from clusterlab.design.scoring.scorecard import Scorecard
from clusterlab.design.scoring.wrong_results import (
    LOST_JOB,
    LOST_UPDATE,
    MISSING_ELEMENT,
    NOT_REPLICATED,
)
from clusterlab.design.streams import Log, Workers
from clusterlab.design.tiers import AppServers, LoadBalancer, Users
from clusterlab.protocols.services.rate_limiting import TOO_MANY_REQUESTS
from clusterlab.protocols.services.requester import NO_LEADER, TIMED_OUT

LONG_OUTAGE_MS = 1_500
LOW_HIT_RATE = 0.5
_SPEED = {"availability", "lag", "p50_ms", "p99_ms"}
RAFT = 'replication="raft" and replicas=3, in three zones or regions'
"""Two members would survive no failure at all."""
TIGHT_BUDGET = " Your budget has little or no room, so remove machines before you add any."
REDELIVERY = (
    "A log delivers each record at least once, so a job can run twice. "
    "Use Workers(idempotent=True). See lab 30, “When to commit”."
)


def causes_of(
    card: Scorecard,
    unmet: Collection[str],
    kind: str = "",
    relief: str = "",
    budget: int | None = None,
) -> list[str]:
    """Explain these failed rows. The texts have no measurements, so runs can be compared by them.

    Args:
        card: The run.
        unmet: The names of the rows.
        kind: That of the follow-up, if the run answers one.
        relief: A challenge's advice for an overloaded database. It knows the workload and the
            budget, so it replaces the general advice.
        budget: The most machines that the design may have.
    """
    run, causes = _Run(card, kind, relief, budget), list[str]()
    if "lost_writes" in unmet:
        causes += [*run.lost_writes()] or run.late_retries()
    if "invalid_results" in unmet:
        causes += run.invalid_results()
    if "duplicated_effects" in unmet:
        causes += run.duplicates()
    if _SPEED & {*unmet}:
        causes += [*run.outages()] or [*run.failover(unmet)] or [*run.overload()] or run.backlog()
    if "availability" in unmet and not causes:
        causes += run.errors()
    if {"stale_reads", "staleness_ms"} & {*unmet} and "lost_writes" not in unmet:
        causes += run.stale_reads()
    return [*dict.fromkeys(causes)]


def split_causes(causes: Sequence[str]) -> tuple[str, str]:
    """Return what went wrong, which is the first sentence, and what to do about it.

    >>> split_causes(["db1 is a single point of failure. Give db replicas=2."])
    ('db1 is a single point of failure.', 'Give db replicas=2.')
    """
    first, period, rest = " ".join(causes).partition(". ")
    return first + period.strip(), rest


def describe_overload(card: Scorecard, unmet: Collection[str]) -> str:
    """Return the measurements behind an overload, if one explains these failed rows."""
    run, name = _Run(card), saturated_part(card)
    has_other_cause = any(run.outages()) or any(run.failover(unmet))
    if name is None or _SPEED.isdisjoint(unmet) or has_other_cause or not any(run.overload()):
        return ""
    mean, peak = card.utilization.get(name, 0), run.details.peaks.get(name)
    load = f"{name} was {mean:.0%} busy"
    if peak and mean < BOTTLENECK_UTILIZATION:
        load = f"{name} was {peak.utilization:.0%} busy in its worst second"
    if card.hit_rate is None or not isinstance(run.design[name], Database):
        return f"{load}."
    return f"The cache's hit rate was {format_fraction(card.hit_rate)}, and {load}."


class _Run:
    def __init__(
        self, card: Scorecard, kind: str = "", relief: str = "", budget: int | None = None
    ) -> None:
        self.relief, self.budget = relief, budget or getattr(card.requirements, "machines", None)
        self.card, self.kind, self.details = card, kind, details_of(card)
        self.design = self.details.script.design
        self.crashed: set[NodeId] = set()
        self.down: set[NodeId] = set()
        """The machines that were still down at the end."""
        self.long_outages: list[set[NodeId]] = []
        """The machines that were down together, for longer than a failover takes."""
        ends_ms = [*(ms for ms, _ in card.faults), math.inf][1:]
        for (at_ms, fault), end_ms in zip(card.faults, ends_ms, strict=True):
            if isinstance(fault, Kill):
                self.crashed.update(self.design.machines_in(fault.node))
                self.down.update(self.design.machines_in(fault.node))
            elif isinstance(fault, Restart):
                self.down.difference_update(self.design.machines_in(fault.node))
            if self.down and end_ms - at_ms >= LONG_OUTAGE_MS:
                self.long_outages.append({*self.down})
        self.causes = {wrong.cause for wrong in card.wrong_results}
        self.has_cuts = any(isinstance(fault, LinkFault) for _, fault in card.faults)

    def retrying_users(self) -> str:
        """Return the code for users who retry. Some challenges supply the idempotency keys."""
        has_keys = all(users.idempotency_keys for users in self.parts(Users))
        return "`attempts=3`" if has_keys else "Users(attempts=3, idempotency_keys=True)"

    def parts[SomePart: Part](self, cls: type[SomePart]) -> list[SomePart]:
        parts = (part for part in self.design.parts if isinstance(part, cls))
        return [part for part in parts if part.name not in self.details.ignored_users]

    def lost_writes(self) -> Iterator[str]:
        is_failover = NOT_REPLICATED in self.causes
        for part in self.parts(Database):
            yield from self._unreplicated(part)
        for cache in self.parts(Cache):
            if cache.on_write == "write-behind" and not is_failover:
                yield (
                    "With write-behind, an app server acknowledges a write that is only in its "
                    'memory. Use on_write="delete", so that the database commits it first.'
                )
        has_handler = any(app.handler for app in self.parts(AppServers))
        is_overwritten = MISSING_ELEMENT in self.causes and has_handler and not self.card.faults
        if is_overwritten or LOST_UPDATE in self.causes:
            yield (
                "This is a lost update: the handler reads a value and then overwrites it, and "
                "another request can come in between. Let the database decide, with CompareAndSet, "
                "Increment or Append. See lab 26, “Part 1: isolation”."
            )
        if LOST_JOB in self.causes:
            if any(group.commit == "before" for group in self.parts(Workers)):
                yield (
                    "Workers commit a batch before doing it, which is at-most-once delivery. "
                    'Use commit="after". '
                    "See lab 30, “When to commit”."
                )
            if not all(log.outbox for log in self.parts(Log)):
                yield (
                    "Writing to the database and then to the log is a dual write, whose second "
                    "half can fail. With Log(outbox=True), the record comes from the database's "
                    "own log. "
                    "See lab 30, “Getting the event into the log”."
                )

    def _unreplicated(self, part: Database) -> Iterator[str]:
        if NOT_REPLICATED in self.causes and part.replicas > 1 and part.replication == "async":
            yield (
                f"{part.name} replicates asynchronously, so a failover loses the latest writes: "
                "the new primary never got them, so it can return older values. "
                "With synchronous replication or consensus, each write waits for a replica. "
                f'Use replication="sync", or {RAFT}. '
                "See lab 05, “Data loss, and the cost of preventing it”."
            )

    def invalid_results(self) -> list[str]:
        """Return the audit's diagnosis, if it is that of most invalid results."""
        invalid = (w for w in self.card.wrong_results if w.kind == "invalid result")
        counts = Counter(finding_of(wrong).diagnosis for wrong in invalid)
        return [text for text, count in counts.items() if text and 2 * count > counts.total()]

    def duplicates(self) -> Iterator[str]:
        if any(users.attempts > 1 and not users.idempotency_keys for users in self.parts(Users)):
            yield (
                "The writes aren't idempotent: a retry looks like a new request, so its write is "
                "applied again. With Users(idempotency_keys=True), the database recognizes it. "
                "See lab 03, “Retries”."
            )
        if not all(group.idempotent for group in self.parts(Workers)):
            yield REDELIVERY

    def outages(self) -> Iterator[str]:
        for down in self.long_outages:
            yield from self._outage(down)

    def _outage(self, down: set[NodeId]) -> Iterator[str]:
        for part in self.design.parts:
            shard = max(part.shard_ids(), key=lambda ids: len(down.intersection(ids)))
            alive = [machine for machine in shard if machine not in down]
            zones = {self.design.zone_of(machine) for machine in shard}
            if isinstance(part, Cache):
                if part.confirm_writes and down.intersection(part.machine_ids()):
                    yield (
                        "The cache is a single point of failure for writes, which wait for it to "
                        "confirm them. A short TTL in place of confirm_writes=True bounds the "
                        "staleness without making the cache essential."
                    )
            elif not alive and len(shard) == 1:
                standby = 'replicas=2, with replication="sync"'
                fix = standby if isinstance(part, Database) else "a second machine"
                yield (
                    f"{shard[0]} is a single point of failure. Give {part.name} {fix}. "
                    "See lab 05, “A primary and a backup”."
                )
            elif not alive and len(zones) == 1:
                yield (
                    f"All machines of {part.name} are in one place. Spread them with `zones=`. "
                    "See lab 35, “Place the replicas”."
                )
            elif not alive:
                yield (
                    f"{part.name} is in several zones, but they failed together, as the zones of "
                    "one region can. See lab 35, “Place the replicas”."
                )
            elif getattr(part, "replication", "") == "raft" and 2 * len(alive) <= len(shard):
                fix = "Use three replicas in three zones, or in three regions if a region can fail."
                if len(zones) >= 3:
                    fix = "A zone or region that fails must hold fewer than half of them."
                yield (
                    f"The quorum is lost: Raft needs a majority, but only {len(alive)} of "
                    f"{len(shard)} replicas stayed up. {fix} See lab 35, “Place the replicas”."
                )
            elif isinstance(part, LoadBalancer):
                yield from self._balancing(part, alive, down)

    def _balancing(
        self, part: LoadBalancer, alive: list[NodeId], down: set[NodeId]
    ) -> Iterator[str]:
        for balancer in alive:
            (route,) = self.design.routes(part, balancer)
            if down.issuperset(route.nodes) or down.isdisjoint(route.nearby or route.nodes):
                continue
            if part.health_check_ms is None:
                yield (
                    f"Without health checks, {part.name} keeps using a machine that is down. "
                    "See lab 06, “Adding servers”."
                )
            elif down.issuperset(route.nearby or route.nodes):
                fix = f"Put two machines of {route.name} in each region that has users."
                if len(route.nearby) > 1:
                    fix = f"Those of {route.name} failed together, so check which zones they share."
                yield (
                    f"{balancer} uses only the machines in its own region, and none is left. {fix}"
                )

    def failover(self, unmet: Collection[str]) -> Iterator[str]:
        """If all errors are timeouts at a tier that lost a machine, a busy part isn't the cause."""
        if _SPEED & {*unmet} != {"availability"} or any(u.attempts > 1 for u in self.parts(Users)):
            return
        for tier in (*self.parts(RateLimiter), *self.parts(LoadBalancer)):
            is_hit = not self.down.isdisjoint(tier.machine_ids())
            if not is_hit or {*self.details.errors} != {f"{tier.name} {TIMED_OUT}"}:
                continue
            text = (
                f"Requests time out at {tier.name} while the tiers find out which machines are "
                f"down, and the users don't retry. Use {self.retrying_users()}, or remove a tier "
                "that you don't need."
            )
            is_queuing = any(peak.waiting >= LONG_QUEUE for peak in self.details.peaks.values())
            if is_queuing and (overload := " ".join(self.overload())):
                text += f" Retries add load, so they also need this fix. {overload}"
            yield text

    def overload(self) -> Iterator[str]:
        if (name := saturated_part(self.card)) is None or isinstance(self.design[name], Workers):
            return  # no request waits for the workers
        part, is_explained, is_abuse = self.design[name], False, bool(self.details.ignored_users)
        for limiter in (
            self.parts(RateLimiter) if is_abuse or self.kind not in ("load", "hot key") else ()
        ):
            is_open = limiter.shared and limiter.fail_open and not limiter.local_fallback
            if is_open and limiter.machine_ids()[-1] in self.crashed:
                is_explained = True
                yield (
                    "While their store was down, the limiters failed open and admitted "
                    f"everything, which swamped {name}. With local_fallback=True, each keeps "
                    "counting by itself."
                )
            elif limiter.per == "key":
                is_explained = True
                yield (
                    "The quota is for each key in the database, not for each API key. "
                    "It doesn't limit requests that are spread over many keys. "
                    'Use per="users".'
                )
            elif is_abuse and not self.down and limiter.algorithm != "concurrency":
                is_explained = True
                yield (
                    f"The limiters admit more than {name} can serve. Each one that counts alone "
                    "allows the whole `limit`, and a full bucket admits `burst` requests at once. "
                    "Lower both, to about twice a normal customer's rate per second."
                )
        if not is_explained:
            needed = max(2, getattr(part, "replicas", 1))  # for a cache or a shard
            is_tight = self.card.machines + needed > (self.budget or math.inf)
            yield self._capacity(part) + (TIGHT_BUDGET if is_tight else "")

    def _capacity(self, part: Part) -> str:
        name, caches = part.name, self.parts(Cache)
        unused = [] if caches else ["a cache"]
        relief = self.relief if isinstance(part, Database) else ""
        if self.kind == "data":
            return (
                f"{name} has to do more as the data grows. Look for a value that grows without "
                f"limit and is read whole, and for a cache that holds too few of the keys. {relief}"
            ).rstrip()
        has_lost_cache = any(self.crashed.intersection(cache.machine_ids()) for cache in caches)
        key = self.details.hot_keys.get(name)
        if key is not None and part.is_backend and not has_lost_cache:
            if caches and not any(cache.coalesce for cache in caches):
                unused.append("coalesce=True")
            if caches and not any(cache.local_ttl_ms for cache in caches):
                unused.append("a `local_ttl_ms` that fits your limit on staleness")
            reads = f"If reads may be stale, use {' and '.join(unused)}. " if unused else ""
            fix = relief or f"{reads}Split a key that is written. See lab 29, “Hot keys”."
            return (
                f"{name} is busy with the hot key {key}, and one key lives on one machine, however "
                f"many there are. {fix}"
            )
        if not isinstance(part, Database):
            return f"The machines of {name} can't carry this load. Add machines to it."
        if has_lost_cache:
            spare = ""
            if self.parts(RateLimiter) and not self.details.ignored_users:
                spare = "The rate limiter didn't prevent this, so remove it to free its machines. "
            return (
                f"Without its cache server, a key is read from {name}, which can't take that load. "
                "Add a cache server in another zone, so that a failure takes fewer keys down. "
                f"{spare}See lab 29, “A cold start”."
            )
        if relief:
            return relief
        if caches and (self.card.hit_rate or 0) < LOW_HIT_RATE:
            return (
                f"The cache answers under half of the reads, so {name} gets the rest. An entry "
                "helps only if it is read before a write removes it or its `ttl_ms` ends, so look "
                "at those first. You need more shards only if the hit rate can't rise. "
                "See lab 29, “Expiration and eviction”."
            )
        return (
            f"{name} can't serve this load. More shards spread the reads and the writes. "
            "See lab 23, “More requests than it can handle”."
        )

    def backlog(self) -> Iterator[str]:
        """Blame the workers only if they are busy, and not if they have stopped."""
        busy = (self.card.utilization.get(group.name, 0) for group in self.parts(Workers))
        is_limit = max(busy, default=0) >= BOTTLENECK_UTILIZATION and not self.details.stalled_jobs
        if not (is_limit and CONSUMER_LAG in self.details.growing):
            return
        if self.kind == "hot key":
            yield (
                "The jobs of one key run one at a time, however many workers there are. Make each "
                "job cheaper, or split the key. See lab 30, “Keeping up”."
            )
        else:
            yield (
                "The workers are slower than the writes arrive. Add workers and partitions, but "
                "remember that the jobs of one key run one at a time. "
                "See lab 30, “Keeping up”."
            )

    def errors(self) -> Iterator[str]:
        error, _ = next(iter(self.details.errors.most_common(1)), ("", 0))
        if error.endswith(f"-store {TIMED_OUT}"):
            yield (
                "The limiters fail closed, so their store is a single point of failure. With "
                "local_fallback=True, each keeps counting by itself."
            )
        elif error == TOO_MANY_REQUESTS:
            is_shared = any(limiter.per == "total" for limiter in self.parts(RateLimiter))
            if is_shared and len(self.card.groups) > 1:
                yield (
                    "All users share one quota, so a noisy neighbor can use it up for the others. "
                    'With per="users", each group gets its own `limit`, which should fit one group.'
                )
            elif self.kind in ("load", "hot key") and any(u.spikes for u in self.parts(Users)):
                yield (
                    "The users now exceed their quota, so the limiter does its job and rejects the "
                    "excess. If this load should be served, raise `limit`."
                )
            else:
                yield "The quota is too small for these users. Raise `limit` or `burst`."
        elif self.card.faults and error.endswith((TIMED_OUT, NO_LEADER)):
            if any(users.attempts == 1 for users in self.parts(Users)):
                yield (
                    "The users don't retry, so each request that meets a fault fails. "
                    f"Use {self.retrying_users()}."
                )
            elif not self.down:
                yield (
                    "The users' retries end before the fault does. Raise `attempts` or "
                    "`backoff_ms`."
                )

    def stale_reads(self) -> Iterator[str]:
        """Name all candidates in one text, because some reports show only a run's first cause."""
        causes = [*self._old_copies()] or [*self.late_retries()]
        if len(causes) > 1:
            causes.insert(0, "Several settings allow stale reads, so one fix may not be enough.")
        if causes:
            yield " ".join(causes)

    def late_retries(self) -> Iterator[str]:
        if any(users.attempts > 1 and not users.idempotency_keys for users in self.parts(Users)):
            yield (
                "An attempt that has timed out can still arrive after its retry, and overwrite a "
                "newer value. With Users(idempotency_keys=True), the database recognizes it."
            )

    def _is_hit(self, *parts: Part, link_to: Part) -> bool:
        """Whether one of these parts crashed or was cut off before the stalest read."""
        findings = map(finding_of, self.card.wrong_results)
        worst = max(findings, key=lambda finding: finding.staleness_ms, default=None)
        for at_ms, fault in self.card.faults:
            if isinstance(fault, Link) and not (fault.block or fault.loss):
                continue
            names = [fault.node] if isinstance(fault, Kill) else ends_of(fault)
            hit = {node for name in names if name for node in members(name, self.design)}
            for part in (link_to,) if isinstance(fault, Link) else (link_to, *parts):
                if worst and at_ms <= worst.until_ms and hit.intersection(part.machine_ids()):
                    return True
        return False

    def _old_copies(self) -> Iterator[str]:
        """Blame a cache only if it may keep an entry for longer than the requirements allow."""
        limit_ms = getattr(self.card.requirements, "staleness_ms", None) or 0
        caches = self.parts(Cache)
        blamed = [c for c in caches if (c.ttl_ms or math.inf) + c.local_ttl_ms > limit_ms]
        kept = ", and even with leases, the cache can keep that old value for its whole TTL"
        for part in self.parts(Database):
            is_hit = self._is_hit(link_to=part)
            may_be_deposed = (
                is_hit and self.has_cuts and part.replicas > 1 and part.replication != "raft"
            )
            if part.read_from == "replicas":
                raft = f" with {RAFT}," if may_be_deposed else ""
                relief = "" if caches else ", which a cache can take off it again"
                yield (
                    f"This is replication lag: a replica of {part.name} answers reads even while "
                    "it is behind its primary"
                    f'{kept if caches else ""}. read_from="primary"{raft} avoids that, but puts '
                    f"more load on the primary{relief}. See lab 10, “Reading from followers”."
                )
            elif may_be_deposed:
                yield (
                    "This is split brain: a primary that is cut off doesn't know that it was "
                    "replaced and keeps answering reads, which in CAP's terms chooses availability "
                    "over consistency. With consensus, a leader answers only after a majority has "
                    f"confirmed that it still leads. Use {RAFT}. See lab 17, “Stale reads”."
                )
            else:
                yield from self._unreplicated(part)
        yield from self._old_entries(blamed, limit_ms)
        if not limit_ms and any(cache.coalesce for cache in caches):
            yield (
                "With request coalescing, a read can share a lookup that began before the last "
                "write. Remove coalesce=True."
            )

    def _old_entries(self, caches: list[Cache], limit_ms: float) -> Iterator[str]:
        stalest_ms = max((finding_of(w).staleness_ms for w in self.card.wrong_results), default=0)
        for cache in caches:
            needed = (
                "confirm_writes=True" if cache.leases else "leases=True with confirm_writes=True"
            )
            prevention = (
                f"{needed} prevents that, but then writes fail while a cache server is down. "
                "See lab 29, “Be the network”."
            )
            if cache.local_ttl_ms:
                yield (
                    "No write invalidates the other app servers' local copies. Their "
                    "`local_ttl_ms` adds to the TTL. See lab 29, “Hot keys”."
                )
            if cache.on_write == "write-behind":
                yield (
                    "With write-behind, two app servers can flush their writes in the wrong order, "
                    'and the database keeps the older one. Use on_write="delete".'
                )
            elif cache.on_write == "nothing":
                yield (
                    "Writes don't invalidate the cache, so only expiration limits the staleness. "
                    "Look at `ttl_ms`. See lab 29, “Expiration and eviction”."
                )
            elif not cache.confirm_writes and 0 < stalest_ms <= cache.timeout_ms:
                # No read was stale for longer than a message may take, whatever the faults were.
                yield (
                    "A write was acknowledged before every cache server had dropped the old "
                    f"value. {prevention}"
                )
            elif not cache.confirm_writes and self._is_hit(*self.parts(AppServers), link_to=cache):
                fix = (
                    f"Set `ttl_ms` a little below the limit of {limit_ms:,g} ms."
                    if limit_ms
                    else "A shorter `ttl_ms` limits that. confirm_writes=True prevents it, but "
                    "then writes fail while a cache server is down."
                )
                yield (
                    "If an invalidation is lost, the old entry stays in the cache until it "
                    f"expires. {fix} See lab 29, “Are leases enough?”."
                )
            elif cache.on_write != "delete":
                yield 'Two writes can reach the cache in the wrong order. Use on_write="delete".'
            elif not cache.confirm_writes:
                race = "" if cache.leases else ", or put an old value back after it"
                yield f"A read can reach the cache before a write's delete{race}. {prevention}"
            elif not cache.leases:
                yield (
                    "A slow read can put an old value back after a write's delete. leases=True "
                    "prevents that. See lab 29, “Be the network”."
                )
