"""The Python behind the practice page gives the same results as the classes that it shows."""

import json
import re
from dataclasses import replace
from html import escape, unescape
from random import Random

import pytest

from clusterlab import interview
from clusterlab.core.errors import ScenarioError
from clusterlab.design import Cache, Users
from clusterlab.design.scoring.scorecard import card_contents
from clusterlab.interviews.challenges.challenge import design_challenges
from clusterlab.interviews.challenges.rules import HARDWARE
from clusterlab.interviews.design_round.parts_reference import settings_of
from clusterlab.interviews.design_round.screens import Editor, as_text
from clusterlab.interviews.design_round.whole import DesignInterview
from clusterlab.interviews.design_round.workbench import Workbench, sketch_of
from clusterlab.interviews.incidents.play import IncidentAttempt
from clusterlab.interviews.mock import Interview
from clusterlab.interviews.page_host import CHANGED
from clusterlab.interviews.questions import STANDARD_TOPICS, questions
from clusterlab.problems.kinds import EDITION, KINDS
from clusterlab.problems.practice import Session
from clusterlab.problems.self_test import entries
from clusterlab.problems.standing import SUBJECTS
from clusterlab.runner import timeouts
from clusterlab.views.scorecard.html import card_html
from clusterlab.workspace import progress
from website import practice, practice_overview

SEED = "7"
SOLUTION = """from clusterlab.design import *
design = Design(
    Users(attempts=3), LoadBalancer(2), AppServers(2), Cache(2, ttl_ms=1500),
    Database(replicas=3, replication="sync"),
)
"""
"""A design that solves the challenge `short-links`."""
COMMANDS = re.compile(r"help\(|\.hint\(|clusterlab (interview|run)|interview\.\w+\(|Python file")
"""Advice that needs a terminal or a notebook."""


@pytest.fixture(autouse=True)
def own_progress(tmp_path, monkeypatch):
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "api.jsonl"))


@pytest.fixture
def visit(tmp_path):
    return lambda route, known="": Visitor(tmp_path, route, known)


class Visitor:
    """Keeps a session as `views/js/practice/session.js` does."""

    def __init__(self, folder, route, known):
        self.folder, self.host, self.records = folder, practice.new_host(folder), ""
        self.session = {"route": route, "seed": SEED, "progress": [known], "steps": []}
        self.frame = self.ask("open")["frame"]

    def ask(self, kind, **more):
        request = json.dumps({"type": kind, "session": self.session, **more})
        return json.loads(self.host.respond_json(request))

    def press(self, action, seconds=1, **values):
        if action == "run":
            assert self.frame["board"]["is_editable"]
        else:
            assert f'data-action="{action}"' in "".join(self.regions("head", "form", "result"))
        lists = {k: [*map(str, v)] if isinstance(v, list) else [v] for k, v in values.items()}
        step = {"frame": self.frame["id"], "action": action, "values": lists, "seconds": seconds}
        if not self.frame["needs_history"]:
            self.session["steps"] = []
        response = self.ask("step", step=step)
        if "error" not in response:
            self.frame, self.records = response["frame"], self.records + response["records"]
            self.session["steps"].append(step)
            prose = re.sub(r"(?s)<pre>.*?</pre>", "", "".join(self.regions("text", "result")))
            assert not COMMANDS.search(prose)
        return response.get("error")

    def regions(self, *names):
        return [self.frame[name] for name in names]

    def shows(self, text):
        content = "".join(self.regions("head", "text", "form", "result"))
        return words(text).replace("`", "") in words(unescape(re.sub("<[^>]*>", "", content)))

    def reload(self):
        self.host = practice.new_host(self.folder)
        return self.ask("open")


def words(text):
    return " ".join(text.split())


def results_in(text):
    return [(each["did"], each["name"], each["value"]) for each in progress.parse_records(text)]


def api_results():
    return results_in(progress.progress_path().read_text("utf-8"))


# --- Mock interviews ---


