"""Cold caches: a rolling restart empties the caches faster than they can refill."""

from collections.abc import Hashable

from clusterlab.core.node import NodeId, durable, volatile
from clusterlab.interviews.incidents.building_blocks import both, change, restart, set_flags, web
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.load_balancing.messages import Work
from clusterlab.protocols.load_balancing.policies import ConsistentHashing
from clusterlab.protocols.load_balancing.server import Server, finished

SERVERS = ("n1", "n2", "n3")
INTERVAL_MS, PAGES = 2_000, 240


class Cached(Server):
    """A server with an in-memory page cache.

    Args:
        hit_ms: The service time for a cache hit.
        keeps: Whether to save the cache to disk and reload it on startup.
    """

    hit_ms: float = 2
    keeps: bool = False
    warm: set[Hashable] = volatile(set())
    written: set[Hashable] = durable(set())

    def on_start(self) -> None:
        """Start with an empty cache, or reload the saved one."""
        super().on_start()
        if self.now_ms == 0:  # the simulation starts with warm caches
            self.warm = set(range(PAGES + 1))
        elif self.keeps:
            self.warm = set(self.written)

    def begin(self, src: NodeId, m: Work) -> None:
        """Start a request, which finishes sooner on a cache hit."""
        super().begin(src, m)
        if m.key in self.warm:
            slot = next(slot for slot, (_, work) in self.working.items() if work is m)
            self.set_timer(finished(slot), self.hit_ms)

    def finish(self, src: NodeId, m: Work) -> None:
        """Cache the page and respond."""
        self.warm.add(m.key)
        if self.keeps and len(self.written) < len(self.warm):
            self.written = set(self.warm)
        super().finish(src, m)

    def gauges(self) -> dict[str, object]:
        """Add the cache size to the server's metrics."""
        return {**super().gauges(), "label": f"{len(self.warm)} pages cached"}


def upgrade(scene: Scene) -> None:
    """Restart a server, and schedule the next restart."""
    scene.later([(INTERVAL_MS / 2 if "fast" in scene.stopped else INTERVAL_MS, upgrade)])
    if "upgrade" not in scene.stopped:
        name = SERVERS[round(scene.now_ms / INTERVAL_MS) % len(SERVERS)]
        scene.log(name, "rebooting to finish a monitoring agent upgrade")
        restart(name, after_ms=100)(scene)


def scene(seed: int) -> Scene:
    servers = {"servers": 3, "server": Cached, "service_ms": (50, 90)}
    users = {"requests_per_s": 70, "keys": PAGES, "attempts": 3}
    return web(seed, [(3_000, upgrade)], users, servers, ConsistentHashing)


INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=13_000,
    actions={
        "stop_upgrade": set_flags("upgrade"),
        "restart_servers": restart(*SERVERS, after_ms=300),
        "more_retries": change("users", attempts=6),
        "persist_caches": both(change(*SERVERS, keeps=True), set_flags()),
        "faster_upgrade": set_flags("fast"),
        "resume_upgrade": set_flags(),
    },
    mitigation_ms=10_000,
    settle_ms=4_000,
    measure_until_ms=14_000,
    min_success_rate=0.9,
)
