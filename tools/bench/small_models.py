"""Small, correct algorithms such as a learner writes, for timing `clusterlab check`."""

from clusterlab import Faults, Message, Model, Node, Timer, always, durable, eventually, volatile

GRAPH = {"a": ("b", "c"), "b": ("a", "c", "d"), "c": ("a", "b", "d"), "d": ("b", "c")}
ITEMS = (1, 2, 3)
VOTERS = ("v1", "v2", "v3")


class Wave(Message):
    pass


class Echo(Node):
    """Chang's echo algorithm. The root is done once its wave has come back from every neighbor."""

    neighbors: tuple[str, ...]
    parent: str | None = volatile(None)
    heard: int = volatile(0)

    def on_start(self) -> None:
        if self.id == "a":
            self.parent = self.id
            self.broadcast(Wave(), self.neighbors)

    def on_wave(self, src: str, m: Wave) -> None:
        if self.parent is None:
            self.parent = src
            self.broadcast(m, [name for name in self.neighbors if name != src])
        self.heard += 1
        if self.heard == len(self.neighbors) and self.parent != self.id:
            self.send(self.parent, m)


ECHO = Model(
    [Echo(name, neighbors=neighbors) for name, neighbors in GRAPH.items()],
    properties=(
        always("Spanning", lambda s: s["a"].heard < 2 or all(n.parent for n in s.nodes)),
        eventually("Done", lambda s: s["a"].heard == 2),
    ),
    faults=Faults(links="reliable", failures="none"),
)
"""The model checker covers every run of this model."""


class Item(Message):
    number: int


class Relay(Node):
    """A link in a chain, which passes each item on."""

    successor: str | None
    log: tuple[int, ...] = volatile(())

    def on_start(self) -> None:
        for number in ITEMS if self.id == "head" else ():
            self.on_item(self.id, Item(number))

    def on_item(self, src: str, m: Item) -> None:
        self.log += (m.number,)
        if self.successor is not None:
            self.send(self.successor, m)


CHAIN = Model(
    [Relay("head", successor="mid"), Relay("mid", successor="tail"), Relay("tail", successor=None)],
    properties=(
        always("InOrder", lambda s: all(n.log == ITEMS[: len(n.log)] for n in s.nodes)),
        eventually("AllArrive", lambda s: s["tail"].log == ITEMS),
    ),
    faults=Faults(links="fifo", failures="none"),
)
"""This model needs its FIFO links for safety, and its reliable servers for progress."""


class Ask(Message):
    pass


class Answer(Message):
    is_granted: bool


class Retry(Timer):
    pass


class Voter(Node):
    """Votes for the first candidate that asks. A candidate asks until every voter has answered."""

    is_candidate: bool
    voted_for: str | None = durable(None)
    answers: frozenset[str] = volatile(frozenset())
    votes: frozenset[str] = volatile(frozenset())

    def on_start(self) -> None:
        if self.is_candidate:
            self.on_retry(Retry())

    def on_retry(self, timer: Retry) -> None:
        if missing := [name for name in VOTERS if name not in self.answers]:
            self.broadcast(Ask(), missing)
            self.set_timer(timer, 100)

    def on_ask(self, src: str, m: Ask) -> None:
        self.voted_for = self.voted_for or src
        self.send(src, Answer(self.voted_for == src))

    def on_answer(self, src: str, m: Answer) -> None:
        self.answers |= {src}
        if m.is_granted:
            self.votes |= {src}


VOTE = Model(
    [Voter(name, is_candidate=name != "v3") for name in VOTERS],
    properties=(
        always("OneWinner", lambda s: sum(len(n.votes) > 1 for n in s.nodes) <= 1),
        eventually("SomeWinner", lambda s: any(len(n.votes) > 1 for n in s.nodes)),
    ),
)
"""Messages may be lost, and servers may restart any number of times, so no search is complete."""