@pytest.mark.parametrize("topic", ["", "design"])
def test_a_mock_interview_asks_and_scores_like_the_api(visit, topic):
    visitor, marks, now = visit(f"interview/{topic}?minutes=10&level=senior"), Random(1), [0]
    api = Interview(10, topic.split(), "senior", random=Random(SEED), clock=lambda: now[0])
    while turn := api.turn:
        assert visitor.shows(turn.text)
        assert not visitor.shows(turn.points[0])
        visitor.press("done", seconds=70, text="<b>mine</b>")
        assert all(
            map(visitor.shows, ("You took 1:10", "<b>mine</b>", *turn.points, turn.key_terms))
        )
        named = [marks.random() < 0.5 for _ in turn.points]
        # A session that an earlier release saved also has marks for the key terms.
        visitor.press("next", 500, points=[at for at, ok in enumerate(named) if ok], terms=[0])
        now[0] += 70
        api.record_answer(named)
    assert visitor.frame["is_over"]
    assert results_in(visitor.records) == api_results()
    assert len(api_results()) == 9
    assert api.failed_answers()
    for answer in api.failed_answers():
        assert all(map(visitor.shows, answer.missed_points))
        assert f'<a href="{answer.question.lab}_' in visitor.frame["text"]
    assert visitor.reload() == {"frame": visitor.frame, "records": ""}


def test_a_failed_question_comes_first_in_the_next_interview(visit):
    first = visit("interview/storage")
    first.press("done")
    first.press("end")
    ((_, name, _),) = results_in(first.records)
    question = interview.questions(name.removeprefix("22/")).questions[0]
    assert not visit("interview").shows(question.text)
    assert visit("interview", first.records).shows(question.text)
    standing = first.host.respond({"type": "standing", "progress": [first.records] * 2})["standing"]
    assert standing["interview/storage"]["text"].endswith("passed, 1 to review")
    assert standing["interview/caching"]["text"].endswith("questions")


def test_the_essentials_ask_each_topic_once_and_then_start_with_the_failed_one(visit):
    visitor = visit("interview/essentials?minutes=45")
    for name in STANDARD_TOPICS.values():
        for text in (questions()[name].text, questions()[name].probe):
            assert visitor.shows(text)
            visitor.press("done", seconds=80)
            visitor.press("next", points=[] if name == "how-ecs-works" else [*range(9)])
    assert visitor.frame["is_over"]
    assert visit("interview/essentials", visitor.records).shows(questions()["how-ecs-works"].text)
    with pytest.raises(ScenarioError, match="not both"):
        Interview(about=["essentials", "cap"])


def test_a_session_that_no_longer_fits_continues_from_its_last_good_step(visit):
    visitor = visit("interview")
    visitor.press("done")
    marking = visitor.frame
    visitor.press("next")
    visitor.session["steps"][1]["frame"] += 1
    assert visitor.reload() == {"frame": marking, "kept": 1, "notice": CHANGED}


@pytest.mark.parametrize("route", ["interview?level=boss", "interview?minutes=0", "design/x", "x"])
def test_a_wrong_route_gets_an_error_that_lists_the_choices(visit, route):
    visitor = visit("interview")
    visitor.session["route"] = route
    assert "Choose from" in visitor.ask("open")["error"]


# --- Problems ---


def typed(part, answer):
    if part.form in ("choice", "selection"):
        return [part.options.index(option) for option in answer]
    return " ".join(answer)


@pytest.mark.long
@pytest.mark.parametrize("kind", KINDS)
def test_a_problem_gets_the_feedback_of_the_api(visit, kind):
    visitor, api = visit(f"problem/{kind}"), Session([kind], seed=SEED, edition=EDITION)
    Random(SEED).shuffle(api.kinds)  # `split-brain` also names a topic
    for is_correct in (False, True):
        heading, problem = api.next_turn()
        assert all(map(visitor.shows, (heading, problem.text)))
        assert visitor.press("check"), "an empty answer must be asked for again"
        answers = [
            next(iter(() if is_correct else part.mistakes), part.accepted[0])
            for part in problem.parts
        ]
        values = {
            f"part{at}": typed(*pair)
            for at, pair in enumerate(zip(problem.parts, answers, strict=True))
        }
        assert visitor.press("check", **values) is None
        for paragraph in api.answer(problem, answers):
            assert visitor.shows(re.sub(r"^\(\w\) ", "", paragraph))
        visitor.press("end" if is_correct else "next")
    assert results_in(visitor.records) == api_results()
    assert visitor.shows(api.summary()[0])


def test_giving_up_counts_as_unsolved(visit):
    visitor = visit("problem/quorums")
    visitor.press("give-up")
    assert visitor.shows("The answer is")
    assert results_in(visitor.records) == [("problem", "quorums", False)]


