"""Lab 35's challenge passes exactly the placements that deserve it, and its map edits the code."""

from itertools import product

import pytest

from clusterlab import ScenarioError, interview
from clusterlab.design import AppServers, Backups, Cache, Database, Design, Users
from clusterlab.design.source import Source
from clusterlab.interviews.design_round.drawing import draw
from clusterlab.interviews.design_round.sketching import SketchSession
from clusterlab.interviews.design_round.widgets import Panel
from clusterlab.interviews.design_round.workbench import Workbench, sketch_of
from tests.labs.test_traffic import own_progress  # noqa: F401 - a fixture

CHALLENGE = interview.challenge("disasters")
# Each letter is a machine in that zone: small ones are in us, and capital ones in eu.
APPS = ("a", "ab", "aab", "abc", "aabb", "abA", "aaAB", "AB")
REPLICAS = ("aa", "ab", "aA", "AB", "aab", "abc", "abA", "aAB", "aabb", "abcA", "aabbc")
DATABASES = (("a", "async"), *product(REPLICAS, ("async", "sync", "raft")))
BACKUPS = ("", "a", "A", "cA")
EVERYWHERE = "abcABC"
TELLING = [
    ("abc", "abc", "raft", "A"),
    ("aabb", "ab", "sync", "A"),
    ("aaAB", "ab", "sync", "A"),
    ("abc", "abA", "raft", "a"),
    ("abc", "abc", "raft", "a"),
    ("abc", "abc", "async", "A"),
    ("abc", "abA", "sync", "a"),
    ("abc", "abcA", "raft", ""),
    ("abc", "ab", "raft", "A"),
    ("abc", "a", "async", "A"),
    ("aab", "abc", "raft", "A"),
    ("abA", "abc", "raft", "A"),
    ("AB", "AB", "sync", "a"),
    ("abc", "aabbc", "raft", "A"),
    (EVERYWHERE, EVERYWHERE, "raft", EVERYWHERE),
]
OTHERS = [
    pytest.param(*case, marks=pytest.mark.extra(release_only=True))
    for apps, database, backups in product(APPS, DATABASES, BACKUPS)
    if (case := (apps, *database, backups)) not in TELLING and len(apps + case[1] + backups) <= 7
]


def zones(letters):
    return [f"{'us' if letter.islower() else 'eu'}/{letter.lower()}" for letter in letters]


def shop(apps, replicas, replication, backups):
    return Design(
        Users(),
        AppServers(len(apps), zones=zones(apps)),
        Database(replicas=len(replicas), replication=replication, zones=zones(replicas)),
        *([Backups(len(backups), zones=zones(backups))] if backups else []),
    )


