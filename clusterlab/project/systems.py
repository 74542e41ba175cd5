"""The clusters that the tests build from the learner's classes, with their workloads."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, partial
from itertools import count
from random import Random
from typing import Any, TypeAlias

from clusterlab.check.properties import Property
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.replica import ReplicaState
from clusterlab.core.spec import Get, Put, Spec
from clusterlab.project.client import ProjectClient
from clusterlab.project.code import Code, ContractError
from clusterlab.project.log_invariants import ACCEPTED_ENTRIES_STAY
from clusterlab.project.log_probe import SAME_COMMANDS, Submitter, with_probe
from clusterlab.project.operations import SHARDS, Append, MoveShard, Store, Submit, Transaction
from clusterlab.protocols.client import Workload

CLIENTS = ("c1", "c2", "c3")
ONE_KEY_PER_SHARD = "fabcde"
"""The key at position `s` belongs to shard `s`."""
LOG_LIMITS = (1, 2, 3, 4, 7, 10)
"""The values of `max_log_entries` from which each server of a varied cluster gets its own."""
SHARD_LIMITS = (2, 3, 4, 6)
"""The same for a sharded store, whose longer runs leave less time to fill the logs."""


@dataclass(frozen=True)
class System:
    """The servers of a cluster, a way to create clients, and the checks that always apply."""

    servers: tuple[Node, ...]
    groups: dict[str, tuple[NodeId, ...]] = field(default_factory=dict)
    """The first members of each replication group. A lone group is named ""."""
    client: Callable[..., ProjectClient] | None = None
    workload: Callable[[Random], Workload] | None = None
    """Creates the workload of a run, whose operations are shared out among all its clients."""
    final_operations: tuple[Message, ...] = ()
    """Operations that run after the faults have stopped, to reveal any damage."""
    properties: tuple[Property, ...] = ()
    spec: Spec | None = None
    may_crash: bool = True
    """Whether a test that several stages share may crash servers."""
    variant: Callable[[Random], System] | None = None
    """Creates the cluster of one run, if the runs of a test use different clusters."""

    def clients(self) -> list[ProjectClient]:
        """Create the clients, without workloads."""
        return [self.client(name) for name in CLIENTS] if self.client else []


Builder: TypeAlias = Callable[[Code], System]


def _names(size: int, prefix: str = "n") -> tuple[NodeId, ...]:
    return tuple(f"{prefix}{number}" for number in range(1, size + 1))


def _operation(random: Random, key: str, number: int) -> Get | Put | Append:
    """Pick an operation. Every written value is unique, so each result has only one explanation."""
    value = f"{number};"
    return random.choices((Get(key), Put(key, value), Append(key, value)), (4, 2, 4))[0]


# These workloads draw an operation when it is first needed, and remember it.


def _reads_and_writes(random: Random) -> Workload:
    return cache(lambda serial: _operation(random, random.choice("ab"), serial))


def _commands(_: Random) -> Workload:
    return lambda serial: Submit(f"x{serial}")


def _sharded_workload(
    random: Random, groups: tuple[str, ...], moves: float, transactions: float
) -> Workload:
    """Generate operations on a few keys, so that operations and moves often conflict."""
    shards: list[int] = []
    numbers = count(1)

    @cache
    def operation(_serial: int) -> Message:
        if not shards:
            shards.extend(random.sample(range(SHARDS), 3))
        keys = [ONE_KEY_PER_SHARD[shard] for shard in shards]
        if transactions:
            keys.append(chr(ord(keys[0]) + SHARDS))  # a second key in the same shard
        if random.random() < moves:
            return MoveShard(random.choice(shards), random.choice(groups))
        if random.random() < transactions:
            touched = random.choices(keys, k=random.randint(2, 4))
            return Transaction(tuple(_operation(random, key, next(numbers)) for key in touched))
        return _operation(random, random.choice(keys), next(numbers))

    return operation


def _check_replica_state(node: Node, *, has_log: bool, group: str | None = None) -> None:
    state, name = node.replica_state(), type(node).__name__
    if not isinstance(state, ReplicaState):
        raise ContractError(f"{name}.replica_state must return a ReplicaState, not {state!r}.")
    if has_log and state.log is None:
        raise ContractError(f"{name}.replica_state must now include `log` and `commit_index`.")
    if group is not None and state.group != group:
        raise ContractError(
            f"{name}.replica_state must include `group=self.group`, so that the tests compare "
            "only replicas of the same group."
        )


def single_server(code: Code) -> System:
    """One `Server` and its clients."""
    server = code.node_class("Server")
    client = code.node_class("Client", "server", methods=("begin",))
    return System(
        (server("n1"),),
        client=partial(client, server="n1"),
        workload=_reads_and_writes,
        final_operations=(Get("a"), Get("b")),
        spec=Store(),
    )


def election(code: Code, size: int = 3) -> System:
    """A group of `Replica` nodes without clients."""
    replica = code.node_class("Replica", "members", methods=("replica_state",))
    members = _names(size)
    servers = tuple(replica(name, members=members) for name in members)
    _check_replica_state(servers[0], has_log=False)
    return System(servers, {"": members})


def replicated_log(code: Code, size: int = 3, *, properties: tuple[Property, ...] = ()) -> System:
    """A group of `Replica` nodes, with test clients that submit commands."""
    replica = with_probe(
        code.node_class("Replica", "members", methods=("replica_state", "propose"))
    )
    members = _names(size)
    servers = tuple(replica(name, members=members) for name in members)
    _check_replica_state(servers[0], has_log=True)
    return System(
        servers,
        {"": members},
        client=partial(Submitter, servers=members),
        workload=_commands,
        final_operations=(Submit("last"),),
        properties=(SAME_COMMANDS, *properties),
    )


def key_value(
    code: Code, size: int = 3, *, max_log_entries: int | None = None, spares: int = 0
) -> System:
    """A group of `KVServer` nodes, with `spares` more that aren't members yet."""
    options = {} if max_log_entries is None else {"max_log_entries": max_log_entries}
    server = code.node_class("KVServer", "members", *options, methods=("replica_state",))
    client = code.node_class("KVClient", "servers", methods=("begin",))
    names = _names(size + spares)
    servers = tuple(server(name, members=names[:size], **options) for name in names)
    _check_replica_state(servers[0], has_log=True)
    return System(
        servers,
        {"": names[:size]},
        client=partial(client, servers=names),
        workload=_reads_and_writes,
        final_operations=(Get("a"), Get("b")),
        spec=Store(),
    )


