"""MongoDB replica sets, in which secondaries replicate the primary's log (mongodb.com/docs).

The **write concern** specifies how many members must have a write before the write is acknowledged.
The **read concern** specifies which writes a read may see. You can set both concerns per operation,
as in `PutWith("x", 1, w=1)`, or per cluster, as in `MongodbCluster(3, w=1)`. Otherwise, MongoDB's
defaults apply.

If a new primary is missing a write, any member that has the write rolls it back and saves the
affected document in a rollback file. `rolled_back` reads those files.
"""

import json
import os
import re
from collections.abc import Mapping
from functools import partial
from typing import Any, ClassVar

from clusterlab.core.cluster import DEFAULT_CLIENT
from clusterlab.core.errors import EngineUnavailable, ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Get, Put
from clusterlab.real.clients import AdminConnection, Caller
from clusterlab.real.cluster import Access, ServerCluster
from clusterlab.real.mongodb_client import (
    DATABASE,
    GetWith,
    MongodbConnection,
    MongodbSession,
    PutWith,
    Reply,
    concern_problem,
    plain_value,
    update_command,
)
from clusterlab.real.ports import HOST, free_port
from clusterlab.real.programs import client_program, install_advice, program

HEARTBEATS = 5
"""The number of heartbeats per election timeout, matching MongoDB's defaults."""
ROLLBACK_SUMMARY = re.compile(rb'"Operations reverted by rollback","attr":(\{[^}]*\})')
"""Matches the log entry that counts the inserts, updates and deletes undone by a rollback."""
ALLOCATOR_WORKAROUND = {"GLIBC_TUNABLES": "glibc.pthread.rseq=1"}
"""Turns off TCMalloc's per-CPU caches, which crash MongoDB 8 on Linux 6.19 to 7.0.13.

See SERVER-121912 in MongoDB's bug tracker. Clusters this small don't need those caches."""


