"""The model checker, the fuzzer and the shrinker never contradict each other.

Each seed generates a small bank with a finite number of states, so the model checker knows every
state that the other two may show.
"""

from dataclasses import replace
from functools import partial
from random import Random

import pytest

from clusterlab import (
    WORLD,
    Bounds,
    Faults,
    Message,
    Model,
    Node,
    Raft,
    ScenarioError,
    Timer,
    always,
    durable,
    eventually,
    explore,
    fuzz_model,
    sometimes,
    volatile,
)
from clusterlab.core.faults import DropMessage, DuplicateMessage, Isolate, Kill, Link, Pause
from clusterlab.fuzz import Counterexample, diagnose, play_scenario, run_seed, shrink_run
from clusterlab.fuzz.crashes import obey
from clusterlab.fuzz.diagnosis import full_report
from clusterlab.fuzz.model_checking import check_models
from clusterlab.fuzz.monitor import PropertyMonitor, ViolationError
from clusterlab.sim import by_hand
from clusterlab.sim.world import World

BANKS = range(24)
FUZZ_SEEDS = (*range(4), *range(-8, 0))


class Deposit(Message):
    amount: int


class Transfer(Message):
    amount: int
    hops: int


class PayDue(Timer):
    pass


class Branch(Node):
    """Pays its peer once, passes on each deposit, and forwards a transfer that has hops left."""

    peer: str
    pays: bool
    hops: int
    faulty_transfer: int
    """The number of the transfer that this branch credits wrongly, or 0."""
    error: int
    balance: int = durable(100)
    deposited: int = durable(0)
    received: int = durable(0)
    has_paid: bool = durable(False)

    def on_start(self):
        if self.pays and not self.has_paid:
            self.set_timer(PayDue(), (10, 200))

    def on_pay_due(self, t):
        self.has_paid = True
        self.balance -= 10
        self.send(self.peer, Transfer(10, self.hops))

    def on_invoke(self, src, m):
        self.deposited += m.operation.amount
        self.send(self.peer, Transfer(m.operation.amount, 0))

    def on_transfer(self, src, m):
        self.received += 1
        if self.received == self.faulty_transfer:
            self.balance += self.error
        if m.hops:
            self.send(self.peer, Transfer(m.amount, m.hops - 1))
        else:
            self.balance += m.amount


def bank(seed):
    """Generate a model. Each of its properties fails with a sentence that has the wrong number."""
    random = Random(seed)
    names = "abc"[: random.choice((2, 2, 3))]
    branches = [
        Branch(
            name,
            peer=random.choice(names.replace(name, "")),
            pays=index == 0 or random.random() < 0.3,
            hops=random.randrange(2),
            faulty_transfer=random.choice((0, 0, 1, 2)),
            error=random.choice((-3, 7)),
        )
        for index, name in enumerate(names)
    ]
    deposits = {name: random.choice((20, 50)) for name in random.sample(names, random.randrange(3))}
    total, in_flight_max = 100 * len(names), random.choice((1, 2, 4))

    def conserved(state):
        held = sum(node.balance - node.deposited for node in state.nodes)
        held += sum(sent.msg.amount for sent in state.messages)
        return held == total or f"the total is {held}"

    def creates_no_money(state):
        held = sum(node.balance - node.deposited for node in state.nodes)
        return held <= total or f"the branches hold {held}"

    def few_in_flight(state):
        return len(state.messages) <= in_flight_max or f"{len(state.messages)} are in flight"

    def deposits_as_listed(state):
        amounts = {node.id: node.deposited for node in state.nodes if node.deposited}
        return amounts.items() <= deposits.items() or f"the deposits are {amounts}"

    predicate = (conserved, creates_no_money, few_in_flight)[seed % 3]
    failures = random.choice(("none", "none", "crash-stop", "crash-recovery"))
    return Model(
        branches,
        invoke=[(name, Deposit(amount)) for name, amount in deposits.items()],
        properties=(always("Counts", predicate), deposits_as_listed),
        faults=Faults(
            links=random.choice(("reliable", "fifo")),
            failures=failures,
            crashable=None if failures == "none" else ["a"],
            fault_phase_ms=300,
        ),
        bounds=Bounds(timers=4, crashes={"none": 0, "crash-stop": 1}.get(failures, 2)),
    )


def can_happen(model, explanation):
    """Whether the model checker reaches a state in which a property gives this explanation."""
    predicates = [prop.predicate for prop in model.properties]
    bounds = replace(model.bounds, goal=lambda state: explanation in [p(state) for p in predicates])
    return explore(replace(model, properties=(), bounds=bounds)).verdict == "reached"


