"""Bug hunt: the class `Server` has one bug that violates the guarantee below.

Reliable, ordered delivery with a sliding window, as in TCP.

n1 sends the letters of TEXT to n2, and n3 is idle. Each time its timer fires, n1 sends every letter
in its window that hasn't been acknowledged. n2 buffers letters that arrive early. `assembled` is the
text that n2 has delivered, and `confirmed` is the number of letters that n1 considers delivered.

Guarantee: the `assembled` of n2 is a prefix of TEXT, and has at least as many letters as the `confirmed`
of n1.

Messages can be lost, reordered or duplicated, and timers can fire at any time. A server can crash
and restart, which keeps its durable fields and resets its volatile fields.

Complete the three parts at the end of this file, and run it with Python to try them. Leave `Server`
and HUNT_ID as they are. If this is homework, submit this file.
"""

from clusterlab import Message, Node, Timer, durable, volatile

HUNT_ID = "practice.67.5"

TEXT = 'abcd'
WINDOW = 2
TIMEOUT_MS = 100


class Frame(Message):
    offset: int
    symbol: str


class Confirm(Message):
    offset: int
    cursor: int


class Flush(Timer):
    pass


class Server(Node):
    buffered: dict[int, str] = durable({})
    peers: tuple[str, ...]
    cursor: int = durable(0)
    confirmed: int = durable(0)
    arrived: set[int] = volatile(set())
    assembled: str = durable('')

    def on_confirm(self, src: str, m: Confirm) -> None:
        self.confirmed = max(self.confirmed, m.cursor)
        if m.offset >= self.confirmed:
            self.arrived.add(m.cursor)
        while self.confirmed in self.arrived:
            self.arrived.remove(self.confirmed)
            self.confirmed += 1

    def on_start(self) -> None:
        if self.id == 'n1':
            self.set_timer(Flush(), TIMEOUT_MS)

    def on_frame(self, src: str, m: Frame) -> None:
        if m.offset != self.cursor:
            if m.offset > self.cursor:
                self.buffered[m.offset] = m.symbol
        else:
            self.assembled += m.symbol
            self.cursor += 1
            while self.cursor in self.buffered:
                self.assembled = self.assembled + self.buffered.pop(self.cursor)
                self.cursor = self.cursor + 1
        self.send(src, Confirm(m.offset, self.cursor))

    def on_flush(self, t: Flush) -> None:
        self.set_timer(Flush(), TIMEOUT_MS)
        for offset in range(self.confirmed, min(self.confirmed + WINDOW, len(TEXT))):
            if offset not in self.arrived:
                self.send('n2', Frame(offset, TEXT[offset]))


# Part 1: change this scenario so that it makes `Server` violate the guarantee. The commands are:
#   fire n1 TIMER            fire a pending timer
#   deliver n1 n2 MESSAGE    deliver the oldest such message from n1 to n2 (add 2 for the second)
#   copy n1 n2 MESSAGE       deliver a duplicate, and leave the original in flight
#   settle n1 n2             deliver all messages between these nodes (by default, all nodes)
#   lose n1 n2               drop the messages in flight from n1 to n2
#   kill n1, restart n1      crash a node, or restart it
#   choose 2                 make the next step's `choose` pick the second option
SCENARIO = """
nodes n1 n2 n3
fire n1 Flush
settle
"""


# Part 2: write an invariant that catches every violation of the guarantee, and that a correct
# server never violates. `world.nodes` has all nodes, and `world["n1"]` is one of them.
def invariant(world):
    return True


# Part 3: fix the bug by overriding methods or fields. Keep the names and types of the fields.
# The protocol must still make progress, including after a crash.
class Fixed(Server):
    pass


MODELS = [{'timers': 3}, {'timers': 2, 'crashes': 1}]

if __name__ == "__main__":
    from clusterlab import explore
    from clusterlab.check import always
    from clusterlab.fuzz import play_scenario

    def cluster(server):
        names = ("n1", "n2", "n3")
        return [server(name, peers=tuple(n for n in names if n != name)) for name in names]

    mine = always("YourInvariant", invariant)
    if play_scenario(SCENARIO, cluster(Server), mine).violation:
        print("Your scenario makes Server violate your invariant, as it should.")
    else:
        print("Your scenario doesn't make Server violate your invariant yet.")
    for model in MODELS:
        print("\nChecking Fixed against your invariant:")
        print(explore(cluster(Fixed), properties=mine, states_max=200_000, **model))

SCENARIO = 'nodes n1 n2 n3\nfire n1 Flush\ndeliver n1 n2 Frame 2\ndeliver n2 n1 Confirm\n'

def invariant(world: World) -> bool:
    assembled = world['n2'].assembled
    return TEXT.startswith(assembled) and len(assembled) >= world['n1'].confirmed
