"""A feed that is pushed to every follower, until a celebrity starts to post."""

import math
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Sized
from dataclasses import replace
from functools import cache
from typing import ClassVar

from clusterlab.core.delays import Exponential
from clusterlab.core.faults import Fault, Heal, Kill, Link
from clusterlab.core.node import Message
from clusterlab.design import AppServers, Cache, Database, Design, Spike, Users, Workers
from clusterlab.design.follow_ups.catalog import (
    START_MS,
    FollowUp,
    failed_calls,
    late_reads,
    redeliveries,
)
from clusterlab.design.scoring.checker import Evidence
from clusterlab.design.scoring.keys import seconds
from clusterlab.design.scoring.wrong_results import Finding, Request
from clusterlab.interviews.challenges.challenge import (
    DesignChallenge,
    Schedule,
    cache_cut,
    invalid,
    outage,
    parts_of,
    with_more_users,
)
from clusterlab.interviews.challenges.rules import Conditions
from clusterlab.interviews.challenges.verdict import AuditedRequirements

USERS = 100
FOLLOWED = 10
"""How many ordinary users each user follows."""
CELEBRITY = "star"
DELAY_MS_MAX = 2_000
PAGE = 20
"""A feed may leave a post out if it has this many newer ones."""
AUTHORS_MAX = 2 * (FOLLOWED + 1)
"""A value with entries by more authors than this grows with the whole service."""
STRANGERS_MAX = 3
"""So does a value that keeps the posts of more authors than this whom nobody follows."""
TIE_MS = 250
"""Posts that were published this close together may be in either order."""
CUT_SHORT = (
    f"The feeds have an author's newer posts, but not the older ones. A feed needs its {PAGE} "
    "newest posts, and one author may have written them all."
)
WRONG_CONTENT = (
    "A feed must be one flat list of unchanged texts, by the users in `challenge.following(user)`. "
    "The reader's own posts don't belong in it."
)
POST_ID = re.compile(r"(?:users|celebrity|strangers|some-users|one-user):\d+")
"""The text of a post, which can be found in a value of any shape."""


class Post(Message, says="Publish a post by {key}"):
    """Publishes `text`, which is unique, as a post by the user `key`."""

    key: str
    text: str


class LoadFeed(Message, says="Load the feed of {key}"):
    """Returns the texts of the posts by everybody whom the user `key` follows."""

    key: str


def _celebrity_post(_key: str, text: str) -> Post:
    return Post(CELEBRITY, text)


def _strangers_post(key: str, text: str) -> Post:
    """Return one post of 20 KB, which stands for a hundred ordinary ones."""
    return Post(key.replace("k", "x"), text.ljust(20_000, "."))


def _friends_post(key: str, text: str) -> Post:
    """Return a post by one of the ordinary users whom k1 follows."""
    return Post(_following("k1")[1 + int(key.removeprefix("k")) % FOLLOWED], text)


@cache
def _following(user: str) -> tuple[str, ...]:
    if not user.startswith("k"):
        return ()
    number = int(user.removeprefix("k"))
    return (CELEBRITY, *(f"k{(number + step) % USERS + 1}" for step in range(FOLLOWED)))


@cache
def _followers(user: str) -> tuple[str, ...]:
    everyone = (f"k{number}" for number in range(1, USERS + 1))
    return tuple(other for other in everyone if user in _following(other))