class MongodbCluster(ServerCluster):
    """A replica set with members n1, n2, ...

    It also takes the arguments of `ServerCluster`.

    If an operation fails with a write concern error, the history records its outcome as unknown,
    because the data that it wrote or read may still be rolled back.

    Args:
        size: The number of members.
        w: The write concern for operations that don't specify their own (see `PutWith`). None uses
            MongoDB's default.
        read_concern: The read concern for operations that don't specify their own (see `GetWith`).
            None uses MongoDB's default.
        election_timeout_ms: How long secondaries wait to hear from the primary before calling an
            election. A primary that can't reach a majority for this long steps down. MongoDB's
            default is 10,000.
        arbiters: The members that vote but store no data.
        options: Extra command-line arguments for mongod, such as `--oplogSize=100`.
    """

    system: ClassVar[str] = "mongodb"

    def __init__(
        self,
        size: int = 3,
        *,
        w: int | str | None = None,
        read_concern: str | None = None,
        election_timeout_ms: int = 2000,
        arbiters: tuple[NodeId, ...] = (),
        options: tuple[str, ...] = (),
        **common: Any,
    ) -> None:
        names = [f"n{i}" for i in range(1, size + 1)]
        for name in arbiters:
            check_name(name, names)
        if problem := concern_problem(w, read_concern, size):
            raise ScenarioError(f"{problem}.")
        if not (with_data := [name for name in names if name not in arbiters]):
            raise ScenarioError(
                "Arbiters store no data, so at least one member must not be an arbiter."
            )
        self._arbiters, self._first = arbiters, with_data[0]
        self._concerns = (w, read_concern, size)
        self._timeout_ms, self._options = election_timeout_ms, options
        self._port = {name: free_port() for name in names}
        self._address: dict[NodeId, str] = {}
        """The addresses that members use to reach each other. These point to the proxies."""
        self._log_progress: dict[NodeId, tuple[int, int]] = {}
        """For each member, the read position in its log and its count of rolled-back writes."""
        super().__init__(names, **common)

    def _check_installed(self) -> None:
        self._program = program("mongod", self.programs)
        try:
            import pymongo  # noqa: F401, PLC0415 - optional dependency
        except ImportError as error:
            raise EngineUnavailable(
                f"pymongo is not installed. To fix this, {install_advice()}."
            ) from error

    def _start_all(self) -> None:
        for name, port in self._port.items():
            self._address[name] = f"{HOST}:{self.proxies.open(name, port)}"
            self._engine.admin_connections[name] = AdminConnection(
                MongodbConnection(port, self.password, as_member=True)
            )
        super()._start_all()
        for name in self.servers:
            self._wait_for(partial(self.ask, name, {"ping": 1}))
        self._wait_for(self._initiate)
        self._wait_for(self._has_user)

    def _start(self, name: NodeId) -> None:
        folder = self.members.folder[name]
        (folder / "data").mkdir(exist_ok=True)
        key = folder / "key"
        key.write_text(self.password)
        key.chmod(0o600)
        arguments = {
            "replSet": "clusterlab",
            "dbpath": "data",
            "port": self._port[name],
            "bind_ip": HOST,
            "keyFile": "key",
            "wiredTigerCacheSizeGB": 0.25,
            # With the default settings, the log files would take 200 MB.
            "wiredTigerEngineConfigString": "log=(file_max=8MB,prealloc=false)",
            "setParameter": "diagnosticDataCollectionEnabled=false",
        }
        self.members.start(
            name,
            [
                self._program,
                *(f"--{key}={value}" for key, value in arguments.items()),
                "--nounixsocket",  # the socket would be in /tmp, visible to all users
                *self._options,
            ],
            ALLOCATOR_WORKAROUND,
        )

    def _initiate(self) -> bool:
        """Initiate the replica set on one member, which sends the configuration to the rest."""
        settings = {
            "electionTimeoutMillis": self._timeout_ms,
            "heartbeatIntervalMillis": max(self._timeout_ms // HEARTBEATS, 1),
        }
        members = [
            {
                "_id": number,
                "host": self._address[server],
                "arbiterOnly": server in self._arbiters,
                "priority": int(server not in self._arbiters),
            }
            for number, server in enumerate(self.servers)
        ]
        wanted = {"_id": "clusterlab", "members": members, "settings": settings}
        try:
            self.ask(self._first, {"replSetInitiate": wanted}, 20)
        except RuntimeError as error:  # a retry may find that the first attempt succeeded
            return "AlreadyInitialized" in str(error)
        return True

    def _has_user(self) -> bool:
        """Create the `root` user and the collection on the primary."""
        leads = (name for name in self.servers if self._hello(name)["isWritablePrimary"])
        if (primary := next(leads, None)) is None:
            self.ask(self._first, {"replSetStepUp": 1})  # faster than waiting for an election
            return False
        every = {"writeConcern": {"w": len(self.servers) - len(self._arbiters)}}
        user = {"createUser": "root", "pwd": self.password, "roles": ["root"], **every}
        try:
            self.ask(primary, user, 20)
        except RuntimeError as error:
            if "already exists" not in str(error):
                raise
        self.ask(
            primary, update_command({"_id": ""}, None, None, upsert=True) | every, 20, DATABASE
        )
        return True

    def _hello(self, name: NodeId) -> Reply:
        return self.ask(name, {"hello": 1}, 0.5)

    def ask(
        self,
        name: NodeId,
        command: Mapping[str, Any],
        limit_s: float = 10.0,
        database: str = "admin",
    ) -> Reply:
        """Send any command to one member, bypassing network faults.

        For example, `ask("n1", {"replSetGetStatus": 1})` returns n1's status, and `ask("n2",
        {"find": "store"}, database="clusterlab")` returns n2's documents.

        Raises:
            RuntimeError: If MongoDB returns an error. The exception contains MongoDB's message.
        """
        answer: Reply = self._engine.admin_connections[name].ask(command, limit_s, database)
        return answer

    def put(  # type: ignore[override]
        self, key: str, value: Any, client: NodeId = DEFAULT_CLIENT, *, w: int | str | None = None
    ) -> None:
        """Write `value` under `key`, and wait until `w` members have the write."""
        self.invoke(client, Put(key, value) if w is None else PutWith(key, value, w))

    def get(  # type: ignore[override]
        self, key: str, client: NodeId = DEFAULT_CLIENT, *, read_concern: str | None = None
    ) -> Any:
        """Read the value of `key` with the given read concern."""
        operation = Get(key) if read_concern is None else GetWith(key, read_concern)
        return self.invoke(client, operation)

    def rolled_back(self, name: NodeId) -> list[dict[str, Any]]:
        """Return the documents in a member's rollback files, oldest file first.

        A document appears once per rollback, no matter how many times it was written.
        """
        import bson  # noqa: PLC0415 - it comes with pymongo

        self._control.check_running()  # stopping the cluster deletes the files
        check_name(name, self.servers)
        folder = self.members.folder[name] / "data" / "rollback"
        # Skip local.oplog.rs, which holds oplog entries rather than documents.
        files = [path for path in folder.glob("*/*.bson") if path.parent.name != "local.oplog.rs"]
        files.sort(key=lambda file: file.stat().st_mtime_ns)
        return [
            plain_value(document)
            for file in files
            for document in bson.decode_all(file.read_bytes())
        ]

    def reconfigure(self, name: NodeId, **settings: Any) -> None:
        """Change a member's replica set configuration, as in `reconfigure("n1", priority=2)`."""
        check_name(name, self.servers)
        leader = self.run_until_leader()
        wanted = self.ask(leader, {"replSetGetConfig": 1})["config"]
        wanted["members"][self.servers.index(name)].update(settings)
        wanted["version"] += 1
        self.ask(leader, {"replSetReconfig": wanted})

    def _access_to(self, name: NodeId | None) -> Access:
        if name is None:
            hosts, option = ",".join(self._address.values()), "replicaSet=clusterlab"
        else:
            check_name(name, self.servers)
            hosts, option = f"{HOST}:{self._port[name]}", "directConnection=true"
        url = f"mongodb://root:{self.password}@{hosts}/{DATABASE}?authSource=admin&{option}"
        return Access(url, [client_program("mongosh", self._program), url])

    def _status(self, name: NodeId) -> dict[str, Any]:
        reply = self.ask(name, {"replSetGetStatus": 1}, 0.5)
        own = next(member for member in reply["members"] if member.get("self"))
        role, back, term = own["stateStr"].lower(), self._rollback_count(name), int(reply["term"])
        # A new primary doesn't accept writes until it has caught up with the other members.
        if role == "primary" and "newTermStartDate" not in reply.get(
            "electionCandidateMetrics", {}
        ):
            role = "catching up"
        return {
            "role": role,
            "epoch": term,
            "label": f"term {term}" + (f" · {back} rolled back" if back else ""),
            "rolled_back": back,
        }

    def _rollback_count(self, name: NodeId) -> int:
        """Return the number of writes that a member has rolled back."""
        with (self.members.folder[name] / "log").open("rb") as log:
            begin, count = self._log_progress.get(name, (0, 0))
            if log.seek(0, os.SEEK_END) < begin:  # the member lost its disk, so this is a new log
                begin, count = 0, 0
            log.seek(begin)
            text = log.read()
        complete = text[: text.rfind(b"\n") + 1]
        count += sum(
            sum(json.loads(match).values()) for match in ROLLBACK_SUMMARY.findall(complete)
        )
        self._log_progress[name] = (begin + len(complete), count)
        return count

    def is_ready(self) -> bool:
        """Return whether there is one primary and every other member is following it.

        :meta private:
        """
        reply = [self._hello(name) for name in self.servers]
        following = [
            member for member in reply if member.get("secondary") or member.get("arbiterOnly")
        ]
        return len(following) == len(reply) - 1 and any(
            member["isWritablePrimary"] for member in reply
        )

    def _session(self, client: Caller) -> MongodbSession:
        at = [client.at] if client.at else list(self.servers)
        proxy_ports = {name: self.proxies.open(name, self._port[name], client.id) for name in at}
        known = {address: name for name, address in self._address.items()}
        return MongodbSession(proxy_ports, known, self._concerns, self.password)
