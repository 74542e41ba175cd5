"""Tests of stage 8 that aim faults at reads and at membership changes.

A server's idea of the members is private. These tests reveal it by splitting the network: a
majority of the real members must be able to work, and no other set of servers may.
"""

from functools import partial

from clusterlab.core.faults import DropMessage, Link
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import Get
from clusterlab.project.delays import STOPPED
from clusterlab.project.driver import FAST, Driver
from clusterlab.project.operations import AddServer, RemoveServer
from clusterlab.project.run import Run
from clusterlab.project.situations import expect_catch_up, propose
from clusterlab.project.stages import log_faults
from clusterlab.project.stages.key_value import (
    COMPACTING,
    READS_AND_MEMBERSHIP,
    WITH_SPARES,
    complete_change,
)
from clusterlab.project.systems import varied

READERS = partial(varied, COMPACTING, sizes=(3, 3, 4, 5), compacts=True)
CHANGING = partial(varied, WITH_SPARES, compacts=True)
ADMIN = "c3"
"""The client that requests the changes."""

scripted = partial(READS_AND_MEMBERSHIP.scripted, since=2)

# --- Reads ---


@scripted(READERS, seeds=60)
def reads_at_old_leader(run: Run) -> None:
    """A leader is replaced in the middle of a read. Old confirmations arrive during the next read.

    In some runs, the same server has already led and served reads in an earlier epoch.
    """
    driver, random = Driver(run), run.random
    old = driver.warm_up()
    for _ in range(random.randint(0, 8)):
        driver.read()
    history = run.case(("same epoch", "restarted", "deposed"))
    if history != "same epoch":
        if history == "restarted":
            driver.reboot(old)
        else:
            driver.promote(random.choice(run.others(old)), run.servers)
            driver.write(1, "c2")
        driver.promote(old, run.servers)
        old = driver.warm_up()
        if random.random() < 0.7:
            driver.traffic.repeat(driver.traffic.sample(lambda sent: sent.src in run.servers))
            run.sleep(30)
            old = driver.leader()
    if run.case((False, True)):
        with driver.traffic.losing(
            lambda sent: sent.dst == old and sent.src in run.servers,
            f"replies to {old} are delayed",
        ):
            driver.attempt(Get("a"), "c3", random.choice((30, 80)))
    side = [old, *driver.minority(old)[1:]]
    for name in side[1:]:
        run.inject(Link(name, old, duplicate=1.0), f"messages from {name} to {old} arrive twice")
    _use_both_sides(driver, side)
    driver.restore()
    driver.read()


def _use_both_sides(driver: Driver, side: list[NodeId]) -> None:
    """Split the servers. If the rest can commit a write, `side` must not miss that write."""
    run, random = driver.run, driver.random
    late = driver.traffic.sample(lambda sent: sent.dst in side and sent.src in run.servers)
    rest = [name for name in run.up(run.servers) if name not in side]
    driver.keep_away([])
    driver.split([*side, "c1"], [ADMIN])
    driver.set_clocks(side, STOPPED)
    driver.set_clocks(run.clients[:2], FAST)
    if candidates := [name for name in rest if name in run.groups[""]]:
        driver.promote(random.choice(candidates), rest, 400)
    if run.is_idle("c2"):
        driver.attempt(driver.new_write(), "c2", 600)
    if not run.is_idle("c2"):
        return
    if not driver.current_leader(side):
        driver.set_clocks(side, 1.0)
        driver.promote(side[0], side, 400)
    driver.attempt(Get("a") if random.random() < 0.7 else driver.new_write(), "c1", 16)
    driver.set_clocks(side, 1.0)
    run.sleep(random.choice((0, 60)))
    driver.traffic.repeat(late)
    run.within(200, lambda: run.is_idle("c1"))
    if successor := driver.current_leader(rest):  # now its followers can answer the old leader
        driver.split([successor, "c2"], [ADMIN])
        run.sleep(70)


@scripted(READERS, seeds=48)
def reads_at_new_leader(run: Run) -> None:
    """Reads reach a leader at the moment of its election, and its first messages are lost."""
    driver, random = Driver(run), run.random
    is_first_lost, has_lagging_voter = run.case((False, True)), run.case((False, True))
    old = driver.warm_up()
    for _ in range(2):
        successor, voter = random.sample(run.others(old), 2)
        driver.keep_away([voter] if has_lagging_voter else [])
        driver.write(random.randint(1, 3))
        driver.keep_away([old])
        rest = driver.members()
        if random.random() < 0.3:
            driver.reboot(*rest)
        driver.set_clocks(rest, STOPPED)
        driver.set_clocks(["c2"], 2 * FAST)
        mark = run.mark()
        driver.attempt(Get("a"), "c2", 150)  # in the meantime, the client tries every server
        driver.set_clocks([*rest, "c2"], 1.0)
        driver.promote(successor, rest)
        for message in run.sim.in_flight() if is_first_lost else ():
            if message.src == successor and message.seq is not None:
                run.sim.apply(DropMessage(message.seq))
        with driver.traffic.losing(
            lambda sent: sent.after_save and sent.src in run.servers,
            "messages that follow a disk write are lost",
        ):
            requests = driver.traffic.sample(lambda sent: sent.src == "c2")
            driver.traffic.repeat(sent for sent in requests if sent.seq > mark)
            run.sleep(80)
        driver.restore()
        old = driver.warm_up()


