"""Thread limit: every server has threads for each peer, so scaling out breaks all of them."""

from typing import Any

from clusterlab.core.node import NodeId
from clusterlab.interviews.incidents.building_blocks import both, change, restart, web
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.load_balancing.balancer import Admit, Drain
from clusterlab.protocols.load_balancing.messages import Rejected, Work
from clusterlab.protocols.load_balancing.server import Server

OLD, NEW = ("n1", "n2", "n3", "n4"), ("n5", "n6")
THREADS, THREADS_PER_PEER = 100, 20


class FrontEndServer(Server):
    """A server that runs some threads per fleet member, up to a limit of `threads_max`."""

    fleet: int = len(OLD)
    threads_max: int = THREADS

    def on_work(self, src: NodeId, m: Work) -> None:
        """Reject the request if the thread limit has been reached."""
        if THREADS_PER_PEER * self.fleet >= self.threads_max:
            self.send(src, Rejected(m, "500 Internal Server Error: can't start new thread"))
        else:
            super().on_work(src, m)

    def gauges(self) -> dict[str, Any]:
        """Add the thread count to the server's metrics."""
        return {**super().gauges(), "label": f"{THREADS_PER_PEER * self.fleet} threads"}


def grow(scene: Scene) -> None:
    """Add the new servers to the fleet and put them in rotation."""
    scene.change(*OLD, *NEW, fleet=len(OLD) + len(NEW))
    for name in NEW:
        scene.log(name, "joined the fleet (scale-out for peak season)")
        scene.cluster.submit("lb", Admit(name))


def shrink(scene: Scene) -> None:
    scene.change(*OLD, *NEW, fleet=len(OLD))
    for name in NEW:
        scene.log(name, "removed from the fleet")
        scene.cluster.submit("lb", Drain(name))


def without_new(scene: Scene) -> None:
    for name in NEW:
        scene.cluster.submit("lb", Drain(name))


def scene(seed: int) -> Scene:
    servers = {"servers": 6, "server": FrontEndServer, "service_ms": (20, 40)}
    return web(seed, [(0, without_new), (4_000, grow)], {"requests_per_s": 60}, servers)


INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=8_000,
    actions={
        "remove_new_servers": shrink,
        "restart_servers": restart(*OLD, *NEW, after_ms=300),
        "shed_load": change("lb", admits=0.33),
        "raise_thread_limit": change(*OLD, *NEW, threads_max=4 * THREADS),
        "restart_old_servers": lambda scene: scene.later([(4_000, restart(*OLD, after_ms=300))]),
        "warm_up_slowly": both(
            change("lb", admits=0.5), lambda scene: scene.later([(6_000, change("lb", admits=1.0))])
        ),
    },
    recurrence=((3_000, grow),),
    settle_ms=5_000,
    measure_until_ms=10_000,
)
