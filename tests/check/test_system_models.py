"""Every search keeps the links, failures and timing that a model declares."""

from dataclasses import replace
from itertools import pairwise, product
from random import Random

import pytest

from clusterlab import (
    Bounds,
    Deliver,
    Faults,
    Kill,
    Message,
    Model,
    Network,
    Node,
    Pause,
    Restart,
    ScenarioError,
    Timer,
    always,
    check_exercise,
    deep_search,
    explore,
    fuzz_model,
    volatile,
)
from clusterlab.check.model.weakening import weakenings
from clusterlab.check.search.zones import NO_EVENTS, between
from clusterlab.core.faults import DropMessage, Fault, HoldMessage, Link, LinkFault, MessageFault
from clusterlab.exercises import (
    Crash,
    Exercise,
    ModelCheck,
    UnitTest,
    has,
    in_every_case,
    in_every_order,
    same,
)
from clusterlab.fuzz.fuzzer import run_seed
from clusterlab.fuzz.model_checking import check_models
from clusterlab.fuzz.shrinker.pipeline import shrink_run
from clusterlab.notebook.playing.rehearsal import Rehearsal, Scene, Step
from clusterlab.replay.story import explain_run

BOUND_MS = 10
SYNCHRONOUS = Faults(links="reliable", failures="none", delay_max_ms=BOUND_MS, fault_phase_ms=300)
LOSSY_FIFO = Faults(links="lossy-fifo", failures="none", fault_phase_ms=300)


class Numbered(Message):
    number: int


class NextNumber(Timer):
    pass


class Streamer(Node):
    """Sends 1, 2, 3, ... to its peers."""

    peers: tuple[str, ...]
    count: int = 100
    sent: int = volatile(0)
    received: tuple[int, ...] = volatile(())

    def on_start(self):
        self.set_timer(NextNumber(), 3)

    def on_next_number(self, t):
        self.sent += 1
        self.broadcast(Numbered(self.sent), self.peers)
        if self.sent < self.count:
            self.set_timer(NextNumber(), 3)

    def on_numbered(self, src, m):
        self.received += (m.number,)


def stream(faults, count=100, **options):
    nodes = [Streamer("a", peers=("b", "c"), count=count)]
    nodes += [Streamer(name, peers=(), count=1) for name in "bc"]
    return Model(nodes, faults=replace(faults, fault_phase_ms=300), **options)


IN_ORDER = always("InOrder", lambda s: all(x < y for x, y in pairwise(s["b"].received)))


@pytest.mark.parametrize(
    ("faults", "phrase"),
    [
        (Faults(), "fair-loss links, crash-recovery, asynchronous"),
        (Faults(links="reliable", failures="none"), "reliable links, no crashes, asynchronous"),
        (Faults(links="reliable"), "reliable links, crash-recovery, asynchronous"),
        (
            Faults(links="reliable", failures="crash-stop", crashable=1),
            "reliable links, crash-stop (1 server), asynchronous",
        ),
        (
            Faults(links="fifo", crashable=["n1"], delay_max_ms=20),
            "FIFO links, crash-recovery (n1), synchronous (delays up to 20 ms)",
        ),
        (Faults(clock_ratio=1), "fair-loss links, crash-recovery, asynchronous, equal clock rates"),
        (
            Faults(restarts="lose", clock_ratio=1.5, without=(Pause,)),
            (
                "fair-loss links, crash-recovery with disk loss, asynchronous, clock rates within "
                "a factor of 1.5, no Pause faults"
            ),
        ),
    ],
)
def test_faults_state_their_assumptions(faults, phrase):
    assert faults.assumptions() == phrase


@pytest.mark.parametrize(
    ("faults", "bounds", "phrase"),
    [
        (Faults(), Bounds(), "fair-loss links, no crashes"),
        (Faults(), Bounds(network="fifo", losses=1), "FIFO links with losses, no crashes"),
        (Faults(), Bounds(crashes=1), "fair-loss links, crash-recovery (up to 1 crash)"),
        (
            Faults(links="fifo", failures="crash-stop", crashable=1),
            Bounds(crashes=1),
            "FIFO links, crash-stop (1 server)",
        ),
    ],
)
def test_explore_assumes_only_what_its_bounds_let_it_try(faults, bounds, phrase):
    report = explore(Model([Node("a"), Node("b")], faults=faults, bounds=bounds))
    assert str(report).splitlines()[0].endswith(f" Assumptions: {phrase}, asynchronous.")
    assert bool(report.not_covered) == (faults == Faults())


