"""The story of a run that never finishes."""

import re
from dataclasses import replace

import pytest

from clusterlab import (
    Cluster,
    Faults,
    Message,
    Model,
    Network,
    Node,
    Timer,
    Trace,
    eventually,
    explore,
    volatile,
)
from clusterlab.check.global_state import global_state_of
from clusterlab.check.stuck_nodes import stuck_nodes
from clusterlab.classroom.grading.tasks.exercise import ExerciseTask
from clusterlab.exercises import FuzzCheck
from clusterlab.exercises.feedback import Feedback, Grading, failed
from clusterlab.fuzz.base_class import departures_in_stall
from clusterlab.fuzz.diagnosis import diagnose_shrunk
from clusterlab.fuzz.futures import cause_of_stall
from clusterlab.fuzz.fuzzer import fuzz_model, run_seed
from clusterlab.fuzz.shrinker.pipeline import shrink_run
from clusterlab.replay.diagnosing.diagnosis import diagnose_stall
from clusterlab.views.diagnosis_page import save_diagnosis
from clusterlab.views.finding import ViolationDisplay
from tests.replay import stalling, starving
from tests.replay.stalling import AsksOnce, Member, NeverAnnounces, SkipsTheLast, model_for


def failing_run(model):
    return fuzz_model(model, range(30), until_violation=True, check_determinism=False).run


def explained(model):
    run = failing_run(model)
    shrunk = shrink_run(model, run)
    return shrunk, diagnose_shrunk(model, run, shrunk)


def test_a_report_names_the_loss_and_shows_only_steps_that_concern_the_stuck_node(tmp_path):
    shrunk, found = explained(model_for(SkipsTheLast))
    stuck = found.stall.stuck
    (healthy,) = {"m1", "m2"} - {stuck}
    assert f"{stuck}.posts = {{1, 2, 3, 4, 5}}" in found.summary
    for text in (found.body, shrunk.story()):
        assert f"Post(number=6) from seq to {stuck} is lost, and seq never sends it again" in text
        assert "most finish from just before this, and none from here" in " ".join(text.split())
        assert "these 2 steps keep repeating" in text
    assert f"sends Post to {stuck} and others" in " ".join(found.body.split())
    assert healthy not in found.body.partition("gets stuck")[2].partition("\n\n")[0]
    assert found.step().node == stuck
    assert "super().gaps(latest - 1)" in found.body
    assert "loop_from" in save_diagnosis(found, "Stall", tmp_path / "stall.html").read_text("utf-8")


def test_views_of_a_stall_mark_the_last_repetition_of_its_loop(tmp_path):
    shrunk, found = explained(model_for(SkipsTheLast))
    saved = Trace.load(shrunk.save(tmp_path, "stall")[1])
    first = saved[saved.meta["loop_from"]]
    assert first == saved.of("fire")[-1] or first == saved.of("fire")[-2]
    for result in (shrunk, found, saved):
        assert ViolationDisplay.of(result).data()["loop_from"] == first.seq
    report = fuzz_model(model_for(SkipsTheLast), range(30), until_violation=True)
    shown = ViolationDisplay.of(report)
    assert "never sends it again" in str(shown.story)
    assert "loop_from" in shown.data()


def test_a_message_is_called_resent_only_if_its_own_sender_sent_it_before():
    class Hello(Message):
        pass

    class Greeter(Node):
        greetings: int
        is_greeted: bool = volatile(False)

        def on_start(self):
            for _ in range(self.greetings):
                self.send("c", Hello())

        def on_hello(self, src, m):
            self.is_greeted = True

    nodes = [Greeter("a", greetings=1), Greeter("b", greetings=2), Greeter("c", greetings=0)]
    cluster = Cluster(nodes, engine="sim", network=Network(loss=1.0))
    cluster.run(100)
    text = " ".join(diagnose_stall(cluster.trace, nodes, "c isn't greeted", 100, ()).body.split())
    assert text.count("is lost") == 3
    assert re.findall(r"The resent Hello\(\) from (.)", text) == ["b"]


