"""The tests of stages 4 and 5: log replication, and recovery from crashes and partitions."""

from functools import partial

from clusterlab.check.model.bounds import Bounds
from clusterlab.core.display.words import pluralize
from clusterlab.core.faults import Link
from clusterlab.core.network import Network
from clusterlab.core.node import NodeId
from clusterlab.project import nemeses
from clusterlab.project.delays import Delays, elect, run_clocks
from clusterlab.project.log_probe import APPLIES, COMMITTED_ON_MAJORITY
from clusterlab.project.nemeses import LOSSY, UNRELIABLE
from clusterlab.project.old_entries import expect_commit_rule
from clusterlab.project.operations import Submit
from clusterlab.project.run import ELECTION_MS, OPERATION_MS, ExpectationError, Run
from clusterlab.project.stage import Stage
from clusterlab.project.systems import replicated_log

REPLICATION = Stage(4, "replication", "Log replication", replicated_log)
RECOVERY = Stage(5, "recovery", "Recovery", replicated_log)
FIVE = partial(replicated_log, size=5)
FIVE_WITHOUT_CRASHES = partial(FIVE, properties=(COMMITTED_ON_MAJORITY,))


def _applied(run: Run, server: NodeId) -> int:
    return int(vars(run.sim.node(server))["commands_applied"])


def _catch_up(run: Run, limit_ms: float = OPERATION_MS) -> None:
    """Wait until every running server has applied every command that any server ever has."""
    notes = [event.data for event in run.events_since(0, "note")]
    total = max((note["data"][0] for note in notes if note["name"] == APPLIES), default=0)
    if name := run.catch_up(run.servers, lambda name: _applied(run, name) < total, limit_ms):
        raise ExpectationError(
            f"{name} has been up and connected for {limit_ms:,} ms, but it has applied only "
            f"{_applied(run, name)} of {total} commands."
        )


def _settled_leader(run: Run) -> NodeId:
    run.work(1)
    run.sleep(1000)
    return run.leader()


def _propose(run: Run, server: NodeId, count: int, padding: int = 0) -> list[str]:
    """Call `propose` on a server, without a client that would retry."""
    run.record(f"the test calls propose on {server} {pluralize(count, 'time')}")
    commands = [f"y{run.mark()}.{number}".ljust(padding, "_") for number in range(count)]
    for command in commands:
        run.sim.submit(server, Submit(command))
    run.sim.advance_to(run.sim.now_ms)
    return commands


def _finish(run: Run) -> None:
    run.finish()
    _catch_up(run)


@REPLICATION.scripted()
def basic_agreement(run: Run) -> None:
    """Every server applies the leader's commands in order, once for each call of `propose`."""
    leader = _settled_leader(run)
    mark = run.mark()
    _propose(run, run.others(leader)[0], 1)  # a follower must refuse
    commands = _propose(run, leader, 1)
    run.sleep(100)
    commands += _propose(run, leader, 4)
    run.record(f"the test proposes {commands[0]!r} again")
    run.sim.submit(leader, Submit(commands[0]))
    commands.append(commands[0])
    run.sleep(1000)
    for name in run.servers:
        notes = [event.data for event in run.events_since(mark, "note") if event.node == name]
        applied = [note["data"][1] for note in notes if note["name"] == APPLIES]
        run.expect(
            applied == commands,
            f"The leader was given {commands}, but a second later {name} has applied {applied}.",
        )


@REPLICATION.scripted(seeds=3)
def latency_budget(run: Run) -> None:
    """A client that submits a command now and then waits at most 48 ms for it, on average."""
    _settled_leader(run)
    waited_ms = 0.0
    for _ in range(30):
        run.sleep(run.random.uniform(0, 100))  # or the commands fall in step with the heartbeats
        began_ms = run.sim.now_ms
        run.work(1)
        waited_ms += run.sim.now_ms - began_ms
    run.budget("ms per command", waited_ms / 30, 48)


@REPLICATION.scripted(seeds=3)
def traffic_budget(run: Run) -> None:
    """30 commands of 1,000 bytes, one every 50 ms, take at most 700 messages and 250,000 bytes."""
    leader = _settled_leader(run)
    mark, before = run.mark(), _applied(run, leader)
    for _ in range(30):
        _propose(run, leader, 1, padding=1000)
        run.sleep(50)
    run.expect_within(
        1000,
        lambda: _applied(run, leader) >= before + 30,
        f"{leader} was given 30 commands, but it didn't apply all of them.",
    )
    messages, size = run.traffic_since(mark)
    run.budget("messages", messages, 700)
    run.budget("bytes", size, 250_000)


