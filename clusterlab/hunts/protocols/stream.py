"""Reliable, ordered delivery with a sliding window, as in TCP.

n1 sends the letters of TEXT to n2, and n3 is idle. Each time its timer fires, n1 sends every letter
in its window that hasn't been acknowledged. n2 buffers letters that arrive early. `output` is the
text that n2 has delivered, and `base` is the number of letters that n1 considers delivered.

Guarantee: the `output` of n2 is a prefix of TEXT, and has at least as many letters as the `base`
of n1.
"""

from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.bounds import Bounds
from clusterlab.core.node import Message, Node, Timer, durable, volatile

TEXT = "abcd"
WINDOW = 2
TIMEOUT_MS = 100


class Data(Message):
    index: int
    letter: str


class Ack(Message):
    index: int
    expected: int


class Transmit(Timer):
    pass


class Server(Node):
    peers: tuple[str, ...]
    base: int = durable(0)
    output: str = durable("")
    expected: int = durable(0)
    early: dict[int, str] = durable({})
    acked: set[int] = volatile(set())

    def on_start(self) -> None:
        if self.id == "n1":
            self.set_timer(Transmit(), TIMEOUT_MS)

    def on_transmit(self, t: Transmit) -> None:
        self.set_timer(Transmit(), TIMEOUT_MS)
        for index in range(self.base, min(self.base + WINDOW, len(TEXT))):
            if index not in self.acked:
                self.send("n2", Data(index, TEXT[index]))

    def on_data(self, src: str, m: Data) -> None:
        if m.index == self.expected:
            self.output += m.letter
            self.expected += 1
            while self.expected in self.early:
                self.output += self.early.pop(self.expected)
                self.expected += 1
        elif m.index > self.expected:
            self.early[m.index] = m.letter
        self.send(src, Ack(m.index, self.expected))

    def on_ack(self, src: str, m: Ack) -> None:
        self.base = max(self.base, m.expected)
        if m.index >= self.base:
            self.acked.add(m.index)
        while self.base in self.acked:
            self.acked.remove(self.base)
            self.base += 1


BOUNDS: list[Bounds] = [Bounds(timers=3), Bounds(timers=2, crashes=1)]
EXAMPLE = """
fire n1 Transmit
settle
"""
SYNONYMS = {
    "Data": "Segment Packet Frame",
    "Ack": "Receipt Confirm Received",
    "Transmit": "SendWindow Flush Resend",
    "index": "seq position offset",
    "letter": "payload symbol content",
    "expected": "next_needed awaited cursor",
    "base": "confirmed window_start done",
    "output": "delivered received assembled",
    "early": "buffered held out_of_order",
    "acked": "receipts arrived marked",
}


def guarantee(state: GlobalState) -> bool:
    output = state["n2"].output
    return TEXT.startswith(output) and len(output) >= state["n1"].base


def outcomes(state: GlobalState) -> set[str]:
    counts = {"n2 delivers": len(state["n2"].output), "n1 learns of": state["n1"].base}
    return {f"{who} letter {n + 1}" for who, count in counts.items() for n in range(count)}