def lossy_bank(seed, delay_max_ms=None):
    """Generate a model on fair-loss links, where the model checker tries two duplicates."""
    model = bank(seed)
    faults = Faults(failures="none", fault_phase_ms=300, delay_max_ms=delay_max_ms)
    bounds = Bounds(losses=None, duplicates=2) if delay_max_ms else Bounds()
    return replace(model, invoke=model.invoke[:1], faults=faults, bounds=bounds)


def synchronous_bank(seed):
    return lossy_bank(seed, delay_max_ms=50)


def lossy_fifo_bank(seed):
    faults = Faults(links="lossy-fifo", failures="none", fault_phase_ms=300)
    return replace(bank(seed), faults=faults, bounds=Bounds(timers=4, losses=None))


@pytest.mark.long
@pytest.mark.parametrize(
    ("generate", "seed"),
    [
        *((bank, seed) for seed in BANKS),
        *((generate, seed) for generate in (lossy_bank, synchronous_bank) for seed in BANKS[:9]),
        *((lossy_fifo_bank, seed) for seed in BANKS[:18:3]),
    ],
)
def test_the_searches_agree(generate, seed):
    model = generate(seed)
    report = explore(model, check_determinism=False)
    assert report.verdict in ("holds", "violated")
    runs = (run_seed(model, seed=seed) for seed in FUZZ_SEEDS)
    runs = (run for run in runs if len(run.trace.of("duplicate")) <= 2)
    failures = {run.violation.explanation: run for run in runs if not run.ok}
    assert report.verdict == "violated" or not failures
    for explanation, run in failures.items():
        shrunk = shrink_run(model, run)
        for shown in {explanation, shrunk.violation.explanation}:
            assert can_happen(model, shown), shown
        if isinstance(shrunk, Counterexample):
            assert [node.id for node in shrunk.nodes] == [node.id for node in model.servers()]
            played = play_scenario(shrunk.scenario(), model.servers(), model.properties)
            assert played.violation[:2] == shrunk.violation[:2]
        else:
            rerun = run_seed(model, seed=run.seed, schedule=shrunk.schedule)
            assert rerun.violation[:2] == shrunk.violation[:2]


class Heartbeat(Timer):
    pass


class BeatingBranch(Branch):
    """Has a timer that does nothing, so that its runs end in a loop instead of a dead end."""

    def on_start(self):
        super().on_start()
        self.set_timer(Heartbeat(), 100)

    def on_heartbeat(self, t):
        self.set_timer(Heartbeat(), 100)


@pytest.mark.parametrize("fault_phase_ms", [0, 300])
@pytest.mark.parametrize("cls", [Branch, BeatingBranch])
@pytest.mark.parametrize("seed", BANKS[:6])
def test_the_searches_agree_on_a_count_that_must_be_reached(seed, cls, fault_phase_ms):
    branches = [cls(**node.configuration()) for node in bank(seed).servers()]
    final = sum(node.pays * (1 + node.hops) for node in branches)
    faults = Faults(links="reliable", failures="none", fault_phase_ms=fault_phase_ms)
    for count in (final - 1, final, final + 1):
        reached = eventually(
            "Reached", lambda s, n=count: sum(b.received for b in s.nodes) == n, within_ms=1_000
        )
        model = Model(branches, properties=reached, faults=faults)
        is_met = count == final or (count < final and not fault_phase_ms)
        assert explore(model, check_determinism=False).ok == is_met
        assert run_seed(model, seed=0).ok == is_met


def test_a_scenario_that_ends_in_a_loss_is_checked():
    both = always("Both", lambda state: state["b"].received + len(state.messages) == 2)
    played = play_scenario("nodes a b\ndeliver a b\nlose a b", GREETERS, both)
    assert played.violation.property == "Both"
    assert played.trace[-1].kind == "drop"


def test_a_default_explanation_states_the_count():
    few = always("Few", lambda state: sum(node.received for node in state.nodes) < 2)
    model = Model(GREETERS, properties=few, faults=Faults(links="reliable", failures="none"))
    for explanation in (explore(model).explanation, run_seed(model, seed=0).violation.explanation):
        assert explanation == "sum(...) is 2, with a.received = 0, b.received = 2"


def test_the_losses_in_a_crash_are_checked_together_with_the_crash():
    world = World(GREETERS)
    obey(world, Faults(links="reliable"), loss_rates=[1.0])
    PropertyMonitor(world, [always("Kept", lambda s: len(s.messages) == 2 * ("a" in s.up))])
    assert world.apply(Kill("a"))
    assert len(world.trace.of("drop")) == 2


