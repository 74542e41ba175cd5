"""The checks of leaderless quorum stores.

Only stores that order writes by a counter stop a retried write from taking effect twice. The other
targets therefore assume that clients don't retry, and say so in their descriptions.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState, node_of
from clusterlab.check.invariants import reads
from clusterlab.check.invariants.clients import (
    HISTORY,
    StoredValues,
    acknowledged_writes_survive,
    deletes_are_permanent,
    history,
)
from clusterlab.check.invariants.quorums import (
    ACKED_IN_EVERY_READ_QUORUM,
    REGULARITY,
    VERSION_VECTORS_ARE_UNIQUE,
    read_quorum_values,
    values_of,
)
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.preconditions import HAS_SUCCESSFUL_OPERATION
from clusterlab.check.properties import PredicateResult, Property, always, eventually
from clusterlab.check.step_notes import STEP_NOTE, StepGhost
from clusterlab.core.errors import NodeError
from clusterlab.core.node import Deliver, Message, Node, NodeId, Send, step
from clusterlab.core.spec import Get, KeyValue, Put
from clusterlab.fuzz.builtin_models import FuzzTarget, Models, keeps_disks, rule_for, target
from clusterlab.fuzz.builtin_models.variations import UNRULY, on_bad_networks, with_options
from clusterlab.fuzz.builtin_models.workloads import ANSWERED, CONVERGENCE_MS, pinned_clients
from clusterlab.protocols.client import Client, Reply, Request, scramble
from clusterlab.protocols.dynamo import AtomicStore, QuorumStore
from clusterlab.protocols.dynamo.contexts import ContextStore, Shopper
from clusterlab.protocols.dynamo.coordinator import Coordinator, ReadRepair
from clusterlab.protocols.dynamo.merkle import TreeStore
from clusterlab.protocols.dynamo.messages import ReplicaWrite, ReplicaWriteAck
from clusterlab.protocols.dynamo.tombstones import DeletingStore
from clusterlab.protocols.dynamo.versions import latest_versions

CLIENTS, OPERATIONS = 4, 25
GIVE_UP_MS = 600
KEYS = ("x", "y")


def gets_and_puts(client: NodeId, seed: int, serial: int) -> Message:
    """Return a read or write of one of a few keys, determined by the serial number."""
    draw = scramble(scramble(seed) + serial)
    key = KEYS[draw % len(KEYS)]
    return Get(key) if draw // 10 % 2 else Put(key, f"{client}:{serial}")


def with_deletes(client: NodeId, seed: int, serial: int) -> Message:
    """Like `gets_and_puts`, but about a third of the writes delete the key."""
    operation = gets_and_puts(client, seed, serial)
    deletes = isinstance(operation, Put) and scramble(seed + serial) % 3 == 0
    return Put(operation.key, None) if deletes else operation  # type: ignore[attr-defined]


def quorum_clients(
    servers: tuple[NodeId, ...],
    seed: int,
    work: Callable[[NodeId, int, int], Message] = gets_and_puts,
    *,
    retries: bool = True,
) -> list[Node]:
    """Create four clients that soon retry at another coordinator, or else each use only one."""
    return [
        Client(
            f"c{n}",
            servers=servers if retries else (servers[(n + seed) % len(servers)],),
            workload=partial(work, f"c{n}", seed * CLIENTS + n),
            every_ms=(0, 60),
            retry_ms=GIVE_UP_MS // 4 if retries else 100 * GIVE_UP_MS,
            give_up_ms=GIVE_UP_MS,
            operations=OPERATIONS,
        )
        for n in range(1, CLIENTS + 1)
    ]


non_retrying_clients = partial(quorum_clients, retries=False)

# --- rules ---------------------------------------------------------------------------------------


WRITES_TRIED = 3
"""Only the first few writes of each key are tried, because later ones would show the same."""


@always("ReadsNeverGoBack", reads=("versions",))
def READS_NEVER_GO_BACK(state: GlobalState) -> PredicateResult:
    """Once an atomic read has returned a value, no later read returns an older one."""
    stores = state.having("versions")
    keys = sorted({key for store in stores for key in store.versions})
    for key in keys if len(state.up) == len(state) else ():
        nodes = {store.id: node_of(store) for store in stores}
        homes = nodes[stores[0].id].preference_list(key)
        stored = [version for name in homes for version in nodes[name].versions.get(key, ())]
        newest = nodes[homes[0]].drop_superseded(stored)
        ahead = [name for name in homes if nodes[name].versions.get(key) == newest]
        if len(ahead) != 1 or len(newest) != 1 or newest[0].tag[0] > WRITES_TRIED:
            continue
        new = newest[0].value
        if _read(nodes, "ann", key, ahead) != [new]:
            continue
        behind = [name for name in homes if nodes[name].versions.get(key) != newest]
        older = [None, *(version.value for version in stored if version.value != new)]
        for old in _read(nodes, "bob", key, behind) if behind else ():
            if old in older:
                return (
                    f"{ahead[0]} would answer a read of {key!r} with {new!r}, and then {behind[0]} "
                    f"a later read with the older {old!r}. A read must wait until its value is on "
                    "a write quorum"
                )
    return True


def _read(nodes: dict[NodeId, Any], reader: NodeId, key: Any, near: list[NodeId]) -> list[Any]:
    """Read at the first of the `near` nodes, which answer first, and return the result if any.

    This replaces the nodes by copies as they are at the reply. Messages still in flight are lost.
    """
    queue: list[tuple[NodeId, NodeId, Message]] = [(reader, near[0], Request(1, Get(key)))]
    with suppress(NodeError):
        for _ in range(10 * len(nodes)):
            if not queue:
                break
            queue.sort(
                key=lambda sent: (sent[1] != reader, sent[1] != near[0], sent[1] not in near)
            )
            src, dst, m = queue.pop(0)
            if dst == reader and isinstance(m, Reply):
                return [m.result]
            if dst in nodes:
                nodes[dst], effects = step(nodes[dst], Deliver(src, m))
                queue += [(dst, sent.dst, sent.msg) for sent in effects if isinstance(sent, Send)]
    return []


def _track_acknowledged(ghost: dict[Any, Any], node: NodeId, name: str, data: Any) -> Any:
    """Remember the latest writes that each replica has acknowledged for each home and key."""
    if name != STEP_NOTE or not isinstance(write := data.received, ReplicaWrite):
        return ghost
    if not any(isinstance(m, ReplicaWriteAck) for _, m in data.sent):
        return ghost
    place = (node, write.home or node, write.key)
    versions = (*ghost.get(place, ()), *write.versions)
    return {**ghost, place: latest_versions(versions, data.fields["order"])}


@always(
    "ReplicaKeepsWrites",
    ghost=StepGhost({}, _track_acknowledged, fields=("order",)),
    reads=("versions", "hints"),
)
def REPLICA_KEEPS_WRITES(state: GlobalState) -> PredicateResult:
    """A replica keeps a write until a newer one replaces it, and a hint until its home has it."""
    for (name, home, key), versions in state.ghost.items():
        replica = state[name]
        stored = (
            *replica.versions.get(key, ()),
            *replica.hints.get((home, key), ()),
            *state[home].versions.get(key, ()),
        )
        for version in versions:
            if version in stored or version not in latest_versions(
                (*stored, version), replica.order
            ):
                continue
            return (
                f"{name} acknowledged {key}={version.value!r}, but has kept neither that write nor "
                "a newer one" + ("" if home == name else f", and {home} doesn't have it yet")
            )
    return True


@rule_for(QuorumStore)
def quorum_rule(server: QuorumStore, model: Model) -> Iterator[Property]:
    if isinstance(server, DeletingStore):
        return
    if model.spec:
        yield READS_NEVER_GO_BACK
    if keeps_disks(model) and not isinstance(server, ContextStore):
        yield from (reads.STORED_WAS_WRITTEN, REPLICA_KEEPS_WRITES)
        if not server.sloppy and server.r + server.w > server.n:
            yield reads.READ_SEES_ACKNOWLEDGED
            if type(server).replies_needed is QuorumStore.replies_needed:
                yield ACKED_IN_EVERY_READ_QUORUM


# --- registers -----------------------------------------------------------------------------------


def _variants(target: FuzzTarget, node: type[Any], size: int | None) -> Iterator[Model]:
    yield from on_bad_networks(target, node, size)
    five = replace(target.models(node, size or 5)[0], network=UNRULY)
    count = size or 5
    five = with_options(five, QuorumStore, n=count, r=count // 2 + 1, w=count // 2 + 1)
    yield five
    if issubclass(node, QuorumStore) and not issubclass(node, AtomicStore | Coordinator):
        three = replace(target.models(node, size)[0], network=UNRULY)
        by_clock = with_options(three, order="clock", read_repair=False)
        yield replace(by_clock, faults=Faults(clock_error_ms=0))
        yield replace(with_options(three, order="counter", write_back=True), spec=KeyValue())


@target(
    "quorum",
    AtomicStore,
    AtomicStore,
    ReadRepair,
    sizes=(3, 5),
    variants=_variants,
    rules=(quorum_rule,),
)
def quorum_model(node: type[Any], size: int) -> Model:
    """Quorum store: each key is a linearizable register."""
    nodes = partial(node.group, size)
    return Model(nodes, clients=quorum_clients, spec=KeyValue())


@eventually("Regularity", ghost=HISTORY, stays=True, preconditions=(HAS_SUCCESSFUL_OPERATION,))
def REGULARITY_AT_END(state: GlobalState) -> PredicateResult:
    """The same as REGULARITY, but checked only at the end because it reads the whole history."""
    return REGULARITY.predicate(state)


@target("quorum-regular", Coordinator, sizes=(3, 5), variants=_variants, rules=(quorum_rule,))
def regular_quorum_model(node: type[Any], size: int) -> Model:
    """Without write-back, a read still sees every acknowledged write."""
    return replace(quorum_model(node, size), properties=(REGULARITY_AT_END, ANSWERED), spec=None)


# --- deletes -------------------------------------------------------------------------------------


GRACE_MS = 2_500
"""How long tombstones are kept. This outlasts a short fault phase and the repair after it."""


@eventually("TombstonesGo", within_ms=6 * GRACE_MS)
def TOMBSTONES_ARE_COLLECTED(state: GlobalState) -> PredicateResult:
    """All tombstones are eventually garbage-collected."""
    for server in state.having("versions", "grace_ms"):
        for key, versions in server.versions.items():
            if all(version.value is None for version in versions):
                return f"{server.id} still keeps a tombstone of {key!r}"
    return True


DELETES_ARE_KEPT = deletes_are_permanent(read_quorum_values)


@target("deletes", DeletingStore, rules=(quorum_rule,))
def tombstone_model(node: type[Any], size: int) -> Model:
    """Deleted keys stay deleted. Assumes synchronized clocks, and no outage beyond grace_ms."""
    return Model(
        partial(node.group, size, grace_ms=GRACE_MS, synchronize_ms=100),
        clients=partial(quorum_clients, work=with_deletes),
        properties=(DELETES_ARE_KEPT, TOMBSTONES_ARE_COLLECTED, ANSWERED),
        spec=KeyValue(),
        faults=Faults(fault_phase_ms=1_000, clock_error_ms=0),
    )


# --- stores that keep siblings -------------------------------------------------------------------


def _values_in_cluster(state: GlobalState) -> list[dict[str, list[Any]]]:
    """The values of each key across all servers, including hints."""
    servers = state.having("versions", "hints")
    keys = {key for server in servers for key in server.versions}
    keys |= {key for server in servers for _, key in server.hints}
    return [
        {
            key: values_of(
                servers[0],
                (
                    versions
                    for server in servers
                    for versions in (
                        server.versions.get(key, ()),
                        *(hint for (_, hinted), hint in server.hints.items() if hinted == key),
                    )
                ),
            )
        }
        for key in sorted(keys)
    ]


@target(
    "dynamo",
    QuorumStore,
    QuorumStore,
    TreeStore,
    sizes=(None,),
    variants=_variants,
    rules=(quorum_rule,),
)
def dynamo_models(node: type[Any], size: int | None) -> Models:
    """No acknowledged write is lost. Assumes no retries or, after disk loss, clock setbacks.

    The models use strict quorums, sloppy quorums, and strict quorums with one server that loses its
    disk. In the last case, each acknowledged write is restored from another replica.
    """
    disk_loss = Faults(restarts="either", lost_disks=1, clock_ratio=1.0)

    def model(servers: int, stored_values: StoredValues, **options: Any) -> Model:
        return Model(
            partial(node.group, size or servers, order="vector", **options),
            clients=non_retrying_clients,
            properties=(
                acknowledged_writes_survive(stored_values, stays=True),
                VERSION_VECTORS_ARE_UNIQUE,
                ANSWERED,
            ),
            features=(("hinted hand-off", "HandOff"),) if "sloppy" in options else (),
            faults=disk_loss if "synchronize_ms" in options else Faults(),
        )

    return (
        model(3, read_quorum_values),
        model(5, _values_in_cluster, sloppy=True),
        model(3, _values_in_cluster, synchronize_ms=300),
    )


def _put_in_cart(draw: int) -> Message:
    return Put("cart", f"item {draw}")


@eventually(
    "CartsKeep", within_ms=CONVERGENCE_MS, ghost=HISTORY, preconditions=(HAS_SUCCESSFUL_OPERATION,)
)
def CART_ITEMS_ARE_KEPT(state: GlobalState) -> PredicateResult:
    for quorum in read_quorum_values(state):
        held = {item for cart in quorum.get("cart", ()) for item in cart}
        for put in history(state.ghost).ok():
            if put.call.value not in held:  # type: ignore[attr-defined]
                return f"{put.client}'s {put.call!r} was acknowledged, but is missing from the cart"
    return True


@target("carts", ContextStore, rules=(quorum_rule,), roles=(Shopper,))
def cart_model(node: type[Any], size: int) -> Model:
    """No acknowledged item is lost. Assumes writes carry their causal context."""
    return Model(
        partial(node.group, size),
        clients=partial(
            pinned_clients,
            make_operation=_put_in_cart,
            client_class=Shopper,
            give_up_ms=GIVE_UP_MS,
            clients_per_server=2,
        ),
        properties=(CART_ITEMS_ARE_KEPT, ANSWERED),
    )
