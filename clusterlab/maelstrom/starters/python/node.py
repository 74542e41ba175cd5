#!/usr/bin/env python3
"""A Maelstrom node that replies to `echo`. Add a handler for each new type of message."""

import asyncio
import functools
import inspect
import itertools
import json
import os
import sys
import threading
import traceback
from collections.abc import Callable
from typing import Any

Body = dict[str, Any]
TICK_S = 0.2
RPC_TIMEOUT_S = 1.0
TIMEOUT, CRASH, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED = 0, 13, 20, 22


class RpcError(Exception):
    """An error reply. After the code TIMEOUT, the request may or may not have taken effect."""

    def __init__(self, code: int, text: str) -> None:
        super().__init__(f"error {code}: {text}")
        self.code = code


class Node:
    """A message of type `x` is handled by the method `on_x`. Only one method runs at a time.

    To wait for a reply, define the method with `async def`. Other methods can run at each `await`.
    """

    def __init__(self) -> None:
        self.id = ""
        self.peers: list[str] = []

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

    def send(self, dest: str, body: Body) -> None:
        """Send a message. Standard output is only for messages, so log to standard error."""
        sys.stdout.write(json.dumps({"src": self.id, "dest": dest, "body": body}) + "\n")
        sys.stdout.flush()

    def reply(self, src: str, request: Body, **fields: Any) -> None:
        """Reply to a request. The reply to `x` has the type `x_ok`."""
        body = {"type": request["type"] + "_ok", "in_reply_to": request.get("msg_id")}
        self.send(src, body | fields)

    async def rpc(self, dest: str, body: Body, timeout_s: float = RPC_TIMEOUT_S) -> Body:
        """Send a request and return the body of its reply, or raise RpcError."""
        number = next(_message_ids)
        _waiting[number] = asyncio.get_running_loop().create_future()
        self.send(dest, body | {"msg_id": number})
        done, _ = await asyncio.wait([_waiting[number]], timeout=timeout_s)
        _waiting.pop(number, None)
        if not done:
            raise RpcError(TIMEOUT, f"{dest} didn't reply to {body['type']}")
        reply = done.pop().result()
        if reply["type"] == "error":
            raise RpcError(reply["code"], reply.get("text", ""))
        return reply

    async def kv_read(self, store: str, key: Any, default: Any = None) -> Any:
        """Read from `lin-kv`, `seq-kv` or `lww-kv`. Return `default` if the key doesn't exist."""
        try:
            return (await self.rpc(store, {"type": "read", "key": key}))["value"]
        except RpcError as error:
            if error.code != KEY_DOES_NOT_EXIST:
                raise
            return default

    async def kv_write(self, store: str, key: Any, value: Any) -> None:
        """Set a key."""
        await self.rpc(store, {"type": "write", "key": key, "value": value})

    async def kv_cas(self, store: str, key: Any, old: Any, new: Any) -> bool:
        """Set a key to `new` if its value is `old` or it doesn't exist. Return whether it was."""
        body = {"type": "cas", "key": key, "from": old, "to": new, "create_if_not_exists": True}
        try:
            await self.rpc(store, body)
        except RpcError as error:
            if error.code != PRECONDITION_FAILED:
                raise
            return False
        return True


# You shouldn't need to change the rest of this file.

_message_ids = itertools.count(1)
_waiting: dict[int, asyncio.Future[Body]] = {}


async def _call(node: Node, work: Callable[[], Any], src: str = "", msg_id: Any = None) -> None:
    """Run a handler. If it doesn't catch an RpcError, its request has an unknown outcome."""
    try:
        if inspect.isawaitable(result := work()):
            await result
    except RpcError as error:
        sys.stderr.write(f"{error}\n")
        if msg_id is not None:
            body = {"type": "error", "code": CRASH, "text": str(error), "in_reply_to": msg_id}
            node.send(src, body)
    except Exception:  # noqa: BLE001 - any other exception is a bug, which stops the node
        traceback.print_exc()
        os._exit(1)


async def _serve(node: Node) -> None:
    loop, lines = asyncio.get_running_loop(), asyncio.Queue[str]()

    def read() -> None:
        for line in itertools.chain(sys.stdin, [""]):
            loop.call_soon_threadsafe(lines.put_nowait, line)

    async def keep_ticking() -> None:
        while True:
            await asyncio.sleep(TICK_S)
            await _call(node, node.tick)

    def handle(src: str, body: Body) -> Any:
        if body.get("in_reply_to") is None:
            return getattr(node, "on_" + body["type"])(src, body)
        if future := _waiting.pop(body["in_reply_to"], None):
            return future.set_result(body)
        # A reply that nothing waits for, perhaps after a timeout, needs no handler.
        return getattr(node, "on_" + body["type"], lambda *_: None)(src, body)

    threading.Thread(target=read, daemon=True).start()
    tasks = {loop.create_task(keep_ticking())}
    while line := await lines.get():
        message = json.loads(line)
        src, body = message["src"], message["body"]
        work = functools.partial(handle, src, body)
        task = loop.create_task(_call(node, work, src, body.get("msg_id")))
        tasks.add(task)
        task.add_done_callback(tasks.discard)
    await asyncio.sleep(0)  # let the handlers of the last messages start


def run(node: Node) -> None:
    """Handle messages until standard input is closed."""
    asyncio.run(_serve(node))


if __name__ == "__main__":
    run(Node())