# --- Membership ---


class Changes:
    """Requests membership changes, and follows their results as the handout promises."""

    def __init__(self, driver: Driver) -> None:
        self.driver, self.run = driver, driver.run
        self.spares = self.run.random.sample(self.run.servers[3:], 3)
        self._pending: dict[NodeId, AddServer | RemoveServer] = {}
        self.run.steps.hooks.append(self._notice_result)

    def _notice_result(self, client: NodeId, _trigger: Message | None, _seq: int) -> None:
        run = self.run
        if client in self._pending and run.is_idle(client):
            complete_change(run, self._pending.pop(client))

    def pick(self, keep: NodeId = "") -> AddServer | RemoveServer:
        """Choose a change that the handout allows. It often removes the leader."""
        run = self.run
        if len(run.groups[""]) == 3 or (self.spares and run.random.random() < 0.4):
            return AddServer(self.spares.pop())
        leader = self.driver.current_leader(run.others(keep))
        return RemoveServer(run.random.choice([*run.others(keep), *filter(None, [leader] * 3)]))

    def start(self, change: AddServer | RemoveServer, client: NodeId = ADMIN) -> None:
        """Request a change without waiting for it."""
        self.run.submit(client, change)
        self._pending[client] = change

    def make(self, change: AddServer | RemoveServer) -> None:
        """Request a change, and wait for it."""
        self.start(change)
        self.run.wait_for(ADMIN)

    def grow(self, count: int) -> NodeId:
        """Add spares, and return the leader."""
        self.driver.leader()
        for _ in range(count):
            self.make(AddServer(self.spares.pop()))
        return self.driver.warm_up()