def test_every_search_notices_a_message_that_a_fair_loss_link_has_lost():
    def nothing_lost(state):
        held = sum(node.balance - node.deposited for node in state.nodes)
        return held + 5 * len(state.messages) >= 200 or "money is missing"

    model = depositors(
        invoke=[("a", Deposit(5))],
        properties=nothing_lost,
        bounds=Bounds(constraint=lambda node: node.received <= 2),
    )
    run = run_seed(model, seed=0, schedule=[(0, Link("a", "b", loss=1))])
    assert explore(model).explanation == run.violation.explanation == "money is missing"
    assert "from a to b is lost" in str(diagnose(model, run))
    assert "self.send(self.peer, Transfer(m.operation.amount, 0))" in str(diagnose(model, run))
    for text in (
        explore(model).diagnose().counterexample,
        "\n".join(full_report(model, 0, diagnose(model, run))),
    ):
        assert "sends Transfer to b" in text
        assert "- Transfer(amount=5, hops=0) from a to b is lost" in text


def test_a_short_report_names_a_duplicate_although_no_property_reads_the_messages():
    def steps_until(count):  # a sends two equal messages
        few = always("Few", lambda state: state["b"].received < count)
        return explore(Model(GREETERS, properties=few)).diagnose().counterexample

    assert "duplicate" not in steps_until(2)
    assert "from a (one copy of a duplicated message)" in steps_until(3)


def test_a_full_report_shows_a_duplicate_and_the_messages_that_are_still_in_flight():
    once = always("Once", lambda s: sum(n.received for n in s.nodes) + len(s.messages) <= 2)
    model = Model(GREETERS, properties=once)
    first = World(GREETERS).in_flight()[0].seq
    run = run_seed(model, seed=0, schedule=[(0, DuplicateMessage(first))])
    steps = "\n".join(full_report(model, 0, diagnose(model, run))).partition("\n\n")[0]
    assert "from a to b is duplicated" in steps
    assert "from a (one copy of a duplicated message)" in steps

    model = depositors(properties=always("Quiet", lambda state: len(state.messages) < 1))
    assert "sends Transfer" in "\n".join(
        full_report(model, 0, diagnose(model, run_seed(model, seed=0)))
    )


class Greeter(Node):
    received: int = durable(0)

    def on_start(self):
        for _ in range(2 if self.id == "a" else 0):
            self.send("b", Transfer(1, 0))

    def on_transfer(self, src, m):
        self.received += 1


GREETERS = Greeter("a"), Greeter("b")


@pytest.mark.parametrize("declared", [None, ("Transfer",)])
def test_a_property_sees_the_messages_in_flight_on_fair_loss_links(declared):
    def accounted(state):
        return state["b"].received + len(state.messages) >= 2

    prop = always("Accounted", accounted, messages=declared)
    report = explore(Model(GREETERS, properties=prop))
    assert [move.kind for move in report.path] == ["drop"]
    assert "from a to b is lost" in str(report.diagnose())
    assert "from a to b is lost" in str(report.story())
    assert "after this step" not in str(report.diagnose())
    assert explore(GREETERS, properties=prop).path == report.path
    assert explore(GREETERS, properties=prop, after=report).verdict == "violated"
    assert explore(GREETERS, properties=prop, network="set").path == ()


def test_a_condition_and_a_goal_can_wait_for_a_quiet_network():
    def is_done(state):
        return state["b"].received == 2 and not state.messages

    report = explore(GREETERS, properties=sometimes("Done", is_done))
    assert report.ok
    assert "runs that exceed duplicates=2" in report.not_covered
    assert explore(GREETERS, goal=is_done).verdict == "reached"
    few = Model(GREETERS, properties=always("Few", lambda state: len(state.messages) <= 4))
    assert "up to 2 duplicates: no safety violation" in check_models([few], 1_000).lines[0]


@pytest.mark.parametrize("delay_max_ms", [None, 50])
def test_every_search_duplicates_a_first_message(delay_max_ms):
    model = Model(
        GREETERS,
        properties=always("Twice", lambda state: state["b"].received <= 2),
        faults=Faults(failures="none", delay_max_ms=delay_max_ms),
    )
    assert check_models([model], 1_000).counterexample.property == "Twice"
    assert not all(run_seed(model, seed=seed).ok for seed in range(20))


def test_a_diagnosis_shows_a_forgotten_field_that_changes_only_the_disk():
    class Forgetful(Greeter):
        has_seen: bool = volatile(False)

        def on_transfer(self, src, m):
            self.received += not self.has_seen
            self.has_seen = True

    once = always("Once", lambda state: state["b"].received <= 1)
    report = explore([Greeter("a"), Forgetful("b")], properties=once, crashes=1)
    assert "loses has_seen = True. With that value, it would have had received = 1" in str(
        report.diagnose()
    )


