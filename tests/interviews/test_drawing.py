"""The design editor's diagram agrees with what its program does, whatever the program's style."""

import re
from random import Random

import pytest

from clusterlab import Kill, ScenarioError
from clusterlab.design import AppServers, Database, Design, RateLimiter, Spike, Users
from clusterlab.design.picture import still_picture
from clusterlab.design.playback import Playback
from clusterlab.design.source import FUNCTIONS
from clusterlab.interviews.challenges.challenge import design_challenges
from clusterlab.interviews.design_round.drawing import draw
from clusterlab.interviews.design_round.files import create_program
from clusterlab.interviews.design_round.sketching import SketchSession, open_program
from clusterlab.interviews.design_round.widgets import Panel
from clusterlab.interviews.design_round.workbench import Workbench, empty_page_of, sketch_of

STAR = "from clusterlab import *\nfrom clusterlab.design import *\n"
PLAIN = STAR + "design = Design(Users(), AppServers(2), Database())\n"
STYLES = {
    "one line": PLAIN,
    "a module": "import clusterlab.design as d\ndesign=d.Design(d.Users(),d.AppServers(3,),)",
    "aliases": """from clusterlab.design import (
    AppServers as App,  # one
    Database as DB, Design, Users  # two
)
é = "日本語🙂"; design: Design = Design(Users(name='größe'), (App((2))),
                                      DB(replicas = (3)))  # three
""",
    "variables": STAR
    + """N = 2  # shared
TTL = 60 * 1_000  # a minute
retries = dict(attempts=3)
db = Database(
\treplicas=N  # no comma
)
parts = [
\tUsers(**retries),  # (first, with a comma
\t# between
\tAppServers(N),
\tCache(  # inside
\t\tttl_ms=TTL,  # why
\t),
\tdb  # last
]
design = Design(*parts, zones=('us/a', 'eu/a'))
""",
    "leading commas": STAR
    + """design = Design( Users()  # a
               , LoadBalancer( 2 )  # b
               , AppServers( machines=2
                           , slots=8 )
               , Database()
               )
""",
    "tuples": STAR
    + """front = (Users()), LoadBalancer()
back = (Cache(), Database())
design = \\
    Design(*front, AppServers(), *back)
""",
    "helpers": STAR
    + """def patient(ms=500, tries=5):
    'Retries.'
    return Users(timeout_ms=ms, attempts=tries)
def web(users, n): return Design(users, LoadBalancer(n), AppServers(n), Database())
design = web(patient(400), n=2)
""",
    "wired by name": STAR
    + """def serve(request):
    design = "Design(Cache())"  # not this one
    return (yield request)
design = Design(
    Users(to="web", write=lambda key, _: Increment(key)),
    AppServers(2, name="web", to=["main"], handler=serve),
    Database(name="main"),
)
""",
}


def executed(code):
    """Return the candidate's design, and the design that the diagram should show."""
    bench = Workbench(None)
    review = bench.load(code)
    own = bench.variables["design"]
    return own, review.design if bench.loaded_challenge else own


def random_click(drawing, random, links=0):
    """Return an edit. `links` is how often a change to a part is a link."""
    part = random.choice(drawing["parts"])
    if random.random() < 0.2:
        return {"add": random.choice(drawing["palette"])["kind"]}
    if part["is_removable"] and random.random() < 0.2:
        return {"remove": part["name"]}
    if random.random() < links:
        names = [each["name"] for each in drawing["parts"]]
        return {"part": part["name"], "set": "to", "value": random.choices(names, k=2)}
    controls = [each for each in part["controls"] if each["type"] not in ("code", "text")]
    control = random.choice([each for each in controls if each["name"] != "to"])
    values = {
        "number": [control.get("less"), control.get("more")],
        "function": [True],
        "switch": [not control["value"]],
        "choice": control.get("options"),
        "several": [[zone] for zone in control.get("options", ())],
    }[control["type"]]
    return {"part": part["name"], "set": control["name"], "value": random.choice(values)}