def test_a_stall_in_which_nothing_happens_says_so():
    _, found = explained(model_for(Member, NeverAnnounces))
    assert "Nothing more can happen" in found.body
    assert "in announce:" in found.body
    assert "loop_from" not in found.stall.trace.meta


def test_feedback_tells_two_mistakes_apart_and_shows_no_code():
    check = FuzzCheck("runs", model_for, range(30))
    skips, asks_once = (check(answer, lambda _: None) for answer in (SkipsTheLast, AsksOnce))
    assert skips.stall.pattern != asks_once.stall.pattern
    assert "Post(number=6) from seq to m" in skips.stall.gist
    for result in (skips, asks_once):
        (loss,) = (one for one in result.story.sentences if "futures" in one.text)
        assert result.trace[loss.seq].kind == "drop"
        assert "self." not in str(result.story)


def test_a_class_groups_stalls_by_their_pattern():
    def heading(pattern):
        verdict = failed("Stuck", property="AllDelivered", grading=Grading(stall=pattern))
        return ExerciseTask("15/request-vote", 1).describe(Feedback.from_json(verdict.to_json()))

    assert heading("nothing is sent") == "Violates the property AllDelivered: nothing is sent"


def test_no_moment_is_claimed_beyond_the_limit_on_steps():
    model = model_for(SkipsTheLast)
    run = failing_run(model)
    cause = cause_of_stall(model, run, "AllDelivered", steps_max=run.events)
    assert (cause.turn_ms, cause.futures) == (None, 0)
    assert cause.obstacle.stuck


def test_a_loss_in_a_network_that_is_always_lossy_is_found():
    model = replace(model_for(SkipsTheLast), network=stalling.LOSSY)
    run = failing_run(model)
    turn_ms = cause_of_stall(model, run, "AllDelivered", steps_max=10_000).turn_ms
    assert stalling.Post(6) in [e.data["msg"] for e in run.trace.of("drop") if e.at_ms == turn_ms]


def test_a_loop_from_the_model_checker_gets_the_same_story():
    nodes = [stalling.Lock("lock"), *map(stalling.User, "abc")]
    used = eventually("Used", lambda state: all(n.has_used for n in state.having("has_used")))
    model = Model(nodes, properties=(used,), faults=Faults(links="fifo", failures="none"))
    report = explore(model, progress=False)
    found = report.diagnose()
    assert f"{found.stall.stuck}.has_used = False" in report.explanation
    assert "keep repeating" in str(report.story())
    assert "self.queue.pop()" in found.body
    assert ViolationDisplay.of(report).data()["loop_from"] == report.trace.meta["loop_from"]


def code_by_step(found):
    """Return the listing of each step whose code a report shows, by node and step number."""
    parts = re.split(r"^Step (\d+): ", found.body, flags=re.MULTILINE)[1:]
    pairs = zip(map(int, parts[::2]), parts[1::2], strict=True)
    return {(found.step(number).node, number): code for number, code in pairs}


def nodes_showing(found, text):
    return {node for (node, _), code in code_by_step(found).items() if text in code}


def test_the_loop_and_the_code_have_the_handlers_that_never_touch_the_starving_node():
    _, found = explained(starving.SKIPS_ONE)
    loop = found.body.partition("keep repeating")[2].partition("State at")[0]
    assert found.stall.stuck == "c"
    assert all(text in loop for text in ("Done fires", "receives Token"))
    assert nodes_showing(found, "self.send(self.next_in_ring(), Token())") <= {"a", "b"}
    assert "in next_in_ring:" in found.body
    assert len(str(found).splitlines()) <= 46


def test_a_handler_is_shown_at_the_stuck_node_although_another_node_ran_it_later():
    _, found = explained(starving.FORGETS_TO_ASK)
    assert found.stall.stuck == "mid"
    assert "mid" in nodes_showing(found, "in on_token:")


