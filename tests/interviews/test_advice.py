"""The likely cause of a known wrong design names a change, and making that change helps."""

import ast
import inspect
import re
from dataclasses import replace

import pytest

from clusterlab import CompareAndSet, Get, Kill, interview
from clusterlab.design import (
    AppServers,
    Cache,
    Database,
    Design,
    LoadBalancer,
    Log,
    RateLimiter,
    Users,
)
from clusterlab.design.follow_ups import diagnosis
from clusterlab.design.follow_ups.diagnosis import causes_of, split_causes
from clusterlab.design.scoring.scorecard import card_contents
from clusterlab.interviews.challenges.challenge import design_challenges
from clusterlab.interviews.challenges.rules import HARDWARE
from clusterlab.interviews.challenges.verdict import ADVICE as GENERAL_ADVICE
from clusterlab.interviews.design_round.screens import Causes, Choice, Screen, as_html, as_text
from clusterlab.interviews.design_round.whiteboard import _verdict
from clusterlab.views.scorecard.html import card_html
from clusterlab.workspace.lab_tasks import DESIGN_CHALLENGES
from tests.interviews.challenge_designs import (
    FAN_OUT,
    MISTAKES,
    REGIONS,
    buy_if_free,
    serve_hybrid,
    web,
)


def write_first(request):
    if (yield CompareAndSet(request.key, None, request.buyer)):
        return True
    return (yield Get(request.key)) == request.buyer


def read_first(request):
    if owner := (yield Get(request.key)):
        return owner == request.buyer
    return (yield from write_first(request))


def setting(part, **changes):
    return lambda design: design.replace(part, **changes)


def adding(*parts, handler=None):
    return lambda design: web(*parts, design["db"], handler=handler).replace(
        "users", attempts=3, idempotency_keys=True
    )


def with_limiter(design):
    return Design(
        Users(attempts=2, timeout_ms=250),
        RateLimiter(40, per="users", machines=2),
        AppServers(2),
        design["db"],
    )


def with_workers(design):
    return web(design["db"], Log(), FAN_OUT, handler=serve_hybrid)


ADVICE = {
    "short-links: start": ("a little below", setting("cache", ttl_ms=1_800)),
    "short-links: a tiny TTL": ("a little below", setting("cache", ttl_ms=1_800)),
    "short-links: no cache": ("Cache(2)", adding(Cache(2, ttl_ms=1_800))),
    "short-links: only shards": (
        "remove machines",
        lambda design: adding(Cache(2, ttl_ms=1_800))(design).replace("db", shards=1),
    ),
    "short-links: one cache": ("Add a cache server", setting("cache", machines=2)),
    "short-links: a retry storm": ("Add a cache server", setting("cache", machines=3)),
    "noisy-neighbor: start": ('per="users"', setting("limiter", per="users", limit=50)),
    "noisy-neighbor: a generous limit for each": (
        "Lower both",
        setting("limiter", limit=50, burst=50),
    ),
    "noisy-neighbor: failing open": ("local_fallback", setting("limiter", local_fallback=True)),
    "noisy-neighbor: load shedding": ("RateLimiter", with_limiter),
    "region-loss: Raft in two regions": ("three regions", setting("db", zones=REGIONS)),
    "tickets: no filter": ("with a `Get`", adding(Cache(2), handler=buy_if_free)),
    "payments: one shard": ("add a shard", setting("db", shards=2)),
    "news-feed: start": ("jobs behind", with_workers),
    "news-feed: pull without a cache": ("only ordinary posts", with_workers),
}
"""For a mistake, some words of its advice, and the change that they ask for."""


@pytest.mark.extra(release_only=True)
@pytest.mark.parametrize("case", ADVICE)
def test_following_the_advice_repairs_the_run_that_failed_and_breaks_no_requirement(case):
    (name, label), (words, follow) = case.split(": "), ADVICE[case]
    challenge, design = interview.challenge(name), MISTAKES[name][label].design
    verdict = challenge.check(design)
    assert words in dict(verdict.advice())["Likely cause."]
    review = challenge.review_of(follow(design))
    if verdict.failed:
        (same,) = (f for f in review.follow_ups if f.name == verdict.failed[0].follow_up.name)
        assert not review.breaks_brief(review.answer(same))
    assert not challenge.run_once(review, 0).unmet


def test_no_advice_names_a_setting_that_a_challenge_refuses():
    refused = "|".join({"ms_per_kb", "region_delay_ms"}.union(*HARDWARE.values()))
    texts = [inspect.getsource(diagnosis), str(GENERAL_ADVICE)]
    for challenge in design_challenges().values():
        texts += [str(challenge.text.get(key)) for key in ("advice", "overload", "hints")]
    for text in texts:
        assert not re.findall(rf"`(?:{refused})`|\b(?:{refused})=", text)


@pytest.mark.extra(release_only=True)
def test_the_advice_for_a_lost_cache_fits_a_budget_that_a_limiter_has_used_up():
    challenge, users = interview.challenge("tickets"), Users(attempts=3, idempotency_keys=True)
    front = LoadBalancer(2), AppServers(3, handler=read_first)
    database = Database(replicas=3, replication="raft")
    full = Design(users, RateLimiter(450, machines=2), *front, Cache(2, ttl_ms=60_000), database)
    assert "so remove it" in dict(challenge.check(full).advice())["Likely cause."]
    assert challenge.check(Design(users, *front, Cache(3, ttl_ms=60_000), database)).ok