@REPLICATION.scripted(FIVE, points=2)
def majority_required(run: Run) -> None:
    """Three of five servers can commit a command. Two cannot, even with duplicated messages."""
    leader = _settled_leader(run)
    followers = run.random.sample(run.others(leader), 4)
    run.partition(followers[:2])
    run.work(3)
    run.sleep(200)
    run.partition(followers[:3])
    before = _applied(run, leader)
    _propose(run, leader, 1)
    nemeses.replay_old_messages(run, lambda: None)
    run.expect(
        not run.within(1000, lambda: _applied(run, leader) > before),
        f"{leader} applied a new command although it could reach only {followers[3]}.",
    )


@REPLICATION.scripted()
def follower_catches_up(run: Run) -> None:
    """A follower misses 40 commands. It has applied all of them 3 s after it reconnects."""
    follower = run.others(_settled_leader(run))[0]
    run.isolate(follower)
    run.work(40)
    run.heal()
    run.work(1)
    _catch_up(run, 3000)


@REPLICATION.scripted(seeds=8)
def deposed_leader(run: Run) -> None:
    """A leader is cut off with uncommitted entries, and returns as its successor is cut off."""
    old = _settled_leader(run)
    for name in run.others(old):
        run.inject(Link(name, old, block=True), f"messages from {name} to {old} are lost")
    _propose(run, old, run.random.choice((0, 3, 100)))  # these arrive, but aren't acknowledged
    run.sleep(100)
    run.isolate(old)
    _propose(run, old, run.random.choice((1, 10, 10)))
    run.leader(run.others(old))
    run.work(run.random.randint(1, 3))
    run.sleep(200)
    new = run.leader(run.others(old))
    run.heal()
    run.isolate(new)
    if run.random.random() < 0.5:
        run_clocks(run, [old])  # the old leader times out first
        run.sleep(1000)
        run_clocks(run, run.servers)
    run.work(1)
    _finish(run)


@REPLICATION.scripted(seeds=15, network=LOSSY)
def message_loss(run: Run) -> None:
    """Three clients submit commands while 15% of the messages are lost."""
    run.start_load()
    run.sleep(2500)
    _finish(run)


@REPLICATION.scripted(FIVE, seeds=15, points=2, network=UNRELIABLE)
def late_duplicates(run: Run) -> None:
    """Messages are also duplicated and reordered, and some duplicates arrive much later."""
    run.start_load()
    run.sleep(500)
    for _ in range(2):
        nemeses.replay_old_messages(run, lambda: run.sleep(200))
    _finish(run)


REPLICATION.model_checked(
    "Three servers, one timeout and two commands, with messages in any order.",
    Bounds(timers=1, network="multiset"),
    invoke=(("n1", Submit("x")), ("n1", Submit("y"))),
    until=1,
)


@RECOVERY.scripted()
def power_failure(run: Run) -> None:
    """All servers crash at once. After the restart, they apply the same commands again."""
    for _ in range(3):
        run.work(3)
        run.crash(*run.servers)
        run.restart(*run.servers)
    _finish(run)


@RECOVERY.scripted(seeds=10)
def stale_server_rejoins(run: Run) -> None:
    """A server misses some commands and returns just as the leader crashes. Nothing is lost."""
    for _ in range(3):
        leader = _settled_leader(run)
        stale = run.random.choice(run.others(leader))
        run.isolate(stale)
        run.work(run.random.randint(1, 8))
        run.crash(leader)
        run.heal()
        run.work(2)
        run.restart(leader)
    _finish(run)


@RECOVERY.scripted()
def divergent_logs(run: Run) -> None:
    """An isolated leader accepts 150 commands while the others commit 150.

    After it reconnects, repairing its log takes at most 2 s.
    """
    old = _settled_leader(run)
    run.isolate(old)
    _propose(run, old, 150)
    new = run.leader(run.others(old))
    run.sleep(500)
    _propose(run, run.leader(run.others(old)), 150)
    run.work(1)
    run.sleep(1000)
    run.crash(new)  # the next leader doesn't know where the logs diverge
    run.restart(new)
    run.leader(run.others(old))
    run.heal()
    began_ms = run.sim.now_ms
    run.work(1)
    _catch_up(run)
    run.budget("ms to repair the log", run.sim.now_ms - began_ms, 2000)


def _crash_next_leader(run: Run, *, may_commit: bool) -> NodeId:
    """Crash the next leader, either before it replicates anything or as soon as it commits."""
    leader = run.leader(limit_ms=OPERATION_MS)
    if may_commit:
        committed = run.state(leader).commit_index
        run.within(300, lambda: run.state(leader).commit_index > committed)
        run.isolate(leader)
    else:
        run.isolate(leader)
        # A long burst separates old entries from a new leader's no-op, if batches are limited.
        _propose(run, leader, run.random.choice((1, 1, 2, 3, 70)))
    run.crash(leader)
    run.sleep(20)
    run.heal()
    return leader


