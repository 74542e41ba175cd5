"""A lock server that filters duplicate requests.

n1 manages one lock, and grants it to the clients n2 and n3 in the order of their requests. When its
timer fires, an idle client requests the lock, and a client that holds the lock releases it. Each
client numbers its requests. A client's `stage` is "idle", "waiting" or "holding".

Guarantee: at most one client has the `stage` "holding", and that client is the `holder` of n1.
"""

from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.bounds import Bounds
from clusterlab.core.node import Message, Node, Timer, durable, volatile  # noqa: F401 - for mutants

MANAGER = "n1"
TIMEOUT_MS = 100


class Acquire(Message):
    number: int


class Granted(Message):
    number: int


class Release(Message):
    number: int


class Tick(Timer):
    pass


class Server(Node):
    peers: tuple[str, ...]
    stage: str = durable("idle")
    number: int = durable(0)
    holder: str = durable("")
    held_for: int = durable(0)
    newest: dict[str, int] = durable({})
    queue: list[tuple[str, int]] = durable([])

    def on_start(self) -> None:
        if self.id != MANAGER:
            self.set_timer(Tick(), TIMEOUT_MS)

    def on_tick(self, t: Tick) -> None:
        self.set_timer(Tick(), TIMEOUT_MS)
        if self.stage == "idle":
            self.number += 1
            self.stage = "waiting"
            self.send(MANAGER, Acquire(self.number))
        elif self.stage == "holding":
            self.stage = "idle"
            self.send(MANAGER, Release(self.number))

    def on_granted(self, src: str, m: Granted) -> None:
        if self.stage == "waiting" and m.number == self.number:
            self.stage = "holding"

    def on_acquire(self, src: str, m: Acquire) -> None:
        if m.number > self.newest.get(src, 0):
            self.newest[src] = m.number
            self.queue.append((src, m.number))
            self.serve()
        elif src == self.holder and m.number == self.held_for:
            self.send(src, Granted(m.number))

    def on_release(self, src: str, m: Release) -> None:
        if src == self.holder and m.number == self.held_for:
            self.holder = ""
            self.serve()

    def serve(self) -> None:
        if self.holder == "" and self.queue:
            client, number = self.queue.pop(0)
            self.holder = client
            self.held_for = number
            self.send(client, Granted(number))


BOUNDS: list[Bounds] = [Bounds(timers=4), Bounds(timers=3, crashes=1)]
EXAMPLE = """
fire n2 Tick
settle
fire n2 Tick
settle
fire n3 Tick
settle
"""
SYNONYMS = {
    "Acquire": "Lock Claim Enter",
    "Granted": "Locked Proceed Admitted",
    "Release": "Unlock Leave Done",
    "Tick": "Act Wakeup Toggle",
    "stage": "mode activity lock_state",
    "number": "seq request_id serial",
    "holder": "owner tenant occupant",
    "held_for": "current serving active_request",
    "newest": "seen latest highest",
    "queue": "backlog pending line",
    "serve": "grant_next hand_over dispatch",
}


def guarantee(state: GlobalState) -> bool:
    return all(node.id == state["n1"].holder for node in state.nodes if node.stage == "holding")


def outcomes(state: GlobalState) -> set[str]:
    return {
        f"{node.id} holds the lock for request {node.number}"
        for node in state.nodes
        if node.stage == "holding"
    }
