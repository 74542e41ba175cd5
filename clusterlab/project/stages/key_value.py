"""The tests of stages 6 to 8: the key-value store, snapshots, reads and membership changes."""

from functools import partial

from clusterlab.core.faults import Link
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Get, Put
from clusterlab.project import nemeses
from clusterlab.project.nemeses import UNRELIABLE
from clusterlab.project.operations import AddServer, Append, RemoveServer
from clusterlab.project.run import OPERATION_MS, Run
from clusterlab.project.stage import Stage
from clusterlab.project.stages import single_server
from clusterlab.project.systems import key_value

COMPACTING = partial(key_value, max_log_entries=10)
WITH_SPARES = partial(key_value, max_log_entries=10, spares=3)
DISK_BYTES_MAX = 3_000

KEY_VALUE = Stage(6, "key-value", "A linearizable key-value store", key_value, builds_on_log=True)
SNAPSHOTS = Stage(7, "snapshots", "Snapshots", COMPACTING)
READS_AND_MEMBERSHIP = Stage(8, "reads-and-membership", "Reads and membership", WITH_SPARES)


def _settled_leader(run: Run) -> NodeId:
    """Let every client find the leader, and return the leader."""
    run.leader()
    run.sleep(500)
    for client in run.clients:
        run.call(Append("b", f"{client};"), client)
    return run.leader()


# --- Stage 6 --------------------------------------------------------------------------------------

KEY_VALUE.scripted(seeds=2)(single_server.basic_operations)


@KEY_VALUE.scripted(seeds=3)
def request_budget(run: Run) -> None:
    """On average, an operation takes at most 60 ms, and its client sends at most 3 messages."""
    _settled_leader(run)
    mark, began_ms = run.mark(), run.sim.now_ms
    run.work(40)
    run.budget("ms per operation", (run.sim.now_ms - began_ms) / 40, 60)
    run.budget("client messages for 40 operations", run.traffic_since(mark, ["c1"])[0], 120)


@KEY_VALUE.scripted()
def failover_budget(run: Run) -> None:
    """After the leader crashes, the next operation takes at most 2 s, averaged over 4 crashes."""
    waited_ms = 0.0
    for number in range(4):
        leader = _settled_leader(run)
        run.crash(leader)
        began_ms = run.sim.now_ms
        run.call(Append("a", f"{number};"))
        waited_ms += run.sim.now_ms - began_ms
        run.restart(leader)
    run.budget("ms per failover", waited_ms / 4, 2000)


def _retry_with_new_leader(run: Run, operations_in_between: int) -> None:
    """Commit an Append by c1, lose the reply, and let c1 retry after all servers have restarted."""
    _settled_leader(run)
    for name in run.servers:
        run.inject(Link(name, "c1", block=True), f"messages from {name} to c1 are lost")
    run.submit("c1", Append("a", "x"))
    run.sleep(100)
    run.isolate("c1")
    run.call(Append("a", "y"), "c2")
    run.work(operations_in_between, "c2")
    run.crash(*run.servers)
    run.finish()


@KEY_VALUE.scripted(points=2)
def retry_with_new_leader(run: Run) -> None:
    """An Append commits but its reply is lost. The retry reaches a different leader."""
    _retry_with_new_leader(run, 0)


@KEY_VALUE.scripted(seeds=10, points=2)
def deposed_leader(run: Run) -> None:
    """A leader is cut off with two clients. It must not answer them from its outdated state."""
    leader = _settled_leader(run)
    run.call(Put("a", "old;"))
    run.call(Get("a"))
    run.partition([leader, "c1", "c3"], with_rest=["c2"])
    run.submit("c3", Append("a", "cut off;"))
    run.call(Put("a", "new;"), "c2")
    run.submit("c1", Get("a"))
    run.sleep(1500)
    run.call(Get("a"), "c2")
    run.finish()


@KEY_VALUE.scripted(seeds=15, network=UNRELIABLE)
def late_duplicates(run: Run) -> None:
    """Messages are lost, duplicated and reordered, and some duplicates arrive much later."""
    run.start_load()
    run.sleep(500)
    for _ in range(2):
        nemeses.replay_old_messages(run, lambda: run.sleep(400))
    run.finish()


@KEY_VALUE.scripted(partial(key_value, size=5), seeds=15, points=2, network=UNRELIABLE)
def leader_churn(run: Run) -> None:
    """Three clients keep working through crashes, partitions and late duplicates."""
    run.start_load()
    nemeses.mixed_faults(run, 6)
    run.finish()


KEY_VALUE.fuzzed(seeds=50)


# --- Stage 7 --------------------------------------------------------------------------------------