@pytest.mark.extra
def test_a_useless_cache_is_named_first_and_shards_are_not_advised():
    challenge = interview.challenge("tickets")
    design = web(Cache(), Database(replicas=3, replication="raft"), handler=write_first)
    card = challenge.run_once(challenge.review_of(design), 0, is_draft=True)
    ((_, cause),) = card.advice()
    assert cause in _verdict(Screen((card,), Choice(("Go on",))))[2], "it appears beside Run"
    assert cause.startswith("The cache's hit rate was 0.")
    assert "shard" not in cause
    assert challenge.run_once(challenge.review_of(design.replace("app", handler=buy_if_free)), 0).ok


@pytest.mark.extra
def test_timeouts_during_a_failover_are_not_blamed_on_a_busy_database():
    def causes(caches, **retries):
        design = Design(
            Users(**retries),
            RateLimiter(600, machines=2),
            LoadBalancer(2),
            AppServers(2, handler=read_first),
            Cache(caches, ttl_ms=60_000),
            Database(replicas=3, replication="raft"),
        )
        review = interview.challenge("tickets").review_of(design)
        answer = review.answer(next(f for f in review.follow_ups if f.kind == "zone"))
        return answer.causes if review.breaks_brief(answer) else None

    (queuing,), (busy,) = causes(2), causes(3)
    assert "attempts=3" in busy
    assert "cache" not in busy
    assert queuing.startswith(busy)
    assert "Add a cache server" in queuing
    assert causes(3, attempts=3, idempotency_keys=True) is None


@pytest.mark.extra
def test_an_interview_shows_the_cause_and_folds_the_fix():
    design = MISTAKES["noisy-neighbor"]["failing open"].design
    verdict = interview.challenge("noisy-neighbor").check(design)
    causes = Causes(causes_of(verdict, verdict.unmet))
    card, _ = card_contents(replace(verdict, has_hint_menu=True))
    for page in (as_html(causes), card_html(card, has_buttons=False)):
        shown, folded = page.split("<summary>Suggested fix")
        assert "failed open" in shown
        assert "local_fallback" not in shown
        assert "local_fallback" in folded
    assert "local_fallback" in as_text(causes)


@pytest.mark.long
def test_stale_reads_after_an_asynchronous_failover_are_blamed_on_the_missing_writes():
    challenge = interview.challenge("region-loss")
    users = Users(attempts=4, timeout_ms=500)
    design = Design(users, LoadBalancer(2), AppServers(2), Database(replicas=2), zones=REGIONS)
    card = challenge.run_once(challenge.review_of(design), 0)
    assert "the new primary never got them" in " ".join(causes_of(card, ["stale_reads"]))
    assert "lab 10" not in str(card)
    stale = next(wrong for wrong in card.wrong_results if wrong.kind == "stale read")
    assert "had become the primary without this write" in stale.trace().meta["captions"][-1][1]


@pytest.mark.long
def test_the_advice_for_a_busy_database_risks_no_stale_reads():
    card = Design(Users(3_000), AppServers(8), Database()).run(seconds=1)
    (cause,) = causes_of(card, ["p99_ms"])
    assert "More shards" in cause
    assert not re.search("cache|replica", cause)


def test_a_run_about_a_crash_names_no_other_suspects():
    design = Design(Users(20), LoadBalancer(), AppServers(), Database())
    text = " ".join(str(design.run(seconds=3, faults=[(500, Kill("lb1"))])).split())
    assert "“lb timed out”" in text
    assert "The cause may be" not in text
    assert "near its capacity" not in text
    assert "near its capacity" in str(design.run(seconds=1))


def test_no_cause_names_a_setting_in_its_first_sentence():
    def text_of(node):
        parts = node.values if isinstance(node, ast.JoinedStr) else [node]
        return "".join(part.value if isinstance(part, ast.Constant) else "X" for part in parts)

    tree = ast.parse(inspect.getsource(diagnosis))
    texts = [text_of(node.value) for node in ast.walk(tree) if isinstance(node, ast.Yield)]
    assert len(texts) > 30
    assert [text for text in texts if re.search("[`=]", split_causes([text])[0])] == []


@pytest.mark.long
@pytest.mark.parametrize("name", DESIGN_CHALLENGES)
def test_the_first_failure_has_no_setting_to_paste(name):
    challenge, variables = interview.challenge(name), {}
    exec(challenge.brief.code(), variables)  # noqa: S102 - our own text
    verdict = challenge.check(variables["design"])
    for card in (verdict, replace(verdict, has_hint_menu=True)):
        assert "Likely cause." in dict(card.advice())
        assert not re.search("[`=]", " ".join(text for _, text in card.advice()))


@pytest.mark.long
def test_a_synchronous_standby_is_told_about_split_brain_and_cap_before_any_setting():
    database = Database(replicas=2, replication="sync")
    users = Users(attempts=4, timeout_ms=500)
    design = Design(users, LoadBalancer(2), AppServers(2), database, zones=REGIONS[:2])
    verdict = replace(interview.challenge("region-loss").check(design), has_hint_menu=True)
    advice = dict(verdict.advice())
    assert re.match("This is split brain: .* CAP", advice["Likely cause."])
    assert re.match('With consensus, .* replication="raft"', advice["Suggested fix."])
