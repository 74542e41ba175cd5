"""A Maelstrom node for tests and benchmarks. Its argument names a bug or a special behavior.

On its own it is correct for every workload. In a cluster it replicates only broadcasts, and never
retries them. It imports very little, so that it starts quickly.
"""

import json
import os
import sys
import time

MODE = sys.argv[1] if __name__ == "__main__" and sys.argv[1:] else ""
me, peers = "", []
elements, values, logs, committed = [], {}, {}, {}
forwarded = {}


def send(dest, body):
    os.write(1, json.dumps({"src": me, "dest": dest, "body": body}).encode() + b"\n")


def log(text):
    os.write(2, f"{text}\n".encode())


def init(body):
    global me, peers  # noqa: PLW0603
    me = body["node_id"]
    peers = [node for node in body["node_ids"] if node != me]
    log(f"started as {os.getpid()}")
    if MODE == "eager":
        for peer in peers:
            send(peer, {"type": "gossip", "message": me})
    if MODE == "disk" and os.path.exists("elements"):  # noqa: PTH110
        with open("elements") as file:  # noqa: PTH123
            elements.extend(map(int, file))


def echo(body):
    if MODE == "print":
        os.write(1, b"debugging \x1b[31m\n")
    elif MODE == "stranger":
        send("n99", {"type": "hello"})
    elif MODE == "crash":
        raise KeyError("no such thing")
    elif MODE == "panic":
        stacks = "".join(f"goroutine {n} [running]:\nmain.f()\n" for n in range(10_000))
        sys.stderr.write(f"panic: nil map\n\n{stacks}")
        sys.exit(2)
    elif MODE == "endless":
        os.write(1, b"x" * 5000)
    elif MODE == "flood":
        for _ in range(200):
            send(me, {"type": "ignore"})
    elif MODE == "noisy":
        log("noise\n" * 1000 + "the end")
    elif MODE == "child" and os.fork() == 0:
        os.setsid()
        log(f"started as {os.getpid()}")
        time.sleep(600)
    extra = {"extra": 1} if MODE == "extra" else {}
    return {"echo": body["echo"], **extra}


def generate(body):
    if MODE == "timed":
        send(peers[body["msg_id"] % len(peers)], {"type": "ignore", "sent": time.monotonic()})
    elements.append(None)
    return {"id": [me, len(elements)]}


def broadcast(body):
    elements.append(body["message"])
    if MODE == "disk":
        with open(os.environ["CLUSTERLAB_DATA_DIR"] + "/elements", "a") as file:  # noqa: PTH123
            file.write(f"{body['message']}\n")
    for peer in peers:
        send(peer, {"type": "gossip", "message": body["message"], "sent": time.monotonic()})


def add(body):
    if "element" in body:
        assert (MODE, body["element"]) != ("allergic", 7)
        elements[:] = {*elements, body["element"]}
    else:
        values["sum"] = values.get("sum", 0) + body["delta"]


def read(body):
    if "key" in body:
        return {"value": values[body["key"]]} if body["key"] in values else error(20)
    if "topology" in values:
        return {"messages": elements}
    return {"value": elements if MODE == "set" else values.get("sum", 0)}


def cas(body):
    if body["key"] not in values:
        return error(20)
    if values[body["key"]] != body["from"]:
        return error(22)
    return values.update({body["key"]: body["to"]})


def txn(body):
    for op in body["txn"]:
        f, key, value = op
        if f == "r":
            op[2] = values.get(key)
        else:
            values[key] = [*values.get(key, ()), value] if f == "append" else value
    return {"txn": body["txn"]}


def append(body):
    entries = logs.setdefault(body["key"], [])
    entries.append([2 * len(entries), body["msg"]])
    return {"offset": entries[-1][0]}


def poll(body):
    requested = body["offsets"].items()
    return {
        "msgs": {k: [entry for entry in logs.get(k, ()) if entry[0] >= at] for k, at in requested}
    }


def list_committed(body):
    if MODE == "forgetful":
        return {"offsets": dict.fromkeys(body["keys"], 999_999)}
    return {"offsets": {key: committed[key] for key in body["keys"] if key in committed}}


def error(code):
    return {"type": "error", "code": code}


HANDLERS = {
    **{f.__name__: f for f in (init, echo, generate, broadcast, add, read, cas, txn, poll)},
    "topology": lambda body: values.update(topology=body["topology"]),
    "write": lambda body: values.update({body["key"]: body["value"]}),
    "send": append,
    "commit_offsets": lambda body: committed.update(body["offsets"]),
    "list_committed_offsets": list_committed,
}


def handle(src, body):
    kind = body["type"]
    if MODE == "timed" and "sent" in body:
        log(f"delay {1000 * (time.monotonic() - body['sent']):.3f}")
    if kind == "gossip":
        assert me, "a peer's message arrived before init"
        elements.append(body["message"])
    elif kind == "ask":
        forwarded[body["msg_id"]] = src
        send(body["service"], {**body["request"], "msg_id": body["msg_id"]})
    elif "in_reply_to" in body:
        send(forwarded.pop(body["in_reply_to"]), body)
    elif kind != "ignore" and f"mute-{kind}" != MODE:
        fields = HANDLERS[kind](body) or {}
        number = None if (MODE, kind) == ("unnumbered", "echo") else body["msg_id"]
        send(src, {"type": f"{kind}_ok", "in_reply_to": number, **fields})
        if MODE == "timed":
            log(f"replied {time.time():.3f}")


if __name__ == "__main__":
    for line in sys.stdin:
        message = json.loads(line)
        handle(message["src"], message["body"])
