#!/usr/bin/env python3
"""A Maelstrom node that replies to `echo`. Add a handler for each new type of message."""

import json
import sys
import threading
import time
from typing import Any

Body = dict[str, Any]
TICK_S = 0.2


class Node:
    """A message of type `x` is handled by the method `on_x`. Only one method runs at a time."""

    def __init__(self) -> None:
        self.id = ""
        self.peers: list[str] = []

    def send(self, dest: str, body: Body) -> None:
        """Send a message. Standard output is only for messages, so log to standard error."""
        sys.stdout.write(json.dumps({"src": self.id, "dest": dest, "body": body}) + "\n")
        sys.stdout.flush()

    def reply(self, src: str, request: Body, **fields: Any) -> None:
        """Reply to a request. The reply to `x` has the type `x_ok`."""
        body = {"type": request["type"] + "_ok", "in_reply_to": request.get("msg_id")}
        self.send(src, body | fields)

    def on_init(self, src: str, body: Body) -> None:
        """Learn this node's ID and the IDs of the others."""
        self.id = body["node_id"]
        self.peers = [node for node in body["node_ids"] if node != self.id]
        self.reply(src, body)

    def on_echo(self, src: str, body: Body) -> None:
        """Send the value back."""
        self.reply(src, body, echo=body["echo"])

    def tick(self) -> None:
        """Do periodic work, such as retries. This is called every TICK_S seconds."""


def run(node: Node) -> None:
    """Handle messages until standard input is closed."""
    lock = threading.Lock()

    def keep_ticking() -> None:
        while True:
            time.sleep(TICK_S)
            with lock:
                node.tick()

    threading.Thread(target=keep_ticking, daemon=True).start()
    for line in sys.stdin:
        message = json.loads(line)
        with lock:
            getattr(node, "on_" + message["body"]["type"])(message["src"], message["body"])


if __name__ == "__main__":
    run(Node())
