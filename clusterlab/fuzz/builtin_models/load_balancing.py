"""The checks of load balancers, scatter-gather, sessions and rolling upgrades."""

from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.clients import HISTORY, history
from clusterlab.check.model.model import Model
from clusterlab.check.preconditions import HAS_SUCCESSFUL_OPERATION
from clusterlab.check.properties import PredicateResult, always, eventually
from clusterlab.core.node import Node, NodeId
from clusterlab.fuzz.builtin_models import Models, target
from clusterlab.fuzz.builtin_models.variations import also
from clusterlab.fuzz.builtin_models.workloads import CONVERGENCE_MS, SERVICE_RECOVERS
from clusterlab.protocols.load_balancing import (
    POLICIES,
    Balancer,
    Coordinator,
    Users,
    Visit,
    behind_balancer,
    scatter_gather,
)
from clusterlab.protocols.load_balancing.balancer import Admit, Drain
from clusterlab.protocols.load_balancing.deployments import Customers, Install, Version, Versioned
from clusterlab.protocols.load_balancing.policies import Weighted
from clusterlab.protocols.load_balancing.sessions import (
    MemberServer,
    SessionServer,
    StatelessServer,
)
from clusterlab.protocols.sharding.hot_keys import SplitKeys

LIGHT_LOAD: dict[str, Any] = {"keys": 3, "requests_max": 40}


def users(to: NodeId, kind: type[Users] = Users, *, keys: int = 5, requests_max: int = 50) -> Users:
    """Create users that send many requests and retry after a timeout."""
    retries: dict[str, Any] = {"timeout_ms": 300, "attempts": 9, "backoff_ms": (10, 300)}
    return kind(
        "users", to=(to,), requests_per_s=20, keys=keys, requests_max=requests_max, **retries
    )


@eventually("WhoIsWellGetsWork", within_ms=CONVERGENCE_MS)
def ALL_SERVERS_IN_SERVICE(state: GlobalState) -> PredicateResult:
    for balancer in state.having("up", "in_flight"):
        if set(balancer.up) != set(balancer.servers):
            return (
                f"{balancer.id} has not returned all servers to service; it is using: "
                f"{', '.join(balancer.up) or 'none'}"
            )
    return True


@target(
    "balancers",
    Balancer,
    *POLICIES.values(),
    SplitKeys,
    variants=also(("lb", Drain("n1")), ("lb", Admit("n1"))),
)
def balancer_models(node: type[Any], size: int) -> Models:
    """After the faults stop, every healthy server receives requests again."""
    weights = {"weights": tuple(range(1, size + 1))} if issubclass(node, Weighted) else {}

    def model(**options: Any) -> Model:
        return Model(
            partial(
                behind_balancer,
                node,
                servers=size,
                balancer={"health_check_ms": 50, **weights, **options},
                service_ms=5,
                queue_max=3,
            ),
            clients=(users("lb"),),
            invoke=(("users", Visit(1)),),
            invoke_again=True,
            properties=(SERVICE_RECOVERS, ALL_SERVERS_IN_SERVICE),
        )

    return model(), model(eject_after=2, eject_ms=200, error_penalty_ms=50, deep=True, panic=0.5)


@always("AnswersAreWhole", ghost=HISTORY, reads=(), preconditions=(HAS_SUCCESSFUL_OPERATION,))
def REPLIES_ARE_COMPLETE(state: GlobalState) -> PredicateResult:
    """Without a deadline, every reply includes the results from all servers."""
    for op in history(state.ghost).ok():
        received, count = op.value
        if received < count:
            return f"the reply to {op.call!r} has only {received} of {count} parts"
    return True


@target("scatter-gather", Coordinator)
def scatter_gather_models(node: type[Any], size: int) -> Models:
    """Replies are complete unless a deadline is set, and the service recovers."""
    return tuple(
        Model(
            partial(scatter_gather, size, 5, leader=node, **options),
            clients=(users("leader"),),
            invoke=(("users", Visit(1)),),
            invoke_again=True,
            properties=(
                SERVICE_RECOVERS,
                *(() if "deadline_ms" in options else (REPLIES_ARE_COMPLETE,)),
            ),
        )
        for options in ({"hedge_ms": 20}, {"hedge_ms": 20, "deadline_ms": 60})
    )


# --- sessions ------------------------------------------------------------------------------------


def _balanced_servers(node: type[Any], count: int, **options: Any) -> list[Node]:
    return behind_balancer(
        servers=count, server=node, balancer={"health_check_ms": 50}, service_ms=5, **options
    )


@always("SessionsLast", ghost=HISTORY, reads=(), preconditions=(HAS_SUCCESSFUL_OPERATION,))
def SESSIONS_SURVIVE(state: GlobalState) -> PredicateResult:
    """A visit's count is higher than that of every earlier completed visit by the same user."""
    visits = history(state.ghost).ok()
    for later in visits:
        for earlier in visits:
            is_not_higher = earlier.call.key == later.call.key and later.value <= earlier.value  # type: ignore[attr-defined]
            if (
                is_not_higher
                and earlier.returned_ms is not None
                and earlier.returned_ms < later.invoked_ms
            ):
                return (
                    f"{later.call!r} returned the visit count {later.value}, but an earlier visit "
                    f"had already returned {earlier.value}"
                )
    return True


@target(
    "sessions",
    SessionServer,
    StatelessServer,
    MemberServer,
    variants=also(queue_max=1, queue_timeout_ms=50, newest_first=True),
)
def web_session_model(node: type[Any], size: int) -> Model:
    """Sessions survive server crashes. Assumes the session store stays up."""
    options: dict[str, Any] = {}
    if issubclass(node, StatelessServer):
        options["store"] = "store"
    if issubclass(node, MemberServer):
        options["members"] = tuple(f"n{number}" for number in range(1, size + 1))
    session_properties = () if options.get("members") else (SESSIONS_SURVIVE,)
    return Model(
        partial(_balanced_servers, node, size, **options),
        # As a client, the store never crashes.
        clients=(users("lb", **LIGHT_LOAD), SessionServer("store", service_ms=1)),
        invoke=(("users", Visit(1)),),
        invoke_again=True,
        properties=(*session_properties, SERVICE_RECOVERS),
    )


# --- rolling upgrades ----------------------------------------------------------------------------


@always("EverybodyReadsTheNewFormat", reads=("runs", "errors"))
def SESSIONS_ARE_READABLE(state: GlobalState) -> PredicateResult:
    for server in state.having("runs", "errors"):
        if server.errors:
            return f"{server.id} runs {server.runs}, and received a session that it can't read"
    return True


def _servers_that_read_both_formats(node: type[Any], count: int) -> list[Node]:
    """Create servers that can already read the new format but don't write it yet."""
    balancer, *servers = _balanced_servers(node, count)
    for server in servers:
        server.installed = Version(1, reads=2)
    return [balancer, *servers]


@target("versions", Versioned)
def rolling_upgrade_model(node: type[Any], size: int) -> Model:
    """Sessions survive a rolling upgrade. Assumes all servers read both formats."""
    upgrade = Install(Version(2, reads=2, writes=2))
    installs = tuple((f"n{number}", upgrade) for number in range(1, size + 1))
    return Model(
        partial(_servers_that_read_both_formats, node, size),
        clients=(users("lb", Customers, **LIGHT_LOAD),),
        invoke=(*installs, ("users", Visit(1))),
        invoke_again=True,
        properties=(SESSIONS_ARE_READABLE, SERVICE_RECOVERS),
    )
