"""The design challenges: their solutions pass, their mistakes fail, and a pass must be earned."""

import json
import re
import runpy
from copy import copy
from dataclasses import dataclass, fields, replace
from pathlib import Path

import pytest

from clusterlab import (
    Get,
    Kill,
    Put,
    ScenarioError,
    UnknownName,
    interview,
    progress,
    watch_traffic,
)
from clusterlab.cli import main
from clusterlab.core.history import Operation
from clusterlab.course.design_challenges import tickets
from clusterlab.design import Append, AppServers, Cache, Database, Design, Log, Users, Workers
from clusterlab.design.follow_ups.review import EVENTS_MAX
from clusterlab.design.scoring.scorecard import _card_of, card_contents
from clusterlab.design.scoring.wrong_results import Request
from clusterlab.interviews import terminal
from clusterlab.interviews.challenges.challenge import RUNS, design_challenges
from clusterlab.interviews.challenges.rules import HARDWARE, with_conditions
from clusterlab.interviews.questions import questions
from clusterlab.interviews.studio import Studio
from clusterlab.protocols.services.database import SingleDatabase
from clusterlab.views.scorecard.html import card_html
from clusterlab.workspace.lab_tasks import DESIGN_CHALLENGES
from clusterlab.workspace.my_labs import labs_folder
from clusterlab.workspace.progress import add_record
from tests.interviews import challenge_designs as designs
from tests.interviews.challenge_designs import (
    HYBRID,
    LINKS,
    MISTAKES,
    REGION,
    SOLUTIONS,
    TICKETS,
    starting_design,
    web,
)

CHALLENGES = design_challenges()


@pytest.fixture(autouse=True)
def own_progress(tmp_path, monkeypatch):
    monkeypatch.setenv("CLUSTERLAB_PROGRESS", str(tmp_path / "progress.jsonl"))


def cases(designs, first, quick=(), long=()):
    """Return each challenge's name with each of its labels. Most are more cases of the same."""

    def marks(name, label, at):
        if (name, label) in quick:
            return ()
        return (
            pytest.mark.long
            if at < first or label in long
            else pytest.mark.extra(release_only=True)
        )

    return [
        pytest.param(name, label, marks=marks(name, label, at))
        for name in CHALLENGES
        for at, label in enumerate(designs[name])
    ]


def words_of(verdict) -> str:
    explanations = (wrong.explanation for wrong in verdict.wrong_results)
    return " ".join(" ".join([verdict.explain(), *explanations]).split())


def assert_fails(verdict, mistake):
    assert mistake.unmet in verdict.unmet, verdict
    assert mistake.says in words_of(verdict)
    assert str(verdict).startswith("Passes the main run, but") == bool(verdict.failed)
    assert "`" not in card_html(card_contents(verdict)[0], has_buttons=False)


# --- Solutions and mistakes ---


@pytest.mark.long
@pytest.mark.parametrize("name", CHALLENGES)
def test_a_solution_passes_the_first_run(name):
    challenge, (design, *_) = CHALLENGES[name], SOLUTIONS[name].values()
    verdict = challenge.run_once(challenge.review_of(design), 0)
    assert verdict.ok, verdict


@pytest.mark.extra
@pytest.mark.parametrize(("name", "label"), cases(SOLUTIONS, first=1))
def test_a_solution_passes_on_every_seed_and_is_saved(name, label, monkeypatch):
    monkeypatch.setattr("clusterlab.interviews.challenges.verdict.BEYOND_MAX", 0)
    challenge = CHALLENGES[name]
    verdict = challenge.check(SOLUTIONS[name][label])
    assert verdict.ok, verdict
    assert (verdict.script.seed, verdict.wrong_results) == (RUNS - 1, ())
    assert all(text in words_of(verdict) for text in challenge.text["trade_offs"].values())
    assert [other.name for other in CHALLENGES.values() if other.is_solved] == [name]
    assert "a brief failure of the link from app to db" in dict(verdict.advice())["Not tried."]
    assert "solved" in repr(interview.challenges())
    assert "1 of 6 solved" in progress()._repr_mimebundle_()["text/html"]


