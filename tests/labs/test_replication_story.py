"""The text of labs 10 and 11 is true of their runs, and their puzzles can't be won by accident."""

from itertools import combinations
from random import Random

import pytest

from clusterlab import Get, History, Put, run_experiment
from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.course.lab_10_replication.puzzles import vanishing_edit
from clusterlab.course.lab_11_quorums.puzzles import backward_reads
from clusterlab.histories.durability import lost_writes
from clusterlab.protocols.dynamo.coordinator import ReadRepair
from clusterlab.protocols.replication import ReadReplicas, WithToken
from clusterlab.replay.drawings import Drawings
from clusterlab.views.finding import ViolationDisplay
from clusterlab.workspace import progress
from tests.labs.test_core_story import damage_of
from tools.labs.reader import Reader
from tools.labs.solution_steps import clicks_of, solution_of


def reads(run):
    return [op.value for op in History.of(run.trace).ok() if isinstance(op.call, Get)]


def price(run, node):
    return run.state(node)["versions"]["jazz"][0].value


def lab_10(lab):
    lab.run_through("watch(site")
    lab.site.run(2000)
    lab.says("get each edit before Ann can refresh", reads(lab.site), not damage_of(lab.site))
    printed = lab.run_through("pages_seen(site)").printed
    lab.says("until a red counter appears", damage_of(lab.site) == {"stale"})
    lab.says("you have violated both", "Saved version 5, then saw: 5 5 4 5" in printed)
    dots = lab.page_refreshes(1000).dots
    pages = [page for _, page in sorted([*dots["New page"], *dots["Old page"]])]
    lab.says("Every third read goes to the replica", pages[:9] == [2, 2, 1] * 3)
    stale = [bool(lab.page_refreshes(lag_ms).dots["Old page"]) for lag_ms in (200, 300)]
    lab.says("A lag of 200 ms goes unnoticed", stale == [False, True])
    lab.run_through("vanishing_edit()")
    applied = [lab.game.state(node)["committed"] for node in lab.SERVERS]
    lab.says("a read can still go to the slower one", applied == [3, 3, 2], lab.game.reached)
    lab.run_through("token=your_answer")
    lab.says("Ann's token is 3", lab.game.state("ann")["token"] == 3)
    lab.says("the new page both times", reads(lab.game) == ["new", "new"])
    lab.says("her change every time", not lab.page_refreshes(1500, token=True).dots["Old page"])
    printed = lab.run_through("lag_ms=1000").printed
    lab.says("Ann's token is 4", printed == "Ann's token: 4\nAnn reads: None\n")
    log = lab.cluster.state(lab.cluster.leader())["log"]
    lab.says("two records, both no-ops", [record.operation for record in log] == [None, None])
    lab.says("The missing records are lost", len(lost_writes(lab.cluster)) == 3)
    lab.run_through('Kill("n3")')
    *others, slowest = sorted(op.latency_ms for op in lab.sync_store.history.ok())
    lab.says("one more machine whose failure can block it", slowest > 3 * max(others))
    lab.skip_to("MIN_IN_SYNC =")
    lab.run_through("MIN_IN_SYNC =")
    lab.says("With a minimum of 2 in-sync replicas", lab.in_sync.ok)


def survives(lab, pair):
    lab.run(lab.source_with("watch(shop)"))
    for node in pair:
        lab.shop.kill(node)
    before = len(lab.shop.history.ok())
    lab.shop.run(1500)
    return len(lab.shop.history.ok()) > before + len(lab.CONCERTS)