@RECOVERY.scripted(seeds=40, points=2)
def figure_8(run: Run) -> None:
    """Leaders crash in turn, some before they replicate anything and some as they commit."""
    crashed = _crash_next_leader(run, may_commit=False)
    for may_commit in (False, True, *(run.random.random() < 0.5 for _ in range(5))):
        previous, crashed = crashed, _crash_next_leader(run, may_commit=may_commit)
        run.restart(previous)
    run.leader(limit_ms=OPERATION_MS)
    run.work(1)
    _finish(run)
    expect_commit_rule(run)


@RECOVERY.scripted(seeds=15, network=Network(delay_ms=(5, 30)))
def restarting_followers(run: Run) -> None:
    """Followers restart right after they reply, and then the leader crashes."""
    run.start_load()
    for _ in range(3):
        run.within(ELECTION_MS, lambda: run.leaders(run.servers))
        nemeses.restart_after_sending(run, 300)
        nemeses.crash_leaders(run, 1)
    _finish(run)


@RECOVERY.scripted(FIVE, seeds=15, points=2, network=UNRELIABLE)
def leader_churn(run: Run) -> None:
    """Five servers face crashes, partitions and late duplicates on an unreliable network."""
    run.start_load()
    nemeses.mixed_faults(run, 7)
    _finish(run)


@RECOVERY.scripted(FIVE_WITHOUT_CRASHES, seeds=10)
def late_proposals(run: Run) -> None:
    """A leader's proposals arrive only after its successor has committed other commands.

    This test and the next two also stop some clocks, and check that a majority stores each
    committed entry at all times.
    """
    random, delays = run.random, Delays(run)
    old = _settled_leader(run)
    followers = random.sample(run.others(old), 4)
    delays.connect([old])
    _propose(run, old, random.randint(1, 3))
    if random.random() < 0.5:  # a later proposal overtakes them
        delays.connect([old, followers[0]])
        _propose(run, old, 1)
        delays.within(16)
    new = elect(delays, followers[:3]) or followers[0]
    run_clocks(run, [])
    delays.connect([new, followers[3], random.choice(run.others(old, new, followers[3]))])
    _propose(run, new, 1)
    delays.within(100)
    for name in followers:
        delays.release(old, name)
    run_clocks(run, run.servers)
    _finish(run)


@RECOVERY.scripted(FIVE_WITHOUT_CRASHES, seeds=20)
def returning_leader(run: Run) -> None:
    """A leader is replaced and then elected again. Messages from its first epoch arrive late."""
    random, delays = run.random, Delays(run)
    old = _settled_leader(run)
    follower, *rest = random.sample(run.others(old), 4)
    delays.delay(lambda *link: link != (old, follower), f"only {old}'s messages to {follower} pass")
    _propose(run, old, random.choice((1, 3, 6)))
    delays.within(40)
    delays.connect(rest)
    _propose(run, old, 1)
    new = elect(delays, rest) or rest[0]
    delays.connect([new, old] if random.random() < 0.7 else [new])
    _propose(run, new, random.randint(0, 1))
    delays.within(120)
    leader = elect(delays, [old, new, random.choice(run.others(old, new, follower))]) or old
    delays.connect([old, new])
    _propose(run, leader, random.choice((0, 1, 6)))
    delays.within(120)
    for link in ((follower, old), (old, follower), (follower, old)):
        delays.release(*link)
        delays.within(60)
    run_clocks(run, run.servers)
    _finish(run)


@RECOVERY.scripted(FIVE_WITHOUT_CRASHES, seeds=6)
def late_catch_up(run: Run) -> None:
    """A lagging follower's messages to the leader are answered only two elections later."""
    delays = Delays(run)
    first = _settled_leader(run)
    lagging, ally, *rest = run.random.sample(run.others(first), 4)
    run.isolate(lagging)
    _propose(run, first, 2)
    run.sleep(100)
    run.heal()
    delays.delay(lambda *link: link == (lagging, first), f"{lagging}'s messages to {first} wait")
    delays.within(120)
    asked_ms = run.sim.now_ms
    second = elect(delays, [lagging, ally, rest[0]]) or lagging
    delays.within(100)
    delays.connect([lagging, ally])
    _propose(run, second, 1)
    delays.within(40)
    third = elect(delays, [first, *rest]) or first
    _propose(run, third, 1)
    delays.within(100)
    run_clocks(run, [second])
    links = ((first, lagging), (lagging, ally))
    delays.delay(lambda *link: link not in links, f"only {first} -> {lagging} -> {ally} is open")
    delays.release(lagging, first, asked_ms)
    delays.within(200)
    run_clocks(run, run.servers)
    _finish(run)


RECOVERY.fuzzed(seeds=60)
RECOVERY.model_checked(
    "Three servers, two timeouts and two commands, with messages in any order.",
    Bounds(timers=2, network="multiset"),
    invoke=(("n1", Submit("x")), ("n2", Submit("y"))),
    until=1,
)
