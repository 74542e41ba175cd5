"""The replacements support the ways in which libraries use the standard library."""

import copy
import gc
import pickle
import platform
import queue
import socket
import threading
import time
from collections.abc import Hashable
from typing import Protocol, runtime_checkable

import pytest

from tests.programs.harness import Nodes, expose, workers
from tests.programs.scenarios import outcome, readable, udp

GROUP = "239.1.2.3"


class Cycle:
    def __init__(self, registry):
        self.registry, self.me = registry, self
        registry.add(id(self))

    def __del__(self):
        self.registry.discard(id(self))


def take_ids():
    registry = set()
    cycles = [Cycle(registry) for _ in range(3)]
    ids = [id(each) for each in (*cycles, Cycle, take_ids)]
    del cycles
    gc.collect()
    return ids, registry


@pytest.mark.long
def test_ids_repeat_in_a_new_process_and_last_until_an_object_is_freed():
    ids, registry = Nodes(__name__).call("n1", take_ids)
    assert (len(set(ids)), registry) == (5, set())
    workers(__name__)[0].program.repeat_in_new_process("n1")


@runtime_checkable
class HasItems(Protocol):
    def items(self): ...


class Mixin:
    pass


class Headers(Mixin, dict):
    pass


def check_types():
    return isinstance({}, HasItems), isinstance(Headers(), Hashable)


def test_repeatable_hashes_do_not_change_the_results_of_isinstance():
    assert Nodes(__name__).call("n1", check_types) == check_types()


class Defaults:
    timer, resolve, hostname = time.monotonic, socket.gethostbyname, socket.gethostname


def use_as_values():
    own = Defaults()
    copies = {own.timer, copy.deepcopy(own.timer), pickle.loads(pickle.dumps(own.timer))}  # noqa: S301
    return len(copies), own.timer.__name__, own.resolve(own.hostname())


def test_replaced_functions_can_be_stored_and_copied_like_built_in_ones():
    assert Nodes(__name__).call("n2", use_as_values) == (1, "monotonic", "10.0.0.2")


def describe_host():
    return platform.node(), bool(platform.platform()), len(platform.architecture())


def test_platform_describes_the_node_without_starting_a_process():
    assert Nodes(__name__).call("n2", describe_host) == ("n2", True, 2)


def wait_with_timeouts():
    start = time.monotonic()
    try:
        queue.Queue().get(timeout=20)
    except queue.Empty:
        return threading.Semaphore(0).acquire(timeout=10), round(time.monotonic() - start)


def test_a_queue_times_out_in_virtual_time():
    assert Nodes(__name__).call("n1", wait_with_timeouts) == (False, 30)


def listen_to_group():
    sockets = {host: udp() for host in ("", GROUP, "239.9.9.9", "n1")}
    for host, s in sockets.items():
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        s.bind((host, 5_000))
    expose(is_bound=True)
    return [host for host, s in sockets.items() if readable(s, 1)]


def send_to_group():
    udp().sendto(b"x", (GROUP, 5_000))


def test_a_multicast_datagram_reaches_every_matching_socket():
    nodes = Nodes(__name__)
    nodes.start("n1", listen_to_group)
    nodes.wait_for("n1", "is_bound")
    nodes.call("n2", send_to_group)
    assert nodes.wait_for("n1") == ["", GROUP]


def listen_on_each_address():
    listeners = [socket.create_server((host, 80)) for host in ("localhost", "n1")]
    listeners.append(socket.create_server(("::", 80), family=socket.AF_INET6))
    with socket.create_connection(("localhost", 80)):
        reached = [readable(each, 0) for each in listeners]
    return reached, outcome(socket.socket(socket.AF_INET6).bind, ("::1", 0))


def test_each_address_has_its_own_ports_and_none_is_an_ipv6_address():
    seen = Nodes(__name__).call("n1", listen_on_each_address)
    assert seen == ([True, False, False], "EADDRNOTAVAIL")
