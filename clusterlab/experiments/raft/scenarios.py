"""Short Raft simulations for labs 15 to 17. Those that return a `Plot` work with `explorable`."""

from statistics import median

from clusterlab.core.display.plot import Plot
from clusterlab.core.network import Network
from clusterlab.core.spec import Get, Put
from clusterlab.protocols.client import Client, counting_writes
from clusterlab.protocols.raft import LEADER, Raft
from clusterlab.protocols.raft.messages import AppendEntries
from clusterlab.protocols.raft.production import LeasedRaft
from clusterlab.sim import Simulation

__all__ = ["catch_up", "crash_after_acknowledging", "lease_reads", "time_to_elect"]

RUNS = 10
ELECTION_LIMIT_MS = 3_000


def time_to_elect(spread_ms: int = 0, delay_ms: int = 15) -> Plot:
    """Plot how long five servers take to elect their first leader, in each of ten runs.

    Args:
        spread_ms: Election timeouts are drawn from the range of 200 to 200 + `spread_ms` ms.
        delay_ms: The mean message delay. Individual delays differ from it by up to a third.
    """
    servers = Raft.group(5, election_timeout_ms=(200, 200 + spread_ms))
    network = Network(delay_ms=(delay_ms * 2 / 3, delay_ms * 4 / 3))
    elected, failed = [], []
    for run in range(1, RUNS + 1):
        sim = Simulation(servers, network=network, seed=run, record=False)
        while sim.leader() is None and sim.now_ms < ELECTION_LIMIT_MS:
            sim.run(20)
        if sim.leader():
            elected.append((run, sim.now_ms))
        else:
            failed.append((run, sim.now_ms))
    caption = (
        f"With timeouts of 200 to {200 + spread_ms} ms, {len(elected)} of {RUNS} runs elect a "
        f"leader within {ELECTION_LIMIT_MS // 1000} seconds."
    )
    if elected:
        caption += f" Their median time is {median(ms for _, ms in elected):,.0f} ms."
    return Plot(
        dots={"Leader elected": elected, "Still no leader": failed},
        x_label="Run",
        y_label="Time (ms)",
        caption=caption,
        y_max=ELECTION_LIMIT_MS,
    )


class _OneStepBack(Raft):
    """Follows Figure 2 literally: each rejection moves nextIndex back by one entry."""

    def match_hint(self, m: AppendEntries) -> int:
        return m.prev_log_index - 1


def _entries_over_time(server: type[Raft], missed: int) -> list[tuple[float, int]]:
    """Sample the log length of a lagging follower, starting when a new leader is elected."""
    sim = Simulation(server.group(3), network=Network(delay_ms=(5, 10)), record=False)
    first = sim.run_until_leader()
    lagging, current = (node for node in sim.servers if node != first)
    sim.kill(lagging)
    writes = counting_writes("w")
    sim.add_client(Client("writer", servers=(first,), workload=writes, operations=missed))
    sim.run_until(lambda: len(sim.state(current)["log"]) > missed, what="the writes")
    sim.kill(first)
    sim.restart(lagging)
    sim.run_until(lambda: sim.leader() == current, what="the next leader")
    start_ms, samples = sim.now_ms, [(0.0, 0)]
    while samples[-1][1] <= missed:
        sim.run(10)
        samples.append((sim.now_ms - start_ms, len(sim.state(lagging)["log"])))
    return samples


def catch_up(missed: int = 20) -> Plot:
    """Plot how a follower catches up under a new leader, with and without fast backtracking.

    Args:
        missed: The number of entries that are written while the follower is down.
    """
    slow, fast = (_entries_over_time(server, missed) for server in (_OneStepBack, Raft))
    return Plot(
        {"One entry per rejection": slow, "Fast backtracking": fast},
        x_label="Time since the election (ms)",
        y_label="Entries in the follower's log",
        caption=(
            f"Catching up on {missed} entries takes {slow[-1][0]:,.0f} ms with one entry per "
            f"rejection, and {fast[-1][0]:,.0f} ms with fast backtracking."
        ),
    )


def crash_after_acknowledging(server: type[Raft]) -> Simulation:
    """Crash a leader that has acknowledged a write, before its followers learn of the commit.

    The write is in all three logs. After the crash, the simulation runs for one more second.
    """
    sim = Simulation(server.group(3), seed=1)
    leader = sim.run_until_leader()
    sim.run(200)
    length = len(sim.state(leader)["log"]) + 1
    sim.add_client(Client("client", servers=(leader,), workload=(Put("x", 1),)))
    followers = [node for node in sim.servers if node != leader]
    sim.run_until(lambda: all(len(sim.state(node)["log"]) == length for node in followers))
    for node in followers:  # block messages from the leader, but let the replies through
        sim.link(leader, node, block=True)
    sim.run_until(lambda: bool(sim.history.ok()), what="the acknowledgment")
    sim.kill(leader)
    sim.heal()
    sim.run(1_000)
    return sim


def lease_reads(slowdown: float = 1) -> Plot:
    """Plot the reads that a partitioned leader serves under its lease.

    The lease lasts 320 ms on the leader's clock, and the followers wait for at least 400 ms before
    they elect a new leader, which then acknowledges a write.

    Args:
        slowdown: How many times slower the leader's clock runs than the other clocks.
    """
    servers = LeasedRaft.group(
        3, clock_rate_bound=1.25, election_timeout_ms=(400, 600), heartbeat_ms=100
    )
    sim = Simulation(servers, network=Network(delay_ms=(2, 4)))
    leader = sim.run_until_leader()
    others = tuple(node for node in sim.servers if node != leader)
    sim.add_client(Client("writer", servers=(*others, leader), retry_ms=50))
    sim.invoke("writer", Put("x", "old"))
    sim.skew(leader, rate=1 / slowdown)
    sim.add_client(Client("reader", servers=(leader,), workload=(Get("x"),) * 60, every_ms=40))
    sim.run_until(lambda: bool(sim.history.acknowledged().get("reader")), what="a lease")
    sim.partition([leader, "reader"], [*others, "writer"])
    start_ms = sim.now_ms
    sim.run_until(lambda: any(sim.state(node)["role"] == LEADER for node in others))
    sim.invoke("writer", Put("x", "new"))
    written_ms = sim.now_ms - start_ms
    sim.run(2_000 - written_ms)
    starts = [op.invoked_ms - start_ms for op in sim.history.ok() if op.client == "reader"]
    reads = [(ms, count) for count, ms in enumerate(starts) if ms >= 0]
    stale = [read for read in reads if read[0] > written_ms]
    return Plot(
        {"New write acknowledged": [(written_ms, 0), (written_ms, 45)]},
        dots={"Correct read": reads[: len(reads) - len(stale)], "Stale read": stale},
        x_label="Time since the partition (ms)",
        y_label="Reads served by the old leader",
        caption=(
            f"The new leader acknowledges a write after {written_ms:.0f} ms. The old leader "
            f"serves {len(reads)} reads, of which {len(stale)} are stale."
        ),
    )
