"""Bad configuration: half of the databases generate a file that breaks every server."""

from functools import partial

from clusterlab.core.history import Invoke
from clusterlab.core.node import NodeId
from clusterlab.interviews.incidents.building_blocks import both, change, restart, set_flags, web
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.load_balancing.deployments import Install, Version, Versioned

SERVERS = ("n1", "n2", "n3")
EVERY_MS = 2_500
LINES, LINES_DOUBLED, LINES_MAX = 60, 120, 100


class Configured(Versioned):
    """A server that loads each new config file. With `careful`, it rejects a broken one."""

    careful: bool = False

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Load a new config file."""
        before = self.installed
        super().on_invoke(src, m)
        if self.careful and self.installed.broken:
            self.installed = before
            self.note("config failed validation; keeping the previous version")
        self.runs = self.installed


def publish(scene: Scene) -> None:
    """Push a new file to all servers periodically. Two of the four databases make it too large."""
    scene.later([(EVERY_MS, publish)])
    if "files" in scene.stopped:
        return
    number = round(scene.now_ms / EVERY_MS)
    is_doubled = number % 4 in (2, 3) or "half" in scene.stopped
    lines = LINES_DOUBLED if is_doubled else LINES
    push_config(scene, Version(number, broken=lines > LINES_MAX))
    for name in SERVERS:
        scene.log(name, f"received config v{number} from db{number % 4 + 1} ({lines} rules)")


def push_config(scene: Scene, file: Version) -> None:
    for name in SERVERS:
        scene.cluster.submit(name, Install(file))


def scene(seed: int) -> Scene:
    servers = {"servers": 3, "server": Configured, "service_ms": (5, 15)}
    return web(seed, [(0, publish)], {"requests_per_s": 50}, servers)


INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=16_500,
    actions={
        "roll_back_file": both(set_flags("files"), partial(push_config, file=Version(0))),
        "restart_servers": restart(*SERVERS, after_ms=500),
        "shed_load": change("lb", admits=0.33),
        "keep_last_good_file": both(change(*SERVERS, careful=True), set_flags()),
        "upgrade_databases": set_flags("half"),
        "publish_again": set_flags(),
    },
    settle_ms=2_000,
)