@pytest.mark.long
@pytest.mark.extra(except_for=["payments-doing nothing", "news-feed-made-up posts"])
@pytest.mark.parametrize(
    ("name", "label"),
    cases(
        MISTAKES,
        first=1,
        quick=[("payments", "doing nothing"), ("news-feed", "made-up posts")],
        long=["no redundancy", "failing open", "a synchronous standby", "one shard", "one key"],
    ),
)
def test_a_mistake_fails_for_its_reason(name, label):
    challenge, mistake = CHALLENGES[name], MISTAKES[name][label]
    assert_fails(verdict := challenge.check(mistake.design), mistake)
    if label == "start":
        assert {"p50_ms", "p99_ms", "machines"}.isdisjoint(verdict.unmet)
        for wrong in {wrong.kind: wrong for wrong in reversed(verdict.wrong_results)}.values():
            assert len(wrong.trace().meta["captions"]) > 3
    assert not challenge.is_solved


@pytest.mark.extra(release_only=True)
@pytest.mark.parametrize("seed", range(1, 6))
@pytest.mark.parametrize("name", CHALLENGES)
def test_other_seeds_agree(name, seed):
    start = MISTAKES[name]["start"]
    challenge = CHALLENGES[name]
    assert_fails(challenge.run_once(challenge.review_of(start.design), seed), start)
    for design in SOLUTIONS[name].values():
        assert challenge.run_once(challenge.review_of(design), RUNS + seed).ok


@pytest.mark.extra
def test_a_design_that_passes_only_on_the_first_seed_has_not_solved_the_challenge(monkeypatch):
    challenge, run = CHALLENGES["news-feed"], CHALLENGES["news-feed"].run_once
    unlucky = challenge.review_of(MISTAKES["news-feed"]["made-up posts"].design)
    monkeypatch.setattr(challenge, "run_once", lambda review, n: run(unlucky if n else review, n))
    assert "passed 1 of 3 runs by luck" in words_of(challenge.check(HYBRID))
    assert not challenge.is_solved


@pytest.mark.extra(release_only=True)
def test_the_text_after_a_pass_depends_on_the_design():
    cached, replicas = (
        dict(CHALLENGES["short-links"].check(design).advice()[:1])["Beyond the brief."]
        for design in SOLUTIONS["short-links"].values()
    )
    assert "The load grows" in cached
    assert cached != replicas


def seller(handler) -> Design:
    return web(designs.SHARDS, handler=handler, **designs.KEYS)


