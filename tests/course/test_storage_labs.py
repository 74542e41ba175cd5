"""The claims of labs 03, 11, 13 and 18 hold for many seeds."""

import statistics
from collections import Counter
from random import Random

import pytest

from clusterlab import (
    Client,
    Cluster,
    Get,
    KeyValue,
    Network,
    Put,
    check_linearizability,
    counting_writes,
    run_experiment,
)
from clusterlab.exercises.catalog import questions
from clusterlab.experiments.quorums.staleness import DELAY_MS, LATER_MS, REPLICAS, StalenessRun
from clusterlab.experiments.sharding.migration import USERS, rebalancing_moves
from clusterlab.protocols.crdt.counters import PlainNumber
from clusterlab.protocols.delivery import (
    Bank,
    IdempotentBank,
    MoneyFirst,
    Shop,
    deliveries,
)
from clusterlab.protocols.dynamo import QuorumStore
from clusterlab.protocols.load_balancing.ring import clockwise, stable_hash
from clusterlab.protocols.sharding import Mover, Planner, SlotClient, SlotServer, slot_of
from tests.effort import scaled

NETWORK = Network(delay_ms=(10, 30))


@pytest.mark.parametrize(
    ("dead", "seen"), [((), None), (("asked",), 1), (("n2",), 1), (("n1", "n2", "n3"), None)]
)
def test_writes_continue_after_one_crash_and_three_are_another_experiment(dead, seen):
    question = questions()["11/coordinator-crash"]
    for seed in range(scaled(20)):
        shop = Cluster(QuorumStore.group(5), engine="sim", seed=seed, network=NETWORK)
        orders = counting_writes("order", keys=5)
        shop.add_client(
            Client("shop", servers=shop.servers, workload=orders, every_ms=50, retry_ms=200)
        )
        shop.run(500 + 7 * seed)
        for node in dead:
            shop.kill(shop.state("shop")["server"] if node == "asked" else node)
        shop.run(1_500)
        assert question.seen(shop) == seen


@pytest.mark.parametrize(("sloppy", "seen", "afterwards"), [(True, 1, "fish"), (False, 0, "soup")])
def test_a_sloppy_quorum_read_misses_a_write_until_hinted_handoff(sloppy, seen, afterwards):
    question = questions()["11/sloppy"]
    for seed in range(scaled(20)):
        canteen = Cluster(
            QuorumStore.group(5, sloppy=sloppy), engine="sim", seed=seed, network=NETWORK
        )

        def ask(who, server, operation, canteen=canteen):
            once = {"workload": (operation,), "retry_ms": 9_000, "give_up_ms": 500}
            canteen.add_client(Client(who, servers=(server,), **once))
            canteen.run(550)
            return next(op.value for op in canteen.history if op.client == who)

        ask("cook", "n1", Put("menu", "soup"))
        canteen.partition(["n1", "n2", "n3"], ["n4", "n5"])
        ask("east", "n4", Put("menu", "fish"))
        assert ask("west", "n1", Get("menu")) == "soup"
        assert question.seen(canteen) == seen
        canteen.heal()
        canteen.run(500)
        assert ask("guest", "n1", Get("menu")) == afterwards


@pytest.mark.long
@pytest.mark.parametrize(("r", "w"), [(1, 1), (1, 2)])
def test_the_rate_of_stale_reads_matches_the_network_delays(r, w):
    """The model of Bailis et al. 2012, section 5.1: write, acknowledgement, read, answer."""
    random = Random(1)

    def is_old(later_ms):
        writes, ways = ([random.expovariate(1 / DELAY_MS) for _ in range(REPLICAS)] for _ in "wa")
        done = sorted(map(sum, zip(writes, ways, strict=True)))[w - 1] + later_ms
        reads = [[random.expovariate(1 / DELAY_MS) for _ in "rs"] for _ in writes]
        first = sorted(range(REPLICAS), key=lambda home: sum(reads[home]))[:r]
        return all(writes[home] > done + reads[home][0] for home in first)

    found = StalenessRun(r, w)
    assert found.run().ok
    for later_ms in LATER_MS:
        expected = 100 * statistics.fmean(is_old(later_ms) for _ in range(5_000))
        assert found.share(later_ms) == pytest.approx(expected, abs=10)


@pytest.mark.long
@pytest.mark.parametrize("differ", [0, 3, 1_000])
def test_merkle_trees_find_any_number_of_differing_keys(differ):
    trees = run_experiment("merkle-trees", engine="sim", differing_keys=differ, quiet=True)
    assert trees.ok


FIVE = ("n1", "n2", "n3", "n4", "n5")
SIX = (*FIVE, "n6")


def start_store(seed):
    """The sharded store of the notebook, after 500 ms."""
    servers = SlotServer.group(4, serving=3)
    store = Cluster(servers, engine="sim", seed=seed, network=Network(delay_ms=(10, 30)))
    for user in USERS:
        write = counting_writes(user)
        store.add_client(SlotClient(user, servers=store.servers, workload=write, every_ms=60))
    store.run(500)
    return store


