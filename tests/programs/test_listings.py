"""A directory is listed in an order that depends on the seed, in the same way by every function."""

import glob
import os
import random
from pathlib import Path

from tests.programs.harness import Nodes

NAMES = [f"{number:02}.log" for number in range(12)]


def create_files():
    for name in NAMES:
        Path(name).touch()


def list_in_every_way():
    here = Path()
    listings = [
        os.listdir(),
        os.listdir(b"."),
        [entry.name for entry in os.scandir()],
        glob.glob("*.log"),
        next(os.walk("."))[2],
        next(os.fwalk("."))[2],
        here.iterdir(),
        here.glob("*.log"),
        here.rglob("*"),
        *([next(here.walk())[2]] if hasattr(here, "walk") else []),
    ]
    return {tuple(map(os.fsdecode, listing)) for listing in listings}


def order_on(nodes, node):
    nodes.call(node, create_files)
    (order,) = nodes.call(node, list_in_every_way)
    return order


def test_the_order_differs_between_disks_and_seeds_and_survives_a_restart():
    nodes = Nodes(__name__)
    orders = [order_on(nodes, "n1"), order_on(nodes, "n2"), order_on(Nodes(__name__, 1), "n1")]
    assert all(sorted(order) == NAMES for order in orders)
    assert len({*orders, tuple(NAMES)}) == 4
    nodes.crash_and_restart("n1")
    assert nodes.call("n1", list_in_every_way) == {orders[0]}


def draw(lists):
    create_files()
    if lists:
        list_in_every_way()
    return random.random(), os.urandom(8)


def test_listing_a_directory_uses_up_no_random_numbers():
    assert Nodes(__name__).call("n1", draw, True) == Nodes(__name__).call("n1", draw, False)