def _check_quorums(driver: Driver, suspect: NodeId) -> None:
    """With one server as the leader, a bare majority must work, and half must not."""
    run, random = driver.run, driver.random
    outsiders = [name for name in run.servers if name not in run.groups[""]]
    if random.random() < 0.3:
        driver.reboot(*random.choice(([suspect], driver.members())))
    if random.random() < 0.5:
        driver.promote(suspect, run.up(run.servers))
    leader = driver.leader()
    behind = driver.minority(suspect, leader)
    driver.keep_away([*behind, *outsiders])
    if leader != suspect:  # leave the suspect as the best or the only possible successor
        driver.write(1, "c2")
        ahead = run.others(suspect, leader, *behind)
        driver.keep_away([leader, *ahead[: len(behind) - 1], *outsiders])
        driver.promote(suspect, driver.members())
    driver.write(1, "c2")
    driver.read()
    leader = driver.leader()
    half = [leader, *random.sample(run.others(leader), len(run.groups[""]) // 2 - 1)]
    side = [*half, *run.up(outsiders)]
    if random.random() < 0.5:
        _use_both_sides(driver, side)
        return
    driver.keep_away([])
    driver.split([*side, "c1"], [ADMIN])
    run.expect(
        not driver.attempt(driver.new_write(), "c1", 150),
        f"A write succeeded with only {', '.join(half)} of the members "
        f"{', '.join(run.groups[''])}.",
    )


def _end(driver: Driver) -> None:
    driver.restore()
    expect_catch_up(driver, *driver.members())
    driver.read()


@scripted(CHANGING, seeds=36)
def change_without_majority(run: Run) -> None:
    """The leader reaches neither an old nor a new majority. No change or write may return."""
    driver = Driver(run)
    changes = Changes(driver)
    leader = changes.grow(run.case((0, 1, 2)))
    old = run.groups[""]
    partner, other = run.random.sample(run.others(leader), 2)
    options: list[AddServer | RemoveServer] = [AddServer(changes.spares[-1])]
    options += [RemoveServer(name) for name in (partner, leader) if len(old) > 3]
    change = run.case(options)
    new = {*old} ^ {change.server}
    side = {leader, change.server}
    for name in (partner, other):
        if all(2 * len({*side, name} & {*members}) <= len(members) for members in (old, new)):
            side.add(name)
    driver.split([*sorted(side), "c1", ADMIN])
    changes.start(change)
    run.sleep(40)
    driver.attempt(driver.new_write(), "c1", 300)
    for client, what in ((ADMIN, change), ("c1", "A write")):
        run.expect(
            not run.is_idle(client),
            f"{what} returned with only {', '.join(sorted(side))} connected, while the members "
            f"were changing from {', '.join(old)} to {', '.join(sorted(new))}.",
        )
    _end(driver)


@scripted(CHANGING, seeds=80)
def missed_changes(run: Run) -> None:
    """A member misses several changes and learns of them from the log or a snapshot. Then it leads.

    Duplicates of the requests for the changes arrive too.
    """
    driver = Driver(run)
    changes = Changes(driver)
    lagging = run.random.choice(run.others(changes.grow(run.case((0, 1)))))
    driver.keep_away([lagging])
    for _ in range(run.random.randint(2, 3 if len(changes.spares) == 2 else 4)):
        changes.make(changes.pick(keep=lagging))
        driver.write(run.random.choice((0, 0, 1, 4)))
    driver.keep_away([])
    run.sleep(150)
    if run.random.random() < 0.6:
        driver.traffic.repeat(driver.traffic.sample())
        run.sleep(150)
    _check_quorums(driver, run.random.choice((lagging, lagging, run.groups[""][-1])))
    _end(driver)


@scripted(CHANGING, seeds=100)
def overwritten_change(run: Run) -> None:
    """A change reaches only the leader, its client crashes, and the next leader overwrites it.

    Then the first leader is elected again. It must use the old members, and accept a new change.
    """
    driver, random = Driver(run), run.random
    changes = Changes(driver)
    changes.grow(run.case((0, 0, 1, 1, 2)))
    if run.case((False, True)):
        driver.promote(driver.by_log_limit(run.groups[""])[0], run.servers)
    old = driver.warm_up()
    change = changes.pick(keep=old)
    # The leader can still commit an earlier write, and so take a snapshot during the change.
    with driver.traffic.delaying(lambda sent: sent.dst == old and sent.src in run.servers):
        propose(driver, old, random.choice((0, 2, 2)), ["c1", "c2"])
        run.sleep(31)
    with driver.traffic.losing(
        lambda sent: sent.src == old or (sent.src == ADMIN and sent.dst != old),
        f"{old}'s messages are lost, and {ADMIN} reaches only {old}",
    ):
        run.submit(ADMIN, change)
        run.sleep(16)
        run.crash(ADMIN)
        driver.traffic.release()
    if random.random() < 0.3:
        driver.reboot(old)
    driver.keep_away([old])
    driver.write(random.choice((1, 1, 1, 2, 8)))
    driver.keep_away([])
    run.sleep(200)
    if random.random() < 0.5:
        driver.promote(old, driver.members())
        run.wait_for("c2")
        changes.start(
            AddServer(changes.spares.pop()) if changes.spares else changes.pick(old), "c2"
        )
        run.wait_for("c2")
    _check_quorums(driver, old)
    _end(driver)


@scripted(CHANGING, seeds=200)
def split_during_change(run: Run) -> None:
    """A change reaches some servers, and the network splits. Both sides try to serve clients."""
    driver, random = Driver(run), run.random
    changes = Changes(driver)
    leader = changes.grow(run.case((0, 1, 1, 1, 2)))
    change = changes.pick()
    if run.case((False, True, False)) and len(run.groups[""]) > 3:
        change = RemoveServer(leader)
    others = list(
        dict.fromkeys(name for name in (*run.groups[""], change.server) if name != leader)
    )
    random.shuffle(others)
    side = [leader, *others[: random.choice((1, 1, 1, 2))]]
    reached = random.choice((side, others, others, random.sample(others, 2)))
    heard = random.choice(([], side, side, others))
    with driver.traffic.losing(
        lambda sent: (
            sent.dst == ADMIN
            or (sent.src == leader and sent.dst not in reached)
            or (sent.dst == leader and sent.src in others and sent.src not in heard)
        ),
        f"{leader} reaches only {', '.join(reached)}, and hears from {', '.join(heard) or 'none'}",
    ):
        changes.start(change)
        run.sleep(random.choice((35, 100)))
    if random.random() < 0.3:
        driver.reboot(leader)
    _use_both_sides(driver, side)
    driver.restore()
    if random.random() < 0.5:
        _check_quorums(driver, random.choice(run.groups[""]))
    _end(driver)


@scripted(CHANGING, seeds=60)
def changes_with_brief_leaders(run: Run) -> None:
    """Two clients keep requesting changes, while the network splits again and again."""
    driver, random = Driver(run), run.random
    changes = Changes(driver)
    changes.grow(1)
    driver.set_clocks(run.clients, FAST)
    changes.start(AddServer(changes.spares.pop()), "c2")
    for _ in range(6):
        if run.is_idle(ADMIN) and (changes.spares or len(run.groups[""]) > 3):
            changes.start(changes.pick())
        driver.attempt(random.choice((Get("a"), driver.new_write())), "c1", 0)
        run.sleep(random.choice((10, 20, 40, 90)))
        up = run.up(run.servers)
        side = random.sample(up, random.choice((1, 2, 2, 3)))
        driver.split([*side, *random.sample(run.clients, random.randint(0, 2))])
        if random.random() < 0.3:
            driver.reboot(*run.up([random.choice(up)]))
        candidate = random.choice(run.groups[""])
        voters = [name for name in up if (name in side) == (candidate in side)]
        driver.promote(candidate, voters, 250)
    driver.restore()
    _check_quorums(driver, random.choice(run.groups[""]))
    _end(driver)


scripted(READERS, seeds=20)(log_faults.one_late_message)
