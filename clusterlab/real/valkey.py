"""Redis Cluster, running on Valkey, the fork that was created when Redis changed its license.

Keys are hashed to 16,384 slots, and each slot belongs to one master. Masters replicate to their
replicas asynchronously (valkey.io/topics/cluster-spec). A write is therefore acknowledged when only
one machine has it, unless the client uses WAIT. The setting `min-replicas-to-write` makes a master
refuse writes if it has too few replicas.
"""

import binascii
import itertools
import json
import time
from collections.abc import Mapping
from functools import partial
from typing import Any, ClassVar

from clusterlab.core.errors import LimitReached, ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import Get, Put
from clusterlab.real.clients import AdminConnection, Caller, Refused, Session, decode_value
from clusterlab.real.cluster import Access, ServerCluster, is_true
from clusterlab.real.ports import HOST, free_port
from clusterlab.real.programs import client_program, program
from clusterlab.real.resp import RespConnection

SLOTS = 16_384
CONNECT_TIMEOUT_S = 1.0
"""How long a client waits for a connection."""


class ValkeyClient(Caller):
    """A Redis Cluster client. It also takes the arguments of `Caller`.

    Args:
        wait: The number of replicas that must acknowledge each write (the WAIT command).
    """

    wait: int = 0


class ValkeySession(Session):
    """Follows redirects, and fails over to the next server if a server doesn't respond."""

    def __init__(
        self,
        proxy_ports: Mapping[NodeId, int],
        known: Mapping[int, NodeId],
        wait: int,
        password: str,
    ) -> None:
        self._proxy_ports = proxy_ports
        self._known = known
        """Maps each advertised port to a member's name."""
        self._wait = wait
        self._current = next(iter(proxy_ports))
        self._connections = {
            name: RespConnection(port, password) for name, port in proxy_ports.items()
        }
        self.connections = self._connections.values()

    def execute(self, operation: Message, limit_s: float) -> Any:
        """Run a Put or Get. An unanswered read is retried, because it has no side effects."""
        end = time.monotonic() + limit_s
        refusal = "no server responded"
        while not self.is_crashed and time.monotonic() < end:
            # While a slot is migrating, its old owner sends ASK, which redirects one request only.
            asks = refusal.startswith("ASK ")
            try:
                connection = self._connections[
                    self._redirect_target(refusal) if asks else self._current
                ]
                connection.open(min(CONNECT_TIMEOUT_S, end - time.monotonic()))
                if self.is_crashed:  # the client crashed while connecting
                    break
                if asks:
                    connection.ask_connected("ASKING")
                return self._ask(connection, operation)
            except Refused as error:
                refusal = str(error)
                if refusal.startswith("MOVED "):
                    self._current = self._redirect_target(refusal)
                elif not refusal.startswith("ASK "):
                    self._next_server()
            except OSError:
                self._next_server()
                if not isinstance(operation, Get):
                    raise
        raise Refused(refusal)

    def _ask(self, connection: RespConnection, operation: Message) -> Any:
        match operation:
            case Get(key=key):
                found = connection.ask_connected("GET", key)
                return None if found is None else decode_value(found)
            case Put(key=key, value=value):
                connection.ask_connected("SET", key, json.dumps(value))
                if self._wait and (have := self._replica_count(connection)) < self._wait:
                    raise TimeoutError(f"only {have} of {self._wait} replicas have the write")
                return None
        raise Refused(f"this client has no operation {operation!r}")

    def _replica_count(self, connection: RespConnection) -> int:
        """Return how many replicas have this connection's writes. WAIT is per connection."""
        try:
            return int(connection.ask_connected("WAIT", self._wait, 500))
        except Refused as refusal:  # only WAIT was refused; the write has happened
            raise TimeoutError(str(refusal)) from refusal

    def _redirect_target(self, refusal: str) -> NodeId:
        """Return the target of a MOVED or ASK redirect, such as `MOVED 3999 127.0.0.1:6381`."""
        return self._known[int(refusal.split()[2].rpartition(":")[2])]

    def _next_server(self) -> None:
        names = list(self._proxy_ports)
        self._current = names[(names.index(self._current) + 1) % len(names)]
        time.sleep(0.01)


