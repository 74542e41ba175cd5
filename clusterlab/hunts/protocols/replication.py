"""Log replication with a fixed leader, as in Raft between two elections.

Each time its timer fires, the leader n1 appends the next letter of TEXT to its `log`. It sends each
follower one letter at a time, and commits a letter once a majority has stored it. `committed` is
the number of letters that a server knows to be committed.

Guarantee: every `log` is a prefix of TEXT. A server's `committed` letters are in its own `log`, and
in the `log` of at least two servers.
"""

from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.bounds import Bounds
from clusterlab.core.node import Message, Node, Timer, durable, volatile

TEXT = "ab"
LEADER = "n1"
TIMEOUT_MS = 100


class Append(Message):
    index: int
    letter: str
    committed: int


class Appended(Message):
    index: int
    success: bool


class Commit(Message):
    committed: int


class Write(Timer):
    pass


class Server(Node):
    peers: tuple[str, ...]
    log: str = durable("")
    committed: int = volatile(0)
    matched: dict[str, int] = volatile({})

    def on_start(self) -> None:
        if self.id == LEADER:
            self.set_timer(Write(), TIMEOUT_MS)

    def on_write(self, t: Write) -> None:
        index = len(self.log)
        if index < len(TEXT):
            self.log += TEXT[index]
            self.broadcast(Append(index, self.log[index], self.committed), self.peers)
            self.set_timer(Write(), TIMEOUT_MS)

    def on_append(self, src: str, m: Append) -> None:
        if m.index > len(self.log):
            self.send(src, Appended(m.index, False))
        else:
            if m.index == len(self.log):
                self.log += m.letter
            self.learn(m.committed)
            self.send(src, Appended(m.index, True))

    def on_appended(self, src: str, m: Appended) -> None:
        if m.success:
            self.matched[src] = max(self.matched.get(src, 0), m.index + 1)
            lengths = [len(self.log)] + [self.matched.get(peer, 0) for peer in self.peers]
            stored = sorted(lengths)[len(lengths) // 2]
            if stored > self.committed:
                self.committed = stored
                self.broadcast(Commit(stored), self.peers)
        else:
            index = m.index - 1
            self.send(src, Append(index, self.log[index], self.committed))

    def on_commit(self, src: str, m: Commit) -> None:
        self.learn(m.committed)

    def learn(self, committed: int) -> None:
        self.committed = max(self.committed, min(committed, len(self.log)))


BOUNDS: list[Bounds] = [Bounds(timers=2), Bounds(timers=1, crashes=1)]
EXAMPLE = """
fire n1 Write
settle
"""
SYNONYMS = {
    "Append": "Replicate Store Entry",
    "Appended": "Ack StoreReply Receipt",
    "Commit": "Advance Stable Watermark",
    "Write": "NewEntry Produce Submit",
    "index": "position slot offset",
    "letter": "payload symbol content",
    "committed": "commit_point stable high_water",
    "success": "ok accepted fits",
    "log": "entries journal history",
    "matched": "progress acked replicated",
    "stored": "quorum_end safe agreed",
    "lengths": "sizes counts ends",
    "learn": "catch_up update_commit adopt",
}


def guarantee(state: GlobalState) -> bool:
    on_majority = sorted(len(node.log) for node in state.nodes)[1]
    return all(
        TEXT.startswith(node.log) and node.committed <= min(len(node.log), on_majority)
        for node in state.nodes
    )


def outcomes(state: GlobalState) -> set[str]:
    return {
        f"{node.id} commits letter {n + 1}" for node in state.nodes for n in range(node.committed)
    }
