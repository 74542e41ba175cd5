"""Tests of stages 9 and 10 that interrupt a move or a transaction after each of its log entries.

The tests don't know the protocol. They count the entries that the groups commit, and they recognize
the messages between groups by their senders and receivers.
"""

from collections.abc import Hashable
from functools import partial

from clusterlab.core.faults import DropMessage
from clusterlab.core.node import Message
from clusterlab.core.spec import Get, Put
from clusterlab.project.delays import STOPPED
from clusterlab.project.driver import FAST, Driver
from clusterlab.project.operations import SHARDS, Append, MoveShard, Transaction, first_owner
from clusterlab.project.run import Run
from clusterlab.project.stages.shards import SHARDING, TRANSACTING, TRANSACTIONS
from clusterlab.project.systems import ONE_KEY_PER_SHARD, SHARD_LIMITS, sharded, varied
from clusterlab.project.traffic import Filter, Sent

ATTEMPT_MS = 250
MOVES = partial(varied, partial(sharded, size=3), group_counts=(2, 2, 3), compacts=True)
COMMITS = partial(varied, partial(TRANSACTING, size=3), group_counts=(2, 2, 2, 3), compacts=True)


class ContestedStore:
    """A sharded store with a few contested shards, and the operations that the tests run on it."""

    def __init__(self, run: Run) -> None:
        self.run, self.random, self.driver = run, run.random, Driver(run)
        self.traffic = self.driver.traffic
        self.has_transactions = bool(getattr(run.system.spec, "has_transactions", False))
        self.moments = range(9 if self.has_transactions else 4)
        """After how many committed entries an operation can be interrupted."""
        self.group_of = {name: group for group, names in run.groups.items() for name in names}
        self.shards: list[int] = []
        """The contested shards, one from each group. Moves in stage 9 take the first of them."""
        self.quiet_keys: dict[str, str] = {}
        """For each group, a key that no move or transaction touches."""
        for group in self.random.sample(list(run.groups), len(run.groups)):
            own = [shard for shard in range(SHARDS) if first_owner(shard, run.groups) == group]
            contested, quiet = self.random.sample(own, 2)
            self.shards.append(contested)
            self.quiet_keys[group] = ONE_KEY_PER_SHARD[quiet]
        self.keys = [ONE_KEY_PER_SHARD[shard] for shard in self.shards]
        self._entries = 0
        """How many entries this design needs for an undisturbed operation, once that is known."""
        self._used_keys = set(self.keys)
        self._neighbor_chance = self.random.choice((0, 0, 0.5))
        self.owner = first_owner(self.shards[0], run.groups)
        """The target of the latest move of the first contested shard."""
        self.driver.set_clocks(run.clients, FAST)
        for group in run.groups:
            self.driver.leader(group)

    # --- Operations ---

    def move(self) -> MoveShard:
        """Return a move of the first contested shard to another group."""
        self.owner = self.random.choice([group for group in self.run.groups if group != self.owner])
        return MoveShard(self.shards[0], self.owner)

    def _access(self, key: str) -> Get | Put | Append:
        if self.has_transactions and self.random.random() < self._neighbor_chance:
            key = chr(ord(key) + SHARDS)  # another key in the same shard
        self._used_keys.add(key)
        write = self.driver.new_write(key)
        if self.has_transactions and self.random.random() < 0.08:
            return Put(key, f"p{self.run.mark()}.{self.random.randrange(1000)};")
        return write if isinstance(write, Append) and self.random.random() < 0.65 else Get(key)

    def main_operation(self) -> Message:
        """Return a move in stage 9, and a transaction across the groups in stage 10."""
        if not self.has_transactions:
            return self.move()
        keys = [*self.keys, *self.random.sample(self.keys, self.random.choice((0, 0, 1)))]
        return Transaction(tuple(map(self._access, self.random.sample(keys, len(keys)))))

    def rival_operation(self) -> Message:
        """Return an operation that conflicts with the main one."""
        key, chance = self.random.choice(self.keys), self.random.random()
        if not self.has_transactions:
            return self._access(self.random.choice((key, self.keys[0])))
        if chance < 0.2:
            return Transaction((self._access(key),))
        if chance < 0.32:
            return Transaction(tuple(map(Get, self.keys)))
        return self.main_operation() if chance < 0.58 else self._access(key)

    def leave_followers_behind(self) -> None:
        """Cut off one follower of each group."""
        run, driver = self.run, self.driver
        driver.keep_away(
            [self.random.choice(run.others(driver.leader(g), group=g)) for g in run.groups]
        )

    def prepare(self, *, has_lagging: bool = False) -> None:
        """Give the store a past. Optionally, one follower of each group misses some of it."""
        run, random, driver = self.run, self.random, self.driver
        for key in self.keys if random.random() < 0.85 else ():  # an empty shard must move too
            driver.write(1, "c2", key)
        if has_lagging and random.random() < 0.5:
            self.leave_followers_behind()
        for _ in range(random.choice((0, 0, 1) if self.has_transactions else (0, 1, 2))):
            before = self._committed()
            run.call(self.main_operation())
            run.sleep(100)
            self._entries = min(self._committed() - before, 3 * len(self.moments))
            driver.write(random.randint(0, 1), "c3", self.keys[0])
        if not self.has_transactions and random.random() < 0.3:
            run.call(MoveShard(self.shards[0], self.owner), "c3")  # this changes nothing for now
        run.call(Get(self.keys[0]))
        if has_lagging and not driver.away:
            self.leave_followers_behind()

    def _committed(self) -> int:
        return sum(
            max(self.run.state(name).commit_index for name in names)
            for names in self.run.groups.values()
        )

    def start(self, moment: int) -> None:
        """Let c1 start the main operation, and stop once the groups have committed some entries."""
        if self._entries > len(self.moments):
            moment = int((moment + self.random.random()) * self._entries / len(self.moments))
        self.run.submit("c1", self.main_operation())
        if self.has_transactions and self.random.random() < 0.3:  # a design may then abort one
            self.driver.attempt(self.main_operation(), "c2", 0)
            moment += self.random.randint(0, 4)
        goal = self._committed() + moment
        self.run.within(500, lambda: self._committed() >= goal)

    def compete(self, rounds: int) -> None:
        """Let the idle clients try conflicting operations, one after another."""
        for _ in range(rounds):
            if idle := [client for client in self.run.clients if self.run.is_idle(client)]:
                self.driver.attempt(self.rival_operation(), self.random.choice(idle), ATTEMPT_MS)

    def fill_logs(self) -> None:
        """Write to every group until the connected servers have compacted all earlier entries."""
        run, driver = self.run, self.driver
        for group, key in self.quiet_keys.items():
            states = [run.state(name) for name in driver.members(group)]
            goal = max(state.commit_index for state in states)
            for _ in range(max(SHARD_LIMITS) + 1):
                if not driver.attempt(driver.new_write(key), "c3", 2 * ATTEMPT_MS):
                    break
                if all(run.state(name).snapshot_index >= goal for name in driver.members(group)):
                    break

    # --- Faults ---

    def crosses_groups(self, sent: Sent) -> bool:
        """Whether a message goes from one group to another."""
        src, dst = self.group_of.get(sent.src), self.group_of.get(sent.dst)
        return src is not None and dst is not None and src != dst

    def is_external(self, sent: Sent) -> bool:
        """Whether a message goes between groups, or between a group and a client."""
        return self.group_of.get(sent.src, sent.src) != self.group_of.get(sent.dst)

    def nth_class(self, position: int) -> Filter:
        """Match the messages between groups of one class, counted in the order of appearance."""
        positions: dict[Hashable, int] = {}
        return lambda sent: (
            self.crosses_groups(sent)
            and positions.setdefault(type(sent.msg).__name__, len(positions)) == position
        )

    def repeat(self, messages: list[Sent] | None = None) -> None:
        """Deliver old messages from clients and other groups to the current leaders again."""
        leaders = [self.driver.current_leader(self.driver.members(g)) for g in self.run.groups]
        late = self.traffic.sample(self.is_external) if messages is None else messages
        self.traffic.repeat(sent for sent in late if sent.dst in (*leaders, *self.run.clients))
        self.run.sleep(60)

    def replace_leaders(self) -> None:
        """Let the lagging followers catch up and take over. Without any, restart all servers."""
        driver, lagging = self.driver, self.driver.away
        if not lagging:
            driver.reboot(*self.run.servers)
            for group in self.run.groups:
                driver.leader(group)
            return
        driver.keep_away([])
        self.run.sleep(150)
        for name in lagging:
            driver.promote(name, self.run.groups[self.group_of[name]])

    def audit(self) -> None:
        """End the faults, go on for a while, repeat old messages, and check every contested key."""
        run, random, driver = self.run, self.random, self.driver
        driver.restore()
        driver.set_clocks(run.clients, FAST)
        if random.random() < 0.4:
            self.repeat()
        if random.random() < 0.3:
            self.leave_followers_behind()
        for _ in range(random.choice((0, 1) if self.has_transactions else (0, 1, 2))):
            driver.write(1, "c2", self.keys[0])
            run.call(self.main_operation())
        driver.write(1, "c2", self.keys[0])
        if driver.away or random.random() < 0.3:
            self.fill_logs()
            self.replace_leaders()
        self.repeat()
        if not self.has_transactions:
            self._check_single_owner()
        run.stop_load()
        for key in sorted(self._used_keys):
            driver.write(1, "c1", key)

    def _check_single_owner(self) -> None:
        """The owner must serve the shard alone, and no other group may serve an old copy."""
        self.run.stop_load()
        self.driver.split([*self.run.groups[self.owner], "c1"])
        self.driver.write(1, "c1", self.keys[0])
        self.driver.attempt(Get(self.keys[0]), "c2", ATTEMPT_MS)
        self.driver.split()


