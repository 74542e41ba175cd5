"""Lab 35's drills agree with calculations by hand, and its card ignores other faults."""

import pytest

from clusterlab import Isolate, Kill, watch_traffic
from clusterlab.core.errors import ScenarioError
from clusterlab.course.lab_35_disaster_recovery import drills, puzzles
from clusterlab.course.lab_35_disaster_recovery.questions import power_cut
from clusterlab.design import AppServers, Database, Design, Users
from clusterlab.views.traffic.samples import Sample
from tests.labs.test_traffic import SEEDS, own_progress  # noqa: F401 - a fixture

US_FIRST, EU_FIRST = ["us", "eu"], ["eu", "us"]


@pytest.mark.long
def test_the_animation_has_the_capacity_that_the_drills_assume():
    zones = ["us/a", "us/b"]
    database = Database(replicas=3, replication="raft", zones=["us/a"])
    run = watch_traffic(drills.with_load(Design(Users(), AppServers(2, zones=zones), database)))
    run.run(2_000)
    assert Sample.total(run.recent(1_000)).share() == 1
    run.inject(Kill("us/b"))
    run.run(4_000)
    assert Sample.total(run.recent(2_000)).share() == pytest.approx(25 / 40, abs=0.05)


def animation():
    """The lab's first animation, with more app servers."""
    shop = Design(
        Users(requests_per_s=55, writes=1),
        AppServers(6, slots=1, service_ms=10, queue_max=5),
        Database(replicas=5, replication="raft", zones=[f"us/{zone}" for zone in "aaabb"]),
        zones=["us/a", "us/b"],
    )
    return watch_traffic(shop, outage=(Kill("us/a"), 6000))


@pytest.mark.extra(except_for=["faults3-None"])
@pytest.mark.parametrize(
    ("faults", "shown"),
    [
        ([Kill("us/a")], "none"),
        ([], None),
        ([Kill("us/b")], None),
        ([Kill("us/a"), Kill("app")], None),
        ([Kill("us/a"), Isolate("db")], None),
    ],
)
def test_the_card_waits_for_the_power_cut_alone(faults, shown):
    run = animation()
    for fault in faults:
        run.inject(fault)
    run.run(4_000)
    assert power_cut(run) == shown


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize(
    ("plan", "round_trips", "lost", "timeout_s"),
    [
        (("async", ["us"], ["us"]), (0, 1), 0, 4),
        (("async", US_FIRST, US_FIRST), (0, 1), 500 / 100 + 500 / 180, 1),
        (("sync", US_FIRST, US_FIRST), (1, 2), 0, 1),
        (("async", US_FIRST, EU_FIRST), (0, 0), 500 / 100, 1),
        (("sync", US_FIRST, EU_FIRST), (1, 1), 0, 1),
    ],
)
def test_a_plans_results_follow_from_its_distances_and_lag(
    plan, round_trips, lost, timeout_s, seed
):
    us, eu, tickets, rpo, rto, *_ = drills.region_drill({"p": plan}, seed=seed).column("p")
    assert [us, eu] == pytest.approx([80 * trips for trips in round_trips], abs=3)
    assert (tickets, rpo) == pytest.approx((lost, 0.5 * bool(lost)), rel=0.25)
    assert timeout_s < rto < timeout_s + 0.8


@pytest.mark.parametrize("replication", ["async", "sync"])
def test_each_region_fails_and_only_a_synchronous_primary_pauses_for_its_standby(replication):
    table = drills.region_drill({"p": (replication, EU_FIRST, EU_FIRST)})
    result = {name: row["p"] for name, row in table.rows.items()}
    assert result["us fails, tickets lost"] == 0
    assert bool(result["eu fails, tickets lost"]) == (replication == "async")
    assert (result["us fails, RTO: pause in eu (s)"] == 0.1) == (replication == "async")


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_only_a_switchover_fails_back_without_a_loss(seed):
    table = drills.failback_drill(seed=seed)
    assert table.column("primary") == ["us", "us"]
    assert table.column("lost in the failback") == pytest.approx([500 / 180, 0], rel=0.3)


@pytest.mark.parametrize("plan", [("sync",), ("sync", "us", "eu"), ("sync", [], ["asia"])])
def test_an_invalid_plan_gets_an_example(plan):
    with pytest.raises(ScenarioError, match=r"\['us', 'eu'\]"):
        drills.region_drill({"mine": plan})


@pytest.mark.parametrize("records", [0, 1, 2])
def test_the_puzzle_is_lost_by_failing_over_too_early_or_too_late(records):
    game = puzzles.outrun_the_deletion()
    for _ in range(records):
        game.deliver("n1", "n2")
    game.fire("m", "LeaderSilent")
    for link in (("m", "n2"), ("n2", "m"), ("m", "n2")):
        game.deliver(*link)
    assert game.reached == (records == 1)