@pytest.mark.parametrize(("dead", "seen"), [("n1", 1), ("n2", 1), ("n3", 1), ("n4", None)])
def test_only_users_with_keys_on_the_crashed_server_are_blocked(dead, seen):
    for seed in range(5):
        store = start_store(seed)
        assert questions()["18/server-crash"].seen(store) is None
        store.kill(dead)
        store.run(1_500)
        assert questions()["18/server-crash"].seen(store) == seen


@pytest.mark.long
def test_a_crashed_mover_blocks_one_user_and_loses_nothing():
    plan = rebalancing_moves(SlotServer.group(4, serving=3))
    assert {move.slot for move in plan} == {0, 4, 8}
    assert {user: slot_of(user, 12) for user in USERS} == USERS
    for seed in range(5):
        store = start_store(seed)
        store.add_client(Mover("mover", plan=plan, copy_ms=2000))
        store.run(300 + 1_200 * seed)
        assert questions()["18/mover-dies"].seen(store) is None
        store.kill("mover")
        store.run(1_500)
        assert questions()["18/mover-dies"].seen(store) == 1
        store.restart("mover")
        store.run_until(lambda store=store: store.status("mover")["label"] == "done")
        assert check_linearizability(store.history, KeyValue()).ok


def test_rebalancing_moves_a_sixth_of_the_keys_and_stays_balanced():
    keys = [f"user {number}" for number in range(10_000)]
    five = {slot: FIVE[slot * 5 // 1024] for slot in range(1024)}
    six = Planner("planner").plan(five, SIX)

    def moved(before, after):
        return sum(before(key) != after(key) for key in keys) / len(keys)

    assert 0.8 < moved(lambda k: stable_hash(k) % 5, lambda k: stable_hash(k) % 6) < 0.87
    on_a_ring = (lambda k, n=n: next(clockwise(n, 16, k)) for n in (FIVE, SIX))
    assert moved(*on_a_ring) < 0.3
    assert 0.13 < moved(lambda k: five[slot_of(k, 1024)], lambda k: six[slot_of(k, 1024)]) < 0.2
    assert max(Counter(six[slot_of(key, 1024)] for key in keys).values()) < 1.15 * len(keys) / 6


def rows(name, seed=0, **options):
    return run_experiment(name, engine="sim", seed=seed, quiet=True, **options).table.rows


def test_a_merge_function_that_raises_is_reported_although_its_row_is_missing(capsys):
    class Misspelt(PlainNumber):
        def merge_values(self, mine, theirs):
            return mien + theirs  # noqa: F821 - that is what is wrong

    assert "yours" not in rows("counting-likes", custom={"yours": Misspelt})
    assert capsys.readouterr().out.startswith("yours: Misspelt n1 raised NameError")


@pytest.mark.parametrize("law", ["idempotent", "commutative"])
def test_each_merge_law_has_a_counterexample(law):
    search = run_experiment("counting-likes", engine="check", law=law, quiet=True)
    assert search.ok


@pytest.mark.parametrize("times", [50, 10])
def test_a_set_with_tombstones_keeps_each_add_twice(times):
    sets = run_experiment("tombstones", engine="sim", repetitions=times, quiet=True)
    kept = {name: row["entries kept"] for name, row in sets.table.rows.items()}
    assert kept == {"tombstones": 2 * times + 1, "version vector": 2}


@pytest.mark.parametrize(
    ("west", "east", "left", "sent_away"),
    [(8, 4, (-2, 1), 3), (7, 2, (1, 3), 2), (5, 5, (0, 0), 0)],
)
def test_escrow_rejects_some_sales_and_never_oversells(west, east, left, sent_away):
    for seed in range(5):
        sale = run_experiment(
            "last-tickets", engine="sim", seed=seed, quiet=True, west=west, east=east
        )
        assert sale.ok
        whole, divided = sale.table.rows.values()
        assert (whole["remaining"], divided["remaining"]) == left
        assert (whole["turned away"], divided["turned away"]) == (0, sent_away)


SEEDS = range(scaled(20))


@pytest.mark.parametrize(("bank", "is_correct"), [(Bank, False), (IdempotentBank, True)])
def test_a_retry_charges_twice_unless_the_bank_deduplicates(bank, is_correct):
    for seed in SEEDS:
        network = Network(delay_ms=(10, 30), loss=0.2)
        cluster = Cluster([bank("bank")], engine="sim", seed=seed, network=network)
        cluster.add_client(Shop("shop", sales=40, every_ms=30))
        cluster.run(4_000)
        assert deliveries(cluster.trace)["payments"] == 40
        assert (cluster.state("bank")["taken"]["shop"] == 200) == is_correct


def test_a_crash_between_the_two_writes_duplicates_a_payment() -> None:
    for after_ms in range(2_600, 4_400, 200):  # between the two writes
        bank = MoneyFirst("bank", write_ms=2_000)
        cluster = Cluster([bank], engine="sim", network=Network(delay_ms=(60, 120)))
        cluster.add_client(Shop("shop", sales=None, every_ms=2_400, timeout_ms=2_400))
        cluster.run(after_ms)
        cluster.kill("bank")
        cluster.run(3_000)
        cluster.restart("bank")
        cluster.run(5_000)
        assert deliveries(cluster.trace)["twice or more"] == 1