def sharded(code: Code, size: int = 2, *, moves: float = 0, transactions: float = 0) -> System:
    """`size` groups of three `ShardServer` nodes.

    `moves` and `transactions` are the fractions of those operations in the workload.
    """
    settings = ("members", "group", "groups", "max_log_entries")
    server = code.node_class("ShardServer", *settings, methods=("replica_state",))
    client = code.node_class("ShardClient", "groups", methods=("begin",))
    groups = {group: _names(3, f"{group}n") for group in _names(size, "g")}
    servers = tuple(
        server(name, members=members, group=group, groups=groups, max_log_entries=20)
        for group, members in groups.items()
        for name in members
    )
    _check_replica_state(servers[0], has_log=True, group="g1")
    return System(
        servers,
        groups,
        client=partial(client, groups=groups),
        workload=partial(
            _sharded_workload, groups=tuple(groups), moves=moves, transactions=transactions
        ),
        final_operations=tuple(map(Get, ONE_KEY_PER_SHARD)),
        spec=Store(has_transactions=transactions > 0),
    )


def varied(
    build: Builder,
    code: Code,
    *,
    sizes: Sequence[int] = (),
    group_counts: Sequence[int] = (),
    compacts: bool = False,
    may_crash: bool = True,
) -> System:
    """A cluster that differs from run to run, and whose logs are checked more strictly.

    Args:
        build: Creates the cluster to vary.
        code: The learner's code.
        sizes: The numbers of servers to choose from. By default, the groups stay as they are.
        group_counts: The numbers of groups to choose from, for a sharded store.
        compacts: Whether each server gets its own `max_log_entries`.
        may_crash: See `System`.
    """
    base = build(code)
    properties = (*base.properties, ACCEPTED_ENTRIES_STAY) if base.client else base.properties
    base = replace(base, properties=properties, may_crash=may_crash)

    def variant(random: Random) -> System:
        system = base
        settings = {server.id: _passed_settings(server) for server in base.servers}
        if sizes:
            names = _names(random.choice(sizes))
            settings = {name: {**settings["n1"], "members": names} for name in names}
            client = base.client and partial(base.client, servers=names)
            system = replace(base, groups={"": names}, client=client)
        if group_counts:
            groups = dict(list(base.groups.items())[: random.choice(group_counts)])
            names = tuple(name for members in groups.values() for name in members)
            settings = {name: {**settings[name], "groups": groups} for name in names}
            client = base.client and partial(base.client, groups=groups)
            system = replace(base, groups=groups, client=client)
        for own in settings.values() if compacts else ():
            own["max_log_entries"] = random.choice(
                LOG_LIMITS if "" in base.groups else SHARD_LIMITS
            )
        server_class = type(base.servers[0])
        servers = tuple(server_class(name, **own) for name, own in settings.items())
        return replace(system, servers=servers)

    return replace(base, variant=variant)


def _passed_settings(server: Node) -> dict[str, Any]:
    names = ("members", "group", "groups", "max_log_entries")
    return {name: getattr(server, name) for name in names if name in server._config}
