"""Rewinding a simulation: the past is repeated exactly, and the future is discarded."""

import sys
from collections import defaultdict
from contextlib import suppress
from itertools import count
from random import Random

import pytest

from clusterlab import Cluster, Message, Network, Node, Put, Raft, Timer, durable, volatile
from clusterlab.core.cluster import control_of
from clusterlab.core.errors import ClusterlabError, NodeError, ScenarioError
from clusterlab.core.rewinding import rewind_to_event
from clusterlab.protocols.client import Client
from clusterlab.sim import checkpoints, engine, world
from tests.insides import engine_of
from tests.rewinding import NAMES, RandomActions, ledgers


@pytest.fixture
def dense_checkpoints(monkeypatch):
    monkeypatch.setattr(engine, "CHECKPOINT_INTERVAL", 7)
    monkeypatch.setattr(checkpoints, "CPU_SHARE_MAX", float("inf"))


class Rumor(Message):
    heard: float


class Chat(Timer):
    pass


class Gossip(Node):
    """A learner's class, with mutable fields, random choices, a clock and a bug."""

    peers: tuple[str, ...] = NAMES
    seen: list[int] = durable([])
    turns: int = volatile(0)

    def on_start(self):
        self.set_timer(Chat(), (5, 30))

    def on_chat(self, t):
        self.turns += 1
        self.set_timer(Chat(), (5, 30))
        self.send(self.choose(self.peers), Rumor(float("nan") if self.turns == 2 else 1.0))
        assert self.turns < 12

    def on_rumor(self, src, m):
        self.seen.append(self.now_ms)


