"""Tests that aim single faults at a replicated log. Stages 3 to 8 run them on their own systems.

A seed selects a case, such as the kind of message to lose, and consecutive seeds go through all
cases. The seed also selects the size of the cluster and, with snapshots, when each server compacts.
"""

from collections.abc import Hashable
from functools import partial

from clusterlab.core.node import NodeId
from clusterlab.core.quorum import majority
from clusterlab.core.spec import Get, Put
from clusterlab.project.delays import STOPPED
from clusterlab.project.driver import FAST, Driver
from clusterlab.project.run import Run
from clusterlab.project.situations import (
    SITUATIONS,
    audit,
    expect_catch_up,
    new_leader,
    propose,
    take_over,
)
from clusterlab.project.stages.election import ELECTION
from clusterlab.project.stages.key_value import DISK_BYTES_MAX, KEY_VALUE, SNAPSHOTS
from clusterlab.project.stages.log import RECOVERY, REPLICATION
from clusterlab.project.systems import election, key_value, replicated_log, varied
from clusterlab.project.traffic import Filter, Sent

KINDS = (None, 0, 1, 2, 3, None, 4, 5, 6, 7)
"""Which kind of message a fault hits, in the order of appearance. None means one of every kind."""
SIZES = (3, 3, 3, 3, 4, 5)

ELECTIONS = partial(varied, election, sizes=(2, 3, 3, 4, 5))
LOGS = partial(varied, replicated_log, sizes=SIZES)
STORES = partial(varied, key_value, sizes=SIZES)
UNEVEN = partial(varied, partial(key_value, max_log_entries=4), sizes=SIZES, compacts=True)


def _between_servers(run: Run) -> Filter:
    return lambda sent: sent.src in run.servers and sent.dst in run.servers


# --- Elections ---


@ELECTION.scripted(partial(varied, election, sizes=(1,)), seeds=2, since=2)
def lone_server(run: Run) -> None:
    """A cluster of one server elects that server, also after a crash."""
    epoch = run.state(run.leader()).epoch
    Driver(run).reboot("n1")
    run.expect(run.state(run.leader()).epoch >= epoch, "n1's epoch went backward in a restart.")