RULES = {
    "hidden post": (
        "news-feed",
        SOLUTIONS["news-feed"]["pull with a cache"].replace("cache", ttl_ms=30_000),
        "invalidation",
        "late post",
    ),
    "a TTL just too long for a post": (
        "news-feed",
        SOLUTIONS["news-feed"]["pull with a cache"].replace("cache", ttl_ms=2_500),
        "invalidation",
        "late post",
    ),
    "19 posts of each author": (
        "news-feed",
        seller(designs.serve_only(19)),
        "a quiet day",
        "late post",
    ),
    "a slow rebalancing": (
        "news-feed",
        HYBRID.replace("log", session_timeout_ms=3_000),
        "a quiet crash of workers",
        "late post",
    ),
    "four indexes": (
        "news-feed",
        seller(designs.serve_from_four_indexes),
        "data",
        "unbounded value",
    ),
    "a cached free seat": (
        "tickets",
        SOLUTIONS["tickets"]["a cache as a filter"].replace("users", idempotency_keys=False),
        "retries after a crash",
        "wrongly refused",
    ),
    "giving up on a job": (
        "payments",
        designs.saga().replace("workers", attempts=3),
        "a long outage for workers",
        "unfinished transfer",
    ),
    "a check before an append": (
        "payments",
        designs.saga()
        .replace("app", handler=designs.debit_if_new)
        .replace("users", idempotency_keys=False),
        "overlapping attempts",
        "moved twice",
    ),
    "a cache without leases": (
        "noisy-neighbor",
        Design(*designs.QUOTAS.parts[:3], Cache(2, ttl_ms=200), designs.SYNC),
        "a popular key",
        "missed write",
    ),
    "a short retention": (
        "payments",
        designs.saga().replace("log", partitions=8, retention=300),
        "a long outage for workers",
        "unfinished transfer",
    ),
    "a swallowed read": (
        "news-feed",
        HYBRID.replace("app", handler=designs.serve_without_a_failed_read).replace("db", shards=3),
        "failed reads from db",
        "late post",
    ),
    "a primary that moves": (
        "region-loss",
        designs.NORTH,
        "the isolation of west after a failover of db",
        "missed write",
    ),
    "a tiny TTL": (
        "region-loss",
        Design(
            *REGION.parts[:3],
            Cache(3, ttl_ms=20, leases=True),
            designs.RAFT["db"],
            zones=designs.REGIONS,
        ),
        "a popular key",
        "missed write",
    ),
    "coalesced reads": (
        "region-loss",
        Design(
            *REGION.parts[:3],
            Cache(ttl_ms=1, coalesce=True),
            designs.RAFT["db"],
            zones=designs.REGIONS,
        ),
        "a popular key",
        "missed write",
    ),
    "a guess": ("tickets", seller(designs.buy_or_guess), "unreachable db", "wrongly refused"),
    "a later write fails": (
        "news-feed",
        web(designs.SYNC, handler=designs.serve_with_best_effort, **designs.KEYS),
        "lossy db",
        "late post",
    ),
    "a receipt fails": ("tickets", seller(designs.buy_with_a_receipt), "lossy db", None),
    "equal amounts": (
        "payments",
        designs.saga(fan_out=designs.credit_unless_seen),
        "race",
        "unfinished transfer",
    ),
    "one key in two databases": (
        "payments",
        Design(
            *designs.saga().replace("app", handler=designs.debit_and_keep_a_balance).parts,
            Database(name="balances"),
        ),
        "race",
        None,
    ),
    "lock": ("tickets", seller(designs.buy_under_a_lock), "no retry", "wrongly refused"),
    "hold": ("tickets", seller(designs.buy_after_a_hold), "no retry", "wrongly refused"),
    "receipt": ("tickets", seller(designs.buy_with_a_receipt), "no retry", None),
    "overwritten sale": ("tickets", seller(designs.buy_and_overwrite), "race", "wrong owner"),
    "bonus": (
        "payments",
        designs.saga(fan_out=designs.credit_with_a_bonus),
        "duplicate",
        "stray entry",
    ),
    "overwritten post": (
        "news-feed",
        seller(designs.serve_after_overwriting),
        "crash lb",
        "not stored",
    ),
    "long TTL": (
        "short-links",
        designs.SHORT_TTL.replace("cache", ttl_ms=2_100),
        "takedown",
        "missed write",
    ),
    "two TTLs": (
        "short-links",
        designs.SHORT_TTL.replace("cache", local_ttl_ms=800),
        "a late read of cache",
        "missed write",
    ),
    "a cache in each region": (
        "region-loss",
        Design(*REGION.parts[:3], Cache(3, ttl_ms=200), designs.RAFT["db"], zones=designs.REGIONS),
        "partition",
        "missed write",
    ),
    "exact TTL": (
        "short-links",
        designs.SHORT_TTL.replace("cache", ttl_ms=2_000),
        "takedown",
        None,
    ),
}


SLOW_RULES = (
    "a short retention",
    "a tiny TTL",
    "coalesced reads",
    "a check before an append",
    "a cache without leases",
)