class Hoarder(Node):
    """Has containers that are large enough to be saved as patches."""

    jobs: list[dict] = durable([{"runs": 0} for _ in range(40)])
    by_time: defaultdict[int, list] = durable(defaultdict(list, {-i: [] for i in range(40)}))
    times: set[int] = durable(set(range(40)))
    current: dict | None = volatile(None)

    def on_start(self):
        self.set_timer(Chat(), (5, 30))

    def on_chat(self, t):
        self.set_timer(Chat(), (5, 30))
        self.send(self.choose(NAMES), Rumor(1.0))
        self.current = self.jobs[self.choose(range(40))]

    def on_rumor(self, src, m):
        self.by_time[self.now_ms // 50].append(src)
        self.times.add(self.now_ms)
        self.jobs[-1]["runs"] += 1
        if self.current:
            self.current["runs"] += 1


def start(kind, seed=0):
    cls = {"gossip": Gossip, "hoarder": Hoarder}.get(kind)
    nodes = Raft.group(3) if cls is None else [cls(name) for name in NAMES]
    network = Network(loss=0.05)
    return Cluster(nodes, engine="sim", seed=seed, network=network, record=kind != "unrecorded")


def act(sim, random):
    """Do one of the things that a notebook can do to a simulation."""
    a, b = random.sample(NAMES, 2)
    sent = [message.seq for message in sim.pending()[0] if message.seq] or [0]
    actions = [
        lambda: sim.kill(a),
        lambda: sim.kill(a, effects=1),
        lambda: sim.restart(a, random.choice(["keep", "lose"])),
        lambda: sim.pause(a),
        lambda: sim.resume(a),
        lambda: sim.isolate(a),
        lambda: sim.skew(a, 20, 1.5),
        lambda: sim.link(a, b, loss=0.3, duplicate=0.3, reorder=0.3),
        lambda: sim.hold_message(sent[0]),
        lambda: sim.duplicate_message(sent[-1]),
        lambda: sim.deliver(a, b),
        lambda: sim.drop(a, b),
        lambda: sim.fire(a),
        lambda: sim.add_server(Gossip("late", peers=("late",))),
        sim.step,
        sim.recover,
        sim.recover,
    ]
    if sim.trace.meta["classes"]["n1"] == "Raft":
        actions += [
            lambda: sim.invoke(random.choice(["c1", "c2"]), Put("x", a), limit_ms=80),
            lambda: sim.add_client(Client("c3", servers=NAMES)),
            lambda: sim.submit("c3", Put("y", b)),
            lambda: sim.submit("c3", Put("y", b)) or sim.kill("c3") or sim.restart("c3"),
        ]
    with suppress(ClusterlabError):
        random.choice(actions)()


def play(sim, seed, rounds):
    """Play these rounds, each of which has a few actions and then lasts until a multiple of 100."""
    for number in rounds:
        random = Random(f"{seed} {number}")
        run_to(sim, 400 * number + 1)
        for _ in range(5):
            act(sim, random)
            run_to(sim, sim.now_ms + random.choice([0, 0, 3]))
        run_to(sim, 400 * (number + 1))


def run_to(sim, end_ms):
    while sim.now_ms < end_ms:
        with suppress(NodeError):
            sim.run(until_ms=end_ms)


def summary(sim):
    states = {name: (sim.health(name), sim.status(name)) for name in sim.servers + sim.clients}
    return sim.trace.digest(), sim.now_ms, states, sim.trace.meta, list(sim.history)


@pytest.mark.long
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("kind", ["raft", "gossip", "hoarder", "unrecorded"])
@pytest.mark.parametrize("has_checkpoints", [False, True])
def test_rewinding_and_doing_the_same_again_gives_the_same_run(
    kind, seed, has_checkpoints, request
):
    sim = start(kind, seed)
    play(sim, seed, range(4))
    first = summary(sim)
    if has_checkpoints:
        request.getfixturevalue("dense_checkpoints")
        sim = start(kind, seed)
        play(sim, seed, range(4))
        assert summary(sim) == first
    for number in (3, 1):  # the second time, the journal itself has been through a rewind
        sim.rewind(400 * number)
        assert sim.now_ms == 400 * number
        play(sim, seed, range(number, 4))
        assert summary(sim) == first


def test_a_run_continues_unchanged_from_any_event():
    sim = Cluster(Raft.group(3), engine="sim")
    sim.kill(sim.run_until_leader())
    sim.add_client(Client("c1", servers=NAMES))
    sim.submit("c1", Put("x", 1))
    sim.run(1)
    after_inputs = len(sim.trace)
    sim.run(until_ms=900)
    whole = sim.trace
    assert sim.history.ok()
    for kept in range(after_inputs, len(whole), 7):
        rewind_to_event(control_of(sim), kept, whole[kept].at_ms)
        assert kept <= len(sim.trace) < kept + 10, "only the current step is completed"
        sim.run(until_ms=900)
        assert sim.trace.events == whole.events


def test_the_cluster_follows_the_new_timeline_and_the_old_trace_is_kept():
    sim = Cluster(Raft.group(3), engine="sim")
    sim.put("x", "kept")
    moment, leader = sim.now_ms, sim.leader()
    sim.run(10)
    sim.put("x", "discarded", client="c2")
    old, length = sim.trace, len(sim.trace)
    sim.rewind(moment)
    assert (sim.clients, len(sim.history), len(old)) == (("c1",), 1, length)
    sim.kill(leader)
    assert sim.get("x") == "kept"
    assert sim.leader() != leader


def test_a_class_with_hidden_state_is_refused_and_keeps_running():
    numbers = count()

    class Impure(Gossip):
        def on_rumor(self, src, m):
            self.seen.append(next(numbers))

    sim = Cluster([Impure(name) for name in NAMES], engine="sim")
    sim.run(60)
    before = summary(sim)
    with pytest.raises(ScenarioError, match=r"n\d behaved differently.*global variable"):
        sim.rewind(50)
    assert summary(sim) == before


def test_rewinding_is_refused_for_the_future_and_while_an_operation_is_awaited():
    sim = Cluster(Raft.group(3), engine="sim")
    sim.run(100)
    for to_ms in (-1, 101, "50", None, float("nan")):
        with pytest.raises(ScenarioError, match="between 0 and the present, 100 ms"):
            sim.rewind(to_ms)
    control_of(sim)._wait_for_goal = lambda *_: sim.rewind(0)  # as a click in the view would
    with pytest.raises(ScenarioError, match="waiting for the result of Put"):
        sim.put("x", 1)


def test_three_futures_start_from_one_mark_between_two_actions_of_the_same_time():
    sim = Cluster(Raft.group(3), engine="sim")
    sim.put("x", 0)
    before, leader = sim.mark(), sim.leader()
    sim.kill(leader)
    crash, at_crash = sim.mark(), summary(sim)
    for value in (1, 2, 3):
        sim.put("x", value)
        written = sim.mark()
        sim.rewind(crash)
        assert summary(sim) == at_crash
    sim.run(5000)
    with pytest.raises(ScenarioError, match="was discarded when the cluster went back"):
        sim.rewind(written)
    with pytest.raises(ScenarioError, match="belongs to another cluster"):
        Cluster(Raft.group(3), engine="sim").rewind(before)
    sim.rewind(before)
    assert (sim.health(leader), sim.get("x")) == ("up", 0)
    with pytest.raises(ScenarioError, match="was discarded"):
        sim.rewind(crash)


@pytest.mark.parametrize(("keep_actions", "value"), [(False, 1), (True, 2)])
def test_a_time_at_which_something_was_done_must_say_what_becomes_of_it(keep_actions, value):
    sim = Cluster(Raft.group(3), engine="sim")
    sim.put("x", 1)
    before_ms = sim.now_ms
    sim.put("x", 2)
    with pytest.raises(ScenarioError, match=r"is ambiguous.*cluster\.mark\(\)"):
        sim.rewind(before_ms)
    sim.rewind(before_ms, keep_actions=keep_actions)
    sim.run(500)
    assert sim.get("x") == value
    sim.rewind(0, keep_actions=False)
    assert summary(sim) == summary(Cluster(Raft.group(3), engine="sim"))


@pytest.mark.long
@pytest.mark.usefixtures("dense_checkpoints")
def test_a_short_rewind_repeats_only_a_few_steps(monkeypatch):
    sim, steps, handle = start("hoarder"), count(), world.handle_event
    sim.run(3000)
    monkeypatch.setattr(world, "handle_event", lambda *a: (next(steps), handle(*a))[1])
    sim.rewind(2900)
    assert next(steps) < 30 < len(sim.trace.of("fire")) // 10


@pytest.mark.extra(except_for=["raft"])
@pytest.mark.long
@pytest.mark.parametrize("kind", ["raft", "hoarder"])
def test_a_run_can_be_rewound_wherever_an_interrupt_cut_a_step_short(kind):
    def interrupt(frame, *_):
        if frame.f_code.co_name != "<genexpr>" and next(calls) == 0:
            raise KeyboardInterrupt

    for skipped in range(3, 60, 4):
        sim, calls, earlier = start(kind), count(-skipped), sys.gettrace()
        sim.run(400)
        sim_engine = engine_of(sim)
        with suppress(KeyboardInterrupt):
            sys.settrace(interrupt)  # its exception also removes it
            sim_engine.advance(1000, steps_max=1000)
        sys.settrace(earlier)
        assert sim.now_ms < 900
        sim.run(until_ms=1200)
        first = summary(sim)
        sim.rewind(1100)
        sim.run(100)
        assert summary(sim) == first
        sim.rewind(300)


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")  # an interrupt
def test_no_read_shows_a_state_that_the_cluster_never_had():
    assert RandomActions(ledgers("sim"), seed=1).run(150)["rewind"]
