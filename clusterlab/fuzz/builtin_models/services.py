"""The checks of the design studio's nodes: users, a limiter, app servers and a database."""

import math
from functools import partial
from typing import Any

from clusterlab.check.model.faults import FAULT_PHASE_MS
from clusterlab.check.model.model import Model
from clusterlab.core.node import Message, Node
from clusterlab.core.spec import Put
from clusterlab.fuzz.builtin_models import target
from clusterlab.protocols.services.app_server import AppServer
from clusterlab.protocols.services.operations import DatabaseSpec, Increment
from clusterlab.protocols.services.rate_limiting import Limiter, Quota
from clusterlab.protocols.services.replicas import RaftReplica
from clusterlab.protocols.services.requester import Route
from clusterlab.protocols.services.users import Population, Spike

APPS = ("app1", "app2")


def _write(key: str, value: str) -> Message:
    """Make k1 a counter, which reveals a write that is applied twice."""
    return Increment(key) if key == "k1" else Put(key, value)


def _servers(node: type[Any], size: int) -> list[Node]:
    members = tuple(f"n{number}" for number in range(1, size + 1))
    database = Route("db", (members,), has_leader=True, timeout_ms=200, attempts=3)
    timing = {"election_timeout_ms": (150, 300), "heartbeat_ms": 50}
    return [
        *(node(name, members=members, service_ms=(1, 5), **timing) for name in members),
        *(AppServer(name, routes=(database,), database="db", service_ms=1) for name in APPS),
        Limiter(
            "limiter",
            routes=(Route("app", (APPS,), timeout_ms=700),),
            quota=Quota("token bucket", 30, 1_000, 5),
            service_ms=0,
        ),
    ]


@target("database", RaftReplica, roles=(AppServer, Limiter))
def database_model(node: type[Any], size: int) -> Model:
    """A Raft database behind app servers is linearizable, if users send idempotency keys."""
    users = Population(
        "users",
        routes=(Route("limiter", (("limiter",),), timeout_ms=800, attempts=3, backoff_ms=50),),
        requests_per_s=20,
        keys=4,
        writes=0.4,
        write=_write,
        spikes=(Spike(FAULT_PHASE_MS + 1_000, math.inf, times=0),),
        idempotency_keys=True,
        trusts_errors=False,
    )
    return Model(partial(_servers, node, size), clients=[users], spec=DatabaseSpec())
