"""Patterns of faults that several stages use. Each leaves the cluster for `Run.finish` to heal."""

from collections.abc import Callable, Sequence

from clusterlab.core.faults import DuplicateMessage, HoldMessage, Kill, ReleaseMessage
from clusterlab.core.network import Network
from clusterlab.core.node import NodeId
from clusterlab.project.run import ELECTION_MS, Run

LOSSY = Network(loss=0.15)
UNRELIABLE = Network(delay_ms=(5, 30), loss=0.1, duplicate=0.1, reorder=0.15)


def _random_group(run: Run) -> tuple[NodeId, ...]:
    return run.random.choice(list(run.groups.values()))


def _leader_or_any(run: Run, members: Sequence[NodeId]) -> NodeId:
    """Wait for a leader, but don't insist on one, because the faults may prevent an election."""
    run.within(ELECTION_MS, lambda: run.leaders(members))
    leaders = run.leaders(members)
    if not leaders:
        return run.random.choice(members)
    return max(leaders, key=lambda name: run.state(name).epoch)


def crash_leaders(run: Run, rounds: int) -> None:
    """Crash one leader after another, sometimes in the middle of a step."""
    for _ in range(rounds):
        members = _random_group(run)
        leader = _leader_or_any(run, members)
        run.sleep(run.random.uniform(0, 300))
        if run.random.random() < 0.5:
            run.inject(Kill(leader, run.random.randrange(3)), f"{leader} crashes in its next step")
        else:
            run.crash(leader)
        run.sleep(run.random.uniform(20, 500))
        run.restart(leader)


def partition_leaders(run: Run, rounds: int) -> None:
    """Put one leader after another into a minority, usually together with a client."""
    for _ in range(rounds):
        members = _random_group(run)
        leader = _leader_or_any(run, members)
        run.sleep(run.random.uniform(0, 200))
        followers = [name for name in members if name != leader]
        minority = [leader, *run.random.sample(followers, (len(members) - 1) // 2 - 1)]
        clients = run.random.sample(run.clients, len(run.clients))
        if run.random.random() < 0.7:
            run.partition([*minority, *clients[:1]], with_rest=clients[1:2])
        else:
            run.partition(minority)
        run.sleep(run.random.uniform(200, 900))
        run.heal()


def restart_everything(run: Run, rounds: int) -> None:
    """Crash all servers of a group at once, as in a power failure."""
    for _ in range(rounds):
        run.sleep(run.random.uniform(300, 900))
        members = _random_group(run)
        run.crash(*members)
        run.sleep(run.random.uniform(0, 100))
        run.restart(*members)


def restart_after_sending(run: Run, duration_ms: float) -> None:
    """Restart followers right after they send a message, to test what they saved before."""
    end_ms = run.sim.now_ms + duration_ms
    while run.sim.now_ms < end_ms:
        mark = run.mark()
        run.within(end_ms - run.sim.now_ms, lambda: run.events_since(mark, "send"))  # noqa: B023
        sender = next((event.node for event in run.events_since(mark, "send")), None)
        is_follower = sender in run.up(run.servers) and sender not in run.leaders(run.servers)
        was_asked = any(event.node == sender for event in run.events_since(mark, "deliver"))
        if sender and is_follower and was_asked and run.random.random() < 0.5:
            run.crash(sender)
            run.restart(sender)


def replay_old_messages(run: Run, meanwhile: Callable[[], None]) -> None:
    """Keep copies of recent messages, call `meanwhile`, and then deliver the copies."""
    copies, seen = [], set()
    for _ in range(40):
        for message in run.sim.in_flight():
            if message.seq is not None and message.seq not in seen:
                seen.add(message.seq)
                if run.random.random() < 0.7 and run.sim.apply(DuplicateMessage(message.seq)):
                    copies.append(run.mark() - 1)
                    run.sim.apply(HoldMessage(copies[-1]))
        run.sleep(8)
    run.record(f"the network has kept duplicates of {len(copies)} messages")
    meanwhile()
    run.record("the old duplicates start to arrive")
    for copy in run.random.sample(copies, len(copies)):
        run.sim.apply(ReleaseMessage(copy))
        run.sleep(3)


def mixed_faults(run: Run, rounds: int) -> None:
    """Mix crashes, partitions and very late duplicates."""
    for _ in range(rounds):
        pattern = run.random.choice((crash_leaders, partition_leaders, restart_everything))
        if run.random.random() < 0.3:
            replay_old_messages(run, lambda: crash_leaders(run, 1))
        else:
            pattern(run, 1)
