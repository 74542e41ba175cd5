"""The tests of stages 9 and 10: shards that move between groups, and transactions across them."""

from functools import partial

from clusterlab.core.node import Message
from clusterlab.core.spec import Get, Put
from clusterlab.project import nemeses
from clusterlab.project.nemeses import UNRELIABLE
from clusterlab.project.operations import SHARDS, Append, MoveShard, Transaction, first_owner
from clusterlab.project.run import Run
from clusterlab.project.stage import Stage
from clusterlab.project.systems import ONE_KEY_PER_SHARD, sharded

MOVING = partial(sharded, moves=0.15)
TRANSACTING = partial(sharded, transactions=0.6)

SHARDING = Stage(9, "sharding", "Sharding", sharded, builds_on_log=True)
TRANSACTIONS = Stage(10, "transactions", "Transactions", TRANSACTING, builds_on_log=True)


def _write_every_shard(run: Run) -> None:
    for key in ONE_KEY_PER_SHARD:
        run.call(Put(key, "x"))


def _first_keys(run: Run, group: str) -> list[str]:
    """Return one key for each shard that the group owns at the start."""
    return [ONE_KEY_PER_SHARD[s] for s in range(SHARDS) if first_owner(s, run.groups) == group]


def _run_until_reply_is_sent(run: Run, operation: Message) -> None:
    """Let c1 start an operation, and stop while the first message to c1 is in flight."""
    mark = run.mark()
    run.submit("c1", operation)
    run.within(
        1000, lambda: any(event.data["dst"] == "c1" for event in run.events_since(mark, "send"))
    )


# --- Stage 9 --------------------------------------------------------------------------------------


@SHARDING.scripted(seeds=2)
def independent_groups(run: Run) -> None:
    """While the groups can't reach each other, or one is down, each serves its own shards."""
    _write_every_shard(run)
    run.partition(run.groups["g1"])
    for key in ONE_KEY_PER_SHARD:
        run.call(Append(key, "y"), "c2")
    run.crash(*run.groups["g1"])
    for key in _first_keys(run, "g2"):
        run.call(Append(key, "z"), "c3")
    run.finish()


@SHARDING.scripted(seeds=3, points=2)
def move_shards(run: Run) -> None:
    """All shards move to one group, which then serves them alone.

    A move takes at most 1 s on average.
    """
    _write_every_shard(run)
    for target, source in (("g2", "g1"), ("g1", "g2")):
        began_ms = run.sim.now_ms
        for shard in range(SHARDS):
            run.call(MoveShard(shard, target))
        waited_ms = run.sim.now_ms - began_ms
        run.crash(*run.groups[source])
        for key in ONE_KEY_PER_SHARD:
            run.call(Append(key, target), "c2")
        run.budget("ms per move, on average", waited_ms / SHARDS, 1000)
        run.restart(*run.groups[source])
        run.sleep(1000)
    run.finish()


@SHARDING.scripted(seeds=3, points=2)
def retry_after_move(run: Run) -> None:
    """An Append's reply is lost and its shard moves. The retry reaches the new owner."""
    _write_every_shard(run)
    key = ONE_KEY_PER_SHARD[0]
    run.call(Get(key))
    _run_until_reply_is_sent(run, Append(key, "y"))
    run.isolate("c1")
    run.call(MoveShard(0, "g2"), "c2")
    run.call(Append(key, "z"), "c2")
    run.finish()


@SHARDING.scripted(seeds=3)
def stalled_move(run: Run) -> None:
    """A shard's target group is down. The source group keeps serving its other shards.

    The move finishes after the source has taken snapshots and restarted.
    """
    _write_every_shard(run)
    run.crash(*run.groups["g2"])
    run.submit("c2", MoveShard(0, "g2"))
    run.sleep(1500)
    run.expect(not run.is_idle("c2"), "MoveShard(0, 'g2') returned although all of g2 is down.")
    for key in _first_keys(run, "g1")[1:] * 15:
        run.call(Append(key, "y"))
    run.crash(*run.groups["g1"])
    run.finish()