def click_around(code, clicks, seed=0):
    """Check each click against a real run of the program. Return the refusals."""
    random, drawing, refusals = Random(seed), draw({"code": code}), []
    before, _ = executed(code)
    for _ in range(clicks):
        edit = random_click(drawing, random)
        result = draw({"code": drawing["code"], "edit": edit})
        if result.get("gap") or edit.get("set") in FUNCTIONS:
            continue  # test_empty_page.py has the designs that can't run yet
        if "error" in result:
            assert not re.search("valid Python|can't tell what", result["error"]), (
                drawing["code"],
                edit,
            )
            refusals.append(result["error"])
            continue
        drawing, (after, shown) = result, executed(result["code"])
        assert drawing["picture"]["layout"] == still_picture(shown)["layout"]
        assert re.findall("#.*", drawing["code"]) == re.findall("#.*", code)
        names = [[part.name for part in design.parts] for design in (before, after)]
        if "add" in edit:
            assert edit["add"] in [type(part).__name__ for part in after.parts]
        elif "remove" in edit:
            assert names[1] == [name for name in names[0] if name != edit["remove"]]
        elif edit["value"] != [*before.zones]:
            assert repr(after) == repr(before.replace(edit["part"], **{edit["set"]: edit["value"]}))
        before = after
    return refusals


@pytest.mark.long
@pytest.mark.parametrize("style", STYLES)
def test_a_click_changes_only_what_was_clicked(style):
    assert len(click_around(STYLES[style], 20)) < 10


@pytest.mark.long
@pytest.mark.parametrize("name", design_challenges())
def test_a_challenge_accepts_the_controls_that_it_offers(name):
    refusals = click_around(sketch_of(design_challenges()[name]), 15)
    assert not [text for text in refusals if "the challenge decides" in text]


def test_a_variable_with_one_use_gets_the_new_value():
    edit = {"part": "cache", "set": "ttl_ms", "value": 1500}
    code = STYLES["variables"]
    assert draw({"code": code, "edit": edit})["code"] == code.replace("60 * 1_000", "1500")


@pytest.mark.parametrize("kind", ["LoadBalancer", "Cache"])
@pytest.mark.parametrize("style", ["one line", "wired by name", "a module"])
def test_removing_a_new_part_restores_the_text(style, kind):
    code = STYLES[style].replace(",),)", "),d.Database())")
    added = draw({"code": code, "edit": {"add": kind}})["code"]
    edit = {"remove": "cache" if kind == "Cache" else "lb"}
    restored = draw({"code": added, "edit": edit})["code"]
    assert restored.replace(" ", "") == code.replace(" ", "")


@pytest.mark.parametrize(
    "change",
    [
        "parts.append(Log())",
        "same = parts; same.append(Log())",
        "same = parts; same += [Log()]",
        "parts[1] = AppServers(5)",
        "if True: parts = parts[:2]",
        "list.pop(parts)",
        "def Cache(*more): return Log()\nparts = [*parts, Cache()]",
        "parts = [Users(), AppServers(9**9**9)]",
    ],
)
def test_the_diagram_does_not_guess(change):
    code = f"{STAR}parts = [Users(), AppServers(), Database()]\n{change}\ndesign = Design(*parts)"
    assert "Press Run to draw it" in draw({"code": code})["problems"][0]


def test_half_typed_code_gets_a_picture_or_a_problem():
    code = STYLES["variables"]
    for at in range(len(STAR), len(code), 5):
        drawing = draw({"code": code[:at] + code[at + 4 :]})
        assert "picture" in drawing or drawing["problems"]


@pytest.mark.parametrize(
    ("line", "is_forgotten"),
    [
        ("Put('x', 1)", True),
        ("return CompareAndSet('x', None, 1)", True),
        ("n = Get('x'); yield Put('x', (n or 0) + 1)", True),
        ("if Get('x') is None: return 1", True),
        ("read = Get('x'); yield read", False),
        ("reads = [Get(key) for key in 'ab']; yield reads", False),
        ("yield Call('db', Get('x'))", False),
        ("if request == Get('x'): return 1", False),
        ("def read(): return Get('x')", False),
    ],
)
def test_the_editor_and_a_failed_run_point_at_a_forgotten_yield(line, is_forgotten):
    code = f"{STAR}def serve(request):\n    {line}\n    yield request\n"
    code += "design = Design(Users(), AppServers(handler=serve), Database())"
    problems = draw({"code": code})["problems"]
    assert [text[:14] for text in problems] == ["Line 4 creates"] * is_forgotten
    card = executed(code)[0].run(0.1, faults=[(0, Kill("app"))])
    assert [text for _, text in card.advice()] == problems


