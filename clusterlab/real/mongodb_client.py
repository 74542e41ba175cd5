"""The MongoDB client, which translates operations into commands and finds the primary.

The client uses pymongo with a direct connection to each member. Automatic discovery would return
the proxies that members use to reach each other, but each client must go through its own proxies.
"""

import time
from collections.abc import Mapping
from typing import Any

from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import CompareAndSet, Get, Put
from clusterlab.real.clients import Refused, Session
from clusterlab.real.ports import HOST

Reply = dict[str, Any]
DATABASE, COLLECTION = "clusterlab", "store"
HELLO_TIMEOUT_S = 1.0
"""How long a client waits for a member to report whether it is the primary."""
NO_EFFECT = frozenset((10107, 13435, 13436))
"""Error codes that MongoDB returns before it has changed anything.

The codes are NotWritablePrimary, NotPrimaryNoSecondaryOk and NotPrimaryOrSecondary. A primary that
steps down during a write returns a different code, and the outcome is then unknown.
"""
DUPLICATE = 11000
READ_CONCERNS = ("local", "majority", "linearizable")


class PutWith(Put):
    """A Put with its own write concern, such as `PutWith("x", 1, w=1)`.

    `w` is the number of members that must have the write, or "majority". None uses the cluster's
    setting.
    """

    w: int | str | None = None


class GetWith(Get):
    """A Get with its own read concern: `local`, `majority` or `linearizable`.

    None uses the cluster's setting.
    """

    read_concern: str | None = None


def concern_problem(w: int | str | None, read_concern: str | None, size: int) -> str:
    """Return an error message if a concern is invalid for `size` members.

    Return "" if both the write concern and the read concern are valid.

    >>> concern_problem(4, None, 3)
    "w=4 is invalid. Use a number of members from 1 to 3, or 'majority'"
    """
    if w not in (None, "majority", *range(1, size + 1)):
        return f"w={w!r} is invalid. Use a number of members from 1 to {size}, or 'majority'"
    if read_concern not in (None, *READ_CONCERNS):
        return f"read_concern={read_concern!r} is invalid. Choose from {', '.join(READ_CONCERNS)}"
    return ""


class MongodbConnection:
    """A direct connection to one member, without replica set discovery."""

    def __init__(self, port: int, password: str, *, as_member: bool = False) -> None:
        self._port = port
        # Members authenticate with the key file. An arbiter stores no data, so it has no other user
        # accounts.
        self._user = ("__system", "local") if as_member else ("root", "admin")
        self._password = password
        self._client: Any = None

    def ask(self, command: Mapping[str, Any], limit_s: float = 2.0, database: str = "admin") -> Any:
        """Send a command and return the member's reply.

        If no reply arrives, this raises a pymongo error.

        Raises:
            Refused: If the command definitely had no effect.
            RuntimeError: If the reply contains any other error.
        """
        import pymongo  # noqa: PLC0415 - optional dependency

        if self._client is None:
            name, source = self._user
            self._client = pymongo.MongoClient(
                HOST,
                self._port,
                directConnection=True,
                username=name,
                password=self._password,
                authSource=source,
                authMechanism="SCRAM-SHA-256",
                serverMonitoringMode="poll",  # otherwise each connection uses three threads
                retryReads=False,
                retryWrites=False,
            )
        with pymongo.timeout(max(limit_s, 0.001)):
            return check_reply(self._client[database].command(dict(command), check=False))

    def close(self) -> None:
        """Close the connection without waiting for an unresponsive member."""
        import pymongo  # noqa: PLC0415 - optional dependency

        if self._client is not None:
            with pymongo.timeout(0.1):
                self._client.close()
            self._client = None


def check_reply(reply: Reply) -> Reply:
    """Check a reply for errors, and return it if there are none.

    Raises Refused if the command definitely had no effect, KeyError for a duplicate key, and
    RuntimeError for any other error. After a RuntimeError, the outcome is unknown.
    """
    # A write concern error takes precedence. The rest of the reply, even a duplicate key error,
    # describes data that may still be rolled back.
    if concern_error := reply.get("writeConcernError"):
        raise RuntimeError(_describe(concern_error))
    error = next(iter(reply.get("writeErrors", ())), None) if reply.get("ok") else reply
    if not error:
        return reply
    if error.get("code") in NO_EFFECT:
        raise Refused(_describe(error))
    if error.get("code") == DUPLICATE:
        raise KeyError(_describe(error))
    raise RuntimeError(_describe(error))


def _describe(error: Reply) -> str:
    return f"{error.get('errmsg')} ({error.get('codeName') or error.get('code')})"