@SHARDING.scripted(seeds=1)
def old_owner_deletes(run: Run) -> None:
    """A shard of 20,000 bytes moves.

    After 2 s and 60 more writes, each disk of the old group holds at most 8,000 bytes.
    """
    key, other_key, _ = _first_keys(run, "g1")
    run.call(Put(key, "x" * 20_000))
    run.call(MoveShard(0, "g2"))
    run.sleep(2000)
    for number in range(60):
        run.call(Put(other_key, f"{number};"))
    for name in run.groups["g1"]:
        run.budget("bytes on a disk of g1", run.disk_bytes(name), 8000)
    run.finish()


@SHARDING.scripted(seeds=8, points=2)
def late_handoff(run: Run) -> None:
    """A shard moves back and forth, and then duplicates from its first move arrive."""
    key = ONE_KEY_PER_SHARD[0]
    _write_every_shard(run)
    run.call(Get(key))
    moves = ("g1", "g2", "g1")[: run.random.randint(1, 3)]

    def move_again() -> None:
        for number, group in enumerate(moves):
            run.call(Append(key, f"{number};"))
            run.call(MoveShard(0, group))
        run.call(Append(key, "last;"))

    run.submit("c1", MoveShard(0, "g2"))
    nemeses.replay_old_messages(run, move_again)
    run.sleep(500)
    run.call(Append(key, "both up;"), "c2")
    run.crash(*run.groups["g1" if moves[-1] == "g2" else "g2"])
    run.call(Append(key, "alone;"), "c3")
    run.call(Get(key))
    run.finish()


@SHARDING.scripted(seeds=5)
def repeated_move(run: Run) -> None:
    """A shard leaves again while its target is down, and duplicates from its first move arrive."""
    key = ONE_KEY_PER_SHARD[0]
    _write_every_shard(run)
    run.call(Get(key))

    def return_and_leave() -> None:
        run.call(MoveShard(0, "g1"))
        run.call(Append(key, "y"))
        run.crash(*run.groups["g2"])
        run.submit("c1", MoveShard(0, "g2"))
        run.sleep(1000)

    run.submit("c1", MoveShard(0, "g2"))
    nemeses.replay_old_messages(run, return_and_leave)
    run.sleep(200)
    run.finish()


@SHARDING.scripted(partial(MOVING, size=3), seeds=5)
def moves_under_load(run: Run) -> None:
    """Three clients read, write and move the same shards among three groups."""
    run.start_load()
    run.sleep(4000)
    run.finish()


@SHARDING.scripted(MOVING, seeds=12, points=2, network=UNRELIABLE)
def moves_with_faults(run: Run) -> None:
    """Shards move under load, through crashes, partitions and late duplicates."""
    run.start_load()
    nemeses.mixed_faults(run, 7)
    run.finish()


SHARDING.fuzzed(MOVING, seeds=25)


# --- Stage 10 -------------------------------------------------------------------------------------


def _append_to(keys: str, value: str) -> Transaction:
    return Transaction(tuple(Append(key, value) for key in keys))


@TRANSACTIONS.scripted(seeds=2)
def basic_transactions(run: Run) -> None:
    """Transactions within and across shards return correct results, and see their own writes."""
    run.call(Transaction((Put("a", "x"), Get("a"), Append("a", "y"), Get("g"))))
    run.call(Transaction((Put("b", "x"), Append("a", "z"), Get("b"), Get("c"))))
    run.call(_append_to(ONE_KEY_PER_SHARD, "all;"), "c2")
    run.call(Transaction(tuple(map(Get, ONE_KEY_PER_SHARD))))
    run.finish()


@TRANSACTIONS.scripted(seeds=2)
def latency_budget(run: Run) -> None:
    """Without contention, a transaction across two groups takes at most 600 ms on average."""
    _write_every_shard(run)
    began_ms = run.sim.now_ms
    for number in range(12):
        run.call(_append_to(("ab", "cd", "ef")[number % 3], f"{number};"))
    run.budget("ms per transaction", (run.sim.now_ms - began_ms) / 12, 600)