def lost_between_groups(run: Run) -> None:
    """For a while, the replies to a client or one class of messages between groups are lost."""
    store = ContestedStore(run)
    position = run.case(range(5) if store.has_transactions else (0, 1, 2, 2, 3))
    store.prepare(has_lagging=run.random.random() < 0.3)
    is_lost = store.nth_class(position - 1) if position else lambda sent: sent.dst == "c1"
    with store.traffic.losing(is_lost, "one class of messages is lost"):
        store.start(0)
        run.within(400, lambda: run.is_idle("c1"))
        if store.has_transactions and run.random.random() < 0.7:
            store.driver.attempt(store.main_operation(), "c1", ATTEMPT_MS)
        store.compete(run.random.randint(0, 2))
    store.audit()


def overtaken_messages(run: Run) -> None:
    """One class of messages between the groups arrives only after later operations have run."""
    store = ContestedStore(run)
    position = run.case(range(4 if store.has_transactions else 2))
    store.prepare()
    is_late, sender = store.nth_class(position), run.random.choice([*run.groups, None, None])
    with store.traffic.delaying(
        lambda sent: is_late(sent) and sender in (None, store.group_of[sent.src]),
        "one class of messages between the groups is delayed",
    ):
        store.start(0)
        run.within(400, lambda: run.is_idle("c1"))
        if run.random.random() < 0.5:
            store.compete(2)
    # Retries now get through, but the first copies are still delayed.
    run.stop_load()
    for _ in range(run.random.randint(1, 2)):
        store.driver.write(1, "c2", store.keys[0])
        run.call(store.main_operation())
    store.driver.write(1, "c2", store.keys[0])
    with store.traffic.delaying(
        store.crosses_groups, "all messages between the groups are delayed"
    ):
        late, store.traffic.held = store.traffic.held, []
        store.start(run.random.choice(store.moments))
        store.repeat([*late, *store.traffic.sample(store.crosses_groups)])
    store.traffic.held += late
    store.audit()


