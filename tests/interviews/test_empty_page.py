"""An interview's design grows from only the users, and ends beside a model answer."""

import ast
import inspect
from dataclasses import fields
from random import Random

import pytest

from clusterlab.design import AppServers, Cache, Database, Design, Log, Users, Workers
from clusterlab.design.source import FUNCTIONS, Source
from clusterlab.interviews.challenges.challenge import design_challenges, parts_of
from clusterlab.interviews.design_round import comparison
from clusterlab.interviews.design_round.comparison import design_in, differences
from clusterlab.interviews.design_round.drawing import draw
from clusterlab.interviews.design_round.edits import edited
from clusterlab.interviews.design_round.gaps import IncompleteError
from clusterlab.interviews.design_round.screens import Choice, Gap, Side, as_text
from clusterlab.interviews.design_round.whiteboard import Whiteboard
from clusterlab.interviews.design_round.whole import DesignInterview
from clusterlab.interviews.design_round.workbench import Workbench, empty_page_of, program_of
from tests.interviews.challenge_designs import SOLUTIONS, buy_at_once
from tests.interviews.test_design_round import reply, skip_to_the_editor
from tests.interviews.test_drawing import random_click

CHALLENGES = design_challenges()


@pytest.fixture(autouse=True)
def own_progress(tmp_path, monkeypatch):
    monkeypatch.setenv("CLUSTERLAB_PROGRESS", str(tmp_path / "progress.jsonl"))


class Candidate:
    """Clicks in the editor of an interview."""

    def __init__(self, name):
        self.challenge = CHALLENGES[name]
        self.drawing = draw({"code": empty_page_of(self.challenge)})

    @property
    def code(self):
        return self.drawing["code"]

    def click(self, **edit):
        """Return the error, if the edit is refused."""
        result = draw({"code": self.code, "edit": edit})
        self.drawing = self.drawing if "error" in result else result
        return result.get("error")

    def add(self, kind):
        assert kind in [each["kind"] for each in self.drawing["palette"]]
        assert self.click(add=kind, is_loose=True) is None

    def set(self, name, setting, value):
        (part,) = (each for each in self.drawing["parts"] if each["name"] == name)
        assert setting in [control["name"] for control in part["controls"]]
        assert self.click(part=name, set=setting, value=value) is None

    def links(self):
        return {box["name"]: box["to"] for box in self.drawing["picture"]["layout"]["parts"]}

    def build(self, design):
        """Add, connect and set up a design's parts, and leave its functions empty."""
        for part in design.parts[1:]:
            self.add(type(part).__name__)
        for part in design.parts:
            if targets := [target.name for target in design.targets(part)]:
                self.set(part.name, "to", targets)
            for item in fields(part):
                if (value := getattr(part, item.name)) != getattr(type(part), item.name, {}):
                    self.set(part.name, item.name, callable(value) or value)


def source_of(function):
    return inspect.getsource(function).replace("FEED.", "challenge.")


def model_of(name):
    challenge = CHALLENGES[name]
    return design_in(program_of(challenge, challenge.text["empty_page"]["model"]), challenge)


def functions_of(design):
    functions = (getattr(part, role, None) for part in design.parts for role in FUNCTIONS)
    return [*filter(callable, functions)]


# --- Drawing ---


@pytest.mark.parametrize("name", CHALLENGES)
def test_an_interview_starts_with_the_users_and_asks_what_comes_next(name):
    session = DesignInterview(name)
    code = skip_to_the_editor(session)
    drawing = draw({"code": code})
    assert [part["title"] for part in drawing["parts"]] == ["Users"]
    assert len(drawing["palette"]) == 7 > len(model_of(name).parts) - 1
    assert reply(session, code).startswith("A user sends a request. What receives it?")
    assert Whiteboard(session.bench).show(session.screen, has_run=True)["verdict"][0] == "question"


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "label"), [(name, label) for name in CHALLENGES for label in SOLUTIONS[name]]
)
def test_every_solution_can_be_built_by_clicking_and_typing_its_functions(name, label):
    candidate, solution = Candidate(name), SOLUTIONS[name][label]
    candidate.build(solution)
    code = candidate.code
    for function, stub in zip(functions_of(solution), ("handle", "do_job"), strict=False):
        assert f"def {stub}(" in code
        typed = source_of(function).replace(function.__name__, stub)
        code = code.replace("design = ", f"{typed}\ndesign = ")
    built = design_in(code, candidate.challenge)
    assert {*built.links()} == {*solution.links()}
    texts = [each.text for each in differences(built, solution, candidate.challenge)]
    assert all("`handler`" in text or "`fan_out`" in text for text in texts)


