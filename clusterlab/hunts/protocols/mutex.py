"""Mutual exclusion, as in the algorithm of Ricart and Agrawala.

When its timer fires, an idle server requests the lock, and a server that holds the lock releases
it. A server needs the permission of both peers. Requests are ordered by Lamport timestamp, and then
by node ID. `stage` is "idle", "waiting" or "holding".

Guarantee: at most one server has the `stage` "holding".
"""

from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.bounds import Bounds
from clusterlab.core.node import Message, Node, Timer, durable, volatile

USERS = ("n1", "n2")
TIMEOUT_MS = 100


class Request(Message):
    stamp: int


class Grant(Message):
    stamp: int


class Tick(Timer):
    pass


class Server(Node):
    peers: tuple[str, ...]
    clock: int = durable(0)
    stamp: int = durable(0)
    stage: str = durable("idle")
    grants: set[str] = volatile(set())
    deferred: dict[str, int] = volatile({})

    def on_start(self) -> None:
        if self.id in USERS:
            self.set_timer(Tick(), TIMEOUT_MS)

    def on_tick(self, t: Tick) -> None:
        self.set_timer(Tick(), TIMEOUT_MS)
        if self.stage == "idle":
            self.clock += 1
            self.stamp = self.clock
            self.stage = "waiting"
            self.grants = set()
            self.broadcast(Request(self.stamp), self.peers)
        elif self.stage == "holding":
            self.stage = "idle"
            for peer in sorted(self.deferred):
                self.send(peer, Grant(self.deferred[peer]))
            self.deferred = {}

    def on_request(self, src: str, m: Request) -> None:
        self.clock = max(self.clock, m.stamp)
        is_ahead = self.stage == "waiting" and (self.stamp, self.id) < (m.stamp, src)
        if self.stage == "holding" or is_ahead:
            self.deferred[src] = max(m.stamp, self.deferred.get(src, 0))
        else:
            self.send(src, Grant(m.stamp))

    def on_grant(self, src: str, m: Grant) -> None:
        if self.stage == "waiting" and m.stamp == self.stamp:
            self.grants.add(src)
            if len(self.grants) == len(self.peers):
                self.stage = "holding"


BOUNDS: list[Bounds] = [Bounds(timers=5), Bounds(timers=3, crashes=1)]
EXAMPLE = """
fire n1 Tick
settle
fire n1 Tick
fire n2 Tick
settle
"""
SYNONYMS = {
    "Request": "Acquire WantLock Ask",
    "Grant": "Permit GoAhead Allow",
    "Tick": "Act Wakeup Toggle",
    "clock": "counter logical_time latest",
    "stamp": "ticket timestamp number",
    "stage": "mode activity lock_state",
    "grants": "permissions approvals replies",
    "deferred": "postponed queued backlog",
    "is_ahead": "goes_first has_priority wins",
}


def guarantee(state: GlobalState) -> bool:
    return [node.stage for node in state.nodes].count("holding") <= 1


def outcomes(state: GlobalState) -> set[str]:
    waiting = {node.id for node in state.nodes if node.stage == "waiting"}
    return {
        f"{node.id} holds the lock" + (" while another server waits" if waiting else "")
        for node in state.nodes
        if node.stage == "holding"
    }
