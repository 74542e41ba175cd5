"""Correct nodes that work differently from the solutions.

Those that keep their data in lin-kv don't depend on timing, so `broken.py` builds on them.
"""

from itertools import count

from kafka import LocalLog, StoredLog
from runtime import Gossiper, Node, error


class Stored(Node):
    read, update = StoredLog.read, StoredLog.update


class StoredBroadcast(Stored):
    def on_broadcast(self, body):
        yield from self.update("all", lambda old: [*(old or ()), body["message"]])

    def on_read(self, body):
        return {"messages": (yield from self.read("all"))}  # null, as in Go, if there are none


class StoredSet(Stored):
    def on_add(self, body):
        yield from self.update("all", lambda old: sorted({*(old or ()), body["element"]}))

    def on_read(self, body):
        return {"value": (yield from self.read("all")) or []}


class StoredCounter(Stored):
    def on_add(self, body):
        yield from self.update("total", lambda old: (old or 0) + body["delta"])

    def on_read(self, body):
        return {"value": (yield from self.read("total")) or 0}


class BusyCounter(StoredCounter):
    """Refuses some adds, and applies some others but reports an unknown outcome."""

    turns = count()

    def on_add(self, body):
        if (turn := next(self.turns) % 8) == 1:
            return error(11)
        yield from super().on_add(body)
        return error(13) if turn == 2 else None


class KeyValueProxy(Node):
    def forward(self, body):
        reply = yield "lin-kv", body
        return {key: value for key, value in reply.items() if key != "in_reply_to"}

    def on_read(self, body):
        return self.forward(body)

    on_write = on_cas = on_read


class LatestCommitWins(StoredLog):
    """A commit overwrites the offset even with a lower one, and 0 stands for no commit."""

    def on_commit_offsets(self, body):
        for key, offset in body["offsets"].items():
            yield "lin-kv", {"type": "write", "key": f"commit {key}", "value": offset}

    def on_list_committed_offsets(self, body):
        offsets = (yield from super().on_list_committed_offsets(body))["offsets"]
        return {"offsets": dict.fromkeys(body["keys"], 0) | offsets}


class SparseLog(LocalLog):
    """Offsets start at 1,000 and have gaps, and a poll returns at most three messages per key."""

    offsets = count(1000, 7)

    def on_send(self, body):
        entry = [next(self.offsets), body["msg"]]
        self.logs.setdefault(body["key"], []).append(entry)
        return {"offset": entry[0]}

    def on_poll(self, body):
        requested = body["offsets"].items()
        return {
            "msgs": {k: [e for e in self.logs.get(k, ()) if e[0] >= at][:3] for k, at in requested}
        }


class GossipedCommits(StoredLog, Gossiper):
    """Committed offsets stay in memory, and are replicated in the background."""

    def __init__(self):
        super().__init__()
        self.committed = {}

    def on_commit_offsets(self, body):
        self.receive(body["offsets"], None)
        self.spread(body["offsets"], self.peers)

    def receive(self, item, sender):
        LocalLog.on_commit_offsets(self, {"offsets": item})

    on_list_committed_offsets = LocalLog.on_list_committed_offsets


class StoredDatabase(Stored):
    """Strictly serializable registers or lists: the whole database is one value in lin-kv."""

    def on_txn(self, body):
        def run(old):
            values = dict(old or {})
            for step in body["txn"]:
                self.execute(step, values)
            return values

        yield from self.update("database", run)
        return {"txn": body["txn"]}

    def execute(self, step, values):
        f, key, value = step[0], str(step[1]), step[2]
        if f == "r":
            step[2] = values.get(key)
        else:
            values[key] = value if f == "w" else [*values.get(key, ()), value]


class AbortingDatabase(StoredDatabase):
    """Aborts every fifth transaction, including those of the strict check."""

    turns = count()

    def on_txn(self, body):
        return error(30) if next(self.turns) % 5 == 4 else super().on_txn(body)