@pytest.mark.long
@pytest.mark.extra(except_for=["a slow rebalancing"])
@pytest.mark.parametrize(
    "case", [pytest.param(c, marks=pytest.mark.extra if c in SLOW_RULES else ()) for c in RULES]
)
def test_a_rule_of_the_brief_is_enforced(case):
    name, design, follow_up, cause = RULES[case]
    review = CHALLENGES[name].review_of(design)
    answer = review.answer(next(each for each in review.follow_ups if each.name == follow_up))
    assert review.breaks_brief(answer) == bool(cause)
    assert review._events_left == EVENTS_MAX, "a required run leaves the others their budget"
    assert cause is None or cause in {wrong.cause for wrong in answer.card.wrong_results}
    if case == "coalesced reads":
        assert "coalesce=True" in answer.causes[-1]
        assert "is lost" not in answer.causes[0], "a slow link loses nothing"


def test_a_question_mentions_the_flood_exactly_if_its_run_has_one():
    design = Design(*designs.QUOTAS.parts[:3], Cache(), designs.SYNC)
    for each in CHALLENGES["noisy-neighbor"].review_of(design).follow_ups:
        is_mentioned = bool(re.search("40 times|flood doubles", each.question))
        assert is_mentioned == bool(each.design["mallory"].spikes), each.question
        assert "ordinary day" not in each.question + each.title


@pytest.mark.extra
def test_a_failed_main_run_names_the_cause_that_its_results_show():
    feed = CHALLENGES["news-feed"]
    design = seller(designs.serve_only(10))
    words = words_of(feed.run_once(feed.review_of(design), 0))
    assert "Likely cause. The feeds have an author's newer posts" in words
    assert "consumer lag" not in words


def test_a_brief_describes_the_helpers_and_the_requests_as_they_are():
    for challenge in CHALLENGES.values():
        text, write = str(challenge.text), challenge.conditions.users[0].write
        assert all(hasattr(challenge, name) for name in re.findall(r"challenge\.(\w+)", text))
        assert all(hasattr(write("k1", "users:1"), n) for n in re.findall(r"request\.(\w+)", text))
    feed = CHALLENGES["news-feed"]
    users = tuple(f"k{number}" for number in range(1, 101))
    assert feed.followers("star") == users
    for user in users:
        assert len({*feed.following(user)} - {user, "star"}) == len(feed.following(user)) - 1 == 10
        assert all(user in feed.followers(author) for author in feed.following(user))
        for result in (feed.following(user), feed.followers(user)):
            assert f"return {type(result).__name__}s of users" in feed.text["rules"][0]


def short_feed_run(design, seconds):
    feed = copy(CHALLENGES["news-feed"])
    feed.seconds, feed.faults = seconds, lambda _: ()
    users = replace(feed.conditions.users[0], requests_per_s=20, keys=3, writes=0.3)
    feed.conditions = feed.conditions._replace(users=[users])
    feed.follow_ups = lambda _: ()
    return feed.run_once(feed.review_of(design), 0)


def test_a_cache_that_hides_the_workers_writes_is_named():
    parts = (AppServers(1, handler=designs.serve_hybrid), Cache(), Database(), Log())
    design = Design(Users(), *parts, designs.FAN_OUT)
    words = words_of(short_feed_run(design, 3))
    assert "don't invalidate the cache, so it can hide them for up to 60 s" in words
    assert "print challenge.check(design).replay()" in words
    assert "invalidate" not in words_of(short_feed_run(design.replace("workers", fan_out=0), 3))


def test_a_wrong_refusal_is_explained_by_the_purchase_that_wrote_first():
    def purchase(number, outcome, value):
        call = tickets.Buy("k1", f"users:{number}")
        return Request(("users", number), Operation("users", call, number, 9, outcome, value))

    for first, advice in (("ok", False), tickets.OWN_WRITE), (("info", ""), tickets.LEFT_BEHIND):
        requests = [purchase(1, *first), purchase(2, "ok", False)]
        *_, finding = tickets._audit_answers("k1", requests, 100, requests[0])
        assert (finding.diagnosis, len(finding.requests)) == (advice, 2)


def test_a_feed_with_the_readers_own_posts_gets_its_own_advice():
    def with_own_posts(request):
        yield (Append(request.key, request.text) if hasattr(request, "text") else Get("star"))
        return (yield Get(request.key))

    design = Design(Users(), AppServers(1, handler=with_own_posts), Database())
    assert "own posts don't belong" in words_of(short_feed_run(design, 1))