def leader_cut_off(run: Run) -> None:
    """A leader loses its followers halfway, but still reaches the others. Then it is replaced."""
    store = ContestedStore(run)
    first, group = run.case(store.moments), run.case(list(run.groups))
    store.prepare()
    for moment in (first, (first + 2) % len(store.moments), run.random.choice(store.moments)):
        store.start(moment)
        _cut_off_leader(store, group)
        run.stop_load()
        store.driver.write(1, "c2", store.keys[0])
        run.sleep(100)
    store.audit()


def _cut_off_leader(store: ContestedStore, group: str) -> None:
    run = store.run
    members = run.groups[group]
    leader = store.driver.leader(group)
    is_deaf = run.random.random() < 0.3  # its last entries then survive without being committed
    with store.traffic.losing(
        lambda sent: (
            {sent.src, sent.dst} <= {*members} and leader == (sent.dst if is_deaf else sent.src)
        ),
        f"messages {'to' if is_deaf else 'from'} {leader} are lost within {group}",
    ):
        run.sleep(run.random.choice((60, 140)))
        store.compete(run.random.randint(0, 1))
    store.driver.keep_away([leader])
    if run.random.random() < 0.5:
        store.driver.reboot(leader)
    store.driver.leader(group)
    store.compete(run.random.randint(0, 1))
    store.driver.keep_away([])


def snapshot_halfway(run: Run) -> None:
    """The groups lose contact halfway, and take snapshots.

    Then all servers restart, or followers that have only these snapshots take over.
    """
    store = ContestedStore(run)
    moment, has_lagging = run.case(store.moments[1:]), run.case((False, True))
    store.prepare(has_lagging=has_lagging)
    if not store.has_transactions and run.random.random() < 0.4:
        store.driver.write_without_reply("c2", store.driver.new_write(store.keys[0]))
    store.start(moment)
    _drop_in_flight(store)
    with store.traffic.losing(
        lambda sent: store.crosses_groups(sent) or "c1" in (sent.src, sent.dst),
        "the groups can't reach each other or c1",
    ):
        store.fill_logs()
        store.replace_leaders()
        store.compete(run.random.randint(0, 3))
    store.audit()