@ELECTION.scripted(partial(varied, election, sizes=(2, 4, 4, 5, 6)), seeds=30, since=2)
def half_cannot_elect(run: Run) -> None:
    """Half of the servers never elect a leader, even if old messages arrive. A majority does."""
    driver = Driver(run)
    for name in run.random.choices(run.servers, k=3):
        driver.promote(name, run.servers)
    run.sleep(1000)
    leader = run.leader()
    side = run.random.sample(run.others(leader), len(run.servers) // 2)
    late = driver.traffic.sample(lambda sent: sent.dst in side)
    driver.split(side)
    for _ in range(4):
        run.within(250, lambda: run.leaders(side))
        driver.traffic.repeat(late)
        run.expect(
            not run.leaders(side),
            f"{', '.join(side)} elected a leader, but that is no majority of {len(run.servers)}.",
        )
    driver.keep_away([leader] if len(run.servers) > 2 else [])
    run.leader(driver.members())


@ELECTION.scripted(ELECTIONS, seeds=150, points=2, since=2)
def contested_elections(run: Run) -> None:
    """Elections overlap, while some kinds of messages are slow or repeated, and servers restart."""
    driver = Driver(run)
    driver.set_clocks(run.servers, run.random.choice((1.0, 2.0, 4.0)))
    restart_chance = run.random.choice((0, 0.05, 0.2))
    with driver.traffic.delaying(_slow_kinds(run), "some kinds of messages are delayed"):
        for _ in range(80):
            run.sleep(10)
            driver.traffic.release(run.random.randint(0, 2))
            if run.random.random() < restart_chance:
                driver.reboot(run.random.choice(run.servers))
            if run.random.random() < 0.1:
                driver.reboot(*run.leaders(run.servers))
            if run.random.random() < 0.1:
                name = run.random.choice(run.servers)
                driver.traffic.repeat(driver.traffic.sample(lambda sent: sent.dst == name))  # noqa: B023
    driver.restore()
    driver.keep_away(driver.minority())
    run.leader(driver.members())


def _slow_kinds(run: Run) -> Filter:
    """Match messages at random. Each kind on each link has its own probability."""
    chances: dict[Hashable, float] = {}
    options = run.random.choice(((0, 0, 0, 0.5, 1), (0, 0.3, 0.8), (0.3,)))

    def is_slow(sent: Sent) -> bool:
        key = sent.src, sent.dst, type(sent.msg).__name__
        if key not in chances:
            chances[key] = run.random.choice(options)
        return _between_servers(run)(sent) and run.random.random() < chances[key]

    return is_slow


# --- Logs ---


def one_lost_message(run: Run) -> None:
    """A server catches up, usually in a bare majority. One message of some kind is lost."""
    driver, kind = Driver(run), run.case(KINDS)
    driver.warm_up()
    for situation in (run.case(SITUATIONS), run.random.choice(SITUATIONS)):
        driver.restore()
        lagging = situation(driver)
        with driver.traffic.losing(
            driver.traffic.first_of_kind(kind, _between_servers(run), "lost")
        ):
            run.sleep(run.random.choice((0, 150)))
            expect_catch_up(driver, lagging)
    audit(driver, lagging)


def one_way_outage(run: Run) -> None:
    """In a bare majority, one direction of a link fails for a while, but no election follows."""
    driver, is_outgoing = Driver(run), run.case((False, True))
    driver.warm_up()
    follower = run.case(SITUATIONS)(driver)
    driver.wait_for_changes(
        run.random.randint(0, 4), [follower] if run.random.random() < 0.7 else None
    )
    if (leader := driver.leader()) == follower:
        follower = run.random.choice(run.others(leader, *driver.away))
    link = (leader, follower) if is_outgoing else (follower, leader)
    driver.set_clocks(driver.members(), STOPPED)
    driver.set_clocks([leader], 1.0)
    with driver.traffic.losing(
        lambda sent: (sent.src, sent.dst) == link, f"messages from {link[0]} to {link[1]} are lost"
    ):
        for _ in range(run.random.choice((2, 5, 14))):
            propose(driver, leader, 2, ["c1", "c2"])
            run.sleep(25)
    driver.set_clocks(driver.members(), 1.0)
    expect_catch_up(driver, follower)
    driver.restore()


def one_late_message(run: Run) -> None:
    """A server catches up, and one message arrives far too late. Then the leader changes."""
    driver, kind = Driver(run), run.case(KINDS)
    driver.warm_up()
    lagging = run.case(SITUATIONS)(driver)
    with driver.traffic.delaying(
        driver.traffic.first_of_kind(kind, _between_servers(run), "delayed")
    ):
        run.sleep(run.random.choice((0, 150)))
        driver.write(run.random.choice((1, 1, 2, 3, 6)))
    if run.random.random() < 0.5:  # an old reply must not pass for one to these writes
        leader = driver.leader()
        with driver.traffic.losing(
            lambda sent: sent.src == leader, f"{leader}'s messages are lost"
        ):
            propose(driver, leader, 2, ["c1", "c2"])
            run.sleep(16)
            driver.traffic.release()
    driver.traffic.release()
    audit(driver, lagging)


def interrupted_recovery(run: Run) -> None:
    """Servers restart while one of them is catching up, and then the leader changes."""
    driver, moment = Driver(run), run.case(range(1, 6))
    driver.warm_up()
    lagging = run.case(SITUATIONS)(driver)
    if run.random.random() < 0.3:
        propose(driver, driver.leader(), 2, ["c1", "c2"])
    if moment <= 3:
        driver.wait_for_changes(moment, [lagging])
    else:
        driver.wait_for_changes(run.random.randint(1, 8))
    leader = driver.current_leader(run.others(lagging, *driver.away))
    leader = leader or run.random.choice(run.others(lagging))
    driver.reboot(*run.random.choice(([], [lagging], [lagging], [leader], [lagging, leader])))
    run.sleep(run.random.choice((0, 0, 0, 30)))
    driver.keep_away([leader, *driver.minority(leader, lagging)[1:]])
    driver.promote(
        run.random.choice((lagging, run.random.choice(driver.members()))), driver.members(), 400
    )
    expect_catch_up(driver, lagging)
    audit(driver, lagging)


def brief_leaders(run: Run) -> None:
    """One leader after another is elected by a bare majority, and reaches only some servers."""
    driver = Driver(run)
    driver.warm_up()
    driver.set_clocks(run.clients, FAST)
    leaders = [driver.leader()]
    for _ in range(7):
        _lead_briefly(driver, leaders[-1])
        former = leaders[-2:-1] * 2
        candidate = run.random.choice([*former, *run.others(leaders[-1])])
        voters = run.others(*driver.minority(candidate))
        if run.random.random() < 0.6 and leaders[-1] in voters and candidate != leaders[-1]:
            voters = run.others(leaders[-1], *driver.minority(candidate, leaders[-1])[1:])
        driver.keep_away(run.others(*voters))
        if not driver.promote(candidate, voters, 350):
            run.within(400, lambda: driver.current_leader(voters))  # noqa: B023
        leaders.append(driver.current_leader(voters) or leaders[-1])
    driver.keep_away(driver.minority())  # whatever state they are in, any majority must recover
    run.wait_for("c1")
    driver.write()
    driver.restore()
    audit(driver, run.random.choice(run.servers))


def _lead_briefly(driver: Driver, leader: NodeId) -> None:
    run, random = driver.run, driver.random
    reached = random.sample(run.others(leader), random.randrange(majority(len(run.servers))))
    driver.keep_away(run.others(leader, *reached))
    is_deaf = random.random() < 0.25
    with driver.traffic.losing(
        lambda sent: is_deaf and sent.dst == leader and sent.src in reached,
        f"replies to {leader} are lost" if is_deaf else "",
    ):
        propose(driver, leader, random.choice((0, 1, 1, 2, 3)), run.clients)
        committed = run.state(leader).commit_index
        stops_at_commit = random.random() < 0.5
        run.within(
            random.choice((16, 70, 70, 130)),
            lambda: stops_at_commit and run.state(leader).commit_index > committed,
        )
    if random.random() < 0.3:
        receiver = random.choice((leader, random.choice(run.servers)))
        driver.traffic.repeat(driver.traffic.sample(lambda sent: sent.dst == receiver))
    if run.system.may_crash and random.random() < 0.3:
        driver.reboot(random.choice(run.servers))


def slow_messages(run: Run) -> None:
    """Writes come in bursts, while some kinds of messages take much longer than others."""
    driver = Driver(run)
    leader = driver.warm_up()
    driver.set_clocks(run.others(leader), run.random.choice((STOPPED, STOPPED, 1.0)))
    for _ in range(4):
        with driver.traffic.delaying(_slow_kinds(run), "some kinds of messages are delayed"):
            for step in range(12):
                if step % 6 == 0:
                    propose(driver, leader, 3, run.clients)
                run.sleep(15)
                driver.traffic.release(run.random.randint(0, 2))
        driver.traffic.release()
    driver.restore()
    audit(driver, run.random.choice(run.servers))


def reelected_leader(run: Run) -> None:
    """A leader's entries are overwritten. It is elected again, and its old messages arrive."""
    driver, random = Driver(run), run.random
    old = driver.warm_up()
    allies = driver.minority(old)[1:]
    driver.split([old, *allies, "c2", "c3"])
    for _ in range(random.randint(1, 3)):
        propose(driver, old, 2, ["c2", "c3"])
        run.sleep(random.choice((16, 35)))
    run.sleep(35)
    late = driver.traffic.sample(lambda sent: old in (sent.src, sent.dst))
    driver.keep_away([old, *allies])
    driver.set_clocks(["c2", "c3"], STOPPED)
    driver.write(random.randint(1, 2))
    driver.keep_away(allies)
    run.sleep(120)
    is_ally_back = run.case((False, True))
    driver.keep_away([] if is_ally_back else allies)
    with driver.traffic.losing(lambda sent: sent.dst in allies and sent.src != old):
        driver.promote(old, driver.members())
    if is_ally_back:
        driver.traffic.repeat(sent for sent in late if sent.dst in allies)
    else:
        run.sleep(random.choice((0, 40)))
        side = [old, *random.sample(run.others(old, *allies), len(allies))]
        driver.keep_away(run.others(*side))
        for _ in range(3):
            propose(driver, old, 2, ["c1"])
            driver.traffic.repeat(late)
            run.sleep(35)
    run.sleep(20)
    driver.restore()
    audit(driver, old)


@SNAPSHOTS.scripted(UNEVEN, seeds=120, since=2)
def needless_snapshot(run: Run) -> None:
    """Late replies make the leader send a snapshot to a follower that already has the entries.

    The snapshot is late too, and then that follower takes over.
    """
    driver, random = Driver(run), run.random
    first, *_, follower = driver.by_log_limit(run.servers)
    driver.promote(first, run.servers)
    if (leader := driver.warm_up()) == follower:
        follower = first
    driver.write(random.randint(0, 3))
    run.sleep(60)
    driver.set_clocks([follower], STOPPED)
    is_reordered, is_uninformed = run.case((False, True)), run.case((False, True))
    usual = {type(sent.msg) for sent in driver.traffic.sample(lambda sent: sent.dst == follower)}
    mark, compacted = run.mark(), run.state(leader).snapshot_index

    def is_lost(sent: Sent) -> bool:
        """Keep back anything new, such as a snapshot, and perhaps all news of later commits."""
        is_late = is_uninformed and run.state(leader).snapshot_index > compacted
        return sent.dst == follower and (is_late or type(sent.msg) not in usual)

    with driver.traffic.losing(is_lost, f"some messages to {follower} are delayed"):
        _delay_replies(driver, leader, follower, is_reordered=is_reordered)
        run.sleep(random.choice((20, 80)))
        driver.write(0 if is_uninformed else random.choice((0, 1, 2, 2)))
        run.sleep(random.choice((0, 70)))
    snapshots = driver.traffic.sample(
        lambda sent: sent.dst == follower and sent.seq > mark and type(sent.msg) not in usual
    )
    if random.random() < 0.25:
        driver.set_clocks([follower], 1.0)
        driver.promote(random.choice(run.others(leader, follower)), run.servers)
        driver.write(1, "c2")
    driver.traffic.repeat(snapshots)
    driver.restore()
    take_over(driver, follower)


def _delay_replies(driver: Driver, leader: NodeId, follower: NodeId, *, is_reordered: bool) -> None:
    """Let a follower get a burst of writes, and let the leader hear of that only afterward."""
    run, traffic = driver.run, driver.traffic
    burst: list[Sent] = []

    def is_overtaken(sent: Sent) -> bool:
        if is_reordered and sent.dst == follower and sent.src == leader:
            burst.append(sent)
        return sent.after_save and [other for other in burst if other.after_save] == [sent]

    with traffic.delaying(lambda sent: sent.src == follower, f"{follower}'s messages are delayed"):
        with traffic.losing(is_overtaken):
            propose(driver, leader, 3, run.clients)
            run.sleep(32)
        for sent in burst:
            traffic.repeat([sent])
        run.sleep(run.random.choice((15, 70)))
    traffic.release(in_order=run.random.random() < 0.7)


@SNAPSHOTS.scripted(partial(UNEVEN, sizes=(3,)), seeds=80, since=2)
def election_after_snapshot(run: Run) -> None:
    """The leader disappears just as a server has got its snapshot. That server times out first."""
    driver = Driver(run)
    driver.warm_up()
    lagging = run.case((new_leader, *SITUATIONS))(driver)
    compacted = run.state(lagging).snapshot_index
    run.within(700, lambda: run.state(lagging).snapshot_index > compacted)
    if (leader := driver.leader()) != lagging:
        driver.keep_away([leader])
        driver.reboot(*run.random.choice(([], [], [lagging], driver.members())))
        driver.promote(lagging, driver.members(), 300)
    driver.write()
    driver.restore()
    take_over(driver, lagging)


@REPLICATION.scripted(partial(LOGS, sizes=(2, 4, 4, 6)), seeds=10, since=2)
def half_cannot_commit(run: Run) -> None:
    """A leader that reaches exactly half of the servers, including itself, commits nothing."""
    driver = Driver(run)
    leader = driver.warm_up()
    driver.keep_away(run.random.sample(run.others(leader), len(run.servers) // 2))
    propose(driver, leader, 2, [])
    run.sleep(300)  # the driver fails the test as soon as too few servers store a committed entry
    driver.restore()
    expect_catch_up(driver, *run.servers)


@SNAPSHOTS.scripted(seeds=3, since=2)
def disk_budget_with_faults(run: Run) -> None:
    """The budget of `disk_budget` also holds for reads, between restarts and after catching up."""
    driver, kind = Driver(run), run.case(("reads", "restarts", "catching up"))
    follower = run.random.choice(run.others(driver.warm_up()))
    if kind == "catching up":
        driver.keep_away([follower])
        run.work(30)
        driver.keep_away([])
    run.steps.disk_bytes_max = 0
    for number in range(240):
        run.call(Get("a") if kind == "reads" else Put("a", f"{number:08}"))
        if kind == "restarts" and number % 5 == 0:
            driver.reboot(follower)
    run.budget("bytes on a disk", run.steps.disk_bytes_max, DISK_BYTES_MAX)


@RECOVERY.scripted(seeds=5, since=2)
def eager_stale_candidate(run: Run) -> None:
    """Of the two servers that are up, the one that lacks entries always times out first."""
    driver = Driver(run)
    old = driver.warm_up()
    stale = run.random.choice(run.others(old))
    driver.keep_away([stale])
    driver.write(3)
    run.crash(old)
    driver.keep_away([])
    run.record(f"{stale}'s clock runs {FAST} times too fast")
    driver.set_clocks([stale], FAST)
    run.leader(limit_ms=10_000)


@RECOVERY.scripted(partial(varied, replicated_log, sizes=(1, 2)), seeds=8, since=2)
def tiny_clusters(run: Run) -> None:
    """Clusters of one and two servers commit commands, and keep them through crashes."""
    driver = Driver(run)
    for _ in range(3):
        driver.write(2)
        driver.reboot(run.random.choice(run.servers))
    driver.write()


for _stage, _system, _seeds in (
    (REPLICATION, partial(LOGS, may_crash=False), (60, 60, 0, 80, 40)),
    (RECOVERY, LOGS, (60, 60, 90, 160, 30)),
    (KEY_VALUE, STORES, (30, 60, 45, 100, 30)),
    (SNAPSHOTS, UNEVEN, (120, 120, 240, 100, 80)),
):
    _scripts = (
        one_lost_message,
        one_late_message,
        interrupted_recovery,
        brief_leaders,
        slow_messages,
    )
    for _script, _count in zip(_scripts, _seeds, strict=True):
        if _count:
            _stage.scripted(_system, seeds=_count, since=2)(_script)
    _stage.scripted(_system, seeds=36, since=2)(one_way_outage)
    _stage.scripted(partial(_system, sizes=(3, 5, 5)), seeds=24, since=2)(reelected_leader)