class NewsFeed(DesignChallenge):
    """The news feed."""

    conditions = Conditions(
        [
            Users(60, keys=USERS, skew=0, writes=0.05, read=LoadFeed, write=Post),
            Users(
                20,
                name="celebrity",
                writes=1,
                write=_celebrity_post,
                spikes=[Spike(0, 1_000, times=0), Spike(4_000, math.inf, times=0)],
            ),
        ],
        database_ms=Exponential(4 * 1000 / 400),
    )
    requirements = AuditedRequirements(p99_ms=500, availability=0.99, machines=12, lost_writes=0)
    seconds = 7
    required = ("crash", "data", "a quiet day", "invalidation", "failed call")
    _staleness_ms = DELAY_MS_MAX
    _surges: ClassVar = {"celebrity": "Meanwhile, the celebrity sends a burst of posts."}

    Post, LoadFeed = Post, LoadFeed

    def following(self, user: str) -> tuple[str, ...]:
        """Return the users whom a user follows."""
        return _following(user)

    def followers(self, user: str) -> tuple[str, ...]:
        """Return the users who follow a user."""
        return _followers(user)

    def is_required(self, follow_up: FollowUp) -> bool:
        """Also require the restart of each group of workers."""
        return follow_up.name.startswith("restart ") or super().is_required(follow_up)

    def follow_ups(self, design: Design) -> Iterator[FollowUp]:
        """Add the posts of strangers, which no feed needs, and silence the celebrity."""
        users = parts_of(design, Users)[0]
        strangers = replace(users, name="strangers", requests_per_s=10, keys=10_000, writes=1)
        strangers = replace(strangers, write=_strangers_post)
        question = (
            "The service has grown. Users whom none of these readers follow now publish 200 KB of "
            "posts per second. What happens?"
        )
        yield FollowUp(
            "data", "data", question, with_more_users(design, strangers), is_suspect=True
        )
        yield from _quiet_runs(design)

    def faults(self, design: Design) -> Schedule:
        """Crash the first worker of each group for a moment."""
        workers = (group.machine_ids()[0] for group in parts_of(design, Workers))
        return outage(workers, 4_500, 4_700)

    def audit(self, evidence: Evidence) -> Iterator[Finding]:
        """Compare each feed with the posts, and check that the database has each post."""
        posts = defaultdict[str, dict[str, Request]](dict)
        stored = {*POST_ID.findall(repr(evidence.data))}
        for request in evidence.requests:
            if isinstance(post := request.operation.call, Post):
                posts[post.key][post.text] = named = request._replace(name="the post")
                if request.operation.outcome == "ok" and post.text.rstrip(".") not in stored:
                    text = f"A post by {post.key} was acknowledged, but no database has its text."
                    yield invalid("not stored", text, named)
        for request in evidence.requests:
            load = request.operation.call
            if isinstance(load, LoadFeed) and request.operation.outcome == "ok":
                due = {text: p for a in _following(load.key) for text, p in posts[a].items()}
                yield from _audit_feed(load.key, request._replace(name="the feed load"), due)
        yield from _audit_growth(posts, evidence)


def _quiet_runs(design: Design) -> Iterator[FollowUp]:
    """Yield the runs without the celebrity, whose many newer posts would excuse a missing one."""
    users = parts_of(design, Users)[0]
    readers = design.replace("celebrity", requests_per_s=0)
    readers = readers.replace("users", requests_per_s=15, skew=1, writes=0)

    def group(name: str, per_s: float, from_ms: float, until_ms: float) -> Users:
        pauses = [Spike(0, from_ms, times=0), Spike(until_ms, math.inf, times=0)]
        return replace(users, name=name, requests_per_s=per_s, writes=1, spikes=pauses)

    calm = with_more_users(readers, group("some-users", 12, 1, 2_500))
    blogger = replace(group("one-user", 8, 3_000, 7_000), keys=1, write=_friends_post)
    yield FollowUp(
        "a quiet day",
        "race",
        "The celebrity is silent. Some users post once, and then one of them posts about 30 times. "
        "What happens?",
        with_more_users(calm, blogger),
        is_about_results=True,
        extra_ms=5_000,
    )
    yield from failed_calls(calm, from_ms=1_500)

    friends = replace(group("some-users", 30, START_MS, START_MS + 500), write=_friends_post)
    early = replace(friends, spikes=[Spike(400, math.inf, times=0)])
    posted = with_more_users(readers.replace("users", keys=3), early)
    yield from _failed_reads(posted.replace("celebrity", requests_per_s=20, spikes=early.spikes))
    burst = with_more_users(readers, friends)
    if cut := tuple(cache_cut(design, 0)):
        # The entries are filled just before the posts, and so stay for almost their whole TTL.
        late = [Spike(0, START_MS - 100, times=0)]
        invalidation = FollowUp(
            "invalidation",
            "cut",
            "Users post while the app servers can't reach the cache. What happens?",
            burst.replace("users", requests_per_s=30, keys=3, spikes=late),
            cut,
            is_about_results=True,
            cause="If an invalidation is lost, only `ttl_ms` limits how long a post is hidden. "
            "Workers never invalidate the cache, and `local_ttl_ms` adds to the TTL. "
            "See lab 29, “Are leases enough?”.",
        )
        yield invalidation
        yield from late_reads(invalidation, "users")
    for restart in redeliveries(burst):
        cause = "Workers must repeat an unfinished job, and must not overwrite each other's writes."
        yield restart._replace(cause=cause, extra_ms=500)
    for workers in parts_of(design, Workers):
        yield FollowUp(
            f"a quiet crash of {workers.name}",
            "crash",
            f"{workers.machine_ids()[0]} crashes and stays down, just as several users post. The "
            "celebrity is silent. What happens?",
            burst,
            ((0, Kill(workers.machine_ids()[0])),),
            is_about_results=True,
            cause="A crashed worker's posts wait until the log's `session_timeout_ms` has passed, "
            "and a cache's TTL adds to that delay. Lower `session_timeout_ms` or the "
            "cache's `ttl_ms`, until their sum is well below a post's deadline. "
            "See lab 30, “Rebalancing”.",
        )