@TRANSACTIONS.scripted(partial(TRANSACTING, size=3), seeds=3)
def uninvolved_group(run: Run) -> None:
    """A transaction across two groups succeeds while the third group is down."""
    for down in run.groups:
        run.crash(*run.groups[down])
        keys = "".join(_first_keys(run, group)[0] for group in run.groups if group != down)
        run.call(_append_to(keys, f"{down};"))
        run.sleep(1000)
        run.restart(*run.groups[down])
    run.finish()


@TRANSACTIONS.scripted(seeds=5, points=2)
def no_deadlock(run: Run) -> None:
    """Three clients write the same keys in different orders, at the same moment."""
    for number in range(4):
        for client, keys in zip(run.clients, ("abc", "cba", "bca"), strict=True):
            run.submit(client, _append_to(keys, f"{client}.{number};"))
        run.stop_load()
    run.finish()


@TRANSACTIONS.scripted(seeds=8, points=2)
def client_crashes(run: Run) -> None:
    """Clients crash for good in the middle of transactions. Their keys don't stay locked."""
    _write_every_shard(run)
    for client in ("c2", "c3"):
        run.call(Transaction((Get("a"), Get("b"))), client)
        run.sleep(300)
        run.submit(client, _append_to("ab", f"{client};"))
        run.sleep(run.random.uniform(20, 150))
        run.crash(client)
        run.call(_append_to("ba", "c1;"))
    run.finish()


@TRANSACTIONS.scripted(seeds=8, points=2)
def group_crashes(run: Run) -> None:
    """A whole group crashes in the middle of a transaction, or right after its result."""
    for number in range(4):
        run.call(Transaction((Get("a"), Get("b"))))
        run.sleep(300)
        run.submit("c1", _append_to("ab", f"{number};"))
        run.within(run.random.uniform(20, 300), lambda: run.is_idle("c1"))
        members = run.groups[run.random.choice(("g1", "g2"))]
        run.crash(*members)
        run.submit("c2", Get("a"))
        run.submit("c3", Get("b"))
        run.sleep(run.random.uniform(0, 1000))
        run.restart(*members)
        run.stop_load()
    run.finish()


@TRANSACTIONS.scripted(partial(TRANSACTING, size=3), seeds=8)
def overtaking_transaction(run: Run) -> None:
    """A group is cut off as a transaction returns. The client's next one uses the same shard.

    After the network heals, duplicates of the second transaction's messages arrive.
    """
    groups = run.random.sample(list(run.groups), 3)
    first, second, shared = (run.random.choice(_first_keys(run, group)) for group in groups)
    neighbor = chr(ord(shared) + SHARDS)  # another key in the same shard
    for key in (first, second, shared):
        run.call(Get(key))
    _run_until_reply_is_sent(run, _append_to(first + shared, "x"))
    run.partition(run.groups[groups[0]])
    if not run.within(100, lambda: run.is_idle("c1")):
        run.heal()  # this design needs more messages between the groups before it replies
        run.wait_for("c1")

    def heal() -> None:
        run.reconnect()
        run.wait_for("c1")
        run.sleep(500)

    run.submit("c1", _append_to(second + neighbor, "y"))
    nemeses.replay_old_messages(run, heal)
    run.call(Transaction(tuple(map(Get, (first, second, shared, neighbor)))), "c2")


@TRANSACTIONS.scripted(seeds=10, points=2, network=UNRELIABLE)
def transactions_with_faults(run: Run) -> None:
    """Transactions and single operations contend, through crashes, partitions and duplicates."""
    run.start_load()
    nemeses.mixed_faults(run, 6)
    run.finish()


@TRANSACTIONS.scripted(partial(TRANSACTING, moves=0.2), seeds=8, points=2)
def transactions_with_moves(run: Run) -> None:
    """Shards move while transactions use them, and leaders crash."""
    run.start_load()
    run.sleep(2500)
    nemeses.crash_leaders(run, 3)
    run.finish()


TRANSACTIONS.fuzzed(seeds=20)
