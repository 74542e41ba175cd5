"""Tools for scenarios that delay messages over several elections.

A partition loses messages. Here they are held instead, and arrive when the cluster has moved on.
"""

from collections.abc import Callable, Collection, Sequence
from math import inf

from clusterlab.core.faults import HoldMessage, ReleaseMessage, Skew
from clusterlab.core.node import NodeId
from clusterlab.core.snapshot import InFlight
from clusterlab.project.run import Run

POLL_MS = 4
"""Less than the shortest network delay, so that no message arrives before it can be held."""
STOPPED = 0.001
"""The rate of a clock that has all but stopped."""
ELECTION_ATTEMPT_MS = 800


class Delays:
    """Holds the messages on some links. Let time pass only through `within`."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.held: list[InFlight] = []
        self._is_delayed: Callable[[NodeId, NodeId], bool] = lambda _src, _dst: False

    def delay(self, is_delayed: Callable[[NodeId, NodeId], bool], description: str) -> None:
        """From now on, hold each message for which `is_delayed(src, dst)` is true."""
        self._hold()  # messages that were just sent fall under the previous rule
        self._is_delayed = is_delayed
        self.run.record(description)
        self._hold()

    def connect(self, names: Collection[NodeId]) -> None:
        """Hold all messages, except those between the given nodes."""
        self.delay(
            lambda src, dst: src not in names or dst not in names,
            f"messages are delayed, except between {', '.join(sorted(names))}",
        )

    def _hold(self) -> None:
        for message in self.run.sim.in_flight():
            if message.seq is not None and self._is_delayed(message.src, message.dst):
                self.run.sim.apply(HoldMessage(message.seq))
                self.held.append(message)

    def within(self, limit_ms: float, condition: Callable[[], object] = lambda: False) -> bool:
        """Like `Run.within`."""
        end_ms = self.run.sim.now_ms + limit_ms
        while not condition() and self.run.sim.now_ms < end_ms:
            self._hold()
            self.run.within(min(POLL_MS, end_ms - self.run.sim.now_ms), condition)
        self._hold()
        return bool(condition())

    def release(self, src: NodeId, dst: NodeId, due_by_ms: float = inf) -> None:
        """Deliver the held messages of one link in random order, or only those due by some time."""
        chosen = [m for m in self.held if (m.src, m.dst) == (src, dst) and m.due_ms <= due_by_ms]
        self.held = [m for m in self.held if m not in chosen]
        if chosen:
            self.run.record(f"the delayed messages from {src} to {dst} arrive")
        for message in self.run.random.sample(chosen, len(chosen)):
            assert message.seq is not None
            self.run.sim.apply(ReleaseMessage(message.seq))
        self.run.sim.advance_to(self.run.sim.now_ms)


def run_clocks(run: Run, running: Collection[NodeId]) -> None:
    """Stop the clocks of all servers except the given ones, to choose who can time out."""
    for name in run.servers:
        rate = 1.0 if name in running else STOPPED
        if run.sim.hosts[name].clock.rate != rate:
            run.sim.apply(Skew(name, rate=rate))
    run.record(f"the servers whose clocks run are: {', '.join(sorted(running)) or 'none'}")


def elect(delays: Delays, voters: Sequence[NodeId]) -> NodeId | None:
    """Connect only `voters`, and return the leader of a new epoch if they elect one.

    The first voter gets a head start. The current leader's clock stops, so it sends no heartbeats.
    """
    run = delays.run
    epochs = {name: run.state(name).epoch for name in run.leaders(run.servers)}
    current = max(epochs, key=lambda name: epochs[name], default=None)
    candidates = [name for name in voters if name != current]

    def winner() -> NodeId | None:
        leaders = run.leaders(voters)
        return next(
            (n for n in leaders if not current or run.state(n).epoch > epochs[current]), None
        )

    delays.connect(voters)
    for running in (candidates[:1], candidates):
        run_clocks(run, running)
        if delays.within(ELECTION_ATTEMPT_MS, winner):
            break
    return winner()