def lab_11(lab):
    printed = lab.run_through("watch(shop)").printed
    lab.says("its preference list is n3, n4 and n5", "jazz ('n3', 'n4', 'n5')" in printed)
    lab.run_through("shop.ensure")
    lab.says(
        "timed out after 200 ms", any(200 < op.latency_ms < 350 for op in lab.shop.history.ok())
    )
    safe = [" and ".join(pair) for pair in combinations(lab.shop.servers, 2) if survives(lab, pair)]
    lab.says("You can kill {}, {}, or {}.".format(*safe), len(safe) == 3)
    small, large = (dict(lab.stale_reads(size, size).lines["Stale reads"]) for size in (1, 2))
    lab.says("about a quarter of the reads are stale", 15 < small[0] < 35)
    lab.says("no read is stale", not any(large.values()))
    lab.skip_to("backward_reads()")
    lab.run_through("History.of")
    lab.says("afterward returned 40", reads(lab.game) == [50, 40], not lab.show.call_args[0][0].ok)
    lab.run_through("read_repair=server")
    lab.says("This time, Bob reads 50", reads(lab.game) == [50, 50], price(lab.game, "n2") == 50)
    clock, counter = lab.run_through("prices.skew").printed.splitlines()
    lab.says("With a clock, east reads 50", clock == "With a clock, east reads 50")
    lab.says("whatever the clocks say", counter == "With a counter, east reads 60")
    lab.run(lab.source_with("prices.skew").replace('"counter"', '"clock"'))
    lab.says("every replica keeps it", *(price(lab.prices, n) == 50 for n in lab.prices.servers))
    lab.run_through("seats.history")
    sales = [op for op in lab.seats.history.ok() if isinstance(op.call, Put)]
    lab.says("The run is linearizable", lab.show.call_args[0][0].ok)
    lab.says("both offices have sold seat 7", reads(lab.seats) == [None, None], len(sales) == 2)
    lab.skip_to("watch(canteen)")
    printed = lab.run_through("canteen.partition").printed
    lab.says("counted toward the write quorum", "'fish') was acknowledged" in printed)
    lab.says("which never received the write", reads(lab.canteen) == ["soup"])
    rows = Drawings(lab.canteen.trace).latest()
    lab.says('holds "fish" as a hint', *("fish" in str(rows[node]) for node in ("n4", "n5")))
    table = lab.run(lab.source_with("DIFFERING_KEYS").replace("= 3", "= 1000")).value
    full, trees = (row["versions sent"] for row in table.rows.values())
    lab.says("the hashes save almost nothing", 0.9 * full < trees <= full)
    lab.says("her write overwrites his item", lab.shared_cart().dots["Lost"])
    lab.says("keeps both versions", not lab.shared_cart(siblings=True).dots["Lost"])


@pytest.mark.long
@pytest.mark.parametrize("story", [lab_10, lab_11])
def test_every_explanation_agrees_with_its_run(story, monkeypatch, tmp_path):
    monkeypatch.setenv(ENGINE_VARIABLE, "sim")
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    lab = Reader(story.__name__[-2:])
    story(lab)
    assert lab.unchecked() == []


def wins(game, choose):
    game.reset()
    while game.messages:
        game.request("deliver", choose(game.messages).number)
    return game.reached


@pytest.mark.long
@pytest.mark.parametrize("puzzle", [vanishing_edit, backward_reads])
def test_a_puzzle_is_not_won_in_order_and_rarely_at_random(puzzle):
    game = puzzle()
    assert not wins(game, min)
    assert not wins(game, max)
    assert sum(wins(game, Random(seed).choice) for seed in range(30)) <= 2


def test_a_repeated_attack_runs_the_classes_that_it_is_given():
    class AlwaysFresh(ReadReplicas):
        def is_fresh(self, position):
            return True

    class KeepsNoToken(WithToken):
        def update_token(self, position):
            pass

    class RepairsNothing(ReadRepair):
        def stale_replicas(self, newest, replies):
            return []

        def may_finish_read(self, replicas):
            return True

    for lab, first, game in [
        ("10", "vanishing_edit()", vanishing_edit(token=True, server=AlwaysFresh)),
        ("10", "vanishing_edit()", vanishing_edit(token=KeepsNoToken)),
        ("11", "backward_reads()", backward_reads(read_repair=RepairsNothing)),
    ]:
        cells = Reader(lab).cells
        index = next(i for i, cell in enumerate(cells) if first in "".join(cell["source"]))
        for step in solution_of(cells, index):
            for click in clicks_of(step, game.position):
                game.request(*click)
        assert game.reached


@pytest.mark.long
def test_a_linearizability_counterexample_lists_what_each_client_got():
    search = run_experiment("quorum-not-linearizable", engine="check", quiet=True)
    shown = ViolationDisplay.of(search.counterexample)
    assert [row["result"] for row in shown.state.values()] == ["no answer", "1", "None"]
    assert shown.story.end.startswith("As a result, the history is not linearizable at 'x'")
