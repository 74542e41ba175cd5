"""A protocol in which each node learns the highest number in the cluster."""

from clusterlab import Message, Node, durable


class Announce(Message):
    number: int


class Highest(Node):
    """Announces its number when it starts. The exercise is to handle announcements."""

    peers: tuple[str, ...]
    first: int
    number: int = durable(0)

    def on_start(self):
        self.number = self.number or self.first
        for peer in self.peers:
            self.send(peer, Announce(self.number))

    def on_announce(self, src, m):
        # BEGIN SOLUTION
        self.number = max(self.number, m.number)
        # END SOLUTION


class Latest(Highest):
    """A first attempt, which keeps whichever number arrived last."""

    def on_announce(self, src, m):
        self.number = m.number


def pair(kind):
    """Two nodes of the given class, with the numbers 2 and 1."""
    return [kind("n1", peers=("n2",), first=2), kind("n2", peers=("n1",), first=1)]
