"""The checks of the file system, the parity stripe and client caches."""

from functools import partial
from typing import Any

from clusterlab.check.invariants.clients import answered
from clusterlab.check.invariants.storage import (
    BLOCKS_ARE_INTACT,
    CHUNKS_ARE_REPLICATED,
    CURRENT_REPLICAS_ARE_FRESH,
    READS_ARE_FRESH,
    STRIPE_IS_REPAIRED,
)
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult
from clusterlab.core.history import Invoke, Returned
from clusterlab.core.node import WORLD, Message, Node, NodeId
from clusterlab.core.spec import Get, KeyValue, Put
from clusterlab.fuzz.builtin_models import Models, target
from clusterlab.fuzz.builtin_models.staging import Script, scripted
from clusterlab.fuzz.builtin_models.workloads import ANSWERED, client
from clusterlab.protocols.client import Request, scramble
from clusterlab.protocols.storage import (
    CachingClient,
    ChunkServer,
    FileClient,
    FileServer,
    MetadataServer,
    Repairer,
)
from clusterlab.protocols.storage.caching import Cacheable
from clusterlab.protocols.storage.parity import BlockServer

SHORT_TIMEOUTS = {"timeout_ms": 300, "lease_ms": 300, "repair_ms": 100}
"""Short timeouts, so that a run contains many leases and repairs."""


def _operation(seed: int, number: int, serial: int) -> Message:
    """Return a read or a write of one of two files. Every write has its own value."""
    draw = scramble(scramble(3 * seed + number) + serial)
    file = "xy"[draw // 2 % 2]
    return Get(file) if draw % 2 else Put(file, f"c{number}:{serial}")


def _clients(client_class: Any, servers: tuple[NodeId, ...], seed: int) -> list[Node]:
    return [
        client(servers[:1], n, partial(_operation, seed, n), every_ms=(0, 200), kind=client_class)
        for n in (1, 2, 3)
    ]


def _file_system_model(meta: type[Any], size: int, **options: Any) -> Model:
    return Model(
        partial(meta.group, size, **SHORT_TIMEOUTS, **options),
        clients=partial(_clients, FileClient),
        properties=(READS_ARE_FRESH, CURRENT_REPLICAS_ARE_FRESH, CHUNKS_ARE_REPLICATED, answered()),
        features=(("re-replication", "CopyChunk"), ("garbage collection", "DeleteChunk")),
    )


@target("file-system", MetadataServer, sizes=(4,), roles=(FileClient,))
def file_system_model(node: type[Any], size: int) -> Model:
    """No acknowledged write is lost or missed by a later read, and lost replicas are replaced."""
    return _file_system_model(node, size)


@target("chunk-servers", ChunkServer, sizes=(4,))
def chunk_server_model(node: type[Any], size: int) -> Model:
    """The same guarantees as file-system, with two replicas of each chunk."""
    return _file_system_model(MetadataServer, size, replicas=2, chunk_server=node)


@target("parity", Repairer, sizes=(4,), roles=(BlockServer,))
def parity_model(node: type[Any], size: int) -> Model:
    """A lost block is rebuilt exactly. Assumes that only one server loses its block."""
    properties = (BLOCKS_ARE_INTACT, STRIPE_IS_REPAIRED)
    return Model(partial(node.group, size), properties=properties, faults=Faults(crashable=1))


def _cache_nodes(server: type[Any], policy: str) -> list[Node]:
    """Create the server and a client that counts as a server, so that it is crashed and cut off."""
    work = partial(_operation, 0, 4)
    caching_client = client(("files",), 4, work, every_ms=(0, 200), kind=CachingClient)
    return [*server.group(policy=policy, ttl_ms=500), caching_client]


def _cached_copy_expires(script: Script) -> PredicateResult:
    script.send(WORLD, Invoke(Get("x")))
    script.wait(900)
    for request in script.all_sent(Request)[:1]:
        script.send(script.node.servers[0], Cacheable(request.serial, "old", 1_000))
    script.wait(101)
    script.sent.clear()
    script.send(WORLD, Invoke(Get("x")))
    script.wait(50)
    return all(m.value != "old" for m in script.all_sent(Returned)) or (
        f"{script.node.id} would use a cached file after its lease has ended on the server, if the "
        "reply was slow. A lease counts from the first request, and not from the reply or a retry"
    )


_CACHE_RULES = (scripted("CachedCopyExpires", CachingClient, "cache", _cached_copy_expires),)


@target("file-cache", FileServer, sizes=(), rules=_CACHE_RULES, roles=(CachingClient,))
def file_cache_models(node: type[Any], _: None) -> Models:
    """Caches with leases or callbacks are linearizable. Leases assume equal clock rates."""
    return tuple(
        Model(
            partial(_cache_nodes, node, policy),
            clients=partial(_clients, CachingClient),
            properties=(ANSWERED,),
            spec=KeyValue(),
            faults=Faults(clock_ratio=1.0 if policy == "leases" else None),
        )
        for policy in ("leases", "callbacks")
    )