def test_the_animation_repeats_the_run_of_its_scorecard():
    design = Design(Users(100, writes=0.5), AppServers(), Database(replicas=2))
    scored = []
    rules = [lambda data, history: scored.extend(history.ok()) or True]
    card = design.run(1.5, faults=[(503, Kill("db1a"))], rules=rules)
    playback, repeated = Playback(card), []
    sim = playback._observer.sim
    forget = sim.forget_events
    sim.forget_events = lambda: (repeated.extend(playback._observer.checker.follow()), forget())
    while playback.advance()["now_ms"] < 1500:
        pass
    times = {r.operation.returned_ms for r in repeated if r.operation.outcome == "ok"}
    assert times == {op.returned_ms for op in scored if op.returned_ms <= 1500}
    counts = {each["label"]: len(each["times"]) for each in playback.scene()["damage"]}
    assert counts["Lost writes"] == card.lost_writes > 0


def test_the_animation_shows_a_flood_soon_after_it_starts_and_invents_no_replication():
    users = Users(20, spikes=[Spike(1_000, 2_000, times=20)])
    playback = Playback(Design(users, RateLimiter(shared=True), AppServers()).run(1.3))
    changes, now_ms = [], 0
    while now_ms < 1300:
        more, now_ms = playback.advance().values()
        changes += more
    rates = {at_ms: rest[0]["links"][0][2] for at_ms, kind, *rest in changes if kind == "board"}
    assert rates[1000] < 100 < rates[max(rates)]
    assert {change[-1] for change in changes if "limiter-store" in change} == {"request"}


def test_adding_workers_mentions_the_log_only_if_that_is_new():
    edit = {"add": "Workers"}
    assert "Log" in draw({"code": PLAIN, "edit": edit})["notice"]
    assert "notice" not in draw({"code": PLAIN.replace("())", "(), Log())"), "edit": edit})


def test_a_notebook_continues_with_its_file_but_neither_runs_nor_overwrites_it(tmp_path):
    path, mark = tmp_path / "mine.py", tmp_path / "ran"
    path.write_text(code := f"{PLAIN}open({str(mark)!r}, 'w').close()\n", "utf-8")
    bench, file = open_program(path)
    board = Panel(SketchSession(bench), file).board
    code = board.respond({"code": code, "edit": {"add": "Cache"}})["code"]
    assert "Cache()" in path.read_text("utf-8")
    path.write_text("from another editor", "utf-8")
    board.respond({"code": code, "edit": {"add": "Log"}})
    assert path.read_text("utf-8") == "from another editor"
    assert "Log()" in (tmp_path / "mine_2.py").read_text("utf-8")
    assert not mark.exists()
    assert board.respond({"run": code})["state"]["has_run"]
    assert mark.exists()
    assert board.respond({"play": "crash db"})["outcome"] == "Requests fail for more than a moment."


@pytest.mark.parametrize(("name", "stem"), [("tickets", "my_tickets"), (None, "my_design")])
def test_the_editor_reopens_the_file_with_the_latest_work(name, stem, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    bench, file = open_program(name)
    file.save(bench.code)
    file.path.write_text(f"{bench.code}# from another editor", "utf-8")
    file.save(f"{bench.code}# final")
    if name:  # an interview that was ended early, and `--save`
        create_program(name, empty_page_of(bench.challenge))
        create_program(name, bench.challenge.brief.program())
    assert open_program(name)[1].path.name == f"{stem}_2.py"
    assert "another editor" in open_program(f"{stem}.py")[0].code


def test_a_design_object_can_be_drawn_unless_it_has_code():
    design = executed(PLAIN)[0]
    assert executed(open_program(design)[0].code)[0].parts == design.parts
    with pytest.raises(ScenarioError, match="into a file"):
        open_program(executed(STYLES["wired by name"])[0])


@pytest.mark.parametrize(
    ("settings", "shown"),
    [("250", ("250", 200, 300)), ("250, algorithm='fixed window'", ("unused", None, 1))],
)
def test_an_empty_burst_shows_what_applies_and_steps_from_there(settings, shown):
    code = PLAIN.replace("Users(),", f"Users(), RateLimiter({settings}),")
    burst = next(c for c in draw({"code": code})["parts"][1]["controls"] if c["name"] == "burst")
    assert (burst["blank"], burst["less"], burst["more"]) == shown
