"""A single-threaded runtime for Maelstrom nodes. It imports little, so that nodes start quickly."""

import json
import os
import select
import sys
import time
from itertools import count
from types import GeneratorType


class Node:
    """The method `on_x` handles a message of type `x`, and returns the fields of the reply.

    A handler can call another node or a service with `reply = yield dest, body`. Other messages
    are handled while it waits.
    """

    tick_s = 0.1

    def __init__(self):
        self.id, self.nodes, self.peers = "", [], []
        self._ids, self._waiting = count(1), {}

    def on_init(self, body):
        self.id, self.nodes = body["node_id"], body["node_ids"]
        self.peers = [node for node in self.nodes if node != self.id]

    def on_topology(self, body):
        pass

    def tick(self):
        """Do periodic work. This is called every `tick_s` seconds."""

    def send(self, dest, body, then=None):
        """Send a message. If `then` is given, it is called with the body of the reply."""
        if then is not None:
            body = {**body, "msg_id": next(self._ids)}
            self._waiting[body["msg_id"]] = then
        sys.stdout.write(json.dumps({"src": self.id, "dest": dest, "body": body}) + "\n")

    def handle(self, src, body):
        if "in_reply_to" in body:
            self._waiting.pop(body["in_reply_to"], lambda _: None)(body)
            return

        def reply(fields):
            if "msg_id" in body:
                header = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
                self.send(src, {**header, **(fields or {})})

        def resume(value):
            try:
                self.send(*result.send(value), then=resume)
            except StopIteration as end:
                reply(end.value)

        result = getattr(self, "on_" + body["type"])(body)
        if isinstance(result, GeneratorType):
            resume(None)
        else:
            reply(result)

    def run(self):
        rest, due = b"", time.monotonic() + self.tick_s
        while True:
            if select.select([0], [], [], max(0, due - time.monotonic()))[0]:
                if not (data := os.read(0, 1 << 16)):
                    return
                *lines, rest = (rest + data).split(b"\n")
                for message in map(json.loads, lines):
                    self.handle(message["src"], message["body"])
            if time.monotonic() >= due:
                due = time.monotonic() + self.tick_s
                self.tick()
            sys.stdout.flush()


class Gossiper(Node):
    """Sends items to other nodes in batches, and retries until they are acknowledged."""

    retry_s = 0.5

    def __init__(self):
        super().__init__()
        self._numbers = count()
        self._outbox = {}  # node -> number -> [item, when to send it next]

    def spread(self, item, nodes):
        for node in nodes:
            self._outbox.setdefault(node, {})[next(self._numbers)] = [item, 0]

    def receive(self, item, sender):
        """Handle an item from another node. It may arrive more than once."""
        raise NotImplementedError

    def tick(self):
        now = time.monotonic()
        for node, unacknowledged in self._outbox.items():
            if batch := {n: entry for n, entry in unacknowledged.items() if entry[1] <= now}:
                self._send_batch(node, batch)

    def _send_batch(self, node, batch):
        def acknowledged(_):
            for number in batch:
                self._outbox[node].pop(number, None)

        for entry in batch.values():
            entry[1] = time.monotonic() + self.retry_s
        items = [item for item, _ in batch.values()]
        self.send(node, {"type": "gossip", "sender": self.id, "items": items}, acknowledged)

    def on_gossip(self, body):
        for item in body["items"]:
            self.receive(item, body["sender"])


def error(code):
    """Return the fields of an error reply."""
    return {"type": "error", "code": code, "text": "refused"}