def test_the_first_lost_job_is_one_that_had_something_to_write():
    workers = Workers(fan_out=lambda write: [] if write.key == "k1" else [Put("copy", 1)])
    design = Design(Users(40, keys=2, writes=1), AppServers(1), Database(), Log(), workers)
    lost = design.run(1.5, faults=[(500, Kill("log"))]).wrong_results
    keys = [wrong.operation.call.key for wrong in lost]
    assert keys == ["k2"] * keys.count("k2") + ["k1"] * keys.count("k1")
    assert {*keys} == {"k1", "k2"}
    assert "The write itself reached the database" in lost[-1].explanation


def test_the_customers_who_behave_stay_within_the_interviewers_quota():
    challenge = CHALLENGES["noisy-neighbor"]
    (stated,) = re.findall(r"([\d,]+) requests per minute", str(challenge.text["interview"]))
    quota = int(stated.replace(",", "")) / 60
    assert all(users.requests_per_s < quota for users in challenge.conditions.users)
    assert f"quota of {quota:g} " in challenge.text["scale"]
    assert designs.SHARED["limiter"].limit == quota


def test_a_challenge_that_was_solved_under_earlier_rules_stays_solved():
    add_record("passed", DESIGN_CHALLENGES["news-feed"])
    assert not CHALLENGES["news-feed"].check(MISTAKES["news-feed"]["made-up posts"].design).ok
    assert CHALLENGES["news-feed"].is_solved


@pytest.mark.long
def test_a_verdict_lists_only_the_reads_that_are_too_stale():
    verdict = CHALLENGES["short-links"].check(LINKS)
    assert 0 < len(verdict.wrong_results) < (verdict.stale_reads or 0)
    assert min(wrong.finding.staleness_ms for wrong in verdict.wrong_results) > 2_000
    assert "Stale reads" not in verdict.explain()
    second_row = [line.label for line in _card_of({"": verdict}).lines if line.is_correctness]
    assert second_row == ["Worst staleness", "Lost writes"]
    with pytest.raises(ScenarioError, match="A scorecard is not a design"):
        CHALLENGES["short-links"].check(verdict)


@pytest.mark.long
def test_a_seat_that_was_sold_twice_has_a_replay_of_both_purchases():
    verdict = CHALLENGES["tickets"].check(TICKETS)
    wrong = next(w for w in verdict.wrong_results if "and to another" in w.explanation)
    captions = [text for _, text in wrong.trace().meta["captions"]]
    for purchase in ("first", "second"):
        assert any(f"The {purchase} purchase is acknowledged with True" in c for c in captions)
    assert captions[-1] == f"Invalid result: {wrong.explanation}"


@pytest.mark.long
def test_watching_a_verdict_repeats_its_run():
    verdict = CHALLENGES["region-loss"].check(REGION)
    run = watch_traffic(verdict)
    run.run(4_500)
    assert {"lb1", "app1", "db1a"} == run.recent(1_000)[0].down
    assert not run.recent(100)[0].down
    stale = [w.explanation for w in verdict.wrong_results if w.kind == "stale read"]
    seen = [w.explanation for w in run.wrong_results if w.kind == "stale read"]
    assert seen == stale[: len(seen)]
    assert any(wrong.kind == "lost write" for wrong in run.wrong_results)
    with pytest.raises(ScenarioError, match="only `speed`"):
        watch_traffic(verdict, seed=1)


# --- What a design may not change ---


@dataclass(frozen=True, repr=False)
class InstantDatabase(Database):
    pass