def test_a_new_part_changes_no_link_and_a_removed_one_leaves_none_behind():
    candidate = Candidate("short-links")
    for kind in ("AppServers", "Database", "Database", "LoadBalancer"):
        candidate.add(kind)
    assert not any(candidate.links().values())
    for name, target in (("users", "lb"), ("lb", "app"), ("app", "db-b")):
        candidate.set(name, "to", [target])
    candidate.set("db-b", "name", "links")
    candidate.add("Cache")
    assert candidate.links()["app"] == ["links"]
    for name in ("lb", "db", "cache"):
        candidate.click(remove=name)
    assert candidate.links() == {"users": ["app"], "app": ["links"], "links": []}
    assert candidate.drawing["gap"] is None
    assert "only answers" in candidate.click(part="links", set="to", value=["app"])


@pytest.mark.parametrize(
    ("name", "parts", "question"),
    [
        ("short-links", "LoadBalancer()", "arrives at the load balancer. Where does it go next?"),
        ("short-links", "Database()", "straight to the database. What runs your service's code?"),
        ("short-links", "AppServers()", "Where are the links stored?"),
        ("short-links", "AppServers(to=[]), Database()", "Where are the links stored?"),
        ("short-links", "AppServers(), Log(), Workers()", "Where are the links stored?"),
        ("short-links", "AppServers(), Cache()", "A key isn't in the cache."),
        ("short-links", "AppServers(to='db'), Cache(), Database()", "No request reaches the cache"),
        ("short-links", "AppServers(), Database(), Database(name='b')", "to db, and which to b?"),
        ("short-links", "AppServers(), Database(), Workers()", "jobs for the workers come from?"),
        ("short-links", "AppServers(to=['db', 'app']), Database()", "has a cycle"),
        ("tickets", "AppServers(), Database()", "What do they read, write and return?"),
        ("tickets", "AppServers(handler=handle), Database()", "function `handle`, at line 8"),
    ],
)
def test_an_incomplete_design_gets_a_question(name, parts, question):
    session = DesignInterview(name)
    code = skip_to_the_editor(session).replace("Users(),", f"Users(), {parts}")
    assert question in reply(session, code)
    assert isinstance(session.screen.blocks[0], Gap)
    assert session.bench.review is None


def test_users_who_skip_the_app_servers_are_told_why_they_cannot():
    session = DesignInterview("region-loss")
    text = reply(session, skip_to_the_editor(session).replace("Users()", "Users(), Database()"))
    assert "only your own code may reach the data" in text
    assert "Put app servers between the users and the database." in text


def test_a_replicated_database_can_go_back_to_one_replica():
    candidate = Candidate("region-loss")
    candidate.build(Design(Users(), AppServers(), Database(replicas=2, replication="raft")))
    candidate.set("db", "read_from", "replicas")
    candidate.set("db", "replicas", 1)
    assert "Database()" in candidate.code
    assert "Nothing is replicated" in candidate.drawing["notice"]


def test_the_jobs_of_an_outbox_are_checked_even_if_no_app_server_names_its_log():
    design = model_of("payments").replace("app", to="db")
    app = CHALLENGES["payments"].review_of(design).design.nodes()[3]
    assert (app.id, app.configuration()["consumer_groups"]) == ("app1", ("workers",))


def click_at_random(name, seed, clicks):
    """Yield the review of each design that gets no question."""
    candidate, random = Candidate(name), Random(seed)
    for _ in range(clicks):
        edit = random_click(candidate.drawing, random, links=0.6)
        if candidate.click(**edit, is_loose=random.random() < 0.5):
            continue
        code = candidate.code.replace("    pass", "    return (yield Get(request.key))")
        question, bench = draw({"code": code})["gap"], Workbench(code, candidate.challenge)
        if question:
            with pytest.raises(IncompleteError):
                bench.load(code)
        else:
            yield bench.load(code)


@pytest.mark.parametrize("name", ["short-links", "payments"])
def test_any_clicks_lead_to_a_question_or_to_a_design_that_has_a_database(name):
    for review in click_at_random(name, seed=1, clicks=25):
        assert parts_of(review.design, AppServers)
        assert parts_of(review.design, Database)