def test_a_step_that_only_used_up_the_luck_of_a_run_is_not_called_its_turn():
    for seed in range(4):
        run = run_seed(starving.UNLUCKY, seed=seed)
        if run.violations:
            break
    cause = cause_of_stall(starving.UNLUCKY, run, "Wins", steps_max=100_000)
    assert cause.turn_ms is None
    assert cause.obstacle.fields == ("has_won",)


def test_a_subclass_is_followed_back_to_the_write_that_decides():
    nodes = starving.StaysBusy.group(3, election_timeout_ms=(150, 300))
    cluster = Cluster(nodes, engine="sim")
    cluster.run(1000)
    found = diagnose_stall(cluster.trace, nodes, "", 1000, [], evidence=departures_in_stall)
    assert found.body.startswith(f"Step {found.step().number} differs from the base class. In ")
    assert "no suspect" not in found.body
    assert "last change to is_busy" in found.body
    assert nodes_showing(found, "self.is_busy = True") == {found.step().node}


def test_a_property_iterates_over_the_running_nodes_in_a_fixed_order():
    names = list("abcdefghij")
    up = global_state_of({name: Node(name) for name in reversed(names)}).up
    assert up == set(names)
    assert list(up) == list(up | {"a"}) == list(up & set(names)) == list(up.union("a")) == names
    assert list(up - {"a"}) == list(up ^ {"a"}) == list(up.difference("a")) == names[1:]


class Worker(Node):
    is_done: bool = volatile(False)


@pytest.mark.parametrize(
    ("predicate", "stuck"),
    [
        (lambda state: all(node.is_done for node in state.nodes), ("b", "c")),
        (lambda state: state["a"].is_done and state["c"].is_done, ("c",)),
        (lambda state: state["b"].is_done or state["c"].is_done, ()),
        (lambda state: sum(node.is_done for node in reversed(state.nodes)) == 3, ("b", "c")),
        (lambda state: sum(node.is_done for node in reversed(state.nodes)) == 4, ()),
    ],
)
def test_the_stuck_nodes_follow_from_what_the_property_reads(predicate, stuck):
    nodes = {name: Worker(name) for name in "abc"}
    vars(nodes["a"])["is_done"] = True
    assert stuck_nodes(eventually("Done", predicate), nodes, "abc") == stuck


class Bid(Message):
    score: int


class Tick(Timer):
    pass


class Bidder(Node):
    """Leads unless another bid is higher, so a tie gives two leaders."""

    score: int
    bids: dict = volatile({})
    leads: bool = volatile(False)

    def on_start(self):
        self.broadcast(Bid(self.score), [name for name in "abc" if name != self.id])

    def on_bid(self, src, m):
        self.bids[src] = m.score
        self.leads = len(self.bids) == 2 and self.score >= max(self.bids.values())


class TickingBidder(Bidder):
    def on_start(self):
        super().on_start()
        self.on_tick(Tick())

    def on_tick(self, t):
        self.set_timer(t, 100)


@pytest.mark.parametrize("cls", [Bidder, TickingBidder])
@pytest.mark.parametrize("reason", [False, "a isn't the only leader"])
def test_a_count_that_overshoots_is_blamed_on_its_step_and_not_on_a_stuck_node(cls, reason):
    one = eventually("One", lambda s: sum(n.leads for n in s.nodes) == 1 or reason, within_ms=600)
    nodes = [cls("a", score=5), cls("b", score=5), cls("c", score=1)]
    faults = Faults(links="reliable", failures="none", fault_phase_ms=100)
    model = Model(nodes, properties=one, faults=faults)
    loops = [explore(model).diagnose()] if cls is TickingBidder else []
    for found in (explained(model)[1], *loops):
        assert "stuck" not in found.body
        story = " ".join(found.body.split())
        assert "leads from False to True and sends nothing. The property held before" in story
        assert "leads" in found.step().changed