@pytest.mark.parametrize(
    "settings",
    [
        {"failures": "none", "crashable": 1},
        {"failures": "none", "restarts": "lose"},
        {"failures": "none", "tolerated_failures": 1},
        {"failures": "crash-stop", "restarts": "either"},
        {"failures": "crash-stop", "corrupted_disks": 1},
        {"crashable": 0, "down_max": 1},
    ],
)
def test_a_contradiction_names_both_settings(settings):
    with pytest.raises(ScenarioError, match="{}=.* contradicts {}=".format(*settings)):
        Faults(**settings)


@pytest.mark.parametrize(
    ("settings", "advice"),
    [
        ({"without": (Restart,), "crashable": 1}, "failures='crash-stop'"),
        ({"restarts": "never"}, "failures='crash-stop'"),
        ({"without": (Kill,)}, "failures='none'"),
        ({"without": (Fault,)}, "failures='none'"),
        ({"down_max": 0}, "failures='none'"),
        ({"without": (LinkFault, DropMessage)}, "links='reliable'"),
        ({"without": (LinkFault, MessageFault)}, "links='fifo'"),
        ({"without": (Link, HoldMessage)}, "links='lossy-fifo'"),
        ({"without": (Link, HoldMessage), "links": "reliable"}, "links='fifo'"),
        ({"restarts": "either", "lost_disks": 0}, "Remove `lost_disks` and `restarts`"),
    ],
)
def test_a_second_spelling_of_a_system_model_is_refused_with_the_first(settings, advice):
    with pytest.raises(ScenarioError, match=advice):
        Faults(**settings)


@pytest.mark.parametrize("nobody", [0, ()])
def test_a_model_in_which_no_node_may_crash_has_no_failures(nobody):
    assert Faults(crashable=nobody) == Faults(failures="none")


@pytest.mark.parametrize(
    ("faults", "options", "words"),
    [
        (Faults(links="fifo"), {"bounds": Bounds(network="multiset")}, "multiset.*FIFO"),
        (Faults(links="fifo"), {"network": Network(reorder=0.1)}, "reorder.*fifo"),
        (
            Faults(links="reliable", failures="none"),
            {"network": Network(loss=0.1)},
            "loss.*reliable",
        ),
        (SYNCHRONOUS, {"network": Network()}, "delay_ms.*delay_max_ms"),
        (SYNCHRONOUS, {"bounds": Bounds(ticks=2)}, "ticks.*delay_max_ms"),
        (replace(SYNCHRONOUS, clock_ratio=1.1), {}, "delay_max_ms.*clock_ratio"),
    ],
)
def test_a_search_that_cannot_keep_an_assumption_is_refused(faults, options, words):
    with pytest.raises(ScenarioError, match=words):
        explore(stream(faults, count=1, **options))


def traces(model):
    return [run_seed(model, seed=seed).trace for seed in range(-8, 12)]


@pytest.mark.long
@pytest.mark.parametrize("failures", ["none", "crash-stop", "crash-recovery"])
def test_reliable_links_lose_only_messages_to_or_from_crashed_nodes(failures):
    events = [
        e for trace in traces(stream(Faults(links="reliable", failures=failures))) for e in trace
    ]
    kinds = {event.kind for event in events}
    assert ("kill" in kinds) == (failures != "none")
    assert ("restart" in kinds) == (failures == "crash-recovery")
    assert "duplicate" not in kinds
    cause = None
    for event in events:
        if event.kind != "drop":
            cause = event.kind, event.node
        elif event.data["why"] != "dead":
            assert cause == ("kill", event.data["src"])


@pytest.mark.long
@pytest.mark.parametrize(
    ("faults", "bounds", "is_ordered"),
    [
        (Faults(links="reliable", failures="none"), Bounds(), False),
        (Faults(links="reliable", failures="none"), Bounds(network="fifo"), True),
        (Faults(links="fifo", failures="crash-stop"), Bounds(), True),
        (SYNCHRONOUS, Bounds(), False),
        (replace(SYNCHRONOUS, links="fifo"), Bounds(), True),
    ],
)
def test_only_fifo_links_keep_the_order(faults, bounds, is_ordered):
    model = stream(faults, bounds=bounds, properties=IN_ORDER)
    assert all(run_seed(model, seed=seed).ok for seed in range(-8, 12)) == is_ordered
    report = explore(stream(faults, count=2, bounds=bounds, properties=IN_ORDER))
    assert report.ok == is_ordered
    assert "losses" not in str(report)


