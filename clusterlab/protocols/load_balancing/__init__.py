"""Load balancing and overload: users, load balancers, and servers with request queues.

| Module | Contents |
|---|---|
| `users` | An open-loop load generator |
| `retries` | Timeouts, retries, retry budgets and multi-tier services |
| `balancer`, `policies`, `ring` | Health checks and load-balancing policies |
| `server` | A server with worker slots, a queue and a service time |
| `fan_out` | Scatter-gather with deadlines and hedged requests |
| `sessions` | Local, external and replicated session state |
| `deployments` | Deploying a new version under live traffic |

>>> from clusterlab.sim import Simulation
>>> cluster = Simulation(behind_balancer("two choices", servers=5, service_ms=20))
>>> cluster.add_client(Users("users", to=("lb",), requests_per_s=100))
>>> cluster.run(10_000)
>>> len(cluster.history) > 900
True
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from clusterlab.core.delays import Delay, Exponential, LogNormal, Sometimes
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lazy import lazy_exports
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node
from clusterlab.protocols.load_balancing.balancer import Balancer
from clusterlab.protocols.load_balancing.fan_out import Coordinator
from clusterlab.protocols.load_balancing.messages import Done, Work
from clusterlab.protocols.load_balancing.policies import POLICIES
from clusterlab.protocols.load_balancing.server import Server
from clusterlab.protocols.load_balancing.users import Users, Visit

if TYPE_CHECKING:
    from clusterlab.protocols.load_balancing.balancer import (
        Admit,
        CheckDue,
        Drain,
        Forgive,
        Readmit,
    )
    from clusterlab.protocols.load_balancing.deployments import (
        Customers,
        Install,
        Version,
        Versioned,
    )
    from clusterlab.protocols.load_balancing.fan_out import DeadlineOver, HedgeDue
    from clusterlab.protocols.load_balancing.messages import (
        CheckHealth,
        Healthy,
        Rejected,
        RequestNumbering,
    )
    from clusterlab.protocols.load_balancing.policies import (
        BoardDue,
        BoundedLoads,
        ConsistentHashing,
        HashModulo,
        LeastConnections,
        LeastLoadedBoard,
        RandomChoice,
        RoundRobin,
        ShuffleSharding,
        StickySessions,
        TwoChoices,
        Weighted,
    )
    from clusterlab.protocols.load_balancing.retries import (
        RETRY_TOKENS_MAX,
        Overdue,
        RetryDue,
        RetryingClient,
        Tier,
    )
    from clusterlab.protocols.load_balancing.ring import clockwise, stable_hash
    from clusterlab.protocols.load_balancing.server import (
        AdmissionControl,
        Crashes,
        FailsFast,
        Finished,
        Repaired,
    )
    from clusterlab.protocols.load_balancing.sessions import (
        MemberServer,
        SessionIs,
        SessionKnown,
        SessionServer,
        StatelessServer,
    )
    from clusterlab.protocols.load_balancing.users import Arrival
else:
    __getattr__ = lazy_exports(
        __name__,
        "retries",
        "balancer",
        "fan_out",
        "messages",
        "policies",
        "ring",
        "server",
        "sessions",
        "users",
        "deployments",
    )

__all__ = [
    "POLICIES",
    "RETRY_TOKENS_MAX",
    "AdmissionControl",
    "Admit",
    "Arrival",
    "Balancer",
    "BoardDue",
    "BoundedLoads",
    "CheckDue",
    "CheckHealth",
    "ConsistentHashing",
    "Coordinator",
    "Crashes",
    "Customers",
    "DeadlineOver",
    "Done",
    "Drain",
    "Exponential",
    "FailsFast",
    "Finished",
    "Forgive",
    "HashModulo",
    "Healthy",
    "HedgeDue",
    "Install",
    "LeastConnections",
    "LeastLoadedBoard",
    "LogNormal",
    "MemberServer",
    "Overdue",
    "RandomChoice",
    "Readmit",
    "Rejected",
    "Repaired",
    "RequestNumbering",
    "RetryDue",
    "RetryingClient",
    "RoundRobin",
    "Server",
    "SessionIs",
    "SessionKnown",
    "SessionServer",
    "ShuffleSharding",
    "Sometimes",
    "StatelessServer",
    "StickySessions",
    "Tier",
    "TwoChoices",
    "Users",
    "Version",
    "Versioned",
    "Visit",
    "Weighted",
    "Work",
    "behind_balancer",
    "clockwise",
    "scatter_gather",
    "stable_hash",
]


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
