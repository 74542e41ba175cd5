"""A warehouse and its mirror, whose fields and messages hold many kinds of values."""

from collections import Counter, defaultdict, deque
from dataclasses import dataclass, field
from enum import Enum, Flag
from typing import NamedTuple

from clusterlab import Cluster, Message, Node, Timer, durable


class Shelf(Enum):
    COLD = "cold"
    DRY = "dry"


class Handling(Flag):
    FRAGILE = 1
    UPRIGHT = 2


class Place(NamedTuple):
    shelf: Shelf
    row: int


@dataclass(frozen=True)
class Parcel:
    number: int
    place: Place
    handling: Handling
    labels: frozenset
    barcode: bytes
    weight: float


@dataclass
class Totals:
    count: int = 0
    rows: list = field(default_factory=list)


class Restock(Timer):
    pass


class Stocked(Message):
    parcel: Parcel
    route: tuple
    sizes: dict


class Warehouse(Node):
    mirror: str
    stock: dict = durable({f"item-{n}": {"left": n, "seen": []} for n in range(40)})
    journal: list = durable([[n, None] for n in range(40)])
    serials: set = durable(set(range(40)))
    parcels: tuple = durable(())
    totals: Totals = durable(Totals())
    by_shelf: Counter = durable(Counter())
    by_row: defaultdict = durable(defaultdict(list))
    recent: deque = durable(deque(maxlen=3))

    def on_start(self):
        self.set_timer(Restock(), 10)

    def on_restock(self, timer):
        n = self.totals.count
        place = Place(list(Shelf)[n % 2], n % 3)
        parcel = Parcel(n, place, Handling(n % 4), frozenset({"größe", n}), bytes([n, 255]), n / 4)
        self.stock[f"item-{n}"]["seen"].append(place)
        self.stock[n, "extra"] = {"left": -n, "seen": [parcel]}
        del self.stock[f"item-{39 - n}"]
        self.journal[n][1] = parcel
        self.journal.append([2**70 + n, True])
        self.serials.discard(n)
        self.serials.add(100 + n)
        self.parcels += (parcel,)
        self.totals.count += 1
        self.totals.rows.append(place.row)
        self.by_shelf[place.shelf] += 1
        self.by_row[place.row].append(n)
        self.recent.append(place)
        self.send(self.mirror, Stocked(parcel, (self.id, place, None), {"cm": [n, n + 1]}))
        if n < 7:
            self.set_timer(Restock(), 10)


class Mirror(Node):
    places: dict = durable({})

    def on_stocked(self, src, m):
        self.places[m.parcel.place] = (m.parcel, m.sizes["cm"][1])


def nodes():
    return [Warehouse("n1", mirror="n2"), Mirror("n2")]


def run():
    cluster = Cluster(nodes(), engine="sim", seed=3)
    cluster.run(45)
    cluster.kill("n1")
    cluster.restart("n1")
    cluster.run(200)
    return cluster