def test_the_self_test_ends_with_links_to_labs(visit):
    visitor = visit("problem/self-test")
    for _ in entries():
        visitor.press("check", part0=[0])
    assert visitor.shows("Study these next")
    assert ".html" in visitor.frame["text"]


def test_every_topic_of_problems_has_a_title():
    assert {kind.topic for kind in KINDS.values()} <= SUBJECTS.keys()


# --- Incidents ---


@pytest.mark.long
def test_an_incident_has_the_checks_and_the_outcomes_of_the_api(visit):
    visitor, api = visit("incident/half-fail"), IncidentAttempt("half-fail")
    assert visitor.shows("500 Internal Server Error")
    checks = {"users": "Data problems", "machines": "n4", "messages": "lb to", "n3": "log of n3"}
    for check, text in checks.items():
        visitor.press(check)
        api.inspect(check)
        assert text in visitor.frame["announcement"]
    while api.stage != "over":
        number = api.tries[api.stage]
        assert not visitor.shows(api.incident.explanation)
        assert visitor.shows(api.options[number])
        visitor.press(str(number))
        assert visitor.shows(api.choose(number).text)
    assert all(map(visitor.shows, (*api.verdict(), api.incident.explanation)))
    assert results_in(visitor.records) == api_results()
    assert visitor.reload()["frame"] == visitor.frame


# --- Designs ---


@pytest.mark.long
def test_a_challenge_shows_the_verdict_of_the_api_and_replays_it(visit):
    visitor, challenge = visit("design/tickets"), design_challenges()["tickets"]
    variables = {}
    exec(sketch_of(challenge), variables)  # noqa: S102 - our own text
    verdict = challenge.check(variables["design"])
    visitor.press("run", code=sketch_of(challenge))
    card = card_contents(verdict)[0]
    assert [lead for lead, _ in card.advice[-2:]] == ["Replay.", "Stuck?"]  # only for Python
    folded = card_contents(replace(verdict, has_hint_menu=True))[0]
    assert folded._replace(advice=()) == card._replace(advice=())
    assert " ".join(text for _, text in folded.advice) == " ".join(t for _, t in card.advice[:-2])
    expected = card_html(folded, has_buttons=True)
    assert expected in re.sub("</?a[^>]*>", "", visitor.frame["result"])
    assert not visitor.records
    page = visitor.ask("view", evidence=0, example=1)["page"]
    assert escape(verdict.wrong_results[1].explanation) in page
    visitor.ask("view", evidence=0)
    (scene,) = visitor.ask("view", message={"do": "ready"})["messages"]
    assert [part["name"] for part in scene["design"]["parts"]][-1] == "db"


@pytest.mark.extra
def test_a_solved_challenge_is_recorded_for_the_installed_kit(visit):
    visitor = visit("design/short-links")
    visitor.press("run", code=SOLUTION)
    assert visitor.shows("Challenge solved")
    progress.progress_path().write_text(visitor.records, "utf-8")
    assert design_challenges()["short-links"].is_solved
    assert visit("design-interview", visitor.records).shows("The loss of a region")


@pytest.mark.parametrize("route", ["design/tickets", "design-interview/tickets"])
@pytest.mark.parametrize(
    ("mistake", "says"),
    [
        ("return False)", "isn't valid Python"),
        ("return print('<i>') or 1 / 0", "ZeroDivisionError"),
        ("while True: owner += ''", "seems to loop forever"),
    ],
)
def test_a_mistake_is_reported_with_its_line(visit, monkeypatch, route, mistake, says):
    monkeypatch.setattr(timeouts, "TICK_S", 0.04)
    visitor, sketch = visit(route), sketch_of(design_challenges()["tickets"])
    skip_to_the_editor(visitor)
    visitor.press("run", code=sketch.replace("return False", mistake))
    line = sketch[: sketch.index("return False")].count("\n") + 1
    assert visitor.shows(says)
    assert f"line {line}" in visitor.frame["board"]["mistake"].lower()
    assert ("<pre>&lt;i&gt;</pre>" in visitor.frame["result"]) == ("print" in mistake)
    visitor.press("run", code="from clusterlab.design import Cache\nCache(1, 2)")
    assert visitor.shows("Line 2: Cache can't tell")


