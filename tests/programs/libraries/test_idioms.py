"""Things that public libraries do, each reduced to a few lines."""

import asyncio
import pickle
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import pytest

from clusterlab import Cluster
from clusterlab.programs import Program


class Peer:
    def __init__(self, number):
        self.number = number


class Idioms(Program):
    """Reading a key runs the method with that name."""

    async def perform(self, operation):
        return await getattr(self, operation.key)()

    async def order_of_objects(self):
        return [peer.number for peer in {Peer(number) for number in range(100)}]

    async def hashes_of_futures(self):
        futures = [asyncio.Future(), asyncio.create_task(asyncio.sleep(0)), asyncio.gather()]
        return [hash(future) for future in futures]

    async def other_hashes(self):
        class Pair(Peer, tuple):
            __slots__ = ()

        @dataclass(frozen=True)
        class Named(Peer):
            name: str

        peer = Peer(1)
        return [
            hash(Pair((1, 2))) == hash((1, 2)),
            len({Named("a"), Named("a")}) == 1,
            all(key in KEYS for key in KEYS),
            hash(peer) == hash(peer) and pickle.dumps(peer) == pickle.dumps(Peer(1)),
        ]

    async def jobs(self):
        with ThreadPoolExecutor() as pool:
            error = pool.submit(int, "x").exception()
            return await asyncio.to_thread(int, "11", base=2), type(error).__name__

    async def waiting_job(self):
        start = time.monotonic()
        await asyncio.gather(*(asyncio.to_thread(time.sleep, 0.1) for _ in range(9)))
        return round(time.monotonic() - start, 1)


KEYS = {Peer(1), Peer(2)}


class ShortLoops(Program):
    def request(self, server, operation):
        if operation.key == "trio":
            try:
                __import__("trio")
            except ImportError as error:
                return str(error)
        return asyncio.run(asyncio.to_thread(len, operation.key))


@pytest.fixture(scope="module")
def servers():
    return Idioms.group(1)


def test_sets_of_objects_have_an_order_that_does_not_depend_on_addresses(servers):
    cluster = Cluster(servers)
    order, hashes = cluster.get("order_of_objects"), cluster.get("hashes_of_futures")
    start = order.index(0)
    assert order[start:] + order[:start] == list(range(100))
    assert max(hashes) < 1_000


def test_other_hashes_and_pickles_are_unchanged(servers):
    assert all(Cluster(servers).get("other_hashes"))


def test_a_thread_pool_runs_eight_jobs_at_a_time_in_virtual_time(servers):
    cluster = Cluster(servers)
    assert cluster.get("jobs") == (3, "ValueError")
    assert cluster.get("waiting_job") == 0.2


def test_a_loop_can_end_after_using_its_pool_and_trio_counts_as_missing():
    cluster = Cluster(ShortLoops.group(1))
    assert cluster.get("four") == 4
    assert "can't be simulated" in cluster.get("trio")
