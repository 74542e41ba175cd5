"""Steers a cluster into a chosen situation, using only what any correct design must offer.

The driver splits the network, changes the speed of clocks, runs operations and reads
`replica_state`. It can't force a protocol to cooperate, so steering is only an attempt.
Only `write`, `read` and `leader` can fail a test, and they need a connected majority.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from itertools import count

from clusterlab.core.effects import local_time
from clusterlab.core.faults import Partition, Skew
from clusterlab.core.node import Message, NodeId
from clusterlab.core.quorum import majority
from clusterlab.core.replica import ReplicaState
from clusterlab.core.result import Violation
from clusterlab.core.spec import Get
from clusterlab.fuzz.monitor import ViolationError
from clusterlab.project.delays import STOPPED
from clusterlab.project.log_invariants import STORED_ON_MAJORITY, missing_copies, stored_on_majority
from clusterlab.project.operations import Append, Submit
from clusterlab.project.run import OPERATION_MS, Run
from clusterlab.project.traffic import Sent, Traffic

FAST = 2.5
"""The rate of a clock that times out before all others, but still leaves time for a round trip."""
PROMOTION_MS = 900


def progress_of(state: ReplicaState) -> object:
    """Return a cheap value that changes whenever a replica makes progress."""
    return state.role, state.epoch, len(state.log or ()), state.commit_index, state.snapshot_index


class Driver:
    """Controls one run, and checks after every step that committed entries are safely stored."""

    def __init__(self, run: Run) -> None:
        self.run, self.random = run, run.random
        self.traffic = Traffic(run)
        self.away: list[NodeId] = []
        """The servers that are cut off with stopped clocks, so that they start no elections."""
        self.changes: Counter[NodeId] = Counter()
        """How often the role, the epoch, the log or the commit index of each server has changed."""
        self._sides: tuple[tuple[NodeId, ...], ...] = ()
        self._numbers = count(1)
        self._summaries: dict[NodeId, object] = {}
        # With spare servers, the membership changes, but it never shrinks below the first one.
        self._groups: dict[str, tuple[NodeId, ...]] = (
            {"": run.servers} if "" in run.groups else {**run.groups}
        )
        self._copies = majority(min(map(len, run.groups.values())))
        if run.clients:
            run.properties += (stored_on_majority(self._groups, self._copies),)
        self._states = {name: run.state(name) for name in run.servers}
        run.steps.hooks.append(self.check_step)

    def check_step(self, node: NodeId, _trigger: Message | None, _seq: int) -> None:
        """Check `stored_on_majority`, which the monitor would evaluate far more often."""
        if node not in self._states or not self.run.up([node]):
            return
        state = self._states[node] = self.run.state(node)
        summary = progress_of(state)
        if summary == self._summaries.get(node):
            return
        self._summaries[node] = summary
        self.changes[node] += 1
        if self.run.clients:
            servers = next(names for names in self._groups.values() if node in names)
            up = {name: self._states[name] for name in self.run.up(servers)}
            if problem := missing_copies(up, self._copies - len(servers) + len(up)):
                raise ViolationError([Violation(STORED_ON_MAJORITY, problem, self.run.sim.now_ms)])

    # --- Servers ---

    def members(self, group: str = "") -> list[NodeId]:
        """Return the members of a group that are up and not away."""
        return [name for name in self.run.up(self.run.groups[group]) if name not in self.away]

    def leader(self, group: str = "") -> NodeId:
        """Wait for the leader of a group."""
        return self.run.leader(self.members(group), OPERATION_MS)

    def current_leader(self, among: Iterable[NodeId]) -> NodeId | None:
        """Return the server with the highest epoch among those that claim to be the leader."""
        leaders = [name for name in self.run.up(among) if self._states[name].role == "leader"]
        return max(leaders, key=lambda name: self._states[name].epoch, default=None)

    def minority(self, *excluded: NodeId, group: str = "") -> list[NodeId]:
        """Pick as many members as the group can do without."""
        size = len(self.run.groups[group])
        return self.random.sample(self.run.others(*excluded, group=group), size - majority(size))

    def by_log_limit(self, names: Iterable[NodeId]) -> list[NodeId]:
        """Sort servers by their `max_log_entries`, so that the first one compacts most often."""
        return sorted(names, key=lambda name: vars(self.run.sim.node(name))["max_log_entries"])

    def promote(
        self, name: NodeId, among: Collection[NodeId], limit_ms: int = PROMOTION_MS
    ) -> bool:
        """Try to make a server the leader of some connected servers, without any crash.

        Its clock runs fast, and whatever the others send on a timer is lost. Their clocks keep
        running, because a protocol may refuse to vote until it has missed the leader for a while.
        """
        if self.current_leader(among) == name:
            return True

        def is_rival(sent: Sent) -> bool:
            return sent.by_timer and sent.src != name and sent.src in among and sent.dst in among

        self.set_clocks([name], FAST)
        with self.traffic.losing(is_rival, f"the test lets {name} time out first"):
            has_won = self.run.within(limit_ms, lambda: self.current_leader(among) == name)
        self.set_clocks([name], 1.0)
        return has_won

    def wait_for_changes(self, count: int, among: Collection[NodeId] | None = None) -> None:
        """Run until some servers, by default any, have changed this often, or for a while."""
        names = self.run.servers if among is None else among
        goal = count + sum(self.changes[name] for name in names)
        self.run.within(PROMOTION_MS, lambda: sum(self.changes[name] for name in names) >= goal)

    def reboot(self, *names: NodeId) -> None:
        """Crash servers and restart them at once."""
        self.run.crash(*names)
        self.run.restart(*names)

    def set_clocks(self, names: Iterable[NodeId], rate: float) -> None:
        """Change the speed of clocks, without making them jump."""
        sim = self.run.sim
        for name in names:
            if (clock := sim.hosts[name].clock).rate != rate:
                sim.apply(Skew(name, local_time(sim.now_ms, clock) - int(sim.now_ms), rate))

    # --- The network ---

    def split(self, *sides: Sequence[NodeId]) -> None:
        """Separate each side from all other servers and clients. This ends the previous split."""
        apart = [tuple(side) for side in (*sides, *([name] for name in self.away)) if side]
        named = {name for side in apart for name in side}
        rest = tuple(name for name in (*self.run.servers, *self.run.clients) if name not in named)
        groups = tuple(filter(None, (*apart, rest)))
        if groups != self._sides and (apart or self._sides):
            text = f"the network splits into {' | '.join(map(', '.join, groups))}"
            self.run.inject(Partition(groups), text if apart else "the partition ends")
        self._sides = groups

    def keep_away(self, names: Iterable[NodeId]) -> None:
        """Cut off exactly these servers, and stop their clocks. All others are connected again."""
        names = list(names)
        self.set_clocks([name for name in self.away if name not in names], 1.0)
        self.set_clocks(names, STOPPED)
        self.away = names
        self.split()

    def restore(self) -> None:
        """End all faults, and wait for the operations in progress."""
        run = self.run
        self.keep_away([])
        self.set_clocks((*run.servers, *run.clients), 1.0)
        run.restart(*(name for members in run.groups.values() for name in members))
        self.traffic.release()
        run.stop_load()

    # --- Clients ---

    def new_write(self, key: str = "a") -> Message:
        """Return a unique write. It is never a Put, which would erase the traces of a bug."""
        text = f"{next(self._numbers)};"
        return Append(key, text) if self.run.system.spec else Submit(f"w{text}")

    def write(self, times: int = 1, client: NodeId = "c1", key: str = "a") -> None:
        """Run writes, one after another."""
        for _ in range(times):
            self.run.call(self.new_write(key), client)

    def read(self, client: NodeId = "c1", key: str = "a") -> None:
        """Read everything that has been written to a key. A bare log gets another write instead."""
        self.run.call(Get(key) if self.run.system.spec else self.new_write(), client)

    def attempt(self, operation: Message, client: NodeId, limit_ms: float) -> bool:
        """Start an operation unless the client is busy, and return whether it finishes in time."""
        if not self.run.is_idle(client):
            return False
        self.run.submit(client, operation)
        return self.run.within(limit_ms, lambda: self.run.is_idle(client))

    def write_without_reply(self, client: NodeId, operation: Message) -> None:
        """Let a write take effect, but lose its reply. The client retries once its clock runs."""
        with self.traffic.losing(lambda sent: sent.dst == client, f"replies to {client} are lost"):
            self.attempt(operation, client, 90)
        self.set_clocks([client], STOPPED)

    def warm_up(self) -> NodeId:
        """Let every client find the leader, and return the leader."""
        self.leader()
        for client in self.run.clients:
            self.write(1, client)
        return self.leader()