@pytest.mark.parametrize(
    ("name", "design", "message"),
    [
        ("short-links", LINKS.replace("users", requests_per_s=1), "Remove `requests_per_s`"),
        ("short-links", LINKS.replace("users", writes=0), "decides the load"),
        ("short-links", LINKS.replace("db", service_ms=0), "Remove `service_ms` from Database"),
        ("short-links", LINKS.replace("app", slots=100), "Remove `slots` from AppServers"),
        ("short-links", LINKS.replace("db", options={"speed": 9.0}), "own class or options"),
        ("short-links", LINKS.replace("db", node=SingleDatabase), "own class or options"),
        ("short-links", web(InstantDatabase()), "own class or options"),
        ("short-links", LINKS.replace("db", zones="moon"), "zone 'moon'"),
        ("short-links", LINKS.replace("users", attempts=50), "more than 5 attempts"),
        ("short-links", TICKETS, "Remove `handler`"),
        ("short-links", Design(Users(), Database()), "must pass through app servers"),
        ("short-links", Design(Users(), Users(name="more"), AppServers()), "List one Users"),
        ("short-links", Design, "is not a design"),
        ("region-loss", REGION.replace("db", lag_ms=0), "Remove `lag_ms`"),
        ("region-loss", LINKS, r"some of \['east', 'west', 'north'\]"),
        ("region-loss", Design(*REGION.parts, zones="east", region_delay_ms=0), "how far apart"),
        ("short-links", Design(*LINKS.parts, ms_per_kb=0.1), "Remove `ms_per_kb`"),
        ("tickets", LINKS, "needs a handler"),
        ("news-feed", HYBRID.replace("workers", poison_fraction=1), "Remove `poison_fraction`"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_design_may_not_change_the_conditions(name, design, message):
    with pytest.raises(ScenarioError, match=message):
        CHALLENGES[name].check(design)


def test_every_setting_of_a_machines_speed_belongs_to_the_challenge():
    for part, fixed in HARDWARE.items():
        names = {field.name for field in fields(part)}
        assert names & {"service_ms", "slots"} <= {*fixed} <= names


def test_a_handler_may_not_keep_its_data_in_a_variable():
    posts = []

    def remember(request):
        posts.append(request.key)
        return (yield Put(request.key, 1))

    with pytest.raises(ScenarioError, match="changes the variable `posts`"):
        CHALLENGES["news-feed"].check(web(Database(), handler=remember))


@pytest.mark.parametrize("name", ["short-links", "tickets", "payments", "news-feed"])
def test_the_faults_hit_parts_whatever_their_names(name):
    challenge = CHALLENGES[name]

    def faults(prefix):
        parts = (
            Cache(name=f"{prefix}cache"),
            Database(name=f"{prefix}db"),
            Log(name=f"{prefix}log"),
        )
        app = AppServers(name=f"{prefix}app")
        return repr([*challenge.faults(Design(Users(), app, *parts, Workers(name=f"{prefix}w")))])

    assert "my_" in faults("my_")
    assert faults("my_").replace("my_", "") == faults("")


def test_an_abusive_customer_ignores_the_designs_client_settings():
    challenge = CHALLENGES["noisy-neighbor"]
    design = with_conditions(web(Database(), attempts=3), challenge.conditions, has_handler=False)
    attempts = {part.name: part.attempts for part in design.parts if isinstance(part, Users)}
    assert attempts == {"alice": 3, "bob": 3, "carol": 3, "mallory": 1}


# --- The text ---


@pytest.mark.parametrize("name", CHALLENGES)
def test_a_challenge_is_complete(name):
    challenge = CHALLENGES[name]
    assert challenge.name == name
    assert len(SOLUTIONS[name]) >= 2
    assert questions()[challenge.text["interview_question"]].walkthrough
    assert "lab" in challenge.hint(3).lower()
    assert all(getattr(challenge.requirements, row) is not None for row in challenge.text["advice"])
    assert f"{challenge.seconds} seconds" in challenge.text["scale"]
    assert f"Machines: at most {challenge.requirements.machines}" in challenge._repr_html_()
    database = with_conditions(
        starting_design(name),
        challenge.conditions,
        has_handler=challenge.brief.has_handler,
    )["db"]
    assert f"machine serves {database.capacity_per_s():.0f} " in challenge.text["load"]
    assert max(map(len, challenge.brief.program().splitlines())) <= 100


def test_every_section_of_a_lab_that_feedback_names_exists():
    package = Path(interview.__file__).parents[1]
    folders = ("course/design_challenges", "design/follow_ups", "interviews/challenges")
    files = (file for folder in folders for file in (package / folder).glob("*.*"))
    text = " ".join(" ".join(file.read_text(encoding="utf-8") for file in files).split())
    sections = {*re.findall(r"lab (\d\d), “(.*?)”", text)}
    assert len(sections) > 15
    for number, heading in sections:
        (lab,) = labs_folder().glob(f"{number}_*/*.ipynb")
        assert f"## {heading}" in lab.read_text(encoding="utf-8"), (number, heading)
    for challenge in CHALLENGES.values():
        assert all("See lab" in advice for advice in challenge.text["advice"].values())


def test_wrong_names_and_numbers_are_explained():
    with pytest.raises(UnknownName, match="Did you mean tickets"):
        interview.challenge("ticket")
    with pytest.raises(ScenarioError, match="from 1 to 3"):
        CHALLENGES["tickets"].hint(4)


def test_lab_22_names_every_challenge():
    (path,) = labs_folder().glob("22_*/*.ipynb")
    cells = json.loads(path.read_text(encoding="utf-8"))["cells"]
    text = "\n".join("".join(cell["source"]) for cell in cells)
    *others, last = CHALLENGES
    assert ", ".join(f"`{name}`" for name in others) + f" and `{last}`" in text


# --- The mock interview and the terminal ---


@pytest.mark.long
def test_the_terminal_lists_the_challenges_and_prints_a_program_that_runs(tmp_path, capsys):
    main(["interview", "--challenge"])
    assert [line.split()[0] for line in capsys.readouterr().out.splitlines()[:6]] == [*CHALLENGES]
    main(["interview", "--challenge", "news-feed"])
    (program := tmp_path / "mine.py").write_text(capsys.readouterr().out, encoding="utf-8")
    runpy.run_path(str(program))
    assert capsys.readouterr().out.startswith("Fails on invalid results.")


def test_the_terminal_offers_a_challenge_after_its_question(capsys):
    terminal.show_walkthrough("design-tickets")
    assert "clusterlab interview --challenge tickets --save\n" in capsys.readouterr().out
    terminal.show_walkthrough("design-chat")
    assert "--challenge" not in capsys.readouterr().out


def test_saving_a_challenge_never_replaces_a_file(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    (mine := tmp_path / "my_payments.py").write_text("mine", encoding="utf-8")
    main(["interview", "--challenge", "payments", "--save"])
    assert "python my_payments_2.py" in capsys.readouterr().out
    assert mine.read_text("utf-8") == "mine"
    assert "challenge.check(design)" in (tmp_path / "my_payments_2.py").read_text("utf-8")
    with pytest.raises(ScenarioError, match="needs a challenge"):
        terminal.save_challenge(None)


def test_ledger_entries_in_another_form_are_not_blamed_on_a_fault(monkeypatch):
    def as_dict(request):
        yield Append(request.key, {"id": request.id, "amount": -request.amount})

    challenge = CHALLENGES["payments"]
    monkeypatch.setattr(challenge, "seconds", 0.3)
    monkeypatch.setattr(challenge, "faults", lambda _: ())
    verdict = challenge.check(Design(Users(), AppServers(handler=as_dict), Database()))
    assert "Likely cause. No ledger has an entry" in str(verdict)


def test_the_notebook_offers_a_challenge_after_its_question(monkeypatch):
    question, offer = questions()["design-payments"], "interview.draw(&#x27;payments&#x27;)"
    monkeypatch.setattr("clusterlab.interviews.mock.questions", lambda: {question.name: question})
    studio = Studio()
    studio.level.value = question.level
    studio.start.click()
    offered = []
    while studio.step != "result":
        studio.done.click()
        offered.append(offer in studio.mistake.value)
        studio.next.click()
    assert offered == [False] * (len(offered) - 1) + [True]
    assert offer in studio.result.value
    assert offer in interview.questions(question.name)._html()