class ValkeyCluster(ServerCluster):
    """Masters named m1, m2, ... and their replicas, named r1, r2, ...

    If each master has several replicas, they are named r1a, r1b, ...

    It also takes the arguments of `ServerCluster`.

    Args:
        size: The number of masters. Use at least 3, because a majority of the masters must agree
            that a server has failed.
        replicas: The number of replicas per master.
        node_timeout_ms: How long a server can be unresponsive before the others suspect it.
            Valkey's default is 15,000.
        options: Extra configuration lines, such as `min-replicas-to-write 1`.
    """

    system: ClassVar[str] = "valkey"
    client_class: ClassVar[type[Caller]] = ValkeyClient

    def __init__(
        self,
        size: int = 3,
        *,
        replicas: int = 1,
        node_timeout_ms: int = 5000,
        options: tuple[str, ...] = (),
        **common: Any,
    ) -> None:
        self.masters = [f"m{i}" for i in range(1, size + 1)]
        suffixes = [""] if replicas == 1 else [chr(ord("a") + i) for i in range(replicas)]
        self._master = {f"r{m[1:]}{x}": m for x in suffixes for m in self.masters}
        names = [*self.masters, *self._master]
        self._timeout_ms, self._options = node_timeout_ms, options
        self._port = {name: free_port() for name in names}
        self._bus_port = {name: free_port() for name in names}
        self._ids: dict[NodeId, str] = {}
        super().__init__(names, **common)

    def _check_installed(self) -> None:
        self._program = program("valkey-server", self.programs)

    def _start_all(self) -> None:
        self._proxy = {name: self.proxies.open(name, port) for name, port in self._port.items()}
        self._bus_proxy = {n: self.proxies.open(n, port) for n, port in self._bus_port.items()}
        self._engine.admin_connections |= {
            n: AdminConnection(RespConnection(p, self.password)) for n, p in self._port.items()
        }
        super()._start_all()
        for name in self.servers:
            self._wait_for(partial(self.ask, name, "PING"))
        for number, name in enumerate(self.masters):
            first, last = (SLOTS * i // len(self.masters) for i in (number, number + 1))
            self.ask(name, "CLUSTER", "ADDSLOTSRANGE", first, last - 1)
            self.ask(name, "CLUSTER", "SET-CONFIG-EPOCH", number + 1)
        for name in self.servers[1:]:
            self._meet(name, self.masters[0])
        self._ids = {name: self.ask(name, "CLUSTER", "MYID") for name in self.servers}
        for name in self.servers:
            self._wait_for(partial(self._knows, name, *self._ids.values()))
        for name, master in self._master.items():
            self._wait_for(partial(self._replicate, name, master))

    def _start(self, name: NodeId) -> None:
        settings = {
            "requirepass": self.password,
            "masterauth": self.password,
            "port": self._port[name],
            "bind": HOST,
            "cluster-enabled": "yes",
            "cluster-config-file": "nodes.conf",
            "cluster-port": self._bus_port[name],
            "cluster-node-timeout": self._timeout_ms,
            "cluster-announce-ip": HOST,
            "cluster-announce-port": self._proxy[name],
            "cluster-announce-bus-port": self._bus_proxy[name],
            "save": "''",
            "appendonly": "no",
            "repl-diskless-sync-delay": 0,
        }
        lines = [*(f"{key} {value}" for key, value in settings.items()), *self._options]
        (self.members.folder[name] / "valkey.conf").write_text("\n".join(lines) + "\n")
        self.members.start(name, [self._program, "valkey.conf"])

    def _rejoin(self, name: NodeId) -> None:
        """Rejoin as a new replica, because a server that loses its configuration also loses its ID.

        If the server was a master, one of its replicas takes over first. If the master had no
        replica, it gets its slots back, but their data is lost.
        """
        others = [other for other in self.servers if self.health(other) == "up" and other != name]
        slots = self._forget_server(name, others)
        self._start(name)
        self._wait_for(partial(self.ask, name, "PING"))
        self._ids[name] = self.ask(name, "CLUSTER", "MYID")
        for first, last in slots:
            self.ask(name, "CLUSTER", "ADDSLOTSRANGE", first, last)
        if not others:
            return
        self._meet(name, others[0])
        if not slots:
            self._wait_for(lambda: self._replicate(name, self._master_without_replica(others)))

    def _replicate(self, name: NodeId, master: NodeId) -> bool:
        """Make a server a replica.

        The server refuses until it knows that the target is a master.
        """
        return bool(self.ask(name, "CLUSTER", "REPLICATE", self._ids[master]))

    def _master_without_replica(self, names: list[NodeId]) -> NodeId:
        """Return a master that has no replica. If every master has a replica, return any master."""
        seen = {name: self._status(name) for name in names}
        copied = [status["copies"] for status in seen.values()]
        masters = [name for name, status in seen.items() if status["role"] == "master"]
        return min(masters, key=lambda master: master in copied)

    def _forget_server(self, name: NodeId, others: list[NodeId]) -> list[tuple[int, int]]:
        """Make the other servers forget a lost server.

        Return the slots that the lost server still owned.

        Raises:
            ScenarioError: If none of the lost server's replicas takes over. Promotion needs a
                majority of masters.
        """
        lost_id = self._ids[name]

        def has_no_replicas() -> bool:
            return all(lost_id not in self._nodes(other)[0] for other in others)

        try:
            self.run_until(partial(is_true, has_no_replicas), 5 * self._timeout_ms + 5_000)
        except LimitReached as error:
            raise ScenarioError(
                f"{name} has lost its data, so it must join as a new server, but no replica has "
                "taken its place yet. Make sure that a majority of the masters are up and "
                "connected, and try again."
            ) from error
        slots = []
        for other in others:
            known = next((node for node in self._nodes(other) if node[0] == lost_id), None)
            if known is not None:  # a server that just rejoined may not know the lost server
                slots = _ranges(known)
                self.ask(other, "CLUSTER", "FORGET", lost_id)
        return slots

    def _nodes(self, name: NodeId) -> list[list[str]]:
        """Return the fields of each line of `CLUSTER NODES`, with the server's own line first."""
        nodes = [line.split() for line in str(self.ask(name, "CLUSTER", "NODES")).splitlines()]
        return sorted(nodes, key=lambda node: "myself" not in node[2])

    def _meet(self, name: NodeId, other: NodeId) -> None:
        self.ask(name, "CLUSTER", "MEET", HOST, self._proxy[other], self._bus_proxy[other])

    def _knows(self, name: NodeId, *ids: str) -> bool:
        known = str(self.ask(name, "CLUSTER", "NODES"))
        return all(node_id in known for node_id in ids)

    def ask(self, name: NodeId, *command: Any) -> Any:
        """Send any command to one server, bypassing network faults, as in `ask("m1", "INFO")`."""
        return self._engine.admin_connections[name].ask(*command)

    def key_of(self, master: NodeId) -> str:
        """Return a key that `master` owns.

        To make more such keys, use this key as a hash tag: `{key}...`.

        Raises:
            ScenarioError: If the server owns no slots, for example after a failover.
        """
        check_name(master, self.servers, "server")
        is_up = self.health(master) == "up"
        ranges = (self._status(master) if is_up else self.status(master)).get("slots")
        if not ranges:
            raise ScenarioError(
                f"{master} owns no keys, because it is a replica, is down or has no slots. "
                "`cluster.roles()` shows the current masters."
            )
        keys = map(str, itertools.count())
        return next(key for key in keys if any(a <= _slot(key) <= b for a, b in ranges))

    def _access_to(self, name: NodeId | None) -> Access:
        check_name(name := self._first_up() if name is None else name, self.servers)
        port = self._port[name]
        cli = client_program(self._program.name.replace("server", "cli"), self._program)
        return Access(
            f"redis://default:{self.password}@{HOST}:{port}",
            ["env", f"REDISCLI_AUTH={self.password}", cli, "-c", "-h", HOST, "-p", str(port)],
        )

    def _status(self, name: NodeId) -> dict[str, Any]:
        own = self._nodes(name)[0]
        _, _, flags, master, _, _, epoch, _, *slots = own
        serves = "cluster_state:ok" in str(self.ask(name, "CLUSTER", "INFO"))
        copies = "master_link_status:up" in str(self.ask(name, "INFO", "replication"))
        leads = "master" in flags
        of = next((other for other, node_id in self._ids.items() if node_id == master), "")
        label = f"slots {' '.join(slots) or 'none'}" if leads else f"replica of {of}"
        return {
            "role": "master" if leads else "replica",
            "epoch": int(epoch),
            "label": label if serves else f"{label}; cluster down",
            "slots": _ranges(own),
            "copies": of,
            "serves": serves,
            "copying": leads or copies,
        }

    def is_ready(self) -> bool:
        """Return whether every server accepts requests and every replica is replicating.

        :meta private:
        """
        seen = [self._status(name) for name in self.servers]
        return all(status["serves"] and status["copying"] for status in seen)

    def _session(self, client: Caller) -> ValkeySession:
        names = [client.at] if client.at else []
        names += [name for name in self.servers if name not in names]
        proxy_ports = {name: self.proxies.open(name, self._port[name], client.id) for name in names}
        known = {port: name for name, port in self._proxy.items()}
        return ValkeySession(proxy_ports, known, getattr(client, "wait", 0), self.password)


def _slot(key: str) -> int:
    """Return the slot of a key without a hash tag."""
    return binascii.crc_hqx(key.encode(), 0) % SLOTS


def _ranges(node: list[str]) -> list[tuple[int, int]]:
    """Return the slot ranges in a `CLUSTER NODES` line, except migrating slots (`[93->-...]`)."""
    slots = [slots.split("-") for slots in node[8:] if not slots.startswith("[")]
    return [(int(slot[0]), int(slot[-1])) for slot in slots]
