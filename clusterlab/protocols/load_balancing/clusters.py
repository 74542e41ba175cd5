"""Create the nodes of a cluster that serves requests."""

from collections.abc import Mapping, Sequence
from typing import Any

from clusterlab.core.delays import Delay
from clusterlab.core.delays import Exponential as Exponential  # noqa: PLC0414 - exported
from clusterlab.core.delays import LogNormal as LogNormal  # noqa: PLC0414 - exported
from clusterlab.core.delays import Sometimes as Sometimes  # noqa: PLC0414 - exported
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node
from clusterlab.protocols.load_balancing.balancer import Balancer
from clusterlab.protocols.load_balancing.fan_out import Coordinator
from clusterlab.protocols.load_balancing.policies import POLICIES
from clusterlab.protocols.load_balancing.server import Server


def behind_balancer(
    policy: str | type[Balancer] = "round robin",
    *,
    servers: int = 5,
    server: type[Server] = Server,
    speeds: Sequence[float] = (),
    balancer: Mapping[str, Any] | None = None,
    **options: Any,
) -> list[Node]:
    """Create a load balancer `lb` and its servers `n1`, `n2`, ...

    Args:
        policy: The name of a policy in `POLICIES`, or your own `Balancer` subclass.
        servers: The number of servers.
        server: The server class.
        speeds: The relative speeds of the first few servers. The rest run at 1.0.
        balancer: Options for the load balancer, such as `{"health_check_ms": 500}`.
        **options: Options for every server, such as `service_ms=Exponential(10)`.

    Returns:
        The load balancer, followed by the servers.

    Raises:
        ScenarioError: The policy is unknown, or `servers` is less than 1.
    """
    if isinstance(policy, str):
        check_name(policy, POLICIES, "policy")
        policy = POLICIES[policy]
    if servers < 1:
        raise ScenarioError(f"A load balancer needs at least one server, but servers={servers}.")
    names = tuple(f"n{i}" for i in range(1, servers + 1))
    all_speeds = [*speeds, *[1.0] * (servers - len(speeds))]
    return [
        policy("lb", servers=names, **(balancer or {})),
        *(
            server(name, speed=speed, **options)
            for name, speed in zip(names, all_speeds, strict=False)
        ),
    ]


def scatter_gather(
    workers: int = 4,
    part_ms: Delay = (5, 10),
    *,
    slots: int = 1,
    leader: type[Coordinator] = Coordinator,
    **options: Any,
) -> list[Node]:
    """Create a `leader` and workers `n1`, `n2`, ... that each handle part of every request.

    Args:
        workers: The number of workers.
        part_ms: The service time for one part.
        slots: The number of parts that a worker can process concurrently.
        leader: The leader's class.
        **options: Options for the leader, such as `deadline_ms=50`.

    Returns:
        The leader, followed by the workers.
    """
    names = tuple(f"n{i}" for i in range(1, workers + 1))
    return [
        leader("leader", workers=names, **options),
        *(Server(name, service_ms=part_ms, slots=slots) for name in names),
    ]