def _failed_reads(design: Design) -> Iterator[FollowUp]:
    """Once the first posts are due, cut off each shard in turn, and then let any call fail."""
    failures = {each.name: each for each in failed_calls(design)}
    ttl_ms = max((part.ttl_ms or 0 for part in parts_of(design, Cache)), default=0)
    for database in parts_of(design, Database):
        if lossy := failures.get(f"lossy {database.name}"):
            apps = [app for app in parts_of(design, AppServers) if database in design.targets(app)]
            at_ms, faults = 1_600.0, list[tuple[float, Fault]]()
            length_ms = failures[f"unreachable {database.name}"].faults[-1][0]
            for shard in database.shard_ids():
                faults += [(at_ms, Link(a.name, node, block=True)) for a in apps for node in shard]
                at_ms += length_ms + min(ttl_ms, DELAY_MS_MAX)
                faults.append((at_ms, Heal()))
            yield lossy._replace(
                name=f"failed reads from {database.name}",
                question="The celebrity and others have posted. Then the app servers can't reach "
                f"each shard of {database.name} in turn, and later any call may fail. The users "
                "wait for your response. What happens?",
                faults=(*faults, *((at_ms + 1 + ms, fault) for ms, fault in lossy.faults)),
                extra_ms=0,
                is_on_time=True,
            )


def _audit_growth(
    posts: Mapping[str, Mapping[str, Request]], evidence: Evidence
) -> Iterator[Finding]:
    """Find a value that collects everybody's posts, even if it holds only their IDs."""
    writers = defaultdict[str, dict[str, Request]](dict)
    for author, published in posts.items():
        for post in published.values():
            for key in evidence.saved.get(post.origin, ()):
                writers[key][author] = post
    for key, by_author in writers.items():
        values = (value for value in evidence.data.get(key, ()) if not isinstance(value, str))
        size = max((len(value) for value in values if isinstance(value, Sized)), default=0)
        strangers = sum(not _followers(author) for author in by_author)
        is_growing = size >= len(by_author) and strangers > STRANGERS_MAX
        if is_growing or min(size, len(by_author)) > AUTHORS_MAX:
            text = (
                f"The key {key!r} grew with the posts of {len(by_author)} different authors, and "
                "no reader follows them all. A fixed number of keys can't hold everybody's posts."
            )
            yield invalid("unbounded value", text, [*by_author.values()][-1])


def _audit_feed(user: str, load: Request, posts: Mapping[str, Request]) -> Iterator[Finding]:
    """Yield the first problem with one feed."""
    feed, began_ms = load.operation.value or (), load.operation.invoked_ms
    subject = f"At {seconds(began_ms)}, the feed of {user}"
    if isinstance(feed, str) or not isinstance(feed, Sequence):
        explanation = f"{subject} was {feed!r:.40} instead of a list of texts."
        yield invalid("malformed result", explanation, load)._replace(diagnosis=WRONG_CONTENT)
        return
    for text in feed:
        post = posts.get(text) if isinstance(text, str) else None
        if post is None or post.operation.invoked_ms > (load.operation.returned_ms or 0):
            problem = f"had {text!r:.40}, which nobody whom {user} follows had posted"
            finding = invalid("foreign post", f"{subject} {problem}.", load)
            yield finding._replace(diagnosis=WRONG_CONTENT)
            return
    shown_ms = sorted(posts[text].operation.returned_ms or math.inf for text in {*feed})
    oldest_ms = shown_ms[-PAGE] + TIE_MS if len(shown_ms) >= PAGE else 0
    for text, post in posts.items():
        age_ms = began_ms - (post.operation.returned_ms or began_ms)
        is_due = age_ms > DELAY_MS_MAX and post.operation.invoked_ms > oldest_ms
        if post.operation.outcome == "ok" and is_due and text not in feed:
            assert isinstance(post.operation.call, Post)
            author = post.operation.call.key
            problem = f"lacked a post that {author} had published {age_ms:,.0f} ms earlier"
            others = [posts[shown].operation for shown in feed]
            times = [op.invoked_ms for op in others if getattr(op.call, "key", None) == author]
            diagnosis = CUT_SHORT if min(times, default=0) > post.operation.invoked_ms else ""
            finding = invalid("late post", f"{subject} {problem}.", post, load)
            yield finding._replace(diagnosis=diagnosis)
            return


CHALLENGE = NewsFeed("news-feed")