@pytest.mark.parametrize("links", ["fair-loss", "reliable", "fifo"])
def test_the_fuzzer_keeps_the_bound_on_delay(links):
    delays = []
    for trace in traces(stream(Faults(links=links, delay_max_ms=BOUND_MS))):
        assert not trace.of("pause", "skew")
        delays += [event.at_ms - trace[event.cause].at_ms for event in trace.of("deliver")]
    assert 0.9 * BOUND_MS < max(delays) <= BOUND_MS


@pytest.mark.parametrize(
    "faults", [Faults(links="fifo", failures="none"), replace(SYNCHRONOUS, links="fifo")]
)
def test_a_shrunk_run_keeps_the_order(faults):
    model = stream(faults, properties=always("NoThree", lambda s: 3 not in s["b"].received))
    trace = shrink_run(model, run_seed(model, seed=0)).trace
    assert [e.data["msg"].number for e in trace.of("deliver") if e.node == "b"] == [1, 2, 3]


def test_a_story_names_the_message_that_was_overtaken():
    model = stream(
        Faults(links="reliable", failures="none"), properties=IN_ORDER, network=Network(reorder=0.5)
    )
    story = explain_run(run_seed(model, seed=0, schedule=[]).trace)
    assert ", ahead of the earlier Numbered(number=" in story.sentences[-1].text


def is_sorted(numbers):
    return list(numbers) == sorted(numbers)


def test_lossy_fifo_links_lose_and_duplicate_messages_in_order():
    streams = [
        [e.data["msg"].number for e in trace.of("deliver") if e.node == "b"]
        for trace in traces(stream(LOSSY_FIFO))
    ]
    assert all(map(is_sorted, streams))
    assert {0, 1, 2} <= {second - first for one in streams for first, second in pairwise(one)}


@pytest.mark.parametrize("received", [(2,), (1, 1), (2, 1)])
def test_automatic_bounds_keep_lossy_fifo_links(received):
    never = always("Never", lambda state: state["b"].received != received)
    model = Model([Streamer("a", peers=("b",), count=2), Streamer("b", peers=(), count=0)])
    checks = check_models([replace(model, properties=never, faults=LOSSY_FIFO)], 5_000)
    assert (checks.counterexample is not None) == is_sorted(received)


def test_a_shrunk_run_shows_what_a_lossy_fifo_link_lost():
    model = stream(LOSSY_FIFO, properties=always("NoThree", lambda s: 3 not in s["b"].received))
    trace = shrink_run(model, run_seed(model, seed=0), search_s=0).trace
    ends = [(e.kind, e.data["msg"].number) for e in trace.of("deliver", "drop") if e.node == "b"]
    assert ends == [("drop", 1), ("drop", 2), ("deliver", 3)]


def test_a_duplicate_in_a_puzzle_keeps_its_place_on_a_lossy_fifo_link():
    never = always("Never", lambda state: True)
    run = Rehearsal(Scene(lambda _: stream(LOSSY_FIFO), never, ("a", "b", "c"), 0, {}), Streamer)
    run.follow([Step("fire", "a", None, "NextNumber")] * 2)
    run.follow(Step(action, "b", "a", "Numbered") for action in ("duplicate", *["deliver"] * 3))
    assert run.world.node("b").received == (1, 1, 2)


def test_lossy_fifo_links_are_weakened_to_fair_loss_links():
    [weaker] = weakenings(stream(LOSSY_FIFO))[0]
    assert (weaker.assumption, weaker.model.faults.links) == ("lossy FIFO links", "fair-loss")


@pytest.mark.parametrize("search", [deep_search, fuzz_model])
def test_a_search_that_would_ignore_fifo_bounds_is_refused(search):
    with pytest.raises(ScenarioError, match=r"write Faults\(links='lossy-fifo'\)"):
        search(stream(Faults(), bounds=Bounds(network="fifo", losses=1)))