def _drop_in_flight(store: ContestedStore) -> None:
    for message in store.run.sim.in_flight():
        groups = {store.group_of.get(name) for name in (message.src, message.dst)}
        if len(groups) == 2 and message.seq is not None:
            store.run.sim.apply(DropMessage(message.seq))


def rivals_halfway(run: Run) -> None:
    """The groups lose contact halfway, while other clients use the same keys or move the shards."""
    store = ContestedStore(run)
    moment, has_move = run.case(store.moments[1:]), run.case((False, True))
    store.prepare()
    old = store.traffic.sample(store.is_external)
    store.start(moment)
    _drop_in_flight(store)
    with store.traffic.losing(store.crosses_groups, "the groups can't reach each other"):
        if run.random.random() < 0.5:
            store.repeat(old)
        if has_move and not store.has_transactions:
            store.driver.attempt(store.move(), "c3", ATTEMPT_MS)
        store.compete(4)
    if not store.has_transactions:
        run.stop_load()
        run.call(MoveShard(store.shards[0], store.owner))  # concurrent moves end in either order
    store.audit()


def _burst(store: ContestedStore, moves: float) -> None:
    run = store.run
    for client in run.clients:
        if not run.is_idle(client):
            continue
        if run.random.random() < moves:
            shard, group = run.random.choice(store.shards), run.random.choice(list(run.groups))
            run.submit(client, MoveShard(shard, group))
        else:
            run.submit(client, store.rival_operation())


def contention_with_faults(run: Run) -> None:
    """Clients use the same keys at the same moment, while messages are slow and leaders change."""
    store, random = ContestedStore(run), run.random
    is_slow = store.nth_class(run.case(range(6 if store.has_transactions else 3)))
    with store.traffic.delaying(
        lambda sent: store.is_external(sent) and random.random() < (0.6 if is_slow(sent) else 0.1),
        "some messages between clients and groups are delayed",
    ):
        for _ in range(20):
            _burst(store, 0 if store.has_transactions else 0.35)
            run.sleep(random.choice((20, 60, 100)))
            store.traffic.release(random.randint(0, 5))
            if random.random() < 0.12:
                members = random.choice(list(run.groups.values()))
                store.driver.reboot(*(members if random.random() < 0.4 else run.leaders(members)))
            elif random.random() < 0.12:
                store.repeat(store.traffic.sample(store.crosses_groups))
    store.driver.restore()
    if not store.has_transactions:
        run.call(MoveShard(store.shards[0], store.owner))
    store.audit()


def deposed_leader(run: Run) -> None:
    """A group's leader is cut off with a client, which reads after the others have written."""
    store = ContestedStore(run)
    driver, key, group = store.driver, store.keys[0], store.owner
    is_variant = run.case((False, True))
    read = Transaction((Get(key),)) if is_variant and store.has_transactions else Get(key)
    driver.write(1, "c2", key)
    run.call(read)
    old = driver.leader(group)
    driver.split([old, "c1"])
    driver.set_clocks([old], STOPPED)
    if is_variant and not store.has_transactions:
        run.call(store.move(), "c3")
    driver.write(1, "c2", key)
    driver.attempt(read, "c1", 2 * ATTEMPT_MS)
    driver.restore()
    driver.write(1, "c2", key)
    successor = driver.leader(store.owner)  # the next leader must not answer too early either
    driver.keep_away([successor])
    driver.set_clocks(run.clients, 4 * FAST)
    run.call(read)


_SEEDS = {  # for stage 9 and for stage 10
    deposed_leader: (6, 6),
    lost_between_groups: (25, 30),
    overtaken_messages: (24, 16),
    leader_cut_off: (32, 36),
    snapshot_halfway: (60, 64),
    rivals_halfway: (36, 48),
    contention_with_faults: (24, 30),
}
for _script, (_moving, _transacting) in _SEEDS.items():
    SHARDING.scripted(MOVES, seeds=_moving, since=2)(_script)
    TRANSACTIONS.scripted(COMMITS, seeds=_transacting, since=2)(_script)


