"""Bug hunt: the class `Server` has one bug that violates the guarantee below.

Log replication with a fixed leader, as in Raft between two elections.

Each time its timer fires, the leader n1 appends the next letter of TEXT to its `history`. It sends each
follower one letter at a time, and commits a letter once a majority has stored it. `stable` is
the number of letters that a server knows to be committed.

Guarantee: every `history` is a prefix of TEXT. A server's `stable` letters are in its own `history`, and
in the `history` of at least two servers.

Messages can be lost, reordered or duplicated, and timers can fire at any time. A server can crash
and restart, which keeps its durable fields and resets its volatile fields.

Complete the three parts at the end of this file, and run it with Python to try them. Leave `Server`
and HUNT_ID as they are. If this is homework, submit this file.
"""

from clusterlab import Message, Node, Timer, durable, volatile

HUNT_ID = "hunt.WyJodW50LTEiLCAiQW5uIExlZSIsICIxMDAxIl0.6864118e29afd5d21cfc8a761dbc0f0a"

TEXT = 'ab'
LEADER = 'n1'
TIMEOUT_MS = 100


class Store(Message):
    offset: int
    payload: str
    stable: int


class Receipt(Message):
    offset: int
    fits: bool


class Advance(Message):
    stable: int


class NewEntry(Timer):
    pass


class Server(Node):
    acked: dict[str, int] = volatile({})
    history: str = durable('')
    stable: int = volatile(0)
    peers: tuple[str, ...]

    def on_receipt(self, src: str, m: Receipt) -> None:
        if not m.fits:
            offset = m.offset - 1
            self.send(src, Store(offset, self.history[offset], self.stable))
        else:
            self.acked[src] = max(self.acked.get(src, 0), m.offset + 1)
            sizes = [len(self.history)] + [self.acked.get(peer, 0) for peer in self.peers]
            safe = sorted(sizes)[len(sizes) // 2]
            if safe > self.stable:
                self.stable = safe
                self.broadcast(Advance(safe), self.peers)

    def catch_up(self, stable: int) -> None:
        self.stable = max(self.stable, min(stable, len(self.history)))

    def on_start(self) -> None:
        if self.id != LEADER:
            return
        self.set_timer(NewEntry(), TIMEOUT_MS)

    def on_advance(self, src: str, m: Advance) -> None:
        self.catch_up(m.stable)

    def on_store(self, src: str, m: Store) -> None:
        if len(self.history) >= m.offset:
            if m.offset <= len(self.history):
                self.history = self.history + m.payload
            self.catch_up(m.stable)
            self.send(src, Receipt(m.offset, True))
        else:
            self.send(src, Receipt(m.offset, False))

    def on_new_entry(self, t: NewEntry) -> None:
        offset = len(self.history)
        if offset >= len(TEXT):
            return
        self.history = self.history + TEXT[offset]
        self.broadcast(Store(offset, self.history[offset], self.stable), self.peers)
        self.set_timer(NewEntry(), TIMEOUT_MS)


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
fire n1 NewEntry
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


MODELS = [{'timers': 2}, {'timers': 1, 'crashes': 1}]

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

SCENARIO = 'nodes n1 n2 n3\nfire n1 NewEntry\ncopy n1 n2 Store\ndeliver n1 n2 Store\n'

def invariant(world: World) -> bool:
    on_majority = sorted((len(node.history) for node in world.nodes))[1]
    return all((TEXT.startswith(node.history) and node.stable <= min(len(node.history), on_majority) for node in world.nodes))

class Fixed(Server):
    def on_store(self, src: str, m: Store) -> None:
        if len(self.history) >= m.offset:
            if m.offset == len(self.history):
                self.history = self.history + m.payload
            self.catch_up(m.stable)
            self.send(src, Receipt(m.offset, True))
        else:
            self.send(src, Receipt(m.offset, False))