class StreamerAnswer(Streamer):
    def on_numbered(self, src, m):
        self.received = (*self.received, m.number)


@pytest.mark.long
@pytest.mark.parametrize("links", ["fair-loss", "reliable"])
def test_a_unit_test_sends_duplicates_only_on_fair_loss_links(links):
    test = UnitTest(
        "a number is kept",
        lambda answer: answer("b", peers=()),
        events=(Deliver("a", Numbered(7)),),
        assertions=(has(received=(7,)),),
    )
    check = ModelCheck(
        "one node",
        lambda answer: Model([answer("b", peers=(), count=1)], faults=Faults(links=links)),
    )
    exercise = Exercise(
        name="60/stream",
        base=Streamer,
        methods=("on_numbered",),
        source="a lecture",
        tests=(test,),
        checks=(check,),
    )
    feedback = check_exercise(exercise, StreamerAnswer)
    assert feedback.ok == (links == "reliable")
    assert feedback.ok or "idempotent" in str(feedback)


@pytest.mark.long
@pytest.mark.parametrize(
    ("faults", "count"),
    [
        (Faults(), 12),
        (Faults(failures="crash-stop"), 6),
        (Faults(links="reliable"), 10),
        (Faults(links="fifo", failures="none"), 3),
        (LOSSY_FIFO, 5),
    ],
)
def test_generated_tests_keep_the_links_and_failures(faults, count):
    events = [Deliver("a", Numbered(1)), Deliver("a", Numbered(2)), Crash()]
    orders = in_every_case(
        "numbers are kept",
        lambda answer: answer("b", peers=()),
        lambda: in_every_order(events, 2, same("received")),
    )
    check = ModelCheck(
        "one node", lambda answer: Model([answer("b", peers=(), count=1)], faults=faults)
    )
    exercise = Exercise(
        name="60/orders",
        base=Streamer,
        methods=("on_numbered",),
        source="a lecture",
        tests=(),
        checks=(orders, check),
    )
    assert f"{count} unit tests: numbers are kept" in str(check_exercise(exercise, StreamerAnswer))


def test_a_counterexample_points_out_a_timer_that_overtakes_a_message():
    class ReplyOverdue(Timer):
        pass

    class Hasty(Node):
        gave_up: bool = volatile(False)

        def on_start(self):
            self.send(self.id, Numbered(1))
            self.set_timer(ReplyOverdue(), 300)

        def on_numbered(self, src, m):
            self.cancel_timer(ReplyOverdue())

        def on_reply_overdue(self, t):
            self.gave_up = True

    waits = always("Waits", lambda state: not state["a"].gave_up)
    report = explore(Model([Hasty("a")], properties=waits, faults=Faults(links="reliable")))
    assert "ReplyOverdue fires at a while a message is still in flight" in str(report)


def test_a_guessed_setting_leads_to_the_real_one():
    with pytest.raises(TypeError, match=r"Faults got .* 'fifo'.* Faults\(links='fifo'"):
        Faults(fifo=True)
    with pytest.raises(ScenarioError, match="reordering, use links='reliable', links='fifo'"):
        Faults(without=("reorder",))


@pytest.mark.parametrize(
    ("faults", "taken"),
    [
        (Faults(), ["fire", "duplicate", "drop", "kill", "restart"]),
        (Faults(links="reliable", failures="crash-stop"), ["fire", "kill"]),
        (Faults(links="fifo", failures="none"), ["fire"]),
        (Faults(links="fifo", crashable=["a"]), ["fire"]),
        (Faults(links="fifo", crashable=1), ["fire", "kill", "restart"]),
    ],
)
def test_a_puzzle_has_only_the_models_faults(faults, taken):
    scene = Scene(lambda _: stream(faults), IN_ORDER, ("a", "b", "c"), 0, {}, [])
    run = Rehearsal(scene, Streamer)
    run.take(run.step_for(run.offered(timers=True)[0]))
    for action in ("duplicate", "drop"):
        run.take(run.step_for(run.offered(timers=False)[0], action))
    run.follow([Step("kill", "b"), Step("restart", "b")])
    assert [step.action for step in run.steps] == taken
    assert faults.crashable != 1 or not run.allows("kill", "c")


class Hop(Message):
    left: int