def _work_within_disk_budget(run: Run, operations: int) -> None:
    """Run operations, and measure the disks after every write."""
    run.steps.disk_bytes_max = 0
    for _ in range(operations // 10):
        run.work(10)
        run.budget("bytes on a disk", run.steps.disk_bytes_max, DISK_BYTES_MAX)
    run.steps.disk_bytes_max = None


@SNAPSHOTS.scripted(seeds=2, points=2)
def disk_budget(run: Run) -> None:
    """During 400 operations on two keys, no disk ever holds more than 3,000 bytes."""
    _work_within_disk_budget(run, 400)


@SNAPSHOTS.scripted()
def restart_from_snapshot(run: Run) -> None:
    """All servers crash at once, and recover from their snapshots and the rest of their logs."""
    run.call(Put("early", "x"))
    for _ in range(3):
        run.work(run.random.randint(15, 30))
        run.crash(*run.servers)
        run.restart(*run.servers)
    run.call(Get("early"))
    run.finish()


@SNAPSHOTS.scripted(seeds=4, points=2)
def lagging_follower(run: Run) -> None:
    """A follower misses 200 operations, while the other disks stay within the budget.

    It catches up within 2 s, and later takes over with all the data.
    """
    leader = _settled_leader(run)
    follower, other = run.random.sample(run.others(leader), 2)
    run.crash(follower)
    run.call(Put("early", "x"))
    _work_within_disk_budget(run, 200)
    committed = run.state(run.leader()).commit_index
    run.restart(follower)
    run.expect_within(
        2000,
        lambda: run.state(follower).commit_index >= committed,
        f"{follower} restarted 2,000 ms ago, but its commit index hasn't reached {committed}.",
    )
    run.crash(other)
    run.work(3)
    run.crash(leader)  # only the follower has the latest entries now
    run.restart(other)
    run.call(Get("early"))
    run.finish()


@SNAPSHOTS.scripted()
def retry_after_snapshot(run: Run) -> None:
    """A client retries an Append whose log entry has long been compacted."""
    _retry_with_new_leader(run, 30)


@SNAPSHOTS.scripted(seeds=15, points=2)
def late_snapshots(run: Run) -> None:
    """Duplicates of the messages that brought a follower up to date arrive again much later."""
    for _ in range(2):
        follower = run.random.choice(run.others(run.leader()))
        run.crash(follower)
        run.start_load()
        run.sleep(500)
        run.restart(follower)
        nemeses.replay_old_messages(run, lambda: run.sleep(run.random.uniform(0, 400)))
        nemeses.crash_leaders(run, 1)
    run.finish()


SNAPSHOTS.scripted(seeds=20, points=2, network=UNRELIABLE)(leader_churn)
SNAPSHOTS.fuzzed(partial(key_value, max_log_entries=4), seeds=50)


# --- Stage 8 --------------------------------------------------------------------------------------


@READS_AND_MEMBERSHIP.scripted(COMPACTING, seeds=3)
def reads_skip_the_log(run: Run) -> None:
    """30 Gets cause no disk write on any server, and take at most 60 ms each on average."""
    _settled_leader(run)
    run.sleep(500)
    mark, began_ms = run.mark(), run.sim.now_ms
    for _ in range(30):
        run.call(Get("b"))
    writes = [event for event in run.events_since(mark, "save") if event.node in run.servers]
    run.budget("disk writes", len(writes), 0)
    run.budget("ms per read", (run.sim.now_ms - began_ms) / 30, 60)


READS_AND_MEMBERSHIP.scripted(COMPACTING, seeds=10)(deposed_leader)


@READS_AND_MEMBERSHIP.scripted(COMPACTING, seeds=20)
def read_from_new_leader(run: Run) -> None:
    """The leader crashes right after acknowledging a write. Reads race with the next election."""
    for number in range(4):
        run.call(Put("a", f"{number};"))
        old = run.leader()
        run.isolate(old)
        run.crash(old)
        for client in run.clients:
            run.submit(client, Get("a"))
        # Slow replies keep the new leader from learning what is committed.
        new = run.leader()
        for name in run.others(new):
            link = Link(name, new, delay_ms=(60, 100), reorder=0.5, loss=0.3)
            run.inject(link, f"messages from {name} to {new} are slow and unreliable")
        run.sleep(500)
        run.finish()


@READS_AND_MEMBERSHIP.scripted(COMPACTING, seeds=10)
def read_with_late_replies(run: Run) -> None:
    """A deposed leader receives old replies from its followers while it handles a read."""
    old = _settled_leader(run)
    run.call(Put("a", "old;"))
    run.submit("c1", Get("a"))

    def depose() -> None:
        run.wait_for("c1")
        for name in (*run.others(old), "c2"):
            run.inject(Link(old, name, block=True), f"messages from {old} to {name} are lost")
            run.inject(Link(name, old, loss=1.0), f"new messages from {name} to {old} are lost")
        run.call(Put("a", "new;"), "c2")
        run.submit("c1", Get("a"))
        run.sleep(20)

    nemeses.replay_old_messages(run, depose)
    run.finish()


def complete_change(run: Run, change: AddServer | RemoveServer) -> None:
    """Update the test's list of members after a change has returned."""
    if isinstance(change, AddServer):
        run.groups[""] += (change.server,)
    else:
        run.groups[""] = tuple(run.others(change.server))
        run.crash(change.server)


def _add(run: Run, name: NodeId) -> None:
    run.call(AddServer(name))
    complete_change(run, AddServer(name))


def _remove(run: Run, name: NodeId) -> None:
    run.call(RemoveServer(name))
    complete_change(run, RemoveServer(name))


@READS_AND_MEMBERSHIP.scripted(seeds=2)
def idle_spares(run: Run) -> None:
    """Servers that haven't been added don't disturb the leader."""
    _settled_leader(run)
    run.expect_stable_leader(2000)


@READS_AND_MEMBERSHIP.scripted()
def grow(run: Run) -> None:
    """After growing from three to five servers, the cluster tolerates two crashes but not three."""
    run.work(25)
    _add(run, "n4")
    _add(run, "n5")
    run.crash(*run.random.sample(run.servers[:3], 2))
    run.work(3)
    run.restart(*run.servers)
    run.work(25)
    run.crash(*run.servers[:5])
    run.restart(*run.random.sample(run.servers[:3], 2))
    run.submit("c1", Append("a", "x"))
    run.sleep(2000)
    run.expect(not run.is_idle("c1"), "A write succeeded while three of five members were down.")
    run.finish()


@READS_AND_MEMBERSHIP.scripted(points=2)
def replace_every_server(run: Run) -> None:
    """Under load, all three servers are replaced one by one, starting with the leader."""
    run.call(Put("early", "x"))
    run.start_load(["c2", "c3"])
    leader = run.leader()
    for old, new in zip((leader, *run.others(leader)), run.servers[3:], strict=True):
        _add(run, new)
        _remove(run, old)
    run.crash(*run.groups[""])
    run.restart(*run.random.sample(run.groups[""], 2))
    run.call(Get("early"))
    run.finish()


@READS_AND_MEMBERSHIP.scripted(seeds=10)
def concurrent_changes(run: Run) -> None:
    """A leader is cut off with two spare servers, and is asked to add both at once."""
    leader = _settled_leader(run)
    run.partition([leader, "n4", "n5", "c1", "c3"], with_rest=["c2"])
    run.submit("c1", AddServer("n4"))
    run.submit("c3", AddServer("n5"))
    run.call(Append("a", "x"), "c2")
    run.sleep(1500)
    run.expect(
        not (run.is_idle("c1") or run.is_idle("c3")),
        f"AddServer returned although {leader} couldn't reach any other original member.",
    )
    run.groups[""] += ("n4", "n5")
    run.finish()


@READS_AND_MEMBERSHIP.scripted(seeds=20)
def interrupted_change(run: Run) -> None:
    """A leader of four servers can't reach a majority for a change, and then restarts.

    The change must not return until then. It must finish afterward, even with a follower down.
    """
    _add(run, "n4")
    leader = _settled_leader(run)
    down, first, second = run.random.sample(run.others(leader), 3)
    changes: list[AddServer | RemoveServer] = [AddServer("n5"), RemoveServer(second)]
    change = run.random.choice(changes + [RemoveServer(leader)] * 3)
    side = [leader]
    # Once `second` is removed, the leader and `first` would be a majority.
    if change != RemoveServer(second) and run.random.randint(1, 2) == 2:
        side.append(first)
    run.partition([*side, "c1"])
    run.submit("c1", change)
    run.sleep(100)
    run.expect(not run.is_idle("c1"), f"{change} returned, but no majority could store it.")
    run.crash(leader, down)
    run.heal()
    run.restart(leader)
    run.wait_for("c1")
    complete_change(run, change)
    run.finish()


@READS_AND_MEMBERSHIP.scripted(seeds=4)
def competing_changes(run: Run) -> None:
    """Two successive leaders of four servers each add a different spare, during partitions."""
    _add(run, "n4")
    first = _settled_leader(run)
    run.partition([first, "n5", "c1"], with_rest=["c2", "c3"])
    run.submit("c1", AddServer("n5"))
    second = run.leader(run.others(first))
    ally, other = run.random.sample(run.others(first, second), 2)
    run.partition([second, ally, "n6", "c3"], with_rest=["c1", "c2"])
    run.isolate(other)
    run.submit("c3", AddServer("n6"))
    run.within(2000, lambda: run.is_idle("c3"))
    run.heal()
    run.partition([first, other, "n5", "c1", "c2"], with_rest=["c3"])
    run.submit("c2", Append("a", "x"))
    run.within(2000, lambda: run.is_idle("c2"))
    run.groups[""] += ("n5", "n6")
    run.finish()


@READS_AND_MEMBERSHIP.scripted(seeds=15, points=2, network=UNRELIABLE)
def changes_with_faults(run: Run) -> None:
    """Crashes, partitions and late duplicates interrupt membership changes under load."""
    run.start_load(["c2", "c3"])
    for new in run.servers[3:5]:
        for change in (AddServer(new), RemoveServer(run.random.choice(run.groups[""]))):
            run.submit("c1", change)
            nemeses.mixed_faults(run, 1)
            run.wait_for("c1", 2 * OPERATION_MS)
            complete_change(run, change)
    run.finish()


READS_AND_MEMBERSHIP.fuzzed(
    COMPACTING, seeds=40, name="fuzz_reads", remark="The membership doesn't change."
)
