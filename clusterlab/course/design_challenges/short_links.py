"""A read-heavy service whose cache hides a fault from the users, and serves them stale links."""

from collections.abc import Iterator
from dataclasses import replace

from clusterlab.core.delays import Exponential
from clusterlab.core.faults import Heal, Link
from clusterlab.design import AppServers, Cache, Design, Requirements, Spike, Users
from clusterlab.design.follow_ups.catalog import START_MS, FollowUp
from clusterlab.interviews.challenges.challenge import DesignChallenge, Schedule, parts_of
from clusterlab.interviews.challenges.rules import Conditions


class ShortLinks(DesignChallenge):
    """The URL shortener."""

    conditions = Conditions(
        [Users(480, keys=200, writes=0.1, spikes=[Spike(0, 1_000, times=0.5)])],
        database_ms=Exponential(4 * 1000 / 420),
        gives_idempotency_keys=True,
    )
    requirements = Requirements(
        p99_ms=400, availability=0.99, machines=10, staleness_ms=2_000, lost_writes=0
    )
    seconds = 7
    warm_up_seconds = 1
    required = ("crash", "zone", "hot key")

    def follow_ups(self, design: Design) -> Iterator[FollowUp]:
        """Add the clicks on a viral link to the usual load."""
        (users,) = parts_of(design, Users)
        later = [Spike(0, START_MS, times=0)]
        fans = replace(users, name="fans", requests_per_s=300, keys=1, writes=0, spikes=later)
        parts = (
            new for part in design.parts for new in ((part, fans) if part is users else (part,))
        )
        question = "One link goes viral, and gets 300 more clicks per second. What happens?"
        yield FollowUp("hot key", "hot key", question, design._with_parts(parts))

    def faults(self, design: Design) -> Schedule:
        """Cut every app server off from every cache for half a second."""
        for app in parts_of(design, AppServers):
            for cache in parts_of(design, Cache):
                yield 2_000, Link(app.name, cache.name, block=True)
                yield 2_500, Heal()


CHALLENGE = ShortLinks("short-links")