def deserved_failures(apps, replicas, replication, backups):
    """Work out from the brief, without a simulation, which runs a placement must fail."""

    def keeps_up(lost):
        left, votes = [a for a in apps if a != lost], sum(r != lost for r in replicas)
        needed = len(replicas) // 2 + 1 if replication == "raft" else 1
        return len([*filter(str.islower, left)] or left) >= 2 and votes >= needed

    near = sum(map(str.islower, replicas)) if replicas[0].islower() else 0
    awaited = {"async": 1, "sync": len(replicas), "raft": len(replicas) // 2 + 1}[replication]
    passes = {"a normal day": keeps_up("") and not apps.isupper() and near >= awaited}
    for letter in apps + replicas + backups:
        loses_sales = replication == "async" and letter == replicas[0]
        passes[f"zone {zones(letter)[0]}"] = keeps_up(letter) and not loses_sales
    passes["region us"] = not (replicas + backups).islower()
    passes["region eu"] = not (replicas + backups).isupper()
    passes["the deletion"] = bool(backups)
    return {name for name, is_passed in passes.items() if not is_passed}


@pytest.mark.long
@pytest.mark.extra(except_for=["abc-a-async-A"])
@pytest.mark.parametrize(("apps", "replicas", "replication", "backups"), [*TELLING, *OTHERS])
def test_a_placement_fails_exactly_the_disasters_that_it_should(
    apps, replicas, replication, backups
):
    verdict = CHALLENGE.check(shop(apps, replicas, replication, backups))
    expected = deserved_failures(apps, replicas, replication, backups)
    assert {answer.follow_up.name for answer in verdict.failed} == expected, verdict
    is_solved = not expected and len(apps + replicas + backups) <= 7
    assert verdict.ok == CHALLENGE.is_solved == is_solved
    assert str(verdict).startswith("Challenge solved" if is_solved else "Fails on")
    assert "still going on" not in " ".join(str(verdict).split()), "every failure has its reason"
    text = " ".join(str(verdict).split())
    assert ("budget allows" in text) == (len(apps + replicas + backups) > 7)
    assert "wait for a replica" not in text or replicas[0].islower(), "the primary is the reason"


def click(code, *clicks):
    for text in clicks:
        verb, part, zone = text.split()
        drawing = draw({"code": code, "edit": {"verb": verb, "part": part, "zone": zone}})
        code = drawing.get("code", code)
    return drawing


@pytest.mark.long
def test_clicks_on_the_map_solve_the_challenge_and_every_run_can_be_played():
    removals = ("remove db us/a", "remove db us/a", "remove db us/b")
    additions = ("add db us/c", "add app us/c", "add backups eu/a")
    panel = Panel(SketchSession(Workbench(sketch_of(CHALLENGE), CHALLENGE)))
    code = click(sketch_of(CHALLENGE), *removals, *additions)["code"]
    state = panel.board.respond({"run": code})["state"]
    assert state["verdict"][:2] == ("good", "Challenge solved.")
    assert state["map"]["marks"] == {name: True for name, _ in state["follow_ups"]}
    scene = panel.board.respond({"play": "region us"})
    assert scene["crashes"] == [(1_400, "us")]
    assert [harm["label"] for harm in scene["damage"]] == ["Allowed lost tickets"]


def test_the_map_keeps_a_design_valid_and_says_when_it_changes_a_setting():
    start = sketch_of(CHALLENGE)
    alone = click(start, *["remove db us/a"] * 3, "remove db us/b")
    assert "back to async" in alone["notice"]
    assert "at least one replica" in click(alone["code"], "remove db us/b")["error"]
    assert click(start, "add backups eu/a", "remove backups eu/a")["code"] == start
    moved = click(alone["code"], "add db eu/a", "add db us/a")["code"]
    assert Source(moved).draft["db"].zones == ["us/a", "us/b", "eu/a"]


@pytest.mark.parametrize(
    ("parts", "advice"),
    [
        ((AppServers(),), "only about placement"),
        ((AppServers(), Cache(), Database()), "only about placement"),
        ((AppServers(slots=9), Database()), "Remove `slots`"),
        ((AppServers(), Database(lag_ms=0)), "Remove `lag_ms`"),
        ((AppServers(), Database(), Backups(zones="mars/a")), "doesn't have"),
    ],
)
def test_a_design_may_only_place_its_machines(parts, advice):
    design = Design(Users(), *parts)
    with pytest.raises(ScenarioError, match=advice):
        CHALLENGE.check(design)
    assert advice in draw({"code": f"design = {design!r}", "challenge": "disasters"})["problems"][0]


def test_the_challenge_has_no_interview():
    with pytest.raises(ScenarioError, match=r"interview\.draw"):
        interview.design("disasters")


def test_backups_archive_every_shard_of_a_design_of_your_own():
    design = Design(Users(50, writes=1), AppServers(), Database(shards=2), Backups())
    with design.start(engine="sim") as cluster:
        cluster.run(600)
        archive = cluster.state("backups1")["archive"]
        for shard, machine in enumerate(design["db"].machine_ids()):
            assert archive[shard]
            assert [*archive[shard]] == cluster.state(machine)["changes"][: len(archive[shard])]
    with pytest.raises(ScenarioError, match="List it after a Database"):
        Design(Users(), Backups(), AppServers(), Database())