def test_a_property_that_reads_the_clock_is_not_blamed_on_a_handler():
    model = replace(bank(0), properties=always("Early", lambda state: state["a"].now_ms < 9))
    for search in (explore, partial(run_seed, seed=0)):
        with pytest.raises(ScenarioError, match=r"Property Early .* store it in a field"):
            search(model)


def test_the_banks_include_correct_and_faulty_ones():
    verdicts = [explore(bank(seed), check_determinism=False).ok for seed in BANKS[:9]]
    assert set(verdicts) == {True, False}


def depositors(**options):
    options.setdefault("invoke", [("a", Deposit(5)), ("b", Deposit(5)), ("b", Deposit(5))])
    branch = {"pays": False, "hops": 0, "faulty_transfer": 0, "error": 0}
    return Model([Branch("a", peer="b", **branch), Branch("b", peer="a", **branch)], **options)


@pytest.mark.parametrize("fault", [Kill("b"), Pause("b")], ids=["down", "paused"])
def test_each_operation_arrives_once_when_its_node_is_back(fault):
    run = run_seed(depositors(), seed=0, schedule=[(0, fault)])
    invokes = [event for event in run.trace.of("deliver") if event.data["src"] == WORLD]
    assert [event.node for event in invokes] == ["a", "b", "b"]


def test_a_search_without_the_clients_shows_its_counterexample_with_them():
    def conserved(state):
        total = sum(node.balance for node in state.nodes)
        return total % 100 == 0 or f"the total is {total}"

    branch = {"peer": "a", "hops": 0, "faulty_transfer": 0, "error": 0}
    clients = [Branch("b", pays=False, **branch)]
    model = Model([Branch("a", pays=True, **branch)], clients=clients, properties=conserved)
    assert check_models([model], 1_000).counterexample.explanation == "the total is 190"


def test_a_model_can_ask_for_its_operations_again():
    model = depositors(invoke_again=True, faults=Faults(links="reliable", failures="none"))
    assert len(run_seed(model, seed=0).trace.of("send")) == 6


def test_a_duplicated_message_counts_once_as_in_the_model_checker():
    world, counts = World(Raft.group(3)), set()
    world.take(world.pending()[0])
    for message in world.in_flight():
        assert world.apply(DuplicateMessage(message.seq))
    assert len(world.in_flight()) == 4
    PropertyMonitor(world, [always("Counted", lambda s: counts.add(len(s.messages)) or True)])
    assert counts == {2}


@pytest.mark.parametrize("loss", ["crashed receiver", "partition", "drop", "by hand"])
def test_a_property_is_checked_at_the_moment_at_which_a_message_is_lost(loss):
    world = World(Raft.group(2))
    world.take(world.pending()[0])
    (message,) = world.in_flight()
    PropertyMonitor(world, [always("InFlight", lambda state: len(state.messages) == 1)])
    faults = {
        "crashed receiver": Kill(message.dst),
        "partition": Isolate(message.dst),
        "drop": DropMessage(message.seq),
    }

    def lose_it():
        if loss == "by hand":
            by_hand.drop(world, message.src, message.dst)
        else:
            world.apply(faults[loss])
        world.advance_to(message.due_ms)

    with pytest.raises(ViolationError):
        lose_it()
    assert world.trace[-1].kind == "drop"


class Ducat(Message):
    pass


class GoldDucat(Ducat):
    pass


class PaysTwice(Node):
    def on_start(self):
        if self.id == "a":
            self.send("b", GoldDucat())
            self.send("b", GoldDucat())

    def on_gold_ducat(self, src, m):
        pass


def one_ducat(*declared):
    prop = always("OneDucat", lambda state: len(state.messages) <= 1, messages=declared)
    faults = Faults(links="reliable", failures="none")
    return Model([PaysTwice("a"), PaysTwice("b")], properties=prop, faults=faults)


@pytest.mark.parametrize("declared", ["GoldDucat", GoldDucat, "Ducat", Ducat])
def test_a_property_sees_the_messages_of_a_declared_class_or_base_class(declared):
    assert explore(one_ducat(declared)).verdict == "violated"
    assert fuzz_model(one_ducat(declared), seeds=[0]).violation is not None


@pytest.mark.parametrize("search", [explore, partial(fuzz_model, seeds=[0])])
def test_a_misspelled_message_class_is_refused(search):
    with pytest.raises(ScenarioError, match="Did you mean GoldDucat"):
        search(one_ducat("GoldDucket"))
