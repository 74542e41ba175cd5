"""The ticket shop on three kinds of servers, with a box office and a message of my own."""

from clusterlab import Buy, Cluster, Message, Node, Raft, volatile
from clusterlab.course.shop import count_tickets
from clusterlab.protocols.ticket_shop import AvailableShop, BoxOffice, TicketServer, two_offices


def report(title, cluster):
    tickets = count_tickets(cluster)
    print(title, len(tickets.sold), tickets.lost, sorted(tickets.sold_twice.items())[:2])


with Cluster(Raft.group(3), engine="sim", seed=1) as shop:
    print(shop.invoke("west", Buy(7, "Ada")), shop.invoke("east", Buy(7, "Bob")))
    shop.kill(shop.leader())
    print(shop.invoke("east", Buy(8, "Bob")), shop.invoke("west", Buy(7, "Cy")))
    report("raft", shop)

with Cluster([*TicketServer.group(2), *two_offices(["n1"], ["n2"])], engine="sim", seed=1) as shop:
    shop.run(500)
    report("independent", shop)

with Cluster([*AvailableShop.group(2), *two_offices(["n1"], ["n2"])], engine="sim", seed=1) as shop:
    shop.partition(["n1", "west"], ["n2", "east"])
    shop.run(500)
    report("available", shop)


class CountingOffice(BoxOffice):
    refusals: int = volatile(0)

    def end(self, outcome, value):
        self.refusals += value is False
        super().end(outcome, value)


offices = [CountingOffice(name, servers=("n1",)) for name in ("north", "south")]
with Cluster([*TicketServer.group(1), *offices], engine="sim", seed=1) as shop:
    shop.run(500)
    report("one server", shop)
    print([shop.state(office.id)["refusals"] for office in offices])


class Ping(Message, says="This is attempt {number}"):
    number: int


class Pinger(Node):
    heard: int = volatile(0)

    def on_start(self):
        if self.id == "a":
            self.send("b", Ping(3))

    def on_ping(self, src, m):
        self.heard = m.number


with Cluster([Pinger("a"), Pinger("b")], engine="sim") as pair:
    pair.run(100)
    print(Ping(3), pair.state("b")["heard"])