# --- The model answer ---


@pytest.mark.parametrize("name", CHALLENGES)
def test_the_model_answer_is_the_solution_that_passes_the_whole_check(name):
    """`test_design_challenges.py` runs that check."""
    model, (solution, *others) = model_of(name), SOLUTIONS[name].values()
    assert repr(model) == repr(solution)
    for functions in zip(functions_of(model), functions_of(solution), strict=True):
        assert len({ast.dump(ast.parse(source_of(function))) for function in functions}) == 1
    assert [*differences(model, model, CHALLENGES[name])] == []
    assert all([*differences(other, model, CHALLENGES[name])] for other in others)


def test_a_difference_in_the_code_is_put_into_words():
    model = model_of("tickets")
    own = model.replace("app", handler=buy_at_once)
    ((subject, text),) = differences(own, model, CHALLENGES["tickets"])
    assert subject == "Code"
    assert text.endswith("has `CompareAndSet`, where the model's has `Get`, then `CompareAndSet`.")


def test_ending_early_still_shows_the_model_answer():
    session = DesignInterview("tickets")
    skip_to_the_editor(session)
    session.end()
    assert "def buy_if_free" in " ".join(map(as_text, session.screen.blocks))


def test_an_interviewer_admits_a_missing_figure():
    session = DesignInterview("short-links")
    session.submit("How many redirects per second at peak?")
    assert "assumption about the peak" in as_text(session.screen.blocks[-1])


@pytest.mark.parametrize("name", CHALLENGES)
def test_an_interviewer_gives_the_limits_that_the_check_enforces(name):
    session = DesignInterview(name)
    limits = session.challenge.requirements

    def answer(question):
        session.submit(question)
        if isinstance(session.screen.prompt, Choice):
            session.submit(0)
        return " ".join(map(as_text, session.screen.blocks))

    for question in ("What is the uptime SLA?", "How many nines?", "What availability do we need?"):
        assert f"at least {limits.availability:.0%}" in answer(question)
    assert f"{limits.p99_ms or limits.p50_ms:,} ms" in answer("What latency do we need?")
    assert ("no read may be stale" in answer("How stale may reads be?")) == (
        limits.stale_reads == 0
    )


def test_removing_a_part_of_a_cycle_leaves_no_link_from_a_part_to_itself():
    parts = 'Users(), LoadBalancer(), AppServers(to=["lb", "db"]), Database()'
    source = edited(Source(f"design = Design({parts})"), {"remove": "lb"}, None)
    assert {*source.draft.links()} == {("users", "app"), ("app", "db")}


def test_differences_ignore_names_and_unused_zones():
    own = Design(
        Users(idempotency_keys=True),  # which this challenge turns on anyway
        AppServers(2, name="web", zones=["us/a", "us/b"]),
        Cache(2, ttl_ms=500),
        Database(replicas=2, replication="sync", name="links"),
        Log(),
        Workers(),
    )
    found = differences(own, model_of("short-links"), CHALLENGES["short-links"])
    assert [each.text for each in found] == [
        "You have no load balancer, where the model has `LoadBalancer(machines=2)`.",
        "You have `ttl_ms=500`, where the model has `ttl_ms=1500`.",
        (
            "You have `Log()`, where the model has no log. "
            "You have `Workers()`, where the model has no workers."
        ),
    ]


@pytest.mark.long
def test_both_designs_are_measured_and_the_model_solves_nothing():
    challenge = CHALLENGES["news-feed"]
    code = program_of(challenge, challenge.text["empty_page"]["model"])
    code = code.replace("AppServers(2", "AppServers(1").replace("< 50", "< 0")
    bench = Workbench(code, challenge)
    bench.review = bench.load(code)
    *_, screen = comparison.compare_with_model(challenge, bench, None)
    own, model = (block for block in screen.blocks if isinstance(block, Side))
    assert ("Machines: 9", False) in own.numbers
    assert ("Machines: 10", False) in model.numbers
    assert any(is_wrong for _, is_wrong in own.numbers)
    assert not any(is_wrong for _, is_wrong in model.numbers)
    apps, jobs = next(block for block in screen.blocks if type(block) is tuple)
    assert "`machines=1`" in apps
    assert "Your `fan_out` differs" in jobs
    assert screen.prompt.options == ("Continue",)
    assert "Yours hasn't passed it." in map(as_text, screen.blocks)
    assert not challenge.is_solved
