"""What labs 18 and 24 say about late messages is true of their runs."""

import random

import pytest

from clusterlab import Cluster
from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.course.lab_24_kubernetes.exercises import PRECONDITION
from clusterlab.notebook.playing.network_game import Move
from clusterlab.protocols.sharding import Install, Installed, Moved, Outdated
from clusterlab.protocols.systems import DeletePod
from clusterlab.replay.drawings import Drawings
from clusterlab.views.damage import damage_in
from tests.labs.test_core_story import messages
from tools.labs.reader import Reader


@pytest.fixture(autouse=True)
def _simulate(monkeypatch):
    monkeypatch.setenv(ENGINE_VARIABLE, "sim")


def deliver_all(game, choose=min):
    while game.messages and len(game.moves) < 60:
        game.play(Move("deliver", choose([message.number for message in game.messages])))
    return game


def repeat(attack, game):
    for move in attack.moves:
        game.play(move)
    return game


def blocked_users(lab):
    since_ms = lab.crash.at_ms + 200
    served = {op.client for op in lab.store.history.ok() if op.returned_ms > since_ms}
    return {"pat", "sam", "rob", "ida"} - served


@pytest.mark.long
def test_lab_18_agrees_with_its_runs():
    lab = Reader("18")
    lab.run_through('check_prediction("18/server-crash"')
    lab.says("the crashed server's slots are unavailable", blocked_users(lab) == {"sam", "ida"})
    lab.run_through('check_prediction("18/mover-dies"')
    store = lab.store
    lab.says("Only pat, whose key is in slot 0, is blocked", blocked_users(lab) == {"pat"})
    redirects = {(n, m.server) for n, _, m in messages(store, Moved, since_ms=lab.crash.at_ms)}
    lab.says("keep sending pat to each other", redirects == {("n1", "n4"), ("n4", "n1")})
    lab.says("n1 still has the frozen copy", store.state("n1")["values"][0])
    (slots,) = Drawings(store.trace).latest()["n1"]
    lab.says("draws a frozen copy as an outline", slots["moving"] == [[0, 1]])
    lab.run_through("store.finish")
    counts = {len(store.state(server)["serving"]) for server in store.servers}
    lab.says("three slots, and pat is writing again", counts == {3}, not blocked_users(lab))

    lab.run_through("stale_install()")
    first, puzzles = lab.game, lab.puzzles
    lab.says("Ada's sale disappears", first.state("n2")["values"][0] == (("seat 2", "Bob"),))
    lab.run_through("move_back(")
    second = lab.game
    lab.says("Both servers now serve", *(second.state(n)["serving"] for n in ("n1", "n2")))
    guarded = repeat(first, puzzles.stale_install(lab.IgnoresWhileServing))
    lab.says("That stops your first attack", not guarded.reached)
    numbers = {(data["dst"], m.number) for _, data, m in messages(second, Install)}
    lab.says("2 for the move to n2, and the move back used 3", numbers == {("n2", 2), ("n1", 3)})
    assert not deliver_all(puzzles.stale_install()).reached
    assert not deliver_all(puzzles.move_back(lab.IgnoresWhileServing)).reached

    lab.run_through("class MyServer")
    for attack, puzzle, words, reply in (
        (first, puzzles.stale_install, "a duplicate, as in the first puzzle", Installed),
        (second, puzzles.move_back, "outdated, as in the second puzzle", Outdated),
    ):
        assert [mark.kind for mark in damage_in(attack.trace)] == ["oversold"]
        game = repeat(attack, puzzle(lab.MyServer))
        lab.says(words, any(data["dst"] == "mover-1" for _, data, _ in messages(game, reply)))
        others = (deliver_all(puzzle(lab.MyServer), random.Random(n).choice) for n in range(20))
        lab.says("why your attacks fail", not game.reached, not any(g.reached for g in others))

    lab.run_through('run_experiment("copy-first"')
    run = lab.search.counterexample
    at_n1 = [type(e.data["msg"]).__name__ for e in run.trace.of("deliver", node="n1")]
    lab.says(
        "The copy was made before the write",
        at_n1[:2] == ["Freeze", "Request"],
        {m.values for *_, m in messages(run, Install)} == {()},
    )


def test_lab_24_agrees_with_its_runs():
    lab = Reader("24")
    lab.run_imports()
    lab.skip_to("late_delete()")
    assert not deliver_all(lab.puzzles.late_delete()).reached
    lab.run_through("late_delete()")
    game = lab.game
    saves = (event.data["values"] for event in game.trace.of("save", node="api"))
    uids = [saved["uids"].get("web-2") for saved in saves if "uids" in saved]
    lab.says("UID 3, but it deleted the pod with UID 4", uids == [3, None, 4, None])
    lab.says("create web-2 once more", "web-2" in deliver_all(game).state("api")["uids"])

    lab.run_through("class MyApiServer")
    demo = PRECONDITION.demo(lab.MyApiServer)

    def uids_around_the_late_delete(*crashed):
        cluster = Cluster(demo.nodes, network=demo.network)
        for node in crashed:
            cluster.kill(node)
        cluster.run_until(lambda: any(node == "k2" for node, *_ in messages(cluster, DeletePod)))
        before = cluster.state("api")["uids"].get("web-2")
        cluster.run(450)
        assert cluster.state("api")["rescaled"] == 1
        return before, cluster.state("api")["uids"].get("web-2")

    lab.says("The precondition protects a new pod", uids_around_the_late_delete() == (4, 4))
    lab.says("k2's late request deletes it", uids_around_the_late_delete("k1") == (3, None))