class HopsOverdue(Timer):
    pass


class Hopper(Node):
    """Passes a message back and forth. The node with a timeout expects it back in time."""

    peer: str
    hops: int = 0
    timeout_ms: float = 0
    is_late: bool = volatile(False)

    def on_start(self):
        if self.hops:
            self.set_timer(HopsOverdue(), self.timeout_ms)
            self.send(self.peer, Hop(self.hops - 1))

    def on_hop(self, src, m):
        if m.left:
            self.send(src, Hop(m.left - 1))
        else:
            self.cancel_timer(HopsOverdue())

    def on_hops_overdue(self, t):
        self.is_late = True


@pytest.mark.parametrize("hops", [2, 4])
@pytest.mark.parametrize("spare_ms", [-0.5, 0, 0.5])
def test_a_timeout_must_cover_every_hop(hops, spare_ms):
    first = Hopper("a", peer="b", hops=hops, timeout_ms=hops * BOUND_MS + spare_ms)
    in_time = always("InTime", lambda s: not s["a"].is_late)
    model = Model([first, Hopper("b", peer="a")], properties=in_time, faults=SYNCHRONOUS)
    report = explore(model)
    assert report.ok == (spare_ms >= 0)
    assert explore(replace(model, bounds=Bounds(after=report.path))).verdict == report.verdict
    assert not explore(replace(model, faults=Faults(links="reliable", failures="none"))).ok


@pytest.mark.parametrize("seed", range(20))
def test_zones_allow_exactly_the_orders_that_some_delays_produce(seed):
    """Five events, each caused by the start or by an earlier event, with every integer delay."""
    random, events = Random(seed), range(5)
    causes = [random.choice((None, None, *range(event))) for event in events]
    windows = [sorted(random.choices(range(4), k=2)) for _ in events]

    def caused_by(cause):
        return [event for event in events if causes[event] == cause]

    def zone_orders(zone, order):
        if not zone.events:
            yield order
        for event in filter(zone.can_be_next, zone.events):
            added = [(new, between(*windows[new])) for new in caused_by(event)]
            yield from zone_orders(zone.after(event, (), added), (*order, event))

    def timed_orders(delays, due, order):
        if not due:
            yield order
        for event in [event for event in due if due[event] == min(due.values())]:
            rest = {other: at for other, at in due.items() if other != event}
            rest |= {new: due[event] + delays[new] for new in caused_by(event)}
            yield from timed_orders(delays, rest, (*order, event))

    expected = {
        order
        for delays in product(*(range(low, high + 1) for low, high in windows))
        for order in timed_orders(delays, {event: delays[event] for event in caused_by(None)}, ())
    }
    start = NO_EVENTS.after(None, (), [(e, between(*windows[e])) for e in caused_by(None)])
    assert set(zone_orders(start, ())) == expected


class Flooded(Message):
    values: frozenset[str]


class RoundOver(Timer):
    pass


class Flooder(Node):
    """Consensus by flooding, which needs one round more than there are crashes."""

    peers: tuple[str, ...]
    rounds: int
    round: int = volatile(0)
    known: frozenset[str] = volatile(frozenset())
    decision: str | None = volatile(None)

    def on_start(self):
        self.known = frozenset({self.id})
        self.set_timer(RoundOver(), BOUND_MS)

    def on_round_over(self, t):
        if self.round == self.rounds:
            self.decision = min(self.known)
            return
        self.round += 1
        self.broadcast(Flooded(self.known), self.peers)
        self.set_timer(RoundOver(), BOUND_MS)

    def on_flooded(self, src, m):
        self.known |= m.values


@pytest.mark.parametrize("rounds", [1, 2])
def test_flooding_needs_two_rounds_for_one_crash(rounds):
    model = Model(
        [Flooder(a, peers=tuple(b for b in "abc" if b != a), rounds=rounds) for a in "abc"],
        properties=always("Agreement", lambda s: len({n.decision for n in s.nodes} - {None}) < 2),
        faults=replace(SYNCHRONOUS, failures="crash-stop", crashable=1),
        bounds=Bounds(crashes=1),
    )
    report = explore(model)
    assert report.verdict == ("holds" if rounds == 2 else "violated")
    assert rounds == 1 or fuzz_model(model, range(30), workers=1).ok
