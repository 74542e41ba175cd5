"""Building blocks that several incidents share."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from clusterlab.core.faults import Kill, Restart
from clusterlab.core.history import Operation
from clusterlab.core.node import Node, NodeId
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.histories.durability import missing_from_log
from clusterlab.interviews.incidents.scene import DATA_CENTER_NETWORK, Action, Plan, Scene
from clusterlab.protocols.client import Client, Workload, counting_writes, scramble
from clusterlab.protocols.load_balancing import Users, behind_balancer
from clusterlab.protocols.load_balancing.balancer import Balancer
from clusterlab.protocols.load_balancing.messages import Rejected, Work
from clusterlab.protocols.load_balancing.policies import TwoChoices


class SheddingBalancer(Balancer):
    """A load balancer that can shed load and block keys. `with_shedding` adds a routing policy.

    Args:
        admits: The fraction of requests to accept. Retries of a rejected request are also rejected.
        closed_to: The request keys to block, such as customer IDs.
    """

    admits: float = 1.0
    closed_to: tuple[int, ...] = ()

    def on_work(self, src: NodeId, m: Work) -> None:
        """Reject the request or forward it."""
        if m.key in self.closed_to or scramble(m.number) % 100 >= 100 * self.admits:
            self.send(src, Rejected(m, "429 Too Many Requests"))
        else:
            super().on_work(src, m)


def with_shedding(policy: type[Balancer]) -> type[Balancer]:
    """Return a load balancer class that combines this routing policy with load shedding."""
    return type(
        f"SheddingBalancer{policy.__name__}", (SheddingBalancer, policy), {"__module__": __name__}
    )


def web(
    seed: int,
    plan: Plan,
    users: Mapping[str, Any],
    servers: Mapping[str, Any],
    policy: type[Balancer] = TwoChoices,
    others: Iterable[Node] = (),
) -> Scene:
    """Build a web service: users, a load balancer named lb, and servers n1, n2 and so on.

    `users` holds the options for `Users`, and `servers` holds the options for `behind_balancer`.
    """
    nodes = [*behind_balancer(with_shedding(policy), **servers), *others]
    return Scene(nodes, [Users("users", to=("lb",), **users)], plan, DATA_CENTER_NETWORK, seed)


def restart(*names: NodeId, after_ms: float = 1_000) -> Callable[[Scene], None]:
    """Return an action that kills these nodes and restarts them after `after_ms`."""

    def action(scene: Scene) -> None:
        for name in names:
            scene.do(Kill(name))
            scene.later([(after_ms, Restart(name))])

    return action


def change(*names: NodeId, **options: Any) -> Callable[[Scene], None]:
    """Return an action that reconfigures these nodes. See `Scene.change`."""
    return lambda scene: scene.change(*names, **options)


def set_flags(*words: str) -> Callable[[Scene], None]:
    """Return an action that replaces the flags in `Scene.stopped` with these."""

    def action(scene: Scene) -> None:
        scene.stopped = {*words}

    return action


def both(*happenings: Action) -> Callable[[Scene], None]:
    """Return an action that performs several actions in order."""

    def action(scene: Scene) -> None:
        for happening in happenings:
            scene.do(happening)

    return action


def customers(
    prefix: str,
    servers: tuple[NodeId, ...],
    count: int = 3,
    kind: type[Client] = Client,
    work: Callable[[str], Workload] = counting_writes,
    **options: Any,
) -> list[Client]:
    """Create clients that send one request at a time. By default, each writes its own key."""
    waits: dict[str, Any] = {"every_ms": (40, 80), "retry_ms": 150, "give_up_ms": 1_000}
    return [
        kind(name, servers=servers, workload=work(name), **{**waits, **options})
        for name in (f"{prefix}{number}" for number in range(1, count + 1))
    ]


def lost_writes(scene: Scene) -> list[Operation]:
    """Find the acknowledged writes that are missing from the newest leader's log."""
    logs = {name: scene.cluster.state(name).get("log", ()) for name in scene.cluster.servers}
    epochs = {
        name: scene.cluster.status(name).get("epoch", 0)
        for name in logs
        if scene.cluster.status(name).get("role") in LEADER_ROLES
    }
    leader = max(epochs, key=lambda name: epochs[name], default=None)
    return [] if leader is None else missing_from_log(logs[leader], scene.history)
