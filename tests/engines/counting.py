"""A small protocol whose runs have every kind of event."""

from clusterlab import WORLD, Invoked, Message, Node, Returned, Timer, durable


class Count(Message):
    number: int


class CountDue(Timer):
    pass


class Unused(Timer):
    pass


class Fail(Message):
    pass


class CountingNode(Node):
    """Counts on its disk, and sends each number to its peer."""

    peer: str
    log: tuple[int, ...] = durable((0,))

    def on_start(self):
        self.set_timer(Unused(), 1000)
        self.cancel_timer(Unused())
        self.set_timer(CountDue(), 10)

    def on_count_due(self, t):
        self.log += (len(self.log),)
        self.send(self.peer, Count(len(self.log)))
        self.set_timer(t, 10)

    def on_count(self, src, m):
        self.note("received", m.number)

    def on_invoke(self, src, m):
        if isinstance(m.operation, Fail):
            raise ValueError("asked to fail")  # noqa: TRY004 - it is the operation's purpose
        self.send(WORLD, Invoked(m.operation))
        self.send(WORLD, Returned("ok", len(self.log)))

    def status(self):
        return {"role": "counter", "length": len(self.log)}


def pair():
    return [CountingNode("a", peer="b"), CountingNode("b", peer="a")]