class MongodbSession(Session):
    """Finds the primary, as MongoDB's drivers do, and sends every operation to it."""

    def __init__(
        self,
        proxy_ports: Mapping[NodeId, int],
        known: Mapping[str, NodeId],
        concerns: tuple[int | str | None, str | None, int],
        password: str,
    ) -> None:
        self._connections = {
            name: MongodbConnection(port, password) for name, port in proxy_ports.items()
        }
        self.connections = self._connections.values()
        self._known = known
        """Maps each advertised address to a member's name."""
        self._w, self._read_concern, self._size = concerns
        self._current: NodeId | None = None
        self._knows_all = False

    def execute(self, operation: Message, limit_s: float) -> Any:
        """Run a Put, Get or CompareAndSet. An unanswered read counts as refused."""
        import bson  # noqa: PLC0415 - it comes with pymongo

        end = time.monotonic() + limit_s
        command = self._command(operation)
        if "writeConcern" in command:  # time out on the server first, to keep the connection
            command["writeConcern"]["wtimeout"] = max(int(800 * limit_s), 1)
        try:
            bson.encode(command)
        except (bson.errors.InvalidDocument, OverflowError) as error:
            raise Refused(f"MongoDB cannot store this value: {error}") from error
        refusal = "no primary was found in time"
        while not self.is_crashed and (left_s := end - time.monotonic()) > 0:
            try:
                if self._current is None:
                    self._current = self._primary(left_s)
                if self._current is not None and not self.is_crashed:
                    connection = self._connections[self._current]
                    left_s = end - time.monotonic()
                    return _result(operation, connection.ask(command, left_s, DATABASE))
            except Refused as error:
                refusal, self._current = str(error), None
            except KeyError as error:  # another client created the document concurrently
                if isinstance(operation, CompareAndSet):
                    return False
                refusal = str(error)
            except Exception as error:
                if not isinstance(error, RuntimeError):  # no reply arrived
                    self._current = None
                if not isinstance(operation, Get):
                    raise  # the write may have happened, so a retry could apply it twice
                refusal = str(error)
            time.sleep(0.02)
        raise Refused(refusal)

    def _primary(self, limit_s: float) -> NodeId | None:
        """Return a member that claims to be the primary.

        If a secondary reports which member is the primary, that member is tried next.

        As in MongoDB's drivers, the first call connects to every member, because authenticating a
        new connection is slow.
        """
        end = time.monotonic() + limit_s
        primary = None
        names = list(self._connections)
        while names and not self.is_crashed and (left_s := end - time.monotonic()) > 0:
            share_s = min(HELLO_TIMEOUT_S, left_s / len(names))
            name = names.pop(0)
            try:
                reply = self._connections[name].ask({"hello": 1}, share_s)
            except Exception:  # noqa: BLE001 - an unresponsive member can't serve as primary
                # Try this member last from now on.
                self._connections[name] = self._connections.pop(name)
                continue
            if reply.get("isWritablePrimary"):
                primary = name
                if self._knows_all:
                    break
            named = self._known.get(reply.get("primary", ""))
            names.sort(key=lambda other: other != named)
        self._knows_all = True
        return primary

    def _command(self, operation: Message) -> dict[str, Any]:
        w, level = getattr(operation, "w", None), getattr(operation, "read_concern", None)
        w = self._w if w is None else w
        level = self._read_concern if level is None else level
        if problem := concern_problem(w, level, self._size):
            raise Refused(problem)
        match operation:
            case Get(key=key):
                return {
                    "find": COLLECTION,
                    "filter": {"_id": key},
                    "limit": 1,
                    "$readPreference": {"mode": "primary"},
                    **({"readConcern": {"level": level}} if level else {}),
                }
            case Put(key=key, value=value):
                return update_command({"_id": key}, value, w, upsert=True)
            case CompareAndSet(key=key, expected=expected, new=new):
                if expected is None:
                    return update_command({"_id": key, "value": None}, new, w, upsert=True)
                # A plain {"value": expected} would also match a list that contains the value.
                equal = {"$eq": ["$value", {"$literal": expected}]}
                return update_command({"_id": key, "$expr": equal}, new, w, upsert=False)
        raise Refused(f"this client has no operation {operation!r}")


def update_command(
    where: Mapping[str, Any], value: Any, w: int | str | None, *, upsert: bool
) -> dict[str, Any]:
    """Return the command that sets the value of the document matching `where`."""
    change = {"q": where, "u": {"$set": {"value": value}}, "upsert": upsert}
    concern = {} if w is None else {"writeConcern": {"w": w}}
    return {"update": COLLECTION, "updates": [change], **concern}


def _result(operation: Message, reply: Reply) -> Any:
    if isinstance(operation, Get):
        documents = reply["cursor"]["firstBatch"]
        return plain_value(documents[0]["value"]) if documents else None
    return bool(reply["n"]) if isinstance(operation, CompareAndSet) else None


def plain_value(value: Any) -> Any:
    """Convert MongoDB's Int64 values to plain ints, so that a trace can store them."""
    if isinstance(value, dict):
        return {key: plain_value(item) for key, item in value.items()}
    if isinstance(value, list):
        return [plain_value(item) for item in value]
    return int(value) if isinstance(value, int) and not isinstance(value, bool) else value
