"""Challenge 5."""

from runtime import Node


class LocalLog(Node):
    """Keeps everything in memory, which is only correct on a single node."""

    def __init__(self):
        super().__init__()
        self.logs, self.committed = {}, {}

    def on_send(self, body):
        log = self.logs.setdefault(body["key"], [])
        log.append([len(log), body["msg"]])
        return {"offset": len(log) - 1}

    def on_poll(self, body):
        return {"msgs": {key: self.logs.get(key, [])[at:] for key, at in body["offsets"].items()}}

    def on_commit_offsets(self, body):
        for key, offset in body["offsets"].items():
            self.committed[key] = max(offset, self.committed.get(key, 0))

    def on_list_committed_offsets(self, body):
        return {"offsets": {k: self.committed[k] for k in body["keys"] if k in self.committed}}


class StoredLog(Node):
    """Keeps everything in lin-kv, and changes it with compare-and-set."""

    def read(self, key):
        return (yield "lin-kv", {"type": "read", "key": key}).get("value")

    def update(self, key, change):
        while True:
            old = yield from self.read(key)
            request = {"key": key, "from": old, "to": change(old), "create_if_not_exists": True}
            if old == request["to"] or "code" not in (yield "lin-kv", {"type": "cas", **request}):
                return request["to"]

    def on_send(self, body):
        log = yield from self.update(f"log {body['key']}", lambda old: [*(old or ()), body["msg"]])
        return {"offset": len(log) - 1}

    def on_poll(self, body):
        logs = {}
        for key, at in body["offsets"].items():
            logs[key] = list(enumerate((yield from self.read(f"log {key}")) or ()))[at:]
        return {"msgs": logs}

    def on_commit_offsets(self, body):
        for key, offset in body["offsets"].items():
            yield from self.update(f"commit {key}", lambda old, new=offset: max(old or 0, new))

    def on_list_committed_offsets(self, body):
        offsets = {}
        for key in body["keys"]:
            if (offset := (yield from self.read(f"commit {key}"))) is not None:
                offsets[key] = offset
        return {"offsets": offsets}


class ShardedLog(LocalLog):
    """Each key belongs to one node, and the other nodes forward requests for it."""

    def owner(self, key):
        return self.nodes[sum(key.encode()) % len(self.nodes)]

    def on_local(self, body):
        request = body["request"]
        return getattr(super(), "on_" + request["type"])(request)

    def ask(self, node, request):
        body = {"type": "local", "request": request}
        return (self.on_local(body) or {}) if node == self.id else (yield node, body)

    def scatter(self, body, field, result=None):
        """Split a request by the owners of the keys in `field`, and merge the replies."""
        merged, keys = {}, body[field]
        for node in {self.owner(key) for key in keys}:
            part = [key for key in keys if self.owner(key) == node]
            part = {key: keys[key] for key in part} if type(keys) is dict else part
            reply = yield from self.ask(node, {"type": body["type"], field: part})
            merged |= reply.get(result, {})
        return result and {result: merged}

    def on_send(self, body):
        return {"offset": (yield from self.ask(self.owner(body["key"]), body))["offset"]}

    def on_poll(self, body):
        return self.scatter(body, "offsets", "msgs")

    def on_commit_offsets(self, body):
        return self.scatter(body, "offsets")

    def on_list_committed_offsets(self, body):
        return self.scatter(body, "keys", "offsets")
