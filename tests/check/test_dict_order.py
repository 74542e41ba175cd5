"""The model checker tells two orders of a dict apart whenever a handler or a property does."""

from itertools import permutations

import pytest

from clusterlab import Faults, Message, Model, Node, always, eventually, explore, volatile
from clusterlab.fuzz.model_checking import check_models

BIDDERS = ("a", "b", "c")
RELIABLE = Faults(links="reliable", failures="none")


class Bid(Message):
    pass


class Close(Message):
    bids: dict[str, bool]


class Bidder(Node):
    def on_start(self):
        self.send("till", Bid())


class Till(Node):
    """Collects the bids, and never looks at their order."""

    bids: dict[str, bool] = volatile({})
    ranking: tuple[str, ...] = volatile(())

    def on_bid(self, src, m):
        self.bids[src] = True
        if len(self.bids) == len(BIDDERS):
            self.close()

    def close(self):
        self.send(self.id, Close({}))

    def on_close(self, src, m):
        self.ranking = tuple(sorted(self.bids))

    def arrivals(self):
        return tuple(self.bids)


class RanksAtOnce(Till):
    def close(self):
        self.ranking = tuple(self.bids)


class RanksLater(Till):
    def on_close(self, src, m):
        self.ranking = tuple(self.bids)


class RanksACopy(Till):
    copied: list[dict[str, bool]] = volatile([])

    def close(self):
        self.copied, self.bids = [dict(self.bids)], {}
        super().close()

    def on_close(self, src, m):
        self.ranking = tuple(self.copied[0])


class RanksAMessage(Till):
    def close(self):
        self.send(self.id, Close(dict(self.bids)))
        self.bids = {}

    def on_close(self, src, m):
        self.ranking = tuple(m.bids)


def auction(till, *properties):
    return Model([*map(Bidder, BIDDERS), till("till")], properties=properties, faults=RELIABLE)


def bids_in(report):
    return tuple(move.src for move in report.path if isinstance(move.msg, Bid))


@pytest.mark.parametrize("till", [RanksAtOnce, RanksLater, RanksACopy, RanksAMessage])
def test_every_order_that_a_handler_can_see_is_found_with_its_own_run(till):
    for order in permutations(BIDDERS):
        prop = always("NotThisOrder", lambda state, order=order: state["till"].ranking != order)
        assert bids_in(explore(auction(till, prop))) == order


@pytest.mark.parametrize(
    ("read", "reads"),
    [(lambda till: tuple(till.bids), None), (lambda till: tuple(till.bids), ("bids",)),
     (lambda till: till.arrivals(), None)],
)  # fmt: skip
def test_every_order_that_a_property_can_see_is_found(read, reads):
    for order in permutations(BIDDERS):

        def differs(state, order=order):
            return read(state["till"]) != order

        assert bids_in(explore(auction(Till, always("Other", differs, reads=reads)))) == order


def test_orders_that_nothing_looks_at_count_as_one_state():
    prop = always("AtMostThree", lambda state: sum(state["till"].bids.values()) <= 3)
    merged, apart = explore(auction(Till, prop)), explore(auction(RanksLater, prop))
    assert (merged.ok, merged.states) == (True, 8 + 1)  # the sets of bids, and the ranking
    assert (apart.ok, apart.states) == (True, 16 + 6)  # the sequences of bids, and the rankings


def test_a_loop_that_only_one_order_leads_to_is_found():
    class Hesitates(Till):
        def on_close(self, src, m):
            if tuple(self.bids) == ("c", "a", "b"):
                self.close()
            else:
                super().on_close(src, m)

    ranks = eventually("Ranks", lambda state: bool(state["till"].ranking), within_ms=1000)
    assert bids_in(explore(auction(Hesitates, ranks))) == ("c", "a", "b")


def test_the_default_check_finds_it_too():
    prop = always("NotLast", lambda state: state["till"].ranking != ("c", "b", "a"))
    assert bids_in(check_models([auction(RanksLater, prop)], 1000).counterexample) == (
        "c",
        "b",
        "a",
    )