@SHARDING.scripted(seeds=2, since=2)
def unrelated_epochs(run: Run) -> None:
    """One group has had many more elections. Moves in both directions cause no election."""
    store = ContestedStore(run)
    driver = store.driver
    busy = run.case(list(run.groups))
    for _ in range(4):
        driver.reboot(driver.leader(busy))
    driver.leader(busy)
    run.sleep(1000)
    epochs = {name: run.state(name).epoch for name in map(driver.leader, run.groups)}
    for target in ("g2", "g1"):
        with driver.traffic.losing(store.crosses_groups):
            driver.attempt(MoveShard(0, target), "c1", 300)
        run.wait_for("c1")
    for name, epoch in epochs.items():
        run.expect(
            run.state(name).epoch == epoch,
            f"{name} led its group in epoch {epoch}, but a move of a shard changed that epoch.",
        )


@SHARDING.scripted(seeds=3, since=2)
def deletion_after_faults(run: Run) -> None:
    """Like `old_owner_deletes`, but the target's first replies are lost, and servers restart."""
    driver, (source, target) = Driver(run), run.groups.values()
    key, quiet = ONE_KEY_PER_SHARD[0], ONE_KEY_PER_SHARD[2]
    run.call(Put(key, "x" * 20_000))
    with driver.traffic.losing(
        lambda sent: sent.src in target and sent.dst in source, "messages from g2 to g1 are lost"
    ):
        driver.attempt(MoveShard(0, "g2"), "c1", 600)
        run.sleep(100)
    driver.reboot(*run.case(((), source, target)))
    run.wait_for("c1")
    run.sleep(2000)
    for number in range(60):
        run.call(Put(quiet, f"{number};"))
    for name in source:
        run.budget("bytes on a disk of g1", run.disk_bytes(name), 8000)


@TRANSACTIONS.scripted(COMMITS, seeds=54, since=2)
def move_halfway(run: Run) -> None:
    """A shard moves while a transaction on it is halfway done, and competes with other clients."""
    store = ContestedStore(run)
    moment, is_in_transit = run.case(store.moments), run.case((False, True))
    store.prepare()
    run.call(store.main_operation())
    run.sleep(100)
    mark = run.mark()  # every class of the transactions' messages has now appeared
    store.start(moment)
    _drop_in_flight(store)
    shard = run.random.choice(store.shards)
    targets = [group for group in run.groups if group != first_owner(shard, run.groups)]
    move = MoveShard(shard, run.random.choice(targets))
    classes: set[type] = set()  # those of the transaction's unanswered messages

    def is_transaction(sent: Sent) -> bool:
        if store.crosses_groups(sent) and run.is_idle("c3"):
            classes.add(type(sent.msg))
        return store.crosses_groups(sent) and type(sent.msg) in classes

    with store.traffic.losing(is_transaction, "the transaction's messages between groups are lost"):
        run.sleep(150)
        with store.traffic.losing(lambda sent: is_in_transit and store.crosses_groups(sent)):
            store.driver.attempt(move, "c3", 100 if is_in_transit else 2 * ATTEMPT_MS)
            if not is_in_transit:
                store.compete(run.random.randint(0, 2))
    if is_in_transit:
        early = {type(sent.msg) for sent in store.traffic.sample(lambda sent: sent.seq < mark)}
        with store.traffic.losing(
            lambda sent: store.crosses_groups(sent) and type(sent.msg) not in early,
            "the transaction continues, but the messages of the move are lost",
        ):
            run.sleep(350)
            store.compete(run.random.randint(0, 1))
    run.stop_load()
    if run.random.random() < 0.5:  # what a shard knows of finished transactions must move too
        run.sleep(100)
        run.call(MoveShard(shard, first_owner(shard, run.groups)), "c3")
        store.repeat()
    store.audit()


@TRANSACTIONS.scripted(COMMITS, seeds=9, since=2)
def client_gone_halfway(run: Run) -> None:
    """A client crashes for good halfway through a transaction, and then all servers restart."""
    store = ContestedStore(run)
    store.prepare()
    store.start(run.case(store.moments))
    run.crash("c1")
    _drop_in_flight(store)
    store.replace_leaders()
    for key in store.keys:
        store.driver.write(1, "c2", key)


def without_faults(run: Run) -> None:
    """Every group elects a leader, and a few operations succeed while nothing fails."""
    ContestedStore(run).prepare()


# These tests hold the points of two model checks that were withdrawn. Each seed is the beginning of
# the same seed of that check, so code that earned the point still earns it.
for _stage, _system, _seeds in ((SHARDING, sharded, 4), (TRANSACTIONS, TRANSACTING, 9)):
    _stage.scripted(
        partial(varied, _system, compacts=True),
        seeds=_seeds,
        since=2,
        replaces="prepared_model_check",
    )(without_faults)
