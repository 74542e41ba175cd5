"""Gray failure: the leader's disk is slow, but its heartbeats are on time."""

from clusterlab.core.faults import Kill, Restart
from clusterlab.core.network import Network
from clusterlab.core.node import volatile
from clusterlab.interviews.incidents.building_blocks import both, change, customers, restart
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.raft import ElectionTimeout, HeartbeatDue
from clusterlab.protocols.raft.async_disk import AsyncDisk, DiskDone

SERVERS = ("n1", "n2", "n3")
SHORT_TIMEOUT_MS, LONG_TIMEOUT_MS = (150, 300), (600, 900)
"""Election timeouts. n2 and n3 start with the longer one, so that n1 becomes the leader."""
QUICK_MS, SLOW_MS = (1, 10), (600, 900)


class SlowWriteLogger(AsyncDisk):
    """A Raft server that logs slow disk writes."""

    began_ms: int = volatile(0)

    def on_disk_done(self, t: DiskDone) -> None:
        """Log the write if it was slow."""
        if self.is_slow():
            self.note(f"slow fdatasync: took {self.now_ms - self.began_ms} ms")
        super().on_disk_done(t)

    def write(self) -> None:
        """Start a write, and record its start time."""
        if self.unsynced and not self.writing:
            self.began_ms = self.now_ms
        super().write()

    def is_slow(self) -> bool:
        """Whether the current write has taken more than 100 ms."""
        return self.writing > 0 and self.now_ms - self.began_ms > 100


class StepsDownWhenSlow(SlowWriteLogger):
    """A server that steps down and stays out of elections while its disk is slow."""

    def on_heartbeat_due(self, t: HeartbeatDue) -> None:
        """Step down if the disk is slow; otherwise send heartbeats."""
        if self.is_slow():
            self.note("stepping down: disk latency is too high")
            self.leader_id = None
            self.become_follower()
        else:
            super().on_heartbeat_due(t)

    def on_election_timeout(self, t: ElectionTimeout) -> None:
        """Start an election, unless the disk is slow."""
        if self.is_slow():
            self.reset_election_timer()
        else:
            super().on_election_timeout(t)


def slow_disk(scene: Scene) -> None:
    """Slow down the leader's disk."""
    scene.change(*SERVERS, election_timeout_ms=SHORT_TIMEOUT_MS)
    scene.change(scene.cluster.leader() or "n1", sync_ms=SLOW_MS)


def scene(seed: int) -> Scene:
    servers = [
        SlowWriteLogger(
            name,
            members=SERVERS,
            election_timeout_ms=SHORT_TIMEOUT_MS if name == "n1" else LONG_TIMEOUT_MS,
        )
        for name in SERVERS
    ]
    users = customers("c", SERVERS, 4, every_ms=(60, 100), retry_ms=1_000, give_up_ms=4_000)
    return Scene(servers, users, [(3_000, slow_disk)], Network(delay_ms=(2, 6)), seed)


REPAIRED = both(change(*SERVERS, sync_ms=QUICK_MS), Restart("n1"))
INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=8_000,
    actions={
        "stop_n1": Kill("n1"),
        "restart_followers": both(
            restart("n2", after_ms=500),
            lambda scene: scene.later([(1_500, restart("n3", after_ms=500))]),
        ),
        "retry_elsewhere": change("c1", "c2", "c3", "c4", retry_ms=100),
        "slow_leader_steps_down": both(REPAIRED, change(*SERVERS, kind=StepsDownWhenSlow)),
        "shorter_election_timeout": both(REPAIRED, change(*SERVERS, election_timeout_ms=(75, 150))),
        "replace_disk_only": REPAIRED,
    },
    recurrence=((2_000, slow_disk),),
    within_ms=300,
)