@pytest.mark.extra
def test_a_hint_in_an_interview_appears_above_the_scorecard(visit):
    visitor, challenge = visit("design-interview/tickets"), design_challenges()["tickets"]
    skip_to_the_editor(visitor)
    visitor.press("run", code=sketch_of(challenge))
    visitor.press("1")
    assert visitor.shows(challenge.text["empty_page"]["hints"][0])
    assert visitor.frame["result"].index("Hint 1 of") < visitor.frame["result"].index("Fails on")


def test_drawing_a_restored_session_runs_no_code(visit, tmp_path):
    visitor, mark = visit("design/short-links"), tmp_path / "ran"
    code = f"{SOLUTION}open({str(mark)!r}, 'w').close()\nraise SystemExit"
    visitor.press("run", code=code)
    mark.unlink()
    visitor.host = practice.new_host(tmp_path)
    assert visitor.ask("draw", code=code, challenge="short-links")["picture"]["machines"] == 9
    assert not mark.exists()


def skip_to_the_editor(visitor):
    while visitor.frame["layout"] != "bench":
        offered = re.findall(r'data-action="(\w+)"', visitor.frame["form"])
        visitor.press("skip" if "skip" in offered else offered[0])


@pytest.mark.extra
def test_a_design_interview_has_the_screens_and_marks_of_the_api(visit, monkeypatch):
    visitor, now = visit("design-interview/short-links"), [0]
    api = DesignInterview("short-links", random=Random(SEED), clock=lambda: now[0])
    script = [
        ("send", {"text": "How much traffic?"}, "How much traffic?"),
        ("hint", {}, "?"),
        ("skip", {"text": "ignored"}, ""),
        ("0", {}, 0),
        ("send", {"text": "4k"}, "4k"),
    ]
    titles, sketch = [], sketch_of(api.challenge)
    while not api.is_over:
        offered = re.findall(r'data-action="(\w+)"', visitor.frame["form"])
        if script:
            action, values, reply = script.pop(0)
        elif isinstance(api.screen.prompt, Editor):
            action, values, reply = "run", {"code": sketch}, sketch
        elif "done" in offered:
            reply = [1] if "checkbox" in visitor.frame["form"] else "my outline"
            action, values = "done", {"points": [1], "text": "my outline"}
        else:  # the last option never changes the design
            action, values = offered[-1], {}
            reply = "" if action == "skip" else int(action)
        visitor.press(action, 20, **values)
        now[0] += 20
        api.submit(reply)
        api.work(lambda _: None)
        titles.append(api.screen.title)
        assert visitor.shows(api.screen.title)
        assert "challenge.hint" not in "".join(map(as_text, api.screen.blocks))
    assert {"Follow-up 3", "The whole check", "Your design beside a model answer"} <= {*titles}
    for marks in (block for block in api.screen.blocks[:4] if type(block) is tuple):
        assert all(map(visitor.shows, marks))
    assert visitor.reload()["frame"] == visitor.frame


@pytest.mark.parametrize("part", [Users, *HARDWARE])
def test_a_challenge_accepts_every_setting_in_the_reference(part):
    challenge, settings = design_challenges()["short-links"], settings_of(part, has_handler=False)
    assert len(settings) > 3
    assert not {example.partition("=")[0] for example in settings} & {*HARDWARE.get(part, ())}
    code = f"{sketch_of(challenge)}{part.__name__}({', '.join(settings)})"
    assert Workbench(None, challenge).load(code).design
    assert "ttl_ms=60000" in settings_of(Cache, has_handler=False)


# --- The page ---


def test_every_link_of_the_overview_and_the_notices_has_a_route(visit):
    standing = visit("interview").host.respond({"type": "standing", "progress": []})["standing"]
    routes = practice.routes()
    content = practice_overview.overview(standing)
    content += "".join(map(practice_overview.unknown_name, routes))
    links = re.findall(r'href="#/([\w-]+)/?([\w-]*)"', content)
    assert len(links) > 50
    assert [(page, name) for page, name in links if name not in routes[page]] == []


def test_the_first_frames_vary_and_need_no_commands(tmp_path):
    host = practice.new_host(tmp_path)
    for page in ("interview", "problem"):
        frames = practice.openings(host, page, "")["frames"][""]
        assert len({opening["frame"]["head"] for opening in frames}) > practice.OPENINGS / 2
    for name in design_challenges():
        opening = practice.openings(host, "design", name)["frames"][""][0]
        assert not COMMANDS.search(opening["frame"]["text"])
